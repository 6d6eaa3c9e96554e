//! I15: every effect row is opened once and closed exactly once, or given up as in doubt when its time is over.
//!
//! Source: DESIGN §3 ("effects are rows, not calls"), §13. Rows are counted from the outputs alone, and compared with what
//! the machine says is open: a row that left without a word would be lost to the outbox, one closed twice sent twice.

use crate::scenario::{Floor, PLAIN, PUSH};
use crate::support::{Run, apply, nightly, seed};
use std::collections::BTreeMap;
use tidegate_harness::audit::RigConfig;
use tidegate_model::codec;
use tidegate_model::input::{Admin, EffectOutcome, EffectResult, EffectResults, FirstOwner, InboundAct, Input, SeatAct};
use tidegate_model::limits::{EFFECT_RESULTS_MAX, Limits};
use tidegate_model::output::{Effect, Item, LimitKind, Outcome, Output, Refusal};
use tidegate_model::provider::Undelivered;
use tidegate_model::{EffectId, Timestamp};

#[test]
fn every_row_is_closed_exactly_once_and_what_is_open_is_known() {
    let mut run = Run::new(RigConfig::small(seed(61)), Limits::SMALL);
    let mut open: BTreeMap<EffectId, Effect> = BTreeMap::new();
    let (mut offers, mut deliveries) = (0, 0);
    for _ in 0..nightly(6_000, 100_000) {
        let (at, mut entry) = run.rig.next();
        codec::stamp(&mut entry, tidegate_model::Seq(run.log.len() as u64 + 1), at);
        let rig = &mut run.rig;
        apply(&mut run.tenant, &entry, |o| {
            rig.observe(o);
            match o {
                Output::EffectOpened { id, effect, .. } => {
                    offers += u32::from(matches!(effect, Effect::Offer { .. }));
                    deliveries += u32::from(matches!(effect, Effect::Deliver { .. }));
                    assert_eq!(open.insert(*id, *effect), None, "opened twice");
                }
                Output::EffectClosed { id } => assert!(open.remove(id).is_some(), "{id:?} was closed twice or never opened"),
                _ => {}
            }
        });
        run.log.push(entry);
    }
    assert!(offers > 500 && deliveries > 100, "{offers} offers, {deliveries} deliveries");
    let known: BTreeMap<EffectId, Effect> = run.tenant.open_effects().into_iter().map(|(id, _, effect)| (id, effect)).collect();
    assert_eq!(known, open);
    // Nobody says anything any more: offers expire, attempts end in doubt, and nothing stays open but what waits for a seat.
    let end = Timestamp(run.rig.now().0 + 24 * 3_600_000);
    let mut rounds = 0;
    while run.tenant.next_deadline().is_some_and(|d| d <= end) {
        let due = run.tenant.next_deadline().unwrap_or(end);
        run.tenant.handle(due, tidegate_model::Seq(0), Input::Tick);
        while let Some(output) = run.tenant.poll_output() {
            match output {
                Output::EffectOpened { id, effect, .. } => assert_eq!(open.insert(id, effect), None),
                Output::EffectClosed { id } => assert!(open.remove(&id).is_some()),
                _ => {}
            }
        }
        rounds += 1;
        assert!(rounds < 1_000_000, "it never comes to rest");
    }
    assert_eq!(open, BTreeMap::new());
    assert_eq!(run.tenant.open_effects(), []);
    assert_eq!(run.tenant.ledger().open(), 0, "and every contact has left");
}

/// A floor with one contact in service on the account that pushes.
fn serving(limits: Limits) -> (Floor, tidegate_model::ClaimId) {
    let mut floor = Floor::with(PLAIN, 1, limits);
    let begin = InboundAct::Begin { with: FirstOwner::Queue, request: Default::default() };
    floor.customer(PUSH, 1, begin);
    let claim = floor.accept(1);
    (floor, claim)
}

fn results(floor: &mut Floor, of: &[(EffectId, EffectResult)]) -> Outcome {
    let outcomes: Vec<EffectOutcome> = of.iter().map(|&(effect, result)| EffectOutcome { effect, result }).collect();
    let packed = codec::pack_effect_results(&outcomes);
    floor.send(&Input::Effects(EffectResults { packed: &packed }))
}

fn closed(floor: &Floor) -> Vec<EffectId> {
    floor.outputs.iter().filter_map(|o| if let Output::EffectClosed { id } = o { Some(*id) } else { None }).collect()
}

#[test]
fn a_late_repeated_or_forged_result_closes_nothing() {
    let (mut floor, claim) = serving(Limits::SMALL);
    floor.seat(1, SeatAct::Send { claim, body: b"hello" });
    let [(row, until, Effect::Deliver { .. })] = floor.tenant.open_effects()[..] else { panic!("one delivery is open") };
    assert_eq!(until, Timestamp(floor.now().0 + 60_000));
    results(
        &mut floor,
        &[(EffectId(row.0 ^ 1 << 30), EffectResult::Sent), (EffectId(u64::MAX), EffectResult::Failed(Undelivered::Refused))],
    );
    assert_eq!(closed(&floor), []);
    results(&mut floor, &[(row, EffectResult::Sent), (row, EffectResult::Failed(Undelivered::Refused))]);
    assert_eq!(closed(&floor), [row]);
    results(&mut floor, &[(row, EffectResult::InDoubt)]);
    assert_eq!(closed(&floor), []);
    // An attempt that nobody answers is in doubt when its time is over, not before, and not twice.
    floor.seat(1, SeatAct::Send { claim, body: b"are you there" });
    let row = floor.tenant.open_effects()[0].0;
    floor.pass(59_999);
    assert_eq!(closed(&floor), []);
    floor.pass(1);
    assert_eq!(closed(&floor), [row]);
    results(&mut floor, &[(row, EffectResult::Sent)]);
    assert_eq!(closed(&floor), []);
}

