//! Tasks with a start time or their own timeout.

use super::events::first;
use super::survival::replay;
use super::{Site, call, get, ids, patch, pick, post, ready, site, until};
use crate::serve::history::ALWAYS;
use crate::serve::workplace::{self, ok};
use serde_json::{Value, json};

#[tokio::test]
async fn a_task_starts_at_its_time_and_waits_from_then() {
    let site = site();
    let node = site.start();
    let now_s = std::time::UNIX_EPOCH.elapsed().expect("a clock").as_secs();
    let tomorrow = (now_s + 86_400) * 1_000;
    post(&node, "contacts", json!({ "account": 1, "queue": "support", "start_at_ms": tomorrow, "timeout_ms": 5_000 })).await;
    let later = patch(&node, 1, json!({ "class": "gold" })).await;
    assert_eq!(pick(&later, "state queue class waiting_since_ms"), json!(["scheduled", "support", "gold", null]));
    assert_eq!(later["times_out_at_ms"].as_u64(), later["starts_at_ms"].as_u64().map(|at| at + 5_000));
    assert_eq!(
        (ids(&node, "contacts?state=scheduled").await, ids(&node, "contacts?state=waiting").await),
        (json!(["1"]), json!([]))
    );
    assert_eq!(get(&node, "queues").await["waiting"], 0);
    assert_eq!(pick(&first(&node, Site::ADMIN, "contact.scheduled"), "queue starts_at_ms"), pick(&later, "queue starts_at_ms"));
    node.kill();

    let node = site.start();
    ready(&node).await;
    assert_eq!((get(&node, "contacts/1").await, get(&node, "seats/2").await["offers"].take()), (later, json!([])));
    post(&node, "contacts", json!({ "account": 1, "queue": "support", "start_in_ms": 300 })).await;
    until(&node, Site::ADMIN, "seats/2", "/offers/0/contact", "2").await;
    let started = get(&node, "contacts/2").await;
    assert_eq!(started["began_at_ms"], started["waiting_since_ms"]);
    post(&node, "contacts/1/cancel", json!({ "reason": "withdrawn" })).await;
    assert_eq!(pick(&first(&node, Site::ADMIN, "contact.ended"), "exit wait_ms"), json!(["cancelled", 0]));
    assert!(node.terminate().0.success());
    assert_eq!(replay(&site)["tenants"][0]["exits"]["cancelled"], 1);
}

#[tokio::test]
async fn a_task_times_out_by_itself_and_is_found_by_its_start() {
    let site = site();
    let node = &site.start();
    post(node, "contacts", json!({ "account": 1, "start_in_ms": 1_500, "timeout_ms": 1_000 })).await;
    post(node, "contacts", json!({ "account": 1, "start_at_ms": 978_307_200_000_u64, "timeout_ms": 1_000 })).await;
    let mut began = Vec::new();
    for contact in ["history/1", "history/2"] {
        until(node, Site::ADMIN, contact, "/exit", "timed_out").await;
        let ended = get(node, contact).await;
        began.push(ended["began_ms"].as_i64().expect("a time"));
        assert_eq!(ended["ended_ms"].as_i64(), began.last().map(|began| began + 1_000), "{ended}");
    }
    // On a slow machine, the second may be created after the first has started.
    let (earlier, later) = if began[1] < began[0] { ("2", "1") } else { ("1", "2") };
    let between = jiff::Timestamp::from_millisecond(began[0].max(began[1])).expect("a time");
    assert_eq!(ids(node, &format!("history?to={between}")).await, json!([earlier]));
    assert_eq!(ids(node, &format!("history?from={between}")).await, json!([later]));
}

#[tokio::test]
async fn reports_count_a_task_in_its_queue_from_its_start_and_never_as_automated() {
    let site = site();
    let node = site.start();
    for (queue, definition) in [("full", json!({ "length_max": 1 })), ("later", json!({})), ("outage", json!({}))] {
        ok(&node, Site::ADMIN, "PUT", &format!("~/queues/{queue}"), definition);
    }
    for body in [
        json!({ "account": 1, "queue": "full", "start_in_ms": 1 }),
        json!({ "account": 1, "queue": "later", "start_in_ms": 600_000 }),
    ] {
        post(&node, "contacts", body).await;
    }
    until(&node, Site::ADMIN, "contacts/1", "/state", "waiting").await;
    post(&node, "contacts", json!({ "account": 1, "queue": "full" })).await;
    let ledger = workplace::get(&node, Site::ADMIN, "status")["tenants"][0]["ledger"].take();
    assert_eq!(pick(&ledger, "open waiting scheduled"), json!([2, 1, 1]));
    let (status, problem) = call(&node, Site::ADMIN, "DELETE", "queues/later", Value::Null).await;
    assert!(status == 409 && problem.to_string().contains("scheduled"), "{problem}");
    post(&node, "contacts", json!({ "account": 1, "queue": "outage", "start_in_ms": 1_000, "timeout_ms": 1_000 })).await;
    node.kill();
    // Paces: the task's start and its timeout pass while the node is down.
    tokio::time::sleep(std::time::Duration::from_millis(2_200)).await;

    let node = site.start();
    until(&node, Site::ADMIN, "history/4", "/exit", "timed_out").await;
    let report = get(&node, &format!("reports/queues?{ALWAYS}")).await;
    let rows = report["rows"].as_array().expect("rows").iter();
    let mut rows: Vec<_> = rows.map(|row| pick(row, "queue open contacts offered ai_handled")).collect();
    rows.sort_by_key(Value::to_string);
    assert_eq!(rows, [json!(["full", 1, 1, 0, 0]), json!(["outage", 0, 1, 1, 0])]);
}

#[tokio::test]
async fn bad_times_create_nothing() {
    let site = site();
    let node = &site.start();
    for (mut body, field) in [
        (json!({ "start_at_ms": "tomorrow" }), "/start_at_ms"),
        (json!({ "start_at_ms": 32_472_144_000_000_u64 }), "/start_at_ms"),
        (json!({ "start_at_ms": 978_307_200_000_u64, "start_in_ms": 1 }), "/start_at_ms"),
        (json!({ "start_at": "2001-01-01T00:00:00Z" }), "/start_at"),
        (json!({ "start_in_ms": -1 }), "/start_in_ms"),
        (json!({ "start_in_ms": 5_000, "with": "bot" }), "/with"),
        (json!({ "timeout_ms": 0 }), "/timeout_ms"),
    ] {
        body["account"] = json!(1);
        let (status, problem) = call(node, Site::ADMIN, "POST", "contacts", body).await;
        assert!(status == 422 && problem.to_string().contains(field), "{field}: {problem}");
    }
    assert_eq!(ids(node, "contacts").await, json!([]));
}
