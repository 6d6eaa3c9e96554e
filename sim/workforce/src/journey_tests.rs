//! A queue's work from a dropped file through Forecast and Staffing to Schedule.

use crate::context::Context;
use crate::error::Result;
use crate::fake_centre::FakeCentre;
use crate::operation::Response;
use crate::testing::{call, context, finish, send};
use crate::time::HOUR_MS;
use serde_json::{Value, json};

/// 14 agents who take three contacts at once, and a queue `mail` whose contacts can wait for a day.
fn node(phone: &str) -> Context {
    let centre = FakeCentre::new(14);
    let mut contents = centre.lock();
    let step = "step = [{ name = 'all' }]";
    contents.policy = format!(
        "name = 'shop'\ndefault_queue = 'support'\ndefault_class = 'all'\nclass = [{{ name = 'all' }}]\n\
         queue = [{{ name = 'support', {step} }}, {{ name = 'phone', {phone}{step} }}, {{ name = 'mail', {step} }}]"
    );
    contents.within_ms.insert("mail".to_owned(), 24 * HOUR_MS);
    for person in &mut contents.people {
        person.units = 3;
        person.skills.clear();
    }
    drop(contents);
    Context { centre: Some(centre), ..context() }
}

fn job(cx: &Context, path: &str, body: Value) -> Result<Value> {
    finish(cx, &call(cx, "POST", path, body)?)
}

fn get(cx: &Context, path: &str) -> Value {
    call(cx, "GET", path, Value::Null).unwrap()
}

