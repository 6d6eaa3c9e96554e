//! An administrator changes a tenant's resources and the parts of its policy, while its conversations go on.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Contact, HORIZON_MS, Text, name_of};
use super::setup::Resource;
use super::site::{ADMIN, AI_QUEUE, DAY_MS, RETENTION_DAYS, list, text};
use super::sockets::Owner;
use super::tenant::{Tenant, choose, id_of};
use super::wait::wait_for;
use super::{assistant, customers, search};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(crate) const RULES: &str = "routing-rules";
/// The policy's lists that get an element, each with the key that names it.
const LISTS: [(&str, &str); 4] =
    [(RULES, "name"), ("dispositions", "code"), ("pause-reasons", "code"), ("decline-reasons", "code")];
const ELEMENT: &str = "extra";

/// Those that keep their secrets and files get their settings alone. Without a number, the node assigns one.
fn body(tenant: &Tenant, resource: Resource, number: Option<u64>, sends_secrets: bool) -> Value {
    let setup = &tenant.setup;
    let mut body = json!({ "settings": setup.settings(resource, &tenant.site.peers) });
    if let Some(number) = number {
        body["settings"][number_key(resource)] = json!(number);
    }
    if sends_secrets {
        body["secrets"] = setup.secrets(resource);
    }
    if sends_secrets || resource == Resource::Ai {
        body["files"] = setup.files(resource);
    }
    body
}

fn number_key(resource: Resource) -> &'static str {
    if resource == Resource::Ai { "seat" } else { "account" }
}

fn number(tenant: &Tenant, resource: Resource) -> Option<u64> {
    match resource {
        Resource::Account(channel) => Some(tenant.ledger.account(tenant.ledger.current(channel.customer(0)))),
        Resource::Ai => Some(tenant.setup.ai_seat),
        Resource::Retention => None,
    }
}

/// Creates all that the configuration file does not have.
pub(crate) fn create_all(tenant: &Tenant) -> Checked {
    for resource in Resource::ALL.into_iter().filter(|resource| !tenant.setup.is_declared(*resource)) {
        tenant.admin("PUT", &tenant.setup.path(resource), body(tenant, resource, number(tenant, resource), true))?;
    }
    assistant::await_ready(tenant)
}

/// The API shows each resource as it was last set and in force, and no other. So it does with the policy's parts.
pub(crate) fn equal_the_setup(tenant: &Tenant) -> Checked {
    let (setup, page) = (&tenant.setup, tenant.admin("GET", "resources", Value::Null)?);
    let rows = list(&page["resources"]);
    Check::Settings.require(rows.len() == Resource::ALL.len(), || format!("tenant {} has the resources {page}", tenant.id))?;
    for resource in Resource::ALL {
        let row = rows.iter().find(|row| row["kind"] == resource.kind() && row["name"] == setup.name(resource));
        let expected = body(tenant, resource, number(tenant, resource), false)["settings"].take();
        let is_right = row.is_some_and(|row| {
            let is_equal = expected.as_object().into_iter().flatten().all(|(key, value)| row["settings"][key] == *value);
            row["error"].is_null() && if setup.is_declared(resource) { row["source"] == "file" } else { is_equal }
        });
        Check::Settings.require(is_right, || format!("{resource:?} was set to {expected}, and is {row:?}"))?;
    }
    LISTS.into_iter().try_for_each(|(name, key)| {
        let page = tenant.admin("GET", &format!("policy/{name}"), Value::Null)?;
        let (found, expected) = (list(&page["items"]).iter().find(|item| item[key] == ELEMENT), setup.parts.get(name));
        Check::Settings.require(found == expected, || format!("the {name} have {found:?}, and not {expected:?}"))
    })
}

fn next_edition(tenant: &mut Tenant, resource: Resource, sends_secrets: bool) {
    let edition = tenant.site.new_number();
    tenant.setup.editions.insert(resource, edition);
    if sends_secrets {
        tenant.setup.secret_editions.insert(resource, edition);
    }
}

/// A customer who is not blocked, and whose account is the current one.
pub(crate) fn welcome_customer(tenant: &Tenant, channel: Channel) -> u32 {
    let mut all = (0..).map(|place| tenant.ledger.current(channel.customer(place)));
    all.find(|who| !tenant.ledger.is_blocked(*who)).expect("a customer")
}

