//! What streams and webhooks say about a task, to whom, and what is left after an erasure.

use super::{Site, command, create, done, get, ids, offer, patch, pick, post, ready, site, until};
use crate::serve::webhooks::provider;
use crate::support::node::{Node, PATIENCE};
use serde_json::{Value, json};
use std::io::BufRead;
use tidegate_harness::http::Request;

/// The data of the first event of a type.
pub fn first(node: &Node, token: &str, kind: &str) -> Value {
    let request = Request::unchunked(&format!("/v1/tenants/1/events?after=0&types={kind}")).bearer(token).timeout(PATIENCE);
    let (stream, began) = (request.open(&node.address()).expect("sent"), std::time::Instant::now());
    let mut lines = stream.lines().map_while(Result::ok).take_while(|_| began.elapsed() < PATIENCE);
    lines.find_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data:")?).ok()).expect(kind)["data"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn events_carry_a_tasks_data_and_reasons_until_it_is_erased() {
    const VIEWER: &str = "viewer-viewer-viewer-viewer-viewer";
    let site = site();
    std::fs::write(site.path("viewer"), VIEWER).expect("written");
    let more = "[[admin]]\nname = \"v\"\nscope = \"viewer\"\ntoken_file = \"viewer\"\n[webhooks]\nallow_inside = true\n[[tenant]]";
    site.edit("tidegate.toml", "[[tenant]]", more);
    let (node, (receiver, mut calls)) = (&site.start(), provider().await);
    post(node, "webhooks", json!({ "url": format!("{receiver}/messages"), "types": ["contact.offered"] })).await;
    let (old, new) = (json!({ "address": "12 Harbour Road" }), json!({ "address": "3 Mill Lane" }));
    let begun = create(node, "order-4711", old.clone()).await;
    ready(node).await;
    let delivered = tokio::time::timeout(PATIENCE, calls.recv()).await.expect("in time").expect("a delivery").1;
    assert_eq!(pick(&delivered["data"], "reference attributes"), json!(["order-4711", old]));
    command(node, json!({ "act": "decline", "offer": offer(node).await["offer"], "reason": "on a call" })).await;
    let customer = patch(node, 1, json!({ "attributes": new, "class": "gold" })).await["customer"].take();
    until(node, Site::ADMIN, "seats/2", "/offers/0/contact", "1").await;
    let claim = offer(node).await["offer"].take();
    command(node, json!({ "act": "accept", "offer": claim })).await;
    command(node, json!({ "act": "end", "claim": claim })).await;
    command(node, json!({ "act": "wrap_up", "claim": claim, "code": "refunded" })).await;

    for (kind, keys, expected) in [
        ("contact.began", "attributes conversation_id", json!([old, begun["conversation"]])),
        ("contact.queued", "attributes contact", json!([old, "1"])),
        ("contact.escalated", "queue step step_name", json!(["sales", 2, "anyone"])),
        ("contact.offer_declined", "seat reason", json!(["2", "on a call"])),
        ("contact.updated", "attributes class", json!([new, "gold"])),
        ("contact.ended", "attributes customer_id", json!([new, customer])),
        ("claim.disposition", "reference code", json!(["order-4711", "refunded"])),
    ] {
        assert_eq!(pick(&first(node, Site::ADMIN, kind), keys), expected, "{kind}");
    }
    until(node, Site::ADMIN, "history/1", "/disposition", "refunded").await;
    create(node, "order-4711", old).await;
    for (path, pointer) in [("contacts/2", ""), ("seats/2", "/offers/0"), ("history/1", ""), ("history", "/contacts/0")] {
        if path == "seats/2" {
            patch(node, 2, json!({ "queue": "support" })).await;
        }
        let seen = done(node, VIEWER, "GET", path, Value::Null).await;
        assert_eq!(pick(seen.pointer(pointer).expect(path), "reference attributes"), json!(["order-4711", null]), "{path}");
    }
    let ended = first(node, VIEWER, "contact.ended");
    assert_eq!(pick(&ended, "reference attributes"), json!(["order-4711", null]));
    let in_clear = std::process::Command::new("grep").args(["-rlE", "order-4711|Harbour Road"]).arg(site.path("data")).output();
    assert_eq!(String::from_utf8_lossy(&in_clear.expect("grep runs").stdout), "");

    post(node, &format!("customers/{}/erase", ended["customer"].as_str().unwrap()), json!({})).await;
    for seen in [first(node, Site::ADMIN, "contact.ended"), get(node, "history/1").await, get(node, "contacts/2").await] {
        assert_eq!(pick(&seen, "reference attributes attributes_missing"), json!([null, null, "removed"]));
    }
    for list in ["history", "contacts"] {
        assert_eq!(ids(node, &format!("{list}?reference=order-4711")).await, json!([]));
    }
}

#[tokio::test]
async fn a_short_decimal_customer_id_is_erased_too() {
    let id = |name: &String| tidegate_router::http::customer_of(tidegate_model::TenantId(1), name).0.to_string();
    let name = (0..1_000_000).map(|n| n.to_string()).find(|name| id(name).len() <= 16).expect("one in 1,800");
    let site = site();
    let node = &site.start();
    let begun = post(node, "contacts", json!({ "account": 1, "customer": name })).await;
    assert_eq!(
        post(node, &format!("customers/{}/erase", id(&name)), json!({})).await["conversations"],
        json!([begun["conversation"]])
    );
}