/// Drops a file of the repository, and returns its id.
fn drop_file(cx: &Context, path: &str) -> Value {
    let bytes = std::fs::read(format!("{}/../../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let target = format!("data?name={}&zone=UTC", path.rsplit('/').next().unwrap());
    let Ok(Response::Json(job)) = send(cx, "POST", &target, bytes) else { panic!("no job") };
    finish(cx, &serde_json::from_slice(&job).unwrap()).unwrap()["id"].take()
}

fn forecast(cx: &Context, case: &str) -> String {
    let data = drop_file(cx, &format!("tests/cases/workload/{case}"));
    job(cx, "forecasts", json!({ "data": data })).unwrap()["id"].as_str().unwrap().to_owned()
}

/// The saved targets with some changes.
fn targets(cx: &Context, changes: Value) -> Value {
    let mut targets = get(cx, "targets")["targets"].take();
    targets.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    targets
}

fn staffing(cx: &Context, forecast: &str, mut changes: Value) -> Value {
    let queues = changes.as_object_mut().unwrap().remove("queues");
    let body = json!({ "targets": targets(cx, changes), "queues": queues, "replications": 48 });
    job(cx, &format!("forecasts/{forecast}/staffing"), body).unwrap()
}

/// A new week and its evaluation.
fn schedule(cx: &Context, forecast: &str) -> Result<(Value, Value)> {
    let week = format!("schedules/{}", job(cx, "schedules", json!({ "forecast": forecast }))?["week"].as_str().unwrap());
    Ok((get(cx, &week), get(cx, &format!("{week}/evaluation"))["evaluation"].take()))
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

fn peak(week: &Value, key: &str) -> f64 {
    week["coverage"].as_array().unwrap().iter().map(|interval| number(&interval[key])).fold(0.0, f64::max)
}

#[test]
fn unlogged_wrap_up_and_patience_reach_staffing_and_schedule() {
    let cx = context();
    let forecast = forecast(&cx, "unlogged-wrap-up.csv.gz");
    let staffed = staffing(&cx, &forecast, json!({}));
    let mut agents: Vec<f64> = staffed["agents"].as_array().unwrap().iter().map(number).filter(|agents| *agents > 0.0).collect();
    agents.sort_by(f64::total_cmp);
    assert_eq!(agents[agents.len() / 2] as u32, 10, "{agents:?}");
    assert!((350.0..500.0).contains(&number(&staffed["queues"][0]["patience_s"])), "{}", staffed["queues"]);
    let (week, evaluation) = schedule(&cx, &forecast).unwrap();
    let open = week["coverage"].as_array().unwrap().iter().filter(|interval| number(&interval["required"]) > 0.0);
    let on_queue: Vec<f64> = open.map(|interval| number(&interval["expected"])).collect();
    assert!((9.5..=11.5).contains(&(on_queue.iter().sum::<f64>() / on_queue.len() as f64)), "{on_queue:?}");
    assert!(number(&evaluation["total"]["service_level"]) >= 0.8 && evaluation["service_level_interval"].is_array());
}

#[test]
fn mail_is_work_with_a_deadline() {
    let cx = node("");
    let forecast = forecast(&cx, "mail.csv");
    let fte = number(&staffing(&cx, &forecast, json!({}))["total"]["fte"]);
    assert!((1.2..=1.6).contains(&fte), "{fte}");
    let (week, evaluation) = schedule(&cx, &forecast).unwrap();
    assert!((56.0..=64.0).contains(&number(&week["paid_hours"])), "{}", week["paid_hours"]);
    assert!(week["days"].as_array().unwrap().iter().all(|day| number(&day["short_hours"]) < 0.01), "{}", week["days"]);
    assert!(number(&evaluation["total"]["service_level"]) >= 0.8, "{}", evaluation["total"]);
}

#[test]
fn a_schedule_is_built_for_the_saved_target() {
    let hours = [(0.99, 5.0), (0.5, 600.0)].map(|(share, within_s)| {
        let cx = node("");
        let targets = targets(&cx, json!({ "service_level": share, "within_s": within_s }));
        call(&cx, "PUT", "targets", json!({ "revision": 0, "targets": targets })).unwrap();
        let (week, evaluation) = schedule(&cx, &forecast(&cx, "support.csv")).unwrap();
        assert_eq!([&week["target"], &evaluation["queues"][0]["within_s"]], [&json!(share), &json!(within_s)]);
        assert!(number(&evaluation["total"]["service_level"]) >= share - 0.005, "{}", evaluation["total"]);
        number(&week["paid_hours"])
    });
    assert!(hours[0] > 1.2 * hours[1], "{hours:?}");
}

#[test]
fn calls_are_scheduled_one_at_a_time_or_refused() {
    let cx = node("");
    assert!(schedule(&cx, &forecast(&cx, "phone.csv")).unwrap_err().text.en.contains("exclusive"));
    let cx = node("exclusive = true, ");
    let required = peak(&schedule(&cx, &forecast(&cx, "phone.csv")).unwrap().0, "required");
    assert!((7.0..=9.0).contains(&required), "{required}");
}

#[test]
fn chats_get_the_same_agents_in_staffing_and_schedule() {
    let cx = node("");
    let forecast = forecast(&cx, "support.csv");
    let staffed = number(&staffing(&cx, &forecast, json!({}))["total"]["peak_agents"]);
    let required = peak(&schedule(&cx, &forecast).unwrap().0, "required");
    // 10 erlangs need 14 chats at once.
    assert!((4.0..=6.0).contains(&staffed) && (required - staffed).abs() <= 1.0, "{staffed} {required}");
}

#[test]
fn a_queues_own_entry_comes_before_the_general_value() {
    let cx = context();
    let forecast = forecast(&cx, "support.csv");
    let own = json!([{ "name": "support", "concurrency": 4 }]);
    let alone = staffing(&cx, &forecast, json!({ "queues": own }));
    assert_eq!(staffing(&cx, &forecast, json!({ "queues": own, "concurrency": 1 }))["agents"], alone["agents"]);
    assert!(number(&alone["total"]["peak_agents"]) <= 5.0, "{}", alone["total"]);
}

#[test]
fn a_planners_own_forecast_is_staffed_and_scheduled() {
    let cx = context();
    let made = job(&cx, "forecasts", json!({ "data": drop_file(&cx, "examples/intervals/week.csv"), "is_own": true })).unwrap();
    let forecast = made["id"].as_str().unwrap();
    let needed = number(&staffing(&cx, forecast, json!({}))["total"]["agent_hours"]);
    let (week, evaluation) = schedule(&cx, forecast).unwrap();
    assert!((1.0..1.6).contains(&(number(&week["paid_hours"]) / needed)), "{} for {needed}", week["paid_hours"]);
    assert!(number(&evaluation["total"]["service_level"]) >= 0.8, "{}", evaluation["total"]);
}

#[test]
fn the_accuracy_page_predicts_a_week_of_agents_who_pause() {
    let cx = context();
    let data = drop_file(&cx, "tests/cases/workload/pauses-when-quiet.csv.gz");
    let week = job(&cx, "backtest", json!({ "data": data, "zone": "UTC" })).unwrap()["weeks"][0].take();
    let actual = number(&week["actual"]);
    assert!((number(&week["simulated"]) - actual).abs() <= 0.03, "{week}");
    assert!((number(&week["low"])..number(&week["high"])).contains(&actual), "{week}");
}

#[test]
fn files_that_are_dropped_together_are_all_kept() {
    let cx = context();
    let bytes = std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/cases/workload/pauses-when-quiet.csv.gz")).unwrap();
    let jobs = ["a", "b", "c"].map(|name| send(&cx, "POST", &format!("data?name={name}.csv.gz&zone=UTC"), bytes.clone()));
    let ids = jobs.map(|job| {
        let Ok(Response::Json(job)) = job else { panic!("no job") };
        finish(&cx, &serde_json::from_slice(&job).unwrap()).unwrap()["id"].as_str().unwrap().to_owned()
    });
    assert_eq!(ids.map(|id| get(&cx, &format!("data/{id}"))["summary"]["name"].take()), ["a.csv.gz", "b.csv.gz", "c.csv.gz"]);
}
