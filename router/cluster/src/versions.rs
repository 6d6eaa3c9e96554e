//! By which version of the deciding code a cell decides: the newest that every node of the list knows.
//!
//! A release that decides differently comes in node by node. Until the last one runs it everybody decides as before, and any of them may
//! lead. Then whoever leads raises the version of each tenant by an entry of the log; from there on an older release does not decide, and
//! says so. There is no way back. It refuses to know what a version changes: that is the deciding code's matter.

use super::Cluster;
use super::messages::News;
use std::time::Duration;
use tidegate_model::input::{Admin, Input};
use tidegate_model::{NodeId, TenantId};
use tokio::time::{Instant, sleep};

/// How often a leader looks.
const LOOK: Duration = Duration::from_millis(250);
/// How long a new cluster's readiness waits to hear every node's version, and how often it looks.
const FIRST_WAIT: Duration = Duration::from_secs(3);
const FIRST_LOOK: Duration = Duration::from_millis(20);

impl Cluster {
    /// The least of what this node and every other has said; nothing while a voter was never heard. A spare gateway that is
    /// listed but has not run holds nothing back.
    fn least_of_all<T: Ord + Copy>(&self, own: T, of: fn(&News) -> T) -> Option<T> {
        let others = self.others();
        let peers = self.inner.peers.lock();
        let known = |node: &NodeId| peers.get(node).filter(|peer| peer.was_heard()).map(|peer| of(&peer.news));
        let known = |node: &NodeId| known(node).or(self.is_gateway(*node).then_some(own));
        others.iter().try_fold(own, |least, node| Some(least.min(known(node)?)))
    }

    /// The newest version that every node knows.
    pub(super) fn known_by_all(&self) -> Option<u32> {
        self.least_of_all(self.inner.decides, |news| news.decides)
    }

    /// Whether inputs may be forwarded in batches, whichever node leads.
    pub(super) fn all_take_batches(&self) -> bool {
        self.least_of_all(true, |news| news.takes_batches) == Some(true)
    }

    /// Raises the tenants that still have a new machine's version 1. Otherwise a new cluster would be ready and refuse tasks, mail
    /// and calls until [`Self::keep_versions`] next looks.
    pub(super) async fn raise_new_tenants(&self) {
        let Some(cell) = self.inner.cell.get() else { return };
        let until = Instant::now() + FIRST_WAIT;
        for tenant in cell.tenants() {
            if !matches!(cell.query(tenant, |machine| machine.version()).await, Ok(1)) {
                continue;
            }
            while self.known_by_all().is_none() && Instant::now() < until {
                sleep(FIRST_LOOK).await;
            }
            if let Some(known) = self.known_by_all().filter(|known| *known > 1) {
                let _or_at_the_next_look = cell.submit(tenant, &Input::Admin(Admin::Version(known))).await;
            }
        }
    }

    /// Raises what tenants are decided by, whenever this node leads.
    pub(super) async fn keep_versions(self) {
        let mut done: Option<(u32, Vec<TenantId>)> = None;
        while !self.has_ended() {
            self.inner.site.beat(LOOK).await;
            let Some(cell) = self.inner.cell.get().filter(|_| self.leads()) else {
                done = None;
                continue;
            };
            let Some(known) = self.known_by_all() else { continue };
            let tenants = cell.tenants();
            if done.as_ref().is_some_and(|done| (done.0, &done.1) == (known, &tenants)) {
                continue;
            }
            let mut all = true;
            let checked = done.take().filter(|done| done.0 == known).map(|done| done.1).unwrap_or_default();
            for tenant in tenants.iter().filter(|tenant| checked.binary_search(tenant).is_err()) {
                // Whoever could not be asked, or was behind, is looked at again.
                let is_behind = cell.query(*tenant, move |machine| machine.version() < known).await;
                all &= matches!(is_behind, Ok(false));
                if matches!(is_behind, Ok(true)) {
                    let raised = cell.submit(*tenant, &Input::Admin(Admin::Version(known))).await;
                    tracing::info!(%tenant, version = known, ?raised, "every node supports this version of the routing logic");
                }
            }
            done = all.then_some((known, tenants));
        }
    }
}
