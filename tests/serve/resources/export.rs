//! A whole tenant as a file: a fresh node that starts from its export, and the keys that only such a file needs.

use super::ai::{FAQ, POLICY, await_answer, bot};
use super::mechanism::SECRET;
use super::{ADMIN, column, post};
use crate::serve::campaigns::{self, Client, LINE};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::{Site, reload};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream};

const NODE: &str = "data_dir = 'data'\nsegment_mib = 1\nadmin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n";

fn write(site: &Site, name: &str, text: &str) {
    fs::create_dir_all(site.path(name).parent().expect("a directory")).expect("created");
    fs::write(site.path(name), text).expect("written");
}

/// What the API shows of tenant 7 beside its resources.
fn shown(node: &Node) -> Vec<Value> {
    let mut all = ["", "/accounts", "/agents", "/replies", "/faq"].map(|path| get(node, ADMIN, &format!("tenants/7{path}")));
    all[2] = all[2]["agents"].take();
    // An AI agent signs in by itself, a moment after the start.
    all[2].as_array_mut().expect("agents").iter_mut().for_each(|agent| agent["presence"] = Value::Null);
    let policy = node.admin_request("GET", "/v1/tenants/7/policy", ADMIN, "", "").text;
    all.into_iter().chain([policy.into()]).collect()
}

#[tokio::test]
async fn a_fresh_node_that_starts_from_an_export_serves_the_same() {
    let (from, to, port) = (Site::new(), Site::new(), tidegate_harness::lease_ports(2));
    let (sip, smtp) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{}", port + 1));
    let mock = TcpListener::bind("127.0.0.1:0").expect("a port");
    let mock = mock.local_addr().expect("bound");
    let shared = format!("public_addresses = false\nnetworks = ['127.0.0.1']\nsip.listen = '{sip}'\nsmtp.listen = '{smtp}'");
    let tables = format!("[webhooks]\nallow_inside = true\n[resources]\n{shared}\n[[tenant]]\nid = 1\npolicy = 'policy.toml'\n");
    write(&from, "tidegate.toml", &format!("{NODE}{tables}"));
    let node = from.start();
    ok(&node, ADMIN, "PUT", "tenants/7", json!({ "name": "Acme \"客服\"", "size": "small" }));
    assert_eq!(node.admin_request("PUT", "/v1/tenants/7/policy", ADMIN, "application/toml", POLICY).status, 200);
    let mailbox = |address: &str| json!({ "settings": { "address": address, "send": { "server": format!("smtp://{mock}") } } });
    let line = |number: &str| json!({ "settings": { "numbers": [number], "trunk": [{ "addresses": ["127.0.0.1"] }] } });
    let attributes = json!({ "Team.Lead": true, "rate": 1.0, "empty": {}, "none": [], "mixed": [1, "a", { "B": 2 }], "": "x" });
    let ann = json!({ "name": "Ann", "units": 3, "skills": { "sales": 4, "Rare": 2 }, "login": "ann@acme.example", "attributes": attributes });
    for (path, body) in [
        (
            "resources/inbox/shop",
            json!({ "settings": { "account": 5, "queue": "people", "identity_key_files": { "k1": "key" } }, "secrets": { "key": SECRET } }),
        ),
        ("resources/email/help", mailbox("help@acme.example")),
        ("resources/email/sales", mailbox("sales@acme.example")),
        ("resources/voice/main", line("15550100")),
        ("resources/voice/spare", line("15550101")),
        ("resources/ai/bot", bot(FAQ)),
        ("accounts/1", json!({ "name": "tasks", "delivery": "view", "weight": 3, "queue": "people" })),
        ("accounts/2", json!({ "name": "sms", "delivery": "push", "answerable_s": 600, "answers": 5, "queue": "later" })),
        ("accounts/5", json!({ "name": "shop", "delivery": "view", "weight": 2 })),
        ("agents/3", ann),
        ("agents/4", json!({ "name": "Bo", "cost_ms": -5, "disabled": true, "attributes": { "a": null, "b": u64::MAX } })),
        ("replies/hi", json!({ "title": "Hello", "text": "您好 {{customer}}\n'''" })),
        ("faq/zebra", json!({ "questions": ["Do you sell zebras?"], "answer": "Only striped ones." })),
        ("webhooks", json!({ "url": format!("http://{mock}/hook") })),
    ] {
        let path = format!("tenants/7/{path}");
        let answer =
            if path.ends_with("webhooks") { post(&node, ADMIN, &path, body) } else { ask(&node, ADMIN, "PUT", &path, body) };
        assert!(answer.status < 300, "{path}: {}", answer.text);
    }
    let own = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "crm", "role": "admin", "tenant": 7 }))["token"]);
    let for_tenant = get(&node, &own, "tenants/7/configuration");
    assert!(!for_tenant.to_string().contains(&sip), "the node's listeners are not the tenant's to see");
    let kinds = json!(["listener", "listener", "listener", "listener", "user", "token", "webhook"]);
    assert_eq!(column(&for_tenant["left_out"], "kind"), kinds);

    let (dir, token) = (to.path("export"), from.path("ops.token"));
    let (out, token) = (dir.to_str().expect("UTF-8"), token.to_str().expect("UTF-8"));
    let printed =
        tidegate(["config", "export", out, "--tenant", "7", "--at", &node.base(), "--token-file", token]).ends(0, &[]).out;
    let tenant = fs::read_to_string(dir.join("tenant.toml")).expect("a tenant");
    for name in ["tenant-7/secrets/inbox-5/key", "ann@acme.example", "crm"] {
        assert!(printed.contains(name), "{printed}");
        assert!(tenant.lines().any(|line| line.starts_with("# Left out: ") && line.ends_with(name)), "{tenant}");
    }
    let (before, resources) = (shown(&node), get(&node, ADMIN, "tenants/7/resources")["resources"].take());
    node.kill();

    fs::rename(dir.join("tenant-7"), to.path("tenant-7")).expect("moved");
    write(&to, "tenant-7/secrets/inbox-5/key", SECRET);
    write(&to, "tidegate.toml", &format!("{NODE}{tenant}"));
    let node = to.start();
    assert_eq!(shown(&node), before, "{tenant}");
    let again = get(&node, ADMIN, "tenants/7/resources")["resources"].take();
    assert_eq!((column(&again, "name"), column(&again, "error")), (column(&resources, "name"), column(&resources, "error")));
    ok(&node, ADMIN, "PUT", "tenants/7", json!({ "size": "small" }));
    await_answer(&node, "Do you sell zebras?", "Only striped ones.").await;
    assert_eq!(post(&node, ADMIN, "tenants/7/contacts", json!({ "account": 1, "reference": "task" })).status, 201);
    super::serve(&node, ADMIN, "tenants/7/seats/3");
    let greeting = BufReader::new(TcpStream::connect(&smtp).expect("the mailboxes listen")).lines().next();
    assert!(greeting.expect("a greeting").expect("text").starts_with("220"));
    TcpStream::connect(&sip).expect("the lines listen");
    let left_out = get(&node, ADMIN, "tenants/7/configuration")["left_out"].take();
    assert_eq!(left_out, json!([{ "kind": "files", "name": "ai/bot" }, { "kind": "files", "name": "inbox/shop" }]));
}

