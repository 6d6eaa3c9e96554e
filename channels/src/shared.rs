//! What web chat, desks and file transfers share on a node: configuration, ports, counters, and the checks of origins and tokens.
//!
//! Each of the three has a service of its own, with its routes, its limits and its drain. None of them imports another.

mod admitted;
pub(crate) mod inboxes;
pub(crate) mod placement;

use crate::bucket::Bucket;
use crate::channel::Host;
use crate::config::{Config, ConfigError, WebLimits, origin_allowed};
use crate::gauges::{Counters, Gauge, Level, Slot, bump};
use crate::problem;
use crate::request::bearer;
use admitted::Admitted;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header, request};
use dashmap::DashMap;
use inboxes::{Inboxes, LiveInbox};
use parking_lot::RwLock;
use placement::Placement;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tidegate_http::Problem;
use tidegate_model::port::{AgentGrant, AuthError, Authenticator, CustomerGrant, Ingress, PortError, SeatPort};
use tidegate_model::{ConversationId, Millis, TenantId, Timestamp};
use tokio::time::Instant;
use tower_http::cors::{AllowOrigin, CorsLayer};

/// What every connection shares.
pub struct Shared {
    /// Without its inboxes, names of accounts and desk origins, which change.
    pub(crate) config: Config,
    pub(crate) desk_origins: RwLock<Vec<String>>,
    pub(crate) inboxes: Arc<Inboxes>,
    pub(crate) ingress: Arc<dyn Ingress>,
    pub(crate) desk_port: Arc<dyn SeatPort>,
    pub(crate) auth: Arc<dyn Authenticator>,
    pub(crate) counters: Counters,
    /// A customer's posts and file transfers count against one rate.
    pub(crate) rates: Rates,
    pub(crate) admitted: Admitted,
    /// Only in a cluster.
    pub(crate) placement: OnceLock<Arc<dyn Placement>>,
    /// None on an edge, which forwards the requests that need it.
    pub(crate) node: OnceLock<Arc<dyn crate::node::Node>>,
    started: Instant,
}

/// A token that was found good.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Admission {
    /// Who.
    pub grant: CustomerGrant,
    /// Whether this one may write: anonymous visitors of a verified-only inbox may not.
    pub may_write: bool,
}

/// Rates of conversations that speak by HTTP: one bucket each, as a connection has.
#[derive(Debug)]
pub(crate) struct Rates {
    buckets: DashMap<(TenantId, ConversationId), Bucket>,
    limits: WebLimits,
    swept: AtomicU64,
}

impl Rates {
    pub(crate) fn new(limits: WebLimits) -> Self {
        Self { buckets: DashMap::new(), limits, swept: AtomicU64::new(0) }
    }

    pub(crate) fn gauge(&self, name: &'static str) -> Gauge {
        Gauge { name, used: self.buckets.len(), limit: self.limits.connections }
    }

    /// Takes one token of the conversation.
    pub(crate) fn take(&self, grant: &CustomerGrant, now: Timestamp) -> Result<(), Problem> {
        if self.buckets.len() >= self.limits.connections {
            // A full bucket is as good as none. Sweeping is linear, so it happens once a second at most.
            let last = self.swept.load(Ordering::Relaxed);
            if now.0 >= last.saturating_add(1_000)
                && self.swept.compare_exchange(last, now.0, Ordering::Relaxed, Ordering::Relaxed).is_ok()
            {
                self.buckets.retain(|_, bucket| !bucket.is_full(now));
            }
            if self.buckets.len() >= self.limits.connections {
                return Err(problem::busy(Millis(1_000)));
            }
        }
        let fresh = || Bucket::new(self.limits.frames_per_second, self.limits.frames_burst, now);
        self.buckets.entry((grant.tenant, grant.conversation)).or_insert_with(fresh).take(now).map_err(problem::rate_limited)
    }
}

