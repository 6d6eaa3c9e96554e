//! Adherence from the router's own agent states.

use super::stand::{ADMIN, Stand};
use crate::support::sip::until;
use serde_json::{Value, json};

fn person(response: &Value, id: &str) -> Value {
    response["people"].as_array().expect("people").iter().find(|person| person["id"] == id).cloned().unwrap_or_default()
}

#[test]
fn shifts_before_the_tenant_was_in_use_are_unknown() {
    let stand = Stand::without_past();
    let yesterday = stand.day(-1);
    stand.publish_small_week(&yesterday);
    let report = stand.get(ADMIN, &format!("adherence?from={yesterday}"));
    let total = &report["total"];
    assert_eq!(json!([total["absent"], total["adherence"], report["shrinkage"]]), json!([0, null, null]));
    assert!(total["unknown_ms"].as_i64() > Some(0), "{total}");
}

#[test]
fn a_late_agent_appears_live_but_the_report_begins_at_publication() {
    let stand = Stand::new();
    let (week, day) = (stand.publish_week(), stand.day(0));
    let shifts = person(&week, "1-0")["shifts"].take();
    let today = shifts.as_array().expect("shifts").iter().filter(|shift| shift["day"] == day);
    let mut edits: Vec<_> = today.map(|shift| json!({ "op": "remove", "shift": shift["id"] })).collect();
    edits.push(json!({ "op": "add", "person": "1-0", "day": day, "shift_type": week["shift_types"][0], "start": "09:00" }));
    let edited =
        stand.ok(ADMIN, "POST", &format!("schedules/{day}/edits"), json!({ "revision": week["revision"], "edits": edits }));
    let publishing = json!({ "revision": edited["schedule"]["revision"], "accept_breaches": true });
    stand.ok(ADMIN, "POST", &format!("schedules/{day}/publish"), publishing);

    let (supervisor, two_hours_ms) = (stand.token("supervisor"), 2 * 3_600_000);
    let late = person(&stand.get(&supervisor, "adherence/live"), "1-0");
    assert_eq!(json!([late["status"], late["deviation"], late["state"]]), json!(["out", "late", "signed_out"]));
    assert!(late["deviation_ms"].as_i64() >= Some(two_hours_ms), "{late}");
    assert_eq!(stand.ask(&stand.agent(2), "GET", "adherence/live", Value::Null).status, 403);

    for act in ["sign_in", "ready"] {
        let (keyed, body) = (format!("application/json\r\nidempotency-key: {act}"), json!({ "act": act }).to_string());
        let answer = stand.node.admin_request("POST", "/v1/tenants/1/seats/1/commands", ADMIN, &keyed, &body);
        assert!(answer.status < 300, "{}", answer.text);
    }
    until("the agent is ready", || (person(&stand.get(&supervisor, "adherence/live"), "1-0")["state"] == "ready").then_some(()));
    let row = until("the time since publication", || {
        Some(person(&stand.get(&supervisor, "adherence"), "1-0")).filter(|row| row["figures"]["scheduled_ms"].as_i64() > Some(0))
    });
    // The week was first published two hours into the shift, and nobody could follow it before.
    assert_eq!(row["figures"]["late"], 0);
    assert!(row["figures"]["unknown_ms"].as_i64() >= Some(two_hours_ms), "{row}");
}