#[test]
fn the_export_names_each_kind_of_data_that_no_file_can_hold() {
    let site = campaigns::site_with(LINE);
    let node = site.start();
    let client = Client::of(&node);
    let plan = json!({ "rule": [{ "queue": "sales", "wait_over": "2min", "action": "overflow", "to": "support" }] });
    client.ok("PUT", "policy/peak-plans/spill", plan);
    let names =
        |kind: &str| client.get("configuration")["left_out"].as_array().expect("a list").iter().any(|one| one["kind"] == kind);
    for (kind, method, path, body) in [
        ("campaigns", "POST", "campaigns", json!({ "name": "Renewals", "account": "hotline", "queue": "sales" })),
        ("do_not_call", "POST", "do-not-call", json!({ "addresses": ["+12125550123"] })),
        ("workforce", "PUT", "workforce/events", json!({ "revision": 0, "days": { "holidays": "us", "events": [] } })),
        ("customers", "POST", "customers", json!({ "external_ids": ["wei"] })),
        ("blocks", "PUT", "customers/wei/block", Value::Null),
        ("peak_plan", "POST", "peak-plans/spill/on", json!({ "lasts_s": 600 })),
    ] {
        assert!(!names(kind), "there is no {kind} yet");
        client.ok(method, path, body);
        assert!(names(kind), "{kind} is not named");
    }
    let (dir, token) = (site.path("export"), site.path("ops.token"));
    let (out, token) = (dir.to_str().expect("UTF-8"), token.to_str().expect("UTF-8"));
    let printed = tidegate(["config", "export", out, "--at", &node.base(), "--token-file", token]).ends(0, &[]).out;
    for words in ["Campaigns", "do-not-call list", "workforce data", "Saved customers", "Blocks", "switched on again: spill"] {
        assert!(printed.contains(words), "{printed}");
    }
    assert!(fs::read_to_string(dir.join("tenant.toml")).expect("a tenant").contains("# Left out: do_not_call"));
    client.ok("DELETE", "campaigns/1", Value::Null);
    assert!(!names("campaigns") && names("do_not_call"));
}

