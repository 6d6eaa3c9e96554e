//! Schedules through their operations, on a store in memory.

use super::records::{current, published, published_shifts, save_draft};
use super::types::{ActivityKind, Leave, Schedule, Shift};
use super::{amend, coverage, grant_leave, new_breaches, revoke_leave, sample};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{ErrorKind, Language, Result};
use crate::fake_centre::FakeCentre;
use crate::forecast;
use crate::testing::{self, call, finish};
use crate::time::{Day, HOUR_MS};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The Monday after the tests' present.
const WEEK: &str = "2026-03-09";

fn node(people: usize) -> (Context, Arc<FakeCentre>) {
    let centre = FakeCentre::new(people);
    (Context { centre: Some(centre.clone()), ..testing::context() }, centre)
}

fn day(text: &str) -> Day {
    text.parse().unwrap()
}

fn get(cx: &Context, path: &str) -> Value {
    call(cx, "GET", path, Value::Null).unwrap()
}

fn read(cx: &Context, week: &str) -> Value {
    get(cx, &format!("schedules/{week}"))
}

fn edit(cx: &Context, week: &str, edits: Value) -> Result<Value> {
    call(cx, "POST", &format!("schedules/{week}/edits"), json!({ "revision": read(cx, week)["revision"], "edits": edits }))
}

fn publish(cx: &Context, week: &str, accept_breaches: bool) -> Result<Value> {
    let body = json!({ "revision": read(cx, week)["revision"], "accept_breaches": accept_breaches });
    call(cx, "POST", &format!("schedules/{week}/publish"), body)
}

fn solve(cx: &Context, body: Value) -> Result<Value> {
    finish(cx, &call(cx, "POST", "schedules", body)?)
}

fn set(cx: &Context, change: impl FnOnce(&mut Value)) -> Result<Value> {
    let mut view = get(cx, "schedule-settings");
    change(&mut view["settings"]);
    call(cx, "PUT", "schedule-settings", json!({ "revision": view["revision"], "settings": view["settings"] }))
}

fn service_level(cx: &Context, week: &str, day: usize) -> f64 {
    get(cx, &format!("schedules/{week}/evaluation"))["evaluation"]["days"][day]["service"]["service_level"].as_f64().unwrap()
}

fn rules(view: &Value) -> Vec<&str> {
    view["breaches"].as_array().unwrap().iter().map(|breach| breach["rule"].as_str().unwrap()).collect()
}

fn shifts(cx: &Context, week: &str) -> Vec<Shift> {
    let mut shifts = current(cx, day(week)).unwrap().shifts;
    shifts.sort_by_key(|shift| shift.id);
    shifts
}

fn leave(person: &str, from_ms: i64, until_ms: i64) -> Leave {
    Leave { person: PersonId(person.to_owned()), from_ms, until_ms, request: "1".to_owned() }
}

#[test]
fn the_local_planner_gets_a_week_without_entering_anybody() {
    let cx = testing::context();
    let forecast = forecast::sample(&cx, "Europe/Berlin", day("2026-03-20"), 14, &[("售后, \"VIP\"", 6.0)]);
    assert_eq!(solve(&cx, json!({ "forecast": forecast.id })).unwrap(), json!({ "week": "2026-03-23" }));
    let view = read(&Context { language: Language::Chinese, ..cx.clone() }, "2026-03-23");
    assert_eq!(view["shift_types"], json!([view["people"][0]["shifts"][0]["shift_type"]]), "whoever reads it");
    assert_eq!((view["coverage"].as_array().unwrap().len(), rules(&view)), (167 * 2, vec![]));
    for person in view["people"].as_array().unwrap() {
        let starts: BTreeSet<_> = person["shifts"].as_array().unwrap().iter().map(|shift| shift["start"].as_str()).collect();
        assert!(starts.len() == 1 && (Some("08:00")..=Some("09:30")).contains(starts.first().unwrap()), "{person}");
    }
    assert!((0..7).all(|day| service_level(&cx, "2026-03-23", day) > 0.75), "the Sunday of the clock change too");

    let again = solve(&cx, json!({ "forecast": forecast.id })).unwrap_err();
    let overlapping = solve(&cx, json!({ "forecast": forecast.id, "week": "2026-03-26" })).unwrap_err();
    assert!([again, overlapping].iter().all(|error| error.kind == ErrorKind::Refused && error.text.en.contains("2026-03-23")));
}

