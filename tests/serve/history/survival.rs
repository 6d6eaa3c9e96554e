//! The history through kills, outages, an expired log, an upgrade and a restore.

use super::{ALWAYS, Centre, ask, fields, found, get, serve_new, texts};
use crate::serve::configured::Site;
use crate::serve::connections::{customers, fill_segments};
use crate::serve::expired_log::expire;
use crate::serve::talk::{meet, page_items, soon};
use crate::support::node::Node;
use crate::support::postgres::Postgres;
use crate::support::run::tidegate;
use crate::support::sip::until;
use crate::voice::metric;
use serde_json::{Value, json};
use std::io::BufRead;
use tidegate_channels::client::{DeskClient, WebClient};
use tidegate_harness::http::Request;

on_both!(
    kills_lose_and_double_nothing_and_the_wall_keeps_its_counts,
    the_first_transcript_outlives_the_log_and_an_upgrade_backfills_it
);

fn totals(node: &Node) -> Value {
    fields(
        &get(&node.base(), &format!("reports/queues?{ALWAYS}"))["total"],
        ["offered", "answered", "open", "handled", "dispositions"],
    )
}

fn wall(node: &Node) -> Value {
    let stream = Request::new("a", "GET", "/v1/wall/events").bearer(Site::ADMIN).open(&node.address()).expect("sent");
    let frame = stream.lines().find_map(|line| line.expect("text").strip_prefix("data:").map(str::to_owned));
    let frame: Value = serde_json::from_str(&frame.expect("a frame")).expect("JSON");
    let sales = frame["queues"].as_array().expect("queues").iter().find(|queue| queue["name"] == "sales").expect("its row");
    json!([sales["served"], sales["service_level"]["served_within"], frame["wrap_ups"][0]["count"]])
}

async fn kills_lose_and_double_nothing_and_the_wall_keeps_its_counts(centre: Centre) {
    let mut open = None::<String>;
    for round in 0..4 {
        let node = centre.site.start();
        let mut lin = node.desk("Lin").await;
        // This contact began before the kill.
        if let Some(claim) = open.take() {
            soon("end", lin.end(&claim)).await;
            soon("wrap-up", lin.wrap_up(&claim, "sold")).await;
        }
        serve_new(&node, &mut lin, "stored").await;
        let served = 3 * round + 1;
        if round % 2 == 1 {
            assert_eq!(totals(&node), json!([served, served, 0, served, {"sold": served}]));
            until("the wall", || (wall(&node) == json!([served, served, served])).then_some(()));
            let metrics = node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text;
            assert_eq!(metric(&metrics, "tidegate_queue_served_total{tenant=\"1\",queue=\"sales\"}"), 2, "counters begin at zero");
        }
        serve_new(&node, &mut lin, "killed").await;
        open = Some(meet(&mut node.customer().await, &mut lin).await.claim);
        node.kill();
    }
    let node = centre.site.start();
    assert_eq!(totals(&node), json!([11, 11, 1, 11, {"sold": 11}]));
    assert_eq!(found(&node.base(), "q=killed"), [11, 8, 5, 2]);
}

