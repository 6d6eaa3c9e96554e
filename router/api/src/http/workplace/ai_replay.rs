//! The route that replays past messages on an AI agent's saved and unsaved settings. The server compares the answers.
//!
//! A replay lives only as long as its response. Nothing is stored, so any node can serve it and no result outlives an erasure.

use super::resources::{self, BODY_BYTES_MAX, Draft};
use crate::http::held_grant::HeldGrant;
use crate::http::op::{Declare, Op, post};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, shape};
use axum::body::Body;
use axum::extract::Path;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tidegate_history::{Found, Search};
use tidegate_http::Problem;
use tidegate_model::{Millis, TenantId};
use tidegate_store::auth::Permission;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use utoipa::ToSchema;
use utoipa::openapi::{Ref, RefOr};

const MESSAGES: u64 = 200;
const MESSAGES_MAX: u64 = 2_000;
/// Replays on one node. A tenant has one of them at most.
const RUNS_MAX: usize = 8;
/// Lets a replay that was just cancelled end.
const TURN_WITHIN: Duration = Duration::from_secs(2);
const HEARTBEAT: Duration = Duration::from_secs(1);

/// What a set-up does with a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplayOutcome {
    /// The customer gets an answer.
    Answer,
    /// A person gets the answer as a draft.
    Draft,
    /// The matching entry is reserved for people.
    Person,
    /// The customer chooses among entries.
    Choices,
    /// A fixed rule applies before any look-up, such as a request for a person.
    Rule,
    /// There is no answer.
    #[default]
    Nothing,
    /// A request to a model failed.
    Failed,
}

/// One set-up's answer to a message.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct ReplayAnswer {
    /// What happens.
    pub outcome: ReplayOutcome,
    /// The answer.
    pub text: Option<String>,
    /// The entry's id, or the document's name.
    pub source: Option<String>,
    /// The entry's intent.
    pub intent: Option<String>,
    /// Whether a language model wrote it.
    pub by_model: bool,
    /// The tool that it would start.
    pub tool: Option<String>,
    /// The form that it would start.
    pub form: Option<String>,
    /// The questions to choose from.
    pub choices: Vec<String>,
    /// Why it failed.
    pub error: Option<String>,
    /// What the language model counted.
    pub tokens: u32,
}

/// How two answers differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplayChange {
    /// Only the changed set-up answers the customer.
    Gained,
    /// Only the present one does.
    Lost,
    /// The text, the action or who handles it differs.
    Changed,
    /// A model wrote both from the same source, in other words.
    Reworded,
    /// Neither has an answer, and they offer other choices.
    Choices,
    /// A request failed on either side.
    Failed,
    /// They are alike.
    Same,
}

/// A message with both answers.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ReplayRow {
    /// The customer's own words.
    pub question: String,
    /// How the answers differ.
    pub change: ReplayChange,
    /// With the present set-up.
    pub before: ReplayAnswer,
    /// With the changed one.
    pub after: ReplayAnswer,
}

/// Messages by their change, and the tokens spent.
#[derive(Clone, Copy, Debug, Default, Serialize, ToSchema)]
pub struct ReplayTotals {
    /// All that were compared.
    pub messages: usize,
    /// Answered only after the change.
    pub gained: usize,
    /// Answered only before it.
    pub lost: usize,
    /// Handled differently.
    pub changed: usize,
    /// Put in other words by a model.
    pub reworded: usize,
    /// Unanswered, with other choices.
    pub choices: usize,
    /// With a failed request.
    pub failed: usize,
    /// Handled alike.
    pub same: usize,
    /// Of the present language model.
    pub tokens_before: u64,
    /// Of the changed one.
    pub tokens_after: u64,
}

/// An event of a replay.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct ReplayProgress {
    /// The messages that were found to compare.
    pub planned: usize,
    /// So far.
    pub totals: ReplayTotals,
    /// The latest message, unless its answers are the same.
    pub row: Option<ReplayRow>,
    /// The contact of `row`, as a decimal string.
    pub contact: Option<String>,
    /// Whether this is the last event.
    pub ended: bool,
    /// Why it ended early.
    pub error: Option<String>,
}

/// An admitted replay. Its tenant can start another once it is dropped.
pub struct ReplayJob {
    /// How many of the newest messages to compare.
    pub messages: usize,
    /// Whether the caller agreed that messages go to models.
    pub may_send: bool,
    /// Closed when the caller leaves or loses access.
    pub events: mpsc::Sender<ReplayProgress>,
    api: Api,
    tenant: TenantId,
    runtime: Handle,
    _turns: [OwnedSemaphorePermit; 2],
}

/// Limits the replays of a node.
pub(in crate::http) struct Turns {
    tenants: Mutex<BTreeMap<TenantId, Arc<Semaphore>>>,
    node: Arc<Semaphore>,
}

impl Turns {
    fn new(api: &Api) -> Self {
        let node = Arc::new(Semaphore::new(RUNS_MAX));
        let free = Arc::clone(&node);
        let running = move || (RUNS_MAX - free.available_permits()) as u64;
        api.cells().first().gauges().export("tidegate_ai_replays", "Replays of past messages under way", running);
        Self { tenants: Mutex::default(), node }
    }

    fn of(&self, tenant: TenantId) -> Arc<Semaphore> {
        let mut tenants = self.tenants.lock();
        tenants.retain(|_, turn| Arc::strong_count(turn) > 1);
        Arc::clone(tenants.entry(tenant).or_insert_with(|| Arc::new(Semaphore::new(1))))
    }
}

