//! Golden data of resources, suspended and deleted tenants, memberships, the customer directory and tasks with times.
//!
//! `tests/golden/documents-1` holds a whole [`Deployment`]. Its `recorded.json` has what the node answered, and the users' secrets.

use super::deployment::{ADMIN_TOKEN, Deployment};
use super::fixed_date::{pack, read_json, recorder, stored, unpack, write};
use super::read_back::matches;
use super::renamed::in_todays_form;
use crate::serve::ai::heard;
use crate::serve::talk::soon;
use crate::serve::workplace::{PASSWORD, accept, ask, get, ok, text};
use crate::support::node::{Answer, Node};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use tidegate_channels::client::Begin;

const CONFIGURATION: &str = r#"data_dir = "node1"
segment_mib = 1
resources = { public_addresses = false, networks = ["127.0.0.1"] }
admin = [{ name = "operations", scope = "admin", token_file = "admin.token" }]

[[tenant]]
id = 1
policy = "policy.toml"
agent = [{ seat = 1, name = "Lin", skills = { sales = 8 } }]
"#;
/// Nothing answers a customer of this account, so its address is never called.
const PROFILE: &str = "name = 'parcels'
title = 'Parcels'
secrets = ['key']
checks = ['query.key == {secret.key}']
settings = { api = '' }
event = [{ when = ['json.user'], id = ['{json.id}'], customer = ['{json.user}'], text = ['{json.text}'] }]
send = { url = '{setting.api}', json = { user = '{customer}', text = '{text}' }, per_second = 10, text_bytes = 4096 }
";
const PROVIDER_KEY: &str = "golden-data-provider-key-for-tests-only";
const FAQ: &str = "[[entry]]\nid = 'lids'\nquestions = ['Do you sell lids?']\nanswer = 'We sell lids in three sizes.'\n";
const CONTACTS: &str = "/v1/tenants/1/contacts";
const DAY_MS: u64 = 86_400_000;
/// The kinds of document that the recording must have.
const KINDS: [u128; 15] = [1, 4, 6, 7, 20, 21, 22, 40, 41, 42, 45, 46, 47, 50, 51];
/// What must read as it did, besides the tasks.
const PATHS: [&str; 8] = [
    "tenants",
    "tenants/3/deletion",
    "users",
    "~/resources",
    "~/policy/routing-rules",
    "~/customers",
    "~/customers?email=old@example.com",
    "~/customers?blocked=true",
];

fn admin(node: &Node, method: &str, path: &str, body: Value) -> Value {
    ok(node, ADMIN_TOKEN, method, path, body)
}

fn callback(node: &Node, account: &str, key: &str, id: &str) -> u16 {
    ask(node, "", "POST", &format!("callbacks/{account}?key={key}"), json!({ "id": id, "user": id, "text": "Hello" })).status
}

fn become_first_administrator(node: &Node, code: &Value) -> Answer {
    ask(node, "", "POST", "auth/invitation", json!({ "invitation": code, "login": "root", "password": PASSWORD }))
}

fn ai_agent() -> Value {
    json!({ "settings": { "faq": ["faq.toml"], "people": "sales" }, "files": { "faq.toml": { "text": FAQ } } })
}

fn make_resources(node: &Node) {
    let put = |path: &str, body: Value| admin(node, "PUT", &format!("~/resources/{path}"), body);
    put(
        "inbox/shop",
        json!({ "settings": { "account": 5, "queue": "assistant", "face": { "display": { "en": "Corner Shop", "zh": "街角小店" } } } }),
    );
    put("inbox/closed", json!({ "settings": { "account": 6 } }));
    for name in ["parcels", "letters"] {
        let settings =
            json!({ "profile": "parcels.toml", "settings": { "api": "http://127.0.0.1:0" }, "secret_files": { "key": "key" } });
        let body =
            json!({ "settings": settings, "secrets": { "key": PROVIDER_KEY }, "files": { "parcels.toml": { "text": PROFILE } } });
        put(&format!("channel/{name}"), body);
    }
    put("ai/robot", ai_agent());
    put("ai/former", ai_agent());
    put("retention/default", json!({ "settings": { "messages_days": 400 } }));
    put("quotas/default", json!({ "settings": { "resources_max": 20 } }));
    admin(node, "PUT", "~/policy/routing-rules/refunds", json!({ "when": { "type": "refund" }, "queue": "orders" }));
}

