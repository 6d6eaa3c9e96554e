//! Queues as JSON. A queue is a `[[queue]]` table of the policy's text, and a write activates the edited text.
//!
//! The policy's parser judges every key, so a new key needs only a line in the schema. An edit replaces only the policy that it was
//! made from; if another one came first, it is made again.

use super::policy_edit::{Change, apply, to_json};
use super::{BODY_BYTES_MAX, port, record_activation};
use crate::http::idempotency::Answer;
use crate::http::json::{Fields, VALUES_MAX};
use crate::http::op::{Declare, Op, delete, get, put};
use crate::http::request::{Asked, Sent, once};
use crate::http::{Api, policy, shape, shown};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::AI_SKILL;
use tidegate_model::port::Ingress;
use tidegate_node::node::{ActivateError, IfActive, PolicyText};
use tidegate_store::auth::Permission;
use tokio::time::{Instant, sleep};
use utoipa::PartialSchema;
use utoipa::openapi::{Ref, RefOr, Schema};

/// How long an edit is repeated while other activations come first, and the pause between two attempts.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(5);

pub(super) fn operations() -> Vec<Op> {
    const PATH: &str = "/v1/tenants/{tenant}/queues/{name}";
    const ETAG: &str = "Identifies this definition of the queue, for `If-Match`.";
    let queue = || Some(("application/json", named("QueueDefinition")));
    let editing = |op: Op| {
        op.needs(Permission::WritePolicy)
            .keyed(false)
            .header("If-Match", shape::pattern("^(\\*|\"[0-9a-f]{64}\")$"), "Change the queue only if it still has this ETag.")
            .problems(&["unknown-policy", "policy-invalid", "policy-changed", "policy-under-way"])
            .problems(&["queue-in-use", "contradictory", "limit-reached"])
    };
    vec![
        get(PATH, read)
            .named("queues", "readQueue", "Get a queue's definition")
            .needs(Permission::ReadPolicy)
            .answer(200, "The keys that the policy sets for it.", queue())
            .with_header("ETag", ETAG)
            .problems(&["unknown-policy", "unknown-queue"]),
        editing(put(PATH, write))
            .audited("queue.write")
            .named("queues", "putQueue", "Create or replace a queue")
            .says(
                "The keys are those of `[[queue]]` in a policy, with durations such as `20s`. A key that is left out gets its \
                 default. Skills in a step's `requires`, and those in `declare_skills`, are added to the policy's skills. Waiting \
                 contacts keep their place.",
            )
            .header("If-None-Match", shape::pattern("^\\*$"), "`*`: only create the queue.")
            .shape("QueuePreference", shape::object(&[("who", true, shape::any_text()), ("weight", true, shape::any_text())]))
            .shape("QueueStep", step_schema())
            .reads("QueueDefinition", queue_schema())
            .answer(200, "The queue is replaced.", queue())
            .with_header("ETag", ETAG)
            .answer(201, "The queue is created.", queue())
            .with_header("ETag", ETAG),
        editing(delete(PATH, remove))
            .audited("queue.remove")
            .named("queues", "removeQueue", "Remove a queue")
            .says("Refused while contacts wait in it, or the rest of the policy refers to it. Its desk settings go with it.")
            .answer(200, "The queue that was removed.", queue())
            .problems(&["unknown-queue"]),
    ]
}

fn named(name: &str) -> RefOr<Schema> {
    Ref::from_schema_name(name).into()
}