impl Shared {
    /// Checks the configuration.
    ///
    /// # Errors
    /// [`ConfigError`] when the configuration cannot work.
    pub fn new(
        mut config: Config,
        ingress: Arc<dyn Ingress>,
        seats: Arc<dyn SeatPort>,
        auth: Arc<dyn Authenticator>,
    ) -> Result<Arc<Self>, ConfigError> {
        config.check()?;
        Ok(Arc::new(Self {
            ingress,
            desk_port: seats,
            auth,
            counters: Counters::default(),
            rates: Rates::new(config.web),
            inboxes: Arc::new(Inboxes::take_from(&mut config)),
            desk_origins: RwLock::new(std::mem::take(&mut config.desk_origins)),
            admitted: Admitted::default(),
            placement: OnceLock::new(),
            node: OnceLock::new(),
            started: Instant::now(),
            config,
        }))
    }

    /// The inboxes that are served.
    pub fn inboxes(&self) -> Arc<Inboxes> {
        Arc::clone(&self.inboxes)
    }

    /// Lets this node serve the tenants of other shards. Only the first call counts.
    pub fn place_with(&self, placement: Arc<dyn Placement>) {
        self.placement.get_or_init(|| placement);
    }

    /// Refuses a tenant that this node may not serve, or not yet.
    pub(crate) fn check_placement(&self, tenant: TenantId) -> Result<(), Problem> {
        self.placement.get().map_or(Ok(()), |placement| placement.check(tenant))
    }

    /// Lets the pages of the inboxes' origins call the routes of customers.
    pub(crate) fn cors(&self) -> CorsLayer {
        let inboxes = self.inboxes();
        CorsLayer::new()
            .allow_origin(AllowOrigin::predicate(move |origin: &HeaderValue, _: &request::Parts| {
                origin.to_str().is_ok_and(|origin| inboxes.any_allows(origin))
            }))
            .allow_methods([Method::GET, Method::POST])
            .allow_headers([
                header::AUTHORIZATION,
                header::CONTENT_TYPE,
                HeaderName::from_static("last-event-id"),
                header::IF_NONE_MATCH,
            ])
            .expose_headers([header::ETAG, header::CONTENT_DISPOSITION])
            .max_age(Duration::from_secs(600))
    }

    /// A place under `level`, or the response that there is none.
    pub(crate) fn place(&self, level: &Arc<Level>, retry_after: Millis) -> Result<Slot, Problem> {
        level.slot().ok_or_else(|| {
            bump(&self.counters.connections_refused);
            problem::busy(retry_after)
        })
    }

