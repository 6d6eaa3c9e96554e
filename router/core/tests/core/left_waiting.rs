//! Version 9: declined contacts, unstaffed queues, transfers to closed queues, and calls that take the whole agent.

use crate::help_desk::refusal;
use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::guard;
use tidegate_core::Tenant;
use tidegate_core::tenant::AccessChange;
use tidegate_harness::audit::liveness::check_diversion;
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::input::{Admin, ContactRequest, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::mail::Origin;
use tidegate_model::output::{HandOver, Item, Outcome, Output, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::{ContactId, ConversationId, Millis, NodeId, QueueName, ReasonName, SeatId};

const PAUSE: SeatAct<'static> = SeatAct::Pause { reason: ReasonName::of("break") };

/// `more` are further settings of `reception`.
fn clinic(more: &str) -> String {
    format!(
        "name = 'clinic'\ndefault_queue = 'reception'\ndefault_class = 'regular'\nskills = ['reception', 'evening', 'ai']\n\
         class = [{{ name = 'regular' }}]\n\
         [[queue]]\nname = 'evening'\nstep = [{{ name = 'own', who = 'evening' }}]\n\
         [[queue]]\nname = 'reception'\nstep = [{{ name = 'own', who = 'reception' }}]\n{more}"
    )
}

const BY_WAIT: &str = "overflow = 'evening'\noverflow_wait_over = '3s'";
const BY_PLAN: &str =
    "[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'reception', wait_over = '3s', action = 'overflow', to = 'evening' }]";

/// Ready agents 1, 2, … with these skills and units. The plan `rush` is on, if there is one.
fn floor(version: u32, policy: &str, agents: &[(&[&str], u16)]) -> Floor {
    let mut floor = Floor::new(PLAIN, 0);
    floor.send(&Input::Admin(Admin::Version(version)));
    assert!(matches!(floor.policy(policy, 2), Outcome::Done { .. }));
    floor.send(&Input::Admin(Admin::PeakPlan { name: ReasonName::of("rush"), lasts: Millis(86_400_000) }));
    for (seat, (skills, units)) in (1..).zip(agents) {
        floor.agent(seat, &skills.iter().map(|skill| (*skill, 5)).collect::<Vec<_>>(), *units);
        floor.seat(seat, SeatAct::SignIn);
        floor.seat(seat, SeatAct::Ready);
    }
    floor
}

fn offers(floor: &Floor, seat: u64) -> Vec<ContactId> {
    floor.open_offers(seat).into_iter().map(|(_, contact)| contact).collect()
}

fn decline(floor: &mut Floor) {
    let offer = floor.offer_of(1);
    floor.seat(1, SeatAct::Decline { offer, reason: ReasonName::of("busy") });
}

fn serve(floor: &mut Floor) {
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
}

/// The queue that the last input put a contact into.
fn queued(floor: &Floor) -> QueueName {
    let queue =
        |output: &Output| if let Output::Transcript { item: Item::Queued { queue }, .. } = output { Some(*queue) } else { None };
    floor.outputs.iter().find_map(queue).expect("a contact was queued")
}

#[test]
fn the_only_agent_gets_a_declined_contact_again_when_nothing_else_waits() {
    for version in [8, 9] {
        let mut floor = floor(version, PLAIN, &[(&[], 1)]);
        let (declined, other) = (floor.begin(1), floor.begin(2));
        decline(&mut floor);
        assert_eq!(offers(&floor, 1), [if version == 9 { other } else { declined }]);
        let mut bytes = Vec::new();
        floor.tenant.snapshot(&mut bytes);
        floor.tenant = Tenant::restore(&bytes, guard()).expect("its own snapshot");
        serve(&mut floor);
        assert_eq!(offers(&floor, 1), [if version == 9 { declined } else { other }]);
    }
}

#[test]
fn a_declined_contact_goes_first_again_once_its_exclusion_lapses() {
    for (busy_ms, is_back) in [(29_999, false), (30_000, true)] {
        let mut floor = floor(9, PLAIN, &[(&[], 1)]);
        let [declined, _, third] = [1, 2, 3].map(|conversation| floor.begin(conversation));
        decline(&mut floor);
        let claim = floor.accept(1);
        floor.pass(busy_ms);
        floor.seat(1, SeatAct::End { claim });
        assert_eq!(offers(&floor, 1), [if is_back { declined } else { third }]);
    }
}

#[test]
fn an_agent_who_declines_everything_gets_each_contact_in_turn_and_then_a_pause() {
    let mut floor = floor(9, PLAIN, &[(&[], 1)]);
    let [a, b] = [1, 2].map(|conversation| floor.begin(conversation));
    for expected in [a, b, a, b] {
        assert_eq!(offers(&floor, 1), [expected]);
        decline(&mut floor);
    }
    floor.pass(4_999);
    assert_eq!(offers(&floor, 1), []);
    floor.pass(1);
    assert_eq!(offers(&floor, 1), [a]);
}

#[test]
fn nobody_is_diverted_to_a_queue_that_no_ready_agent_serves() {
    for (version, rule) in [(8, BY_WAIT), (8, BY_PLAN), (9, BY_WAIT), (9, BY_PLAN)] {
        let mut floor = floor(version, &clinic(rule), &[(&["reception"], 1), (&["evening"], 1)]);
        floor.seat(2, PAUSE);
        floor.begin(1);
        floor.accept(1);
        floor.begin(2);
        floor.pass(5_000);
        floor.begin(3);
        assert_eq!(queued(&floor), QueueName::of(if version == 9 { "reception" } else { "evening" }), "{rule}");
        floor.seat(2, SeatAct::Ready);
        floor.begin(4);
        assert_eq!(queued(&floor), QueueName::of("evening"), "{rule}");
    }
}

#[test]
fn an_empty_queue_that_no_ready_agent_serves_overflows_and_makes_its_offer() {
    for rule in [BY_WAIT, BY_PLAN] {
        let mut floor = floor(9, &clinic(rule), &[(&["evening"], 1)]);
        let contact = floor.begin(1);
        assert_eq!(offers(&floor, 1), [contact], "{rule}");
    }
    let mut floor = floor(9, &clinic(&BY_PLAN.replace("'overflow', to = 'evening'", "'callback'")), &[]);
    floor.begin(1);
    assert!(floor.outputs.iter().any(|output| matches!(output, Output::Transcript { item: Item::PeakOffer { .. }, .. })));
}

/// Agents come and go and contacts arrive, under the rig's check of each diversion.
#[test]
fn seeds_find_a_diversion_to_nobody_only_under_version_8() {
    let play = |version, seed: u64| {
        let mut floor = floor(version, &clinic([BY_WAIT, BY_PLAN][seed as usize % 2]), &[(&["reception"], 1), (&["evening"], 1)]);
        (1..=50).try_for_each(|conversation: u64| {
            let draw = tidegate_model::name::mix(seed << 8 | conversation);
            floor.seat(1 + draw % 2, if draw >> 8 & 1 == 0 { PAUSE } else { SeatAct::Ready });
            floor.pass(draw >> 16 & 0xfff);
            let contact = floor.begin(conversation.into());
            check_diversion(&floor.tenant, contact, QueueName::of("reception"))
        })
    };
    for seed in 0..8 {
        assert_eq!(play(9, seed), Ok(()), "seed {seed}");
    }
    assert!((0..8).any(|seed| play(8, seed).is_err()));
}

/// The story begins on a Thursday at midnight.
fn with_evening(settings: &str) -> String {
    let hours = "[[hours]]\nname = 'late'\nzone = 'UTC'\nopen = { mon-sun = '18:00-22:00' }";
    clinic(hours).replace("name = 'evening'\n", &format!("name = 'evening'\nhours = 'late'\n{settings}\n"))
}

#[test]
fn a_transfer_obeys_the_opening_hours_of_its_target() {
    let to = TransferTo::Queue(QueueName::of("evening"));
    let transfer = |version, settings| {
        let mut floor = floor(version, &with_evening(settings), &[(&["reception"], 1)]);
        floor.begin(1);
        let claim = floor.accept(1);
        match floor.seat(1, SeatAct::Transfer { claim, to }) {
            Outcome::Refused(refusal) => Err((refusal, floor.tenant.ledger().in_service)),
            _ => Ok(queued(&floor)),
        }
    };
    assert_eq!(transfer(8, ""), Ok(QueueName::of("evening")));
    assert_eq!(transfer(9, ""), Err((Refusal::Rule(ReasonName::of("closed")), 1)));
    assert_eq!(transfer(9, "closed = 'wait'"), Ok(QueueName::of("evening")));
    assert_eq!(transfer(9, "closed = 'overflow'\noverflow = 'reception'"), Ok(QueueName::of("reception")));
}

#[test]
fn work_without_a_customer_on_the_line_can_be_transferred_to_a_closed_queue() {
    let to = TransferTo::Queue(QueueName::of("evening"));
    let policy = with_evening("") + "\n[[order_kind]]\nname = 'refund'\nqueue = 'reception'\nclass = 'regular'\ndue = '24h'";
    for (version, kind) in [10, 11].into_iter().flat_map(|version| ["task", "mail", "ticket", "chat"].map(|kind| (version, kind))) {
        let mut floor = floor(version, &policy, &[(&["reception"], 1)]);
        match kind {
            "task" => floor.create_task(1, b"{}"),
            "mail" => _ = floor.mail(1, Origin::Person, 0),
            _ => _ = floor.begin(1),
        }
        let mut claim = floor.accept(1);
        if kind == "ticket" {
            floor.seat(1, SeatAct::Order { claim, kind: ReasonName::of("refund"), urgent: false, note: b"" });
            floor.seat(1, SeatAct::End { claim });
            claim = floor.accept(1);
        }
        let refused = refusal(floor.seat(1, SeatAct::Transfer { claim, to }));
        if version == 10 || kind == "chat" {
            assert_eq!(refused, Some(Refusal::Rule(ReasonName::of("closed"))), "{kind}");
            continue;
        }
        assert_eq!((refused, queued(&floor)), (None, QueueName::of("evening")), "{kind}");
        floor.pass(18 * 3_600_000);
        floor.agent(2, &[("evening", 5)], 1);
        floor.seat(2, SeatAct::SignIn);
        floor.seat(2, SeatAct::Ready);
        assert_eq!(offers(&floor, 2).len(), 1, "{kind}");
    }
}

#[test]
fn a_customer_whom_an_ai_agent_hands_to_a_closed_queue_is_told_that_it_is_closed() {
    let mut floor = floor(9, &with_evening(""), &[(&["reception", "ai"], 1)]);
    floor.begin(1);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::HandOver { claim, queue: QueueName::of("evening"), why: HandOver::Asked });
    assert_eq!(floor.exits()[0].exit, Exit::Refused(ReasonName::of("closed")));
}

#[test]
fn a_hand_over_waits_in_a_closed_asynchronous_queue() {
    for (version, settings, waits) in [(10, "async = true", false), (11, "async = true", true), (11, "", false)] {
        let mut floor = floor(version, &with_evening(""), &[(&["reception", "ai"], 1)]);
        crate::campaigns::set_policy(&mut floor, &with_evening(settings));
        floor.begin(1);
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::HandOver { claim, queue: QueueName::of("evening"), why: HandOver::Asked });
        assert_eq!(floor.exits().is_empty(), waits, "{version}: {settings}");
        floor.agent(2, &[("evening", 5)], 1);
        floor.seat(2, SeatAct::SignIn);
        floor.seat(2, SeatAct::Ready);
        assert_eq!(offers(&floor, 2).len(), usize::from(waits), "{version}: {settings}");
    }
}

