//! An upgrade that is killed at any step, and repeated, loses nothing and changes no decision.
//!
//! `kill.c` counts the steps of a node's start from outside, so the product needs no hook. When one node of a cluster dies, the
//! others are killed wherever they are.

use super::deployment::{ADMIN_TOKEN, Deployment, build_library};
use super::read_back::{FORMAT_1, FORMAT_2, FORMAT_3, FORMAT_4, Recording, assert_whole, unpack};
use crate::support::node::PATIENCE;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};
use tidegate_harness::http::Request;
use tidegate_harness::{lease_ports, tune_node};
use tokio::time::sleep;

const SIGKILL: i32 = 9;
const NODES_MAX: u16 = 3;
const REPLAY: &str = "replay node1 --json";

/// The recording of one node or of a cluster, and what is needed to kill it.
struct Upgrade {
    format: &'static Path,
    name: &'static str,
    library: tempfile::TempPath,
    /// The ports between the nodes, and then those of their APIs. Leases never end, so all interrupted starts share them.
    first_port: u16,
}

/// A node that is starting. It is killed when dropped.
struct Starting {
    child: Child,
    address: String,
}

impl Upgrade {
    fn new(format: &'static str, name: &'static str) -> Self {
        Self { format: Path::new(format), name, library: build_library("kill.c"), first_port: lease_ports(2 * NODES_MAX) }
    }

    /// Kills the first two starts at `step`, and reads everything back after the third. False if the upgrade has fewer steps.
    fn survives_a_kill_at(&self, step: u32) -> bool {
        println!("killing the upgrade at step {step}");
        // The mocks end with their runtime.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let (site, recording) = unpack(self.format, self.name, 0).await;
            let was_killed = self.start_until(&site, step).await;
            self.start_until(&site, step).await;
            assert_same_decisions(&site, &recording);
            assert_whole(site, &recording).await;
            was_killed
        })
    }

    /// Starts all nodes, and kills them when one reaches `step` (true) or when all have finished their upgrade (false).
    async fn start_until(&self, site: &Deployment, step: u32) -> bool {
        let start = |(name, port): (&String, u16)| {
            let address = format!("127.0.0.1:{port}");
            let mut command = site.serve(name, &address, self.first_port);
            tune_node(&mut command);
            command.env("LD_PRELOAD", &self.library).env("KILL_AT_STEP", step.to_string());
            Starting { child: command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().expect("the binary runs"), address }
        };
        let mut nodes: Vec<_> = site.names.iter().zip(self.first_port + NODES_MAX..).map(start).collect();
        let began = Instant::now();
        while !nodes.iter_mut().any(Starting::was_killed) {
            sleep(Duration::from_millis(20)).await;
            if nodes.iter().all(Starting::has_upgraded) {
                return false;
            }
            assert!(began.elapsed() < PATIENCE, "the upgrade neither ends nor reaches step {step}");
        }
        true
    }
}

impl Starting {
    fn was_killed(&mut self) -> bool {
        let Some(status) = self.child.try_wait().expect("a child") else { return false };
        assert_eq!(status.signal(), Some(SIGKILL), "the start failed by itself: {status}");
        true
    }

    /// The history is migrated and filled beside the start, and may be the last to finish.
    fn has_upgraded(&self) -> bool {
        let get = |path: &str| {
            let request = Request::new(&self.address, "GET", path).close().bearer(ADMIN_TOKEN).timeout(Duration::from_secs(1));
            request.send(&self.address).ok().filter(|response| response.status == 200)
        };
        get("/readyz").and_then(|_| get("/v1/tenants/1/history")).is_some_and(|page| page.body.contains(r#""current":true"#))
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A cluster's recording has no replay. Its replicas compare their digests through the log as they go on.
fn assert_same_decisions(site: &Deployment, recording: &Recording) {
    let Some(recorded) = recording.commands.get(REPLAY) else { return };
    let replayed = site.run_json(REPLAY);
    for (at, tenant) in recorded[0]["tenants"].as_array().expect("tenants").iter().enumerate() {
        for field in ["decisions", "decisions_digest"] {
            assert_eq!(replayed[0]["tenants"][at][field], tenant[field], "{field} of tenant {}", tenant["tenant"]);
        }
    }
}

#[test]
fn a_node_survives_kills_at_some_steps() {
    for (format, step) in [(FORMAT_1, 20), (FORMAT_3, 24)] {
        assert!(Upgrade::new(format, "node").survives_a_kill_at(step), "{format} has fewer than {step} steps");
    }
}

#[test]
fn a_cluster_survives_a_kill_at_one_step() {
    assert!(Upgrade::new(FORMAT_3, "cluster").survives_a_kill_at(60), "the upgrade has fewer steps");
}

mod nightly {
    use super::*;

    fn survives_every_step(format: &'static str, name: &'static str) {
        let upgrade = Upgrade::new(format, name);
        let steps = (1..).take_while(|step| upgrade.survives_a_kill_at(*step)).count();
        assert!(steps > 4, "kill.c saw only {steps} steps");
    }

    #[test]
    fn format_1_on_one_node() {
        survives_every_step(FORMAT_1, "node");
    }

    #[test]
    fn format_1_on_a_cluster() {
        survives_every_step(FORMAT_1, "cluster");
    }

    #[test]
    fn format_2_on_one_node() {
        survives_every_step(FORMAT_2, "node");
    }

    #[test]
    fn format_2_on_a_cluster() {
        survives_every_step(FORMAT_2, "cluster");
    }

    #[test]
    fn format_3_on_one_node() {
        survives_every_step(FORMAT_3, "node");
    }

    #[test]
    fn format_3_on_a_cluster() {
        survives_every_step(FORMAT_3, "cluster");
    }

    #[test]
    fn format_4_on_one_node() {
        survives_every_step(FORMAT_4, "node");
    }

    #[test]
    fn format_4_on_a_cluster() {
        survives_every_step(FORMAT_4, "cluster");
    }
}
