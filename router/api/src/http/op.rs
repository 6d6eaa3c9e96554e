//! How a route of this API is declared: once, with its handler, permission, audit action and description.

use super::paging::Paging;
use super::{Api, shape, vocabulary};
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use std::sync::Arc;
use tidegate_http::operation::Operation;
use tidegate_model::port::BoxFuture;
use tidegate_store::auth::Permission;
use utoipa::openapi::path::{HttpMethod, ParameterIn};
use utoipa::openapi::{RefOr, Schema};

/// Name of the security scheme of administration tokens.
pub(super) const TOKEN_SCHEME: &str = "platform_token";

/// The path of a tenant.
pub(super) const TENANT: &str = "/v1/tenants/{tenant}";

pub(super) type Op = Operation<Route>;

/// What a route does with `If-Match` and `If-None-Match`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conditions {
    /// It refuses them. This is the default of a write.
    Refused,
    /// They are left to its handler.
    OfHandler,
    /// They are held against the read route with this path.
    Of(&'static str),
}

/// What the router needs of an operation.
pub(super) struct Route {
    pub(super) method: &'static str,
    pub(super) serve: MethodRouter<Api>,
    /// The handler gets this with the request.
    pub(super) need: Option<Permission>,
    /// Its name in the audit log.
    pub(super) action: Option<&'static str>,
    /// Why a route that changes something is not audited.
    pub(super) exemption: Option<&'static str>,
    /// A missing body is read as `{}`.
    pub(super) has_optional_body: bool,
    /// It takes an Idempotency-Key.
    pub(super) is_keyed: bool,
    pub(super) conditions: Conditions,
    /// The fields that a read's ETag covers.
    pub(super) etag: Option<&'static [&'static str]>,
    pub(super) paging: Option<Paging>,
}

/// A handler without its type, so that axum's services are compiled once and not once for each route.
#[derive(Clone)]
struct AnyHandler(Arc<dyn Fn(Request, Api) -> BoxFuture<Response> + Send + Sync>);

impl Handler<(), Api> for AnyHandler {
    type Future = BoxFuture<Response>;

    fn call(self, request: Request, api: Api) -> Self::Future {
        vocabulary::within(api.vocabulary(&request), (self.0)(request, api))
    }
}

macro_rules! methods {
    ($($name:ident $method:ident $filter:ident),+) => {$(
        pub(super) fn $name<H: Handler<T, Api, Future = BoxFuture<Response>>, T: 'static>(path: &'static str, handler: H) -> Op {
            let handler = AnyHandler(Arc::new(move |request, api| handler.clone().call(request, api)));
            new(HttpMethod::$method, stringify!($filter), path, on(MethodFilter::$filter, handler))
        }
    )+};
}

methods!(get Get GET, put Put PUT, post Post POST, patch Patch PATCH, delete Delete DELETE);

fn new(method: HttpMethod, name: &'static str, path: &'static str, serve: MethodRouter<Api>) -> Op {
    let conditions = if name == "GET" { Conditions::OfHandler } else { Conditions::Refused };
    let route = Route {
        method: name,
        serve,
        need: None,
        action: None,
        exemption: None,
        has_optional_body: false,
        is_keyed: false,
        conditions,
        etag: None,
        paging: None,
    };
    let token = |_: &str| (shape::pattern("^[0-9a-f]{12}$"), "The token's public id.");
    let any_token = |_: &str| {
        (shape::any_text(), "The token's public id, `config:NAME` for a configured token, or `desk:TENANT` for desk tokens.")
    };
    let parameter: fn(&str) -> (RefOr<Schema>, &'static str) = match path.strip_prefix("/v1/tokens/") {
        Some("{id}/vocabulary") => any_token,
        Some(_) => token,
        None => shape::path_parameter,
    };
    Op::new(method, path, route, parameter)
        .problems(&["rate-limited", "timeout"])
        .problems(if path.contains("{tenant}") { &["unknown-tenant", "tenant-deleted", "wrong-region"] } else { &[] })
        .problems(if path.matches('{').count() > 1 { &["bad-parameter"] } else { &[] })
}