#[test]
fn the_message_of_a_hand_over_is_sent_only_with_its_transfer() {
    let queue = QueueName::of("evening");
    let why = HandOver::Asked;
    let handed_over = Item::HandedOver { why };
    let transferred = [Item::FromSeat { seat: SeatId(1) }, handed_over, Item::Transferred, Item::Queued { queue }];
    let refused = [handed_over, Item::Ended { exit: Exit::Refused(ReasonName::of("closed")) }];
    for (version, settings, expected) in
        [(11, "closed = 'wait'", &transferred[..]), (11, "", &refused), (10, "closed = 'wait'", &[])]
    {
        let mut floor = floor(version, &with_evening(settings), &[(&["reception", "ai"], 1)]);
        floor.begin(1);
        let claim = floor.accept(1);
        let class = tidegate_model::ClassName::NONE;
        floor.seat(1, SeatAct::HandOverWithMessage { claim, queue, class, why: why.into(), body: b"A person will reply" });
        let item = |output: &Output| if let Output::Transcript { item, .. } = output { Some(*item) } else { None };
        assert_eq!(floor.outputs.iter().filter_map(item).collect::<Vec<_>>(), expected, "{version}: {settings}");
    }
}

#[test]
fn a_person_on_an_ai_agents_former_seat_is_offered_what_it_handed_over() {
    for is_removed in [false, true] {
        let mut floor = floor(10, &clinic(""), &[(&["reception", "ai"], 1)]);
        let contact = floor.begin(1);
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::HandOver { claim, queue: QueueName::of("reception"), why: HandOver::Asked });
        assert_eq!(offers(&floor, 1), []);
        if is_removed {
            floor.change_access(1, AccessChange::Remove);
        }
        floor.agent(1, &[("reception", 5)], 1);
        floor.seat(1, SeatAct::SignIn);
        floor.seat(1, SeatAct::Ready);
        assert_eq!(offers(&floor, 1), [contact], "removed: {is_removed}");
    }
}

