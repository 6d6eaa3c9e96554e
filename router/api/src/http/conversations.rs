//! Conversations and contacts over HTTP, for platforms that bring their own front end: begun, written into, listed, read.
//!
//! Acts are the same inputs that every channel sends; nothing here is a second path for a contact. A conversation's id is derived
//! from the account and the platform's own id of the customer, an act's event id from its Idempotency-Key, so that a
//! repetition is one act on any node and after any restart. An answer is read back from the transcript, which is as durable
//! as the act: the repetition gets the same one. Lists are read in many short questions (`Tenant::browse`). It refuses to
//! know queues' rules and who serves whom.

use super::Api;
use super::assignments::Assignment;
use super::checks;
use super::conditions::Etag;
use super::idempotency::{Answer, Key};
use super::json::Fields;
use super::names::{Names, Warning};
use super::paging::{CURSOR, invalid_cursor};
use super::request::{Asked, Ready, Sent};
use super::summaries::{self, Preview};
use super::tasks::{self, Shown};
use super::{customers, references};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use std::collections::{BTreeMap, HashMap};
use tidegate_core::tenant::ContactStatus;
use tidegate_core::{ContactView, ConversationView, OwnerRole, Tenant};
use tidegate_http::Problem;
use tidegate_model::ids::{ContactId, ConversationId, SeatId, TenantId};
use tidegate_model::input::InboundAct;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::name::QueueName;
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress as _, TranscriptItem};
use tidegate_model::survey::{Question, Word};
use tidegate_model::time::Millis;
use tidegate_node::node::TaskData;
use utoipa::ToSchema;

/// Largest body of an act, in bytes: a text of the largest size, every byte of it escaped.
pub const ACT_BYTES_MAX: usize = 32 * 1024;
/// Longest id of a platform's customer, in bytes.
pub const CUSTOMER_BYTES_MAX: usize = 128;
/// Longest time until a callback, in milliseconds: some 24 days.
pub(super) const CALL_BACK_MAX_MS: i64 = 1 << 31;
/// Rows of one page.
pub(super) const PAGE_MAX: u64 = 1_000;
/// Places of the machine's table that one question looks at.
const PLACES: u32 = 4_096;
/// Questions for one page: a page may be short, and its `next_cursor` goes on.
const QUESTIONS: u32 = 256;

/// State of an open contact.
#[derive(Serialize, ToSchema, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub(super) enum ContactState {
    /// With a bot.
    Bot,
    /// Waiting in a queue.
    Waiting,
    /// Offered to an agent.
    Offered,
    /// Being served by an agent, or kept by one while it is pending or snoozed.
    InService,
    /// Routing failed; the contact needs manual handling.
    Manual,
    /// Waiting for a callback.
    Callback,
    /// The provider accepts no more replies until the customer writes again.
    Unanswerable,
    /// Its start time has not come.
    Scheduled,
}

