//! Agents' operations, called as the pages call them.

use super::record::{KEPT_MAX, OPEN_MAX};
use crate::context::Context;
use crate::error::{ErrorKind, Language, Result};
use crate::fake_centre::FakeCentre;
use crate::operation::Response;
use crate::schedule;
use crate::testing::{self, agent, call};
use crate::time::{Day, HOUR_MS, MINUTE_MS};
use serde_json::{Value, json};
use std::sync::Arc;

const WEEK: &str = "2026-03-02";

/// A planner and three agents. The first works on Tuesday and Wednesday, and the second on Tuesday and Thursday.
fn team() -> (Context, Arc<FakeCentre>) {
    team_in("UTC", WEEK, &[("p1", 1, "08:00", 10), ("p1", 2, "09:00", 8), ("p2", 1, "08:00", 10), ("p2", 3, "09:00", 8)])
}

fn team_in(zone: &str, week: &str, shifts: &[(&str, i32, &str, i32)]) -> (Context, Arc<FakeCentre>) {
    let centre = FakeCentre::new(3);
    let cx = Context { centre: Some(centre.clone()), ..testing::context() };
    schedule::sample(&cx, zone, week, shifts);
    (cx, centre)
}

fn get(cx: &Context, target: &str) -> Value {
    call(cx, "GET", target, Value::Null).unwrap()
}

fn ask(cx: &Context, what: &str, body: Value) -> u64 {
    call(cx, "POST", &format!("me/{what}"), body).unwrap()["request"]["id"].as_u64().unwrap()
}

fn answer(cx: &Context, id: u64, action: &str) -> Result<Value> {
    call(cx, "POST", &format!("me/requests/{id}/answer"), json!({ "action": action }))
}

fn decide(cx: &Context, id: u64, action: &str) -> Result<Value> {
    call(cx, "POST", &format!("requests/{id}/decision"), json!({ "action": action, "accept_breaches": true }))
}

/// The number of shifts on each day of a week.
fn shifts_by_day(cx: &Context, week: &str) -> Vec<usize> {
    let days = get(cx, &format!("me/schedule?from={week}"))["days"].take();
    days.as_array().unwrap().iter().map(|day| day["shifts"].as_array().unwrap().len()).collect()
}

fn shift_on(cx: &Context, day: usize) -> Value {
    get(cx, "me/schedule")["days"][day]["shifts"][0]["id"].take()
}

fn confirm(cx: &Context) {
    call(cx, "POST", "me/seen", json!({ "token": get(cx, "me/schedule")["notices"]["token"] })).unwrap();
    assert_eq!(get(cx, "me/next")["notices"], 0);
}

