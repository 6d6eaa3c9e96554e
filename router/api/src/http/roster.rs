//! Agents, channel accounts and queues of a tenant over HTTP.
//!
//! Writes become administrative entries; reads are questions to the tenant's machine between two batches, cut into pages so
//! that no question is long. Ids of 64 bits are decimal text in JSON, because not every reader has integers of that size.
//! It refuses to know how a profile is encoded and what it does.

use super::checks;
use super::conversations::PAGE_MAX;
use super::idempotency::Answer;
use super::json::Fields;
use super::names::Names;
use super::request::{Asked, Sent};
use super::{Api, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use tidegate_core::tenant::AccessChange;
use tidegate_core::{AccountView, AgentView, payload};
use tidegate_http::Problem;
use tidegate_model::ids::{AccountId, SeatId, TenantId};
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::name::{Level, QueueName};
use tidegate_model::output::Outcome;
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::time::Millis;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// Largest body of an agent or an account, in bytes.
pub const PROFILE_BYTES_MAX: usize = 16 * 1024;
/// Skills of one agent.
pub const SKILLS_MAX: usize = 64;
/// Units of a seat: as many as the core takes.
pub const UNITS_MAX: i64 = 64;
/// Cost of a contact, in milliseconds of virtual wait, either way.
pub(super) const COST_MAX_MS: i64 = 1 << 31;
/// Longest time for which a customer can be answered, in seconds: 30 days.
pub(super) const ANSWERABLE_MAX_S: i64 = 30 * 86_400;

/// PUT an agent.
pub(super) async fn agent(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, PROFILE_BYTES_MAX).await?;
    let id = checks::id::<u64>("agent", &id)?;
    let act = async {
        let (profile, disabled) = read_agent(&ready.body)?;
        write_agent(&ready.api, tenant, SeatId(id), &profile, disabled).await?;
        let written = json!({ "seat": id.to_string(), "name": profile.name });
        Ok(Answer::of(StatusCode::OK, &super::names::warn_of_agent(&ready.api, tenant, &profile, written).await))
    };
    ready.once(&format!("{}/agents/{id}", tenant.0), act).await
}

/// PUT an account.
pub(super) async fn account(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, PROFILE_BYTES_MAX).await?;
    let id = checks::id::<u32>("account", &id)?;
    let act = async {
        let profile = read_account(&ready.body)?;
        let bytes = payload::account(&profile);
        admin(&ready.api, tenant, Admin::Account { account: AccountId(id), profile: &bytes }).await?;
        let written = json!({ "account": id, "name": profile.name });
        Ok(Answer::of(StatusCode::OK, &super::names::warn_of_account(&ready.api, tenant, &profile.queue, written).await))
    };
    ready.once(&format!("{}/accounts/{id}", tenant.0), act).await
}

async fn write_agent(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    profile: &AgentProfile,
    disabled: Option<bool>,
) -> Result<(), Problem> {
    let (access, exists) = api.seat_access(tenant, seat).await?;
    let change = |change| api.change_access(tenant, seat, access.removals, change);
    // First, because the units that the agent's contacts use could refuse the profile.
    if exists && disabled == Some(true) {
        change(AccessChange::Disable).await?;
    }
    admin(api, tenant, Admin::Agent { seat, profile: &payload::agent(profile) }).await?;
    match disabled {
        Some(true) if !exists => change(AccessChange::Disable).await?,
        // Before version 7 nobody is disabled.
        Some(false) => match change(AccessChange::Enable).await {
            Ok(()) | Err(super::AccessError::OldVersion) => {}
            Err(error) => return Err(error.into()),
        },
        _ => {}
    }
    Ok(())
}

