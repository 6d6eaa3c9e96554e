//! Adherence through its operations. A sample shift of six hours or more has a meal of 30 minutes after four hours.

use crate::centre::{AgentState, PersonId, StatePeriod};
use crate::context::Context;
use crate::error::ErrorKind;
use crate::fake_centre::FakeCentre;
use crate::operation::Response;
use crate::schedule::{self, Leave};
use crate::testing::{self, call};
use crate::time::{self, Day, HOUR_MS, MINUTE_MS};
use AgentState::{Available, Handling, Paused};
use serde_json::{Value, json};
use std::sync::Arc;

/// A contact centre in Berlin, in the week whose Sunday has 23 hours.
struct Week {
    cx: Context,
    centre: Arc<FakeCentre>,
}

/// A time such as 930, on a day counted from Monday.
fn at(day: i32, clock: i32) -> i64 {
    let monday: Day = "2026-03-23".parse().unwrap();
    monday.plus(day).at_minute(clock / 100 * 60 + clock % 100, &time::zone("", "Europe/Berlin").unwrap())
}

fn period(person: &str, state: AgentState, from_ms: i64, until_ms: i64) -> StatePeriod {
    StatePeriod { person: PersonId(person.to_owned()), state, reason: None, from_ms, until_ms }
}

impl Week {
    fn new(shifts: &[(&str, i32, &str, i32)]) -> Self {
        let (mut cx, centre) = (testing::context(), FakeCentre::new(5));
        cx.centre = Some(centre.clone());
        schedule::sample(&cx, "Europe/Berlin", "2026-03-23", shifts);
        Self { cx: Context { now_ms: at(8, 0), ..cx }, centre }
    }

    fn record(&self, person: &str, day: i32, states: &[(AgentState, i32, i32)]) {
        let periods = states.iter().map(|(state, from, until)| period(person, *state, at(day, *from), at(day, *until)));
        self.centre.lock().periods.extend(periods);
    }

    fn get(&self, target: &str) -> Value {
        call(&self.cx, "GET", target, Value::Null).unwrap()
    }
}

fn person<'a>(response: &'a Value, id: &str) -> &'a Value {
    response["people"].as_array().unwrap().iter().find(|person| person["id"] == id).unwrap_or(&Value::Null)
}

/// Each exception with its minutes.
fn exceptions(report: &Value, id: &str) -> Value {
    let brief = |one: &Value| json!([one["deviation"], one["length_ms"].as_i64().unwrap() / MINUTE_MS]);
    person(report, id)["exceptions"].as_array().unwrap().iter().map(brief).collect()
}

#[test]
fn a_day_names_each_kind_of_exception_and_forgives_short_ones() {
    let week = Week::new(&[("p1", 0, "09:00", 8), ("p2", 0, "09:00", 8), ("p3", 0, "09:00", 8), ("p4", 0, "09:00", 8)]);
    week.record("p1", 0, &[(Available, 903, 1200), (Handling, 1200, 1304), (Paused, 1304, 1334), (Available, 1334, 1800)]);
    week.centre.lock().periods.push(period("p2", Paused, at(0, 924) - 5_000, at(0, 924)));
    week.record("p2", 0, &[(Available, 924, 1300), (Available, 1330, 1612)]);
    week.record("p4", 0, &[(Available, 900, 1000), (Paused, 1000, 1010), (Paused, 1010, 1020), (Available, 1100, 1700)]);
    week.record("p5", 0, &[(Available, 900, 1100)]);
    let report = week.get("adherence?from=2026-03-23");
    assert_eq!(exceptions(&report, "p1"), json!([]));
    assert_eq!(exceptions(&report, "p2"), json!([["late", 24], ["left_early", 48]]));
    assert_eq!(exceptions(&report, "p3"), json!([["absent", 480]]));
    assert_eq!(exceptions(&report, "p4"), json!([["paused", 20], ["signed_out", 40], ["on_queue", 30]]));
    let adherence = ["p1", "p2", "p3", "p5"].map(|id| person(&report, id)["figures"]["adherence"].as_f64());
    assert_eq!(adherence, [Some(1.0), Some(0.85), Some(0.0), None]);
    assert!(person(&report, "p1")["figures"]["conformance"].as_f64().unwrap() > 1.1);
    let total = &report["total"];
    assert_eq!([&total["late"], &total["absent"], &total["left_early"]], [&json!(1); 3]);
    assert_eq!(total["unscheduled_ms"], 3 * HOUR_MS);
    assert_eq!(report["people"][0]["name"], "Agent 3");

    let strict = week.get("adherence?from=2026-03-23&tolerance_min=0");
    assert_eq!(exceptions(&strict, "p1"), json!([["late", 3], ["on_queue", 4], ["paused", 4]]));
    let export = testing::send(&week.cx, "GET", "adherence/workbook?from=2026-03-23&to=2026-03-29", Vec::new()).unwrap();
    assert!(matches!(export, Response::File(file) if file.bytes.starts_with(b"PK")));
}