impl ReplayJob {
    /// The newest `max` of these contacts with their transcripts, and the id below which more may follow.
    pub async fn contacts(&self, ids: Option<Range<u64>>, max: usize) -> Result<(Vec<Found>, Option<u64>), String> {
        let (api, tenant, mut wanted) = (self.api.clone(), self.tenant, Search::default());
        (wanted.ids, wanted.max, wanted.with_items) = (ids, max, true);
        // On the node's runtime, so that no thread of low priority holds the database.
        let read =
            self.runtime.spawn(async move { api.read_history(tenant, move |history| history.search(tenant, &wanted)).await.ok() });
        let (found, next) = read.await.ok().flatten().ok_or("the history cannot be read; see the node's log")?;
        Ok((found, next.map(|next| next.0)))
    }
}

pub(super) fn operation() -> Op {
    let fields = [
        ("draft", true, resources::draft_schema()),
        ("messages", false, shape::integer(1, MESSAGES_MAX)),
        ("send_to_models", false, shape::switch()),
    ];
    let mut schemas = Vec::new();
    ReplayProgress::schemas(&mut schemas);
    schemas.push(("ReplayProgress".to_owned(), <ReplayProgress as utoipa::PartialSchema>::schema()));
    let op = post("/v1/tenants/{tenant}/resources/ai/{name}/replay", replay)
        .audited("history.replay")
        .named("resources", "replayAiAgent", "Compare an AI agent's saved and unsaved settings on past messages")
        .says(
            "`draft` is the body of a PUT, and is not saved. The newest `messages` are compared, 200 by default. If either side has a \
             language or embedding model, `send_to_models` must be true. It also needs the permission to read transcripts. Close \
             the connection to cancel.",
        )
        .needs(Permission::WriteAccounts)
        .reads("ReplayRequest", shape::object(&fields))
        .answer(
            200,
            "The `data` of each event. A stream without an event that has `ended` was cut off.",
            Some(("text/event-stream", RefOr::Ref(Ref::from_schema_name("ReplayProgress")))),
        )
        .problems(&["invalid-resource", "no-policy", "contradictory", "history-unavailable", "busy"]);
    schemas.into_iter().fold(op, |op, (name, schema)| op.shape(&name, schema))
}

fn read_request(body: &[u8]) -> Result<(Draft, usize, bool), Problem> {
    let (mut draft, mut messages, mut may_send) = (None, MESSAGES, false);
    for (field, value) in resources::read_object(body)? {
        match (field.as_str(), value) {
            ("draft", Value::Object(fields)) => draft = Some(resources::draft_of(fields)?),
            ("draft", _) => {}
            ("messages", value) => {
                let count = value.as_u64().filter(|count| (1..=MESSAGES_MAX).contains(count));
                messages = count.ok_or_else(|| Problem::field("/messages", format!("expected 1 to {MESSAGES_MAX}")))?;
            }
            ("send_to_models", value) => {
                may_send = value.as_bool().ok_or_else(|| Problem::field("/send_to_models", "expected true or false"))?
            }
            _ => return Err(Problem::unknown_field(format!("/{field}"), "expected `draft`, `messages` or `send_to_models`")),
        }
    }
    Ok((draft.ok_or_else(|| Problem::field("/draft", "expected an object"))?, messages as usize, may_send))
}

async fn take_turns(api: &Api, tenant: TenantId) -> Result<[OwnedSemaphorePermit; 2], Problem> {
    let (turns, again) = (api.inner.ai_replays.get_or_init(|| Turns::new(api)), Millis(5_000));
    let own = timeout(TURN_WITHIN, turns.of(tenant).acquire_owned()).await.ok().and_then(Result::ok);
    let own = own.ok_or_else(|| Problem::of("rate-limited", "another replay of this tenant is under way").after(again))?;
    let shared = Arc::clone(&turns.node).try_acquire_owned();
    Ok([own, shared.map_err(|_| Problem::of("busy", format!("{RUNS_MAX} replays are under way on this node")).after(again))?])
}

async fn replay(Path((tenant, name)): Path<(String, String)>, asked: Asked, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (api, grant) = (&ready.api, HeldGrant::of(asked)?.at(tenant));
    api.grant(&ready.headers, Permission::ReadTranscripts)?;
    let target = resources::target(&ready.grant, tenant, "ai".to_owned(), name)?;
    let ((draft, messages, may_send), service) = (read_request(&ready.body)?, api.resources()?);
    let turns = take_turns(api, tenant).await?;
    let (events, progress) = api.cells().first().gauges().channel::<ReplayProgress>("ai_replay_events", 1);
    api.read_history(tenant, |history| Ok(history.catch_up())).await?;
    let job = ReplayJob { messages, may_send, events, api: api.clone(), tenant, runtime: Handle::current(), _turns: turns };
    service.replay(&target, draft, job).await?;
    let body = futures_util::stream::unfold((progress, grant), |(mut progress, mut grant)| async move {
        let frame = match timeout(HEARTBEAT, progress.recv()).await {
            Ok(None) => return None,
            Ok(Some(event)) => format!("data: {}\n\n", json!(event)),
            Err(_) => ":\n\n".to_owned(),
        };
        grant.check().ok()?;
        Some((Ok::<_, Infallible>(frame), (progress, grant)))
    });
    let headers = [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, [("x-accel-buffering", "no")], Body::from_stream(body)).into_response())
}
