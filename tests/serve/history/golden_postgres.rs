//! A PostgreSQL history must open in every later release: each `tests/golden/postgres-*` has a dump and its data directory.

use super::golden::{add_line, assert_call_and_stays, call, fill_first_segment};
use super::{ALWAYS, Centre, fields, found, get, serve_new, texts};
use crate::serve::expired_log::expire;
use crate::serve::talk::soon;
use crate::serve::workplace::golden::tar;
use crate::support::postgres::Postgres;
use serde_json::json;
use std::fs;
use std::path::Path;

/// Two chats and a call that only the history still has, and 24 abandoned ones.
async fn record(archive: &Path) {
    let centre = Centre::new(Some(Postgres::new()));
    add_line(&centre);
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let mut page = serve_new(&node, &mut lin, "Refunded? 退款了吗").await;
    soon("an answer", page.answer(1, "satisfied", 4)).await;
    serve_new(&node, &mut lin, "hello").await;
    soon("pause", lin.pause("lunch")).await;
    call(&node);
    let mut others = fill_first_segment(&centre, &node).await;
    for page in &mut others {
        soon("leave", page.leave()).await;
    }
    get(&node.base(), &format!("reports/queues?{ALWAYS}"));
    assert!(node.terminate().0.success());
    assert!(centre.site.start().terminate().0.success());
    expire(&centre.site.path("data"));
    centre.query("DELETE FROM item WHERE contact > 3 AND content <> ''");

    let server = centre.postgres.as_ref().expect("a server");
    let dump = server.program("pg_dump").args(["--no-owner", &server.url()]).output().expect("it runs");
    assert!(dump.status.success(), "{}", String::from_utf8_lossy(&dump.stderr));
    // Older versions of psql do not know these two commands.
    let is_portable = |line: &&str| !line.starts_with("\\restrict ") && !line.starts_with("\\unrestrict ");
    let dump: String = str::from_utf8(&dump.stdout).expect("UTF-8").split_inclusive('\n').filter(is_portable).collect();
    fs::write(centre.site.path("history.sql"), dump).expect("written");
    tar(&centre.site, "-czf", archive, &["data", "history.sql"]);
}

async fn read_back(archive: &Path, schema: u32) {
    let centre = Centre::new(Some(Postgres::new()));
    tar(&centre.site, "-xzf", archive, &[]);
    assert!(!centre.site.path("data/wal-00000001.seg").exists(), "the node could rebuild the history from its log");
    let (server, dump) = (centre.postgres.as_ref().expect("a server"), fs::File::open(centre.site.path("history.sql")));
    let mut psql = server.program("psql");
    let restored =
        psql.args(["-qX", "-v", "ON_ERROR_STOP=1", &server.url()]).stdin(dump.expect("the dump")).output().expect("it runs");
    assert!(restored.status.success(), "{}", String::from_utf8_lossy(&restored.stderr));

    centre.site.ignore_downtime();
    add_line(&centre);
    let node = centre.site.start();
    let base = &node.base();
    let contacts = if schema >= 5 { 27_u64 } else { 26 };
    let total = &get(base, &format!("reports/queues?{ALWAYS}"))["total"];
    assert_eq!(fields(total, ["answered", "contacts", "csat", "dispositions"]), json!([2, contacts, 1.0, {"sold": 2}]));
    assert_eq!(found(base, "q=refund 退款"), [1]);
    assert_eq!(texts(&get(base, "history/1")), ["Refunded? 退款了吗", "Noted"]);
    assert_eq!(get(base, &format!("reports/agents?{ALWAYS}&agent=1"))["rows"][0]["name"], "Lin");
    if schema >= 5 {
        assert_call_and_stays(base);
    }

    serve_new(&node, &mut node.desk("Lin").await, "Another refund").await;
    assert_eq!(found(base, "q=refund"), [contacts + 1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn this_versions_postgres_history_is_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_POSTGRES").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive, 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recorded_postgres_history_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/postgres-1/node.tar.gz"), 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recorded_postgres_history_of_schema_5_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/postgres-2/node.tar.gz"), 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recorded_postgres_history_of_schema_6_is_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/postgres-3/node.tar.gz"), 6).await;
}
