//! Keeps a node from being ready while a tenant decides by a version that no longer serves, and names nodes that are too old.
//!
//! A leader of this release raises such tenants with the first entries of its term. One of 0.4 does not while any node has
//! `decide_by = 10`, so a node that follows it asks for the entries.

use super::Cluster;
use super::messages::News;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_cell::cell::OLDEST_SERVED_VERSION;
use tidegate_core::Tenant;
use tidegate_model::input::{Admin, Input};
use tidegate_model::port::PortError;
use tokio::time::sleep;

/// Between two looks while the node starts.
const LOOK: Duration = Duration::from_millis(20);

/// Releases before 0.4 call themselves 0.1.0, or say nothing.
pub(super) fn is_too_old(news: &News) -> bool {
    news.release.as_deref().is_none_or(|release| release == "0.1.0")
}

/// What an operator is told of a running node whose release cannot share a cluster with this one.
pub fn too_old(node: &str) -> String {
    format!(
        "node {node} runs a release before 0.4, which cannot work with this one; stop all nodes, upgrade them, and start them again"
    )
}

impl Cluster {
    /// Ends once this node has caught up and has seen every tenant at a version that serves.
    pub(super) async fn upgrade_tenants(self) {
        while !self.has_ended() && self.raise_old_tenants().await.is_none() {
            sleep(LOOK).await;
        }
        self.inner.is_upgraded.store(true, Ordering::Release);
    }

    /// None if it must be tried again.
    async fn raise_old_tenants(&self) -> Option<()> {
        let cell = self.inner.cell.get().filter(|cell| self.has_caught_up(cell))?;
        let mut are_all_raised = true;
        for tenant in cell.tenants() {
            let version = match cell.query(tenant, Tenant::version).await {
                // It is only in this node's configuration so far.
                Err(PortError::Unknown) => continue,
                version => version.ok()?,
            };
            if version < OLDEST_SERVED_VERSION {
                are_all_raised = false;
                // Such a node would stop deciding at the entry.
                if self.inner.peers.lock().values().any(|peer| peer.is_there() && is_too_old(&peer.news)) {
                    return None;
                }
                self.submit(tenant, &Input::Admin(Admin::Version(OLDEST_SERVED_VERSION))).await.ok()?;
            }
        }
        are_all_raised.then_some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_before_the_fourth_are_too_old() {
        let says = |release: Option<&str>| is_too_old(&News { release: release.map(str::to_owned), ..News::default() });
        assert!(says(None) && says(Some("0.1.0")));
        assert!(!says(Some("0.4.0")) && !says(Some(env!("CARGO_PKG_VERSION"))));
    }
}
