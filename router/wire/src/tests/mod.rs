//! The wire rig: the whole transport on a net in memory, in virtual time, with seeded faults; and faults planted to be found.
//!
//! [`net`] loses, delays, repeats, reorders and cuts. [`stage`] lets a gateway and two cells' leaders talk over it and keeps the
//! books that [`seeds`] judges. [`machine`] drives links alone, far more often. [`strangers`] and [`requests`] are stories by hand on
//! the same net. `TIDEGATE_SEED` replays one seed.

mod link_model;
mod machine;
mod net;
mod requests;
mod seeds;
mod stage;
mod strangers;

use crate::planted::{Fault, plant};

/// SplitMix64 (Steele, Lea, Flood 2014).
#[derive(Clone, Debug)]
struct Random(u64);

impl Random {
    fn number(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.number() % bound
    }

    /// True so many times in a thousand.
    fn often(&mut self, of_thousand: u64) -> bool {
        self.below(1_000) < of_thousand
    }
}

/// The seeds of a test: one by `TIDEGATE_SEED`, a range by `TIDEGATE_SEEDS`, a few, or all of them at night.
fn seeds(few: u64, all: u64) -> std::ops::Range<u64> {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    match (number("TIDEGATE_SEED"), std::env::var("TIDEGATE_SEEDS")) {
        (Some(seed), _) => seed..seed + 1,
        (None, Ok(range)) => {
            let range = range.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
            range.expect("TIDEGATE_SEEDS=from..to")
        }
        _ if number("TIDEGATE_NIGHTLY") == Some(1) => 0..all,
        _ => 0..few,
    }
}

/// Plants one fault after the other, and asks seed after seed until one finds it, at most so many.
fn find(faults: &[(Fault, u64)], run: impl Fn(u64) -> Result<(), String>) {
    let is_missed = |&&(fault, most): &&(Fault, u64)| {
        plant(Some(fault));
        let found = (0..most).find_map(|seed| run(seed).err().map(|why| (seed, why)));
        plant(None);
        found.iter().for_each(|(seed, why)| println!("{fault:?}: seed {seed}: {why}"));
        found.is_none()
    };
    let missed: Vec<_> = faults.iter().filter(is_missed).collect();
    assert!(missed.is_empty(), "faults that so many seeds did not find: {missed:?}");
}
