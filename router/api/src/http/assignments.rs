//! Who keeps a contact in an asynchronous queue: its status, and an agent's lists "mine" and "unassigned".

use super::Api;
use super::checks::{self, Query};
use super::names::Names;
use super::op::{Declare, Op, get};
use super::request::Asked;
use super::shape;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use tidegate_core::tenant::ContactStatus;
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Contacts of the unassigned list, over all its pages.
const UNASSIGNED_MAX: usize = 1_000;
const PAGE_MAX: u64 = 200;
/// The parameters of a list.
pub(super) const PARAMETERS: [&str; 3] = ["list", "after", "max"];

/// Where a contact stands for the agents. Times are log time in milliseconds since the Unix epoch.
#[derive(Serialize, ToSchema)]
pub(super) struct Assignment {
    /// `automated` (with a bot), `waiting` (for any agent), `reserved` (for its assignee), `active`, `pending` (waiting for the
    /// customer), `snoozed` or `scheduled`.
    status: &'static str,
    /// The agent who keeps it in an asynchronous queue, as a decimal string.
    assignee: Option<String>,
    /// `inbound`, `outbound` or `internal`.
    direction: &'static str,
    /// Whether the customer has had no reply since they asked or last wrote.
    answer_owed: bool,
    /// Since when the answer is owed; known only once the contact has had an assignee.
    unanswered_since_ms: Option<u64>,
    /// When its snooze or its reservation ends, or when it starts.
    until_ms: Option<u64>,
    /// Whether the agent who serves it now can snooze it.
    can_snooze: bool,
}

impl From<&ContactStatus> for Assignment {
    fn from(status: &ContactStatus) -> Self {
        Self {
            status: status.state().slug(),
            assignee: status.assignee().map(|seat| seat.0.to_string()),
            direction: status.direction().slug(),
            answer_owed: status.is_answer_owed(),
            unanswered_since_ms: status.unanswered_since().map(|at| at.0),
            until_ms: status.until().map(|at| at.0),
            can_snooze: status.can_snooze(),
        }
    }
}

/// A conversation in an agent's list.
#[derive(Serialize, ToSchema)]
pub(super) struct ListedConversation {
    /// 32 hexadecimal digits.
    conversation: String,
    /// Its open contact, as a decimal string.
    contact: String,
    account: u32,
    queue: Option<String>,
    /// Newest item of its transcript.
    n: u32,
    last_event_at_ms: u64,
    /// In the unassigned list: when its wait began.
    waiting_since_ms: Option<u64>,
    assignment: Assignment,
}

/// A page of an agent's list.
#[derive(Serialize, ToSchema)]
pub(super) struct AgentList {
    /// Conversations on all pages.
    total: usize,
    /// Whether more contacts wait than the unassigned list holds.
    truncated: bool,
    conversations: Vec<ListedConversation>,
    /// Pass as `after` to get the next page; null at the end.
    next: Option<String>,
}

/// Declares what both routes of the lists share.
pub(super) fn declare(op: Op) -> Op {
    op.says(format!(
        "`mine` has the open contacts whose assignee the agent is, oldest first. `unassigned` has up to {UNASSIGNED_MAX} contacts that \
         wait in asynchronous queues and that the agent has the skills for, longest wait first; it is empty while the agent is signed \
         out. An agent's own token may read their own lists."
    ))
    .query("list", shape::words(&["mine", "unassigned"]), "Which list; `mine` by default.")
    .query("after", shape::pattern("^[0-9]{1,19}-[0-9]{1,19}$"), "`next` of the previous page.")
    .query("max", shape::integer(1, PAGE_MAX), "Rows of the page; 100 by default.")
    .answers::<AgentList>(200, "One page of the list.")
    .problems(&["unknown-seat", "bad-parameter", "unknown-parameter"])
}

pub(super) fn operations() -> Vec<Op> {
    let op = get("/v1/tenants/{tenant}/seats/{seat}/conversations", of_seat)
        .named("seats", "listSeatConversations", "List the conversations that an agent keeps or could pick")
        .needs(Permission::ReadFloor);
    vec![declare(op)]
}

async fn of_seat(Path((tenant, seat)): Path<(String, String)>, asked: Asked) -> Result<Json<AgentList>, Problem> {
    let (_, tenant) = asked.api.allow_at_seat(&asked.headers, asked.need, (&tenant, &seat)).await?;
    list(&asked.api, tenant, SeatId(checks::id("seat", &seat)?), &asked.query(&PARAMETERS)?).await
}

/// A page of the list that the query names.
pub(super) async fn list(api: &Api, tenant: TenantId, seat: SeatId, query: &Query<'_>) -> Result<Json<AgentList>, Problem> {
    let is_mine = query.choice("list", &[("mine", true), ("unassigned", false)])?.unwrap_or(true);
    let (max, after) = (query.integer("max", 1..=PAGE_MAX, 100)? as usize, query.value("after").map(cursor).transpose()?);
    let found = api.node(tenant).query(tenant, move |machine| {
        machine.agent_name(seat)?;
        Some(if is_mine {
            machine.assigned_to(seat).into_iter().map(|status| (0, status)).collect::<Vec<_>>()
        } else {
            machine.unassigned_for(seat, UNASSIGNED_MAX + 1).into_iter().map(|(since, status)| (since.0, status)).collect()
        })
    });
    let found = found.await.map_err(|error| Problem::of_port(&error))?;
    let mut all = found.ok_or_else(|| Problem::not_found("unknown-seat", "the roster has no agent with this id"))?;
    let key = |(since, status): &(u64, ContactStatus)| (*since, status.contact().0);
    all.sort_unstable_by_key(key);
    let truncated = !is_mine && all.len() > UNASSIGNED_MAX;
    all.truncate(all.len() - usize::from(truncated));
    let rest = &all[all.partition_point(|row| Some(key(row)) <= after)..];
    let page = &rest[..rest.len().min(max)];
    let next = page.last().filter(|_| rest.len() > max).map(key).map(|(since, contact)| format!("{since}-{contact}"));
    let names = Names::read(api, tenant).await?;
    let row = |(since, status): &(u64, ContactStatus)| ListedConversation {
        conversation: format!("{:032x}", status.conversation().0),
        contact: status.contact().0.to_string(),
        account: status.account().0,
        queue: names.text(status.queue().0),
        n: status.n(),
        last_event_at_ms: status.last_event_at().0,
        waiting_since_ms: (!is_mine).then_some(*since),
        assignment: status.into(),
    };
    Ok(Json(AgentList { total: all.len(), truncated, conversations: page.iter().map(row).collect(), next }))
}

/// The start of the wait and the contact of the previous page's last row.
fn cursor(text: &str) -> Result<(u64, u64), Problem> {
    let number = |digits: &str| digits.parse().ok().filter(|_| digits.len() <= 19 && !digits.starts_with('+'));
    let read = text.split_once('-').and_then(|(since, contact)| number(since).zip(number(contact)));
    read.ok_or_else(|| Problem::parameter("after", "expected the `next` value of the previous page"))
}
