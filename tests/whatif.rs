//! What if: `tidegate compare`, `replay --policy` and `tune` as a planner meets them, and the page that shows them.
//!
//! What a comparison and a search are worth is judged in `sim/plan/tests`; here stand the faces and their mistakes. That a
//! running node takes a tuned policy as it is stands in `tests/serve/tuned.rs`.

use crate::support::golden;
use crate::support::run::tidegate;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::{TempDir, tempdir};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn text(path: &Path) -> String {
    path.to_str().expect("a path in UTF-8").to_owned()
}

fn put(dir: &TempDir, name: &str, content: &str) -> PathBuf {
    let path = dir.path().join(name);
    fs::write(&path, content).expect("written");
    path
}

fn json(out: &str) -> Value {
    serde_json::from_str(out).unwrap_or_else(|error| panic!("{error}: {out}"))
}

/// The page's transcripts: each `$` line is run, and what follows is what it printed.
#[test]
fn the_page_is_what_the_commands_print() {
    let dir = tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    let (log, tuned) = (text(dir.path()), text(&dir.path().join("tuned.toml")));
    let page = fs::read_to_string(root().join("docs/guides/planning/what-if.md")).expect("read");
    let mut runs = 0;
    for block in page.split("```console\n").skip(1) {
        let block = block.split("```").next().unwrap_or_default();
        for part in block.split("$ tidegate ").skip(1) {
            let (arguments, expected) = part.split_once('\n').expect("a line of arguments");
            let words = arguments.split_whitespace().map(|word| match word {
                "/var/lib/tidegate" => log.as_str(),
                "tuned.toml" => tuned.as_str(),
                word => word,
            });
            let ran = tidegate(words).ends(0, &[]);
            assert_eq!(ran.out, expected, "{arguments}");
            runs += 1;
        }
    }
    assert!(runs >= 3, "{runs} transcripts");
}

/// The first of the example's policies is the one inside the scenario, so that "as it is" means something.
#[test]
fn the_example_s_first_policy_is_the_scenario_s_own() {
    let scenario = fs::read_to_string(root().join("examples/scenarios/double-11.toml")).expect("read");
    let own = scenario.split("'''\n").nth(1).and_then(|rest| rest.split("'''").next()).expect("a policy inside");
    let file = fs::read_to_string(root().join("examples/policies/double-11.toml")).expect("read");
    assert_eq!(file.split_once('\n').expect("a comment").1, own);
}

#[test]
fn a_comparison_is_the_same_on_any_threads_and_says_what_is_wrong() {
    let (scenario, policies) = ("examples/scenarios/w-model.toml", root().join("examples/policies"));
    let dir = tempdir().expect("a temporary directory");
    let own = fs::read_to_string(root().join(scenario)).expect("read");
    let own = own.split("'''\n").nth(1).and_then(|rest| rest.split("'''").next()).expect("a policy inside").to_owned();
    let (strict, fair) = (text(&put(&dir, "strict.toml", &own)), text(&put(&dir, "fair.toml", &own.replace("\"7d\"", "\"0s\""))));
    let compare = |threads: &str| {
        let run = [
            "compare", scenario, "--policy", &strict, "--policy", &fair, "--reps", "12", "--most", "24", "--goal", "fairness",
            "--json",
        ];
        tidegate(run.into_iter().chain(["--threads", threads])).ends(0, &[]).out
    };
    let alone = compare("1");
    assert!(compare("3") == alone, "three threads");
    let found = json(&alone);
    let less = &found["policies"][1]["less_first"]["fairness"];
    assert!(less["mean"].is_f64() && less["ci95"][0].is_f64() && less["n"] == 12, "{less}");
    assert_eq!(found["policies"][0]["config_sha256"].as_str().map(str::len), Some(64));
    assert!(found["seed"].is_u64() && found["policies"][0]["digest"].is_string());

    tidegate(["compare", scenario]).ends(3, &["1 to compare", "at least two policies"]);
    tidegate(["compare", scenario, "--policy", "nowhere.toml"]).ends(3, &["nowhere.toml cannot be read", "name a policy file"]);
    let other = text(&policies.join("double-11.toml"));
    tidegate(["compare", scenario, "--policy", &strict, "--policy", &other]).ends(3, &["unknown name \"left\""]);
    tidegate(["compare", scenario, "--goal", "profit"]).ends(2, &["service-level, abandonment"]);
    let chinese = tidegate(["--lang", "zh", "compare", scenario, scenario, "--reps", "2", "--most", "2"]).ends(0, &[]).out;
    assert!(chinese.contains("服务水平") && chinese.contains("未分高下"), "{chinese}");
}

#[test]
fn the_recorded_policy_as_a_file_is_the_same_forecast_and_holds_the_record() {
    let dir = tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    let policy = text(&root().join("examples/bank-1999/policy.toml"));
    let run = ["replay", &text(dir.path()), "--policy", &policy, "--reps", "30", "--json"].map(str::to_owned);
    let found = json(&tidegate(run).ends(0, &[]).out);
    let policies = &found["comparison"]["policies"];
    assert_eq!(policies[0]["digest"], policies[1]["digest"], "the log's policy is the file's");
    // What the ledger of the log says: 2 refusals apart, everybody who asked.
    let recorded = json(include_str!("golden/v1/node/replay.json"));
    let exits = &recorded["tenants"][0]["exits"];
    let asked: u64 = ["served", "customer_left", "abandoned_waiting"].iter().filter_map(|exit| exits[exit].as_u64()).sum();
    assert_eq!(found["observed"]["arrivals"].as_u64(), Some(asked));
    assert_eq!(found["imputed"]["hang_ups"], exits["abandoned_waiting"]);
    let envelope = found["envelope"].as_array().expect("figures");
    assert!(envelope.len() >= 3 && envelope.iter().all(|held| held["inside"] == true), "{envelope:?}");
}

#[test]
fn a_recorded_day_needs_a_policy_that_knows_its_queues() {
    let dir = tempdir().expect("a temporary directory");
    golden::unpack(1, dir.path());
    let log = text(dir.path());
    let policy = |name: &str| text(&root().join(name));
    tidegate(["replay", &log, "--policy", &policy("examples/policies/double-11.toml")])
        .ends(3, &["double-11.toml does not fit the log", "unknown name"]);
    tidegate(["replay", &log, "--policy", &policy("examples/bank-1999/policy.toml"), "--tenant", "77"])
        .ends(3, &["--tenant: the log contains tenants 1"]);
    tidegate(["replay", &log, "--reps", "10"]).ends(2, &["--policy"]);
}