/// An open contact. Times are log time in milliseconds since the Unix epoch.
#[derive(Serialize, ToSchema)]
pub(super) struct Contact {
    /// Decimal string.
    contact: String,
    /// 32 hexadecimal digits.
    conversation: String,
    account: u32,
    state: ContactState,
    /// Its status, assignee and direction, and whether an answer is owed.
    #[serde(skip_serializing_if = "Option::is_none")]
    assignment: Option<Assignment>,
    /// The queue's name; null with a bot.
    queue: Option<String>,
    /// The priority class; null with a bot.
    class: Option<String>,
    /// Level by skill that the contact requires in addition to its queue's. Absent if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    skills: BTreeMap<String, u8>,
    /// Current relaxation step, from 0.
    step: u8,
    /// The step's name.
    step_name: Option<String>,
    /// Whether the contact has waited longer than its queue's `overdue_after`.
    overdue: bool,
    began_at_ms: u64,
    /// When the customer began to wait; null with a bot, and before a start time.
    waiting_since_ms: Option<u64>,
    /// When its current wait began: a transfer begins a new one. Present only while it waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    queued_at_ms: Option<u64>,
    /// When it enters its queue. Present only while it is `scheduled`.
    #[serde(skip_serializing_if = "Option::is_none")]
    starts_at_ms: Option<u64>,
    /// When its own timeout ends it, unless an agent accepts it first.
    #[serde(skip_serializing_if = "Option::is_none")]
    times_out_at_ms: Option<u64>,
    offered_at_ms: Option<u64>,
    assigned_at_ms: Option<u64>,
    /// The seat that has the offer or the contact, as a decimal string.
    seat: Option<String>,
    /// The offer id, which is also the claim id, as a decimal string.
    offer: Option<String>,
    /// Offers made so far.
    offers: u16,
    /// The customer when known: 16 hexadecimal digits.
    customer: Option<String>,
    /// Whether it has `customer_name` and `preview`, as far as they are known. See `summaries_since`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    summarised: bool,
    /// The customer's name, or else their address or number.
    #[serde(skip_serializing_if = "Option::is_none")]
    customer_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    preview: Option<Preview>,
    /// Your own id of the customer, if the contact was started with it and with data. Shown with `attributes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    external_id: Option<String>,
    /// Your own reference for the contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// Your own data. Shown to the contact's agent, and to tokens that may read transcripts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    attributes: Option<serde_json::Map<String, serde_json::Value>>,
    /// Why both are absent: `removed` by erasure or retention, or `unavailable` just now.
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes_missing: Option<&'static str>,
    /// For `If-Match`. It changes with the contact's routing, its data and its transcript.
    etag: String,
}

/// An active conversation.
#[derive(Serialize, ToSchema)]
pub(super) struct Conversation {
    /// 32 hexadecimal digits.
    conversation: String,
    account: u32,
    /// The customer when known: 16 hexadecimal digits, derived from the platform's own id.
    customer: Option<String>,
    /// Newest item of its transcript.
    n: u32,
    last_event_at_ms: u64,
    /// Its open contact, if one is open.
    contact: Option<Contact>,
}

/// A page of conversations.
#[derive(Serialize, ToSchema)]
pub(super) struct ConversationPage {
    tenant: u32,
    conversations: Vec<Conversation>,
    /// Pass as `cursor` to get the next page; null at the end. A short page may still have a next one.
    next_cursor: Option<String>,
}

/// A page of open contacts.
#[derive(Serialize, ToSchema)]
pub(super) struct ContactPage {
    tenant: u32,
    contacts: Vec<Contact>,
    /// Pass as `cursor` to get the next page; null at the end. A short page may still have a next one.
    next_cursor: Option<String>,
}

