//! `tidegate history migrate`.

use super::{ALWAYS, Centre, fields, found, get, serve_new, texts};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::resources::post;
use crate::support::postgres::Postgres;
use crate::support::run::{Ran, tidegate};
use crate::support::sip::until;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

const PASSWORD: &str = "sesame-4711";

fn migrate(centre: &Centre, more: &[&str]) -> Ran {
    let config = centre.site.path("tidegate.toml");
    let ran = tidegate(["history", "migrate", "-c", config.to_str().expect("UTF-8")].iter().chain(more));
    assert!(!ran.out.contains(PASSWORD) && !ran.err.contains(PASSWORD), "{}{}", ran.out, ran.err);
    ran
}

fn point_at(centre: &Centre, server: &Postgres) {
    let url = server.url().replace('@', &format!(":{PASSWORD}@"));
    centre.site.edit("tidegate.toml", "segment_mib = 1", &format!("segment_mib = 1\nhistory.url = '{url}'"));
}

/// The history of schema 1 has two contacts that the log no longer does, and 24 that wait.
fn recorded() -> Centre {
    let (centre, archive) = (Centre::new(None), Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/history-1/node.tar.gz"));
    let tar = Command::new("tar").args(["--no-same-owner", "-xzf"]).arg(archive).arg("-C").arg(centre.site.path("")).status();
    assert!(tar.expect("it runs").success());
    centre
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_goes_on_with_the_same_reports_and_search_results() {
    let (centre, server) = (Centre::new(None), Postgres::new());
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let first = serve_new(&node, &mut lin, "Refunded? 退款了吗").await.conversation().to_owned();
    serve_new(&node, &mut lin, "hello").await;
    let read = |base: &str| {
        let reports = ["queues", "channels"].map(|kind| fields(&get(base, &format!("reports/{kind}?{ALWAYS}")), ["rows", "total"]));
        json!([reports, get(base, "history?q=refund")["contacts"], get(base, "history/1")["items"]])
    };
    let before = read(&node.base());
    migrate(&centre, &[]).ends(3, &["set history.url"]);
    point_at(&centre, &server);
    migrate(&centre, &[]).ends(3, &["stop it first"]);
    node.kill();
    migrate(&centre, &["--dir", centre.site.path("other").to_str().expect("UTF-8")]).ends(3, &["no SQLite history"]);
    // More than one batch, and a remainder.
    centre.query("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) INSERT INTO label SELECT 9, 'symbol', -i, '名' || i FROM n");

    let done: Value = serde_json::from_str(&migrate(&centre, &["--json"]).ends(0, &[]).out).expect("JSON");
    assert_eq!(fields(&done["tables"], ["contact", "search", "log_cursor"]), json!([2, 2, 1]));
    for sql in ["SELECT * FROM log_cursor", "SELECT * FROM label ORDER BY 1, 2, 3", "SELECT * FROM schema_version ORDER BY 1"] {
        assert_eq!(server.query(sql), centre.query(sql), "{sql}");
    }
    std::fs::rename(centre.site.path("data/history"), centre.site.path("kept")).expect("moved");
    let node = centre.site.start();
    let base = node.base();
    assert_eq!(read(&base), before);
    serve_new(&node, &mut node.desk("Lin").await, "another refund").await;
    assert_eq!(found(&base, "q=refund"), [3, 1]);
    assert_eq!(server.query("SELECT sum(total) FROM hourly WHERE kind = 'served'"), "3");
    assert_eq!(post(&node, Site::ADMIN, &format!("~/conversations/{first}/erase"), json!({})).status, 200);
    until("the copied search entry to go", || (server.query("SELECT count(*) FROM search") == "2").then_some(()));

    node.kill();
    std::fs::create_dir(centre.site.path("old")).expect("created");
    std::fs::rename(centre.site.path("kept"), centre.site.path("old/history")).expect("moved");
    let again = migrate(&centre, &["--dir", centre.site.path("old").to_str().expect("UTF-8")]).ends(0, &[]);
    assert!(again.out.contains("already migrated"), "{}", again.out);
    assert_eq!(server.query("SELECT count(*) FROM contact"), "3");
}

#[test]
fn a_failed_run_leaves_nothing_and_the_next_moves_an_old_schema_whole() {
    let (centre, server) = (recorded(), Postgres::new());
    point_at(&centre, &server);
    server.stop();
    migrate(&centre, &[]).ends(1, &["PostgreSQL database cannot be written"]);
    server.start("");
    // The first run creates the tables, for the triggers below.
    migrate(&centre, &[]).ends(0, &[]);
    server.query("DELETE FROM progress");
    migrate(&centre, &[]).ends(3, &["already holds a history"]);
    migrate(&centre, &["--lang", "zh"]).ends(3, &["已有历史数据"]);
    server.query(&format!(
        "TRUNCATE {}",
        server.query(
            "SELECT string_agg(tablename, ', ') FROM pg_tables WHERE schemaname = 'public' AND tablename <> 'schema_version'"
        )
    ));
    for (fault, says) in [
        ("PERFORM pg_terminate_backend(pg_backend_pid()); RETURN NEW", "cannot be written"),
        ("RETURN NULL", "table search differs"),
        ("NEW.tokens = ARRAY[1]; RETURN NEW", "table search differs"),
    ] {
        server.query(&format!("CREATE FUNCTION fault() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {fault}; END'"));
        server.query("CREATE TRIGGER fault BEFORE INSERT ON search FOR EACH ROW EXECUTE FUNCTION fault()");
        migrate(&centre, &[]).ends(1, &[says]);
        assert_eq!(server.query("SELECT (SELECT count(*) FROM contact) + (SELECT count(*) FROM log_cursor)"), "0");
        server.query("DROP FUNCTION fault CASCADE");
    }
    migrate(&centre, &[]).ends(0, &[]);
    assert_eq!(centre.query("SELECT max(version) FROM schema_version"), "1", "the source is as it was");

    let node = centre.site.start();
    let base = &node.base();
    let total = &get(base, &format!("reports/queues?{ALWAYS}"))["total"];
    assert_eq!(fields(total, ["answered", "open", "csat", "dispositions"]), json!([2, 24, 1.0, {"sold": 2}]));
    assert_eq!(found(base, "q=refund 退款"), [1]);
    assert_eq!(texts(&get(base, "history/1")), ["Refunded? 退款了吗", "Noted"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_moves_with_the_history_of_one_node() {
    let (mut stand, server) = (Stand::new(), Postgres::new());
    let serve = async |stand: &Stand, text: &str| {
        let node = stand.node(stand.leader());
        serve_new(node, &mut node.desk("Lin").await, text).await;
    };
    serve(&stand, "before").await;
    let follower = (stand.leader() + 1) % 3;
    let files = [0, 1, 2].map(|at| stand.directory(at).with_extension("toml"));
    for (at, file) in files.iter().enumerate() {
        std::fs::write(file, format!("{}\n[history]\nurl = '{}'\n", stand.configuration(at), server.url())).expect("written");
    }
    let (file, dir) = (&files[follower], stand.directory(follower));
    let migrate =
        || tidegate(["history".as_ref(), "migrate".as_ref(), "-c".as_ref(), file.as_os_str(), "--dir".as_ref(), dir.as_os_str()]);
    migrate().ends(3, &["stop it first"]);
    // Its file may lack the last entries, which the log then supplies.
    (0..3).for_each(|at| stand.kill(at));
    migrate().ends(0, &[]);
    stand.restart_all();
    serve(&stand, "after").await;
    for at in 0..3 {
        let report = || stand.ask(at, "GET", &format!("/v1/tenants/1/reports/queues?{ALWAYS}"), &Value::Null).json();
        until("both contacts", || {
            (fields(&report()["total"], ["offered", "answered", "handled"]) == json!([2, 2, 2])).then_some(())
        });
    }
    assert_eq!(server.query("SELECT sum(total) FROM hourly WHERE kind = 'served'"), "2");
}
