//! The AI agent's choices, forms, tools and pictures, as customers meet them.

pub(super) mod customer;
mod facts;
mod models;
mod turns;
mod voice;
mod waiting;
mod wechat;

use super::ai_forms::example_site;
use super::configured::Site;
use super::resources::post;
use super::talk::soon;
use super::workplace::{get, ok, text};
use crate::support::sip::until;
use crate::support::tool_shop::Shop;
use customer::Customer;
use serde_json::{Value, json};
use tidegate_channels::client::{NewVisitor, WebClient};

const FAQ: &str = include_str!("../../../examples/tools/faq.toml");
pub(super) const REFUND_FORM: &str = "title = 'Claim'\ntriggers = ['make a claim']\n\
    [[question]]\nid = 'order'\ntype = 'reference'\nask = 'Which order is it about?'\n\
    [tool]\nname = 'refund'\narguments = { order = '{order}' }\n\
    [[rule]]\nself_service = true\nsay = 'Your claim is {tool.reference}.'\n";

/// The forms' example with the shop's tools and FAQ. `models` are tables of its AI agent, and `tables` of its tenant.
pub(super) fn shop_site(shop: &Shop, models: &str, tables: &str) -> Site {
    let site = example_site();
    site.edit("tidegate.toml", "people = \"people\"", &format!("people = 'people'\n{models}"));
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), format!("{config}{}\n{tables}", shop.config())).expect("written");
    std::fs::write(site.path("faq.toml"), FAQ).expect("written");
    waits_for_ai(&site);
    site
}

