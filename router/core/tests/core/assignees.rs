//! Asynchronous queues: an agent keeps a conversation without capacity, and it wakes for them first.

use crate::help_desk::{DAY, HOUR, MINUTE, POLICY, refusal};
use crate::scenario::{Floor, PLAIN};
use std::path::Path;
use tidegate_core::Tenant;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::AccessChange;
use tidegate_core::tenant::ContactState::{Active, Pending, Reserved, Snoozed, Waiting};
use tidegate_model::input::{Admin, Closing, Inbound, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::mail::Origin;
use tidegate_model::output::{Item, LimitKind, Progress, Refusal, Wake};
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{ContactId, ConversationId, CustomerId, EventId, Millis, QueueName, ReasonName, SeatId};

const FIRST: ConversationId = ConversationId(1);

#[test]
fn a_pending_conversation_frees_its_agent_and_wakes_for_them_whatever_their_skills() {
    let mut floor = Floor::help_desk(&format!("{POLICY}wrap_up = '1min'\n[[queue.step]]\nname = 'a'\nwho = 'english'"), 2);
    floor.agent(1, &[("english", 5)], 1);
    let began = floor.now();
    let contact = floor.pending_for(1, 1);
    assert_eq!((floor.state(1), floor.tenant.seats()[0].used), ((Pending, 1), 0));
    floor.agent(1, &[], 1);
    floor.agent(2, &[("english", 9)], 1);
    floor.pass(DAY);
    floor.restart();
    assert_eq!(floor.write(1), contact);
    assert_eq!(floor.state(1), (Active, 1));
    floor.seat(1, SeatAct::End { claim: floor.claim(1) });
    assert_eq!(floor.exits().iter().map(|of| (of.exit, of.requested_at)).collect::<Vec<_>>(), [(Exit::Served, Some(began))]);
}

#[test]
fn signing_out_keeps_conversations_and_an_owed_answer_waits_two_minutes() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.agent(1, &[], 2);
    floor.write(1);
    let answered = floor.accept(1);
    floor.reply(1, answered);
    floor.write(2);
    floor.accept(1);
    floor.agent(2, &[], 2);
    floor.come_back(2);
    floor.seat(1, SeatAct::LeaseEnd);
    assert_eq!([floor.state(1), floor.state(2)], [(Pending, 1), (Reserved, 1)]);
    floor.restart();
    floor.pass(2 * MINUTE - 1);
    assert_eq!(floor.open_offers(2), []);
    floor.pass(1);
    floor.accept(2);
    assert_eq!([floor.state(1), floor.state(2)], [(Pending, 1), (Active, 2)]);
}

#[test]
fn a_live_queue_gives_conversations_away_as_before() {
    let mut floor = Floor::help_desk(PLAIN, 2);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    assert_eq!(refusal(floor.seat(1, SeatAct::Snooze { claim, until: None })), Some(Refusal::NotAsync));
    floor.seat(1, SeatAct::SignOut);
    assert_eq!(floor.open_offers(2).len(), 1);
}

#[test]
fn an_assignee_who_returns_in_time_gets_it_also_after_signing_out_again() {
    let mut floor = Floor::help_desk(&format!("{POLICY}assignee_wait = '1h'"), 2);
    floor.pending_for(1, 1);
    floor.seat(1, SeatAct::SignOut);
    floor.write(1);
    floor.seat(1, SeatAct::SignIn);
    floor.seat(1, SeatAct::SignOut);
    floor.pass(HOUR - 1);
    assert_eq!((floor.state(1), floor.open_offers(2).len()), ((Reserved, 1), 0));
    assert_eq!(refusal(floor.seat(2, SeatAct::Pick { conversation: FIRST })), Some(Refusal::Unfit));
    floor.come_back(1);
    assert_eq!(floor.state(1), (Active, 1));
}