#[test]
fn solving_again_keeps_locks_and_ids_and_respects_terms_and_leave() {
    let (cx, centre) = node(9);
    centre.lock().people[1].name = "Agent 1".to_owned();
    let old = sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8), ("p2", 1, "09:00", 8), ("p3", 2, "09:00", 8)]);
    edit(&cx, WEEK, json!([{ "op": "lock", "shift": 1, "is_locked": true }])).unwrap();
    set(&cx, |settings| {
        settings["people"][1]["availability"] = json!([{ "weekdays": [1] }]);
        settings["people"][1]["min_hours"] = json!(7);
        settings["people"][3]["is_scheduled"] = json!(false);
    })
    .unwrap();
    cx.store.commit(vec![grant_leave(&cx, leave("p3", old.start_ms(), old.end_ms())).unwrap()]).unwrap();
    let forecast = forecast::sample(&cx, "UTC", day(WEEK), 7, &[("sales", 6.0), ("renamed", 6.0)]);
    solve(&cx, json!({ "forecast": forecast.id, "revision": read(&cx, WEEK)["revision"] })).unwrap();

    let new = shifts(&cx, WEEK);
    assert_eq!(new[0], Shift { is_locked: true, ..old.shifts[0].clone() });
    assert_eq!(new.iter().filter(|shift| shift.person.0 == "p2").map(|shift| shift.id).collect::<Vec<_>>(), [2]);
    assert!(new.len() > 7 && new.iter().all(|shift| !["p3", "p4"].contains(&shift.person.0.as_str())));
    assert!(read(&cx, WEEK)["notes"][0].as_str().unwrap().contains("renamed"));
    assert_eq!(published(&cx, day(WEEK)).unwrap().unwrap().shifts, old.shifts, "agents see nothing of the draft");
}

#[test]
fn a_week_says_when_its_forecast_is_outdated_and_takes_the_new_one_with_its_shifts() {
    let (cx, _) = node(9);
    let forecast = forecast::sample(&cx, "UTC", day(WEEK), 7, &[("sales", 6.0)]);
    solve(&cx, json!({ "forecast": forecast.id })).unwrap();
    let old = shifts(&cx, WEEK);
    let required = || current(&cx, day(WEEK)).unwrap().required;
    let first = required();
    solve(&cx, json!({ "forecast": forecast.id, "revision": read(&cx, WEEK)["revision"], "keep_shifts": true })).unwrap();
    assert_eq!(required(), first, "the same forecast needs the same agents");
    let revise = |percent: i32| {
        let overrides = json!({ "overrides": [{ "first": "2026-03-10", "last": "2026-03-10", "percent": percent }] });
        call(&cx, "POST", &format!("forecasts/{}/versions", forecast.id), overrides).unwrap()["id"].take()
    };
    let notes = || read(&cx, WEEK)["notes"].to_string();
    revise(3);
    assert!(!notes().contains("older forecast"), "{}", notes());
    let doubled = revise(100);
    assert!(notes().contains(": 2026-03-10 sales 6.0 → 12.0."), "{}", notes());

    solve(&cx, json!({ "forecast": doubled, "revision": read(&cx, WEEK)["revision"], "keep_shifts": true })).unwrap();
    let new = shifts(&cx, WEEK);
    assert!(old.iter().all(|shift| new.contains(shift)), "{new:?}");
    assert!(!notes().contains("older forecast"), "{}", notes());
}

#[test]
fn spare_shifts_lower_no_requirement_and_hide_no_other_queues_shortage() {
    let (cx, centre) = node(16);
    for (place, person) in centre.lock().people.iter_mut().enumerate() {
        person.skills = [(if place < 12 { "sales" } else { "support" }.to_owned(), 5)].into();
    }
    let build = |sales: f64, support: f64, revision: Value| {
        let forecast = forecast::sample(&cx, "UTC", day(WEEK), 7, &[("sales", sales), ("support", support)]);
        solve(&cx, json!({ "forecast": forecast.id, "revision": revision, "keep_shifts": true })).unwrap();
        read(&cx, WEEK)
    };
    let week = build(10.0, 40.0, build(35.0, 2.0, Value::Null)["revision"].take());
    let sum = |key: &str, of: &str| week[of].as_array().unwrap().iter().map(|one| one[key].as_f64().unwrap()).sum::<f64>();
    // The work alone is 70 hours of sales and 280 of support, for which four people have at most 160.
    assert!(sum("required", "coverage") / 2.0 > 1.3 * 350.0, "{}", sum("required", "coverage"));
    assert!(sum("short_hours", "days") > 200.0, "{}", sum("short_hours", "days"));
}

