//! Rolling restart and rolling upgrade: three nodes are replaced one after the other while customers write.

use super::crowd::Crowd;
use super::stand::Stand;
use tokio::task::{block_in_place, spawn_blocking};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_loses_nothing() {
    replace_every_node(Stand::new()).await;
}

mod nightly {
    use super::{Stand, replace_every_node};

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_rolling_upgrade_from_the_last_release_loses_nothing() {
        replace_every_node(Stand::of_last_release(|_| {})).await;
    }
}

/// Stops each node in turn and starts the binary under test in its place. Every acknowledged message must end up on every node,
/// once and in order.
async fn replace_every_node(mut stand: Stand) {
    stand.leader();
    for at in 0..3 {
        block_in_place(|| stand.until(at, "the old node to serve", |status| status["ready"] == true));
    }
    let crowd = Crowd::begin(&stand).await;
    stand.renew();
    for at in 0..3 {
        crowd.speaks().await;
        let spared = block_in_place(|| stand.cluster(&["upgrade", "--json"], &[], Some(at))).ends(0, &[]);
        assert!(spared.out.contains("\"may_stop\": true"), "{}", spared.out);
        let node = stand.nodes[at].take().expect("it runs");
        let (status, said) = spawn_blocking(move || node.terminate()).await.expect("joined");
        assert_eq!(status.code(), Some(0), "node {at}: {said}");
        block_in_place(|| {
            stand.restart(at);
            stand.until(at, "the new node to serve", |status| status["ready"] == true);
        });
    }
    crowd.speaks().await;
    block_in_place(|| stand.leader());
    let told = block_in_place(|| stand.cluster(&["upgrade"], &[], Some(0))).ends(0, &[]).out;
    assert_eq!(told.matches(concat!("release ", env!("CARGO_PKG_VERSION"), ", supports routing version")).count(), 3, "{told}");
    let (messages, _) = crowd.ends(&stand).await;
    println!("{messages} messages acknowledged, each there once and in order at every node");
}
