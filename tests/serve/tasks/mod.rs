//! Contacts as tasks, over the HTTP API of a real node whose rules are those of the guide.

mod changes;
pub(super) mod events;
mod survival;
mod times;

use super::access::{call, done, until};
use super::configured::Site;
use super::talk::soon;
use crate::support::node::Node;
use serde_json::{Value, json};
use tidegate_channels::client::http::send;

fn site() -> Site {
    let site = Site::new();
    let rules = include_str!("../../../docs/guides/tasks.md").split("```toml").nth(1).and_then(|rest| rest.split("```").next());
    site.edit("policy.toml", "[desk]", &format!("{}\n[desk]", rules.expect("the guide's rules")));
    site
}

async fn get(node: &Node, path: &str) -> Value {
    done(node, Site::ADMIN, "GET", path, Value::Null).await
}

async fn post(node: &Node, path: &str, body: Value) -> Value {
    done(node, Site::ADMIN, "POST", path, body).await
}

async fn patch(node: &Node, contact: u64, body: Value) -> Value {
    done(node, Site::ADMIN, "PATCH", &format!("contacts/{contact}"), body).await;
    get(node, &format!("contacts/{contact}")).await
}

/// A POST whose idempotency key is always the same.
pub async fn retried(node: &Node, token: &str, path: &str, body: &Value) -> (u16, Value) {
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json"), ("idempotency-key", "same")];
    soon(path, send(&node.base(), "POST", &format!("/v1/tenants/1/{path}"), &headers, body.to_string().into_bytes())).await
}

async fn create(node: &Node, reference: &str, attributes: Value) -> Value {
    post(node, "contacts", json!({ "account": 1, "customer": "wei", "reference": reference, "attributes": attributes })).await
}

/// A command of agent 2, who is good at support.
async fn command(node: &Node, body: Value) {
    post(node, "seats/2/commands", body).await;
}

async fn ready(node: &Node) {
    command(node, json!({ "act": "sign_in" })).await;
    command(node, json!({ "act": "ready" })).await;
}

async fn offer(node: &Node) -> Value {
    get(node, "seats/2").await["offers"][0].take()
}

fn pick(value: &Value, keys: &str) -> Value {
    keys.split(' ').map(|key| value[key].clone()).collect()
}

async fn ids(node: &Node, path: &str) -> Value {
    get(node, path).await["contacts"].as_array().expect("contacts").iter().map(|row| row["contact"].clone()).collect()
}

#[tokio::test]
async fn an_assigned_task_is_cancelled_only_by_force() {
    let site = site();
    let node = &site.start();
    ready(node).await;
    post(node, "contacts", json!({ "account": 1, "queue": "support", "reference": "r" })).await;
    command(node, json!({ "act": "accept", "offer": offer(node).await["offer"] })).await;
    let plain = call(node, Site::ADMIN, "POST", "contacts/1/cancel", json!({ "reason": "paid", "force": false })).await;
    assert_eq!((plain.0, &plain.1["type"]), (409, &json!("/problems/not-waiting")));
    post(node, "contacts/1/cancel", json!({ "reason": "paid", "force": true })).await;
    until(node, Site::ADMIN, "history/1", "/exit", "cancelled").await;
}

#[tokio::test]
async fn a_completed_task_is_served_although_its_customer_got_no_reply() {
    let site = site();
    let node = &site.start();
    ready(node).await;
    let begun = post(node, "contacts", json!({ "account": 1, "queue": "support" })).await;
    let messages = format!("conversations/{}/messages", begun["conversation"].as_str().expect("an id"));
    post(node, &messages, json!({ "text": "Please refund order 4711" })).await;
    command(node, json!({ "act": "accept", "offer": offer(node).await["offer"] })).await;
    let claim = get(node, "seats/2").await["claims"][0]["claim"].take();
    command(node, json!({ "act": "end", "claim": claim })).await;
    command(node, json!({ "act": "wrap_up", "claim": claim, "code": "solved" })).await;
    let report = async |query: &str| get(node, &format!("reports/{query}from=2020-01-01&to=2099-12-31")).await["total"].take();
    until(node, Site::ADMIN, "history", "/contacts/0/exit", "served").await;
    for name in ["queues", "stays"] {
        assert_eq!(
            pick(&report(&format!("{name}?within_s=600&")).await, "answered missed service_level"),
            json!([1, 0, 1.0]),
            "{name}"
        );
    }
    assert_eq!(pick(&report("responses?").await, "unanswered resolution_count"), json!([0, 1]));
}

