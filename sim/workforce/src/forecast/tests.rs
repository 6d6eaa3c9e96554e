//! The steps Data, Forecast and Staffing through their operations, on small generated histories.

use super::shared::Volumes;
use super::versions::{self, Base, Spread};
use super::{Forecast, load, targets};
use crate::centre::Volume;
use crate::context::Context;
use crate::error::{ErrorKind, Language, Result};
use crate::fake_centre::FakeCentre;
use crate::operation::Response;
use crate::testing::{agent, call, context, finish, send};
use crate::time::{Day, HOUR_MS};
use serde_json::{Value, json};

/// Stores a forecast in which each queue has so many contacts every half hour from 08:00 to 18:00, with an AHT of 180 s.
pub(crate) fn sample(cx: &Context, zone: &str, first: Day, days: u16, queues: &[(&str, f64)]) -> Forecast {
    store(cx, zone, first, days, queues, 16..36)
}

fn store(cx: &Context, zone: &str, first: Day, days: u16, queues: &[(&str, f64)], half_hours: std::ops::Range<usize>) -> Forecast {
    let even = |contacts: f64| vec![vec![contacts; half_hours.len()]; days.into()];
    let volumes = |(name, contacts): &(&str, f64)| Volumes {
        work: Default::default(),
        name: (*name).to_owned(),
        channel: String::new(),
        interval_s: 1_800,
        opens: half_hours.start,
        day_cv: 0.1,
        interval_cv: 0.0,
        offered: even(*contacts),
        aht_s: vec![vec![Some(180.0); half_hours.len()]; days.into()],
    };
    let base = Base {
        zone: zone.to_owned(),
        first,
        days,
        data: "0".to_owned(),
        data_name: "history.csv".to_owned(),
        is_from_node: true,
        special: Default::default(),
        events_ahead: Vec::new(),
        args: Vec::new(),
        notes: Vec::new(),
        volumes: queues.iter().map(volumes).collect(),
        spreads: queues
            .iter()
            .map(|(_, contacts)| Spread { low: even(*contacts), high: even(*contacts), backtest: None })
            .collect(),
    };
    load(cx, &versions::add(cx, "Sample".to_owned(), &base, Vec::new()).unwrap()).unwrap()
}

fn day(text: &str) -> Day {
    text.parse().unwrap()
}

fn get(cx: &Context, path: &str) -> Value {
    call(cx, "GET", path, Value::Null).unwrap()
}

/// Runs a job that stores something, and reads that.
fn made(cx: &Context, method: &str, path: &str, body: Value) -> Result<Value> {
    let id = finish(cx, &call(cx, method, path, body)?)?["id"].as_str().unwrap().to_owned();
    Ok(get(cx, &format!("{}/{id}", path.split('/').next().unwrap())))
}

fn upload(cx: &Context, text: &str) -> Value {
    let Ok(Response::Json(job)) = send(cx, "POST", "data?name=calls.csv&zone=Europe/Berlin", text.into()) else { panic!("no job") };
    let id = finish(cx, &serde_json::from_slice(&job).unwrap()).unwrap();
    get(cx, &format!("data/{}", id["id"].as_str().unwrap()))
}

fn correct(cx: &Context, data: &Value, reading: &Value) -> Result<Value> {
    let path = format!("data/{}", data["summary"]["id"].as_str().unwrap());
    made(cx, "PUT", &path, json!({ "revision": data["revision"], "reading": reading }))
}

/// A header and a row for 09:00 and 10:00 of each day from Monday 2 February 2026.
fn history(header: &str, days: i32, row: impl Fn(Day, u8) -> String) -> String {
    let rows = (0..days).flat_map(|at| [9, 10].map(|hour| row(day("2026-02-02").plus(at), hour)));
    [header.to_owned()].into_iter().chain(rows).collect::<Vec<_>>().join("\n")
}

fn steady(days: i32, contacts: u32) -> String {
    history("queue,start,offered,aht", days, |day, hour| format!("sales,{day} {hour:02}:00,{contacts},180"))
}

fn roles(data: &Value) -> Vec<&str> {
    data["found"]["columns"].as_array().unwrap().iter().map(|column| column["role"].as_str().unwrap_or("")).collect()
}

