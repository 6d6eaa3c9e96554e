//! What nodes ask each other about the record store, beside Raft's own messages.

use super::log::RecordLog;
use super::snapshots::lend;
use crate::Cluster;
use crate::messages::{packed, unpacked};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::sync::Arc;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId};

/// How long a node may take to answer, unless it copies its database first.
pub(super) const ANSWER_WAIT: Millis = Millis(1_000);

/// New ones go last.
#[derive(Serialize, Deserialize)]
pub(super) enum Question {
    Stage,
    /// Put this into the log, if you lead.
    Propose(ByteBuf),
    /// Answer once you have applied this entry.
    Await(u64),
    /// A copy of your database after so many bytes. At 0 it is made anew.
    Copy(u64),
}

#[derive(Serialize, Deserialize)]
pub(super) enum Answer {
    Stage(Stage),
    Done,
    No,
    /// Empty at its end.
    Copy(ByteBuf),
}

/// How far a node has come on its way to the record store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Stage {
    /// It has no database yet. A node of 0.4 writes documents as objects then, until it hears of a later stage.
    Merging,
    /// It has an empty database.
    Frozen,
    /// It has the records or is importing them, and no group.
    Imported,
    /// It belongs to the group.
    Member,
}

/// The error is the transport's.
pub(super) async fn ask(cluster: &Cluster, peer: NodeId, question: &Question, wait: Millis) -> Result<Answer, WireError> {
    let request = Request { service: ServiceId::Records, cell: cluster.cell(), body: packed(question) };
    unpacked(&cluster.inner.transport.request(peer, request, wait).await?).map_err(WireError::Refused)
}

pub(super) struct Answers(pub(super) Cluster, pub(super) Arc<RecordLog>);

impl Service for Answers {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = self.0.clone();
        let log = Arc::clone(&self.1);
        Box::pin(async move {
            let is_done = match unpacked(&request.body)? {
                Question::Stage => return Ok(packed(&Answer::Stage(log.stage()))),
                Question::Propose(command) => log.propose(&cluster, &command),
                Question::Await(index) => log.has_applied(index, std::time::Duration::from_millis(ANSWER_WAIT.0)).await,
                Question::Copy(at) => return Ok(packed(&lend(&log, from, at).await.map_or(Answer::No, Answer::Copy))),
            };
            Ok(packed(if is_done { &Answer::Done } else { &Answer::No }))
        })
    }
}

/// Sends Raft's messages to the record store's replica, instead of the cells'.
pub(super) struct RaftWire(pub(super) Arc<dyn crate::Transport>);

impl Wire for RaftWire {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        self.0.request(peer, Request { service: ServiceId::RecordLog, ..request }, deadline)
    }
}
