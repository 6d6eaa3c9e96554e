//! Plans beside needs that are known exactly: one pool by Erlang's formula, an N-model by its Markov chain.
//!
//! The chain of the N-model (`examples/scenarios/n-model.toml` with other numbers of agents; at most 20 waiting a class) was solved by a
//! program that shares no code with this one; at 4 and 7 agents it gives the values that `sim/tests/floor/exact.rs` holds the floor to.

use std::cell::Cell;
use tidegate_plan::{Effort, PlanError, Planned, Planner, Standing};
use tidegate_sim::erlang::{Agents, Demand, Formula, Patience, ServiceLevelKind, Target, Waiting, agents_for};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Alone, Crew, Part};
use tidegate_sim::scenario::parse;

const EFFORT: Effort = Effort { look: 40_000, judgement: 400_000 };

fn planned(text: &str) -> Result<Planned, PlanError> {
    planned_by(&Alone, EFFORT, text)
}

fn planned_by(crew: &dyn Crew, effort: Effort, text: &str) -> Result<Planned, PlanError> {
    let scenario = parse("test.toml", text).unwrap_or_else(|errors| panic!("{errors}"));
    let policy = scenario.policy_text.clone().expect("the policy is inside");
    let setup = Setup::new(scenario, "test.toml", text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"));
    Planner::of(&setup, crew).with_seed(1).with_effort(effort).plan()
}

fn pool(more: &str) -> String {
    let policy = "name = \"plain\"\ndefault_queue = \"a\"\ndefault_class = \"all\"\nskills = [\"a\"]\n[[class]]\nname = \"all\"\n[[queue]]\n\
                  name = \"a\"\n  [[queue.step]]\n  name = \"own\"\n  requires = { a = 1 }\n";
    format!(
        "name = \"pool\"\npolicy_text = '''\n{policy}'''\nlength = \"12h\"\nwarm_up = \"2h\"\ncool_down = \"1h\"\nat_end = \"stop\"\ngrid = \"12h\"\n\
         [[demand]]\nname = \"a\"\narrivals = {{ rate = \"4/min\" }}\nhandle = {{ kind = \"exponential\", mean = \"5min\" }}\n\
         patience = {{ kind = \"exponential\", mean = \"2min\" }}\n[[group]]\nname = \"g\"\nskills = {{ a = 1 }}\nstaffing = {{ agents = 9 }}\n{more}"
    )
}

#[test]
fn one_pool_needs_what_erlang_says() {
    let kind = ServiceLevelKind::ServedWithinOfOffered;
    let target = [Target::ServiceLevel { kind, share: 0.8, within: 20.0 }];
    let demand = Demand::new(4.0 / 60.0, 300.0).expect("a load");
    let need = agents_for(Formula::Queue(Patience::Exponential { mean: 120.0 }), demand, &target).expect("reachable");
    let found = planned(&pool("[plan]\n[[plan.target]]\nserved_within = 0.8\n")).expect("a plan");
    assert_eq!(found.standing, Standing::Shown);
    assert_eq!(found.groups[0].agents, [need.agents]);
    // The search leaves room for the judgement's error, so it asks for a little more than the formula.
    let over = found.groups[0].fractional[0] - need.fractional;
    assert!((-0.1..0.35).contains(&over), "{} is not {}", found.groups[0].fractional[0], need.fractional);
}

#[test]
fn each_interval_needs_what_erlang_says_of_it() {
    let text = pool("[plan]\n[[plan.target]]\nserved_within = 0.8\nover = \"interval\"\n");
    let text = text.replace("grid = \"12h\"", "grid = \"6h\"");
    let text = text.replace("{ rate = \"4/min\" }", "{ grid = \"6h\", contacts = [720, 1440] }");
    let found = planned(&text).expect("a plan");
    assert_eq!((found.standing, found.targets.len()), (Standing::Shown, 2));
    for (agents, rate) in found.groups[0].agents.iter().zip([2.0, 4.0]) {
        let kind = ServiceLevelKind::ServedWithinOfOffered;
        let target = [Target::ServiceLevel { kind, share: 0.8, within: 20.0 }];
        let demand = Demand::new(rate / 60.0, 300.0).expect("a load");
        let need = agents_for(Formula::Queue(Patience::Exponential { mean: 120.0 }), demand, &target).expect("reachable").agents;
        assert!((need..=need + 1).contains(agents), "{agents} are planned, {need} are needed at {rate} a minute");
    }
}

/// Half of the contacts never need an agent where the assistant has a slot for them, which keeps it busy for a minute.
#[test]
fn slots_of_an_assistant_are_taken_where_they_are_cheaper_than_agents() {
    let plan = |slot: f64| {
        let text =
            pool(&format!("[plan]\nai = {{ bot = {{ cost = {slot}, least = 1 }} }}\n[[plan.target]]\nserved_within = 0.8\n"));
        let bot = "[[ai]]\nname = \"bot\"\nslots = 30\ncontainment = { a = 0.5 }\nlatency = { kind = \"exponential\", mean = \"1min\" }\n\
                   hand_over_after = { kind = \"exponential\", mean = \"1min\" }\n[[group]]\n";
        // What is compared are whole agents, several of them: a short look shows it.
        let effort = Effort { look: 20_000, judgement: 100_000 };
        planned_by(&Alone, effort, &text.replace("[[group]]\n", bot)).expect("a plan")
    };
    let (cheap, dear) = (plan(0.01), plan(8.0));
    assert!(cheap.standing == Standing::Shown && dear.standing == Standing::Shown);
    // Four are busy on average; a slot that saves two agents and costs eight is not worth it.
    assert!((5..=30).contains(&cheap.pools[0].slots) && dear.pools[0].slots <= 2, "{:?}, {:?}", cheap.pools, dear.pools);
    assert!(cheap.groups[0].agents[0] + 6 <= dear.groups[0].agents[0], "{:?}, {:?}", cheap.groups, dear.groups);
}

#[test]
fn what_nobody_reaches_is_answered_with_the_best() {
    let text = pool("[plan]\nmost = { g = 15 }\n[[plan.target]]\nabandoned = 0.05\n");
    let Err(PlanError::Unreachable { best }) = planned(&text) else { panic!("5 % was reached") };
    let demand = Demand::new(4.0 / 60.0, 300.0).expect("a load");
    let agents = Agents::new(15.0).expect("agents");
    let exact = Waiting::new(agents, demand, Patience::Exponential { mean: 120.0 }).expect("a pool").p_abandon();
    let [low, high] = best[0].seen.ci95.expect("an interval");
    assert!(best.len() == 1 && low - 0.003 < exact && exact < high + 0.003, "{best:?} is not {exact}");
}

/// Wants the result after so many runs.
struct Impatient(Cell<u32>);

impl Crew for Impatient {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let numbers = if self.stopped() { &numbers[..1] } else { numbers };
        self.0.set(self.0.get().saturating_sub(1));
        Alone.play(numbers, new_part, play)
    }

    fn stopped(&self) -> bool {
        self.0.get() == 0
    }
}

