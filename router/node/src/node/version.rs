//! The one gate for rolling upgrades: [`Cells::agreed_version`].

use super::{Cells, NodeHandle};
use tidegate_core::{SEM_VERSION, Tenant};

impl Cells {
    /// The newest version of the routing logic that every node of this shard knows, even one that is down now.
    ///
    /// Whatever the release before cannot read, stored or sent, stays off until this reaches the version that brought it. It is the
    /// newest that every node has reported, or that any tenant uses: a node that has just started may not have heard the others.
    pub async fn agreed_version(&self) -> u32 {
        let Some(cluster) = self.first().cluster() else { return SEM_VERSION };
        let mut newest = cluster.known_by_all();
        for tenant in self.all().iter().flat_map(NodeHandle::residents).collect::<Vec<_>>() {
            if newest < SEM_VERSION {
                newest = newest.max(self.of(tenant).query(tenant, Tenant::version).await.unwrap_or(0));
            }
        }
        newest
    }
}