fn revise(cx: &Context, id: &str, overrides: Value) -> Result<Value> {
    call(cx, "POST", &format!("forecasts/{id}/versions"), json!({ "overrides": overrides }))
}

#[test]
fn a_genesys_export_is_understood_and_forecast_on_the_local_clock() {
    let cx = context();
    let header = "Interval Start UTC Date,Queue,Media Type,Offered,Interactions Handled,Total Handle Time";
    let data = upload(&cx, &history(header, 14, |day, hour| format!("{day}T{hour:02}:00:00Z,Sales,voice,10,10,2400")));
    assert_eq!(roles(&data), ["interval_start", "queue", "channel", "offered", "handled", "handle_s"]);
    assert_eq!((&data["found"]["format"], &data["found"]["queues"][0]["aht_s"]), (&json!("genesys"), &json!(240.0)));
    assert!(data["notes"][1].as_str().unwrap().contains("60 minutes long"), "{data}");
    assert_eq!(data["found"]["columns"][3]["examples"], json!(["10", "10", "10"]));

    let forecast = made(&cx, "POST", "forecasts", json!({ "data": "1" })).unwrap();
    assert_eq!((&forecast["summary"]["first"], &forecast["summary"]["days"]), (&json!("2026-02-16"), &json!(14)));
    assert_eq!(
        forecast["command"]["line"],
        "tidegate forecast calls.csv --zone Europe/Berlin --begin 2026-02-16 --days 14 -o forecast.csv"
    );
    assert!(get(&cx, "forecasts/1/file").as_str().unwrap().contains("Sales,2026-02-16 10:00:00,3600,10.00,240.0,"));
    assert!(get(&cx, "forecasts/1/workbook").as_str().unwrap().starts_with("PK"));
    assert_eq!(call(&agent(&cx, "p1"), "GET", "forecasts/1", Value::Null).unwrap_err().kind, ErrorKind::Forbidden);
}

#[test]
fn a_refused_file_shows_its_columns_and_is_corrected() {
    let mut cx = context();
    let data = upload(&cx, &history("start,Eingang,aht", 14, |day, hour| format!("{day} {hour:02}:00,40,3")));
    assert_eq!((&data["summary"]["is_readable"], &data["found"]["columns"][1]["header"]), (&json!(false), &json!("Eingang")));
    assert_eq!(made(&cx, "POST", "forecasts", json!({ "data": "1" })).unwrap_err().field.as_deref(), Some("/data"));

    let mut reading = data["reading"].clone();
    reading["map"] = json!(["offered=Eingang"]);
    let mapped = correct(&cx, &data, &reading).unwrap();
    assert_eq!(correct(&cx, &data, &reading).unwrap_err().kind, ErrorKind::Stale);
    assert_eq!(mapped["found"]["remedies"][0]["values"], json!(["min"]), "{mapped}");
    cx.language = Language::Chinese;
    assert!(get(&cx, "data/1")["problems"][0].as_str().unwrap().contains("处理时长"));

    let read = correct(&cx, &mapped, &mapped["found"]["remedies"][0]["reading"]).unwrap();
    assert_eq!(roles(&read), ["interval_start", "offered", "aht"]);
    assert_eq!((&read["found"]["queues"][0]["aht_s"], &read["found"]["columns"][2]["unit_ms"]), (&json!(180.0), &json!(60_000)));
    assert_eq!(read["command"]["line"], "tidegate forecast calls.csv --zone Europe/Berlin --unit min --map offered=Eingang");

    for (field, value) in
        [("dates", json!("soon")), ("interval_min", json!(0)), ("zone", json!("Mars")), ("map", json!(["offered"]))]
    {
        let mut wrong = read["reading"].clone();
        wrong[field] = value;
        assert_eq!(correct(&cx, &read, &wrong).unwrap_err().field, Some(format!("/reading/{field}")));
    }
}

