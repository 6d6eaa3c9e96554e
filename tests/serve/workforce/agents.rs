//! An agent's way from a published week to approved leave, with a desk token and a calendar that has none.

use super::stand::Stand;
use crate::serve::workplace::text;
use serde_json::{Value, json};

#[test]
fn an_agent_takes_leave_and_their_calendar_follows() {
    let stand = Stand::new();
    let week = stand.publish_week();
    let day = stand.day(2);
    let works = |person: &&Value| person["shifts"].as_array().is_some_and(|shifts| shifts.iter().any(|shift| shift["day"] == *day));
    let person = week["people"].as_array().and_then(|people| people.iter().find(works)).expect("somebody works");
    let seat: u64 = text(&person["id"]).trim_end_matches("-0").parse().expect("a seat");
    let (agent, colleague, supervisor) = (stand.agent(seat), stand.agent(seat % 18 + 1), stand.token("supervisor"));
    let address = format!("/{}", text(&stand.ok(&agent, "POST", "me/calendar", Value::Null)["path"]));
    let shifts_in_calendar = || {
        let answer = stand.node.admin_request("GET", &address, "", "application/json", "");
        assert!(answer.headers.contains("content-type: text/calendar"), "{} {}", answer.status, answer.headers);
        answer.text.matches("SUMMARY:Shift").count()
    };
    let before = shifts_in_calendar();
    assert_eq!(Some(before), person["shifts"].as_array().map(Vec::len));

    let id = stand.ok(&agent, "POST", "me/leave", json!({ "first": day }))["request"]["id"].take();
    let effect = stand.get(&supervisor, &format!("requests/{id}/effect"));
    let level = |when: &str| effect["days"][0][when]["service_level"].as_f64().expect("a service level");
    assert!(effect["days"][0]["day"] == *day && level("after") < level("before"), "{}", effect["days"]);
    stand.ok(&supervisor, "POST", &format!("requests/{id}/decision"), json!({ "action": "approve" }));

    let mine = stand.get(&agent, &format!("me/schedule?from={day}"));
    assert_eq!((&mine["days"][0]["shifts"], &mine["notices"]["requests"][0]["status"]), (&json!([]), &json!("approved")));
    assert_eq!(shifts_in_calendar(), before - 1);
    assert_eq!(stand.get(&colleague, "me/requests")["requests"], json!([]));
}