#[tokio::test]
async fn rules_route_a_task_and_follow_its_attributes() {
    let site = site();
    let node = &site.start();
    let routing = |contact: Value| pick(&contact, "queue class skills");
    create(node, "a", json!({ "type": "refund", "amount": 1000 })).await;
    let first = get(node, "contacts/1").await;
    assert_eq!(routing(first.clone()), json!(["support", "gold", { "support": 8 }]));
    let smaller = patch(node, 1, json!({ "attributes": { "type": "refund", "amount": 9, "language": "english" } })).await;
    assert_eq!(pick(&smaller, "reference waiting_since_ms"), pick(&first, "reference waiting_since_ms"));
    assert_eq!(routing(smaller), json!(["support", "regular", { "english": 1 }]));
    patch(node, 1, json!({ "class": "gold" })).await;
    assert_eq!(
        routing(patch(node, 1, json!({ "attributes": {} })).await),
        json!(["sales", "gold", null]),
        "the caller's class stays"
    );

    let large = json!({ "type": "refund", "amount": 5000 });
    post(node, "contacts", json!({ "account": 1, "queue": "sales", "skills": {}, "attributes": large })).await;
    assert_eq!(routing(get(node, "contacts/2").await), json!(["sales", "gold", null]));

    let with_bot = json!({ "account": 1, "customer": "li", "with": "bot", "attributes": large });
    let begun = post(node, "conversations", with_bot.clone()).await;
    post(node, &format!("conversations/{}/request-agent", begun["conversation"].as_str().unwrap()), json!({})).await;
    assert_eq!(routing(get(node, "contacts/3").await), routing(first));
    let (status, problem) = call(node, Site::ADMIN, "POST", "conversations", with_bot).await;
    assert_eq!(
        (status, pick(&problem, "type contact conversation")),
        (409, json!(["/problems/already-open", "3", begun["conversation"]]))
    );
}

#[tokio::test]
async fn a_customers_tasks_are_filtered_reprioritised_cancelled_and_reported() {
    let site = site();
    let node = &site.start();
    let attributes = json!({ "type": "repair", "备注": ["屏幕碎了", { "n": -1.5, "id": u64::MAX, "none": null }] });
    for reference in ["a", "a", "订单 & 1"] {
        create(node, reference, attributes.clone()).await;
    }
    post(node, "conversations", json!({ "account": 1, "customer": "li" })).await;
    patch(node, 3, json!({ "class": "gold" })).await;
    done(node, Site::ADMIN, "PUT", "agents/2", json!({ "name": "Chen", "skills": { "support": 9 }, "units": 1 })).await;
    ready(node).await;
    let offered = offer(node).await;
    assert_eq!(pick(&offered, "contact reference attributes"), json!(["3", "订单 & 1", attributes]));
    let (odd, li) = ("reference=%E8%AE%A2%E5%8D%95%20%26%201", get(node, "contacts/4").await["customer"].take());
    let next = get(node, "contacts?reference=a&limit=1").await["next_cursor"].take();
    for (filter, expected) in [
        ("queue=sales", json!(["4"])),
        ("agent=2", json!(["3"])),
        ("customer=wei&state=waiting", json!(["1", "2"])),
        (&format!("customer={}", li.as_str().unwrap()), json!(["4"])),
        ("reference=a&limit=1", json!(["1"])),
        (&format!("reference=a&cursor={}", next.as_str().unwrap()), json!(["2"])),
        (odd, json!(["3"])),
        ("reference=A", json!([])),
    ] {
        assert_eq!(ids(node, &format!("contacts?{filter}")).await, expected, "{filter}");
    }

    command(node, json!({ "act": "accept", "offer": offered["offer"] })).await;
    for (method, path, body) in [
        ("PATCH", "contacts/3", json!({ "queue": "sales", "attributes": {} })),
        ("POST", "contacts/3/cancel", json!({ "reason": "x" })),
    ] {
        assert_eq!(call(node, Site::ADMIN, method, path, body).await.1["type"], "/problems/not-waiting");
    }
    let token = post(node, "seats/2/token", json!({})).await["token"].take();
    assert_eq!(done(node, token.as_str().unwrap(), "GET", "seats/2", Value::Null).await["claims"][0]["attributes"], attributes);
    assert_eq!(patch(node, 3, json!({ "attributes": { "result": "replaced" } })).await["queue"], "support");
    post(node, "contacts/1/cancel", json!({ "reason": "重复下单" })).await;
    command(node, json!({ "act": "end", "claim": offered["offer"] })).await;

    until(node, Site::ADMIN, "history/3", "/exit", "served").await;
    assert_eq!(pick(&get(node, "history/1").await, "exit reason attributes"), json!(["cancelled", "重复下单", attributes]));
    assert_eq!(get(node, "history/3").await["attributes"], json!({ "result": "replaced" }));
    for (filter, expected) in
        [(odd, json!(["3"])), ("q=replaced", json!(["3"])), ("q=result", json!([])), ("exit=cancelled", json!(["1"]))]
    {
        assert_eq!(ids(node, &format!("history?{filter}")).await, expected, "{filter}");
    }
    let report = get(node, &format!("reports/queues?{}", super::history::ALWAYS)).await;
    assert_eq!(pick(&report["total"], "contacts offered answered abandoned cancelled"), json!([2, 1, 1, 0, 1]));
}

