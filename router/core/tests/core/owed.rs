//! In an asynchronous queue, only an answer or a person ends what is owed to a customer.

use crate::help_desk::{DAY, HOUR, MINUTE, POLICY, file, refusal};
use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use tidegate_core::payload;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::AccessChange;
use tidegate_core::tenant::ContactState::{Active, Pending, Reserved, Snoozed, Waiting};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{Item, Presence, Refusal, SeatNotice};
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{ConversationId, Millis, ReasonName, SeatId};

const FIRST: ConversationId = ConversationId(1);
/// Log time begins on a Thursday.
const WEEKDAYS: &str =
    "hours = 'office'\nclosed = 'wait'\n[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-fri = '09:00-17:00' }\n";

fn end_chat(floor: &mut Floor) {
    assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::EndChat)), None);
}

#[test]
fn an_unanswered_message_outlasts_its_visitor() {
    let mut floor = Floor::help_desk(POLICY, 0);
    floor.write(1);
    end_chat(&mut floor);
    assert_eq!(floor.items(), [Item::CustomerEndedChat]);
    floor.pass(30 * DAY);
    floor.agent(1, &[], 1);
    floor.come_back(1);
    end_chat(&mut floor);
    let claim = floor.accept(1);
    end_chat(&mut floor);
    assert_eq!(floor.state(1), (Active, 1));
    floor.reply(1, claim);
    end_chat(&mut floor);
    assert_eq!(floor.ended(), [Exit::CustomerLeft], "nothing is owed after the answer");
}

#[test]
fn a_task_without_a_recipient_takes_notes_but_no_reply() {
    let mut floor = Floor::help_desk(POLICY, 1);
    let create = TaskAction::Create { with: FirstOwner::Queue, request: ContactRequest::default(), preferred: Default::default() };
    let mut task = Task::new(create, 0).with_data(0, b"{}");
    task.lacks_recipient = true;
    floor.customer(WEB, 1, InboundAct::Task(task));
    let claim = floor.accept(1);
    assert_eq!(refusal(floor.seat(1, SeatAct::Send { claim, body: b"Hello?" })), Some(Refusal::NoRecipient));
    assert_eq!(refusal(floor.seat(1, SeatAct::Whisper { claim, body: b"Called them" })), None);
}

#[test]
fn without_automatic_closing_a_reply_outlasts_its_visitor_and_its_author() {
    let mut floor = Floor::help_desk(&format!("{POLICY}auto_close_after = 'never'"), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    end_chat(&mut floor);
    assert_eq!(floor.state(1), (Active, 1));
    floor.seat(1, SeatAct::SignOut);
    assert_eq!(floor.state(1), (Pending, 1));
    floor.change_access(1, AccessChange::Disable);
    floor.change_access(1, AccessChange::Remove);
    assert_eq!(floor.state(1), (Waiting, 0));
    assert!(floor.tenant.contact_status(FIRST).is_some_and(|status| status.needs_agent()));
}

#[test]
fn the_promise_of_an_agent_who_is_disabled_returns_to_the_queue() {
    let mut floor = Floor::help_desk(&format!("{POLICY}auto_close_after = 'never'"), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::Snooze { claim, until: Some(floor.now() + Millis(10 * DAY)) });
    floor.change_access(1, AccessChange::Disable);
    assert_eq!(floor.state(1).0, Waiting);
}

#[test]
fn a_time_out_ends_only_an_answered_contact() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.write(1);
    let claim = floor.accept(1);
    assert_eq!(refusal(floor.seat(1, SeatAct::TimeOut { claim })), None);
    assert_eq!(floor.ended(), []);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::TimeOut { claim });
    assert_eq!(floor.ended(), [Exit::TimedOut]);
}

#[test]
fn a_promise_outlasts_its_visitor() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::Snooze { claim, until: Some(floor.now() + Millis(3 * DAY)) });
    end_chat(&mut floor);
    assert_eq!((floor.state(1), floor.told(1)), ((Snoozed, 1), vec![SeatNotice::Assignment { conversation: FIRST }]));
    floor.pass(3 * DAY);
    end_chat(&mut floor);
    assert_eq!(floor.state(1), (Active, 1), "the agent has yet to keep it");
}

