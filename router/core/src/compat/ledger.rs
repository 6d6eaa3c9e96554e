//! The released array of exits, whose length is fixed, as an adapter of [`ExitTotals`]. It counts cancelled contacts as refused.

use crate::ledger::ExitTotals;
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
        Exit::AbandonedWithBot => 2,
        Exit::CustomerLeft => 3,
        Exit::TimedOut => 4,
        Exit::CallbackDeclined => 5,
        Exit::CallbackNotReached => 6,
        // The number of exits is part of the public API, so these two share a place.
        Exit::Refused(_) | Exit::Cancelled(_) => 7,
        // `Failed`, and any exit that a later version of the model adds before this one knows it.
        _ => 8,
    }
}

/// The totals behind a released array that counts `cancelled` contacts among the refused.
pub fn exit_totals(exits: &[u64; EXITS], cancelled: u64) -> ExitTotals {
    let mut exits = *exits;
    let refused = &mut exits[exit_place(Exit::Cancelled(ReasonName::NONE))];
    *refused = refused.saturating_sub(cancelled);
    ExitTotals(exit_slugs().into_iter().zip(exits).chain([(Exit::Cancelled(ReasonName::NONE).slug(), cancelled)]).collect())
}
