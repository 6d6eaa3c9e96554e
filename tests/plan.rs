//! `tidegate plan` as a planner meets it: figures, the staffed scenario, mistakes, the same bytes on any number of threads.
//!
//! What a plan is worth is proved in `sim/plan/tests`; here stand the face, and the page's transcript.

use crate::support::run::tidegate;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn desk() -> PathBuf {
    root().join("examples/scenarios/two-desks.toml")
}

/// The page shows what two threads printed; one prints the same.
#[test]
fn the_page_is_what_any_number_of_threads_prints() {
    let page = std::fs::read_to_string(root().join("docs/guides/planning/plan.md")).expect("read");
    let block = page.split("```console\n").nth(1).and_then(|rest| rest.split("```").next()).expect("a transcript");
    let (line, expected) = block.split_once('\n').expect("a command and what it prints");
    assert_eq!(line, "$ tidegate plan examples/scenarios/two-desks.toml");
    let printed = tidegate(["plan".as_ref(), desk().as_os_str(), "--threads".as_ref(), "1".as_ref()]).ends(0, &[]).out;
    assert_eq!(printed, expected);
}

/// Ctrl-C before there is a plan; what comes of it later is held by `sim/plan/tests/exact.rs`.
#[test]
fn whoever_interrupts_at_once_is_told_that_there_is_no_plan() {
    let mut child = Command::new(env!("CARGO_BIN_EXE_tidegate"))
        .args(["plan".as_ref(), root().join("examples/scenarios/bank-week.toml").as_os_str()])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("it starts");
    // The line on standard error says that signals are heard from here on.
    let mut errors = child.stderr.take().expect("piped");
    errors.read_exact(&mut [0_u8; 1]).expect("it says that it plans");
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::INT).expect("it lives");
    let ended = child.wait_with_output().expect("it ends");
    let mut rest = String::new();
    errors.read_to_string(&mut rest).expect("text");
    assert_eq!((ended.status.code(), ended.stdout.len()), (Some(1), 0), "{rest}");
    assert!(rest.contains("stopped before there was a plan"), "{rest}");
}

#[test]
fn mistakes_say_where_and_what_to_do() {
    let text = std::fs::read_to_string(desk()).expect("the example");
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("desk.toml");
    let served = "served_within = 0.8";
    assert!(text.contains(served) && text.contains("[plan]"), "the example has changed");
    let without = text.split("[plan]").next().unwrap_or_default().to_owned();
    for (changed, words) in [
        (without, ["desk.toml:1:1: plan: the scenario has no target", "write [[plan.target]]"]),
        (text.replace(served, "served_within = 80"), ["plan.target[0].served_within: 80 is not a valid target", "0.8 for 80 %"]),
        (text.replace(served, "served_within = 0.8\nabandoned = 0.1"), ["plan.target[0]: a target needs exactly one", "keep one"]),
        (
            text.replace(served, "served_within = 0.8\ndemand = \"sails\""),
            ["unknown name \"sails\"", "valid names: sales, service"],
        ),
        (text.replace("[plan]", "[plan]\nconfidence = 95"), ["plan.confidence: 95 must be at least 0.5", "0.95"]),
        (text.replace("[plan]", "[plan]\nmost = { sellers = 1 }"), ["unknown name \"sellers\"", "valid names"]),
        (
            text.replace("[plan]", "[plan]\nmost = { service = 3, both = 2 }"),
            ["plan.target[0]: no number of agents reaches it; at best", "lower the target"],
        ),
    ] {
        std::fs::write(&path, changed).expect("written");
        let ran = tidegate(["plan".as_ref(), path.as_os_str()]).ends(3, &words);
        assert_eq!(ran.out, "", "a mistake prints no data");
    }
}

mod nightly {
    use super::{desk, tidegate};
    use serde_json::Value;

    /// Eight agents reach the target almost exactly in every interval, so validation adds agents to the first plan.
    #[test]
    fn no_rule_seems_cheaper_than_a_plan_that_validation_has_raised() {
        let scenario = super::root().join("tests/cases/plan/borderline.toml");
        let ran = tidegate(["plan".as_ref(), scenario.as_os_str(), "--json".as_ref()]).ends(0, &[]);
        let plan: Value = serde_json::from_str(&ran.out).expect("JSON");
        for rule in plan["compared"].as_array().expect("rules of thumb") {
            assert!(rule["cost_when_it_holds"].as_f64() >= plan["cost"].as_f64(), "{rule} is cheaper than {}", plan["cost"]);
        }
    }

    #[test]
    fn a_plan_is_data_and_a_scenario_that_holds() {
        let dir = tempfile::tempdir().expect("a directory");
        let (desk, staffed) = (desk(), dir.path().join("staffed.toml"));
        let arguments = ["plan".as_ref(), desk.as_os_str(), "--threads".as_ref(), "2".as_ref(), "--json".as_ref(), "-o".as_ref()];
        let ran = tidegate(arguments.into_iter().chain([staffed.as_os_str()])).ends(0, &["ready for `tidegate simulate`"]);
        let plan: Value = serde_json::from_str(&ran.out).expect("JSON");
        assert!(plan["standing"] == "shown" && !plan["seed"].is_null() && !plan["config_sha256"].is_null(), "{plan}");
        for target in plan["targets"].as_array().expect("targets") {
            assert!(
                target["seen"]["mean"].is_f64() && target["seen"]["ci95"].is_array() && target["seen"]["n"].is_u64(),
                "{target}"
            );
        }
        for rule in plan["compared"].as_array().expect("rules of thumb") {
            assert!(
                rule["cost_when_it_holds"].as_f64().is_none_or(|cost| Some(cost) >= plan["cost"].as_f64()),
                "{rule} is cheaper"
            );
        }
        let simulated = tidegate(["simulate".as_ref(), staffed.as_os_str(), "--json".as_ref(), "--seed".as_ref(), "77".as_ref()]);
        let simulated: Value = serde_json::from_str(&simulated.ends(0, &[]).out).expect("JSON");
        let level = &simulated["report"]["all"]["service_level"]["served_within_of_offered"];
        assert!(level["ci95"][1].as_f64() >= Some(0.8), "the staffed scenario gives {level}");
    }
}
