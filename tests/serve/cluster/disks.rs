//! A leader whose disk is full or refuses to sync: it says so and stands aside, the others serve on, and it is whole again after a restart.
//!
//! By the same real means as for a node alone (`../disk.rs`); without the rights for them SKIPPED is printed.

use super::crowd::Crowd;
use super::stand::Stand;
use crate::serve::disk::{Mount, Strace};
use crate::support::node::PATIENCE;
use serde_json::json;
use std::process::Command;
use std::time::Instant;
use tidegate_channels::client::Begin;
use tokio::task::block_in_place;

/// Node 0 leads, and people write at all nodes.
async fn busy(stand: &Stand) -> Crowd {
    block_in_place(|| {
        stand.leader();
        assert_eq!(stand.ask(0, "POST", "/v1/cells/1/lead", &json!({})).status, 200);
    });
    let crowd = Crowd::begin(stand).await;
    crowd.speaks().await;
    crowd
}

fn has_failed(stand: &Stand) -> bool {
    let status = block_in_place(|| stand.status(0));
    status["ready"] == false && status["cluster"]["failure"].is_string()
}

/// `fault` lasts for as long as it lives.
async fn goes_on_and_comes_back(mut stand: Stand, crowd: Crowd, fault: impl Sized) {
    block_in_place(|| stand.until(0, "it to name the failure", |_| has_failed(&stand)));
    // A client is told to try again, which another node can answer.
    let answer =
        block_in_place(|| stand.ask(0, "PUT", "/v1/tenants/1/agents/9", &json!({ "name": "Ann", "skills": {}, "units": 1 })));
    assert!(answer.status == 503 && !answer.text.contains("log-failed"), "{}", answer.text);
    crowd.speaks().await;
    drop(fault);
    stand.kill(0);
    block_in_place(|| {
        stand.restart(0);
        stand.leader();
    });
    // What it tells is held against what was acknowledged, as the others' is.
    crowd.ends(&stand).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_syncs_fail_stands_aside() {
    let stand = Stand::new();
    let crowd = busy(&stand).await;
    match Strace::fails_syncs(stand.node(0)) {
        Ok(strace) => goes_on_and_comes_back(stand, crowd, strace).await,
        Err(reason) => println!("SKIPPED: no system call can be made to fail: {reason}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_is_full_stands_aside() {
    let mount = match Mount::new(64) {
        Ok(mount) => mount,
        Err(reason) => return println!("SKIPPED: no tmpfs can be mounted: {reason}"),
    };
    let (stand, ()) = Stand::prepared(|files, _| {
        let text = std::fs::read_to_string(&files[0]).expect("a configuration");
        std::fs::write(&files[0], text.replacen("segment_mib = 4", "segment_mib = 1", 1)).expect("written");
        std::os::unix::fs::symlink(mount.path(), files[0].with_extension("")).expect("linked");
    });
    let crowd = busy(&stand).await;
    let filler = tempfile::NamedTempFile::new_in(mount.path()).expect("a file");
    let full = Command::new("dd").args(["if=/dev/zero", "bs=64k"]).arg(format!("of={}", filler.path().display())).output();
    assert!(!full.expect("dd runs").status.success(), "the disk is not full");
    // Until the segments that it had made are used up.
    let began = Instant::now();
    while !has_failed(&stand) {
        assert!(began.elapsed() < PATIENCE, "a full disk takes everything");
        let mut page = stand.node(1).customer().await;
        let _refused = page.begin(&Begin { with_bot: true, ..Begin::default() }).await;
        for _ in 0..30 {
            let _refused = page.send_text(&"x".repeat(4_000)).await;
        }
    }
    goes_on_and_comes_back(stand, crowd, filler).await;
}
