//! One tenant runs a limit to its end: it is refused clearly, the others are not, and freeing an entry helps.

use super::{ADMIN, Stream, tenant};
use crate::serve::configured::Site;
use crate::serve::resources::{post, with_header};
use crate::serve::workplace::{PASSWORD, ask, get, join, ok, sign_in, text};
use crate::support::node::{Node, Serve};
use crate::support::sip::until;
use serde_json::{Value, json};

#[test]
fn api_tokens() {
    let site = Site::new();
    let node = site.start();
    let (seven, eight) = (tenant(&node, 7), tenant(&node, 8));
    join(&node, "ann", json!({ "role": "admin", "tenant": 7 }));
    let create =
        |node: &Node, token, id: u32| ask(node, token, "POST", "tokens", json!({ "name": "t", "role": "viewer", "tenant": id }));
    let made: Vec<_> = (1..1_024).map(|_| text(&create(&node, &seven, 7).json()["id"])).collect();
    node.kill();
    let node = site.start();
    create(&node, &seven, 7).problem(507, "too-many-tokens");
    assert_eq!([create(&node, &eight, 8).status, create(&node, ADMIN, 0).status], [201; 2]);
    assert_eq!(sign_in(&node, "ann", PASSWORD).status, 200, "sessions do not count");
    ok(&node, &seven, "DELETE", &format!("tokens/{}", made[0]), Value::Null);
    assert_eq!(create(&node, &seven, 7).status, 201);
}

#[test]
fn sessions_of_one_person() {
    let site = Site::new();
    let node = site.start();
    let [first, others] = ["ann", "bob"].map(|login| join(&node, login, json!({ "role": "viewer" })));
    let later: Vec<_> = (0..32).map(|_| text(&sign_in(&node, "ann", PASSWORD).json()["token"])).collect();
    let statuses = [&first, &later[0], &others].map(|token| ask(&node, token, "GET", "auth/me", Value::Null).status);
    assert_eq!(statuses, [401, 200, 200]);
}

#[test]
fn event_streams_and_wall_viewers() {
    let site = Site::new();
    let node = site.start();
    let (seven, eight) = (tenant(&node, 7), tenant(&node, 8));
    for (path, other, limit) in [("tenants/7/events", "tenants/8/events", 256), ("wall/events", "wall/events", 64)] {
        let mut open: Vec<_> = (0..limit).map(|_| Stream::open(&node, &seven, path)).collect();
        assert!(open.iter().all(|stream| stream.status == 200));
        assert!(text(&ask(&node, &seven, "GET", path, Value::Null).problem(503, "busy")["detail"]).contains(&limit.to_string()));
        assert_eq!([&eight, ADMIN].map(|token| Stream::open(&node, token, other).status), [200; 2]);
        open.pop();
        until("a free place", || (Stream::open(&node, &seven, path).status == 200).then_some(()));
    }
}

#[test]
fn tokens_of_one_name_share_neither_idempotency_keys_nor_a_rate() {
    let site = Site::new();
    let node = site.start();
    let (seven, eight) = (tenant(&node, 7), tenant(&node, 8));
    let create = |token, id: u32| {
        with_header(&node, token, ("POST", "tokens"), "idempotency-key: 1", json!({ "name": "t", "role": "viewer", "tenant": id }))
    };
    let first = create(&seven, 7).json();
    assert_eq!(create(&eight, 8).json()["tenant"], 8);
    for key in 0..4_096 {
        with_header(
            &node,
            &eight,
            ("PUT", "tenants/8/accounts/1"),
            &format!("idempotency-key: {key}"),
            json!({ "name": "a", "delivery": "view", "queue": "" }),
        );
    }
    assert_eq!(create(&seven, 7).json()["id"], first["id"], "another tenant's keys do not push it out");
    let fresh = ask(&node, &tenant(&node, 9), "GET", "tenants/9", Value::Null);
    assert!(fresh.headers.contains("r=3999;"), "{}", fresh.headers);
}

