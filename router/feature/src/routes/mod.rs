//! How a feature declares a [`Route`] of a tenant: who may call it, its audit action, its schemas, its handler and where that runs.
//!
//! A [`RouteGroup`] describes its routes in the OpenAPI document, and binds them to the feature's state as [`Endpoint`]s. The API gives
//! those authentication, rates, the audit log, limits on bodies and idempotency keys.

mod access;
mod conventions;
mod request;
#[cfg(test)]
mod tests;

pub use access::Access;
pub use conventions::{PAGE_ROWS_MAX, Paging, with_condition_headers};
pub use request::{Reply, Request, person_id};

use crate::forwarded::{FORWARDED_BYTES_MAX, Topic};
use crate::leader::{Leader, Resend};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, decimal, pattern};
use tidegate_model::Millis;
use tidegate_model::port::BoxFuture;
use utoipa::openapi::path::HttpMethod;
use utoipa::openapi::tag::TagBuilder;
use utoipa::openapi::{OpenApi, RefOr, Schema};

/// The longest `Idempotency-Key`, in bytes.
pub const KEY_BYTES_MAX: usize = 128;
const BODY_BYTES_MAX: usize = 16 << 10;

pub(crate) type Handler = Arc<dyn Fn(Request) -> BoxFuture<Result<Reply, Problem>> + Send + Sync>;

/// It gets the status of a response with a body.
type Description = Box<dyn FnOnce(Operation, u16) -> Operation>;
type UnboundHandler<S> = Box<dyn Fn(Arc<S>, Request) -> BoxFuture<Result<Reply, Problem>> + Send + Sync>;

/// Gives the schema and the description of a parameter in a path.
pub type PathParameter = fn(&str) -> (RefOr<Schema>, &'static str);

/// A route whose handler takes a feature's state `S`.
#[must_use]
pub struct Route<S> {
    declared: Declaration,
    /// They run only for the document, because schemas are slow to build.
    descriptions: Vec<Description>,
    handler: UnboundHandler<S>,
}

/// What the API needs to know of a route.
pub struct Declaration {
    /// Its method.
    pub method: &'static str,
    /// Its whole path, which has the parameter `{tenant}`. It is empty if only other nodes call it.
    pub path: &'static str,
    /// Its id in the OpenAPI document and between nodes.
    pub name: &'static str,
    /// Who may call it.
    pub access: Access,
    /// Its name in the audit log.
    pub action: Option<&'static str>,
    /// Its largest body.
    pub body_bytes_max: usize,
    /// How it pages, if it is a list.
    pub paging: Option<Paging>,
    /// The fields that its ETag covers, if it is a read that has one.
    pub etag: Option<&'static [&'static str]>,
    /// The path of the read whose ETag a write's conditions are held against. A write without one refuses them.
    pub changes: Option<&'static str>,
    summary: &'static str,
    has_optional_body: bool,
    /// Of a response with a body.
    status: u16,
    queries: Vec<&'static str>,
    /// None if it runs on the node that is asked.
    topic: Option<Topic>,
}

/// The routes of one feature.
#[must_use]
pub struct RouteGroup<S> {
    tag: &'static str,
    description: Option<&'static str>,
    path_parameter: PathParameter,
    routes: Vec<Route<S>>,
}

/// A route that is bound to its state.
pub struct Endpoint {
    /// How it was declared.
    pub declared: Declaration,
    handler: Handler,
    leader: Arc<Leader>,
}

