//! What every kind of resource has in common: secrets, claims, numbers, quotas, the file and the export.

use super::{ADMIN, column, with_header};
use crate::serve::configured::{Site, reload};
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

pub(super) const SECRET: &str = "a-secret-of-more-than-thirty-two-bytes";

pub(super) fn signed_inbox() -> Value {
    json!({ "settings": { "identity_key_files": { "k1": "key" } }, "secrets": { "key": SECRET } })
}

/// The files below `dir` that hold `wanted`, as it is or in base64.
pub(crate) fn files_with(dir: &Path, wanted: &str) -> Vec<String> {
    let encoded = (0..3).map(|skip| data_encoding::BASE64.encode(&wanted.as_bytes()[skip..][..(wanted.len() - skip) / 3 * 3]));
    let forms: Vec<_> = encoded.chain([wanted.to_owned()]).collect();
    let holds = |path: std::path::PathBuf| match fs::read(&path) {
        _ if path.is_dir() => files_with(&path, wanted),
        Ok(bytes) => {
            let text = String::from_utf8_lossy(&bytes);
            forms.iter().any(|form| text.contains(form)).then(|| path.display().to_string()).into_iter().collect()
        }
        Err(_) => Vec::new(),
    };
    fs::read_dir(dir).into_iter().flatten().flatten().flat_map(|entry| holds(entry.path())).collect()
}

/// Creates a tenant, and returns a token of its administrator.
fn tenant(node: &Node, id: u32) -> String {
    ok(node, ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small" }));
    text(&ok(node, ADMIN, "POST", "tokens", json!({ "name": format!("t{id}"), "role": "admin", "tenant": id }))["token"])
}

#[tokio::test]
async fn a_secret_is_kept_over_a_restart_and_shown_nowhere() {
    let (site, path) = (Site::new(), "tenants/7/resources/inbox/acme");
    let node = site.start();
    let own = tenant(&node, 7);
    let created = ask(&node, &own, "PUT", path, signed_inbox());
    assert_eq!((created.status, &created.json()["secrets"], &created.json()["source"]), (201, &json!(["key"]), &json!("api")));
    let pasted = ask(&node, &own, "PUT", path, json!({ "settings": { "identity_key_files": { "k1": SECRET } } }));
    assert_eq!(pasted.problem(422, "invalid-resource")["field"], "/settings/identity_key_files/k1");
    let misplaced = ask(&node, &own, "PUT", path, json!({ "secrets": SECRET }));
    let of_the_node = json!({ "settings": { "identity_key_files": { "k1": site.path("ops.token") } } });
    ask(&node, &own, "PUT", path, of_the_node).problem(422, "invalid-resource");
    let kept = json!({ "settings": { "identity_key_files": { "k2": "key" }, "verified_only": true } });
    assert_eq!(ok(&node, &own, "PUT", path, kept)["settings"]["account"], created.json()["settings"]["account"]);
    let (_, log) = node.terminate();

    let node = site.start();
    let read = get(&node, &own, path);
    assert_eq!((&read["error"], &read["settings"]["verified_only"]), (&Value::Null, &json!(true)), "{read}");
    let (audit, export) = (get(&node, ADMIN, "audit").to_string(), get(&node, &own, "tenants/7/configuration").to_string());
    assert!(audit.contains("resource.write") && audit.contains("/resources/inbox/acme"), "{audit}");
    for shown in [created.text, pasted.text, misplaced.text, log, read.to_string(), audit, export] {
        assert!(!shown.contains(SECRET), "{shown}");
    }
    assert_eq!(files_with(&site.path("data"), SECRET), [""; 0]);
}

#[tokio::test]
async fn files_are_read_back_by_the_tenants_administrator_without_the_secrets() {
    let (site, path) = (Site::new(), "tenants/7/resources/inbox/acme");
    let node = site.start();
    let (own, other, mut inbox) = (tenant(&node, 7), tenant(&node, 8), signed_inbox());
    inbox["files"] =
        json!({ "a/b.toml": { "text": "[[entry]]\nid = 1" }, "c.bin": { "base64": "/w==" }, "d.txt": { "text": "a b" } });
    ok(&node, &own, "PUT", path, inbox);
    let toml = json!({ "name": "a/b.toml", "text": "[[entry]]\nid = 1", "document": { "entry": [{ "id": 1 }] } });
    let all = json!([toml, { "name": "c.bin", "base64": "/w==" }, { "name": "d.txt", "text": "a b" }]);
    for (query, files) in [("", all), ("?file=a%2Fb.toml", json!([toml])), ("?file=key", json!([]))] {
        assert_eq!(get(&node, &own, &format!("{path}/files{query}"))["files"], files);
    }
    let operator = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "o", "role": "operator", "tenant": 7 }))["token"]);
    assert_eq!([&operator, &other].map(|token| ask(&node, token, "GET", &format!("{path}/files"), Value::Null).status), [403, 404]);
    ask(&node, &own, "GET", "tenants/7/resources/inbox/none/files", Value::Null).problem(404, "unknown-resource");
}

