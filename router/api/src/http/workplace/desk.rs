//! What a desk asks over HTTP beside its socket: colleagues, canned replies, tags, the customer's presence and past contacts.
//!
//! These routes take a desk token. An agent reads only contacts that they handled, and those of a customer whom they serve.

use super::library::{self, CannedReplyList};
use super::live::{self, Person};
use super::{BODY_BYTES_MAX, port};
use crate::http::assignments::{self, AgentList};
use crate::http::checks::{self, Query};
use crate::http::history::search::{HistoryPage, desk_page};
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, get, put};
use crate::http::seats::PresenceWord;
use crate::http::{Api, audit, shape, summaries};
use axum::Json;
use axum::body::Body;
use axum::extract::{FromRequestParts, Path};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use serde::Serialize;
use tidegate_cluster::Desks;
use tidegate_history::Search;
use tidegate_http::Problem;
use tidegate_model::annotation::{self, Annotation};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::output::{Outcome, Presence};
use tidegate_model::port::{AgentGrant, Ingress, PortError, SeatPort};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, SeatId, TenantId};
use tidegate_people::actor;
use utoipa::ToSchema;

const AGENTS_MAX: usize = 200;
const SEATS_PATTERN: &str = "^[0-9a-f]{1,16}(,[0-9a-f]{1,16}){0,63}$";
const TAGS_MAX: usize = 16;
const CONTACTS_PAGE: u64 = 20;

/// Where a contact can be transferred to.
#[derive(Serialize, ToSchema)]
struct DeskDirectory {
    /// At most 200, the available ones first.
    agents: Vec<Colleague>,
    /// Whether more agents match.
    more: bool,
    /// Each has `name`, `waiting`, and the `ready` and `free` agents who could serve it.
    #[schema(value_type = Vec<Object>)]
    queues: Vec<serde_json::Value>,
    /// The agents who were removed from the `seats` asked for, the earliest first.
    former: Vec<FormerColleague>,
}

/// An agent who was removed. What their seat did up to `until_ms` is theirs.
#[derive(Serialize, ToSchema)]
struct FormerColleague {
    /// Hexadecimal, as in frames.
    seat: String,
    name: String,
    until_ms: u64,
}

/// Another agent.
#[derive(Serialize, ToSchema)]
struct Colleague {
    /// Hexadecimal, as in frames.
    seat: String,
    name: String,
    presence: PresenceWord,
    /// Spare capacity units.
    free: u16,
    ai: bool,
}

/// Whether a customer is still there.
#[derive(Serialize, ToSchema)]
struct CustomerPresence {
    /// Null for a channel other than web chat.
    connected: Option<bool>,
}

/// Tags that were stored.
#[derive(Serialize, ToSchema)]
struct Tagged {
    /// The number of their transcript item.
    n: u32,
}

pub(super) fn operations() -> Vec<Op> {
    let all = [
        get("/v1/desk/directory", directory)
            .named("desk", "deskDirectory", "List colleagues and queues with their availability")
            .query("q", shape::any_text(), "Only agents whose name holds this.")
            .query("seats", shape::pattern(SEATS_PATTERN), "Only these seats, in hexadecimal and separated by commas.")
            .answers::<DeskDirectory>(200, "Agents and queues."),
        summaries::declare(assignments::declare(get("/v1/desk/conversations", conversations).named(
            "desk",
            "deskConversations",
            "List the conversations that the agent keeps or could pick",
        ))),
        get("/v1/desk/replies", replies)
            .named("desk", "deskReplies", "List canned replies")
            .lists("replies")
            .answers::<CannedReplyList>(200, "The replies."),
        get("/v1/desk/conversations/{conversation}/presence", presence)
            .named("desk", "deskCustomerPresence", "Check whether the customer is connected")
            .answers::<CustomerPresence>(200, "The customer's presence."),
        put("/v1/desk/conversations/{conversation}/tags", tag)
            .unaudited("it is an item of the transcript, as an agent's message is")
            .named("desk", "deskTag", "Replace a conversation's tags")
            .reads("DeskTags", shape::object(&[("tags", true, shape::list(shape::line(1, NAME_BYTES_MAX), TAGS_MAX))]))
            .answers::<Tagged>(200, "The tags are stored.")
            .problems(&["contradictory", "log-failed"]),
        get("/v1/desk/contacts", contacts)
            .named("desk", "deskSearch", "Search the past contacts that the agent may read")
            .says("The contacts that the agent handled, or those of a `conversation` that they serve and of its linked conversations.")
            .query("q", shape::any_text(), "Words and numbers that all occur in a contact.")
            .query("conversation", shape::path_parameter("conversation").0, "A conversation that the agent serves.")
            .query("scope", shape::words(&["own", "team"]), "`team` adds all contacts of the agent's queues with `team_access`.")
            .pages(CONTACTS_PAGE, CONTACTS_PAGE)
            .answers::<HistoryPage>(200, "Up to 20 contacts with their transcripts, newest first.")
            .problems(&["history-unavailable", "audit-failed"]),
    ];
    all.into_iter().map(declare).collect()
}

