//! What nodes ask each other over [`ServiceId::Shards`], in postcard. A later release adds variants at the end, and changes none.

use super::rows::{Change, ChangeError, Entry};
use super::sets::Set;
use super::{Report, Shards};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Weak};
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{Millis, NodeId, TenantId};
use tidegate_router::replicated::Object;

#[derive(Serialize, Deserialize)]
pub(super) enum Question {
    Report,
    Digests(Set),
    Buckets(Set, Vec<usize>),
    Keep(Set, Vec<Object>),
    /// For the leader of shard 1's first cell.
    Change(TenantId, Change),
    /// The digests of its lists of shards and nodes. Edges answer this too.
    Lists,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Answer {
    Report(Report),
    Digests(Vec<u64>),
    /// With the buckets that did not fit.
    Buckets(Vec<Object>, Vec<usize>),
    Kept,
    Changed(Result<Entry, ChangeError>),
    Lists([u64; 2]),
}

/// Answers the other nodes.
pub(super) struct Answers(pub(super) Weak<Shards>);

impl Service for Answers {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let shards = self.0.upgrade();
        Box::pin(async move {
            let question = postcard::from_bytes(&request.body).map_err(|error| Refused::Invalid(error.to_string()))?;
            let answer = shards.ok_or(Refused::Closing)?.answer(from, question).await?;
            postcard::to_vec(&answer).map_err(|error| Refused::Invalid(error.to_string()))
        })
    }
}

impl Shards {
    /// None if the node does not answer, or refuses.
    pub(super) async fn question(&self, node: NodeId, question: &Question, deadline: Millis) -> Option<Answer> {
        let answer = self.ask_node(node, ServiceId::Shards, postcard::to_vec(question).ok()?, deadline).await.ok()?;
        postcard::from_bytes(&answer).ok()
    }

    async fn answer(self: Arc<Self>, from: NodeId, question: Question) -> Result<Answer, Refused> {
        let is_for_edges =
            matches!(question, Question::Report | Question::Digests(Set::Directory) | Question::Buckets(Set::Directory, _));
        if !is_for_edges && self.layout().node(from).is_none_or(|node| node.shard.is_none()) {
            return Err(Refused::Unknown);
        }
        let answer = match question {
            Question::Report => self.own_report().map(Answer::Report),
            Question::Lists => Some(Answer::Lists(self.layout().digests())),
            Question::Digests(set) => self.with_set(set, |held| Answer::Digests(held.digests())).await,
            Question::Buckets(set, wanted) => {
                self.with_set(set, |held| held.buckets(wanted)).await.map(|(objects, rest)| Answer::Buckets(objects, rest))
            }
            Question::Keep(set, objects) => self.keep(set, objects).await.map(|()| Answer::Kept),
            Question::Change(tenant, change) => {
                // In a task, so that a write is not broken off when the asker gives up.
                tokio::spawn(async move { self.write(tenant, change).await }).await.ok().map(Answer::Changed)
            }
        };
        answer.ok_or(Refused::Busy)
    }
}