fn call(floor: &mut Floor, conversation: u128, event: CallEvent, seat: u64) -> Outcome {
    floor.customer(WEB, conversation, InboundAct::Call(Call::new(event, NodeId(1), SeatId(seat), b"+15550123")))
}

#[test]
fn a_callback_is_not_interrupted_by_a_call() {
    let policy = clinic("interrupted_by = ['evening']").replace("name = 'evening'\n", "name = 'evening'\nexclusive = true\n");
    for version in [8, 9] {
        let mut floor = floor(version, &policy, &[(&["reception", "evening"], 1)]);
        floor.begin(1);
        floor.customer(WEB, 1, InboundAct::CallBack { after: Millis(0) });
        let claim = floor.accept(1);
        let second = floor.begin_with(2, ContactRequest { queue: QueueName::of("evening"), ..ContactRequest::default() });
        assert_eq!(offers(&floor, 1).is_empty(), version == 9);
        floor.seat(1, SeatAct::End { claim });
        assert_eq!(offers(&floor, 1), [second]);
    }
}

#[test]
fn a_call_takes_all_units_of_a_person_until_its_wrap_up() {
    let mut floor = floor(9, &clinic("wrap_up = '1min'"), &[(&["reception"], 3)]);
    for conversation in [1, 2] {
        call(&mut floor, conversation, CallEvent::Started, 0);
    }
    let [first, second, _chat] = [1, 2, 3].map(|conversation| floor.begin(conversation));
    assert_eq!(offers(&floor, 1), [first]);
    let claim = floor.accept(1);
    assert_eq!(offers(&floor, 1), []);
    let unfit = Outcome::Refused(Refusal::Unfit);
    assert_eq!(floor.seat(1, SeatAct::Assign { conversation: ConversationId(2) }), unfit);
    assert_eq!(call(&mut floor, 9, CallEvent::Dialled, 1), unfit);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(offers(&floor, 1), [second]);
}

