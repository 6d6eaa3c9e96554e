//! Peak plans: when their rules apply, how they are switched, and what is stored of them.

use crate::scenario::{Floor, PLAIN};
use crate::support::{guard, replay};
use tidegate_core::{Tenant, policy};
use tidegate_model::input::{Admin, ContactRequest, Input, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{HandOver, Item, Outcome, Output, Refusal};
use tidegate_model::{ClassName, Millis, QueueName, ReasonName, since};

const MINUTE: u64 = 60_000;
const SALES: QueueName = QueueName::of("sales");
const SPARE: QueueName = QueueName::of("spare");
const AI_FIRST: &str = "{ queue = 'sales', wait_over = '1min', action = 'ai-first', to = 'spare' }";
const CALLBACK: &str = "{ queue = 'sales', wait_over = '1min', action = 'callback' }";
const MESSAGE: &str = "{ queue = 'sales', wait_over = '5min', action = 'message' }";

fn text(rules: &[&str]) -> String {
    format!(
        "{PLAIN}step = [{{ name = 'people', who = 'not english' }}]\n[[class]]\nname = 'elder'\npeople_only = true\n\
         [[queue]]\nname = 'spare'\nlength_max = 3\nstep = [{{ name = 'own', who = 'english' }}]\n\
         [[peak_plan]]\nname = 'rush'\nrule = [{}]",
        rules.join(", ")
    )
}

/// Nobody is signed in, and one contact has waited for 40 s: a newcomer is expected to wait 80 s.
fn stalled(rules: &[&str]) -> Floor {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(since::PEAK_PLANS)));
    assert!(matches!(floor.policy(&text(rules), 2), Outcome::Done { .. }));
    floor.begin(1);
    floor.pass(40_000);
    floor
}

fn switch(floor: &mut Floor, name: &str, ms: u64) -> Outcome {
    floor.send(&Input::Admin(Admin::PeakPlan { name: ReasonName::of(name), lasts: Millis(ms) }))
}

fn sign_in(floor: &mut Floor, skills: &[(&str, u8)]) {
    floor.agent(1, skills, 1);
    floor.seat(1, SeatAct::SignIn);
    floor.seat(1, SeatAct::Ready);
}

/// The queue that the last input's contact entered, and whether it was offered a callback and a message.
fn entered(floor: &Floor) -> (QueueName, [bool; 2]) {
    let mut found = (QueueName::NONE, [false; 2]);
    for output in &floor.outputs {
        match output {
            Output::Transcript { item: Item::Queued { queue }, .. } => found.0 = *queue,
            Output::Transcript { item: Item::PeakOffer { callback, message }, .. } => found.1 = [*callback, *message],
            _ => {}
        }
    }
    found
}

fn arrive(floor: &mut Floor, conversation: u128) -> (QueueName, [bool; 2]) {
    floor.begin(conversation);
    entered(floor)
}

#[test]
fn offers_follow_their_thresholds_from_the_switch_to_the_expiry() {
    let mut floor = stalled(&[CALLBACK, MESSAGE]);
    assert_eq!(floor.tenant.expected_wait(SALES, floor.now()), Some(Millis(80_000)));
    assert_eq!(arrive(&mut floor, 2).1, [false, false], "the plan is off");
    switch(&mut floor, "rush", 10 * MINUTE);
    assert_eq!(arrive(&mut floor, 3).1, [true, false]);
    floor.pass(10 * MINUTE - 3);
    assert_eq!(arrive(&mut floor, 4).1, [true, true], "its last millisecond");
    assert_eq!(arrive(&mut floor, 5).1, [false, false], "it has expired");
    switch(&mut floor, "rush", MINUTE);
    (1..=5).for_each(|conversation| _ = floor.leave(conversation));
    assert_eq!(arrive(&mut floor, 6).1, [false, false], "the queue was empty");
    floor.pass(40_000);
    switch(&mut floor, "rush", 0);
    assert_eq!((arrive(&mut floor, 7).1, floor.tenant.peak_plan_until("rush")), ([false, false], None));
}

#[test]
fn the_expected_wait_is_close_to_the_real_one_and_follows_a_new_pace() {
    let mut floor = stalled(&[CALLBACK]);
    sign_in(&mut floor, &[]);
    (2..=20).for_each(|conversation| _ = floor.begin(conversation));
    for handle_ms in [8_000, 2_000] {
        for turn in 0..200 {
            let claim = floor.accept(1);
            floor.pass(handle_ms);
            floor.seat(1, SeatAct::End { claim });
            // The conversation that was just served comes again, so twenty are always in the queue.
            floor.begin(turn % 20 + 1);
        }
        let expected = floor.tenant.expected_wait(SALES, floor.now()).expect("a watched queue").0;
        assert!(expected.abs_diff(20 * handle_ms) < 2 * handle_ms, "{expected} ms at {handle_ms} ms a contact");
    }
}

