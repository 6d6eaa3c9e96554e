//! A feature's routes. A [`Route`] is [`Declared`] like any other, and its handler can also run on the leader.
//!
//! A [`RouteGroup`] describes its routes in the OpenAPI document, and binds them to the feature's state as [`Endpoint`]s. The API gives
//! those authentication, rates, the audit log, limits on bodies and idempotency keys.

mod access;
mod conventions;
mod declaration;
mod request;
#[cfg(test)]
mod tests;

pub use access::Access;
pub use conventions::{Conditions, PAGE_ROWS_MAX, Paging};
pub use declaration::{Declaration, Declared, PathParameter};
pub use request::{Reply, Request, person_id};

use crate::forwarded::{FORWARDED_BYTES_MAX, Topic};
use crate::leader::{Leader, Resend};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, decimal, pattern};
use tidegate_model::Millis;
use tidegate_model::port::BoxFuture;
use utoipa::openapi::tag::TagBuilder;
use utoipa::openapi::{OpenApi, RefOr, Schema};

/// The longest `Idempotency-Key`, in bytes.
pub const KEY_BYTES_MAX: usize = 128;

pub(crate) type Handler = Arc<dyn Fn(Request) -> BoxFuture<Result<Reply, Problem>> + Send + Sync>;

type UnboundHandler<S> = Box<dyn Fn(Arc<S>, Request) -> BoxFuture<Result<Reply, Problem>> + Send + Sync>;

/// A route of a tenant whose handler takes a feature's state `S`.
pub type Route<S> = Declared<UnboundHandler<S>>;

/// The routes of one feature.
#[must_use]
pub struct RouteGroup<S> {
    /// A tag that it adds to the document, with its description.
    tag: Option<(&'static str, &'static str)>,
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
        let mut route = Self::with_handler(method, path, access, Box::new(move |state, request| Box::pin(handler(state, request))));
        route.declared.is_keyed = method != "GET";
        route
    }

    /// A route on the leader that only nodes call, through [`Leader::call`].
    pub fn internal<F: Future<Output = Result<Reply, Problem>> + Send + 'static>(
        name: &'static str,
        topic: Topic,
        handler: impl Fn(Arc<S>, Request) -> F + Send + Sync + 'static,
    ) -> Self {
        Self::new("POST", "", Access::Roles(&[]), handler).named("", name, "").on_leader(topic)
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

    /// It answers 201 in place of 200.
    pub fn creates(mut self) -> Self {
        self.declared.status = 201;
        self
    }

    /// The same route for a state that has `S` as a part.
    pub fn within<T: 'static>(self, part: fn(&T) -> Arc<S>) -> Route<T> {
        self.map_handler(|handler| Box::new(move |whole: Arc<T>, request| handler(part(&whole), request)) as UnboundHandler<T>)
    }
}

impl<S: Send + Sync + 'static> RouteGroup<S> {
    /// These routes.
    pub fn new(routes: impl IntoIterator<Item = Route<S>>) -> Self {
        Self { tag: None, path_parameter, routes: routes.into_iter().collect() }
    }

    /// Adds a tag to the document.
    pub fn with_tag(self, name: &'static str, description: &'static str) -> Self {
        Self { tag: Some((name, description)), ..self }
    }

    /// Describes the parameters in its paths, in place of [`path_parameter`].
    pub fn path_parameters(self, path_parameter: PathParameter) -> Self {
        Self { path_parameter, ..self }
    }

    /// Adds the routes to a document.
    pub fn describe(self, document: &mut OpenApi) {
        if let Some((name, description)) = self.tag {
            document.tags.get_or_insert_default().push(TagBuilder::new().name(name).description(Some(description)).build());
        }
        for route in self.routes.into_iter().filter(|route| !route.declared.path.is_empty()) {
            route.describe(document, self.path_parameter, describe_admission);
        }
    }

    /// Serves the routes for as long as `state` lives, to other nodes too. Returns those of the HTTP API.
    pub fn bind(self, state: &Arc<S>, leader: &Arc<Leader>) -> Vec<Endpoint> {
        let mut endpoints = Vec::new();
        for Declared { mut declared, handler, .. } in self.routes {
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

/// Describes what the API does before any feature's handler runs.
fn describe_admission(declared: &Declaration, operation: Operation) -> Operation {
    let mut operation = operation.problems(&["bad-parameter", "unknown-parameter", "too-large", "no-such-route"]).problems(&[
        "unknown-tenant",
        "tenant-suspended",
        "tenant-deleted",
        "rate-limited",
        "busy",
        "timeout",
        "internal",
    ]);
    let Some((scheme, who)) = declared.access.security() else { return operation };
    if declared.is_keyed {
        let says =
            "Identifies this write. A retry with the same key on the same path is applied once and gets the original response.";
        let key = pattern(format!("^[!-~]{{1,{KEY_BYTES_MAX}}}$"));
        operation = operation.header("Idempotency-Key", key, says).problems(&["idempotency-conflict", "idempotency-under-way"]);
    }
    operation.secured(scheme, who).problems(&["unauthorised", "forbidden"])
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
        let paging = ["cursor", "limit"].into_iter().filter_map(|name| declared.paging?.own_name(name));
        let known: Vec<_> = declared.queries.iter().map(|(name, _)| *name).chain(paging).collect();
        if let Some((name, _)) = request.query.iter().find(|(name, _)| !known.contains(&name.as_str())) {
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
