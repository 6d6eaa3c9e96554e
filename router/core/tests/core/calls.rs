//! Calls in the deciding code: their node, silence, dialling out, forwarding, video, and an agent whose audio fails.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::guard;
use tidegate_core::Tenant;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::input::{Admin, InboundAct, Input, SeatAct};
use tidegate_model::name::FORWARDED;
use tidegate_model::output::{Outcome, Presence, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::{ConversationId, NodeId, SeatId, since};

const WEEK: u64 = 7 * 86_400_000;

fn floor(seats: u64) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(since::CALLS)));
    floor
}

fn event(floor: &mut Floor, event: CallEvent, node: u64, seat: u64) -> Option<Refusal> {
    let outcome = floor.customer(WEB, 1, InboundAct::Call(Call::new(event, NodeId(node), SeatId(seat), b"text")));
    assert_eq!(floor.tenant.check(), Ok(()));
    if let Outcome::Refused(refusal) = outcome { Some(refusal) } else { None }
}

#[test]
fn a_call_is_one_nodes_and_silence_ends_its_contact_only_after_it() {
    let mut floor = floor(1);
    assert_eq!(event(&mut floor, CallEvent::Started, 2, 0), None);
    floor.begin(1);
    floor.accept(1);
    let mut snapshot = Vec::new();
    floor.tenant.snapshot(&mut snapshot);
    floor.tenant = Tenant::restore(&snapshot, guard()).expect("its own snapshot");
    assert_eq!(event(&mut floor, CallEvent::Started, 3, 0), Some(Refusal::AlreadyOpen));
    assert_eq!(event(&mut floor, CallEvent::Ended, 3, 0), Some(Refusal::NotOpen));
    floor.pass(WEEK);
    let calls = floor.tenant.calls();
    assert_eq!((calls.len(), calls[0].node, calls[0].owner().map(|agent| agent.seat)), (1, Some(NodeId(2)), Some(SeatId(1))));
    assert_eq!(event(&mut floor, CallEvent::Ended, 2, 0), None);
    floor.pass(WEEK);
    assert_eq!((floor.exits()[0].exit, floor.tenant.calls().len(), floor.tenant.conversations()), (Exit::TimedOut, 0, 0));
}

#[test]
fn late_speech_begins_no_contact_and_older_versions_refuse_calls() {
    let mut floor = floor(1);
    assert_eq!((event(&mut floor, CallEvent::Speech, 1, 0), floor.tenant.ledger().offered), (None, 0));
    let mut older = Floor::new(PLAIN, 1);
    older.send(&Input::Admin(Admin::Version(since::CALLS - 1)));
    assert_eq!(event(&mut older, CallEvent::Started, 1, 0), Some(Refusal::Malformed));
}

#[test]
fn a_dialled_contact_is_its_agents_even_in_a_pause_and_is_offered_to_nobody() {
    let mut floor = floor(2);
    assert_eq!(event(&mut floor, CallEvent::Dialled, 1, 7), Some(Refusal::UnknownSeat));
    floor.seat(2, SeatAct::Pause { reason: tidegate_model::ReasonName::NONE });
    assert_eq!(event(&mut floor, CallEvent::Dialled, 1, 2), None);
    let view = floor.tenant.call(ConversationId(1)).expect("in memory");
    assert_eq!((view.owner().map(|agent| agent.seat), floor.told(1).len()), (Some(SeatId(2)), self::floor(2).told(1).len()));
}

#[test]
fn an_unreachable_agent_loses_the_claim_and_the_caller_stays_ahead() {
    let mut floor = floor(1);
    event(&mut floor, CallEvent::Started, 1, 0);
    let first = floor.begin(1);
    assert_eq!(event(&mut floor, CallEvent::Unreachable, 1, 1), Some(Refusal::ClaimGone));
    floor.accept(1);
    floor.pass(1_000);
    floor.begin(2);
    assert_eq!(event(&mut floor, CallEvent::Unreachable, 1, 1), None);
    let seat = floor.tenant.seat_snapshot(SeatId(1)).expect("in the roster");
    assert_eq!((seat.presence, seat.claims.len(), seat.offers.len()), (Presence::NotResponding, 0, 0));
    floor.seat(1, SeatAct::Ready);
    assert_eq!(floor.open_offers(1)[0].1, first);
}

fn at_version(version: u32) -> Floor {
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

#[test]
fn a_forwarded_contact_is_served_only_if_an_agent_had_it_and_its_call_goes_on() {
    for (is_accepted, exit) in [(false, Exit::Cancelled(FORWARDED)), (true, Exit::Served)] {
        let mut floor = at_version(since::CALL_DETAILS);
        event(&mut floor, CallEvent::Started, 1, 0);
        floor.begin(1);
        if is_accepted {
            floor.accept(1);
        }
        let next = floor.begin(2);
        assert_eq!(event(&mut floor, CallEvent::Forwarded, 1, 0), None);
        assert_eq!((floor.exits()[0].exit, floor.tenant.calls().len(), floor.offered()), (exit, 1, vec![(next, SeatId(1))]));
        assert_eq!((event(&mut floor, CallEvent::Forwarded, 1, 0), floor.exits().len()), (None, 0));
    }
    assert_eq!(event(&mut at_version(since::CALL_DETAILS - 1), CallEvent::Forwarded, 1, 0), Some(Refusal::Malformed));
}

#[test]
fn an_agent_who_is_unreachable_during_an_offer_gets_it_again_only_when_ready() {
    let mut floor = at_version(since::CALL_DETAILS);
    event(&mut floor, CallEvent::Started, 1, 0);
    let contact = floor.begin(1);
    assert_eq!((event(&mut floor, CallEvent::Unreachable, 1, 1), floor.open_offers(1)), (None, vec![]));
    floor.seat(1, SeatAct::Ready);
    assert_eq!(floor.offered(), [(contact, SeatId(1))]);
}

#[test]
fn video_takes_the_whole_agent_and_outlasts_silence_until_it_or_its_contact_ends() {
    for end in [InboundAct::Annotate { kind: Annotation::Video, body: b"{}" }, InboundAct::Leave] {
        let mut floor = at_version(since::CALL_DETAILS);
        floor.agent(1, &[], 3);
        floor.begin(1);
        floor.accept(1);
        let waiting = floor.begin(2);
        assert_eq!(floor.open_offers(1).len(), 1);
        floor.customer(WEB, 1, InboundAct::Annotate { kind: Annotation::VideoStarted, body: b"{}" });
        let mut snapshot = Vec::new();
        floor.tenant.snapshot(&mut snapshot);
        floor.tenant = Tenant::restore(&snapshot, guard()).expect("its own snapshot");
        floor.pass(WEEK);
        assert_eq!((floor.exits(), floor.open_offers(1), floor.tenant.calls()), (vec![], vec![], vec![]));
        floor.customer(WEB, 1, end);
        assert_eq!((floor.offered(), floor.tenant.check()), (vec![(waiting, SeatId(1))], Ok(())));
        floor.pass(WEEK);
        assert_eq!(floor.tenant.ledger().in_service, 0);
    }
}
