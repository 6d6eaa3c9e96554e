//! `tidegate simulate` and `merge` as people run them: the same bytes from any threads and shards, verification, interruption.
//!
//! A result is what `--json` prints. What figures are worth is judged in `sim/tests/floor`; here stands what the command promises:
//! exit codes, data on standard output alone, mistakes with file, line, field and remedy, and a valid result after Ctrl-C.

use crate::support::run::tidegate;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::{TempDir, tempdir};

fn scenario(dir: &TempDir, change: impl Fn(String) -> String) -> String {
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/scenarios/mmcab.toml");
    let text = change(fs::read_to_string(from).expect("the example is there"));
    put(dir, "scenario.toml", &text)
}

fn put(dir: &TempDir, name: &str, text: &str) -> String {
    let path: PathBuf = dir.path().join(name);
    fs::write(&path, text).expect("written");
    path.to_str().expect("a path in UTF-8").to_owned()
}

fn short(text: String) -> String {
    text.replace("length = \"8h\"", "length = \"2h\"")
}

#[test]
fn threads_shards_and_verification_agree() {
    let dir = tempdir().expect("a temporary directory");
    let file = scenario(&dir, short);
    let run = |more: &[&str]| tidegate([&["simulate", &file, "--reps", "16", "--json"], more].concat()).ends(0, &[]).out;
    let alone = run(&["--threads", "1"]);
    for threads in ["2", "7"] {
        assert!(run(&["--threads", threads]) == alone, "{threads} threads");
    }
    let shards: Vec<String> =
        ["1/3", "2/3", "3/3"].iter().map(|shard| put(&dir, &shard.replace('/', "-"), &run(&["--shard", shard]))).collect();
    let merged = tidegate(["merge", &shards[2], &shards[0], &shards[1], "--json"]).ends(0, &[]).out;
    assert!(merged == alone, "three shards");
    tidegate(["merge", &shards[0], &shards[0]]).ends(3, &["replication 0 is in two of the files"]);
    tidegate(["merge", &shards[0], &shards[2]]).ends(0, &["replications are missing"]);

    let report = put(&dir, "report.json", &alone);
    tidegate(["simulate", &file, "--verify", &report]).ends(0, &["verified: 16 replications"]);
    let other = put(&dir, "other.toml", &short(fs::read_to_string(&file).expect("read")).replace("agents = 12", "agents = 11"));
    tidegate(["simulate", &other, "--verify", &report]).ends(1, &["config_sha256"]);
    let changed = put(&dir, "changed.json", &alone.replacen("\"served\": ", "\"served\": 1", 40));
    tidegate(["simulate", &file, "--verify", &changed]).ends(3, &["changed.json"]);
}

#[test]
fn figures_are_data_and_mistakes_say_what_to_do() {
    let dir = tempdir().expect("a temporary directory");
    let file = scenario(&dir, short);
    let shown = tidegate(["simulate", &file, "--reps", "5"]).ends(0, &[]).out;
    for word in ["5 replications, seed 1", "service level (20 s)", "occupancy", "config_sha256", "digest"] {
        assert!(shown.contains(word), "{word} is missing in:\n{shown}");
    }
    let chinese = tidegate(["--lang", "zh", "simulate", &file, "--reps", "5"]).ends(0, &["重复 5 次"]).out;
    assert!(["服务水平 (20 s)", "放弃率", "占用率"].iter().all(|word| chinese.contains(word)), "{chinese}");
    assert_eq!(chinese.lines().count(), shown.lines().count());
    let precise = tidegate(["simulate", &file, "--precision", "0.2", "--json"]).ends(0, &[]).out;
    let rows = precise.matches("\"number\":").count();
    assert!(rows % 20 == 0 && (20..1_000).contains(&rows), "{rows} replications for a wide interval");

    let schema = tidegate(["config", "schema", "--scenario"]).ends(0, &[]).out;
    assert!(schema.contains("\"demand\"") && schema.contains("\"slow_down\""), "{schema}");

    let wrong = scenario(&dir, |text| text.replace("rate = \"4.2/min\"", "rate = \"often\""));
    let ran = tidegate(["simulate", &wrong]).ends(3, &["scenario.toml:", "\"often\" is not a valid rate", "4.2/min"]);
    assert_eq!(ran.out, "");
    tidegate(["simulate", "nowhere.toml"]).ends(3, &["nowhere.toml cannot be read", "name a scenario file"]);
    for shard in ["0/3", "4/3", "1", "a/b"] {
        tidegate(["simulate", &wrong, "--shard", shard]).ends(2, &["as 1/8"]);
    }
    tidegate(["simulate", &wrong, "--precision", "2"]).ends(2, &["below 1"]);
    tidegate(["merge", &file]).ends(3, &["give a result of `tidegate simulate --json`"]);
}

