//! A week that a node solves and simulates is the one that its equal commands give.

use super::stand::{ADMIN, Stand};
use crate::serve::workplace::text;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn number(value: &Value) -> i64 {
    value.as_i64().expect("a whole number")
}

/// Downloads a command's files and runs it.
fn run(stand: &Stand, command: &Value) -> Value {
    let dir = tempfile::tempdir().expect("a directory");
    for file in list(&command["files"]) {
        let answer = stand.ask(ADMIN, "GET", &text(&file["path"]), Value::Null);
        assert_eq!(answer.status, 200, "{}", answer.text);
        fs::write(dir.path().join(text(&file["name"])), answer.text).expect("written");
    }
    let mut tidegate = Command::new(env!("CARGO_BIN_EXE_tidegate"));
    let output =
        tidegate.current_dir(dir.path()).args(list(&command["args"]).iter().map(text)).arg("--json").output().expect("it runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)))
}

#[test]
fn the_commands_give_the_same_shifts_and_service_level() {
    let stand = Stand::new();
    let mut saved = stand.get(ADMIN, "schedule-settings");
    let mut settings = saved["settings"].take();
    settings["rules"]["absence"] = json!(0.05);
    settings["people"][0]["availability"] = json!([{ "weekdays": [0, 1, 2, 3], "from": "10:00" }]);
    settings["people"][1]["leave"] = json!([{ "first": stand.day(2), "last": stand.day(3) }]);
    settings["people"][2]["min_hours"] = json!(30);
    settings["people"][3]["is_scheduled"] = json!(false);
    stand.ok(ADMIN, "PUT", "schedule-settings", json!({ "revision": saved["revision"], "settings": settings }));
    let (wanted, path) = (json!({ "forecast": stand.forecast(), "week": stand.day(1) }), format!("schedules/{}", stand.day(1)));
    stand.finish(ADMIN, &stand.ok(ADMIN, "POST", "schedules", wanted));

    let week = stand.get(ADMIN, &path);
    assert_eq!(week["breaches"], json!([]));
    let starts = |people: &Value, key: &str, minute: &dyn Fn(&Value) -> i64| -> BTreeSet<(String, i64)> {
        let each = list(people).iter().flat_map(|person| list(&person[key]).iter().map(move |shift| (person, shift)));
        each.map(|(person, shift)| (text(&person["name"]), minute(shift))).collect()
    };
    let ours = starts(&week["people"], "shifts", &|shift| (number(&shift["start_ms"]) - number(&week["start_ms"])) / 60_000);
    assert!(ours.len() > 20, "{ours:?}");
    assert_eq!(starts(&run(&stand, &week["command"])["people"], "times_min", &|times| number(&times[0])), ours);

    let evaluate = || stand.get(ADMIN, &format!("{path}/evaluation"));
    let level = |answer: &Value| answer["evaluation"]["total"]["service_level"].as_f64().expect("a service level");
    let before = level(&evaluate());
    let edits: Vec<Value> =
        list(&week["people"][2]["shifts"]).iter().map(|shift| json!({ "op": "remove", "shift": shift["id"] })).collect();
    let edited = stand.ok(ADMIN, "POST", &format!("{path}/edits"), json!({ "revision": week["revision"], "edits": edits }));
    assert_eq!(edited["schedule"]["breaches"][0]["rule"], "min_hours");
    let after = evaluate();
    assert!(before >= 0.8 && level(&after) < before, "{before}, then {}", level(&after));
    let simulated = run(&stand, &after["command"]);
    assert_eq!(simulated["report"]["all"]["service_level"]["served_within_of_offered"]["mean"], json!(level(&after)));
}