#[test]
fn mail_waits_eight_opening_hours_for_its_assignee() {
    let hours = "[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = { mon-sun = '09:00-13:00' }\n";
    let mut floor = Floor::help_desk(&format!("{POLICY}hours = 'office'\nclosed = 'wait'\n{hours}"), 2);
    floor.mail(1, Origin::Agent, 1);
    assert_eq!(floor.state(1), (Pending, 1));
    floor.seat(1, SeatAct::SignOut);
    floor.mail(1, Origin::Person, 0);
    let until = floor.tenant.contact_status(FIRST).and_then(|status| status.until());
    assert_eq!(until.map(|at| at.0), Some(DAY + 13 * HOUR));
}

#[test]
fn nobody_waits_for_an_assignee_who_is_away_disabled_or_replaced() {
    let leave: [fn(&mut Floor); 3] = [
        |floor| _ = floor.seat(1, SeatAct::Away { is_away: true }),
        |floor| _ = floor.change_access(1, AccessChange::Disable),
        |floor| {
            floor.change_access(1, AccessChange::Disable);
            floor.change_access(1, AccessChange::Remove);
            floor.agent(1, &[], 1);
            floor.seat(1, SeatAct::SignIn);
            assert_eq!(floor.tenant.assigned_to(SeatId(1)), []);
        },
    ];
    for (leave, is_woken_first) in leave.into_iter().flat_map(|leave| [(leave, true), (leave, false)]) {
        let mut floor = Floor::help_desk(POLICY, 2);
        floor.pending_for(1, 1);
        floor.seat(1, SeatAct::SignOut);
        if is_woken_first {
            floor.write(1);
        }
        leave(&mut floor);
        floor.write(1);
        assert_eq!(floor.open_offers(2).len(), 1);
    }
}

#[test]
fn a_reminder_a_third_party_or_a_transfer_is_not_lost_to_silence_or_a_sign_out() {
    let causes: [fn(&mut Floor); 3] = [
        |floor| {
            floor.seat(1, SeatAct::Snooze { claim: floor.claim(1), until: Some(floor.now() + Millis(1_000)) });
            floor.pass(1_000);
        },
        |floor| _ = floor.mail(1, Origin::ThirdParty, 0),
        |floor| {
            floor.seat(1, SeatAct::Transfer { claim: floor.claim(1), to: TransferTo::Queue(QueueName::of("second")) });
            floor.pass(HOUR);
            floor.come_back(1);
            floor.accept(1);
        },
    ];
    for cause in causes {
        let policy = format!("{POLICY}quiet_after = '1min'\n[[queue]]\nname = 'second'\nasync = true\noffer_timeout = '2h'\n");
        let mut floor = Floor::help_desk(&policy, 1);
        floor.mail(1, Origin::Person, 0);
        let claim = floor.accept(1);
        floor.reply(1, claim);
        cause(&mut floor);
        floor.pass(2 * MINUTE);
        assert_eq!(floor.state(1), (Active, 1));
        floor.restart();
        floor.seat(1, SeatAct::SignOut);
        assert_eq!(floor.state(1), (Reserved, 1));
        floor.come_back(1);
        floor.reply(1, floor.claim(1));
        floor.seat(1, SeatAct::SignOut);
        assert_eq!(floor.state(1), (Pending, 1));
    }
}

#[test]
fn a_resumed_conversation_falls_quiet_again() {
    let mut floor = Floor::help_desk(&format!("{POLICY}quiet_after = '1min'"), 1);
    let contact = floor.pending_for(1, 1);
    floor.seat(1, SeatAct::Take { conversation: FIRST, contact });
    assert_eq!(floor.state(1), (Active, 1));
    floor.pass(MINUTE);
    assert_eq!(floor.state(1), (Pending, 1));
}

#[test]
fn undoing_an_end_keeps_the_time_since_which_an_answer_is_owed() {
    let mut floor = Floor::help_desk(POLICY, 1);
    let (since, contact) = (floor.now(), floor.write(1));
    let owed = |floor: &Floor| floor.tenant.contact_status(FIRST).and_then(|status| status.unanswered_since());
    assert_eq!(owed(&floor), Some(since));
    let claim = floor.accept(1);
    floor.pass(MINUTE);
    floor.seat(1, SeatAct::End { claim });
    floor.seat(1, SeatAct::Take { conversation: FIRST, contact });
    assert_eq!(owed(&floor), Some(since));
}

