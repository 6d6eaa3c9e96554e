//! Nodes that are replaced one after the other while customers write: by this release, and by way of an older one when there is one.
//!
//! TIDEGATE_OLD_RELEASE names the program of the release before, which `./verify --nightly upgrade` builds. Without it all nodes are this
//! release's from the beginning, which proves the restart alone.

use super::crowd::Crowd;
use super::stand::Stand;
use std::path::PathBuf;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_while_one_node_after_the_other_is_replaced() {
    let old = std::env::var_os("TIDEGATE_OLD_RELEASE").map(PathBuf::from);
    println!("from {}", old.as_ref().map_or("this release".into(), |old| old.display().to_string()));
    let mut stand = Stand::of(old);
    stand.leader();
    let crowd = Crowd::begin(&stand).await;
    stand.renew();
    for at in 0..3 {
        crowd.speaks().await;
        let spared = tokio::task::block_in_place(|| stand.cluster(&["upgrade", "--json"], &[], Some(at))).ends(0, &[]);
        assert!(spared.out.contains("\"may_stop\": true"), "{}", spared.out);
        let node = stand.nodes[at].take().expect("it runs");
        let (status, said) = tokio::task::spawn_blocking(move || node.terminate()).await.expect("joined");
        assert_eq!(status.code(), Some(0), "node {at}: {said}");
        tokio::task::block_in_place(|| {
            stand.restart(at);
            stand.until(at, "the new node to serve", |status| status["ready"] == true);
        });
    }
    crowd.speaks().await;
    tokio::task::block_in_place(|| stand.leader());
    let told = tokio::task::block_in_place(|| stand.cluster(&["upgrade"], &[], Some(0))).ends(0, &[]).out;
    assert_eq!(told.matches(concat!("release ", env!("CARGO_PKG_VERSION"), ", supports routing version")).count(), 3, "{told}");
    let (messages, _) = crowd.ends(&stand).await;
    println!("{messages} messages acknowledged, each there once and in order at every node");
}
