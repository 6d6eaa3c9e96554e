//! The delivery loop: one task that takes a committed batch whole and tells every connection that it concerns.
//!
//! The egress collects the slots that a batch touched in a [`Due`] and hands it over with one wake-up. The loop then calls the
//! connections itself, so each of them finds all that the batch holds for it and writes once. A slot that needs more than that
//! is left to its actor: a first event, a resynchronisation, or a connection that panics.

use super::conversation::{self, Conversations};
use super::seat::{self, Seats};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use tokio::sync::watch;

/// Whether a slot is in a [`Due`]. It is in one at most, so the tables' limits bound the queue.
#[derive(Debug, Default)]
pub(super) struct Queued(AtomicBool);

impl Queued {
    /// Call it after writing to the slot. True if the caller must queue the slot.
    pub(super) fn enter(&self) -> bool {
        !self.0.swap(true, Ordering::AcqRel)
    }

    /// Call it before reading the slot. The swap makes all that was written before an [`Self::enter`] visible.
    pub(super) fn leave(&self) {
        self.0.swap(false, Ordering::AcqRel);
    }
}

/// Slots that have something to tell.
#[derive(Default)]
pub(super) struct Due {
    pub(super) conversations: Vec<Arc<conversation::Slot>>,
    pub(super) seats: Vec<Arc<seat::Slot>>,
}

/// The way to the loop, which ends with the last clone.
#[derive(Clone)]
pub(super) struct Deliveries {
    due: Arc<Mutex<Due>>,
    bell: watch::Sender<()>,
}

/// The loop before it runs. It holds the tables weakly, because they hold the cell, whose sink holds the [`Deliveries`].
pub(super) struct DeliveryLoop {
    due: Arc<Mutex<Due>>,
    bell: watch::Receiver<()>,
    conversations: Weak<Conversations>,
    seats: Weak<Seats>,
}

impl Deliveries {
    pub(super) fn new(conversations: &Arc<Conversations>, seats: &Arc<Seats>) -> (Self, DeliveryLoop) {
        let (due, (sender, bell)) = (Arc::<Mutex<Due>>::default(), watch::channel(()));
        let (conversations, seats) = (Arc::downgrade(conversations), Arc::downgrade(seats));
        (Self { due: Arc::clone(&due), bell: sender }, DeliveryLoop { due, bell, conversations, seats })
    }

    /// Reads the length of the loop's queue, for as long as there is one.
    pub(super) fn length(&self) -> impl Fn() -> Option<u64> + Send + use<> {
        let due = Arc::downgrade(&self.due);
        move || {
            let due = due.upgrade()?;
            let due = due.lock();
            Some((due.conversations.len() + due.seats.len()) as u64)
        }
    }

    /// Empties `batch` into the loop's queue. Never waits for the loop.
    pub(super) fn hand_over(&self, batch: &mut Due) {
        if batch.conversations.is_empty() && batch.seats.is_empty() {
            return;
        }
        {
            let mut due = self.due.lock();
            due.conversations.append(&mut batch.conversations);
            due.seats.append(&mut batch.seats);
        }
        self.bell.send_replace(());
    }
}

impl DeliveryLoop {
    pub(super) async fn run(mut self) {
        let mut batch = Due::default();
        while self.bell.changed().await.is_ok() {
            let (Some(conversations), Some(seats)) = (self.conversations.upgrade(), self.seats.upgrade()) else { return };
            std::mem::swap(&mut batch, &mut self.due.lock());
            // Agents first, as in the input rings.
            batch.seats.drain(..).for_each(|slot| seats.deliver(&slot));
            conversations.deliver(batch.conversations.drain(..));
        }
    }
}
