//! Every decision is found again: winner, terms and runner-up, by looking at everybody on the state it was made on.
//!
//! A crowd with declines, misses, transfers, reservations, full tables and a policy swap is handled before somebody who explains
//! each decision; the outputs are those of a run that nobody watched. A record that was changed is seen. Then stories: who was
//! refused and why, and what would have changed the choice.

use crate::scenario::{Floor, PLAIN};
use crate::support::{Run, guard, nightly, seed};
use tidegate_core::Tenant;
use tidegate_core::explain::{Answer, Explainer, Explanation, Proof, Story};
use tidegate_harness::audit::{OTHER_POLICY, RigConfig};
use tidegate_matcher::market::Change;
use tidegate_model::codec;
use tidegate_model::input::SeatAct;
use tidegate_model::limits::Limits;
use tidegate_model::output::{Output, Rescind};
use tidegate_model::record::{DecisionRecord, Exit, Face};
use tidegate_model::{ContactId, Level, Millis, ReasonName, SeatId, TenantId};

/// Handles a log again and compares each decision's record, as `change` leaves it, with its explanation.
fn explained(log: &[Vec<u8>], limits: Limits, change: impl Fn(u64, &mut DecisionRecord)) -> (Proof, Tenant) {
    let mut tenant = Tenant::new(TenantId(1), limits, guard());
    let mut proof = Proof::default();
    for entry in log {
        let entry = codec::decode(entry).expect("the rig encodes what it sends");
        tenant.handle_before(entry.at, entry.seq, entry.input, &mut proof);
        while let Some(mut output) = tenant.poll_output() {
            if let Output::Decision(record) = &mut output {
                change(proof.decisions, record);
            }
            proof.output(&output);
        }
    }
    (proof, tenant)
}

#[test]
fn every_decision_of_a_storm_is_found_again() {
    let crowded = RigConfig { seats: 6, arrival_ms: 400, customers: 4_000, ..RigConfig::small(seed(71)) };
    let tight = Limits { engagements: 5, ..Limits::SMALL };
    for (config, limits) in [(RigConfig::small(seed(70)), Limits::SMALL), (crowded, Limits::SMALL), (crowded, tight)] {
        let mut run = Run::new(config, limits);
        let half = nightly(4_000, 60_000);
        run.steps(half);
        let (at, entry) = (run.rig.now(), run.rig.policy_entry(OTHER_POLICY, 3));
        run.push(at, entry);
        run.steps(half);
        let (Proof { decisions, mismatches, .. }, tenant) = explained(&run.log, limits, |_, _| ());
        assert_eq!(tenant.digests(), run.tenant.digests(), "whoever looks on changes nothing");
        assert_eq!(decisions, run.tenant.digests().decision_count);
        println!("{config:?}: {decisions} decisions");
        assert!(decisions > 100 && mismatches == 0, "{mismatches} of {decisions}");
    }
}

#[test]
fn a_record_that_was_changed_is_seen() {
    let mut run = Run::new(RigConfig::small(seed(72)), Limits::SMALL);
    run.steps(2_000);
    let faults: [fn(&mut DecisionRecord); 5] = [
        |r| r.seat = SeatId(r.seat.0 + 1),
        |r| r.terms.wait += 1,
        |r| r.terms.idle += 1,
        |r| r.step += 1,
        |r| r.runner_up = r.runner_up.map_or(Some(tidegate_model::record::RunnerUp { id: 1, score: 0 }), |_| None),
    ];
    for (n, fault) in faults.into_iter().enumerate() {
        let planted = |at: u64, record: &mut DecisionRecord| {
            // Where a seat looked, its own number is the driver's business: the contact is what was chosen.
            if at == 50 + n as u64 {
                fault(record);
                record.contact = if n == 0 { ContactId(record.contact.0 + 1) } else { record.contact };
            }
        };
        assert_eq!(explained(&run.log, Limits::SMALL, planted).0.mismatches, 1, "fault {n}");
    }
}

fn story(floor: &Floor, contact: ContactId) -> Story {
    let mut tenant = Tenant::new(TenantId(1), Limits { conversations: 64, ..Limits::SMALL }, guard());
    let mut explainer = Explainer::new(contact, 10);
    for entry in &floor.log {
        let entry = codec::decode(entry).expect("own entry");
        tenant.handle_before(entry.at, entry.seq, entry.input, &mut explainer);
        while let Some(output) = tenant.poll_output() {
            explainer.output(entry.at, &output);
        }
    }
    explainer.finish()
}

const SKILLED: &str = "name = \"skilled\"\nselection = \"best-skilled\"\nidle_slope = 1.0\nlevel_weight = \"5s\"\ndefault_queue = \"sales\"\n\
    default_class = \"regular\"\nskills = [\"sales\", \"english\"]\nidle_close_after = \"1h\"\n[[class]]\nname = \"regular\"\n[[queue]]\n\
    name = \"sales\"\noffer_timeout = \"10s\"\n[[queue.step]]\nname = \"strict\"\nrequires = { english = 3 }\nlasts = \"20s\"\n\
    [[queue.step]]\nname = \"anyone\"\n";

