//! Who keeps a contact in an asynchronous queue: its status, and an agent's lists "mine", "unassigned" and "all".

use super::Api;
use super::checks::{self, Query};
use super::names::Names;
use super::op::{Declare, Op, get};
use super::paging::{CURSOR, invalid_cursor};
use super::request::Asked;
use super::shape;
use super::summaries::{self, Preview};
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use tidegate_core::tenant::ContactStatus;
use tidegate_core::{OwnerRole, Tenant};
use tidegate_http::Problem;
use tidegate_model::{ConversationId, SeatId, TenantId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Contacts of the lists "unassigned" and "all", over all their pages.
const LISTED_MAX: usize = 1_000;
/// Places of the tenant's table that one query looks at for the list "all".
const PLACES: u32 = 4_096;
const PAGE_MAX: u64 = 200;
/// The parameters of a list.
pub(super) const PARAMETERS: [&str; 3] = ["list", "cursor", "limit"];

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
    /// Whether the next step is an agent's: an answer is owed, or nobody has acted since a transfer or the end of a snooze.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    needs_agent: bool,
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
            needs_agent: status.needs_agent(),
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
    /// The account's name.
    channel: Option<String>,
    /// The account's kind, such as `web` or `email`.
    channel_kind: Option<&'static str>,
    queue: Option<String>,
    /// Newest item of its transcript.
    n: u32,
    last_event_at_ms: u64,
    /// In the unassigned list, and in `all` while it waits: when its wait began.
    waiting_since_ms: Option<u64>,
    /// When its current wait began: a transfer begins a new one. Present only while it waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    queued_at_ms: Option<u64>,
    /// Whether it has waited longer than its queue's `overdue_after`.
    overdue: bool,
    /// The agent who serves or keeps it, as a decimal string.
    agent: Option<String>,
    assignment: Assignment,
    /// In the list `all`: whether the agent may read it, and `take` it from a colleague who is not serving it now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    team_access: bool,
    /// Whether the row has the following fields, as far as they are known. See `summaries_since`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    summarised: bool,
    /// The customer's name, or else their address or number.
    #[serde(skip_serializing_if = "Option::is_none")]
    customer_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    preview: Option<Preview>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tags: Vec<String>,
    /// Your own reference for the contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum List {
    Mine,
    Unassigned,
    All,
}

/// An open contact as the tenant has it.
#[derive(Clone, Copy)]
struct Entry {
    status: ContactStatus,
    waiting_since: Option<Timestamp>,
    is_overdue: bool,
    agent: Option<SeatId>,
    has_team_access: bool,
}

impl Entry {
    fn of(machine: &Tenant, status: ContactStatus) -> Self {
        let contact = machine.conversation(status.conversation()).and_then(|view| view.contact);
        let serving = contact.filter(|open| open.role == OwnerRole::InService && !open.seat.is_none()).map(|open| open.seat);
        Self {
            waiting_since: contact.filter(|_| status.state().slug() == "waiting").and_then(|open| open.requested_at),
            is_overdue: contact.is_some_and(|open| open.overdue),
            agent: serving.or(status.assignee()),
            has_team_access: false,
            status,
        }
    }
}

