//! Tasks with a start time or a timeout, changes during wrap-up, agents without a desk, and queues that only an AI agent serves.

use crate::scenario::{Floor, WEB};
use crate::support::{Run, apply, guard, nightly, replay};
use tidegate_core::Tenant;
use tidegate_core::tenant::ContactState;
use tidegate_harness::audit::{OTHER_POLICY, POLICY, RigConfig};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::output::{HandOver, LimitKind, Outcome, Output, Progress, Refusal, RequeueReason, SeatNotice};
use tidegate_model::record::Exit;
use tidegate_model::task::{PreferredAgents, TASK_DURATION_MAX, Task, TaskAction};
use tidegate_model::{
    AccountId, CommandId, ContactId, ConversationId, CustomerId, EventId, Millis, QueueName, ReasonName, SeatId, TenantId, Term,
    Timestamp, codec,
};

const TEXT: &str = "name = 'p'\ndefault_queue = 'sales'\ndefault_class = 'regular'\nskills = ['ai']\nidle_close_after = '1h'
class = [{ name = 'regular' }]
queue = [{ name = 'sales', gives_up_after = '1min', wrap_up = '30s' }, { name = 'small', length_max = 1 }]\n";
const SMALL: QueueName = QueueName::of("small");
const HOUR_MS: u64 = 3_600_000;

fn centre(seats: u64, version: u32) -> Floor {
    let mut floor = Floor::new(TEXT, seats);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

fn creation(queue: QueueName, starts_at: Option<Timestamp>, timeout_ms: Option<u64>) -> InboundAct<'static> {
    let request = ContactRequest { queue, ..ContactRequest::default() };
    let mut task = Task::new(TaskAction::Create { with: FirstOwner::Queue, request, preferred: PreferredAgents::default() }, 0);
    (task.starts_at, task.timeout) = (starts_at, timeout_ms.map(Millis));
    InboundAct::Task(task)
}

fn create(floor: &mut Floor, conversation: u128, queue: QueueName, in_ms: u64, timeout_ms: Option<u64>) -> Outcome {
    let starts_at = floor.now() + Millis(in_ms);
    floor.customer(WEB, conversation, creation(queue, Some(starts_at), timeout_ms))
}

fn change(contact: ContactId, queue: Option<QueueName>, expected_n: Option<u32>) -> InboundAct<'static> {
    let mut task = Task::new(TaskAction::Update { contact, queue, class: None, skills: None }, 0).with_data(0, b"{}");
    task.expected_n = expected_n;
    InboundAct::Task(task)
}

fn exits(floor: &Floor) -> Vec<Exit> {
    floor.exits().iter().map(|record| record.exit).collect()
}

fn state(floor: &Floor, conversation: u128) -> Option<ContactState> {
    floor.tenant.contact_status(ConversationId(conversation)).map(|status| status.state())
}

#[test]
fn a_task_is_neither_offered_nor_waiting_before_its_start() {
    let mut floor = centre(1, 10);
    create(&mut floor, 1, QueueName::NONE, 5 * HOUR_MS, None);
    floor.customer(WEB, 1, InboundAct::Message { body: b"a note" });
    assert_eq!(floor.seat(1, SeatAct::Pick { conversation: ConversationId(1) }), Outcome::Refused(Refusal::Unfit));
    assert_eq!(floor.customer(WEB, 1, InboundAct::CallBack { after: Millis(0) }), Outcome::Refused(Refusal::Unfit));
    floor.pass(5 * HOUR_MS - 1);
    assert_eq!((state(&floor, 1), floor.tenant.queues()[0].waiting), (Some(ContactState::Scheduled), 0));
    floor.pass(1);
    let contact = floor.tenant.conversation(ConversationId(1)).and_then(|view| view.contact);
    assert_eq!(contact.map(|contact| contact.began_at), Some(floor.now()));
    let offers = floor.tenant.seat_snapshot(SeatId(1)).expect("the agent").offers;
    assert_eq!((offers[0].waiting_since, floor.tenant.scheduled()), (floor.now(), 0));
}

