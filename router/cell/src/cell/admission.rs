//! What the threads of a cell share of one tenant: its share of the front, its next deadline, and whether it is decided here.
//!
//! The deciding thread writes it behind each batch, before it says how far it has come. It refuses to know what other cells have.

use crate::primitive::atomic::{AtomicU64, Ordering};
use crate::primitive::{Mutex, PoisonError};
use crate::transcript::former::changes_shard;
use tidegate_core::{Abode, Move, Tenant};
use tidegate_matcher::ring::Credits;

/// What one cell knows of a tenant's moves.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Stay {
    /// Whether the tenant lives in this cell.
    pub abode: Abode,
    /// Its moves so far.
    pub moves: Vec<Move>,
}

/// See the module head.
pub(crate) struct Door {
    pub credits: [Credits; 3],
    /// Log time at which it wants a `Tick`; `u64::MAX` for never.
    pub deadline: AtomicU64,
    /// `stay` in short, for whoever must not wait: see [`stamp`].
    stamp: AtomicU64,
    stay: Mutex<Stay>,
}

/// The stamp of a tenant whose first entry is not applied yet, and may never be.
const PENDING: u64 = u64::MAX;

/// In the place of the abode, for a tenant that was deleted.
const DELETED: u64 = 3;

/// The abode in the two lowest bits, none of them for here; above them the count of moves.
fn stamp(abode: Abode, moves: &[Move]) -> u64 {
    (moves.len() as u64) << 2 | abode as u64
}

impl Door {
    pub fn new(share: usize, abode: Abode) -> Self {
        Self {
            credits: std::array::from_fn(|_| Credits::new(share)),
            deadline: AtomicU64::new(u64::MAX),
            stamp: AtomicU64::new(stamp(abode, &[])),
            stay: Mutex::new(Stay { abode, moves: Vec::new() }),
        }
    }

    /// For a tenant that is being created. It takes no other input yet: one that reached the log first could not be applied.
    pub fn pending(share: usize) -> Self {
        Self { stamp: AtomicU64::new(PENDING), ..Self::new(share, Abode::Here) }
    }

    pub fn is_pending(&self) -> bool {
        self.stamp.load(Ordering::Acquire) == PENDING
    }

    pub fn is_deleted(&self) -> bool {
        let stamp = self.stamp.load(Ordering::Acquire);
        stamp != PENDING && stamp & 3 == DELETED
    }

    /// Whether the tenant lives here, or has gone on to another cell of this shard.
    pub fn is_known(&self) -> bool {
        let stamp = self.stamp.load(Ordering::Acquire);
        if stamp & 3 != Abode::Away as u64 {
            return stamp != PENDING && stamp & 3 != DELETED;
        }
        // Without a move, it has not arrived yet.
        !self.stay.lock().unwrap_or_else(PoisonError::into_inner).moves.last().is_none_or(changes_shard)
    }

    /// Behind how many moves it is decided here; none when it is not.
    pub fn here_after(&self) -> Option<usize> {
        let stamp = self.stamp.load(Ordering::Acquire);
        (stamp & 3 == 0).then_some((stamp >> 2) as usize)
    }

    pub fn stay(&self) -> Stay {
        self.stay.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Notes where a machine is decided; true when that is news.
    pub fn follow(&self, machine: &Tenant) -> bool {
        let now = stamp(machine.abode(), machine.moves()) | if machine.is_deleted() { DELETED } else { 0 };
        let is_news = self.stamp.load(Ordering::Relaxed) != now;
        if is_news {
            *self.stay.lock().unwrap_or_else(PoisonError::into_inner) =
                Stay { abode: machine.abode(), moves: machine.moves().to_vec() };
            self.stamp.store(now, Ordering::Release);
        }
        is_news
    }
}