/// The conversation in which a contact was started.
#[derive(Serialize, ToSchema)]
pub(super) struct Begun {
    /// 32 hexadecimal digits.
    pub conversation: String,
    /// The contact id, as a decimal string.
    pub contact: Option<String>,
    /// Number of the newest transcript item at that time.
    pub n: u32,
    /// Likely mistakes in the request, such as a skill that the policy does not declare. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// An accepted command.
#[derive(Serialize, ToSchema)]
pub(super) struct Taken {
    /// 32 hexadecimal digits.
    conversation: String,
    /// Number of the transcript item that it created, or of the newest item.
    n: u32,
    /// Likely mistakes in the request, such as a skill that the policy does not declare. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<Warning>,
}

pub(super) fn id_text(id: ConversationId) -> String {
    format!("{:032x}", id.0)
}

/// New data is a transcript item, so the item number stands for the attributes, which the caller may not be allowed to read.
pub(super) fn etag(view: &ConversationView, contact: &ContactView, names: &Names) -> Etag {
    Etag::of(&(contact.contact.0, contact.queue.0, contact.class.0, names.skills(view.conversation), view.n))
}

/// Only a task whose start time has not come is among the waiting without having asked for an agent.
fn is_scheduled(contact: &ContactView) -> bool {
    contact.role == OwnerRole::Waiting && contact.requested_at.is_none()
}

fn contact_row(
    view: &ConversationView,
    contact: &ContactView,
    names: &Names,
    data: Shown,
    status: Option<&ContactStatus>,
) -> Contact {
    let (reference, attributes, attributes_missing) = data;
    Contact {
        summarised: false,
        customer_name: None,
        preview: None,
        external_id: None,
        reference,
        attributes,
        attributes_missing,
        assignment: status.map(Assignment::from),
        starts_at_ms: status.filter(|_| is_scheduled(contact)).and_then(ContactStatus::until).map(|at| at.0),
        times_out_at_ms: status.and_then(ContactStatus::times_out_at).map(|at| at.0),
        etag: etag(view, contact, names).text(),
        customer: customer_text(view),
        contact: contact.contact.0.to_string(),
        conversation: id_text(view.conversation),
        account: view.account.0,
        state: match contact.role {
            _ if is_scheduled(contact) => ContactState::Scheduled,
            OwnerRole::Bot => ContactState::Bot,
            OwnerRole::Waiting => ContactState::Waiting,
            OwnerRole::Offered => ContactState::Offered,
            OwnerRole::InService => ContactState::InService,
            OwnerRole::Manual => ContactState::Manual,
            OwnerRole::Callback => ContactState::Callback,
            OwnerRole::Unanswerable => ContactState::Unanswerable,
        },
        queue: names.text(contact.queue.0),
        class: names.text(contact.class.0),
        skills: names.skills(view.conversation),
        step: contact.step,
        step_name: names.step(contact.queue, contact.step).map(str::to_owned),
        overdue: contact.overdue,
        began_at_ms: contact.began_at.0,
        waiting_since_ms: contact.requested_at.map(|at| at.0),
        queued_at_ms: None,
        offered_at_ms: contact.offered_at.map(|at| at.0),
        assigned_at_ms: contact.assigned_at.map(|at| at.0),
        seat: (!contact.seat.is_none()).then(|| contact.seat.0.to_string()),
        offer: (!contact.offer.is_none()).then(|| contact.offer.0.to_string()),
        offers: contact.offers,
    }
}

fn customer_text(view: &ConversationView) -> Option<String> {
    (!view.customer.is_none()).then(|| format!("{:016x}", view.customer.0))
}

/// The rows of these conversations; with `reference`, only of those whose contact has it.
async fn rows(
    asked: &Asked,
    tenant: TenantId,
    views: Vec<ConversationView>,
    reference: Option<&str>,
) -> Result<Vec<Conversation>, Problem> {
    let (api, with_attributes, mut kept) = (&asked.api, asked.api.shows_attributes(&asked.headers), Vec::new());
    for view in views {
        let (data, own_id) = match view.contact {
            Some(open) => api.node(tenant).task_with_own_id(tenant, (view.conversation, open.contact), reference).await,
            None => (TaskData::None, None),
        };
        match data {
            TaskData::Unavailable if reference.is_some() => return Err(tasks::busy()),
            TaskData::None | TaskData::Removed if reference.is_some() => {}
            data => kept.push((view, tasks::shown(data, with_attributes), own_id.filter(|_| with_attributes))),
        }
    }
    if kept.is_empty() {
        return Ok(Vec::new());
    }
    let ids: Vec<_> = kept.iter().map(|(view, ..)| view.conversation).collect();
    let names = Names::read_with_skills(api, tenant, ids.clone()).await?;
    let statuses = api.node(tenant).query(tenant, move |machine| {
        let known = ids.into_iter().filter_map(|id| machine.contact_status(id));
        known.map(|status| (status.contact(), status)).collect::<HashMap<_, _>>()
    });
    let statuses = statuses.await.map_err(|error| Problem::of_port(&error))?;
    let row = |(view, data, external_id): (ConversationView, Shown, Option<String>)| Conversation {
        conversation: id_text(view.conversation),
        account: view.account.0,
        customer: customer_text(&view),
        n: view.n,
        last_event_at_ms: view.last_event_at.0,
        contact: view.contact.as_ref().map(|contact| Contact {
            external_id,
            // Queue positions follow the tenant's state, and may not know a new contact yet.
            queued_at_ms: api
                .node(tenant)
                .live()
                .entered_at(tenant, view.conversation)
                .or(contact.requested_at.filter(|_| matches!(contact.role, OwnerRole::Waiting | OwnerRole::Offered)))
                .map(|at| at.0),
            ..contact_row(&view, contact, &names, data, statuses.get(&contact.contact))
        }),
    };
    Ok(kept.into_iter().map(row).collect())
}

/// Which conversations a list shows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Filter {
    All,
    Open,
    Idle,
    Scheduled,
    Role(OwnerRole),
}

