//! The released array of exits, whose length is fixed, as an adapter of [`ExitTotals`]. It counts each newer exit as the
//! nearest older one.

use crate::ledger::ExitTotals;
use serde::{Deserialize, Serialize};
use tidegate_model::ReasonName;
use tidegate_model::record::Exit;

/// Number of exits.
pub const EXITS: usize = 9;

/// Short names of the exits, in the ledger's order.
pub const fn exit_slugs() -> [&'static str; EXITS] {
    [
        "served",
        "abandoned_waiting",
        "abandoned_with_bot",
        "customer_left",
        "timed_out",
        "callback_declined",
        "callback_not_reached",
        "refused",
        "failed",
    ]
}

/// Place of an exit in [`Ledger::exits`](crate::Ledger::exits).
pub const fn exit_place(exit: Exit) -> usize {
    match exit {
        Exit::Served => 0,
        Exit::AbandonedWaiting => 1,
        Exit::AbandonedWithBot | Exit::AbandonedInMenu => 2,
        Exit::CustomerLeft => 3,
        Exit::TimedOut | Exit::Missed => 4,
        Exit::CallbackDeclined => 5,
        Exit::CallbackNotReached | Exit::NotConnected(_) => 6,
        Exit::Refused(_) | Exit::Cancelled(_) => 7,
        // `Failed`, and any exit that a later version of the model adds before this one knows it.
        _ => 8,
    }
}

/// The exits that have no place of their own in the released array.
const NEWER: [Exit; 4] =
    [Exit::Cancelled(ReasonName::NONE), Exit::Missed, Exit::NotConnected(ReasonName::NONE), Exit::AbandonedInMenu];

/// How many of a released array's contacts left by each newer exit: cancelled, missed, not connected and abandoned in a menu.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NewerExits(pub [u64; NEWER.len()]);

impl NewerExits {
    /// Counts a contact, if its exit is one of them.
    #[inline]
    pub fn count(&mut self, exit: Exit) {
        if let Some(place) = NEWER.iter().position(|newer| *newer == exit.with_reason(ReasonName::NONE)) {
            self.0[place] += 1;
        }
    }
}

/// The totals behind a released array.
pub fn exit_totals(exits: &[u64; EXITS], newer: NewerExits) -> ExitTotals {
    let mut exits = *exits;
    for (exit, count) in NEWER.into_iter().zip(newer.0) {
        exits[exit_place(exit)] = exits[exit_place(exit)].saturating_sub(count);
    }
    ExitTotals(exit_slugs().into_iter().zip(exits).chain(NEWER.map(Exit::slug).into_iter().zip(newer.0)).collect())
}