fn read_agent(body: &[u8]) -> Result<(AgentProfile, Option<bool>), Problem> {
    let fields = Fields::read(body)?;
    let disabled = fields.flag("disabled")?;
    let name = fields.text("name", 1..=NAME_BYTES_MAX)?;
    let skills = fields.levels("skills", SKILLS_MAX, NAME_BYTES_MAX, 1..=i64::from(Level::MAX.0))?;
    let units = fields.integer("units", 1..=UNITS_MAX, Some(1))?;
    let cost_ms = fields.integer("cost_ms", -COST_MAX_MS..=COST_MAX_MS, Some(0))?;
    fields.end()?;
    let skills = skills.into_iter().map(|(skill, level)| Requirement { skill, level: Level(u8::try_from(level).unwrap_or(1)) });
    Ok((AgentProfile { name, skills: skills.collect(), units: u16::try_from(units).unwrap_or(1), cost_ms }, disabled))
}

fn read_account(body: &[u8]) -> Result<AccountProfile, Problem> {
    let fields = Fields::read(body)?;
    let name = fields.text("name", 1..=NAME_BYTES_MAX)?;
    let delivery = fields.word("delivery", &[("view", Delivery::View), ("push", Delivery::Push)], None)?;
    let weight = fields.integer("weight", 1..=UNITS_MAX, Some(1))?;
    let queue = fields.text("queue", 0..=NAME_BYTES_MAX)?;
    let answerable_s = fields.integer("answerable_s", 0..=ANSWERABLE_MAX_S, Some(0))?;
    let answers = fields.integer("answers", 0..=i64::from(u16::MAX), Some(0))?;
    fields.end()?;
    let answerable_for = u64::try_from(answerable_s).ok().filter(|seconds| *seconds > 0).map(|seconds| Millis(seconds * 1_000));
    let answers = u16::try_from(answers).ok().filter(|answers| *answers > 0);
    Ok(AccountProfile { name, delivery, weight: u16::try_from(weight).unwrap_or(1), queue, answerable_for, answers })
}

async fn admin(api: &Api, tenant: TenantId, admin: Admin<'_>) -> Result<Outcome, Problem> {
    let outcome = api.node(tenant).submit(tenant, &Input::Admin(admin)).await.map_err(|error| Problem::of_port(&error))?;
    Problem::of_outcome(outcome).map_or(Ok(outcome), Err)
}

/// What a written agent is answered with.
pub(super) fn agent_written() -> RefOr<Schema> {
    super::names::with_warnings(shape::open_object(&[("seat", shape::any_text()), ("name", shape::any_text())]))
}

/// What a written account is answered with.
pub(super) fn account_written() -> RefOr<Schema> {
    let fields = [("account", shape::integer(1, u64::from(u32::MAX))), ("name", shape::any_text())];
    super::names::with_warnings(shape::open_object(&fields))
}

/// An agent of the roster.
#[derive(Serialize, ToSchema)]
pub(super) struct Agent {
    /// The agent's seat, as a decimal string.
    seat: String,
    name: String,
    /// Level by skill, 1 to 10. A skill whose name an older release did not keep is shown as `#` and hexadecimal digits, and can
    /// be written back in that form.
    skills: BTreeMap<String, u8>,
    units: u16,
    /// Cost of one contact, in milliseconds of virtual wait.
    cost_ms: i64,
    /// A disabled agent cannot sign in.
    disabled: bool,
}

/// A page of agents, by id.
#[derive(Serialize, ToSchema)]
pub(super) struct AgentPage {
    tenant: u32,
    /// Total number of agents.
    of: usize,
    agents: Vec<Agent>,
    /// Pass as `after` to get the next page; null at the end.
    next: Option<String>,
    /// The lowest seat that no agent has or had, as a decimal string. Reports would count a reused seat's agents as one.
    unused_seat: String,
}

/// How an account's outgoing messages are delivered.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum DeliveryWord {
    /// The customer reads the numbered transcript.
    View,
    /// Messages are pushed through a provider.
    Push,
}

