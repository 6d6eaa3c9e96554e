//! One shard's load and one shard's death do not reach the other.

mod nightly {
    use crate::serve::cluster::crowd::Crowd;
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::serve::talk::meet;
    use serde_json::json;
    use std::time::{Duration, Instant};
    use tokio::task::block_in_place;

    /// The CPU time of some nodes over five seconds, as a share of one core.
    async fn cpu(stand: &Stand, names: &[String]) -> f64 {
        let used_ns = || -> u64 {
            let tasks = |name: &String| std::fs::read_dir(format!("/proc/{}/task", stand.node(name).pid())).expect("its threads");
            let times =
                names.iter().flat_map(tasks).filter_map(|task| std::fs::read_to_string(task.ok()?.path().join("schedstat")).ok());
            times.filter_map(|line| line.split(' ').next()?.parse::<u64>().ok()).sum()
        };
        let (before, began) = (used_ns(), Instant::now());
        // Paces: the length of the measurement.
        tokio::time::sleep(Duration::from_secs(5)).await;
        used_ns().saturating_sub(before) as f64 / began.elapsed().as_nanos() as f64
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_loaded_shard_has_no_error_while_the_other_is_killed_whole() {
        let mut stand = Stand::start(Plan::of(&[3, 3], 0));
        for (loaded, other) in [(1, 2), (2, 1)] {
            let (own, others) = (stand.nodes_of(loaded), stand.nodes_of(other));
            let applied = |stand: &Stand| {
                let status = stand.get(&others[0], "/v1/status");
                status["cluster"]["nodes"][0]["applied"].as_u64().expect("an entry")
            };
            let idle = cpu(&stand, &others).await;
            let before = applied(&stand);
            let (mut page, mut desk) = (stand.customer(&own[0], loaded).await, stand.desk(&own[1], loaded, 1).await);
            meet(&mut page, &mut desk).await;
            let crowd = Crowd::at([0, 1, 2].map(|at| stand.node(&own[at])), &format!("shop{loaded}")).await;
            let beside_load = cpu(&stand, &others).await;
            let entries = applied(&stand) - before;

            others.iter().for_each(|name| stand.kill(name));
            // Both before and after the survivors notice.
            let is_noticed = |stand: &Stand| stand.get(&own[0], "/v1/status")["shards"][other as usize - 1]["state"] == "silent";
            let (began, mut was_noticed) = (Instant::now(), false);
            while !was_noticed {
                assert!(began.elapsed() < crate::support::node::PATIENCE, "shard {other} is not reported as silent");
                was_noticed = block_in_place(|| is_noticed(&stand));
                crowd.speaks().await;
                block_in_place(|| {
                    stand.ok(&own[1], "POST", "/v1/tokens", &json!({ "name": "shop", "role": "viewer", "tenant": loaded }));
                    stand.ok(&own[2], "PUT", &format!("/v1/tenants/{loaded}/agents/3"), &json!({ "name": "Wang" }));
                });
            }
            let (messages, reconnections) = crowd.ends_at([0, 1, 2].map(|at| stand.node(&own[at]))).await;
            println!("shard {other}: {idle:.3} cores idle, {beside_load:.3} beside {messages} messages of shard {loaded}");
            assert_eq!(reconnections, 0);
            assert!(entries * 10 < messages as u64, "shard {other} logged {entries} entries beside {messages} messages");
            block_in_place(|| stand.start_missing());
        }
    }
}