#[test]
fn ai_first_spares_those_who_need_a_person_and_a_handover_gets_the_offer() {
    let mut floor = stalled(&[AI_FIRST, CALLBACK]);
    switch(&mut floor, "rush", 10 * MINUTE);
    sign_in(&mut floor, &[("english", 1)]);
    floor.begin_with(2, ContactRequest { class: ClassName::of("elder"), ..ContactRequest::default() });
    assert_eq!(entered(&floor), (SALES, [true, false]));
    assert_eq!(arrive(&mut floor, 3), (SPARE, [false, false]));
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::HandOver { claim, queue: SALES, why: HandOver::Asked });
    assert_eq!(entered(&floor), (SALES, [true, false]));
}

#[test]
fn nobody_is_diverted_to_a_full_or_slower_queue() {
    let mut floor = stalled(&[&AI_FIRST.replace("ai-first", "overflow")]);
    switch(&mut floor, "rush", 60 * MINUTE);
    let queues = [2, 3, 4, 5].map(|conversation| arrive(&mut floor, conversation).0);
    assert_eq!(queues, [SPARE, SPARE, SPARE, SALES], "three fill it");
    floor.leave(4);
    floor.leave(5);
    floor.pass(5 * MINUTE);
    assert_eq!(arrive(&mut floor, 6).0, SALES, "two wait there, and one here");
}

#[test]
fn a_plan_stays_on_through_a_replay_a_snapshot_and_a_policy_that_keeps_it() {
    let mut floor = stalled(&[CALLBACK]);
    switch(&mut floor, "rush", 10 * MINUTE);
    let (until, digest) = (floor.tenant.peak_plan_until("rush"), floor.tenant.full_digest());
    assert_eq!(until, Some(floor.now() + Millis(10 * MINUTE)));
    assert_eq!(replay(&floor.log, Limits { conversations: 64, ..Limits::SMALL }).full_digest(), digest);
    let mut snapshot = Vec::new();
    floor.tenant.snapshot(&mut snapshot);
    floor.tenant = Tenant::restore(&snapshot, guard()).expect("its own snapshot");
    assert_eq!((floor.tenant.full_digest(), arrive(&mut floor, 2).1), (digest, [true, false]));

    floor.policy(&text(&[&MESSAGE.replace("5min", "1min")]), 3);
    assert_eq!((floor.tenant.peak_plan_until("rush"), arrive(&mut floor, 3).1), (until, [false, true]));
    floor.policy(PLAIN, 4);
    assert_eq!(switch(&mut floor, "rush", MINUTE), Outcome::Refused(Refusal::Unfit));
    floor.policy(&text(&[CALLBACK]), 5);
    assert_eq!(floor.tenant.peak_plan_until("rush"), None);
    assert_eq!(switch(&mut floor, "rush", u64::MAX), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn older_versions_refuse_plans_and_switches() {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(since::PEAK_PLANS - 1)));
    assert_eq!(floor.policy(&text(&[CALLBACK]), 2), Outcome::Refused(Refusal::Malformed));
    assert_eq!(switch(&mut floor, "rush", MINUTE), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn mistakes_in_a_plan_are_named() {
    let good = text(&[AI_FIRST]);
    let many: String =
        (0..policy::PEAK_PLANS_MAX).map(|i| format!("\n[[peak_plan]]\nname = 'p{i}'\nrule = [{CALLBACK}]")).collect();
    for (wrong, says) in [
        (good.replace("to = 'spare'", "to = 'spar'"), "peak_plan.rule.to: unknown name \"spar\" (did you mean \"spare\"?)"),
        (good.replace("ai-first", "ai_first"), "did you mean \"ai-first\"?"),
        (good.replace(", to = 'spare'", ""), "needs a target queue"),
        (good.replace("to = 'spare'", "to = 'sales'"), "its own target"),
        (good.replace("ai-first", "callback"), "only ai-first and overflow"),
        (good.replace("'1min'", "'soon'"), "not a duration"),
        (good.replace("'1min'", "'90d'"), "rule.wait_over: expected 0 ms to"),
        (good.replace("'rush'", "'a/b'"), "only letters"),
        (text(&[]), "needs 1 to 64 rules"),
        (text(&[CALLBACK; policy::PEAK_RULES_MAX + 1]), "needs 1 to 64 rules"),
        (format!("{good}\n[[peak_plan]]\nname = 'rush'"), "duplicate name"),
        (format!("{good}{many}"), "32 peak plans at most"),
    ] {
        let faults = policy::WholePolicy::parse("p.toml", &wrong).expect_err(says);
        assert!(faults.to_string().contains(says) && faults.0[0].line > 18, "{faults}");
    }
}
