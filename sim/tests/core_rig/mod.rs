//! The core rig: seeded customers, agents, providers and faults against three replicas of one cell over an abstract log, in virtual time.
//!
//! What runs is the deciding core itself (`tidegate_core::Tenant`); what stands around it follows the design's rules for a leader, a follower
//! and a sink, and knows no runtime, socket or disk. After every entry the [`judge`] holds the invariants of the design against it.
//!
//! `TIDEGATE_SEED=17` lives one seed, `TIDEGATE_FAULTS=2,5` only under these of its faults, `TIDEGATE_SEEDS=1..500` a range;
//! `TIDEGATE_NIGHTLY=1` a hundred thousand. A failing seed is shrunk and printed with the command that shows it again. That the rig finds
//! what is wrong is a test of its own: [`planted`].

mod cell;
mod faults;
mod judge;
mod log;
mod machines;
mod node;
mod people;
mod planted;
mod runs;
mod setting;
mod trace;
mod world;

use faults::{Fault, Stage, What};
use planted::Plant;
use runs::{Failure, live, live_whole};
use setting::Setting;
use std::ops::Range;
use trace::{Tally, Trace};

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn nightly(normal: u64, nightly: u64) -> u64 {
    if variable("TIDEGATE_NIGHTLY").is_some_and(|value| value == "1") { nightly } else { normal }
}

/// Which seeds to live.
fn seeds() -> Range<u64> {
    let number = |text: &str| text.trim().parse::<u64>().expect("seeds are numbers");
    if let Some(seed) = variable("TIDEGATE_SEED") {
        return number(&seed)..number(&seed) + 1;
    }
    match variable("TIDEGATE_SEEDS") {
        Some(range) => {
            let (from, to) = range.split_once("..").expect("TIDEGATE_SEEDS=from..to");
            number(from)..number(to)
        }
        None => 1..1 + nightly(2_000, 100_000),
    }
}

/// Things that must happen to somebody in a thousand seeds: a fault that never strikes proves nothing.
const MUST_HAPPEN: [&str; 18] = [
    "answers twice",
    "attempts fenced",
    "clocks set",
    "disks lost",
    "duplicates answered",
    "effects inherited",
    "entries committed after all",
    "entries lost",
    "files",
    "leaders deposed",
    "leaders unaware",
    "messages doubled",
    "messages lost",
    "messages sent",
    "proposals of old leaders",
    "refused by late leaders",
    "restarts",
    "versions held back",
];

#[test]
fn nothing_breaks_whatever_fails() {
    let (seeds, mut tally) = (seeds(), Tally::default());
    let chosen: Option<Vec<usize>> =
        variable("TIDEGATE_FAULTS").map(|list| list.split(',').filter_map(|n| n.parse().ok()).collect());
    let is_chosen = variable("TIDEGATE_SEED").or(variable("TIDEGATE_SEEDS")).is_some();
    for seed in seeds.clone().filter(|seed| is_chosen || tidegate_harness::tries_seed(*seed)) {
        let life = live_whole(seed, None);
        if (life.end.is_err() || chosen.is_some())
            && let Some(failure) = Failure::of(seed, chosen.as_deref(), None)
        {
            panic!("{failure}");
        }
        tally.merge(&life.tally);
    }
    println!("seeds {seeds:?}: nothing broke; {:?}", tally.0);
    if seeds.end - seeds.start >= 1_000 {
        let never: Vec<_> = MUST_HAPPEN.iter().filter(|what| !tally.0.contains_key(*what)).collect();
        assert!(never.is_empty(), "the rig no longer does these: {never:?}");
    }
}

/// A version is raised: a guest is invited before any decision has told of it; a thread's idle end is due in the same entry.
#[test]
fn seeds_that_were_once_misjudged_hold() {
    for seed in [149_350, 177_983] {
        if let Some(failure) = Failure::of(seed, None, None) {
            panic!("{failure}");
        }
    }
}

#[test]
fn a_conversation_that_is_evicted_while_the_leader_is_frozen_keeps_its_numbers() {
    if let Some(failure) = Failure::of(82_332, None, None) {
        panic!("{failure}");
    }
}

#[test]
fn the_same_seed_is_the_same_run() {
    for seed in 1..=nightly(25, 500) {
        let run = || live(seed, faults::of(&Setting::of(seed)), None, Trace::kept());
        let (one, other) = (run(), run());
        assert!(one.trace.lines().len() > 500, "seed {seed} is hardly a run");
        assert_eq!(one.trace.lines(), other.trace.lines(), "seed {seed}");
        assert_eq!(one.tally, other.tally, "seed {seed}");
    }
}

/// One life after another, with the leader deposed one entry later each time: wherever it strikes, nothing is lost.
#[test]
fn a_leader_may_go_at_every_entry() {
    for seed in 1..=nightly(1, 20) {
        let entries = Setting::of(seed).healed_at;
        for entry in 1..=entries {
            let stages = if nightly(0, 1) == 1 { Stage::ALL.to_vec() } else { vec![Stage::ALL[entry as usize % 4]] };
            for stage in stages {
                let unaware_ms = if entry % 2 == 0 { 700 } else { 0 };
                let what = What::Depose { survivors: entry % 5, gap_ms: 400, unaware_ms, ahead_ms: 0 };
                let life = live(seed, vec![Fault { entry, stage, what }], None, Trace::default());
                assert_eq!(life.end, Ok(()), "seed {seed}, {what:?} at entry {entry}, {stage:?}");
            }
        }
    }
}

/// The rig is tested by bugs that are planted in it: each must be found within so many seeds.
#[test]
fn planted_bugs_are_found() {
    const WITHIN: u64 = 1_000;
    let mut missed = Vec::new();
    for plant in Plant::ALL {
        let found = (1..=WITHIN).find_map(|seed| Some((seed, live_whole(seed, Some(plant)).end.err()?)));
        match found {
            Some((seed, wrong)) => println!("| {plant:?} | {seed} | {} |", wrong.lines().next().unwrap_or_default()),
            None => missed.push(plant),
        }
    }
    assert!(missed.is_empty(), "not found within {WITHIN} seeds: {missed:?}");
}
