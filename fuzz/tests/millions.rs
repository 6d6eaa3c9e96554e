//! Ten million inputs of a busy floor under an auditor that believes outputs only: whoever owns a contact, it is one; a seat never
//! has more than its units; an offer ends once; a returned contact keeps its seniority; every contact leaves once.
//!
//! The population (`tidegate_harness::audit`) repeats, forges, transfers, picks, leaves early and loses its link; policies are swapped all the
//! while. `TIDEGATE_AUDITED_INPUTS` says how many (`./verify --nightly` gives 10,000,000; a few without it), `TIDEGATE_NIGHTLY=1` in release makes it a
//! thousand million; `TIDEGATE_SEED` gives another life. The machine's own check of its state runs now and then beside it.

use tidegate_core::{Guard, Tenant};
use tidegate_harness::audit::auditor::Auditor;
use tidegate_harness::audit::{OTHER_POLICY, POLICY, Rig, RigConfig};
use tidegate_model::limits::Limits;
use tidegate_model::{Seq, TenantId, Timestamp, codec};

fn count() -> u64 {
    let nightly = std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1");
    match std::env::var("TIDEGATE_AUDITED_INPUTS") {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("TIDEGATE_AUDITED_INPUTS={text}: a number was expected")),
        Err(_) if nightly && !cfg!(debug_assertions) => 1_000_000_000,
        Err(_) => 100_000,
    }
}

#[test]
fn no_invariant_breaks_over_millions_of_inputs() {
    let seed = std::env::var("TIDEGATE_SEED").ok().and_then(|s| s.parse().ok()).unwrap_or(1);
    let config = RigConfig::small(seed);
    let mut rig = Rig::new(config);
    let mut tenant = Tenant::new(TenantId(1), Limits::SMALL, Guard(tidegate_matcher::guard::catch_plan));
    let mut auditor = Auditor::default();
    let mut setup = rig.bootstrap().into_iter();
    let all = count();
    for n in 1..=all {
        let (at, mut entry) = match setup.next() {
            Some(entry) => (Timestamp(1), entry),
            None if n % 40_000 == 0 => (rig.now(), rig.policy_entry(if n % 80_000 == 0 { POLICY } else { OTHER_POLICY }, n as u8)),
            None => rig.next(),
        };
        codec::stamp(&mut entry, Seq(n), at);
        let input = codec::decode(&entry).expect("the rig encodes what it sends");
        tenant.handle(input.at, input.seq, input.input);
        while let Some(output) = tenant.poll_output() {
            rig.observe(&output);
            if let Err(breach) = auditor.hear(&output) {
                panic!("TIDEGATE_SEED={seed}, input {n}: {breach}: {output:?}");
            }
        }
        if n % 20_011 == 0 {
            assert_eq!(tenant.check(), Ok(()), "TIDEGATE_SEED={seed}, input {n}");
            assert_eq!(auditor.left(), tenant.ledger().exited(), "TIDEGATE_SEED={seed}, input {n}");
        }
    }
    println!("{all} inputs, {} decisions, {} contacts left, 0 breaches", auditor.decisions(), auditor.left());
    assert!(auditor.left() > all / 100, "a floor that serves nobody proves nothing");
}
