//! A tenant's queues, channels and agents as they are now, for the console and for the desk's list of colleagues.

use super::capacity::{self, is_ready};
use super::port;
use crate::http::names::Names;
use crate::http::op::{Declare, Op, get};
use crate::http::paging::{CURSOR, invalid_cursor};
use crate::http::request::Asked;
use crate::http::{Api, shape, wall};
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tidegate_core::tenant::SeatView;
use tidegate_http::Problem;
use tidegate_model::output::Presence;
use tidegate_model::{AccountId, QueueName, ReasonName, TenantId};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// In the order of [`wall::state_of`].
const STATES: [&str; 6] = ["ready", "busy", "wrap_up", "paused", "not_responding", "signed_out"];
const PAGE_MAX: u64 = 500;
/// The reason with which the console pauses an agent.
const BY_SUPERVISOR: &str = "supervisor";

/// An agent who is not disabled.
pub(super) struct Person {
    pub view: SeatView,
    pub name: String,
    pub is_ai: bool,
    /// Units that a new contact would find free.
    pub free: u16,
}

/// A tenant now.
#[derive(Serialize, ToSchema)]
struct LiveView {
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
    /// As on the wall, with `offered`, the `ready` and `free` agents whom any step of the queue admits, and the AI agents among
    /// them as `ai_ready` and `ai_free`.
    #[schema(value_type = Vec<Object>)]
    queues: Vec<Value>,
    channels: Vec<LiveChannel>,
    /// All agents by state.
    states: BTreeMap<&'static str, u32>,
    /// How many agents match `q` and `state`.
    of: usize,
    /// One page of them, by name.
    agents: Vec<LiveAgent>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// A channel account's open contacts.
#[derive(Serialize, ToSchema)]
struct LiveChannel {
    account: u32,
    name: String,
    kind: &'static str,
    waiting: u32,
    in_service: u32,
    /// Pending or snoozed; not counted as in service.
    pending: u32,
    /// With a bot, or due for a callback.
    other: u32,
}

/// An agent now.
#[derive(Serialize, ToSchema)]
struct LiveAgent {
    /// Decimal string.
    seat: String,
    name: String,
    /// `ready`, `busy`, `wrap_up`, `paused`, `not_responding` or `signed_out`.
    state: &'static str,
    /// The code of a pause, if the policy lists it or it is `supervisor`.
    reason: Option<String>,
    used: u16,
    units: u16,
    /// Whether they could take a contact now: ready, connected, not on a call, and with capacity for one of `queue`.
    available: bool,
    ai: bool,
}

/// A tenant's channel accounts.
#[derive(Serialize, ToSchema)]
struct ChannelList {
    channels: Vec<ChannelRow>,
}

/// A channel account and its health.
#[derive(Serialize, ToSchema)]
struct ChannelRow {
    account: u32,
    /// For an account of the kind `api`, its number if the history lacks its name.
    name: String,
    /// `web`, `email`, `voice`, a provider, or `api`.
    kind: &'static str,
    /// The origins that a web inbox allows.
    origins: Vec<String>,
    /// `ok` or `failing`; null if it has no provider, or another node runs it.
    state: Option<&'static str>,
    last_error: Option<ChannelError>,
    /// A telephone line's watched trunks and registering phones, as this node sees them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    peers: Vec<ChannelPeer>,
    /// What this node has taken and refused since it started, by kind.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    inbound: BTreeMap<&'static str, u64>,
}

/// A trunk or a phone of a telephone line.
#[derive(Serialize, ToSchema)]
struct ChannelPeer {
    /// `trunk` or `phone`.
    kind: &'static str,
    name: String,
    /// Whether it is reachable.
    up: bool,
}

/// An account's last error.
#[derive(Serialize, ToSchema)]
struct ChannelError {
    message: String,
    /// Seconds since the Unix epoch.
    at_s: u64,
    at_ms: u64,
}

pub(super) fn operations() -> Vec<Op> {
    vec![
        get("/v1/tenants/{tenant}/live", live)
            .named("queues", "readLive", "Get queues, channels and agents as they are now")
            .needs(Permission::ReadFloor)
            .query("q", shape::any_text(), "Only agents whose name holds this.")
            .query("state", shape::words(&STATES), "Only agents in this state.")
            .query("queue", shape::any_text(), "The queue that `available` refers to.")
            .pages(PAGE_MAX, 100)
            .answers::<LiveView>(200, "The view."),
        get("/v1/tenants/{tenant}/channels", channels)
            .named("accounts", "listChannels", "List channel accounts with their kind and health")
            .lists("channels")
            .needs(Permission::ReadFloor)
            .answers::<ChannelList>(200, "The accounts."),
    ]
}

/// The agents, in no order.
pub(super) async fn people(api: &Api, tenant: TenantId) -> Result<Vec<Person>, Problem> {
    people_for(api, tenant, None).await
}

/// The agents, with their free units for a contact of `queue`.
async fn people_for(api: &Api, tenant: TenantId, queue: Option<QueueName>) -> Result<Vec<Person>, Problem> {
    let found = api.node(tenant).query(tenant, move |machine| {
        let enabled = machine.seats().into_iter().filter(|view| !machine.seat_access(view.seat).disabled);
        let name = |view: &SeatView| machine.agent_name(view.seat).unwrap_or_default().to_owned();
        let free = |view: &SeatView| tidegate_core::tenant::free_units(machine, view.seat, queue.unwrap_or(QueueName::NONE));
        enabled.map(|view| Person { name: name(&view), is_ai: machine.is_ai(view.seat), free: free(&view), view }).collect()
    });
    found.await.map_err(port)
}

/// Keeps those whose name holds a text, in any case.
pub(super) fn keep_named(people: &mut Vec<Person>, part: Option<String>) {
    if let Some(part) = part.map(|part| part.trim().to_lowercase()) {
        people.retain(|person| person.name.to_lowercase().contains(&part));
    }
}

/// Each queue's row of the wall, with its pending offers and the agents who could serve it.
pub(super) async fn queues(api: &Api, tenant: TenantId) -> Result<Vec<Value>, Problem> {
    let node = api.node(tenant);
    let question =
        node.query(tenant, |machine| (machine.queues(), machine.supply(), machine.ledger(), capacity::staffing(machine)));
    let (mut views, supply, ledger, staffing) = question.await.map_err(port)?;
    node.live().add_set_aside(tenant, &ledger, &mut views);
    let offered: BTreeMap<QueueName, u32> = supply.into_iter().map(|(queue, offered, _)| (queue, offered)).collect();
    let (names, oldest, now) = (Names::read(api, tenant).await?, node.live().oldest(tenant), node.cell().log_time());
    let (entered, mut rows) = (node.live().earliest_entries(tenant), Vec::new());
    for view in &views {
        let mut row = wall::row(tenant, &names.text(view.queue.0).unwrap_or_default(), view, [&oldest, &entered], now);
        let who = staffing.get(&view.queue).copied().unwrap_or_default();
        row["offered"] = json!(offered.get(&view.queue).copied().unwrap_or(0));
        (row["ready"], row["free"]) = (json!(who.ready), json!(who.free));
        (row["ai_ready"], row["ai_free"]) = (json!(who.ai_ready), json!(who.ai_free));
        rows.push(row);
    }
    node.live().tallies().read(tenant, |tally| rows.iter_mut().for_each(|row| wall::count(row, tally, now)));
    Ok(rows)
}

async fn accounts(api: &Api, tenant: TenantId) -> Result<Vec<ChannelRow>, Problem> {
    let views = api.node(tenant).query(tenant, |machine| machine.accounts()).await.map_err(port)?;
    let configured = api.workplace().map(|_| api.configured_accounts(tenant))?;
    let row = |account: AccountId| {
        let own = configured.iter().find(|one| (one.tenant, one.account) == (tenant, account));
        let (name, kind, origins) =
            own.map_or_else(|| (account.0.to_string(), "api", Vec::new()), |own| (own.name.clone(), own.kind, own.origins.clone()));
        ChannelRow {
            account: account.0,
            name,
            kind,
            origins,
            state: None,
            last_error: None,
            peers: Vec::new(),
            inbound: BTreeMap::new(),
        }
    };
    Ok(views.iter().map(|view| row(view.account)).collect())
}

async fn channels(Path(tenant): Path<String>, asked: Asked) -> Result<Json<ChannelList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let mut channels = accounts(&asked.api, tenant).await?;
    for status in asked.api.cells().all().iter().flat_map(|node| node.accounts()).filter(|status| status.tenant == tenant) {
        if let Some(row) = channels.iter_mut().find(|row| row.name == status.name && row.kind != "web") {
            row.state = Some(if status.is_failing { "failing" } else { "ok" });
            row.last_error = status.last_error.map(|(message, at_s)| ChannelError { message, at_s, at_ms: at_s * 1_000 });
            row.peers = status.peers.into_iter().map(|(kind, name, up)| ChannelPeer { kind, name, up }).collect();
            row.inbound = status.inbound.into_iter().collect();
        }
    }
    if channels.iter().any(|row| row.kind == "api") {
        let mut names = asked.api.account_names(tenant).await;
        for row in channels.iter_mut().filter(|row| row.kind == "api") {
            if let Some(name) = names.remove(&AccountId(row.account)) {
                row.name = name;
            }
        }
    }
    Ok(Json(ChannelList { channels }))
}