/// Words of the parameter `state` of contacts.
pub(super) const OPEN_STATES: [&str; 9] =
    ["open", "bot", "waiting", "offered", "in_service", "manual", "callback", "unanswerable", "scheduled"];
/// Words of the parameter `state` of conversations.
pub(super) const STATES: [&str; 10] =
    ["open", "idle", "bot", "waiting", "offered", "in_service", "manual", "callback", "unanswerable", "scheduled"];

/// Words of the parameter `status`.
pub(super) const STATUSES: [&str; 7] = ["automated", "waiting", "reserved", "active", "pending", "snoozed", "scheduled"];

fn has_status(machine: &Tenant, view: &ConversationView, status: Option<&str>) -> bool {
    status.is_none_or(|status| machine.contact_status(view.conversation).is_some_and(|of| of.state().slug() == status))
}

impl Filter {
    fn read(word: Option<&str>, default: Self, only_open: bool) -> Result<Self, Problem> {
        Ok(match word {
            None => default,
            Some("open") => Self::Open,
            Some("idle") if !only_open => Self::Idle,
            Some("scheduled") => Self::Scheduled,
            Some("bot") => Self::Role(OwnerRole::Bot),
            Some("waiting") => Self::Role(OwnerRole::Waiting),
            Some("offered") => Self::Role(OwnerRole::Offered),
            Some("in_service") => Self::Role(OwnerRole::InService),
            Some("manual") => Self::Role(OwnerRole::Manual),
            Some("callback") => Self::Role(OwnerRole::Callback),
            Some("unanswerable") => Self::Role(OwnerRole::Unanswerable),
            Some(_) => return Err(Problem::parameter("state", format!("expected one of {}", STATES.join(", ")))),
        })
    }

    fn lets(self, view: &ConversationView) -> bool {
        match (self, &view.contact) {
            (Self::All, _) | (Self::Open, Some(_)) | (Self::Idle, None) => true,
            (Self::Role(role), Some(contact)) => contact.role == role && !is_scheduled(contact),
            (Self::Scheduled, Some(contact)) => is_scheduled(contact),
            _ => false,
        }
    }
}

/// Shows every resident conversation, in short questions.
pub(super) async fn each(api: &Api, tenant: TenantId, mut f: impl FnMut(&ConversationView)) -> Result<(), Problem> {
    let mut from = Some(0);
    while let Some(at) = from {
        let (views, next) = page(api, tenant, at, usize::MAX, None, |_| true).await?;
        views.iter().for_each(&mut f);
        from = next;
    }
    Ok(())
}

/// One question: what fits the filter among the next places.
async fn page(
    api: &Api,
    tenant: TenantId,
    from: u32,
    max: usize,
    status: Option<&'static str>,
    wanted: impl Fn(&ConversationView) -> bool + Send + 'static,
) -> Result<(Vec<ConversationView>, Option<u32>), Problem> {
    let question = api.node(tenant).query(tenant, move |machine| {
        let mut views = Vec::new();
        let next = machine.browse(from, PLACES, |view| {
            if wanted(&view) && has_status(machine, &view, status) {
                views.push(view);
            }
            views.len() < max
        });
        (views, next)
    });
    question.await.map_err(|error| Problem::of_port(&error))
}

