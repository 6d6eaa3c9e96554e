//! Links that carry everything, but late.

use super::Rig;
use super::relay::{Cut, Relay, Weather};
use crate::serve::shards::stand::{Plan, Stand};
use crate::serve::talk::{page_items, soon};
use futures_util::future::join_all;
use serde_json::json;
use std::time::Duration;
use tidegate_channels::client::Begin;
use tokio::task::block_in_place;

fn late(ms: u64) -> Weather {
    Weather { delay_us: ms * 1_000, ..Weather::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_behind_a_slow_link_gives_way_and_is_not_ready() {
    let rig = Rig::new(5);
    for (ways, ms) in [(Cut::Off as fn(usize) -> Cut, 300), (Cut::Deaf, 600)] {
        let slow = rig.converged();
        let other = (slow + 1) % 3;
        let before = rig.stand.status(other)["cluster"]["leader"].take();
        rig.set_on(ways(slow), late(ms));
        let has_another = |status: &serde_json::Value| status["ready"] == true && status["cluster"]["leader"] != before;
        block_in_place(|| rig.stand.until(other, "another leader", has_another));
        soon("begin", rig.page(other).await.begin(&Begin::default())).await;
        // It sends its clients away only after it has been unfit for two seconds without a break.
        let open = || rig.stand.node(slow).admin_request("POST", "/v1/web/sessions", "", "application/json", r#"{"inbox":"shop"}"#);
        let sheds = |_: &serde_json::Value| open().text.contains("/closed");
        block_in_place(|| rig.stand.until(slow, "the slow node to send clients away", sheds));
        assert_eq!(rig.stand.status(slow)["ready"], false);
        rig.heal();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn distance_between_the_nodes_refuses_nobody() {
    let rig = Rig::with(6, "admission.runtime_delay_ms = 1000\n", Weather::default());
    let follower = (rig.converged() + 1) % 3;
    rig.set(late(30));
    let customers = (0..60).map(async |number| {
        // Paces: 20 customers a second, once the last eight round trips have all been late.
        tokio::time::sleep(Duration::from_millis(3_000 + 50 * number)).await;
        soon("begin", rig.stand.node(follower).customer().await.begin(&Begin::default())).await;
    });
    join_all(customers).await;
    assert!(rig.stand.metrics(follower).contains("\ntidegate_admission_refused_total{tenant=\"1\"} 0\n"));
}

/// Waits until every node has recorded that it promises longer leases.
fn until_times_are_longer(rig: &Rig) {
    let is_marker = |entry: std::fs::DirEntry| entry.file_name().to_string_lossy().starts_with("distance-");
    for at in 0..3 {
        let log = rig.stand.directory(at).join("cluster");
        let has_marker = |_: &serde_json::Value| std::fs::read_dir(&log).expect("its log").flatten().any(is_marker);
        block_in_place(|| rig.stand.until(at, "longer election times", has_marker));
    }
}

/// A whole contact, and a write to the record store, at two nodes.
async fn is_served(rig: &Rig, nodes: [usize; 2], agent: usize) {
    let mut page = rig.page(nodes[0]).await;
    let mut desk = rig.desk(agent, nodes[1]).await;
    let claim = crate::serve::talk::meet(&mut page, &mut desk).await;
    let answer = soon("an answer", desk.send_text(&claim.claim, "hello")).await;
    page_items(&mut page, answer.n).await;
    soon("the end", desk.end(&claim.claim)).await;
    soon("the wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
    soon("a pause", desk.pause("lunch")).await;
    let path = format!("/v1/tenants/1/resources/inbox/inbox-{agent}");
    let written = block_in_place(|| rig.stand.ask(nodes[0], "PUT", &path, &json!({ "settings": {} })));
    assert_eq!(written.status, 201, "{}", written.text);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_200_ms_apart_form_a_cluster_keep_their_leader_and_replace_a_dead_one() {
    let mut rig = Rig::with(7, "admission.runtime_delay_ms = 1000\n", late(100));
    until_times_are_longer(&rig);
    let leader = rig.converged();
    let others = [(leader + 1) % 3, (leader + 2) % 3];
    let term = |rig: &Rig| rig.stand.status(leader)["cluster"]["term"].as_u64().expect("a term");
    is_served(&rig, others, 0).await;
    let before = term(&rig);
    is_served(&rig, others, 1).await;
    assert_eq!(term(&rig), before);

    let leader = rig.converged();
    rig.stand.kill(leader);
    block_in_place(|| rig.stand.leader());
    is_served(&rig, [(leader + 1) % 3, (leader + 2) % 3], 2).await;
    block_in_place(|| rig.stand.restart(leader));
    rig.converged();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_are_served_through_a_rise_in_distance() {
    let rig = Rig::with(8, "admission.runtime_delay_ms = 1000\n", Weather::default());
    rig.converged();
    let people = super::people::People::begin(&rig).await;
    people.all_are_served().await;
    rig.set(late(70));
    until_times_are_longer(&rig);
    people.all_are_served().await;
    rig.heal();
    rig.converged();
    people.end(&rig).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_passes_a_distant_edge_with_a_larger_window() {
    const SMALL_WINDOW_BYTES: usize = 64 << 10;
    const FILES_MAX: usize = 5;
    let mut stand = Stand::written(Plan::of(&[1], 2));
    let names = ["s1a", "e1", "e2"];
    let nodes = names.map(|name| stand.address(name).parse().expect("an address"));
    let relay = Relay::between(nodes, 9);
    relay.put_into(&names.map(|name| stand.path(&format!("{name}.toml"))), nodes, '\'');
    relay.set(late(50));
    block_in_place(|| stand.start_missing());
    let mut page = stand.customer("e1", 1).await;
    soon("begin", page.begin(&Begin::default())).await;
    // One packet lost while the nodes start ends QUIC's slow start. Its congestion window then takes more than one file to outgrow
    // the small window, which no number of files would exceed.
    let most_bytes = || [relay.most_bytes(1, 0), relay.most_bytes(0, 1)];
    let is_larger = || most_bytes().iter().all(|most| *most > SMALL_WINDOW_BYTES * 3 / 2);
    for number in 0..FILES_MAX {
        let bytes = format!("{number}123456789").repeat(200_000).into_bytes();
        let file = soon("an upload", page.upload("a.txt", "text/plain", bytes.clone())).await;
        soon("a file", page.send_file(&file)).await;
        assert!(soon("a download", page.download(&file.file)).await == bytes);
        if is_larger() {
            break;
        }
    }
    assert!(is_larger(), "at most {:?} bytes were under way from the edge and to it", most_bytes());
}
