//! Gateways serve customers and agents without a vote, and join and leave while a crowd talks.

use super::crowd::Crowd;
use super::stand::Stand;
use crate::serve::talk::{meet, page_items, soon, told};
use crate::support::node::signal;
use serde_json::{Value, json};
use tidegate_channels::client::WebClient;
use tokio::task::block_in_place;

fn count(status: &Value, list: &str) -> usize {
    status["cluster"][list].as_array().expect("a list").len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_joins_and_leaves_under_load_without_an_election() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let term = stand.status(leader)["cluster"]["term"].clone();
    let crowd = Crowd::begin(&stand).await;
    let gateway = block_in_place(|| stand.add_gateway());
    let status = stand.status(gateway);
    assert_eq!((count(&status, "voters"), &status["cluster"]["learners"]), (3, &json!([status["cluster"]["node"]])));
    assert_eq!(status["cluster"]["nodes"][gateway]["role"], "gateway");
    crowd.speaks().await;

    // No commit waits for it.
    signal("STOP", &stand.node(gateway).pid());
    crowd.speaks().await;
    signal("CONT", &stand.node(gateway).pid());

    let node = stand.nodes[gateway].take().expect("it runs");
    assert_eq!(block_in_place(|| node.terminate()).0.code(), Some(0));
    block_in_place(|| stand.cluster(&["remove", "node4"], &[0, 1, 2], Some(leader)).ends(0, &[]));
    stand.reload(&[0, 1, 2]);
    let status = block_in_place(|| stand.until(leader, "the gateway to be gone", |status| count(status, "learners") == 0));
    assert_eq!((count(&status, "voters"), &status["cluster"]["term"]), (3, &term));
    assert_eq!(crowd.ends(&stand).await.1, 0, "no customer had to move");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_carries_a_conversation_over_a_failover_and_makes_no_majority() {
    let mut stand = Stand::new();
    stand.leader();
    let gateway = stand.add_gateway();
    let (mut page, mut desk) = (stand.node(gateway).customer().await, stand.node(gateway).desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("one")).await;
    let leader = stand.leader();
    stand.kill(leader);
    let next = stand.leader();
    assert_ne!(next, gateway);
    let last = soon("an answer", desk.send_text(&claim.claim, "two")).await.n;

    // With an empty disk it is filled again, and still has no vote.
    stand.kill(gateway);
    stand.empty(gateway);
    stand.restart(gateway);
    let status = stand.until(gateway, "the emptied gateway to serve", |status| status["ready"] == true);
    assert_eq!(count(&status, "voters"), 3);
    let mut again = WebClient::connect(&stand.node(gateway).base(), page.token(), 0).await.expect("a page");
    let items = page_items(&mut again, last).await;
    let said: Vec<_> =
        told(&items).into_iter().filter(|(_, kind, _)| ["customer", "agent"].contains(kind)).map(|item| item.2).collect();
    assert_eq!(said, ["one", "two"]);

    // The leader and the gateway are two of four nodes, but one of three voters.
    stand.kill(3 - leader - next);
    stand.until(next, "the last voter to stop serving", |status| status["ready"] == false);
    stand.until(gateway, "the gateway to stop serving", |status| status["ready"] == false);
}