#[test]
fn accounts() {
    let site = Site::new();
    let node = site.start();
    let seven = tenant(&node, 7);
    let account = |node: &Node, method, id: u32| {
        let body = if method == "PUT" { json!({ "name": "a", "delivery": "view", "queue": "" }) } else { Value::Null };
        ask(node, &seven, method, &format!("tenants/7/accounts/{id}"), body)
    };
    assert!((2..=1_024).all(|id| account(&node, "PUT", id).status == 200));
    assert_eq!(account(&node, "PUT", 1_025).json()["type"], "/problems/limit-reached");
    let contact = text(&post(&node, &seven, "tenants/7/contacts", json!({ "account": 2 })).json()["contact"]);
    account(&node, "DELETE", 2).problem(409, "account-in-use");
    ask(&node, ADMIN, "DELETE", "~/accounts/1", Value::Null).problem(409, "account-in-use");
    post(&node, &seven, &format!("tenants/7/contacts/{contact}/cancel"), json!({ "reason": "x" }));
    assert_eq!(account(&node, "DELETE", 2).status, 200);
    node.kill();
    let node = site.start();
    post(&node, &seven, "tenants/7/contacts", json!({ "account": 2 })).problem(404, "unknown-account");
    assert_eq!(account(&node, "PUT", 1_025).status, 200);
}

#[test]
fn canned_replies_and_faq_entries() {
    let site = Site::new();
    let node = site.start();
    let seven = tenant(&node, 7);
    for (kind, limit, body) in
        [("replies", 2_000, json!({ "title": "a", "text": "b" })), ("faq", 1_000, json!({ "questions": ["a"], "answer": "b" }))]
    {
        let put = |id: u32| ask(&node, &seven, "PUT", &format!("tenants/7/{kind}/{id}"), body.clone());
        assert!((0..limit).all(|id| put(id).status == 200));
        assert_eq!(put(limit).json()["type"], "/problems/limit-reached");
        ok(&node, ADMIN, "PUT", &format!("~/{kind}/0"), body.clone());
        ok(&node, &seven, "DELETE", &format!("tenants/7/{kind}/0"), Value::Null);
        assert_eq!(put(limit).status, 200);
    }
}

fn mappings(node: &Node) -> usize {
    std::fs::read_to_string(format!("/proc/{}/maps", node.pid())).expect("the process's mappings").lines().count()
}

fn create_tenants(node: &Node, ids: std::ops::RangeInclusive<u32>) {
    for id in ids {
        ok(node, ADMIN, "PUT", &format!("tenants/{id}"), json!({}));
    }
}

#[test]
fn tenants_do_not_use_up_the_memory_mappings() {
    let site = Site::new();
    let node = site.start();
    create_tenants(&node, 2..=200);
    let before = mappings(&node);
    create_tenants(&node, 201..=300);
    assert!(mappings(&node) < before + 100, "{before}, then {}", mappings(&node));
}

#[test]
fn a_tenant_that_would_not_fit_is_refused_before_it_is_logged() {
    let site = Site::new();
    let start = || {
        let mut serve = site.serve();
        let mut limited = std::process::Command::new("prlimit");
        limited.arg(format!("--as={}", 40_u64 << 30)).arg(serve.command.get_program()).args(serve.command.get_args());
        serve.command = limited;
        Serve::start(serve)
    };
    let node = start();
    let mut answers = (2..20).map(|id| (id, ask(&node, ADMIN, "PUT", &format!("tenants/{id}"), json!({}))));
    let (id, refusal) = answers.find(|(_, answer)| answer.status != 201).expect("a refusal");
    assert_eq!(refusal.json()["type"], "/problems/limit-reached", "{}", refusal.text);
    node.kill();
    assert_eq!(get(&start(), ADMIN, "tenants")["tenants"].as_array().map(Vec::len), Some(id as usize - 1));
}

mod nightly {
    use super::*;

    #[test]
    fn a_cell_holds_all_its_tenants_and_restarts() {
        let site = Site::new();
        let node = site.start();
        create_tenants(&node, 2..=4_096);
        assert_eq!(ask(&node, ADMIN, "PUT", "tenants/4097", json!({})).json()["type"], "/problems/limit-reached");
        node.kill();
        for _ in ["after a crash", "after a drain"] {
            let node = site.start();
            assert_eq!(post(&node, ADMIN, "tenants/4096/contacts", json!({ "account": 1 })).status, 201);
            assert!(node.terminate().0.success());
        }
    }
}
