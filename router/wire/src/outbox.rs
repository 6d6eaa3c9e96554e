//! What waits to be written on one stream.
//!
//! Frames are encoded where they are made, into one buffer; links are not copied into it but asked for their next frames when there
//! is room to write. One task empties the outbox ([`Outbox::write`]), and whatever came meanwhile is its next batch: while the
//! stream is busy batches grow, and when it is idle a frame leaves at once. It refuses to know connections and what frames mean.

use crate::frame::Frame;
use crate::links::LinkCore;
use bytes::BytesMut;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// A link may put so many bytes into a batch before the next one has its turn.
const TURN_BYTES: usize = 16 << 10;

/// A batch that has so many bytes leaves without looking for more.
const BATCH_BYTES: usize = 64 << 10;

/// Why a frame was not taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Unsent {
    /// Too much waits already.
    Full,
    /// The stream is gone.
    Closed,
}

/// One stream's queue.
#[derive(Debug)]
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    work: Notify,
    room: Notify,
    limit_bytes: usize,
}

#[derive(Debug, Default)]
struct Queue {
    bytes: BytesMut,
    links: VecDeque<Arc<LinkCore>>,
    stage: Stage,
    /// A frame was taken since the last call of [`Outbox::take_used`].
    is_used: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Stage {
    #[default]
    Open,
    /// What is there still goes out, nothing comes in.
    Finishing,
    Closed,
}

impl Outbox {
    pub fn new(limit_bytes: usize) -> Arc<Self> {
        Arc::new(Self { queue: Mutex::default(), work: Notify::new(), room: Notify::new(), limit_bytes })
    }

    /// Bytes that wait, and how many may.
    pub fn length(&self) -> (usize, usize) {
        (self.queue().bytes.len(), self.limit_bytes)
    }

    /// Takes a frame that will have about `bytes` bytes. An empty outbox takes any.
    pub fn push(&self, frame: Frame, bytes: usize) -> Result<(), Unsent> {
        let mut queue = self.queue();
        if queue.stage != Stage::Open {
            return Err(Unsent::Closed);
        }
        if !queue.bytes.is_empty() && queue.bytes.len() + bytes > self.limit_bytes {
            return Err(Unsent::Full);
        }
        frame.write(&mut queue.bytes);
        queue.is_used = true;
        drop(queue);
        self.work.notify_one();
        Ok(())
    }

    /// Whether it has taken a frame since the last call.
    pub fn take_used(&self) -> bool {
        std::mem::take(&mut self.queue().is_used)
    }

    /// Takes a frame when there is room; whether the stream was still there.
    pub async fn push_wait(&self, frame: Frame, bytes: usize) -> bool {
        let push = || match self.push(frame.clone(), bytes) {
            Ok(()) => Some(true),
            Err(Unsent::Full) => None,
            Err(Unsent::Closed) => Some(false),
        };
        wait_for(&self.room, push).await
    }

    /// A link has something to say.
    pub fn enlist(&self, link: Arc<LinkCore>) {
        let mut queue = self.queue();
        if queue.stage == Stage::Open {
            queue.links.push_back(link);
            drop(queue);
            self.work.notify_one();
        }
    }

    /// Nothing more comes in; the stream ends behind what is there.
    pub fn finish(&self) {
        let mut queue = self.queue();
        if queue.stage == Stage::Open {
            queue.stage = Stage::Finishing;
        }
        drop(queue);
        self.work.notify_one();
    }

    /// The stream is gone, and so is what waited for it.
    pub fn close(&self) {
        *self.queue() = Queue { stage: Stage::Closed, ..Queue::default() };
        self.work.notify_one();
        self.room.notify_waiters();
    }

    /// Empties the outbox into its stream until one of them ends.
    pub async fn write(&self, mut stream: quinn::SendStream) {
        let mut batch = BytesMut::new();
        loop {
            let stage = self.gather(&mut batch);
            if !batch.is_empty() {
                self.room.notify_waiters();
                if stream.write_chunk(batch.split().freeze()).await.is_err() {
                    return self.close();
                }
            } else if stage == Stage::Open {
                self.work.notified().await;
                // Other tasks that are ready now add their frames first, so that all share a datagram.
                tokio::task::yield_now().await;
            } else {
                // An error means that the stream has ended already.
                let _ = stream.finish();
                return;
            }
        }
    }

    /// Moves what waits into `batch`.
    fn gather(&self, batch: &mut BytesMut) -> Stage {
        let mut queue = self.queue();
        std::mem::swap(&mut queue.bytes, batch);
        let mut turns = queue.links.len();
        while turns > 0 && batch.len() < BATCH_BYTES {
            turns -= 1;
            let Some(link) = queue.links.pop_front() else { break };
            drop(queue);
            let more = link.pull(self, batch, TURN_BYTES);
            queue = self.queue();
            if more && queue.stage != Stage::Closed {
                queue.links.push_back(link);
            }
        }
        queue.stage
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Waits until `ready` gives something; it is asked again whenever `notify` tells its waiters.
pub(crate) async fn wait_for<T>(notify: &Notify, mut ready: impl FnMut() -> Option<T>) -> T {
    loop {
        if let Some(value) = ready() {
            return value;
        }
        let notified = notify.notified();
        tokio::pin!(notified);
        notified.as_mut().enable();
        // It may have come between the question and the registration.
        if let Some(value) = ready() {
            return value;
        }
        notified.await;
    }
}