#[test]
fn a_scheduled_task_can_move_and_meets_its_queues_limit_at_its_start() {
    let mut floor = centre(0, 10);
    create(&mut floor, 1, SMALL, 0, None);
    create(&mut floor, 2, QueueName::NONE, 1_000, None);
    assert!(matches!(floor.customer(WEB, 2, change(ContactId(2), Some(SMALL), None)), Outcome::Done { .. }));
    floor.pass(1_000);
    assert!(matches!(exits(&floor)[..], [Exit::Refused(_)]), "{:?}", exits(&floor));
    create(&mut floor, 3, SMALL, 1_000, None);
    floor.leave(1);
    let without = TEXT.replace(", { name = 'small', length_max = 1 }", "");
    assert_eq!(floor.policy(&without, 2), Outcome::Refused(Refusal::QueueInUse));
    floor.leave(3);
    assert_eq!((exits(&floor), floor.exits()[0].requested_at), (vec![Exit::Cancelled(ReasonName::NONE)], None));
}

#[test]
fn a_timeout_counts_from_the_start_and_replaces_the_queues() {
    for (timeout_ms, ends_after_ms) in [(Some(5_000), 5_000), (Some(2 * HOUR_MS), 2 * HOUR_MS), (None, 60_000)] {
        let mut floor = centre(0, 10);
        create(&mut floor, 1, QueueName::NONE, 10_000, timeout_ms);
        floor.pass(10_000 + ends_after_ms - 1);
        assert_eq!(state(&floor, 1), Some(ContactState::Waiting));
        floor.pass(1);
        assert_eq!(exits(&floor), [Exit::TimedOut]);
    }
}

#[test]
fn a_task_whose_start_and_timeout_pass_in_an_outage_has_waited_since_its_start() {
    let mut floor = centre(1, 10);
    let start = floor.now() + Millis(1_500);
    create(&mut floor, 1, QueueName::NONE, 1_500, Some(1_500));
    floor.jump(HOUR_MS);
    floor.send(&Input::LeaderStarted { term: Term(2), gap: Millis(HOUR_MS) });
    let mut ended = floor.exits();
    floor.pass(1);
    ended.extend(floor.exits());
    let ended: Vec<_> = ended.iter().map(|record| (record.exit, record.began_at, record.requested_at, record.offers)).collect();
    assert_eq!(ended, [(Exit::TimedOut, start, Some(start), 0)]);
}

#[test]
fn a_task_whose_start_passes_in_an_outage_and_is_then_refused_has_spent_no_time_with_a_bot() {
    let mut floor = centre(0, 10);
    create(&mut floor, 1, SMALL, 0, Some(2 * HOUR_MS));
    create(&mut floor, 2, SMALL, 1_500, None);
    floor.jump(HOUR_MS / 2);
    floor.send(&Input::LeaderStarted { term: Term(2), gap: Millis(HOUR_MS / 2) });
    let mut ended = floor.exits();
    floor.pass(1);
    ended.extend(floor.exits());
    let ended: Vec<_> = ended.iter().map(|record| (record.exit, record.ended_at.since(record.began_at), record.queue)).collect();
    assert_eq!(ended, [(Exit::Refused(ReasonName::of("queue full")), Millis(0), SMALL)]);
}

#[test]
fn a_task_that_is_refused_at_once_names_its_queue_from_version_10_on() {
    for (version, queue) in [(10, SMALL), (9, QueueName::NONE)] {
        let mut floor = centre(0, version);
        floor.customer(WEB, 1, creation(SMALL, None, None));
        floor.customer(WEB, 2, creation(SMALL, None, None));
        let ended: Vec<_> = floor.exits().iter().map(|record| (record.exit, record.queue)).collect();
        assert_eq!(ended, [(Exit::Refused(ReasonName::of("queue full")), queue)]);
    }
}

#[test]
fn a_timeout_waits_for_an_open_offer_and_is_over_once_accepted() {
    let mut floor = centre(1, 10);
    create(&mut floor, 1, QueueName::NONE, 0, Some(1_000));
    floor.pass(2_000);
    floor.seat(1, SeatAct::Decline { offer: floor.offer_of(1), reason: ReasonName::NONE });
    assert_eq!(exits(&floor), [Exit::TimedOut]);
    create(&mut floor, 2, QueueName::NONE, 0, Some(1_000));
    floor.accept(1);
    floor.seat(1, SeatAct::SignOut);
    floor.pass(HOUR_MS);
    assert_eq!(state(&floor, 2), Some(ContactState::Waiting));
}

