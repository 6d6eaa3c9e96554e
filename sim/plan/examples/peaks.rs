//! Plans of one promotion with peaks of different height, beside each other: `cargo run --release -p tidegate-plan --example peaks`.
//!
//! It reads Double-11's scenario from the repository's root, scales its phases to 3, 5 and 8 times the usual rate (or to the numbers that it is given) and plans
//! each with a tenth of the usual search. `tidegate plan SCENARIO --peak 3x` searches longer, and may find something cheaper.

use std::error::Error;
use tidegate_plan::{Effort, Planner};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::Alone;
use tidegate_sim::scenario::parse;

const FILE: &str = "examples/scenarios/double-11.toml";

fn main() -> Result<(), Box<dyn Error>> {
    let asked: Vec<f64> = std::env::args().skip(1).map(|peak| peak.parse()).collect::<Result<_, _>>()?;
    let scenario = parse(FILE, &std::fs::read_to_string(FILE)?)?;
    let policy = scenario.policy_text.clone().ok_or("the policy stands in the scenario")?;
    for peak in if asked.is_empty() { vec![3.0, 5.0, 8.0] } else { asked } {
        let setup = Setup::new(scenario.clone().with_peak(peak)?, FILE, "", FILE, &policy)?;
        let effort = Effort { look: 15_000, ..Effort::default() };
        let planned = Planner::of(&setup, &Alone).with_effort(effort).plan()?;
        println!("{peak}x: cost {:.0}, {:?}, {} nights played", planned.cost, planned.standing, planned.replications);
        for group in &planned.groups {
            println!("  {:12} {:?}", group.name, group.agents);
        }
        for pool in &planned.pools {
            println!("  {pool:?}");
        }
        for held in planned.worst() {
            println!("  asked {}, seen {:.3?} {:.3?}", held.asked, held.seen.mean, held.seen.ci95);
        }
        for rule in &planned.compared {
            println!("  {}: {:.0}, made to hold {:.0?}", rule.name, rule.cost, rule.cost_when_it_holds);
        }
    }
    Ok(())
}