#[test]
fn a_chat_that_asked_for_a_later_reply_is_no_call() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.agent(1, &[], 2);
    floor.write(1);
    floor.customer(crate::scenario::WEB, 1, InboundAct::CallBack { after: Millis(0) });
    let claim = floor.accept(1);
    assert_eq!(floor.state(1), (Active, 1));
    floor.write(2);
    assert_eq!(floor.open_offers(1).len(), 1);
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(floor.ended(), [Exit::Missed]);
}

#[test]
fn a_callback_stops_being_a_call_when_its_customer_first_writes() {
    for writes_during_offer in [true, false] {
        let mut floor = Floor::help_desk(POLICY, 1);
        floor.agent(1, &[], 2);
        floor.begin(1);
        floor.customer(crate::scenario::WEB, 1, InboundAct::CallBack { after: Millis(0) });
        if !writes_during_offer {
            floor.accept(1);
        }
        let next = floor.write(2);
        assert_eq!(floor.state(2), (Waiting, 0));
        floor.write(1);
        assert_eq!(floor.offered().last(), Some(&(next, SeatId(1))));
        assert_eq!(floor.tenant.is_assignee(SeatId(1), FIRST), !writes_during_offer);
    }
}

#[test]
fn thanks_that_need_no_reply_do_not_cancel_the_service() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.pending_for(1, 1);
    floor.write(1);
    let exit = Closing::Cancelled(ReasonName::of("no_reply_needed"));
    floor.seat(1, SeatAct::Close { claim: floor.claim(1), exit });
    assert_eq!((floor.ended(), floor.progress()), (vec![Exit::Served], vec![Progress::NoReplyNeeded]));
}

#[test]
fn a_follow_up_for_a_removed_assignee_is_not_reserved_for_the_seats_next_person() {
    let mut floor = Floor::help_desk(&format!("last_seat_within = '7d'\n{POLICY}"), 1);
    let write = |floor: &mut Floor, event| {
        let (account, customer, act) = (crate::scenario::WEB, CustomerId(7), InboundAct::Message { body: b"Hello" });
        floor.send(&Input::Inbound(Inbound { account, conversation: FIRST, event: EventId(event), customer, known_n: 0, act }));
    };
    write(&mut floor, 9_001);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::End { claim });
    floor.change_access(1, AccessChange::Disable);
    floor.change_access(1, AccessChange::Remove);
    floor.agent(1, &[], 1);
    write(&mut floor, 9_002);
    assert_eq!(floor.state(1), (Waiting, 0));
}

#[test]
fn a_leavers_snooze_ends_if_the_customer_is_owed_an_answer() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.pending_for(1, 1);
    floor.write(2);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Snooze { claim, until: Some(floor.now() + Millis(DAY)) });
    floor.seat(1, SeatAct::SignOut);
    assert_eq!(floor.state(2), (Snoozed, 1));
    floor.change_access(1, AccessChange::Disable);
    assert_eq!([floor.state(1).0, floor.state(2).0], [Pending, Waiting]);
}

#[test]
fn an_owed_answer_needs_a_timed_snooze_and_keeps_its_seniority() {
    let mut floor = Floor::help_desk(&format!("{POLICY}gives_up_after = '10min'"), 1);
    let since = floor.now();
    floor.write(1);
    let claim = floor.accept(1);
    let mut snooze =
        |until: Option<u64>| refusal(floor.seat(1, SeatAct::Snooze { claim, until: until.map(|ms| since + Millis(ms)) }));
    let refused = [None, Some(0), Some(400 * DAY), Some(5 * DAY)].map(&mut snooze);
    assert_eq!(refused, [Some(Refusal::AnswerOwed), Some(Refusal::Malformed), Some(Refusal::Malformed), None]);
    floor.seat(1, SeatAct::SignOut);
    floor.pass(5 * DAY - 1);
    assert_eq!(floor.state(1), (Snoozed, 1));
    floor.pass(1);
    assert!(floor.items().contains(&Item::Woken { why: Wake::Snooze, since }));
    floor.pass(30 * DAY);
    assert_eq!(floor.state(1), (Waiting, 1), "neither silence nor the queue's patience ends it");
}