/// Ctrl-C after the first replication: what has begun is finished, and what is printed can be verified.
#[test]
fn an_interrupted_run_is_a_valid_one_of_fewer() {
    let dir = tempdir().expect("a temporary directory");
    let file = scenario(&dir, |text| text.replace("length = \"8h\"", "length = \"20d\""));
    let mut child = Command::new(env!("CARGO_BIN_EXE_tidegate"))
        .args(["simulate", &file, "--reps", "100000", "--threads", "2", "--json"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("it starts");
    // The line on standard error says that signals are heard from here on.
    let mut errors = child.stderr.take().expect("piped");
    let mut first = [0_u8; 1];
    errors.read_exact(&mut first).expect("it says that it plays");
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::INT).expect("it lives");
    let ended = child.wait_with_output().expect("it ends");
    let mut rest = String::new();
    errors.read_to_string(&mut rest).expect("text");
    assert!(ended.status.success(), "{rest}");
    assert!(rest.contains("stopped: a valid result of"), "{rest}");
    let result = String::from_utf8(ended.stdout).expect("text");
    let rows = result.matches("\"number\":").count();
    assert!((1..1_000).contains(&rows), "{rows} replications were played");
    let report = put(&dir, "partial.json", &result);
    tidegate(["simulate", &file, "--verify", &report]).ends(0, &["verified"]);
}

#[test]
fn a_steady_state_is_read_of_mirrored_replications_and_its_result_is_verified() {
    let dir = tempdir().expect("a temporary directory");
    let long = |text: String| text.replace("length = \"8h\"", "length = \"12h\"\nwarm_up = \"2h\"");
    let file = scenario(&dir, long);
    let ran = tidegate(["simulate", &file, "--reps", "24", "--antithetic", "--steady", "--json"]).ends(0, &[]);
    let result: serde_json::Value = serde_json::from_str(&ran.out).expect("JSON");
    assert_eq!(result["steady"]["controlled"]["wait_s"]["n"], 12, "pairs: {}", result["steady"]);
    tidegate(["simulate", &file, "--verify", &put(&dir, "result.json", &ran.out)]).ends(0, &[]);
    let said = tidegate(["simulate", &scenario(&dir, short), "--reps", "8", "--steady"]).ends(0, &[]).out;
    assert!(said.contains("make its grid finer") && said.contains("warm_up is too short"), "{said}");
}

#[test]
fn the_page_of_steady_states_is_what_the_command_prints() {
    let page = include_str!("../docs/reference/scenarios/steady.md");
    let block = page.split("```console\n$ tidegate ").nth(1).and_then(|rest| rest.split("```").next()).expect("a transcript");
    let (line, expected) = block.split_once('\n').expect("a line of arguments");
    let from_root = |word: &str| word.replace("examples/", concat!(env!("CARGO_MANIFEST_DIR"), "/examples/"));
    assert_eq!(tidegate(line.split(' ').map(from_root)).ends(0, &[]).out, expected);
}

const CLOSED_AT_NIGHT: &str = include_str!("cases/planner/closed-hours.toml");

/// The mean of the line about contacts that found the queue closed; 0 without one.
fn refused(scenario: &str) -> f64 {
    let dir = tempdir().expect("a temporary directory");
    let printed = tidegate(["simulate", &put(&dir, "closed.toml", scenario)]).ends(0, &[]).out;
    let line = printed.lines().find_map(|line| line.strip_prefix("  refused: closed  "));
    line.map_or(0.0, |line| line.split_whitespace().next().expect("a mean").parse().expect("a number"))
}

#[test]
fn contacts_refused_outside_opening_hours_have_a_line() {
    let refused = refused(CLOSED_AT_NIGHT);
    assert!((refused - 480.0).abs() < 25.0, "{refused}");
}

#[test]
fn opening_hours_follow_the_scenarios_clock_and_date() {
    let office_day =
        CLOSED_AT_NIGHT.replace("\"24h\"", "\"8h\"").replace("00:00\"\ngrid", "09:00\"\ngrid").replace("\"9h\"", "\"0h\"");
    let weekdays = office_day.replace("\"UTC\"", "\"America/New_York\"").replace("mon-sun", "mon-fri");
    let on = |begins: &str| weekdays.replace("begins = \"2026-03-04T00:00+00:00\"", begins);
    let holiday = |text: String| text.replace("open = {", "except = { 2026-07-03 = \"closed\" }\nopen = {");
    for open in [on(""), on("begins = \"2026-03-04T09:00-05:00\""), holiday(on("begins = \"2026-07-02T09:00-04:00\""))] {
        assert!(refused(&open) <= 0.0, "{open}");
    }
    for closed in [on("begins = \"2026-03-07T09:00-05:00\""), holiday(on("begins = \"2026-07-03T09:00-04:00\""))] {
        assert!((refused(&closed) - 240.0).abs() < 20.0, "{closed}");
    }
}

#[test]
fn a_closed_pipe_is_no_panic_and_costs_no_file() {
    let dir = tempdir().expect("a temporary directory");
    let (log, fitted) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cases/planner/no-agent-column.csv"), dir.path().join("fitted.toml"));
    let (reader, closed) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut calibrate = Command::new(env!("CARGO_BIN_EXE_tidegate"));
    calibrate.args(["calibrate", log, "-o"]).arg(&fitted).stdout(closed.try_clone().expect("a second end")).stderr(closed);
    assert_eq!(calibrate.status().expect("it runs").code(), Some(0));
    assert!(fitted.exists());
}
