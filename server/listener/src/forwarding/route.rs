//! Chooses where a request is answered: the shard by the directory, and the node by the client.
//!
//! A request goes to the next node if the first did not get it, or if it may be repeated. It goes to another shard if the first
//! answers `Elsewhere`, which says that nothing was changed.

use super::body::Content;
use super::client::{Failure, HEAD_BYTES_MAX};
use super::target::{self, Target};
use super::{CLIENT, ELSEWHERE, Forwarder, TENANT, TOPIC};
use axum::Router;
use axum::extract::{ConnectInfo, Request};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, Version, header};
use axum::response::{IntoResponse, Response};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tidegate_http::{Elsewhere, Problem};
use tidegate_model::{Millis, NodeId, ShardId, TenantId};
use tokio::time::{Instant, sleep, timeout};
use tower::Service;

/// How often a request follows its tenant, or waits for it.
const ROUNDS_MAX: usize = 12;
/// The longest wait of one round for a moving tenant.
const MOVE_PAUSE: Duration = Duration::from_millis(250);
/// How long a shard may need to start the accounts of a tenant that has arrived.
const SETTLING: Duration = Duration::from_secs(3);
const RETRY_AFTER: Millis = Millis(1_000);

/// A request that can be sent more than once.
pub(super) struct Passed {
    head: Parts,
    content: Content,
}

impl Passed {
    pub(super) const fn new(head: Parts, content: Content) -> Self {
        Self { head, content }
    }

    async fn read(mut head: Parts, body: axum::body::Body) -> Result<Self, Problem> {
        for own in [CLIENT, TENANT, TOPIC] {
            head.headers.remove(own);
        }
        let content = Content::read(&head.headers, body).await;
        Ok(Self { head, content: content.map_err(|_| Problem::malformed("the body is incomplete"))? })
    }

    fn client(&self) -> Option<SocketAddr> {
        self.head.extensions.get::<ConnectInfo<SocketAddr>>().map(|ConnectInfo(address)| *address)
    }

    /// Equal for the requests of one token, or else of one address, so that their rates are counted on one node.
    fn affinity(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        match target::bearer(&self.head) {
            Some(token) => token.hash(&mut hasher),
            None => self.client().map(|address| address.ip()).hash(&mut hasher),
        }
        hasher.finish()
    }

    fn head_bytes(&self) -> usize {
        let fields = self.head.headers.iter().map(|(name, value)| name.as_str().len() + value.len() + 32);
        self.head.method.as_str().len() + self.head.uri.to_string().len() + fields.sum::<usize>()
    }

    fn head_for_node(&self, tenant: Option<TenantId>) -> Parts {
        let mut head = self.head.clone();
        // Only as HTTP/1.1 may a request have a path without an authority.
        head.version = Version::HTTP_11;
        // HTTP/2 drops every header that `Connection` names, so a client could hide its own address from the limits and the audit.
        head.headers.remove(header::CONNECTION);
        if head.headers.contains_key(header::UPGRADE) {
            head.headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        }
        let client = self.client().and_then(|address| HeaderValue::try_from(address.to_string()).ok());
        head.headers.extend(client.map(|address| (CLIENT, address)));
        head.headers.extend(tenant.map(|tenant| (TENANT, HeaderValue::from(tenant.0))));
        head
    }
}