/// Changes a resource, and mostly its secret too. The old secret is refused at once, and a customer goes on writing.
pub(crate) fn change_resource(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let resource = Resource::ALL[choice as usize % 7];
    let (path, sends_secrets) = (tenant.setup.path(resource), !(7..14).contains(&choice));
    if tenant.setup.is_declared(resource) {
        let (status, answer) = tenant.site.request(ADMIN, "PUT", &tenant.path(&path), body(tenant, resource, None, true))?;
        return Check::Settings.require(status == 409, || format!("{path} is the file's: {status} {answer}")).map(|()| false);
    }
    let old_secrets = tenant.setup.secret_editions.clone();
    next_edition(tenant, resource, sends_secrets);
    tenant.admin("PUT", &path, body(tenant, resource, None, sends_secrets))?;
    let channel = if let Resource::Account(channel) = resource { channel } else { Channel::Assistant };
    let who = welcome_customer(tenant, channel);
    if sends_secrets && resource.kind() != "ai" && channel != Channel::Phone {
        let new_secrets = std::mem::replace(&mut tenant.setup.secret_editions, old_secrets);
        let status = if channel.is_web() { customers::try_identity(tenant, who)? } else { customers::write_in_vain(tenant, who)? };
        Check::Settings.require([401, 403].contains(&status), || format!("{path} answers its old secret with {status}"))?;
        tenant.setup.secret_editions = new_secrets;
    }
    if resource.kind() == "inbox" {
        let shown = tenant.site.get("", &format!("/v1/web/inbox?inbox={}", tenant.setup.name(resource)))?;
        let is_in_force =
            shown["name"]["en"] == tenant.setup.display_name(resource) && customers::try_identity(tenant, who)? == 201;
        Check::Settings.require(is_in_force, || format!("the change of {path} is not in force: {shown}"))?;
    }
    tenant.observe(false)?;
    customers::write(tenant, who, 2).map(|_| true)
}

/// Waits until the server lists none of the contacts as it `was`.
fn await_change(tenant: &Tenant, what: &str, ids: &[usize], was: impl Fn(&Value) -> bool) -> Checked {
    wait_for(what, || Ok(tenant.open_contacts()?.iter().all(|(id, row)| !(ids.contains(id) && was(row))).then_some(())))
}

fn open_where(tenant: &Tenant, fits: impl Fn(&Contact) -> bool) -> Vec<usize> {
    tenant.ledger.open().filter(|contact| fits(contact)).map(|contact| contact.id).collect()
}

/// Its open contacts are cancelled, and its visitors' pages and tokens open nothing.
fn inbox_is_gone(tenant: &mut Tenant, channel: Channel) -> Checked {
    let ids = open_where(tenant, |contact| Channel::of(contact.customer) == channel);
    await_change(tenant, "a deleted inbox's contacts to end", &ids, |_| true)?;
    ids.into_iter().for_each(|id| tenant.ledger.contact(id).end("cancelled", tenant.site.now_ms()));
    let known = tenant.ledger.customers.iter().filter(|(who, _)| Channel::of(**who) == channel && !tenant.ledger.is_gone(**who));
    for (who, token) in Vec::from_iter(known.map(|(who, customer)| (*who, customer.key.clone()))) {
        tenant.await_dismissal(Owner::Visitor(who))?;
        let (status, answer) = tenant.site.request(&token, "GET", "/v1/web/transcript?wait_s=0", Value::Null)?;
        Check::Removal.require([401, 404].contains(&status), || format!("a deleted inbox's visitor reads {answer}"))?;
        for text in tenant.ledger.texts.iter_mut().filter(|text| text.customer == who) {
            text.must_reach.remove(&name_of(who));
        }
    }
    Ok(())
}

/// It hands its conversations over to people.
fn ai_is_gone(tenant: &mut Tenant) -> Checked {
    let ids = open_where(tenant, |contact| contact.queue == AI_QUEUE);
    await_change(tenant, "a deleted AI agent to hand over", &ids, |row| row["queue"] == AI_QUEUE)?;
    for id in ids {
        let contact = tenant.ledger.contact(id);
        (contact.transfers, contact.replies, contact.is_owed) = (contact.transfers + 1, 0, true);
    }
    Ok(())
}

/// Deletes an inbox, a provider account or the AI agent, and creates another of the same name. That has a new number and new customers.
pub(crate) fn replace_resource(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let resource = Resource::ALL[choice as usize % 4];
    let (path, old_number) = (tenant.setup.path(resource), number(tenant, resource));
    tenant.admin("DELETE", &path, Value::Null)?;
    let (status, answer) = tenant.site.request(ADMIN, "GET", &tenant.path(&path), Value::Null)?;
    Check::Settings.require(status == 404, || format!("the deleted {path} is {answer}"))?;
    match resource {
        Resource::Account(Channel::Provider) => {
            let status = customers::write_in_vain(tenant, welcome_customer(tenant, Channel::Provider))?;
            Check::Settings.require(status == 404, || format!("the deleted {path} answers {status}"))?;
        }
        Resource::Account(channel) => inbox_is_gone(tenant, channel)?,
        _ => ai_is_gone(tenant)?,
    }
    next_edition(tenant, resource, true);
    let made = tenant.admin("PUT", &path, body(tenant, resource, None, true))?;
    let new_number = made["settings"][number_key(resource)].as_u64().filter(|new| Some(*new) > old_number);
    let new_number = new_number.ok_or_else(|| Check::Settings.failed(format!("the successor of {old_number:?} is {made}")))?;
    match resource {
        Resource::Account(channel) => tenant.ledger.later_accounts.entry(channel).or_default().push(new_number),
        _ => tenant.setup.ai_seat = new_number,
    }
    assistant::await_ready(tenant).map(|()| true)
}

