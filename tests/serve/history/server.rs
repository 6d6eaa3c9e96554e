//! PostgreSQL as it is really run: behind a pooler, set up wrongly, and rolled back.

use super::{ALWAYS, Centre, ask, found, get, serve_new};
use crate::serve::configured::Site;
use crate::serve::resources::post;
use crate::support::postgres::{PgBouncer, Postgres};
use crate::support::run::{Ran, tidegate};
use serde_json::json;
use std::path::Path;

fn check(centre: &Centre) -> Ran {
    tidegate([Path::new("config"), Path::new("check"), &centre.site.path("tidegate.toml")])
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_work_behind_pgbouncer_and_leave_its_sessions_as_they_were() {
    let centre = Centre::new(Some(Postgres::new()));
    let server = centre.postgres.as_ref().expect("a server");
    let pooler = PgBouncer::before(server);
    centre.site.edit("tidegate.toml", &format!("{}'", server.url()), &format!("{}'\nhistory.schema = 'Tide gate'", pooler.url()));
    check(&centre).ends(0, &[]);
    centre.site.edit("tidegate.toml", "/postgres'", "/missing'");
    check(&centre).ends(3, &["the database's name"]);
    centre.site.edit("tidegate.toml", "/missing'", "/postgres'");
    assert_eq!(server.query("SELECT count(*) FROM pg_namespace WHERE nspname = 'Tide gate'"), "0", "the check changes nothing");
    let node = centre.site.start();
    let (mut desk, base) = (node.desk("Lin").await, node.base());
    serve_new(&node, &mut desk, "hello").await;
    assert_eq!(found(&base, "q=hello"), [1]);
    std::thread::scope(|scope| {
        for kind in ["queues", "agents", "channels", "queues"] {
            let (base, path) = (&base, format!("reports/{kind}?{ALWAYS}"));
            scope.spawn(move || assert!((0..20).all(|_| ask(base, Site::ADMIN, &path).status == 200)));
        }
    });
    let session = "SELECT current_setting('enable_seqscan'), current_setting('search_path'), count(*) FROM pg_prepared_statements";
    for _ in 0..4 {
        assert_eq!(server.query_at(&pooler.url(), session), server.query(session));
    }
    assert_eq!(server.query("SELECT agent_name FROM \"Tide gate\".contacts"), "Lin");
}

#[test]
fn config_check_names_what_would_keep_the_history_empty() {
    let centre = Centre::new(Some(Postgres::new()));
    let server = centre.postgres.as_ref().expect("a server");
    let with = |from: &str, to: &str, status, says: &str| {
        centre.site.edit("tidegate.toml", from, to);
        check(&centre).ends(status, &[says]);
        centre.site.edit("tidegate.toml", to, from);
    };
    server.query("CREATE USER guest");
    with("//tidegate@", "//guest@", 3, "let the user own");
    server.query("CREATE DATABASE old ENCODING 'LATIN1' TEMPLATE template0");
    with("/postgres'", "/old'", 3, "LATIN1");
    with("/postgres'", "/missing'", 3, "the database's name");
    server.query("CREATE TABLE contacts (name TEXT)");
    with("/postgres'", "/postgres' ", 3, "set history.schema");
    with("/postgres'", "/postgres'\nhistory.schema = 'tidegate'", 0, "");
    server.stop();
    with("/postgres'", "/postgres' ", 0, "could not be tried");
    let request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout data/server.key -out data/server.crt";
    assert!(server.program("openssl").args(request.split(' ')).output().expect("it runs").status.success());
    server.start("-c ssl=on");
    with("/postgres'", "/postgres?sslmode=require'", 3, "set history.ca_file");
}

fn back_up(server: &Postgres) {
    assert!(server.program("pg_dump").args(["--clean", "--file=backup.sql", &server.url()]).status().expect("it runs").success());
}

fn restore(server: &Postgres) {
    assert!(server.program("psql").args(["-qX1", "--file=backup.sql", &server.url()]).output().expect("it runs").status.success());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_node_notices_that_its_database_was_rolled_back() {
    let centre = Centre::new(Some(Postgres::new()));
    let (server, node) = (centre.postgres.as_ref().expect("a server"), centre.site.start());
    let (mut desk, base) = (node.desk("Lin").await, node.base());
    get(&base, "history");
    back_up(server);
    serve_new(&node, &mut desk, "hello").await;
    assert_eq!(found(&base, "q=hello"), [1]);
    restore(server);
    assert_eq!(found(&base, "q=hello"), [1], "the first page that says it is current has the contact");
}

#[test]
fn a_restored_database_does_not_bring_an_erased_customer_back() {
    let centre = Centre::new(Some(Postgres::new()));
    let (server, mut node) = (centre.postgres.as_ref().expect("a server"), centre.site.start());
    post(&node, Site::ADMIN, "~/contacts", json!({ "account": 1, "customer": "wei", "reference": "blue" }));
    post(&node, Site::ADMIN, "~/contacts/1/cancel", json!({ "reason": "x" }));
    assert_eq!(found(&node.base(), "customer=wei"), [1]);
    back_up(server);
    assert_eq!(post(&node, Site::ADMIN, "~/customers/wei/erase", json!({})).status, 200);
    for is_stopped in [false, true] {
        if is_stopped {
            node.kill();
            restore(server);
            node = centre.site.start();
        } else {
            restore(server);
        }
        assert_eq!(found(&node.base(), "customer=wei"), [0; 0]);
        assert_eq!(server.query("SELECT count(*) FROM search"), "0");
    }
}