#[test]
fn silence_makes_an_answered_contact_pending_then_served_and_requeues_an_unanswered_one() {
    let mut floor = Floor::help_desk(&format!("{POLICY}quiet_after = '10min'"), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.pass(10 * MINUTE);
    assert_eq!(floor.state(1), (Pending, 1));
    floor.write(2);
    let claim = floor.accept(1);
    floor.pass(2 * DAY);
    let requeued = Progress::Requeued { seat: tidegate_model::SeatId(1), claim, why: tidegate_model::output::RequeueReason::Idle };
    assert_eq!((floor.ended(), floor.progress()), (vec![Exit::Served], vec![Progress::ClosedByTimer, requeued]));
    assert_eq!(floor.state(2).0, Waiting);
}

#[test]
fn a_message_within_a_week_of_the_end_returns_to_the_assignee() {
    for (after, state) in [(7 * DAY - 1, (Active, 1)), (7 * DAY, (Waiting, 0))] {
        let mut floor = Floor::help_desk(POLICY, 2);
        let first = floor.write(1);
        let claim = floor.accept(1);
        floor.reply(1, claim);
        floor.seat(1, SeatAct::End { claim });
        floor.pass(after);
        floor.write(1);
        let link = Progress::Opened { direction: Direction::Inbound, reopens: first, is_call: false };
        assert_eq!((floor.state(1), floor.progress().contains(&link)), (state, state.0 == Active));
    }
}

#[test]
fn a_seats_next_agent_gets_no_follow_up_of_a_contact_that_was_served_live() {
    let mut floor = Floor::help_desk(&POLICY.replace("async = true", ""), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::End { claim });
    floor.change_access(1, AccessChange::Disable);
    floor.change_access(1, AccessChange::Remove);
    floor.agent(1, &[], 1);
    floor.activate(POLICY);
    floor.write(1);
    assert_eq!(floor.state(1), (Waiting, 0));
}

#[test]
fn the_assignee_resumes_beyond_their_capacity_and_undoes_an_end() {
    let mut floor = Floor::help_desk(POLICY, 2);
    let contact = floor.pending_for(1, 1);
    assert_eq!(refusal(floor.seat(2, SeatAct::Take { conversation: FIRST, contact })), Some(Refusal::Unfit));
    floor.seat(2, SeatAct::SignOut);
    floor.write(2);
    floor.accept(1);
    assert_eq!(refusal(floor.seat(1, SeatAct::Take { conversation: FIRST, contact })), None);
    assert_eq!([floor.state(1), floor.state(2)], [(Active, 1); 2]);
    let claim = floor.tenant.seat_snapshot(SeatId(1)).expect("an agent").claims[1].claim;
    floor.seat(1, SeatAct::End { claim });
    assert_eq!(refusal(floor.seat(1, SeatAct::Take { conversation: FIRST, contact: ContactId(9) })), Some(Refusal::NotOpen));
    assert_eq!(refusal(floor.seat(1, SeatAct::Take { conversation: FIRST, contact })), None);
    assert_eq!(floor.progress(), [Progress::Opened { direction: Direction::Internal, reopens: contact, is_call: false }]);
    assert_eq!(floor.state(1), (Active, 1));
    assert_eq!(refusal(floor.seat(1, SeatAct::Take { conversation: FIRST, contact })), Some(Refusal::AlreadyOpen));
}

#[test]
fn a_supervisor_moves_a_pending_contact_and_a_transfer_ends_the_assignment() {
    let mut floor = Floor::help_desk(POLICY, 2);
    floor.pending_for(1, 1);
    floor.seat(2, SeatAct::SignOut);
    assert_eq!(refusal(floor.seat(2, SeatAct::Assign { conversation: FIRST })), None);
    assert_eq!((floor.state(1), floor.tenant.assigned_to(SeatId(1))), ((Pending, 2), vec![]));
    floor.come_back(2);
    floor.write(1);
    floor.seat(2, SeatAct::Transfer { claim: floor.claim(2), to: TransferTo::Queue(QueueName::of("live")) });
    floor.accept(1);
    assert_eq!(floor.state(1), (Active, 0));
}

#[test]
fn a_queue_with_pending_contacts_cannot_be_dropped_but_can_be_replaced() {
    let mut floor = Floor::help_desk(POLICY, 1);
    floor.pending_for(1, 1);
    assert_eq!(floor.activate(PLAIN), Some(Refusal::QueueInUse));
    assert_eq!(floor.activate(&format!("{PLAIN}replaces = ['inbox']")), None);
    floor.write(1);
    assert_eq!(floor.state(1).0, Active);
}

#[test]
fn pending_contacts_fill_at_most_half_of_the_table() {
    let mut floor = Floor::help_desk_with(POLICY, 1, Limits { conversations: 8, ..Limits::SMALL });
    for conversation in 1..=4 {
        floor.pending_for(1, conversation);
    }
    floor.write(5);
    let claim = floor.accept(1);
    floor.reply(1, claim);
    assert_eq!(refusal(floor.seat(1, SeatAct::Snooze { claim, until: None })), Some(Refusal::Limit(LimitKind::Pending)));
    floor.seat(1, SeatAct::SignOut);
    assert_eq!(floor.state(5).0, Waiting);
}

#[test]
fn older_versions_refuse_the_policy_and_the_acts() {
    let policy = WholePolicy::parse("desk.toml", POLICY).expect("a policy");
    assert_eq!(policy.newest_setting(), Some((10, "queue \"inbox\".async".into())));
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(9)));
    let refused = [
        floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan: &policy.encode(10) })),
        floor.seat(1, SeatAct::Away { is_away: true }),
        floor.mail(1, Origin::Bounce, 1),
    ];
    assert_eq!(refused.map(refusal), [Some(Refusal::Malformed); 3]);
    let stray = WholePolicy::parse("desk.toml", &format!("{PLAIN}assignee_wait = '1h'")).expect_err("a fault");
    assert!(stray.to_string().contains("add async = true"), "{stray}");
}

