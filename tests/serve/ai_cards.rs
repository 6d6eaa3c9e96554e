//! Next-best action over the API: which cards come, in which order, and what is kept of them.

use super::ai_tools::people::Chat;
use super::configured::Site;
use super::resources::{column, post};
use super::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use serde_json::{Value, json};
use std::fs;

const ADMIN: &str = Site::ADMIN;
const FAQ: &str = "
[[entry]]
id = 'return'
questions = ['I want to send it back']
answer = 'Let us begin.'
form = 'return'
[[entry]]
id = 'hours'
intent = 'hours'
questions = ['When are you open?']
answer = 'From nine.'";
const TABLES: &str = "
[[tenant.ai]]
seat = 9
name = 'Assistant'
faq = ['faq.toml']
people = 'support'
mode = 'assisted'
[[tenant.form]]
name = 'return'
file = 'form.toml'";
const FORM: &str = "title = 'Return'\n[[question]]\nid = 'opened'\ntype = 'yes_no'\nask = 'Opened?'\n[[rule]]\nqueue = 'support'";

fn path(chat: &Chat) -> String {
    format!("~/conversations/{}/cards", chat.conversation)
}

fn ids(node: &Node, chat: &Chat) -> Value {
    column(&get(node, &chat.agent, &path(chat))["cards"], "id")
}

fn note(node: &Node, chat: &Chat, token: &str, card: &str, verdict: &str) -> Value {
    let contact = text(&get(node, &chat.agent, &path(chat))["contact"]);
    post(node, token, &format!("~/cards/{card}/contacts/{contact}/{verdict}"), Value::Null).json()["recorded"].take()
}

fn put(node: &Node, name: &str, mut settings: Value) -> Value {
    settings["title"] = json!(name);
    ask(node, ADMIN, "PUT", &format!("~/resources/card/{name}"), json!({ "settings": settings })).json()
}

#[tokio::test(flavor = "multi_thread")]
async fn cards_suit_the_conversation_and_are_ordered_by_a_record_that_survives_a_crash() {
    let site = Site::new();
    let guide = include_str!("../../docs/guides/next-best-action.md").split("```").nth(1).expect("an example");
    let config = fs::read_to_string(site.path("tidegate.toml")).expect("read") + guide.trim_start_matches("toml") + TABLES;
    for (name, text) in [("tidegate.toml", config.as_str()), ("faq.toml", FAQ), ("form.toml", FORM)] {
        fs::write(site.path(name), text).expect("written");
    }
    site.edit("policy.toml", "\"english\"]", "\"english\", \"ai\"]");
    for _ in 0..2 {
        site.edit("policy.toml", "name = \"anyone\"", "name = 'people'\nwho = 'not ai'");
    }
    let assistant = "\n[[queue]]\nname = 'assistant'\n[[queue.step]]\nname = 'ai'\nwho = 'ai'\n";
    fs::write(site.path("policy.toml"), fs::read_to_string(site.path("policy.toml")).expect("read") + assistant).expect("written");
    let node = site.start();
    for (key, wrong) in [
        ("reply", json!({ "reply": "x", "tool": "x", "phrases": ["x"] })),
        ("phrases", json!({ "reply": "x" })),
        ("signals", json!({ "reply": "x", "signals": ["cross"] })),
        ("transfer", json!({ "transfer": "nowhere", "phrases": ["x"] })),
    ] {
        assert_eq!(put(&node, "wrong", wrong)["field"], format!("/settings/{key}"));
    }
    for (name, settings) in [
        ("drafted", json!({ "reply": "From nine.", "intents": ["hours"] })),
        ("gold", json!({ "reply": "Come early.", "intents": ["hours"], "attributes": { "plan": "gold" } })),
        ("lost", json!({ "tool": "missing", "queues": ["sales"] })),
        ("x", json!({ "reply": "X", "phrases": ["repair"] })),
        ("y", json!({ "reply": "Y", "phrases": ["repair"] })),
        ("z", json!({ "reply": "Z", "signals": ["legal"] })),
    ] {
        assert_eq!(put(&node, name, settings)["name"], name);
    }
    let page = node.customer().await;
    let visitor = page.token().to_owned();
    let (first, second) = (Chat::open(&node, ADMIN, 20, node.customer().await).await, Chat::open(&node, ADMIN, 21, page).await);
    first.says(&node, "Laptop repair").await;
    assert_eq!(ids(&node, &first), json!(["rule-repairs", "rule-warranty", "rule-x"]));
    let again = get(&node, &first.agent, &path(&first));
    assert_eq!(column(&again["cards"][0]["reasons"], "value"), json!(["repair", "sales"]));
    ask(&node, &second.agent, "GET", &path(&first), Value::Null).problem(403, "forbidden");
    assert_eq!(note(&node, &first, &second.agent, "rule-x", "dismissed"), false);
    for (card, verdict) in [("rule-x", "used"), ("rule-x", "used"), ("rule-repairs", "dismissed")] {
        assert_eq!(note(&node, &first, &first.agent, card, verdict), true);
    }
    assert_eq!(ids(&node, &first), json!(["rule-warranty", "rule-y"]));
    first.says(&node, "My lawyer will sue you").await;
    assert_eq!(ids(&node, &first)[1], "rule-z");
    for _ in 0..3 {
        first.says(&node, "Laptop").await;
    }
    assert_eq!(ids(&node, &first), json!([]), "no sales offer for the rest of the contact");

    second.says(&node, "When are you open?").await;
    assert_eq!(ids(&node, &second), json!([]), "the suggested reply is not repeated");
    ok(&node, &visitor, "POST", "web/profile", json!({ "client_msg_id": "p", "attributes": { "plan": "gold" } }));
    second.says(&node, "I want to send it back").await;
    let actions = column(&get(&node, &second.agent, &path(&second))["cards"], "action");
    // The desk no longer suggests the opening hours, so their card repeats nothing.
    let reply = |text: &str| json!({ "kind": "reply", "text": text });
    assert_eq!(actions, json!([reply("From nine."), reply("Come early."), { "kind": "form", "form": "return" }]));
    second.says(&node, "Laptop repair").await;
    node.kill();

    let node = site.start();
    assert_eq!(ids(&node, &second)[0], "rule-x");
    first.end(&node, ADMIN);
    first.says(&node, "The screen is still dark, what now?").await;
    let records = get(&node, ADMIN, "~/cards");
    let record =
        |title: &str| records["cards"].as_array().expect("cards").iter().find(|one| one["title"] == title).expect(title).clone();
    assert_eq!(record("x")["counts"], json!({ "shown": 2, "used": 1, "dismissed": 0, "solved": 0, "unsolved": 1 }));
    assert_eq!(json!([record("lost")["broken"], record("I want to send it back")["counts"]["shown"]]), json!([true, 1]));
    ok(&node, ADMIN, "PUT", "tenants/7", json!({ "size": "small" }));
    assert_eq!(get(&node, ADMIN, "tenants/7/cards")["cards"], json!([]));
    let audit = get(&node, ADMIN, "~/audit").to_string();
    assert!(audit.contains("card.use") && audit.contains("card.dismiss"), "{audit}");
}
