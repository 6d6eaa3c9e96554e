//! Telephone calls, over SIP. A call's own timers follow the system's clock, so each call begins and ends within one step.
//! Log time passes meanwhile, and its offers compete with the agents' other work.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Direction, name_of};
use super::site::{MINUTE_MS, SEATS, list, text};
use super::switchboard::Dialog;
use super::tenant::{Tenant, choose, id_of};
use super::wait::wait_for;
use super::world::World;
use serde_json::json;

const OUTSIDE_NUMBER: &str = "+15559990";
const MENU_MS: u64 = 5_000;
const TALK_MS: u64 = 2 * MINUTE_MS;
/// The last one outlasts two offers, and the acceptable wait.
const WAITS_MS: [u64; 2] = [20_000, 11 * MINUTE_MS];
/// The response to a dialled call, and the reason that the manual gives for it.
const RESPONSES: [(u16, Option<&str>); 6] =
    [(486, Some("busy")), (200, None), (480, Some("no_answer")), (200, None), (603, Some("rejected")), (404, Some("invalid"))];

fn phone(tenant: &Tenant, seat: u32) -> Option<String> {
    Some(format!("seat{}{seat}", tenant.setup.label))
}

fn send(tenant: &Tenant, dialog: &mut Dialog, method: &str, body: &str) -> Checked {
    let status = tenant.site.peers.switchboard.request(dialog, method, body)?;
    Check::Server.require(status == 200, || format!("{method} got the status {status}"))
}

fn control(tenant: &Tenant, seat: u32, conversation: &str, action: &str) -> Checked {
    let path = format!("/v1/desk/calls/{conversation}");
    tenant.site.demand(tenant.token(seat), "POST", &path, json!({ "action": action })).map(drop)
}

fn await_status(tenant: &mut Tenant, id: usize, status: &str) -> Checked {
    let has_it = || tenant.open_contacts().map(|rows| rows.get(&id).filter(|row| row["assignment"]["status"] == status).map(drop));
    wait_for(&format!("a call to be {status}"), has_it)?;
    tenant.observe(false)
}

/// Waits until the server has settled the call.
fn await_end(tenant: &mut Tenant, id: usize, outcome: &'static str) -> Checked<bool> {
    wait_for("the call's end", || {
        let is_over = tenant.site.inspect(tenant.id, |machine| machine.calls().is_empty())?;
        Ok((is_over && !tenant.open_contacts()?.contains_key(&id)).then_some(()))
    })?;
    tenant.site.peers.switchboard.pick_up(None);
    tenant.ledger.contact(id).end(outcome, tenant.site.now_ms());
    Ok(true)
}

/// A customer calls and hears the menu. Returns the contact, unless they are blocked.
fn enter_menu(world: &mut World, place: usize, choice: u32) -> Checked<Option<(Dialog, usize)>> {
    let (tenant, who) = (&mut world.tenants[place], Channel::Phone.customer(choice / 12));
    let (site, number) = (tenant.site.clone(), format!("+1555010{}", tenant.setup.label));
    let (dialog, status) = site.peers.switchboard.call(site.sip(), site.new_word(), &name_of(who), &number)?;
    let expected = if tenant.ledger.is_blocked(who) { 603 } else { 200 };
    Check::Removal.require(status == expected, || format!("{} called and got {status}, not {expected}", name_of(who)))?;
    if status != 200 {
        return Ok(None);
    }
    let conversation = tenant.new_conversation(who)?;
    tenant.ledger.customer(who);
    let contact = tenant.ledger.begin(&conversation, who, Direction::Inbound, site.now_ms());
    contact.menu_ms = MENU_MS;
    let id = contact.id;
    tenant.observe(false)?;
    world.pass(MENU_MS).map(|()| Some((dialog, id)))
}

/// The same, and they press a key and wait.
fn enter_queue(world: &mut World, place: usize, choice: u32) -> Checked<Option<(Dialog, usize)>> {
    let Some((mut dialog, id)) = enter_menu(world, place, choice)? else { return Ok(None) };
    send(&world.tenants[place], &mut dialog, "INFO", "Signal=1\r\nDuration=100\r\n")?;
    await_status(&mut world.tenants[place], id, "waiting")?;
    world.pass(WAITS_MS[usize::from(choice % 3 == 2)]).map(|()| Some((dialog, id)))
}

fn hang_up(tenant: &mut Tenant, (mut dialog, id): (Dialog, usize), outcome: &'static str) -> Checked<bool> {
    send(tenant, &mut dialog, "BYE", "")?;
    await_end(tenant, id, outcome)
}

