//! A tenant that is exported from one log and imported into another decides what it would have decided at home; and only one of them does.

use crate::scenario::{Floor, PLAIN, PUSH};
use crate::support::{Run, apply, guard, nightly, seed};
use tidegate_core::tenant::MOVES_MAX;
use tidegate_core::{Abode, Tenant};
use tidegate_harness::audit::RigConfig;
use tidegate_model::input::{Admin, InboundAct, Input, MoveAct, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Effect, LimitKind, Moved, Outcome, Output, Refusal};
use tidegate_model::{CellId, ContactId, Millis, SeatId, Seq, TenantId, Timestamp, codec, since};

const DONE: Outcome = Outcome::Done { contact: ContactId::NONE, n: 0 };
const REPEATED: Outcome = Outcome::Duplicate { n: 0 };
const PUT_OFF: Outcome = Outcome::Refused(Refusal::Limit(LimitKind::PendingInputs));
const MALFORMED: Outcome = Outcome::Refused(Refusal::Malformed);

fn export(number: u32, from: u32, to: u32) -> MoveAct<'static> {
    MoveAct::Export { number, from: CellId(from), to: CellId(to) }
}

fn bytes(machine: &Tenant) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.snapshot(&mut bytes);
    bytes
}

fn nobody() -> Tenant {
    Tenant::created_by(TenantId(1), &Input::Move(MoveAct::Arrive { number: 1 }), guard()).expect("a step of a move creates")
}

/// What is said before the answer, and the answer.
fn said(machine: &mut Tenant, at: Timestamp, act: MoveAct<'_>) -> (Vec<Output>, Outcome) {
    machine.handle(at, Seq(1 << 40), Input::Move(act));
    let mut outputs = Vec::new();
    machine.drain_outputs(&mut outputs);
    let Some(Output::Reply { outcome, .. }) = outputs.pop() else { panic!("no answer to {act:?}") };
    (outputs, outcome)
}

fn step(machine: &mut Tenant, act: MoveAct<'_>) -> Outcome {
    said(machine, Timestamp(0), act).1
}

/// In three parts; the replica that takes them is restarted from its own snapshot behind each.
fn import(machine: &mut Tenant, number: u32, state: &[u8]) {
    let size = state.len().div_ceil(3);
    for (offset, part) in (0..).step_by(size).zip(state.chunks(size)) {
        assert_eq!(step(machine, MoveAct::Import { number, offset, part }), DONE);
        *machine = Tenant::restore(&bytes(machine), guard()).expect("its own snapshot");
    }
}

fn floor(seats: u64) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(since::MOVES)));
    floor
}

/// The tenant after a move to another cell.
pub(crate) fn moved(mut machine: Tenant) -> Tenant {
    let (number, mut next) = (machine.moves().len() as u32 + 1, nobody());
    assert_eq!(step(&mut machine, export(number, number, number + 1)), DONE);
    import(&mut next, number, &bytes(&machine));
    assert_eq!(step(&mut next, MoveAct::Arrive { number }), DONE);
    next
}

#[test]
fn a_tenant_that_is_moved_again_and_again_says_what_one_says_that_stays() {
    // So little fuel that work often waits.
    let limits = Limits { fuel: 24, conversations: 2_048, ..Limits::SMALL };
    let mut run = Run::new(RigConfig::small(seed(23)), limits);
    let mut version = Vec::new();
    codec::encode(&mut version, TenantId(1), &Input::Admin(Admin::Version(since::MOVES)));
    run.push(Timestamp(1), version);
    run.steps(nightly(6_000, 90_000));

    let mut stays = Tenant::new(TenantId(1), limits, guard());
    let mut cells = [Tenant::new(TenantId(1), limits, guard()), nobody(), nobody()];
    let (mut here, mut moves, mut put_off) = (0, 0, 0);
    for (place, entry) in run.log.iter().enumerate() {
        let (mut expected, mut found) = (Vec::new(), Vec::new());
        apply(&mut stays, entry, |output| expected.push(output.clone()));
        for (cell, machine) in cells.iter_mut().enumerate() {
            // Every log is given every input.
            apply(machine, entry, |output| match output {
                _ if cell == here => found.push(output.clone()),
                Output::Reply { outcome: Outcome::Refused(Refusal::Elsewhere), .. } => {}
                other => panic!("cell {cell} says {other:?}"),
            });
        }
        assert_eq!(found, expected, "entry {place}, behind {moves} moves");
        if stays.version() < since::MOVES || place % 97 > 0 {
            continue;
        }
        let (next, number) = ((here + 1 + place % 2) % 3, moves + 1);
        while step(&mut cells[here], export(number, here as u32 + 1, next as u32 + 1)) == PUT_OFF {
            put_off += 1;
            let [expected, found] = [&mut stays, &mut cells[here]].map(|machine| {
                machine.handle(machine.now(), Seq(0), Input::Tick);
                std::iter::from_fn(|| machine.poll_output()).collect::<Vec<_>>()
            });
            assert_eq!(found, expected, "what waited at entry {place}");
        }
        let state = bytes(&cells[here]);
        import(&mut cells[next], number, &state);
        assert_eq!(step(&mut cells[next], MoveAct::Arrive { number }), DONE);
        // Now and then it comes back before its old copy has gone.
        if number % 3 > 0 {
            assert_eq!(step(&mut cells[here], MoveAct::Release { number }), DONE);
        }
        (here, moves) = (next, number);
    }
    assert_eq!((cells[here].digests(), cells[here].full_digest()), (stays.digests(), stays.full_digest()));
    assert!(moves > 30 && put_off > 0 && stays.digests().decision_count > 100, "{moves} moves, {put_off} put off");
}

