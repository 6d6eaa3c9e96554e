//! Tuning, where what is good is known: a bad policy is mended, a good one is left alone, and the same seed finds the same.

use tidegate_core::policy::WholePolicy;
use tidegate_plan::merit::{Goal, Objective};
use tidegate_plan::tune::{AS_GIVEN, TuneError, Tuned, Tuning, knobs, simple, tune};
use tidegate_sim::run::Alone;
use tidegate_sim::scenario::{Scenario, parse};

/// A scenario of the examples, four hours of it, with its policy.
fn example(name: &str) -> (Scenario, WholePolicy) {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/scenarios").join(name);
    let text = std::fs::read_to_string(path).expect("the example").replace("length = \"5h\"", "length = \"3h\"");
    let scenario = parse(name, &text).unwrap_or_else(|errors| panic!("{errors}"));
    let policy = WholePolicy::parse(name, scenario.policy_text.as_deref().expect("the policy is inside"))
        .unwrap_or_else(|errors| panic!("{errors}"));
    (scenario, policy)
}

fn tuned(scenario: &Scenario, policy: &WholePolicy, goal: Goal) -> Tuned {
    let by = Objective::from(goal);
    let tuning = Tuning { by, seed: 7, replications: 6, looks: 30, final_replications: 40, most: 200 };
    tune(scenario, policy, &tuning, &Alone).unwrap_or_else(|error| panic!("{error}"))
}

/// In the N-model whoever serves the first class first loses more of all: pool one can serve nobody else.
#[test]
fn a_bad_order_is_mended_and_a_good_one_left_alone() {
    let (scenario, good) = example("n-model.toml");
    let mut bad = good.clone();
    bad.queues[0].weight_ms = 604_800_000;
    bad.queues[1].weight_ms = 0;
    let mended = tuned(&scenario, &bad, Goal::Abandonment);
    let given = mended.finals.policies.iter().find(|policy| policy.name == AS_GIVEN).expect("the given one is compared");
    // Less than the best simple one, which is the first: the given one loses more.
    let more = given.less_first.expect("a difference").abandonment.ci95.expect("an interval");
    assert!(more[0] > 0.0, "{more:?}");
    assert!(mended.policy.queues[1].weight_ms > mended.policy.queues[0].weight_ms, "{:?}", mended.policy.queues);
    assert_eq!(tuned(&scenario, &good, Goal::Abandonment).policy, good);
}

#[test]
fn what_cannot_matter_is_not_turned() {
    let (scenario, policy) = example("mmcab.toml");
    assert!(knobs(&policy, &scenario).is_empty(), "{:?}", knobs(&policy, &scenario));
    let tuning = Tuning { by: Goal::Cost.into(), seed: 1, replications: 2, looks: 2, final_replications: 2, most: 2 };
    assert!(matches!(tune(&scenario, &policy, &tuning, &Alone), Err(TuneError::NoKnobs)));
    // Four ways to choose an agent and six strict orders of three queues, all different.
    let (_, policy) = example("w-model.toml");
    let mut simple: Vec<WholePolicy> = simple(&policy).into_iter().map(|(_, policy)| policy).collect();
    simple.dedup();
    assert_eq!(simple.len(), 10);
}
