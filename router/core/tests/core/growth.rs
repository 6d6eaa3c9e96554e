//! One large tenant: its tables grow while it runs, and only open conversations count against its size.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::{Run, apply, guard, replay, seed};
use std::collections::VecDeque;
use tidegate_core::{SEM_VERSION, Tenant};
use tidegate_harness::audit::RigConfig;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Output, Refusal, SeatNotice};
use tidegate_model::{ClaimId, CommandId, ConversationId, CustomerId, EventId, OfferId, SeatId, Seq, TenantId, Timestamp, codec};
use tidegate_model::{since, size};

const TINY: Limits =
    Limits { conversations: 64, tickets: 8, seats: 20, engagements: 16, customers: 16, dedup_events: 256, ..Limits::SMALL };

fn begin() -> InboundAct<'static> {
    InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() }
}

fn administer(run: &mut Run, admin: Admin<'_>) {
    let mut entry = Vec::new();
    codec::encode(&mut entry, TenantId(1), &Input::Admin(admin));
    run.push(run.rig.now(), entry);
}

fn snapshot(tenant: &Tenant) -> Vec<u8> {
    let mut bytes = Vec::new();
    tenant.snapshot(&mut bytes);
    bytes
}

#[test]
fn a_tenant_that_grows_under_load_loses_nothing_and_replays_equal() {
    let mut run = Run::new(RigConfig::small(seed(31)), TINY);
    administer(&mut run, Admin::Version(SEM_VERSION));
    run.steps(3_000);
    assert_eq!(run.tenant.conversations(), TINY.conversations);
    let mut snapshots = vec![(run.log.len(), snapshot(&run.tenant))];
    let offered = run.tenant.ledger().offered;

    administer(&mut run, Admin::Limits(Limits::SMALL));
    assert_eq!(run.tenant.limits(), Limits::SMALL);
    assert_eq!((run.tenant.conversations(), run.tenant.ledger().offered), (TINY.conversations, offered));
    assert_eq!(run.tenant.check(), Ok(()));
    snapshots.push((run.log.len(), snapshot(&run.tenant)));
    run.steps(3_000);
    assert!(run.tenant.conversations() > TINY.conversations);
    assert_eq!(run.tenant.check(), Ok(()));

    let whole = snapshot(&run.tenant);
    assert!(snapshot(&replay(&run.log, TINY)) == whole);
    // A restored tenant builds its look-up tables from the records, so it also checks those that grew.
    for (taken_at, bytes) in snapshots {
        let mut restored = Tenant::restore(&bytes, guard()).expect("its own snapshot");
        run.log[taken_at..].iter().for_each(|entry| apply(&mut restored, entry, |_| {}));
        assert!(snapshot(&restored) == whole, "restored at {taken_at}");
    }
}

#[test]
fn every_full_table_has_room_after_growth_and_a_repeat_is_still_known() {
    let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 2, tickets: 2, seats: 1, dedup_events: 8, ..Limits::SMALL });
    floor.send(&Input::Admin(Admin::Version(SEM_VERSION)));
    floor.agent(1, &[], 1);
    floor.begin(1);
    let first = floor.log.last().expect("an entry").clone();
    floor.begin(2);
    assert!(matches!(floor.customer(WEB, 3, begin()), Outcome::Refused(Refusal::Limit(_))));
    assert!(matches!(floor.agent(2, &[], 3), Outcome::Refused(Refusal::Limit(_))));

    assert!(matches!(floor.send(&Input::Admin(Admin::Limits(Limits::SMALL))), Outcome::Done { .. }));
    assert!(matches!(floor.again(first), Outcome::Duplicate { .. }));
    floor.begin(3);
    floor.agent(2, &[], 3);
    floor.seat(2, SeatAct::SignIn);
    floor.seat(2, SeatAct::Ready);
    assert_eq!(floor.open_offers(2).len(), 3);
}

#[test]
fn no_table_shrinks_and_an_older_log_does_not_grow() {
    let change = |version, limits| {
        let mut floor = Floor::with(PLAIN, 0, TINY);
        floor.send(&Input::Admin(Admin::Version(version)));
        floor.send(&Input::Admin(Admin::Limits(limits)))
    };
    let refused = Outcome::Refused(Refusal::Malformed);
    assert_eq!(change(since::GROWTH - 1, Limits::SMALL), refused);
    assert_eq!(change(SEM_VERSION, Limits { tickets: TINY.tickets - 1, ..Limits::SMALL }), refused);
    assert_eq!(change(SEM_VERSION, Limits { conversations: u32::MAX, ..Limits::SMALL }), refused);
}

#[test]
fn each_size_holds_the_one_before() {
    for pair in size::SIZES.windows(2) {
        let (smaller, (name, larger)) = (pair[0].1, pair[1]);
        assert_eq!((larger.check(), size::name(&larger)), (Ok(()), name));
        assert_eq!([size::grown(&smaller, &larger), size::grown(&larger, &smaller)], [larger; 2]);
    }
}

