//! What no shift covers is named, with the reason and a remedy.

use crate::rostering::kit::{centre, cover, need};
use tidegate_plan::shifts::{Cover, Gap, ShiftsError, Why};

const TOP: &str = "length = \"8h\"\ngrid = \"1h\"";

#[track_caller]
fn covered(plan: &str, one: f64) -> Cover {
    let (scenario, policy) = centre(TOP, plan);
    cover(&scenario, &policy, &need(1.0, &[&[one; 8], &[0.0; 8]])).unwrap_or_else(|error| panic!("{error}"))
}

#[track_caller]
fn check(plan: &str, one: f64, from: u64, until: u64, why: &Why, words: &str) {
    let gaps: Vec<Gap> = covered(plan, one).gaps;
    let found = gaps.iter().find(|gap| gap.why == *why).unwrap_or_else(|| panic!("{gaps:#?}"));
    assert_eq!((found.from_min, found.until_min, found.group.as_str()), (from * 60, until * 60, "one"), "{found}");
    assert!(found.to_string().contains(words), "{found}");
}

#[test]
fn a_day_that_is_covered_has_no_gap() {
    let all = covered("[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\n", 3.0);
    assert_eq!((all.gaps, all.cost, all.groups[0].shifts), (Vec::new(), 24.0, 3));
}

#[test]
fn hours_that_no_shift_reaches() {
    let plan = "[[plan.shift]]\nname = \"late\"\nlasts = \"4h\"\nearliest = \"2h\"\nlatest = \"4h\"\n";
    check(plan, 3.0, 0, 2, &Why::NoShift, "one, 08:00 to 10:00: 3.00 agents too few: no shift");
}

#[test]
fn a_break_that_everybody_has_at_once() {
    let plan = "[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\nbreak = [{ earliest = \"4h\", lasts = \"1h\" }]\n";
    check(plan, 3.0, 4, 5, &Why::Break(vec!["day".into()]), "\"day\" is always on break then (widen");
    let wide = "[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\nbreak = [{ earliest = \"3h\", latest = \"5h\", lasts = \"1h\" }]\n";
    assert_eq!(covered(wide, 3.0).gaps, Vec::new());
}

#[test]
fn limits_on_kinds_and_people() {
    let full = "[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\nagents_max = 2\n";
    check(full, 3.0, 0, 8, &Why::Full(vec!["day".into()]), "\"day\" has reached agents_max (raise agents_max");
    let few =
        "[plan.people]\nnames = { one = [\"Ann\", \"李雷\"], both = [\"Bo\"] }\n[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\n";
    let cover = covered(few, 4.0);
    assert_eq!((cover.groups[0].shifts, cover.groups[1].shifts), (2, 1), "who knows both stands in");
    check(few, 4.0, 0, 8, &Why::People, "add agents to plan.people.names");
}

#[test]
fn a_gap_that_is_cheaper_than_a_shift() {
    let plan = "[plan.cover]\nunder = 2\n[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\n";
    check(plan, 0.4, 0, 8, &Why::Dearer, "costs more than this gap");
}

#[test]
fn shrinkage_is_divided_in() {
    let (mut scenario, policy) = centre(TOP, "[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\ngroup = [\"one\"]\n");
    let absent = "[{ code = \"sickness\", share = 0.1 }]";
    let text = format!("shrinkage = {absent}");
    let parsed = crate::rostering::kit::text(TOP, "").replace("skills = { a = 1 }", &format!("skills = {{ a = 1 }}\n{text}"));
    scenario.group = tidegate_sim::scenario::parse("absent", &parsed).unwrap_or_else(|errors| panic!("{errors}")).group;
    // 90 of 100 are there; 99 would be too few, 110 are what multiplying gives.
    let found = cover(&scenario, &policy, &need(1.0, &[&[99.5; 8], &[0.0; 8]])).expect("a cover");
    assert_eq!(found.groups[0].shifts + found.groups[1].shifts, 111);
}

#[test]
fn what_cannot_be_planned_is_refused() {
    let (scenario, policy) = centre(TOP, "[plan]\n");
    assert_eq!(cover(&scenario, &policy, &need(1.0, &[&[1.0; 8], &[1.0; 8]])), Err(ShiftsError::NoKind));
    let (scenario, policy) = centre("length = \"7d\"\ngrid = \"1h\"", "[[plan.shift]]\nname = \"odd\"\nlasts = \"7.95h\"\n");
    let fine = cover(&scenario, &policy, &need(1.0, &[&[1.0], &[1.0]]));
    assert!(matches!(fine, Err(ShiftsError::TooFine { slot_min: 3, slots: 3_360 })), "{fine:?}");
    let (scenario, policy) = centre(TOP, "[[plan.shift]]\nname = \"day\"\nlasts = \"8h\"\n");
    assert_eq!(cover(&scenario, &policy, &need(1.0, &[&[1.0]])), Err(ShiftsError::Groups { found: 1, expected: 2 }));
}
