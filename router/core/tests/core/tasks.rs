//! Changing and cancelling waiting contacts, and messages that follow an ended one.

use crate::scenario::{Floor, WEB};
use crate::support::{Run, apply, guard, nightly, replay};
use tidegate_core::{ContactView, Tenant, policy};
use tidegate_harness::audit::{OTHER_POLICY, POLICY, RigConfig};
use tidegate_model::input::{Admin, ContactRequest, Inbound, InboundAct, Input, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::task::{Skills, Task, TaskAction};
use tidegate_model::{ClassName, ContactId, ConversationId, EventId, Level, QueueName, ReasonName, SeatId, SkillName, TenantId};
use tidegate_model::{codec, since};

const TEXT: &str = "name = 'p'\ndefault_queue = 'sales'\ndefault_class = 'regular'\nskills = ['english']
class = [{ name = 'regular' }, { name = 'gold', head_start = '1min' }]
queue = [{ name = 'sales', step = [{ name = 'a', lasts = '10s' }, { name = 'b', lasts = '10s' }, { name = 'c' }] }, { name = 'support', length_max = 2 }]\n";
const SUPPORT: QueueName = QueueName::of("support");
const GOLD: ClassName = ClassName::of("gold");

fn centre(seats: u64, version: u32) -> Floor {
    let mut floor = Floor::new(TEXT, seats);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

/// Contacts have the numbers of their conversations here.
fn update(floor: &mut Floor, contact: ContactId, queue: Option<QueueName>, class: Option<ClassName>) -> Outcome {
    floor.customer(
        WEB,
        contact.0.into(),
        InboundAct::Task(Task::new(TaskAction::Update { contact, queue, class, skills: None }, 0)),
    )
}

fn view(floor: &Floor, conversation: u128) -> ContactView {
    floor.tenant.conversation(ConversationId(conversation)).and_then(|view| view.contact).expect("an open contact")
}

#[test]
fn a_moved_contact_keeps_its_place_and_a_full_queue_refuses_it() {
    let mut floor = centre(1, since::TASKS);
    floor.seat(1, SeatAct::Pause { reason: ReasonName::NONE });
    let first = floor.begin(1);
    floor.begin_with(2, ContactRequest { queue: SUPPORT, ..ContactRequest::default() });
    let third = floor.begin(3);
    update(&mut floor, first, Some(SUPPORT), None);
    assert!(matches!(update(&mut floor, third, Some(SUPPORT), None), Outcome::Refused(Refusal::Rule(_))));
    floor.seat(1, SeatAct::Ready);
    assert_eq!((floor.offered(), view(&floor, 1).queue), (vec![(first, SeatId(1))], SUPPORT));
}

#[test]
fn a_new_class_keeps_the_step_and_its_clock() {
    let mut floor = centre(0, since::TASKS);
    let contact = floor.begin(1);
    floor.pass(15_000);
    update(&mut floor, contact, None, Some(GOLD));
    floor.pass(4_999);
    assert_eq!((view(&floor, 1).step, view(&floor, 1).class), (1, GOLD));
    floor.pass(1);
    assert_eq!(view(&floor, 1).step, 2);
}

#[test]
fn an_update_keeps_exclusions_and_reservations() {
    let mut floor = centre(2, since::TASKS);
    floor.begin(1);
    floor.accept(1);
    let declined = floor.begin(2);
    floor.seat(2, SeatAct::Decline { offer: floor.offer_of(2), reason: ReasonName::NONE });
    let reserved = floor.begin_with(3, ContactRequest { preferred: SeatId(1), ..ContactRequest::default() });
    for contact in [declined, reserved] {
        assert!(matches!(update(&mut floor, contact, None, Some(GOLD)), Outcome::Done { .. }));
        assert_eq!(floor.open_offers(2), []);
    }
    floor.pass(30_001);
    assert_eq!(floor.open_offers(2).len(), 1, "both end");
}

#[test]
fn a_cancellation_frees_the_agent_and_names_its_contact() {
    let mut floor = centre(1, since::TASKS);
    let (first, second, reason) = (floor.begin(1), floor.begin(2), ReasonName::of("withdrawn"));
    let cancel = |contact| InboundAct::Task(Task::new(TaskAction::Cancel { contact, reason }, 0));
    update(&mut floor, first, Some(QueueName::NONE), Some(ClassName::NONE));
    assert_eq!(floor.rescinded(1), [], "nothing has changed");
    assert_eq!(floor.customer(WEB, 1, cancel(second)), Outcome::Refused(Refusal::NotOpen));
    floor.customer(WEB, 1, cancel(first));
    assert_eq!((floor.exits()[0].exit, floor.offered()), (Exit::Cancelled(reason), vec![(second, SeatId(1))]));
    assert_eq!(centre(0, 7).customer(WEB, 1, cancel(first)), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn thanks_just_after_the_end_returns_to_the_same_queue_class_and_agent() {
    let (same, usual) = ((SUPPORT, GOLD, SeatId(1)), (QueueName::of("sales"), ClassName::of("regular"), SeatId(2)));
    for (version, after_ms, expected) in [(8, 119_999, same), (8, 120_000, usual), (7, 1, usual)] {
        let mut floor = centre(2, version);
        floor.begin_with(1, ContactRequest { queue: SUPPORT, class: GOLD, ..ContactRequest::default() });
        let claim = floor.accept(1);
        floor.seat(1, SeatAct::End { claim });
        floor.pass(after_ms);
        floor.customer(WEB, 1, InboundAct::Message { body: b"thanks" });
        let ContactView { queue, class, seat, .. } = view(&floor, 1);
        assert_eq!((queue, class, seat), expected, "version {version}, after {after_ms} ms");
    }
}

#[test]
fn changes_amid_random_traffic_keep_the_invariants_and_survive_a_restore() {
    let send = |run: &mut Run, input: &Input<'_>| {
        let mut entry = Vec::new();
        codec::encode(&mut entry, TenantId(1), input);
        run.push(run.tenant.now(), entry);
    };
    for seed in 0..nightly(8, 400) {
        let mut run = Run::new(RigConfig { seats: 6, ..RigConfig::small(seed as u64) }, Limits::SMALL);
        send(&mut run, &Input::Admin(Admin::Version(since::TASKS)));
        for turn in 0..600 {
            if turn % 200 == 0 {
                let policy = run.rig.policy_entry([POLICY, OTHER_POLICY][(seed + turn / 200) % 2], turn as u8);
                run.push(run.tenant.now(), policy);
            }
            run.steps(3);
            let mut open = Vec::new();
            run.tenant.browse(0, u32::MAX, |view| {
                open.extend(view.contact.map(|contact| (view, contact.contact)));
                true
            });
            let Some(&(view, contact)) = open.get(turn * 7_919 % open.len().max(1)) else { continue };
            let mut skills = Skills::default();
            skills[0] = (SkillName::of("english"), Level(1));
            let (queue, class) = ([None, Some(SUPPORT), Some(QueueName::NONE)][turn % 3], Some([GOLD, ClassName::NONE][turn % 2]));
            let action = match turn % 7 {
                0 => TaskAction::Cancel { contact, reason: ReasonName(1) },
                n => TaskAction::Update { contact, queue, class, skills: (n == 1).then_some(skills) },
            };
            let (account, conversation, customer, act) =
                (view.account, view.conversation, view.customer, InboundAct::Task(Task::new(action, 0)));
            send(&mut run, &Input::Inbound(Inbound { account, conversation, event: EventId::NONE, customer, known_n: 0, act }));
            assert_eq!((run.tenant.check(), run.tenant.ledger().poisoned), (Ok(()), 0), "seed {seed}, turn {turn}");
        }
        let ((before, after), mut snapshot) = (run.log.split_at(run.log.len() / 2), Vec::new());
        replay(before, Limits::SMALL).snapshot(&mut snapshot);
        let mut restored = Tenant::restore(&snapshot, guard()).expect("a snapshot");
        after.iter().for_each(|entry| apply(&mut restored, entry, |_| {}));
        assert_eq!(restored.full_digest(), run.tenant.full_digest(), "seed {seed}");
    }
}

#[test]
fn a_wrong_rule_is_named_with_its_line() {
    for (rule, says) in [
        ("queue = 'suport'", "\"support\""),
        ("skills = { english = 11 }", "levels from 1 to 10"),
        ("skills = { englsh = 1 }", "\"english\""),
        ("when = { customer.tier = 'gold' }", "in quotes: \"customer.tier\""),
        ("when = { amount = { over = '5' } }", "a number after over"),
        ("when = { kind = [] }", "\"kind\" is not valid"),
    ] {
        let fault = policy::WholePolicy::parse("p.toml", &format!("{TEXT}[[route]]\n{rule}")).expect_err(rule).to_string();
        assert!(fault.starts_with("p.toml:8:") && fault.contains(says), "{fault}");
    }
}
