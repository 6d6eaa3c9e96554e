//! Once faults stop, every waiting contact that a ready agent could serve is offered within a bound.
//!
//! The seeded population declines, misses, transfers and signs out. Then every agent becomes ready and serves what is offered.

use crate::support::{Run, nightly, replay, seed};
use tidegate_core::{SEM_VERSION, Tenant};
use tidegate_harness::audit::liveness::{BOUND, Liveness};
use tidegate_harness::audit::order::ONE_STEP;
use tidegate_harness::audit::{OTHER_POLICY, POLICY, RigConfig};
use tidegate_model::input::{Admin, Input, SeatAct, SeatInput};
use tidegate_model::limits::Limits;
use tidegate_model::{CommandId, Millis, ReasonName, SeatId, codec};

fn send(run: &mut Run, after: Millis, input: &Input<'_>) {
    let mut entry = Vec::new();
    codec::encode(&mut entry, run.tenant.id(), input);
    run.push(run.tenant.now() + after, entry);
}

fn act(run: &mut Run, seat: SeatId, act: SeatAct<'_>) {
    send(run, Millis(0), &Input::Seat(SeatInput { seat, command: CommandId::NONE, act }));
}

/// What a cooperative agent does next, if anything.
fn next_act(tenant: &Tenant, seat: SeatId) -> Option<SeatAct<'static>> {
    let desk = tenant.seat_snapshot(seat)?;
    let finish = desk.claims.first().map(|open| match open.wrap_up_until {
        Some(_) => SeatAct::WrapUp { claim: open.claim, code: ReasonName::NONE },
        None => SeatAct::End { claim: open.claim },
    });
    desk.offers.first().map(|open| SeatAct::Accept { offer: open.offer }).or(finish)
}

/// Faults under one version, then calm under another, with the checker watching the calm.
fn play(seed: u64, versions: [u32; 2]) -> Result<Run, String> {
    let seats = 1 + (seed % 3) as u32;
    let config = RigConfig { seats, arrival_ms: 6_000 / u64::from(seats), ..RigConfig::small(seed) };
    let mut run = Run::new(config, Limits::SMALL);
    send(&mut run, Millis(0), &Input::Admin(Admin::Version(versions[0])));
    let policy = run.rig.policy_entry([POLICY, OTHER_POLICY, ONE_STEP][(seed / 3 % 3) as usize], 2);
    run.push(run.tenant.now(), policy);
    for _ in 0..600 {
        run.steps(1);
        run.tenant.check()?;
    }
    send(&mut run, Millis(0), &Input::Admin(Admin::Version(versions[1])));
    let agents = || (1..=u64::from(seats)).map(SeatId);
    for seat in agents() {
        act(&mut run, seat, SeatAct::SignIn);
        act(&mut run, seat, SeatAct::Ready);
    }
    let mut liveness = Liveness::default();
    for _ in 0..2 * BOUND.0 / 1_000 {
        while let Some((seat, next)) = agents().find_map(|seat| Some((seat, next_act(&run.tenant, seat)?))) {
            act(&mut run, seat, next);
        }
        send(&mut run, Millis(1_000), &Input::Tick);
        run.tenant.check()?;
        liveness.check(&run.tenant)?;
    }
    Ok(run)
}

fn seeds() -> std::ops::Range<u64> {
    seed(0)..seed(0) + nightly(27, 900) as u64
}

#[test]
fn every_contact_that_a_ready_agent_could_serve_is_offered_in_time() {
    for seed in seeds() {
        let run = play(seed, [SEM_VERSION; 2]).unwrap_or_else(|breach| panic!("seed {seed}: {breach}"));
        assert_eq!(run.tenant.ledger().poisoned, 0, "seed {seed}");
    }
}

#[test]
fn version_6_strands_contacts_and_the_upgrade_frees_them() {
    let stranded: Vec<(u64, String)> = seeds().filter_map(|seed| Some((seed, play(seed, [6, 6]).err()?))).collect();
    assert!(!stranded.is_empty(), "the checker must find what version 6 does");
    for (seed, breach) in stranded {
        assert!(breach.starts_with("liveness:"), "seed {seed}: {breach}");
        let run = play(seed, [6, 7]).unwrap_or_else(|breach| panic!("seed {seed}: {breach}"));
        assert_eq!(replay(&run.log, Limits::SMALL).full_digest(), run.tenant.full_digest());
    }
}

#[test]
fn a_snapshot_keeps_exclusions_holds_and_transfers() {
    for seed in seed(1)..seed(1) + nightly(1, 20) as u64 {
        let config = RigConfig { seats: 3, customers: 2_000, arrival_ms: 1_500, ..RigConfig::small(seed) };
        let limits = Limits { conversations: 512, tickets: 512, dedup_events: 1 << 10, ..Limits::SMALL };
        let mut run = Run::new(config, limits);
        send(&mut run, Millis(0), &Input::Admin(Admin::Version(SEM_VERSION)));
        let hurried = run.rig.policy_entry(&POLICY.replace("\"90s\"", "\"5s\""), 2);
        run.push(run.tenant.now(), hurried);
        for _ in 0..60 {
            run.steps(50);
            let mut bytes = Vec::new();
            run.tenant.snapshot(&mut bytes);
            run.tenant = Tenant::restore(&bytes, crate::support::guard()).expect("its own snapshot");
            assert_eq!(run.tenant.check(), Ok(()), "seed {seed}");
        }
        assert_eq!(replay(&run.log, limits).full_digest(), run.tenant.full_digest(), "seed {seed}");
    }
}