/// A page of an agent's list.
#[derive(Serialize, ToSchema)]
pub(super) struct AgentList {
    /// Conversations on all pages.
    total: usize,
    /// Whether there are more contacts than the list holds.
    truncated: bool,
    conversations: Vec<ListedConversation>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// Declares what both routes of the lists share.
pub(super) fn declare(op: Op) -> Op {
    op.says(format!(
        "`mine` has the open contacts whose assignee the agent is, oldest first. `unassigned` has up to {LISTED_MAX} contacts that \
         wait in asynchronous queues and that the agent has the skills for, longest wait first; it is empty while the agent is signed \
         out. `all` has up to {LISTED_MAX} open contacts in the queues that the agent has the skills for, whoever serves them, oldest \
         first. An agent's own token may read their own lists."
    ))
    .query("list", shape::words(&["mine", "unassigned", "all"]), "Which list; `mine` by default.")
    .pages(PAGE_MAX, 100)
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
    list(&asked.api, tenant, SeatId(checks::id("seat", &seat)?), &asked.query(&PARAMETERS)?, None).await
}

/// A page of the list that the query names. Rows whose last event is at or after `since` get summaries.
pub(super) async fn list(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    query: &Query<'_>,
    since: Option<Timestamp>,
) -> Result<Json<AgentList>, Problem> {
    let list =
        query.choice("list", &[("mine", List::Mine), ("unassigned", List::Unassigned), ("all", List::All)])?.unwrap_or(List::Mine);
    let (max, after) = (query.integer("limit", 1..=PAGE_MAX, 100)? as usize, query.value("cursor").map(cursor).transpose()?);
    let (mut all, mut from) = (Vec::new(), Some(0));
    while let Some(place) = from.filter(|_| all.len() <= LISTED_MAX) {
        let found = api.node(tenant).query(tenant, move |machine| entries(machine, seat, list, place));
        let found = found.await.map_err(|error| Problem::of_port(&error))?;
        let (more, next) = found.ok_or_else(|| Problem::not_found("unknown-seat", "the roster has no agent with this id"))?;
        all.extend(more);
        from = next;
    }
    let key = move |entry: &Entry| {
        (entry.waiting_since.filter(|_| list == List::Unassigned).map_or(0, |since| since.0), entry.status.contact().0)
    };
    all.sort_unstable_by_key(key);
    let truncated = list != List::Mine && all.len() > LISTED_MAX;
    if truncated {
        all.truncate(LISTED_MAX);
    }
    let rest = &all[all.partition_point(|row| Some(key(row)) <= after)..];
    let page = &rest[..rest.len().min(max)];
    let next_cursor = page.last().filter(|_| rest.len() > max).map(key).map(|(since, contact)| format!("{since}-{contact}"));
    Ok(Json(AgentList { total: all.len(), truncated, conversations: rows(api, tenant, page, since).await?, next_cursor }))
}

/// A list's entries; for "all" those from one place of the table on, with the next place. None if the seat has no agent.
fn entries(machine: &Tenant, seat: SeatId, list: List, from: u32) -> Option<(Vec<Entry>, Option<u32>)> {
    machine.agent(seat)?;
    let (mut found, mut next) = (Vec::new(), None);
    match list {
        List::Mine => {
            found.extend(
                machine.assigned_to(seat).into_iter().map(|status| Entry { waiting_since: None, ..Entry::of(machine, status) }),
            );
        }
        List::Unassigned => {
            let waiting = machine.unassigned_for(seat, LISTED_MAX + 1).into_iter();
            found.extend(waiting.map(|(since, status)| Entry { waiting_since: Some(since), ..Entry::of(machine, status) }));
        }
        List::All => {
            let queues = machine.queues_of(seat);
            let shared = machine.team_queues_of(seat);
            next = machine.browse(from, PLACES, |view| {
                if view.contact.is_some_and(|open| queues.contains(&open.queue)) {
                    let entry = |status: ContactStatus| Entry {
                        has_team_access: shared.contains(&status.queue()),
                        ..Entry::of(machine, status)
                    };
                    found.extend(machine.contact_status(view.conversation).map(entry));
                }
                found.len() <= LISTED_MAX
            });
        }
    }
    Some((found, next))
}

/// Whether a conversation is in an agent's unassigned list.
pub(super) fn may_pick(machine: &Tenant, seat: SeatId, conversation: ConversationId) -> bool {
    machine.unassigned_for(seat, LISTED_MAX).iter().any(|(_, status)| status.conversation() == conversation)
}

/// The row of each conversation that has an open contact, without a summary.
pub(super) async fn open_rows(
    api: &Api,
    tenant: TenantId,
    conversations: Vec<ConversationId>,
) -> Result<Vec<Option<ListedConversation>>, Problem> {
    let found = api.node(tenant).query(tenant, move |machine| {
        conversations.into_iter().map(|id| Some(Entry::of(machine, machine.contact_status(id)?))).collect::<Vec<_>>()
    });
    let found = found.await.map_err(|error| Problem::of_port(&error))?;
    let open: Vec<Entry> = found.iter().flatten().copied().collect();
    let mut rows = rows(api, tenant, &open, None).await?.into_iter();
    Ok(found.iter().map(|entry| entry.as_ref().and_then(|_| rows.next())).collect())
}

async fn rows(
    api: &Api,
    tenant: TenantId,
    entries: &[Entry],
    since: Option<Timestamp>,
) -> Result<Vec<ListedConversation>, Problem> {
    let is_wanted = |entry: &&Entry| since.is_some_and(|since| entry.status.last_event_at() >= since);
    let wanted: Vec<_> = entries.iter().filter(is_wanted).map(|entry| entry.status.conversation()).collect();
    let mut summaries = summaries::read(api, tenant, wanted).await;
    let names = Names::read(api, tenant).await?;
    let accounts = api.configured_accounts(tenant);
    let row = |Entry { status, waiting_since, is_overdue, agent, has_team_access }: &Entry| {
        let (account, summary) =
            (accounts.iter().find(|one| one.account == status.account()), summaries.remove(&status.conversation()));
        let (summarised, summary) = (summary.is_some(), summary.unwrap_or_default());
        ListedConversation {
            conversation: format!("{:032x}", status.conversation().0),
            contact: status.contact().0.to_string(),
            account: status.account().0,
            channel: account.map(|account| account.name.clone()),
            channel_kind: account.map(|account| account.kind),
            queue: names.text(status.queue().0),
            n: status.n(),
            last_event_at_ms: status.last_event_at().0,
            waiting_since_ms: waiting_since.map(|since| since.0),
            queued_at_ms: api.node(tenant).live().entered_at(tenant, status.conversation()).or(*waiting_since).map(|at| at.0),
            overdue: *is_overdue,
            agent: agent.map(|seat| seat.0.to_string()),
            assignment: status.into(),
            team_access: *has_team_access,
            summarised,
            customer_name: summary.customer_name,
            preview: summary.preview,
            tags: summary.tags,
            reference: summary.reference,
        }
    };
    Ok(entries.iter().map(row).collect())
}

/// The start of the wait and the contact of the previous page's last row.
fn cursor(text: &str) -> Result<(u64, u64), Problem> {
    let number = |digits: &str| digits.parse().ok().filter(|_| digits.len() <= 19 && !digits.starts_with('+'));
    let read = text.split_once('-').and_then(|(since, contact)| number(since).zip(number(contact)));
    read.ok_or_else(|| invalid_cursor(CURSOR))
}
