//! A request's way from the agent, through the colleague in a swap, to the approver's decision.

use super::record::{self, AgentRequest, Decided, Status, Subject};
use super::{leave, swaps};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::Request;
use crate::schedule;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_handler::{Change, Versioned};
use utoipa::ToSchema;

const PAGE: usize = 50;

/// A request, and what the caller can do with it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceRequestEntry)]
pub(super) struct Entry {
    request: AgentRequest,
    actions: Vec<Action>,
    /// Whether the caller made the request.
    is_own: bool,
}

/// Requests.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceRequestList)]
pub(super) struct List {
    requests: Vec<Entry>,
    /// The `before` of the next page, if there is one. The API returns it as `next_cursor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    next: Option<u64>,
}

/// An agent can `withdraw`, the colleague `accept` or `decline`, and an approver `approve`, `reject` or `revoke`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceRequestAction)]
pub(super) enum Action {
    Withdraw,
    Accept,
    Decline,
    Approve,
    Reject,
    Revoke,
}

/// An agent's answer.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceRequestAnswer)]
pub(super) struct Answer {
    action: Action,
}

/// An approver's decision.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceRequestDecision)]
pub(super) struct Decision {
    action: Action,
    /// Shown to the agents; at most 500 characters.
    #[serde(default)]
    note: String,
    /// Approve a swap although it breaks working-time rules.
    #[serde(default)]
    accept_breaches: bool,
}

/// Gives open requests the status that they have now, and the present names of their people.
pub(super) fn refresh(cx: &Context, requests: &mut [AgentRequest]) -> Result<()> {
    for request in requests.iter_mut().filter(|request| request.status.is_open() && request.deadline_ms() <= cx.now_ms) {
        request.status = Status::Expired;
    }
    if !requests.iter().any(|request| request.status.is_open()) {
        return Ok(());
    }
    let names: BTreeMap<PersonId, String> = cx.centre()?.people()?.into_iter().map(|person| (person.id, person.name)).collect();
    let starts = || requests.iter().filter(|one| one.status.is_open() && one.swap().is_some()).map(AgentRequest::start_ms);
    let weeks = match starts().min().zip(starts().max()) {
        Some((first_ms, last_ms)) => schedule::published_shifts(cx, first_ms, last_ms + swaps::WEEK_MS_MAX)?,
        None => Vec::new(),
    };
    for request in requests.iter_mut().filter(|request| request.status.is_open()) {
        let mut is_current = true;
        let mut parties = vec![&mut request.person];
        if let Subject::Swap(swap) = &mut request.subject {
            let week = weeks.iter().find(|week| week.week == swap.week);
            is_current = week.is_some_and(|week| swaps::is_unchanged(&parties[0].id, swap, &week.shifts));
            parties.push(&mut swap.colleague);
        }
        for party in parties {
            match names.get(&party.id) {
                Some(name) => party.name.clone_from(name),
                None => is_current = false,
            }
        }
        if !is_current {
            request.status = Status::Outdated;
        }
    }
    Ok(())
}

/// The requests that the caller made or was asked about, oldest first.
pub(super) fn of_caller(cx: &Context) -> Result<Vec<AgentRequest>> {
    let mut requests: Vec<_> = record::requests_of(cx, cx.person()?)?.into_iter().map(|stored| stored.value).collect();
    refresh(cx, &mut requests)?;
    Ok(requests)
}

/// The request that the path names, with its present status.
pub(super) fn named(cx: &Context, request: &Request) -> Result<Versioned<AgentRequest>> {
    let mut stored = record::find(cx, request.param("id").parse().map_err(|_| record::no_such_request())?)?;
    refresh(cx, std::slice::from_mut(&mut stored.value))?;
    Ok(stored)
}

fn is_own(cx: &Context, request: &AgentRequest) -> bool {
    cx.caller.person.as_ref() == Some(&request.person.id)
}

pub(super) fn agent_actions(cx: &Context, request: &AgentRequest) -> Vec<Action> {
    let is_future_leave = request.swap().is_none() && request.start_ms() > cx.now_ms;
    match (is_own(cx, request), request.status) {
        (true, Status::AwaitsColleague | Status::Pending) => vec![Action::Withdraw],
        (true, Status::Approved) if is_future_leave => vec![Action::Withdraw],
        (false, Status::AwaitsColleague) => vec![Action::Accept, Action::Decline],
        (false, Status::Pending) => vec![Action::Decline],
        _ => Vec::new(),
    }
}

/// Supervisors do not decide their own requests. Planners may, since they can edit the schedule anyway.
fn is_biased(cx: &Context, request: &AgentRequest) -> bool {
    !cx.caller.plans && cx.caller.person.as_ref().is_some_and(|person| request.involves(person))
}

fn approver_actions(cx: &Context, request: &AgentRequest) -> Vec<Action> {
    match request.status {
        _ if is_biased(cx, request) => Vec::new(),
        Status::Pending => vec![Action::Approve, Action::Reject],
        Status::AwaitsColleague => vec![Action::Reject],
        Status::Approved if request.swap().is_none() && request.deadline_ms() > cx.now_ms => vec![Action::Revoke],
        _ => Vec::new(),
    }
}

pub(super) fn agent_entry(cx: &Context, request: AgentRequest) -> Entry {
    Entry { actions: agent_actions(cx, &request), is_own: is_own(cx, &request), request }
}

fn approver_entry(cx: &Context, request: AgentRequest) -> Entry {
    Entry { actions: approver_actions(cx, &request), is_own: is_own(cx, &request), request }
}