#[test]
fn a_live_queue_an_empty_chat_a_task_and_leave_end_as_before() {
    type Start = fn(&mut Floor);
    let starts: [(&str, Start, InboundAct<'_>); 4] = [
        (PLAIN, |floor| _ = floor.write(1), InboundAct::EndChat),
        (POLICY, |floor| _ = floor.begin(1), InboundAct::EndChat),
        (POLICY, |floor| _ = floor.write(1), InboundAct::Leave),
        (
            POLICY,
            |floor| {
                floor.create_task(1, b"{}");
                floor.write(1);
            },
            InboundAct::EndChat,
        ),
    ];
    for (policy, start, act) in starts {
        let mut floor = Floor::help_desk(policy, 0);
        start(&mut floor);
        floor.customer(WEB, 1, act);
        assert_eq!(floor.ended(), [Exit::AbandonedWaiting], "{act:?}");
    }
}

#[test]
fn without_automatic_closing_an_answered_conversation_stays_with_its_agent() {
    let mut floor = Floor::help_desk(&format!("{POLICY}auto_close_after = 'never'"), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.pass(100 * DAY);
    assert_eq!(floor.state(1), (Active, 1));
    floor.seat(1, SeatAct::SignOut);
    floor.restart();
    floor.pass(100 * DAY);
    assert_eq!(floor.state(1), (Pending, 1));
    floor.activate(&format!("{POLICY}auto_close_after = '101d'"));
    floor.pass(DAY);
    assert_eq!(floor.items(), [Item::ClosedAutomatically, Item::Ended { exit: Exit::Served }]);
}

#[test]
fn automatic_closing_counts_opening_hours() {
    for signs_out in [false, true] {
        let mut floor = Floor::help_desk(&format!("{POLICY}auto_close_after = '8h'\n{WEEKDAYS}"), 1);
        // Friday, 15:00.
        floor.pass(DAY + 15 * HOUR - floor.now().0);
        floor.write(1);
        let claim = floor.accept(1);
        floor.reply(1, claim);
        if signs_out {
            floor.seat(1, SeatAct::SignOut);
        }
        floor.pass(3 * DAY - 1);
        assert_eq!(floor.state(1).1, 1);
        floor.pass(1);
        assert_eq!(floor.ended(), [Exit::Served], "Monday, 15:00");
    }
}

#[test]
fn a_reply_that_fails_is_owed_again_whatever_the_reason() {
    for why in Undelivered::ALL {
        let mut floor = Floor::help_desk(&format!("{POLICY}auto_close_after = '1h'"), 1);
        floor.write(1);
        let claim = floor.accept(1);
        floor.reply(1, claim);
        let n = floor.tenant.transcript_head(FIRST).expect("resident");
        floor.customer(WEB, 1, InboundAct::Undelivered { n, why });
        floor.pass(30 * DAY);
        assert!(floor.tenant.contact_status(FIRST).is_some_and(|status| status.is_answer_owed()), "{why:?}");
    }
}

#[test]
fn a_customer_whom_nobody_can_answer_goes_to_a_person_in_the_end() {
    let mut floor = Floor::help_desk(POLICY, 1);
    let profile = payload::account(&AccountProfile { answers: Some(1), ..AccountProfile::new("wechat", Delivery::Push) });
    floor.send(&Input::Admin(Admin::Account { account: PUSH, profile: &profile }));
    floor.customer(PUSH, 1, InboundAct::Message { body: b"Hello" });
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.agent(2, &[], 1);
    floor.come_back(2);
    floor.seat(1, SeatAct::Transfer { claim, to: TransferTo::Seat(SeatId(2)) });
    assert_eq!((floor.state(1).0, floor.open_offers(2).len()), (Waiting, 0));
    floor.seat(1, SeatAct::SignOut);
    floor.pass(2 * DAY);
    assert_eq!((floor.ended(), floor.open_offers(2).len()), (vec![], 1));
}

#[test]
fn mail_needs_no_accepting_and_frees_its_agent_soon_after_the_answer() {
    let mut floor = Floor::help_desk(&format!("{POLICY}assign_mail = true\nquiet_after = '5min'\nmail_quiet_after = '30s'"), 1);
    floor.mail(1, Origin::Person, 0);
    floor.mail(2, Origin::Person, 0);
    floor.pass(HOUR);
    assert_eq!([floor.state(1), floor.state(2)], [(Active, 1), (Waiting, 0)]);
    assert_eq!(floor.tenant.seats()[0].presence, Presence::Ready);
    floor.reply(1, floor.claim(1));
    floor.pass(30_000);
    assert_eq!([floor.state(1), floor.state(2)], [(Pending, 1), (Active, 1)]);
    floor.seat(1, SeatAct::End { claim: floor.claim(1) });
    floor.write(3);
    let chat = floor.accept(1);
    floor.reply(1, chat);
    floor.pass(5 * MINUTE - 1);
    assert_eq!(floor.state(3), (Active, 1));
}

#[test]
fn a_bounce_does_not_make_an_inboxs_chats_mail() {
    let mut floor = Floor::help_desk(&format!("{POLICY}assign_mail = true"), 1);
    floor.write(1);
    let (request, file) = (ContactRequest::default(), file());
    floor.customer(WEB, 1, InboundAct::Mail { mail: Mail::new(&file, b"550"), origin: Origin::Bounce, request, retry_minutes: 1 });
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
    floor.write(2);
    assert_eq!(floor.open_offers(1).len(), 1);
}

#[test]
fn mail_goes_to_a_colleague_who_is_signed_out_and_a_chat_does_not() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.agent(2, &[], 1);
    let transfer =
        |floor: &mut Floor| refusal(floor.seat(1, SeatAct::Transfer { claim: floor.claim(1), to: TransferTo::Seat(SeatId(2)) }));
    floor.write(2);
    let chat = floor.accept(1);
    assert_eq!(transfer(&mut floor), Some(Refusal::NotSignedIn));
    floor.seat(1, SeatAct::End { claim: chat });
    floor.mail(1, Origin::Person, 0);
    floor.accept(1);
    floor.seat(2, SeatAct::Away { is_away: true });
    assert_eq!(transfer(&mut floor), Some(Refusal::NotSignedIn));
    floor.seat(2, SeatAct::Away { is_away: false });
    assert_eq!(transfer(&mut floor), None);
    floor.pass(7 * HOUR);
    assert_eq!((floor.state(1), floor.open_offers(1).len()), ((Reserved, 2), 0));
    floor.come_back(2);
    assert_eq!(floor.state(1), (Active, 2));
}

#[test]
fn with_team_access_an_agent_takes_over_what_a_colleague_keeps() {
    let absences: [fn(&mut Floor); 3] = [
        |_| {},
        |floor| {
            floor.seat(1, SeatAct::SignOut);
            floor.write(1);
        },
        |floor| {
            floor.seat(1, SeatAct::Pause { reason: ReasonName::NONE });
            floor.write(1);
        },
    ];
    for (absence, has_access) in absences.into_iter().flat_map(|absence| [(absence, true), (absence, false)]) {
        let mut floor = Floor::help_desk(&format!("{POLICY}team_access = {has_access}"), 1);
        let contact = floor.pending_for(1, 1);
        floor.agent(2, &[], 1);
        floor.come_back(2);
        absence(&mut floor);
        assert_eq!(floor.tenant.has_team_access(SeatId(2), FIRST), has_access);
        let taken = refusal(floor.seat(2, SeatAct::Take { conversation: FIRST, contact }));
        assert_eq!(taken, (!has_access).then_some(Refusal::Unfit));
        if has_access {
            assert_eq!((floor.state(1), floor.tenant.assigned_to(SeatId(1))), ((Active, 2), vec![]));
            floor.come_back(1);
            let back = floor.seat(1, SeatAct::Take { conversation: FIRST, contact });
            assert_eq!(refusal(back), Some(Refusal::Unfit), "a colleague is serving it");
        }
    }
}

#[test]
fn team_access_needs_the_queues_skills() {
    let policy = format!("{POLICY}team_access = true\nstep = [{{ name = 'fluent', requires = {{ english = 5 }} }}]");
    let mut floor = Floor::help_desk(&policy, 1);
    floor.agent(2, &[("english", 5)], 1);
    floor.write(1);
    assert_eq!([1, 2].map(|seat| floor.tenant.has_team_access(SeatId(seat), FIRST)), [false, true]);
}

#[test]
fn only_a_forced_cancellation_ends_a_task_that_has_an_agent() {
    let mut floor = Floor::help_desk(PLAIN, 1);
    floor.create_task(1, b"{}");
    let contact = floor.open_offers(1)[0].1;
    floor.accept(1);
    let reason = ReasonName::of("paid");
    let mut cancel = |action| refusal(floor.customer(WEB, 1, InboundAct::Task(Task::new(action, 0))));
    assert_eq!(cancel(TaskAction::Cancel { contact, reason }), Some(Refusal::Unfit));
    assert_eq!(cancel(TaskAction::ForceCancel { contact, reason }), None);
    assert_eq!((floor.ended(), floor.tenant.seats()[0].used), (vec![Exit::Cancelled(reason)], 0));
}

#[test]
fn the_settings_need_version_11_and_an_asynchronous_queue() {
    for setting in
        ["auto_close_after = 'never'", "assign_mail = true", "team_access = true", "quiet_after = '1min'\nmail_quiet_after = '1s'"]
    {
        let policy = WholePolicy::parse("desk.toml", &format!("{POLICY}{setting}")).expect("a policy");
        assert_eq!((policy.required_version(), WholePolicy::decode(&policy.encode(11))), (11, Some(policy)));
        let stray = WholePolicy::parse("desk.toml", &format!("{PLAIN}{setting}")).expect_err("a fault");
        assert!(stray.to_string().contains("add async = true"), "{stray}");
    }
    for (setting, remedy) in [("auto_close_after = '0s'", "never"), ("mail_quiet_after = '1s'", "add quiet_after")] {
        let fault = WholePolicy::parse("desk.toml", &format!("{POLICY}{setting}")).expect_err("a fault");
        assert!(fault.to_string().contains(remedy), "{fault}");
    }
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(10)));
    floor.write(1);
    assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::EndChat)), Some(Refusal::Malformed));
}