async fn listed(
    asked: &Asked,
    tenant: &str,
    default: Filter,
    only_open: bool,
) -> Result<(TenantId, Vec<Conversation>, Option<String>), Problem> {
    let known =
        ["state", "status", "queue", "agent", "customer", customers::FORM, "reference", "cursor", "limit", summaries::SINCE];
    let (tenant, query) = asked.read_at(tenant, &known)?;
    let (api, mut summarised) = (&asked.api, Vec::new());
    let changed_since = summaries::since(&query)?.filter(|_| api.shows_attributes(&asked.headers));
    let filter = Filter::read(query.value("state"), default, only_open)?;
    let status = query.choice("status", &STATUSES.map(|status| (status, status)))?;
    let max = query.integer("limit", 1..=PAGE_MAX, 100)? as usize;
    let mut from = match query.value(CURSOR) {
        None => 0,
        Some(text) => {
            let digits =
                text.strip_prefix('c').filter(|d| (1..=8).contains(&d.len()) && !d.bytes().any(|b| b.is_ascii_uppercase()));
            let place = digits.filter(|d| !d.starts_with('+')).and_then(|digits| u32::from_str_radix(digits, 16).ok());
            place.ok_or_else(|| invalid_cursor(CURSOR))?
        }
    };
    let (queue, reference) = (query.text("queue")?.as_deref().map(QueueName::of), query.text("reference")?);
    let customer = customers::in_query(tenant, &query)?;
    let is_of_customer = customer.is_some();
    let engaged = match query.value("agent") {
        Some(agent) => Some(contacts_of(api, tenant, SeatId(checks::id("agent", agent)?)).await?),
        None => None,
    };
    let wanted = move |view: &ConversationView| {
        filter.lets(view)
            && queue.is_none_or(|queue| view.contact.is_some_and(|open| open.queue == queue))
            && customer.as_ref().is_none_or(|readings| readings.contains(&view.customer))
            && engaged.as_ref().is_none_or(|engaged| view.contact.is_some_and(|open| engaged.contains(&open.contact)))
    };
    let candidates = match &reference {
        Some(reference) => {
            let mut found = references::candidates(api, tenant, reference).await?;
            let question = api.node(tenant).query(tenant, move |machine| {
                found.retain(|(_, view)| has_status(machine, view, status));
                found
            });
            Some(question.await.map_err(|error| Problem::of_port(&error))?)
        }
        None => None,
    };
    let (mut found, mut next, mut customers) = (Vec::new(), None, Vec::new());
    for _ in 0..QUESTIONS {
        let room = max - found.len();
        let views;
        (views, next) = match &candidates {
            Some(candidates) => {
                let mut rest = candidates.iter().filter(|(place, view)| *place >= from && wanted(view));
                (rest.by_ref().take(room).map(|(_, view)| *view).collect(), rest.next().map(|(place, _)| *place))
            }
            None => page(api, tenant, from, room, status, wanted.clone()).await?,
        };
        customers.extend(views.iter().map(|view| view.customer).filter(|_| is_of_customer));
        let is_changed =
            |view: &&ConversationView| view.contact.is_some() && changed_since.is_some_and(|at| view.last_event_at >= at);
        summarised.extend(views.iter().filter(is_changed).map(|view| view.conversation));
        found.extend(rows(asked, tenant, views, reference.as_deref()).await?);
        match next {
            Some(at) if found.len() < max => from = at,
            _ => break,
        }
    }
    customers::only(customers)?;
    let read = summaries::read(api, tenant, summarised).await;
    let mut read: HashMap<_, _> = read.into_iter().map(|(id, summary)| (id_text(id), summary)).collect();
    for contact in found.iter_mut().filter_map(|row| row.contact.as_mut()) {
        if let Some(summary) = read.remove(&contact.conversation) {
            (contact.summarised, contact.customer_name, contact.preview) = (true, summary.customer_name, summary.preview);
        }
    }
    Ok((tenant, found, next.map(|at| format!("c{at:x}"))))
}

/// The contacts that an agent is offered, takes part in or keeps.
async fn contacts_of(api: &Api, tenant: TenantId, agent: SeatId) -> Result<Vec<ContactId>, Problem> {
    let seat =
        api.node(tenant).query(tenant, move |machine| Some((machine.seat_snapshot(agent)?, machine.assigned_to(agent)))).await;
    let Some((seat, kept)) = seat.map_err(|error| Problem::of_port(&error))? else { return Ok(Vec::new()) };
    let claims = seat.claims.iter().filter(|claim| claim.wrap_up_until.is_none()).map(|claim| claim.contact);
    Ok(seat.offers.iter().map(|offer| offer.contact).chain(claims).chain(kept.iter().map(|status| status.contact())).collect())
}

/// GET conversations.
pub(super) async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<ConversationPage>, Problem> {
    let (tenant, conversations, next_cursor) = listed(&asked, &tenant, Filter::All, false).await?;
    Ok(Json(ConversationPage { tenant: tenant.0, conversations, next_cursor }))
}

