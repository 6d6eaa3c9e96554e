//! A cluster of the last release is upgraded node by node under load, becomes shard 1 and gains a second shard and an edge.

mod nightly {
    use crate::serve::cluster::crowd::Crowd;
    use crate::serve::cluster::stand::last_release;
    use crate::serve::shards::stand::{Plan, Stand};
    use crate::serve::talk::meet;
    use std::process::Command;
    use tokio::task::block_in_place;

    const FIRST: [&str; 3] = ["s1a", "s1b", "s1c"];

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_upgraded_cluster_gains_a_shard_and_loses_nothing() {
        let old = last_release();
        let mut stand = Stand::written(Plan::of(&[3], 0));
        let of_old_release = |name: &str| {
            let (mut serve, mut command) = (stand.serve(name), Command::new(&old));
            command.args(serve.command.get_args());
            serve.command = command;
            (name.to_owned(), serve)
        };
        let nodes = FIRST.map(of_old_release).into();
        stand.launch(nodes);
        for name in FIRST {
            stand.until("the old nodes to serve", || {
                let status = stand.get(name, "/v1/status");
                status["ready"] == true && status["tenants"][0]["policy"].is_string()
            });
        }
        let crowd = Crowd::at(FIRST.map(|name| stand.node(name)), "shop1").await;
        for name in FIRST {
            crowd.speaks().await;
            block_in_place(|| {
                let (status, said) = stand.take(name).terminate();
                assert_eq!(status.code(), Some(0), "{name}: {said}");
                stand.restart(name);
            });
        }
        crowd.speaks().await;

        block_in_place(|| stand.grow(|plan| (plan.shards, plan.edges) = (vec![3, 1], 1)));
        crowd.speaks().await;
        let (mut page, mut desk) = (stand.customer("s1b", 2).await, stand.desk("e1", 2, 1).await);
        meet(&mut page, &mut desk).await;
        let (messages, _) = crowd.ends_at(["s1a", "s2a", "e1"].map(|name| stand.node(name))).await;
        println!("{messages} messages acknowledged, each there once and in order");
    }
}
