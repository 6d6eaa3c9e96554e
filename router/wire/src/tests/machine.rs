//! Links alone, over connections that break: many short stories, and the faults that they must find.

use super::{Random, find, seeds};
use crate::planted::Fault;
use crate::tests::link_model::{Story, play};

/// Choices that a story is made of.
const CHOICES: u64 = 1_500;

fn story(seed: u64) -> Result<Story, String> {
    let mut random = Random(seed);
    let mut left = CHOICES;
    play(&mut |below| {
        left = left.checked_sub(1)?;
        Some(random.below(below.max(1) as u64) as usize)
    })
}

#[test]
fn everything_arrives_once_and_in_order() {
    let mut sum = Story::default();
    let mut whole = 0;
    for seed in seeds(3_000, 1_000_000) {
        let story = story(seed).unwrap_or_else(|why| panic!("TIDEGATE_SEED={seed}: {why}"));
        sum.taken += story.taken;
        sum.connections += story.connections;
        sum.repeated += story.repeated;
        whole += u64::from(story.ended.is_none());
    }
    println!("{sum:?}, {whole} links lived to the end");
    assert!(sum.taken > 0 && sum.connections > 0, "the stories tell nothing");
}

#[test]
fn planted_faults_are_found() {
    let run = |seed| story(seed).map(|_| ());
    let faults = [
        (Fault::CreditIgnored, 20),
        (Fault::ResendForgotten, 20),
        (Fault::FinishedTooEarly, 20),
        (Fault::RepeatsTaken, 20),
        (Fault::FenceLeaks, 200),
        (Fault::EndedNotFenced, 400),
        (Fault::EndToldOnce, 200),
    ];
    find(&faults, run);
}
