//! The ways in which a contact was left waiting beside a ready agent up to version 6, each played under both versions.

use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use crate::support::guard;
use tidegate_core::distributor::{Distributor, Look, Waits};
use tidegate_core::{OwnerRole, Tenant, payload, policy};
use tidegate_matcher::market::MarketLimits;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery};
use tidegate_model::record::Exit;
use tidegate_model::{ClaimId, ClassName, ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId, Timestamp};

const PAUSE: SeatAct<'static> = SeatAct::Pause { reason: ReasonName::of("break") };

/// `sales` and `support` need their skills. `calls` is exclusive, and `heavy` is for contacts of two units.
const SHOP: &str = r#"
name = "shop"
default_queue = "chats"
default_class = "regular"
skills = ["sales", "support", "ai"]
idle_close_after = "1h"
class = [{ name = "regular" }, { name = "elder", people_only = true }]
queue = [
  { name = "chats" },
  { name = "sales", step = [{ name = "own", who = "sales" }] },
  { name = "support", step = [{ name = "own", who = "support" }] },
  { name = "heavy", overdue_after = "1s" },
]
"#;

fn with_calls() -> String {
    SHOP.replace("{ name = \"chats\" },", "{ name = \"chats\" },\n{ name = \"calls\", exclusive = true, overdue_after = \"1s\" },")
}

/// Ready agents 1, 2, … with these skills and units.
fn floor(version: u32, policy: &str, agents: &[(&[&str], u16)]) -> Floor {
    let mut floor = Floor::new(policy, 0);
    floor.send(&Input::Admin(Admin::Version(version)));
    let heavy = AccountProfile { weight: 2, queue: "heavy".into(), ..AccountProfile::new("heavy", Delivery::Push) };
    floor.send(&Input::Admin(Admin::Account { account: PUSH, profile: &payload::account(&heavy) }));
    for (seat, (skills, units)) in (1..).zip(agents) {
        floor.agent(seat, &skills.iter().map(|skill| (*skill, 5)).collect::<Vec<_>>(), *units);
        floor.seat(seat, SeatAct::SignIn);
        floor.seat(seat, SeatAct::Ready);
    }
    floor
}

fn begin_in(floor: &mut Floor, conversation: u128, queue: &str) -> ContactId {
    floor.begin_with(conversation, ContactRequest { queue: QueueName::of(queue), ..ContactRequest::default() })
}

fn begin_heavy(floor: &mut Floor, conversation: u128) -> ContactId {
    let begin = InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() };
    let Outcome::Done { contact, .. } = floor.customer(PUSH, conversation, begin) else { panic!("it did not begin") };
    contact
}

fn offers(floor: &Floor, seat: u64) -> Vec<ContactId> {
    floor.open_offers(seat).into_iter().map(|(_, contact)| contact).collect()
}

fn decline(floor: &mut Floor, seat: u64) {
    let offer = floor.offer_of(seat);
    floor.seat(seat, SeatAct::Decline { offer, reason: ReasonName::of("busy") });
}

fn transfer(floor: &mut Floor, claim: ClaimId, to: TransferTo) -> Outcome {
    floor.seat(1, SeatAct::Transfer { claim, to })
}

/// Passes `ms`, and checks that the agent is offered the contact then and not a millisecond sooner.
#[track_caller]
fn is_offered_after(floor: &mut Floor, ms: u64, seat: u64, contact: ContactId) {
    floor.pass(ms - 1);
    assert_eq!(offers(floor, seat), []);
    floor.pass(1);
    assert_eq!(offers(floor, seat), [contact]);
}

#[test]
fn the_only_agent_is_offered_a_missed_or_declined_contact_before_later_ones() {
    for (version, misses) in [(7, true), (7, false), (6, true), (6, false)] {
        let mut floor = floor(version, PLAIN, &[(&[], 1)]);
        let (first, later) = (floor.begin(1), floor.begin(2));
        if misses {
            floor.pass(10_000);
            floor.seat(1, SeatAct::Ready);
        } else {
            decline(&mut floor, 1);
        }
        assert_eq!(offers(&floor, 1), [if version == 7 { first } else { later }]);
    }
}