/// One contact is pending, one snoozed, one waits for a signed-out assignee, and one was missed.
fn kept_contacts() -> Floor {
    let mut floor = Floor::help_desk(&format!("{POLICY}assignee_wait = '1h'"), 1);
    floor.pending_for(1, 1);
    floor.write(2);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Snooze { claim, until: Some(floor.now() + Millis(DAY)) });
    floor.pending_for(1, 3);
    floor.write(4);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::End { claim });
    floor.seat(1, SeatAct::SignOut);
    floor.write(3);
    floor
}

#[test]
fn a_golden_snapshot_with_assignees_is_read_and_its_log_replays() {
    if let Some(directory) = std::env::var_os("TIDEGATE_GOLDEN_ASSIGNEES") {
        let (floor, mut snapshot) = (kept_contacts(), Vec::new());
        floor.tenant.snapshot(&mut snapshot);
        let log = floor.log.iter().flat_map(|entry| [&(entry.len() as u32).to_le_bytes(), &entry[..]].concat());
        std::fs::write(Path::new(&directory).join("tenant.bin"), snapshot).expect("written");
        std::fs::write(Path::new(&directory).join("log.bin"), log.collect::<Vec<_>>()).expect("written");
    }
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden/assignees-1");
    let read = |name| std::fs::read(golden.join(name)).expect("golden data");
    let tenant = Tenant::restore(&read("tenant.bin"), crate::support::guard()).expect("restored");
    let states: Vec<_> = tenant.assigned_to(SeatId(1)).iter().map(|status| status.state()).collect();
    assert_eq!((tenant.check(), states, tenant.ledger().exits.get("missed")), (Ok(()), vec![Pending, Snoozed, Reserved], 1));
    let (bytes, mut log) = (read("log.bin"), Vec::new());
    let mut rest = &bytes[..];
    while let Some((length, after)) = rest.split_first_chunk() {
        let (entry, after) = after.split_at(u32::from_le_bytes(*length) as usize);
        log.push(entry.to_vec());
        rest = after;
    }
    assert_eq!(crate::support::replay(&log, Limits { conversations: 64, ..Limits::SMALL }).full_digest(), tenant.full_digest());
}
