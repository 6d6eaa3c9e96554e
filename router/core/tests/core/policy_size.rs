//! The largest policies are read, checked and compiled. Cubic work on these sizes would not end within any test's time limit.

use crate::scenario::{Floor, PLAIN};
use tidegate_core::{Distributor, policy};
use tidegate_matcher::market::MarketLimits;
use tidegate_model::output::Outcome;
use tidegate_model::policy::{Class, Queue};
use tidegate_model::{Millis, Timestamp};

const HEAD: &str = "name = 'p'\ndefault_queue = '0'\ndefault_class = 'c'\nclass = [{ name = 'c' }]\n";

fn list(n: usize, item: impl Fn(usize) -> String) -> String {
    (0..n).map(item).collect::<Vec<_>>().join(",")
}

/// 4,096 queues, each overflowing into the next, and 4,096 classes of different slopes.
fn largest() -> policy::WholePolicy {
    let mut policy = policy::WholePolicy::parse("p.toml", PLAIN).expect("a policy");
    let queue = |i: usize| Queue {
        name: format!("q{i}"),
        overflow: (i < 4_095).then(|| format!("q{}", i + 1)),
        overdue_after: Some(Millis(60_000)),
        ..policy.queues[0].clone()
    };
    let class = |i: i64| Class { name: format!("c{i}"), slope_q16: 65_536 + i, ..policy.classes[0].clone() };
    (policy.queues, policy.classes) = ((0..4_096).map(queue).collect(), (0..4_096).map(class).collect());
    (policy.default_queue, policy.default_class) = ("q0".into(), "c0".into());
    policy
}

#[test]
fn four_thousand_queues_are_read_and_activated() {
    let text = format!("{HEAD}queue = [{}]\n", list(4_000, |i| format!("{{name='{i}'}}")));
    let mut floor = Floor::new(PLAIN, 0);
    assert!(matches!(floor.policy(&text, 2), Outcome::Done { .. }));
    assert_eq!(floor.tenant.queues().len(), 4_000);
}

#[test]
fn the_largest_policy_compiles_and_its_last_fault_is_found() {
    let mut policy = largest();
    assert!(
        Distributor::with_policy(MarketLimits { tickets: 1, seats: 1, lanes: 1, classes: 1 }, policy.clone(), Timestamp(0)).is_ok()
    );
    policy.queues[4_095].weight_ms = 1 << 40;
    assert_eq!(policy.check().expect_err("too heavy").field, "queue \"q4095\".weight");
    policy.queues[4_095].overflow = Some("q4094".into());
    assert!(policy.check().expect_err("a cycle").problem.ends_with("q4094 → q4095 → q4094"));
}

#[test]
fn thousands_of_unknown_names_give_faults_of_bounded_size() {
    let text = format!("{HEAD}queue = [\n{}]\n", list(4_000, |i| format!("{{name='{i}',overflow='zzz'}}\n")));
    let faults = policy::WholePolicy::parse("p.toml", &text).expect_err("unknown queues");
    assert_eq!((faults.0.len(), faults.0[3_999].line), (4_000, 4_005));
    assert!(faults.0[0].remedy.ends_with("30, 31 and 3968 more"), "{}", faults.0[0].remedy);
    assert!(faults.to_string().len() < 4 * text.len());
}

#[test]
fn a_long_expression_is_refused_before_it_is_multiplied_out() {
    let either = (0..10).map(|i| format!("(s{} or s{})", 2 * i, 2 * i + 1));
    let who = either.chain((20..4_000).map(|i| format!("s{i}"))).collect::<Vec<_>>().join(" and ");
    let skills = list(4_000, |i| format!("'s{i}'"));
    let text = format!("{HEAD}skills = [{skills}]\nqueue = [{{ name = '0', step = [{{ name = 's', who = '{who}' }}] }}]\n");
    assert_eq!(policy::WholePolicy::parse("p.toml", &text).expect_err("too long").0[0].problem, "the expression is too long");
}