#[test]
fn whoever_stops_it_has_the_best_so_far() {
    let text = pool("[plan]\n[[plan.target]]\nserved_within = 0.8\n");
    assert_eq!(planned_by(&Impatient(Cell::new(3)), EFFORT, &text), Err(PlanError::Stopped));
    let found = planned_by(&Impatient(Cell::new(25)), EFFORT, &text).expect("a plan was there");
    assert_eq!(found.standing, Standing::Stopped);
    assert!((20..30).contains(&found.groups[0].agents[0]), "{found:?}");
}

/// (agents of pool one, of pool two, share of the second class that hangs up, of all).
const N_MODEL: [(u32, u32, f64, f64); 38] = [
    (0, 11, 0.0433, 0.0991),
    (0, 12, 0.0297, 0.0636),
    (0, 13, 0.0195, 0.0392),
    (1, 9, 0.0714, 0.1482),
    (1, 10, 0.0506, 0.0996),
    (1, 11, 0.0343, 0.0640),
    (1, 12, 0.0223, 0.0395),
    (2, 8, 0.0868, 0.1492),
    (2, 9, 0.0604, 0.1004),
    (2, 10, 0.0405, 0.0647),
    (2, 11, 0.0260, 0.0400),
    (3, 7, 0.1093, 0.1512),
    (3, 8, 0.0745, 0.1021),
    (3, 9, 0.0491, 0.0659),
    (3, 10, 0.0312, 0.0408),
    (4, 6, 0.1437, 0.1556),
    (4, 7, 0.0957, 0.1054),
    (4, 8, 0.0619, 0.0683),
    (4, 9, 0.0386, 0.0423),
    (5, 5, 0.1989, 0.1656),
    (5, 6, 0.1297, 0.1125),
    (5, 7, 0.0821, 0.0730),
    (5, 8, 0.0502, 0.0453),
    (6, 4, 0.2888, 0.1876),
    (6, 5, 0.1863, 0.1277),
    (6, 6, 0.1159, 0.0827),
    (6, 7, 0.0696, 0.0511),
    (6, 8, 0.0403, 0.0303),
    (7, 4, 0.2802, 0.1581),
    (7, 5, 0.1746, 0.1025),
    (7, 6, 0.1038, 0.0631),
    (7, 7, 0.0591, 0.0371),
    (8, 4, 0.2730, 0.1398),
    (8, 5, 0.1649, 0.0868),
    (8, 6, 0.0940, 0.0508),
    (9, 4, 0.2675, 0.1292),
    (9, 5, 0.1576, 0.0774),
    (0, 10, 0.0604, 0.1477),
];

/// Two skills, one pool that has both: the cheapest of all plans, by exhaustive search over exact values. The case between the others
/// is played nightly.
#[test]
fn an_n_model_costs_what_the_cheapest_of_all_plans_costs() {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/scenarios/n-model.toml");
    let example = std::fs::read_to_string(path).expect("the example").replace("grid = \"30min\"", "grid = \"5h\"");
    let cases = [(0.10, 0.09, 1.15), (0.07, 0.09, 1.6), (0.14, 0.09, 1.15)];
    let nightly = std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1");
    for (second, all, both_cost) in cases.into_iter().take(if nightly { 3 } else { 2 }) {
        let asked = format!(
            "\n[plan]\ncost = {{ two = {both_cost} }}\n[[plan.target]]\nabandoned = {all}\n[[plan.target]]\ndemand = \"second\"\nabandoned = {second}\n"
        );
        let cost = |one: u32, two: u32| 5.0 * (f64::from(one) + both_cost * f64::from(two));
        let good = N_MODEL.iter().filter(|plan| plan.2 <= second && plan.3 <= all);
        let cheapest = good.clone().map(|plan| cost(plan.0, plan.1)).fold(f64::INFINITY, f64::min);
        let found = planned(&(example.clone() + &asked)).expect("a plan");
        let (one, two) = (found.groups[0].agents[0], found.groups[1].agents[0]);
        println!("second {second}, all {all}, cost {both_cost}: {one} and {two} cost {}, the cheapest {cheapest}", found.cost);
        assert_eq!(found.standing, Standing::Shown);
        assert!(good.clone().any(|plan| (plan.0, plan.1) == (one, two)), "{one} and {two} do not hold exactly");
        assert!(found.cost <= 1.02 * cheapest, "{one} and {two} cost {}, the cheapest {cheapest}", found.cost);
    }
}
