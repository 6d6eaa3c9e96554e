//! The directory after a kill, after a restore, and on every node of a cluster.

use super::{ADMIN, change, contact, create, read};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::resources::post;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::path::Path;

#[test]
fn records_merges_and_blocks_survive_a_kill_and_a_restore() {
    let site = Site::new();
    let mut node = site.start();
    create(&node, json!({ "name": "Wei", "external_ids": ["wei"] }));
    contact(&node, "shop");
    change(&node, "PUT", "shop/merge", json!({ "into": "wei" }));
    let wei = change(&node, "PUT", "wei/block", Value::Null);
    let (data, backup) = (site.path("data"), site.path("backup"));
    tidegate([Path::new("backup"), &data, &backup]).ends(0, &[]);
    for is_restored in [false, true] {
        node.kill();
        if is_restored {
            std::fs::remove_dir_all(&data).expect("removed");
            tidegate([Path::new("restore"), &backup, &data]).ends(0, &[]);
        }
        node = site.start();
        assert_eq!((&read(&node, "/shop"), &wei["name"]), (&wei, &json!("Wei")));
        post(&node, ADMIN, "~/contacts", json!({ "account": 1, "customer": "shop" })).problem(403, "refused-by-rule");
    }
}

#[test]
fn a_stopped_node_erases_a_saved_customer_with_their_other_identities() {
    let site = Site::new();
    let node = site.start();
    create(&node, json!({ "name": "Wei", "external_ids": ["wei", "shop"] }));
    create(&node, json!({ "name": "Li", "external_ids": ["li"] }));
    contact(&node, "shop");
    contact(&node, "li");
    assert!(node.terminate().0.success());
    let data = site.path("data").display().to_string();
    let erased = tidegate(["erase", "name:wei", "--linked", "--json", "--dir", &data]);
    let erased: Value = serde_json::from_str(&erased.ends(0, &[]).out).expect("JSON");
    assert_eq!(erased["conversations"].as_array().map(Vec::len), Some(1), "{erased}");

    let node = site.start();
    ask(&node, ADMIN, "GET", "~/customers/shop", Value::Null).problem(404, "unknown-customer");
    assert_eq!(read(&node, "/li")["name"], "Li");
    let left = get(&node, ADMIN, "~/contacts")["contacts"].take();
    assert_eq!(left.as_array().map(Vec::len), Some(1), "only Li still waits: {left}");
}

#[test]
fn every_node_gives_the_same_answers_also_one_that_was_away() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (other, away) = ((leader + 1) % 3, (leader + 2) % 3);
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let save = |stand: &Stand, at, name: &str| {
        let body = json!({ "name": name, "external_ids": [name] });
        let answer = until("an upgraded cluster", || {
            Some(stand.ask(at, "POST", "/v1/tenants/1/customers", &body)).filter(|it| it.status != 503)
        });
        text(&answer.json()["id"])
    };
    let (wei, _) = (save(&stand, other, "wei"), save(&stand, away, "ann"));
    let task =
        |stand: &Stand, at, name: &str| post(stand.node(at), &admin, "~/contacts", json!({ "account": 1, "customer": name }));
    assert_eq!(task(&stand, away, "ann").status, 201);
    let blocked = ok(stand.node(leader), &admin, "PUT", "~/customers/wei/block", Value::Null);
    assert_eq!((&blocked["id"], &blocked["name"]), (&json!(wei), &json!("wei")));
    for at in 0..3 {
        assert_eq!(get(stand.node(at), &admin, "~/customers/wei"), blocked);
        task(&stand, at, "wei").problem(403, "refused-by-rule");
    }

    stand.kill(away);
    save(&stand, other, "shop");
    let merged = ok(stand.node(leader), &admin, "PUT", "~/customers/shop/merge", json!({ "into": "wei" }));
    let erased = ok(stand.node(other), &admin, "POST", "~/customers/ann/erase", json!({}));
    assert_eq!(erased["conversations"].as_array().map(Vec::len), Some(1));
    assert_eq!(get(stand.node(leader), &admin, "~/contacts")["contacts"], json!([]));
    stand.restart(away);
    for at in 0..3 {
        let list = until("an answer", || {
            Some(ask(stand.node(at), &admin, "GET", "~/customers", Value::Null)).filter(|it| it.status != 503)
        });
        assert_eq!(list.json()["customers"], json!([merged]));
    }
}
