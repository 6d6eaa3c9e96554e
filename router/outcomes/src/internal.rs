//! Shared with other Tidegate crates only; not covered by the compatibility promise.

use crate::metrics::Passage;
use crate::tally::Counts;
use tidegate_model::record::Exit;

/// The exit by which a contact counts towards rates. A customer who falls silent with an agent counts like one who leaves.
pub const fn counted_exit(exit: Exit, is_with_agent: bool) -> Exit {
    if is_with_agent && matches!(exit, Exit::TimedOut) { Exit::CustomerLeft } else { exit }
}

/// Like [`Counts::record`], with the rates following `counted` instead of the passage's exit.
pub fn record_as(counts: &mut Counts, passage: &Passage, counted: Exit, within_ms: u64) {
    counts.add(passage, counted, within_ms);
}