fn make_people_and_tenants(node: &Node, first_code: &Value) {
    for tenant in [2, 3] {
        admin(node, "PUT", &format!("tenants/{tenant}"), json!({ "name": format!("Shop {tenant}"), "size": "small" }));
    }
    for (tenant, user) in [(2, json!({ "role": "viewer" })), (1, json!({ "role": "supervisor", "other_roles": ["planner"] }))] {
        admin(node, "PUT", &format!("tenants/{tenant}/users/ada"), user);
        let invitation = admin(node, "POST", &format!("tenants/{tenant}/users/ada/invitation"), json!({}));
        assert_eq!(accept(node, &text(&invitation["invitation"])).status, 200);
    }
    // With no administrator left, only the record of spent codes refuses this one.
    assert_eq!(become_first_administrator(node, first_code).status, 200);
    admin(node, "DELETE", "users/root", Value::Null);
    admin(node, "POST", "tenants/2/suspend", json!({}));
    admin(node, "DELETE", "tenants/3", Value::Null);

    let save = |customer: Value| text(&admin(node, "POST", "~/customers", customer)["id"]);
    save(json!({ "name": "王伟", "phones": ["+442079460123"], "external_ids": ["wei"], "attributes": { "tier": "gold" } }));
    admin(node, "PUT", &format!("~/customers/{}/merge", save(json!({ "emails": ["old@example.com"] }))), json!({ "into": "wei" }));
    admin(node, "PUT", &format!("~/customers/{}/block", save(json!({ "external_ids": ["spammer"] }))), Value::Null);
}

/// A scheduled task and a waiting one, each with a timeout.
async fn make_tasks(site: &Deployment) {
    for mut body in [json!({ "start_in_ms": 10 * DAY_MS, "customer": "wei" }), json!({ "reference": "order-4711" })] {
        (body["account"], body["timeout_ms"]) = (json!(5), json!(5 * DAY_MS));
        body["attributes"] = json!({ "type": "refund", "coupon": "A" });
        let path = format!("{CONTACTS}/{}", text(&site.write("POST", CONTACTS, body).await["contact"]));
        site.write("PATCH", &path, json!({ "merge_attributes": { "coupon": null, "amount": 55 } })).await;
    }
}

/// The ids of the four tasks, and then of the provider's contact. A restore skips some ids.
async fn open_contacts(site: &Deployment) -> [String; 5] {
    let page = site.until(0, CONTACTS, |page| page["contacts"].as_array().is_some_and(|all| all.len() == 5)).await;
    std::array::from_fn(|at| text(&page["contacts"][at]["contact"]))
}

/// They may change with a release.
fn without_etags(value: Value) -> Value {
    match value {
        Value::Array(all) => all.into_iter().map(without_etags).collect(),
        Value::Object(all) => {
            all.into_iter().filter(|(key, _)| key != "etag").map(|(key, one)| (key, without_etags(one))).collect()
        }
        plain => plain,
    }
}

async fn record(archive: &Path) {
    let mut site = recorder(1).await;
    let link = text(&site.run_json("init first --json")[0]["first_admin_link"]);
    let first_code = json!(link.split(['=', '&']).nth(1));
    let (dir, name) = (site.dir().to_owned(), site.names[0].clone());
    // Only the invitation is wanted.
    fs::remove_file(dir.join("first/data/first-inbox.json")).expect("removed");
    fs::rename(dir.join("first/data"), dir.join(&name)).expect("moved");
    write(&site, "node1.toml", CONFIGURATION);
    // After a restore, desk tokens carry a number that the node must remember.
    site.start().await;
    site.stop();
    site.run(&format!("backup {name} first/backup"));
    fs::remove_dir_all(dir.join(&name)).expect("removed");
    site.run(&format!("restore first/backup {name}"));
    fs::remove_dir_all(dir.join("first")).expect("removed");

    site.start().await;
    make_resources(&site.nodes[0]);
    make_people_and_tenants(&site.nodes[0], &first_code);
    site.until(0, "/v1/tenants/3/deletion", |deletion| deletion["state"] == "deleted").await;
    make_tasks(&site).await;
    // The stop writes a snapshot, and what follows is the log's tail.
    site.stop();
    site.start().await;
    let node = &site.nodes[0];
    make_tasks(&site).await;
    assert_eq!(callback(node, "letters", PROVIDER_KEY, "first"), 200);
    let [tasks @ .., _] = open_contacts(&site).await;
    site.until(0, "/v1/tenants/1/history", |page| page["current"] == true).await;
    let desk = admin(node, "POST", "~/seats/1/token", json!({ "life_s": 12 * 3_600 }))["token"].take();
    // The node is killed before it has taken these out of the roster.
    for path in ["channel/letters", "inbox/closed", "ai/former"] {
        admin(node, "DELETE", &format!("~/resources/{path}"), Value::Null);
    }
    let of_tasks = tasks.iter().map(|id| format!("~/contacts/{id}")).chain([format!("~/history/{}", tasks[0])]);
    let paths = PATHS.map(String::from).into_iter().chain(of_tasks);
    let responses: Map<_, _> = paths.map(|path| (path.clone(), without_etags(get(node, ADMIN_TOKEN, &path)))).collect();
    write(&site, "recorded.json", &json!({ "responses": responses, "desk": desk, "first_code": first_code }).to_string());
    pack(site, archive);
}

