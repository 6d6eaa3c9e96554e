//! The routes that list, read, write and remove the elements of the policy's lists, such as surveys and routing rules.
//!
//! One set of handlers serves every list in `kinds`.

mod form;
mod kinds;

use super::BODY_BYTES_MAX;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::errors::to_problem;
use crate::http::idempotency::Answer;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, put};
use crate::http::request::{Asked, Sent, once};
use crate::http::{shape, shown};
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use kinds::{KINDS, Kind};
use serde_json::{Map, Value, json};
use tidegate_http::Problem;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_people::{Part, PartError};
use tidegate_store::auth::Permission;

/// The tenant, and the element's name.
type Element = Path<(String, String)>;

pub(super) fn operations() -> Vec<Op> {
    KINDS.iter().flat_map(operations_of).collect()
}

fn operations_of(kind: &'static Kind) -> [Op; 4] {
    const ETAG: &str = "Identifies this definition, for `If-Match`.";
    let (mut schemas, [all, one]) = (Vec::new(), kind.paths);
    let schema = kind.form().schema(&mut schemas);
    let element = || Some(("application/json", schema.clone()));
    let named = |op: Op, index: usize| {
        let (id, summary) = kind.operations[index];
        op.named("policies", id, summary).says(kind.description).problems(&["unknown-policy"])
    };
    let editing = |op: Op| {
        let op = conditional(op.needs(Permission::WritePolicy).keyed(false));
        op.problems(&["policy-invalid", "policy-under-way", "contradictory", "limit-reached"])
    };
    let items = shape::Record::default().with("items", shape::array(schema.clone())).named(kind.schemas[1]);
    let writing = editing(named(put(one, move |path: Element, sent: Sent| write(kind, path, sent)), 2));
    let writing = schemas
        .into_iter()
        .fold(writing, |op, (name, schema)| if name == kind.schemas[0] { op.reads(name, schema) } else { op.shape(name, schema) });
    [
        named(get(all, move |path: Path<String>, asked: Asked| list(kind, path, asked)), 0)
            .lists("items")
            .needs(Permission::ReadPolicy)
            .answer(200, "All of them, in the order of the policy.", Some(("application/json", items))),
        named(get(one, move |path: Element, asked: Asked| read(kind, path, asked)), 1)
            .needs(Permission::ReadPolicy)
            .answer(200, "The keys that the policy sets for it.", element())
            .with_header("ETag", ETAG)
            .problems(&["unknown-item"]),
        writing
            .audited(kind.actions[0])
            .answer(200, "It is replaced.", element())
            .with_header("ETag", ETAG)
            .answer(201, "It is created.", element())
            .with_header("ETag", ETAG),
        editing(named(delete(one, move |path: Element, asked: Asked| remove(kind, path, asked)), 3))
            .audited(kind.actions[1])
            .answer(200, "What was removed.", element())
            .problems(&["unknown-item", "item-in-use"]),
    ]
}

fn problem(error: PartError) -> Problem {
    match error {
        PartError::Unknown => Problem::not_found("unknown-item", error.to_string()),
        PartError::InUse(cause) => Problem::of("item-in-use", cause),
        PartError::Other(error) => to_problem(error),
    }
}

fn tagged(status: StatusCode, element: &Value) -> Answer {
    Answer { status, etag: Some(Etag::of(element).text()), body: element.clone() }
}

async fn list(kind: &'static Kind, Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let items = asked.api.people().parts(tenant, kind.part).await.map_err(problem)?;
    Ok(shown(Answer::of(StatusCode::OK, &json!({ "items": items })), false))
}

async fn read(kind: &'static Kind, Path((tenant, name)): Element, asked: Asked) -> Result<Response, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let element = asked.api.people().part(tenant, kind.part, &name).await.map_err(problem)?;
    Ok(shown(tagged(StatusCode::OK, &element), false))
}

fn read_body(kind: &Kind, name: &str, body: &[u8]) -> Result<Part, Problem> {
    if !form::is_line(name, NAME_BYTES_MAX) {
        return Err(Problem::parameter("name", format!("expected 1 to {NAME_BYTES_MAX} bytes without control characters")));
    }
    // For its limits, and its refusal of repeated keys.
    Fields::read(body)?;
    let mut table: Map<String, Value> = serde_json::from_slice(body).map_err(|error| Problem::malformed(error.to_string()))?;
    kind.form().check(&table.clone().into(), "")?;
    if table.get(kind.part.key()).is_some_and(|given| given != name) {
        return Err(Problem::field(format!("/{}", kind.part.key()), "differs from the name in the path; leave it out"));
    }
    let index = table.remove("position").and_then(|position| position.as_u64()).map(|position| position as usize - 1);
    Ok(Part::new(kind.part, name, table, index))
}

async fn write(kind: &'static Kind, Path((tenant, name)): Element, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let (condition, part) = (Condition::read(&ready.headers)?, read_body(kind, &name, &ready.body)?);
    let change = async {
        let is_new = ready.api.people().put_part(tenant, &part, condition.0, &ready.grant.name).await.map_err(problem)?;
        Ok(tagged(if is_new { StatusCode::CREATED } else { StatusCode::OK }, part.as_json()))
    };
    ready.once(&format!("{}/{}/{name}", tenant.0, kind.actions[0]), change).await
}

async fn remove(kind: &'static Kind, Path((tenant, name)): Element, asked: Asked) -> Result<Response, Problem> {
    let (grant, tenant) = asked.api.allow_at(&asked.headers, asked.need, &tenant)?;
    asked.query(&[])?;
    let condition = Condition::read(&asked.headers)?;
    let change = async {
        let removed = asked.api.people().remove_part(tenant, kind.part, &name, condition.0, &grant.name).await.map_err(problem)?;
        Ok(Answer::of(StatusCode::OK, &removed))
    };
    let path = format!("{}/{}/{name}", tenant.0, kind.actions[1]);
    let claim = asked.api.claim(&grant, &asked.headers, &path, &[])?;
    once(&asked.api, &grant, claim, change).await
}