async fn the_first_transcript_outlives_the_log_and_an_upgrade_backfills_it(centre: Centre) {
    let node = centre.site.start();
    let (mut page, mut lin) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut lin).await;
    soon("a message", page.send_text("the very first 第一条")).await;
    let file = soon("upload", page.upload("receipt.txt", "text/plain", b"paid".to_vec())).await;
    soon("a file", page.send_file(&file)).await;
    soon("pause", lin.pause("lunch")).await;
    let mut others = customers(&node).await;
    fill_segments(&mut others, &centre.site.path("")).await;
    soon("a reply", lin.send_text(&claim.claim, "a late reply")).await;
    soon("end", lin.end(&claim.claim)).await;
    soon("wrap-up", lin.wrap_up(&claim.claim, "sold")).await;
    soon("leave", others[0].leave()).await;
    assert!(node.terminate().0.success());
    assert!(centre.site.start().terminate().0.success());
    expire(&centre.site.path("data"));

    let node = centre.site.start();
    let whole = ["the very first 第一条", "a late reply"];
    assert_eq!(texts(&get(&node.base(), &format!("conversations/{}/messages", page.conversation()))), whole);
    assert_eq!(texts(&get(&node.base(), "history/1")), whole);
    assert_eq!(found(&node.base(), "q=receipt 第一"), [1]);
    let again = soon("a page", WebClient::connect(&node.base(), page.token(), 0)).await;
    assert_eq!(soon("the file", again.download(&file.file)).await, b"paid");
    let counts = |node: &Node| {
        fields(
            &get(&node.base(), &format!("reports/queues?{ALWAYS}"))["total"],
            ["answered", "abandoned", "open", "asa_s", "talk_s"],
        )
    };
    let before = counts(&node);
    node.kill();

    // Only the last segment's messages are left, and the log cannot be replayed before its snapshots.
    centre.forget();
    let node = centre.site.start();
    assert_eq!((counts(&node), &before[2]), (before.clone(), &json!(23)));
    assert_eq!(found(&node.base(), "q=late reply"), [1]);
    let mut waiting = soon("a page", WebClient::connect(&node.base(), others[1].token(), 0)).await;
    soon("leave", waiting.leave()).await;
    assert_eq!(fields(&get(&node.base(), "history/3"), ["exit", "channel"]), json!(["abandoned_waiting", "shop"]));
}

async fn serve_some(node: &Node, count: usize) -> DeskClient {
    let mut lin = node.desk("Lin").await;
    for _ in 0..count {
        serve_new(node, &mut lin, "hello").await;
    }
    lin
}

#[tokio::test]
async fn an_outage_delays_reports_only_and_the_log_is_kept_for_it() {
    let centre = Centre::new(Some(Postgres::new()));
    let server = centre.postgres.as_ref().expect("a server");
    let snapshots = || {
        let names = std::fs::read_dir(centre.site.path("data")).expect("listed").flatten().map(|file| file.file_name());
        names.filter(|name| name.to_string_lossy().starts_with("snap-")).collect::<std::collections::BTreeSet<_>>()
    };
    let node = centre.site.start();
    let mut lin = serve_some(&node, 2).await;
    assert_eq!(totals(&node)[0], 2);
    server.stop();
    let page = serve_new(&node, &mut lin, "nobody notices").await;
    assert_eq!(texts(&get(&node.base(), &format!("conversations/{}/messages", page.conversation()))), ["nobody notices", "Noted"]);
    ask(&node.base(), Site::ADMIN, "reports/queues").problem(503, "history-unavailable");
    node.says("the history in PostgreSQL cannot be written");
    let gauge = |node: &Node, name: &str| {
        metric(&node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text, &format!("tidegate_history_{name}"))
    };
    until("the lag", || {
        ["lag_entries", "lag_milliseconds", "errors_total"].iter().all(|name| gauge(&node, name) > 0).then_some(())
    });
    assert!(node.terminate().0.success());
    let kept = snapshots();
    for _ in 0..2 {
        let node = centre.site.start();
        serve_some(&node, 1).await;
        assert!(node.terminate().0.success());
    }
    assert_eq!(snapshots(), kept, "a further snapshot would let the log go");

    let node = centre.site.start();
    server.start("");
    assert_eq!(totals(&node), json!([5, 5, 0, 5, {"sold": 5}]));
    until("no lag", || (gauge(&node, "lag_entries") + gauge(&node, "lag_milliseconds") == 0).then_some(()));
    assert!(node.terminate().0.success());
    assert_ne!(snapshots(), kept);
}

#[tokio::test]
async fn a_database_of_another_log_or_a_later_release_is_left_alone() {
    let centre = Centre::new(Some(Postgres::new()));
    let node = centre.site.start();
    serve_some(&node, 3).await;
    assert!(node.terminate().0.success());
    std::fs::remove_dir_all(centre.site.path("data")).expect("removed");
    let node = centre.site.start();
    node.says("it belongs to another log");
    serve_some(&node, 5).await;
    ask(&node.base(), Site::ADMIN, "history").problem(503, "history-unavailable");
    node.kill();
    centre.site.start().says("it belongs to another log");
    centre.query("INSERT INTO schema_version VALUES (99)");
    centre.site.start().says("its schema has version 99");
    assert_eq!(centre.query("SELECT count(*) FROM contacts"), "3");
}

