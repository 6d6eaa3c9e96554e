//! A shop with eight weeks of past, for these tests and the browser's. It uses only the standard library and SQLite.
//!
//! Its time zone is one in which it is now between 11:00 and 12:00, and all its weekdays are alike. So no test depends on when it runs.

use std::path::Path;

/// Agents 1 to 12 have both skills, 13 to 15 only `sales`, and 16 to 18 only `support`. Each is named `Agent` and their seat.
pub(crate) const AGENTS: u64 = 18;
pub(crate) const DAYS: u32 = 56;

#[derive(Clone, Copy)]
pub(crate) struct Shop {
    /// From UTC.
    pub(crate) offset_hours: i64,
}

impl Shop {
    pub(crate) fn now() -> Self {
        let hour = std::time::UNIX_EPOCH.elapsed().expect("a clock").as_secs() / 3_600 % 24;
        Self { offset_hours: 11 - hour.cast_signed() }
    }

    /// These zones' signs are reversed.
    pub(crate) fn zone(self) -> String {
        format!("Etc/GMT{:+}", -self.offset_hours)
    }

    pub(crate) fn policy(self) -> String {
        include_str!("policy.toml").replace("@zone@", &self.zone())
    }

    /// A configuration without an administrator, beside a `policy.toml`.
    pub(crate) fn config() -> String {
        let agent = |seat| {
            let skills = match seat {
                ..=12 => "sales = 5, support = 5",
                13..=15 => "sales = 5",
                _ => "support = 5",
            };
            format!("  {{ seat = {seat}, name = 'Agent {seat}', skills = {{ {skills} }} }},\n")
        };
        let agents = (1..=AGENTS).map(agent).collect::<Vec<_>>().concat();
        let tenant = "id = 1\npolicy = 'policy.toml'\ninbox = [{ name = 'shop', account = 1 }]";
        format!("data_dir = 'data'\nsegment_mib = 1\n[[tenant]]\n{tenant}\nagent = [\n{agents}]\n")
    }

    /// Adds the usual contacts of today and of so many days before. With 0, after the past, it doubles this morning.
    ///
    /// The node must have stored its queues' names, as it has once a report has answered.
    pub(crate) fn add_contacts(self, data_dir: &Path, days: u32) {
        let offset_ms = format!("({})", self.offset_hours * 3_600_000);
        let sql = include_str!("past.sql").replace("@offset_ms@", &offset_ms).replace("@days@", &days.to_string());
        let history = rusqlite::Connection::open(data_dir.join("history/history.sqlite")).expect("the history");
        history.execute_batch(&sql).expect("the contacts are stored");
        assert!(history.total_changes() > 0, "the history lacks the queues");
    }
}