impl<S: Send + Sync + 'static> Route<S> {
    /// A route that runs on the node that is asked.
    pub fn new<F: Future<Output = Result<Reply, Problem>> + Send + 'static>(
        method: &'static str,
        path: &'static str,
        access: Access,
        handler: impl Fn(Arc<S>, Request) -> F + Send + Sync + 'static,
    ) -> Self {
        let declared = Declaration {
            method,
            path,
            name: "",
            access,
            action: None,
            body_bytes_max: BODY_BYTES_MAX,
            paging: None,
            etag: None,
            changes: None,
            summary: "",
            has_optional_body: false,
            status: 200,
            queries: Vec::new(),
            topic: None,
        };
        Self { declared, descriptions: Vec::new(), handler: Box::new(move |state, request| Box::pin(handler(state, request))) }
    }

    /// A route on the leader that only nodes call, through [`Leader::call`].
    pub fn internal<F: Future<Output = Result<Reply, Problem>> + Send + 'static>(
        name: &'static str,
        topic: Topic,
        handler: impl Fn(Arc<S>, Request) -> F + Send + Sync + 'static,
    ) -> Self {
        Self::new("POST", "", Access::Roles(&[]), handler).named(name, "").on_leader(topic)
    }

    /// Its unique id, and what it does in one line.
    pub fn named(mut self, name: &'static str, summary: &'static str) -> Self {
        self.declared.name = name;
        self.declared.summary = summary;
        self
    }

    /// Replaces who may call it.
    pub fn access(mut self, access: Access) -> Self {
        self.declared.access = access;
        self
    }

    /// Each call is in the audit log before it is carried out.
    pub fn audited(mut self, action: &'static str) -> Self {
        self.declared.action = Some(action);
        self
    }

    /// Runs it on the leader of the first cell. Only a `GET` is sent again when its reply is lost.
    pub fn on_leader(mut self, topic: Topic) -> Self {
        self.declared.topic = Some(topic);
        self
    }

    /// Replaces its largest body, which is 16 KiB.
    pub fn body_bytes_max(mut self, bytes: usize) -> Self {
        self.declared.body_bytes_max = bytes;
        self
    }

    /// It is a list that takes `limit`, up to `rows_max`, and `cursor`.
    pub fn paged_by(mut self, paging: Paging, rows_max: u64) -> Self {
        self.declared.paging = Some(paging);
        self.described(move |operation| paging.with_parameters(operation, rows_max))
    }

    /// It is a list whose handler returns all rows in this field.
    pub fn lists(self, field: &'static str) -> Self {
        self.paged_by(Paging::Complete(field), PAGE_ROWS_MAX)
    }

    /// Its response has an ETag, which covers these fields. Call it after the response is described.
    pub fn tagged(mut self, fields: &'static [&'static str]) -> Self {
        self.declared.etag = Some(fields);
        self.described(|operation| operation.with_header("ETag", "For `If-Match`."))
    }

    /// It changes what the [tagged](Self::tagged) read with this path returns. Its own path begins with that one.
    pub fn changes(mut self, path: &'static str) -> Self {
        self.declared.changes = Some(path);
        self.described(move |operation| {
            with_condition_headers(operation, &format!("The `ETag` of `GET {path}`. Do this only if it is still the same."))
        })
    }

    /// All fields of its body are optional, so a missing one is read as `{}`.
    pub fn optional_body(mut self) -> Self {
        self.declared.has_optional_body = true;
        self.described(Operation::optional_body)
    }

    /// It answers 201 in place of 200.
    pub fn creates(mut self) -> Self {
        self.declared.status = 201;
        self
    }

    /// An optional parameter of the query that takes any text. Those that are not declared are refused.
    pub fn query(self, name: &'static str, description: &'static str) -> Self {
        self.typed_query(name, any_text, description)
    }

    /// As [`Self::query`], with a schema.
    pub fn typed_query(mut self, name: &'static str, schema: fn() -> RefOr<Schema>, description: &'static str) -> Self {
        self.declared.queries.push(name);
        self.described(move |operation| operation.query(name, schema(), description))
    }

    /// Adds its bodies, its own problems and any explanation to the document.
    pub fn described(self, describe: impl FnOnce(Operation) -> Operation + 'static) -> Self {
        self.described_with_status(|operation, _| describe(operation))
    }

    /// As [`Self::described`], with the status that [`Self::creates`] may change later.
    pub fn described_with_status(mut self, describe: impl FnOnce(Operation, u16) -> Operation + 'static) -> Self {
        self.descriptions.push(Box::new(describe));
        self
    }

    /// The same route for a state that has `S` as a part.
    pub fn within<T: 'static>(self, part: fn(&T) -> Arc<S>) -> Route<T> {
        let Self { declared, descriptions, handler } = self;
        Route { declared, descriptions, handler: Box::new(move |whole, request| handler(part(&whole), request)) }
    }
}