/// Declares what all routes for a desk token share.
pub(super) fn declare(op: Op) -> Op {
    op.secured("agent_token", String::new()).problems(&["unauthorised", "bad-parameter", "foreign-conversation"])
}

/// A request of an agent.
pub(super) struct Desk {
    pub(super) api: Api,
    pub(super) tenant: TenantId,
    pub(super) seat: SeatId,
    query: Option<String>,
}

impl FromRequestParts<Api> for Desk {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        let AgentGrant { tenant, seat } = api.desk_agent(&parts.headers).await?;
        Ok(Self { api: api.clone(), tenant, seat, query: parts.uri.query().map(str::to_owned) })
    }
}

impl Desk {
    pub(super) fn query(&self, known: &[&str]) -> Result<Query<'_>, Problem> {
        Query::read(self.query.as_deref(), known)
    }

    /// Records a read in the audit log. It must succeed before the read is made.
    pub(super) async fn audit(&self, action: &'static str, details: Vec<(&'static str, String)>) -> Result<(), Problem> {
        let (log, actor, tenant) =
            (self.api.secured()?.audit.clone(), actor(&format!("seat:{}", self.seat.0), "agent", ""), self.tenant);
        let noted = tokio::task::spawn_blocking(move || log.note(action, actor, Some(tenant.0), "done", &details)).await;
        if matches!(noted, Ok(Ok(()))) { Ok(()) } else { Err(audit::unrecorded(action)) }
    }

    /// A conversation that the agent has a claim on or keeps, and its account while it is in memory.
    async fn served(&self, text: &str) -> Result<(ConversationId, Option<AccountId>), Problem> {
        let (conversation, seat) = (checks::conversation(text)?, self.seat);
        let found = self.api.node(self.tenant).query(self.tenant, move |machine| {
            let is_served = machine.seat_snapshot(seat)?.claims.iter().any(|claim| claim.conversation == conversation);
            let is_kept = machine.contact_status(conversation).is_some_and(|status| status.assignee() == Some(seat));
            (is_served || is_kept).then(|| (conversation, machine.conversation(conversation).map(|view| view.account)))
        });
        found.await.map_err(port)?.ok_or_else(|| Problem::of("foreign-conversation", "the agent does not serve this conversation"))
    }
}

async fn directory(desk: Desk) -> Result<Json<DeskDirectory>, Problem> {
    let query = desk.query(&["q", "seats"])?;
    let seat = |text: &str| {
        u64::from_str_radix(text, 16)
            .ok()
            .filter(|_| text.len() <= 16 && !text.contains(|c: char| c == '+' || c.is_ascii_uppercase()))
    };
    let read = |list: String| list.split(',').map(seat).collect::<Option<Vec<_>>>().filter(|seats| seats.len() <= 64);
    let wrong = || Problem::parameter("seats", "expected up to 64 hexadecimal ids, separated by commas");
    let seats = query.text("seats")?.map(|list| read(list).ok_or_else(wrong)).transpose()?;
    let mut people = live::people(&desk.api, desk.tenant).await?;
    people.retain(|person| seats.as_ref().is_none_or(|seats| seats.contains(&person.view.seat.0)));
    live::keep_named(&mut people, query.text("q")?);
    let rank =
        |Person { view, free, .. }: &Person| (view.presence == Presence::SignedOut, view.presence != Presence::Ready, *free == 0);
    people.sort_unstable_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| a.name.cmp(&b.name)));
    let colleague = |Person { view, name, is_ai, free }| Colleague {
        seat: format!("{:x}", view.seat.0),
        name,
        presence: view.presence.into(),
        free,
        ai: is_ai,
    };
    let brief =
        |row: &serde_json::Value| ["name", "waiting", "ready", "free"].map(|key| (key, row[key].clone())).into_iter().collect();
    let (more, queues) = (people.len() > AGENTS_MAX, live::queues(&desk.api, desk.tenant).await?.iter().map(brief).collect());
    let former = desk.api.former_agents(desk.tenant, seats.into_iter().flatten().map(SeatId).collect()).await?.into_iter();
    let former = former
        .filter_map(|(seat, one)| Some(FormerColleague { seat: format!("{:x}", seat.0), until_ms: one.until_ms?, name: one.name }));
    Ok(Json(DeskDirectory {
        agents: people.into_iter().take(AGENTS_MAX).map(colleague).collect(),
        more,
        queues,
        former: former.collect(),
    }))
}

