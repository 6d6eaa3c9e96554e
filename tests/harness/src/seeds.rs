//! Spreads the seeds of the slowest tests over commits.

/// Whether this run tries `seed`. `TIDEGATE_QUARTER`, from 0 to 3, selects every fourth; without it, and in the long tier, all run.
///
/// # Panics
/// If the variable holds anything else.
pub fn tries_seed(seed: u64) -> bool {
    let quarter =
        std::env::var("TIDEGATE_QUARTER").ok().filter(|text| text != "all" && std::env::var_os("TIDEGATE_NIGHTLY").is_none());
    quarter
        .is_none_or(|text| seed % 4 == text.parse::<u64>().ok().filter(|n| *n < 4).expect("TIDEGATE_QUARTER is 0, 1, 2, 3 or all"))
}
