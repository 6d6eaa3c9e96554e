//! Every decision of recorded days is found again by looking at everybody: winner, terms and runner-up.
//!
//! The generated week, and the bank's real one, goes through the whole tenant machine; its log is handled once more before somebody who explains
//! each decision and holds it against its record. Synthetic storms and planted faults: `router/core/tests/core/explain.rs`.

use crate::support::data;
use tidegate_core::explain::Proof;
use tidegate_core::{Guard, Tenant};
use tidegate_model::codec;
use tidegate_model::input::{Admin, Input};
use tidegate_sim::bank::{BankWeek, Between, Script};
use tidegate_sim::kernel::Streams;
use tidegate_sim::trace::TraceRow;
use tidegate_sim::twin::bank::{Play, play};

#[test]
fn every_decision_of_the_bank_s_week_is_found_again() {
    data::on_both_weeks(|path| explain_every_decision(&data::read(path).rows));
}

fn explain_every_decision(rows: &[TraceRow]) {
    let week = BankWeek::plan(rows, &Streams::seeded(1999)).expect("the sample has rows");
    let script = Script::of(&week.days, &Between::of(rows), &Streams::seeded(1999));
    let run = play(&script, Play::default()).expect("the bank's policy is sound");
    let (mut proof, mut tenant) = (Proof::default(), None);
    for entry in run.log.iter() {
        let entry = codec::decode(entry).expect("own entry");
        if let (None, Input::Admin(Admin::Limits(limits))) = (&tenant, entry.input) {
            tenant = Some(Tenant::new(entry.tenant, limits, Guard(tidegate_matcher::guard::catch_plan)));
        }
        let tenant = tenant.as_mut().expect("a tenant's first entry is its limits");
        tenant.handle_before(entry.at, entry.seq, entry.input, &mut proof);
        while let Some(output) = tenant.poll_output() {
            proof.output(&output);
        }
    }
    println!("{} decisions, {} mismatches", proof.decisions, proof.mismatches);
    assert_eq!(proof.decisions, run.tenant.digests.decision_count);
    assert!(proof.decisions > 1_000 && proof.mismatches == 0, "{} of {}", proof.mismatches, proof.decisions);
    assert_eq!(tenant.map(|tenant| tenant.digests()), Some(run.tenant.digests), "whoever looks on changes nothing");
}
