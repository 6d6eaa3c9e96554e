//! A history of each schema version must open in every later release.

use super::{ALWAYS, Centre, fields, found, get, serve_new, texts};
use crate::serve::connections::{customers, fill_segments};
use crate::serve::expired_log::expire;
use crate::serve::talk::soon;
use serde_json::json;
use std::path::Path;
use std::process::Command;

fn tar(centre: &Centre, mode: &str, archive: &Path, names: &[&str]) {
    let status = Command::new("tar")
        .args(["--no-same-owner", "--exclude=spare-*", mode])
        .arg(archive)
        .arg("-C")
        .arg(centre.site.path(""))
        .args(names)
        .status();
    assert!(status.expect("it runs").success());
}

/// Two contacts that only the history still has, and 24 that wait.
async fn record(archive: &Path) {
    let centre = Centre::new(None);
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let mut page = serve_new(&node, &mut lin, "Refunded? 退款了吗").await;
    soon("an answer", page.answer(1, "satisfied", 4)).await;
    serve_new(&node, &mut lin, "hello").await;
    soon("pause", lin.pause("lunch")).await;
    let mut waiting = customers(&node).await;
    fill_segments(&mut waiting, &centre.site.path("")).await;
    assert!(node.terminate().0.success());
    assert!(centre.site.start().terminate().0.success());
    expire(&centre.site.path("data"));
    // Encrypted filler does not compress.
    centre.query("DELETE FROM item WHERE contact > 2 AND content <> ''");
    centre.query("VACUUM");
    tar(&centre, "-czf", archive, &["data"]);
}

async fn read_back(archive: &Path) {
    let centre = Centre::new(None);
    tar(&centre, "-xzf", archive, &[]);
    let node = centre.site.start();
    let base = &node.base();
    let total = &get(base, &format!("reports/queues?{ALWAYS}"))["total"];
    assert_eq!(fields(total, ["answered", "open", "csat", "dispositions"]), json!([2, 24, 1.0, {"sold": 2}]));
    assert_eq!(found(base, "q=refund 退款"), [1]);
    assert_eq!(texts(&get(base, "history/1")), ["Refunded? 退款了吗", "Noted"]);
    assert_eq!(get(base, &format!("reports/agents?{ALWAYS}&agent=1"))["rows"][0]["name"], "Lin");
}

#[tokio::test]
async fn this_versions_history_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_HISTORY").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive).await;
}

#[tokio::test]
async fn the_recorded_history_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/history-1/node.tar.gz")).await;
}
