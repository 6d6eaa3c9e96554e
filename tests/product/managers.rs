//! What supervisors and administrators do. Each action returns whether it had an effect.

use super::checks;
use super::failure::{Check, Checked};
use super::ledger::{Channel, Customer, name_of};
use super::site::{ADMIN, Policy, list};
use super::sockets::Owner;
use super::tenant::{REFUSALS, Tenant, choose};
use serde_json::{Value, json};

/// The id by which the directory finds a customer who has called, or has a text that is not erased.
pub(crate) fn directory_id(tenant: &Tenant, who: u32) -> Option<String> {
    if Channel::of(who) == Channel::Phone {
        return tenant.ledger.customers.contains_key(&who).then(|| format!("tel:{}", name_of(who)));
    }
    let texts = &tenant.ledger.texts;
    let text = texts.iter().rfind(|text| text.customer == who && text.erased_ms.is_none() && !text.conversation.is_empty())?;
    let is_named = match Channel::of(who) {
        Channel::Mail | Channel::Task => true,
        // Retention takes a signed-in visitor's id off their conversation, which then no longer leads to them.
        channel if channel.is_web() && !text.is_kept(tenant.now_ms()) => {
            let customer = &tenant.ledger.customers[&who];
            customer.visitor.is_none() && !customer.is_saved_as_visitor
        }
        _ => false,
    };
    Some(if is_named { name_of(who) } else { text.conversation.clone() })
}

/// A request about these customers, if the server does not refuse it. It must know those who are saved, however old.
fn try_directory(tenant: &Tenant, about: &[u32], method: &str, path: &str, body: Value) -> Checked<bool> {
    let are_saved = about.iter().all(|one| tenant.ledger.is_saved(*one));
    let refusals = Vec::from_iter(REFUSALS.into_iter().filter(|status| *status != 404 || !are_saved));
    Ok(tenant.site.expect_or(&refusals, ADMIN, method, &tenant.path(path), body)?.is_some())
}

/// Gives an agent a contact that nobody is serving.
pub(crate) fn assign(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let unserved = tenant.ledger.open().filter(|contact| contact.status != "active");
    let Some(conversation) = choose(unserved.map(|contact| contact.conversation.clone()), choice) else { return Ok(false) };
    let is_done =
        tenant.try_admin("POST", &format!("seats/{seat}/commands"), json!({ "act": "assign", "conversation": conversation }))?;
    if is_done {
        tenant.entrust(seat, &conversation);
    }
    Ok(is_done)
}

/// Cancels a waiting or scheduled task.
pub(crate) fn cancel(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let tasks = tenant
        .ledger
        .open()
        .filter(|contact| Channel::of(contact.customer) == Channel::Task && ["waiting", "scheduled"].contains(&&*contact.status));
    let Some(id) = choose(tasks.map(|contact| contact.id), choice) else { return Ok(false) };
    tenant.admin("POST", &format!("contacts/{id}/cancel"), json!({ "reason": "withdrawn" }))?;
    tenant.ledger.contact(id).end("cancelled", tenant.site.now_ms());
    Ok(true)
}

/// Removes an agent, and gives the seat to somebody else.
pub(crate) fn replace_agent(tenant: &mut Tenant, seat: u32, _: u32) -> Checked<bool> {
    tenant.ledger.sign_out(seat);
    tenant.admin("DELETE", &format!("agents/{seat}"), Value::Null)?;
    let token = tenant.token(seat).to_owned();
    tenant.removed.push((seat, token));
    tenant.await_dismissal(Owner::Desk(seat))?;
    tenant.observe(false)?;
    tenant.hire(seat)?;
    checks::agents_see_only_their_own(tenant).map(|()| true)
}

pub(crate) fn change_policy(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    tenant.ledger.policy = Policy(choice);
    tenant.setup.parts.clear();
    tenant.admin("PUT", "policy", json!({ "text": Policy(choice).text() })).map(|_| true)
}

