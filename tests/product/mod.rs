//! One test of the whole product: random users act on the real server, and a ledger says what must be true.
//!
//! [`script`] makes steps from a seed and runs them; [`actions`] lists what a step can be. See docs/contributing/product-test.md.

mod actions;
mod agents;
mod assistant;
mod calls;
mod campaigns;
mod checks;
mod customers;
mod failure;
mod faults;
mod growth;
mod ledger;
mod lifecycle;
mod managers;
mod nightly;
mod peers;
mod pushes;
mod removal;
mod reports;
mod resources;
mod script;
mod search;
mod secrets;
mod setup;
mod shop;
mod shrink;
mod site;
mod sockets;
mod switchboard;
mod tasks;
mod team;
mod tenant;
mod wait;
mod workforce;
mod workplace;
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
    // These take seconds and remove evidence. A guest's note that is sent as a reply is refused by the server itself.
    let left_out = [
        "delete_tenant",
        "replace_resource",
        "suspend",
        "suspend_over_restart",
        "run_campaign",
        "run_campaign_over_restart",
        "consult",
    ];
    let script_of = |seed| week(seed).into_iter().filter(|step| !left_out.contains(&step.action.name)).collect();
    let (script, failure) = (1..=10).map(script_of).find_map(failing).expect("a seed finds the fault");
    assert_eq!(failure.check, fault.check(), "{}", failure.detail);
    script
}

#[test]
fn random_weeks() {
    if let Ok(script) = std::env::var("TIDEGATE_SCRIPT") {
        assert_passes("the script", &parse(&script));
        return;
    }
    // Between them, they replace resources, suspend a tenant and delete one, with and without a restart.
    let seeds = std::env::var("TIDEGATE_SEED").map_or(vec![8, 21], |seed| vec![seed.parse().expect("a number")]);
    for seed in seeds {
        assert_passes(&format!("seed {seed}"), &week(seed));
    }
}