#[test]
fn what_is_open_is_told_again_and_offers_are_as_much_longer_as_the_way_took() {
    let mut floor = floor(2);
    floor.customer(PUSH, 1, InboundAct::Message { body: b"hello" });
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Send { claim, body: b"on its way" });
    floor.begin(2);
    let deadline = |machine: &Tenant| machine.seat_snapshot(SeatId(2)).expect("a seat").offers[0].deadline;
    let (left_at, before, offer) = (floor.now(), deadline(&floor.tenant), floor.offer_of(2));

    assert_eq!(said(&mut floor.tenant, left_at, export(1, 1, 2)), (vec![Output::Moved(Moved::Left)], DONE));
    let state = bytes(&floor.tenant);
    assert_eq!((floor.tenant.next_deadline(), floor.tenant.open_effects()), (None, Vec::new()));
    floor.jump(60_000);
    assert_eq!(floor.seat(2, SeatAct::Accept { offer }), Outcome::Refused(Refusal::Elsewhere));
    assert!(bytes(&floor.tenant) == state, "neither time nor inputs touch it");

    let mut there = nobody();
    import(&mut there, 1, &state);
    let (outputs, outcome) = said(&mut there, left_at + Millis(60_000), MoveAct::Arrive { number: 1 });
    assert_eq!((outcome, &outputs[0], there.abode()), (DONE, &Output::Moved(Moved::Came), Abode::Here));
    assert_eq!(deadline(&there), before + Millis(60_000));
    let engaged = outputs.iter().filter_map(|output| match output {
        Output::Moved(Moved::Engagement { offer, is_claim, conversation, .. }) => Some((*offer, *is_claim, conversation.0)),
        _ => None,
    });
    assert_eq!(engaged.collect::<Vec<_>>(), [(claim.offer(), true, 1), (offer, false, 2)]);
    let is_delivery = |output: &&Output| matches!(output, Output::Moved(Moved::Effect { effect: Effect::Deliver { .. }, .. }));
    assert_eq!(outputs.iter().filter(is_delivery).count(), 1);
}

#[test]
fn steps_that_are_repeated_late_or_wrong_make_no_second_tenant() {
    assert_eq!(step(&mut Floor::new(PLAIN, 0).tenant, export(1, 1, 2)), MALFORMED, "an older version");
    let (mut home, mut there) = (floor(1).tenant, nobody());
    let at_home = bytes(&home);
    for wrong in [export(0, 1, 2), export(2, 1, 2), export(1, 1, 1), MoveAct::Import { number: 1, offset: 0, part: b"x" }] {
        assert_eq!(step(&mut home, wrong), MALFORMED, "{wrong:?}");
    }
    assert_eq!(step(&mut home, MoveAct::Release { number: 0 }), REPEATED);
    assert!(bytes(&home) == at_home);
    assert_eq!([1, 1].map(|number| step(&mut home, export(number, 1, 2))), [DONE, REPEATED]);
    assert_eq!(step(&mut home, export(1, 1, 3)), Outcome::Conflict);
    assert_eq!(step(&mut home, export(2, 2, 3)), Outcome::Refused(Refusal::Elsewhere));
    let state = bytes(&home);

    // Nothing, half of it, one that was never exported, one of another move.
    for (number, wrong) in [(1, &[][..]), (1, &state[..state.len() / 2]), (1, &at_home), (2, &state)] {
        assert_eq!(step(&mut there, MoveAct::Import { number, offset: 0, part: wrong }), DONE);
        assert_eq!((step(&mut there, MoveAct::Arrive { number }), there.abode()), (MALFORMED, Abode::Away));
    }
    assert_eq!(step(&mut there, MoveAct::Import { number: 1, offset: 0, part: &state[..9] }), DONE, "of a leader who died then");
    assert_eq!(step(&mut there, MoveAct::Import { number: 1, offset: 10, part: &state[10..] }), MALFORMED);
    import(&mut there, 1, &state);
    assert_eq!([1, 1].map(|number| step(&mut there, MoveAct::Arrive { number })), [DONE, REPEATED]);

    assert_eq!(step(&mut there, export(2, 1, 3)), MALFORMED, "it is not there");
    assert_eq!(step(&mut there, export(2, 2, 3)), DONE);
    for late in
        [MoveAct::Import { number: 1, offset: 0, part: &state }, MoveAct::Arrive { number: 1 }, MoveAct::Release { number: 1 }]
    {
        assert_eq!((step(&mut there, late), there.abode()), (REPEATED, Abode::Exported), "{late:?}");
    }
    assert_eq!((step(&mut home, MoveAct::Release { number: 1 }), home.abode(), home.seats().len()), (DONE, Abode::Away, 0));
}

#[test]
fn a_tenant_moves_as_often_as_the_limit_says_and_stays_then() {
    let mut cells = [floor(0).tenant, nobody()];
    let mut moved = 0;
    for _ in 0..10 * MOVES_MAX {
        let (number, here) = (moved + 1, moved as usize % 2);
        if step(&mut cells[here], export(number, here as u32 + 1, 2 - here as u32)) == DONE {
            let state = bytes(&cells[here]);
            step(&mut cells[1 - here], MoveAct::Import { number, offset: 0, part: &state });
            assert_eq!(step(&mut cells[1 - here], MoveAct::Arrive { number }), DONE);
            moved = number;
        }
    }
    assert_eq!((moved as usize, cells[0].abode()), (MOVES_MAX, Abode::Here));
}
