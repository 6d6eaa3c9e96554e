//! Connects handlers that are written with `tidegate-handler` to routes: their errors, their responses and their schemas.

use tidegate_feature::Reply;
use tidegate_handler::{Error, ErrorKind, Language, Response, Shape};
use tidegate_http::Problem;
use tidegate_http::operation::Operation;
use tidegate_http::schema::any_text;
use tidegate_model::Millis;
use utoipa::openapi::{Ref, RefOr, Schema};

/// An error as the API reports it.
pub fn problem(error: &Error, language: Language) -> Problem {
    if error.kind == ErrorKind::Internal {
        tracing::error!("a request failed: {error}");
    }
    let mut problem = Problem::of(error.kind.slug(), error.text.get(language).to_owned());
    problem.field = error.field.as_deref().map(Into::into);
    problem.retry_after = matches!(error.kind, ErrorKind::Busy | ErrorKind::Unavailable).then_some(Millis(1_000));
    problem
}

/// A response as the API sends it.
pub fn reply(response: Response) -> Reply {
    match response {
        Response::Json(body) => Reply::ok("application/json", body),
        Response::File(file) => {
            let disposition = file.disposition();
            Reply::ok(file.media_type, file.bytes).with_header("content-disposition", &disposition)
        }
        Response::Empty => Reply::no_content(),
    }
}

/// Describes a handler's bodies, and the problems that its errors become. `status` is that of a response with JSON.
pub fn describe_handler(operation: Operation, request: Shape, status: u16, response: Shape) -> Operation {
    let mut described =
        operation.problems(&["bad-field", "unknown-item", "stale-revision", "wrong-state", "limit-reached", "history-unavailable"]);
    let with_schemas = |described: Operation, schemas: Vec<(String, RefOr<Schema>)>| {
        schemas.into_iter().fold(described, |described, (name, schema)| described.shape(&name, schema))
    };
    described = match request {
        Shape::Empty => described,
        Shape::Bytes => described.body("application/octet-stream", any_text()),
        Shape::Json { name, schemas } => with_schemas(described, schemas)
            .body("application/json", Ref::from_schema_name(name).into())
            .problems(&["malformed", "unknown-field"]),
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
