//! Trainee mode over the API: exercises, attempts and results, and that practice leaves no other trace.

use super::access::link;
use super::configured::Site;
use super::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::fs;

const ADMIN: &str = Site::ADMIN;
const PARCEL: &str = "desk/exercises/late-parcel-en/attempt";
const GOOD: [&str; 3] = ["Hello, sorry! Your order number?", "And your address?", "I will send a replacement."];

fn attempt(id: &str, texts: &[&str], finished: bool) -> Value {
    let turns: Vec<_> = texts.iter().map(|text| json!({ "at_ms": 1_000, "text": text })).collect();
    json!({ "id": id, "turns": turns, "now_ms": 2_000, "finished": finished, "disposition": "solved" })
}

fn listed(node: &Node, token: &str, path: &str, id: &str) -> Value {
    let all = get(node, token, path);
    all["exercises"].as_array().expect("exercises").iter().find(|one| one["id"] == id).cloned().unwrap_or_default()
}

fn token(node: &Node, role: &str) -> String {
    text(&ok(node, ADMIN, "POST", "tokens", json!({ "name": role, "role": role, "tenant": 1 }))["token"])
}

/// With a quality rule, and the guide's exercise.
fn site() -> Site {
    let site = Site::new();
    let example = include_str!("../../docs/guides/trainee.md").split("```").nth(1).expect("an example").trim_start_matches("toml");
    let config = fs::read_to_string(site.path("tidegate.toml")).expect("read");
    fs::write(site.path("tidegate.toml"), config + example).expect("written");
    let rules =
        "[[rule]]\nname = 'slang'\nseverity = 'minor'\nforbid = { by = 'agent', phrases = ['dunno'] }\nbetter = 'Let me check.'";
    fs::write(site.path("rules.toml"), rules).expect("written");
    site.edit("tidegate.toml", "[[tenant]]", "[[tenant]]\nreview = 'rules.toml'");
    site
}

#[test]
fn practice_is_corrected_scored_and_stored_and_leaves_no_other_trace() {
    let site = site();
    let node = site.start();
    let (lin, chen) = (link(&node, "Lin").expect("a link"), link(&node, "Chen").expect("a link"));
    let state = ok(&node, &lin, "POST", PARCEL, attempt("a", &["Dunno. Order number?"], false));
    assert_eq!(state["lines"][2]["text"], "It is 48213.");
    assert_eq!(
        json!([state["checks"][0]["name"], state["checks"][1]["better"], state["score"]]),
        json!(["Greeting", "Let me check.", null])
    );
    assert_eq!(get(&node, ADMIN, "~/practice-results")["results"], json!([]));

    for _ in 0..2 {
        assert_eq!(ok(&node, &lin, "POST", PARCEL, attempt("b", &GOOD, true))["score"]["points"], 100);
    }
    let long = "x ".repeat(2_048);
    ask(&node, &lin, "POST", PARCEL, attempt("c", &["x"; 41], true)).problem(422, "bad-field");
    assert_eq!(ok(&node, &lin, "POST", PARCEL, attempt("c", &[long.as_str(); 40], true))["left"], true);
    assert_eq!(listed(&node, &lin, "desk/exercises", "late-parcel-en")["result"]["attempts"], 2);
    assert_eq!(listed(&node, &chen, "desk/exercises", "late-parcel-en")["result"], Value::Null);
    assert_eq!(get(&node, ADMIN, "~/conversations")["conversations"], json!([]));
    assert_eq!(get(&node, ADMIN, "~/history")["contacts"], json!([]));

    node.kill();
    let node = site.start();
    let path = format!("~/practice-results/{}", text(&get(&node, ADMIN, "~/practice-results")["results"][0]["id"]));
    let result = get(&node, ADMIN, &path);
    let summary = &result["summary"];
    assert_eq!(
        json!([summary["agent"], summary["best_points"], summary["latest"]["passed"], result["truncated"]]),
        json!(["Lin", 100, false, true])
    );
    ask(&node, &token(&node, "viewer"), "GET", &path, Value::Null).problem(403, "forbidden");
    ok(&node, ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    assert_eq!(get(&node, ADMIN, "tenants/2/practice-results")["results"], json!([]));
    assert_eq!(listed(&node, ADMIN, "tenants/2/exercises", "invoice"), Value::Null);
    ok(&node, ADMIN, "DELETE", &path, Value::Null);
    ask(&node, ADMIN, "GET", &path, Value::Null).problem(404, "unknown-item");
}

#[test]
fn a_supervisor_edits_hides_and_restores_an_exercise() {
    let site = site();
    let node = site.start();
    let (lin, lead, path) = (link(&node, "Lin").expect("a link"), token(&node, "supervisor"), "~/exercises/late-parcel-en");
    assert_eq!(listed(&node, &lin, "desk/exercises", "invoice")["customer"], "Ann Lee");
    let original = listed(&node, &lead, "~/exercises", "late-parcel-en");
    let with = |pointer: &str, value: Value| {
        let mut exercise = original["exercise"].clone();
        *exercise.pointer_mut(pointer).expect("a member") = value;
        exercise
    };
    for (pointer, value) in [("/rules", json!("[[rule")), ("/solved_by", json!([])), ("/facts/1/question", json!("Well?"))] {
        assert_eq!(ask(&node, &lead, "PUT", path, with(pointer, value)).problem(422, "bad-field")["field"], pointer);
    }
    let begun = json!({ "id": "a", "now_ms": 0, "revision": original["revision"] });
    ok(&node, &lead, "PUT", path, with("/opening", json!("Where is it?")));
    ask(&node, &lin, "POST", PARCEL, begun.clone()).problem(412, "changed");
    ok(&node, &lead, "PUT", path, with("/hidden", json!(true)));
    ask(&node, &lin, "POST", PARCEL, begun.clone()).problem(404, "unknown-item");
    assert_eq!(ok(&node, &lead, "POST", &format!("{path}/attempt"), attempt("a", &GOOD, true))["score"]["passed"], true);
    assert_eq!(get(&node, &lead, "~/practice-results")["results"], json!([]));
    ok(&node, &lead, "DELETE", path, Value::Null);
    assert_eq!(ok(&node, &lin, "POST", PARCEL, begun)["lines"][0]["text"], original["exercise"]["opening"]);

    site.edit("tidegate.toml", "I will send the invoice again now.", "Goodbye.");
    tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &["exercise \"invoice\".solution"]);
}

mod nightly {
    use super::{GOOD, PARCEL, ask, attempt, link, listed, ok};
    use crate::serve::cluster::stand::Stand;
    use crate::support::sip::until;

    #[test]
    fn an_attempt_continues_on_another_node_when_the_leader_is_killed() {
        let mut stand = Stand::new();
        let leader = stand.leader();
        let lin = link(stand.node(leader), "Lin").expect("a link");
        ok(stand.node(leader), &lin, "POST", PARCEL, attempt("a", &GOOD[..1], false));
        stand.kill(leader);
        let [second, third] = [1, 2].map(|by| stand.node((leader + by) % 3));
        for node in [second, third] {
            until("the score", || (ask(node, &lin, "POST", PARCEL, attempt("a", &GOOD, true)).status == 200).then_some(()));
        }
        assert_eq!(listed(second, &lin, "desk/exercises", "late-parcel-en")["result"]["attempts"], 1);
    }
}
