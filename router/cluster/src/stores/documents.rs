//! Documents (`tidegate_store::documents`) that every node has. The writer tells the others; one that was away copies them later.

use super::{Asked, Kind, Told};
use crate::Cluster;
use std::sync::Arc;
use tidegate_model::NodeId;
use tidegate_model::port::BoxFuture;
use tidegate_store::replicated::{Name, Object, Shelf, newest};

/// What a node has written and tells the others of.
pub enum Written {
    /// API tokens.
    Tokens(Vec<Object>),
    /// One document.
    Document(Object),
}

/// Passes writes on to the other shards.
pub type Relay = Box<dyn Fn(Written) -> BoxFuture<()> + Send + Sync>;

/// Has every token and document that this node writes wait for `relay` too; once.
pub fn relay_writes(cluster: &Cluster, relay: Relay) {
    let _first = cluster.inner.depot.relay.set(relay).is_ok();
}

/// The leader's term, and the newest version of a document that a majority has. None if this node does not lead.
pub async fn read_document_as_leader(cluster: &Cluster, name: Name) -> Option<(u64, Option<Object>)> {
    let status = cluster.status();
    let term = (status.leader == Some(cluster.me())).then_some(status.term.0)?;
    let told = cluster.ask_all(Asked::Newest(Kind::Documents, term, vec![name]), false).await?;
    let objects = told.into_iter().flat_map(|told| if let Told::Objects(objects) = told { objects } else { Vec::new() });
    Some((term, newest(objects).remove(&name)))
}

/// Writes a document on every node that answers and is still in `term`. False when that is no majority.
pub async fn write_document_as_leader(cluster: &Cluster, term: u64, object: Object) -> bool {
    cluster.write_all(Kind::Documents, term, vec![object], true).await.is_some()
}

impl Cluster {
    /// Takes over the documents that another node has newer.
    pub(crate) async fn copy_documents_from(&self, peer: NodeId) -> Option<()> {
        self.take_over(peer, Kind::Documents, self.inner.depot.shelf(Kind::Documents)?).await
    }

    /// Tells all nodes of a write. False when no majority has it.
    pub(super) async fn tell_all(&self, asked: Asked, written: Written) -> bool {
        let relayed = async {
            if let Some(relay) = self.inner.depot.relay.get() {
                relay(written).await;
            }
        };
        tokio::join!(self.ask_all(asked, true), relayed).0.is_some()
    }
}

impl Cluster {
    /// Replicates this node's documents from now on; once.
    pub fn keep_documents(&self, documents: Arc<dyn Shelf>) {
        if self.inner.depot.documents.set(documents).is_ok() {
            self.catch_up_on_grants(Kind::Documents);
        }
    }

    /// The term in which a majority takes this node for the leader now. None if it does not lead.
    pub async fn confirmed_term(&self) -> Option<u64> {
        let status = self.status();
        let term = (status.leader == Some(self.me())).then_some(status.term.0)?;
        self.ask_all(Asked::Newest(Kind::Documents, term, Vec::new()), false).await.map(|_| term)
    }

    /// Whether a majority would get a document that is written now.
    pub async fn can_share_documents(&self) -> bool {
        self.ask_all(Asked::Digests(Kind::Documents), false).await.is_some()
    }

    /// Gives a document to every node that answers. False when that is no majority.
    pub async fn share_document(&self, object: Object) -> bool {
        self.tell_all(Asked::Share(object.clone()), Written::Document(object)).await
    }
}
