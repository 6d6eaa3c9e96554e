//! Tasks outlast a crash, the expiry of the log, and later releases.

use super::events::first;
use super::{Site, command, create, get, ids, offer, patch, pick, post, ready, retried, site, until};
use crate::serve::access::hire;
use crate::serve::connections::{customers, fill_segments};
use crate::serve::expired_log::expire;
use crate::serve::talk::meet;
use crate::serve::workplace::golden::tar;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::path::Path;

#[tokio::test]
async fn a_retry_after_a_crash_and_a_change_of_rules_is_applied_once() {
    let site = site();
    let node = site.start();
    let (task, reason) = (json!({ "account": 1, "attributes": { "type": "repair" } }), json!({ "reason": "withdrawn" }));
    let created = retried(&node, Site::ADMIN, "contacts", &task).await;
    let cancelled = retried(&node, Site::ADMIN, "contacts/1/cancel", &reason).await;
    assert_eq!((created.0, cancelled.0), (201, 200));
    node.kill();
    site.edit("policy.toml", "\"repair\"", "\"other\"");
    let node = &site.start();
    until(node, Site::ADMIN, "history/1", "/exit", "cancelled").await;
    assert_eq!(retried(node, Site::ADMIN, "contacts", &json!({ "account": 1 })).await.1["type"], "/problems/idempotency-conflict");
    assert_eq!(retried(node, Site::ADMIN, "contacts", &task).await, created);
    assert_eq!(retried(node, Site::ADMIN, "contacts/1/cancel", &reason).await, cancelled);
    assert_eq!(ids(node, "contacts").await, json!([]));
}

#[tokio::test]
async fn an_agent_over_http_keeps_tasks_over_a_crash_that_ends_a_desks_lease() {
    let site = site();
    let node = site.start();
    let (mut page, mut zhao) = (node.customer().await, hire(&node, Site::ADMIN, 9, "Zhao").await);
    meet(&mut page, &mut zhao).await;
    ready(&node).await;
    create(&node, "kept", json!({ "type": "repair" })).await;
    let claim = offer(&node).await["offer"].take();
    command(&node, json!({ "act": "accept", "offer": claim })).await;
    node.kill();

    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\ndesk.lease_s = 1");
    let node = &site.start();
    assert_eq!(first(node, Site::ADMIN, "seat.restored")["seat"], "2");
    assert_eq!(pick(&first(node, Site::ADMIN, "contact.requeued"), "contact seat why"), json!(["1", "9", "disconnected"]));
    let seat = get(node, "seats/2").await;
    assert_eq!((pick(&seat, "presence linked"), &seat["claims"][0]["claim"]), (json!(["ready", true]), &claim));
    command(node, json!({ "act": "end", "claim": claim })).await;
}

#[tokio::test]
async fn a_task_that_waits_longer_than_the_log_keeps_its_data() {
    let site = site();
    let node = site.start();
    create(&node, "old", json!({ "n": 1 })).await;
    fill_segments(&mut customers(&node).await, &site.path("")).await;
    assert!(node.terminate().0.success());
    assert!(site.start().terminate().0.success());
    expire(&site.path("data"));
    let node = &site.start();
    assert_eq!(get(node, "contacts?reference=old").await["contacts"][0]["attributes"], json!({ "n": 1 }));
    assert_eq!(
        pick(&patch(node, 1, json!({ "attributes": { "n": 2 } })).await, "reference attributes"),
        json!(["old", { "n": 2 }])
    );
}

const QUEUE: &str = r#"[[queue]]
name = "experts"
selection = "round-robin"
offer_to = 2
offer_timeout = "20s"
overflow = "support"
overflow_wait_over = "1h"
follow_up_within = "1min"
step = [
  { name = "ready", requires = { support = 10 }, skip_if = "no-ready-agent", lasts = "1s" },
  { name = "known", preferred_score = 80, skip_if = "never", relax = { english = 0 }, lasts = "20d" },
  { name = "anyone" },
]
[desk]"#;

pub(super) fn replay(site: &Site) -> Value {
    serde_json::from_str(&tidegate([Path::new("replay"), &site.path("data"), Path::new("--json")]).ends(0, &[]).out).expect("JSON")
}

async fn record(archive: &Path) {
    let site = site();
    site.edit("policy.toml", "[desk]", QUEUE);
    let node = site.start();
    let preferred = json!([{ "agent": "2", "score": 90 }, { "agent": "3", "score": 10 }]);
    let task =
        json!({ "account": 1, "reference": "a", "queue": "experts", "skills": { "english": 5 }, "preferred_agents": preferred });
    post(&node, "contacts", task).await;
    patch(&node, 1, json!({ "class": "gold", "attributes": { "城市": "杭州" } })).await;
    create(&node, "b", json!({ "n": 2 })).await;
    post(&node, "contacts/2/cancel", json!({ "reason": "duplicate" })).await;
    for seat in [1, 3] {
        for act in ["sign_in", "ready"] {
            post(&node, &format!("seats/{seat}/commands"), json!({ "act": act })).await;
        }
    }
    post(&node, "contacts", json!({ "account": 1, "queue": "experts" })).await;
    assert_eq!(get(&node, "contacts/3").await["offers"], 2, "the snapshot holds simultaneous offers");
    assert_eq!(pick(&get(&node, "metrics").await["ledger"]["exits"], "cancelled refused"), json!([1, 0]));
    assert!(node.terminate().0.success());
    let replayed = &replay(&site)["tenants"][0];
    assert_eq!(pick(&replayed["exits"], "cancelled refused"), json!([1, 0]));
    std::fs::write(site.path("replay.json"), replayed.to_string()).expect("written");
    tar(&site, "-czf", archive, &["data", "policy.toml", "replay.json"]);
}

async fn read_back(archive: &Path) {
    let site = Site::new();
    site.ignore_downtime();
    tar(&site, "-xzf", archive, &[]);
    let then: Value = serde_json::from_slice(&std::fs::read(site.path("replay.json")).expect("read")).expect("JSON");
    assert_eq!(pick(&replay(&site)["tenants"][0], "outputs_digest exits"), pick(&then, "outputs_digest exits"));
    let node = &site.start();
    for act in ["sign_in", "ready"] {
        post(node, "seats/3/commands", json!({ "act": act })).await;
    }
    assert_eq!(pick(&get(node, "contacts/1").await, "state class step_name"), json!(["waiting", "gold", "known"]));
    ready(node).await;
    assert_eq!(pick(&offer(node).await, "reference attributes"), json!(["a", { "城市": "杭州" }]));
    assert_eq!(
        pick(&first(node, Site::ADMIN, "contact.ended"), "exit reason attributes"),
        json!(["cancelled", "duplicate", { "n": 2 }])
    );
    assert_eq!(ids(node, "history?reference=b").await, json!(["2"]));
}

#[tokio::test]
async fn this_versions_golden_tasks_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_TASKS").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive).await;
}

#[tokio::test]
async fn the_recorded_golden_tasks_are_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/tasks-1/node.tar.gz")).await;
}
