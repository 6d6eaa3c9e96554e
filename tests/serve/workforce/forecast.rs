//! From a Genesys export to the staffing: the pages' figures equal those of the commands that they show.

use super::stand::Stand;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Four weeks of two queues, from 08:00 to 10:00 UTC.
fn export() -> String {
    let mut file = "Interval Start UTC Date,Queue,Media Type,Offered,Interactions Handled,Total Handle Time\n".to_owned();
    for (queue, base) in [("Sales, north", 12), ("售后", 5)] {
        for (day, slot) in (1..=28).flat_map(|day| (0..8).map(move |slot| (day, slot))) {
            let (offered, hour, minute) = (base + (day * 7 + slot * 3) % 5 + day % 6, 8 + slot / 4, slot % 4 * 15);
            file += &format!(
                "2026-02-{day:02}T{hour:02}:{minute:02}:00Z,\"{queue}\",voice,{offered},{offered},{}\n",
                offered * (200 + slot)
            );
        }
    }
    file
}

/// Downloads a command's files into `dir`, and runs it there with `--json`.
fn run(stand: &Stand, token: &str, command: &Value, dir: &Path) -> Value {
    let text = |value: &Value| value.as_str().expect("text").to_owned();
    for file in command["files"].as_array().expect("files") {
        std::fs::write(dir.join(text(&file["name"])), stand.ask(token, "GET", &text(&file["path"]), Value::Null).text)
            .expect("written");
    }
    let args = command["args"].as_array().expect("arguments").iter().map(text);
    let ran = Command::new(env!("CARGO_BIN_EXE_tidegate")).args(args).arg("--json").current_dir(dir).output().expect("it runs");
    assert!(ran.status.success(), "{}: {}", command["line"], String::from_utf8_lossy(&ran.stderr));
    serde_json::from_slice(&ran.stdout).expect("JSON")
}

#[test]
fn the_commands_that_the_pages_show_give_the_same_forecast_and_staffing() {
    let (stand, dir) = (Stand::without_past(), tempfile::tempdir().expect("a directory"));
    let token = stand.token("planner");
    let path = "/v1/tenants/1/workforce/data?name=genesys.csv&zone=Europe/Berlin";
    let data = stand.finish(&token, &stand.node.admin_request("POST", path, &token, "application/octet-stream", &export()).json());
    let events = json!([{ "day": "2026-02-11", "name": "spring, sale" }, { "day": "2026-03-02", "name": "spring, sale" }]);
    stand.ok(&token, "PUT", "events", json!({ "revision": 0, "days": { "holidays": "us", "events": events } }));
    let made = stand.finish(&token, &stand.ok(&token, "POST", "forecasts", json!({ "data": data["id"], "days": 2 })));
    let base = format!("forecasts/{}", made["id"].as_str().expect("an id"));

    run(&stand, &token, &stand.get(&token, &base)["command"], dir.path());
    let written = std::fs::read_to_string(dir.path().join("forecast.csv")).expect("the command's forecast");
    assert_eq!(stand.ask(&token, "GET", &format!("{base}/file"), Value::Null).text, written);
    assert_eq!(written.lines().count(), 1 + 2 * 2 * 8);

    let overrides = json!([{ "first": "2026-03-02", "last": "2026-03-02", "percent": 35 }]);
    let revised = stand.ok(&token, "POST", &format!("{base}/versions"), json!({ "overrides": overrides }));
    let staffing = format!("forecasts/{}/staffing", revised["id"].as_str().expect("an id"));
    let targets =
        json!({ "service_level": 0.855, "within_s": 30, "patience_s": 90, "shrinkage": 0.29, "pool": true, "fte_hours": 37.5 });
    let wanted = json!({ "targets": targets, "replications": 12, "workbook": true });
    let simulated = stand.finish(&token, &stand.ok(&token, "POST", &staffing, wanted.clone()));
    for (page, method) in
        [(stand.ok(&token, "POST", &format!("{staffing}/estimate"), wanted), "erlang_a"), (simulated, "simulated")]
    {
        let printed = run(&stand, &token, &page["command"], dir.path());
        let mut total = page["total"].clone();
        assert_eq!(total.as_object_mut().expect("totals").remove("method"), Some(json!(method)));
        for (name, figure) in total.as_object().expect("totals") {
            // A job's result is parsed once more than the command's, which may change the last digit.
            let (own, other) = (figure.as_f64(), printed["totals"][method][name].as_f64());
            assert!(
                own.zip(other).map_or(own.is_none() && other.is_none(), |(own, other)| (own - other).abs() < 1e-9),
                "{name}: {own:?}, {other:?}"
            );
        }
        let by_interval: Vec<&Value> =
            printed["intervals"].as_array().expect("intervals").iter().map(|of| &of["scheduled"]).collect();
        assert_eq!(
            page["scheduled"].as_array().expect("a chart").iter().filter(|agents| **agents != 0).collect::<Vec<_>>(),
            by_interval
        );
        assert!(page["workbook"].as_str().is_some_and(|zip| zip.starts_with("UEs")));
    }
}
