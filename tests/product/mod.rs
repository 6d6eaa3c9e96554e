//! One test of the whole product: random users act on the real server, and a ledger says what must be true.
//!
//! [`script`] makes steps from a seed and runs them; [`actions`] lists what a step can be. See docs/contributing/product-test.md.

mod actions;
mod agents;
mod assistant;
mod calls;
mod checks;
mod customers;
mod failure;
mod faults;
mod growth;
mod ledger;
mod managers;
mod nightly;
mod peers;
mod pushes;
mod reports;
mod script;
mod shrink;
mod site;
mod sockets;
mod switchboard;
mod tenant;
mod wait;
mod world;

use failure::Check;
use faults::Fault;
use script::{Step, parse, print, run, week};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// After this long, a failure is reported with the shortest script so far.
const SHRINK_FOR: Duration = Duration::from_secs(240);

/// A short script that fails the same check.
fn shrunk(script: &[Step], check: Check, fault: Option<Fault>) -> Vec<Step> {
    let fails = |script: &[Step]| run(script, fault).err().filter(|(_, failure)| failure.check == check).map(|(count, _)| count);
    let began = Instant::now();
    shrink::shrink(script.to_vec(), fails, || began.elapsed() < SHRINK_FOR)
}

/// Returns the actions that had an effect.
fn assert_passes(name: &str, script: &[Step]) -> BTreeSet<&'static str> {
    run(script, None).unwrap_or_else(|(count, failure)| {
        eprintln!("{name} fails at step {count}: {failure:?}");
        let script = &script[..count];
        let short =
            if std::env::var_os("TIDEGATE_TRACE").is_some() { script.to_vec() } else { shrunk(script, failure.check, None) };
        let last = run(&short, None).err().map_or(failure, |(_, failure)| failure);
        panic!("{name}: {last:?}\nTIDEGATE_SCRIPT='{}' cargo xtask test tidegate product::random_weeks", print(&short))
    })
}

/// The first generated script that a planted fault breaks, up to its failure.
fn assert_found(fault: Fault) -> Vec<Step> {
    let failing = |script: Vec<Step>| run(&script, Some(fault)).err().map(|(count, failure)| (script[..count].to_vec(), failure));
    let (script, failure) = (1..=10).map(week).find_map(failing).expect("a seed finds the fault");
    assert_eq!(failure.check, fault.check(), "{}", failure.detail);
    script
}

#[test]
fn random_weeks() {
    if let Ok(script) = std::env::var("TIDEGATE_SCRIPT") {
        assert_passes("the script", &parse(&script));
        return;
    }
    let seeds = std::env::var("TIDEGATE_SEED").map_or(vec![1, 2], |seed| vec![seed.parse().expect("a number")]);
    for seed in seeds {
        assert_passes(&format!("seed {seed}"), &week(seed));
    }
}

/// A refused command is no failure, so without this an action could stop working unnoticed.
#[test]
fn every_action_has_an_effect() {
    let script = parse(
        "write 1 0; pick; reply; note; consult; snooze; take; end; reopen; sign_out; assign 1 2; away 1 2; pause 1 2; finish 1 2
         write 1 2; decline 1 2; sign_out 1 2; accept; reply_in_vain; forward; supplier_writes; reply_with_copies; transfer 1 1 3
         start_thread; restart 1 0 5; write 1 1; leave; finish; write 1 3; close; write 1 4; cancel; replace_agent
         change_policy 1 0 7; merge 1 2; block 1 2; write 1 0; unblock; audit; erase 1 2; write 1 2; wait 1 0 90; audit
         finish; finish 1 2; finish 1 3; hang_up_in_menu; abandon_call; answer_call; dial; dial 1 1 1; sign_out 1 2; sign_out 1 3
         finish; finish; write 1 6; reply_past_limit; finish; write 1 7; merge_threads; finish; bounce; write 1 1; sign_in_to_site
         merge 1 6; unmerge; audit",
    );
    let effective = assert_passes("the tour", &script);
    let idle = actions::ACTIONS.iter().filter(|action| action.weight > 0 && !effective.contains(action.name));
    assert_eq!(idle.map(|action| action.name).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn the_ai_agent_answers_ends_and_hands_over() {
    let script =
        "write 1 5; write 1 5 2; write 1 5 1; write 1 14; restart; write 1 14; audit; finish; write 1 5; audit; rest; audit";
    assert_passes("the talks", &parse(script));
}

#[test]
fn a_conversation_whose_last_reply_bounced_is_overdue() {
    assert_passes("the bounce", &parse("write 1 2; reply; reply; bounce; audit"));
}

#[test]
fn a_reply_that_bounces_days_after_the_end_is_no_response() {
    assert_passes("the bounce", &parse("write 1 2; finish; wait 1 0 5000; bounce; audit"));
}

#[test]
fn a_customer_who_writes_to_an_expired_thread_with_a_forward_is_still_its_customer() {
    assert_passes("the letter", &parse("write 1 2; forward; finish; wait 1 0 50000; measure; write 1 2; audit"));
}

#[test]
fn a_note_that_reaches_the_customer_is_found() {
    assert_found(Fault::NoteIsSent);
}

#[test]
fn a_message_that_drops_out_of_every_list_is_found() {
    assert_found(Fault::SnoozeCloses);
}

#[test]
fn a_wrong_outcome_in_a_report_is_found() {
    assert_found(Fault::SpamIsAnOrdinaryEnd);
}

#[test]
fn an_erasure_that_does_nothing_is_found() {
    assert_found(Fault::ErasureIsDropped);
}

#[test]
fn a_token_that_expires_in_use_is_found() {
    assert_found(Fault::PageTokenExpires);
}
