//! A former agent is erased from requests, schedules, logins and the history.

use super::stand::{ADMIN, Stand};
use crate::serve::tenancy::lifecycle::files_below;
use crate::serve::workplace::{ask, get, ok, text};
use serde_json::{Value, json};

#[test]
fn a_former_agent_is_erased_and_their_successor_stays() {
    let stand = Stand::without_past();
    let api = |method, path: &str, body| ok(&stand.node, ADMIN, method, path, body);
    let first = stand.day(1);
    let week = stand.publish_small_week(&first);
    let works = |person: &&Value| person["shifts"].as_array().is_some_and(|shifts| !shifts.is_empty());
    let person = week["people"].as_array().and_then(|people| people.iter().find(works)).expect("somebody works");
    let seat: u64 = text(&person["id"]).trim_end_matches("-0").parse().expect("a seat");
    let name = format!("\"{}\"", text(&person["name"]));
    let agent = format!("~/agents/{seat}");
    let mut profile = get(&stand.node, ADMIN, &agent);
    profile["login"] = json!("leaver");
    api("PUT", &agent, profile);
    stand.ok(&stand.agent(seat), "POST", "me/leave", json!({ "first": stand.day(3), "note": "hospital" }));
    stand.ok(&stand.agent(seat % 18 + 1), "POST", "me/leave", json!({ "first": stand.day(3), "note": "wedding" }));
    let erase = format!("{agent}/erase");
    ask(&stand.node, ADMIN, "POST", &erase, json!({})).problem(404, "unknown-agent");
    api("DELETE", &agent, Value::Null);
    api("PUT", &agent, json!({ "name": "Successor", "login": "successor" }));
    let paths = [
        "~/workforce/requests".to_owned(),
        format!("~/workforce/schedules/{first}"),
        format!("{agent}/tenures"),
        "users".to_owned(),
        "~/workforce/requests?state=closed".to_owned(),
    ];
    let everything = || paths.iter().map(|path| get(&stand.node, ADMIN, path).to_string()).collect::<String>();
    let traces = [name.as_str(), "hospital", "leaver"];
    assert_eq!(traces.map(|trace| everything().contains(trace)), [true; 3]);

    ask(&stand.node, ADMIN, "POST", &erase, json!({ "tenure": 1 })).problem(404, "unknown-agent");
    let removed = api("POST", &erase, json!({ "tenure": 0 }))["removed"].take();
    assert_eq!((&removed["agents"], &removed["logins"]), (&json!(1), &json!(1)), "{removed}");
    let after = everything();
    assert_eq!(traces.map(|trace| after.contains(trace)), [false; 3], "{after}");
    assert!(["wedding", "Successor", "successor"].iter().all(|kept| after.contains(kept)), "{after}");
    assert_eq!(get(&stand.node, ADMIN, &paths[2])["tenures"][0]["name"], format!("#{seat}-0"));
    for file in files_below(&stand.site.path("data/documents")) {
        assert!(!String::from_utf8_lossy(&std::fs::read(&file).unwrap_or_default()).contains("leaver"), "{}", file.display());
    }
}
