//! Judging the rules of shifts: what contradicts itself whatever is needed, told at its line with a remedy.
//!
//! What depends on how many are needed when (a kind of shift that nobody can take at noon, too few people) is told by the planner, which
//! knows the requirement. Limits are stated here and tested at them, one above and ten times above.

use super::check::{Faults, ROWS_MAX};
use super::file::Scenario;
use super::plan::Plan;
use super::quantity::Span;
use super::rules::ShiftRule;
use std::collections::BTreeSet;

/// Most kinds of shift.
pub const KINDS_MAX: usize = 64;
/// Most breaks in a shift.
pub const BREAKS_MAX: usize = 8;
/// Most people that a group names.
pub const PEOPLE_MAX: usize = 10_000;

const DAY_MIN: u64 = 24 * 60;

pub(super) fn check(plan: &Plan, scenario: &Scenario, faults: &mut Faults<'_>) {
    faults.count("plan.shift", plan.shift.len() as u64, 0, KINDS_MAX as u64);
    faults.names("plan.shift", plan.shift.iter().map(|rule| &rule.name));
    for (i, rule) in plan.shift.iter().enumerate() {
        kind(&format!("plan.shift[{i}]"), rule, scenario, faults);
    }
    people(plan, scenario, faults);
    faults.not_negative("plan.cover.over", plan.cover.over);
    if !(plan.cover.under.is_finite() && plan.cover.under > 1.0) {
        let problem =
            format!("{}: understaffing costs no more than working, so the cheapest schedule would be empty", plan.cover.under);
        faults.add("plan.cover.under", problem, "write a finite number above 1, usually 20 to 1000");
    }
    if let Some(begins) = plan.begins.filter(|begins| begins.clock() != scenario.start) {
        let problem = format!("its time of day is {}, but the scenario starts at {}", begins.clock(), scenario.start);
        faults.add("plan.begins", problem, "make begins and start agree");
    }
}

/// Whole minutes of a span, or a fault.
fn minutes(field: &str, span: Span, faults: &mut Faults<'_>) -> u64 {
    if !span.whole_ms().is_multiple_of(60_000) {
        faults.add(field, "not a whole number of minutes", "write 15min, 7.5h");
    }
    span.whole_ms() / 60_000
}

fn kind(at: &str, rule: &ShiftRule, scenario: &Scenario, faults: &mut Faults<'_>) {
    let path = |field: &str| format!("{at}.{field}");
    known_groups(&path("group"), &rule.group, scenario, faults);
    let lasts = minutes(&path("lasts"), rule.lasts, faults);
    faults.count(&path("lasts"), lasts, 1, DAY_MIN);
    let earliest = minutes(&path("earliest"), rule.earliest, faults);
    let length = scenario.length.whole_ms() / 60_000;
    // A scenario of exactly one day repeats, so its last shift continues at its start.
    if earliest + lasts > length && length != DAY_MIN {
        let problem =
            format!("a shift of {lasts} min starting at minute {earliest} ends after the scenario, which lasts {length} min");
        faults.add(&path("earliest"), problem, "start earlier, shorten the shift, or plan exactly 24h or whole weeks");
    }
    if earliest >= DAY_MIN {
        faults.add(
            &path("earliest"),
            "start times repeat every 24 hours, so the earliest must be on the first day",
            "write less than 24h",
        );
    }
    if let Some(latest) = rule.latest {
        let latest = minutes(&path("latest"), latest, faults);
        if latest < earliest {
            faults.add(&path("latest"), "the latest start is before the earliest", "swap them; past midnight write 26h for 02:00");
        } else if latest - earliest >= DAY_MIN {
            faults.add(
                &path("latest"),
                "the latest start is 24 hours or more after the earliest, but start times repeat every 24 hours",
                "narrow the window",
            );
        }
    }
    if let Some(every) = rule.every {
        let every = minutes(&path("every"), every, faults);
        faults.count(&path("every"), every, 1, DAY_MIN);
    }
    if rule.agents_max == Some(0) {
        faults.add(&path("agents_max"), "no agent may work this shift", "remove the shift, or allow at least one agent");
    }
    breaks(at, rule, lasts, faults);
}

fn breaks(at: &str, rule: &ShiftRule, lasts: u64, faults: &mut Faults<'_>) {
    faults.count(&format!("{at}.break"), rule.pauses.len() as u64, 0, BREAKS_MAX as u64);
    let mut free_from = 1;
    for (i, pause) in rule.pauses.iter().enumerate() {
        let at = format!("{at}.break[{i}]");
        let earliest = minutes(&format!("{at}.earliest"), pause.earliest, faults);
        let latest = minutes(&format!("{at}.latest"), pause.latest(), faults);
        let long = minutes(&format!("{at}.lasts"), pause.lasts, faults);
        faults.count(&format!("{at}.lasts"), long, 1, DAY_MIN);
        if latest < earliest {
            faults.add(&format!("{at}.latest"), "the latest start is before the earliest", "swap them");
        }
        if earliest < free_from {
            let problem = match i {
                0 => "the break could start at the very start of the shift".into(),
                _ => format!("the break could start before break {i} has ended, at minute {free_from}"),
            };
            faults.add(&format!("{at}.earliest"), problem, "put the windows in order, with work before the first");
        }
        if latest + long >= lasts {
            let problem = format!("a break of {long} min starting at minute {latest} does not end before the shift of {lasts} min");
            faults.add(&format!("{at}.latest"), problem, "start it earlier, or lengthen the shift");
        }
        free_from = latest + long;
    }
}

fn people(plan: &Plan, scenario: &Scenario, faults: &mut Faults<'_>) {
    minutes("plan.people.rest", plan.people.rest, faults);
    faults.count("plan.people.rest", plan.people.rest.whole_ms() / 60_000, 0, 7 * DAY_MIN);
    if let Some(shifts) = plan.people.shifts_a_week {
        faults.count("plan.people.shifts_a_week", shifts.into(), 1, 14);
    }
    faults.count("plan.people.names", plan.people.names.len() as u64, 0, ROWS_MAX as u64);
    let mut seen = BTreeSet::new();
    for (group, names) in &plan.people.names {
        let field = format!("plan.people.names.{group}");
        known_groups(&field, std::slice::from_ref(group), scenario, faults);
        faults.count(&field, names.len() as u64, 1, PEOPLE_MAX as u64);
        for name in names {
            if name.trim() != name || name.is_empty() || name.len() > 256 || name.chars().any(char::is_control) {
                faults.add(
                    &field,
                    format!("{name:?} is not a valid name"),
                    "write 1 to 256 bytes without control characters or outer spaces",
                );
            } else if !seen.insert(name) {
                faults.add(&field, format!("duplicate name \"{name}\""), "give each agent one group and a unique name");
            }
        }
    }
}

fn known_groups(field: &str, groups: &[String], scenario: &Scenario, faults: &mut Faults<'_>) {
    for name in groups.iter().filter(|name| !scenario.group.iter().any(|group| group.name == **name)) {
        let names: Vec<String> = scenario.group.iter().map(|group| group.name.clone()).collect();
        faults.unknown(field, name, &names);
    }
}