#[test]
fn a_night_shift_is_judged_once_and_split_at_local_midnight() {
    let week = Week::new(&[("p1", 5, "22:00", 5), ("p2", 6, "22:00", 5)]);
    week.centre.lock().periods = vec![period("p1", Available, at(6, 30), at(6, 1000))];
    let report = week.get("adherence?from=2026-03-28&to=2026-03-30");
    let by_day = |name: &str| report["days"].as_array().unwrap().iter().map(|day| day["figures"][name].clone()).collect::<Value>();
    assert_eq!([by_day("late"), by_day("absent")], [json!([1, 0, 0]), json!([0, 1, 0])]);
    assert_eq!(by_day("exception_ms"), json!([120, 150, 180].map(|minutes| minutes * MINUTE_MS)));
    assert_eq!(report["end_ms"].as_i64().unwrap() - report["start_ms"].as_i64().unwrap(), 71 * HOUR_MS);
}

#[test]
fn missing_history_leave_removal_and_the_future_are_no_absence() {
    let mut week = Week::new(&[("p1", 0, "09:00", 4), ("p1", 1, "09:00", 4), ("p2", 1, "09:00", 4), ("p3", 1, "09:00", 4)]);
    let leave = Leave { person: PersonId("p2".to_owned()), from_ms: at(1, 0), until_ms: at(2, 0), request: "1".to_owned() };
    week.cx.store.commit(vec![schedule::grant_leave(&week.cx, leave).unwrap()]).unwrap();
    week.centre.lock().people.retain(|person| person.id.0 != "p3");
    week.centre.lock().known.start = at(1, 0);
    week.record("p1", 1, &[(Available, 900, 1000)]);
    week.cx.now_ms = at(1, 1000);
    let report = week.get("adherence?from=2026-03-23&to=2026-03-29");
    assert_eq!([report["people"].as_array().unwrap().len(), report["days"].as_array().unwrap().len()], [1, 2]);
    let total = &report["total"];
    assert_eq!([&total["scheduled_ms"], &total["unknown_ms"], &total["absent"]], [&json!(HOUR_MS), &json!(4 * HOUR_MS), &json!(0)]);
    assert_eq!([&total["adherence"], &report["days"][0]["figures"]["adherence"]], [&json!(1.0), &Value::Null]);
    assert_eq!(week.get("adherence")["from"], "2026-03-24");
}

#[test]
fn the_live_view_tells_late_from_signed_out_and_works_without_history() {
    let mut week = Week::new(&[("p1", 0, "09:00", 8), ("p2", 0, "09:00", 8), ("p3", 0, "09:00", 8), ("p4", 0, "09:00", 8)]);
    let now_ms = at(0, 920);
    week.cx.now_ms = now_ms;
    week.record("p2", 0, &[(Available, 900, 910)]);
    week.centre.lock().live = vec![
        period("p3", Paused, at(0, 918), now_ms),
        period("p4", Handling, at(0, 850), now_ms),
        period("p5", Available, 0, now_ms),
    ];
    let brief = |live: &Value, id: &str| ["status", "deviation", "deviation_ms"].map(|name| person(live, id)[name].clone());
    let live = week.get("adherence/live");
    assert_eq!(json!(brief(&live, "p1")), json!(["out", "late", 20 * MINUTE_MS]));
    assert_eq!(json!(brief(&live, "p2")), json!(["out", "signed_out", 10 * MINUTE_MS]));
    assert_eq!(json!(brief(&live, "p3")), json!(["tolerated", "paused", 2 * MINUTE_MS]));
    assert_eq!(json!(brief(&live, "p4")), json!(["in", null, null]));
    assert_eq!(json!(brief(&live, "p5")), json!(["unscheduled", null, null]));
    assert_eq!(json!([live["scheduled"], live["on_queue"], live["out"]]), json!([4, 2, 2]));

    week.centre.lock().known = 0..0;
    assert_eq!(json!(brief(&week.get("adherence/live"), "p1")), json!(["out", "signed_out", null]));
    week.cx.now_ms = at(20, 0);
    assert_eq!(week.get("adherence/live")["zone"], Value::Null);
}

