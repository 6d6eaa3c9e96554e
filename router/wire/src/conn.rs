//! One connection to a peer: its streams, the requests that wait for answers on it, and those that it serves.
//!
//! Requests are numbered and share the streams, a cell always the same one. Whoever drops a request's future takes its number
//! off the list, and an answer that still comes finds nobody: no stream breaks and no other request notices. A peer is never asked
//! more at once than it said that it serves. It refuses to know when connections are made and which of several is used
//! ([`crate::peer`]).

use crate::core::Core;
use crate::frame::{Answer, Ask, End, Frame, GiveUp, Hello};
use crate::keys::KeyId;
use crate::link::{Agreed, Ended, Window};
use crate::outbox::{Outbox, Unsent, wait_for};
use crate::parting::{Cause, Parting};
use crate::peer::Peer;
use crate::view::count;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tidegate_model::wire::{Refused, Request, WireError};
use tidegate_model::{CellId, Millis, Timestamp};
use tokio::sync::{Notify, oneshot};
use tokio::task::AbortHandle;

/// Bytes of a frame beside its body, generously.
const HEAD_BYTES: usize = 64;

/// A connection that has been greeted.
#[derive(Debug)]
pub(crate) struct Conn {
    pub quic: quinn::Connection,
    pub peer: Arc<Peer>,
    pub key: KeyId,
    pub hello: Hello,
    /// The version that both speak.
    pub version: u32,
    /// The control stream's first, then the cells'.
    outboxes: Vec<Arc<Outbox>>,
    asked: Mutex<Asked>,
    serving: Mutex<BTreeMap<u64, AbortHandle>>,
    heard_at: AtomicU64,
    /// A request was answered, or given up.
    settled: Notify,
    /// The peer's streams that have ended.
    ended_streams: AtomicU32,
    parting: OnceLock<Parting>,
}

#[derive(Debug, Default)]
struct Asked {
    newest: u64,
    waiting: BTreeMap<u64, oneshot::Sender<Result<Bytes, WireError>>>,
    closed: bool,
}

/// A request that somebody waits for; dropping it gives it up.
struct Waiting<'a> {
    conn: &'a Conn,
    number: u64,
    cell: CellId,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut asked = self.conn.asked();
        if asked.waiting.remove(&self.number).is_some() && !asked.closed {
            drop(asked);
            // When the outbox is full the peer finds out by the deadline.
            let _ = self.conn.outbox(self.cell).push(Frame::GiveUp(GiveUp { number: self.number }), HEAD_BYTES);
        }
        self.conn.settled.notify_waiters();
    }
}

impl Conn {
    pub fn new(core: &Core, quic: quinn::Connection, peer: Arc<Peer>, key: KeyId, hello: Hello, version: u32) -> Arc<Self> {
        let limits = core.limits();
        Arc::new(Self {
            quic,
            peer,
            key,
            hello,
            version,
            outboxes: (0..=limits.streams).map(|_| Outbox::new(limits.outbox_bytes)).collect(),
            asked: Mutex::default(),
            serving: Mutex::default(),
            heard_at: AtomicU64::new(core.now().0),
            settled: Notify::new(),
            ended_streams: AtomicU32::new(0),
            parting: OnceLock::new(),
        })
    }

    pub fn incarnation(&self) -> u64 {
        self.hello.incarnation
    }

    /// The control stream's outbox.
    pub fn control(&self) -> &Arc<Outbox> {
        &self.outboxes[0]
    }

    /// The outbox of a cell's stream.
    pub fn outbox(&self, cell: CellId) -> &Arc<Outbox> {
        let cells = self.outboxes.len() - 1;
        &self.outboxes[1 + cell.0 as usize % cells]
    }

    pub fn outboxes(&self) -> &[Arc<Outbox>] {
        &self.outboxes
    }

    /// Whether a request or an answer was sent since the last call.
    pub fn take_used(&self) -> bool {
        self.outboxes[1..].iter().filter(|outbox| outbox.take_used()).count() > 0
    }

    /// What the two hold of a link.
    pub fn agreed(&self, core: &Core) -> Agreed {
        let theirs = Window { messages: self.hello.link_messages, bytes: self.hello.link_bytes };
        let patience = Millis(u64::try_from(core.pace().link_patience.as_millis()).unwrap_or(u64::MAX));
        Agreed { ours: core.limits().link, theirs, patience }
    }

    /// Ends the connection and tells the peer why. The first reason is kept.
    pub fn part(&self, why: Parting) {
        self.parting.get_or_init(|| why).close(&self.quic);
    }

