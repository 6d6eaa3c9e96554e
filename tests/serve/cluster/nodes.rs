//! Nodes that are stopped, drained and emptied: the others go on, and each has its place again afterwards.

use super::stand::Stand;
use crate::serve::talk::{page_items, soon, told};
use crate::support::node::signal;
use crate::support::run::tidegate;
use std::time::Instant;
use tidegate_channels::client::{Begin, WebClient};

/// Every node tells the same conversation from its beginning.
async fn all_tell(stand: &Stand, page: &WebClient, texts: &[&str], last: u32) {
    for at in 0..3 {
        let mut again = WebClient::connect(&stand.node(at).base(), page.token(), 0).await.expect("a page");
        let items = page_items(&mut again, last).await;
        let said: Vec<_> = told(&items).into_iter().filter(|(_, kind, _)| *kind == "customer").map(|(_, _, text)| text).collect();
        assert_eq!(said, texts, "node {at}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_leader_wakes_up_replaced_and_serves_on_as_a_follower() {
    let stand = Stand::new();
    let leader = stand.leader();
    let mut there = stand.node(leader).customer().await;
    soon("begin", there.begin(&Begin::default())).await;
    soon("a message", there.send_text("before")).await;
    let mut here = stand.node((leader + 1) % 3).customer().await;
    soon("begin", here.begin(&Begin::default())).await;
    signal("STOP", &stand.node(leader).pid());
    let last = soon("a message while the leader stands still", here.send_text("meanwhile")).await.n;
    signal("CONT", &stand.node(leader).pid());
    // It still has its connection, and hands over what comes by it.
    let after = soon("a message at the node that stood still", there.send_text("after")).await.n;
    let next = stand.leader();
    assert_ne!(next, leader);
    for at in 0..3 {
        let leads = format!("\ntidegate_cluster_leads {}\n", u8::from(at == next));
        let told = stand.metrics(at);
        assert!(told.contains(&leads) && told.contains("\ntidegate_cluster_repair 0\n"), "node {at}: {told}");
    }
    all_tell(&stand, &here, &["meanwhile"], last).await;
    all_tell(&stand, &there, &["before", "after"], after).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_drains_hands_over_and_an_emptied_node_is_given_everything_again() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (mut page, mut desk, claim) = stand.talk(leader, "Chen").await;
    soon("a message", page.send_text("one")).await;
    let node = stand.nodes[leader].take().expect("it runs");
    let (draining, began) = (tokio::task::spawn_blocking(move || node.terminate()), Instant::now());
    soon("a message while the leader drains", page.send_text("two")).await;
    println!("acknowledged {} ms after the leader was told to drain", began.elapsed().as_millis());
    let (status, said) = draining.await.expect("joined");
    assert_eq!(status.code(), Some(0), "{said}");
    let directory = stand.directory(leader);
    let alone = ["serve", "--listen", "127.0.0.1:0", "--dir", directory.to_str().expect("UTF-8")];
    tidegate(alone).ends(1, &["holds the log of a cluster node"]);
    // The node that founded the cluster is among those that lose their disks: it must not found another one.
    for at in [leader, 0] {
        if stand.nodes[at].is_some() {
            stand.kill(at);
        }
        stand.empty(at);
        stand.restart(at);
        let whole = |status: &serde_json::Value| status["ready"] == true && status["cluster"]["repair"].is_null();
        stand.until(at, "an emptied node to have its place again", whole);
        stand.leader();
    }
    let survivor = (0..3).find(|at| *at != 0).expect("three");
    page.move_to(&stand.node(survivor).base());
    soon("the page", page.resume()).await;
    let last = soon("a last message", page.send_text("three")).await.n;
    all_tell(&stand, &page, &["one", "two", "three"], last).await;
    desk.move_to(&stand.node(0).base());
    soon("the desk at a node that was emptied", desk.resume()).await;
    soon("end", desk.end(&claim.claim)).await;
    assert_eq!(soon("the end", page.wait_ended()).await.exit, "served");
}

#[test]
fn a_new_cluster_knows_its_agents_when_it_is_first_ready() {
    let stand = Stand::new();
    std::thread::scope(|scope| {
        for at in 0..3 {
            let stand = &stand;
            scope.spawn(move || {
                stand.until(at, "the first readiness", |status| status["ready"] == true);
                let configured = stand.node(at).line["agents"].as_array().expect("agents");
                let last = configured.last().and_then(|agent| u64::from_str_radix(agent["seat"].as_str()?, 16).ok());
                stand.get(at, &format!("/v1/tenants/1/agents/{}", last.expect("a seat")));
            });
        }
    });
}