async fn live(Path(tenant): Path<String>, asked: Asked) -> Result<Json<LiveView>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["q", "state", "queue", "cursor", "limit"])?;
    let start = query.integer(CURSOR, 0..=u32::MAX.into(), 0).map_err(|_| invalid_cursor(CURSOR))? as usize;
    let limit = query.integer("limit", 1..=PAGE_MAX, 100)? as usize;
    let (part, wanted) = (query.text("q")?, query.choice("state", &STATES.map(|state| (state, state)))?);
    let (api, node) = (&asked.api, asked.api.node(tenant));
    let queue = query.text("queue")?.map(|name| QueueName::of(&name));
    let (mut people, state_of) = (people_for(api, tenant, queue).await?, |person: &Person| STATES[wall::state_of(&person.view)]);
    let mut states: BTreeMap<_, _> = STATES.map(|state| (state, 0)).into();
    people.iter().for_each(|person| *states.entry(state_of(person)).or_default() += 1);
    people.retain(|person| wanted.is_none_or(|wanted| wanted == state_of(person)));
    keep_named(&mut people, part);
    people.sort_unstable_by(|a, b| a.name.cmp(&b.name).then(a.view.seat.cmp(&b.view.seat)));

    let desk = node.desk(tenant).await.unwrap_or_default();
    let agent = |person: &Person| LiveAgent {
        seat: person.view.seat.0.to_string(),
        name: person.name.clone(),
        state: state_of(person),
        reason: match person.view.presence {
            Presence::Paused { reason } => {
                let mut codes = desk.pause.iter().map(|one| one.code.as_str()).chain([BY_SUPERVISOR]);
                codes.find(|code| ReasonName::of(code) == reason).map(str::to_owned)
            }
            _ => None,
        },
        used: person.view.used,
        units: person.view.units,
        available: is_ready(&person.view) && person.free > 0,
        ai: person.is_ai,
    };
    let agents = people.iter().skip(start).take(limit).map(agent).collect();
    let next_cursor = Some(start.saturating_add(limit)).filter(|end| *end < people.len()).map(|end| end.to_string());
    let (open, pending) = (node.live().by_account(tenant), node.live().pending_by_account(tenant));
    let channel = |ChannelRow { account, name, kind, .. }| {
        let [waiting, in_service, other] = open.get(&AccountId(account)).copied().unwrap_or_default();
        let pending = pending.get(&AccountId(account)).copied().unwrap_or_default();
        LiveChannel { account, name, kind, waiting, in_service: in_service.saturating_sub(pending), pending, other }
    };
    let channels = accounts(api, tenant).await?.into_iter().map(channel).collect();
    let queues = queues(api, tenant).await?;
    Ok(Json(LiveView { at_ms: node.cell().log_time().0, queues, channels, states, of: people.len(), agents, next_cursor }))
}