    /// Waits for the end of the connection.
    pub async fn parted(&self) -> Parting {
        let error = self.quic.closed().await;
        self.parting.get().cloned().unwrap_or_else(|| (&error).into())
    }

    /// One of the peer's streams has ended. After the last one there is nothing more to read: the reader is the one who may close.
    pub fn stream_ended(&self) {
        let ended = self.ended_streams.fetch_add(1, Ordering::Relaxed) + 1;
        if ended == self.hello.streams {
            self.part(Parting::new(Cause::Left, "goodbye"));
        }
    }

    /// Tells the peer that a link is over.
    pub fn end_link(&self, link: u64, why: Ended) {
        let (reason, term) = why.code();
        // Told again when the peer sends on.
        let _ = self.control().push(Frame::End(End { link, reason, term }), HEAD_BYTES);
    }

    /// The peer lives.
    pub fn hear(&self, now: Timestamp) {
        self.heard_at.store(now.0, Ordering::Relaxed);
    }

    pub fn heard_at(&self) -> Timestamp {
        Timestamp(self.heard_at.load(Ordering::Relaxed))
    }

    /// Requests that wait for answers and their limit, then those in service.
    pub fn lengths(&self) -> (usize, usize, usize) {
        (self.asked().waiting.len(), self.hello.requests_max as usize, self.serving().len())
    }

    /// Waits until no request is open either way.
    pub async fn idle(&self) {
        wait_for(&self.settled, || {
            let (asked, _, serving) = self.lengths();
            (asked + serving == 0).then_some(())
        })
        .await;
    }

    fn asked(&self) -> MutexGuard<'_, Asked> {
        self.asked.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serving(&self) -> MutexGuard<'_, BTreeMap<u64, AbortHandle>> {
        self.serving.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Asks the peer and waits for the answer, at most so long.
    pub async fn ask(&self, request: Request, deadline: Duration) -> Result<Vec<u8>, WireError> {
        self.ask_service(request.service as u8, request.cell, request.body, deadline).await
    }

    /// The same, by the service's number.
    pub(crate) async fn ask_service(
        &self,
        service: u8,
        cell: CellId,
        body: Vec<u8>,
        deadline: Duration,
    ) -> Result<Vec<u8>, WireError> {
        let (bytes, limit) = (body.len(), self.hello.body_max_bytes as usize);
        if bytes > limit {
            return Err(WireError::TooLong { bytes, limit });
        }
        let (sender, answer) = oneshot::channel();
        let number = self.register(sender)?;
        let _waiting = Waiting { conn: self, number, cell };
        let ask = Ask {
            number,
            service: service.into(),
            cell: cell.0,
            deadline_ms: u64::try_from(deadline.as_millis()).unwrap_or(u64::MAX),
            body: body.into(),
        };
        match self.outbox(cell).push(Frame::Ask(ask), bytes + HEAD_BYTES) {
            Ok(()) => {}
            Err(Unsent::Full) => return Err(WireError::Refused(Refused::Busy)),
            Err(Unsent::Closed) => return Err(WireError::Unreachable),
        }
        match tokio::time::timeout(deadline, answer).await {
            Ok(Ok(answer)) => answer.map(Into::into),
            Ok(Err(_)) => Err(WireError::Lost),
            Err(_) => Err(WireError::TimedOut),
        }
    }

    /// A number for a request whose answer goes to `sender`.
    fn register(&self, sender: oneshot::Sender<Result<Bytes, WireError>>) -> Result<u64, WireError> {
        let mut asked = self.asked();
        if asked.closed {
            return Err(WireError::Unreachable);
        }
        if asked.waiting.len() >= self.hello.requests_max as usize {
            return Err(WireError::Refused(Refused::Busy));
        }
        let number = if planted!(NumbersReused) { asked.waiting.len() as u64 + 1 } else { asked.newest + 1 };
        asked.newest = number;
        asked.waiting.insert(number, sender);
        Ok(number)
    }

    /// An answer came; one that nobody waits for is dropped.
    pub fn answered(&self, answer: Answer) {
        let waiting = self.asked().waiting.remove(&answer.number);
        if let Some(waiting) = waiting {
            // Its receiver may have been dropped in this moment.
            let _ = waiting.send(match answer.refusal {
                0 => Ok(answer.body),
                LOST => Err(WireError::Lost),
                code => Err(WireError::Refused(refused(code, &answer.body))),
            });
        }
    }

    /// The peer waits no longer.
    pub fn given_up(&self, number: u64) {
        if let Some(task) = self.serving().remove(&number) {
            task.abort();
        }
    }

