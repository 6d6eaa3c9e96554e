//! Commands that read a stopped node's log still work once its start has expired.

use crate::serve::connections::{customers, fill_segments, serve};
use crate::serve::talk::soon;
use crate::support::run::tidegate;
use serde_json::Value;
use std::path::Path;
use tidegate_journal::{Journal, Options, RealDisk, SnapshotStore};

/// Removes the segments before the older snapshot, as retention does.
pub fn expire(data: &Path) {
    let disk = RealDisk::open(data).expect("the directory");
    let floor = SnapshotStore::new(disk.clone()).purge_floor().expect("two snapshots");
    Journal::open(disk, Options { segment_bytes: 1 << 20, max_payload_bytes: 1 << 19, ..Options::default() })
        .expect("the log")
        .0
        .purge(floor)
        .expect("purged");
    assert!(!data.join("wal-00000001.seg").exists());
}

#[tokio::test]
async fn replay_and_outcomes_start_from_the_oldest_snapshot() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = serve(home.path()).start();
    fill_segments(&mut customers(&node).await, home.path()).await;
    assert!(node.terminate().0.success());
    let node = serve(home.path()).start();
    for page in &mut customers(&node).await[..3] {
        soon("leave", page.leave()).await;
    }
    assert!(node.terminate().0.success());
    let data = home.path().join("data");
    let run = |command: &str, says: &[&str]| -> Value {
        serde_json::from_str(&tidegate([command, &data.display().to_string(), "--json"]).ends(0, says).out).expect("JSON")
    };
    let whole = run("replay", &[]);

    expire(&data);
    let rest = run("replay", &["reading from the snapshot"]);
    assert!(rest["entries"].as_u64() < whole["entries"].as_u64());
    for key in ["outputs_digest", "decisions_digest", "offered", "open", "exits"] {
        assert_eq!(rest["tenants"][0][key], whole["tenants"][0][key], "{key}");
    }
    assert_eq!(run("outcomes", &["reading from the snapshot"])["tenants"][0]["all"]["contacts"], 3);
}
