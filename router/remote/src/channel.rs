//! Messages over a link, in batches: each is a length of four bytes and its postcard encoding.
//!
//! The link carries them as a stream of chunks, so a message may be longer than the link's window.

use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;
use tidegate_wire::LinkHandle;
use tokio::runtime::Handle;
use tokio::sync::Notify;

/// What may wait to be sent. A peer that falls further behind loses the link, and both sides begin again.
pub(crate) const UNSENT_BYTES_MAX: usize = 64 << 20;
const CHUNK_BYTES: usize = 64 << 10;
/// The least time between two batches. A message on an idle link does not wait.
const SPACING: Duration = Duration::from_millis(1);
/// Credit costs a frame, so it is returned after this many chunks or bytes. Both are far below the link's window.
const CREDIT_CHUNKS: usize = 64;
const CREDIT_BYTES: usize = 256 << 10;

/// The sending half. Dropping it closes the link.
pub(crate) struct Sender {
    link: LinkHandle,
    outbox: Arc<Outbox>,
}

#[derive(Default)]
struct Outbox {
    unsent: Mutex<Vec<u8>>,
    filled: Notify,
}

pub(crate) struct Receiver {
    link: LinkHandle,
    buffer: BytesMut,
    /// The chunks and bytes for which no credit has been returned.
    owed: (usize, usize),
}

pub(crate) fn split(link: LinkHandle, runtime: &Handle) -> (Sender, Receiver) {
    let outbox = Arc::<Outbox>::default();
    runtime.spawn(write(link.clone(), Arc::clone(&outbox)));
    (Sender { link: link.clone(), outbox }, Receiver { link, buffer: BytesMut::new(), owed: (0, 0) })
}

impl Sender {
    /// Never waits. If the message cannot be sent, the link ends.
    pub(crate) fn send(&self, message: &impl Serialize) {
        let Ok(bytes) = postcard::to_vec(message) else { return self.close() };
        let mut unsent = self.outbox.unsent.lock();
        if unsent.len() + bytes.len() > UNSENT_BYTES_MAX {
            unsent.clear();
            // Under the lock, so that no later message can leave after the gap.
            self.close();
            tracing::warn!(peer = %self.link.peer(), "closed a link for sockets: the other node does not keep up");
            return;
        }
        let was_empty = unsent.is_empty();
        unsent.extend_from_slice(&(bytes.len() as u32).to_le_bytes());
        unsent.extend_from_slice(&bytes);
        drop(unsent);
        if was_empty {
            self.outbox.filled.notify_one();
        }
    }

    pub(crate) fn close(&self) {
        self.link.close();
    }

    pub(crate) fn unsent_bytes(&self) -> usize {
        self.outbox.unsent.lock().len()
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.close();
    }
}

async fn write(link: LinkHandle, outbox: Arc<Outbox>) {
    loop {
        tokio::select! {
            biased;
            _ = link.ended() => return,
            () = outbox.filled.notified() => {}
        }
        let mut batch = Bytes::from(std::mem::take(&mut *outbox.unsent.lock()));
        while !batch.is_empty() {
            if link.send(batch.split_to(batch.len().min(CHUNK_BYTES))).await.is_err() {
                return link.close();
            }
        }
        tokio::time::sleep(SPACING).await;
    }
}

impl Receiver {
    /// The next message; `None` once the link has ended, or a message is unreadable. It may be cancelled.
    pub(crate) async fn next<T: DeserializeOwned>(&mut self) -> Option<T> {
        // A batch can hold the watches of a whole edge.
        tokio::task::coop::consume_budget().await;
        loop {
            if let Some((length, rest)) = self.buffer.split_first_chunk::<4>()
                && let Some(bytes) = rest.get(..u32::from_le_bytes(*length) as usize)
            {
                let (message, used) = (postcard::from_bytes(bytes), 4 + bytes.len());
                self.buffer.advance(used);
                let peer = self.link.peer();
                return message.inspect_err(|error| tracing::warn!(%peer, %error, "unreadable message; upgrade this node")).ok();
            }
            let (number, chunk) = self.link.receive().await?;
            if self.buffer.len() > UNSENT_BYTES_MAX {
                return None;
            }
            self.buffer.extend_from_slice(&chunk);
            self.owed = (self.owed.0 + 1, self.owed.1 + chunk.len());
            if self.owed.0 >= CREDIT_CHUNKS || self.owed.1 >= CREDIT_BYTES {
                self.owed = (0, 0);
                self.link.finish(number);
            }
        }
    }
}
