//! The requests that are about the edge itself: health, readiness, metrics and drain.
//!
//! An edge knows the tokens of its configuration file. It asks a data node about any other, and has one record a drain.

use crate::cluster::Link;
use crate::mirror::{Copies, Mirror};
use crate::shards::{Shard, Shards};
use axum::extract::{ConnectInfo, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::{Mutex, RwLock};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::bucket::Bucket;
use tidegate_model::{Millis, NodeId, Timestamp};
use tidegate_router::admission::Admission;
use tidegate_router::audit::Actor;
use tidegate_router::auth::{ADMIN_TOKEN_BYTES_MAX, AdminGrant, Admins, Permission};
use tidegate_router::gauge::Gauges;
use tokio::sync::Notify;

/// An older report of a data node does not count for readiness.
const REPORT_LASTS: Duration = Duration::from_secs(5);

/// How often one address may have a data node check a token, and how many addresses are remembered.
const CHECKS_PER_SECOND: u32 = 5;
const CHECKS_BURST: u32 = 20;
const ADDRESSES_MAX: usize = 4_096;

/// What the routes read.
pub(super) struct Own {
    pub(super) shards: Arc<Shards>,
    pub(super) copies: Arc<Copies>,
    pub(super) mirror: Arc<Mirror>,
    pub(super) admission: Arc<Admission>,
    pub(super) gauges: Gauges,
    pub(super) admins: RwLock<Admins>,
    pub(super) checks: Mutex<HashMap<Option<IpAddr>, Bucket>>,
    pub(super) is_draining: AtomicBool,
    pub(super) was_ready: AtomicBool,
    pub(super) drain_wanted: Notify,
}

type Edge = State<Arc<Own>>;

pub(super) fn router(own: &Arc<Own>, link: &Link) -> Router {
    let no_cells = || async { Problem::not_found("unknown", "an edge has no cells; send this request to a data node").at("cell") };
    Router::new()
        .route("/healthz", get(|| async { Json(json!({ "status": "alive" })) }))
        .route("/readyz", link.check_ready(get(readyz)))
        .route("/metrics", get(metrics))
        .route("/v1/drain", post(drain))
        .route("/v1/cells/{cell}/lead", post(no_cells))
        .layer(axum::middleware::map_response(forbid_caching))
        .with_state(Arc::clone(own))
}

async fn forbid_caching(mut response: Response) -> Response {
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

impl Own {
    fn is_up(&self, shard: &Shard) -> bool {
        let is_ready = |node: &NodeId| self.shards.report(*node).is_some_and(|(report, age)| report.ready && age < REPORT_LASTS);
        shard.nodes.iter().any(|node| is_ready(node) && self.shards.is_connected(*node))
    }

    /// At first it needs the tenants of every shard that is up. Later one shard is enough: all edges would fail together otherwise.
    fn is_ready(&self) -> bool {
        let mut up = self.shards.list();
        up.retain(|shard| self.is_up(shard));
        let heard = up.iter().filter(|shard| self.copies.has_heard(shard.id)).count();
        let is_ready = heard > 0 && self.shards.is_loaded() && (heard == up.len() || self.was_ready.load(Relaxed));
        self.was_ready.fetch_or(is_ready, Relaxed);
        is_ready
    }

    fn count_check(&self, address: Option<IpAddr>) -> Result<(), Problem> {
        let (mut checks, now) = (self.checks.lock(), Timestamp(crate::system::wall_ms()));
        if checks.len() >= ADDRESSES_MAX {
            checks.clear();
        }
        let taken = checks.entry(address).or_insert_with(|| Bucket::new(CHECKS_PER_SECOND, CHECKS_BURST, now)).take(now);
        taken.map_err(|wait| Problem::of("rate-limited", "too many requests from this address; slow down").after(wait))
    }

    /// The grant of a request's token, if it is node-wide and permits `need`.
    async fn allow(&self, head: &Parts, need: Permission) -> Result<AdminGrant, Problem> {
        let refused = |slug, detail: &str| Problem::of(slug, detail.to_owned()).at("Authorization");
        let token = bearer(&head.headers)
            .ok_or_else(|| refused("unauthorised", "send exactly one header Authorization: Bearer <token>"))?;
        let mut grant = self.admins.read().check(token).cloned();
        if grant.is_none() && token.len() <= ADMIN_TOKEN_BYTES_MAX {
            self.count_check(client(head))?;
            let busy = || Problem::of("busy", "no data node can check this token now; try again").after(Millis(1_000));
            grant = self.mirror.holder(token).await.ok_or_else(busy)?;
        }
        let grant = grant.ok_or_else(|| refused("unauthorised", "unknown token"))?;
        if !grant.role.may(need) {
            return Err(refused("forbidden", &format!("{need} is needed; this token has the role {}", grant.role)));
        }
        if grant.tenant.is_some() {
            return Err(refused("forbidden", "this token is limited to one tenant; a node-wide token is needed"));
        }
        Ok(grant)
    }
}

fn client(head: &Parts) -> Option<IpAddr> {
    head.extensions.get::<ConnectInfo<SocketAddr>>().map(|client| client.0.ip())
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let mut values = headers.get_all(header::AUTHORIZATION).iter();
    let (Some(value), None) = (values.next(), values.next()) else { return None };
    value.to_str().ok()?.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")).map(|(_, token)| token)
}

async fn readyz(State(own): Edge) -> Result<Json<Value>, Problem> {
    if own.is_draining.load(Relaxed) {
        Err(Problem::of("closed", "the node is draining"))
    } else if own.is_ready() {
        Ok(Json(json!({ "status": "ready" })))
    } else {
        Err(Problem::of("closed", "this edge reaches no shard that is ready, or is still copying the tenants' settings"))
    }
}

async fn drain(State(own): Edge, head: Parts) -> Result<Response, Problem> {
    let AdminGrant { name, role, token, .. } = own.allow(&head, Permission::Drain).await?;
    let from = client(&head).map(|address| address.to_string()).unwrap_or_default();
    if !own.mirror.record_drain(Actor { name: name.clone(), role: role.word().to_owned(), token, from }).await {
        return Err(Problem::of("audit-failed", "no data node could record the drain; stop this edge with SIGTERM"));
    }
    let is_first = !own.is_draining.swap(true, Relaxed);
    tracing::info!(by = name, is_first, "drain requested");
    own.drain_wanted.notify_one();
    Ok((StatusCode::ACCEPTED, Json(json!({ "draining": true, "first": is_first }))).into_response())
}

async fn metrics(State(own): Edge, head: Parts) -> Result<Response, Problem> {
    own.allow(&head, Permission::ReadFigures).await?;
    let (queues, tenants, shards) = (own.gauges.read(), own.admission.counts(), own.shards.list());
    let mut text = String::new();
    let mut add = |name: &str, help: &str, samples: Vec<(String, u64)>| {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        text.push_str(&format!("# HELP {name} {help}\n# TYPE {name} {kind}\n"));
        text.extend(samples.iter().map(|(labels, value)| format!("{name}{labels} {value}\n")));
        text.push('\n');
    };
    let (lengths, limits) = queues
        .iter()
        .map(|queue| ((label("queue", &queue.name), queue.length), (label("queue", &queue.name), queue.limit)))
        .unzip();
    add("tidegate_queue_length", "Entries in an internal queue of the node", lengths);
    add("tidegate_queue_limit", "Capacity of the internal queue", limits);
    let (admitted, refused) = tenants
        .iter()
        .map(|(id, counts)| ((label("tenant", id.0), counts.admitted), (label("tenant", id.0), counts.refused)))
        .unzip();
    add("tidegate_admission_admitted_total", "New customers who were admitted, on all channels", admitted);
    add("tidegate_admission_refused_total", "Attempts of new customers that were refused because of overload", refused);
    let up = shards.iter().map(|shard| (label("shard", shard.id), u64::from(own.is_up(shard)))).collect();
    add("tidegate_edge_shard_up", "1 while this edge reaches a ready node of the shard", up);
    for (name, help, value) in own.gauges.exported() {
        add(name, help, vec![(String::new(), value)]);
    }
    Ok(([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], text).into_response())
}

/// For values that need no escaping.
fn label(name: &str, value: impl std::fmt::Display) -> String {
    format!("{{{name}=\"{value}\"}}")
}