#[test]
fn scheduled_tasks_are_bounded_and_need_version_10() {
    let (mut floor, malformed) = (centre(0, 10), Outcome::Refused(Refusal::Malformed));
    assert_eq!(create(&mut centre(0, 9), 1, SMALL, 1, None), malformed);
    assert_eq!(create(&mut floor, 1, SMALL, TASK_DURATION_MAX.0 + 1, None), malformed);
    assert_eq!(create(&mut floor, 1, SMALL, 0, Some(u64::MAX)), malformed);
    let outcomes: Vec<_> = (1..=33).map(|conversation| create(&mut floor, conversation, SMALL, HOUR_MS, None)).collect();
    assert_eq!((floor.tenant.scheduled(), outcomes[32]), (32, Outcome::Refused(Refusal::Limit(LimitKind::Pending))));
    floor.begin(34);
}

#[test]
fn a_task_that_finds_no_free_ticket_starts_later_with_its_seniority() {
    let mut floor = Floor::with(TEXT, 0, Limits { conversations: 64, tickets: 1, ..Limits::SMALL });
    floor.send(&Input::Admin(Admin::Version(10)));
    create(&mut floor, 1, SMALL, 0, None);
    create(&mut floor, 2, QueueName::NONE, 1_000, Some(HOUR_MS));
    floor.pass(1_000);
    let start = floor.now();
    floor.leave(1);
    floor.pass(60_000);
    let contact = floor.tenant.conversation(ConversationId(2)).and_then(|view| view.contact).expect("an open contact");
    assert_eq!((state(&floor, 2), contact.requested_at), (Some(ContactState::Waiting), Some(start)));
}

#[test]
fn data_changes_until_wrap_up_ends_and_only_from_what_the_caller_read() {
    for version in [9, 10] {
        let mut floor = centre(1, version);
        let (contact, claim) = (floor.begin(1), floor.accept(1));
        floor.seat(1, SeatAct::End { claim });
        if version == 9 {
            assert_eq!(floor.customer(WEB, 1, change(contact, None, None)), Outcome::Refused(Refusal::NotOpen));
            continue;
        }
        let n = floor.tenant.transcript_head(ConversationId(1));
        assert_eq!(floor.tenant.conversation_in_wrap_up(contact), Some(ConversationId(1)));
        assert_eq!(floor.customer(WEB, 1, change(contact, Some(SMALL), n)), Outcome::Refused(Refusal::Unfit));
        assert!(matches!(floor.customer(WEB, 1, change(contact, None, n)), Outcome::Done { .. }));
        assert_eq!(floor.customer(WEB, 1, change(contact, None, n)), Outcome::Refused(Refusal::Changed));
        floor.pass(30_000);
        assert_eq!(floor.customer(WEB, 1, change(contact, None, None)), Outcome::Refused(Refusal::NotOpen));
    }
}

