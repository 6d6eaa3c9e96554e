//! Checks what a resource names of its tenant's other accounts and of its roster, when it is written or tested.
//!
//! A missing inbox is a fault. A missing agent or priority account is a warning: those come and go, and the rest still works.

use super::kinds::Findings;
use crate::channels::Accounts;
use crate::channels::web::Web;
use serde_json::Value;
use tidegate_channels::channel::Channel;
use tidegate_model::SeatId;
use tidegate_voice::Voice;

/// The elements of one list of the settings, each with its key.
fn list<'a>(settings: &'a Value, key: &'a str) -> impl Iterator<Item = (String, &'a Value)> {
    settings[key].as_array().into_iter().flatten().enumerate().map(move |(at, value)| (format!("{key}[{at}]"), value))
}

/// The seats that the settings name, each with its key.
pub(super) fn seats(kind: &str, settings: &Value) -> Vec<(String, SeatId)> {
    let tables = list(settings, "phone").chain(list(settings, "bot")).filter(|_| kind == Voice::SECTION);
    tables.filter_map(|(key, table)| Some((format!("{key}.seat"), SeatId(table["seat"].as_u64()?)))).collect()
}

/// `empty_seats` are those of [`seats`] that have no agent.
pub(super) fn check(kind: &str, settings: &Value, accounts: &Accounts, empty_seats: Vec<(String, SeatId)>, found: &mut Findings) {
    let has_inbox = |name: &Value| accounts.0.iter().any(|one| one.section == Web::SECTION && *name == one.account.name);
    for (key, name) in
        list(settings, "click_to_call").filter(|(_, name)| kind == Voice::SECTION && **name != "*" && !has_inbox(name))
    {
        found.errors.push((key, format!("this tenant has no inbox named {name}")));
        found.config = None;
    }
    let has_account = |name: &Value| accounts.0.iter().any(|one| *name == one.account.name);
    for (key, name) in list(settings, "priority_accounts").filter(|(_, name)| kind == "quotas" && !has_account(name)) {
        found.warnings.push((key, format!("this tenant has no inbox, account or line named {name}")));
    }
    for (key, seat) in empty_seats {
        found.warnings.push((key, format!("this tenant has no agent at seat {}; add one, or correct the seat", seat.0)));
    }
}
