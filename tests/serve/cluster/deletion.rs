//! New tenants spread over the cells, and a deletion reaches every node, also one that was down.

use super::cells::stand;
use super::stand::Stand;
use crate::serve::resources::post;
use crate::serve::tenancy::lifecycle::{await_deleted, fill, stores_with, tenants_with_events};
use crate::serve::workplace::{ask, ok};
use crate::support::sip::until;
use crate::voice::line;
use crate::voice::phone::Phone;
use serde_json::{Value, json};

fn contact_rows(dir: &std::path::Path, tenant: u32) -> i64 {
    let db = rusqlite::Connection::open(dir.join("history/history.sqlite")).expect("the database");
    db.query_row("SELECT count(*) FROM contact WHERE tenant = ?1", [tenant], |row| row.get(0)).expect("a count")
}

#[test]
fn a_deletion_survives_its_leader_and_reaches_a_node_that_was_down() {
    let mut stand = stand(2, 1);
    let admin = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    for at in 0..3 {
        stand.until(at, "the node to serve", |status| status["ready"] == true);
    }
    let cells = [7, 8, 9].map(|id| {
        let create = || stand.ask(id as usize % 3, "PUT", &format!("/v1/tenants/{id}"), &json!({ "size": "small" }));
        let created = until("a tenant", || Some(create()).filter(|answer| answer.status != 503));
        fill(stand.node((id as usize + 1) % 3), &admin, id);
        created.json()["cell"].clone()
    });
    assert_eq!(cells, [2, 1, 2]);
    // Nothing of this type happens, so nothing is sent.
    let hook = json!({ "url": format!("{}/hook", stand.node(0).base()), "types": ["policy.activated"] });
    until("a webhook", || (stand.ask(0, "POST", "/v1/tenants/7/webhooks", &hook).status == 201).then_some(()));
    ok(stand.node(0), &admin, "PUT", "cells/1/tenants/7", Value::Null);
    ok(stand.node(0), &admin, "POST", "tenants/9/suspend", json!({}));
    for at in 0..3 {
        post(stand.node(at), &admin, "tenants/9/contacts", json!({ "account": 1 })).problem(403, "tenant-suspended");
        until("the history", || (contact_rows(&stand.directory(at), 7) == 1).then_some(()));
    }

    let leader = stand.leader();
    let (down, third) = ((leader + 1) % 3, (leader + 2) % 3);
    stand.kill(down);
    assert_eq!(stores_with(&stand.directory(down), 7), ["documents", "keys", "tokens", "webhooks"]);
    until("the deletion to begin", || (stand.ask(third, "DELETE", "/v1/tenants/7", &json!({})).status == 202).then_some(()));
    stand.kill(leader);
    stand.restart(leader);
    let waiting_for = || stand.ask(third, "GET", "/v1/tenants/7/deletion", &Value::Null).json()["waiting_for"].clone();
    until("the two nodes that run", || (waiting_for() == json!([format!("node{}", down + 1)])).then_some(()));
    assert_eq!(stand.get(third, "/v1/tenants/7/deletion")["state"], "deleting");

    stand.restart(down);
    for at in 0..3 {
        await_deleted(stand.node(at), &admin, 7);
        ask(stand.node(at), &admin, "PUT", "tenants/7", json!({})).problem(410, "tenant-deleted");
        let task = || post(stand.node(at), &admin, "tenants/8/contacts", json!({ "account": 1 })).status;
        until("another tenant's task", || (task() == 201).then_some(()));
    }
    (0..3).for_each(|at| stand.kill(at));
    for dir in (0..3).map(|at| stand.directory(at)) {
        assert_eq!((stores_with(&dir, 7), contact_rows(&dir, 7)), (Vec::new(), 0), "{}", dir.display());
        assert_eq!(tenants_with_events(&dir).range(7..).collect::<Vec<_>>(), [&8, &9]);
        assert_eq!((stores_with(&dir, 9), contact_rows(&dir, 9)), (["documents", "keys", "tokens"].map(String::from).to_vec(), 1));
    }
}

#[test]
fn a_node_that_missed_a_deletion_neither_registers_the_trunk_nor_serves_the_inbox() {
    let mut carrier = Phone::new(0.0);
    let server = carrier.socket.local_addr().expect("bound");
    let trunk =
        format!("[[tenant.voice.trunk]]\nserver = 'sip:{server}'\nregister = true\nusername = 'shop'\npassword_file = 'pw'\n");
    let mut stand = Stand::with(&line("", &trunk), &[("pw", "a-password")]);
    let (leader, admin) = (stand.leader(), std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned());
    carrier.expect("REGISTER");
    let (down, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let session = |stand: &Stand| ask(stand.node(down), "", "POST", "web/sessions", json!({ "inbox": "shop" })).status;
    assert!(session(&stand) < 300);
    stand.kill(down);
    until("the deletion to begin", || (stand.ask(leader, "DELETE", "/v1/tenants/1", &json!({})).status == 202).then_some(()));
    stand.kill(leader);
    stand.kill(third);
    while carrier.has("REGISTER") {
        carrier.expect("REGISTER");
    }

    // Alone, it cannot learn of the deletion.
    stand.restart(down);
    assert_eq!(session(&stand), 503);
    assert!(!carrier.has("REGISTER"));
    stand.restart(leader);
    stand.restart(third);
    await_deleted(stand.node(down), &admin, 1);
    until("the inbox to be gone", || (session(&stand) == 404).then_some(()));
    assert!(!carrier.has("REGISTER"));
}
