//! How much a repeated test does: in the gate, in the long tier, and at full count.

use std::env;

fn is_full() -> bool {
    env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1")
}

/// `full` with `TIDEGATE_NIGHTLY=1`. Otherwise `usual` times `TIDEGATE_SCALE`, but no more than `full`.
///
/// # Panics
/// If the scale is not a positive whole number.
pub fn count(usual: u64, full: u64) -> u64 {
    let parse = |text: String| text.parse::<std::num::NonZeroU64>().expect("TIDEGATE_SCALE is a positive whole number").get();
    if is_full() { full } else { full.min(usual * env::var("TIDEGATE_SCALE").map_or(1, parse)) }
}

/// Whether this run tries `seed`. The slowest simulations try the same quarter of their seeds in every run of the gate, and all of
/// them in the long tier.
pub fn tries_seed(seed: u64) -> bool {
    seed % 4 < count(1, 4)
}