fn site_with(keys: &str) -> Site {
    let site = Site::new();
    write(&site, "tidegate.toml", &format!("{NODE}[[tenant]]\nid = 1\npolicy = 'policy.toml'\n{keys}"));
    site
}

#[test]
fn names_attributes_and_texts_follow_the_file_and_keep_what_the_api_changed() {
    let replies = "canned_reply = [{ id = 'hi', title = 'Hi', text = 'one' }, { id = 'bye', title = 'Bye', text = 'two' }]\n";
    let site =
        site_with(&format!("name = 'Acme'\nagent = [{{ seat = 1, name = 'Lin', attributes = {{ team = 'a' }} }}]\n{replies}"));
    let state = |node: &Node| {
        let (name, agent) = (get(node, ADMIN, "~")["name"].take(), get(node, ADMIN, "~/agents/1"));
        json!([name, agent["attributes"], column(&get(node, ADMIN, "~/replies")["replies"], "text")])
    };
    let node = site.start();
    assert_eq!(state(&node), json!(["Acme", { "team": "a" }, ["two", "one"]]));
    ok(&node, ADMIN, "PUT", "~", json!({ "name": "Renamed" }));
    ok(&node, ADMIN, "PUT", "~/replies/hi", json!({ "title": "Hi", "text": "edited" }));
    node.kill();
    site.edit("tidegate.toml", "team = 'a'", "team = 'b'");
    let node = site.start();
    assert_eq!(state(&node), json!(["Renamed", { "team": "b" }, ["two", "edited"]]));

    site.edit("tidegate.toml", "'Acme'", "'Acme 2'");
    site.edit("tidegate.toml", replies, "");
    site.edit("tidegate.toml", "'Lin'", "'Wang'");
    reload(&node, "conflict in tenant 1: the name");
    assert_eq!(state(&node), json!(["Renamed", { "team": "b" }, ["edited"]]), "the successor has the file's attributes");

    ok(&node, ADMIN, "DELETE", "~/agents/1", Value::Null);
    ok(&node, ADMIN, "PUT", "~/agents/1", json!({ "name": "Zhao", "attributes": { "team": "b" } }));
    site.edit("tidegate.toml", "team = 'b'", "team = 'c'");
    site.edit("tidegate.toml", "'Acme 2'", "'Renamed'");
    reload(&node, "reloaded: nothing has changed");
    assert_eq!(state(&node)[1], json!({ "team": "b" }), "an agent of the API is not the file's");
}

#[test]
fn faults_in_these_keys_are_named_with_their_lines() {
    let site = site_with(
        "name = ''\n\
         account = [{ account = 2, weight = 65 }, { account = 2, answerable_s = 9999999 }]\n\
         agent = [{ seat = 1, name = 'Lin', attributes = 'null', undeclared_skills = { rare = 11 } }]\n\
         canned_reply = [{ id = 'Hi!', title = 'a', text = 'a' }, { id = 'b', title = 'b', text = 'b' }, { id = 'b', title = '', text = 'b' }]\n\
         faq_entry = [{ id = 'vat', questions = [], answer = 'Yes' }]\n",
    );
    let faults = [
        "7:8: tenant.name",
        "tenant.account.weight",
        "tenant.account.account",
        "tenant.account.answerable_s",
        "agent \"Lin\".attributes",
        "agent \"Lin\".undeclared_skills.rare",
        "canned_reply \"Hi!\".id",
        "canned_reply \"b\".id",
        "canned_reply \"b\".title",
        "faq_entry \"vat\".questions",
    ];
    tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &faults);
}

#[test]
fn every_node_of_a_cluster_gets_what_the_files_declare() {
    let keys = "name = 'Acme'\nsize = 'small'\naccount = [{ account = 1, weight = 2 }]\n\
                agent = [{ seat = 1, name = 'Ann', attributes = { team = 'a' } }]";
    let stand = Stand::with(&format!("\n[[tenant]]\nid = 7\npolicy = 'policy.toml'\n{keys}\n"), &[]);
    let follower = (stand.leader() + 1) % 3;
    for at in 0..3 {
        let read = |path: &str, key: &str| stand.ask(at, "GET", &format!("/v1/tenants/7{path}"), &Value::Null).json()[key].take();
        let state = || json!([read("", "name"), read("/accounts/1", "weight"), read("/agents/1", "attributes")]);
        until("the file's tenant", || (state() == json!(["Acme", 2, { "team": "a" }])).then_some(()));
    }
    let export = stand.get(follower, "/v1/tenants/7/configuration");
    assert!(text(&export["files"]["tenant.toml"]["text"]).contains("attributes = { team = \"a\" }"), "{export}");
}