/// GET the open contacts.
pub(super) async fn contacts(Path(tenant): Path<String>, asked: Asked) -> Result<Json<ContactPage>, Problem> {
    let (tenant, rows, next_cursor) = listed(&asked, &tenant, Filter::Open, true).await?;
    Ok(Json(ContactPage { tenant: tenant.0, contacts: rows.into_iter().filter_map(|row| row.contact).collect(), next_cursor }))
}

/// The conversation of an open contact. O(1).
pub(super) async fn find_contact(api: &Api, tenant: TenantId, id: ContactId) -> Result<Option<ConversationView>, Problem> {
    let found = api.node(tenant).query(tenant, move |machine| Some(machine.find_contact(id)?.1));
    found.await.map_err(|error| Problem::of_port(&error))
}

pub(super) fn unknown_contact() -> Problem {
    Problem::not_found("unknown-contact", "no open contact has this id: it has ended or never existed")
}

/// GET one open contact.
pub(super) async fn contact(Path((tenant, contact)): Path<(String, String)>, asked: Asked) -> Result<impl IntoResponse, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let found = find_contact(&asked.api, tenant, ContactId(checks::id("contact", &contact)?)).await?;
    let row = rows(&asked, tenant, found.into_iter().collect(), None).await?.pop();
    row.and_then(|row| row.contact).map(|row| ([("etag", row.etag.clone())], Json(row))).ok_or_else(unknown_contact)
}

/// GET one conversation.
pub(super) async fn one(Path((tenant, conversation)): Path<(String, String)>, asked: Asked) -> Result<Json<Conversation>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let view = resident(&asked.api, tenant, checks::conversation(&conversation)?).await?;
    rows(&asked, tenant, vec![view], None).await?.pop().map(Json).ok_or_else(Problem::unknown_conversation)
}

async fn resident(api: &Api, tenant: TenantId, id: ConversationId) -> Result<ConversationView, Problem> {
    let view = api.node(tenant).query(tenant, move |machine| machine.conversation(id)).await;
    view.map_err(|error| Problem::of_port(&error))?.ok_or_else(|| {
        let detail = "the conversation is not active: it never began here, or was closed after inactivity; start it again with POST \
             conversations and the same account and customer, or create another task with POST contacts. Its transcript is still \
             available under messages";
        Problem::not_found("unknown-conversation", detail)
    })
}

/// A customer's act, owned.
enum Act {
    RequestAgent(tasks::Request),
    Message { text: String },
    Plain(InboundAct<'static>),
}

/// POST conversations: begins a contact.
pub(super) async fn begin(Path(tenant): Path<String>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, key, ready) = sent.keyed_at(&tenant, "conversations", ACT_BYTES_MAX).await?;
    ready.once_by(key, tasks::start(&ready, tenant, key, false)).await
}

/// The caller's trace, kept before the event goes its way: the contact that it may begin links to it.
pub(super) fn link(ready: &Ready, tenant: TenantId, key: Key) {
    if let Some(traces) = ready.api.node(tenant).traces()
        && let Some(header) = ready.headers.get("traceparent").and_then(|value| value.to_str().ok())
    {
        traces.link(tenant, key.event(), header);
    }
}

/// The contact whose beginning gave item `n`: from the transcript, so that a repetition hears the same.
pub(super) async fn begun(api: &Api, tenant: TenantId, conversation: ConversationId, n: u32) -> Result<Option<ContactId>, Problem> {
    // Its data, its queue and a peak plan's offer may follow the beginning.
    let node = api.node(tenant);
    let read = || node.transcript(tenant, conversation, n.saturating_sub(4), 4);
    let mut items = read().await;
    // A node that is behind its leader passes the outcome on before it has the items.
    if !items.as_ref().is_ok_and(|items| items.last().is_some_and(|last| last.n >= n)) {
        node.catch_up(tenant).await.map_err(|error| Problem::of_port(&error))?;
        items = read().await;
    }
    let items = items.map_err(|error| Problem::of_port(&error))?;
    let contact = |item: &TranscriptItem| match item.item {
        Item::Began { contact } if item.n <= n => Some(contact),
        _ => None,
    };
    Ok(items.iter().rev().find_map(contact))
}