/// Merges a customer into another, together with all who are merged with them.
pub(crate) fn merge(tenant: &mut Tenant, who: u32, choice: u32) -> Checked<bool> {
    let group = tenant.ledger.group(who);
    let others = tenant.ledger.customers.keys().filter(|other| !group.contains(other));
    let target = choose(others.filter_map(|other| Some((*other, directory_id(tenant, *other)?))), choice);
    let Some((id, (other, into))) = directory_id(tenant, who).zip(target) else { return Ok(false) };
    let is_done = try_directory(tenant, &[who, other], "PUT", &format!("customers/{id}/merge"), json!({ "into": into }))?;
    if is_done {
        tenant.ledger.merge(who, other);
    }
    Ok(is_done)
}

pub(crate) fn unmerge(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let merged = tenant.ledger.customers.iter().filter(|(_, customer)| customer.merged_into.is_some() && customer.can_be_unmerged);
    let known = merged.filter_map(|(who, _)| Some((*who, directory_id(tenant, *who)?)));
    let Some((who, id)) = choose(known, choice) else { return Ok(false) };
    // Undoing succeeds also where there is no merge.
    let (found, group) = (tenant.admin("GET", &format!("customers/{id}"), Value::Null)?, tenant.ledger.group(who));
    Check::Directory.require(list(&found["merged"]).len() + 1 == group.len(), || format!("the merged {group:?} are {found}"))?;
    tenant.admin("DELETE", &format!("customers/{id}/merge"), Value::Null)?;
    tenant.ledger.unmerge(who);
    Ok(true)
}

fn set_blocked(tenant: &mut Tenant, who: u32, is_blocked: bool) -> Checked<bool> {
    let Some(id) = directory_id(tenant, who) else { return Ok(false) };
    let is_done =
        try_directory(tenant, &[who], if is_blocked { "PUT" } else { "DELETE" }, &format!("customers/{id}/block"), Value::Null)?;
    if is_done {
        for one in tenant.ledger.group(who) {
            let customer = tenant.ledger.customer(one);
            customer.is_blocked = is_blocked;
            customer.is_saved_by_block |= is_blocked;
        }
    }
    Ok(is_done)
}

pub(crate) fn block(tenant: &mut Tenant, who: u32, _: u32) -> Checked<bool> {
    set_blocked(tenant, who, true)
}

pub(crate) fn unblock(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let blocked = tenant.ledger.customers.keys().copied().filter(|who| tenant.ledger.is_blocked(*who));
    let Some(who) = choose(blocked, choice) else { return Ok(false) };
    set_blocked(tenant, who, false)
}

/// Erases a customer and all who are merged with them. A block stays, and the others may come back.
pub(crate) fn erase(tenant: &mut Tenant, who: u32, _: u32) -> Checked<bool> {
    let Some(id) = directory_id(tenant, who) else { return Ok(false) };
    // Retention may have erased them already.
    if !try_directory(tenant, &[who], "POST", &format!("customers/{id}/erase"), json!({ "cancel_contacts": true }))? {
        return checks::is_forgotten(tenant, who).map(|()| false);
    }
    let (group, is_blocked, now_ms) = (tenant.ledger.group(who), tenant.ledger.is_blocked(who), tenant.now_ms());
    for text in tenant.ledger.texts.iter_mut().filter(|text| group.contains(&text.customer)) {
        text.erased_ms.get_or_insert(now_ms);
    }
    for contact in
        tenant.ledger.contacts.iter_mut().filter(|contact| contact.outcome.is_none() && group.contains(&contact.customer))
    {
        contact.end("cancelled", now_ms);
    }
    for one in group.iter().copied() {
        let customer = tenant.ledger.customer(one);
        *customer = Customer { is_blocked, merged_into: None, forward: None, ..customer.clone() };
        (customer.is_saved_by_block, customer.is_saved_as_visitor) = (false, false);
        customer.conversation.take_if(|_| Channel::of(one) == Channel::Mail);
        // A page that is loaded again must show nothing of it.
        if tenant.sockets.contains_key(&Owner::Visitor(one)) {
            tenant.connect(Owner::Visitor(one))?;
        }
    }
    checks::erased_are_nowhere(tenant, &group).map(|()| true)
}
