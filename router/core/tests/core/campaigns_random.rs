//! Campaigns among random inputs: every attempt gets one final result, and restores, moves and fuel change no output.

use crate::campaigns::{beginning, change, set_policy};
use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::{apply, guard, nightly, seed};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::Tenant;
use tidegate_core::tenant::campaigns;
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::campaign::*;
use tidegate_model::input::{Admin, ContactRequest, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::name::mix;
use tidegate_model::output::Role;
use tidegate_model::{ClaimId, Millis, NodeId, OfferId, QueueName, ReasonName, SeatId, Seq, TenantId};

const LIMITS: Limits = Limits { conversations: 256, ..Limits::SMALL };
const SEATS: u64 = 6;
const POLICIES: [&str; 3] = ["wrap_up = '3s'", "offer_to = 2\noutbound_reserve = 1", "exclusive = true\nquiet_after = '2s'"];

struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 += 1;
        mix(self.0) % end
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len() as u64) as usize]
    }
}

fn agent_acts(floor: &mut Floor, random: &mut Random) {
    let (seat, other, reason) = (1 + random.below(SEATS), SeatId(1 + random.below(SEATS)), ReasonName(7));
    let desk = floor.tenant.seat_snapshot(SeatId(seat)).expect("on the roster");
    let offer = desk.offers.first().map_or(OfferId::NONE, |open| open.offer);
    let claim = desk.claims.first().map_or(ClaimId::NONE, |open| open.claim);
    let usual = [
        SeatAct::SignIn,
        SeatAct::Ready,
        SeatAct::Accept { offer },
        SeatAct::End { claim },
        SeatAct::WrapUp { claim, code: reason },
    ];
    let rare = [
        SeatAct::SignOut,
        SeatAct::LinkDown,
        SeatAct::Pause { reason },
        SeatAct::Decline { offer, reason },
        SeatAct::Send { claim, body: b"hello" },
        SeatAct::CallbackMissed { claim },
        SeatAct::Invite { claim, seat: other, role: Role::Consult },
        SeatAct::Transfer { claim, to: TransferTo::Seat(other) },
        SeatAct::Transfer { claim, to: TransferTo::Queue(QueueName::of("sales")) },
    ];
    floor.seat(seat, if random.below(5) == 0 { random.pick(&rare) } else { random.pick(&usual) });
}

fn channel_acts(floor: &mut Floor, random: &mut Random, attempt: Attempt) {
    let (seat, node) = (attempt.seat, attempt.node);
    let event = random.pick(CallEvent::ALL);
    let act = match random.below(12) {
        0..=3 => AttemptAct::Answered.with_data(b"{}"),
        4 | 5 => AttemptAct::End(random.pick(AttemptResult::ALL)).with_data(b""),
        6 => AttemptAct::Dial { seat, node }.with_data(b""),
        7 => random
            .pick(&[
                AttemptAct::Late,
                AttemptAct::Skip { seat },
                AttemptAct::Unreachable { seat },
                AttemptAct::AnsweredFor { seat },
            ])
            .with_data(b""),
        8 | 9 => InboundAct::Call(Call::new(random.pick(&[CallEvent::Started, event]), NodeId(1), seat, b"")),
        _ => random.pick(&[
            InboundAct::Leave,
            InboundAct::Fail,
            InboundAct::Message { body: b"hello" },
            InboundAct::CallBack { after: Millis(500) },
            InboundAct::RequestAgent { request: ContactRequest::default() },
        ]),
    };
    floor.customer(WEB, attempt.conversation.0, act);
}

