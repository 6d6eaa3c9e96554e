//! Users, canned replies and customers' presence in a cluster.

use super::stand::Stand;
use crate::serve::access::link;
use crate::serve::talk::meet;
use crate::serve::workplace::{PASSWORD, accept, ask, get, invite, ok, sign_in, text};
use crate::support::node::signal;
use crate::support::sip::until;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn what_one_node_is_told_holds_on_all_and_on_one_that_was_away() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (other, away) = ((leader + 1) % 3, (leader + 2) % 3);
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    ok(stand.node(other), &admin, "PUT", "users/sam", json!({ "role": "supervisor" }));
    let session = text(&accept(stand.node(away), &invite(stand.node(leader), &admin, "sam")).json()["token"]);
    assert_eq!(get(stand.node(other), &session, "auth/me")["login"], "sam");

    let (mut page, mut desk) = (stand.node(other).customer().await, stand.node(leader).desk("Lin").await);
    meet(&mut page, &mut desk).await;
    let (lin, presence) =
        (link(stand.node(leader), "Lin").expect("a link"), format!("desk/conversations/{}/presence", page.conversation()));
    until("the customer on another node", || (get(stand.node(leader), &lin, &presence)["connected"] == true).then_some(()));
    drop(page);
    until("the customer to be gone", || (get(stand.node(leader), &lin, &presence)["connected"] == false).then_some(()));

    stand.kill(away);
    ok(stand.node(other), &admin, "DELETE", "users/sam", Value::Null);
    ok(stand.node(other), &admin, "PUT", "~/replies/hi", json!({ "title": "Hello", "text": "Hello!" }));
    stand.restart(away);
    until("the removal and the reply", || {
        let read = |path| ask(stand.node(away), &admin, "GET", path, Value::Null).json();
        (read("users")["users"] == json!([]) && read("~/replies")["replies"][0]["id"] == "hi").then_some(())
    });
    (0..3).for_each(|at| drop(sign_in(stand.node(at), "sam", PASSWORD).problem(401, "sign-in-refused")));

    stand.kill(away);
    stand.kill(other);
    assert_eq!(ask(stand.node(leader), &admin, "PUT", "users/kim", json!({ "role": "admin" })).status, 503);
    assert_eq!(get(stand.node(leader), &admin, "users")["users"], json!([]));
}

#[test]
fn a_node_that_stood_still_brings_no_removed_user_back() {
    let stand = Stand::new();
    let leader = stand.leader();
    let away = (leader + 1) % 3;
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    ok(stand.node(leader), &admin, "PUT", "users/sam", json!({ "role": "admin" }));
    assert_eq!(accept(stand.node(away), &invite(stand.node(leader), &admin, "sam")).status, 200);
    signal("STOP", &stand.node(away).pid());
    // These writes each wait a second for the node, so that it is away long enough to miss the removal.
    stand.until(leader, "a voter to be missed", |_| stand.metrics(leader).contains("\ntidegate_cluster_silent_nodes 1\n"));
    (0..3).for_each(|_| drop(ok(stand.node(leader), &admin, "PUT", "~/replies/hi", json!({ "title": "Hello", "text": "Hello!" }))));
    ok(stand.node(leader), &admin, "DELETE", "users/sam", Value::Null);
    signal("CONT", &stand.node(away).pid());
    let answer = until("an answer", || Some(sign_in(stand.node(away), "sam", PASSWORD)).filter(|answer| answer.status != 503));
    answer.problem(401, "sign-in-refused");
    let invited = until("an answer", || {
        Some(ask(stand.node(away), &admin, "POST", "users/sam/invitation", json!({})).status).filter(|status| *status != 503)
    });
    assert_eq!((invited, &get(stand.node(away), &admin, "users")["users"]), (404, &json!([])));
}
