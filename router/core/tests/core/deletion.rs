//! Deleting a tenant, and closing an account that is in use.

use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use crate::support::guard;
use tidegate_core::Tenant;
use tidegate_model::input::{Admin, InboundAct, Input, MoveAct, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Item, Outcome, Output, Refusal};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::{ReasonName, SeatId, Seq, TenantId, Timestamp};

const DELETE: Input<'_> = Input::Admin(Admin::Delete);
const HELLO: InboundAct<'_> = InboundAct::Message { body: b"hello" };

fn floor(version: u32, seats: u64) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor
}

#[test]
fn older_versions_refuse_both() {
    let mut floor = floor(9, 0);
    for input in [DELETE, Input::Admin(Admin::CloseAccount { account: WEB })] {
        assert_eq!(floor.send(&input), Outcome::Refused(Refusal::Malformed));
    }
    assert!(!floor.tenant.is_deleted());
}

#[test]
fn a_deleted_tenant_holds_nothing_and_never_comes_back() {
    let mut floor = floor(10, 1);
    floor.begin(1);
    assert!(matches!(floor.send(&DELETE), Outcome::Done { .. }));
    let mut bytes = Vec::new();
    floor.tenant.snapshot(&mut bytes);
    assert!(!bytes.windows(5).any(|text| text == b"agent" || text == b"sales" || text == b"inbox"));
    floor.tenant = Tenant::restore(&bytes, guard()).expect("its own snapshot");
    assert_eq!(floor.send(&DELETE), Outcome::Duplicate { n: 0 });
    assert_eq!(floor.customer(WEB, 2, HELLO), Outcome::Refused(Refusal::Elsewhere));
    assert_eq!(floor.send(&Input::Admin(Admin::Limits(Limits::SMALL))), Outcome::Refused(Refusal::Elsewhere));
    let import = Input::Move(MoveAct::Import { number: 1, offset: 0, part: b"x" });
    assert_eq!(floor.send(&import), Outcome::Refused(Refusal::Malformed));
    assert!(floor.tenant.is_deleted());
    assert_eq!((floor.tenant.conversations(), floor.tenant.policy_hash(), floor.tenant.next_deadline()), (0, None, None));
}

#[test]
fn inputs_that_wait_for_fuel_are_answered_by_the_deletion() {
    let mut tenant = Tenant::new(TenantId(1), Limits { fuel: 1, ..Limits::SMALL }, guard());
    tenant.handle(Timestamp(1), Seq(1), Input::Admin(Admin::Version(10)));
    while tenant.next_deadline().is_some() {
        tenant.handle(Timestamp(1), Seq(1), Input::Tick);
    }
    for (seq, input) in (2..).zip([Input::Hash, Input::Admin(Admin::Version(10)), DELETE]) {
        tenant.handle(Timestamp(1), Seq(seq), input);
    }
    let answered = |output| if let Output::Reply { seq, .. } = output { Some(seq.0) } else { None };
    assert_eq!(std::iter::from_fn(|| tenant.poll_output()).filter_map(answered).collect::<Vec<_>>(), [1, 2, 3, 4]);
}

#[test]
fn closing_an_account_ends_its_contacts_and_replies_and_no_others() {
    let mut floor = floor(10, 2);
    floor.customer(PUSH, 1, HELLO);
    let seat = floor.offered()[0].1.0;
    let claim = floor.accept(seat);
    floor.seat(seat, SeatAct::Send { claim, body: b"on its way" });
    floor.customer(PUSH, 2, HELLO);
    floor.customer(PUSH, 3, HELLO);
    let other = floor.begin(4);
    let close = Input::Admin(Admin::CloseAccount { account: PUSH });
    assert!(matches!(floor.send(&close), Outcome::Done { .. }));
    let exits: Vec<_> = floor.exits().iter().map(|record| (record.conversation.0, record.exit)).collect();
    assert_eq!(exits, [1, 2, 3].map(|conversation| (conversation, Exit::Cancelled(ReasonName::of("account_closed")))));
    let is_failure =
        |output: &Output| matches!(output, Output::Transcript { item: Item::Undelivered { why: Undelivered::Account, .. }, .. });
    assert_eq!(floor.outputs.iter().filter(|output| is_failure(output)).count(), 1);
    assert!(matches!(floor.offered()[..], [(contact, SeatId(1 | 2))] if contact == other));
    assert_eq!(floor.customer(PUSH, 1, HELLO), Outcome::Refused(Refusal::UnknownAccount));
    assert_eq!(floor.send(&close), Outcome::Refused(Refusal::UnknownAccount));
}