#[tokio::test]
async fn names_and_numbers_have_one_holder_and_a_number_is_never_used_again() {
    let site = Site::new();
    let node = site.start();
    let (acme, other, empty) = (tenant(&node, 7), tenant(&node, 8), json!({ "settings": {} }));
    let first = ok(&node, &acme, "PUT", "tenants/7/resources/inbox/acme", empty.clone());
    for name in ["acme", "ACME", "shop"] {
        let taken = ask(&node, &other, "PUT", &format!("tenants/8/resources/inbox/{name}"), empty.clone());
        assert!(text(&taken.problem(409, "already-taken")["detail"]).ends_with("another tenant"));
    }
    assert_eq!(ask(&node, &other, "GET", "tenants/7/resources", Value::Null).status, 404, "another tenant does not exist for it");
    let request = ("PUT", "tenants/7/resources/inbox/acme");
    let current = format!("if-match: {}", text(&first["etag"]));
    let heavier = json!({ "settings": { "weight": 2 } });
    assert_eq!(with_header(&node, &acme, request, &current, heavier.clone()).status, 200);
    with_header(&node, &acme, request, &current, empty.clone()).problem(412, "changed");
    with_header(&node, &acme, request, "if-none-match: *", heavier).problem(412, "changed");

    let number = &first["settings"]["account"];
    let account = format!("tenants/7/accounts/{number}");
    assert_eq!(get(&node, &acme, &account)["weight"], 2);
    ok(&node, &acme, "DELETE", request.1, Value::Null);
    until("the account to leave the roster", || (ask(&node, &acme, "GET", &account, Value::Null).status == 404).then_some(()));
    ask(&node, &acme, "PUT", request.1, json!({ "settings": { "account": number } })).problem(409, "already-taken");
    ok(&node, &other, "PUT", "tenants/8/resources/inbox/acme", empty.clone());
    assert_ne!(&ok(&node, &acme, "PUT", "tenants/7/resources/inbox/again", empty)["settings"]["account"], number);
}

#[tokio::test]
async fn quotas_end_and_a_deletion_frees_them() {
    let site = Site::new();
    let node = site.start();
    let own = tenant(&node, 7);
    ok(
        &node,
        ADMIN,
        "PUT",
        "tenants/7/resources/quotas/default",
        json!({ "settings": { "resources_max": 2, "resource_files_mib": 1 } }),
    );
    let put = |name: &str, bytes: usize| {
        let body = json!({ "settings": {}, "files": { "a.txt": { "text": "a".repeat(bytes) } } });
        ask(&node, &own, "PUT", &format!("tenants/7/resources/inbox/{name}"), body)
    };
    assert_eq!(put("a", 1 << 20).json()["files"], json!({ "a.txt": 1 << 20 }));
    assert!(put("b", 1).text.contains("resource_files_mib"));
    assert_eq!([put("b", 0).status, put("a", 100).status], [201, 200]);
    assert!(put("c", 0).text.contains("resources_max"));
    ok(&node, &own, "DELETE", "tenants/7/resources/inbox/a", Value::Null);
    assert_eq!(put("c", 1 << 20).status, 201);
    put("c", (4 << 20) + 1).problem(413, "too-large");
}

