//! Campaigns of recorded calls, and the do-not-call list. The network counts every call, and nobody answers.
//!
//! Dialling follows the system's clock, so a campaign starts and finishes within one step. All tenants call the same few numbers.

use super::failure::{Check, Checked};
use super::site::{Site, list, text};
use super::switchboard::RINGING;
use super::tenant::Tenant;
use super::wait::wait_for;
use super::world::World;
use serde_json::{Value, json};

const NUMBERS: u32 = 8;
/// The network's response, and the result that the manual gives for it.
const RESPONSES: [(u16, &str); 3] = [(404, "invalid"), (486, "busy"), (480, "no_answer")];

fn number(choice: u32) -> String {
    format!("{}{:02}", super::switchboard::CAMPAIGN_PREFIX, choice % NUMBERS)
}

fn add_to_list(tenant: &mut Tenant, number: String) -> Checked {
    tenant.admin("POST", "do-not-call", json!({ "addresses": [number] }))?;
    tenant.do_not_call.insert(number);
    Ok(())
}

/// A customer asks for no more calls, or takes that back.
pub(crate) fn opt_out(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    match tenant.do_not_call.take(&number(choice)) {
        Some(number) => tenant.admin("POST", "do-not-call/remove", json!({ "address": number })).map(|_| true),
        None => add_to_list(tenant, number(choice)).map(|()| true),
    }
}

/// Replaces the tenant's last campaign by one with these rows, and starts it. Returns its path.
fn start(tenant: &Tenant, rows: &[Vec<String>]) -> Checked<String> {
    for old in list(&tenant.admin("GET", "campaigns", Value::Null)?["campaigns"]) {
        tenant.admin("DELETE", &format!("campaigns/{}", old["id"]), Value::Null)?;
    }
    let settings = json!({
        "name": "Reminders", "account": format!("line{}", tenant.setup.label), "mode": "message",
        "call": { "caller": { "recording": "notice" }, "message": { "recording": "notice" } },
        "rules": { "hours": { "mon-sun": "00:00-24:00" }, "zone": "UTC", "retry_after_s": {}, "ring_s": 60 },
    });
    let path = format!("campaigns/{}", tenant.admin("POST", "campaigns", settings)?["id"]);
    let rows = json!({ "rows": Vec::from_iter(rows.iter().map(|addresses| json!({ "addresses": addresses }))) });
    // As a client does that has missed the response.
    (0..2).try_for_each(|_| tenant.admin("POST", &format!("{path}/rows"), rows.clone()).map(drop))?;
    tenant.admin("POST", &format!("{path}/start"), Value::Null).map(|_| path)
}

pub(crate) fn run_campaign(world: &mut World, place: usize, _: u32, choice: u32) -> Checked<bool> {
    run(world, place, choice, false)
}

pub(crate) fn run_campaign_over_restart(world: &mut World, place: usize, _: u32, choice: u32) -> Checked<bool> {
    run(world, place, choice, true)
}

/// Two customers have two numbers each. While their first calls ring, one may opt their second number out, and the server may restart.
fn run(world: &mut World, place: usize, choice: u32, restarts: bool) -> Checked<bool> {
    let (site, tenant) = (world.site.clone(), &mut world.tenants[place]);
    let (network, rows) = (&site.peers.switchboard, [0, 2].map(|first| vec![number(choice + first), number(choice + first + 1)]));
    let ((status, result), opts_out) = (RESPONSES[choice as usize % 3], choice % 2 == 1);
    nobody_else_is_called(&site)?;
    network.set_customer_status(RINGING);
    let path = start(tenant, &rows)?;
    let first: Vec<_> = rows.iter().filter_map(|row| row.iter().find(|number| !tenant.do_not_call.contains(*number))).collect();
    wait_for("the first calls", || Ok((network.campaign_calls().len() >= first.len()).then_some(())))?;
    if opts_out && !first.contains(&&rows[0][1]) {
        add_to_list(tenant, rows[0][1].clone())?;
    }
    network.set_customer_status(status);
    if restarts {
        world.restart(0)?;
    }
    network.stop_campaign_calls(status);

    let tenant = &world.tenants[place];
    wait_for("the campaign's end", || {
        let is_quiet = site.inspect(tenant.id, |machine| machine.calls().is_empty())?;
        let campaign = tenant.admin("GET", &path, Value::Null)?;
        let is_settled = campaign["live"]["in_progress"].as_u64().unwrap_or(0) == 0;
        Ok((is_quiet && is_settled && campaign["state"] == "finished").then_some(()))
    })?;
    let (mut called, mut allowed) = (network.campaign_calls(), rows.concat());
    network.forget_campaign_calls();
    // A lost call may have reached the customer, so it ends its row.
    allowed.retain(|number| !tenant.do_not_call.contains(number) && (!restarts || first.contains(&number)));
    called.sort();
    allowed.sort();
    Check::Campaigns.require(called == allowed, || format!("{called:?} were called, and not each of {allowed:?} once"))?;

    let stored = tenant.admin("GET", &format!("{path}/rows"), Value::Null)?;
    let is_right = |(row, numbers): (&Value, &Vec<String>)| {
        let dialled = numbers.iter().filter(|number| called.contains(number));
        let expected = dialled.map(|number| if restarts && first.contains(&number) { "lost" } else { result });
        row["result"].is_string() && list(&row["attempts"]).iter().map(|attempt| text(&attempt["result"])).eq(expected)
    };
    let are_right = stored["total"] == rows.len() && list(&stored["rows"]).iter().zip(&rows).all(is_right);
    Check::Campaigns.require(are_right, || format!("{called:?} were {result}, and the rows are {stored}"))?;
    Ok(!called.is_empty())
}

/// No restart, and no passing of time, makes a finished campaign call again.
pub(crate) fn nobody_else_is_called(site: &Site) -> Checked {
    let calls = site.peers.switchboard.campaign_calls();
    Check::Campaigns.require(calls.is_empty(), || format!("{calls:?} were called while no campaign ran"))
}
