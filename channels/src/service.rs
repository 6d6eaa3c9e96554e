//! Web chat, desks and file transfers as one axum router, with a [`Handle`] to drain them and to look inside.
//!
//! It knows the contact router only by its ports. Mount the router on any listener; call [`Handle::drain`] before the
//! listener is stopped, and read [`Handle::gauges`] and [`Handle::counters`] for metrics.

use crate::allow::AllowList;
use crate::channel::Running;
use crate::config::{Config, ConfigError};
use crate::desk::service::DeskService;
use crate::drain::Drain;
use crate::files::service::FileService;
use crate::gauges::Gauge;
use crate::shared::Shared;
use crate::web::service::WebService;
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_model::port::{Authenticator, Ingress, SeatPort};
use tidegate_model::{AccountId, Millis, SeatId, TenantId};

/// A look inside, and the way to go down gracefully.
#[derive(Clone)]
pub struct Handle {
    pub(crate) shared: Arc<Shared>,
    pub(crate) web: Arc<WebService>,
    pub(crate) desk: Arc<DeskService>,
    pub(crate) files: Arc<FileService>,
}

impl Handle {
    fn drains(&self) -> [&Drain; 3] {
        [&self.web.drain, &self.desk.drain, &self.files.drain]
    }

    /// Lets nobody in any more, tells every client `bye` with a pause, and resolves when all connections have ended.
    pub async fn drain(&self, retry_after: Millis) {
        join_all(self.drains().map(|drain| drain.begin(retry_after))).await;
    }

    /// With a pause: as [`Self::drain`], but for a while, because other nodes serve better. With none: people are let in again, unless a
    /// drain has begun.
    pub fn shed(&self, retry_after: Option<Millis>) {
        self.drains().into_iter().for_each(|drain| drain.shed(retry_after));
    }

    /// Starts the lease of seats that the router knows as signed in although no desk of this node serves them: after a
    /// restart. An agent who signs in or resumes in time, at a desk or over HTTP, ends it.
    pub fn adopt_seats(&self, tenant: TenantId, seats: &[SeatId]) {
        for seat in seats {
            crate::desk::rim::adopt(&self.desk, tenant, *seat);
        }
    }

    /// Replaces the allow-lists of all inboxes. The visitors of an inbox that has none may ask for anything.
    pub fn allow(&self, lists: BTreeMap<(TenantId, AccountId), AllowList>) {
        self.web.allow(lists);
    }

    /// Every queue and table with its length and its limit.
    pub fn gauges(&self) -> Vec<Gauge> {
        [self.web.gauges(), self.desk.gauges(), self.files.gauges()].concat()
    }

    /// Counts since the start.
    pub fn counters(&self) -> Vec<(&'static str, u64)> {
        self.shared.counters.all()
    }

    /// Sessions that were refused because a tenant exceeded its rate.
    pub fn sessions_limited(&self) -> u64 {
        self.web.sessions_limited()
    }

    /// One count by name; 0 for an unknown name.
    pub fn count(&self, name: &str) -> u64 {
        self.counters().into_iter().find_map(|(known, value)| (known == name).then_some(value)).unwrap_or(0)
    }

    /// Gives a tenant another rate of new web sessions than the node's.
    pub fn set_session_rate(&self, tenant: TenantId, per_second: Option<u32>) {
        self.web.set_session_rate(tenant, per_second);
    }

    /// The pages that may open a desk from now on. Open desks stay open.
    pub fn set_desk_origins(&self, origins: &[String]) {
        *self.shared.desk_origins.write() = origins.to_vec();
    }
}

/// The router for customers and desks.
///
/// Serve it on a listener with `TCP_NODELAY` (axum's `ListenerExt::tap_io`): frames are small and written one by one, and
/// without it each may wait 40 ms for the acknowledgement of the one before (measured: the contract suite took 51.6 s without it, 5.6 s with it).
///
/// # Errors
/// [`ConfigError`] when the configuration cannot work.
pub fn router(
    config: Config,
    ingress: Arc<dyn Ingress>,
    seats: Arc<dyn SeatPort>,
    auth: Arc<dyn Authenticator>,
) -> Result<(axum::Router, Handle), ConfigError> {
    let shared = Shared::new(config, ingress, seats, auth)?;
    let (web, desk, files) = (WebService::new(shared.clone()), DeskService::new(shared.clone()), FileService::new(shared.clone()));
    Ok((web.routes().merge(desk.routes()).merge(files.routes()), Handle { shared, web, desk, files }))
}

/// One handle for the three services of `shared`.
pub fn handle(shared: Arc<Shared>, web: Arc<WebService>, desk: Arc<DeskService>, files: Arc<FileService>) -> Handle {
    Handle { shared, web, desk, files }
}
