//! A day end to end: a requirement becomes shifts, the floor plays them, what is missed is repaired, and a roster that went through a file
//! scores as it did before.

use crate::rostering::kit::{centre, cover, need};
use tidegate_core::policy::WholePolicy;
use tidegate_plan::exchange::{read_roster, write_roster};
use tidegate_plan::roster::{Repaired, repair};
use tidegate_plan::shifts::Why;
use tidegate_plan::solve::Options;
use tidegate_plan::{Planner, Staffing};
use tidegate_sim::run::Alone;
use tidegate_sim::scenario::Scenario;

const TOP: &str = "length = \"8h\"\ngrid = \"30min\"";
const PLAN: &str = r#"[plan]
begins = "2026-11-11T08:00+08:00"
confidence = 0.9
cost = { both = 1.3 }
[[plan.target]]
served_within = 0.8
[[plan.shift]]
name = "long"
lasts = "6h"
latest = "2h"
break = [{ earliest = "2h", latest = "3.5h", lasts = "30min" }]
[[plan.shift]]
name = "short"
lasts = "4h"
"#;

/// The day with few replications.
fn day() -> (Scenario, WholePolicy) {
    let (scenario, policy) = centre(TOP, PLAN);
    (Scenario { replications: 12, ..scenario }, policy)
}

fn planner<'a>(scenario: &'a Scenario, policy: &'a WholePolicy, seed: u64) -> Planner<'a> {
    Planner::new(scenario, policy, &Alone).with_seed(seed)
}

fn repaired(scenario: &Scenario, policy: &WholePolicy, one: f64, both: f64) -> Repaired {
    let need = need(0.5, &[&[one; 16], &[both; 16]]);
    repair(&planner(scenario, policy, 7), &need, &Options::default()).unwrap_or_else(|error| panic!("{error}")).0
}

#[test]
fn what_is_missed_is_repaired_and_a_roster_comes_back_as_good() {
    let (scenario, policy) = day();
    let made = repaired(&scenario, &policy, 5.0, 2.0);
    assert!(made.rounds > 0, "five and two are too few to begin with");
    assert!(made.scored.holds, "{:?}", made.scored.targets);
    let written = write_roster(&scenario, &made.roster).expect("it has moments");
    let back = read_roster(&scenario, "roster.csv", &written).unwrap_or_else(|faults| panic!("{faults}"));
    assert_eq!(back.on(&scenario), made.roster.on(&scenario), "another floor came back");
    // Other customers: the level lies within both intervals of it.
    let (again, _) = planner(&scenario, &policy, 4_711).score(&back, &Options::default()).unwrap_or_else(|error| panic!("{error}"));
    let level = |of: &tidegate_plan::roster::Scored| of.report.all.service_level.served_within_of_offered;
    let (before, after) = (level(&made.scored), level(&again));
    let apart = (before.mean.unwrap_or(0.0) - after.mean.unwrap_or(1.0)).abs();
    let band = before.half_width().unwrap_or(0.0) + after.half_width().unwrap_or(0.0);
    assert!(apart <= band, "{before:?} before, {after:?} after");
    // One agent fewer all day is seen.
    let mut fewer = back;
    fewer.people.truncate(fewer.people.len() / 2);
    let (worse, _) =
        planner(&scenario, &policy, 4_711).score(&fewer, &Options::default()).unwrap_or_else(|error| panic!("{error}"));
    assert!(!worse.holds && level(&worse).mean < after.mean, "{worse:?}");
}

#[test]
fn rounds_end_and_the_result_says_so() {
    let (mut scenario, policy) = day();
    for rule in &mut scenario.plan.as_mut().expect("a plan").shift {
        rule.agents_max = Some(2);
    }
    let made = repaired(&scenario, &policy, 6.0, 3.0);
    assert!(!made.scored.holds && made.scored.targets.iter().any(|target| !target.holds));
    assert!(made.cover.gaps.iter().any(|gap| matches!(gap.why, Why::Full(_))), "{:?}", made.cover.gaps);
}

