//! [`Copies`]: what this node has heard of the other shards' tenants, and so whom it may serve.

use super::messages::Settings;
use crate::forwarding::wrong_region;
use crate::shards::{Directory, PublicName, State};
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::{Inboxes, Placement, TokenAuthority, with_tenant_epochs};
use tidegate_http::Problem;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{Millis, ShardId, TenantId};
use tokio::sync::watch;

/// How long a session waits for an inbox that the directory lists and that has not arrived.
const INBOX_WAIT: Duration = Duration::from_secs(2);
const RETRY_AFTER: Millis = Millis(1_000);

/// It holds nothing of the node but the directory, so anything may keep it.
pub(crate) struct Copies {
    directory: Arc<Directory>,
    pub(super) epochs: RwLock<BTreeMap<ShardId, u64>>,
    /// The shards that have sent all their tenants at least once.
    pub(super) heard: RwLock<BTreeSet<ShardId>>,
    /// The settings in force, and who sent them.
    pub(super) tenants: RwLock<HashMap<TenantId, (ShardId, Arc<Settings>)>>,
    /// Tenants that their shard has sent before and now lacks, as after a restore from an older backup.
    pub(super) lost: RwLock<BTreeSet<TenantId>>,
    /// Ticks when more has come into force.
    pub(super) applied: watch::Sender<()>,
}

/// Answers for web chat and desks.
pub(super) struct Placed {
    pub(super) copies: Arc<Copies>,
    pub(super) inboxes: Arc<Inboxes>,
}

impl Copies {
    pub(super) fn new(directory: Arc<Directory>) -> Arc<Self> {
        let (epochs, heard, tenants, lost) = Default::default();
        Arc::new(Self { directory, epochs, heard, tenants, lost, applied: watch::Sender::new(()) })
    }

    /// For an edge, which stores no epoch: has an authority judge each desk token by the one that its tenant's shard has sent.
    pub(crate) fn judge_tokens(self: &Arc<Self>, authority: TokenAuthority) -> TokenAuthority {
        let copies = Arc::clone(self);
        with_tenant_epochs(authority, move |tenant| {
            let shard = copies.directory.locate(tenant).shard;
            copies.epochs.read().get(&shard).copied()
        })
    }

    pub(crate) fn has_heard(&self, shard: ShardId) -> bool {
        self.heard.read().contains(&shard)
    }

    pub(super) fn get(&self, tenant: TenantId) -> Option<(ShardId, Arc<Settings>)> {
        self.tenants.read().get(&tenant).cloned()
    }

    fn check(&self, tenant: TenantId) -> Result<(), Problem> {
        if self.directory.is_local(tenant) {
            return Ok(());
        }
        let entry = self.directory.locate(tenant);
        if entry.state == State::Deleted {
            return Err(Problem::of_port(&PortError::Deleted));
        }
        wrong_region(&self.directory, tenant).map_or(Ok(()), Err)?;
        let from = self.get(tenant).map(|(from, _)| from).filter(|_| !self.lost.read().contains(&tenant));
        // A shard's epoch is known before any of its tenants is in force.
        if from != Some(entry.shard) && !self.has_heard(entry.shard) {
            return Err(not_heard());
        }
        if from.is_none() && self.directory.find(tenant).is_some() {
            return Err(Problem::of("busy", "this service is not available now; try again later").after(RETRY_AFTER));
        }
        Ok(())
    }
}

impl Placement for Placed {
    fn check(&self, tenant: TenantId) -> Result<(), Problem> {
        self.copies.check(tenant)
    }

    fn wait_for_inbox(&self, name: &str) -> BoxFuture<Result<(), Problem>> {
        let (copies, inboxes, name) = (Arc::clone(&self.copies), Arc::clone(&self.inboxes), name.to_owned());
        Box::pin(async move {
            let directory = &copies.directory;
            let Some(tenant) = directory.tenant_named(&PublicName::inbox(&name)) else {
                // An edge that has reached no shard has no directory either.
                let is_cut_off = directory.own().is_none() && copies.heard.read().is_empty();
                return if is_cut_off { Err(not_heard()) } else { Ok(()) };
            };
            if !directory.is_local(tenant) {
                let mut applied = copies.applied.subscribe();
                let _ = tokio::time::timeout(INBOX_WAIT, applied.wait_for(|()| inboxes.account(&name).is_some())).await;
            }
            copies.check(tenant)
        })
    }
}

fn not_heard() -> Problem {
    Problem::of_port(&PortError::Busy { retry_after: RETRY_AFTER })
}