fn optional(names: &[&'static str], schema: &RefOr<Schema>) -> Vec<(&'static str, bool, RefOr<Schema>)> {
    names.iter().map(|name| (*name, false, schema.clone())).collect()
}

fn queue_schema() -> RefOr<Schema> {
    let text = shape::any_text();
    let fields = [
        optional(
            &["name", "hours", "overflow", "weight", "promise", "offer_timeout", "wrap_up", "takes", "follow_up_within"],
            &text,
        ),
        optional(
            &["overdue_after", "gives_up_after", "quiet_after", "callback_again_after", "overflow_wait_over", "selection"],
            &text,
        ),
        optional(&["offer_to"], &shape::integer(1, 50)),
        optional(&["closed"], &shape::words(&["refuse", "wait", "overflow"])),
        optional(
            &["length_max", "share", "per_agent_max", "quiet_keeps", "callback_attempts"],
            &shape::integer(0, u32::MAX.into()),
        ),
        optional(&["exclusive"], &shape::switch()),
        optional(&["replaces", "interrupted_by", "declare_skills"], &shape::array(text.clone())),
        optional(&["step"], &shape::array(named("QueueStep"))),
    ];
    shape::extensible(&fields.concat())
}

fn step_schema() -> RefOr<Schema> {
    let fields = [
        vec![("name", true, shape::any_text())],
        optional(&["requires", "relax"], &<std::collections::BTreeMap<String, u8>>::schema()),
        optional(&["who", "lasts", "skip_if", "weight", "lender", "lender_waits_under"], &shape::any_text()),
        optional(&["preferred_score"], &shape::integer(0, 100)),
        optional(&["urgency"], &f64::schema()),
        optional(&["spares"], &shape::integer(0, u16::MAX.into())),
        optional(&["prefers"], &shape::array(named("QueuePreference"))),
    ];
    shape::extensible(&fields.concat())
}

/// The active policy.
struct Active {
    hash: [u8; 32],
    text: Arc<str>,
    document: Value,
}

impl Active {
    async fn read(api: &Api, tenant: TenantId) -> Result<Self, Problem> {
        let missing = || Problem::not_found("unknown-policy", "the tenant has no policy, or its text is lost: PUT a policy");
        let hash = api.node(tenant).policy_hash(tenant).await.map_err(port)?.ok_or_else(missing)?;
        let text = api.node(tenant).policy_text(hash).await.ok_or_else(missing)?;
        Ok(Self { hash, document: to_json(apply(&text, &[])?.as_item()), text })
    }
}

fn elements(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn keys(object: &Value) -> impl Iterator<Item = &String> {
    object.as_object().into_iter().flat_map(Map::keys)
}

/// The element of `parent.queue` with this name, and its index.
fn find<'v>(parent: &'v Value, name: &str) -> Option<(usize, &'v Value)> {
    elements(&parent["queue"]).iter().enumerate().find(|(_, queue)| queue["name"] == name)
}

pub(in crate::http) fn unknown_queue() -> Problem {
    Problem::not_found("unknown-queue", "the active policy has no queue with this name")
}

fn hash_of(queue: &Value) -> [u8; 32] {
    let mut queue = queue.clone();
    queue.sort_all_objects();
    blake3::hash(queue.to_string().as_bytes()).into()
}

fn tagged(status: StatusCode, queue: &Value) -> Answer {
    Answer { status, etag: Some(policy::etag(&hash_of(queue))), body: queue.clone() }
}

async fn read(Path((tenant, name)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let active = Active::read(&asked.api, asked.read_at(&tenant, &[])?.0).await?;
    Ok(shown(tagged(StatusCode::OK, find(&active.document, &name).ok_or_else(unknown_queue)?.1), false))
}

fn child(pointer: &str, key: &str) -> String {
    format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
}

/// TOML has no null.
fn refuse_null(value: &Value, pointer: &str) -> Result<(), Problem> {
    if value.is_null() {
        return Err(Problem::field(pointer.to_owned(), "null is not allowed; leave the key out to get its default"));
    }
    keys(value).try_for_each(|key| refuse_null(&value[key], &child(pointer, key)))?;
    elements(value).iter().enumerate().try_for_each(|(at, element)| refuse_null(element, &format!("{pointer}/{at}")))
}

/// The queue, and the skills to declare for it.
fn read_body(body: &[u8], name: &str) -> Result<(Value, BTreeSet<String>), Problem> {
    if name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
        return Err(Problem::parameter("name", format!("expected 1 to {NAME_BYTES_MAX} bytes without control characters")));
    }
    let declared = Fields::read(body)?.texts("declare_skills", VALUES_MAX, 1..=NAME_BYTES_MAX)?;
    let mut queue: Map<String, Value> = serde_json::from_slice(body).map_err(|error| Problem::malformed(error.to_string()))?;
    queue.remove("declare_skills");
    if queue.insert("name".into(), name.into()).is_some_and(|given| given != name) {
        return Err(Problem::field("/name", "differs from the name in the path; leave it out"));
    }
    let queue = Value::Object(queue);
    refuse_null(&queue, "")?;
    let required = elements(&queue["step"]).iter().flat_map(|step| keys(&step["requires"])).cloned();
    let skills = required.chain(declared.unwrap_or_default()).filter(|skill| skill != AI_SKILL).collect();
    Ok((queue, skills))
}

/// Adds the changes that turn `old` into `new`. What is equal is not touched, and so keeps its comments.
fn differences(pointer: &str, old: &Value, new: &Value, changes: &mut Vec<Change>) {
    match (old, new) {
        _ if old == new => {}
        (Value::Object(_), Value::Object(_)) => {
            for key in keys(old).chain(keys(new)).collect::<BTreeSet<_>>() {
                differences(&child(pointer, key), &old[key], &new[key], changes);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() && new.iter().all(Value::is_object) => {
            (0..old.len()).for_each(|at| differences(&format!("{pointer}/{at}"), &old[at], &new[at], changes));
        }
        _ => changes.push((pointer.to_owned(), new.clone())),
    }
}

async fn write(Path((tenant, name)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (expected, (queue, skills)) = (policy::condition(&ready.headers)?, read_body(&ready.body, &name)?);
    let plan = |policy: &Value| {
        let (found, empty) = (find(policy, &name), json!({ "name": name }));
        check(expected, found.map(|(_, queue)| queue))?;
        let undeclared = skills.iter().map(|skill| json!(skill)).filter(|skill| !elements(&policy["skills"]).contains(skill));
        let mut changes: Vec<Change> = undeclared.map(|skill| ("/skills/-".into(), skill)).collect();
        changes.extend(found.is_none().then(|| ("/queue/-".into(), empty.clone())));
        let (at, old) = found.unwrap_or((elements(&policy["queue"]).len(), &empty));
        differences(&format!("/queue/{at}"), old, &queue, &mut changes);
        Ok((changes, tagged(if found.is_some() { StatusCode::OK } else { StatusCode::CREATED }, &queue)))
    };
    ready.once(&format!("{}/queues/{name}", tenant.0), edit(&ready.api, tenant, &ready.grant.name, "", plan)).await
}

async fn remove(Path((tenant, name)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (grant, tenant) = asked.api.allow_at(&asked.headers, asked.need, &tenant)?;
    asked.query(&[])?;
    let expected = policy::condition(&asked.headers)?;
    let plan = |policy: &Value| {
        let (at, queue) = find(policy, &name).ok_or_else(unknown_queue)?;
        check(expected, Some(queue))?;
        if policy["default_queue"] == name {
            return Err(Problem::of("policy-invalid", "this is the policy's default queue; change `default_queue` first"));
        }
        let mut changes = vec![(format!("/queue/{at}"), Value::Null)];
        changes.extend(find(&policy["desk"], &name).map(|(at, _)| (format!("/desk/queue/{at}"), Value::Null)));
        Ok((changes, Answer::of(StatusCode::OK, queue)))
    };
    let claim = asked.api.answers(grant.tenant).claim(&asked.headers, &grant.name, &format!("{}/queues/{name}", tenant.0), &[])?;
    once(&asked.api, &grant, claim, edit(&asked.api, tenant, &grant.name, "the policy needs this queue; without it, ", plan)).await
}

fn check(expected: IfActive, queue: Option<&Value>) -> Result<(), Problem> {
    match (expected, queue) {
        (IfActive::Any, _) | (IfActive::None, None) | (IfActive::Some, Some(_)) => Ok(()),
        (IfActive::Is(hash), Some(queue)) if hash == hash_of(queue) => Ok(()),
        (IfActive::None, _) => Err(Problem::of("policy-changed", "the queue exists already").at("If-None-Match")),
        _ => Err(Problem::of("policy-changed", "read the queue again, merge, then retry with its ETag").at("If-Match")),
    }
}

/// Activates the changes that `plan` makes to the active policy. `context` begins the message if the result is invalid.
async fn edit(
    api: &Api,
    tenant: TenantId,
    by: &str,
    context: &str,
    plan: impl Fn(&Value) -> Result<(Vec<Change>, Answer), Problem>,
) -> Result<Answer, Problem> {
    let until = Instant::now() + PATIENCE;
    api.cells().catch_up(tenant).await.map_err(port)?;
    let _editing = api.editing(tenant).await;
    while Instant::now() < until {
        let active = Active::read(api, tenant).await?;
        let (changes, answer) = plan(&active.document)?;
        if changes.is_empty() {
            return Ok(answer);
        }
        let source = PolicyText { file: "policy.toml".into(), text: apply(&active.text, &changes)?.to_string() };
        match api.node(tenant).activate(tenant, source.clone(), IfActive::Is(active.hash), false).await {
            Ok(done) => {
                record_activation(api, tenant, Some(active.hash), &done, by).await;
                return Ok(answer);
            }
            Err(ActivateError::Changed { .. } | ActivateError::UnderWay) => sleep(PAUSE).await,
            Err(ActivateError::Invalid(faults)) => return Err(policy::invalid_edit(faults, &source.text, context)),
            Err(error) => return Err(policy::problem(&error)),
        }
    }
    Err(Problem::of("policy-under-way", "other changes to the policy kept coming first; try again"))
}
