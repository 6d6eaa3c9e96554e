//! Links that carry everything, but late.

use super::Rig;
use super::relay::{Cut, Weather};
use crate::serve::talk::soon;
use futures_util::future::join_all;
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
    let rig = Rig::with(6, "admission.runtime_delay_ms = 1000\n");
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