    /// Serves a request of the peer's. Whether it was against the rules.
    pub fn serve(self: &Arc<Self>, core: &Core, ask: Ask) -> Result<(), String> {
        let Ask { number, service, cell, deadline_ms, body } = ask;
        let mut owed = Owed { conn: self.clone(), number, cell: CellId(cell), listed: false, paid: false };
        if core.is_leaving() {
            owed.refuse(Refused::Closing);
            return Ok(());
        }
        let Some((id, service)) = u8::try_from(service).ok().and_then(|number| core.service(number)) else {
            owed.refuse(Refused::Unknown);
            return Ok(());
        };
        let mut serving = self.serving();
        if serving.contains_key(&number) {
            owed.forgive();
            return Err(format!("request {number} came twice"));
        }
        if serving.len() >= core.limits().requests {
            drop(serving);
            owed.refuse(Refused::Busy);
            return Ok(());
        }
        let from = self.peer.node;
        let deadline = Duration::from_millis(deadline_ms);
        owed.listed = true;
        let task = tokio::spawn(async move {
            let request = Request { service: id, cell: CellId(cell), body: body.into() };
            // Past the deadline nobody waits; what is owed is paid by the drop.
            if let Ok(outcome) = tokio::time::timeout(deadline, service.serve(from, request)).await {
                owed.pay(outcome).await;
            }
        });
        // The task cannot have ended and gone off the list before it stands there: the list is locked.
        serving.insert(number, task.abort_handle());
        count(&core.tally.served, 1);
        Ok(())
    }

    /// The connection is gone: whoever waits for an answer hears so, and what is served for the peer is dropped.
    pub fn close(&self) {
        self.outboxes.iter().for_each(|outbox| outbox.close());
        let mut asked = self.asked();
        asked.closed = true;
        drop(std::mem::take(&mut asked.waiting));
        drop(asked);
        let serving = std::mem::take(&mut *self.serving());
        serving.into_values().for_each(|task| task.abort());
    }
}

/// An answer that a peer waits for. A service that panics or is stopped pays by the drop: the peer hears at once that there will be
/// no answer.
struct Owed {
    conn: Arc<Conn>,
    number: u64,
    cell: CellId,
    /// It stands in the list of what is in service.
    listed: bool,
    paid: bool,
}

impl Owed {
    fn answer(&self, refusal: u32, body: Bytes) -> (Frame, usize) {
        let bytes = body.len() + HEAD_BYTES;
        (Frame::Answer(Answer { number: self.number, refusal, body }), bytes)
    }

    async fn pay(mut self, outcome: Result<Vec<u8>, Refused>) {
        let limit = self.conn.hello.body_max_bytes as usize;
        let (refusal, body) = match outcome {
            Ok(body) if body.len() > limit => {
                tracing::error!(peer = %self.conn.peer.node, bytes = body.len(), limit, "a response exceeds the peer's size limit and was not sent");
                (LOST, Bytes::new())
            }
            Ok(body) => (0, body.into()),
            Err(why) => refusal(why),
        };
        let (frame, bytes) = self.answer(refusal, body);
        self.conn.outbox(self.cell).push_wait(frame, bytes).await;
        self.paid = true;
    }

    fn refuse(mut self, why: Refused) {
        let (refusal, body) = refusal(why);
        let (frame, bytes) = self.answer(refusal, body);
        // A peer that does not even read its refusals learns by its deadline.
        let _ = self.conn.outbox(self.cell).push(frame, bytes);
        self.paid = true;
    }

    fn forgive(mut self) {
        self.paid = true;
    }
}

impl Drop for Owed {
    fn drop(&mut self) {
        if self.listed {
            self.conn.serving().remove(&self.number);
        }
        if !self.paid {
            let (frame, bytes) = self.answer(LOST, Bytes::new());
            let _ = self.conn.outbox(self.cell).push(frame, bytes);
        }
        self.conn.settled.notify_waiters();
    }
}

/// There will be no answer, and something may have been done.
const LOST: u32 = 5;

fn refusal(why: Refused) -> (u32, Bytes) {
    match why {
        Refused::Unknown => (1, Bytes::new()),
        Refused::Busy => (2, Bytes::new()),
        Refused::Closing => (3, Bytes::new()),
        Refused::Invalid(what) => (4, what.into()),
        // A reason of a later release, to an earlier one.
        other => (4, other.to_string().into()),
    }
}

fn refused(code: u32, body: &[u8]) -> Refused {
    match code {
        1 => Refused::Unknown,
        2 => Refused::Busy,
        3 => Refused::Closing,
        _ => Refused::Invalid(String::from_utf8_lossy(body).into_owned()),
    }
}