/// What only this API's operations declare.
pub(super) trait Declare: Sized {
    fn needs(self, need: Permission) -> Self;
    /// Each call is in the audit log before it is carried out.
    fn audited(self, action: &'static str) -> Self;
    fn unaudited(self, reason: &'static str) -> Self;
    /// It takes an Idempotency-Key; a POST that creates or acts requires one.
    fn keyed(self, required: bool) -> Self;
    /// The last declared response has an ETag: its own, or else a hash of these fields, or else of the whole body.
    fn tagged(self, fields: &'static [&'static str]) -> Self;
    /// It changes what the [tagged](Self::tagged) read route at `path` returns. A POST must fail if that is missing.
    fn changes(self, path: &'static str) -> Self;
    /// Its handler checks `If-Match` and `If-None-Match`.
    fn checks_conditions(self) -> Self;
    /// It is a list that takes `limit` and `cursor`.
    fn paged_by(self, paging: Paging) -> Self;
    /// It is a list whose handler takes `after` and `max`, and returns `next`.
    fn paged(self) -> Self {
        self.paged_by(Paging::Next("after", "max"))
    }
    /// It is a list whose handler returns all rows in this field.
    fn lists(self, field: &'static str) -> Self {
        self.paged_by(Paging::Complete(field))
    }
    /// It reads one JSON object of a named shape. If no field is required, neither is the body, except for a PUT.
    fn reads(self, name: &str, shape: RefOr<Schema>) -> Self;
    /// It reads text of these types, which may be empty.
    fn reads_text(self, kinds: &[&'static str], schema: RefOr<Schema>) -> Self;
}

impl Declare for Op {
    fn needs(mut self, need: Permission) -> Self {
        self.route.need = Some(need);
        let roles: Vec<_> = need.roles().iter().map(|role| format!("`{role}`")).collect();
        let who = format!("Needs the permission `{need}`: {}.", roles.join(", "));
        self.secured(TOKEN_SCHEME, who).problems(&["unauthorised", "forbidden", "tenant-suspended", "tenant-deleted", "internal"])
    }

    fn audited(mut self, action: &'static str) -> Self {
        self.route.action = Some(action);
        self.problems(&["audit-failed"])
    }

    fn unaudited(mut self, reason: &'static str) -> Self {
        self.route.exemption = Some(reason);
        self
    }

    fn keyed(mut self, required: bool) -> Self {
        self.route.is_keyed = true;
        let says = "Identifies this write. A retry with the same key on the same path is applied once and gets the original response. \
             Use a fresh random value for each new write.";
        self.parameter("Idempotency-Key", ParameterIn::Header, required, shape::key(), says)
            .problems(&["bad-parameter", "unknown-parameter", "idempotency-conflict", "idempotency-under-way"])
            .problems(&["busy", "closed", "log-failed", "poisoned"])
            .problems(if required { &["idempotency-key-required"] } else { &[] })
    }

    fn tagged(mut self, fields: &'static [&'static str]) -> Self {
        self.route.etag = Some(fields);
        self.with_header("ETag", "For `If-Match`.")
    }

    fn changes(mut self, path: &'static str) -> Self {
        self.route.conditions = Conditions::Of(path);
        tidegate_feature::internal::with_condition_headers(
            self,
            &format!("The `ETag` of `GET {path}`. Do this only if it is still the same."),
        )
    }

    fn checks_conditions(mut self) -> Self {
        self.route.conditions = Conditions::OfHandler;
        self
    }

    fn paged_by(mut self, paging: Paging) -> Self {
        self.route.paging = Some(paging);
        self.problems(&["bad-parameter"])
    }

    fn reads(mut self, name: &str, shape: RefOr<Schema>) -> Self {
        let is_optional = matches!(&shape, RefOr::T(Schema::Object(object)) if object.required.is_empty());
        // A PUT replaces everything, so a body that was left out by mistake would reset its resource.
        self.route.has_optional_body = is_optional && self.route.method != "PUT";
        let op = if self.route.has_optional_body { self.optional_body() } else { self };
        op.json_body(name, shape).problems(&["too-deep", "too-many-values", "media-type"])
    }

    fn reads_text(self, kinds: &[&'static str], schema: RefOr<Schema>) -> Self {
        let op = kinds.iter().fold(self, |op, kind| op.body(kind, schema.clone()));
        op.optional_body().problems(&["malformed", "too-large", "media-type"])
    }
}