#[tokio::test]
async fn an_export_becomes_the_file_of_another_node_by_a_reload() {
    let (from, to) = (Site::new(), Site::new());
    let node = from.start();
    tenant(&node, 7);
    let mut inbox = signed_inbox();
    inbox["settings"]["face"] = json!({ "title": { "en": "Acme \"help\"", "zh": "客服" } });
    let written = ok(&node, ADMIN, "PUT", "tenants/7/resources/inbox/acme", inbox);
    ok(&node, ADMIN, "PUT", "tenants/7/resources/retention/default", json!({ "settings": { "messages_days": 30 } }));
    ok(&node, ADMIN, "PUT", "tenants/7/agents/3", json!({ "name": "Ann", "units": 2 }));
    let (dir, token) = (from.path("export"), from.path("ops.token"));
    let (out, token) = (dir.to_str().expect("UTF-8"), token.to_str().expect("UTF-8"));
    let export = || tidegate(["config", "export", out, "--tenant", "7", "--at", &node.base(), "--token-file", token]);
    let secret = format!("tenant-7/secrets/inbox-{}/key", written["settings"]["account"]);
    let printed = export().ends(0, &[]).out;
    assert!(printed.contains(&secret) && printed.ends_with("Token left out, to be created: t7\n"), "{printed}");
    export().ends(3, &["is not empty"]);

    let other = to.start();
    let tenant = fs::read_to_string(dir.join("tenant.toml")).expect("a tenant");
    fs::create_dir_all(to.path(&secret).parent().expect("a directory")).expect("created");
    fs::copy(dir.join("tenant-7/policy.toml"), to.path("tenant-7/policy.toml")).expect("copied");
    fs::write(to.path(&secret), SECRET).expect("written");
    let config = fs::read_to_string(to.path("tidegate.toml")).expect("a configuration");
    fs::write(to.path("tidegate.toml"), format!("{config}\n{tenant}")).expect("written");
    ok(&other, ADMIN, "PUT", "~/resources/inbox/acme", json!({ "settings": {} }));
    reload(&other, "the inbox or line name acme belongs to inbox/acme, which tenant 1 made over the API");
    ok(&other, ADMIN, "DELETE", "~/resources/inbox/acme", Value::Null);
    reload(&other, "1 new tenants, 2 resources");

    let resources = get(&other, ADMIN, "tenants/7/resources")["resources"].clone();
    assert_eq!(
        (column(&resources, "kind"), column(&resources, "source")),
        (json!(["inbox", "retention"]), json!(["file", "file"]))
    );
    assert_eq!(resources[0]["settings"]["face"]["title"], written["settings"]["face"]["title"]);
    assert_eq!(get(&other, ADMIN, "tenants/7/agents/3")["units"], 2);
    ask(&other, ADMIN, "DELETE", "tenants/7/resources/inbox/acme", Value::Null).problem(409, "declared-in-file");
    other.customer_of("acme").await;
    other.kill();
    to.start().customer_of("acme").await;
}

#[tokio::test]
async fn a_stored_secret_does_not_follow_another_host_or_port() {
    let site = Site::new();
    let config = fs::read_to_string(site.path("tidegate.toml")).expect("a configuration");
    fs::write(site.path("tidegate.toml"), config + "\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.0/30']\n")
        .expect("written");
    let (node, path, port) = (site.start(), "~/resources/wechat/service", tidegate_harness::lease_ports(2));
    let at = |host: &str, port: u16| super::provider_accounts::wechat(&format!("http://{host}:{port}"), SECRET);
    ok(&node, ADMIN, "PUT", path, at("127.0.0.1", port));
    ok(&node, ADMIN, "PUT", path, json!({ "settings": at("127.0.0.1", port)["settings"] }));
    for moved in [at("127.0.0.2", port), at("127.0.0.1", port + 1)] {
        for (method, path) in [("PUT", path.to_owned()), ("POST", format!("{path}/test"))] {
            let refused = ask(&node, ADMIN, method, &path, json!({ "settings": moved["settings"] }));
            assert_eq!(refused.problem(422, "invalid-resource")["field"], "/secrets");
        }
    }
    ok(&node, ADMIN, "PUT", path, at("127.0.0.1", port + 1));
}

