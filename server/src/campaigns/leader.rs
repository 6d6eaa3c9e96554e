//! Mounts the operations in the API, and carries each to the [`Leader`] of the first cell, which has the campaigns.

use super::error::{Error, ErrorKind, Language, Result, text};
use super::operation::{Operation, Request, Route};
use crate::workforce::{PASSED_BYTES_MAX, deflate, inflate, no_leader, pass_to_leader, problem, refusal, reply_of, response_of};
use axum::http::StatusCode;
use axum::http::header::ACCEPT_LANGUAGE;
use parking_lot::RwLock;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{SeatId, TenantId};
use tidegate_router::cluster::{Cluster, Passed};
use tidegate_router::http::Api;
use tidegate_router::internal::{MountedRequest, MountedRoute, mount};
use tidegate_workforce::internal::{Response, language_of};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

/// The method of a request that is passed to the leader. No HTTP method has a space, so no callback can pose as one.
pub(crate) const PASSED: &str = "CALL CAMPAIGNS";
/// How long a node's own call is repeated.
const PATIENCE: Duration = Duration::from_secs(8);
const PAUSE: Duration = Duration::from_millis(100);

type Handler = Arc<dyn Fn(Request, &[u8]) -> Result<BoxFuture<Result<Response>>> + Send + Sync>;

pub(crate) struct Leader {
    cluster: Option<Cluster>,
    handlers: RwLock<HashMap<&'static str, Handler>>,
}

/// A request without its body. Nodes of different releases exchange it as JSON, so a new field needs a default.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Call {
    operation: String,
    tenant: u32,
    seat: Option<u64>,
    accept_language: String,
    parameters: Vec<(String, String)>,
}

impl Call {
    fn language(&self) -> Language {
        language_of(&self.accept_language)
    }
}

impl Leader {
    pub(crate) fn new(cluster: Option<Cluster>) -> Arc<Self> {
        Arc::new(Self { cluster, handlers: RwLock::default() })
    }

    /// Serves operations for as long as their state lives. Call it before the API's router is made.
    pub(crate) fn mount<S: Send + Sync + 'static>(self: &Arc<Self>, api: &Api, state: &Arc<S>, operations: Vec<Operation<S>>) {
        for Operation { name, route, handler } in operations {
            let state = Arc::downgrade(state);
            let bound: Handler = Arc::new(move |request, body| handler(state.upgrade().ok_or_else(no_leader)?, request, body));
            self.handlers.write().insert(name, bound);
            let Some(route) = route.map(Arc::new) else { continue };
            let leader = Arc::clone(self);
            let mounted = MountedRoute {
                method: route.method,
                path: route.path,
                admits: Some(route.admits),
                action: route.audit,
                body_bytes_max: route.body_bytes_max,
                handler: Box::new(move |request| Box::pin(Arc::clone(&leader).serve(name, Arc::clone(&route), request))),
            };
            mount(api, vec![mounted]);
        }
    }

    async fn serve(
        self: Arc<Self>,
        name: &str,
        route: Arc<Route>,
        sent: MountedRequest,
    ) -> Result<axum::response::Response, Problem> {
        let call = Call {
            operation: name.to_owned(),
            tenant: sent.tenant.0,
            seat: sent.caller.and_then(|caller| caller.agent).map(|(seat, _)| seat.0),
            accept_language: sent.headers.get(ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned(),
            parameters: [&sent.parameters[..], &sent.query].concat(),
        };
        route.check_query(&sent.query).map_err(|error| problem(&error, call.language()))?;
        let mut reply = self.run(call, sent.body.to_vec(), route.method == "GET").await?;
        if reply.line.0 == StatusCode::OK.as_str() {
            reply.line.0 = route.status.to_string();
        }
        response_of(reply)
    }

    /// Calls an internal operation from any data node. It may run more than once.
    pub(crate) async fn call<R: DeserializeOwned>(&self, tenant: TenantId, name: &str, body: &impl Serialize) -> Result<R> {
        let call = Call { operation: name.to_owned(), tenant: tenant.0, ..Call::default() };
        let (body, began) = (serde_json::to_vec(body).map_err(Error::internal)?, Instant::now());
        loop {
            let reply = self.run(call.clone(), body.clone(), true).await.map_err(|_| no_leader())?;
            let kind = match reply.line.0.as_str() {
                "200" => return serde_json::from_slice(&reply.body).map_err(Error::internal),
                "404" => ErrorKind::NotFound,
                "503" => ErrorKind::Busy,
                "500" => ErrorKind::Internal,
                _ => ErrorKind::Refused,
            };
            if kind != ErrorKind::Busy || began.elapsed() > PATIENCE {
                let problem: serde_json::Value = serde_json::from_slice(&reply.body).unwrap_or_default();
                let detail = problem["detail"].as_str().unwrap_or_default();
                return Err(Error::new(kind, text(detail, detail)));
            }
            sleep(PAUSE).await;
        }
    }

    async fn run(&self, call: Call, body: Vec<u8>, may_repeat: bool) -> Result<Passed, Problem> {
        let Some(cluster) = &self.cluster else { return Ok(self.run_here(call, body).await) };
        let broken = || Problem::internal("the request cannot be passed to the leader");
        let headers = vec![("call".to_owned(), serde_json::to_vec(&call).map_err(|_| broken())?)];
        let passed = Passed { line: (PASSED.to_owned(), String::new()), headers, body };
        match pass_to_leader(cluster, &passed, may_repeat, call.language()).await? {
            Some(reply) => recoded(reply, inflate).await.ok_or_else(broken),
            None => Ok(self.run_here(call, passed.body).await),
        }
    }

    /// Answers another node. The reply is compressed, so that a large export fits.
    pub(crate) async fn answer(self: Arc<Self>, passed: Passed) -> Option<Passed> {
        let call: Call = serde_json::from_slice(&passed.headers.first()?.1).ok()?;
        let language = call.language();
        let reply = recoded(self.run_here(call, passed.body).await, deflate).await?;
        if reply.body.len() <= PASSED_BYTES_MAX {
            return Some(reply);
        }
        let large = text(
            "The response is too large to pass between nodes. Ask for CSV, or for parts with “after” and “limit”.",
            "响应过大，无法在节点间传递。请导出为 CSV，或用“after”和“limit”分批获取。",
        );
        recoded(refusal(&problem(&Error::new(ErrorKind::TooLarge, large), language)), deflate).await
    }

    async fn run_here(&self, call: Call, body: Vec<u8>) -> Passed {
        let (language, handler) = (call.language(), self.handlers.read().get(call.operation.as_str()).cloned());
        let request = Request { tenant: TenantId(call.tenant), language, seat: call.seat.map(SeatId), parameters: call.parameters };
        // Reading a list takes too long for a serving thread.
        let begun = spawn_blocking(move || handler.ok_or_else(no_leader)?(request, &body));
        let done = async { begun.await.map_err(Error::internal)??.await };
        done.await.map_or_else(|error| refusal(&problem(&error, language)), reply_of)
    }
}

async fn recoded(reply: Passed, code: fn(&[u8]) -> std::io::Result<Vec<u8>>) -> Option<Passed> {
    spawn_blocking(move || code(&reply.body).ok().map(|body| Passed { body, ..reply })).await.ok()?
}
