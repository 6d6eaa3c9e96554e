//! A tenant's life: templates, suspension, export, and a deletion that is interrupted.

use super::{ADMIN, Stream, tenant};
use crate::serve::configured::Site;
use crate::serve::mail::{Smtp, letter};
use crate::serve::resources::post;
use crate::serve::talk::{meet, soon};
use crate::serve::tasks::events::first;
use crate::serve::workplace::{ask, get, join, ok, text};
use crate::support::mail::SUPPORT;
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tidegate_channels::client::{ClientError, WebClient};
use tidegate_journal::{Journal, OnDamage, Options, Position, RealDisk, Scanned};
use tidegate_model::{ConversationId, TenantId};

pub(crate) fn files_below(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// The kinds of store in which a stopped node has something of a tenant, apart from the history.
pub(crate) fn stores_with(dir: &Path, tenant: u32) -> Vec<String> {
    let mut stores = Vec::new();
    for path in files_below(dir) {
        let name = path.file_name().expect("a name").to_string_lossy();
        if name.starts_with(&format!("{tenant}-")) {
            stores.push(path.parent().and_then(Path::file_name).expect("a directory").to_string_lossy().into_owned());
        } else if name.contains(&format!(".{tenant:08x}.")) {
            stores.push("blobs".to_owned());
        }
    }
    let records = rusqlite::Connection::open(dir.join("documents/records.sqlite")).expect("the record store");
    let has_records = records.query_row("SELECT EXISTS (SELECT 1 FROM record WHERE tenant = ?1)", [tenant], |row| row.get(0));
    stores.extend((has_records == Ok(true)).then_some("documents".to_owned()));
    let tokens = std::fs::read_to_string(dir.join("tokens.json")).unwrap_or_default();
    stores.extend(tokens.contains(&format!("\"tenant\": {tenant},")).then(|| "tokens".to_owned()));
    for cell in tidegate_server::data_dir::all(dir) {
        let home = tidegate_server::data_dir::of(dir, cell);
        let keys = tidegate_server::data_dir::keys::open(&home, dir.join("cluster").is_dir()).expect("the keys");
        let live = keys.made_before(TenantId(tenant), u64::MAX, ConversationId::NONE, 1);
        stores.extend(live.first().map(|_| "keys".to_owned()));
    }
    stores.sort_unstable();
    stores.dedup();
    stores
}

/// The tenants of which a stopped node has events.
pub(crate) fn tenants_with_events(dir: &Path) -> BTreeSet<u32> {
    let mut tenants = BTreeSet::new();
    for cell in tidegate_server::data_dir::all(dir) {
        let disk = RealDisk::open(tidegate_server::data_dir::of(dir, cell).join("events")).expect("a directory");
        let (journal, _) = Journal::open(disk, Options { on_damage: OnDamage::ReadOnly, ..Options::default() }).expect("a journal");
        for scanned in journal.scan(Position::START) {
            match scanned.expect("read") {
                Scanned::Entry(entry) => tenants.insert(entry.group),
                Scanned::Hole(hole) => panic!("{hole}"),
            };
        }
    }
    tenants
}

/// Gives a tenant a name, a task, a saved customer, a canned reply and a token.
#[track_caller]
pub(crate) fn fill(node: &Node, admin: &str, id: u32) {
    ok(node, admin, "PUT", &format!("tenants/{id}"), json!({ "name": "Acme" }));
    let task = json!({ "account": 1, "customer": "wei", "attributes": { "order": "walrus" } });
    assert_eq!(post(node, admin, &format!("tenants/{id}/contacts"), task).status, 201);
    ok(node, admin, "POST", &format!("tenants/{id}/customers"), json!({ "name": "Wei", "external_ids": ["wei"] }));
    ok(node, admin, "PUT", &format!("tenants/{id}/replies/1"), json!({ "title": "a", "text": "b" }));
    ok(node, admin, "POST", "tokens", json!({ "name": "shop", "role": "viewer", "tenant": id }));
}

#[track_caller]
pub(crate) fn await_deleted(node: &Node, admin: &str, id: u32) {
    let progress = || ask(node, admin, "GET", &format!("tenants/{id}/deletion"), Value::Null).json();
    until("the deletion to finish", || (progress()["state"] == "deleted").then_some(()));
}

/// A tenant's export, once the history has caught up.
pub(crate) fn export(node: &Node, id: u32) -> String {
    let open = || Stream::open(node, ADMIN, &format!("tenants/{id}/export"));
    let response = until("an export", || Some(open()).filter(|stream| stream.status != 503)).download();
    response.split_once("\n\n").expect("headers and a body").1.to_owned()
}

/// The problem with which the node ends a customer's connection.
pub(crate) async fn last_problem(page: &mut WebClient) -> String {
    let frames = async {
        let mut last = String::new();
        loop {
            match page.next_raw().await {
                Ok(frame) => last = frame.to_string(),
                Err(ClientError::Closed { code: 1008, .. }) => return Ok(last),
                Err(error) => return Err(error),
            }
        }
    };
    soon("the end of the connection", frames).await
}

#[test]
fn a_tenant_starts_from_a_template_or_from_a_copy() {
    let site = Site::new();
    let node = site.start();
    let policy = |id: u32| ask(&node, ADMIN, "GET", &format!("tenants/{id}/policy"), Value::Null).text;
    let templates = get(&node, ADMIN, "tenant-templates")["templates"].as_array().expect("a list").clone();
    assert_eq!(templates.len(), 4);
    for (id, template) in (2..).zip(&templates) {
        ok(&node, ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small", "template": template["name"] }));
        assert_eq!(policy(id), text(&template["policy"]));
        assert_eq!(post(&node, ADMIN, &format!("tenants/{id}/contacts"), json!({ "account": 1 })).status, 201);
    }
    assert_eq!(get(&node, ADMIN, "tenants/3/queues/support")["async"], true);
    ok(&node, ADMIN, "PUT", "tenants/9", json!({ "copy_policy_from": 1 }));
    ok(&node, ADMIN, "PUT", "tenants/9", json!({ "template": "shop" }));
    assert_eq!(policy(9), policy(1), "an existing tenant keeps its policy");
    let create = |token, body| ask(&node, token, "PUT", "tenants/10", body);
    create(ADMIN, json!({ "template": "bakery" })).problem(422, "bad-field");
    create(ADMIN, json!({ "template": "shop", "copy_policy_from": 1 })).problem(422, "bad-field");
    create(ADMIN, json!({ "copy_policy_from": 77 })).problem(404, "unknown-tenant");
    let owner = tenant(&node, 8);
    create(&owner, json!({ "copy_policy_from": 1 })).problem(403, "forbidden");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_tenant_is_refused_everywhere_and_loses_nothing() {
    let site = Site::new();
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\nsmtp.listen = '127.0.0.1:0'\nsend.directory = 'sent'\n"
    );
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), config + &mailbox).expect("written");
    let node = site.start();
    let mail =
        |node: &Node| Smtp::connect(&text(&node.line["smtp"])).send("a@b.example", &letter("a@b.example", "1", &[], "Hello"));
    let (owner, other) = (join(&node, "ann", json!({ "role": "admin", "tenant": 1 })), tenant(&node, 7));
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("before")).await;
    let events = Stream::open(&node, &owner, "tenants/1/events");
    ask(&node, &owner, "POST", "~/suspend", json!({})).problem(403, "forbidden");
    assert_eq!(ok(&node, ADMIN, "POST", "~/suspend", json!({}))["state"], "suspended");
    assert!(last_problem(&mut page).await.contains("tenant-suspended"));
    let refusal = async {
        while !desk.next_raw().await?.to_string().contains("tenant-suspended") {}
        Ok(desk.next_raw().await)
    };
    // "Try again later", so that the desk comes back by itself.
    assert!(matches!(soon("the desk's end", refusal).await, Err(ClientError::Closed { code: 1013, .. })));
    assert!(events.rest().contains("/problems/tenant-suspended"));

    node.kill();
    let node = site.start();
    ask(&node, &owner, "GET", "~/queues", Value::Null).problem(403, "tenant-suspended");
    ask(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" })).problem(403, "tenant-suspended");
    post(&node, ADMIN, "~/contacts", json!({ "account": 1 })).problem(403, "tenant-suspended");
    let deferred = mail(&node);
    assert!(deferred.starts_with('4'), "{deferred}");
    assert_eq!(post(&node, &other, "tenants/7/contacts", json!({ "account": 1 })).status, 201);
    assert!(export(&node, 1).contains("before"));

    assert_eq!(ok(&node, ADMIN, "POST", "~/resume", json!({}))["state"], "active");
    assert!(mail(&node).starts_with("250"));
    let mut again = soon("the same chat", WebClient::connect(&node.base(), page.token(), 0)).await;
    soon("a message", again.send_text("after")).await;
    let messages = get(&node, &owner, &format!("~/conversations/{}/messages", page.conversation())).to_string();
    assert!(messages.contains("before") && messages.contains("after"), "{messages}");
}

