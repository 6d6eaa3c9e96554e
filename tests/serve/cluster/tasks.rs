//! A task is created at one node, changed at another, and outlives the leader.

use super::stand::Stand;
use crate::serve::access::{done, until};
use crate::serve::tasks::retried;
use serde_json::{Value, json};

#[tokio::test]
async fn a_task_and_its_data_outlive_the_leader() {
    let mut stand = Stand::new();
    let token = &std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let leader = stand.leader();
    let (one, other) = ((leader + 1) % 3, (leader + 2) % 3);
    for at in [one, other] {
        stand.until(at, "the configuration", |_| stand.directory(at).join("configuration.json").exists());
        until(stand.node(at), token, "agents/1", "/name", "Lin").await;
        stand.until(at, "the newest routing logic", |_| {
            stand.get(at, "/v1/status")["tenants"][0]["version"] == tidegate_core::SEM_VERSION
        });
    }
    let task = json!({ "account": 1, "reference": "r", "attributes": { "n": 1 } });
    let created = retried(stand.node(one), token, "contacts", &task).await;
    assert_eq!((created.0, &created.1["contact"]), (201, &json!("1")));
    done(stand.node(other), token, "PATCH", "contacts/1", json!({ "class": "gold", "attributes": { "n": 2 } })).await;
    stand.kill(leader);
    stand.leader();
    assert_eq!(retried(stand.node(other), token, "contacts", &task).await, created);
    until(stand.node(one), token, "contacts/1", "/attributes/n", 2).await;
    let found = done(stand.node(one), token, "GET", "contacts?reference=r", Value::Null).await["contacts"].take();
    assert_eq!(json!([found[0]["class"], found[0]["attributes"], found[1]]), json!(["gold", { "n": 2 }, null]));
}