/// A refused command is no failure, so without this an action could stop working unnoticed.
#[test]
fn every_action_has_an_effect() {
    let script = parse(
        "write 2 1; write 2 2; mail_transcript 2; mention 2 1 0; mention 2 1 1; reply 2 1 0; reply 2 1 1; mail_transcript 2
         merge_served 2 1 0; merge_served 2 1 1; replace_agent 2 3; invite 2; erase 2 1; mail_transcript 2; request_leave; decide_leave
         write 1 0; pick; reply; note; consult; snooze; take; end; reopen; sign_out; assign 1 2; away 1 2; pause 1 2; finish 1 2
         write 1 2; decline 1 2; sign_out 1 2; accept; reply_in_vain; forward; supplier_writes; reply_with_copies; transfer 1 1 3
         start_thread; restart 1 0 5; write 1 1; leave; finish; write 1 3; close; write 1 4; cancel; replace_agent
         change_policy 1 0 7; merge 1 2; block 1 2; write 1 0; unblock; audit; erase 1 2; write 1 2; wait 1 0 90; audit
         finish; finish 1 2; finish 1 3; hang_up_in_menu; abandon_call; answer_call; dial; dial 1 1 1; sign_out 1 2; sign_out 1 3
         finish; finish; write 1 6; reply_past_limit; finish; write 1 7; merge_threads; finish; bounce; write 1 1; sign_in_to_site
         merge 1 6; unmerge; audit; change_policy_part; schedule_task 1 1 2; merge_attributes; change_resource; replace_resource 1 1 1
         suspend; suspend_over_restart; catch_up; wait 1 0 1500; shorten_retention; write 1 9; end_in_peak
         opt_out; run_campaign; run_campaign_over_restart; delete_tenant; audit",
    );
    let effective = assert_passes("the tour", &script);
    let idle = actions::ACTIONS.iter().filter(|action| action.weight > 0 && !effective.contains(action.name));
    assert_eq!(idle.map(|action| action.name).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn transfers_to_an_outside_number_are_reported_as_served() {
    let effective = assert_passes("the transfers", &parse("answer_call 1 1 1; finish; answer_call 1 1 2; finish; restart; audit"));
    assert!(effective.contains("answer_call"));
}

#[test]
fn the_ai_agent_answers_ends_and_hands_over() {
    let script =
        "write 1 5; write 1 5 2; write 1 5 1; write 1 14; restart; write 1 14; audit; finish; write 1 5; audit; rest; audit";
    assert_passes("the talks", &parse(script));
}

#[test]
fn conversations_go_on_or_end_cleanly_when_their_resources_change() {
    let script = "write 1 0; write 1 3; write 1 5; write 1 6; accept; change_resource 1 1 0; change_resource 1 1 1; change_resource 1 1 2
        change_resource 1 1 3; change_resource 1 1 11; reply 1 1 0; reply 1 1 1; reply 1 1 2; audit; write 1 14
        replace_resource 1 1 2; replace_resource 1 1 1; replace_resource 1 1 0; write 1 0; write 1 3; reply; audit; restart; rest; audit";
    assert_passes("the changes", &parse(script));
}

#[test]
fn a_busy_tenant_is_deleted_over_a_restart_and_its_successor_serves_every_channel() {
    let script = "write 1 0; write 1 2; write 1 3; write 1 5; write 1 6; schedule_task 1 1 1; reply; audit; write 2 0; accept 2
        delete_tenant 1 1 19; write 1 0; write 1 2; write 1 3; write 1 5; write 1 6; change_resource 1 1 5; change_resource 1 1 6
        answer_call; finish; audit; delete_tenant 1 1 20; audit";
    assert_passes("the deletions", &parse(script));
}

#[test]
fn tasks_keep_their_times_attributes_and_agent_over_restarts() {
    let script = "schedule_task 1 1 8; accept 1 3; merge_attributes; schedule_task 1 1 0; schedule_task 1 1 9; schedule_task 1 1 10
        schedule_task 1 1 23; merge_attributes 1 1 3; restart 1 0 45; merge_attributes 1 1 1; audit; restart 1 0 700; audit; rest; audit";
    assert_passes("the tasks", &parse(script));
}

#[test]
fn mentions_merges_and_mail_work_in_a_new_tenant_and_after_restarts() {
    let script = "delete_tenant; write 2 1; write 2 2; reply 2 1 0; reply 2 1 1; mention 2 1 0; mention 2 1 1; block 2 2
        merge_served 2 1 0; merge_served 2 1 1; unblock 2; merge_served 2 1 0; merge_served 2 1 1; unmerge 2; finish 2
        mail_transcript 2; mail_transcript 2; mail_transcript 2; mail_transcript 2; restart 1 0 5000; mail_transcript 2; invite 2
        audit; erase 2 1; mail_transcript 2; wait 1 0 45000; audit";
    let effective = assert_passes("the workplace", &parse(script));
    assert!(effective.is_superset(&["mention", "merge_served", "unmerge", "mail_transcript", "invite"].into()), "{effective:?}");
}

#[test]
fn leave_survives_a_restart_and_stays_with_its_agent() {
    let script =
        "request_leave; request_leave; decide_leave; request_leave 1 1 1; request_leave 2; request_leave 1 2; restart; audit
        replace_agent; audit; request_leave; decide_leave; decide_leave; request_leave; decide_leave 1 1 2; decide_leave
        wait 1 0 5000; audit; delete_tenant; audit";
    assert_passes("the leave", &parse(script));
}

#[test]
fn campaigns_call_nobody_twice_or_after_an_opt_out() {
    let script = "opt_out 1 1 3; run_campaign 1 1 1; run_campaign 2 1 2; restart; run_campaign_over_restart 1 1 5; opt_out 1 1 3
        run_campaign 1 1 0; audit; delete_tenant; run_campaign 1 1 2; audit";
    assert_passes("the campaigns", &parse(script));
}

#[test]
fn what_ends_in_a_peak_is_found_later_unless_it_is_erased_or_has_expired() {
    let script = "write 1 0; end_in_peak; wait 1 0 1500; write 1 3; end_in_peak; shorten_retention; write 1 9; write 1 2; reply
        end_in_peak; end_in_peak; erase 1 9; write 1 10; end_in_peak; restart; audit";
    let effective = assert_passes("the peak", &parse(script));
    assert!(effective.is_superset(&["end_in_peak", "shorten_retention", "erase"].into()), "{effective:?}");
}

#[test]
fn faults_in_resources_tenants_tasks_and_desks_are_found() {
    for (fault, script) in [
        (Fault::ChangeKeepsTheSecret, "change_resource 1 1 1"),
        (Fault::SecretIsInTheSettings, ""),
        (Fault::RetentionIsIgnored, "write 1 0; finish; wait 1 0 1500; shorten_retention"),
        (Fault::RuleIsIgnored, "change_policy_part; schedule_task"),
        (Fault::SuspensionIsDropped, "suspend"),
        (Fault::DeletionIsDropped, "delete_tenant"),
        (Fault::StartIsIgnored, "schedule_task 1 1 1"),
        (Fault::TimeoutIsIgnored, "schedule_task; wait 1 0 10; write"),
        (Fault::MergeReplaces, "schedule_task; merge_attributes"),
        (Fault::MentionIsDropped, "write 1 0; mention"),
        (Fault::IndexStaysBehind, "write 1 0; audit"),
        (Fault::ApprovalRejects, "request_leave; decide_leave"),
        (Fault::OptOutIsDropped, "run_campaign 1 1 1"),
        (Fault::RepeatedRowsAreAdded, "run_campaign 1 1 2"),
        (Fault::AnybodyMerges, "write 1 2; write 1 7; merge_served"),
    ] {
        let failure = run(&parse(script), Some(fault)).err().map(|(_, failure)| failure);
        assert_eq!(failure.as_ref().map(|failure| failure.check), Some(fault.check()), "{fault:?}: {failure:?}");
    }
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
