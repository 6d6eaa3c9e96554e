//! By which version of the deciding code a cell decides: the newest that every node of the list knows.
//!
//! A release that decides differently comes in node by node. Until the last one runs it everybody decides as before, and any of them may
//! lead. Then whoever leads raises the version of each tenant by an entry of the log; from there on an older release does not decide, and
//! says so. There is no way back. It refuses to know what a version changes: that is the deciding code's matter.

use super::Cluster;
use std::time::Duration;
use tidegate_cell::cell::OLDEST_SERVED_VERSION;
use tidegate_model::input::{Admin, Input};
use tidegate_model::{NodeId, TenantId};

/// How often a leader looks.
const LOOK: Duration = Duration::from_millis(250);

impl Cluster {
    /// The newest version that every node has said it knows, and at least the oldest that serves, which every node knows. A spare
    /// gateway that is listed but has not run holds nothing back.
    pub fn known_by_all(&self) -> u32 {
        let others = self.others();
        let peers = self.inner.peers.lock();
        let known = |node: &NodeId| match peers.get(node).filter(|peer| peer.was_heard()) {
            Some(peer) => peer.news.decides,
            None if self.is_gateway(*node) => self.inner.decides,
            None => OLDEST_SERVED_VERSION,
        };
        others.iter().map(known).fold(self.inner.decides, u32::min).max(OLDEST_SERVED_VERSION)
    }

    /// Raises what tenants are decided by, whenever this node leads. That includes a tenant that has moved in.
    pub(super) async fn keep_versions(self) {
        let mut done: Option<(u32, Vec<TenantId>)> = None;
        while !self.has_ended() {
            self.inner.site.beat(LOOK).await;
            let Some(cell) = self.inner.cell.get().filter(|_| self.leads()) else {
                done = None;
                continue;
            };
            let known = self.known_by_all();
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
