//! A live node decides by the same whole policy as the planners, whose side is tested in `tidegate-plan`.

use crate::live::support::*;
use tidegate_core::policy::WholePolicy;
use tidegate_core::{Guard, SEM_VERSION, Tenant};
use tidegate_harness::sample_policy;
use tidegate_router::node::{IfActive, PolicyText};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_and_its_snapshot_have_every_setting_of_a_random_policy() {
    let node = node_with(config(vec![tenant(1, 1, 1)])).await;
    for seed in 0..64 {
        let text = sample_policy(seed);
        let expected = WholePolicy::parse("policy.toml", &text).expect("a valid policy");
        for version in [expected.required_version(), SEM_VERSION] {
            assert_eq!(WholePolicy::decode(&expected.encode(version)).as_ref(), Some(&expected), "seed {seed}, version {version}");
        }
        node.activate(TENANT, PolicyText { file: "policy.toml".to_owned(), text }, IfActive::Any, false).await.expect("activated");
        let read = |machine: &Tenant| {
            let mut snapshot = Vec::new();
            machine.snapshot(&mut snapshot);
            (machine.policy().cloned(), snapshot)
        };
        let (live, snapshot) = node.query(TENANT, read).await.expect("answered");
        let restored = Tenant::restore(&snapshot, Guard::none()).expect("restored");
        assert_eq!([live.as_ref(), restored.policy()], [Some(&expected); 2], "seed {seed}");
    }
}