/// The first customer may come before the AI agent has signed in.
fn waits_for_ai(site: &Site) {
    let policy = std::fs::read_to_string(site.path("policy.toml")).expect("read");
    std::fs::write(site.path("policy.toml"), policy.replace("\"5s\", skip_if = \"no-seat\"", "\"5min\"")).expect("written");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_in_customer_gets_an_order_and_refunds_from_the_mcp_shop() {
    let shop = Shop::start("mcp");
    let site = shop_site(&shop, "", "[[tenant.form]]\nname = 'claim'\nfile = 'claim.toml'\n");
    std::fs::write(site.path("claim.toml"), REFUND_FORM).expect("written");
    let node = site.start();
    let mut visitor = Customer::visitor(&node).await;
    visitor.asks(&node, "Where is my order?", "Please sign in").await;
    visitor.asks(&node, "I want a refund", "to a person").await;
    assert_eq!(visitor.handed_over(&node), ["tool", "people", "regular"]);

    let mut wei = Customer::member(&node, "wei").await;
    wei.asks(&node, "我的订单到哪了？", "订单号").await;
    wei.asks(&node, "A1001", "订单 A1001 已发货").await;
    wei.asks(&node, "I want a refund", "Which order").await;
    node.kill();
    let node = site.start();
    wei.asks(&node, "dunno", "did not understand").await;
    wei.asks(&node, "It is A1001", "Refund 25.00 USD for order A1001?").await;
    assert!(shop.requests().is_empty());
    wei.asks(&node, "yes", "We have refunded 25.00 USD").await;
    wei.hears(&node, "anything else").await;

    wei.asks(&node, "I want a refund", "Which order").await;
    wei.asks(&node, "W1001", "for order W1001?").await;
    wei.asks(&node, "Where is my order?", "you did not confirm").await;
    wei.hears(&node, "order number").await;
    wei.asks(&node, "W1001", "was shipped").await;

    wei.asks(&node, "I would like to make a claim", "Which order is it about?").await;
    wei.asks(&node, "W1000", "Refund 90.00 USD").await;
    wei.asks(&node, "1", "We have refunded 90.00 USD").await;
    wei.hears(&node, "Your claim is R2.").await;

    wei.asks(&node, "I want a refund", "Which order").await;
    wei.asks(&node, "A1002", "Refund 480.00 USD").await;
    wei.asks(&node, "Confirm", "needs to approve").await;
    wei.hears(&node, "anything else").await;
    assert_eq!(shop.paid(), ["A1001", "W1000"]);
    let waiting = || get(&node, Site::ADMIN, "~/tool-calls?view=waiting")["calls"][0].take();
    assert_eq!(waiting()["later_messages"], json!([]));
    wei.asks(&node, "Actually I will keep the order", "to a person").await;
    assert_eq!(waiting()["later_messages"], json!(["Actually I will keep the order"]));
    let call = text(&waiting()["call"]);
    assert_eq!(post(&node, Site::ADMIN, &format!("~/tool-calls/{call}/approve"), Value::Null).status, 200);
    wei.hears(&node, "We have refunded 480.00 USD").await;
    assert_eq!(shop.paid(), ["A1001", "W1000", "A1002"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn choices_and_forms_go_on_after_a_restart_and_end_where_their_rules_say() {
    let site = example_site();
    waits_for_ai(&site);
    let entry =
        |kind: &str| format!("[[entry]]\nid = '{kind}'\nquestions = ['Parking permit for {kind}']\nanswer = 'Gate of {kind}.'\n");
    std::fs::write(site.path("faq.toml"), ["staff", "guests", "vans"].map(entry).concat()).expect("written");
    let node = site.start();
    let clinic = NewVisitor { inbox: "clinic".into(), ..NewVisitor::default() };
    let mut patient = Customer::at(soon("a page", WebClient::open(&node.base(), &clinic, None)).await).await;
    patient.asks(&node, "Hello there", "not medical advice").await;
    let old_button = json!({ "client_msg_id": "old", "text": "Yes", "reply_to": patient.seen });
    patient.asks(&node, "2", "main problem").await;
    ok(&node, &patient.token, "POST", "web/messages", old_button);
    assert!(!patient.hears(&node, "main problem").await.contains("Sorry"));
    patient.asks(&node, "Fever", "temperature").await;
    patient.asks(&node, "39.5", "How old").await;
    let (mut driver, mut other) = (Customer::visitor(&node).await, Customer::visitor(&node).await);
    let offered = driver.asks(&node, "parking permit", "\n4. None of these").await;
    other.asks(&node, "parking permit", "Did you mean").await;

    node.kill();
    let node = site.start();
    let number = offered.lines().find_map(|line| line.strip_suffix(". Parking permit for vans")).expect("offered");
    assert_eq!(driver.asks(&node, number, "Gate").await, "[Assistant] Gate of vans.");
    other.asks(&node, "None of these", "to a person").await;
    assert_eq!(other.handed_over(&node)[0], "misses");
    for (answer, next) in [("40", "When did it begin"), ("yesterday", "What else"), ("skip", "has your answers")] {
        patient.asks(&node, answer, next).await;
    }
    assert_eq!(patient.handed_over(&node), ["form", "nurses", "urgent"]);
    assert_eq!(patient.transcript(&node).to_string().matches("High fever, 39.5").count(), 1);

    driver.asks(&node, "I need to see a doctor", "not medical advice").await;
    driver.asks(&node, "no", "main problem").await;
    driver.asks(&node, "now he has passed out", "This may be an emergency").await;
    assert_eq!(driver.handed_over(&node), ["form", "emergency", "emergency"]);

    let sender = Customer::visitor(&node).await;
    sender.shows(&node, "a cup").await;
    assert_eq!(sender.handed_over(&node), ["picture", "people", "regular"]);

    // An agent starts forms more often than a customer may be handed back.
    let agent = text(&ok(&node, Site::ADMIN, "POST", "~/seats/2/token", json!({}))["token"]);
    let (path, assign) =
        (format!("~/conversations/{}/forms", other.conversation), json!({ "act": "assign", "conversation": other.conversation }));
    let start = |form: &str| post(&node, &agent, &format!("{path}/{form}"), json!({}));
    let command = |body: &Value| assert_eq!(post(&node, Site::ADMIN, "~/seats/2/commands", body.clone()).status, 200);
    command(&json!({ "act": "sign_in" }));
    start("return").problem(403, "forbidden");
    start("nothing").problem(404, "unknown-resource");
    command(&assign);
    assert_eq!(start("return").json()["seat"], "9");
    other.hears(&node, "about your return").await;
    for (answer, next) in [("A1001", "Wrong item"), ("1", "When did it arrive"), ("yesterday", "photo")] {
        other.asks(&node, answer, next).await;
    }
    other.shows(&node, "a cup").await;
    other.hears(&node, "returns team").await;
    assert_eq!(other.handed_over(&node)[1..], ["returns", "urgent"]);
    command(&assign);
    assert_eq!(start("triage").status, 200);
    other.hears(&node, "not medical advice").await;
    other.shows(&node, "a rash").await;
    other.hears(&node, "your answers so far").await;
    assert_eq!(other.handed_over(&node), ["form", "nurses", "urgent"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_form_ends_with_its_write_and_the_note_after_a_restart_is_true() {
    let shop = Shop::start("http");
    let site = shop_site(&shop, "", "[[tenant.form]]\nname = 'claim'\nfile = 'claim.toml'\n");
    let form = REFUND_FORM.replace("[tool]", "[[question]]\nid = 'photo'\ntype = 'file'\nask = 'A photo?'\n[tool]");
    std::fs::write(site.path("claim.toml"), form).expect("written");
    let hours = "[[entry]]\nid = 'gate'\nquestions = ['When does the gate open?']\nanswer = 'At nine.'\n";
    std::fs::write(site.path("faq.toml"), format!("{FAQ}\n{hours}")).expect("written");
    let node = site.start();
    let mut wei = Customer::member(&node, "wei").await;
    wei.asks(&node, "When does the gate open?", "At nine.").await;
    wei.asks(&node, "I would like to make a claim", "Which order is it about?").await;
    wei.asks(&node, "A1001", "A photo?").await;
    wei.shows(&node, "a cup").await;
    wei.hears(&node, "Refund 25.00 USD").await;
    wei.shows(&node, "its handle").await;
    wei.hears(&node, "you did not confirm").await;
    wei.hears(&node, "[Assistant]").await;
    wei.asks(&node, "When does the gate open?", "At nine.").await;

    node.kill();
    let node = site.start();
    wei.asks(&node, "agent", "to a person").await;
    let transcript = wei.transcript(&node).to_string();
    assert_eq!(transcript.matches("gate open? (answered)").count(), 2, "{transcript}");
    assert!(transcript.contains("\\nRefund: not confirmed by the customer"), "{transcript}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_comes_before_a_forms_first_question_is_no_failed_answer_and_keeps_its_route() {
    let site = example_site();
    waits_for_ai(&site);
    // Nobody takes the contacts until they are assigned.
    let policy = std::fs::read_to_string(site.path("policy.toml")).expect("read");
    let unused = "\n[[queue]]\nname = 'unused'\nstep = [{ name = 'ai', who = 'ai' }]\n";
    std::fs::write(site.path("policy.toml"), policy.replace("who = \"ai\"", "who = \"ai and nursing\"") + unused).expect("written");
    let node = site.start();
    let clinic = NewVisitor { inbox: "clinic".into(), ..NewVisitor::default() };
    let mut patient = Customer::at(soon("a page", WebClient::open(&node.base(), &clinic, None)).await).await;
    for text in ["Hello there", "good morning", "I have a question"] {
        patient.says(&node, text).await;
    }
    let sender = Customer::at(soon("a page", WebClient::open(&node.base(), &clinic, None)).await).await;
    sender.shows(&node, "a rash").await;
    for customer in [&patient, &sender] {
        let assign = json!({ "act": "assign", "conversation": customer.conversation });
        until("the assignment", || (post(&node, Site::ADMIN, "~/seats/9/commands", assign.clone()).status == 200).then_some(()));
    }
    patient.hears(&node, "not medical advice").await;
    patient.asks(&node, "2", "main problem").await;
    assert_eq!(sender.handed_over(&node), ["picture", "nurses", "urgent"]);
}

mod nightly {
    use super::{Customer, FAQ, Shop};
    use crate::serve::cluster::stand::Stand;
    use crate::support::sip::until;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_ai_agent_refunds_once_when_the_leader_dies_before_the_mcp_shops_reply() {
        let shop = Shop::start("mcp");
        let (mut stand, ()) = Stand::prepared(|files, _| {
            for file in files {
                let (config, ai) = (
                    std::fs::read_to_string(file).expect("read"),
                    "[[tenant.ai]]\nseat = 9\nname = 'Assistant'\nfaq = ['faq.toml']\npeople = 'people'",
                );
                let queues = "[[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n\
                              [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";
                let policy =
                    include_str!("../../../examples/serve/policy.toml").replacen("\"english\"]", "\"english\", \"ai\"]", 1);
                let tables = shop.config().replace("account = 71", "account = 71\nqueue = 'bot'");
                let named = config.lines().find(|line| line.starts_with("policy = ")).expect("a policy");
                std::fs::write(file, format!("{}\n{ai}{tables}", config.replace(named, "policy = 'ai.toml'"))).expect("written");
                std::fs::write(file.with_file_name("ai.toml"), format!("{policy}\n{queues}")).expect("written");
                std::fs::write(file.with_file_name("faq.toml"), FAQ).expect("written");
            }
        });
        let node = stand.node((stand.leader() + 1) % 3);
        let mut wei = Customer::member(node, "wei").await;
        wei.asks(node, "I want a refund", "Which order").await;
        wei.asks(node, "A1001", "Refund 25.00 USD").await;
        shop.hold();
        wei.says(node, "yes").await;
        until("the commit", || shop.paid().pop());
        let leader = stand.leader();
        stand.kill(leader);
        shop.release();
        let node = stand.node(stand.leader());
        wei.hears(node, "We have refunded 25.00 USD").await;
        wei.hears(node, "anything else").await;
        wei.asks(node, "I want a refund", "Which order").await;
        wei.asks(node, "A1001", "already requested").await;
        assert_eq!(shop.paid(), ["A1001"]);
    }
}
