//! A single node becomes the first node of a cluster. `golden/read_back.rs` does the same with each release's data.

use super::shards::stand::{ADMIN, Plan, Stand};
use serde_json::{Value, json};

/// A customer of tenant 1 writes; gives the conversation.
pub(super) fn write(stand: &Stand, at: &str, customer: &str, text: &str) -> String {
    let begun = stand.post(at, "/v1/tenants/1/conversations", &json!({ "account": 1, "customer": customer }));
    let conversation = begun["conversation"].as_str().expect("an id");
    stand.post(at, &format!("/v1/tenants/1/conversations/{conversation}/messages"), &json!({ "text": text }));
    conversation.to_owned()
}

/// The customer's messages, with `erased` for an erased one.
pub(super) fn texts(stand: &Stand, at: &str, conversation: &str) -> Vec<String> {
    let answer = stand.ask(at, "GET", &format!("/v1/tenants/1/conversations/{conversation}/messages"), &Value::Null);
    let items = if answer.status == 200 { answer.json()["items"].as_array().expect("items").clone() } else { Vec::new() };
    let text = |item: &Value| {
        if item["erased"] == true || item["kind"] == "erased" { Some("erased") } else { item["text"].as_str() }.map(str::to_owned)
    };
    items.iter().filter_map(text).collect()
}

pub(super) fn erase(stand: &Stand, at: &str, conversation: &str) {
    stand.post(at, &format!("/v1/tenants/1/conversations/{conversation}/leave"), &json!({}));
    stand.post(at, &format!("/v1/tenants/1/conversations/{conversation}/erase"), &json!({}));
}

#[test]
fn a_killed_node_whose_log_has_partly_expired_grows_and_can_then_be_lost() {
    let mut stand = Stand::written(Plan::of(&[3], 0));
    let file = stand.path("s1a.toml");
    std::fs::write(&file, std::fs::read_to_string(&file).expect("read").replace("segment_mib = 4", "segment_mib = 1"))
        .expect("written");
    stand.start_alone("s1a");
    let old = write(&stand, "s1a", "old", "from the expired part");
    let filler = write(&stand, "s1a", "filler", "-");
    while !stand.path("s1a/wal-00000003.seg").exists() {
        stand.post("s1a", &format!("/v1/tenants/1/conversations/{filler}/messages"), &json!({ "text": "x".repeat(3_900) }));
    }
    let mut kept = String::new();
    for text in ["before a snapshot", "between two"] {
        kept = write_on(&stand, &kept, text);
        assert!(stand.take("s1a").terminate().0.success());
        stand.start_alone("s1a");
    }
    // The next customer's key takes the place of the erased one.
    let gone = write(&stand, "s1a", "gone", "a secret");
    erase(&stand, "s1a", &gone);
    let later = write(&stand, "s1a", "later", "erased in the cluster");
    let last = write(&stand, "s1a", "last", "another secret");
    erase(&stand, "s1a", &last);
    write_on(&stand, &kept, "after the last snapshot");
    stand.kill("s1a");
    super::expired_log::expire(&stand.path("s1a"));

    stand.write();
    stand.start_missing();
    erase(&stand, "s1b", &later);
    write_on(&stand, &kept, "in the cluster");
    let has_all = |stand: &Stand, at: &str| {
        let wanted = ["before a snapshot", "between two", "after the last snapshot", "in the cluster"];
        stand.until(&format!("{at} to have all messages"), || {
            texts(stand, at, &kept) == wanted && texts(stand, at, &old) == ["from the expired part"]
        });
        for erased in [&gone, &last, &later] {
            assert_eq!(texts(stand, at, erased), ["erased"], "at {at}");
        }
    };
    stand.names().iter().for_each(|at| has_all(&stand, at));
    stand.kill("s1a");
    stand.leader(1);
    has_all(&stand, "s1c");
    stand.until("a write without the first node", || {
        stand.ask("s1b", "PUT", "/v1/tenants/1/replies/hi", &json!({ "title": "Hi", "text": "Hello" })).status < 300
    });
}

/// Begins the conversation if it is empty.
fn write_on(stand: &Stand, conversation: &str, text: &str) -> String {
    if conversation.is_empty() {
        return write(stand, "s1a", "kept", text);
    }
    stand.post("s1a", &format!("/v1/tenants/1/conversations/{conversation}/messages"), &json!({ "text": text }));
    conversation.to_owned()
}

#[test]
fn a_node_that_cannot_grow_keeps_its_data_as_it_was() {
    let mut stand = Stand::written(Plan::of(&[2], 0));
    stand.start_alone("s1b");
    let conversation = write(&stand, "s1b", "mei", "the lamp flickers");
    stand.kill("s1b");
    stand.write();
    stand.run("serve -c @s1b.toml").ends(1, &["list this node first"]);
    stand.start_alone("s1b");
    assert_eq!(texts(&stand, "s1b", &conversation), ["the lamp flickers"]);
}

#[test]
fn a_new_cluster_with_shards_is_not_ready_before_it_has_its_tenants() {
    let mut stand = Stand::written(Plan::of(&[1, 1], 0));
    stand.launch(stand.names().into_iter().map(|name| (name.clone(), stand.serve(&name))).collect());
    let begin = |tenant: u32| {
        let body = json!({ "account": 1, "customer": "mei" });
        stand.node("s1a").write(&format!("/v1/tenants/{tenant}/conversations"), ADMIN, &body)
    };
    while stand.ask("s1a", "GET", "/readyz", &Value::Null).status != 200 {
        let answer = begin(2);
        assert!([201, 503].contains(&answer.status) || answer.text.contains("already-open"), "{}", answer.text);
    }
    assert_eq!(begin(1).status, 201);
}

#[test]
fn the_copy_of_the_keys_outlives_the_growth_and_later_erasures_reach_the_single_nodes_backups() {
    let mut stand = Stand::written(Plan::of(&[2], 0));
    stand.start_alone("s1a");
    let [kept, erased_before, erased_after] = ["mei", "bo", "yan"].map(|customer| write(&stand, "s1a", customer, customer));
    let at = |stand: &Stand, node: &str| format!("--at {} --token-file @admin.token", stand.node(node).base());
    stand.run("backup @s1a @directory --keys @directory-keys").ends(0, &[]);
    stand.run(&format!("backup @whole --keys @whole-keys {}", at(&stand, "s1a"))).ends(0, &[]);
    erase(&stand, "s1a", &erased_before);
    write(&stand, "s1a", "li", "in the freed slot");
    stand.kill("s1a");

    stand.write();
    stand.start_missing();
    for round in 0..2 {
        stand.run("backup @s1a --keys @directory-keys").ends(0, &[]);
        stand.run(&format!("backup --keys @whole-keys {}", at(&stand, "s1b"))).ends(0, &[]);
        if round == 0 {
            erase(&stand, "s1a", &erased_after);
        }
    }
    for backup in ["directory", "whole"] {
        let rehearsed = stand.run(&format!("restore @{backup} @trial --keys @{backup}-keys --rehearse")).ends(0, &[]).out;
        assert!(rehearsed.contains("1 readable, 2 erased, 0 unreadable"), "{rehearsed}");
    }
    for node in stand.names() {
        stand.kill(&node);
        std::fs::remove_dir_all(stand.path(&node)).expect("removed");
    }
    stand.run("restore @whole @s1a --keys @whole-keys").ends(0, &["a new --keys directory"]);
    stand.start_missing();
    stand.until("the kept message", || texts(&stand, "s1b", &kept) == ["mei"]);
    assert_eq!(texts(&stand, "s1b", &erased_after), ["erased"]);
}
