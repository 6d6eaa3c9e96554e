//! The policy's other lists as JSON.

use super::{ADMIN, begin, column, command, post, with_header};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::{Answer, Node};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};

fn policy(node: &Node) -> String {
    ask(node, ADMIN, "GET", "~/policy", Value::Null).text
}

fn part(node: &Node, method: &str, path: &str, body: Value) -> Answer {
    ask(node, ADMIN, method, &format!("~/policy/{path}"), body)
}

#[track_caller]
fn change(node: &Node, method: &str, path: &str, body: Value) {
    ok(node, ADMIN, method, &format!("~/policy/{path}"), body);
}

fn listed(node: &Node, list: &str, key: &str) -> Value {
    column(&get(node, ADMIN, &format!("~/policy/{list}"))["items"], key)
}

fn plan() -> Value {
    json!({ "rule": [{ "queue": "sales", "wait_over": "2min", "action": "overflow", "to": "support" }] })
}

#[test]
fn every_kind_is_created_replaced_and_removed_conditionally_and_audited() {
    let site = Site::new();
    let mut node = site.start();
    ok(&node, ADMIN, "PUT", "~/queues/vip", json!({}));
    let label = || (json!({ "en": "A \"b\"", "zh": "甲" }), json!({ "en": "C" }));
    let callback = json!({ "queue": "vip", "wait_over": "1s", "action": "callback" });
    let rule = json!({ "when": { "customer.tier": { "not": ["a", 1.5] } }, "queue": "vip", "skills": { "退款": 3 } });
    let kinds = [
        ("surveys", "queue", (json!({ "asks": ["solved"], "percent": 10 }), json!({ "asks": ["solved", "satisfied"] }))),
        ("dispositions", "code", label()),
        ("pause-reasons", "code", label()),
        ("decline-reasons", "code", label()),
        ("desk-queues", "name", (json!({ "wrap_up": [{ "code": "x", "en": "X" }] }), json!({ "wrap_up": [], "transfer": false }))),
        ("ticket-kinds", "name", (json!({ "queue": "sales", "due": "2h" }), json!({ "queue": "vip", "reopens": 0 }))),
        ("peak-plans", "name", (plan(), json!({ "rule": [plan()["rule"][0], callback] }))),
        ("routing-rules", "name", (rule, json!({ "when": { "amount": { "over": 5 } }, "class": "gold" }))),
    ];
    for (list, key, (first, second)) in &kinds {
        let path = format!("~/policy/{list}/vip");
        let conditional = |method, header: &str, body: &Value| with_header(&node, ADMIN, (method, &path), header, body.clone());
        let created = conditional("PUT", "if-none-match: *", first);
        assert_eq!(created.status, 201, "{}", created.text);
        let read = ask(&node, ADMIN, "GET", &path, Value::Null);
        assert_eq!((read.json(), &read.json()[*key]), (created.json(), &json!("vip")), "{list}");
        let if_match = format!("if-match: {}", read.headers.lines().find_map(|line| line.strip_prefix("etag: ")).expect("an ETag"));
        assert_eq!(conditional("PUT", &if_match, second).status, 200, "{list}");
        conditional("PUT", "if-none-match: *", first).problem(412, "changed");
        conditional("PUT", &if_match, first).problem(412, "changed");
        conditional("DELETE", &if_match, &Value::Null).problem(412, "changed");
    }
    node.kill();
    node = site.start();
    for (list, key, (_, mut second)) in kinds {
        second[key] = json!("vip");
        assert_eq!(part(&node, "DELETE", &format!("{list}/vip"), Value::Null).json(), second, "{list}");
        part(&node, "GET", &format!("{list}/vip"), Value::Null).problem(404, "unknown-item");
        part(&node, "DELETE", &format!("{list}/vip"), Value::Null).problem(404, "unknown-item");
    }
    let audit = tidegate(["audit".as_ref(), "show".as_ref(), site.path("data").as_os_str()]).ends(0, &[]).out;
    for action in ["survey.write", "pause_reason.remove", "routing_rule.write", "/policy/ticket-kinds/vip"] {
        assert!(audit.contains(action), "{action}: {audit}");
    }
}

