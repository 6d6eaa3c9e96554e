//! Contacts as a platform's tasks: start one with a reference and attributes, change it, cancel it.

mod operations;
mod rules;
mod times;
mod update;

pub(super) use operations::{creation_fields, operations, with_filters};
pub(super) use rules::Routing;
pub(super) use times::read_time;

use super::conversations::{self, ACT_BYTES_MAX, Begun, CUSTOMER_BYTES_MAX, id_text};
use super::idempotency::{self, Answer, Key};
use super::json::Fields;
use super::names::{self, Warning};
use super::request::{Ready, Sent};
use super::{Api, checks};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use serde_json::{Map, Value, json};
use tidegate_core::ConversationView;
use tidegate_http::Problem;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::limits::{BODY_BYTES_MAX, NAME_BYTES_MAX, REQUEST_TAGS_MAX};
use tidegate_model::output::{LimitKind, Outcome, Refusal};
use tidegate_model::port::{Ingress as _, PortError, SeatPort as _};
use tidegate_model::task::{PREFERRED_AGENTS_MAX, PREFERRED_SCORE_MAX, PreferredAgents, Task, TaskAction};
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, Millis, ReasonName, SeatId, TagName, TenantId};
use tidegate_node::node::{TaskData, WithOwnId, body_with_own_id};
use times::Times;
use utoipa::ToSchema;

/// Longest reference, in bytes.
pub(super) const REFERENCE_BYTES_MAX: usize = 128;
/// Largest attributes, in bytes of compact JSON. With any reference they fit the body of one input.
const ATTRIBUTES_BYTES_MAX: usize = 3_800;
const _: () = assert!(ATTRIBUTES_BYTES_MAX + 2 * REFERENCE_BYTES_MAX + 32 <= BODY_BYTES_MAX);

/// A contact's data as responses show it: `reference`, `attributes` and `attributes_missing`.
pub(super) type Shown = (Option<String>, Option<Map<String, Value>>, Option<&'static str>);

pub(super) fn shown(data: TaskData, with_attributes: bool) -> Shown {
    match data {
        TaskData::Present(reference, attributes) => (reference, with_attributes.then_some(attributes), None),
        other => (None, None, other.missing()),
    }
}

/// A contact that was changed or cancelled.
#[derive(Serialize, ToSchema)]
struct ContactChanged {
    /// Decimal string.
    contact: String,
    /// 32 hexadecimal digits.
    conversation: String,
    /// Likely mistakes in the request. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<Warning>,
}

/// What a request for an agent names.
pub(super) struct Request {
    routing: Routing,
    rest: ContactRequest,
}

impl Request {
    pub fn read(fields: &Fields) -> Result<Self, Problem> {
        let routing = Routing::read(fields)?;
        let mut rest = ContactRequest { preferred: SeatId(fields.opt_id("preferred")?.unwrap_or(0)), ..ContactRequest::default() };
        let tags = fields.texts("tags", REQUEST_TAGS_MAX, 1..=NAME_BYTES_MAX)?.unwrap_or_default();
        rest.tags.iter_mut().zip(tags).for_each(|(place, tag)| *place = TagName::of(&tag));
        Ok(Self { routing, rest })
    }

    /// The request as it is logged. The policy's rules apply if the contact has data.
    pub async fn resolve(
        mut self,
        api: &Api,
        tenant: TenantId,
        data: &TaskData,
    ) -> Result<(ContactRequest, Vec<Warning>), Problem> {
        let warning = match data {
            TaskData::Present(_, attributes) => self.routing.apply_rules(api, tenant, None, attributes).await?,
            TaskData::Unavailable => return Err(busy()),
            TaskData::None | TaskData::Removed => None,
        };
        let (skills, mut warnings) = self.routing.keep_skills(api, tenant).await?;
        warnings.extend(warning);
        let (queue, class) = (self.routing.queue.unwrap_or_default(), self.routing.class.unwrap_or_default());
        Ok((ContactRequest { queue, class, skills: skills.unwrap_or_default(), ..self.rest }, warnings))
    }
}

pub(super) fn busy() -> Problem {
    Problem::of_port(&PortError::Busy { retry_after: Millis(1_000) })
}

fn attributes(fields: &Fields, name: &'static str) -> Result<Option<Map<String, Value>>, Problem> {
    match fields.any(name) {
        Err(_) => Ok(None),
        Ok(Value::Object(attributes)) => Ok(Some(attributes)),
        Ok(Value::String(_)) => Err(Problem::field(format!("/{name}"), "expected an object; do not encode it as a string")),
        Ok(_) => Err(Problem::field(format!("/{name}"), "expected an object")),
    }
}

fn check_size(attributes: Map<String, Value>, pointer: &'static str) -> Result<Map<String, Value>, Problem> {
    match serde_json::to_vec(&attributes).unwrap_or_default().len() {
        ..=ATTRIBUTES_BYTES_MAX => Ok(attributes),
        bytes => {
            Err(Problem::of("too-large", format!("{bytes} bytes of attributes; the limit is {ATTRIBUTES_BYTES_MAX}")).at(pointer))
        }
    }
}

fn preferred_agents(fields: &Fields) -> Result<Vec<u8>, Problem> {
    let top = i64::from(PREFERRED_SCORE_MAX);
    let agent = |agent: Fields| {
        let scored = (SeatId(agent.id("agent")?), agent.integer("score", 0..=top, Some(top))? as u8);
        agent.end().map(|()| scored)
    };
    let agents: Result<Vec<_>, _> = fields.objects("preferred_agents", PREFERRED_AGENTS_MAX)?.into_iter().map(agent).collect();
    Ok(PreferredAgents::pack(&agents?))
}

/// POST contacts: starts a contact in a conversation of its own.
async fn create(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, key, ready) = sent.keyed_at(&tenant, "contacts", ACT_BYTES_MAX).await?;
    ready.once_by(key, start(&ready, tenant, key, true)).await
}