#[test]
fn more_agents_are_worth_less_and_less() {
    let (scenario, policy) = day();
    let staff = Staffing { interval: scenario.grid, agents: vec![vec![6; 16], vec![3; 16]] };
    let file = planner(&scenario, &policy, 3).need(&staff).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((file.intervals.len(), file.intervals[1].to_string().as_str()), (16, "2026-11-11T08:30+08:00"));
    for set in &file.skill_sets {
        assert!(set.gain.iter().all(|curve| curve.windows(2).all(|pair| pair[0].contacts >= pair[1].contacts)));
        let first: f64 = set.gain.iter().map(|curve| curve[0].contacts).sum();
        let last: f64 = set.gain.iter().map(|curve| curve[3].contacts).sum();
        assert!(first > last && last >= 0.0 && first > 16.0, "{}: {first} and {last}", set.name);
    }
    let again = planner(&scenario, &policy, 3).need(&staff).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(again, file);
}

/// The size that the planner promises: 96 intervals, three groups, six kinds of shift. `cargo test` tells how long it takes. Shifts begin
/// every hour, nightly every half.
#[test]
fn a_day_of_quarters_is_covered_or_named() {
    let hour = |h: usize| {
        [
            2.0, 2.0, 2.0, 3.0, 5.0, 9.0, 14.0, 19.0, 23.0, 24.0, 22.0, 19.0, 18.0, 20.0, 22.0, 21.0, 18.0, 14.0, 10.0, 8.0, 6.0,
            4.0, 3.0, 2.0,
        ][h]
    };
    let every = if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1") { "30min" } else { "1h" };
    let mut plan = String::from("[plan]\ncost = { both = 1.3, third = 1.1 }\n");
    for (name, lasts, earliest, latest, breaks) in [
        ("early", 8.0, 4, 8, 2),
        ("day", 9.0, 6, 10, 3),
        ("late", 8.0, 11, 15, 2),
        ("night", 8.0, 0, 16, 2),
        ("morning", 4.0, 6, 10, 0),
        ("evening", 5.0, 15, 19, 1),
    ] {
        let pause = |i: usize| {
            format!(
                "{{ earliest = \"{}min\", latest = \"{}min\", lasts = \"{}min\" }}",
                90 + 135 * i,
                165 + 135 * i,
                if i == 1 { 30 } else { 15 }
            )
        };
        let breaks: Vec<String> = (0..breaks).map(pause).collect();
        plan += &format!(
            "[[plan.shift]]\nname = \"{name}\"\nlasts = \"{lasts}h\"\nearliest = \"{earliest}h\"\nlatest = \"{latest}h\"\nevery = \"{every}\"\nbreak = [{}]\n",
            breaks.join(", ")
        );
    }
    let (mut scenario, policy) = centre("length = \"24h\"\ngrid = \"15min\"", "[plan]\n");
    let mut third = scenario.group[1].clone();
    third.name = "third".into();
    third.skills.remove("a");
    scenario.group.push(third);
    let text = scenario.to_toml().expect("it is written");
    let head = text.split("[plan]").next().unwrap_or_default();
    let scenario = tidegate_sim::scenario::parse("day", &format!("{head}\n{plan}")).unwrap_or_else(|errors| panic!("{errors}"));
    let level = |share: f64| (0..96).map(|i| share * hour(i / 4)).collect::<Vec<f64>>();
    let found = cover(&scenario, &policy, &need(0.25, &[&level(1.0), &level(0.4), &level(0.25)])).expect("a cover");
    for (group, share) in found.groups.iter().zip([1.0, 0.4, 0.25]) {
        println!(
            "{}: {} shifts, {} hours for {} needed",
            group.name,
            group.shifts,
            group.hours,
            share * (0..24).map(hour).sum::<f64>()
        );
    }
    println!("cost {}, price {} (at least {}), {} gaps", found.cost, found.price, found.price_at_least, found.gaps.len());
    assert!(found.price <= 1.1 * found.price_at_least, "{} is far from {}", found.price, found.price_at_least);
    for slot in 0..96 {
        let there: f64 = found.groups.iter().map(|group| group.there[slot]).sum();
        let needed = 1.65 * hour(slot / 4);
        let named = found.gaps.iter().any(|gap| (gap.from_min..gap.until_min).contains(&(15 * slot as u64)));
        assert!(there + 1e-6 >= needed || named, "{there} of {needed} in quarter {slot}, and nothing said");
    }
}
