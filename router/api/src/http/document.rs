//! The OpenAPI 3.1 document: this crate's operations, and the routes that the same listener serves beside them.
//!
//! Made in code from the list in `operations`, merged with what the caller brings (the channels describe theirs). The text is
//! stable: the same code gives the same bytes, so that the committed file can be compared. It refuses to know where the file
//! stands.

mod events;
mod naming;
pub(super) mod responses;

use super::{operations, shape};
use serde_json::{Value, json};
use utoipa::openapi::info::{InfoBuilder, LicenseBuilder};
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::tag::TagBuilder;
use utoipa::openapi::{Components, OpenApi, OpenApiBuilder, ServerBuilder};

const DESCRIPTION: &str = "The platform API of a Tidegate node. Everything under `/v1/tenants/{tenant}` belongs to one tenant and needs an \
     administration token (`Authorization: Bearer`). `/v1/web` and `/v1/desk` are the customer and agent protocols, which have \
     their own tokens.\n\n\
     **Idempotency.** Every POST that creates or changes something takes an `Idempotency-Key`. A retry with the same key on \
     the same path is applied once and gets the original response (with `Idempotent-Replay: true` if that response was \
     cached). A different body with the same key gets 422; a retry while the first request is still running gets 409. Keys are \
     scoped to the token's holder, the tenant and the path. Responses are cached in memory for 24 hours (the newest 4,096). \
     Logged commands are also deduplicated after that, and after a restart: customer commands within the tenant's last \
     `dedup_events` events (see its limits), and each seat's last sixteen commands.\n\n\
     **Conditions.** A write that declares `If-Match` gets 412 if that or `If-None-Match` does not hold. Do not send \
     them to other writes, which have no ETag to compare.\n\n\
     **Pagination.** Send `limit`, and pass the response's `next_cursor` back as `cursor` until it is null. Cursors are \
     opaque. A list of numbered items or events also takes `after`, to start after any of them.\n\n\
     **Units.** Names end in their unit: `*_ms` are whole milliseconds; `*_at_ms`, `*_since_ms` and `*_until_ms` are log time \
     in milliseconds since the Unix epoch. A report's column of times has a twin that ends in `_ms`. \
     64-bit ids are decimal strings, and conversation ids are 32 hexadecimal digits. The \
     desk's WebSocket protocol writes the same 64-bit ids in hexadecimal.\n\n\
     **Lists of values.** An `enum` in a response never grows. A string whose values are only described may gain more.\n\n\
     **Errors** are RFC 9457 problem details. `type` is the path of a page on this node that describes the error in English \
     and Chinese.\n\n\
     **Limits.** A token may make 2,000 requests a second (burst 4,000). An address may make 4,000 (burst 8,000) and 1 failed \
     authentication a second (burst 20). Beyond that the response is 429 with `Retry-After`. `RateLimit-Policy` and \
     `RateLimit` report the remaining quota. Body limits: commands 32 KiB, profiles 16 KiB, policies 128 KiB. JSON may nest 8 \
     deep and hold 1,024 values, with no duplicate keys. A message may have 4,096 bytes and a query string 1,024 bytes. A \
     request times out after 30 seconds.";

/// The document of this crate's routes and `others`.
pub fn openapi(others: Option<OpenApi>) -> OpenApi {
    let license = LicenseBuilder::new().name("MIT OR Apache-2.0").identifier(Some("MIT OR Apache-2.0")).build();
    let info = InfoBuilder::new()
        .title("Tidegate")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(DESCRIPTION))
        .license(Some(license))
        .build();
    let server = ServerBuilder::new().url("/").description(Some("The node that serves this document.")).build();
    let mut document = OpenApiBuilder::new().info(info).servers(Some([server])).build();
    let mut components = Components::new();
    let says = "An administration token; scopes viewer, operator, admin, each including the ones before it.";
    let token = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(says)).build();
    components.add_security_scheme(super::op::TOKEN_SCHEME, SecurityScheme::Http(token));
    components.schemas.insert("Problem".to_owned(), problem_shape());
    components.schemas.insert("Event".to_owned(), events::schema());
    components.schemas.insert("CustomerEvent".to_owned(), events::customer_schema());
    document.components = Some(components);
    for op in operations::all() {
        super::op::describe(op, &mut document);
    }
    let tags = [
        ("conversations", "Customer conversations, for platforms with their own front end"),
        ("identities", "Verified identities that link one customer across channels"),
        ("customers", "The customer directory"),
        ("messages", "Messages and transcripts"),
        ("contacts", "Open requests for service"),
        ("tenants", "Create and list tenants."),
        ("resources", "A tenant's inboxes, channel accounts, AI agents, retention and quotas"),
        ("agents", "The roster"),
        ("seats", "Agent presence and commands"),
        ("queues", "Waiting contacts and available agents"),
        ("history", "Reports and search"),
        ("training", "Trainee mode: exercises, attempts and results"),
        ("library", "Canned replies and FAQ entries"),
        ("policies", "Routing policy"),
        ("accounts", "Channel accounts"),
        ("metrics", "Metrics"),
        ("events", "Event stream"),
        ("access", "Users, sign-in, API tokens and the audit log"),
        ("webhooks", "Event delivery to your endpoints"),
        ("node", "Node health and operations"),
        ("reference", "API reference"),
    ];
    let tag = |(name, says): (&str, &str)| TagBuilder::new().name(name).description(Some(says)).build();
    document.tags = Some(tags.map(tag).into());
    if let Some(others) = others {
        if let (Some(tags), Some(more)) = (&mut document.tags, &others.tags) {
            tags.extend(more.iter().cloned());
        }
        document.merge(others);
    }
    document
}