/// Those in the record store, and those of files. A file is named after its tenant and a number, whose top byte is its kind.
fn kinds_of_documents(site: &Deployment) -> BTreeSet<u128> {
    let files = fs::read_dir(site.dir().join("node1/documents")).expect("the documents").flatten();
    let merged = files.filter_map(|file| Some(file.file_name().to_str()?.split(['-', '.']).nth(1)?.parse::<u128>().ok()? >> 120));
    let records = rusqlite::Connection::open(site.dir().join("node1/documents/records.sqlite")).expect("the record store");
    let mut kinds = records.prepare("SELECT DISTINCT kind FROM record").expect("a query");
    let kinds = kinds.query_map([], |row| row.get::<_, u8>(0)).expect("the kinds").map(|kind| kind.expect("a kind").into());
    merged.chain(kinds).collect()
}

async fn resources_are_in_force(site: &Deployment) {
    let node = &site.nodes[0];
    let [.., of_provider] = open_contacts(site).await;
    assert_eq!([PROVIDER_KEY, "wrong"].map(|key| callback(node, "parcels", key, "second")), [200, 401]);
    // Deleted resources leave the roster, the last one when its contact has ended.
    site.write("POST", &format!("{CONTACTS}/{of_provider}/cancel"), json!({ "reason": "over" })).await;
    let count = |page: &Value, key: &str| page[key].as_array().map(Vec::len);
    site.until(0, "/v1/tenants/1/accounts", |page| count(page, "accounts") == Some(2)).await;
    site.until(0, "/v1/tenants/1/agents", |page| count(page, "agents") == Some(2)).await;
    let mut page = site.customer(0, "shop", "visitor").await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a question", page.send_text("Do you sell lids?")).await;
    while !heard(&mut page).await.text.contains("three sizes") {}
    // Their numbers are not used again.
    let put = |path: &str, body: Value| ask(node, ADMIN_TOKEN, "PUT", &format!("~/resources/{path}"), body);
    put("inbox/new", json!({ "settings": { "account": 6 } })).problem(409, "already-taken");
    assert_eq!(put("inbox/new", json!({ "settings": {} })).json()["settings"]["account"], 1_003);
    assert_eq!(put("ai/new", ai_agent()).json()["settings"]["seat"], 1_000_003);
}

async fn read(archive: &Path) {
    let site = unpack(archive, 1).await;
    let kinds = kinds_of_documents(&site);
    assert!(kinds.is_superset(&KINDS.into()), "{kinds:?}");
    let recorded = read_json(&site, "recorded.json");
    for (path, response) in recorded["responses"].as_object().expect("the responses") {
        let expected = in_todays_form(path, response);
        site.read(0, &format!("/v1/{}", path.replace('~', "tenants/1")), |now| matches(&expected, now)).await;
    }
    let node = &site.nodes[0];
    assert_eq!(get(node, &text(&recorded["desk"]), "auth/me")["name"], "Lin");
    become_first_administrator(node, &recorded["first_code"]).problem(401, "sign-in-refused");
    let sign_in = json!({ "login": "ada", "password": PASSWORD, "tenant": 1, "role": "planner" });
    assert_eq!(get(node, &text(&ok(node, "", "POST", "auth/password", sign_in)["token"]), "auth/me")["role"], "planner");
    ask(node, ADMIN_TOKEN, "PUT", "tenants/3", json!({})).problem(410, "tenant-deleted");
    let (_, refusal) = site.request(0, ADMIN_TOKEN, "POST", CONTACTS, &json!({ "account": 5, "customer": "spammer" })).await;
    assert_eq!(refusal["type"], "/problems/refused-by-rule");
    resources_are_in_force(&site).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_documents_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_DOCUMENTS").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read(&archive).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_documents_are_read_back() {
    read(&stored("documents-1/node.tar.gz")).await;
}
