//! Shards that share one PostgreSQL database.

use super::stand::{ADMIN, Plan, Stand};
use crate::serve::resources::post;
use crate::support::postgres::Postgres;
use serde_json::{Value, json};

/// Enough for several threads to share their words.
const CONTACTS: u64 = 70;

fn section(server: &Postgres) -> String {
    format!("[history]\nurl = '{}'\n", server.url())
}

/// Contacts that end at once, of the customers `c1`, `c2` and so on. Tenant N is in shard N.
fn add_contacts(stand: &Stand, tenant: u32, count: u64) {
    let (node, contacts) = (stand.node(&format!("s{tenant}a")), format!("tenants/{tenant}/contacts"));
    for id in 1..=count {
        let new = json!({ "account": 1, "customer": format!("c{id}"), "reference": format!("order{id}") });
        for (path, body) in [(contacts.clone(), new), (format!("{contacts}/{id}/cancel"), json!({ "reason": "x" }))] {
            let answer = post(node, ADMIN, &path, body);
            assert!(answer.status < 300, "{path}: {}", answer.text);
        }
    }
}

/// The contacts that a search finds, once the history is current.
fn found(stand: &Stand, tenant: u32, query: &str) -> Vec<Value> {
    let mut page = Value::Null;
    stand.until("the history to be current", || {
        let answer = stand.ask(&format!("s{tenant}a"), "GET", &format!("/v1/tenants/{tenant}/history?{query}"), &Value::Null);
        page = answer.json();
        answer.status == 200 && page["current"] != false && page["indexing"] != true
    });
    page["contacts"].as_array().expect("contacts").iter().map(|row| row["contact"].clone()).collect()
}

#[test]
fn each_shard_writes_its_own_cells_and_repeats_its_own_erasures() {
    let server = Postgres::new();
    let stand = Stand::start(Plan { cells: 2, more: section(&server), ..Plan::of(&[1, 1], 0) });
    // After the outage, the contacts are written in one batch.
    server.stop();
    add_contacts(&stand, 1, 3);
    add_contacts(&stand, 2, CONTACTS);
    server.start("");
    assert_eq!([found(&stand, 1, "reference=order2"), found(&stand, 2, "reference=order69")], [[json!("2")], [json!("69")]]);
    let cells = "SELECT string_agg(cell::text, ' ' ORDER BY cell) FROM log_cursor";
    stand.until("every cell to have a cursor", || server.query(cells) == "1 2 65 66");
    let indexed = || server.query("SELECT rowid >> 32, count(*) FROM search GROUP BY 1 ORDER BY 1");
    assert_eq!(indexed(), format!("1|3\n2|{CONTACTS}"));

    let run = |program: &str, arguments: [&str; 2]| {
        assert!(server.program(program).args(arguments).arg(server.url()).output().expect("it runs").status.success());
    };
    run("pg_dump", ["--clean", "--file=backup.sql"]);
    stand.ok("s2a", "POST", "/v1/tenants/2/customers/c1/erase", &json!({}));
    stand.until("the erasure to be counted", || stand.path("s2a/history/erasures").exists());
    run("psql", ["-qX1", "--file=backup.sql"]);
    // The other shard's erasure must not pass for the lost one.
    stand.ok("s1a", "POST", "/v1/tenants/1/customers/c3/erase", &json!({}));
    assert_eq!([found(&stand, 2, "customer=c1"), found(&stand, 1, "customer=c1")], [vec![], vec![json!("1")]]);
    stand.until("both erasures to be applied", || indexed() == format!("1|2\n2|{}", CONTACTS - 1));
}

