//! API tokens that every node knows: made at one, good at all, ended at all.
//!
//! Whoever changed one tells the others before he answers; who was away learns it when shelves are compared. How rows are joined is the
//! table's matter (`tidegate_store::auth`).

use super::documents::Written;
use super::{Asked, COMPARE_FIRST, Kind};
use crate::Cluster;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_model::NodeId;
use tidegate_store::auth::{Tokens, token_name};
use tokio::time::Instant;

/// The last copy of tokens and documents that a request waited for.
#[derive(Default)]
pub(super) struct Copied {
    began: Option<Instant>,
    /// The depot's `gaps` at that time.
    gaps: u64,
}

impl Cluster {
    /// This node's table is one with the others' from now on; once.
    pub fn keep_tokens(&self, tokens: Arc<Tokens>) {
        if self.inner.depot.tokens.set(tokens).is_ok() {
            self.catch_up_on_grants(Kind::Tokens);
        }
    }

    /// Whether this node has learnt which tokens and users ended while it was down. Until then, it must accept none.
    pub fn knows_grants(&self) -> bool {
        self.inner.depot.stale_grants.load(Ordering::Acquire) == 0
    }

    /// Copies one shelf from the leader and a majority, in the background.
    pub(super) fn catch_up_on_grants(&self, kind: Kind) {
        self.inner.depot.stale_grants.fetch_add(1, Ordering::AcqRel);
        let cluster = self.clone();
        self.inner.runtime.spawn(async move {
            while !(cluster.copy_from_majority(kind).await && (kind != Kind::Documents || cluster.catch_up_on_records().await)) {
                if cluster.has_ended() {
                    return;
                }
                cluster.inner.site.beat(COMPARE_FIRST).await;
            }
            cluster.inner.depot.stale_grants.fetch_sub(1, Ordering::AcqRel);
        });
    }

    /// Resolves once this node has every token and document that was acknowledged before the call; false without a majority.
    /// Unless `always`, it asks the others only if it has been out of touch with one of them.
    pub async fn catch_up_on_documents(&self, always: bool) -> bool {
        let (called, depot) = (Instant::now(), &self.inner.depot);
        let mut last = depot.copied.lock().await;
        let is_leader_heard = self.leader_elsewhere().is_none_or(|leader| self.is_in_touch(leader));
        let (began, gaps) = (Instant::now(), depot.gaps.load(Ordering::Acquire));
        if last.began.is_some_and(|began| began > called) || !always && is_leader_heard && last.gaps == gaps {
            return true;
        }
        let copy = |kind| async move { depot.shelf(kind).is_none() || self.copy_from(kind, None).await };
        let is_copied = tokio::join!(copy(Kind::Tokens), copy(Kind::Documents)) == (true, true) && self.catch_up_on_records().await;
        if is_copied {
            *last = Copied { began: Some(began), gaps };
        }
        is_copied
    }

    async fn copy_from_majority(&self, kind: Kind) -> bool {
        // After a restore, the empty nodes are a majority too, and only the leader has anything.
        let Some(leader) = self.inner.group.status().leader else { return false };
        self.copy_from(kind, Some(leader).filter(|leader| *leader != self.inner.me)).await
    }

    /// Copies one shelf from a majority, and from `first` before that.
    pub(super) async fn copy_from(&self, kind: Kind, first: Option<NodeId>) -> bool {
        let (voters, majority) = self.voters();
        let copy = move |peer| async move { self.take_over(peer, kind, self.inner.depot.shelf(kind)?).await };
        if let Some(first) = first
            && copy(first).await.is_none()
        {
            return false;
        }
        let peers = self.other_voting().into_iter().filter(|peer| voters.contains(peer));
        let mut copies: FuturesUnordered<_> = peers.map(copy).collect();
        let mut copied = usize::from(voters.contains(&self.inner.me));
        while copied < majority {
            let Some(done) = copies.next().await else { return false };
            copied += usize::from(done.is_some());
        }
        true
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
        self.tell_all(Asked::Tell(objects.clone()), Written::Tokens(objects)).await
    }
}