#[test]
fn a_deletion_is_finished_after_a_crash_at_any_moment() {
    let site = Site::new();
    let mut node = site.start();
    fill(&node, ADMIN, 2);
    for (id, requests) in (3..).zip([0, 1, 3, 10, 30]) {
        fill(&node, ADMIN, id);
        assert_eq!(ask(&node, ADMIN, "DELETE", &format!("tenants/{id}"), Value::Null).status, 202);
        // Each request lets the deletion get a little further.
        for _ in 0..requests {
            ask(&node, ADMIN, "GET", &format!("tenants/{id}"), Value::Null).problem(410, "tenant-deleted");
        }
        node.kill();
        node = site.start();
        await_deleted(&node, ADMIN, id);
    }
    let (status, log) = node.terminate();
    assert!(status.success() && !log.contains("is missing"), "{log}");
    assert_eq!(stores_with(&site.path("data"), 2), ["documents", "keys", "tokens"]);
    for id in 3..8 {
        assert_eq!(stores_with(&site.path("data"), id), [""; 0], "tenant {id}");
    }
    assert_eq!(tenants_with_events(&site.path("data")).range(2..).collect::<Vec<_>>(), [&2]);
}

#[test]
fn a_deleted_tenant_has_no_metrics_or_events_and_another_misses_none() {
    let site = Site::new();
    let node = site.start();
    let metrics = |node: &Node| node.admin_request("GET", "/metrics", ADMIN, "", "").text;
    fill(&node, ADMIN, 7);
    ok(&node, ADMIN, "PUT", "tenants/7/resources/inbox/acme", json!({ "settings": {} }));
    assert_eq!(post(&node, ADMIN, "~/contacts", json!({ "account": 1, "start_in_ms": 600_000 })).status, 201);
    until("its metrics", || metrics(&node).contains("tidegate_conversations_opened_total{tenant=\"7\"").then_some(()));
    ok(&node, ADMIN, "DELETE", "tenants/7", Value::Null);
    await_deleted(&node, ADMIN, 7);
    assert_eq!(post(&node, ADMIN, "~/contacts/1/cancel", json!({ "reason": "withdrawn" })).status, 200);
    let check = |node: &Node| {
        let all = metrics(node);
        assert!(!all.contains("tenant=\"7\"") && all.contains("tenant=\"1\""), "{all}");
        // The first data of each stream is its event, and not a gap.
        assert!(first(node, ADMIN, "contact.scheduled")["starts_at_ms"].is_u64());
        assert_eq!(first(node, ADMIN, "contact.ended")["exit"], "cancelled");
    };
    check(&node);
    node.kill();
    assert!(!tenants_with_events(&site.path("data")).contains(&7));
    check(&site.start());
}

mod nightly {
    use super::*;

    #[test]
    fn a_deleted_tenant_frees_its_place() {
        let site = Site::new();
        let node = site.start();
        let create = |id: u32| ask(&node, ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small" }));
        assert!((2..=4_096).all(|id| create(id).status == 201));
        assert_eq!(create(4_097).json()["type"], "/problems/limit-reached");
        ok(&node, ADMIN, "DELETE", "tenants/9", Value::Null);
        await_deleted(&node, ADMIN, 9);
        assert_eq!(create(4_097).status, 201);
    }
}
