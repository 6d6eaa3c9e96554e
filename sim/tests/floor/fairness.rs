//! Fairness among equal agents, and waits by customer class: the figure that is promised, recounted, bounded, merged.
//!
//! Twenty equal agents at load 0.85 under longest idle: Jain's index over windows of an hour is 0.98 at least, and the lower end of
//! its interval too. The index is counted once more here from what the floor tells, in floating point and by windows. Seeds are fixed.

use crate::floor::kit::{erlang, setup};
use std::collections::BTreeMap;
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::run::{Alone, Outcome, RunConfig, simulate};
use tidegate_sim::scenario::parse;

const HOUR_MS: u64 = 3_600_000;

fn outcome(setup: &Setup, replications: u64, shard: (u64, u64)) -> Outcome {
    let config = RunConfig { seed: 618, replications, antithetic: false, precision: None, shard };
    Outcome::new(setup, "none".into(), config.seed, false, simulate(setup, &config, &Alone))
}

#[test]
fn equal_agents_are_evenly_busy_under_longest_idle() {
    // 17 of 20 busy on average.
    let busy = outcome(&erlang("8h", "warm_up = \"1h\"", 340.0, 180.0, 20, None), 30, (1, 1));
    let fairness = busy.report.groups[0].fairness;
    let (jain, [low, _]) = (fairness.jain.mean.expect("twenty to compare"), fairness.jain.ci95.expect("30 replications"));
    println!("load 0.85: Jain {jain:.5}, from {low:.5}; longest idle gap {:.1} s", fairness.idle_gap_s.mean.unwrap_or(0.0));
    assert!(low >= 0.98, "Jain's index {jain} with an interval from {low}");
    // Where nearly nobody comes, chance alone makes an hour uneven: the index sees it.
    let idle = outcome(&erlang("8h", "", 5.0, 180.0, 20, None), 10, (1, 1)).report.groups[0].fairness;
    assert!(idle.jain.mean.is_some_and(|jain| jain < 0.5), "{idle:?}");
    assert!(idle.idle_gap_s.mean.is_some_and(|gap| gap > 3_600.0), "{idle:?}");
}

/// Busy time by agent and hour, from the floor's own story.
#[test]
fn the_index_is_the_one_that_the_story_gives() {
    let setup = erlang("6h", "at_end = \"stop\"", 150.0, 240.0, 12, Some(60.0));
    let (mut since, mut busy) = (BTreeMap::<u32, u64>::new(), BTreeMap::<(u64, u32), u64>::new());
    let mut add = |agent: u32, from: u64, until: u64| {
        (from / HOUR_MS..=until / HOUR_MS).for_each(|hour| {
            let part = until.min((hour + 1) * HOUR_MS).saturating_sub(from.max(hour * HOUR_MS));
            *busy.entry((hour, agent)).or_default() += part;
        });
    };
    let mut tallies = setup.tallies();
    let found = setup.replicate_observed(7, 0, &mut tallies, &mut |happened| match happened {
        Happened::Meets { at_ms, agent, .. } => _ = since.insert(agent, at_ms),
        Happened::Releases { at_ms, agent, .. } => {
            let from = since.remove(&agent).expect("it had one");
            add(agent, from, at_ms);
        }
        _ => {}
    });
    since.iter().for_each(|(agent, from)| add(*agent, *from, 6 * HOUR_MS));
    let jain = |hour: u64| {
        let x: Vec<f64> = (0..12).map(|agent| *busy.get(&(hour, agent)).unwrap_or(&0) as f64).collect();
        let sum = x.iter().sum::<f64>();
        sum * sum / (12.0 * x.iter().map(|x| x * x).sum::<f64>())
    };
    let told = (0..6).map(jain).sum::<f64>() / 6.0;
    let counted = found.fairness[0];
    assert_eq!(counted.windows, 6);
    let counted = counted.jain_ppm as f64 / 6e6;
    assert!((told - counted).abs() < 1e-4, "{told} told, {counted} counted");
}

const CLASSES: &str = "name = \"classes\"\ndefault_queue = \"a\"\ndefault_class = \"all\"\nskills = [\"a\"]\n[[class]]\nname = \"all\"\n\
    [[class]]\nname = \"vip\"\nhead_start = \"10min\"\n[[queue]]\nname = \"a\"\n[[queue.step]]\nname = \"own\"\nrequires = { a = 1 }\n";

fn of_classes(goals: &str) -> String {
    let demand = |name: &str, class: &str, rate: u32| {
        format!(
            "[[demand]]\nname = \"{name}\"\nqueue = \"a\"\n{class}arrivals = {{ rate = \"{rate}/h\" }}\n\
             handle = {{ kind = \"exponential\", mean = \"3min\" }}\n"
        )
    };
    format!(
        "name = \"classes\"\nlength = \"8h\"\n{}{}{}[[group]]\nname = \"g\"\nskills = {{ a = 1 }}\nstaffing = {{ agents = 10 }}\n{goals}",
        demand("usual", "", 120),
        demand("also usual", "class = \"all\"\n", 40),
        demand("few", "class = \"vip\"\n", 30)
    )
}

#[test]
fn waits_stand_by_class_and_goals_are_held_or_not() {
    let goals = "[fairness]\njain = 0.9\nidle_gap = \"1s\"\nwait = { vip = \"5min\" }\n";
    let setup = setup(&of_classes(goals), CLASSES);
    let whole = outcome(&setup, 12, (1, 1));
    let [all, vip] = &whole.report.classes[..] else { panic!("two classes: {:?}", whole.report.classes) };
    assert_eq!((all.name.as_str(), vip.name.as_str()), ("all", "vip"));
    let demands: u64 = whole.report.demands.iter().map(|demand| demand.wait_s.n).sum();
    assert_eq!(all.wait_s.n + vip.wait_s.n, demands);
    assert!(vip.wait_s.p95 < all.wait_s.p95 && vip.wait_s.p50 <= vip.wait_s.p95 && vip.wait_s.p95 <= vip.wait_s.p99);
    let held: Vec<(&str, Option<bool>)> = whole.goals.iter().map(|goal| (goal.of.as_str(), goal.held)).collect();
    assert_eq!(held, [("g", Some(true)), ("g", Some(false)), ("vip", Some(true))], "{:?}", whole.goals);
    // Shards give the same result, read from their files too.
    let part = |i| {
        let text = serde_json::to_string(&outcome(&setup, 12, (i, 3))).expect("JSON");
        Outcome::read(&text).expect("an outcome")
    };
    let merged = Outcome::merge((1..=3).map(part).collect()).expect("one run");
    assert_eq!(merged, whole);
}

#[test]
fn a_goal_of_nobody_is_told_at_its_place() {
    let told = |goals: &str| {
        let text = format!("policy_text = '''\n{CLASSES}'''\n{}", of_classes(goals));
        let policy = tidegate_core::policy::WholePolicy::parse("policy", CLASSES).expect("a policy");
        let checked = parse("test.toml", &text).and_then(|scenario| scenario.check_against(&policy, "test.toml", &text));
        checked.expect_err("a fault").to_string()
    };
    for (goals, expected) in [
        ("[fairness]\nwait = { vpi = \"30s\" }\n", "fairness.wait.vpi"),
        ("[fairness]\njain = 1.2\n", "fairness.jain: 1.2 is not a valid Jain's index"),
        ("[fairness]\nidle_gap = \"0s\"\n", "fairness.idle_gap"),
    ] {
        let said = told(goals);
        assert!(said.contains(expected) && said.starts_with("test.toml:"), "{said}");
    }
}
