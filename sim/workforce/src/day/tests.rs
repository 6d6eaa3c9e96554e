//! The day through its operations, on a Monday whose morning has passed.

use super::applied::Log;
use super::today::Published;
use super::working_periods;
use crate::centre::{AgentState, PersonId, StatePeriod, Volume};
use crate::context::Context;
use crate::error::{ErrorKind, Result};
use crate::fake_centre::FakeCentre;
use crate::schedule::{self, Activity, Leave, Shift};
use crate::testing::{self, call, finish};
use crate::time::{Day, HOUR_MS, MINUTE_MS, zone};
use serde_json::{Value, json};
use std::sync::Arc;

const WEEK: &str = "2026-03-02";

struct Monday {
    cx: Context,
    centre: Arc<FakeCentre>,
    midnight_ms: i64,
}

impl Monday {
    /// At 11:00. `sales` needs three agents from 08:00 to 18:00 and has them. Agent 7 works too but lacks its skill, and agent 8 is off.
    fn new(morning: u64) -> Self {
        let (mut cx, centre) = (testing::context(), FakeCentre::new(8));
        cx.centre = Some(centre.clone());
        centre.lock().people[6].skills.remove("sales");
        centre.lock().policy +=
            "peak_plan = [{ name = 'later', rule = [{ queue = 'sales', wait_over = '10s', action = 'callback' }] }]";
        let early = ["p1", "p2", "p3"].map(|person| (person, 0, "08:00", 5));
        let late = ["p4", "p5", "p6"].map(|person| (person, 0, "13:00", 5));
        schedule::sample(&cx, "UTC", WEEK, &[&early[..], &late[..], &[("p7", 0, "10:00", 8)][..]].concat());
        let midnight_ms = cx.now_ms;
        cx.now_ms += 11 * HOUR_MS;
        let row = |half_hour: i64| Volume {
            queue: "sales".to_owned(),
            start_ms: midnight_ms + half_hour * 30 * MINUTE_MS,
            offered: morning,
            answered: morning,
            answered_within: morning / 2,
            handled: morning,
            handle_s: 180.0 * morning as f64,
            ..Volume::default()
        };
        centre.lock().volumes = (16..22).map(row).collect();
        centre.lock().live = (1..=7).map(|number| signed_in(&format!("p{number}"), midnight_ms, cx.now_ms)).collect();
        Self { cx, centre, midnight_ms }
    }

    fn at(&self, hour: i64, minute: i64) -> i64 {
        self.midnight_ms + hour * HOUR_MS + minute * MINUTE_MS
    }

    fn day(&self, query: &str) -> Value {
        call(&self.cx, "GET", &format!("day?{query}"), Value::Null).unwrap()
    }

    fn today(&self) -> Value {
        self.day("")["today"].take()
    }

    fn proposals(&self) -> Vec<Value> {
        let job = call(&self.cx, "POST", "day/proposals", json!({})).unwrap();
        serde_json::from_value(finish(&self.cx, &job).unwrap()["proposals"].take()).unwrap()
    }

    fn apply(&self, adjustments: Value) -> Result<Value> {
        let stamp = Log::load(&self.cx)?.stamp(&Published::require(&self.cx)?);
        call(&self.cx, "POST", "day/applied", json!({ "stamp": stamp, "adjustments": adjustments }))
    }

    fn undo(&self, applied: &Value) -> Result<Value> {
        call(&self.cx, "POST", &format!("day/applied/{}/undo", applied["id"]), Value::Null)
    }

    fn shifts(&self) -> Vec<Shift> {
        schedule::published(&self.cx, WEEK.parse().unwrap()).unwrap().unwrap().shifts
    }

    fn id(&self, person: &str) -> u32 {
        self.shifts().iter().find(|shift| shift.person.0 == person).unwrap().id
    }
}