/// The document as it is committed and served.
pub fn openapi_text(others: Option<OpenApi>) -> String {
    // By way of a value: its maps are sorted, so the text does not depend on the order of insertion.
    let mut value = serde_json::to_value(openapi(others)).unwrap_or(Value::Null);
    plain_integers(&mut value);
    free_objects(&mut value);
    media_types(&mut value["paths"]);
    naming::name_schemas(&mut value);
    super::paging::describe(&mut value);
    value["webhooks"] = events::webhooks();
    let mut text = serde_json::to_string_pretty(&value).unwrap_or_default();
    text.push('\n');
    text
}

/// Integers are told by their limits: `int32` would be wrong of numbers without sign.
fn plain_integers(value: &mut Value) {
    match value {
        Value::Object(members) => {
            if members.get("format").is_some_and(|format| format == "int32" || format == "int64") {
                members.remove("format");
            }
            members.values_mut().for_each(plain_integers);
        }
        Value::Array(values) => values.iter_mut().for_each(plain_integers),
        _ => {}
    }
}

/// An object without declared fields may have any. Unless that is said, TypeScript generators allow none.
fn free_objects(value: &mut Value) {
    let is_object = value["type"] == "object" || value["type"][0] == "object";
    match value {
        Value::Object(members) => {
            if is_object && !members.contains_key("properties") {
                members.entry("additionalProperties").or_insert(true.into());
            }
            members.values_mut().for_each(free_objects);
        }
        Value::Array(values) => values.iter_mut().for_each(free_objects),
        _ => {}
    }
}

/// Marks the bodies that are bytes, which a generated client would otherwise decode as text. TOML is also served as plain text,
/// and a body of any type as bytes, since generators leave out an answer that has only a wildcard.
fn media_types(value: &mut Value) {
    let Some(members) = value.as_object_mut() else { return };
    if let Some(toml) = members.get("application/toml").cloned() {
        members.insert("text/plain".to_owned(), toml);
    }
    if let Some(any) = members.get("*/*").cloned() {
        members.entry("application/octet-stream").or_insert(any);
    }
    for (key, member) in members {
        if ["application/octet-stream", "application/vnd.", "audio/", "*/*"].iter().any(|kind| key.starts_with(kind)) {
            member["schema"]["format"] = json!("binary");
        }
        media_types(member);
    }
}

fn problem_shape() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
    let text = shape::any_text;
    let builder = utoipa::openapi::schema::ObjectBuilder::new()
        .description(Some("RFC 9457 problem details."))
        .property("type", shape::pattern("^/problems/[a-z-]+$"))
        .property("title", text())
        .property("status", shape::integer(400, 599))
        .property("detail", text())
        .property("field", text())
        .property("contact", text())
        .property("conversation", text())
        .property("customer", text())
        .property("oldest", text())
        .property("errors", shape::array(utoipa::openapi::Ref::from_schema_name("PolicyFault").into()))
        .property("retry_after_ms", shape::integer(0, u64::MAX));
    ["type", "title", "status", "detail"].into_iter().fold(builder, |builder, name| builder.required(name)).build().into()
}

/// GET /v1/openapi.json.
pub(super) async fn serve(axum::extract::State(api): axum::extract::State<super::Api>) -> impl axum::response::IntoResponse {
    ([(axum::http::header::CONTENT_TYPE, "application/json")], api.document().to_owned())
}

/// GET /docs/api.
pub(super) async fn serve_page(axum::extract::State(api): axum::extract::State<super::Api>) -> axum::response::Response {
    tidegate_http::pages::html(api.reference().to_owned())
}