pub(crate) fn hang_up_in_menu(world: &mut World, place: usize, _: u32, choice: u32) -> Checked<bool> {
    let Some(call) = enter_menu(world, place, choice)? else { return Ok(false) };
    hang_up(&mut world.tenants[place], call, "abandoned_in_menu")
}

/// Phones may ring, but nobody picks up.
pub(crate) fn abandon_call(world: &mut World, place: usize, _: u32, choice: u32) -> Checked<bool> {
    let Some(call) = enter_queue(world, place, choice)? else { return Ok(false) };
    hang_up(&mut world.tenants[place], call, "abandoned_waiting")
}

/// An agent arrives, and whoever is offered the call picks up. In the end they hang up or transfer the call, or the caller gives up
/// on hold.
pub(crate) fn answer_call(world: &mut World, place: usize, seat: u32, choice: u32) -> Checked<bool> {
    let Some(call) = enter_queue(world, place, choice)? else { return Ok(false) };
    let (tenant, id) = (&mut world.tenants[place], call.1);
    tenant.arrive(seat)?;
    let desks = (1..=SEATS).map(|seat| Ok((seat, tenant.desk(seat)?))).collect::<Checked<Vec<_>>>()?;
    let offered = desks.iter().find(|(_, desk)| list(&desk["offers"]).iter().any(|offer| id_of(&offer["contact"]) == id));
    let Some(&(seat, _)) = offered else { return hang_up(tenant, call, "abandoned_waiting").map(|_| false) };
    tenant.site.peers.switchboard.pick_up(phone(tenant, seat));
    await_status(tenant, id, "active")?;
    let conversation = tenant.ledger.contact(id).conversation.clone();
    tenant.entrust(seat, &conversation);
    tenant.ledger.contact(id).reply(tenant.site.now_ms());
    world.pass(TALK_MS)?;
    let tenant = &mut world.tenants[place];
    if choice % 4 == 3 {
        control(tenant, seat, &conversation, "hold")?;
        return hang_up(tenant, call, "customer_left");
    }
    if !choice.is_multiple_of(4) {
        transfer_outside(tenant, seat, &conversation, 486, "outside_ended")?;
        await_status(tenant, id, "active")?;
    }
    if choice % 4 == 1 {
        transfer_outside(tenant, seat, &conversation, 200, "forwarded")?;
        let is_open = tenant.open_contacts()?.contains_key(&id);
        Check::Server.require(!is_open, || "a contact is open after its transfer to an outside number".to_owned())?;
        return hang_up(tenant, call, "served");
    }
    control(tenant, seat, &conversation, "hang_up")?;
    await_end(tenant, id, "served")
}

/// The number responds with `status`, which must lead to `event`.
fn transfer_outside(tenant: &mut Tenant, seat: u32, conversation: &str, status: u16, event: &str) -> Checked {
    tenant.site.peers.switchboard.set_customer_status(status);
    let body = json!({ "action": "transfer_outside", "number": OUTSIDE_NUMBER });
    tenant.site.demand(tenant.token(seat), "POST", &format!("/v1/desk/calls/{conversation}"), body)?;
    wait_for(event, || Ok(tenant.transcript(conversation)?.contains(&format!("\"{event}\"")).then_some(())))
}

/// An agent dials a customer, who may be busy.
pub(crate) fn dial(world: &mut World, place: usize, seat: u32, choice: u32) -> Checked<bool> {
    let (tenant, who) = (&mut world.tenants[place], Channel::Phone.customer(choice / 12));
    let (site, (status, reason)) = (tenant.site.clone(), choose(RESPONSES, choice).expect("a response"));
    tenant.arrive(seat)?;
    let (path, body) =
        (format!("/v1/desk/lines/line{}/calls", tenant.setup.label), json!({ "id": site.new_word(), "number": name_of(who) }));
    let conversation = text(&site.demand(tenant.token(seat), "POST", &path, body)?["conversation"]);
    tenant.entrust(seat, &conversation);
    tenant.ledger.customer(who);
    let contact = tenant.ledger.begin(&conversation, who, Direction::Outbound, site.now_ms());
    contact.not_connected = reason;
    let id = contact.id;
    await_status(tenant, id, "active")?;
    site.peers.switchboard.set_customer_status(status);
    site.peers.switchboard.pick_up(phone(tenant, seat));
    if reason.is_some() {
        return await_end(tenant, id, "not_connected");
    }
    wait_for("the customer to answer", || Ok(tenant.transcript(&conversation)?.contains("\"answered\"").then_some(())))?;
    world.pass(TALK_MS)?;
    control(&world.tenants[place], seat, &conversation, "hang_up")?;
    await_end(&mut world.tenants[place], id, "served")
}
