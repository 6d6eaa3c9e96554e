//! A backup of the whole installation, and the restore of one tenant from it.

use super::growing::{erase, texts, write};
use super::restored::until_stored;
use super::shards::stand::{Plan, Stand};
use crate::support::postgres::Postgres;
use crate::support::run::Ran;
use serde_json::{Value, json};

/// Runs a command through the node `at`.
fn run_at(stand: &Stand, at: &str, words: &str) -> Ran {
    stand.run(&format!("{words} --at {} --token-file @admin.token", stand.node(at).base()))
}

fn lose(stand: &mut Stand, node: &str) {
    stand.kill(node);
    std::fs::remove_dir_all(stand.path(node)).expect("removed");
}

fn two_shards(server: &Postgres) -> Stand {
    Stand::start(Plan { more: format!("[history]\nurl = '{}'\n", server.url()), ..Plan::of(&[1, 1], 0) })
}

fn move_to_shard_2(stand: &Stand) {
    run_at(stand, "s1a", "cluster move --tenant 1 --shard 2").ends(0, &[]);
    stand.until("the old copies to be removed", || stand.get("s2a", "/v1/tenants/1/move")["phase"] == "settled");
}

#[test]
fn a_backup_has_what_a_stopped_node_lacks_and_restores_on_that_node() {
    let mut stand = Stand::start(Plan::of(&[3], 0));
    let first = write(&stand, "s1a", "mei", "one");
    // Its snapshot has the places of that message in its own log.
    assert!(stand.take("s1c").terminate().0.success());
    stand.restart("s1c");
    // Whichever node the backup is taken from then has two snapshots.
    for (node, customer) in [("s1b", "li"), ("s1b", "yan"), ("s1c", "wei")] {
        write(&stand, "s1a", customer, "between snapshots");
        assert!(stand.take(node).terminate().0.success());
        stand.restart(node);
    }
    stand.kill("s1a");
    let stopped_ms = tidegate_server::system::wall_ms();
    let later = write(&stand, &stand.leader(1), "bo", "two");

    let stale = stand.run("backup @s1a @stale --json").ends(0, &["may be behind"]);
    let stale: Value = serde_json::from_str(&stale.out).expect("JSON");
    assert!(stale["backups"][0]["began_ms"].as_u64().expect("a time") <= stopped_ms, "{stale}");
    let summary = run_at(&stand, "s1c", "backup @night").ends(0, &[]).out;
    assert!(summary.contains("from node s1c") && summary.contains("left out: the configuration"), "{summary}");

    stand.kill("s1b");
    run_at(&stand, "s1c", "backup @without-majority").ends(1, &["shard 1 cannot be backed up"]);
    assert!(!stand.path("without-majority").exists());

    lose(&mut stand, "s1c");
    ["s1a", "s1b"].iter().for_each(|node| std::fs::remove_dir_all(stand.path(node)).expect("removed"));
    stand.run("restore @night @s1a --node nobody").ends(3, &["s1a, s1b, s1c"]);
    stand.run("restore @night @s1a --node s1a").ends(0, &[]);
    stand.start_missing();
    stand.until("the later message", || texts(&stand, "s1b", &later) == ["two"]);
    for node in stand.names() {
        stand.until(&format!("{node} to have the first message"), || texts(&stand, &node, &first) == ["one"]);
    }
}

#[test]
fn a_restore_warns_of_keys_that_are_older_than_the_backup() {
    let stand = Stand::start(Plan::of(&[1], 0));
    write(&stand, "s1a", "mei", "one");
    run_at(&stand, "s1a", "backup @monday --keys @old-keys").ends(0, &[]);
    write(&stand, "s1a", "bo", "two");
    run_at(&stand, "s1a", "backup @tuesday --keys @keys").ends(0, &[]);
    stand
        .run("restore @tuesday @first --keys @old-keys")
        .ends(0, &["keys are older than the backup", "erase those customers again"]);
    assert_eq!(stand.run("restore @tuesday @second --keys @keys").ends(0, &[]).err, "");
}