#[test]
fn comments_stay_and_default_codes_neither_vanish_nor_return() {
    let site = Site::new();
    site.edit("policy.toml", "zh = \"休息\" },", "zh = \"休息\" }, # Ten minutes.");
    site.edit("policy.toml", "zh = \"午餐\" },", "zh = \"午餐\" }, # An hour.");
    site.edit("policy.toml", "zh = \"已成交\" },", "zh = \"已成交\" }, # Paid.");
    let node = site.start();
    let before = policy(&node);
    change(&node, "PUT", "dispositions/other", get(&node, ADMIN, "~/policy/dispositions/other"));
    assert_eq!(policy(&node), before, "an equal definition changes nothing");
    change(&node, "DELETE", "pause-reasons/lunch", Value::Null);
    let mut sales = get(&node, ADMIN, "~/policy/desk-queues/sales");
    sales["wrap_up"].as_array_mut().expect("codes").remove(1);
    change(&node, "PUT", "desk-queues/sales", sales);
    let kept = before.split_inclusive('\n').filter(|line| !line.contains("\"lunch\"") && !line.contains("\"thinking\""));
    assert_eq!(policy(&node), kept.collect::<String>());

    change(&node, "PUT", "dispositions/refund", json!({ "en": "Refunded", "position": 2 }));
    assert_eq!(listed(&node, "dispositions", "code"), json!(["solved", "refund", "follow-up", "no-answer", "other"]));
    change(&node, "DELETE", "decline-reasons/busy", Value::Null);
    change(&node, "DELETE", "decline-reasons/not-mine", Value::Null);
    assert_eq!(listed(&node, "decline-reasons", "code"), json!([]));
    change(&node, "PUT", "decline-reasons/late", json!({ "en": "Late" }));
    assert_eq!(listed(&node, "decline-reasons", "code"), json!(["late"]));
}

#[test]
fn rules_keep_their_names_and_apply_in_order() {
    let site = Site::new();
    let rules = "[[route]]\nwhen = { type = 'a' }\nqueue = 'support'\n# The rest.\n[[route]]\nqueue = 'sales'\n";
    site.edit("policy.toml", "[[queue]]\nname = \"support\"", &format!("{rules}[[queue]]\nname = \"support\""));
    let node = site.start();
    let queue_of = |kind: &str| {
        let task = post(&node, ADMIN, "~/contacts", json!({ "account": 1, "attributes": { "type": kind } })).json();
        get(&node, ADMIN, &format!("~/contacts/{}", text(&task["contact"])))["queue"].clone()
    };
    assert_eq!(listed(&node, "routing-rules", "name"), json!(["rule-1", "rule-2"]));
    ok(&node, ADMIN, "PUT", "~/queues/vip", json!({}));
    let mut rule = json!({ "when": { "type": ["a", "b"] }, "queue": "vip" });
    change(&node, "PUT", "routing-rules/vip", rule.clone());
    assert_eq!(["a", "b", "c"].map(queue_of), ["support", "vip", "sales"]);
    rule["position"] = json!(1);
    change(&node, "PUT", "routing-rules/vip", rule);
    assert_eq!(queue_of("a"), "vip");
    change(&node, "DELETE", "routing-rules/rule-1", Value::Null);
    assert_eq!(listed(&node, "routing-rules", "name"), json!(["vip", "rule-2"]));
    assert!(policy(&node).contains("# The rest.\n[[route]]\nqueue = 'sales'"), "{}", policy(&node));
    let twice = policy(&node).replace("\"rule-2\"", "\"vip\"");
    let refused = node.admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", &twice);
    assert_eq!(refused.problem(422, "policy-invalid")["field"], "route.name");

    change(&node, "PUT", "surveys/*", json!({ "asks": ["solved"] }));
    change(&node, "PUT", "surveys/sales", json!({ "asks": ["recommends"] }));
    assert_eq!(listed(&node, "surveys", "queue"), json!(["sales", null]));
}

#[test]
fn a_refused_write_points_at_its_field_and_changes_nothing() {
    let site = Site::new();
    let node = site.start();
    let before = policy(&node);
    let rules = |second: Value| json!({ "rule": [plan()["rule"][0], second] });
    for (path, body, slug, field) in [
        ("surveys/sales", json!({ "asks": ["solved", "happy"] }), "bad-field", "/asks/1"),
        ("surveys/sales", json!({ "asks": ["solved"], "percent": 101 }), "bad-field", "/percent"),
        ("surveys/sale", json!({ "asks": ["solved"] }), "policy-invalid", "/queue"),
        ("pause-reasons/tea", json!({ "zh": "茶" }), "bad-field", "/en"),
        ("pause-reasons/tea", json!({ "en": "Tea", "code": "coffee" }), "bad-field", "/code"),
        ("pause-reasons/tea", json!({ "en": "Tea", "position": 0 }), "bad-field", "/position"),
        ("ticket-kinds/a", json!({ "queue": "sales", "dew": "1h" }), "unknown-field", "/dew"),
        ("ticket-kinds/a", json!({ "queue": "sales", "due": "soon" }), "policy-invalid", "/due"),
        ("ticket-kinds/a", json!({ "queue": "sales", "due": "2s" }), "policy-invalid", "/urgent_due"),
        ("ticket-kinds/a", json!({ "queue": "sales", "class": null }), "bad-field", "/class"),
        ("peak-plans/a", rules(json!({ "queue": "x", "wait_over": "1s", "action": "message" })), "policy-invalid", "/rule/1/queue"),
        ("peak-plans/a%20b", plan(), "policy-invalid", "/name"),
        ("routing-rules/a", json!({ "when": { "a/b": { "above": 1 } } }), "policy-invalid", "/when/a~1b"),
        ("routing-rules/a", json!({ "when": { "a": [null] } }), "bad-field", "/when/a"),
        ("routing-rules/a", json!({ "skills": { "new": 11 } }), "bad-field", "/skills/new"),
        (
            "desk-queues/sales",
            json!({ "wrap_up": [{ "code": "a", "en": "A" }, { "code": "a", "en": "B" }] }),
            "policy-invalid",
            "/wrap_up/1",
        ),
    ] {
        let problem = part(&node, "PUT", path, body).problem(422, slug);
        assert_eq!(problem["field"], field, "{problem}");
    }
    part(&node, "PUT", &format!("dispositions/{}", "x".repeat(65)), json!({ "en": "X" })).problem(400, "bad-parameter");
    let operator = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "n", "role": "operator" }))["token"]);
    ask(&node, &operator, "PUT", "~/policy/dispositions/x", json!({ "en": "X" })).problem(403, "forbidden");
    assert_eq!(policy(&node), before);

    (3..15).for_each(|number| change(&node, "PUT", &format!("pause-reasons/r{number}"), json!({ "en": "R" })));
    let full = part(&node, "PUT", "pause-reasons/more", json!({ "en": "R" })).problem(422, "policy-invalid");
    assert!(text(&full["detail"]).contains("at most 15"), "{full}");
}

