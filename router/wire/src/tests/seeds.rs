//! The transport under storms: promises over many seeds, the same run from the same seed, and faults that must be found.
//!
//! What stays random from process to process is what the seed cannot reach: TLS draws its own keys, so the bytes of datagrams differ,
//! but neither their sizes nor their times.

use super::stage::{Outcome, run};
use super::{find, seeds};
use crate::planted::Fault;
use std::num::NonZero;
use std::ops::Range;
use std::sync::mpsc;
use std::thread;

/// Runs the seeds on every core, and yields their outcomes in any order.
fn run_all(seeds: &Range<u64>) -> impl Iterator<Item = Outcome> {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let (sender, results) = mpsc::sync_channel(cores);
    for core in 0..cores {
        let (mut share, sender) = (seeds.clone().skip(core).step_by(cores), sender.clone());
        thread::spawn(move || share.all(|seed| sender.send((seed, run(seed))).is_ok()));
    }
    seeds.clone().map(move |_| {
        let (seed, result) = results.recv().expect("no run panics");
        result.unwrap_or_else(|why| panic!("TIDEGATE_SEED={seed}: {why}"))
    })
}

#[test]
fn storms_lose_and_repeat_nothing() {
    let mut sum = Outcome::default();
    let seeds = seeds(48, 20_000);
    for outcome in run_all(&seeds) {
        sum.trace = (sum.trace.0 + outcome.trace.0, sum.trace.1 ^ outcome.trace.1);
        sum.links += outcome.links;
        sum.answers += outcome.answers;
        sum.repeated += outcome.repeated;
        sum.restarts += outcome.restarts;
        sum.terms += outcome.terms;
    }
    println!("{sum:?}");
    assert!(sum.links > 0 && sum.answers > 0, "the storms tell nothing");
    // One seed may be a mild one; many are not.
    let many = seeds.end - seeds.start;
    assert!(many < 20 || sum.links > 3 * many && sum.repeated > many, "links met no storm");
}

#[test]
fn the_same_seed_is_the_same_storm() {
    for seed in seeds(5, 500) {
        let first = run(seed);
        assert!(first.is_ok(), "TIDEGATE_SEED={seed}: {first:?}");
        assert_eq!(first, run(seed), "TIDEGATE_SEED={seed}");
    }
}

#[test]
fn planted_faults_are_found() {
    let judge = |seed| run(seed).map(|_| ());
    let faults = [
        (Fault::CreditIgnored, 20),
        (Fault::FinishedTooEarly, 20),
        (Fault::ResendForgotten, 20),
        (Fault::FenceLeaks, 40),
        (Fault::NumbersReused, 20),
        (Fault::EarlierProcessTaken, 40),
    ];
    find(&faults, judge);
}
