//! The long tier: many weeks, a year, and the shrinking of real failures.

use super::faults::Fault;
use super::script::{parse, print, run, week, year};
use super::{assert_found, assert_passes, shop, shrunk};

/// `TIDEGATE_SEEDS=1..500` runs another range.
fn seeds() -> std::ops::Range<u64> {
    let range = std::env::var("TIDEGATE_SEEDS").unwrap_or_else(|_| "1..201".into());
    let (from, to) = range.split_once("..").expect("FROM..TO");
    from.parse().expect("a number")..to.parse().expect("a number")
}

#[test]
fn two_hundred_weeks() {
    for seed in seeds() {
        assert_passes(&format!("seed {seed}"), &week(seed));
    }
}

#[test]
fn a_support_team_loses_nothing_in_two_hundred_weeks() {
    seeds().for_each(|seed| drop(super::team::assert_loses_nothing(seed)));
}

/// Each seed takes seconds of real time, because the AI agent waits for the rest of a message.
#[test]
fn a_shop_and_its_customers_agree_for_twenty_hours() {
    for seed in seeds().take(20) {
        shop::hour(seed, None).unwrap_or_else(|failure| panic!("seed {seed}: {failure:?}"));
    }
}

#[test]
fn faults_in_the_shops_reports_form_and_erasure_are_found() {
    [Fault::ComplaintSolves, Fault::FormAnswerChanges, Fault::ErasureIsDropped].into_iter().for_each(shop::assert_found);
}

#[test]
fn in_a_year_nothing_grows_and_nothing_expires_in_use() {
    // A run takes too long to be shrunk.
    let script = year();
    if let Err((count, failure)) = run(&script, None) {
        panic!("step {count}, `{}`: {failure:?}", print(&script[count.saturating_sub(1)..count]));
    }
}

/// Visitor 0 signs in before their merge, 9 after it, and 18 between two merges. Without the restart, their keys would count as in use.
#[test]
fn merges_and_blocks_of_signed_in_visitors_outlast_their_conversations() {
    let script = "write 1 0; sign_in_to_site; write 1 2; write 1 18; merge 1 18 1; sign_in_to_site; unmerge; merge 1 18 1
        write 1 9; merge 1 9 1; sign_in_to_site; merge 1 0; write 1 27; sign_in_to_site; catch_up; block 1 27
        restart; wait 1 0 60000; measure; audit; unmerge; unmerge; unmerge; unblock; erase 1 27; audit";
    let effective = assert_passes("the old records", &parse(script));
    assert!(effective.is_superset(&["sign_in_to_site", "unmerge", "unblock", "erase"].into()), "{effective:?}");
}

#[test]
fn each_planted_fault_shrinks_to_a_few_steps_that_replay() {
    use Fault::{ErasureIsDropped, NoteIsSent, PageTokenExpires, SnoozeCloses, SpamIsAnOrdinaryEnd};
    for fault in [NoteIsSent, SnoozeCloses, SpamIsAnOrdinaryEnd, ErasureIsDropped, PageTokenExpires] {
        let printed = print(&shrunk(&assert_found(fault), fault.check(), Some(fault)));
        let script = parse(&printed);
        assert!(script.len() <= 10, "{fault:?}: {printed}");
        assert!(run(&script, Some(fault)).is_err_and(|(_, failure)| failure.check == fault.check()), "{fault:?}: {printed}");
        assert!(run(&script, None).is_ok(), "{printed} fails without the fault");
    }
}
