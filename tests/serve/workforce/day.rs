//! A doubled morning raises a gap, an applied proposal improves the afternoon, and the look-ahead knows the schedule.

use super::stand::{ADMIN, Stand};
use crate::serve::workplace::ok;
use serde_json::{Value, json};

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

#[test]
fn a_doubled_morning_raises_a_gap_that_an_applied_proposal_narrows() {
    let stand = Stand::new();
    let (supervisor, planner) = (stand.token("supervisor"), stand.token("planner"));
    assert_eq!(stand.get(&supervisor, "day")["today"], Value::Null);
    stand.publish_week();
    let today = || stand.get(&supervisor, "day")["today"].take();
    let level = |today: &Value| number(&today["total"]["rest"]["service_level"]);
    let usual = today();
    assert!(number(&usual["total"]["deviation"]).abs() < 0.35, "{}", usual["total"]);

    stand.shop.add_contacts(&stand.site.path("data"), 0);
    let busy = today();
    assert!(number(&busy["total"]["rest_reforecast"]) > 1.4 * number(&busy["total"]["rest_forecast"]), "{}", busy["total"]);
    assert!(
        busy["gaps"].as_array().into_iter().flatten().any(|gap| gap["short"].as_u64() >= Some(1))
            && level(&busy) < level(&usual) - 0.1,
        "{}",
        busy["gaps"]
    );

    let proposals = stand.finish(&supervisor, &stand.ok(&supervisor, "POST", "day/proposals", json!({})))["proposals"].take();
    let best = proposals.as_array().into_iter().flatten().find(|one| one["may_apply"] == true).expect("a proposal");
    let wanted = json!({ "stamp": best["stamp"], "adjustments": best["adjustments"] });
    assert_eq!(stand.ask(&stand.agent(1), "POST", "day/applied", wanted.clone()).status, 403);
    stand.ok(&supervisor, "POST", "day/applied", wanted.clone());
    assert_eq!(stand.ask(&supervisor, "POST", "day/applied", wanted).status, 409);
    let better = today();
    assert!(level(&better) > level(&busy) + 0.02, "{}", best["lines"]);

    // A planner may not change the router, here or elsewhere.
    let skill = json!({ "stamp": better["stamp"], "adjustments": [{ "kind": "skills", "person": "16-0", "queue": "sales" }] });
    assert_eq!(stand.ask(&planner, "POST", "day/applied", skill).status, 403);

    let forecast = ok(&stand.node, ADMIN, "POST", "~/what-if", json!({}))["forecast"].take();
    assert_eq!((&forecast["basis"]["uses_schedule"], &forecast["basis"]["shift_days"]), (&json!(true), &json!(0)), "{forecast}");
}