#[test]
fn a_chat_takes_the_whole_agent_only_during_its_call_and_an_ai_agent_takes_many_calls() {
    let mut person = floor(9, &clinic(""), &[(&["reception"], 2)]);
    person.begin(1);
    person.accept(1);
    call(&mut person, 1, CallEvent::Started, 0);
    let chat = person.begin(2);
    assert_eq!(offers(&person, 1), []);
    call(&mut person, 1, CallEvent::Ended, 0);
    assert_eq!(offers(&person, 1), [chat]);

    let mut ai = floor(9, &clinic(""), &[(&["reception", "ai"], 2)]);
    let calls = [1, 2].map(|conversation| {
        call(&mut ai, conversation, CallEvent::Started, 0);
        ai.begin(conversation)
    });
    assert_eq!(offers(&ai, 1), calls);
}

#[test]
fn an_agent_on_a_call_misses_no_offer_and_cannot_be_invited() {
    let mut floor = floor(9, &clinic(""), &[(&["reception"], 3), (&["evening"], 3)]);
    let chat = floor.begin(1);
    call(&mut floor, 2, CallEvent::Started, 0);
    floor.begin(2);
    let offer = floor.open_offers(1)[1].0;
    floor.seat(1, SeatAct::Accept { offer });
    assert_eq!(offers(&floor, 1), []);
    floor.begin_with(3, ContactRequest { queue: QueueName::of("evening"), ..ContactRequest::default() });
    let claim = floor.accept(2);
    let invite = SeatAct::Invite { claim, seat: SeatId(1), role: tidegate_model::output::Role::Consult };
    assert_eq!(floor.seat(2, invite), Outcome::Refused(Refusal::Unfit));
    floor.pass(60_000);
    floor.seat(1, SeatAct::End { claim: offer.claim() });
    assert_eq!(offers(&floor, 1), [chat]);
}