/// Starts a contact: in a conversation of its own if `is_task`, else in its customer's.
pub(super) async fn start(ready: &Ready, tenant: TenantId, key: Key, is_task: bool) -> Result<Answer, Problem> {
    conversations::link(ready, tenant, key);
    let (api, fields) = (&ready.api, Fields::read(&ready.body)?);
    let account = AccountId(fields.integer("account", 1..=i64::from(u32::MAX), None)? as u32);
    let (conversation, customer) = if is_task {
        (key.conversation(), fields.optional_text("customer", 1..=CUSTOMER_BYTES_MAX)?)
    } else {
        fields.text("customer", 1..=CUSTOMER_BYTES_MAX).map(|id| (idempotency::conversation_of(account, &id), Some(id)))?
    };
    let with = fields.word("with", &[("queue", FirstOwner::Queue), ("bot", FirstOwner::Bot)], Some(FirstOwner::Queue))?;
    let (request, preferred) = (Request::read(&fields)?, preferred_agents(&fields)?);
    let times = if Times::are_in(&fields) {
        let clock = api.node(tenant).clock(tenant).await.map_err(|error| Problem::of_port(&error))?;
        Times::read(&fields, with, clock)?
    } else {
        Times::default()
    };
    let data = match (fields.optional_text("reference", 1..=REFERENCE_BYTES_MAX)?, attributes(&fields, "attributes")?) {
        (None, None) if !is_task => TaskData::None,
        (reference, attributes) => TaskData::Present(reference, check_size(attributes.unwrap_or_default(), "/attributes")?),
    };
    fields.end()?;
    let (request, warnings) = request.resolve(api, tenant, &data).await?;
    let customer_id = match (&customer, api.directory(tenant)) {
        (Some(id), Ok(directory)) => directory.customer_id_of(id).await.map_err(super::errors::to_problem)?,
        (id, _) => id.as_ref().map_or(CustomerId::NONE, |id| idempotency::customer_of(tenant, id)),
    };
    let target = (account, conversation, customer_id);
    let n = if data == TaskData::None && preferred.is_empty() && times == Times::default() {
        submit(api, tenant, key, target, InboundAct::Begin { with, request }).await?
    } else {
        let preferred = PreferredAgents::read(&preferred).unwrap_or_default();
        let action = TaskAction::Create { with, request, preferred };
        let outcome = log_task(ready, tenant, key, target, (action, &(data, customer)), (times, None)).await?;
        taken(api, tenant, conversation, outcome, true).await?
    };
    let contact = conversations::begun(api, tenant, conversation, n).await?.map(|id| id.0.to_string());
    Ok(Answer::of(StatusCode::CREATED, &Begun { conversation: id_text(conversation), contact, n, warnings }))
}

/// POST the cancellation of a contact.
async fn cancel(Path((tenant, contact)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, key, ready) = sent.keyed_at(&tenant, &format!("contacts/{contact}/cancel"), ACT_BYTES_MAX).await?;
    let (api, contact) = (&ready.api, ContactId(checks::id("contact", &contact)?));
    let act = async {
        let fields = Fields::read(&ready.body)?;
        let reason = fields.text("reason", 1..=NAME_BYTES_MAX)?;
        let is_forced = fields.flag("force")?.unwrap_or(false);
        fields.end()?;
        let (account, conversation) = match open_contact(api, tenant, contact).await? {
            Some(view) => (view.account, view.conversation),
            // This may be a retry, which the tenant recognises.
            None => past_contact(api, tenant, contact).await.ok_or_else(conversations::unknown_contact)?,
        };
        names::keep_reason(api, tenant, &reason).await?;
        let reason = ReasonName::of(&reason);
        let action = if is_forced { TaskAction::ForceCancel { contact, reason } } else { TaskAction::Cancel { contact, reason } };
        let target = (account, conversation, CustomerId::NONE);
        let outcome = log_task(&ready, tenant, key, target, (action, &(TaskData::None, None)), (Times::default(), None)).await?;
        taken(api, tenant, conversation, outcome, true).await?;
        Ok(changed(contact, conversation, Vec::new()))
    };
    // Until the history has the contact, another node could not find it for a retry.
    let claim = api.answers(ready.grant.tenant).claim_key(key, &ready.headers, &ready.body)?;
    super::request::once(api, &ready.grant, claim, act).await
}

