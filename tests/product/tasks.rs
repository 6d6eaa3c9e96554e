//! A platform's tasks with a start time, a timeout and merged attributes. `Tenant::observe` judges their times at every deadline.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Direction, HORIZON_MS, name_of};
use super::resources::RULES;
use super::site::{ADMIN, DAY_MS, HOUR_MS, MINUTE_MS, SEATS, list, text};
use super::tenant::{Tenant, choose, id_of};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const DELAYS_MS: [Option<u64>; 4] = [None, Some(10 * MINUTE_MS), Some(10 * HOUR_MS), Some(2 * DAY_MS)];
const TIMEOUTS_MS: [Option<u64>; 3] = [Some(7 * MINUTE_MS), Some(20 * HOUR_MS), None];

/// Creates a refund, which a routing rule may send to another queue.
pub(crate) fn schedule_task(tenant: &mut Tenant, who: u32, choice: u32) -> Checked<bool> {
    let (who, word, now_ms) = (Channel::Task.customer(who % 2), tenant.site.new_word(), tenant.now_ms());
    if tenant.ledger.is_blocked(who) {
        return Ok(false);
    }
    let (delay_ms, timeout_ms) = (choose(DELAYS_MS, choice).flatten(), choose(TIMEOUTS_MS, choice).flatten());
    let attributes = json!({ "type": "refund", "note": word, "order": { "lines": 1 } });
    let mut body = json!({ "account": Channel::Task as u32, "customer": name_of(who), "attributes": attributes });
    match delay_ms {
        Some(delay_ms) if choice < 12 => body["start_in_ms"] = json!(delay_ms),
        Some(delay_ms) => body["start_at_ms"] = json!(now_ms + delay_ms),
        None => {}
    }
    if let Some(timeout_ms) = timeout_ms {
        body["timeout_ms"] = json!(timeout_ms);
    }
    let conversation = text(&tenant.admin("POST", "contacts", body)?["conversation"]);
    tenant.ledger.customer(who);
    tenant.ledger.add_text(word, &conversation, who, now_ms).is_from_customer = true;
    let contact = tenant.ledger.begin(&conversation, who, Direction::Inbound, now_ms);
    (contact.is_owed, contact.attributes) = (true, Some(attributes));
    contact.starts_ms = delay_ms.map(|delay_ms| now_ms + delay_ms);
    contact.times_out_ms = timeout_ms.map(|timeout_ms| now_ms + delay_ms.unwrap_or(0) + timeout_ms);
    let id = contact.id;
    tenant.observe(false)?;
    let expected = tenant.setup.parts.get(RULES).map_or_else(|| Channel::Task.queue().to_owned(), |rule| text(&rule["queue"]));
    let queue = &tenant.ledger.contact(id).queue;
    Check::Settings.require(*queue == expected, || format!("task {id} is in {queue}, and not in {expected}")).map(|()| true)
}

/// The platform, or the agent who serves a task, merges into its attributes. Other agents may not.
pub(crate) fn merge_attributes(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let Some(task) = choose(tenant.ledger.open().filter(|contact| contact.attributes.is_some()), choice).cloned() else {
        return Ok(false);
    };
    let (path, number) = (tenant.path(&format!("contacts/{}", task.id)), tenant.site.new_number());
    if seat != task.seat && !task.is_pending() && !task.was_kept {
        let (status, answer) =
            tenant.site.request(tenant.token(seat), "PATCH", &path, json!({ "merge_attributes": { "x": 1 } }))?;
        Check::Tasks.require(status == 403, || format!("agent {seat} changes {task:?}: {status} {answer}"))?;
    }
    let (key, removes) = (format!("field{}", choice % 2), choice >= 16);
    let patch = json!({ "order": { &key: (!removes).then_some(number) } });
    let token = if task.status == "active" { tenant.token(task.seat) } else { ADMIN };
    tenant.site.demand(token, "PATCH", &path, json!({ "merge_attributes": patch }))?;
    // A merge writes all the attributes again, and that copy expires later.
    let kept_until_ms = tenant.now_ms() + HORIZON_MS;
    if let Some(note) = tenant.ledger.texts.iter_mut().find(|text| text.conversation == task.conversation) {
        note.kept_until_ms = kept_until_ms;
    }
    let order = tenant.ledger.contact(task.id).attributes.as_mut().and_then(|all| all["order"].as_object_mut()).expect("an order");
    if removes {
        order.remove(&key);
    } else {
        order.insert(key, json!(number));
    }
    tenant.observe(false)?;
    let now = tenant.ledger.contact(task.id);
    let has_stayed = (&now.queue, &now.status) == (&task.queue, &task.status);
    Check::Tasks.require(has_stayed, || format!("a merge turned {task:?} into {now:?}")).map(|()| true)
}

/// What the agent who works over HTTP must keep over a restart: their presence, and their offers and claims of tasks.
pub(crate) fn held_over_http(tenant: &Tenant) -> Checked<BTreeSet<String>> {
    let desk = tenant.admin("GET", &format!("seats/{SEATS}"), Value::Null)?;
    let mut held = BTreeSet::from([text(&desk["presence"])]);
    for (name, key) in [("offers", "offer"), ("claims", "claim")] {
        let is_task = |row: &&Value| Channel::of(tenant.ledger.contacts[id_of(&row["contact"]) - 1].customer) == Channel::Task;
        held.extend(list(&desk[name]).iter().filter(is_task).map(|row| format!("{key} {} of {}", row[key], row["contact"])));
    }
    Ok(held)
}
