//! A history of each schema version must open in every later release.

use super::{ALWAYS, Centre, fields, found, get, serve_new, texts};
use crate::serve::connections::customers;
use crate::serve::expired_log::expire;
use crate::serve::talk::soon;
use crate::serve::workplace::golden::tar;
use crate::support::node::Node;
use crate::support::sip::until;
use crate::voice::phone::Phone;
use crate::voice::{dial, line};
use serde_json::json;
use std::fs;
use std::path::Path;
use tidegate_channels::client::{Begin, WebClient};

/// Adds the line that [`call`] dials.
pub(super) fn add_line(centre: &Centre) {
    let config = centre.site.path("tidegate.toml");
    fs::write(&config, fs::read_to_string(&config).expect("read") + &line("", "")).expect("written");
}

/// The third contact: a caller who hangs up.
pub(super) fn call(node: &Node) {
    let mut phone = dial(node, Phone { call_id: "golden@test".into(), ..Phone::new(0.0) }, "").0;
    until("the contact", || (found(&node.base(), "").len() == 3).then_some(()));
    phone.hangs_up();
    until("the record", || get(&node.base(), "calls")["calls"].get(0).cloned());
}

/// What a recording has from schema 5 on.
pub(super) fn assert_call_and_stays(base: &str) {
    let record = &get(base, "calls?number=5550123")["calls"][0];
    assert_eq!(
        fields(record, ["contact", "direction", "from", "to", "trunk", "call_id", "cause", "sip_status"]),
        json!(["3", "inbound", "+15550123", "15550100", "trunk1", "golden@test", "customer", 200])
    );
    assert_eq!(get(base, &format!("reports/stays?{ALWAYS}"))["total"]["answered"], 2);
    assert_eq!(get(base, &format!("reports/responses?{ALWAYS}"))["total"]["first_response_count"], 2);
}

/// 24 customers fill the log's first segment. Encrypted filler does not compress, so no later segment gets it.
pub(super) async fn fill_first_segment(centre: &Centre, node: &Node) -> Vec<WebClient> {
    let mut pages = customers(node).await;
    let filler = "x".repeat(4_000);
    for turn in (0..pages.len()).cycle().take_while(|_| !centre.site.path("data/wal-00000002.seg").exists()) {
        soon("a message", pages[turn].send_text(&filler)).await;
    }
    pages
}

/// Two chats and a call that only the history still has, and 24 that wait.
async fn record(archive: &Path) {
    let centre = Centre::new(None);
    add_line(&centre);
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let mut page = serve_new(&node, &mut lin, "Refunded? 退款了吗").await;
    soon("an answer", page.answer(1, "satisfied", 4)).await;
    serve_new(&node, &mut lin, "hello").await;
    soon("pause", lin.pause("lunch")).await;
    call(&node);
    let mut waiting = fill_first_segment(&centre, &node).await;
    soon("a message in the second segment", waiting[0].send_text("hello")).await;
    get(&node.base(), &format!("reports/queues?{ALWAYS}"));
    assert!(node.terminate().0.success());
    assert!(centre.site.start().terminate().0.success());
    expire(&centre.site.path("data"));
    centre.query("DELETE FROM item WHERE contact > 3 AND content <> ''");
    centre.query("VACUUM");
    tar(&centre.site, "-czf", archive, &["data"]);
}

async fn read_back(archive: &Path, schema: u32) {
    let centre = Centre::new(None);
    tar(&centre.site, "-xzf", archive, &[]);
    centre.site.ignore_downtime();
    add_line(&centre);
    let node = centre.site.start();
    let base = &node.base();
    let total = &get(base, &format!("reports/queues?{ALWAYS}"))["total"];
    assert_eq!(fields(total, ["answered", "open", "csat", "dispositions"]), json!([2, 24, 1.0, {"sold": 2}]));
    assert_eq!(found(base, "q=refund 退款"), [1]);
    assert_eq!(texts(&get(base, "history/1")), ["Refunded? 退款了吗", "Noted"]);
    assert_eq!(get(base, &format!("reports/agents?{ALWAYS}&agent=1"))["rows"][0]["name"], "Lin");
    if schema >= 5 {
        assert_call_and_stays(base);
    }

    let mut page = node.customer().await;
    let contact = soon("begin", page.begin(&Begin::default())).await.contact;
    soon("a message", page.send_text("Another refund")).await;
    soon("leave", page.leave()).await;
    until("the new contact", || (found(base, "q=refund") == [contact, 1]).then_some(()));
}

#[tokio::test]
async fn this_versions_history_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_HISTORY").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive, 5).await;
}

#[tokio::test]
async fn the_recorded_history_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/history-1/node.tar.gz"), 1).await;
}

#[tokio::test]
async fn the_recorded_history_of_schema_5_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/history-2/node.tar.gz"), 5).await;
}

#[tokio::test]
async fn the_recorded_history_of_schema_6_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/history-3/node.tar.gz"), 6).await;
}
