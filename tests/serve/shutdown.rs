//! A node says that it is not ready before it stops serving.

use super::shards::stand::{Plan, Stand};
use super::talk::soon;
use crate::support::node::{Serve, signal};
use crate::support::sip::until;
use serde_json::Value;
use std::time::Duration;
use tidegate_channels::client::Begin;

const WAITS: &str = "serving until load balancers have noticed";

#[tokio::test]
async fn an_edge_and_a_data_node_fail_readiness_and_serve_until_a_second_signal() {
    for is_by_signal in [true, false] {
        let mut stand =
            Stand::start(Plan { more: "[http]\ndrain_delay_s = 600\n[log]\nlevel = 'info'\n".into(), ..Plan::of(&[1], 1) });
        for name in ["e1", "s1a"] {
            let mut open = stand.customer(name, 1).await;
            soon("begin", open.begin(&Begin::default())).await;
            if is_by_signal {
                signal("TERM", &stand.node(name).pid());
            } else {
                stand.ok(name, "POST", "/v1/drain", &Value::Null);
            }
            stand.node(name).says(WAITS);
            stand.ask(name, "GET", "/readyz", &Value::Null).problem(503, "closed");
            stand.get(name, "/healthz");
            stand.get(name, "/v1/tenants/1/agents/1");
            soon("a message on an open socket", open.send_text("still here")).await;
            soon("a new customer", stand.customer(name, 1).await.begin(&Begin::default())).await;
            drop(open);
            let (status, said) = stand.take(name).terminate();
            assert!(status.success(), "{said}");
        }
    }
}

#[test]
fn without_a_setting_only_a_node_that_is_polled_waits() {
    for polls in [1, 3] {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let node = Serve::on(dir.path()).env("TIDEGATE_LOG", "info").start();
        for poll in 0..polls {
            // Paces: a load balancer.
            std::thread::park_timeout(Duration::from_secs(poll.min(1)));
            until("readiness", || (node.get("/readyz").status == 200).then_some(()));
        }
        let (status, said) = node.terminate();
        assert!(status.success(), "{said}");
        assert_eq!(said.contains(WAITS), polls == 3, "{said}");
    }
}
