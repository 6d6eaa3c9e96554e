//! AI agents that are created, changed and deleted while customers talk to them.

use super::{ADMIN, post};
use crate::serve::ai::{UNSURE, heard, served};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::{Site, reload};
use crate::serve::talk::{soon, take};
use crate::serve::workplace::{ask, get, ok};
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::client::{Begin, DeskEvent, WebClient};
use tidegate_model_client::standin::{Play, Standin};

const BOT: &str = "~/resources/ai/bot";
pub(super) const FAQ: &str = include_str!("../../../examples/faq/shop.en.toml");
const SHIPPING: &str = "Is shipping free?";
/// Only a hand-over takes a contact from the first queue to people.
pub(super) const POLICY: &str = "name = 'p'\ndefault_queue = 'bot'\ndefault_class = 'regular'\nskills = ['sales', 'support', 'english', 'ai']\n\
    [[class]]\nname = 'regular'\n[[class]]\nname = 'elder'\n[[class]]\nname = 'vip'\n\
    [[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n\
    [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";

fn site(more: &str) -> Site {
    let site = Site::new();
    let config = format!(
        "data_dir = 'data'\nsegment_mib = 1\n{more}\nadmin = [{{ name = 'ops', scope = 'admin', token_file = 'ops.token' }}]\n\
         [[tenant]]\nid = 1\npolicy = 'policy.toml'\nagent = [{{ seat = 1, name = 'Lin', units = 3 }}]\n\
         inbox = [{{ name = 'shop', account = 1 }}]\n"
    );
    for (name, text) in [("tidegate.toml", config.as_str()), ("policy.toml", POLICY), ("faq.toml", FAQ)] {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

pub(super) fn bot(faq: &str) -> Value {
    json!({ "settings": { "faq": ["faq.toml"], "people": "people" }, "files": { "faq.toml": { "text": faq } } })
}

async fn answer(page: &mut WebClient, question: &str) -> String {
    soon("a question", page.send_text(question)).await;
    heard(page).await.text
}

/// Asks a new customer's question until the answer is the changed one.
pub(super) async fn await_answer(node: &Node, question: &str, wanted: &str) {
    for _ in 0..50 {
        let mut page = served(node).await;
        let said = answer(&mut page, question).await;
        soon("leave", page.leave()).await;
        if said.contains(wanted) {
            return;
        }
    }
    panic!("nobody answered {question:?} with {wanted:?}");
}

#[tokio::test]
async fn a_conversation_goes_on_over_a_change_and_a_crash_and_people_take_it_after_a_delete() {
    // A seat that is taken for a desk's would be signed out when this lease ends.
    let site = site("desk.lease_s = 1");
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    ok(&node, ADMIN, "PUT", BOT, bot(FAQ));
    let mut page = served(&node).await;
    assert!(answer(&mut page, SHIPPING).await.contains("30 pounds"));
    ok(&node, ADMIN, "PUT", BOT, bot(&FAQ.replace("30 pounds", "45 pounds")));
    let said = answer(&mut page, SHIPPING).await;
    assert!(said.contains("45 pounds") && !said.contains("Hello"), "{said}");
    let entry =
        json!({ "questions": ["Do you sell gift vouchers?", "Can I buy a gift voucher?"], "answer": "Vouchers start at 5." });
    ok(&node, ADMIN, "PUT", "~/faq/vouchers", entry);
    await_answer(&node, "Do you sell gift vouchers?", "Vouchers start at 5.").await;

    let address = node.address();
    node.kill();
    let node =
        crate::support::node::Serve::at(&site.path("data"), &address).arg("--config").arg(site.path("tidegate.toml")).start();
    let presence = |at: usize| get(&node, ADMIN, "~/seats")["seats"][at]["presence"].clone();
    until("Lin's lease to end", || (presence(0) == "signed_out").then_some(()));
    page.cut();
    soon("resume", page.resume()).await;
    assert!(answer(&mut page, "Do you ship abroad?").await.contains("European Union"));

    desk.cut();
    let mut desk = node.desk("Lin").await;
    ok(&node, ADMIN, "DELETE", BOT, Value::Null);
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
    until("the seat to go", || (get(&node, ADMIN, "~/agents")["agents"].as_array()?.len() == 1).then_some(()));
}

#[tokio::test]
async fn people_get_drafts_and_their_classes_from_what_is_in_force_now() {
    let site = site("");
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    ok(&node, ADMIN, "PUT", BOT, bot(FAQ));
    let inbox = json!({ "settings": { "face": { "elder_class": "elder" } } });
    ok(&node, ADMIN, "PUT", "~/resources/inbox/care", inbox);
    let mut elder = node.customer_of("care").await;
    soon("begin", elder.begin(&Begin { class: Some("elder".into()), ..Begin::default() })).await;
    take(&mut desk).await;
    soon("a question", elder.send_text(SHIPPING)).await;
    let draft = loop {
        if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
            break hint.text;
        }
    };
    assert!(draft.contains("30 pounds"), "a desk that was open before the AI agent came: {draft}");

    // The class is no longer for people only.
    let policy =
        |text: &str| assert!(node.admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", text).status < 300);
    let open = POLICY
        .replace("who = 'ai' }]", "who = 'ai' }, { name = 'p', who = 'not ai' }]")
        .replace("'s', who = 'ai'", "'s', lasts = '1h', who = 'ai'");
    policy(&open.replace("name = 'vip'", "name = 'vip'\npeople_only = true"));
    ok(&node, ADMIN, "PUT", BOT, bot(&FAQ.replace("30 pounds", "45 pounds")));
    policy(&open);
    let mut vip = node.customer().await;
    soon("begin", vip.begin(&Begin { class: Some("vip".into()), ..Begin::default() })).await;
    assert!(answer(&mut vip, SHIPPING).await.contains("45 pounds"));
}

#[tokio::test]
async fn a_hand_over_to_a_removed_queue_falls_back_or_ends_the_contact() {
    let site = site("");
    let node = site.serve().env("TIDEGATE_LOG", "info").start();
    let mut desk = node.desk("Lin").await;
    let policy = |queues: &[&str]| {
        let mut text = POLICY.split("[[queue]]\nname = 'people'").next().expect("the first queue").to_owned();
        for name in queues {
            text.push_str(&format!("[[queue]]\nname = '{name}'\nstep = [{{ name = 's', who = 'not ai' }}]\n"));
        }
        let put = node.admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", &text);
        assert!(put.status < 300, "{}", put.text);
    };
    policy(&["people", "care"]);
    let mut body = bot(FAQ);
    body["settings"]["queues"] = json!({ "regulator": "care" });
    ok(&node, ADMIN, "PUT", BOT, body);

    let mut page = served(&node).await;
    policy(&[]);
    soon("a wish", page.send_text("转人工")).await;
    soon("the end", page.wait_ended()).await;
    let report = || get(&node, ADMIN, "~/reports/contacts?from=2020-01-01&to=2099-12-31");
    let outcome = until("the outcome", || report()["rows"][0]["outcome"].as_str().filter(|of| !of.is_empty()).map(str::to_owned));
    assert_eq!(outcome, "missed");

    // First `people` is gone, then only the specialist queue.
    for (queues, text, wanted) in [(&["staff"][..], "转人工", "staff"), (&["staff", "people"][..], "我要打12315", "people")] {
        let mut page = served(&node).await;
        policy(queues);
        soon("a wish", page.send_text(text)).await;
        take(&mut desk).await;
        assert!(!soon("a person", page.wait_assigned()).await.ai);
        let open = get(&node, ADMIN, "~/contacts");
        assert!(open["contacts"].as_array().expect("a list").iter().any(|contact| contact["queue"] == wanted), "{open}");
    }
    let log = node.terminate().1;
    assert_eq!(log.matches("handover queue no longer exists").count(), 3, "{log}");
}

#[tokio::test]
async fn an_agent_keeps_its_seat_and_a_change_of_its_queue_is_warned_of_and_strands_nobody() {
    let site = site("");
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    let seat = format!("~/agents/{}", ok(&node, ADMIN, "PUT", BOT, bot(FAQ))["settings"]["seat"]);
    for (method, body) in [("DELETE", Value::Null), ("PUT", json!({ "name": "A person" }))] {
        let problem = ask(&node, ADMIN, method, &seat, body).problem(409, "resource-in-use");
        assert!(problem.to_string().contains("ai/bot"), "{problem}");
    }
    let queue = |name: &str, who: &str| {
        ok(&node, ADMIN, "PUT", &format!("~/queues/{name}"), json!({ "step": [{ "name": "s", "who": who }] }))["warnings"].take()
    };
    assert_eq!(queue("staff", "not ai"), Value::Null);
    let warnings = queue("people", "ai");
    assert!(warnings[0]["code"] == "resource-affected" && warnings.to_string().contains("ai/bot"), "{warnings}");
    assert!(get(&node, ADMIN, BOT)["warnings"].to_string().contains("not ai"));

    let mut page = served(&node).await;
    soon("a wish", page.send_text("转人工")).await;
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
    assert_eq!(get(&node, ADMIN, "~/contacts")["contacts"][0]["queue"], "staff");

    ok(&node, ADMIN, "PUT", "~/resources/inbox/care", json!({ "settings": { "queue": "people" } }));
    let removed = ok(&node, ADMIN, "DELETE", "~/queues/people", Value::Null)["warnings"].to_string();
    assert!(removed.contains("ai/bot: /settings/people") && removed.contains("inbox/care: /settings/queue"), "{removed}");
    assert_eq!(queue("people", "not ai"), Value::Null);
    let resource = get(&node, ADMIN, BOT);
    assert_eq!(json!([resource["error"], resource["warnings"]]), json!([null, []]));

    // With no queue for people, the customer waits where a supervisor sees them.
    let only_ai = POLICY.replace("not ai", "ai");
    let put = node.admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", &only_ai);
    assert_eq!(put.json()["warnings"][0]["code"], "resource-affected", "{}", put.text);
    let mut page = served(&node).await;
    soon("a wish", page.send_text("转人工")).await;
    let waiting = || get(&node, ADMIN, "~/contacts?state=waiting")["contacts"][0].get("queue").cloned();
    assert_eq!(until("a waiting contact", waiting), "people");
}

#[test]
fn an_agent_of_the_file_says_that_its_seat_was_removed() {
    let site = site("");
    site.edit("tidegate.toml", "inbox =", "ai = [{ seat = 9, name = 'bot', faq = ['faq.toml'], people = 'people' }]\ninbox =");
    let node = site.start();
    assert_eq!(get(&node, ADMIN, BOT)["error"], Value::Null);
    ok(&node, ADMIN, "DELETE", "~/agents/9", Value::Null);
    assert!(get(&node, ADMIN, BOT)["error"].to_string().contains("no AI agent on its seat"));
}

#[test]
fn wrong_settings_are_refused_by_field() {
    let site = site("");
    let node = site.start();
    let on_disk = site.path("faq.toml");
    let model = |address: &str| json!({ "address": address, "model": "any" });
    for (key, value, field) in [
        ("faq", json!([on_disk]), "/settings/faq/0"),
        ("faq", json!(["faq.toml", "faq.toml"]), "/settings/faq"),
        ("trust", json!("trust.toml"), "/settings/trust"),
        ("learns", json!(true), "/settings/learns"),
        ("people", json!("bot"), "/settings/people"),
        ("slots", json!(65), "/settings/slots"),
        ("skills", json!({ "cooking": 1 }), "/settings/skills/cooking"),
        ("model", model("ftp://example.invalid"), "/settings/model"),
        ("model", model(&node.base()), "/settings/model/address"),
        ("model", json!({ "address": "https://example.invalid", "model": "any", "key_file": on_disk }), "/settings/model/key_file"),
    ] {
        let mut body = bot(FAQ);
        body["settings"][key] = value;
        let problem = ask(&node, ADMIN, "PUT", BOT, body).problem(422, "invalid-resource");
        assert_eq!(problem["errors"][0]["field"], field, "{problem}");
    }
    assert_eq!(
        ask(&node, ADMIN, "PUT", BOT, bot("[[entry]]\nid = 3")).problem(422, "invalid-resource")["errors"][0]["field"],
        "/settings/faq/0"
    );
    assert!(!site.path("trust.toml").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_model_is_tested_and_called_only_where_the_operator_allows_and_its_key_appears_nowhere() {
    const KEY: &str = "sk-a-key-that-stays-secret";
    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let mut body = bot(FAQ);
    // A name is judged only when it is called.
    let address = model.address().replace("127.0.0.1", "localhost");
    body["settings"]["model"] = json!({ "address": address, "model": "any", "mode": "alone", "key_file": "key" });
    body["secrets"] = json!({ "key": KEY });
    let tested = |node: &Node| {
        let result = post(node, ADMIN, &format!("{BOT}/test"), body.clone());
        assert!(result.status == 200 && !result.text.contains(KEY), "{}", result.text);
        let steps = result.json()["steps"].clone();
        assert_eq!(json!([steps[1]["step"], steps[1]["ok"], steps[2]["step"]]), json!(["faq", true, "model"]));
        (steps[2]["ok"] == true, steps[2]["detail"].to_string())
    };

    let closed = site("");
    let node = closed.start();
    assert!(matches!(tested(&node), (false, cause) if cause.contains("private addresses are not allowed")));
    ok(&node, ADMIN, "PUT", BOT, body.clone());
    answer(&mut served(&node).await, UNSURE).await;
    assert_eq!(model.connections(), 0);

    let site = site("resources.networks = ['127.0.0.1']");
    let node = site.serve().env("TIDEGATE_LOG", "info").start();
    model.play([
        Play::Error { status: 401, pause: None },
        Play::saying("For 17 days [1].", Duration::ZERO),
        Play::saying("It goes back [1].", Duration::ZERO),
    ]);
    assert!(matches!(tested(&node), (false, cause) if cause.contains("check the key")));
    assert!(matches!(tested(&node), (true, _)));
    ok(&node, ADMIN, "PUT", BOT, bot(FAQ));
    let mut page = served(&node).await;
    assert!(!ok(&node, ADMIN, "PUT", BOT, body.clone()).to_string().contains(KEY));
    model.play([Play::saying("Delivery is free on every day [1].", Duration::ZERO)]);
    assert!(answer(&mut page, UNSURE).await.contains("on every day"));
    assert!(!node.terminate().1.contains(KEY));
    let found = std::process::Command::new("grep").args(["-rl", KEY]).arg(site.path("data")).output().expect("it runs");
    assert_eq!(found.status.code(), Some(1), "{found:?}");
}

#[tokio::test]
async fn a_reload_adds_changes_and_removes_an_ai_agent() {
    let site = site("");
    let node = site.serve().env("TIDEGATE_LOG", "info").start();
    let (mut desk, table) = (node.desk("Lin").await, "ai = [{ seat = 9, name = 'Bot', faq = ['faq.toml'], people = 'people' }]\n");
    site.edit("tidegate.toml", "inbox =", &format!("{table}inbox ="));
    reload(&node, "reloaded");
    let mut page = served(&node).await;
    site.edit("faq.toml", "30 pounds", "45 pounds");
    crate::support::node::signal("HUP", &node.pid());
    await_answer(&node, SHIPPING, "45 pounds").await;
    assert!(answer(&mut page, SHIPPING).await.contains("45 pounds"));
    site.edit("tidegate.toml", table, "");
    crate::support::node::signal("HUP", &node.pid());
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_made_on_a_follower_is_served_by_each_leader() {
    let policy = include_str!("../../../examples/ai/policy.toml").replace("skip_if = \"no-seat\"", "").replace("\"5s\"", "\"1h\"");
    let mut stand = Stand::with("", &[("policy.toml", &policy)]);
    let leader = stand.leader();
    let (other, path) = ((leader + 1) % 3, BOT.replace('~', "/v1/tenants/1"));
    assert_eq!(stand.ask(other, "PUT", &path, &bot(FAQ)).status, 201);
    let mut page = served(stand.node(other)).await;
    assert!(answer(&mut page, SHIPPING).await.contains("30 pounds"));
    stand.kill(leader);
    page.cut();
    soon("resume", page.resume()).await;
    assert!(answer(&mut page, "Do you ship abroad?").await.contains("European Union"));
    let mut desk = stand.node(other).desk("Lin").await;
    assert!(stand.ask(other, "DELETE", &path, &Value::Null).status < 300);
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
}
