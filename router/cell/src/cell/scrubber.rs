//! Reads the log and the snapshots again while the keeper has nothing to do, and says what no longer checks.
//!
//! A start reads only what it needs, and an old transcript may not be asked for in months: damage should be known while a backup or another
//! node still has the record. One [`Scrubber::step`] reads a megabyte; after a round it rests. It reads as everybody does, so what the system
//! has cached is not read from the device. It repairs nothing, and refuses to know what a record means.

use super::shared::Shared;
use crate::primitive::{Instant, PoisonError};
use std::time::Duration;
use tidegate_journal::Scrub;
use tidegate_journal::chain;

/// Bytes of a step: with ten steps a second, a gigabyte takes under two minutes.
const STEP_BYTES: u64 = 1 << 20;
/// A start has the disk to itself for so long.
const FIRST_AFTER: Duration = Duration::from_secs(60);
/// Damaged places that are named.
const NAMED_MAX: usize = 16;

/// What reading everything again has found.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Scrubbed {
    /// Rounds over log and snapshots that have ended since the start.
    pub rounds: u64,
    /// Places that did not check in the last round or in this one, by file and offset; at most 16.
    pub damaged: Vec<String>,
}

/// See the module head.
pub(super) struct Scrubber {
    parts: Vec<Box<dyn Scrub>>,
    at: usize,
    rests: Duration,
    next_round: Instant,
    /// In this round.
    found: Vec<String>,
}

impl Scrubber {
    pub fn new(parts: impl IntoIterator<Item = Box<dyn Scrub>>, rests: Duration) -> Self {
        Self {
            parts: parts.into_iter().collect(),
            at: 0,
            rests,
            next_round: Instant::now() + rests.min(FIRST_AFTER),
            found: Vec::new(),
        }
    }

    pub fn step(&mut self, shared: &Shared) {
        let Some(part) = self.parts.get_mut(self.at).filter(|_| Instant::now() >= self.next_round) else { return };
        let (found, has_ended): (Vec<String>, bool) = match part.step(STEP_BYTES) {
            Ok(report) => {
                let holes = report.holes.iter().map(ToString::to_string);
                (holes.chain(report.snapshots.iter().map(ToString::to_string)).collect(), report.round_ended)
            }
            // What cannot be read is as bad. The next round tries that place again.
            Err(error) => (vec![chain(&error)], true),
        };
        let mut told = shared.scrubbed.lock().unwrap_or_else(PoisonError::into_inner);
        for what in found.into_iter().take(NAMED_MAX - self.found.len()) {
            if !told.damaged.contains(&what) && told.damaged.len() < NAMED_MAX {
                tracing::error!(
                    "damage on the disk: {what}; restart a cluster node to repair it, or restore a standalone node from a \
                     backup"
                );
                told.damaged.push(what.clone());
            }
            self.found.push(what);
        }
        self.at += usize::from(has_ended);
        if self.at == self.parts.len() {
            *told = Scrubbed { rounds: told.rounds + 1, damaged: std::mem::take(&mut self.found) };
            (self.at, self.next_round) = (0, Instant::now() + self.rests);
        }
    }
}
