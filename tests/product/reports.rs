//! Compares the reports with the ledger: each contact's row in the export, the sums and their rates, and the overdue list.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Contact, Direction, HORIZON_MS};
use super::site::{ADMIN, AI_QUEUE, DAY_MS, PHONE_QUEUE, QUEUES, list, text};
use super::tenant::{Tenant, id_of};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The acceptable wait.
const WITHIN_S: u64 = 600;

/// A column, and what one contact adds to it.
type Column = (&'static str, fn(&Contact) -> u64);

const SUMS: [Column; 17] = [
    ("open", |c| (c.outcome.is_none() && c.starts_ms.is_none()).into()),
    ("contacts", |c| c.outcome.is_some().into()),
    ("offered", |c| is_offered(c).into()),
    ("answered", |c| is_answered(c).into()),
    ("answered_within", |c| (is_answered(c) && wait_ms(c) <= Some(WITHIN_S * 1_000)).into()),
    ("abandoned", |c| (is_offered(c) && c.outcome == Some("abandoned_waiting")).into()),
    ("missed", |c| (is_offered(c) && c.outcome == Some("missed")).into()),
    ("cancelled", |c| (c.outcome == Some("cancelled")).into()),
    ("outbound", |c| (c.outcome.is_some() && c.direction == Direction::Outbound).into()),
    ("internal", |c| (c.outcome.is_some() && c.direction == Direction::Internal).into()),
    ("transfers", |c| c.outcome.map_or(0, |_| c.transfers)),
    ("abandoned_in_menu", |c| (c.outcome == Some("abandoned_in_menu")).into()),
    ("dialled", |c| is_dialled(c).into()),
    ("connected", |c| (is_dialled(c) && c.not_connected.is_none()).into()),
    ("ai_handled", |c| ((c.outcome.is_some() || c.transfers > 0) && c.ai_answers > 0).into()),
    ("ai_contained", |c| (is_offered(c) && c.ai_answers > 0 && c.transfers == 0).into()),
    ("ai_confirmed", |c| (is_offered(c) && c.ai_answers > 0 && c.transfers == 0 && c.outcome == Some("served")).into()),
];
/// Each rate with its numerator and denominator.
const RATES: [[&str; 3]; 4] = [
    ["service_level", "answered_within", "offered"],
    ["abandonment", "abandoned", "offered"],
    ["ai_containment", "ai_contained", "ai_handled"],
    ["connect_rate", "connected", "dialled"],
];
const RESPONSES: [Column; 3] = [
    ("contacts", |_| 1),
    ("first_response_count", |c| (first_response_ms(c).is_some() && c.outcome != Some("cancelled")).into()),
    ("awaiting", |c| {
        (has_asked(c) && c.outcome.is_none() && c.starts_ms.is_none() && c.is_owed && c.first_reply_ms.is_none()).into()
    }),
];
const STAYS: [Column; 1] = [("transferred_out", |c| c.transfers)];
const AGENTS: [Column; 1] = [("transfers", |c| c.transfers)];

fn has_asked(contact: &Contact) -> bool {
    contact.direction == Direction::Inbound && !matches!(contact.outcome, Some("refused" | "abandoned_in_menu"))
}

fn is_dialled(contact: &Contact) -> bool {
    contact.direction == Direction::Outbound && Channel::of(contact.customer) == Channel::Phone
}

fn is_offered(contact: &Contact) -> bool {
    has_asked(contact) && contact.outcome.is_some_and(|outcome| outcome != "cancelled")
}

fn is_answered(contact: &Contact) -> bool {
    let was_never_accepted = contact.ended_ms.is_some_and(|at| contact.is_past_timeout(at));
    is_offered(contact) && !was_never_accepted && matches!(contact.outcome, Some("served" | "customer_left" | "timed_out"))
}

fn wait_ms(contact: &Contact) -> Option<u64> {
    let has_waited = has_asked(contact) && contact.starts_ms.is_none();
    contact.accepted_ms.or(contact.ended_ms).filter(|_| has_waited).map(|at| at - contact.began_ms - contact.menu_ms)
}

fn first_response_ms(contact: &Contact) -> Option<u64> {
    contact.first_reply_ms.filter(|_| has_asked(contact)).map(|at| at - contact.began_ms - contact.menu_ms)
}

fn expected_row(contact: &Contact) -> Value {
    json!({
        "contact": contact.id, "conversation": contact.conversation, "direction": format!("{:?}", contact.direction).to_lowercase(),
        "began": contact.began_ms, "ended": contact.ended_ms, "outcome": contact.outcome, "transfers": contact.transfers,
        "wait": wait_ms(contact), "first_response": first_response_ms(contact),
    })
}

fn exported_row(row: &Value) -> Value {
    let time = |key: &str| text(&row[key]).parse::<jiff::Timestamp>().ok().map(jiff::Timestamp::as_millisecond);
    let duration = |key: &str| row[key].as_f64().map(|seconds| (seconds * 1e3).round() as u64);
    json!({
        "contact": id_of(&row["contact"]), "conversation": row["conversation"], "direction": row["direction"],
        "began": time("began"), "ended": time("ended"), "outcome": row["outcome"], "transfers": row["transfers"],
        "wait": duration("wait_s"), "first_response": duration("first_response_s"),
    })
}

/// A row in which nothing happened is left out.
fn compare(
    what: &str,
    row: Option<&Value>,
    columns: &[Column],
    contacts: &[&Contact],
    counts: impl Fn(&Contact) -> bool,
) -> Checked {
    let sum = |name: &str| {
        let (_, add) = columns.iter().find(|column| column.0 == name)?;
        Some(contacts.iter().copied().filter(|contact| counts(contact)).map(add).sum::<u64>())
    };
    columns.iter().try_for_each(|(name, _)| {
        let expected = sum(name).unwrap_or_default();
        let found = row.map_or(Some(0), |row| row[*name].as_u64());
        Check::Reports.require(found == Some(expected), || format!("{what}: `{name}` is {found:?}, and {expected} in the ledger"))
    })?;
    RATES.iter().try_for_each(|[name, part, whole]| {
        let Some((part, whole)) = sum(part).zip(sum(whole)) else { return Ok(()) };
        let found = row.and_then(|row| row[*name].as_f64());
        let is_equal = found.map_or(whole == 0, |found| (found - part as f64 / whole as f64).abs() < 1e-4);
        Check::Reports.require(is_equal, || format!("{what}: `{name}` is {found:?}, and {part} of {whole} in the ledger"))
    })
}

pub(crate) fn equal_the_ledger(tenant: &Tenant) -> Checked {
    let (from_ms, to_ms) = (tenant.now_ms() - HORIZON_MS, tenant.now_ms() + DAY_MS);
    let [from, to] = [from_ms, to_ms].map(|ms| jiff::Timestamp::from_millisecond(ms.cast_signed()).expect("a time"));
    let report =
        |name: &str, more: &str| tenant.site.get_current(ADMIN, &tenant.path(&format!("reports/{name}?from={from}&to={to}{more}")));
    let contacts: Vec<_> = tenant.ledger.contacts.iter().filter(|contact| contact.began_ms >= from_ms).collect();

    let export = report("contacts", "")?;
    let rows = list(&export["rows"]);
    for place in 0..rows.len().max(contacts.len()) {
        let (found, expected) = (rows.get(place).map(exported_row), contacts.get(place).copied().map(expected_row));
        Check::Reports
            .require(found == expected, || format!("the export has {}, and the ledger {}", json!(found), json!(expected)))?;
    }

    let within = format!("&within_s={WITHIN_S}");
    let (queues, channels) = (report("queues", &within)?, report("channels", &within)?);
    compare("all queues", Some(&queues["total"]), &SUMS, &contacts, |_| true)?;
    let mut reasons = json!({});
    for reason in contacts.iter().filter_map(|contact| contact.not_connected) {
        reasons[reason] = json!(reasons[reason].as_u64().unwrap_or(0) + 1);
    }
    let found = &queues["total"]["not_connected"];
    Check::Reports.require(*found == reasons, || format!("`not_connected` is {found}, and {reasons} in the ledger"))?;
    for queue in QUEUES.into_iter().chain([AI_QUEUE, PHONE_QUEUE]) {
        let row = list(&queues["rows"]).iter().find(|row| row["queue"] == queue);
        // A thread that an agent starts is in no queue until it wakes or ends.
        compare(queue, row, &SUMS, &contacts, |one| one.queue == queue && (one.has_entered_queue || one.outcome.is_some()))?;
    }
    let later_accounts = tenant.ledger.later_accounts.values().flatten().copied();
    for account in Channel::OF_CUSTOMERS.map(|channel| channel as u64).into_iter().chain(later_accounts) {
        let row = list(&channels["rows"]).iter().find(|row| id_of(&row["account"]) as u64 == account);
        compare(&format!("account {account}"), row, &SUMS, &contacts, |one| tenant.ledger.account(one.customer) == account)?;
    }
    compare("responses", Some(&report("responses", "")?["total"]), &RESPONSES, &contacts, |_| true)?;
    // These two count by the time of the stay or the offer, which is in the range only if no contact is older.
    if contacts.len() == tenant.ledger.contacts.len() {
        compare("stays", Some(&report("stays", "")?["total"]), &STAYS, &contacts, |_| true)?;
        compare("agents", Some(&report("agents", "")?["total"]), &AGENTS, &contacts, |_| true)?;
    }

    let overdue = tenant.site.get_current(ADMIN, &tenant.path("reports/overdue?within_s=0"))?;
    let listed: BTreeSet<_> = list(&overdue["rows"]).iter().map(|row| id_of(&row["contact"])).collect();
    let started = tenant.ledger.open().filter(|one| one.starts_ms.is_none());
    let owed: BTreeSet<_> = started.filter(|one| one.is_owed || one.is_waiting()).map(|contact| contact.id).collect();
    Check::Reports.require(listed == owed, || format!("the overdue list has {listed:?}, and the ledger {owed:?}"))
}