#[tokio::test]
async fn a_server_is_reached_with_tls_and_a_password_that_is_never_shown() {
    let centre = Centre::new(Some(Postgres::new()));
    let server = centre.postgres.as_ref().expect("a server");
    server.query("ALTER USER tidegate PASSWORD 's3cr3t'");
    server.stop();
    let subject = "-subj /CN=db -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let request = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout data/server.key -out data/server.crt {subject}"
    );
    assert!(server.program("openssl").args(request.split(' ')).output().expect("it runs").status.success());
    std::fs::write(server.path("data/pg_hba.conf"), "hostssl all all 127.0.0.1/32 scram-sha-256").expect("written");
    server.start("-c ssl=on");

    centre.site.edit("tidegate.toml", "tidegate@", "tidegate:0ld-s3cr3t@");
    centre.site.edit("tidegate.toml", "/postgres'", "/postgres?sslmode=verify-full'\nhistory.password_file = 'db.password'");
    std::fs::write(centre.site.path("db.password"), "s3cr3t\r\n").expect("written");
    assert!(!centre.site.start().says("certificate").contains("s3cr3t"));
    let shown = tidegate(["config", "explain", centre.site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(0, &[]).out;
    assert!(shown.contains("postgres://tidegate:***@127.0.0.1") && !shown.contains("s3cr3t"), "{shown}");
    centre.site.edit(
        "tidegate.toml",
        "history.url",
        &format!("history.ca_file = {:?}\nhistory.url", server.path("data/server.crt")),
    );
    let node = centre.site.start();
    serve_some(&node, 1).await;
    assert_eq!(totals(&node)[0], 1);
}

#[tokio::test]
async fn a_backup_of_a_running_node_holds_its_history() {
    let centre = Centre::new(None);
    let node = centre.site.start();
    serve_some(&node, 3).await;
    assert_eq!(totals(&node)[0], 3);
    // The log has no such row, so only the copy can bring it back.
    centre.query("INSERT INTO label VALUES (9, 'symbol', 9, 'kept')");
    let [data, backup] = ["data", "backup"].map(|name| centre.site.path(name).display().to_string());
    tidegate(["backup", &data, &backup]).ends(0, &[]);
    node.kill();
    std::fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data]).ends(0, &[]);
    let node = centre.site.start();
    serve_some(&node, 1).await;
    let contacts = found(&node.base(), "q=hello");
    assert!(matches!(contacts[..], [later, 3, 2, 1] if later > 4), "ids jump at a restore: {contacts:?}");
    assert_eq!(centre.query("SELECT name FROM label WHERE tenant = 9"), "kept");
}

#[tokio::test]
async fn a_customer_who_returns_after_the_log_has_forgotten_them_goes_on_in_the_same_conversation() {
    let centre = Centre::new(None);
    centre.site.edit("policy.toml", "default_queue", "idle_close_after = '2s'\ndefault_queue");
    // A conversation stays in memory for as long as a message would be a follow-up.
    centre.site.edit("policy.toml", "offer_timeout", "follow_up_within = '1s'\noffer_timeout");
    let node = centre.site.start();
    let mut lin = node.desk("Lin").await;
    let page = serve_new(&node, &mut lin, "long ago").await;
    let path = format!("conversations/{}", page.conversation());
    until("it to close", || (ask(&node.base(), Site::ADMIN, &path).status == 404).then_some(()));
    soon("pause", lin.pause("lunch")).await;
    fill_segments(&mut customers(&node).await, &centre.site.path("")).await;
    assert!(node.terminate().0.success());
    assert!(centre.site.start().terminate().0.success());
    expire(&centre.site.path("data"));

    let node = centre.site.start();
    let mut page = soon("a page", WebClient::connect(&node.base(), page.token(), 0)).await;
    let old = page_items(&mut page, 7).await;
    assert!(old.iter().any(|item| item.text == "long ago"), "{old:?}");
    // A new contact begins and is queued before the message.
    assert_eq!(soon("a message", page.send_text("back again")).await.n, 10);
    assert_eq!(texts(&get(&node.base(), &format!("{path}/messages"))), ["long ago", "Noted", "back again"]);
}
