//! What the history needs of its node. It exists before the cells do, and lets go of them when the node stops.

use super::{indexing, peers};
use parking_lot::RwLock;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use tidegate_history::{Host, PeerCopy};
use tidegate_model::output::Item;
use tidegate_model::port::{Blobs, TranscriptItem};
use tidegate_model::{CellId, ConversationId, CustomerId, Millis, Seq, TenantId, Timestamp};
use tidegate_router::cell::Sealer;
use tidegate_router::cluster::Transport;
use tidegate_router::keys::DestroyHook;
use tidegate_router::node::Cells;
use tokio::runtime::Handle;

/// How long the search index tries again to read an e-mail that no node has.
const MISSING_MAIL_WAIT: Millis = Millis(86_400_000);

pub(super) struct Joined {
    pub cells: Cells,
    pub transport: Option<Arc<dyn Transport>>,
    /// Whether the tenants' retention on this node is the one in force.
    pub caught_up: tokio::sync::watch::Receiver<bool>,
}

pub(super) struct NodeHost {
    joined: RwLock<Option<Arc<Joined>>>,
    runtime: Handle,
    /// The node's files, once they are open. Weak, because they hold the node.
    pub blobs: OnceLock<Weak<dyn Blobs>>,
    /// Makes the channels forget erased customers, once they run.
    pub erase_in_channels: OnceLock<DestroyHook>,
    /// Nothing expires by a later time.
    pub trusted_ms: AtomicU64,
}

impl NodeHost {
    /// The name and address of an e-mail's sender, or of its first recipient if an agent sent it.
    fn mail_party(&self, tenant: TenantId, item: &TranscriptItem) -> Option<(String, String)> {
        let blobs = self.blobs.get()?.upgrade()?;
        let hash = item.file()?.hash;
        let raw = self.wait(async move { indexing::read_mail(&*blobs, tenant, hash).await })??;
        let message = tidegate_email::Message::of_header(&raw);
        let is_sent = matches!(item.item, tidegate_model::output::Item::Mail { seat, .. } if !seat.is_none());
        let who = if is_sent { message.to.into_iter().next() } else { message.from };
        who.map(|who| (who.name, who.address))
    }

    pub fn new() -> Self {
        Self {
            joined: RwLock::default(),
            runtime: Handle::current(),
            blobs: OnceLock::new(),
            erase_in_channels: OnceLock::new(),
            trusted_ms: AtomicU64::new(u64::MAX),
        }
    }

    pub fn join(&self, joined: Option<Joined>) {
        let _former = std::mem::replace(&mut *self.joined.write(), joined.map(Arc::new));
    }

    pub fn joined(&self) -> Option<Arc<Joined>> {
        self.joined.read().clone()
    }

    /// Waits for a task on the node's runtime; none if that has stopped.
    fn wait<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> Option<T> {
        self.runtime.block_on(self.runtime.spawn(task)).ok()
    }
}

impl Host for NodeHost {
    fn now(&self, tenant: TenantId) -> Timestamp {
        self.joined().map_or(Timestamp(0), |joined| joined.cells.of(tenant).cell().log_time())
    }

    fn retention_time(&self, tenant: TenantId) -> Timestamp {
        self.now(tenant).min(Timestamp(self.trusted_ms.load(Ordering::Relaxed)))
    }

    fn has_keys(&self) -> bool {
        let is_current =
            |node: &tidegate_router::node::NodeHandle| node.keys().is_none_or(|keys| !keys.is_shared() || keys.is_current());
        self.joined().is_some_and(|joined| joined.cells.all().iter().all(is_current))
    }

    fn catch_up(&self) {
        if let Some(cluster) = self.joined().and_then(|joined| joined.cells.first().cluster().cloned()) {
            self.wait(async move { cluster.catch_up_all().await });
        }
    }

    fn is_overloaded(&self) -> bool {
        self.joined().is_some_and(|joined| joined.cells.first().admission().is_some_and(|admission| admission.is_near_limit()))
    }

    fn decrypt(&self, tenant: TenantId, conversation: ConversationId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        let Some(joined) = self.joined() else { return Arc::default() };
        let home = &joined.cells.all()[joined.cells.home_of(tenant)];
        let Some(keys) = home.keys() else { return body };
        if let Some(cluster) = home.cluster().filter(|_| keys.lacks(tenant, conversation, item, &body)).cloned() {
            self.wait(async move { cluster.fetch_key(tenant, conversation).await });
        }
        Sealer::open(keys, tenant, item, body)
    }

    fn mail_text(&self, tenant: TenantId, item: &TranscriptItem) -> Option<(String, Vec<CustomerId>)> {
        if matches!(item.item, Item::Annotated { .. }) {
            return Some((String::new(), Vec::from_iter(indexing::chat_recipient(tenant, item))));
        }
        let (blobs, hash) = (self.blobs.get()?.upgrade()?, item.file()?.hash);
        let raw = self.wait(async move { indexing::read_mail(&*blobs, tenant, hash).await })??;
        // The nodes that have a new file may be out of reach for a while.
        let may_come = raw.is_empty() && self.now(tenant) < item.at + MISSING_MAIL_WAIT;
        (!may_come).then(|| indexing::searchable(tenant, &raw, item.item.is_for_customer()))
    }

    fn mail_sender(&self, tenant: TenantId, item: &TranscriptItem) -> Option<String> {
        self.mail_party(tenant, item).map(|(name, address)| if name.is_empty() { address } else { name })
    }

    fn mail_address(&self, tenant: TenantId, item: &TranscriptItem) -> Option<String> {
        self.mail_party(tenant, item).map(|(_, address)| address)
    }

    fn fetch_copy(&self, cell: CellId, seq: Seq, since: Timestamp, to: &Path) -> PeerCopy {
        let Some(joined) = self.joined() else { return PeerCopy::Later };
        let (Some(transport), Some(cluster)) = (&joined.transport, joined.cells.first().cluster()) else {
            return PeerCopy::Nowhere;
        };
        let others = cluster.standings().into_iter().map(|standing| standing.node).filter(|node| *node != cluster.me());
        let ask = |node, request| self.wait(transport.request(node, request, peers::PATIENCE)).filter(|_| !cluster.has_ended());
        peers::fetch(others.collect(), &ask, (cell, seq, since), to)
    }
}
