//! The outcomes of each tenant's contacts, from a replay of a stopped node's log.

use crate::data_dir::log::Log;
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_model::codec::Entry;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::Output;
use tidegate_model::{ClassName, Millis, TenantId, Timestamp};
use tidegate_outcomes::{Book, EVIDENCE, KEPT_MAX, Machines, Report};
use tidegate_sim::twin::{Keep, Witness, journal};

/// The default service level threshold, in seconds.
pub const WITHIN_S: u64 = 20;

/// A book a tenant.
pub struct Books {
    within: Millis,
    only: Option<TenantId>,
    /// Each tenant's book.
    pub tenants: BTreeMap<TenantId, Tenant>,
}

/// One tenant's outcomes.
pub struct Tenant {
    book: Book,
    classes: BTreeMap<ClassName, String>,
    /// The time of its latest output.
    pub last: Timestamp,
}

impl Books {
    /// Empty books with the service level at `within_s`, for `only` one tenant or for all.
    pub fn new(within_s: u64, only: Option<TenantId>) -> Self {
        Self { within: Millis::from_secs(within_s), only, tenants: BTreeMap::new() }
    }
}

impl Tenant {
    /// The outcomes so far.
    pub fn report(&self) -> Report {
        self.book.report(self.last, |class| self.classes.get(&class).cloned().unwrap_or_default())
    }

    /// What machines did in the time that trust looks back on.
    pub fn machines(&self) -> Machines {
        self.book.machines(self.last, self.last.before(EVIDENCE))
    }
}

/// What the machines of some tenants did in a log, and until when, as `--learn` counts it; nothing of a tenant that the log does not know.
///
/// # Errors
/// A log that cannot be read, or has holes: it is no reason to trust anybody more, or less.
pub fn learnt(dir: &Path, tenants: impl Iterator<Item = TenantId>) -> anyhow::Result<Vec<Option<(Machines, Timestamp)>>> {
    let mut books = Books::new(WITHIN_S, None);
    let replay = journal::replay_dir_before(Log::of(dir)?, Keep::DecisionDigests, &mut books)?;
    anyhow::ensure!(replay.unreadable_total == 0, "{} part(s) of the log cannot be read", replay.unreadable_total);
    let of = |id: TenantId| books.tenants.get(&id).map(|tenant| (tenant.machines(), tenant.last));
    Ok(tenants.map(of).collect())
}

impl Witness for Books {
    fn entry(&mut self, entry: &Entry<'_>) {
        if self.only.is_some_and(|only| only != entry.tenant) {
            return;
        }
        let new = || Tenant { book: Book::new(self.within, KEPT_MAX), classes: BTreeMap::new(), last: Timestamp(0) };
        let tenant = self.tenants.entry(entry.tenant).or_insert_with(new);
        tenant.last = entry.at;
        tenant.book.entry(&entry.input);
        if let Input::Admin(Admin::Policy { plan, .. }) = entry.input {
            let classes = tidegate_core::policy::WholePolicy::decode(plan).map(|policy| policy.classes).unwrap_or_default();
            tenant.classes.extend(classes.into_iter().map(|class| (ClassName::of(&class.name), class.name)));
        }
    }

    fn output(&mut self, entry: &Entry<'_>, output: &Output) {
        if let Some(tenant) = self.tenants.get_mut(&entry.tenant) {
            tenant.book.output(output);
        }
    }
}