#[test]
fn edits_follow_the_wall_clock_and_can_be_undone() {
    let ((cx, _), week) = (node(2), "2026-10-19");
    let old = sample(&cx, "Europe/Berlin", week, &[("p1", 0, "09:00", 8)]);
    let night = json!({ "op": "change", "shift": 1, "day": "2026-10-24", "start": "22:00", "end": "06:00" });
    let added = json!({ "op": "add", "person": "p2", "day": "2026-10-25", "shift_type": "Full time" });
    let edited = edit(&cx, week, json!([night, added])).unwrap();
    let (view, night) = (&edited["schedule"], &edited["schedule"]["people"][0]["shifts"][0]);
    assert_eq!(
        (&night["end"], &night["paid_hours"], &night["activities"][0]["start"]),
        (&json!("06:00"), &json!(8.5), &json!("02:00"))
    );
    assert_eq!((&view["changes"], &view["people"][0]["nights"], &view["people"][0]["weekends"]), (&json!(3), &json!(1), &json!(1)));
    let added = &view["people"][1]["shifts"][0];
    assert!(("08:00"..="09:30").contains(&added["start"].as_str().unwrap()), "where contacts come: {added}");
    assert_eq!(added["activities"].as_array().unwrap().len(), 3);

    assert_eq!(edit(&cx, week, edited["undo"].clone()).unwrap()["schedule"]["changes"], 0);
    assert_eq!(shifts(&cx, week), old.shifts);
}

#[test]
fn a_wrong_or_stale_edit_changes_nothing() {
    let (cx, _) = node(2);
    let old = sample(&cx, "UTC", WEEK, &[("p1", 0, "22:00", 8), ("p1", 1, "22:00", 8)]);
    let mut foreign = json!(old.shifts[0]);
    foreign["end_ms"] = json!(i64::MAX);
    let meal = |start| json!({ "kind": "meal", "start": start, "length_min": 30, "is_paid": false });
    for (wrong, field) in [
        (json!({ "op": "change", "shift": 2, "start": "05:00" }), "/edits"),
        (json!({ "op": "change", "shift": 2, "day": "2026-03-16" }), "/edits/1/day"),
        (json!({ "op": "change", "shift": 2, "person": "p9" }), "/edits/1/person"),
        (json!({ "op": "swap", "shift": 2, "other": 2 }), "/edits/1/other"),
        (json!({ "op": "activities", "shift": 1, "activities": [meal("05:45")] }), "/edits/1/activities"),
        (json!({ "op": "activities", "shift": 1, "activities": [meal("01:00"), meal("01:15")] }), "/edits/1/activities"),
        (json!({ "op": "restore", "remove": [], "shifts": [foreign] }), "/edits/1"),
    ] {
        let error = edit(&cx, WEEK, json!([{ "op": "lock", "shift": 1, "is_locked": true }, wrong])).unwrap_err();
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some(field)), "{wrong}");
    }
    assert_eq!(shifts(&cx, WEEK), old.shifts);

    let remove = |shift: u32| json!({ "revision": old.revision, "edits": [{ "op": "remove", "shift": shift }] });
    call(&cx, "POST", "schedules/2026-03-09/edits", remove(1)).unwrap();
    assert_eq!(call(&cx, "POST", "schedules/2026-03-09/edits", remove(2)).unwrap_err().kind, ErrorKind::Stale);
}

