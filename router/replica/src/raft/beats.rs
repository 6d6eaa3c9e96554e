//! Heartbeats: all cells that a node leads beat at once, and what they have to say to a peer goes as one request.
//!
//! Left alone, the engine of each cell sends its own at its own moment, and many idle cells cost whole cores. Here one task a node has
//! them beat together; the first that has something for a peer waits a moment for the others. A peer answers for each cell by itself, and
//! does not let one that is slow hold up the others' answers. Only questions without entries go this way: records have their own.

use super::answer::answer;
use super::replica::{Desktop, Replica, detach};
use crate::Runtime;
use crate::codec::bundle;
use crate::signal::lock;
use futures_util::future::join_all;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::async_runtime::{Oneshot, OneshotSender};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tidegate_model::wire::{Refused, Request, ServiceId, WireError};
use tidegate_model::{CellId, Millis, NodeId};

/// How long the first heartbeat waits for others.
const GATHERS: Duration = Duration::from_millis(1);

/// The replicas that a node has started; `None` while one starts.
pub type Replicas<R> = Mutex<BTreeMap<CellId, Option<Arc<Replica<R>>>>>;

/// What waits for the next common request to each peer.
#[derive(Default)]
pub struct Beats(Mutex<BTreeMap<NodeId, Vec<Beat>>>);

struct Beat {
    cell: CellId,
    question: Vec<u8>,
    tell: Box<dyn FnOnce(Result<Vec<u8>, WireError>) + Send>,
}

/// Has every cell that this node leads send its heartbeat, again and again, for as long as the node is there.
pub async fn beat<R: Runtime>(replicas: Weak<Replicas<R>>, every: Duration) {
    while let Some(all) = replicas.upgrade() {
        let started: Vec<_> = lock(&all).values().flatten().cloned().collect();
        drop(all);
        started.iter().for_each(|replica| replica.judge_progress());
        let due: Vec<_> = started.into_iter().filter(|replica| is_due(replica)).filter_map(|replica| replica.engine()).collect();
        let triggers: Vec<_> = due.iter().map(|raft| raft.trigger()).collect();
        // An engine that has no ear for it must not keep the others waiting.
        let _all_heard = R::timeout(every, join_all(triggers.iter().map(|trigger| trigger.heartbeat()))).await;
        R::sleep(every).await;
    }
}

/// Whether a replica leads, and needs a heartbeat. It needs none if every other member has just acknowledged an append.
fn is_due<R: Runtime>(replica: &Replica<R>) -> bool {
    let Some(raft) = replica.engine() else { return false };
    let timing = replica.desktop.timing();
    // With longer times, a heartbeat also renews the voters' promises.
    let renews_promises = timing != replica.desktop.config.timing;
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let mut others = metrics.heartbeat.iter().flatten().filter(|(member, _)| **member != metrics.id);
    let needs_one = others.any(|(_, sent)| sent.is_none_or(|sent| openraft::Instant::elapsed(&*sent) >= timing.heartbeat / 2));
    metrics.state == ServerState::Leader && (needs_one || renews_promises)
}

/// Asks a peer's replica of a cell, together with whatever other cells ask that peer now.
///
/// # Errors
/// As the wire's; a refusal does not say why.
pub async fn ask<R: Runtime>(
    desktop: &Arc<Desktop>,
    peer: NodeId,
    cell: CellId,
    question: Vec<u8>,
    deadline: Duration,
) -> Result<Vec<u8>, WireError> {
    let (sender, receiver) = <R::Oneshot as Oneshot>::channel();
    let tell = move |answer| {
        // Whoever asked may have given up.
        let _heard = sender.send(answer);
    };
    let is_first = {
        let mut beats = lock(&desktop.beats.0);
        let waiting = beats.entry(peer).or_default();
        waiting.push(Beat { cell, question, tell: Box::new(tell) });
        waiting.len() == 1
    };
    if is_first {
        detach::<R>(send::<R>(Arc::clone(desktop), peer, deadline));
    }
    receiver.await.unwrap_or(Err(WireError::Closed))
}

async fn send<R: Runtime>(desktop: Arc<Desktop>, peer: NodeId, deadline: Duration) {
    R::sleep(GATHERS).await;
    let mut beats = lock(&desktop.beats.0).remove(&peer).unwrap_or_default();
    let alone = beats.len() == 1;
    let (cell, body) = match &mut beats[..] {
        [] => return,
        [one] => (one.cell, std::mem::take(&mut one.question)),
        all => (CellId::NONE, bundle::put_questions(all.iter().map(|beat| (beat.cell, &beat.question[..])))),
    };
    let deadline = Millis(u64::try_from(deadline.as_millis()).unwrap_or(u64::MAX).max(1));
    let answer = desktop.wire.request(peer, Request { service: ServiceId::Raft, cell, body }, deadline).await;
    if alone {
        return beats.into_iter().for_each(|beat| (beat.tell)(answer.clone()));
    }
    let answers = answer.and_then(|bytes| bundle::answers(bytes).map_err(|error| invalid(&error.to_string())));
    match answers {
        Ok(answers) if answers.len() == beats.len() => {
            for (beat, answer) in beats.into_iter().zip(answers) {
                (beat.tell)(answer.ok_or(WireError::Refused(Refused::Busy)));
            }
        }
        Ok(_) => beats.into_iter().for_each(|beat| (beat.tell)(Err(invalid("answers are missing")))),
        Err(error) => beats.into_iter().for_each(|beat| (beat.tell)(Err(error.clone()))),
    }
}

fn invalid(what: &str) -> WireError {
    WireError::Refused(Refused::Invalid(what.into()))
}

/// Answers what many cells of a peer ask at once.
///
/// # Errors
/// [`Refused::Invalid`] when it cannot be read; what a single cell refuses is a part of the answer.
pub async fn answer_all<R: Runtime>(
    replicas: Arc<Replicas<R>>,
    from: NodeId,
    body: Vec<u8>,
    patience: Duration,
) -> Result<Vec<u8>, Refused> {
    let questions = bundle::questions(body).map_err(|error| Refused::Invalid(error.to_string()))?;
    let answers = questions.into_iter().map(|(cell, question)| {
        let replica = lock(&replicas).get(&cell).cloned().flatten();
        async move {
            let answer = R::timeout(patience, answer(replica?, from, question.to_vec())).await;
            answer.ok()?.ok().map(|answer| answer.encode())
        }
    });
    Ok(bundle::put_answers(&join_all(answers).await))
}
