//! From a Genesys export to the staffing: the pages' figures equal those of the commands that they show.

use super::stand::{ADMIN, Stand};
use crate::support::run::tidegate;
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

fn history(stand: &Stand) -> rusqlite::Connection {
    rusqlite::Connection::open(stand.site.path("data/history/history.sqlite")).expect("the history")
}

#[test]
fn a_forecast_from_a_node_is_the_pages_with_each_queues_work() {
    let stand = Stand::new();
    // The command begins with the day of the oldest contact, and the stand's past has only their stays in queues.
    let oldest = "INSERT INTO contact (tenant, id, conversation, customer, account, queue, class, began_ms, ended_ms, outcome, reason, agent,
        offers, segments, transfers, talk_ms, wrap_up_ms, disposition, by_ai, by_human, is_waiting, last_segment, automation, ticket_kind,
        ticket_due_ms, ticket_from) SELECT 1, contact, printf('%032x', 1), '', 1, queue, 0, entered_ms, ended_ms, 'served', 0, 1, 1, 1, 0, 0, 0,
        0, 0, 1, 0, 1, '', 0, NULL, '' FROM stay ORDER BY entered_ms LIMIT 1";
    history(&stand).execute(oldest, []).expect("stored");
    let page = stand.ask(ADMIN, "GET", &format!("forecasts/{}/file", stand.forecast()), Value::Null).text;
    let token = stand.site.path("planner.token").display().to_string();
    std::fs::write(&token, stand.token("supervisor")).expect("written");
    let file = stand.site.path("forecast.csv").display().to_string();
    let node = format!("http://{}", stand.node.address());
    let options = ["--tenant", "1", "--token-file", &token, "--zone", &stand.shop.zone(), "--days", "14", "-o", &file];
    tidegate([&["forecast", "--at", &node], &options[..]].concat()).ends(0, &[]);
    assert!(page.contains("channel") && page.contains("chats_at_once"), "{}", &page[..300]);
    assert_eq!(
        std::fs::read_to_string(&file).expect("a forecast").lines().take(100).collect::<Vec<_>>(),
        page.lines().take(100).collect::<Vec<_>>()
    );
}

#[test]
fn a_nodes_own_weeks_are_predicted_from_those_before() {
    let stand = Stand::new();
    let found = stand.finish(ADMIN, &stand.ok(ADMIN, "POST", "backtest", json!({ "zone": stand.shop.zone() })));
    let weeks = found["weeks"].as_array().expect("weeks");
    assert!(weeks.len() >= 5 && found["command"].is_null(), "{found}");
    let midnight = |day: &str| {
        let day: jiff::civil::Date = day.parse().expect("a day");
        day.in_tz(&stand.shop.zone()).expect("a zone").timestamp().as_millisecond()
    };
    let range = [midnight(weeks[1]["week"].as_str().expect("a day")), midnight(&stand.day(0))];
    let count = "SELECT count(*) FROM stay WHERE entered_ms >= ?1 AND entered_ms < ?2";
    let stored: i64 = history(&stand).query_row(count, range, |row| row.get(0)).expect("a count");
    assert_eq!(weeks[1..].iter().filter_map(|week| week["offered"].as_i64()).sum::<i64>(), stored, "{found}");
}