#[test]
fn a_rebuild_keeps_the_removals_that_its_survivor_missed() {
    let mut stand = Stand::start(Plan::of(&[3], 0));
    let conversation = write(&stand, "s1c", "mei", "one");
    stand.ok("s1c", "PUT", "/v1/users/gone", &json!({ "role": "admin" }));
    run_at(&stand, "s1c", "backup @night").ends(0, &[]);
    stand.until("the message", || texts(&stand, "s1c", &conversation) == ["one"]);
    stand.kill("s1c");
    let leader = stand.leader(1);
    erase(&stand, &leader, &conversation);
    stand.ok(&leader, "DELETE", "/v1/users/gone", &Value::Null);
    run_at(&stand, &leader, "backup --keys @keys").ends(0, &[]);
    ["s1a", "s1b"].iter().for_each(|node| lose(&mut stand, node));

    stand.run("cluster rebuild @s1c").ends(0, &["--removals-from"]);
    stand.run("cluster rebuild @s1c --removals-from @keys").ends(0, &[]);
    stand.start_missing();
    stand.until("the erasure", || texts(&stand, "s1a", &conversation) == ["erased"]);
    stand.until("the removal", || !stand.get("s1a", "/v1/users").to_string().contains("\"gone\""));
}

#[test]
fn removed_users_and_replaced_tokens_stay_so_after_all_shards_are_restored_twice() {
    let mut stand = Stand::start(Plan::of(&[1, 1], 0));
    let user = json!({ "role": "admin" });
    ["gone", "back"].iter().for_each(|login| drop(stand.ok("s1a", "PUT", &format!("/v1/users/{login}"), &user)));
    stand.ok("s1a", "DELETE", "/v1/users/back", &Value::Null);
    stand.ok("s1a", "PUT", "/v1/users/back", &user);
    let token = stand.post("s1a", "/v1/tokens", &json!({ "name": "shop", "role": "operator", "tenant": 1 }));
    run_at(&stand, "s1a", "backup @night --keys @keys").ends(0, &[]);
    stand.ok("s1a", "DELETE", "/v1/users/gone", &Value::Null);
    stand.post("s1a", &format!("/v1/tokens/{}/rotate", token["id"].as_str().expect("an id")), &json!({}));

    for round in ["first", "second"] {
        // The keys then have a later term than the backup's log after any one restore.
        for _ in 0..3 {
            stand.kill("s1a");
            stand.restart("s1a");
        }
        stand.post("s1a", "/v1/tenants/1/do-not-call", &json!({ "addresses": [format!("{round}@example.com")] }));
        run_at(&stand, "s1a", "backup --keys @keys").ends(0, &[]);
        for (shard, node) in [(1, "s1a"), (2, "s2a")] {
            lose(&mut stand, node);
            stand.run(&format!("restore @night @{node} --shard {shard} --keys @keys")).ends(0, &[]);
        }
        stand.start_missing();
        let old_secret = token["token"].as_str().expect("a token");
        for node in stand.names() {
            let has = |login: &str| stand.get(&node, "/v1/users").to_string().contains(&format!("\"{login}\""));
            let is_refused = || stand.node(&node).admin_request("GET", "/v1/tenants/1/agents", old_secret, "", "").status == 401;
            stand.until("the removals", || !has("gone") && is_refused());
            assert!(has("back"));
        }
    }
    stand.post("s1a", "/v1/tenants/1/do-not-call", &json!({ "addresses": ["third@example.com"] }));
}

