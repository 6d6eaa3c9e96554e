//! The operator suspends or deletes one tenant, while the other serves its customers.

use super::failure::{Check, Checked};
use super::ledger::{Channel, name_of};
use super::removal::Deleted;
use super::resources::welcome_customer;
use super::site::{ADMIN, MINUTE_MS, text};
use super::sockets::Owner;
use super::tenant::{Tenant, choose};
use super::wait::wait_for;
use super::world::World;
use super::{assistant, customers, secrets};
use serde_json::{Value, json};

const SUSPENDED_MINUTES: [u32; 3] = [1, 45, 600];
/// A login that is a member of both tenants.
const ACCOUNTANT: &str = "accountant";

/// A customer of the other tenant writes, and all its pages and desks get what is meant for them.
fn other_goes_on(other: &mut Tenant, choice: u32) -> Checked {
    let channel = choose([Channel::Chat, Channel::Provider, Channel::Mail, Channel::Assistant, Channel::WeChat], choice);
    other.observe(false)?;
    customers::write(other, welcome_customer(other, channel.expect("a channel")), 0)?;
    other.observe(false)?;
    other.audit_sockets()
}

/// Its agents, and its customers on every channel. What they write must never arrive.
fn everybody_is_refused(tenant: &mut Tenant, seat: u32) -> Checked {
    let (status, answer) = tenant.site.request(tenant.token(seat), "GET", "/v1/desk/conversations", Value::Null)?;
    Check::Suspension.require(status == 403, || format!("agent {seat} reads {status} {answer}"))?;
    for channel in [Channel::Chat, Channel::Assistant, Channel::Task, Channel::Mail, Channel::Provider, Channel::WeChat] {
        let status = customers::write_in_vain(tenant, welcome_customer(tenant, channel))?;
        // Mail servers and providers must try again later.
        let expected = if channel.is_web() || channel == Channel::Task { 403 } else { 503 };
        Check::Suspension.require(status == expected, || format!("{channel:?} answers {status}, and not {expected}"))?;
    }
    let (site, caller) = (&tenant.site, name_of(welcome_customer(tenant, Channel::Phone)));
    let (_, status) =
        site.peers.switchboard.call(site.sip(), site.new_word(), &caller, &format!("+1555010{}", tenant.setup.label))?;
    Check::Suspension.require(status == 480, || format!("a caller gets {status}"))?;
    tenant.observe(false)
}

fn suspend_during(world: &mut World, place: usize, seat: u32, choice: u32, pause: fn(&mut World, u32) -> Checked) -> Checked<bool> {
    let tenant = &mut world.tenants[place];
    tenant.admin("POST", "suspend", json!({}))?;
    tenant.is_suspended = true;
    while let Some(&owner) = tenant.sockets.keys().next() {
        tenant.await_dismissal(owner)?;
        tenant.await_unlinked(owner)?;
    }
    everybody_is_refused(tenant, seat)?;
    other_goes_on(&mut world.tenants[1 - place], choice)?;
    pause(world, choose(SUSPENDED_MINUTES, choice).expect("a time"))?;
    let tenant = &mut world.tenants[place];
    everybody_is_refused(tenant, seat)?;
    tenant.admin("POST", "resume", json!({}))?;
    tenant.is_suspended = false;
    tenant.desk(seat)?;
    assistant::await_ready(tenant).map(|()| true)
}

/// Time goes on for a suspended tenant. Later checks show that it lost nothing.
pub(crate) fn suspend(world: &mut World, place: usize, seat: u32, choice: u32) -> Checked<bool> {
    suspend_during(world, place, seat, choice, |world, minutes| world.pass(u64::from(minutes) * MINUTE_MS))
}

pub(crate) fn suspend_over_restart(world: &mut World, place: usize, seat: u32, choice: u32) -> Checked<bool> {
    suspend_during(world, place, seat, choice, World::restart)
}

/// Gives a tenant a name, users and a token, and notes what could be found of it afterwards.
fn prepare(tenant: &Tenant) -> Checked<Deleted> {
    let (site, id, name) = (&tenant.site, tenant.id, format!("merchant{}x", tenant.id));
    site.demand(ADMIN, "PUT", &format!("/v1/tenants/{id}"), json!({ "name": name }))?;
    for login in [&*name, ACCOUNTANT] {
        tenant.admin("PUT", &format!("users/{login}"), json!({ "role": "viewer" }))?;
    }
    tenant.admin("PUT", "policy/dispositions/own", json!({ "en": name, "zh": name }))?;
    let token = site.demand(ADMIN, "POST", "/v1/tokens", json!({ "name": name, "role": "admin", "tenant": id }))?;
    let found = secrets::files_with(std::slice::from_ref(&name), &site.path("data"));
    let has_it = |store: &&str| found.iter().any(|file| file.starts_with(store));
    Check::Server.require(["documents/", "policies/", "tokens"].iter().all(has_it), || format!("{name} is only in {found:?}"))?;
    let agents = tenant.agents.values().map(|agent| ("/v1/desk/conversations", agent.token.clone()));
    let visitors = tenant.ledger.customers.iter().filter(|(who, one)| Channel::of(**who).is_web() && !one.key.is_empty());
    let pages = visitors.map(|(_, customer)| ("/v1/web/transcript?wait_s=0", customer.key.clone()));
    let tokens = agents.chain(pages).chain([("/v1/tenants", text(&token["token"]))]).collect();
    Ok(Deleted { id, name, tokens, words: tenant.ledger.texts.iter().map(|text| text.word.clone()).collect() })
}

/// Deletes a tenant, mostly the quiet one, with a restart in the middle, after it, or none.
/// A new tenant then takes its names, addresses and telephone numbers.
pub(crate) fn delete_tenant(world: &mut World, place: usize, _: u32, choice: u32) -> Checked<bool> {
    let (place, restarts_at_once, restarts_after) = (if choice < 18 { 1 } else { place }, choice % 3 == 1, choice % 3 == 2);
    let mut tenant = world.tenants.remove(place);
    let deleted = prepare(&tenant)?;
    world.tenants[0].admin("PUT", &format!("users/{ACCOUNTANT}"), json!({ "role": "viewer" }))?;
    let delete = || tenant.site.demand(ADMIN, "DELETE", &format!("/v1/tenants/{}", tenant.id), Value::Null).map(drop);
    if restarts_at_once {
        world.restart_after(0, delete)?;
    } else {
        delete()?;
    }
    let (status, answer) = tenant.site.request(ADMIN, "GET", &tenant.path("contacts"), Value::Null)?;
    Check::Removal.require(status == 410, || format!("a deleted tenant answers {status} {answer}"))?;
    other_goes_on(&mut world.tenants[0], choice)?;
    Vec::<Owner>::from_iter(tenant.sockets.keys().copied()).into_iter().try_for_each(|owner| tenant.await_dismissal(owner))?;
    wait_for("the deletion", || Ok((tenant.admin("GET", "deletion", Value::Null)?["state"] == "deleted").then_some(())))?;
    deleted.is_nowhere(&world.site)?;
    world.deleted.push(deleted);

    let users = world.tenants[0].admin("GET", "users", Value::Null)?;
    Check::Removal.require(users["users"][0]["login"] == ACCOUNTANT, || format!("the other tenant has only {users}"))?;
    let id = world.tenants[0].id.max(tenant.id) + 1;
    world.create_tenant(place, id, tenant.setup.label)?;
    if restarts_after {
        world.restart(0)?;
    }
    Ok(true)
}