pub(super) fn own(cx: &Context, _: &Request) -> Result<List> {
    let mut requests = of_caller(cx)?;
    requests.sort_by_key(|request| (!request.status.is_open(), std::cmp::Reverse(request.id)));
    Ok(List { requests: requests.into_iter().map(|request| agent_entry(cx, request)).collect(), next: None })
}

pub(super) fn list(cx: &Context, request: &Request) -> Result<List> {
    let wants_open = match request.query("state") {
        None | Some("open") => true,
        Some("closed") => false,
        Some(_) => return Err(Error::parameter("state", text!("Choose open or closed.", "请选择 open 或 closed。"))),
    };
    let before = request.optional("before")?.unwrap_or(u64::MAX);
    let max: Option<usize> = request.optional("max")?;
    if max.is_some_and(|max| !(1..=PAGE).contains(&max)) {
        return Err(Error::parameter("max", text!("Choose 1 to {PAGE}.", "请选择 1 到 {PAGE}。")));
    }
    let mut requests: Vec<AgentRequest> = cx.store.list::<AgentRequest>()?.into_iter().map(|stored| stored.value).collect();
    refresh(cx, &mut requests)?;
    requests.retain(|request| request.status.is_open() == wants_open && (wants_open || request.id < before));
    if wants_open {
        requests.sort_by_key(|request| (request.status != Status::Pending, request.start_ms(), request.id));
        // If that one has been closed since, the list starts again, so that none is missed.
        let seen = requests.iter().position(|request| max.is_some() && request.id == before);
        requests.drain(..seen.map_or(0, |last| last + 1));
    } else {
        requests.reverse();
    }
    let max = max.unwrap_or(if wants_open { usize::MAX } else { PAGE });
    let next = requests.get(max).map(|_| requests[max - 1].id);
    requests.truncate(max);
    Ok(List { requests: requests.into_iter().map(|request| approver_entry(cx, request)).collect(), next })
}

pub(super) fn answer(cx: &Context, request: &Request, answer: Answer) -> Result<Entry> {
    let mut stored = named(cx, request)?;
    if !stored.value.involves(cx.person()?) {
        return Err(record::no_such_request());
    }
    check_allowed(answer.action, &agent_actions(cx, &stored.value), stored.value.status)?;
    if let (Action::Accept, Some(swap)) = (answer.action, stored.value.swap()) {
        swaps::check_not_promised(cx.person()?, swap, &of_caller(cx)?)?;
    }
    apply(cx, &mut stored, answer.action, false)?;
    Ok(agent_entry(cx, stored.value))
}

pub(super) fn decide(cx: &Context, request: &Request, decision: Decision) -> Result<Entry> {
    let (note, mut stored) = (record::checked_note(&decision.note)?, named(cx, request)?);
    if is_biased(cx, &stored.value) {
        return Err(Error::refused(text!(
            "This request concerns you, so somebody else must decide it.",
            "该申请与您本人有关，须由他人审批。"
        )));
    }
    check_allowed(decision.action, &approver_actions(cx, &stored.value), stored.value.status)?;
    stored.value.decided = Some(Decided { by: cx.caller.name.clone(), at_ms: cx.now_ms, note });
    apply(cx, &mut stored, decision.action, decision.accept_breaches)?;
    Ok(approver_entry(cx, stored.value))
}

fn check_allowed(action: Action, allowed: &[Action], status: Status) -> Result<()> {
    if allowed.contains(&action) { Ok(()) } else { Err(not_now(status).at("/action")) }
}

/// Why nothing of that kind can be done with a request in this state.
pub(super) fn not_now(status: Status) -> Error {
    Error::refused(match status {
        Status::AwaitsColleague => text!("The colleague has not answered yet.", "同事尚未答复。"),
        Status::Pending => text!("This request awaits an approver's decision.", "该申请正在等待审批。"),
        Status::Approved => text!("This request has already been approved.", "该申请已获批准。"),
        Status::Rejected | Status::Declined | Status::Revoked => {
            text!("This request has already been refused.", "该申请已被拒绝。")
        }
        Status::Withdrawn => text!("This request has been withdrawn.", "该申请已撤回。"),
        Status::Expired => text!("This request has expired.", "该申请已过期。"),
        Status::Outdated => {
            text!("A shift has changed since this request, or a person has left.", "申请提交后，班次已变更或人员已离开。")
        }
    })
}

/// Writes the request's new status and its change to the schedule together.
fn apply(cx: &Context, stored: &mut Versioned<AgentRequest>, action: Action, accepts_breaches: bool) -> Result<()> {
    let request = &mut stored.value;
    let mut changes = match (action, &request.subject) {
        (Action::Approve, Subject::Leave(asked)) => vec![schedule::grant_leave(cx, leave::granted(cx, request, asked)?)?],
        (Action::Approve, Subject::Swap(swap)) => swaps::carry_out(cx, &request.person.id, swap, accepts_breaches)?,
        _ if request.status == Status::Approved => vec![schedule::revoke_leave(cx, &request.id.to_string())?],
        _ => Vec::new(),
    };
    request.status = match action {
        Action::Withdraw => Status::Withdrawn,
        Action::Accept => Status::Pending,
        Action::Decline => Status::Declined,
        Action::Approve => Status::Approved,
        Action::Reject => Status::Rejected,
        Action::Revoke => Status::Revoked,
    };
    changes.push(Change::put(&stored.key, stored.revision, &*request)?);
    cx.store.commit(changes).map(drop)
}