#[test]
fn a_tenant_that_its_new_shard_has_lost_comes_back_from_the_old_shards_backup() {
    let server = Postgres::new();
    let mut stand = two_shards(&server);
    let conversation = write(&stand, "s1a", "mei", "the lamp flickers");
    stand.ok("s1a", "PUT", "/v1/tenants/1/replies/hi", &json!({ "title": "Hi", "text": "Hello" }));
    let summary = run_at(&stand, "s2a", "backup @night --keys @keys").ends(0, &[]).out;
    assert!(summary.contains("the history in PostgreSQL"), "{summary}");
    move_to_shard_2(&stand);
    run_at(&stand, "s1a", "backup --keys @keys").ends(0, &[]);
    run_at(&stand, "s1a", "restore @night --tenant 1 --keys @keys").ends(1, &["has its data"]);
    let lost = stand.post("s2a", "/v1/tenants/1/contacts", &json!({ "account": 1 }))["contact"].clone();

    lose(&mut stand, "s2a");
    stand.run("restore @night @s2a --keys @keys").ends(3, &["--shard"]);
    stand.run("restore @night @s2a --keys @keys --shard 2").ends(0, &[]);
    stand.run("history rewind -c @s2a.toml").ends(0, &[]);
    stand.restart("s2a");
    stand.until("the status to name the tenant", || run_at(&stand, "s2a", "cluster status").err.contains("restore --tenant"));
    run_at(&stand, "s1a", "backup --keys @keys").ends(1, &["tenant 1 has no data in its shard"]);
    run_at(&stand, "s1a", "restore @night --tenant 1 --keys @keys").ends(0, &[]);

    assert_eq!(texts(&stand, "s1a", &conversation), ["the lamp flickers"]);
    assert!(stand.get("s1a", "/v1/tenants/1/replies").to_string().contains("Hello"));
    assert_ne!(stand.post("s1a", "/v1/tenants/1/contacts", &json!({ "account": 1 }))["contact"], lost);
    stand.until("the history", || server.query("SELECT count(*), max(id) > 2 FROM contact WHERE tenant = 1").trim() == "2|t");
    run_at(&stand, "s1a", "cluster status").ends(0, &[]);
}

#[test]
fn a_copy_of_the_keys_after_a_move_still_opens_the_backups_from_before_it() {
    let server = Postgres::new();
    let mut stand = two_shards(&server);
    let conversation = write(&stand, "s1a", "mei", "the lamp flickers");
    let nodes = ["s1a", "s2a"];
    let back_up = |stand: &Stand, name: &str| {
        nodes.map(|node| stand.run(&format!("backup @{node} @{name}-{node} --keys @keys-{node}")).ends(0, &[]).err)
    };
    back_up(&stand, "night");
    move_to_shard_2(&stand);
    write(&stand, "s2a", "bo", "after the backup");
    until_stored(&stand, &server, 2);
    assert!(back_up(&stand, "noon")[0].contains("tenant 1 has left this shard"));

    nodes.iter().for_each(|node| lose(&mut stand, node));
    for node in nodes {
        stand.run(&format!("restore @night-{node} @{node} --keys @keys-{node}")).ends(0, &[]);
        stand.run(&format!("history rewind -c @{node}.toml")).ends(0, &[]);
    }
    stand.start_missing();
    assert_eq!(texts(&stand, "s1a", &conversation), ["the lamp flickers"]);
    assert_eq!(server.query("SELECT count(*) FROM contact"), "1", "the restores have undone the move");
}

#[test]
fn a_single_node_is_backed_up_through_its_address() {
    let mut stand = Stand::written(Plan::of(&[1], 0));
    stand.start_alone("s1a");
    let conversation = write(&stand, "s1a", "mei", "the lamp flickers");
    run_at(&stand, "s1a", "backup @night").ends(0, &[]);
    lose(&mut stand, "s1a");
    stand.run("restore @night @s1a").ends(0, &[]);
    stand.start_alone("s1a");
    assert_eq!(texts(&stand, "s1a", &conversation), ["the lamp flickers"]);
    stand.until("its history", || stand.get("s1a", "/v1/tenants/1/history?q=lamp")["contacts"][0]["conversation"] == conversation);
}
