//! Checks a tenant's `[[tenant.account]]` tables and its items: its name, agents' attributes, canned replies and FAQ entries.

use super::check::Faults;
use super::file::{AccountDelivery, AccountRouting, CannedReply, FaqEntry, Tenant};
use super::layers::Path as Field;
use crate::suggest::unknown;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, Millis, SeatId};
use tidegate_router::http::UNITS_MAX;
use tidegate_router::http::workplace::declared::Item;

const ANSWERABLE_MAX_S: u32 = 30 * 86_400;

/// Lays the tables over the accounts of the tenant's channels, and adds those without one.
pub(super) fn read_accounts(
    tenant: &Tenant,
    tenant_at: &Field,
    policy: &WholePolicy,
    profiles: &mut Vec<(AccountId, AccountProfile)>,
    faults: &mut Faults<'_>,
) {
    let (mut numbers, queues) = (BTreeSet::new(), policy.queues.iter().map(|queue| queue.name.as_str()).collect::<Vec<_>>());
    for (index, table) in tenant.account.iter().enumerate() {
        let at = |key: &str| tenant_at.then("account").at(index).then(key);
        let field = |key: &str| format!("tenant.account.{key}");
        let mut fault = |key: &str, problem: String| faults.add(&at(key), &field(key), problem);
        if table.account == 0 || !numbers.insert(table.account) {
            fault("account", "must be at least 1 and unique within the tenant".to_owned());
        }
        if let Some(weight) = table.weight.filter(|weight| !(1..=UNITS_MAX).contains(&i64::from(*weight))) {
            fault("weight", format!("must be 1 to {UNITS_MAX}, found {weight}"));
        }
        if let Some(seconds) = table.answerable_s.filter(|seconds| *seconds > ANSWERABLE_MAX_S) {
            fault("answerable_s", format!("must be 0 to {ANSWERABLE_MAX_S} (seconds), found {seconds}"));
        }
        match table.queue.as_deref().filter(|queue| !queue.is_empty() && !queues.contains(queue)) {
            Some(queue) if queue.len() > NAME_BYTES_MAX => fault("queue", format!("must have 1 to {NAME_BYTES_MAX} bytes")),
            // Only a warning, as over the API, so that every export loads.
            Some(queue) => faults.warn(&at("queue"), &field("queue"), &unknown(queue, &queues)),
            None => {}
        }
        let id = AccountId(table.account);
        match profiles.iter_mut().find(|(own, _)| *own == id) {
            Some((_, profile)) => *profile = laid_over(table, profile.clone()),
            None => profiles.push((id, laid_over(table, AccountProfile::new("api", Delivery::View)))),
        }
    }
}

fn laid_over(table: &AccountRouting, profile: AccountProfile) -> AccountProfile {
    let window = |seconds: u32| (seconds > 0).then(|| Millis::from_secs(seconds.into()));
    AccountProfile {
        name: profile.name,
        delivery: match table.delivery {
            Some(AccountDelivery::View) => Delivery::View,
            Some(AccountDelivery::Push) => Delivery::Push,
            None => profile.delivery,
        },
        weight: table.weight.unwrap_or(profile.weight),
        queue: table.queue.clone().unwrap_or(profile.queue),
        answerable_for: table.answerable_s.map_or(profile.answerable_for, window),
        answers: table.answers.map_or(profile.answers, |answers| (answers > 0).then_some(answers)),
    }
}

/// The items that the file declares for a tenant.
pub(super) fn read_items(tenant: &Tenant, at: &Field, faults: &mut Faults<'_>) -> BTreeMap<Item, Value> {
    // Each with its table, and what messages call that.
    let mut given = Vec::new();
    given.extend(tenant.name.as_deref().map(|name| (Item::Name, Value::from(name), at.clone(), "tenant".to_owned())));
    for (index, agent) in tenant.agent.iter().enumerate() {
        let attributes = match &agent.attributes {
            Some(Value::String(text)) => serde_json::from_str(text).ok().filter(Value::is_object).unwrap_or_else(|| json!(text)),
            other => other.clone().unwrap_or_else(|| json!({})),
        };
        if attributes != json!({}) {
            let table = format!("agent \"{}\"", agent.name);
            given.push((Item::Attributes(SeatId(agent.seat)), attributes, at.then("agent").at(index), table));
        }
    }
    for (index, CannedReply { id, title, text }) in tenant.canned_reply.iter().enumerate() {
        let (body, table) = (json!({ "title": title, "text": text }), format!("canned_reply \"{id}\""));
        given.push((Item::Reply(id.clone()), body, at.then("canned_reply").at(index), table));
    }
    for (index, FaqEntry { id, questions, answer, tool, form }) in tenant.faq_entry.iter().enumerate() {
        let mut body = json!({ "questions": questions, "answer": answer });
        for (key, name) in [("tool", tool), ("form", form)] {
            if let Some(name) = name {
                body[key] = json!(name);
            }
        }
        let table = format!("faq_entry \"{id}\"");
        given.push((Item::Faq(id.clone()), body, at.then("faq_entry").at(index), table));
    }
    let mut unplayable = BTreeMap::new();
    for (index, table) in tenant.exercise.iter().enumerate() {
        let (item, exercise) = (Item::Exercise(table.id.clone()), table.clone().into_exercise());
        unplayable.extend(tidegate_review::check_exercise(&exercise).err().map(|problem| (item.clone(), problem)));
        given.push((item, json!(exercise), at.then("exercise").at(index), format!("exercise \"{}\"", table.id)));
    }
    let mut items = BTreeMap::new();
    for (item, value, at, table) in given {
        if let Err(problem) = item.check(&value).and_then(|()| unplayable.remove(&item).map_or(Ok(()), Err)) {
            let problem = problem.body();
            let pointer = problem["field"].as_str().and_then(|field| field.strip_prefix('/'));
            let own = if matches!(item, Item::Attributes(_)) { "attributes" } else { "id" };
            let key = pointer.and_then(|pointer| pointer.split('/').next()).unwrap_or(own);
            faults.add(&at.then(key), &format!("{table}.{key}"), problem["detail"].as_str().unwrap_or_default());
        }
        // A seat that stands twice is reported with its agent.
        let has_id = matches!(item, Item::Exercise(_) | Item::Reply(_) | Item::Faq(_));
        if items.insert(item, value).is_some() && has_id {
            faults.add(&at.then("id"), &format!("{table}.id"), "must be unique within the tenant");
        }
    }
    items
}