impl<S: Send + Sync + 'static> RouteGroup<S> {
    /// Routes under a tag that the OpenAPI document has already.
    pub fn new(tag: &'static str, routes: impl IntoIterator<Item = Route<S>>) -> Self {
        Self { tag, description: None, path_parameter, routes: routes.into_iter().collect() }
    }

    /// That of a feature without routes.
    pub fn empty() -> Self {
        Self::new("", [])
    }

    /// Adds its tag to the document.
    pub fn described(self, description: &'static str) -> Self {
        Self { description: Some(description), ..self }
    }

    /// Describes the parameters in its paths, in place of [`path_parameter`].
    pub fn path_parameters(self, path_parameter: PathParameter) -> Self {
        Self { path_parameter, ..self }
    }

    /// Adds the routes to a document.
    pub fn describe(self, document: &mut OpenApi) {
        if let Some(description) = self.description {
            document.tags.get_or_insert_default().push(TagBuilder::new().name(self.tag).description(Some(description)).build());
        }
        let mut lists = Vec::new();
        for route in self.routes.into_iter().filter(|route| !route.declared.path.is_empty()) {
            lists.extend(route.declared.paging.map(|_| route.declared.path));
            let operation = route.declared.operation(self.tag, self.path_parameter);
            let status = route.declared.status;
            route.descriptions.into_iter().fold(operation, |operation, describe| describe(operation, status)).describe(document);
        }
        // Last, because each operation that returns a schema writes it anew.
        for path in lists {
            conventions::add_next_cursor(document, path);
        }
    }

    /// Serves the routes for as long as `state` lives, to other nodes too. Returns those of the HTTP API.
    pub fn bind(self, state: &Arc<S>, leader: &Arc<Leader>) -> Vec<Endpoint> {
        let mut endpoints = Vec::new();
        for Route { mut declared, handler, .. } in self.routes {
            let state = Arc::downgrade(state);
            let handler: Handler = Arc::new(move |request| match state.upgrade() {
                Some(state) => handler(state, request),
                None => {
                    let stopping =
                        request.problem("busy", "The node is stopping. Try again in a moment.", "节点正在停止，请稍后重试。");
                    Box::pin(std::future::ready(Err(stopping.after(Millis(1_000)))))
                }
            });
            if let Some(topic) = declared.topic {
                leader.add_operation(declared.name, topic, Arc::clone(&handler));
                if !leader.is_standalone() {
                    declared.body_bytes_max = declared.body_bytes_max.min(FORWARDED_BYTES_MAX);
                }
            }
            if !declared.path.is_empty() {
                endpoints.push(Endpoint { declared, handler, leader: Arc::clone(leader) });
            }
        }
        endpoints
    }
}

impl Declaration {
    fn operation(&self, tag: &'static str, path_parameter: PathParameter) -> Operation {
        let method = match self.method {
            "POST" => HttpMethod::Post,
            "PUT" => HttpMethod::Put,
            "PATCH" => HttpMethod::Patch,
            "DELETE" => HttpMethod::Delete,
            _ => HttpMethod::Get,
        };
        let mut operation = Operation::new(method, self.path, (), path_parameter)
            .named(tag, self.name, self.summary)
            .problems(&["bad-parameter", "unknown-parameter", "too-large", "no-such-route"])
            .problems(&["unknown-tenant", "tenant-suspended", "tenant-deleted", "rate-limited", "busy", "timeout", "internal"])
            .problems(if self.action.is_some() { &["audit-failed"] } else { &[] });
        let Some((scheme, who)) = self.access.security() else { return operation };
        if self.method != "GET" {
            let says =
                "Identifies this write. A retry with the same key on the same path is applied once and gets the original response.";
            let key = pattern(format!("^[!-~]{{1,{KEY_BYTES_MAX}}}$"));
            operation = operation.header("Idempotency-Key", key, says).problems(&[
                "idempotency-conflict",
                "idempotency-under-way",
                "changed",
            ]);
        }
        operation.secured(scheme, who).problems(&["unauthorised", "forbidden"])
    }
}

/// The [`PathParameter`] of `{tenant}`, and of ids that an earlier response gave.
pub fn path_parameter(name: &str) -> (RefOr<Schema>, &'static str) {
    match name {
        "tenant" => (pattern(decimal(u32::MAX.into())), "The tenant."),
        _ => (any_text(), "As an earlier response gave it."),
    }
}

impl Endpoint {
    /// Runs an admitted request where its route belongs.
    pub async fn call(&self, mut request: Request) -> Result<Reply, Problem> {
        let declared = &self.declared;
        if let Some((name, _)) = request.query.iter().find(|(name, _)| !declared.queries.contains(&name.as_str())) {
            let name: String = name.chars().filter(|c| !c.is_control()).take(64).collect();
            let problem = request.problem(
                "unknown-parameter",
                &format!("There is no parameter “{name}”."),
                &format!("没有名为“{name}”的参数。"),
            );
            return Err(problem.at(name.as_str()));
        }
        if declared.has_optional_body && request.body.is_empty() {
            request.body = b"{}".to_vec();
        }
        request.identify_write();
        let mut reply = match declared.topic {
            Some(_) => self.leader.call(request, if declared.method == "GET" { Resend::OnFailure } else { Resend::Never }).await?,
            None => (self.handler)(request).await?,
        };
        if reply.status == 200 {
            reply.status = declared.status;
        }
        Ok(reply)
    }
}