#[tokio::test]
async fn bad_requests_change_nothing_and_the_largest_task_fits() {
    let site = site();
    let node = &site.start();
    let of_size = |bytes: usize| json!({ "a": "x".repeat(bytes - 8) });
    create(node, &"\"".repeat(128), of_size(3_800)).await;
    let before = get(node, "contacts/1").await;
    assert_eq!(before["attributes"], of_size(3_800));
    for (mut body, problem) in [
        (json!({ "attributes": of_size(3_801) }), "too-large"),
        (json!({ "attributes": "{}" }), "bad-field"),
        (json!({ "attributes": { "type": "repair", "language": 5 } }), "bad-field"),
        (json!({ "attributes": {}, "queue": "nowhere" }), "unknown-queue"),
        (json!({ "class": "platinum" }), "unknown-class"),
        (json!({ "priority": 5 }), "unknown-field"),
    ] {
        assert_eq!(call(node, Site::ADMIN, "PATCH", "contacts/1", body.clone()).await.1["type"], format!("/problems/{problem}"));
        body["account"] = json!(1);
        assert_eq!(call(node, Site::ADMIN, "POST", "contacts", body).await.1["type"], format!("/problems/{problem}"));
    }
    assert_eq!(call(node, Site::ADMIN, "PATCH", "contacts/2", json!({})).await.0, 404);
    assert_eq!(get(node, "contacts").await["contacts"], json!([before]));
}

#[tokio::test]
async fn the_first_of_two_agents_to_accept_gets_the_task() {
    let site = site();
    let node = &site.start();
    done(node, Site::ADMIN, "PUT", "queues/urgent", json!({ "offer_to": 2, "follow_up_within": "10min" })).await;
    for act in ["sign_in", "ready"] {
        post(node, "seats/1/commands", json!({ "act": act })).await;
    }
    ready(node).await;
    let begun = post(node, "contacts", json!({ "account": 1, "queue": "urgent", "class": "gold" })).await;
    let (lost, won) = (get(node, "seats/1").await["offers"][0]["offer"].take(), offer(node).await["offer"].take());
    assert_eq!(ids(node, "contacts?agent=2").await, json!(["1"]));
    command(node, json!({ "act": "accept", "offer": won })).await;
    let late = call(node, Site::ADMIN, "POST", "seats/1/commands", json!({ "act": "accept", "offer": lost })).await;
    assert_eq!(late.1["type"], "/problems/offer-gone");
    assert_eq!(pick(&get(node, "seats/1").await, "presence used_units"), json!(["ready", 0]));
    command(node, json!({ "act": "end", "claim": won })).await;
    until(node, Site::ADMIN, "history/1", "/exit", "served").await;
    let segments = get(node, "history/1").await["segments"].take();
    assert_eq!([0, 1].map(|at| pick(&segments[at], "agent outcome")), [json!(["1", "withdrawn"]), json!(["2", "completed"])]);

    post(node, &format!("conversations/{}/messages", begun["conversation"].as_str().unwrap()), json!({ "text": "thanks" })).await;
    assert_eq!(pick(&get(node, "contacts/2").await, "queue class seat offers"), json!(["urgent", "gold", "2", 1]));
}