#[test]
fn invalid_rows_are_left_out_only_on_request_and_a_call_log_is_counted() {
    let cx = context();
    let data = upload(&cx, &(steady(14, 40) + "\nsales,2026-02-16 09:00,many,180"));
    assert!(data["problems"][1].as_str().unwrap().contains("calls.csv:30"), "{data}");
    let skipped = correct(&cx, &data, &data["found"]["remedies"].as_array().unwrap().last().unwrap()["reading"]).unwrap();
    assert_eq!(skipped["notes"][0], "Read calls.csv: 28 of 29 rows used.");

    let log = upload(&cx, &history("time,queue,wait_s,handle_s", 14, |day, hour| format!("{day} {hour:02}:07:11,sales,5,200")));
    let queue = &log["found"]["queues"][0];
    assert_eq!((&log["found"]["is_call_log"], &queue["offered"], &queue["aht_s"]), (&json!(true), &json!(28.0), &json!(200.0)));
}

#[test]
fn files_that_are_too_large_are_refused_and_old_ones_make_room() {
    let cx = context();
    let stray = upload(&cx, &(steady(14, 40) + "\nsales,2126-02-16 09:00,40,180"));
    assert!(stray["problems"][0].as_str().unwrap().contains("check the dates"), "{stray}");
    let queues: Vec<String> = (0..201).map(|queue| format!("q{queue},2026-02-02 09:00,3600,1")).collect();
    let many = upload(&cx, &format!("queue,start,interval_s,offered\n{}", queues.join("\n")));
    assert!(many["problems"][0].as_str().unwrap().contains("at most 200 queues"), "{many}");
    for _ in 0..7 {
        upload(&cx, &steady(2, 40));
    }
    assert_eq!(get(&cx, "data")["files"].as_array().unwrap().len(), 8);
    assert_eq!(call(&cx, "GET", "data/1/file", Value::Null).unwrap_err().kind, ErrorKind::NotFound);
    assert!(made(&cx, "POST", "forecasts", json!({ "data": "9" })).unwrap_err().text.en.contains("eight complete days"));
}

#[test]
fn events_repeat_their_effect_and_a_young_queue_is_left_out() {
    let cx = context();
    let busy = |own: Day| if own == day("2026-02-11") { 400 } else { 200 };
    let rows = history("queue,start,offered", 28, |day, hour| format!("sales,{day} {hour:02}:00,{}", busy(day)));
    upload(&cx, &(rows + "\nnew,2026-03-01 09:00,5\nnew,2026-03-01 10:00,5"));
    let events = [("2026-03-04", "sale"), ("2026-02-11", "sale"), ("2026-03-05", "launch")]
        .map(|(day, name)| json!({ "day": day, "name": name }));
    call(&cx, "PUT", "events", json!({ "revision": 0, "days": { "holidays": "uk", "events": events } })).unwrap();
    let twice = json!({ "revision": get(&cx, "events")["revision"], "days": { "events": [events[0], events[0]] } });
    assert_eq!(call(&cx, "PUT", "events", twice).unwrap_err().field.as_deref(), Some("/days/events"));

    let forecast = made(&cx, "POST", "forecasts", json!({ "data": "1", "days": 7 })).unwrap();
    let offered = |at: usize| forecast["days"][at]["sum"]["offered"].as_f64().unwrap();
    assert!(offered(2) > 1.8 * offered(1) && (offered(3) - offered(1)).abs() < 10.0, "{}", forecast["days"]);
    let notes = forecast["notes"].to_string();
    assert!(notes.contains("“launch” never occurred") && notes.contains("contacts: new."), "{notes}");
    assert!(forecast["command"]["line"].as_str().unwrap().contains("--queue sales --events events.csv --holidays uk"));

    assert!(load(&cx, "1").unwrap().demand(day("2026-03-02"), 7).unwrap_err().text.en.contains("no handle time"));
    revise(&cx, "1", json!([{ "first": "2026-03-02", "last": "2026-03-08", "aht_s": 240 }])).unwrap();
    assert_eq!(load(&cx, "2").unwrap().demand(day("2026-03-02"), 7).unwrap().queues[0].aht_s, [240.0; 168]);
}

