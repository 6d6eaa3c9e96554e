//! Mistyped names over HTTP: they get a warning and read back as written, after a restart and on every node of a cluster.

use crate::live::cluster::{Hub, all, leader};
use crate::live::support::*;
use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};
use std::sync::Arc;
use tidegate_core::SEM_VERSION;
use tidegate_journal::{FaultyDisk, RealDisk};
use tidegate_model::name::symbol;
use tidegate_router::auth::{AdminGrant, Admins, Role};
use tidegate_router::http::Api;
use tidegate_router::node::{Node, NodeHandle};
use tower::ServiceExt as _;

const ADMIN: &str = "admin-0123456789abcdef0123456789abcdef";

/// The body of a request that must succeed.
async fn call(node: &NodeHandle, method: &str, path: &str, body: Option<Value>) -> Value {
    let mut admins = Admins::new([9; 32]);
    admins.add(ADMIN, AdminGrant::of_node("admin", Role::Admin)).expect("added");
    let router = tidegate_router::http::router(Api::new(node.clone(), admins, Arc::default()));
    let request = Request::builder()
        .method(method)
        .uri(format!("/v1/tenants/1/{path}"))
        .header("authorization", format!("Bearer {ADMIN}"))
        .header("content-type", "application/json")
        .header("idempotency-key", fresh().to_string());
    let request = request.body(body.map_or_else(Body::empty, |body| body.to_string().into())).expect("a request");
    let (parts, body) = router.oneshot(request).await.expect("infallible").into_parts();
    let body = serde_json::from_slice(&axum::body::to_bytes(body, 1 << 20).await.expect("a body")).expect("JSON");
    assert!(parts.status.is_success(), "{method} {path}: {body}");
    body
}

/// Writes an agent, an account and two contacts with mistyped names.
async fn write(node: &NodeHandle) {
    let agent = call(node, "PUT", "agents/9", Some(json!({"name": "new", "skills": {"sales": 2, "sale": 3}}))).await;
    let detail = "the active policy does not declare the skill \"sale\", so no queue asks for it; did you mean \"sales\"?";
    assert_eq!(agent["warnings"], json!([{"code": "unknown-skill", "field": "/skills/sale", "detail": detail}]));
    let account = call(node, "PUT", "accounts/9", Some(json!({"name": "new", "delivery": "view", "queue": "saless"}))).await;
    assert_eq!(account["warnings"][0]["code"], "unknown-queue");
    let begun = call(node, "POST", "conversations", Some(json!({"account": 1, "customer": "a", "skills": {"a/b": 4}}))).await;
    assert_eq!(begun["warnings"][0]["field"], "/skills/a~1b");
    let begun = call(node, "POST", "conversations", Some(json!({"account": 1, "customer": "b", "with": "bot"}))).await;
    assert_eq!(begun.get("warnings"), None);
    let path = format!("conversations/{}/request-agent", begun["conversation"].as_str().expect("an id"));
    let asked = call(node, "POST", &path, Some(json!({"skills": {"法语": 1}}))).await;
    assert_eq!(asked["warnings"][0]["code"], "unknown-skill");
}

async fn assert_reads_back(node: &NodeHandle) {
    assert_eq!(call(node, "GET", "agents/9", None).await["skills"], json!({"sales": 2, "sale": 3}));
    assert_eq!(call(node, "GET", "accounts/9", None).await["queue"], "saless");
    let page = call(node, "GET", "contacts", None).await;
    assert_eq!([&page["contacts"][0]["skills"], &page["contacts"][1]["skills"]], [&json!({"a/b": 4}), &json!({"法语": 1})]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mistyped_names_are_warned_of_and_outlast_a_restart() {
    let directory = tempfile::tempdir().expect("a directory");
    for is_first in [true, false] {
        let disk = RealDisk::open(directory.path().join("log")).expect("a directory");
        let node = Node::start(config(vec![tenant(1, 2, 1)]), disk, &tokio::runtime::Handle::current()).await.expect("started");
        if is_first {
            write(&node).await;
        }
        assert_reads_back(&node).await;
        node.drain().await.expect("clean");
    }
}

#[tokio::test]
async fn a_shown_symbol_can_be_written_back() {
    let node = node(1, 1).await;
    let skills = json!({format!("#{:016x}", symbol("never-declared")): 3});
    call(&node, "PUT", "agents/9", Some(json!({"name": "new", "skills": skills}))).await;
    assert_eq!(call(&node, "GET", "agents/9", None).await["skills"], skills);
    call(&node, "POST", "conversations", Some(json!({"account": 1, "customer": "a", "skills": skills}))).await;
    assert_eq!(call(&node, "GET", "contacts", None).await["contacts"][0]["skills"], skills);
    let declared = json!({"name": "new", "skills": {format!("#{:016x}", symbol("sales")): 3}});
    assert_eq!(call(&node, "PUT", "agents/9", Some(declared)).await.get("warnings"), None);
    assert_eq!(call(&node, "GET", "agents/9", None).await["skills"], json!({"sales": 3}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_of_a_cluster_has_the_names() {
    let hub = Arc::<Hub>::default();
    let nodes = all(&hub, &[1, 2, 3].map(FaultyDisk::new), |_| {}).await;
    for node in &nodes {
        hub.until("the newest version", async || node.query(TENANT, |machine| machine.version()).await == Ok(SEM_VERSION)).await;
    }
    hub.until("a leader", async || leader(&nodes).is_some()).await;
    write(&nodes[leader(&nodes).unwrap_or_default()]).await;
    hub.agree(&nodes.iter().collect::<Vec<_>>()).await;
    for node in &nodes {
        assert_reads_back(node).await;
    }
}