#[test]
fn an_outage_uses_up_no_time_of_an_agent_without_a_desk() {
    let mut floor = centre(2, 10);
    floor.seat(1, SeatAct::SignInWithoutDesk);
    floor.begin(1);
    let claim = floor.accept(1);
    let outage = |floor: &mut Floor| {
        floor.jump(2 * HOUR_MS);
        floor.send(&Input::LeaderStarted { term: Term(2), gap: Millis(2 * HOUR_MS) });
        assert_eq!((floor.told(1), floor.told(2)), (vec![SeatNotice::Restored { gap: Millis(2 * HOUR_MS) }], vec![]));
        floor.pass(29_000);
    };
    outage(&mut floor);
    assert_eq!(floor.seat(1, SeatAct::LeaseEnd), Outcome::Refused(Refusal::Unfit));
    assert!(matches!(floor.seat(1, SeatAct::End { claim }), Outcome::Done { .. }));
    outage(&mut floor);
    assert!(matches!(floor.seat(1, SeatAct::WrapUp { claim, code: ReasonName(1) }), Outcome::Done { .. }));
    assert_eq!(centre(1, 9).seat(1, SeatAct::SignInWithoutDesk), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn a_desk_takes_the_seat_over_and_a_requeue_says_why() {
    for (act, why) in [(SeatAct::LeaseEnd, RequeueReason::Disconnected), (SeatAct::SignOut, RequeueReason::SignedOut)] {
        let mut floor = centre(1, 10);
        floor.seat(1, SeatAct::SignInWithoutDesk);
        floor.begin(1);
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::SignIn);
        floor.seat(1, act);
        let requeued = Progress::Requeued { seat: SeatId(1), claim, why };
        assert!(floor.outputs.iter().any(|output| matches!(output, Output::Progress { progress, .. } if *progress == requeued)));
    }
}

#[test]
fn a_transferred_contact_returns_to_an_ai_agent_only_if_nobody_else_serves_its_queue() {
    for (version, has_colleague, is_hand_over, returns) in
        [(10, false, false, true), (10, true, false, false), (10, false, true, false), (9, false, false, false)]
    {
        let mut floor = centre(1, version);
        floor.agent(1, &[("ai", 1)], 2);
        if has_colleague {
            floor.agent(2, &[], 1);
        }
        floor.begin(1);
        let claim = floor.accept(1);
        let hand_over = SeatAct::HandOver { claim, queue: SMALL, why: HandOver::Asked };
        floor.seat(1, if is_hand_over { hand_over } else { SeatAct::Transfer { claim, to: TransferTo::Queue(SMALL) } });
        floor.pass(4_999);
        assert_eq!(floor.open_offers(1), []);
        floor.pass(1);
        assert_eq!(floor.open_offers(1).len(), usize::from(returns), "{version} {has_colleague} {is_hand_over}");
    }
}

#[test]
fn timed_tasks_amid_random_traffic_keep_the_invariants_and_survive_a_restore() {
    let send = |run: &mut Run, input: &Input<'_>| {
        let mut entry = Vec::new();
        codec::encode(&mut entry, TenantId(1), input);
        run.push(run.tenant.now(), entry);
    };
    for seed in 0..nightly(6, 300) {
        let mut run = Run::new(RigConfig { seats: 6, ..RigConfig::small(seed as u64) }, Limits::SMALL);
        send(&mut run, &Input::Admin(Admin::Version(10)));
        let mut most = 0;
        for turn in 0..400_u64 {
            if turn % 150 == 0 {
                let policy = run.rig.policy_entry([POLICY, OTHER_POLICY][(seed + turn as usize / 150) % 2], turn as u8);
                run.push(run.tenant.now(), policy);
            }
            run.steps(4);
            let starts_at = run.tenant.now() + Millis(turn * 7_919 % 90_000);
            let act = creation(QueueName::NONE, Some(starts_at), (turn % 3 != 0).then_some(turn * 104_729 % 50_000));
            let (conversation, customer) = (ConversationId(u128::MAX - u128::from(turn)), CustomerId::NONE);
            let inbound = Inbound { account: AccountId(1), conversation, event: EventId::NONE, customer, known_n: 0, act };
            let sign_in = SeatInput { seat: SeatId(turn % 6 + 1), command: CommandId::NONE, act: SeatAct::SignInWithoutDesk };
            let input = match turn % 8 {
                0 => Input::Seat(sign_in),
                1 => Input::LeaderStarted { term: Term(turn), gap: Millis(turn) },
                _ => Input::Inbound(inbound),
            };
            send(&mut run, &input);
            most = most.max(run.tenant.scheduled());
            assert_eq!((run.tenant.check(), run.tenant.ledger().poisoned), (Ok(()), 0), "seed {seed}, turn {turn}");
        }
        assert!(most > 0);
        let ((before, after), mut snapshot) = (run.log.split_at(run.log.len() / 2), Vec::new());
        replay(before, Limits::SMALL).snapshot(&mut snapshot);
        let mut restored = Tenant::restore(&snapshot, guard()).expect("a snapshot");
        after.iter().for_each(|entry| apply(&mut restored, entry, |_| {}));
        assert_eq!(restored.full_digest(), run.tenant.full_digest(), "seed {seed}");
    }
}
