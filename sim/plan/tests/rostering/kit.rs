//! A small centre to make shifts for: two queues, agents who know one of them and agents who know both.
//!
//! It knows no expected value: those stand in the tests.

use tidegate_core::policy::WholePolicy;
use tidegate_plan::Staffing;
use tidegate_plan::shifts::{self, Cover, ShiftsError};
use tidegate_plan::solve::Options;
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::{Scenario, Span, parse};

/// The centre without its plan; `{}` stands where more of the top table goes.
const CENTRE: &str = r#"name = "centre"
start = "08:00"
replications = 10
policy_text = '''
name = "two"
default_queue = "a"
default_class = "all"
skills = ["a", "b"]
[[class]]
name = "all"
[[queue]]
name = "a"
length_max = 100000
  [[queue.step]]
  name = "own"
  requires = { a = 1 }
[[queue]]
name = "b"
length_max = 100000
  [[queue.step]]
  name = "own"
  requires = { b = 1 }
'''
[[demand]]
name = "a"
arrivals = { rate = "2/min" }
handle = { kind = "exponential", mean = "3min" }
patience = { kind = "exponential", mean = "3min" }
[[demand]]
name = "b"
arrivals = { rate = "0.5/min" }
handle = { kind = "exponential", mean = "4min" }
patience = { kind = "exponential", mean = "3min" }
[[group]]
name = "one"
skills = { a = 1 }
staffing = { agents = 8 }
[[group]]
name = "both"
skills = { a = 1, b = 1 }
staffing = { agents = 4 }
"#;

/// The text of a scenario: `top` (length, grid) and the plan's tables.
pub fn text(top: &str, plan: &str) -> String {
    format!("{top}\n{CENTRE}\n{plan}\n")
}

/// The scenario and its policy.
pub fn centre(top: &str, plan: &str) -> (Scenario, WholePolicy) {
    let text = text(top, plan);
    let scenario = parse("centre.toml", &text).unwrap_or_else(|errors| panic!("{errors}"));
    let policy = scenario.policy_text.clone().expect("the policy is inside");
    let setup = Setup::new(scenario.clone(), "centre.toml", &text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"));
    (scenario, setup.policy().clone())
}

/// The cheapest cover of a requirement, with the default options.
pub fn cover(scenario: &Scenario, policy: &WholePolicy, need: &Staffing<f64>) -> Result<Cover, ShiftsError> {
    shifts::cover(scenario, policy, need, need, &Options::default()).map(|(cover, _)| cover)
}

/// Hours.
pub fn hours(n: f64) -> Span {
    Span::from_seconds(n * 3_600.0).expect("a span")
}

/// A requirement by group and interval.
pub fn need(interval_hours: f64, agents: &[&[f64]]) -> Staffing<f64> {
    Staffing { interval: hours(interval_hours), agents: agents.iter().map(|of| of.to_vec()).collect() }
}