/// One act in a conversation that is there.
async fn act(
    (tenant, conversation): (String, String),
    name: &str,
    sent: Sent,
    read: impl FnOnce(&Fields) -> Result<Act, Problem>,
) -> Result<Response, Problem> {
    let id = checks::conversation(&conversation);
    // One spelling of the path, however many zeros stand before the id.
    let path = format!("conversations/{:x}/{name}", id.as_ref().map_or(0, |id| id.0));
    let (tenant, key, ready) = sent.keyed_at(&tenant, &path, ACT_BYTES_MAX).await?;
    let (id, api) = (id?, &ready.api);
    link(&ready, tenant, key);
    let act = async {
        let fields = Fields::read(&ready.body)?;
        let act = read(&fields)?;
        fields.end()?;
        let view = resident(api, tenant, id).await?;
        let (act, warnings) = match act {
            Act::RequestAgent(request) => {
                let data = match view.contact {
                    Some(open) => api.node(tenant).task_data(tenant, id, open.contact, None).await,
                    None => TaskData::None,
                };
                let (request, warnings) = request.resolve(api, tenant, &data).await?;
                (InboundAct::RequestAgent { request }, warnings)
            }
            Act::Message { ref text } => (InboundAct::Message { body: text.as_bytes() }, Vec::new()),
            Act::Plain(act) => (act, Vec::new()),
        };
        let n = tasks::submit(api, tenant, key, (view.account, id, view.customer), act).await?;
        Ok(Answer::of(StatusCode::OK, &Taken { conversation: id_text(id), n, warnings }))
    };
    ready.once_by(key, act).await
}

/// POST a message of the customer.
pub(super) async fn message(Path(path): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    act(path, "messages", sent, |fields| Ok(Act::Message { text: fields.prose("text", 1..=BODY_BYTES_MAX)? })).await
}

/// POST the customer's wish for an agent.
pub(super) async fn request_agent(Path(path): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    act(path, "request-agent", sent, |fields| tasks::Request::read(fields).map(Act::RequestAgent)).await
}

/// POST that the customer leaves.
pub(super) async fn leave(Path(path): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    act(path, "leave", sent, |_| Ok(Act::Plain(InboundAct::Leave))).await
}

/// POST that the customer wants to be called back.
pub(super) async fn call_back(Path(path): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let after = |fields: &Fields| fields.integer("after_ms", 0..=CALL_BACK_MAX_MS, Some(0));
    act(path, "call-back", sent, |fields| Ok(Act::Plain(InboundAct::CallBack { after: Millis(after(fields)?.unsigned_abs()) })))
        .await
}

/// POST a customer's answer to a question about an ended contact.
pub(super) async fn answer(Path(path): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    act(path, "answer", sent, |fields| {
        let contact = ContactId(fields.id("contact")?);
        let question = fields.word("question", &Question::ALL.map(|question| (question.slug(), question)), None)?;
        let (least, greatest) = question.range();
        let value = fields.integer("value", i64::from(least)..=i64::from(greatest), None)?;
        let word = u8::try_from(value).ok().and_then(|value| Word::new(question, value));
        let word = word.ok_or_else(|| Problem::field("value", "unexpected reply to an internal query"))?;
        Ok(Act::Plain(InboundAct::Answer { contact, word }))
    })
    .await
}

/// What waits in each queue: the earliest beginning of a wait.
pub(super) async fn oldest(api: &Api, tenant: TenantId) -> Result<HashMap<QueueName, u64>, Problem> {
    let mut oldest = HashMap::new();
    each(api, tenant, |view| {
        let waits = |contact: &&ContactView| {
            matches!(contact.role, OwnerRole::Waiting | OwnerRole::Offered | OwnerRole::Callback | OwnerRole::Unanswerable)
        };
        if let Some(contact) = view.contact.as_ref().filter(waits)
            && let Some(since) = contact.requested_at
        {
            let row = oldest.entry(contact.queue).or_insert(since.0);
            *row = (*row).min(since.0);
        }
    })
    .await?;
    Ok(oldest)
}