#[test]
fn adopted_shrinkage_counts_absence_and_extra_pauses_but_not_a_moved_break() {
    let week = Week::new(&[("p1", 0, "09:00", 8), ("p2", 0, "09:00", 8), ("p1", 1, "09:00", 8)]);
    week.record("p1", 0, &[(Available, 900, 1400), (Paused, 1400, 1515), (Available, 1515, 1700)]);
    let adopt = |day: &str| call(&week.cx, "PUT", "shrinkage", json!({"from": day, "to": day}));
    assert_eq!(week.get("shrinkage")["adopted"], Value::Null);
    adopt("2026-03-23").unwrap();
    let expected = json!({
        "from": "2026-03-23", "to": "2026-03-23", "absence": 0.5, "pauses": 0.1, "pause_mean_s": 4500.0, "breaks": 0.0625,
        "total": 0.578_125,
    });
    assert_eq!(week.get("shrinkage")["adopted"], expected);
    assert_eq!(["2026-03-24", "2026-03-25"].map(|day| adopt(day).unwrap_err().kind), [ErrorKind::Refused; 2]);
    call(&week.cx, "DELETE", "shrinkage", Value::Null).unwrap();
    assert_eq!(crate::shrinkage::adopted(&week.cx.store), Ok(None));
}

#[test]
fn bad_ranges_name_their_parameter() {
    let week = Week::new(&[("p1", 0, "09:00", 8)]);
    for (query, name) in [
        ("from=2026-03-23&to=2026-03-22", "to"),
        ("from=2026-03-01&to=2026-04-01", "to"),
        ("from=yesterday", "from"),
        ("tolerance_min=61", "tolerance_min"),
    ] {
        assert_eq!(call(&week.cx, "GET", &format!("adherence?{query}"), Value::Null).unwrap_err().field.as_deref(), Some(name));
    }
}

#[test]
fn an_agent_sees_their_own_day_and_nothing_of_a_colleague() {
    let week = Week::new(&[("p1", 0, "09:00", 4), ("p2", 0, "09:00", 8)]);
    week.record("p1", 0, &[(Available, 924, 1300)]);
    week.record("p3", 0, &[(Available, 900, 1100)]);
    let agent = testing::agent(&week.cx, "p1");
    let own = call(&agent, "GET", "me/adherence?day=2026-03-23", Value::Null).unwrap();
    let in_report = person(&week.get("adherence?from=2026-03-23"), "p1").clone();
    assert_eq!(exceptions(&own, "p1"), json!([["late", 24]]));
    assert_eq!([&own["total"], &own["days"][0]["figures"]], [&in_report["figures"]; 2]);
    assert_eq!(own["people"], json!([in_report]));
}

#[test]
fn shrinkage_of_less_than_a_shift_is_not_adopted() {
    let week = Week::new(&[("p1", 0, "09:00", 4), ("p1", 1, "09:00", 4)]);
    (0..2).for_each(|day| week.record("p1", day, &[(Available, 930, 1300)]));
    let adopt = |to: &str| call(&week.cx, "PUT", "shrinkage", json!({"from": "2026-03-23", "to": to}));
    assert_eq!(adopt("2026-03-23").unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(adopt("2026-03-24").unwrap()["adopted"]["total"], 0.125);
}

#[test]
fn shifts_before_the_first_publication_are_no_absence() {
    let cx = Context { centre: Some(FakeCentre::new(1)), now_ms: at(1, 800), ..testing::context() };
    schedule::sample(&cx, "Europe/Berlin", "2026-03-23", &[("p1", 0, "09:00", 4), ("p1", 1, "09:00", 4)]);
    let report = call(&Context { now_ms: at(3, 0), ..cx }, "GET", "adherence?from=2026-03-23&to=2026-03-25", Value::Null).unwrap();
    assert_eq!([&report["total"]["scheduled_ms"], &report["total"]["absent"]], [&json!(4 * HOUR_MS), &json!(1)]);
}