#[test]
fn a_night_shift_covers_the_next_week_and_counts_for_its_rest() {
    let (cx, _) = node(1);
    sample(&cx, "Asia/Shanghai", WEEK, &[("p1", 6, "22:00", 8)]);
    let next = sample(&cx, "Asia/Shanghai", "2026-03-16", &[("p1", 0, "09:00", 8)]);
    let scheduled: Vec<f64> = coverage(&next).iter().take(13).map(|interval| interval.scheduled).collect();
    assert_eq!(scheduled, [1.0, 1.0, 1.0, 1.0, 0.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 0.0]);
    assert_eq!(rules(&read(&cx, "2026-03-16")), ["rest"]);
    assert_eq!(published_shifts(&cx, next.start_ms(), next.start_ms() + HOUR_MS).unwrap()[0].shifts.len(), 1);
    assert!(edit(&cx, "2026-03-16", json!([{ "op": "change", "shift": 1, "start": "05:00" }])).is_err());

    edit(&cx, "2026-03-16", json!([{ "op": "change", "shift": 1, "start": "10:00" }])).unwrap();
    assert_eq!(publish(&cx, "2026-03-16", false).unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(publish(&cx, "2026-03-16", true).unwrap()["version"], 2);
}

#[test]
fn leave_is_laid_over_shifts_and_can_be_withdrawn() {
    let (cx, _) = node(1);
    let week = sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    let at = |hour: i64| week.start_ms() + hour * HOUR_MS;
    let left = |from, until| week.shifts[0].without(&[leave("p1", at(from), at(until))]);
    let kinds = |shift: Shift| (shift.start_ms, shift.end_ms, shift.activities.iter().map(|one| one.kind).collect::<Vec<_>>());
    assert_eq!(left(0, 13).map(kinds), Some((at(13) + HOUR_MS / 2, at(17), vec![])), "it does not start with the meal");
    assert_eq!(left(15, 24).map(kinds), Some((at(9), at(15), vec![ActivityKind::Meal])));
    assert_eq!(left(12, 14).map(kinds), Some((at(9), at(17), vec![ActivityKind::Leave])));

    let seen = || published_shifts(&cx, at(0), at(24)).unwrap().remove(0).shifts;
    cx.store.commit(vec![grant_leave(&cx, leave("p1", at(0), at(24))).unwrap()]).unwrap();
    assert_eq!((seen(), &read(&cx, WEEK)["people"][0]["shifts"][0]["is_on_leave"]), (vec![], &json!(true)));
    cx.store.commit(vec![revoke_leave(&cx, "1").unwrap()]).unwrap();
    assert_eq!(seen(), week.shifts);
}

#[test]
fn a_change_of_the_published_week_survives_the_next_publication() {
    let (cx, _) = node(3);
    let before = sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    edit(&cx, WEEK, json!([{ "op": "add", "person": "p3", "day": "2026-03-11", "shift_type": "Full time" }])).unwrap();
    let mut after = before.clone();
    let overtime = after.add(Shift { person: PersonId("p2".to_owned()), ..before.shifts[0].clone() });
    after.shifts.remove(0);
    let on_leave = Schedule { leave: vec![leave("p2", before.start_ms(), before.end_ms())], ..after.clone() };
    assert_eq!((new_breaches(&before, &after).unwrap().len(), new_breaches(&before, &on_leave).unwrap()[0].rule), (0, "leave"));

    let changes = amend(&cx, &before, &after).unwrap();
    cx.store.commit(changes.clone()).unwrap();
    assert_eq!(cx.store.commit(changes).unwrap_err().kind, ErrorKind::Stale);
    publish(&cx, WEEK, false).unwrap();
    let ids: Vec<_> = shifts(&cx, WEEK).into_iter().map(|shift| (shift.id, shift.person.0)).collect();
    assert_eq!(ids, [(overtime, "p2".to_owned()), (overtime + 1, "p3".to_owned())]);
}

/// Gives the published shift with the id 1 to somebody else.
fn give_away(cx: &Context, to: &str) {
    let before = published(cx, day(WEEK)).unwrap().unwrap();
    let mut after = before.clone();
    after.shift_mut(1).unwrap().person = PersonId(to.to_owned());
    cx.store.commit(amend(cx, &before, &after).unwrap()).unwrap();
}

#[test]
fn a_swap_overrules_the_draft_and_the_planner_is_told() {
    let (cx, _) = node(3);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8), ("p1", 1, "09:00", 8)]);
    edit(&cx, WEEK, json!([{ "op": "change", "shift": 1, "person": "p2" }, { "op": "remove", "shift": 2 }])).unwrap();
    give_away(&cx, "p3");
    assert_eq!(shifts(&cx, WEEK).iter().map(|shift| (shift.id, shift.person.0.as_str())).collect::<Vec<_>>(), [(1, "p3")]);
    let note = read(&cx, WEEK)["notes"][0].to_string();
    assert!(note.contains("for: Agent 1 2026-03-09, Agent 2 2026-03-09."), "{note}");
    assert_eq!(publish(&cx, WEEK, false).unwrap()["notes"], json!([]));
}

