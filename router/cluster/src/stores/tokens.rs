//! API tokens that every node knows: made at one, good at all, ended at all.
//!
//! Whoever changed one tells the others before he answers; who was away learns it when shelves are compared. How rows are joined is the
//! table's matter (`tidegate_store::auth`).

use super::{Asked, Kind};
use crate::Cluster;
use std::sync::Arc;
use tidegate_store::auth::{Tokens, token_name};

#[doc(hidden)]
impl Cluster {
    /// This node's table is one with the others' from now on; once.
    pub fn keep_tokens(&self, tokens: Arc<Tokens>) {
        let _first = self.inner.depot.tokens.set(tokens).is_ok();
    }

    /// Whether a majority would know of a token that is made now.
    pub async fn can_tell_of_tokens(&self) -> bool {
        self.ask_all(Asked::Digests(Kind::Tokens), false).await.is_some()
    }

    /// Has every node that answers know a token as it stands here. False when that is no majority: the others learn it as they come back.
    pub async fn tell_of_token(&self, id: &str) -> bool {
        let Some((shelf, name)) = self.inner.depot.tokens.get().cloned().zip(token_name(id)) else { return false };
        let read = tokio::task::spawn_blocking(move || shelf.read(&[name])).await;
        let Ok(objects) = read else { return false };
        self.ask_all(Asked::Tell(objects), true).await.is_some()
    }
}