#[test]
fn the_approver_sees_the_effect_of_leave_and_withdrawing_it_restores_the_shift() {
    let (cx, _) = team();
    let (first, second) = (agent(&cx, "p1"), agent(&cx, "p2"));
    let id = ask(&first, "leave", json!({ "first": "2026-03-03", "note": "Dentist" }));
    let effect = get(&cx, &format!("requests/{id}/effect"));
    let level = |when: &str| effect["days"][0][when]["service_level"].as_f64().unwrap();
    assert!(level("after") < level("before") - 0.05, "{}", effect["days"]);
    assert_eq!((effect["days"].as_array().unwrap().len(), &effect["lost_hours"]), (1, &json!(9.5)));
    assert_eq!(shifts_by_day(&first, WEEK), [0, 1, 1, 0, 0, 0, 0], "looking changes nothing");

    decide(&cx, id, "approve").unwrap();
    assert_eq!(shifts_by_day(&first, WEEK), [0, 0, 1, 0, 0, 0, 0]);
    assert_eq!(decide(&cx, id, "reject").unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(get(&second, "me/requests")["requests"], json!([]));
    assert_eq!(get(&second, "me/schedule")["days"][1]["leave"], json!([]));
    assert_eq!(answer(&second, id, "withdraw").unwrap_err().kind, ErrorKind::NotFound);
    assert_eq!(decide(&second, id, "revoke").unwrap_err().kind, ErrorKind::Forbidden);

    answer(&first, id, "withdraw").unwrap();
    assert_eq!(shifts_by_day(&first, WEEK), [0, 1, 1, 0, 0, 0, 0]);
}

#[test]
fn leave_in_an_unpublished_week_has_an_unknown_effect() {
    let (cx, _) = team();
    let id = ask(&agent(&cx, "p1"), "leave", json!({ "first": "2026-03-08", "last": "2026-03-10" }));
    let effect = get(&cx, &format!("requests/{id}/effect"));
    assert_eq!((&effect["days"], &effect["unpublished_days"]), (&json!([]), &json!(["2026-03-09", "2026-03-10"])));
}

#[test]
fn a_day_off_takes_the_night_that_starts_on_it_across_a_clock_change() {
    let week = "2026-03-23";
    let (cx, _) = team_in("Europe/Berlin", week, &[("p1", 4, "22:00", 8), ("p1", 5, "22:00", 8), ("p1", 6, "22:00", 8)]);
    let first = agent(&cx, "p1");
    let before = get(&first, "me/schedule")["days"].take();
    decide(&cx, ask(&first, "leave", json!({ "first": "2026-03-28", "zone": "Asia/Tokyo" })), "approve").unwrap();
    let after = get(&first, "me/schedule")["days"].take();
    assert_eq!(shifts_by_day(&first, week), [0, 0, 0, 0, 1, 0, 1]);
    assert_eq!((&after[4]["shifts"], &after[6]["shifts"]), (&before[4]["shifts"], &before[6]["shifts"]));
    assert_eq!(after[6]["end_ms"].as_i64().unwrap() - after[6]["start_ms"].as_i64().unwrap(), 23 * HOUR_MS);
}

#[test]
fn hours_of_a_night_are_in_its_weeks_zone_and_no_part_of_the_next_day() {
    let (cx, _) = team_in("America/New_York", "2026-06-01", &[("p1", 6, "22:00", 8)]);
    let first = agent(&cx, "p1");
    ask(&first, "leave", json!({ "first": "2026-06-08" }));
    let hours = json!({ "first": "2026-06-08", "from": "02:00", "until": "06:00" });
    assert_eq!(call(&first, "POST", "me/leave", hours).unwrap()["request"]["zone"], "America/New_York");
    let later = json!({ "first": "2026-06-08", "from": "09:00", "until": "10:00" });
    assert_eq!(call(&first, "POST", "me/leave", later).unwrap_err().kind, ErrorKind::Refused);
}

#[test]
fn wrong_leave_is_refused_at_its_field() {
    let first = agent(&team().0, "p1");
    ask(&first, "leave", json!({ "first": "2026-03-04", "from": "14:00", "until": "16:00" }));
    for (body, field) in [
        (json!({ "first": "2026-03-01" }), "/first"),
        (json!({ "first": "2030-03-01" }), "/first"),
        (json!({ "first": "2026-03-04" }), "/first"),
        (json!({ "first": "2026-03-06", "last": "2026-03-05" }), "/last"),
        (json!({ "first": "2026-03-06", "last": "2026-04-10" }), "/last"),
        (json!({ "first": "2026-03-06", "from": "25:00", "until": "10:00" }), "/from"),
        (json!({ "first": "2026-03-06", "from": "09:00" }), "/until"),
        (json!({ "first": "2026-03-06", "from": "09:00", "until": "09:00" }), "/until"),
        (json!({ "first": "2026-03-06", "note": "x".repeat(501) }), "/note"),
    ] {
        assert_eq!(call(&first, "POST", "me/leave", body.clone()).unwrap_err().field.as_deref(), Some(field), "{body}");
    }
}

#[test]
fn a_swap_needs_the_colleague_first_and_excludes_its_rivals() {
    let shifts =
        [("p1", 1, "08:00", 10), ("p1", 2, "09:00", 8), ("p2", 1, "08:00", 10), ("p2", 3, "09:00", 8), ("p3", 4, "09:00", 8)];
    let (cx, _) = team_in("UTC", WEEK, &shifts);
    let (first, second, third) = (agent(&cx, "p1"), agent(&cx, "p2"), agent(&cx, "p3"));
    let (wednesday, thursday) = (shift_on(&first, 2), shift_on(&second, 3));
    let exchange = ask(&first, "swaps", json!({ "week": WEEK, "shift": wednesday, "colleague": "p2", "takes": thursday }));
    let again = call(&first, "POST", "me/swaps", json!({ "week": WEEK, "shift": wednesday, "colleague": "p3" }));
    assert_eq!(again.unwrap_err().kind, ErrorKind::Refused, "a shift is offered once");
    let rival = ask(&third, "swaps", json!({ "week": WEEK, "shift": shift_on(&third, 4), "colleague": "p2", "takes": thursday }));
    assert_eq!(decide(&cx, exchange, "approve").unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(answer(&first, exchange, "accept").unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(answer(&third, exchange, "accept").unwrap_err().kind, ErrorKind::NotFound);
    answer(&second, exchange, "accept").unwrap();
    assert_eq!(answer(&second, rival, "accept").unwrap_err().kind, ErrorKind::Refused, "a shift is promised once");
    let mut supervisor = second.clone();
    supervisor.caller.approves = true;
    assert_eq!(decide(&supervisor, exchange, "approve").unwrap_err().kind, ErrorKind::Refused);
    assert_eq!(get(&cx, &format!("requests/{exchange}/effect"))["lost_hours"], 0.0);

    decide(&cx, exchange, "approve").unwrap();
    assert_eq!([shifts_by_day(&first, WEEK), shifts_by_day(&second, WEEK)], [[0, 1, 0, 1, 0, 0, 0], [0, 1, 1, 0, 0, 0, 0]]);
    assert_eq!(get(&cx, "requests?state=closed")["requests"][0]["request"]["status"], "outdated");
    assert_eq!(decide(&cx, rival, "approve").unwrap_err().kind, ErrorKind::Refused);
}

#[test]
fn a_colleagues_leave_looks_like_any_other_obstacle_to_a_swap() {
    let (cx, _) = team();
    let (first, second) = (agent(&cx, "p1"), agent(&cx, "p2"));
    let give = |day| call(&first, "POST", "me/swaps", json!({ "week": WEEK, "shift": shift_on(&first, day), "colleague": "p2" }));
    let agreed = give(2).unwrap()["request"]["id"].as_u64().unwrap();
    answer(&second, agreed, "accept").unwrap();
    decide(&cx, ask(&second, "leave", json!({ "first": "2026-03-04" })), "approve").unwrap();
    assert_eq!(give(2).unwrap_err(), give(1).unwrap_err());
    assert_eq!(decide(&cx, agreed, "approve").unwrap_err().kind, ErrorKind::Refused);
    let theirs = format!("me/swap-options?week={WEEK}&shift={}", shift_on(&second, 3));
    assert_eq!(call(&first, "GET", &theirs, Value::Null).unwrap_err().kind, ErrorKind::NotFound);
}

#[test]
fn requests_end_when_their_time_passes_or_their_agent_leaves() {
    let (cx, centre) = team();
    let expiring = ask(&agent(&cx, "p1"), "leave", json!({ "first": "2026-03-03" }));
    let orphaned = ask(&agent(&cx, "p2"), "leave", json!({ "first": "2026-03-06" }));
    centre.lock().people.remove(1);
    let later = Context { now_ms: cx.now_ms + 48 * HOUR_MS, ..cx };
    let closed = get(&later, "requests?state=closed")["requests"].take();
    assert_eq!([&closed[0]["request"]["status"], &closed[1]["request"]["status"]], ["outdated", "expired"]);
    assert!(decide(&later, expiring, "approve").is_err() && decide(&later, orphaned, "approve").is_err());
}

#[test]
fn an_agents_requests_are_bounded_and_never_fill_up_for_good() {
    let (cx, _) = team();
    let first = agent(&cx, "p1");
    let leave = |days: usize| json!({ "first": WEEK.parse::<Day>().unwrap().plus(days as i32 + 1) });
    let open: Vec<u64> = (0..OPEN_MAX).map(|days| ask(&first, "leave", leave(days))).collect();
    assert_eq!(call(&first, "POST", "me/leave", leave(OPEN_MAX)).unwrap_err().kind, ErrorKind::Limit);
    decide(&cx, open[0], "approve").unwrap();
    for _ in 0..KEPT_MAX {
        answer(&first, ask(&first, "leave", leave(OPEN_MAX)), "withdraw").unwrap();
    }
    let kept = get(&first, "me/requests")["requests"].take();
    assert_eq!((kept.as_array().unwrap().len(), &kept[KEPT_MAX - 1]["request"]["status"]), (KEPT_MAX, &json!("approved")));
    let page = get(&cx, "requests?state=closed");
    let rest = get(&cx, &format!("requests?state=closed&before={}", page["next"]));
    assert_eq!((rest["requests"].as_array().unwrap().len(), &rest["next"]), (KEPT_MAX - (OPEN_MAX - 1) - 50, &Value::Null));
}

/// Moves the meal of the first agent's first shift.
fn move_meal(cx: &Context) {
    let before = schedule::published(cx, WEEK.parse().unwrap()).unwrap().unwrap();
    let mut after = before.clone();
    let shift = after.shifts.iter_mut().filter(|shift| shift.person.0 == "p1").min_by_key(|shift| shift.start_ms).unwrap();
    shift.activities[0].start_ms += 15 * MINUTE_MS;
    shift.activities[0].end_ms += 15 * MINUTE_MS;
    cx.store.commit(schedule::amend(cx, &before, &after).unwrap()).unwrap();
}

#[test]
fn changes_are_announced_until_the_agent_confirms_what_they_saw() {
    let (cx, _) = team();
    let (first, second) = (agent(&cx, "p1"), agent(&cx, "p2"));
    let notices = get(&first, "me/schedule")["notices"].take();
    assert_eq!((&notices["weeks"], &notices["days"]), (&json!([WEEK]), &json!([])));
    confirm(&first);
    confirm(&second);

    move_meal(&cx);
    assert_eq!([&get(&first, "me/next")["notices"], &get(&second, "me/next")["notices"]], [1, 0]);
    assert_eq!(get(&first, "me/schedule")["notices"]["days"][0]["day"], "2026-03-03");
    let stale = call(&first, "POST", "me/seen", json!({ "token": notices["token"] }));
    assert_eq!(stale.unwrap_err().kind, ErrorKind::Refused);
    confirm(&first);

    decide(&cx, ask(&first, "leave", json!({ "first": "2026-03-04" })), "reject").unwrap();
    assert_eq!(get(&first, "me/schedule")["notices"]["requests"][0]["status"], "rejected");
    confirm(&first);
    let later = Context { now_ms: cx.now_ms + 50 * HOUR_MS, ..first };
    let next = get(&later, "me/next");
    assert_eq!((&next["notices"], &next["shifts"][0]["start_ms"]), (&json!(0), &json!(cx.now_ms + 57 * HOUR_MS)));
}

#[test]
fn a_calendar_keeps_its_uids_and_works_until_it_is_replaced_or_its_agent_leaves() {
    let (cx, centre) = team();
    let (first, nobody) = (agent(&cx, "p1"), Context { caller: Default::default(), ..cx.clone() });
    let subscribe = |cx: &Context| {
        let address = call(cx, "POST", "me/calendar", Value::Null).unwrap();
        address["path"].as_str().unwrap().strip_prefix("v1/tenants/1/workforce/").unwrap().to_owned()
    };
    let read = |path: &str| call(&nobody, "GET", path, Value::Null).map(|text| text.as_str().unwrap().to_owned());
    let uids = |text: &str| text.lines().filter(|line| line.starts_with("UID:")).map(str::to_owned).collect::<Vec<_>>();
    let path = subscribe(&first);
    let before = read(&path).unwrap();
    assert!(
        before.contains("DTSTART:20260303T080000Z\r\nDTEND:20260303T180000Z\r\n") && before.contains("Meal 12:00–12:30"),
        "{before}"
    );
    move_meal(&cx);
    confirm(&first);
    let after = read(&path).unwrap();
    assert!(after.contains("Meal 12:15–12:45") && uids(&after).len() == 2 && uids(&after) == uids(&before), "{after}");

    subscribe(&agent(&cx, "p2"));
    let replaced = subscribe(&Context { language: Language::Chinese, ..first.clone() });
    assert!(read(&replaced).unwrap().contains("用餐"));
    for wrong in [&path, &replaced.replace("p1.", "p2."), "calendar/p1..ics", "calendar/x"] {
        assert_eq!(read(wrong).unwrap_err().kind, ErrorKind::NotFound, "{wrong}");
    }
    call(&first, "DELETE", "me/calendar", Value::Null).unwrap();
    assert!(read(&replaced).is_err());
    let last = subscribe(&first);
    centre.lock().people.remove(0);
    assert!(read(&last).is_err());
}

#[test]
fn the_workbook_has_the_grid_real_times_and_the_pages_figures() {
    let (cx, _) = team_in("Asia/Shanghai", WEEK, &[("p1", 0, "09:00", 8), ("p1", 1, "22:00", 8), ("p1", 3, "09:00", 8)]);
    decide(&cx, ask(&agent(&cx, "p1"), "leave", json!({ "first": "2026-03-05" })), "approve").unwrap();
    let Ok(Response::File(file)) = testing::send(&cx, "GET", &format!("schedules/{WEEK}/workbook"), Vec::new()) else {
        panic!("no workbook")
    };
    let mut book = tidegate_exchange::sheet::Book::open(std::io::Cursor::new(file.bytes), "week.xlsx").unwrap();
    assert_eq!(book.sheets(), ["Grid", "Shifts", "Breaks", "Coverage", "Summary"]);
    let mut rows = |sheet: &str| {
        let mut rows = Vec::new();
        let read = book.rows(sheet, &mut |row| {
            rows.push(row.join("|"));
            Ok(())
        });
        read.map(|()| rows).unwrap()
    };
    assert!(rows("Grid")[1].contains("|09:00–17:00|22:00–06:00 +1|leave|"), "{:?}", rows("Grid"));
    assert!(rows("Shifts")[2].contains("|2026-03-03 22:00:00|2026-03-04 06:00:00|"), "{:?}", rows("Shifts"));
    let total = rows("Summary").into_iter().find(|row| row.starts_with("week|")).unwrap();
    let shown = get(&cx, &format!("schedules/{WEEK}/evaluation"))["evaluation"]["total"]["service_level"].as_f64().unwrap();
    assert!((total.split('|').nth(3).unwrap().parse::<f64>().unwrap() - shown).abs() < 1e-12, "{total}");
}