#[test]
fn a_day_that_was_given_away_stays_off() {
    let (cx, _) = node(2);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    // Only that day is possible for them, and their contract asks for it.
    set(&cx, |settings| {
        settings["people"][0]["availability"] = json!([{ "weekdays": [0] }]);
        settings["people"][0]["min_hours"] = json!(7);
    })
    .unwrap();
    give_away(&cx, "p2");
    let forecast = forecast::sample(&cx, "UTC", day(WEEK), 7, &[("sales", 1.0)]);
    solve(&cx, json!({ "forecast": forecast.id, "revision": read(&cx, WEEK)["revision"] })).unwrap();
    assert!(shifts(&cx, WEEK).iter().all(|shift| shift.person.0 == "p2"));

    let added = edit(&cx, WEEK, json!([{ "op": "add", "person": "p1", "day": WEEK, "shift_type": "Full time" }])).unwrap();
    assert_eq!(rules(&added["schedule"]), ["day_off"]);
    give_away(&cx, "p1");
    assert!(!rules(&read(&cx, WEEK)).contains(&"day_off"), "they have taken it back");
}

#[test]
fn contracts_count_the_hours_that_the_grid_shows_as_paid() {
    let (cx, centre) = node(2);
    centre.lock().people[1].name = "Agent 1".to_owned();
    set(&cx, |settings| {
        settings["people"][0]["min_hours"] = json!(40);
        settings["people"][0]["max_hours"] = json!(40);
        settings["people"][1]["min_hours"] = json!(24);
        settings["people"][1]["max_hours"] = json!(30);
    })
    .unwrap();
    let forecast = forecast::sample(&cx, "UTC", day(WEEK), 7, &[("sales", 1.0)]);
    solve(&cx, json!({ "forecast": forecast.id })).unwrap();
    let view = read(&cx, WEEK);
    assert_eq!(
        (&view["people"][0]["paid_hours"], &view["people"][1]["paid_hours"], rules(&view)),
        (&json!(40.0), &json!(24.0), vec![])
    );

    let free = (0..7)
        .map(|n| json!(day(WEEK).plus(n)))
        .find(|day| view["people"][1]["shifts"].as_array().unwrap().iter().all(|one| one["day"] != *day));
    let edited = edit(&cx, WEEK, json!([{ "op": "add", "person": "p2", "day": free, "shift_type": "Full time" }])).unwrap();
    let breaches = edited["schedule"]["breaches"].to_string();
    assert!(breaches.contains("Agent 1 (2): 32 "), "namesakes are told apart: {breaches}");
}

#[test]
fn a_past_week_says_which_policy_its_figures_use() {
    let (cx, centre) = node(1);
    let week = sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    let renamed = centre.lock().policy.replace("sales", "shop");
    centre.lock().policy = renamed;
    let later = Context { now_ms: week.end_ms(), ..cx };
    assert!(read(&later, WEEK)["notes"][0].as_str().unwrap().contains("is over"));

    // A draft for past days, as an old file's forecast gives, follows the present policy like any other.
    later.store.commit(save_draft(&Schedule { version: 0, ..week }).unwrap()).unwrap();
    assert!(read(&later, WEEK)["notes"][0].as_str().unwrap().contains("earlier policy"));
}

#[test]
fn a_removed_agent_keeps_the_hours_that_are_past_and_breaks_no_other_rule() {
    let (cx, centre) = node(2);
    let week = sample(&cx, "UTC", WEEK, &[("p2", 0, "09:00", 8), ("p2", 1, "10:00", 8)]);
    assert_eq!(rules(&read(&cx, WEEK)), ["same_start"]);
    centre.lock().people.pop();
    let view = read(&Context { now_ms: week.start_ms() + 12 * HOUR_MS + 1, ..cx }, WEEK);
    assert_eq!((&view["paid_hours"], rules(&view)), (&json!(3.0), vec!["gone", "gone"]));
}

