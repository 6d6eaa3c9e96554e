//! Nodes come and go while people talk: `cluster join` and `remove` change the list in the configurations, a signal has it read, and the group follows.

use super::stand::Stand;
use crate::serve::talk::{meet, page_items, soon, told};
use crate::support::node::signal;
use crate::support::run::tidegate;
use serde_json::Value;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tidegate_channels::client::{Begin, WebClient};

fn voters(status: &Value) -> BTreeSet<&str> {
    status["cluster"]["voters"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_takes_a_dead_ones_place_and_loses_nothing() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (dies, stays) = ((leader + 1) % 3, (leader + 2) % 3);
    let (mut page, mut desk) = (stand.node(stays).customer().await, stand.node(leader).desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("one")).await;

    // A fourth joins: with a copy of everything and a vote.
    let (fourth, told_of) = stand.draft();
    let mut join: Vec<&str> = ["join"].into_iter().chain(told_of.iter().map(String::as_str)).collect();
    stand.cluster(&join, &[0, 1, 2, fourth], None).ends(0, &[]);
    let listed = stand.configuration(stays);
    stand.cluster(&join, &[stays], None).ends(0, &[]);
    join[3] = "127.0.0.1:1";
    stand.cluster(&join, &[stays], None).ends(3, &["is already listed with another address or key"]);
    join[1] = "twin";
    stand.cluster(&join, &[stays], None).ends(3, &["no file was changed", "another node has the same first key"]);
    assert_eq!(stand.configuration(stays), listed, "listed once, and nothing of what was refused");
    stand.reload(&[0, 1, 2]);
    stand.restart(fourth);
    let of = |at: usize| stand.status(at)["cluster"]["node"].as_str().expect("an id").to_owned();
    let names = [0, 1, 2, fourth].map(of);
    stand.until(fourth, "the fourth node to have a vote", |status| status["ready"] == true && voters(status).len() == 4);
    soon("an answer", desk.send_text(&claim.claim, "two")).await;

    // One of the first dies for good and leaves the list: three vote.
    stand.kill(dies);
    soon("a message over it", page.send_text("three")).await;
    let remove = |name: &str, files: &[usize]| stand.cluster(&["remove", name, "--wait", "0"], files, Some(leader));
    let name = |at: usize| format!("node{}", at + 1);
    remove("node4", &[stays]).ends(1, &["cannot serve without this node"]);
    stand.cluster(&["upgrade", "--wait", "0"], &[], Some(stays)).ends(1, &["cannot serve without this node"]);
    remove("node9", &[stays]).ends(3, &["listed nodes: node1, node2, node3, node4"]);
    remove(&name(dies), &[stays, dies]).ends(3, &["give those of the remaining nodes"]);
    assert_eq!(stand.configuration(stays), listed);
    stand.cluster(&["remove", &name(dies)], &[leader, stays, fourth], Some(leader)).ends(0, &[]);
    stand.reload(&[leader, stays, fourth]);
    for at in [leader, stays, fourth] {
        let status = stand.until(at, "three voters", |status| status["ready"] == true && voters(status).len() == 3);
        let left = names.iter().map(String::as_str).filter(|name| *name != names[dies]).collect();
        assert_eq!((voters(&status), &status["cluster"]["acknowledged_on_disks"]), (left, &Value::from(2)), "node {at}");
    }

    // Now the old leader may die, too: the newcomer is one of the two who have everything.
    stand.kill(leader);
    let last = soon("a message over the old leader's death", page.send_text("four")).await.n;
    let mut again = WebClient::connect(&stand.node(fourth).base(), page.token(), 0).await.expect("a page");
    let items = page_items(&mut again, last).await;
    let said: Vec<_> =
        told(&items).into_iter().filter(|(_, kind, _)| ["customer", "agent"].contains(kind)).map(|(_, _, text)| text).collect();
    assert_eq!(said, ["one", "two", "three", "four"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_waits_for_a_majority_and_neither_a_removed_node_nor_a_strangers_disk_gets_in() {
    let mut stand = Stand::new();
    stand.leader();
    let mut page = stand.node(0).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    let (fourth, told_of) = stand.draft();
    let join: Vec<&str> = ["join"].into_iter().chain(told_of.iter().map(String::as_str)).collect();
    stand.cluster(&join, &[0, 1, 2, fourth], None).ends(0, &[]);
    stand.reload(&[0, 1, 2]);

    // It reaches one of three.
    let (apart, is_healed) = ([1, 2].map(|at| stand.node(at).pid()), AtomicBool::new(false));
    apart.iter().for_each(|pid| signal("STOP", pid));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            // Paces: the partition.
            std::thread::park_timeout(Duration::from_secs(7));
            is_healed.store(true, Ordering::Release);
            apart.iter().for_each(|pid| signal("CONT", pid));
        });
        stand.restart(fourth);
        assert!(is_healed.load(Ordering::Acquire), "it began with a minority");
    });
    stand.node(fourth).says("waiting for a majority");
    stand.until(fourth, "it to have a vote", |status| status["ready"] == true && voters(status).len() == 4);

    stand.kill(2);
    stand.cluster(&["remove", "node3"], &[0, 1, fourth], Some(0)).ends(0, &[]);
    stand.reload(&[0, 1, fourth]);
    stand.until(0, "three voters", |status| status["ready"] == true && voters(status).len() == 3);
    // With its old list and its old log.
    stand.restart(2);
    stand.node(2).says("distrusted");
    assert_eq!(stand.status(2)["ready"], false);
    stand.kill(2);

    stand.kill(1);
    let (own, aside) = (stand.directory(1), stand.directory(1).with_extension("aside"));
    for (from, to) in [(&own, &aside), (&stand.directory(2), &own)] {
        std::fs::rename(from, to).expect("renamed");
    }
    tidegate([OsStr::new("serve"), "-c".as_ref(), own.with_extension("toml").as_ref()]).ends(1, &["the log belongs to node"]);
    stand.until(0, "the two that are left", |status| status["ready"] == true && voters(status).len() == 3);
    let mut again = WebClient::connect(&stand.node(fourth).base(), page.token(), 0).await.expect("a page");
    soon("a message behind all that", again.send_text("still here")).await;
}