#[test]
fn a_new_forecast_keeps_the_overrides_that_still_apply() {
    let cx = context();
    let data = upload(&cx, &steady(28, 10))["summary"]["id"].take();
    let make = |first: &str| made(&cx, "POST", "forecasts", json!({ "data": data, "first": first, "days": 7 })).unwrap();
    let old = make("2026-03-02")["summary"]["id"].take();
    let campaign = json!({ "first": "2026-03-06", "last": "2026-03-06", "percent": 80 });
    let half_over = json!({ "first": "2026-03-03", "last": "2026-03-04", "contacts": 500 });
    revise(&cx, old.as_str().unwrap(), json!([campaign, half_over])).unwrap();
    // One that ends before the overrides says nothing of them.
    make("2026-02-23");
    let new = make("2026-03-04");
    assert_eq!(new["total"]["offered"], 7.0 * 20.0 + 16.0);
    assert!(new["notes"].to_string().contains("left out: 2026-03-03 – 2026-03-04"), "{}", new["notes"]);
    revise(&cx, new["summary"]["id"].as_str().unwrap(), json!([])).unwrap();
    assert_eq!(make("2026-03-05")["total"]["offered"], 7.0 * 20.0, "a removed override stays removed");

    let growth = json!({ "first": "2026-03-12", "last": "2026-03-17", "percent": 50 });
    let fixed = json!({ "first": "2026-03-17", "last": "2026-03-17", "contacts": 100 });
    revise(&cx, make("2026-03-12")["summary"]["id"].as_str().unwrap(), json!([growth, fixed])).unwrap();
    make("2026-03-09");
    assert_eq!(make("2026-03-12")["days"][5]["sum"]["offered"], 100.0, "they keep their order");
    revise(&cx, make("2026-03-12")["summary"]["id"].as_str().unwrap(), json!([fixed, growth])).unwrap();
    assert_eq!(make("2026-03-12")["days"][5]["sum"]["offered"], 150.0, "the newest order holds");
}

#[test]
fn a_number_of_contacts_for_all_queues_is_not_given_to_one_of_them() {
    let cx = context();
    let rows = |day, hour| format!("sales,{day} {hour:02}:00,10,180\nbilling,{day} {hour:02}:00,10,180");
    let data = upload(&cx, &history("queue,start,offered,aht", 28, rows))["summary"]["id"].take();
    let make = |queues: &[&str]| {
        made(&cx, "POST", "forecasts", json!({ "data": data, "first": "2026-03-02", "days": 7, "queues": queues })).unwrap()
    };
    let fixed = json!({ "first": "2026-03-03", "last": "2026-03-03", "contacts": 900 });
    revise(&cx, make(&[])["summary"]["id"].as_str().unwrap(), json!([fixed])).unwrap();
    let sales = make(&["sales"]);
    assert_eq!(sales["total"]["offered"], 7.0 * 20.0);
    assert!(sales["notes"].to_string().contains("left out: 2026-03-03"), "{}", sales["notes"]);
}

#[test]
fn an_override_makes_a_version_that_outlives_its_parent() {
    let (cx, monday) = (context(), day("2026-03-02"));
    sample(&cx, "UTC", monday, 7, &[("sales", 10.0), ("support", 20.0)]);
    let morning = json!({ "queue": "sales", "first": monday, "last": monday, "until_minute": 720, "percent": 50 });
    let total = json!({ "first": monday.plus(1), "last": monday.plus(1), "contacts": 1_000 });
    assert_eq!(revise(&cx, "1", json!([morning, total])).unwrap()["offered"], 4_200.0 + 40.0 + 400.0);
    assert_eq!(get(&cx, "forecasts/1")["total"]["offered"], 4_200.0);
    assert_eq!(
        get(&cx, "forecasts/2?queue=sales")["days"][0]["sum"],
        json!({ "offered": 240.0, "base": 200.0, "aht_s": 180.0, "workload_hours": 12.0 })
    );

    for (field, value, pointer) in
        [("percent", json!(-101), "/percent"), ("queue", json!("gone"), ""), ("from_minute", json!(720), "/until_minute")]
    {
        let mut wrong = morning.clone();
        wrong[field] = value;
        assert_eq!(revise(&cx, "1", json!([wrong])).unwrap_err().field, Some(format!("/overrides/0{pointer}")));
    }
    let closing = json!({ "first": monday, "last": monday, "percent": -100 });
    assert_eq!(revise(&cx, "1", json!([closing, morning])).unwrap_err().field.as_deref(), Some("/overrides/1/percent"));
    call(&cx, "DELETE", "forecasts/1", Value::Null).unwrap();
    assert_eq!(get(&cx, "forecasts/2")["total"]["base"], 4_200.0);
    call(&cx, "DELETE", "forecasts/2", Value::Null).unwrap();
    assert!(cx.store.keys::<Base>().unwrap().is_empty());
}