mod nightly {
    use super::*;
    use crate::serve::talk::{meet, soon};
    use crate::support::run::tidegate;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_restored_shard_is_rewound_and_the_other_keeps_its_rows() {
        let server = Postgres::new();
        let mut stand = Stand::start(Plan { cells: 2, more: section(&server), ..Plan::of(&[1, 1], 0) });
        let [dir, backup, file] = ["s2a", "backup", "s2a.toml"].map(|name| stand.path(name).to_str().expect("UTF-8").to_owned());
        add_contacts(&stand, 2, 2);
        let (mut page, mut desk) = (stand.customer("s2a", 2).await, stand.desk("s2a", 2, 1).await);
        let claim = meet(&mut page, &mut desk).await;
        soon("a message", page.send_text("before")).await;
        assert_eq!(found(&stand, 2, "q=before"), [json!("3")]);
        let rows = || {
            let tables = ["contact", "item", "segment", "stay", "hourly", "agent", "agent_state"];
            let of = |table| {
                // Of a contact, these are known only at its end.
                let row = "to_jsonb(t) - '{class, offered_ms, offers, segments}'::text[]";
                server.query(&format!("SELECT {row} FROM {table} t WHERE tenant = 2 ORDER BY 1"))
            };
            tables.map(of)
        };
        let at_the_backup = rows();
        tidegate(["backup", &dir, &backup]).ends(0, &[]);

        soon("a message", page.send_text("afterwards")).await;
        soon("the end", desk.end(&claim.claim)).await;
        soon("the wrap-up", desk.wrap_up(&claim.claim, "sold")).await;
        meet(&mut stand.customer("s2a", 2).await, &mut desk).await;
        add_contacts(&stand, 1, 3);
        assert_eq!([found(&stand, 2, "q=afterwards"), found(&stand, 1, "reference=order3")], [[json!("3")], [json!("3")]]);
        let rewind = || tidegate(["history", "rewind", "-c", &file]);
        rewind().ends(3, &["stop it first"]);
        stand.kill("s2a");
        rewind().ends(3, &["was not restored"]);
        std::fs::remove_dir_all(&dir).expect("removed");
        tidegate(["restore", &backup, &dir]).ends(0, &[]);
        assert!(rewind().ends(0, &[]).out.contains("1 tenant(s) of shard 2"));
        assert_eq!(rows(), at_the_backup);
        assert!(rewind().ends(0, &[]).out.contains("nothing to rewind"));

        stand.restart("s2a");
        let new = json!({ "account": 1, "customer": "new", "reference": "again" });
        let contact = post(stand.node("s2a"), ADMIN, "tenants/2/contacts", new).json()["contact"].take();
        let id: u64 = contact.as_str().and_then(|id| id.parse().ok()).expect("a contact's id");
        assert!(id > 4, "{id} was given out before the restore");
        // Only an ended contact is found by its reference.
        let cancelled = post(stand.node("s2a"), ADMIN, &format!("tenants/2/contacts/{id}/cancel"), json!({ "reason": "x" }));
        assert!(cancelled.status < 300, "{}", cancelled.text);
        assert_eq!([found(&stand, 2, "reference=again"), found(&stand, 2, "q=before")], [[contact], [json!("3")]]);
        assert_eq!([found(&stand, 2, "q=afterwards").len(), found(&stand, 1, "limit=10").len()], [0, 3]);
    }

    #[test]
    fn a_rewind_spares_a_tenant_that_came_after_the_backup() {
        let server = Postgres::new();
        let mut stand = Stand::start(Plan { more: section(&server), ..Plan::of(&[1, 1], 0) });
        let [dir, backup, file] = ["s2a", "backup", "s2a.toml"].map(|name| stand.path(name).to_str().expect("UTF-8").to_owned());
        tidegate(["backup", &dir, &backup]).ends(0, &[]);
        [1, 2].into_iter().for_each(|tenant| add_contacts(&stand, tenant, 2));
        stand.ok("s1a", "POST", "/v1/tenants/1/move", &json!({ "shard": 2 }));
        let writer = "SELECT id FROM progress WHERE tenant = 1 AND task = 'writer'";
        stand.until("shard 2 to write the tenant's rows", || server.query(writer) == "65");
        let contacts = || server.query("SELECT tenant, count(*) FROM contact GROUP BY 1 ORDER BY 1");
        assert_eq!(contacts(), "1|2\n2|2");
        stand.kill("s2a");
        std::fs::remove_dir_all(&dir).expect("removed");
        tidegate(["restore", &backup, &dir]).ends(0, &[]);
        tidegate(["history", "rewind", "-c", &file]).ends(0, &[]);
        assert_eq!(contacts(), "1|2");
    }

    #[test]
    fn the_sqlite_histories_of_two_shards_migrate_into_one_database() {
        let (mut stand, server) = (Stand::start(Plan::of(&[1, 1], 0)), Postgres::new());
        for tenant in [1, 2] {
            add_contacts(&stand, tenant, 3);
            assert_eq!(found(&stand, tenant, "reference=order2"), [json!("2")]);
        }
        stand.names().iter().for_each(|name| stand.kill(name));
        stand.plan.more = section(&server);
        stand.write();
        for (name, is_repeated) in [("s2a", false), ("s1a", false), ("s2a", true)] {
            let file = stand.path(&format!("{name}.toml"));
            let ran = tidegate(["history", "migrate", "-c", file.to_str().expect("UTF-8")]).ends(0, &[]);
            assert_eq!(ran.out.contains("already migrated"), is_repeated, "{name}: {}", ran.out);
        }
        assert_eq!(server.query("SELECT tenant, count(*) FROM contact GROUP BY 1 ORDER BY 1"), "1|3\n2|3");
        stand.start_missing();
        for tenant in [1, 2] {
            assert_eq!(found(&stand, tenant, "reference=order2"), [json!("2")]);
        }
        assert_eq!(server.query("SELECT sum(total) FROM hourly WHERE kind = 'cancelled'"), "6", "nothing is written twice");
    }
}
