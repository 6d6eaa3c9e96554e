//! Describes the workforce operations in the API's document.

use super::routes::{admits, paths};
use tidegate_http::operation::Operation as Described;
use tidegate_http::schema::{any_text, decimal, pattern};
use tidegate_router::auth::Role;
use tidegate_router::http::KEY_BYTES_MAX;
use tidegate_workforce::internal::{Access, Operation, Shape};
use utoipa::openapi::path::HttpMethod;
use utoipa::openapi::tag::TagBuilder;
use utoipa::openapi::{OpenApi, Ref, RefOr, Schema};

const TAG: &str = "workforce";

/// Adds them to a document.
pub(crate) fn describe(document: &mut OpenApi) {
    let says = "Forecasts, schedules, agents' requests, adherence and the day's plan. Texts follow `Accept-Language`.";
    document.tags.get_or_insert_default().push(TagBuilder::new().name(TAG).description(Some(says)).build());
    paths().for_each(|(operation, path)| workforce_operation(operation, path).describe(document));
}

fn parameter(name: &str) -> (RefOr<Schema>, &'static str) {
    match name {
        "tenant" => (pattern(decimal(u32::MAX.into())), "The tenant."),
        _ => (any_text(), "As an earlier response gave it."),
    }
}

fn workforce_operation(operation: &Operation, path: &'static str) -> Described {
    let is_audited = operation.audit.is_some();
    let mut described = described(operation.method, path, is_audited, is_audited)
        .named(TAG, operation.name, operation.summary)
        .says(operation.description);
    if let Some(admits) = admits(operation.access) {
        let roles: Vec<_> = Role::ALL.into_iter().filter(|role| admits(*role, false)).map(|role| format!("`{role}`")).collect();
        let (scheme, who) = match operation.access {
            Access::Own => ("agent_token", "Needs a desk token, or the token or session of somebody with a seat.".to_owned()),
            Access::Staff => ("platform_token", format!("Needs a seat, or one of the roles {}.", roles.join(", "))),
            _ => ("platform_token", format!("Needs one of the roles {}.", roles.join(", "))),
        };
        described = described.secured(scheme, who).problems(&["unauthorised", "forbidden"]);
    }
    described = operation.queries.iter().fold(described, |described, (name, says)| described.query(name, any_text(), says));
    with_bodies(described, operation.request(), 200, operation.response())
}

/// What all operations that run on the leader have in common.
pub(crate) fn described(method: &str, path: &'static str, is_audited: bool, takes_key: bool) -> Described {
    let method = match method {
        "POST" => HttpMethod::Post,
        "PUT" => HttpMethod::Put,
        "DELETE" => HttpMethod::Delete,
        _ => HttpMethod::Get,
    };
    let mut described = Described::new(method, path, (), parameter)
        .problems(&[
            "bad-parameter",
            "unknown-parameter",
            "bad-field",
            "unknown-item",
            "stale-revision",
            "wrong-state",
            "limit-reached",
        ])
        .problems(&["too-large", "unknown-tenant", "tenant-suspended", "tenant-deleted", "no-such-route"])
        .problems(&["rate-limited", "busy", "timeout", "history-unavailable", "internal"])
        .problems(if is_audited { &["audit-failed"] } else { &[] });
    if takes_key {
        let says =
            "Identifies this write. A retry with the same key on the same path is applied once and gets the original response.";
        let key = pattern(format!("^[!-~]{{1,{KEY_BYTES_MAX}}}$"));
        described = described.header("Idempotency-Key", key, says).problems(&["idempotency-conflict", "idempotency-under-way"]);
    }
    described
}

/// `status` is that of a response with JSON.
pub(crate) fn with_bodies(mut described: Described, request: Shape, status: u16, response: Shape) -> Described {
    let with_schemas = |described: Described, schemas: Vec<(String, RefOr<Schema>)>| {
        schemas.into_iter().fold(described, |described, (name, schema)| described.shape(&name, schema))
    };
    described = match request {
        Shape::Empty => described,
        Shape::Bytes => described.body("application/octet-stream", any_text()),
        Shape::Json { name, schemas } => {
            with_schemas(described, schemas).body("application/json", Ref::from_schema_name(name).into()).problems(&["malformed"])
        }
    };
    match response {
        Shape::Empty => described.answer(204, "Done.", None),
        Shape::Bytes => described.answer(200, "The file.", Some(("*/*", any_text()))),
        Shape::Json { name, schemas } => with_schemas(described, schemas).answer(
            status,
            "The result.",
            Some(("application/json", Ref::from_schema_name(name).into())),
        ),
    }
}
