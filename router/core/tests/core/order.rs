//! I4: within one lane no later contact is offered while an earlier eligible one waits (recorded affinity reserve apart).
//!
//! Judged by the naive checker that the rigs share (`tidegate_harness::audit::order`), which is shown to say no.

use crate::support::{Run, apply, nightly, seed};
use tidegate_harness::audit::RigConfig;
use tidegate_harness::audit::order::{ONE_STEP, Order};
use tidegate_model::limits::Limits;
use tidegate_model::output::Output;
use tidegate_model::{Millis, Seq, codec};

const HEAD_START: Millis = Millis(30_000);
const PREFERRED: Millis = Millis(5_000);

/// Decisions judged, and what the checker did not like.
fn judged(seed: u64, mut checker: Order) -> (u32, Vec<String>) {
    let config = RigConfig { seats: 6, arrival_ms: 2_000, ..RigConfig::small(seed) };
    let mut run = Run::new(config, Limits::SMALL);
    let (at, entry) = (run.rig.now(), run.rig.policy_entry(ONE_STEP, 4));
    run.push(at, entry);
    let (mut decisions, mut breaches) = (0, Vec::new());
    for _ in 0..nightly(8_000, 80_000) {
        let (at, mut entry) = run.rig.next();
        codec::stamp(&mut entry, Seq(run.log.len() as u64 + 1), at);
        checker.input(&codec::decode(&entry).expect("own entry").input);
        let rig = &mut run.rig;
        apply(&mut run.tenant, &entry, |o| {
            rig.observe(o);
            decisions += u32::from(matches!(o, Output::Decision(_)));
            breaches.extend(checker.hear(o).err());
        });
        run.log.push(entry);
    }
    (decisions, breaches)
}

#[test]
fn no_later_contact_is_offered_while_an_earlier_eligible_one_waits_in_its_lane() {
    for seed in seed(71)..seed(71) + nightly(2, 20) as u64 {
        let (decisions, breaches) = judged(seed, Order::new(HEAD_START, PREFERRED));
        assert!(decisions > 800, "{decisions} decisions are no judgement");
        assert_eq!(breaches, Vec::<String>::new(), "seed {seed}");
    }
}

#[test]
fn the_checker_of_the_order_says_no() {
    let (_, breaches) = judged(seed(71), Order::new(Millis(0), PREFERRED));
    assert!(!breaches.is_empty(), "it must see that head starts change the order");
}
