//! Queues as JSON.

use super::{ADMIN, begin, create_queues_at_once, with_header};
use crate::serve::configured::Site;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use serde_json::{Value, json};

fn policy(node: &Node) -> String {
    ask(node, ADMIN, "GET", "~/policy", Value::Null).text
}

#[test]
fn queues_are_edited_in_the_policy_and_survive_a_restart() {
    let site = Site::new();
    site.edit("policy.toml", "lasts = \"20s\"", "lasts = \"20s\" # Agreed with sales.");
    let node = site.start();
    let (before, mut sales) = (policy(&node), get(&node, ADMIN, "~/queues/sales"));
    sales["step"][0]["lasts"] = json!("25s");
    assert_eq!(ask(&node, ADMIN, "PUT", "~/queues/sales", sales).status, 200);
    assert_eq!(policy(&node), before.replace("lasts = \"20s\"", "lasts = \"25s\""));

    let first = json!({ "name": "a", "requires": { "退款": 3 }, "lasts": "9s", "prefers": [{ "who": "vat", "weight": "5s" }] });
    let steps = json!([first, { "name": "b" }]);
    let body = json!({ "wrap_up": "5s", "step": steps, "declare_skills": ["vat"] });
    let created = ask(&node, ADMIN, "PUT", "~/queues/a%2Fb", body);
    assert_eq!((created.status, created.json()), (201, json!({ "name": "a/b", "wrap_up": "5s", "step": steps })));
    ok(&node, ADMIN, "PUT", "~/queues/sales", json!({ "step": steps }));
    ok(&node, ADMIN, "DELETE", "~/queues/support", Value::Null);
    create_queues_at_once(&[&node], ADMIN, 1);
    assert_eq!(get(&node, ADMIN, "~/policy/versions")["versions"][0]["by"], "ops");

    node.kill();
    let node = site.start();
    assert_eq!(get(&node, ADMIN, "~/queues/a%2Fb"), created.json());
    assert_eq!(get(&node, ADMIN, "~/queues/sales"), json!({ "name": "sales", "step": steps }));
    assert_eq!(get(&node, ADMIN, "~/queues")["queues"].as_array().map(Vec::len), Some(14));
    for method in ["GET", "DELETE"] {
        ask(&node, ADMIN, method, "~/queues/support", Value::Null).problem(404, "unknown-queue");
    }
}

#[test]
fn the_api_document_lists_every_key_of_a_queue() {
    let site = Site::new();
    let node = site.start();
    let document = get(&node, ADMIN, "openapi.json");
    let documented = &document["components"]["schemas"]["QueueDefinition"]["properties"];
    // The parser answers an unknown key with the keys that it knows, each in backquotes.
    let refusal = ask(&node, ADMIN, "PUT", "~/queues/x", json!({ "zzzzzz": 1 })).text;
    let known: Vec<_> = refusal.split('`').skip(1).step_by(2).filter(|key| *key != "zzzzzz").collect();
    assert!(known.contains(&"assignee_wait"), "{refusal}");
    for key in known {
        assert!(documented.get(key).is_some(), "{key} is not in the API document");
    }
}

#[test]
fn the_skill_ai_is_declared_like_any_other() {
    let people = json!({ "step": [{ "name": "a", "who": "not ai" }] });
    for body in [json!({ "declare_skills": ["ai"] }), json!({ "step": [{ "name": "a", "requires": { "ai": 1 } }] })] {
        let site = Site::new();
        let node = site.start();
        ask(&node, ADMIN, "PUT", "~/queues/people", people.clone()).problem(422, "policy-invalid");
        ok(&node, ADMIN, "PUT", "~/queues/first", body);
        ok(&node, ADMIN, "PUT", "~/queues/people", people.clone());
    }
}

#[test]
fn a_refused_edit_says_why_and_changes_nothing() {
    let site = Site::new();
    let node = site.start();
    let created = ask(&node, ADMIN, "PUT", "~/queues/vip", json!({}));
    let etag = created.headers.lines().find_map(|line| line.strip_prefix("etag: ")).expect("an ETag");
    let conditional = |method, header: &str, body| with_header(&node, ADMIN, (method, "~/queues/vip"), header, body);
    let if_match = format!("if-match: {etag}");
    ok(&node, ADMIN, "PUT", "~/queues/other", json!({}));
    assert_eq!(conditional("PUT", &if_match, json!({ "overflow": "other" })).status, 200);
    begin(&node, ADMIN, "~", "vip");

    let before = policy(&node);
    conditional("PUT", &if_match, json!({})).problem(412, "policy-changed");
    conditional("DELETE", &if_match, Value::Null).problem(412, "policy-changed");
    conditional("PUT", "if-none-match: *", json!({})).problem(412, "policy-changed");
    for (method, name, body, status, slug, word) in [
        ("PUT", "x", json!({ "wrapup": "5s" }), 422, "policy-invalid", "wrap_up"),
        ("PUT", "x", json!({ "wrap_up": "soon" }), 422, "policy-invalid", "wrap_up"),
        ("PUT", "x", json!({ "step": [{ "name": "a", "who": "suport" }] }), 422, "policy-invalid", "support"),
        ("PUT", "x", json!({ "wrap_up": 5 }), 422, "policy-invalid", "wrap_up"),
        ("PUT", "x", json!({ "step": [null] }), 422, "bad-field", "/step/0"),
        ("PUT", "x", json!({ "name": "y" }), 422, "bad-field", "/name"),
        ("PUT", &"x".repeat(65), json!({}), 400, "bad-parameter", "64"),
        ("DELETE", "sales", Value::Null, 422, "policy-invalid", "default_queue"),
        ("DELETE", "other", Value::Null, 422, "policy-invalid", "overflow"),
        ("DELETE", "vip", Value::Null, 409, "queue-in-use", "waiting"),
    ] {
        let problem = ask(&node, ADMIN, method, &format!("~/queues/{name}"), body).problem(status, slug);
        assert!(problem.to_string().contains(word), "{problem}");
    }
    let operator = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "n", "role": "operator" }))["token"]);
    ask(&node, &operator, "PUT", "~/queues/x", json!({})).problem(403, "forbidden");
    assert_eq!(policy(&node), before);
}