#[test]
fn demand_follows_real_time_through_daylight_saving_changes() {
    let cx = context();
    for (monday, hours) in [("2026-03-23", 167), ("2026-10-19", 169)] {
        let all_day = store(&cx, "Europe/Berlin", day(monday), 7, &[("sales", 1.0)], 0..48);
        assert_eq!(all_day.demand(day(monday), 7).unwrap().queues[0].offered, vec![1.0; 2 * hours]);
        assert!(all_day.slots().unwrap().windows(2).all(|pair| pair[0].0 < pair[1].0));
        assert_eq!(all_day.demand(day(monday).plus(1), 7).unwrap_err().kind, ErrorKind::Refused);

        let sunday = sample(&cx, "Europe/Berlin", day(monday), 7, &[("sales", 1.0)]).demand(day(monday).plus(6), 1).unwrap();
        assert_eq!(sunday.queues[0].offered.iter().position(|offered| *offered > 0.0), Some(2 * (8 + hours - 168)));
    }
}

#[test]
fn a_nodes_history_is_forecast_and_only_known_intervals_are_compared() {
    let (mut cx, centre) = (context(), FakeCentre::new(0));
    cx.centre = Some(centre.clone());
    let wanted = json!({ "zone": "UTC", "interval_min": 60 });
    assert_eq!(made(&cx, "POST", "data/history", wanted.clone()).unwrap_err().kind, ErrorKind::Refused);
    let now_ms = cx.now_ms;
    let volume = |queue: &str, day: i64, offered: u64| Volume {
        queue: queue.to_owned(),
        start_ms: now_ms + (24 * day + 9) * HOUR_MS,
        offered,
        handled: offered,
        handle_s: 200.0 * offered as f64,
        ..Volume::default()
    };
    centre.lock().volumes = (-14..0).flat_map(|day| [volume("sales", day, 40), volume("renamed", day, 10)]).collect();
    centre.lock().known = 0..now_ms;
    assert_eq!(made(&cx, "POST", "data/history", wanted).unwrap()["summary"]["last"], "2026-03-01");
    assert_eq!(made(&cx, "POST", "forecasts", json!({ "data": "1", "days": 2 })).unwrap()["total"]["aht_s"], 200.0);
    assert_eq!(get(&cx, "forecasts/1/accuracy")["total"], Value::Null);

    centre.lock().volumes.push(volume("sales", 0, 50));
    centre.lock().known = 0..now_ms + 12 * HOUR_MS;
    let compared = get(&cx, "forecasts/1/accuracy");
    assert!((compared["total"]["bias"].as_f64().unwrap() + 0.2).abs() < 0.01, "{}", compared["total"]);
    assert_eq!((&compared["queues"][0]["errors"], &compared["days"][1]["errors"]), (&Value::Null, &Value::Null));
    assert_eq!(compared["actual"].as_array().unwrap()[9..13], [json!(50.0), json!(0.0), json!(0.0), Value::Null]);
}

#[test]
fn a_later_export_shows_whether_an_override_helped() {
    let cx = context();
    upload(&cx, &steady(14, 40));
    made(&cx, "POST", "forecasts", json!({ "data": "1", "days": 7 })).unwrap();
    revise(&cx, "1", json!([{ "first": "2026-02-16", "last": "2026-02-22", "percent": 25 }])).unwrap();
    upload(&cx, &steady(17, 50));
    let total = &get(&cx, "forecasts/2/accuracy")["total"];
    assert_eq!(total["actual"], 300.0);
    assert!(total["wape"].as_f64().unwrap() < 0.01 && total["base_wape"].as_f64().unwrap() > 0.19, "{total}");
}

