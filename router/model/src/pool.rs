//! The seat numbers of an AI agent that has several seats.
//!
//! They are far apart, not consecutive, so that a pool can grow whichever numbers its neighbours have.

use crate::SeatId;

/// From one seat of a pool to the next. The first seat of a pool is below it.
pub const STEP: u64 = 1_000_000_000;

/// The seats of a pool of `count`.
pub fn seats(first: SeatId, count: u32) -> impl Iterator<Item = SeatId> {
    (0..u64::from(count)).map_while(move |index| first.0.checked_add(index * STEP).map(SeatId))
}

/// Whether `seat` is among [`seats`].
pub fn has(first: SeatId, count: u32, seat: SeatId) -> bool {
    seat.0.checked_sub(first.0).is_some_and(|offset| offset % STEP == 0 && offset / STEP < u64::from(count))
}