#[test]
fn an_agent_who_keeps_declining_gets_longer_and_longer_pauses() {
    let mut floor = floor(7, PLAIN, &[(&[], 1)]);
    let contact = floor.begin(1);
    decline(&mut floor, 1);
    for pause_s in [5, 10, 20, 40, 60, 60] {
        decline(&mut floor, 1);
        floor.seat(1, SeatAct::Ready);
        is_offered_after(&mut floor, pause_s * 1_000, 1, contact);
    }
}

#[test]
fn a_contact_that_a_large_team_has_declined_goes_round_again() {
    let mut floor = floor(7, PLAIN, &[(&[][..], 1); 12]);
    floor.begin(1);
    let offered_to = |floor: &Floor| (1..=12).find(|seat| !offers(floor, *seat).is_empty());
    for round in 1..=2 {
        let mut asked = Vec::new();
        for _ in 0..12 {
            let seat = offered_to(&floor).expect("an offer");
            decline(&mut floor, seat);
            asked.push(seat);
        }
        asked.sort_unstable();
        assert_eq!(asked, (1..=12).collect::<Vec<u64>>(), "round {round}");
    }
    floor.pass(4_999);
    assert_eq!(offered_to(&floor), None);
    floor.pass(1);
    assert!(offered_to(&floor).is_some());
}

/// Agent 2 is busy, and agent 1 has just declined the contact.
fn declined_beside_a_busy_colleague(mut floor: Floor) -> (Floor, ContactId) {
    floor.seat(1, PAUSE);
    floor.begin(1);
    floor.accept(2);
    floor.seat(1, SeatAct::Ready);
    let contact = floor.begin(2);
    decline(&mut floor, 1);
    (floor, contact)
}

#[test]
fn an_exclusion_lasts_as_the_policy_says_while_a_colleague_could_serve() {
    let (mut by_default, contact) = declined_beside_a_busy_colleague(floor(7, PLAIN, &[(&[], 1), (&[], 1)]));
    is_offered_after(&mut by_default, 30_000, 1, contact);

    let parsed = policy::WholePolicy::parse("p.toml", &format!("exclude_for = \"2min\"\n{PLAIN}")).expect("a policy");
    let plan = parsed.encode(1);
    let activate = Input::Admin(Admin::Policy { hash: [2; 32], plan: &plan });
    assert_eq!(floor(6, PLAIN, &[]).send(&activate), Outcome::Refused(Refusal::Malformed), "as the release before does");
    let mut configured = floor(7, PLAIN, &[(&[], 1), (&[], 1)]);
    configured.send(&activate);
    let mut bytes = Vec::new();
    configured.tenant.snapshot(&mut bytes);
    configured.tenant = Tenant::restore(&bytes, guard()).expect("its own snapshot");
    let (mut configured, contact) = declined_beside_a_busy_colleague(configured);
    is_offered_after(&mut configured, 120_000, 1, contact);
}

#[test]
fn options_are_checked_and_defaults_keep_the_old_payload() {
    let parsed = policy::WholePolicy::parse("p.toml", PLAIN).expect("a policy");
    assert_eq!(parsed.encode(1)[0], 3);
    for wrong in ["soon", "25d", "-1s"] {
        let faults = policy::WholePolicy::parse("p.toml", &format!("exclude_for = \"{wrong}\"\n{PLAIN}")).expect_err(wrong).0;
        assert_eq!((faults[0].line, faults[0].field.as_str()), (1, "exclude_for"));
    }
}

#[test]
fn an_exclusion_lapses_when_the_last_colleague_can_no_longer_serve() {
    let leaves: [fn(&mut Floor) -> Outcome; 3] =
        [|floor| floor.seat(2, PAUSE), |floor| floor.seat(2, SeatAct::LinkDown), |floor| floor.agent(2, &[], 1)];
    for leave in leaves {
        let policy = SHOP.replace("default_queue = \"chats\"", "default_queue = \"sales\"");
        let (mut floor, contact) = declined_beside_a_busy_colleague(floor(7, &policy, &[(&["sales"], 1), (&["sales"], 1)]));
        assert_eq!(offers(&floor, 1), []);
        leave(&mut floor);
        assert_eq!(offers(&floor, 1), [contact]);
    }
}