/// What the last input put into the transcript, by number.
fn items(floor: &Floor) -> Vec<(u32, Item)> {
    floor.outputs.iter().filter_map(|o| if let Output::Transcript { n, item, .. } = o { Some((*n, *item)) } else { None }).collect()
}

#[test]
fn what_did_not_arrive_is_said_in_the_transcript() {
    let (mut floor, claim) = serving(Limits::SMALL);
    floor.send(&Input::Admin(Admin::Version(2)));
    let said = |floor: &mut Floor, body: &[u8]| {
        let Outcome::Done { n, .. } = floor.seat(1, SeatAct::Send { claim, body }) else { panic!("refused") };
        (n, floor.tenant.open_effects()[0].0)
    };
    let (_, row) = said(&mut floor, b"this one arrives");
    results(&mut floor, &[(row, EffectResult::Sent)]);
    assert_eq!(items(&floor), []);
    for why in Undelivered::ALL {
        let (n, row) = said(&mut floor, b"this one does not");
        results(&mut floor, &[(row, EffectResult::Failed(why))]);
        assert_eq!(items(&floor), [(n + 1, Item::Undelivered { n, why })]);
        results(&mut floor, &[(row, EffectResult::Failed(why))]);
        assert_eq!(items(&floor), [], "said once");
    }
    let (n, row) = said(&mut floor, b"the process died after sending this");
    results(&mut floor, &[(row, EffectResult::InDoubt)]);
    assert_eq!(items(&floor), [(n + 1, Item::InDoubt { n })]);
    // Nobody answers at all: the same, when the attempt's time is over.
    let (n, _) = said(&mut floor, b"and nobody knows about this");
    floor.pass(60_000);
    assert_eq!(items(&floor), [(n + 1, Item::InDoubt { n })]);
}

/// The provider took it, and finds later that it did not arrive: told once, also when the contact is over, and of messages that there are.
#[test]
fn a_message_that_fails_later_is_said_in_the_transcript() {
    let (mut floor, claim) = serving(Limits::SMALL);
    let Outcome::Done { n, .. } = floor.seat(1, SeatAct::Send { claim, body: b"it seems to arrive" }) else { panic!("refused") };
    let row = floor.tenant.open_effects()[0].0;
    results(&mut floor, &[(row, EffectResult::Sent)]);
    let failed = |n, why| InboundAct::Undelivered { n, why };
    assert!(matches!(floor.customer(PUSH, 1, failed(n, Undelivered::Recipient)), Outcome::Done { .. }));
    assert_eq!(items(&floor), [(n + 1, Item::Undelivered { n, why: Undelivered::Recipient })]);
    for none in [0, n + 2] {
        assert_eq!(floor.customer(PUSH, 1, failed(none, Undelivered::Spent)), Outcome::Refused(Refusal::Malformed));
    }
    floor.customer(PUSH, 1, InboundAct::Leave);
    let contacts = floor.tenant.ledger().offered;
    assert!(matches!(floor.customer(PUSH, 1, failed(n, Undelivered::Spent)), Outcome::Done { .. }));
    assert_eq!(floor.tenant.ledger().offered, contacts, "no contact begins");
    assert_eq!(
        floor.customer(PUSH, 2, failed(1, Undelivered::Spent)),
        Outcome::Refused(Refusal::Malformed),
        "nobody was told anything"
    );
}

#[test]
fn logs_of_the_first_version_say_nothing_of_what_did_not_arrive() {
    let (mut floor, claim) = serving(Limits::SMALL);
    let Outcome::Done { n, .. } = floor.seat(1, SeatAct::Send { claim, body: b"this one does not arrive" }) else {
        panic!("refused")
    };
    let row = floor.tenant.open_effects()[0].0;
    results(&mut floor, &[(row, EffectResult::Failed(Undelivered::Refused))]);
    assert_eq!((closed(&floor), items(&floor)), (vec![row], vec![]));
    let Outcome::Done { n: next, .. } = floor.seat(1, SeatAct::Send { claim, body: b"the next" }) else { panic!("refused") };
    assert_eq!(next, n + 1);
}

#[test]
fn an_offers_row_is_closed_by_its_answer_alone() {
    let mut floor = Floor::new(PLAIN, 1);
    floor.begin(1);
    let row = floor.tenant.open_effects()[0].0;
    results(&mut floor, &[(row, EffectResult::Sent)]);
    assert_eq!(closed(&floor), []);
    floor.accept(1);
    assert_eq!(closed(&floor), [row]);
}

#[test]
fn rows_and_results_have_limits() {
    let most = 4;
    let (mut floor, claim) = serving(Limits { effects: most, ..Limits::SMALL });
    for _ in 0..most {
        assert!(matches!(floor.seat(1, SeatAct::Send { claim, body: b"x" }), Outcome::Done { .. }));
    }
    for _ in 0..9 * most {
        let refused = Outcome::Refused(Refusal::Limit(LimitKind::Effects));
        assert_eq!(floor.seat(1, SeatAct::Send { claim, body: b"x" }), refused);
    }
    let row = floor.tenant.open_effects()[0].0;
    for (count, taken) in [(EFFECT_RESULTS_MAX, true), (EFFECT_RESULTS_MAX + 1, false), (10 * EFFECT_RESULTS_MAX, false)] {
        let outcome = results(&mut floor, &vec![(row, EffectResult::Sent); count]);
        assert_eq!(matches!(outcome, Outcome::Done { .. }), taken, "{count} results");
        assert_eq!(closed(&floor).len(), usize::from(taken));
    }
    assert!(matches!(floor.seat(1, SeatAct::Send { claim, body: b"x" }), Outcome::Done { .. }), "room again");
}