/// The contact may have been created or changed at another node a moment ago.
async fn open_contact(api: &Api, tenant: TenantId, contact: ContactId) -> Result<Option<ConversationView>, Problem> {
    api.cells().catch_up(tenant).await.map_err(|error| Problem::of_port(&error))?;
    conversations::find_contact(api, tenant, contact).await
}

async fn past_contact(api: &Api, tenant: TenantId, contact: ContactId) -> Option<(AccountId, ConversationId)> {
    let mut wanted = tidegate_history::Search::default();
    (wanted.ids, wanted.max) = (Some(contact.0..contact.0.saturating_add(1)), 1);
    let read = api.read_history(tenant, move |history| {
        history.catch_up();
        history.search(tenant, &wanted)
    });
    let found = read.await.ok()?.0.pop()?;
    Some((found.contact.account, found.contact.conversation))
}

fn changed(contact: ContactId, conversation: ConversationId, warnings: Vec<Warning>) -> Answer {
    Answer::of(StatusCode::OK, &ContactChanged { contact: contact.0.to_string(), conversation: id_text(conversation), warnings })
}

/// Where an input goes.
type Target = (AccountId, ConversationId, CustomerId);

/// Logs a platform's command.
async fn log_task(
    ready: &Ready,
    tenant: TenantId,
    key: Key,
    target: Target,
    (action, (data, own_id)): (TaskAction<'_>, &WithOwnId),
    (times, expected_n): (Times, Option<u32>),
) -> Result<Outcome, Problem> {
    let (reference, body) = match data {
        TaskData::Present(reference, attributes) => {
            (reference.as_deref().map_or(0, TaskData::hash), body_with_own_id(reference.as_deref(), attributes, own_id.as_deref()))
        }
        _ => (0, String::new()),
    };
    let mut task = Task::new(action, key.fingerprint(&ready.body)).with_data(reference, body.as_bytes());
    (task.starts_at, task.timeout, task.expected_n) = (times.starts_at, times.timeout, expected_n);
    log(&ready.api, tenant, key, target, InboundAct::Task(task)).await
}

async fn log(api: &Api, tenant: TenantId, key: Key, target: Target, act: InboundAct<'_>) -> Result<Outcome, Problem> {
    api.check_active(tenant)?;
    let (account, conversation, customer) = target;
    let inbound = Inbound { account, conversation, event: key.event(), customer, known_n: 0, act };
    api.node(tenant).accept(tenant, inbound).await.map_err(|error| Problem::of_port(&error))
}

/// Logs a customer's input, and gives the number of the newest transcript item.
pub(super) async fn submit(api: &Api, tenant: TenantId, key: Key, target: Target, act: InboundAct<'_>) -> Result<u32, Problem> {
    let outcome = log(api, tenant, key, target, act).await?;
    taken(api, tenant, target.1, outcome, false).await
}

/// The number of the newest transcript item, or why the input was refused.
async fn taken(api: &Api, tenant: TenantId, conversation: ConversationId, outcome: Outcome, is_task: bool) -> Result<u32, Problem> {
    let node = api.node(tenant);
    match (outcome, is_task) {
        (Outcome::Done { n, .. } | Outcome::Duplicate { n }, _) => Ok(n),
        (Outcome::Conflict, _) => Err(idempotency::conflict()),
        (Outcome::Refused(Refusal::AlreadyOpen), _) => {
            let open = node.query(tenant, move |machine| machine.conversation(conversation)?.contact).await.ok().flatten();
            let detail = "the conversation has an open contact; use that one, or POST contacts to open another for this customer";
            let problem = Problem::of("already-open", detail).with("conversation", json!(id_text(conversation)));
            Err(open.into_iter().fold(problem, |problem, open| problem.with("contact", json!(open.contact.0.to_string()))))
        }
        (Outcome::Refused(Refusal::NotOpen), true) => Err(conversations::unknown_contact()),
        (Outcome::Refused(Refusal::Unfit), true) => {
            Err(Problem::of("not-waiting", "the contact is not in a queue; nothing was changed"))
        }
        (Outcome::Refused(Refusal::Rule(reason)), _) if reason == ReasonName::of("blocked") => {
            Err(Problem::of("refused-by-rule", "this customer is blocked; unblock them in the customer directory"))
        }
        (Outcome::Refused(Refusal::Rule(_)), true) => {
            Err(Problem::of("refused-by-rule", "the new queue is closed or full; nothing was changed"))
        }
        (Outcome::Refused(Refusal::Limit(LimitKind::Pending)), true) => Err(Problem::of(
            "limit-reached",
            "scheduled, pending and snoozed contacts have filled half of the tenant's limit of conversations",
        )),
        (other, _) => Err(Problem::of_outcome(other).unwrap_or_else(|| Problem::internal("unexpected outcome"))),
    }
}
