//! The history in a cluster: each node's own SQLite file, or one PostgreSQL for all.

use super::{ALWAYS, fields, serve_new, texts};
use crate::serve::cluster::stand::Stand;
use crate::support::postgres::Postgres;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};

/// A GET below tenant 1, until it gives what is expected.
fn expect(stand: &Stand, at: usize, path: &str, part: impl Fn(&Value) -> Value, expected: &Value) {
    let read = || stand.ask(at, "GET", &format!("/v1/tenants/1/{path}"), &Value::Null).json();
    until(&format!("{expected} in {path} at node {at}"), || (part(&read()) == *expected).then_some(()));
}

fn expect_served(stand: &Stand, at: usize, count: u64) {
    let totals = |report: &Value| fields(&report["total"], ["offered", "answered", "handled"]);
    expect(stand, at, &format!("reports/queues?{ALWAYS}"), totals, &json!([count, count, count]));
}

async fn serve_at(stand: &Stand, at: usize, text: &str) -> String {
    let mut lin = stand.node(at).desk("Lin").await;
    serve_new(stand.node(at), &mut lin, text).await.conversation().to_owned()
}

#[tokio::test]
async fn a_replaced_node_gets_the_history_from_another_and_an_erasure_reaches_all() {
    let mut stand = Stand::new();
    let first = serve_at(&stand, stand.leader(), "the very first").await;
    // Each stop writes a snapshot. The log before the older of two goes in the background, which a stop does not wait for.
    let (mut served, mut is_trimmed) = (1, false);
    while !is_trimmed {
        assert!(served < 20, "the start of the log is never trimmed");
        serve_at(&stand, stand.leader(), "later").await;
        served += 1;
        stand.nodes.iter_mut().for_each(|node| assert!(node.take().expect("it runs").terminate().0.success()));
        is_trimmed = (0..3).all(|at| {
            let replayed = tidegate(["replay".as_ref(), stand.directory(at).as_os_str()]).ends(0, &[]);
            replayed.err.contains("the start of the log has expired")
        });
        stand.restart_all();
    }
    let new = (stand.leader() + 1) % 3;
    let open =
        |stand: &Stand, at| rusqlite::Connection::open(stand.directory(at).join("history/history.sqlite")).expect("the database");
    // The log has no such row, so only a copy can bring it.
    (0..3).for_each(|at| open(&stand, at).execute_batch("INSERT INTO label VALUES (9, 'symbol', 9, 'copied')").expect("written"));
    stand.kill(new);
    stand.empty(new);
    stand.restart(new);
    serve_at(&stand, stand.leader(), "last").await;
    (0..3).for_each(|at| expect_served(&stand, at, served + 1));
    assert_eq!(
        open(&stand, new).query_row("SELECT name FROM label WHERE tenant = 9", [], |row| row.get(0)),
        Ok("copied".to_owned())
    );
    expect(
        &stand,
        new,
        "history/1",
        |contact| json!(contact.get("items").map(|_| texts(contact))),
        &json!(["the very first", "Noted"]),
    );
    expect(&stand, new, "history?q=first", |page| page["contacts"][0]["contact"].clone(), &json!("1"));

    assert_eq!(stand.ask(new, "POST", &format!("/v1/tenants/1/conversations/{first}/erase"), &json!({})).status, 200);
    for at in 0..3 {
        let db = open(&stand, at);
        until("the index entry to go", || {
            db.query_row("SELECT count(*) FROM search", [], |row| row.get::<_, i64>(0)).ok().filter(|rows| *rows as u64 == served)
        });
    }
}

#[tokio::test]
async fn nodes_that_share_postgres_write_each_contact_once_through_leader_changes_and_an_outage() {
    let server = Postgres::new();
    let mut stand = Stand::with(&format!("\n[history]\nurl = '{}'\n", server.url()), &[]);
    for round in 0..3 {
        let leader = stand.leader();
        serve_at(&stand, leader, "before").await;
        if round == 1 {
            server.stop();
        }
        stand.kill(leader);
        serve_at(&stand, stand.leader(), "after").await;
        stand.restart(leader);
        if round == 1 {
            server.start("");
        }
    }
    (0..3).for_each(|at| expect_served(&stand, at, 6));
    assert_eq!(server.query("SELECT sum(total) FROM hourly WHERE kind = 'served'"), "6");
}