#[test]
fn a_call_back_withdraws_the_agents_offers() {
    let mut floor = floor(9, &clinic(""), &[(&["reception"], 3)]);
    floor.begin(1);
    floor.accept(1);
    call(&mut floor, 2, CallEvent::Started, 0);
    let caller = floor.begin(2);
    assert_eq!(offers(&floor, 1), [caller]);
    call(&mut floor, 1, CallEvent::Started, 1);
    assert_eq!(offers(&floor, 1), []);
    floor.pass(60_000);
    call(&mut floor, 1, CallEvent::Ended, 0);
    assert_eq!(offers(&floor, 1), [caller]);
}

#[test]
fn a_disconnected_agents_offer_goes_to_a_free_colleague_and_otherwise_stays() {
    for (version, colleague_units) in [(8, 1), (9, 1), (9, 0)] {
        let mut floor = floor(version, PLAIN, &[(&[], 1), (&[], 1)]);
        floor.seat(2, PAUSE);
        let contact = floor.begin(1);
        if colleague_units > 0 {
            floor.seat(2, SeatAct::Ready);
        }
        floor.seat(1, SeatAct::LinkDown);
        assert_eq!(offers(&floor, if (version, colleague_units) == (9, 1) { 2 } else { 1 }), [contact]);
    }
}

#[test]
fn a_missed_offer_ends_no_pause() {
    for version in [8, 9] {
        let mut floor = floor(version, PLAIN, &[(&[], 1)]);
        floor.begin(1);
        floor.seat(1, PAUSE);
        floor.pass(10_000);
        let presence = floor.tenant.seat_snapshot(SeatId(1)).expect("a seat").presence;
        assert_eq!(presence == tidegate_model::output::Presence::NotResponding, version == 8);
    }
}