    /// Monotonic time since the start.
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    /// The wall clock, for display.
    pub(crate) fn wall(&self) -> Timestamp {
        Timestamp(SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |span| span.as_millis() as u64))
    }

    /// Largest file that may be sent; 0 where there is no place for files.
    pub(crate) fn file_bytes_max(&self) -> u64 {
        self.config.blobs.as_ref().map_or(0, |blobs| blobs.largest())
    }

    /// An instant of the runtime's clock for a time of ours.
    pub(crate) fn instant(&self, at: Timestamp) -> Instant {
        // A deadline that never comes is a day away: the loop looks again then.
        self.started + Duration::from_millis(at.0.min(self.now().0.saturating_add(86_400_000)))
    }

    /// Whether any inbox lets this origin in; no origin is let in.
    pub(crate) fn any_inbox_allows(&self, headers: &HeaderMap) -> Result<Option<String>, Problem> {
        let Some(origin) = origin_of(headers)? else { return Ok(None) };
        if self.inboxes.any_allows(&origin) {
            return Ok(Some(origin));
        }
        bump(&self.counters.origins_refused);
        Err(foreign_origin())
    }

    /// Whether a desk may come from this origin.
    pub(crate) fn desk_allows(&self, headers: &HeaderMap) -> Result<(), Problem> {
        self.check_origin(&self.desk_origins.read(), origin_of(headers)?.as_deref())
    }

    /// Refuses an origin that is not among `allowed`; no origin is let in.
    pub(crate) fn check_origin(&self, allowed: &[String], origin: Option<&str>) -> Result<(), Problem> {
        if origin.is_some_and(|origin| !origin_allowed(allowed, origin)) {
            bump(&self.counters.origins_refused);
            return Err(foreign_origin());
        }
        Ok(())
    }

    /// Counts a token that was refused.
    pub(crate) fn bad_token(&self, error: AuthError) -> Problem {
        bump(&self.counters.tokens_refused);
        problem::of_auth(error)
    }

    /// Checks a customer's token and whether its inbox takes this origin.
    pub(crate) fn admit(&self, token: &str, origin: Option<&str>) -> Result<Admission, Problem> {
        let grant = self.auth.customer(token).map_err(|error| self.bad_token(error))?;
        let (_, may_write) = self.check_grant(&grant, origin)?;
        let fresh_expiry_s = (self.config.clock)().saturating_add(self.config.web.token.as_secs());
        self.admitted.note_token(&grant, token, fresh_expiry_s, self.now());
        Ok(Admission { grant, may_write })
    }

    /// The inbox of a grant if it exists and takes this origin, and whether the customer may write to it.
    pub(crate) fn check_grant(&self, grant: &CustomerGrant, origin: Option<&str>) -> Result<(Arc<LiveInbox>, bool), Problem> {
        self.check_placement(grant.tenant)?;
        self.ingress.check_active(grant.tenant).map_err(|error| problem::of_port(&error))?;
        let live = self.inbox_of(grant)?;
        self.check_origin(&live.inbox.origins, origin)?;
        let may_write = !live.inbox.verified_only || !grant.customer.is_none();
        Ok((live, may_write))
    }

    /// The inbox of a grant.
    pub(crate) fn inbox_of(&self, grant: &CustomerGrant) -> Result<Arc<LiveInbox>, Problem> {
        self.inboxes.of(grant.tenant, grant.account).ok_or_else(|| {
            let foreign = self.bad_token(AuthError::Audience);
            let was_deleted = self.inboxes.was_deleted(grant.tenant, grant.account);
            if was_deleted { Problem::of("unknown-inbox", "this chat is no longer available") } else { foreign }
        })
    }

    /// Checks an agent's token, and that the agent was not disabled or removed since; with the token's generation.
    pub(crate) async fn admit_agent(&self, token: &str) -> Result<(AgentGrant, Option<u32>), Problem> {
        let (grant, generation) = self.auth.agent_with_generation(token).map_err(|error| self.bad_token(error))?;
        let mut placed = self.check_placement(grant.tenant);
        // A node that has just started, or has just learned of a shard, hears from it within moments.
        for _ in 0..40 {
            if !placed.as_ref().is_err_and(|problem| problem.retry_after.is_some()) {
                break;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
            placed = self.check_placement(grant.tenant);
            // The shard's epoch may only now be known.
            self.auth.agent(token).map_err(|error| self.bad_token(error))?;
        }
        placed?;
        self.check_generation(&grant, generation).await?;
        Ok((grant, generation))
    }

    /// Refuses a token from before its agent was disabled or removed, and a suspended tenant's agent who is not in a call.
    pub(crate) async fn check_generation(&self, grant: &AgentGrant, generation: Option<u32>) -> Result<(), Problem> {
        let active = self.ingress.check_active(grant.tenant);
        if active == Err(PortError::Deleted) || (active.is_ok() && generation.is_none()) {
            return active.map_err(|error| problem::of_port(&error));
        }
        let mut status = self.desk_port.status(grant.tenant, grant.seat).await;
        // A busy cell, or a tenant on its way to another one, is no reason to close a desk.
        for _ in 0..40 {
            if !matches!(status, Err(PortError::Busy { .. } | PortError::AskAgain { .. })) {
                break;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
            status = self.desk_port.status(grant.tenant, grant.seat).await;
        }
        if !status.as_ref().is_ok_and(|status| status.is_in_call) {
            active.map_err(|error| problem::of_port(&error))?;
        }
        match status {
            // A later generation is fine: this node has not seen it yet.
            Ok(status) if generation.is_some_and(|own| own < status.generation) => {
                bump(&self.counters.tokens_refused);
                Err(Problem::of("unauthorised", "this agent was disabled or removed; ask an administrator for a new link"))
            }
            // The command that follows is refused if no node has the tenant.
            Ok(_) | Err(PortError::Unknown) => Ok(()),
            Err(error) => Err(problem::of_port(&error)),
        }
    }

    /// Lets web chat and desks ask the host's node who has a contact. Until then, no inbox offers video.
    pub fn enable_video(&self, host: &Host) {
        if let Some(node) = &host.node {
            self.node.get_or_init(|| Arc::clone(node));
        }
    }
}

/// The customer whose token a request bears, in its header or else in `query`.
pub(crate) fn admit(shared: &Shared, headers: &HeaderMap, query: Option<&str>) -> Result<Admission, Problem> {
    let origin = shared.any_inbox_allows(headers)?;
    let token = bearer(headers).or(query);
    let missing = || Problem::of("unauthorised", "send Authorization: Bearer with a session token");
    shared.admit(token.ok_or_else(missing)?, origin.as_deref())
}

/// The agent whose token a request bears.
pub(crate) async fn agent(shared: &Shared, headers: &HeaderMap) -> Result<AgentGrant, Problem> {
    shared.desk_allows(headers)?;
    let missing = || Problem::of("unauthorised", "send Authorization: Bearer with an agent's token");
    Ok(shared.admit_agent(bearer(headers).ok_or_else(missing)?).await?.0)
}

/// The origin of a request that comes from a foreign page. A page that this node served itself (its origin is the very host
/// that was asked) is none: the lists are for everybody else's pages. Tokens are never sent by a browser on its own, so that a
/// name which somebody points at this node gains nothing by it.
fn origin_of(headers: &HeaderMap) -> Result<Option<String>, Problem> {
    let Some(value) = headers.get(header::ORIGIN) else { return Ok(None) };
    let origin = value.to_str().map_err(|_| foreign_origin())?;
    let mut hosts = headers.get_all(header::HOST).iter();
    let host = hosts.next().filter(|_| hosts.next().is_none()).and_then(|host| host.to_str().ok());
    // The listener sets this header. Without it, TLS may still end at a proxy that we do not know of.
    let is_https = headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    let authority = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://").filter(|_| !is_https));
    let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
    let [authority, host] = [authority, host].map(|one| one.map(|one| one.trim_end_matches(default_port)));
    if headers.get_all(header::ORIGIN).iter().count() == 1 && authority.is_some_and(|one| !one.is_empty()) && authority == host {
        return Ok(None);
    }
    Ok(Some(origin.to_owned()))
}

fn foreign_origin() -> Problem {
    Problem::of("foreign-origin", "add the page's origin to the inbox's `origins`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_pages_are_not_foreign() {
        let of = |pairs: &[(&str, &str)]| {
            let mut headers = HeaderMap::new();
            for (name, value) in pairs {
                let name: axum::http::HeaderName = name.parse().expect("a name");
                headers.append(name, value.parse().expect("a value"));
            }
            origin_of(&headers).expect("readable")
        };
        assert_eq!(of(&[]), None);
        assert_eq!(of(&[("host", "a:1"), ("origin", "http://a:1")]), None);
        assert_eq!(of(&[("host", "a"), ("origin", "https://a")]), None);
        for (host, origin) in [
            ("a:1", "http://a:2"),
            ("a:1", "http://a"),
            ("a", "http://b"),
            ("a", "null"),
            ("a", "a"),
            ("", "http://"),
            ("a", "file://a"),
        ] {
            assert!(of(&[("host", host), ("origin", origin)]).is_some(), "{host} {origin}");
        }
        // Two of either are nobody's word.
        assert!(of(&[("host", "a"), ("host", "b"), ("origin", "http://a")]).is_some());
        assert!(of(&[("host", "a"), ("origin", "http://a"), ("origin", "http://b")]).is_some());
        assert!(of(&[("origin", "http://a")]).is_some());
    }
}
