//! A contact's exit and direction say what really happened.

use crate::help_desk::{DAY, POLICY, file, refusal};
use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use tidegate_core::tenant::ContactState::{Active, Pending, Waiting};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::input::{Admin, Closing, ContactRequest, FirstOwner, InboundAct, Input, SeatAct};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{HandOver, Item, Outcome, Progress, Refusal};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{ConversationId, NodeId, QueueName, ReasonName, SeatId};

fn call(floor: &mut Floor, event: CallEvent, seat: u64) {
    assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::Call(Call::new(event, NodeId(1), SeatId(seat), b"")))), None);
}

/// An agent answers the e-mail of conversation 1; the number of the reply.
fn answer_mail(floor: &mut Floor) -> u32 {
    floor.mail(1, Origin::Person, 0);
    let claim = floor.accept(1);
    match floor.seat(1, SeatAct::SendMail { claim, mail: Mail::new(&file(), b"It ships today") }) {
        Outcome::Done { n, .. } => n - 1,
        other => panic!("not sent: {other:?}"),
    }
}

fn is_owed(floor: &Floor) -> bool {
    floor.tenant.contact_status(ConversationId(1)).expect("an open contact").is_answer_owed()
}

#[test]
fn a_customer_who_wrote_and_got_no_reply_is_missed_however_it_ends() {
    type End = fn(&mut Floor);
    let ends: [(End, Exit); 3] = [
        (|floor| _ = floor.seat(1, SeatAct::End { claim: floor.claim(1) }), Exit::Served),
        (|floor| _ = floor.leave(1), Exit::CustomerLeft),
        (|floor| floor.pass(DAY), Exit::TimedOut),
    ];
    for ((end, answered), has_reply) in ends.into_iter().flat_map(|end| [(end, true), (end, false)]) {
        let mut floor = Floor::help_desk(PLAIN, 1);
        floor.write(1);
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::Whisper { claim, body: b"A note" });
        if has_reply {
            floor.reply(1, claim);
        }
        floor.restart();
        end(&mut floor);
        assert_eq!(floor.ended(), [if has_reply { answered } else { Exit::Missed }]);
        floor.restart();
        let totals = floor.tenant.ledger().exits;
        assert_eq!((totals.get("missed"), totals.iter().map(|(_, count)| count).sum::<u64>()), (u64::from(!has_reply), 1));
    }
}

#[test]
fn a_task_that_its_agent_completes_is_served_without_a_reply() {
    for (version, data, is_completed, exit) in [
        (11, "{}", true, Exit::Served),
        (10, "{}", true, Exit::Missed),
        (11, "", true, Exit::Missed),
        (11, "{}", false, Exit::Missed),
    ] {
        let mut floor = Floor::new(PLAIN, 1);
        floor.send(&Input::Admin(Admin::Version(version)));
        floor.create_task(1, data.as_bytes());
        floor.write(1);
        let claim = floor.accept(1);
        floor.restart();
        if is_completed {
            floor.seat(1, SeatAct::End { claim });
        } else {
            floor.pass(DAY);
        }
        assert_eq!(floor.ended(), [exit], "version {version}, data {data:?}");
    }
}

#[test]
fn a_chat_after_a_task_in_the_same_conversation_needs_its_reply() {
    let mut floor = Floor::help_desk(PLAIN, 1);
    floor.create_task(1, b"{}");
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
    floor.begin(1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(floor.ended(), [Exit::Missed]);
}

#[test]
fn thanks_need_no_reply_and_contacts_from_before_the_version_end_as_they_did() {
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(9)));
    floor.write(1);
    floor.accept(1);
    floor.send(&Input::Admin(Admin::Version(10)));
    floor.write(1);
    floor.seat(1, SeatAct::End { claim: floor.claim(1) });
    assert_eq!(floor.ended(), [Exit::Served]);
    floor.write(1);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(floor.ended(), [Exit::Served]);
}

#[test]
fn what_an_ai_agent_said_before_giving_up_is_no_answer() {
    let mut floor = Floor::help_desk(POLICY, 2);
    floor.agent(1, &[("ai", 1)], 1);
    floor.seat(2, SeatAct::Pause { reason: ReasonName::NONE });
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    assert_eq!(refusal(floor.seat(1, SeatAct::Snooze { claim, until: None })), Some(Refusal::NotAsync));
    floor.seat(1, SeatAct::HandOver { claim, queue: QueueName::of("inbox"), why: HandOver::ALL[0] });
    floor.seat(2, SeatAct::Ready);
    let claim = floor.accept(2);
    floor.seat(2, SeatAct::End { claim });
    assert_eq!(floor.ended(), [Exit::Missed]);
}

#[test]
fn an_agent_whose_messages_were_no_answer_says_so() {
    let mut floor = Floor::help_desk(PLAIN, 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::Close { claim, exit: Closing::Unanswered });
    assert_eq!(floor.ended(), [Exit::Missed]);
}

#[test]
fn a_persons_reply_stands_although_an_ai_agents_turn_is_logged_after_it() {
    let mut floor = Floor::help_desk(PLAIN, 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::Annotate { kind: Annotation::AiUnanswered, body: b"{}" })), None);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(floor.ended(), [Exit::Served]);
}