#[test]
fn staffing_follows_the_targets() {
    let cx = context();
    sample(&cx, "UTC", day("2026-03-02"), 1, &[("sales", 60.0), ("support", 40.0)]);
    let mut wanted = json!({ "targets": get(&cx, "targets")["targets"] });
    wanted["targets"]["shrinkage"] = json!(0.3);
    let estimate = |wanted: &Value| call(&cx, "POST", "forecasts/1/staffing/estimate", wanted.clone());
    // Ten Erlangs need 14 agents for 80/20.
    let pooled = estimate(&wanted).unwrap();
    assert_eq!(
        (&pooled["agents"][16], &pooled["scheduled"][16], &pooled["service_level"][0]),
        (&json!(14), &json!(20), &Value::Null)
    );
    let line =
        "tidegate staff forecast.csv --target 80%/20s --shrinkage 30% --fte-hours 40 --pool --no-simulation -o staffing.xlsx";
    assert_eq!(pooled["command"]["line"], line);
    for (field, value) in [("service_level", json!(0.95)), ("pool", json!(false)), ("max_occupancy", json!(0.6))] {
        let mut stricter = wanted.clone();
        stricter["targets"][field] = value;
        assert!(estimate(&stricter).unwrap()["agents"][16].as_u64() > Some(14), "{field}");
    }
    for (field, value, named) in [("service_level", 80.0, "service_level"), ("max_abandonment", 0.05, "patience_s")] {
        let mut wrong = wanted.clone();
        wrong["targets"][field] = json!(value);
        assert_eq!(estimate(&wrong).unwrap_err().field, Some(format!("/targets/{named}")));
    }
    let saving = json!({ "revision": 0, "targets": wanted["targets"] });
    call(&cx, "PUT", "targets", saving.clone()).unwrap();
    assert_eq!(targets(&cx).unwrap().shrinkage, Some(0.3));
    assert_eq!(call(&cx, "PUT", "targets", saving).unwrap_err().kind, ErrorKind::Stale);
}

#[test]
fn likely_mistakes_in_a_file_are_named() {
    let cx = context();
    let stray = upload(&cx, &(steady(14, 40) + "\nsales,2062-02-16 09:00,40,180"));
    assert!(stray["problems"][0].as_str().unwrap().contains("2062-02-16 come long after"), "{stray}");
    assert_eq!(stray["found"]["last"], Value::Null);

    let notes =
        upload(&cx, &(steady(14, 40) + "\nSales,2026-02-15 09:00,1,180\nsales,2025-02-03 09:00,40,180"))["notes"].to_string();
    assert!(notes.contains("between 2025-02-03 and 2026-02-02") && notes.contains("“Sales” and “sales” are two queues"), "{notes}");

    let page = upload(&cx, "\u{feff}\n<html><table><tr><td>start</td><td>offered</td></tr></table></html>");
    assert!(page["problems"][0].as_str().unwrap().contains("web page"), "{page}");
}

#[test]
fn a_repeated_hour_is_named_with_the_history_and_with_the_accuracy() {
    let cx = context();
    let file = |hours: &[u8]| {
        let rows = hours.iter().map(|hour| format!("sales,2026-10-25T{hour:02}:00:00Z,3600,2\n"));
        "queue,start,interval_s,offered\n".to_owned() + &rows.collect::<String>()
    };
    assert!(!upload(&cx, &file(&[1, 2]))["notes"].to_string().contains("clocks"));
    assert!(upload(&cx, &file(&[0, 1, 2]))["notes"].to_string().contains("clocks went back on 2026-10-25"));

    sample(&cx, "Europe/Berlin", day("2026-10-25"), 1, &[("other", 1.0)]);
    assert!(get(&cx, "forecasts/1/accuracy")["notes"][0].as_str().unwrap().contains("2026-10-25"));
}

#[test]
fn holidays_are_named_in_the_readers_language() {
    let mut cx = context();
    upload(&cx, &steady(14, 40));
    call(&cx, "PUT", "events", json!({ "revision": 0, "days": { "holidays": "us", "events": [] } })).unwrap();
    assert_eq!(made(&cx, "POST", "forecasts", json!({ "data": "1", "days": 1 })).unwrap()["days"][0]["event"], "Presidents' Day");
    cx.language = Language::Chinese;
    let forecast = get(&cx, "forecasts/1");
    assert!(forecast["days"][0]["event"] == "总统日" && forecast["notes"].to_string().contains("总统日"), "{}", forecast["notes"]);
}