#[test]
fn a_contact_does_not_wait_on_for_a_preferred_agent_who_declined_it() {
    for version in [7, 6] {
        let mut floor = floor(version, PLAIN, &[(&[], 1), (&[], 1)]);
        let contact = floor.begin_with(1, ContactRequest { preferred: SeatId(1), ..ContactRequest::default() });
        decline(&mut floor, 1);
        assert_eq!(offers(&floor, 2) == [contact], version == 7);
    }
}

#[test]
fn offers_in_a_row_do_not_keep_a_contact_from_its_next_step() {
    let policy = SHOP.replace("who = \"sales\" }]", "who = \"sales\", lasts = \"30s\" }, { name = \"anyone\" }]");
    let mut floor = floor(7, &policy, &[(&["sales"], 1), (&["sales"], 1), (&[], 1)]);
    let contact = begin_in(&mut floor, 1, "sales");
    for missed_by in [1, 2] {
        assert_eq!(offers(&floor, missed_by), [contact]);
        floor.pass(20_000);
        floor.seat(missed_by, SeatAct::Ready);
    }
    assert_eq!(offers(&floor, 3), [contact]);
}

#[test]
fn a_colleague_without_the_skill_gets_a_transfer_and_the_sender_gets_it_back() {
    for (version, misses) in [(7, true), (7, false), (6, false)] {
        let mut floor = floor(version, SHOP, &[(&["sales"], 1), (&[], 1)]);
        let contact = begin_in(&mut floor, 1, "sales");
        let claim = floor.accept(1);
        transfer(&mut floor, claim, TransferTo::Seat(SeatId(2)));
        if version == 6 {
            floor.pass(600_000);
            assert_eq!(floor.tenant.digests().decision_count, 1, "it was offered to nobody");
            continue;
        }
        assert_eq!((offers(&floor, 1), offers(&floor, 2)), (vec![], vec![contact]));
        if misses {
            floor.pass(20_000)
        } else {
            decline(&mut floor, 2)
        }
        assert_eq!((offers(&floor, 1), offers(&floor, 2)), (vec![contact], vec![]));
    }
}

#[test]
fn a_transfer_waits_for_a_busy_colleague_and_then_returns_to_the_queue() {
    for finishes in [true, false] {
        let mut floor = floor(7, SHOP, &[(&["sales"], 1), (&["support"], 1), (&["sales"], 1)]);
        begin_in(&mut floor, 1, "support");
        let busy_with = floor.accept(2);
        begin_in(&mut floor, 2, "support");
        let contact = begin_in(&mut floor, 3, "sales");
        let claim = floor.accept(1);
        transfer(&mut floor, claim, TransferTo::Seat(SeatId(2)));
        if finishes {
            floor.seat(2, SeatAct::End { claim: busy_with });
            assert_eq!(offers(&floor, 2), [contact], "before the colleague's own queue");
        } else {
            is_offered_after(&mut floor, 30_000, 3, contact);
        }
    }
}

#[test]
fn a_transfer_that_the_colleague_could_never_take_is_refused() {
    let mut floor = floor(7, SHOP, &[(&[], 3), (&["ai"], 1)]);
    floor.begin_with(1, ContactRequest { class: ClassName::of("elder"), ..ContactRequest::default() });
    let people_only = floor.accept(1);
    begin_heavy(&mut floor, 2);
    for claim in [people_only, floor.accept(1)] {
        assert_eq!(transfer(&mut floor, claim, TransferTo::Seat(SeatId(2))), Outcome::Refused(Refusal::Unfit));
    }
}

#[test]
fn the_only_agent_is_offered_what_they_transfer_to_another_of_their_queues() {
    for version in [7, 6] {
        let mut floor = floor(version, SHOP, &[(&["sales", "support"], 1)]);
        let contact = begin_in(&mut floor, 1, "sales");
        let claim = floor.accept(1);
        transfer(&mut floor, claim, TransferTo::Queue(QueueName::of("support")));
        assert_eq!(offers(&floor, 1) == [contact], version == 7);
    }
}

