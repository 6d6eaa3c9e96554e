//! A restore begins a new epoch: no id comes twice, and the copy does nothing that its original or another shard still does.

use super::cluster::webhooks::Receiver;
use super::growing::{texts, write};
use super::shards::stand::{Plan, Stand};
use crate::support::postgres::Postgres;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tokio::task::block_in_place;

fn with_history(server: &Postgres, shards: &[usize]) -> Plan {
    Plan { more: format!("[history]\nurl = '{}'\n[webhooks]\nallow_inside = true\n", server.url()), ..Plan::of(shards, 0) }
}

fn restore(stand: &mut Stand, node: &str) {
    stand.kill(node);
    std::fs::remove_dir_all(stand.path(node)).expect("removed");
    stand.run(&format!("restore @night @{node}")).ends(0, &[]);
}

pub(super) fn until_stored(stand: &Stand, server: &Postgres, contacts: usize) {
    stand.until("the tables", || server.query("SELECT to_regclass('contact') IS NOT NULL") == "t");
    stand.until("the history", || server.query("SELECT count(*) FROM contact").trim() == contacts.to_string());
}

fn ask_status(stand: &Stand, at: &str) -> crate::support::run::Ran {
    stand.run(&format!("cluster status --at {} --token-file @admin.token", stand.node(at).base()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_contact_id_and_no_webhook_id_is_used_again_after_two_restores_of_one_backup() {
    let (receiver, url) = Receiver::open().await;
    let mut stand =
        block_in_place(|| Stand::written(Plan { more: "[webhooks]\nallow_inside = true\n".into(), ..Plan::of(&[1], 0) }));
    let conversation = block_in_place(|| {
        stand.start_alone("s1a");
        let conversation = write(&stand, "s1a", "mei", "before");
        stand.post(
            "s1a",
            "/v1/tenants/1/webhooks",
            &json!({ "url": url, "types": ["message.from_customer"], "include_bodies": true }),
        );
        stand.run("backup @s1a @night").ends(0, &[]);
        conversation
    });
    let mut lost: Vec<Value> = Vec::new();
    for round in 1..=3 {
        block_in_place(|| {
            let task = stand.post("s1a", "/v1/tenants/1/contacts", &json!({ "account": 1 }))["contact"].clone();
            for earlier in &lost {
                let path = format!("/v1/tenants/1/contacts/{}", earlier.to_string().trim_matches('"'));
                assert_eq!(stand.ask("s1a", "GET", &path, &Value::Null).status, 404, "{earlier} after {task}");
            }
            lost.push(task);
            // A report covers the contacts on both sides of the jump.
            let open = || stand.ask("s1a", "GET", "/v1/tenants/1/reports/queues", &Value::Null).json()["total"]["open"].clone();
            stand.until("the report", || open() == 2);
            let path = format!("/v1/tenants/1/conversations/{conversation}/messages");
            stand.post("s1a", &path, &json!({ "text": format!("round {round}") }));
            let numbers: Vec<_> =
                stand.get("s1a", &path)["items"].as_array().expect("items").iter().map(|item| item["n"].clone()).collect();
            assert_eq!(json!(numbers), json!(Vec::from_iter(1..=numbers.len())));
        });
        // As a receiver does, it keeps only the first event with each id.
        for count in round.. {
            let by_id: BTreeMap<_, _> = receiver.until(count).await.into_iter().rev().collect();
            if by_id.values().any(|event| event["data"]["text"] == format!("round {round}")) {
                break;
            }
        }
        block_in_place(|| {
            restore(&mut stand, "s1a");
            stand.start_alone("s1a");
        });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_shard_gives_up_a_tenant_that_has_left_and_can_take_it_back() {
    let (receiver, url) = Receiver::open().await;
    let (server, stand) = block_in_place(|| {
        let server = Postgres::new();
        let mut stand = Stand::start(with_history(&server, &[1, 1]));
        let move_to = |stand: &Stand, shard: u32| {
            let words =
                format!("cluster move --tenant 1 --shard {shard} --at {} --token-file @admin.token", stand.node("s2a").base());
            let is_settled = || stand.get("s2a", "/v1/tenants/1/move")["phase"] == "settled";
            stand.until("the old copies to be removed", is_settled);
            stand.run(&words).ends(0, &[]);
            stand.until("the move to end", is_settled);
        };
        stand.post("s1a", "/v1/tenants/1/webhooks", &json!({ "url": url, "types": ["contact.ended"] }));
        let task = stand.post("s1a", "/v1/tenants/1/contacts", &json!({ "account": 1, "timeout_ms": 4_000 }));
        stand.run("backup @s1a @night").ends(0, &[]);
        move_to(&stand, 2);
        let conversation = write(&stand, "s2a", "mei", "in shard 2");
        stand.until("the task's end", || server.query("SELECT count(ended_ms) FROM contact").trim() == "1");
        let rows = || server.query("SELECT id, ended_ms, outcome FROM contact ORDER BY id");
        until_stored(&stand, &server, 2);
        let before = rows();

        // The task's timer is overdue in the restored copy.
        restore(&mut stand, "s1a");
        stand.run("history rewind -c @s1a.toml").ends(0, &[]);
        stand.restart("s1a");
        stand.node("s1a").says("its copy here is removed");
        move_to(&stand, 1);
        assert_eq!(texts(&stand, "s1a", &conversation), ["in shard 2"]);
        assert_eq!(rows(), before, "{task}");
        stand.post("s1a", &format!("/v1/tenants/1/conversations/{conversation}/leave"), &json!({}));
        (server, stand)
    });
    let ended: BTreeMap<_, _> =
        receiver.until(2).await.into_iter().map(|(id, event)| (id, event["data"]["contact"].to_string())).collect();
    assert_eq!(ended.values().collect::<std::collections::BTreeSet<_>>().len(), ended.len(), "a contact ended twice: {ended:?}");
    block_in_place(|| drop((stand, server)));
}

#[test]
fn a_copy_leaves_the_history_to_its_running_original_and_a_rehearsal_touches_nothing() {
    let server = Postgres::new();
    let mut stand = Stand::written(with_history(&server, &[1]));
    stand.start_alone("s1a");
    write(&stand, "s1a", "mei", "one");
    until_stored(&stand, &server, 1);
    stand.run("backup @s1a --keys @old-keys").ends(0, &[]);
    write(&stand, "s1a", "bo", "two");
    until_stored(&stand, &server, 2);
    stand.run("backup @s1a @night --keys @keys").ends(0, &[]);

    let rehearsed = stand.run("restore @night @trial --keys @keys --rehearse").ends(0, &[]).out;
    assert!(rehearsed.contains("2 readable, 0 erased, 0 unreadable"), "{rehearsed}");
    let rehearsed = stand.run("restore @night @trial --keys @old-keys --rehearse").ends(1, &["cannot be decrypted"]).out;
    assert!(rehearsed.contains("1 readable, 0 erased, 1 unreadable"), "{rehearsed}");
    stand.run("restore @night @trial --keys @keys").ends(0, &[]);
    stand.run("serve -c @s1a.toml --dir @trial --listen 127.0.0.1:0").ends(1, &["another node still writes its history"]);
    stand.run("history rewind -c @s1a.toml --dir @trial").ends(1, &["still writes this history"]);
    write(&stand, "s1a", "yan", "three");
    until_stored(&stand, &server, 3);

    stand.kill("s1a");
    std::fs::remove_dir_all(stand.path("s1a")).expect("removed");
    std::fs::rename(stand.path("trial"), stand.path("s1a")).expect("renamed");
    stand.run("history rewind -c @s1a.toml").ends(0, &[]);
    stand.start_alone("s1a");
    write(&stand, "s1a", "li", "four");
    stand.until("the new contact", || server.query("SELECT count(*), count(*) FILTER (WHERE id > 3) FROM contact").trim() == "3|1");
}

#[test]
fn a_rebuilt_cluster_says_that_its_history_has_stopped_until_it_is_rewound() {
    let server = Postgres::new();
    let mut stand = Stand::start(with_history(&server, &[3]));
    let conversation = write(&stand, "s1b", "mei", "one");
    stand.run("backup @s1b @night").ends(0, &[]);
    let rehearsed = stand.run("restore @night @trial --rehearse -c @s1b.toml").ends(0, &[]).out;
    assert!(rehearsed.contains("1 readable"), "{rehearsed}");
    stand.kill("s1b");
    let leader = stand.leader(1);
    write(&stand, &leader, "bo", "two");
    until_stored(&stand, &server, 2);
    stand.run("cluster rebuild @s1b").ends(0, &[]);
    stand.kill(&leader);
    stand.run("serve -c @s1b.toml").ends(1, &["still runs with the former data"]);
    stand.kill(if leader == "s1a" { "s1c" } else { "s1a" });
    ["s1a", "s1c"].iter().for_each(|lost| std::fs::remove_dir_all(stand.path(lost)).expect("removed"));

    stand.start_missing();
    stand.until("the status to fail", || ask_status(&stand, "s1b").err.contains("history rewind"));
    stand.names().iter().for_each(|name| stand.kill(name));
    stand.run("history rewind -c @s1b.toml").ends(0, &[]);
    stand.start_missing();
    write(&stand, "s1a", "yan", "three");
    stand.until("the new contact", || server.query("SELECT count(*), count(*) FILTER (WHERE id > 2) FROM contact").trim() == "2|1");
    assert_eq!(texts(&stand, "s1c", &conversation), ["one"]);
    ask_status(&stand, "s1b").ends(0, &[]);
}