fn signed_in(id: &str, from_ms: i64, until_ms: i64) -> StatePeriod {
    StatePeriod { person: PersonId(id.to_owned()), state: AgentState::Available, reason: None, from_ms, until_ms }
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

#[test]
fn an_ordinary_morning_leaves_the_plan_alone() {
    let today = Monday::new(10).today();
    assert_eq!((&today["gaps"], &today["total"]["deviation"]), (&json!([]), &json!(0.0)));
    assert!((number(&today["total"]["rest_reforecast"]) - 140.0).abs() < 1e-6);
    assert_eq!(today["intervals"].as_array().unwrap().len(), 48);
    assert_eq!([&today["intervals"][21]["offered"], &today["intervals"][22]["offered"]], [&json!(10.0), &Value::Null]);
}

#[test]
fn a_busy_morning_raises_a_gap_and_overtime_closes_it_as_promised() {
    let monday = Monday::new(30);
    let today = monday.today();
    assert!((370.0..420.0).contains(&number(&today["total"]["rest_reforecast"])), "{}", today["total"]);
    let gap = &today["gaps"][0];
    assert_eq!((&gap["start_ms"], &gap["end_ms"]), (&json!(monday.at(11, 0)), &json!(monday.at(18, 0))));

    let proposals = monday.proposals();
    let of = |kind: &str| proposals.iter().find(|one| one["kind"] == kind).unwrap_or_else(|| panic!("no {kind} in {proposals:?}"));
    assert_eq!(of("skills")["adjustments"], json!([{ "kind": "skills", "person": "p7", "queue": "sales" }]));
    assert_eq!((&of("extra_shifts")["adjustments"][0]["person"], &of("extra_shifts")["paid_hours"]), (&json!("p8"), &json!(4.0)));
    let overtime = of("overtime");
    assert_eq!(overtime["before"]["total"], today["total"]["rest"]);
    let level = |service: &Value| number(&service["service_level"]);
    assert!(level(&overtime["after"]["total"]) > level(&overtime["before"]["total"]) + 0.05);

    let (before, body) = (monday.shifts(), json!({ "stamp": overtime["stamp"], "adjustments": overtime["adjustments"] }));
    let applied = call(&monday.cx, "POST", "day/applied", body.clone()).unwrap();
    assert_eq!(monday.today()["total"]["rest"], overtime["after"]["total"]);
    for path in ["day/applied", "day/effect"] {
        assert_eq!(call(&monday.cx, "POST", path, body.clone()).unwrap_err().kind, ErrorKind::Stale);
    }
    monday.undo(&applied).unwrap();
    assert_eq!(monday.shifts(), before);
    assert_eq!(monday.undo(&applied).unwrap_err().kind, ErrorKind::Refused);
}

#[test]
fn a_break_moves_out_of_a_gap_but_stays_in_its_window() {
    let mut monday = Monday::new(10);
    // Two agents cover the afternoon, and both have their meal at 17:00.
    let before = schedule::published(&monday.cx, WEEK.parse().unwrap()).unwrap().unwrap();
    let (mut after, meal) = (before.clone(), before.shifts[6].activities[0]);
    after.shifts.retain(|shift| ["p4", "p5"].contains(&shift.person.0.as_str()));
    for shift in &mut after.shifts {
        shift.end_ms = monday.at(21, 0);
        shift.activities = vec![Activity { start_ms: monday.at(17, 0), end_ms: monday.at(17, 30), ..meal }];
    }
    monday.cx.store.commit(schedule::amend(&monday.cx, &before, &after).unwrap()).unwrap();
    monday.cx.now_ms = monday.at(16, 0);
    monday.centre.lock().known.end = monday.at(11, 0);

    let proposals = monday.proposals();
    let breaks = proposals.iter().find(|one| one["kind"] == "breaks").expect("a break move");
    assert_eq!(breaks["lines"], json!(["Agent 4: meal at 18:00 instead of 17:00", "Agent 5: meal at 18:00 instead of 17:00"]));
    let moving = |to_ms| json!([{ "kind": "breaks", "shift": monday.id("p4"), "from_ms": monday.at(17, 0), "to_ms": to_ms }]);
    for wrong in [monday.at(18, 5), monday.at(16, 25), i64::MIN, i64::MAX] {
        assert_eq!(monday.apply(moving(wrong)).unwrap_err().field.as_deref(), Some("/adjustments/0"));
    }
    let applied = monday.apply(breaks["adjustments"].clone()).unwrap();
    monday.cx.now_ms = monday.at(17, 1);
    assert_eq!(monday.undo(&applied).unwrap_err().kind, ErrorKind::Refused, "the old break has begun");
}

#[test]
fn adjustments_keep_to_their_limits_and_to_leave() {
    let monday = Monday::new(10);
    let overtime = |person, start_ms, end_ms| json!({ "kind": "overtime", "shift": monday.id(person), "start_ms": start_ms, "end_ms": end_ms });
    let extra =
        |person, start_ms, end_ms| json!({ "kind": "extra_shifts", "person": person, "start_ms": start_ms, "end_ms": end_ms });
    let leave =
        Leave { person: PersonId("p8".to_owned()), from_ms: monday.at(0, 0), until_ms: monday.at(24, 0), request: "1".to_owned() };
    monday.cx.store.commit(vec![schedule::grant_leave(&monday.cx, leave).unwrap()]).unwrap();
    let (before, fine) = (monday.shifts(), overtime("p1", monday.at(8, 0), monday.at(14, 0)));
    for wrong in [
        json!([]),
        json!([overtime("p1", monday.at(8, 0), monday.at(15, 30))]),
        json!([overtime("p1", monday.at(8, 0), monday.at(12, 0))]),
        json!([overtime("p1", monday.at(7, 0), monday.at(13, 0))]),
        json!([overtime("p1", i64::MIN, i64::MAX)]),
        json!([extra("p8", monday.at(14, 0), monday.at(16, 0))]),
        json!([extra("p1", monday.at(14, 0), monday.at(16, 0))]),
        json!([extra("p9", monday.at(14, 0), monday.at(16, 0))]),
        json!([fine, { "kind": "skills", "person": "p7", "queue": "sales" }]),
        json!([{ "kind": "skills", "person": "p1", "queue": "sales" }]),
        json!([{ "kind": "peak_plan", "name": "later", "until_ms": monday.at(24, 1) }]),
    ] {
        assert_eq!(monday.apply(wrong.clone()).unwrap_err().kind, ErrorKind::Invalid, "{wrong}");
    }
    assert_eq!(monday.shifts(), before);
    let refused = call(&testing::agent(&monday.cx, "p1"), "GET", "day", Value::Null);
    assert_eq!(refused.unwrap_err().kind, ErrorKind::Forbidden);
    assert_eq!(call(&monday.cx, "GET", "day?percent=0", Value::Null).unwrap_err().field.as_deref(), Some("percent"));
}

#[test]
fn skills_and_peak_plans_need_the_permission_and_can_be_undone() {
    let mut monday = Monday::new(10);
    let skills = json!([{ "kind": "skills", "person": "p7", "queue": "sales" }]);
    monday.centre.lock().may_act = false;
    assert_eq!(monday.apply(skills.clone()).unwrap_err().kind, ErrorKind::Forbidden);
    monday.centre.lock().may_act = true;

    let plan = monday.apply(json!([{ "kind": "peak_plan", "name": "later", "until_ms": monday.at(15, 0) }])).unwrap();
    assert_eq!(monday.centre.lock().peak_plans_until_ms["later"], monday.at(15, 0));
    monday.undo(&plan).unwrap();
    assert_eq!(monday.centre.lock().peak_plans_until_ms["later"], 0);

    let applied = monday.apply(skills).unwrap();
    assert_eq!(monday.centre.lock().people[6].skills["sales"], 1);
    // The skill stays listed after its week, and undoing it keeps a later change of another skill.
    monday.centre.lock().people[6].skills.insert("support".to_owned(), 9);
    monday.cx.now_ms = monday.at(24 * 9, 0);
    let day = monday.day("");
    assert_eq!((&day["today"], &day["applied"]), (&Value::Null, &json!([applied])));
    monday.undo(&applied).unwrap();
    assert_eq!(monday.centre.lock().people[6].skills, [("support".to_owned(), 9)].into());
    assert_eq!(monday.day("")["applied"], json!([]));
}

#[test]
fn time_that_the_history_lacks_is_not_a_quiet_morning() {
    let monday = Monday::new(10);
    monday.centre.lock().volumes.truncate(2);
    monday.centre.lock().known.end = monday.at(9, 0);
    let today = monday.today();
    assert_eq!((&today["total"]["deviation"], &today["intervals"][19]["offered"]), (&json!(0.0), &Value::Null));
    monday.centre.lock().volumes.clear();
    monday.centre.lock().known = 0..0;
    let today = monday.today();
    assert_eq!((&today["total"]["offered"], &today["known_until_ms"]), (&Value::Null, &Value::Null));
    assert!((number(&today["total"]["rest_reforecast"]) - 140.0).abs() < 1e-6);
}

#[test]
fn the_caller_can_state_the_volume_and_leave_out_missing_agents() {
    let monday = Monday::new(10);
    let state = |id| signed_in(id, monday.at(8, 0), monday.at(11, 0));
    monday.centre.lock().live = vec![state("p1"), state("p7")];
    let today = monday.day("without_missing=true&percent=150")["today"].take();
    assert_eq!(today["missing"], json!(["Agent 2", "Agent 3"]));
    assert!((number(&today["total"]["rest_reforecast"]) - 210.0).abs() < 1e-6);
    assert_eq!([24, 26].map(|interval| today["intervals"][interval]["expected"].clone()), [json!(2.0), json!(4.0)]);
}

#[test]
fn a_day_on_which_the_clocks_go_back_has_25_hours_and_the_night_shift_before_it() {
    let (mut cx, berlin) = (testing::context(), zone("", "Europe/Berlin").unwrap());
    cx.centre = Some(FakeCentre::new(1));
    schedule::sample(&cx, "Europe/Berlin", "2026-10-19", &[("p1", 5, "22:00", 8)]);
    let sunday: Day = "2026-10-25".parse().unwrap();
    cx.now_ms = sunday.at_minute(30, &berlin);
    let today = call(&cx, "GET", "day", Value::Null).unwrap()["today"].take();
    assert_eq!((today["intervals"].as_array().unwrap().len(), &today["missing"]), (50, &json!(["Agent 1"])));

    let periods = working_periods(&cx, cx.now_ms + HOUR_MS).unwrap().unwrap();
    assert_eq!(periods[&PersonId("p1".to_owned())][1].1, sunday.at_minute(5 * 60, &berlin));
    cx.now_ms = sunday.at_minute(23 * 60 + 30, &berlin);
    assert_eq!(working_periods(&cx, cx.now_ms + HOUR_MS).unwrap(), None, "the next week is not published");
}

#[test]
fn a_plan_that_diverts_to_ai_agents_is_named_and_a_renamed_queue_keeps_its_contacts() {
    let monday = Monday::new(30);
    let edit = |old: &str, new: &str| {
        let mut contents = monday.centre.lock();
        contents.policy = contents.policy.replacen(old, new, 1);
    };
    edit("skills = [", "skills = ['bot', ");
    edit("queue = [", "queue = [{ name = 'bots', step = [{ name = 'bots', requires = { bot = 1 } }] },");
    edit("action = 'callback'", "action = 'ai-first', to = 'bots'");
    monday.centre.lock().peak_plans_until_ms.insert("later".to_owned(), monday.at(12, 0));
    let before = monday.today();
    assert_eq!(before["unsimulated_peak_plans"], json!(["later"]));

    edit(r#"default_queue = "sales""#, "default_queue = 'orders'");
    edit(r#"{ name = "sales", step"#, "{ name = 'orders', replaces = ['sales'], step");
    edit("queue = 'sales'", "queue = 'orders'");
    monday.centre.lock().volumes[5].queue = "orders".to_owned();
    let after = monday.today();
    assert_eq!((&after["queues"][0]["queue"], &after["total"]), (&json!("orders"), &before["total"]));
    assert!(monday.proposals().iter().any(|proposal| proposal["kind"] == "overtime"));
}

#[test]
fn a_no_show_stays_missing_through_their_break_but_who_signs_out_for_it_does_not() {
    let mut monday = Monday::new(10);
    monday.centre.lock().live.pop();
    // The meal of agent 7 is from 14:00 to 14:30.
    for minute in [15, 35] {
        monday.cx.now_ms = monday.at(14, minute);
        for (left_ms, missing) in [(None, 1), (Some(monday.at(12, 0)), 1), (Some(monday.at(13, 58)), 0)] {
            monday.centre.lock().periods = left_ms.map(|left_ms| signed_in("p7", monday.at(10, 0), left_ms)).into_iter().collect();
            let today = monday.day("without_missing=true")["today"].take();
            assert_eq!(today["missing"].as_array().unwrap().len(), missing, "{minute} {left_ms:?}");
            assert_eq!(today["intervals"][30]["expected"], json!(4.0 - missing as f64));
        }
    }
}

#[test]
fn nothing_is_proposed_for_missing_agents() {
    let monday = Monday::new(30);
    monday.centre.lock().live.clear();
    assert_eq!(monday.today()["missing"], json!(["Agent 1", "Agent 2", "Agent 3", "Agent 7"]));
    let lines: String = monday.proposals().iter().map(|proposal| proposal["lines"].to_string()).collect();
    assert!(lines.contains("Agent 4") && [1, 2, 3, 7].iter().all(|number| !lines.contains(&format!("Agent {number}"))), "{lines}");
}

#[test]
fn a_queue_whose_agents_lack_its_skill_is_a_gap_although_there_are_enough_in_all() {
    let monday = Monday::new(10);
    for person in &mut monday.centre.lock().people[3..6] {
        person.skills.remove("sales");
    }
    let today = monday.today();
    let gap = &today["gaps"][0];
    assert_eq!((&gap["queue"], &gap["short"], &gap["service_level"]), (&json!("sales"), &Value::Null, &json!(0.0)));
    assert_eq!((&gap["start_ms"], &gap["end_ms"]), (&json!(monday.at(13, 0)), &json!(monday.at(18, 0))));
    assert_eq!(today["below_target"], json!(["sales"]));
}

#[test]
fn contacts_that_can_still_be_answered_in_time_are_not_missed() {
    let monday = Monday::new(10);
    let waiting = Volume { queue: "sales".to_owned(), start_ms: monday.at(10, 30), offered: 5, undecided: 5, ..Volume::default() };
    monday.centre.lock().volumes.push(waiting);
    let today = monday.today();
    assert_eq!((&today["total"]["offered"], &today["total"]["service_level"]), (&json!(65.0), &json!(0.5)));
    assert_eq!(today["intervals"][21]["service_level"], json!(0.5));
}

#[test]
fn a_surge_in_the_last_hour_is_expected_to_go_on() {
    let monday = Monday::new(10);
    for (row, offered) in monday.centre.lock().volumes[4..].iter_mut().zip([201, 247]) {
        row.offered = offered;
    }
    let current = monday.today()["intervals"][22].take();
    assert!((150.0..260.0).contains(&number(&current["reforecast"])), "{current}");
}
