//! `tidegate plan --why` as a planner meets it: a sum that adds up, its page's transcript, and questions that cannot be answered.
//!
//! What the parts are worth is proved in `sim/plan/tests/apart.rs`.

use crate::support::run::tidegate;
use serde_json::Value;
use std::path::{Path, PathBuf};

const SCENARIO: &str = "examples/scenarios/two-desks.toml";

fn at(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

/// The page shows the end of what is printed: the plan before it is another page's.
#[test]
fn the_page_shows_what_the_command_prints() {
    let page = std::fs::read_to_string(at("docs/guides/planning/why.md")).expect("read");
    let command = format!("$ tidegate plan {SCENARIO} --why\n");
    let shown = page.split_once(&command).and_then(|(_, rest)| rest.split_once("```")).expect("a transcript").0;
    let ran = tidegate(["plan".as_ref(), at(SCENARIO).as_os_str(), "--why".as_ref()]).ends(0, &[]);
    let why = shown.strip_prefix("[…]\n").expect("the plan is left out");
    assert!(ran.out.contains(why), "the page shows\n{why}\nand the command prints\n{}", ran.out);
}

#[test]
fn a_wrong_question_is_told_before_the_search() {
    for asked in ["08:59", "15:00", "sales desk", "3/10:00"] {
        let words = ["is neither a time in the scenario nor a group", "within 6 h of 09:00", "service, both"];
        let ran = tidegate(["plan".as_ref(), at(SCENARIO).as_os_str(), "--why".as_ref(), asked.as_ref()]).ends(3, &words);
        assert_eq!(ran.out, "");
    }
}

#[test]
fn a_wrong_order_is_told_before_the_search() {
    let plan = |order: &str| tidegate(["plan", &at(SCENARIO).display().to_string(), "--json", "--why", "--order", order]);
    plan("chance").ends(2, &["write one of randomness, abandonment, pooling"]);
    plan("pooling,pooling").ends(3, &["--order: pooling is listed twice; name each cause once"]);
}

mod nightly {
    use super::{SCENARIO, Value, at, tidegate};

    #[test]
    fn parts_of_an_interval_sum_to_its_people() {
        let ran = tidegate(["--lang", "zh", "plan", &at(SCENARIO).display().to_string(), "--json", "--why", "11:30"]).ends(0, &[]);
        let answer: Value = serde_json::from_str(&ran.out).expect("JSON");
        let why = &answer["why"];
        let parts = why["parts"].as_object().expect("parts");
        let sum: f64 = parts.values().map(|part| part["mean"].as_f64().expect("a mean")).sum();
        // The interval from 11:00 to 13:00 is the second.
        let planned: u64 =
            answer["groups"].as_array().expect("groups").iter().filter_map(|group| group["agents"][1].as_u64()).sum();
        assert!((sum - planned as f64).abs() < 1e-6, "{planned} people: {why:#}");
        for name in ["load", "randomness", "abandonment", "pooling", "variation"] {
            assert!(parts[name]["ci95"].is_array() && parts[name]["n"].as_u64() >= Some(16), "{name}: {why:#}");
        }
        assert_eq!(why["adds_up"], true, "{why:#}");
    }

    /// In one order a cause has what it changes when it is added to those before it: help across queues is worth nothing while nobody waits.
    #[test]
    fn causes_come_in_the_order_that_is_asked_for() {
        let plan = |order: &str| tidegate(["plan", &at(SCENARIO).display().to_string(), "--json", "--why", "--order", order]);
        let answer: Value = serde_json::from_str(&plan("pooling,randomness").ends(0, &[]).out).expect("JSON");
        let why = &answer["why"];
        assert_eq!(why["order"], serde_json::json!(["pooling", "randomness", "abandonment", "variation"]), "{why:#}");
        assert!(why["parts"]["pooling"]["mean"].as_f64().expect("a mean").abs() < 1e-9, "{why:#}");
        let sum: f64 = why["parts"].as_object().expect("parts").values().filter_map(|part| part["mean"].as_f64()).sum();
        assert!((sum - why["planned"].as_f64().expect("people")).abs() < 1e-6, "{why:#}");
    }
}