/// A channel account.
#[derive(Serialize, ToSchema)]
pub(super) struct Account {
    account: u32,
    delivery: DeliveryWord,
    /// Capacity units that one contact uses.
    weight: u16,
    /// Queue for requests that specify none; null for the policy's default.
    queue: Option<String>,
    /// Reply window after the customer's last message, in seconds; 0 for no limit.
    answerable_s: u64,
    /// Replies allowed after each customer message; 0 for no limit.
    answers: u16,
}

/// All channel accounts: a tenant has at most 1,024.
#[derive(Serialize, ToSchema)]
pub(super) struct AccountList {
    tenant: u32,
    accounts: Vec<Account>,
}

/// Agents who could serve a queue at its last step, by presence.
#[derive(Serialize, ToSchema)]
pub(super) struct Supply {
    /// Ready and connected.
    ready: u32,
    /// Ready agents with spare capacity.
    free: u32,
    paused: u32,
    /// Missed an offer, or disconnected.
    not_responding: u32,
    signed_out: u32,
}

/// A queue.
#[derive(Serialize, ToSchema)]
pub(super) struct QueueRow {
    /// Its name.
    queue: String,
    /// Waiting contacts, including those with a pending offer.
    waiting: u32,
    /// Pending offers.
    offered: u32,
    /// Maximum queue length.
    length_max: u32,
    /// When the oldest contact began to wait, as log time in milliseconds since the Unix epoch; null if the queue is empty.
    oldest_waiting_since_ms: Option<u64>,
    /// Agents who could serve this queue.
    agents: Supply,
}

/// The queues of the active policy.
#[derive(Serialize, ToSchema)]
pub(super) struct QueueList {
    tenant: u32,
    /// Log time of this view, ms since the Unix epoch.
    at_ms: u64,
    waiting: u64,
    in_offer: u64,
    queues: Vec<QueueRow>,
}

fn agent_of((view, disabled): (AgentView, bool), names: &Names) -> Agent {
    let skills = view.skills.iter().filter_map(|(skill, level)| Some((names.text(skill.0)?, level.0)));
    Agent {
        seat: view.seat.0.to_string(),
        skills: skills.collect(),
        name: view.name,
        units: view.units,
        cost_ms: view.cost_ms,
        disabled,
    }
}

fn with_disabled(machine: &tidegate_core::Tenant, view: AgentView) -> (AgentView, bool) {
    let disabled = machine.seat_access(view.seat).disabled;
    (view, disabled)
}

/// GET the roster, by id, a page at a time.
pub async fn agents(Path(tenant): Path<String>, asked: Asked) -> Result<Json<AgentPage>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["after", "max"])?;
    let api = &asked.api;
    let after = query.after()?;
    let max = query.integer("max", 1..=PAGE_MAX, 100)? as usize;
    let views = api.node(tenant).query(tenant, move |machine| {
        let mut views = machine.agents();
        let is_unused =
            |seat: &u64| machine.agent_name(SeatId(*seat)).is_none() && machine.seat_access(SeatId(*seat)).removals == 0;
        let of = (views.len(), (1..u64::MAX).find(is_unused).unwrap_or(u64::MAX));
        views.retain(|view| view.seat.0 > after);
        views.sort_by_key(|view| view.seat);
        views.truncate(max);
        (of, views.into_iter().map(|view| with_disabled(machine, view)).collect::<Vec<_>>())
    });
    let ((of, unused), views) = views.await.map_err(|error| Problem::of_port(&error))?;
    let names = Names::read(api, tenant).await?;
    let next = if views.len() == max { views.last().map(|(view, _)| view.seat.0.to_string()) } else { None };
    let agents = views.into_iter().map(|view| agent_of(view, &names)).collect();
    Ok(Json(AgentPage { tenant: tenant.0, of, agents, next, unused_seat: unused.to_string() }))
}