/// The log of a run, and its finished attempts.
fn run(seed: u64) -> (Vec<Vec<u8>>, Vec<Attempt>) {
    let (floor, random) = (&mut Floor::with(PLAIN, SEATS, LIMITS), &mut Random(seed << 32));
    floor.send(&Input::Admin(Admin::Version(tidegate_core::SEM_VERSION)));
    floor.agent(1, &[], 3);
    let mut finished = BTreeMap::new();
    for turn in 100..3_000 {
        let (id, views) = (random.below(2), campaigns(&floor.tenant, floor.now()));
        let (done, live): (Vec<Attempt>, _) =
            views.iter().flat_map(|view| &view.attempts).partition(|of| of.stage == AttemptStage::Finished);
        for of in &done {
            assert_eq!(finished.entry(of.conversation).or_insert(*of), of, "seed {seed}: a final result changed");
        }
        assert!(views.iter().all(|view| view.abandoned <= view.answered) && floor.tenant.ledger().balanced(), "seed {seed}");
        let serial = views.iter().find(|view| view.id.0 == id).map_or(0, |view| view.serial);
        match random.below(200) {
            0 => _ = change(floor, id, CampaignAct::Remove),
            1 => set_policy(floor, &format!("{PLAIN}{}", random.pick(&POLICIES))),
            2 => _ = floor.send(&Input::Hash),
            3..=6 => {
                let (mode, is_running) = (random.pick(Mode::ALL), random.below(8) > 0);
                let pacing = Pacing { mode, is_running, abandon_cap_ppm: 500_000, concurrent_max: 8, ..Pacing::default() };
                change(floor, id, CampaignAct::Put(pacing));
            }
            7..=9 => _ = change(floor, id, CampaignAct::Settle { serials: &pack_serials(0..serial) }),
            10..=12 => _ = floor.customer(WEB, (1 + random.below(9)).into(), InboundAct::Message { body: b"hello" }),
            13..=25 => floor.pass(random.below(3_000)),
            26..=50 => _ = floor.customer(WEB, turn.into(), beginning(id, serial, turn, random.below(4) == 0).with_data(b"{}")),
            51..=100 if !live.is_empty() => {
                let attempt = random.pick(&live);
                channel_acts(floor, random, attempt);
            }
            _ => agent_acts(floor, random),
        }
    }
    floor.pass(9 * 3_600_000);
    let left: Vec<_> = campaigns(&floor.tenant, floor.now()).into_iter().flat_map(|view| view.attempts).collect();
    assert!(left.iter().all(|of| of.stage == AttemptStage::Finished), "seed {seed}: {left:?}");
    assert_eq!(floor.tenant.ledger().poisoned, 0, "seed {seed}");
    (std::mem::take(&mut floor.log), finished.into_values().collect())
}

fn restored(tenant: &Tenant) -> Tenant {
    let mut bytes = Vec::new();
    tenant.snapshot(&mut bytes);
    let restored = Tenant::restore(&bytes, guard()).expect("its own snapshot");
    assert_eq!(restored.full_digest(), tenant.full_digest());
    restored
}

#[test]
fn attempts_end_once_and_alike_after_restores_and_moves() {
    let mut results = BTreeSet::new();
    for seed in (seed(1)..).take(nightly(8, 400)) {
        let (log, finished) = run(seed);
        results.extend(finished.iter().filter_map(|of| of.result));
        let [mut straight, mut interrupted] =
            [LIMITS.fuel, 2].map(|fuel| Tenant::new(TenantId(1), Limits { fuel, ..LIMITS }, guard()));
        for (n, entry) in log.iter().enumerate() {
            let (mut expected, mut outputs) = (Vec::new(), Vec::new());
            apply(&mut straight, entry, |output| expected.push(output.clone()));
            apply(&mut interrupted, entry, |output| outputs.push(output.clone()));
            if n % 37 == 0 {
                interrupted = restored(&interrupted);
            }
            for (tenant, outputs) in [(&mut straight, &mut expected), (&mut interrupted, &mut outputs)] {
                while tenant.next_deadline().is_some_and(|at| at <= tenant.now()) {
                    tenant.handle(tenant.now(), Seq(n as u64 + 1), Input::Tick);
                    tenant.drain_outputs(outputs);
                }
            }
            assert_eq!(outputs, expected, "seed {seed}, entry {n}");
            if n == log.len() / 2 {
                (straight, interrupted) = (restored(&straight), crate::moves::moved(interrupted));
            }
        }
        assert_eq!(campaigns(&interrupted, straight.now()), campaigns(&straight, straight.now()));
    }
    assert!(results.iter().eq(AttemptResult::ALL), "{results:?}");
}