#[test]
fn an_ai_agent_never_gets_back_what_it_handed_over() {
    let mut floor = floor(7, SHOP, &[(&["ai"], 1), (&[], 1)]);
    floor.seat(2, PAUSE);
    let contact = floor.begin(1);
    let claim = floor.accept(1);
    transfer(&mut floor, claim, TransferTo::Queue(QueueName::of("chats")));
    floor.pass(7_200_000);
    floor.seat(2, SeatAct::Ready);
    assert_eq!((offers(&floor, 2), floor.tenant.digests().decision_count), (vec![contact], 2));
}

/// How many of 60 later chats an agent with two units takes before an overdue contact that needs both.
fn overtaken_by(version: u32, exclusive: bool) -> usize {
    let mut floor = floor(version, &if exclusive { with_calls() } else { SHOP.into() }, &[(&[], 2)]);
    floor.begin(1);
    let mut older = floor.accept(1);
    let large = if exclusive { begin_in(&mut floor, 2, "calls") } else { begin_heavy(&mut floor, 2) };
    floor.pass(1_000);
    for chats in 0..60 {
        let chat = floor.begin(3 + chats as u128);
        let newer = (offers(&floor, 1) == [chat]).then(|| floor.accept(1));
        floor.seat(1, SeatAct::End { claim: older });
        let Some(newer) = newer else {
            assert_eq!(offers(&floor, 1), [large]);
            let claim = floor.accept(1);
            floor.seat(1, SeatAct::End { claim });
            assert_eq!(offers(&floor, 1), [chat], "the hold is over");
            return chats;
        };
        older = newer;
    }
    60
}

#[test]
fn capacity_is_held_for_an_overdue_heavy_or_exclusive_contact() {
    assert_eq!([false, true].map(|exclusive| overtaken_by(7, exclusive)), [0, 0]);
    assert_eq!([false, true].map(|exclusive| overtaken_by(6, exclusive)), [60, 60]);
}

#[test]
fn one_more_agent_holds_capacity_each_minute_up_to_three_and_all_stop_when_the_customer_leaves() {
    let mut floor = floor(7, SHOP, &[(&[][..], 2); 4]);
    for seat in 1..=4 {
        floor.begin(u128::from(seat));
        floor.accept(seat);
    }
    begin_heavy(&mut floor, 5);
    floor.pass(1_000);
    let mut conversation = 10;
    for holders in [1, 2, 3, 3] {
        let chats: Vec<u128> = (conversation..conversation + 4).collect();
        conversation += 4;
        chats.iter().for_each(|chat| _ = floor.begin(*chat));
        assert_eq!((1..=4).filter(|seat| offers(&floor, *seat).is_empty()).count(), holders);
        chats.iter().rev().for_each(|chat| _ = floor.leave(*chat));
        floor.pass(60_000);
    }
    (conversation..conversation + 4).for_each(|chat| _ = floor.begin(chat));
    floor.customer(PUSH, 5, InboundAct::Leave);
    assert!((1..=4).all(|seat| offers(&floor, seat).len() == 1));
}

#[test]
fn no_capacity_is_held_by_an_agent_who_could_never_take_the_contact_or_against_one_that_interrupts_it() {
    let mut small = floor(7, SHOP, &[(&[], 1)]);
    begin_heavy(&mut small, 1);
    small.pass(1_000);
    let chat = small.begin(2);
    assert_eq!(offers(&small, 1), [chat]);

    let policy = with_calls().replace("{ name = \"heavy\",", "{ name = \"heavy\", interrupted_by = [\"calls\"],");
    let mut floor = floor(7, &policy, &[(&[], 2)]);
    begin_heavy(&mut floor, 1);
    floor.accept(1);
    begin_heavy(&mut floor, 2);
    floor.pass(1_000);
    let call = begin_in(&mut floor, 3, "calls");
    assert_eq!(offers(&floor, 1), [call]);
}

#[test]
fn inactivity_does_not_end_a_waiting_contact() {
    for version in [7, 6] {
        let mut floor = floor(version, PLAIN, &[(&[], 1)]);
        floor.seat(1, PAUSE);
        let contact = floor.begin(1);
        floor.pass(72 * 3_600_000);
        assert_eq!(floor.exits().len(), usize::from(version == 6));
        floor.seat(1, SeatAct::Ready);
        assert_eq!(offers(&floor, 1) == [contact], version == 7);
        if version == 7 {
            floor.accept(1);
            floor.pass(3_600_000);
            assert_eq!(floor.exits()[0].exit, Exit::TimedOut, "a silent conversation in service still ends");
        }
    }
}