#[test]
fn a_story_names_who_was_refused_and_why_and_what_would_have_changed_it() {
    let mut floor = Floor::new(SKILLED, 0);
    floor.jump(60_000);
    for (seat, english) in [(1, 3), (2, 5), (3, 2), (4, 0), (5, 9), (6, 9)] {
        let skills = [("english", english)];
        floor.agent(seat, &skills[..usize::from(english > 0)], 1);
        if seat != 6 {
            floor.seat(seat, SeatAct::SignIn);
            floor.seat(seat, SeatAct::Ready);
        }
    }
    floor.seat(5, SeatAct::Pause { reason: ReasonName::of("meal") });
    let contact = floor.begin(1);
    assert_eq!(floor.offered(), [(contact, SeatId(2))]);
    let offer = floor.offer_of(2);
    floor.seat(2, SeatAct::Decline { offer, reason: ReasonName::of("busy") });
    assert_eq!(floor.offered(), [(contact, SeatId(1))]);
    floor.accept(1);

    let story = story(&floor, contact);
    let [first, second] = &story.looks[..] else { panic!("two decisions: {story:#?}") };
    assert_eq!((first.queue.as_str(), first.step_name.as_str(), first.policy.as_str()), ("sales", "strict", "skilled"));
    assert_eq!(
        first.seats.iter().map(|s| (s.seat, s.name.as_str())).collect::<Vec<_>>(),
        [(SeatId(2), "agent 2"), (SeatId(1), "agent 1")]
    );
    assert!(first.agrees(&first.record.expect("recorded")) && second.agrees(&second.record.expect("recorded")));
    // Two levels less are 10 s of virtual wait; equal scores go to whoever has been idle longer, and agent 1 has.
    let changes = |look: &Explanation, seat: u64| {
        let all = look.seats.iter().chain(&look.refused);
        let said = all.clone().find(|said| said.seat == SeatId(seat)).unwrap_or_else(|| panic!("seat {seat} is named"));
        said.changes.iter().map(|changed| (changed.change, changed.skill.clone())).collect::<Vec<_>>()
    };
    let english = tidegate_model::SkillName::of("english");
    assert_eq!(
        changes(first, 1),
        [
            (Change::IdleLonger(Millis(10_000)), String::new()),
            (Change::CostLower(Millis(10_000)), String::new()),
            (Change::Level(english, Level(5)), "english".into()),
        ]
    );
    assert_eq!(changes(first, 3), [(Change::Level(english, Level(6)), "english".into())], "agent 3 has been idle for less");
    assert_eq!(changes(first, 5), [(Change::Open, String::new())]);
    let why: Vec<(u64, &str)> = second.refused.iter().map(|seat| (seat.seat.0, seat.why[0].slug())).collect();
    assert_eq!(why, [(2, "declined"), (3, "level_too_low"), (4, "no_skill"), (5, "paused"), (6, "signed_out")]);
    assert_eq!(second.reasons.values().sum::<u32>(), 5);
    let answers: Vec<Answer> = story.looks.iter().filter_map(|look| Some(look.answer?.1)).collect();
    assert_eq!(answers, [Answer::Withdrawn(Rescind::Declined), Answer::Accepted]);
}

#[test]
fn a_contact_that_waited_learns_for_whom() {
    let mut floor = Floor::new(PLAIN, 1);
    let first = floor.begin(1);
    let claim = floor.accept(1);
    let waiting = floor.begin(2);
    let later = floor.begin(3);
    floor.jump(5_000);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(floor.offered(), [(waiting, SeatId(1))]);
    let told = story(&floor, waiting);
    let [nobody, taken] = &told.looks[..] else { panic!("a search that found nobody, then an offer: {told:#?}") };
    assert_eq!((nobody.chosen, nobody.reasons.get("full"), nobody.able), (None, Some(&1), 0));
    assert_eq!((taken.face, taken.waiting, taken.waited), (Face::SelectContact, 2, Millis(5_001)));
    // The later one came a millisecond after it: a tie would go to the lower number.
    assert_eq!(taken.contacts[1].contact, later);
    assert_eq!(taken.contacts[1].changes[0].change, Change::WaitedLonger(Millis(2)));
    let late = story(&floor, later);
    assert_eq!((late.overtaken_total, late.overtaken[0].by), (1, waiting));
    floor.leave(3);
    assert_eq!(story(&floor, later).left.map(|record| record.exit), Some(Exit::AbandonedWaiting));
    assert_eq!(story(&floor, first).left.map(|record| record.exit), Some(Exit::Served));
}