/// GET one agent.
pub(super) async fn read_one_agent(Path((tenant, agent)): Path<(String, String)>, asked: Asked) -> Result<Json<Agent>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (api, id) = (&asked.api, SeatId(checks::id("agent", &agent)?));
    let view = api.node(tenant).query(tenant, move |machine| Some(with_disabled(machine, machine.agent(id)?)));
    let view = view.await.map_err(|error| Problem::of_port(&error))?;
    let view = view.ok_or_else(|| Problem::not_found("unknown-agent", "the roster has no agent with this id"))?;
    Ok(Json(agent_of(view, &Names::read(api, tenant).await?)))
}

fn account_of(view: &AccountView, names: &Names) -> Account {
    let delivery = match view.delivery {
        Delivery::View => DeliveryWord::View,
        Delivery::Push => DeliveryWord::Push,
    };
    Account {
        account: view.account.0,
        delivery,
        weight: view.weight,
        queue: names.text(view.queue.0),
        answerable_s: view.answerable_for.map_or(0, |span| span.0 / 1_000),
        answers: view.answers.unwrap_or(0),
    }
}

/// GET the channel accounts.
pub(super) async fn accounts(Path(tenant): Path<String>, asked: Asked) -> Result<Json<AccountList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let api = &asked.api;
    let views = api.node(tenant).query(tenant, |machine| machine.accounts()).await.map_err(|error| Problem::of_port(&error))?;
    let names = Names::read(api, tenant).await?;
    Ok(Json(AccountList { tenant: tenant.0, accounts: views.iter().map(|view| account_of(view, &names)).collect() }))
}

/// GET one channel account.
pub(super) async fn read_one_account(
    Path((tenant, account)): Path<(String, String)>,
    asked: Asked,
) -> Result<Json<Account>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (api, id) = (&asked.api, AccountId(checks::id("account", &account)?));
    let views = api.node(tenant).query(tenant, |machine| machine.accounts()).await.map_err(|error| Problem::of_port(&error))?;
    let view = views.iter().find(|view| view.account == id);
    let view = view.ok_or_else(|| Problem::not_found("unknown-account", "the tenant has no such channel account"))?;
    Ok(Json(account_of(view, &Names::read(api, tenant).await?)))
}

/// GET the queues: who waits, and who could serve. O(resident conversations), in short questions.
pub(super) async fn queues(Path(tenant): Path<String>, asked: Asked) -> Result<Json<QueueList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let api = &asked.api;
    let oldest = super::conversations::oldest(api, tenant).await?;
    let question = api.node(tenant).query(tenant, |machine| (machine.queues(), machine.supply(), machine.ledger()));
    let (views, supply, ledger) = question.await.map_err(|error| Problem::of_port(&error))?;
    let now = api.node(tenant).cell().log_time();
    let names = Names::read(api, tenant).await?;
    let mut supply: BTreeMap<QueueName, _> = supply.into_iter().map(|(queue, offered, who)| (queue, (offered, who))).collect();
    let queues = views.iter().map(|view| {
        let (offered, who) = supply.remove(&view.queue).unwrap_or_default();
        QueueRow {
            queue: names.text(view.queue.0).unwrap_or_default(),
            waiting: view.waiting,
            offered,
            length_max: view.length_max,
            // Whoever waited longest may have left between the questions.
            oldest_waiting_since_ms: oldest.get(&view.queue).copied().filter(|_| view.waiting > 0),
            agents: Supply {
                ready: who.ready,
                free: who.free,
                paused: who.paused,
                not_responding: who.not_responding,
                signed_out: who.signed_out,
            },
        }
    });
    let queues = queues.collect();
    Ok(Json(QueueList { tenant: tenant.0, at_ms: now.0, waiting: ledger.waiting, in_offer: ledger.in_offer, queues }))
}

/// Names of the active policy's queues.
pub(super) fn names(machine: &tidegate_core::Tenant) -> std::collections::HashMap<QueueName, String> {
    let queues = machine.policy().map(|policy| policy.queues.as_slice()).unwrap_or_default();
    queues.iter().map(|queue| (QueueName::of(&queue.name), queue.name.clone())).collect()
}