impl Forwarder {
    /// Answers a client's request, with `routes` or at another shard.
    pub(crate) async fn handle(&self, routes: &Router, request: Request) -> Response {
        let (head, body) = request.into_parts();
        let target = target::of(&head);
        let is_named = matches!(target, Target::Named(_));
        let (mut tenant, mut shard) = match target {
            Target::ThisNode => return routes.clone().call(Request::from_parts(head, body)).await.into_response(),
            Target::Tenant(tenant) => (Some(tenant), None),
            // Shard 1 may have names from before there was a directory.
            Target::Named(name) => (self.shards.tenant_named(&name), Some(ShardId::FIRST)),
            Target::Unknown => (None, self.shards.own()),
        };
        // A deleted tenant's shard may have been removed since. Every shard has the record of the deletion.
        let entry = tenant.map(|tenant| self.shards.locate(tenant));
        if entry.is_some_and(|entry| entry.is_deleted && !self.shards.list().contains(&entry.shard)) {
            let request = Request::from_parts(head, body);
            if self.shards.own().is_none() {
                return self.at_any_shard(request).await;
            }
            return routes.clone().call(request).await.into_response();
        }
        let may_cross = target::may_cross_regions(head.uri.path());
        if let Some(refusal) = tenant.filter(|_| !may_cross).and_then(|tenant| self.refuse_region(tenant)) {
            return refusal;
        }
        if tenant.is_none() && !may_cross && shard.is_some_and(|shard| !self.shards.is_in_own_region(shard)) {
            shard = self.shards.own();
        }
        let mut passed = match Passed::read(head, body).await {
            Ok(passed) => passed,
            Err(problem) => return readable(problem),
        };
        let mut changes = self.shards.changes();
        for round in 1..=ROUNDS_MAX {
            shard = tenant.map(|tenant| self.shards.locate(tenant).shard).or(shard);
            let (asked, response) = match shard {
                Some(shard) if Some(shard) == self.shards.own() => {
                    let Some(body) = passed.content.take() else { break };
                    (shard, routes.clone().call(Request::from_parts(passed.head.clone(), body)).await.into_response())
                }
                Some(shard) => {
                    (shard, self.at_shard(shard, tenant, &mut passed).await.unwrap_or_else(|failure| self.failed(failure)))
                }
                None => self.at_nearest_shard(&mut passed).await,
            };
            let Some(&Elsewhere(found)) = response.extensions().get::<Elsewhere>() else {
                let may_repeat = is_named && round < ROUNDS_MAX && !passed.content.is_spent();
                if may_repeat
                    && let Some(tenant) = tenant
                    && self.has_met_move(tenant, asked, response.status()).await
                {
                    continue;
                }
                return response;
            };
            if self.shards.locate(found).shard == asked {
                self.shards.refresh().await;
            }
            changes.mark_unchanged();
            let entry = self.shards.locate(found);
            if entry.shard == asked && !entry.is_moving {
                return response;
            }
            drop(response);
            if let Some(refusal) = (!may_cross).then(|| self.refuse_region(found)).flatten() {
                return refusal;
            }
            if passed.content.is_spent() {
                break;
            }
            if entry.shard == asked {
                drop(timeout(MOVE_PAUSE, changes.changed()).await);
            }
            tenant = Some(found);
        }
        readable(moving())
    }

    /// Whether a move may have caused this status, so that the request should be repeated. An account stops at one shard a moment
    /// before it starts at the other, and a provider would take a 404 or a 401 as final.
    async fn has_met_move(&self, tenant: TenantId, asked: ShardId, status: StatusCode) -> bool {
        if !matches!(status, StatusCode::UNAUTHORIZED | StatusCode::NOT_FOUND | StatusCode::SERVICE_UNAVAILABLE) {
            return false;
        }
        let entry = self.shards.locate(tenant);
        if entry.shard != asked || entry.move_number == 0 {
            return entry.shard != asked;
        }
        let now = Instant::now();
        let is_settling = if entry.is_moving {
            entry.is_committed
        } else {
            let mut arrivals = self.arrivals.lock();
            let arrival = arrivals.entry(tenant).or_insert((entry.move_number, now));
            if arrival.0 != entry.move_number {
                *arrival = (entry.move_number, now);
            }
            now < arrival.1 + SETTLING
        };
        if is_settling {
            sleep(MOVE_PAUSE).await;
        }
        is_settling
    }

    /// Answers what an edge has no route for.
    pub(super) async fn at_any_shard(&self, request: Request) -> Response {
        let (head, body) = request.into_parts();
        if target::is_about_node(head.uri.path()) || !head.uri.path().starts_with('/') || head.method == axum::http::Method::CONNECT
        {
            return Problem::of("no-such-route", "an edge node has no such path").into_response();
        }
        match Passed::read(head, body).await {
            Ok(mut passed) => self.at_nearest_shard(&mut passed).await.1,
            Err(problem) => readable(problem),
        }
    }