/// For a moment, messages are kept only a day, or as long as open contacts need theirs. Exactly the older ones expire.
pub(crate) fn shorten_retention(tenant: &mut Tenant, _: u32, _: u32) -> Checked<bool> {
    let (ledger, now_ms) = (&tenant.ledger, tenant.now_ms());
    let is_needed = |text: &&Text| {
        let began_ms = ledger.open_in(&text.conversation).map(|id| ledger.contacts[id - 1].began_ms);
        began_ms.is_some_and(|at| at <= text.at_ms || matches!(Channel::of(text.customer), Channel::Mail | Channel::Task))
    };
    let days = ledger.texts.iter().find(is_needed).map_or(0, |text| (now_ms - text.at_ms) / DAY_MS) + 1;
    if days >= RETENTION_DAYS {
        return Ok(false);
    }
    let (path, long) = (tenant.setup.path(Resource::Retention), RETENTION_DAYS);
    let settings = json!({ "messages_days": days, "files_days": long, "keys_days": long, "records_days": long });
    tenant.admin("PUT", &path, json!({ "settings": settings }))?;
    let (mut transcripts, mut expired) = (BTreeMap::new(), Vec::new());
    for (place, text) in ledger.texts.iter().enumerate().filter(|(_, text)| text.is_kept(now_ms) && !text.conversation.is_empty()) {
        if !transcripts.contains_key(&text.conversation) {
            transcripts.insert(&text.conversation, tenant.transcript(&text.conversation)?);
        }
        let (age_ms, is_shown) = (now_ms + HORIZON_MS - text.kept_until_ms, transcripts[&text.conversation].contains(&text.word));
        // A task keeps its attributes, and so its note, for those days from its end.
        let is_in_task = ledger.contacts.iter().filter(|task| task.conversation == text.conversation).any(|task| {
            Channel::of(task.customer) == Channel::Task && task.ended_ms.is_none_or(|ended_ms| now_ms <= ended_ms + days * DAY_MS)
        });
        let is_right = if age_ms < days * DAY_MS { is_shown } else { !is_shown || is_in_task || age_ms == days * DAY_MS };
        Check::Settings.require(is_right, || {
            let (word, transcript) = (&text.word, &transcripts[&text.conversation]);
            format!(
                "messages are kept for {days} days; at {now_ms}, {word} is {age_ms} ms old, and shown: {is_shown}: {transcript}"
            )
        })?;
        expired.extend((!is_shown).then_some((place, is_in_task)));
    }
    let mut gone = expired.iter().rev().filter(|(_, is_in_task)| !is_in_task).take(4);
    gone.try_for_each(|(place, _)| search::misses_expired(tenant, &ledger.texts[*place]))?;
    expired.iter().for_each(|(place, _)| tenant.ledger.texts[*place].kept_until_ms = now_ms);
    tenant.admin("PUT", &path, body(tenant, Resource::Retention, None, false)).map(|_| !expired.is_empty())
}

/// Adds, changes or removes a routing rule or a code. No contact moves, and the rule decides the queue of later tasks.
pub(crate) fn change_policy_part(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let (name, key) = LISTS[(choice as usize % 6).saturating_sub(2)];
    let (path, places) = (format!("policy/{name}/{ELEMENT}"), queues_and_agents(tenant)?);
    if choice >= 12 && tenant.setup.parts.remove(name).is_some() {
        tenant.admin("DELETE", &path, Value::Null)?;
    } else {
        let mut element = match name {
            RULES => json!({ "when": { "type": "refund" }, "queue": choose(["mail", "chat"], choice) }),
            _ => json!({ "en": format!("Extra {choice}"), "zh": format!("额外 {choice}") }),
        };
        tenant.admin("PUT", &path, element.clone())?;
        element[key] = json!(ELEMENT);
        tenant.setup.parts.insert(name, element);
    }
    let now = queues_and_agents(tenant)?;
    Check::Settings.require(now == places, || format!("a change of the {name} moved {places:?} to {now:?}"))?;
    equal_the_setup(tenant).map(|()| true)
}

/// Each open contact's queue, and the agent who serves it.
fn queues_and_agents(tenant: &Tenant) -> Checked<Vec<(usize, String, Option<usize>)>> {
    let agent = |row: &Value| (row["assignment"]["status"] == "active").then(|| id_of(&row["seat"]));
    Ok(tenant.open_contacts()?.iter().map(|(id, row)| (*id, text(&row["queue"]), agent(row))).collect())
}
