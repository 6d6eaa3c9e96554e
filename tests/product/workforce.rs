//! Agents' requests for leave and their calendar addresses, which belong to the person and not to the seat.

use super::failure::{Check, Checked};
use super::site::{DAY_MS, list, text};
use super::tenant::{Tenant, choose};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// A calendar shows leave for so long after its end.
const CALENDAR_BACK_MS: u64 = 28 * DAY_MS;

/// One whole day in UTC, which is the policy's zone.
pub(crate) struct Leave {
    id: u64,
    start_ms: u64,
    status: &'static str,
}

impl Leave {
    fn end_ms(&self) -> u64 {
        self.start_ms + DAY_MS
    }

    fn status_at(&self, now_ms: u64) -> &'static str {
        if self.status == "pending" && self.end_ms() <= now_ms { "expired" } else { self.status }
    }
}

fn format_time(at_ms: u64, pattern: &str) -> String {
    jiff::Timestamp::from_millisecond(at_ms.cast_signed()).expect("a time").strftime(pattern).to_string()
}

/// An agent asks for one of the next days, and replaces their calendar address. Nobody gets a day twice.
pub(crate) fn request_leave(tenant: &mut Tenant, seat: u32, choice: u32) -> Checked<bool> {
    let post = |path: &str, body| tenant.site.request(tenant.token(seat), "POST", &tenant.path(path), body);
    let start_ms = (tenant.now_ms() / DAY_MS + 1 + u64::from(choice % 3)) * DAY_MS;
    let (status, answer) = post("workforce/me/leave", json!({ "first": format_time(start_ms, "%F") }))?;
    let calendar = format!("/{}", text(&post("workforce/me/calendar", Value::Null)?.1["path"]));
    let agent = tenant.agents.get_mut(&seat).expect("an agent");
    tenant.old_calendars.extend(agent.calendar.replace(calendar));
    let is_taken = agent.leave.iter().any(|one| one.start_ms == start_ms && ["pending", "approved"].contains(&one.status));
    let id = answer["request"]["id"].as_u64();
    Check::Workforce.require(status < 500 && id.is_none() == is_taken, || format!("agent {seat}'s leave: {status} {answer}"))?;
    agent.leave.extend(id.map(|id| Leave { id, start_ms, status: "pending" }));
    equals_the_ledger(tenant).map(|()| !is_taken)
}

/// The administrator approves or rejects a request, or revokes approved leave.
pub(crate) fn decide_leave(tenant: &mut Tenant, _: u32, choice: u32) -> Checked<bool> {
    let now_ms = tenant.now_ms();
    let all = tenant.agents.values_mut().flat_map(|agent| &mut agent.leave);
    let current = all.filter(|one| now_ms < one.end_ms() && ["pending", "approved"].contains(&one.status));
    let Some(leave) = choose(current, choice) else { return Ok(false) };
    let (action, status) = match (leave.status, choice % 3) {
        ("approved", _) => ("revoke", "revoked"),
        (_, 2) => ("reject", "rejected"),
        _ => ("approve", "approved"),
    };
    leave.status = status;
    let path = format!("workforce/requests/{}/decision", leave.id);
    tenant.admin("POST", &path, json!({ "action": action }))?;
    equals_the_ledger(tenant).map(|()| true)
}

/// Each agent has their own requests and approved days, the approver has the open requests, and old addresses open nothing.
pub(crate) fn equals_the_ledger(tenant: &Tenant) -> Checked {
    let (site, now_ms) = (&tenant.site, tenant.now_ms());
    let compare = |whose: &str, page: Value, expected: Vec<&Leave>| {
        let requests = list(&page["requests"]).iter().map(|row| &row["request"]);
        let shown: BTreeMap<_, _> = requests.map(|one| (one["id"].as_u64(), one["status"].as_str())).collect();
        let expected: BTreeMap<_, _> = expected.iter().map(|one| (Some(one.id), Some(one.status_at(now_ms)))).collect();
        Check::Workforce.require(shown == expected, || format!("{whose} has the requests {shown:?}, not {expected:?}"))
    };
    let open = tenant.agents.values().flat_map(|agent| &agent.leave).filter(|one| one.status_at(now_ms) == "pending");
    compare("the approver", tenant.admin("GET", "workforce/requests", Value::Null)?, open.collect())?;
    for agent in tenant.agents.values() {
        compare(&agent.name, site.get(&agent.token, &tenant.path("workforce/me/requests"))?, agent.leave.iter().collect())?;
        let Some(address) = &agent.calendar else { continue };
        let calendar = text(&site.get("", address)?);
        let shown: BTreeSet<_> = calendar.lines().filter_map(|line| line.strip_prefix("DTSTART:")).map(str::to_owned).collect();
        let approved = agent.leave.iter().filter(|one| one.status == "approved" && now_ms < one.end_ms() + CALENDAR_BACK_MS);
        let expected: BTreeSet<_> = approved.map(|one| format_time(one.start_ms, "%Y%m%dT%H%M%SZ")).collect();
        Check::Workforce.require(shown == expected, || format!("{}'s calendar has {shown:?}, not {expected:?}", agent.name))?;
    }
    tenant.old_calendars.iter().rev().take(tenant.agents.len()).try_for_each(|address| {
        let (status, answer) = site.request("", "GET", address, Value::Null)?;
        Check::Removal.require(status == 404, || format!("an old calendar address gives {status} {answer}"))
    })
}