/// Serves `per_second` new customers for `seconds` of log time, each for `handle_ms`. Every input must be accepted.
fn serve_a_peak(version: u32, limits: Limits, per_second: u64, seconds: u64, handle_ms: u64) -> Tenant {
    let mut floor = Floor::with(PLAIN, 0, limits);
    floor.send(&Input::Admin(Admin::Version(version)));
    let Floor { mut tenant, log, .. } = floor;
    let mut seq = log.len() as u64;
    // Gives the offer that the input caused, if any.
    let mut send = |tenant: &mut Tenant, at, make: &dyn Fn(u128) -> Input<'static>| {
        seq += 1;
        tenant.handle(Timestamp(at), Seq(seq), make(seq.into()));
        offer_among_outputs(tenant)
    };
    let agent = |seat, act| move |id| Input::Seat(SeatInput { seat, command: CommandId(id), act });
    let customer = |number: u64, act| {
        let conversation = ConversationId(number.into());
        move |id| {
            Input::Inbound(Inbound { account: WEB, conversation, event: EventId(id), customer: CustomerId::NONE, known_n: 0, act })
        }
    };
    for seat in (1..=per_second * handle_ms / 60_000 + 1).map(SeatId) {
        send(&mut tenant, 1_000, &|_| Input::Admin(Admin::Agent { seat, profile: &PROFILE }));
        send(&mut tenant, 1_000, &agent(seat, SeatAct::SignIn));
        send(&mut tenant, 1_000, &agent(seat, SeatAct::Ready));
    }
    let mut open: VecDeque<(u64, SeatId, ClaimId)> = VecDeque::new();
    for number in 1..=per_second * seconds {
        let at = 1_000 + number * 1_000 / per_second;
        while let Some(&(_, seat, claim)) = open.front().filter(|(ends_at, ..)| *ends_at <= at) {
            open.pop_front();
            send(&mut tenant, at, &agent(seat, SeatAct::End { claim }));
        }
        let (seat, offer) = send(&mut tenant, at, &customer(number, begin())).expect("an agent has room");
        send(&mut tenant, at, &agent(seat, SeatAct::Accept { offer }));
        send(&mut tenant, at, &customer(number, InboundAct::Message { body: b"Where is my parcel?" }));
        open.push_back((at + handle_ms, seat, offer.claim()));
    }
    assert_eq!((tenant.ledger().offered, tenant.ledger().refused_inputs), (per_second * seconds, 0));
    tenant
}

/// An agent who takes 64 contacts at once.
static PROFILE: std::sync::LazyLock<Vec<u8>> = std::sync::LazyLock::new(|| {
    tidegate_core::payload::agent(&tidegate_model::policy::AgentProfile {
        name: "pool".into(),
        skills: vec![],
        units: 64,
        cost_ms: 0,
    })
});

fn offer_among_outputs(tenant: &mut Tenant) -> Option<(SeatId, OfferId)> {
    let mut found = None;
    while let Some(output) = tenant.poll_output() {
        match output {
            Output::Seat { seat, notice: SeatNotice::Offered { offer, .. } } => found = Some((seat, offer)),
            Output::Reply { outcome: Outcome::Refused(refusal), seq } => panic!("entry {seq:?} is refused: {refusal:?}"),
            _ => {}
        }
    }
    found
}

#[test]
fn evicted_conversations_leave_no_timers_behind() {
    let limits = Limits { conversations: 2_048, engagements: 2_048, effects: 2_048, ..Limits::SMALL };
    let [before, staged] = [since::STAGED_TIMERS - 1, SEM_VERSION].map(|version| {
        // All 15,000 come and go within the policy's `idle_close_after`.
        let tenant = serve_a_peak(version, limits, 10, 1_500, 60_000);
        assert_eq!((tenant.conversations(), tenant.check()), (limits.conversations, Ok(())));
        // The length of the snapshot's first section, which holds the timers.
        u64::from_le_bytes(snapshot(&tenant)[2..10].try_into().expect("eight bytes"))
    });
    // Of the 13,000 that were evicted, 2,048 came before the table was full, and about as many have left only just now. A timer takes
    // at least seven bytes.
    assert!(staged + 8_000 * 7 < before, "{staged} bytes with staged timers, {before} without");
}

#[test]
fn a_conversation_in_a_full_table_closes_on_time() {
    let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 1, ..Limits::SMALL });
    floor.send(&Input::Admin(Admin::Version(SEM_VERSION)));
    floor.begin(1);
    floor.leave(1);
    floor.pass(3_600_000 - 1);
    assert_eq!(floor.tenant.conversations(), 1);
    floor.pass(1);
    assert_eq!(floor.tenant.conversations(), 0);
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "long tier"]
    fn a_huge_tenant_takes_3900_contacts_a_second_for_20_minutes() {
        let tenant = serve_a_peak(SEM_VERSION, size::HUGE, 3_900, 20 * 60, 180_000);
        // Three of the last three minutes' contacts began in their very first millisecond, and have just ended.
        assert_eq!((tenant.ledger().in_service, tenant.ledger().waiting), (3_900 * 180 - 3, 0));
    }
}