#[test]
fn what_is_in_use_cannot_be_removed() {
    let site = Site::new();
    let node = site.start();
    let refused = |path: &str, words: &str| {
        let problem = part(&node, "DELETE", path, Value::Null).problem(409, "item-in-use");
        assert!(text(&problem["detail"]).contains(words), "{problem}");
    };
    change(&node, "PUT", "peak-plans/spill", plan());
    ok(&node, ADMIN, "POST", "~/peak-plans/spill/on", json!({ "lasts_s": 600 }));
    refused("peak-plans/spill", "switch it off");
    ok(&node, ADMIN, "POST", "~/peak-plans/spill/off", json!({}));
    change(&node, "DELETE", "peak-plans/spill", Value::Null);

    let act = |body| command(&node, ADMIN, "~/seats/1", body);
    act(json!({ "act": "sign_in" }));
    act(json!({ "act": "pause", "reason": "lunch" }));
    refused("pause-reasons/lunch", "1 agent(s) are paused");
    act(json!({ "act": "ready" }));
    change(&node, "DELETE", "pause-reasons/lunch", Value::Null);

    change(&node, "PUT", "ticket-kinds/refund", json!({ "queue": "support" }));
    begin(&node, ADMIN, "~", "sales");
    let offer = until("an offer", || get(&node, ADMIN, "~/seats/1")["offers"][0].get("offer").cloned());
    act(json!({ "act": "accept", "offer": offer }));
    act(json!({ "act": "order", "claim": offer, "kind": "refund" }));
    refused("ticket-kinds/refund", "1 open ticket(s)");
}

#[test]
fn simultaneous_writes_at_three_nodes_all_take_effect_and_one_conditional_write_wins() {
    let stand = Stand::new();
    stand.leader();
    let token = std::fs::read_to_string(stand.token_file()).expect("a token").trim().to_owned();
    let at_once = |path: &(dyn Fn(usize) -> String + Sync), kind: &str| -> Vec<u16> {
        std::thread::scope(|scope| {
            let write = |number: usize| {
                let (address, token, body) = (stand.node(number % 3).address(), &token, json!({ "when": { "n": number } }));
                scope.spawn(move || Answer::of(&address, "PUT", &path(number), token, kind, &body.to_string()).status)
            };
            (0..9).map(write).collect::<Vec<_>>().into_iter().map(|thread| thread.join().expect("no panic")).collect()
        })
    };
    const RULES: &str = "/v1/tenants/1/policy/routing-rules";
    assert_eq!(at_once(&|number| format!("{RULES}/r{number}"), "application/json"), [201; 9]);
    let mut statuses = at_once(&|_| format!("{RULES}/one"), "application/json\r\nif-none-match: *");
    statuses.sort_unstable();
    assert_eq!((statuses[0], &statuses[1..]), (201, &[412; 8][..]));
    for at in 0..3 {
        until("all rules", || (stand.get(at, RULES)["items"].as_array().map(Vec::len) == Some(10)).then_some(()));
    }
}

#[test]
fn an_element_too_many_is_refused_at_its_name() {
    let site = Site::new();
    let node = site.start();
    for list in ["pause-reasons", "decline-reasons", "dispositions"] {
        let mut answers = (0..17).map(|n| part(&node, "PUT", &format!("{list}/c{n}"), json!({ "en": "C" })));
        let problem = answers.find(|answer| answer.status != 201).expect("a limit").problem(422, "policy-invalid");
        assert_eq!(problem["field"], "/code", "{problem}");
        assert!(text(&problem["detail"]).contains("at most 15"), "{problem}");
    }
}