    /// Tries the shards of this node's region first, and says which one answered.
    async fn at_nearest_shard(&self, passed: &mut Passed) -> (ShardId, Response) {
        let mut shards: Vec<_> =
            self.shards.list().into_iter().map(|shard| (!self.shards.is_in_own_region(shard), shard)).collect();
        shards.retain(|(is_far, _)| !is_far || target::may_cross_regions(passed.head.uri.path()));
        shards.sort_unstable();
        let mut worst = Failure::Unsent;
        for (_, shard) in shards {
            match self.at_shard(shard, None, passed).await {
                Ok(response) => return (shard, response),
                Err(Failure::Unsent) => {}
                Err(Failure::Lost) => worst = Failure::Lost,
            }
            if worst == Failure::Lost && !passed.head.method.is_safe() {
                break;
            }
        }
        (ShardId::FIRST, self.failed(worst))
    }

    async fn at_shard(&self, shard: ShardId, tenant: Option<TenantId>, passed: &mut Passed) -> Result<Response, Failure> {
        if passed.head_bytes() > HEAD_BYTES_MAX as usize {
            return Ok(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE.into_response());
        }
        let (nodes, mut worst) = (self.shards.nodes_for(shard, tenant.unwrap_or(TenantId(0)), passed.affinity()), Failure::Unsent);
        // Twice, because a node's first failure may only show that its connection was old.
        for node in nodes.iter().chain(&nodes) {
            match self.at_node(*node, tenant, passed).await {
                Ok(response) => return Ok(response),
                Err(Failure::Unsent) => {}
                Err(Failure::Lost) => worst = Failure::Lost,
            }
            if passed.content.is_spent() || worst == Failure::Lost && !target::is_repeatable(&passed.head) {
                break;
            }
        }
        Err(worst)
    }

    pub(super) async fn at_node(&self, node: NodeId, tenant: Option<TenantId>, passed: &mut Passed) -> Result<Response, Failure> {
        let (peer, head) = (self.peer(node), passed.head_for_node(tenant));
        let mut response = peer.send(self.shards.wire(), head, &mut passed.content, self.draining.subscribe()).await?;
        self.counts.forwarded.fetch_add(1, Relaxed);
        if let Some(tenant) = response.headers_mut().remove(ELSEWHERE).and_then(|id| id.to_str().ok()?.parse().ok()) {
            response.extensions_mut().insert(Elsewhere(TenantId(tenant)));
        }
        Ok(response)
    }

    fn refuse_region(&self, tenant: TenantId) -> Option<Response> {
        let problem = self.shards.wrong_region(tenant)?;
        self.counts.wrong_region.fetch_add(1, Relaxed);
        Some(readable(problem))
    }

    fn failed(&self, failure: Failure) -> Response {
        self.counts.failed.fetch_add(1, Relaxed);
        let problem = match failure {
            Failure::Unsent => Problem::of("busy", "no node that can answer this request is reachable; try again"),
            Failure::Lost => Problem::of("timeout", "the node that had the request was lost; it may or may not have been applied"),
        };
        readable(problem.after(RETRY_AFTER))
    }
}

/// The response of a node that was sent a request for a tenant that it does not have.
pub(super) fn elsewhere(tenant: TenantId) -> Response {
    let mut response = readable(moving());
    response.extensions_mut().insert(Elsewhere(tenant));
    response
}

fn moving() -> Problem {
    Problem::of("busy", "the tenant is moving to other nodes, and nothing was changed; try again").after(RETRY_AFTER)
}

/// A response that a page of any origin may read: it holds nothing of the tenant's.
fn readable(problem: Problem) -> Response {
    ([(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"), (header::CACHE_CONTROL, "no-store")], problem).into_response()
}
