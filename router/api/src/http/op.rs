//! The router's own routes. An [`Op`] is declared like a feature's route, but has an axum handler, which may stream and admits its caller.

use super::paging::{CURSOR, LIMIT};
use super::{Api, shape};
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use std::sync::Arc;
use tidegate_feature::{Access, Declaration, Declared, PathParameter};
use tidegate_http::operation::Operation;
use tidegate_model::port::BoxFuture;
use tidegate_store::auth::Permission;
use utoipa::openapi::path::ParameterIn;
use utoipa::openapi::{OpenApi, RefOr, Schema};

/// Name of the security scheme of administration tokens.
pub(super) const TOKEN_SCHEME: &str = "platform_token";

/// The path of a tenant.
pub(super) const TENANT: &str = "/v1/tenants/{tenant}";

pub(super) type Op = Declared<MethodRouter<Api>>;

/// A handler without its type, so that axum's services are compiled once and not once for each route.
#[derive(Clone)]
struct AnyHandler(Arc<dyn Fn(Request, Api) -> BoxFuture<Response> + Send + Sync>);

impl Handler<(), Api> for AnyHandler {
    type Future = BoxFuture<Response>;

    fn call(self, request: Request, api: Api) -> Self::Future {
        (self.0)(request, api)
    }
}

macro_rules! methods {
    ($($name:ident $method:ident),+) => {$(
        pub(super) fn $name<H: Handler<T, Api, Future = BoxFuture<Response>>, T: 'static>(path: &'static str, handler: H) -> Op {
            let handler = AnyHandler(Arc::new(move |request, api| handler.clone().call(request, api)));
            Op::with_handler(stringify!($method), path, Access::OfHandler, on(MethodFilter::$method, handler))
        }
    )+};
}

methods!(get GET, put PUT, post POST, patch PATCH, delete DELETE);

/// Adds a route to the document.
pub(super) fn describe(op: Op, document: &mut OpenApi) {
    let token = |_: &str| (shape::pattern("^[0-9a-f]{12}$"), "The token's public id.");
    let parameter: PathParameter = if op.declared.path.starts_with("/v1/tokens/") { token } else { shape::path_parameter };
    op.describe(document, parameter, with_common_problems);
}

fn with_common_problems(Declaration { path, .. }: &Declaration, operation: Operation) -> Operation {
    operation
        .problems(&["rate-limited", "timeout"])
        .problems(if path.contains("{tenant}") { &["unknown-tenant", "tenant-deleted", "wrong-region"] } else { &[] })
        .problems(if path.matches('{').count() > 1 { &["bad-parameter"] } else { &[] })
}

/// What these handlers do themselves, where the API does it for a feature's.
pub(super) trait Declare: Sized {
    /// The handler gets this permission with the request.
    fn needs(self, need: Permission) -> Self;
    /// It takes an Idempotency-Key; a POST that creates or acts requires one.
    fn keyed(self, required: bool) -> Self;
    /// It reads one JSON object of a named shape. If no field is required, neither is the body, except for a PUT.
    fn reads(self, name: &str, shape: RefOr<Schema>) -> Self;
    /// It reads text of these types, which may be empty.
    fn reads_text(self, kinds: &[&'static str], schema: RefOr<Schema>) -> Self;
    /// It is a list that takes `cursor` and a `limit` of up to `rows_max`, and returns `next_cursor`.
    fn pages(self, rows_max: u64, rows_default: u64) -> Self;
}

impl Declare for Op {
    fn needs(self, need: Permission) -> Self {
        let roles: Vec<_> = need.roles().iter().map(|role| format!("`{role}`")).collect();
        self.access(Access::Permission(need))
            .secured(TOKEN_SCHEME, format!("Needs the permission `{need}`: {}.", roles.join(", ")))
            .problems(&["unauthorised", "forbidden", "tenant-suspended", "tenant-deleted", "internal"])
    }

    fn keyed(mut self, required: bool) -> Self {
        self.declared.is_keyed = true;
        let says = "Identifies this write. A retry with the same key on the same path is applied once and gets the original response. \
             Use a fresh random value for each new write.";
        self.described(move |operation| operation.parameter("Idempotency-Key", ParameterIn::Header, required, shape::key(), says))
            .problems(&["bad-parameter", "unknown-parameter", "idempotency-conflict", "idempotency-under-way"])
            .problems(&["busy", "closed", "log-failed", "poisoned"])
            .problems(if required { &["idempotency-key-required"] } else { &[] })
    }

    fn reads(self, name: &str, shape: RefOr<Schema>) -> Self {
        let is_optional = matches!(&shape, RefOr::T(Schema::Object(object)) if object.required.is_empty());
        // A PUT replaces everything, so a body that was left out by mistake would reset its resource.
        let op = if is_optional && self.declared.method != "PUT" { self.optional_body() } else { self };
        let name = name.to_owned();
        op.described(move |operation| operation.json_body(&name, shape)).problems(&["too-deep", "too-many-values", "media-type"])
    }

    fn reads_text(self, kinds: &[&'static str], schema: RefOr<Schema>) -> Self {
        let kinds = kinds.to_vec();
        self.described(move |operation| {
            kinds.into_iter().fold(operation, |all, kind| all.body(kind, schema.clone())).optional_body()
        })
        .problems(&["malformed", "too-large", "media-type"])
    }

    fn pages(self, rows_max: u64, rows_default: u64) -> Self {
        let limit = format!("Maximum number of rows; {rows_default} by default.");
        self.query(LIMIT, shape::integer(1, rows_max), &limit).query(
            CURSOR,
            shape::any_text(),
            "The `next_cursor` of the previous page.",
        )
    }
}
