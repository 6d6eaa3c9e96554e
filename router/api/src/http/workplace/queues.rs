//! The routes that read, write and remove a queue as JSON.
//!
//! The policy's parser judges every key, so a new key needs only a line in the schema.

use super::BODY_BYTES_MAX;
use crate::http::conditions::{Condition, Etag};
use crate::http::errors::to_problem;
use crate::http::idempotency::Answer;
use crate::http::json::{Fields, VALUES_MAX};
use crate::http::names::warn_of_resources;
use crate::http::op::{Declare, Op, delete, get, put};
use crate::http::request::{Asked, Sent, once};
use crate::http::{shape, shown};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Map, Value};
use tidegate_http::Problem;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_people::QueueDefinition;
use tidegate_store::auth::Permission;
use utoipa::PartialSchema;
use utoipa::openapi::{Ref, RefOr, Schema};

pub(super) fn operations() -> Vec<Op> {
    const PATH: &str = "/v1/tenants/{tenant}/queues/{name}";
    const ETAG: &str = "Identifies this definition of the queue, for `If-Match`.";
    let queue = || Some(("application/json", named("QueueDefinition")));
    let editing = |op: Op| {
        op.needs(Permission::WritePolicy)
            .keyed(false)
            .checks_conditions()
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
                 contacts keep their place. The response has `warnings` if a queue no longer suits an account or an AI agent that names it.",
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
            .says(
                "Refused while contacts wait in it or are scheduled for it, or the rest of the policy refers to it. Its desk settings \
                 go with it. The response has `warnings` if an account or an AI agent names it.",
            )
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
        optional(&["outbound_reserve"], &shape::integer(0, u16::MAX.into())),
        optional(&["closed"], &shape::words(&["refuse", "wait", "overflow"])),
        optional(
            &["length_max", "share", "per_agent_max", "quiet_keeps", "callback_attempts"],
            &shape::integer(0, u32::MAX.into()),
        ),
        optional(&["exclusive", "async", "assign_mail", "team_access"], &shape::switch()),
        optional(&["assignee_wait", "auto_close_after", "mail_quiet_after"], &text),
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

fn tagged(status: StatusCode, queue: &Value) -> Answer {
    Answer { status, etag: Some(Etag::of(queue).text()), body: queue.clone() }
}

async fn read(Path((tenant, name)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let queue = asked.api.people().queue(tenant, &name).await.map_err(to_problem)?;
    Ok(shown(tagged(StatusCode::OK, &queue), false))
}

fn read_body(body: &[u8], name: &str) -> Result<QueueDefinition, Problem> {
    if name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
        return Err(Problem::parameter("name", format!("expected 1 to {NAME_BYTES_MAX} bytes without control characters")));
    }
    let declared = Fields::read(body)?.texts("declare_skills", VALUES_MAX, 1..=NAME_BYTES_MAX)?;
    let mut keys: Map<String, Value> = serde_json::from_slice(body).map_err(|error| Problem::malformed(error.to_string()))?;
    keys.remove("declare_skills");
    // A response may be sent back as it is.
    keys.remove("warnings");
    QueueDefinition::new(name, keys, declared.unwrap_or_default()).map_err(to_problem)
}

async fn write(Path((tenant, name)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (condition, queue) = (Condition::read(&ready.headers)?, read_body(&ready.body, &name)?);
    let change = async {
        let is_new = ready.api.people().put_queue(tenant, &queue, condition.0, &ready.grant.name).await.map_err(to_problem)?;
        let answer = tagged(if is_new { StatusCode::CREATED } else { StatusCode::OK }, queue.as_json());
        Ok(Answer { body: warn_of_resources(&ready.api, tenant, answer.body).await, ..answer })
    };
    ready.once(&format!("{}/queues/{name}", tenant.0), change).await
}

async fn remove(Path((tenant, name)): Path<(String, String)>, asked: Asked) -> Result<Response, Problem> {
    let (grant, tenant) = asked.api.allow_at(&asked.headers, asked.need, &tenant)?;
    asked.query(&[])?;
    let condition = Condition::read(&asked.headers)?;
    let change = async {
        let queue = asked.api.people().remove_queue(tenant, &name, condition.0, &grant.name).await.map_err(to_problem)?;
        Ok(Answer::of(StatusCode::OK, &warn_of_resources(&asked.api, tenant, queue).await))
    };
    let claim = asked.api.claim(&grant, &asked.headers, &format!("{}/queues/{name}", tenant.0), &[])?;
    once(&asked.api, &grant, claim, change).await
}
