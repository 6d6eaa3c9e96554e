//! Agents, channel accounts and queues of a tenant over HTTP.
//!
//! Writes become administrative entries; reads are questions to the tenant's machine between two batches, cut into pages so
//! that no question is long. Ids of 64 bits are decimal text in JSON, because not every reader has integers of that size.
//! It refuses to know how a profile is encoded and what it does.

use super::agents::{Filter, PARAMETERS};
use super::checks;
use super::conditions::{Condition, Etag};
use super::errors::to_problem;
use super::idempotency::Answer;
use super::names::Names;
use super::request::{Asked, Sent};
use super::seats::PresenceWord;
use super::{Api, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, HashMap};
use tidegate_cluster::RecordLock;
use tidegate_core::tenant::{ACCOUNT_REMOVAL, AccessChange, SeatAccess};
use tidegate_core::{AccountView, AgentView, payload};
use tidegate_http::Problem;
use tidegate_model::ids::{AccountId, SeatId, TenantId};
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::name::{Level, QueueName};
use tidegate_model::output::{Outcome, Presence, Refusal};
use tidegate_model::policy::{AI_SKILL, AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::time::Millis;
use tidegate_people::AgentKey;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// Largest body of an agent or an account, in bytes.
pub const PROFILE_BYTES_MAX: usize = 16 * 1024;
/// Largest attributes of an agent, in bytes of compact JSON.
const ATTRIBUTES_BYTES_MAX: usize = 4 * 1024;
/// Skills of one agent.
pub const SKILLS_MAX: usize = 64;
/// Units of a seat: as many as the core takes.
pub const UNITS_MAX: i64 = 64;
/// Cost of a contact, in milliseconds of virtual wait, either way.
pub(super) const COST_MAX_MS: i64 = 1 << 31;
/// Longest time for which a customer can be answered, in seconds: 30 days.
pub(super) const ANSWERABLE_MAX_S: i64 = 30 * 86_400;
/// The fields of an [`Agent`] that a `PUT` ignores.
pub(super) const AGENT_READ_ONLY: [&str; 3] = ["seat", "presence", "etag"];
/// The fields of an [`Account`] that a `PUT` ignores.
pub(super) const ACCOUNT_READ_ONLY: [&str; 1] = ["account"];

/// The parts of an agent that stay as they are when a request leaves them out.
struct Details {
    disabled: Option<bool>,
    /// A string, or null to remove it.
    login: Option<Value>,
    attributes: Option<Map<String, Value>>,
}

/// PUT an agent.
pub(super) async fn agent(Path((tenant, id)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, PROFILE_BYTES_MAX).await?;
    let id = checks::id::<u64>("agent", &id)?;
    let act = async {
        let (profile, details) = read_agent(&ready.body)?;
        // Plain writes, as of a whole roster, need not wait for each other.
        let takes_turn = details.login.is_some() || details.disabled.is_some() || Condition::read(&ready.headers)?.is_given();
        let _editing = if takes_turn { Some(ready.api.people().editing(tenant).await) } else { None };
        let _lock = check_condition(&ready.api, tenant, SeatId(id), &ready.headers).await?;
        if profile.skills.iter().all(|skill| skill.skill != AI_SKILL) {
            ready.api.check_not_of_resource(tenant, SeatId(id)).await?;
        }
        write_agent(&ready.api, tenant, SeatId(id), &profile, details).await?;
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

/// DELETE an account.
pub(super) async fn remove_account(Path(path): Path<(String, String)>, asked: Asked) -> Result<Json<Account>, Problem> {
    let (api, (tenant, _)) = (asked.api.clone(), asked.read_at(&path.0, &[])?);
    let (row, port) = (read_one_account(Path(path), asked).await?, |error| Problem::of_port(&error));
    let (account, node) = (AccountId(row.account), api.node(tenant));
    if api.is_configured_account(tenant, account) {
        return Err(Problem::of("account-in-use", "the configuration file or a resource of the tenant has this account"));
    }
    match node.submit(tenant, &Input::Admin(Admin::Account { account, profile: ACCOUNT_REMOVAL })).await.map_err(port)? {
        Outcome::Refused(Refusal::Unfit) => {
            Err(Problem::of("account-in-use", "the account has an open contact or an unsent reply"))
        }
        // A cluster repeats an input whose answer was lost.
        Outcome::Refused(Refusal::UnknownAccount) => Ok(row),
        outcome => Problem::of_outcome(outcome).map_or(Ok(row), Err),
    }
}

/// Holds a request's `If-Match` or `If-None-Match` against the agent on a seat.
pub(super) async fn check_condition(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    headers: &HeaderMap,
) -> Result<Option<RecordLock>, Problem> {
    let condition = Condition::read(headers)?;
    if !condition.is_given() {
        return Ok(None);
    }
    // The caller keeps it until the write ends.
    let lock = api.people().lock_resource(&format!("agent {tenant} {}", seat.0)).await.map_err(to_problem)?;
    tidegate_model::port::Ingress::catch_up(api.cells(), tenant).await.map_err(|error| Problem::of_port(&error))?;
    condition.check(find_agent(api, tenant, seat).await?.map(|agent| agent.etag)).map(|()| lock)
}

async fn write_agent(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    profile: &AgentProfile,
    Details { disabled, login, attributes }: Details,
) -> Result<(), Problem> {
    if login.is_some() || attributes.is_some() {
        // Both are stored with the seat's count of removals, so that must be current.
        tidegate_model::port::Ingress::catch_up(api.cells(), tenant).await.map_err(|error| Problem::of_port(&error))?;
    }
    let (access, exists) = api.seat_access(tenant, seat).await?;
    let agent = AgentKey { tenant, seat, removals: access.removals };
    if !exists {
        super::shards::vacate_seat(api, tenant, seat, login.as_ref().and_then(Value::as_str)).await?;
    }
    let login = match login {
        Some(login) => api.people().plan_login(agent, login.as_str()).await.map_err(to_problem)?,
        None => Default::default(),
    };
    let change = |change| api.change_access(tenant, seat, access.removals, change);
    // First, because the units that the agent's contacts use could refuse the profile.
    if exists && disabled == Some(true) {
        change(AccessChange::Disable).await?;
    }
    admin(api, tenant, Admin::Agent { seat, profile: &payload::agent(profile) }).await?;
    match disabled {
        Some(true) if !exists => change(AccessChange::Disable).await?,
        Some(false) => change(AccessChange::Enable).await?,
        _ => {}
    }
    if let Some(attributes) = attributes {
        api.people().write_agent_attributes(agent, attributes).await.map_err(to_problem)?;
    }
    api.people().change_login(login).await.map_err(to_problem)
}

fn read_agent(body: &[u8]) -> Result<(AgentProfile, Details), Problem> {
    let fields = checks::writable_fields(body, &AGENT_READ_ONLY, &[])?;
    let disabled = fields.flag("disabled")?;
    let login = fields.any("login").ok();
    if login.as_ref().is_some_and(|login| !login.is_string() && !login.is_null()) {
        return Err(Problem::field("/login", "expected a string, or null to remove the login"));
    }
    let attributes = fields.any("attributes").ok().map(read_attributes).transpose()?;
    let name = fields.text("name", 1..=NAME_BYTES_MAX)?;
    let skills = fields.levels("skills", SKILLS_MAX, NAME_BYTES_MAX, 1..=i64::from(Level::MAX.0))?;
    let units = fields.integer("units", 1..=UNITS_MAX, Some(1))?;
    let cost_ms = fields.integer("cost_ms", -COST_MAX_MS..=COST_MAX_MS, Some(0))?;
    fields.end()?;
    let skills = skills.into_iter().map(|(skill, level)| Requirement { skill, level: Level(u8::try_from(level).unwrap_or(1)) });
    Ok((
        AgentProfile { name, skills: skills.collect(), units: u16::try_from(units).unwrap_or(1), cost_ms },
        Details { disabled, login, attributes },
    ))
}

pub(super) fn read_attributes(value: Value) -> Result<Map<String, Value>, Problem> {
    match (value.to_string().len(), value) {
        (..=ATTRIBUTES_BYTES_MAX, Value::Object(attributes)) => Ok(attributes),
        (bytes, Value::Object(_)) => {
            Err(Problem::of("too-long", format!("{bytes} bytes of JSON; the limit is {ATTRIBUTES_BYTES_MAX}")).at("/attributes"))
        }
        _ => Err(Problem::field("/attributes", "expected an object; {} removes all attributes")),
    }
}

fn read_account(body: &[u8]) -> Result<AccountProfile, Problem> {
    let fields = checks::writable_fields(body, &ACCOUNT_READ_ONLY, &["queue"])?;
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
    /// Level by skill, 1 to 10. A skill whose name is not stored is shown as `#` and hexadecimal digits, and can
    /// be written back in that form.
    skills: BTreeMap<String, u8>,
    units: u16,
    /// Cost of one contact, in milliseconds of virtual wait.
    cost_ms: i64,
    /// A disabled agent cannot sign in.
    disabled: bool,
    presence: PresenceWord,
    /// What the agent signs in with, by password or single sign-on.
    login: Option<String>,
    /// Your own data. Routing does not read it.
    #[schema(value_type = HashMap<String, Value>)]
    attributes: Map<String, Value>,
    /// For `If-Match`. It changes with anything here but `presence`.
    #[schema(value_type = String)]
    etag: Etag,
}

/// A page of agents, by id.
#[derive(Serialize, ToSchema)]
pub(super) struct AgentPage {
    tenant: u32,
    /// Total number of agents, whatever the filters.
    of: usize,
    agents: Vec<Agent>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
    /// The lowest seat that no agent has or had, as a decimal string.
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
    /// That of its inbox or channel, or else the one last written, if the history has it. `listAccounts` leaves it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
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
    /// Waiting contacts, including those that are offered, reserved or set aside.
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

/// Adds names, logins and attributes to what the tenant's state has of some agents.
async fn describe(api: &Api, tenant: TenantId, views: Vec<(Presence, SeatAccess, AgentView)>) -> Result<Vec<Agent>, Problem> {
    let (names, logins) = (Names::read(api, tenant).await?, api.people().logins());
    let agent = |(presence, access, view): (Presence, SeatAccess, AgentView)| {
        let key = AgentKey { tenant, seat: view.seat, removals: access.removals };
        let AgentView { seat, name, units, cost_ms, .. } = view;
        let skills = view.skills.iter().filter_map(|(skill, level)| Some((names.text(skill.0)?, level.0))).collect();
        let (login, attributes) = (logins.get(&key).and_then(|logins| logins.first().cloned()), api.people().agent_attributes(key));
        let etag = Etag::of(&(access.removals, access.disabled, &name, &skills, units, cost_ms, &login, &attributes));
        let (seat, disabled, presence) = (seat.0.to_string(), access.disabled, presence.into());
        Agent { seat, name, skills, units, cost_ms, disabled, presence, login, attributes, etag }
    };
    Ok(views.into_iter().map(agent).collect())
}

/// GET the roster, by id, a page at a time.
pub async fn agents(Path(tenant): Path<String>, asked: Asked) -> Result<Json<AgentPage>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &PARAMETERS)?;
    let api = &asked.api;
    let filter = Filter::read(api, tenant, &query, 100)?;
    let max = filter.max;
    let views = api.node(tenant).query(tenant, move |machine| {
        let (of, page) = filter.page(machine)?;
        let is_unused =
            |seat: &u64| machine.agent_name(SeatId(*seat)).is_none() && machine.seat_access(SeatId(*seat)).removals == 0;
        let views = page.into_iter().map(|(seat, agent)| (seat.presence, machine.seat_access(seat.seat), agent));
        Ok::<_, Problem>((of, (1..u64::MAX).find(is_unused).unwrap_or(u64::MAX), views.collect()))
    });
    let (of, unused, views) = views.await.map_err(|error| Problem::of_port(&error))??;
    let agents = describe(api, tenant, views).await?;
    let next_cursor = agents.get(max - 1).map(|last| last.seat.clone());
    Ok(Json(AgentPage { tenant: tenant.0, of, agents, next_cursor, unused_seat: unused.to_string() }))
}

/// GET one agent.
pub(super) async fn read_one_agent(
    Path((tenant, agent)): Path<(String, String)>,
    asked: Asked,
) -> Result<impl IntoResponse, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let agent = find_agent(&asked.api, tenant, SeatId(checks::id("agent", &agent)?)).await?;
    let agent = agent.ok_or_else(|| Problem::not_found("unknown-agent", "the roster has no agent with this id"))?;
    Ok(([("etag", agent.etag.text())], Json(agent)))
}

async fn find_agent(api: &Api, tenant: TenantId, id: SeatId) -> Result<Option<Agent>, Problem> {
    let view = api
        .node(tenant)
        .query(tenant, move |machine| Some((machine.seat_snapshot(id)?.presence, machine.seat_access(id), machine.agent(id)?)));
    let view = view.await.map_err(|error| Problem::of_port(&error))?;
    Ok(describe(api, tenant, view.into_iter().collect()).await?.pop())
}

fn account_of(view: &AccountView, names: &Names) -> Account {
    let delivery = match view.delivery {
        Delivery::View => DeliveryWord::View,
        Delivery::Push => DeliveryWord::Push,
    };
    Account {
        account: view.account.0,
        name: None,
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
    let name = match api.configured_accounts(tenant).into_iter().find(|one| one.account == id) {
        Some(configured) => Some(configured.name),
        None => api.account_names(tenant).await.remove(&id),
    };
    Ok(Json(Account { name, ..account_of(view, &Names::read(api, tenant).await?) }))
}

/// GET the queues: who waits, and who could serve. O(resident conversations), in short questions.
pub(super) async fn queues(Path(tenant): Path<String>, asked: Asked) -> Result<Json<QueueList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let api = &asked.api;
    let oldest = super::conversations::oldest(api, tenant).await?;
    let question = api.node(tenant).query(tenant, |machine| {
        let staffing = super::workplace::capacity::staffing(machine);
        (machine.queues(), machine.supply(), staffing, machine.ledger(), machine.scheduled())
    });
    let (mut views, supply, staffing, mut ledger, scheduled) = question.await.map_err(|error| Problem::of_port(&error))?;
    ledger.waiting -= u64::from(scheduled);
    api.node(tenant).live().add_set_aside(tenant, &ledger, &mut views);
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
                free: who.free.min(staffing.get(&view.queue).map_or(0, |staffing| staffing.free)),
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
pub(super) fn names(machine: &tidegate_core::Tenant) -> HashMap<QueueName, String> {
    let queues = machine.policy().map(|policy| policy.queues.as_slice()).unwrap_or_default();
    queues.iter().map(|queue| (QueueName::of(&queue.name), queue.name.clone())).collect()
}
