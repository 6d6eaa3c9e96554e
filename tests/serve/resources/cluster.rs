//! The same resources on three nodes with two cells.

use super::tenants::await_report;
use super::{begin, create_queues_at_once};
use crate::serve::cluster::stand::Stand;
use crate::serve::talk::{soon, take};
use crate::serve::workplace::{ask, ok, text};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_channels::client::DeskClient;

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_created_at_a_follower_is_edited_everywhere_moves_and_restarts() {
    let mut stand = Stand::of_cells(2, "", &[]);
    let (leader, token_file) = (stand.leader(), stand.token_file());
    let (follower, away) = ((leader + 1) % 3, (leader + 2) % 3);
    let admin = std::fs::read_to_string(&token_file).expect("a token").trim().to_owned();
    let status =
        tidegate(["cluster", "status", "--at", &stand.node(0).base(), "--token-file", token_file.to_str().expect("UTF-8")]);
    assert!(["leader node", "\nnode1  ", "\nnode2  ", "\nnode3  "].iter().all(|name| status.out.contains(name)), "{}", status.out);

    stand.kill(away);
    let created = stand.ask(follower, "PUT", "/v1/tenants/7", &json!({ "name": "Acme" }));
    assert_eq!((created.status, &created.json()["cell"]), (201, &json!(2)), "the empty cell: {}", created.text);
    let agent = json!({ "name": "Ann", "login": "ann", "attributes": { "team": "a" } });
    ok(stand.node(leader), &admin, "PUT", "tenants/7/agents/1", agent);
    stand.restart(away);
    stand.leader();
    until("the agent on the node that was away", || {
        let agent = ask(stand.node(away), &admin, "GET", "tenants/7/agents/1", Value::Null).json();
        (agent["login"] == "ann" && agent["attributes"]["team"] == "a").then_some(())
    });
    create_queues_at_once(&[0, 1, 2].map(|at| stand.node(at)), &admin, 7);

    // The desk stays connected over the move, and gets its offer from the next cell.
    let node = stand.node(follower);
    let token = text(&ok(node, &admin, "POST", "tenants/7/seats/1/token", json!({}))["token"]);
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &token)).await;
    assert_eq!(stand.get(follower, "/v1/tenants/7/queues")["queues"].as_array().map(Vec::len), Some(13));
    let conversation = begin(node, &admin, "tenants/7", "q3");
    ok(node, &admin, "PUT", "cells/1/tenants/7", Value::Null);
    soon("ready", desk.ready()).await;
    let claim = take(&mut desk).await.claim;
    soon("a message", desk.send_text(&claim, "After the move")).await;
    soon("the end", desk.end(&claim)).await;

    (0..3).for_each(|at| stand.kill(at));
    stand.restart_all();
    stand.leader();
    until("its cell", || (stand.get(away, "/v1/tenants")["tenants"][1]["cell"] == 1).then_some(()));
    let again = stand.ask(away, "PUT", "/v1/tenants/7", &json!({}));
    let row = json!({ "tenant": 7, "name": "Acme", "cell": 1, "size": "large", "state": "active", "suspended_since_ms": null });
    assert_eq!((again.status, again.json()), (200, row));
    ok(stand.node(away), &admin, "DELETE", "tenants/7/queues/q11", Value::Null);
    let messages = stand.get(away, &format!("/v1/tenants/7/conversations/{conversation}/messages"));
    assert!(messages.to_string().contains("After the move"), "{messages}");
    await_report(stand.node(away), &admin);
}
