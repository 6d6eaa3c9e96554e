//! The log of a cell that a tenant has moved to is replayed by itself, and whoever looks on learns the roster that stands in another one.

use tidegate_core::{Guard, SEM_VERSION, Tenant};
use tidegate_harness::audit::{Rig, RigConfig};
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::limits::Limits;
use tidegate_model::{CellId, Seq, TenantId, Timestamp, codec};
use tidegate_sim::twin::{Keep, Recorder, Replay};

const TENANT: TenantId = TenantId(1);

fn encoded(input: &Input<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::encode(&mut bytes, TENANT, input);
    bytes
}

#[test]
fn an_imported_tenant_is_replayed_and_recorded_with_its_policy_and_roster() {
    let export = MoveAct::Export { number: 1, from: CellId(1), to: CellId(2) };
    let mut home = Rig::new(RigConfig::small(5)).bootstrap();
    home.insert(0, encoded(&Input::Admin(Admin::Limits(Limits::SMALL))));
    home.extend([encoded(&Input::Admin(Admin::Version(SEM_VERSION))), encoded(&Input::Move(export))]);
    let mut machine = Tenant::new(TENANT, Limits::SMALL, Guard::none());
    for (seq, entry) in (1..).map(Seq).zip(&home) {
        machine.handle(Timestamp(1), seq, codec::decode(entry).expect("an entry").input);
        while machine.poll_output().is_some() {}
    }
    let mut part = Vec::new();
    machine.snapshot(&mut part);
    let next = [MoveAct::Import { number: 1, offset: 0, part: &part }, MoveAct::Arrive { number: 1 }]
        .map(|act| encoded(&Input::Move(act)));

    let [(before, left), (after, came)] = [home, next.to_vec()].map(|log| {
        let (mut replay, mut recorder) = (Replay::new(Keep::Contacts), Recorder::default());
        for (seq, mut entry) in (1..).map(Seq).zip(log) {
            codec::stamp(&mut entry, seq, Timestamp(1));
            replay.push_before(&entry, &mut recorder);
        }
        let report = replay.finish();
        assert!(report.is_whole());
        (report.tenants[&TENANT].digests, recorder.finish(&report).remove(&TENANT).expect("recorded"))
    });
    assert_eq!(after, before);
    assert!(left.policy.is_some() && left.agents.len() > 1);
    assert_eq!((came.policy, came.agents, came.weights), (left.policy, left.agents, left.weights));
}