#[test]
fn a_rotation_begins_in_the_week_of_its_date() {
    let (cx, _) = node(1);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    for (from, broken) in [("2026-03-16", vec![]), ("2026-03-15", vec!["rotation"])] {
        set(&cx, |settings| {
            let first = settings["shift_types"][0].clone();
            let mut late = first.clone();
            late["name"] = json!("Late");
            settings["shift_types"] = json!([first, late]);
            settings["people"][0]["rotation"] = json!({ "shift_types": ["Late"], "from": from });
        })
        .unwrap();
        assert_eq!(rules(&read(&cx, WEEK)), broken, "{from}");
    }
}

#[test]
fn a_week_follows_a_queue_that_is_replaced_and_says_so() {
    let (cx, centre) = node(1);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    let policy = centre.lock().policy.replace("default_queue = \"sales\"", "default_queue = \"shop\"");
    centre.lock().policy = policy.replace("{ name = \"sales\", step", "{ name = \"shop\", replaces = [\"sales\"], step");
    let notes = read(&cx, WEEK)["notes"].clone();
    assert!(notes[0].as_str().unwrap().contains("“shop” has replaced “sales”") && notes[1].is_null(), "{notes}");
}

#[test]
fn the_service_level_follows_shifts_people_and_the_policy() {
    let (cx, centre) = node(3);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "08:00", 11), ("p2", 0, "07:00", 12), ("p3", 0, "07:30", 11)]);
    let staffed = service_level(&cx, WEEK, 0);
    assert!(service_level(&cx, WEEK, 6) < 1e-9, "contacts that nobody ever answers count");

    centre.lock().people.pop();
    let short = service_level(&cx, WEEK, 0);
    assert!(short < staffed - 0.05, "{short} and {staffed}");
    assert_eq!(rules(&read(&cx, WEEK)), ["gone"]);

    let renamed = centre.lock().policy.replace("sales", "shop");
    centre.lock().policy = renamed;
    assert!((service_level(&cx, WEEK, 0) - short).abs() < 1e-9);
    assert!(read(&cx, WEEK)["notes"][0].as_str().unwrap().contains("earlier policy"));
}

#[test]
fn a_supervisor_sees_no_draft_and_a_planner_can_discard_it() {
    let (cx, _) = node(1);
    sample(&cx, "UTC", WEEK, &[("p1", 0, "09:00", 8)]);
    let revision = edit(&cx, WEEK, json!([{ "op": "remove", "shift": 1 }])).unwrap()["schedule"]["revision"].clone();
    let mut supervisor = cx.clone();
    supervisor.caller.plans = false;
    assert_eq!((&read(&supervisor, WEEK)["paid_hours"], &read(&cx, WEEK)["paid_hours"]), (&json!(7.5), &json!(0.0)));
    call(&cx, "DELETE", &format!("schedules/{WEEK}/draft?revision={revision}"), Value::Null).unwrap();
    assert_eq!(get(&cx, "schedules")["schedules"], json!([{ "week": WEEK, "has_draft": false, "is_published": true }]));
    call(&cx, "DELETE", &format!("schedules/{WEEK}?revision={}", read(&cx, WEEK)["revision"]), Value::Null).unwrap();
    assert_eq!(get(&cx, "schedules")["schedules"], json!([]));
}

#[test]
fn wrong_settings_name_their_field() {
    let (cx, _) = node(2);
    for (field, wrong, named) in [
        ("/shift_types", json!([]), ""),
        ("/shift_types/0/name", json!("early\nlate"), ""),
        ("/shift_types/0/earliest", json!("24:00"), ""),
        ("/shift_types/0/every_min", json!(0), ""),
        ("/shift_types/0/breaks/1/earliest_min", json!(100), ""),
        ("/shift_types/0/breaks/2/latest_min", json!(500), ""),
        ("/rules/absence", json!(1), ""),
        ("/people/1/person", json!("p1"), ""),
        ("/people/0/preferred_days_off", json!([7]), "/0"),
        ("/people/0/rotation", json!({ "shift_types": ["Night"], "from": WEEK }), "/shift_types/0"),
    ] {
        let error = set(&cx, |settings| *settings.pointer_mut(field).unwrap() = wrong).unwrap_err();
        assert_eq!((error.kind, error.field), (ErrorKind::Invalid, Some(format!("/settings{field}{named}"))));
    }
    assert_ne!(set(&cx, |_| {}).unwrap()["revision"], 0);
}
