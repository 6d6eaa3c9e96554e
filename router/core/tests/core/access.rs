//! Disabling and removing an agent, and what a snapshot keeps of it.

use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_core::tenant::AccessChange;
use tidegate_core::{Guard, Tenant, payload};
use tidegate_model::input::{Admin, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Output, Refusal};
use tidegate_model::policy::AgentProfile;
use tidegate_model::{CommandId, SeatId, Seq, TenantId, Timestamp, since};

const SEAT: SeatId = SeatId(3);

fn tenant(version: u32) -> Tenant {
    let mut tenant = Tenant::new(TenantId(1), Limits { seats: 1, ..Limits::SMALL }, Guard::none());
    assert_eq!(refusal(&mut tenant, Input::Admin(Admin::Version(version))), None);
    assert_eq!(hire(&mut tenant, SEAT), None);
    tenant
}

fn refusal(tenant: &mut Tenant, input: Input<'_>) -> Option<Refusal> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    tenant.handle(Timestamp(1), Seq(NEXT.fetch_add(1, Ordering::Relaxed)), input);
    let mut outputs = Vec::new();
    tenant.drain_outputs(&mut outputs);
    outputs.into_iter().find_map(|output| match output {
        Output::Reply { outcome: Outcome::Refused(refusal), .. } => Some(refusal),
        _ => None,
    })
}

fn hire(tenant: &mut Tenant, seat: SeatId) -> Option<Refusal> {
    let profile = payload::agent(&AgentProfile { name: "Wang".into(), skills: Vec::new(), units: 1, cost_ms: 0 });
    refusal(tenant, Input::Admin(Admin::Agent { seat, profile: &profile }))
}

fn change(tenant: &mut Tenant, change: AccessChange, removals: u32) -> Option<Refusal> {
    refusal(tenant, Input::Admin(Admin::Agent { seat: SEAT, profile: &change.payload(removals) }))
}

fn sign_in(tenant: &mut Tenant) -> Option<Refusal> {
    refusal(tenant, Input::Seat(SeatInput { seat: SEAT, command: CommandId::NONE, act: SeatAct::SignIn }))
}

#[test]
fn removal_frees_the_place_and_a_repeat_spares_the_next_agent() {
    let mut tenant = tenant(since::ACCESS);
    assert_eq!(sign_in(&mut tenant), None);
    assert_eq!(change(&mut tenant, AccessChange::Remove, 0), Some(Refusal::Unfit));
    assert_eq!(change(&mut tenant, AccessChange::Disable, 0), None);
    assert_eq!(sign_in(&mut tenant), Some(Refusal::UnknownSeat));
    assert!(hire(&mut tenant, SeatId(4)).is_some(), "the roster is full");
    assert_eq!(change(&mut tenant, AccessChange::Remove, 0), None);

    let mut snapshot = Vec::new();
    tenant.snapshot(&mut snapshot);
    let mut restored = Tenant::restore(&snapshot, Guard::none()).expect("a snapshot");
    assert_eq!(restored.full_digest(), tenant.full_digest());
    assert_eq!(hire(&mut restored, SEAT), None);
    assert_eq!(change(&mut restored, AccessChange::Disable, 0), Some(Refusal::UnknownSeat));
    let access = restored.seat_access(SEAT);
    assert_eq!((access.generation, access.removals, access.disabled), (1, 1, false));
    assert_eq!(sign_in(&mut restored), None);
}

#[test]
fn earlier_versions_refuse_the_payload() {
    let mut tenant = tenant(since::ACCESS - 1);
    assert_eq!(change(&mut tenant, AccessChange::Disable, 0), Some(Refusal::Malformed));
    assert_eq!(sign_in(&mut tenant), None);
}