/// Sends one body to the test and to the PUT, which must refuse it alike.
#[track_caller]
fn refused_alike(node: &Node, path: &str, body: Value, status: u16) -> Value {
    let (tested, put) = (ask(node, ADMIN, "POST", &format!("{path}/test"), body.clone()), ask(node, ADMIN, "PUT", path, body));
    assert_eq!((tested.status, put.status, tested.json()), (status, status, put.json()));
    put.json()
}

#[test]
fn a_test_refuses_and_warns_as_a_put_does() {
    let (site, port) = (Site::new(), tidegate_harness::lease_ports(2));
    let config = fs::read_to_string(site.path("tidegate.toml")).expect("a configuration");
    let shared = "[resources]\npublic_addresses = false\nnetworks = ['127.0.0.1']\n[resources.sip]";
    fs::write(site.path("tidegate.toml"), format!("{config}\n{shared}\nlisten = '127.0.0.1:{port}'\n")).expect("written");
    let node = site.start();
    tenant(&node, 7);
    let policy = node.admin_request("PUT", "/v1/tenants/7/policy", ADMIN, "application/toml", super::ai::POLICY);
    assert_eq!(policy.status, 200, "{}", policy.text);
    ok(&node, ADMIN, "PUT", "tenants/7/agents/1", json!({ "name": "Ann" }));
    let at = |name: &str| format!("tenants/7/resources/{name}");

    let mut bot = super::ai::bot(super::ai::FAQ);
    bot["settings"]["seat"] = 1.into();
    assert_eq!(refused_alike(&node, &at("ai/bot"), bot, 409)["field"], "/settings/seat");
    assert_eq!(refused_alike(&node, &at("inbox/acme"), json!({ "settings": { "account": 1 } }), 409)["field"], "/settings/account");
    let line = |inbox: &str| json!({ "settings": { "numbers": [], "click_to_call": [inbox] } });
    assert_eq!(refused_alike(&node, &at("voice/line"), line("shop"), 422)["field"], "/settings/click_to_call/0");
    assert_eq!(
        refused_alike(&node, &at("voice/SHOP"), line("*"), 409)["detail"],
        "the inbox or line name shop belongs to another tenant"
    );

    let warned_alike = |name: &str, body: Value, field: &str| {
        let tested = ok(&node, ADMIN, "POST", &at(&format!("{name}/test")), body.clone());
        let warnings = ok(&node, ADMIN, "PUT", &at(name), body)["warnings"].clone();
        assert_eq!(tested["warnings"], warnings);
        assert!(warnings.as_array().and_then(|all| all.last()).is_some_and(|last| text(last).starts_with(field)), "{warnings}");
    };
    ok(&node, ADMIN, "PUT", &at("inbox/acme"), json!({ "settings": {} }));
    let mut with_phones = line("acme");
    with_phones["settings"]["phone"] = json!([{ "seat": 9, "address": format!("sip:a@127.0.0.1:{};transport=tcp", port + 1) }]);
    warned_alike("voice/line", with_phones, "/settings/phone/0/seat: this tenant has no agent at seat 9");
    let quotas = json!({ "resources_max": 1, "resource_files_mib": 0, "priority_accounts": ["acme", "gone"] });
    warned_alike("quotas/default", json!({ "settings": quotas }), "/settings/priority_accounts/1");

    let over = refused_alike(&node, &at("inbox/more"), json!({ "settings": {} }), 409);
    assert_eq!(over["detail"], "the tenant has 2 resources, and its quota resources_max allows 1");
    assert_eq!(refused_alike(&node, &at("inbox/acme"), json!({ "files": { "a.txt": { "text": "a" } } }), 409)["field"], "/files");
}

#[tokio::test]
async fn the_chats_of_a_deleted_inbox_end() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/resources/inbox/store", json!({ "settings": {} }));
    let (mut page, mut desk) = (node.customer_of("store").await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("my order")).await;
    let open = || get(&node, ADMIN, "~/contacts")["contacts"].as_array().expect("contacts").len();
    assert_eq!(open(), 1);
    ok(&node, ADMIN, "DELETE", "~/resources/inbox/store", Value::Null);
    until("the contact's end", || (open() == 0).then_some(()));
}