fn role_of(floor: &Floor, conversation: u128) -> Option<OwnerRole> {
    Some(floor.tenant.conversation(ConversationId(conversation))?.contact?.role)
}

#[test]
fn a_contact_that_stays_interrupted_returns_to_its_queue() {
    for (version, role) in [(7, Some(OwnerRole::Waiting)), (6, None)] {
        let policy = with_calls().replace("{ name = \"chats\" }", "{ name = \"chats\", interrupted_by = [\"calls\"] }");
        let mut floor = floor(version, &policy, &[(&[], 1)]);
        floor.begin(1);
        floor.accept(1);
        floor.pass(1_000);
        begin_in(&mut floor, 2, "calls");
        floor.accept(1);
        floor.pass(3_599_000);
        assert_eq!(role_of(&floor, 1), role);
    }
}

#[test]
fn a_contact_that_is_given_back_to_a_full_table_is_queued_later() {
    for version in [7, 6] {
        let mut floor = Floor::with(PLAIN, 1, Limits { conversations: 64, tickets: 1, ..Limits::SMALL });
        floor.send(&Input::Admin(Admin::Version(version)));
        let contact = floor.begin(1);
        floor.accept(1);
        floor.begin(2);
        floor.seat(1, SeatAct::SignOut);
        floor.leave(2);
        floor.seat(1, SeatAct::SignIn);
        floor.seat(1, SeatAct::Ready);
        for _ in 0..2 {
            floor.pass(30_000);
            floor.customer(WEB, 1, InboundAct::Message { body: b"hello?" });
        }
        assert_eq!(offers(&floor, 1) == [contact], version == 7);
    }
}

#[test]
fn an_agent_who_is_back_from_an_announced_break_gets_long_contacts_again() {
    for version in [7, 6] {
        let mut floor = floor(version, &format!("{PLAIN}takes = \"5min\"\n"), &[(&[], 1)]);
        floor.seat(1, SeatAct::LeavesAt { at: floor.now() + Millis(1_000) });
        floor.seat(1, PAUSE);
        let contact = floor.begin(1);
        floor.pass(600_000);
        floor.seat(1, SeatAct::Ready);
        assert_eq!(offers(&floor, 1) == [contact], version == 7);
    }
}

#[test]
fn exclusions_lapse_alike_in_the_distributor() {
    let parsed = policy::WholePolicy::parse("p.toml", &format!("exclude_for = \"7s\"\n{PLAIN}")).expect("a policy");
    let mut acd = Distributor::with_policy(MarketLimits { tickets: 8, seats: 2, lanes: 2, classes: 2 }, parsed, Timestamp(0))
        .expect("a policy");
    let kind = acd.kind(QueueName::of("sales"), ClassName::NONE, 1, &[]).expect("a kind");
    let profile = AgentProfile { name: String::new(), skills: Vec::new(), units: 1, cost_ms: 0 };
    let [colleague, sender] = [2, 1].map(|id| acd.sign_in(SeatId(id), &profile));
    let (start, later) = (Timestamp(0), Timestamp(7_000));
    [colleague, sender].into_iter().for_each(|seat| acd.ready(seat, start));
    let found = |acd: &Distributor, ticket, now| acd.find_seat(ticket, now).choice.map(|choice| choice.seat);
    let busy_with = acd.enqueue(kind, ContactId(1), start, None, start).expect("room");
    acd.assign(&acd.find_seat(busy_with, start).choice.expect("the colleague"), start);

    let ticket = acd.enqueue(kind, ContactId(2), start, Some(SeatId(1)), start).expect("room");
    assert_eq!((found(&acd, ticket, start), acd.deadline(ticket)), (None, later));
    assert_eq!((acd.due(ticket, later), found(&acd, ticket, later)), (Waits::Look, Some(sender)));
    acd.leave(ticket);

    let ticket = acd.enqueue(kind, ContactId(3), later, Some(SeatId(1)), later).expect("room");
    acd.pause(colleague);
    assert_eq!((acd.next_look(later), found(&acd, ticket, later)), (Some(Look::ForSeat(ticket)), Some(sender)));
}