async fn conversations(desk: Desk) -> Result<Json<AgentList>, Problem> {
    let query = desk.query(&[&assignments::PARAMETERS[..], &[summaries::SINCE]].concat())?;
    assignments::list(&desk.api, desk.tenant, desk.seat, &query, summaries::since(&query)?).await
}

async fn replies(desk: Desk) -> Result<Json<CannedReplyList>, Problem> {
    desk.query(&[])?;
    library::replies_of(&desk.api, desk.tenant).map(Json)
}

async fn presence(Path(conversation): Path<String>, desk: Desk) -> Result<Json<CustomerPresence>, Problem> {
    desk.query(&[])?;
    let ((conversation, account), tenant, node) = (desk.served(&conversation).await?, desk.tenant, desk.api.node(desk.tenant));
    if !desk.api.configured_accounts(tenant).iter().any(|one| (Some(one.account), one.kind) == (account, "web")) {
        return Ok(Json(CustomerPresence { connected: None }));
    }
    let connected = match node.cluster() {
        _ if node.live().has_customer(tenant, conversation) => true,
        Some(cluster) => cluster.is_connected_elsewhere(tenant, conversation).await,
        None => false,
    };
    Ok(Json(CustomerPresence { connected: Some(connected) }))
}

async fn tag(Path(conversation): Path<String>, desk: Desk, headers: HeaderMap, body: Body) -> Result<Json<Tagged>, Problem> {
    desk.query(&[])?;
    checks::content_type(&headers, &["application/json"])?;
    let body = checks::body(&headers, body, BODY_BYTES_MAX).await?;
    let text = {
        let fields = Fields::read(&body)?;
        let tags = fields.texts("tags", TAGS_MAX, 1..=NAME_BYTES_MAX)?;
        fields.end()?;
        annotation::tags_text(&tags.ok_or_else(|| Problem::field("/tags", "missing; expected an array of strings"))?)
    };
    let ((conversation, account), node) = (desk.served(&conversation).await?, desk.api.node(desk.tenant));
    let account = account.ok_or_else(|| Problem::of("foreign-conversation", "the conversation has closed"))?;
    let mut random = [0; 16];
    getrandom::fill(&mut random).map_err(|_| Problem::internal("the system's random number generator failed"))?;
    let (event, act) =
        (EventId(u128::from_le_bytes(random) | 1), InboundAct::Annotate { kind: Annotation::Tags, body: text.as_bytes() });
    let accepted = node.accept(desk.tenant, Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act });
    match accepted.await.map_err(port)? {
        Outcome::Done { n, .. } | Outcome::Duplicate { n } => Ok(Json(Tagged { n })),
        other => Err(Problem::of_outcome(other).unwrap_or_else(|| Problem::internal("unexpected outcome"))),
    }
}

async fn contacts(desk: Desk) -> Result<Json<HistoryPage>, Problem> {
    let (query, mut wanted) = (desk.query(&["q", "conversation", "scope", "cursor", "limit"])?, Search::default());
    let is_for_team = query.choice("scope", &[("own", false), ("team", true)])?.unwrap_or(false);
    wanted.text = query.text("q")?.filter(|text| !text.trim().is_empty());
    wanted.with_items = true;
    wanted.max = query.integer("limit", 1..=CONTACTS_PAGE, CONTACTS_PAGE)? as usize;
    wanted.ids = Some(query.cursor()?).filter(|after| *after > 0).map(|after| 0..after);
    match query.value("conversation") {
        Some(text) => {
            let conversation = desk.served(text).await?.0;
            let others = match SeatPort::history(desk.api.node(desk.tenant), desk.tenant, desk.seat, conversation).await {
                // The links close when the contact ends, but its wrap-up may go on.
                Err(PortError::Unknown) => Vec::new(),
                others => others.map_err(port)?,
            };
            wanted.among = Some((Vec::new(), others.iter().map(|other| other.conversation).chain([conversation]).collect()));
        }
        None => {
            let Desk { tenant, seat, .. } = desk;
            let (access, _) = desk.api.seat_access(tenant, seat).await?;
            let tenure = desk.api.read_history(tenant, move |history| history.own_tenure(tenant, seat, access.removals)).await?;
            (wanted.agent, wanted.tenure) = (Some(seat), Some(tenure));
            if is_for_team {
                wanted.team_queues =
                    desk.api.node(tenant).query(tenant, move |machine| machine.team_queues_of(seat)).await.map_err(port)?;
            }
        }
    }
    desk.audit("history.search", Vec::new()).await?;
    desk_page(&desk.api, desk.tenant, wanted).await.map(Json)
}
