//! One node of three has a wrong clock.

use super::stand::{PRELOADED, Stand};
use crate::serve::clock::{DAY_S, build_library, is_now, shift};
use crate::serve::talk::soon;
use tidegate_channels::client::Begin;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_a_fast_clock_sets_no_time_and_rejoins_once_it_is_corrected() {
    let (mut stand, ()) = Stand::prepared(|files, _| build_library(&files[0].with_file_name(PRELOADED)));
    let fast = stand.leader();
    let (behind, third) = ((fast + 1) % 3, (fast + 2) % 3);
    // Of the two that start again, only the one with the longer log can be elected.
    stand.kill(behind);
    stand.until(third, "a voter to be missed", |_| stand.metrics(third).contains("\ntidegate_cluster_silent_nodes 1\n"));
    soon("begin", stand.node(fast).customer().await.begin(&Begin::default())).await;
    stand.kill(third);
    stand.kill(fast);
    let file = stand.directory(fast).with_extension("shift");
    shift(&file, 40 * DAY_S);
    stand.restart(fast);
    stand.restart(behind);
    // Two clocks are no majority. The one that is closer to the cluster's time counts.
    stand.until(fast, "it to yield to the better clock", |status| status["cluster"]["unfit"].to_string().contains("clock"));
    let time = stand.until(behind, "it to serve", |status| status["ready"] == true)["cell"]["log_time_ms"].take();
    assert!(is_now(&time), "{time}");

    stand.restart(third);
    // It would refuse the others' tokens as expired.
    let status =
        stand.until(fast, "it to leave the load balancer", |status| status["cluster"]["unfit"].to_string().contains("clock"));
    assert_eq!((&status["ready"], &status["cell"]["clock_offset_ms"]), (&false.into(), &0.into()));
    // It stays out while the last reading of a node that has died still counts.
    let leads = |at: usize| stand.metrics(at).contains("\ntidegate_cluster_leads 1\n");
    stand.until(third, "a node with a right clock to lead", |status| status["ready"] == true && (leads(behind) || leads(third)));
    stand.until(fast, "it to hear both", |_| stand.metrics(fast).contains("\ntidegate_cluster_silent_nodes 0\n"));
    let follower = if leads(third) { behind } else { third };
    stand.kill(follower);
    stand.until(fast, "a voter to be missed", |_| stand.metrics(fast).contains("\ntidegate_cluster_silent_nodes 1\n"));
    assert_eq!(stand.status(fast)["ready"], false);
    stand.restart(follower);
    stand.kill(fast);
    shift(&file, 0);
    stand.restart(fast);
    stand.leader();
}
