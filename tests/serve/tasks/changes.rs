//! Merging attributes: while a task waits, is served or is wrapped up, and with its agent's token.

use super::events::first;
use super::{Site, call, command, create, done, get, ids, offer, patch, pick, post, ready, site, until};
use serde_json::{Value, json};

#[tokio::test]
async fn a_merge_keeps_the_rest_follows_the_rules_and_is_bounded() {
    let site = site();
    let node = &site.start();
    create(node, "a", json!({ "type": "refund", "amount": 9, "customer": { "tier": "plus", "city": "杭州" } })).await;
    let merged = patch(node, 1, json!({ "merge_attributes": { "amount": 5000, "customer": { "tier": null } } })).await;
    let expected = json!({ "type": "refund", "amount": 5000, "customer": { "city": "杭州" } });
    assert_eq!(pick(&merged, "reference class attributes"), json!(["a", "gold", expected]));
    for (body, problem) in [
        (json!({ "merge_attributes": { "note": "x".repeat(3_780) } }), "too-large"),
        (json!({ "merge_attributes": [] }), "bad-field"),
        (json!({ "merge_attributes": {}, "attributes": {} }), "bad-field"),
    ] {
        assert_eq!(call(node, Site::ADMIN, "PATCH", "contacts/1", body).await.1["type"], format!("/problems/{problem}"));
    }
    assert_eq!(get(node, "contacts/1").await, merged);
    assert_eq!(patch(node, 1, json!({ "attributes": { "a": null } })).await["attributes"], json!({ "a": null }));
}

#[tokio::test]
async fn an_agent_changes_only_a_task_that_they_hold_until_wrap_up_ends() {
    let site = site();
    let node = &site.start();
    let (own, other) = (post(node, "seats/2/token", json!({})).await, post(node, "seats/3/token", json!({})).await);
    let (own, other) = (own["token"].as_str().expect("a token"), other["token"].as_str().expect("a token"));
    let merge = |key: &str| json!({ "merge_attributes": { key: true } });
    let status = async |token: &str, body: Value| call(node, token, "PATCH", "contacts/1", body).await.0;
    create(node, "a", json!({ "type": "repair" })).await;
    assert_eq!(status(own, merge("waiting")).await, 403);
    ready(node).await;
    assert_eq!(status(own, merge("offered")).await, 403);
    let claim = offer(node).await["offer"].take();
    command(node, json!({ "act": "accept", "offer": claim })).await;
    assert_eq!((status(own, merge("served")).await, status(other, merge("other")).await), (200, 403));
    assert_eq!(status(own, json!({ "class": "gold" })).await, 403);
    assert_eq!(call(node, own, "PATCH", "contacts/77", merge("unknown")).await.0, 403);
    let abroad = node.admin_request("PATCH", "/v1/tenants/2/contacts/1", own, "application/json", &merge("abroad").to_string());
    abroad.problem(403, "forbidden");

    command(node, json!({ "act": "end", "claim": claim })).await;
    assert_eq!((status(own, merge("wrapped")).await, status(other, merge("other")).await), (200, 403));
    assert_eq!(status(Site::ADMIN, json!({ "merge_attributes": { "result": "replaced" } })).await, 200);
    assert_eq!(status(Site::ADMIN, json!({ "class": "gold" })).await, 409);
    let expected = json!({ "type": "repair", "served": true, "wrapped": true, "result": "replaced" });
    assert_eq!(done(node, own, "GET", "seats/2", Value::Null).await["claims"][0]["attributes"], expected);
    command(node, json!({ "act": "wrap_up", "claim": claim, "code": "done" })).await;
    assert_eq!((status(own, merge("late")).await, status(Site::ADMIN, merge("late")).await), (403, 404));
    assert_eq!(first(node, Site::ADMIN, "claim.disposition")["attributes"], expected);
    until(node, Site::ADMIN, "history/1", "/attributes", expected).await;
    until(node, Site::ADMIN, "history?q=replaced", "/contacts/0/contact", "1").await;
    assert_eq!(ids(node, "history?reference=a").await, json!(["1"]));
}