#[test]
fn a_dialled_call_is_outside_the_service_level_and_says_whether_it_connected() {
    let busy = ReasonName::of("busy");
    for (is_answered, closing, exit) in [
        (true, None, Exit::Served),
        (false, None, Exit::NotConnected(ReasonName::of("no_answer"))),
        (false, Some(Closing::NotConnected(busy)), Exit::NotConnected(busy)),
    ] {
        let mut floor = Floor::help_desk(POLICY, 1);
        call(&mut floor, CallEvent::Dialled, 1);
        assert!(matches!(floor.progress()[..], [Progress::Opened { direction: Direction::Outbound, is_call: true, .. }]));
        if is_answered {
            call(&mut floor, CallEvent::Answered, 0);
        }
        let claim = floor.claim(1);
        floor.seat(1, closing.map_or(SeatAct::End { claim }, |exit| SeatAct::Close { claim, exit }));
        assert_eq!(floor.exits().iter().map(|of| (of.exit, of.waited())).collect::<Vec<_>>(), [(exit, None)]);
    }
}

#[test]
fn a_hang_up_with_a_bot_is_in_a_menu_only_on_a_call() {
    for (is_call, exit) in [(true, Exit::AbandonedInMenu), (false, Exit::AbandonedWithBot)] {
        let mut floor = Floor::help_desk(PLAIN, 0);
        if is_call {
            call(&mut floor, CallEvent::Started, 0);
        }
        floor.customer(WEB, 1, InboundAct::Begin { with: FirstOwner::Bot, request: ContactRequest::default() });
        floor.leave(1);
        assert_eq!(floor.ended(), [exit]);
    }
}

#[test]
fn a_call_that_is_cut_has_failed_in_a_menu_in_a_queue_in_an_offer_and_with_an_agent() {
    for (with, seats, accepts) in
        [(FirstOwner::Bot, 0, false), (FirstOwner::Queue, 0, false), (FirstOwner::Queue, 1, false), (FirstOwner::Queue, 1, true)]
    {
        let mut floor = Floor::help_desk(PLAIN, seats);
        call(&mut floor, CallEvent::Started, 0);
        floor.customer(WEB, 1, InboundAct::Begin { with, request: ContactRequest::default() });
        if accepts {
            floor.accept(1);
        }
        floor.customer(WEB, 1, InboundAct::Fail);
        assert_eq!((floor.tenant.check(), floor.ended()), (Ok(()), vec![Exit::Failed]));
        floor.customer(WEB, 1, InboundAct::Fail);
        assert_eq!(floor.ended(), [], "nothing is left to end");
    }
}

#[test]
fn an_agent_closes_spam_but_cannot_call_an_inbound_contact_not_connected() {
    let mut floor = Floor::help_desk(PLAIN, 1);
    floor.write(1);
    let (claim, spam) = (floor.accept(1), ReasonName::of("spam"));
    assert_eq!(refusal(floor.seat(1, SeatAct::Close { claim, exit: Closing::NotConnected(spam) })), Some(Refusal::Unfit));
    floor.seat(1, SeatAct::Close { claim, exit: Closing::Cancelled(spam) });
    assert_eq!(floor.ended(), [Exit::Cancelled(spam)]);
}

#[test]
fn a_bounce_after_the_end_reopens_once_in_any_queue() {
    for (policy, state) in [(POLICY, (Active, 1)), (PLAIN, (Waiting, 0))] {
        let mut floor = Floor::help_desk(policy, 1);
        let n = answer_mail(&mut floor);
        floor.seat(1, SeatAct::End { claim: floor.claim(1) });
        let bounce = |floor: &mut Floor| floor.customer(PUSH, 1, InboundAct::Undelivered { n, why: Undelivered::Refused });
        bounce(&mut floor);
        assert_eq!((floor.state(1), is_owed(&floor)), (state, true));
        floor.leave(1);
        assert_eq!(floor.exits()[0].requested_at, None);
        bounce(&mut floor);
        assert_eq!(floor.tenant.ledger().open(), 0);
    }
}

#[test]
fn a_bounce_reaches_the_sender_after_the_conversation_has_left_memory() {
    let mut floor = Floor::help_desk(POLICY, 2);
    floor.mail(1, Origin::Bounce, 2);
    assert_eq!((floor.state(1), is_owed(&floor)), ((Active, 2), true));
}

#[test]
fn a_reply_that_bounced_is_no_answer() {
    let mut floor = Floor::help_desk(POLICY, 1);
    answer_mail(&mut floor);
    floor.seat(1, SeatAct::SignOut);
    floor.mail(1, Origin::Bounce, 1);
    floor.come_back(1);
    floor.seat(1, SeatAct::End { claim: floor.claim(1) });
    assert_eq!(floor.ended(), [Exit::Missed]);
}

#[test]
fn third_parties_neither_answer_the_customer_nor_are_owed_an_answer() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.mail(1, Origin::Person, 0);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::ForwardMail { claim, mail: Mail::new(&file(), b"Can you check?") });
    assert_eq!((floor.items()[1], floor.tenant.open_effects().len()), (Item::ToThirdParty { seat: SeatId(1) }, 1));
    assert!(is_owed(&floor));
    floor.reply(1, claim);
    floor.seat(1, SeatAct::Snooze { claim, until: None });
    floor.mail(1, Origin::Notice, 0);
    assert_eq!(floor.state(1), (Pending, 1));
    floor.mail(1, Origin::ThirdParty, 0);
    assert_eq!((floor.state(1), is_owed(&floor)), ((Active, 1), false));
}
