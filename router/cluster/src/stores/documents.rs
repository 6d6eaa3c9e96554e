//! Documents (`tidegate_store::documents`) that every node has. The writer tells the others; one that was away copies them later.

use super::{Asked, Kind};
use crate::Cluster;
use std::sync::Arc;
use tidegate_store::replicated::{Object, Shelf};

#[doc(hidden)]
impl Cluster {
    /// Replicates this node's documents from now on; once.
    pub fn keep_documents(&self, documents: Arc<dyn Shelf>) {
        if self.inner.depot.documents.set(documents).is_ok() {
            self.catch_up_on_grants(Kind::Documents);
        }
    }

    /// Whether a majority would get a document that is written now.
    pub async fn can_share_documents(&self) -> bool {
        self.ask_all(Asked::Digests(Kind::Documents), false).await.is_some()
    }

    /// Gives a document to every node that answers. False when that is no majority.
    pub async fn share_document(&self, object: Object) -> bool {
        self.ask_all(Asked::Share(object), true).await.is_some()
    }
}
