//! Past messages and labelled questions, compared on two set-ups of an AI agent: over the API and on the command line.

use super::ai::{UNSURE, heard, served};
use super::configured::Site;
use super::talk::soon;
use super::workplace::{ask, join, ok};
use crate::support::node::Node;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::client::http::exchange;
use tidegate_model_client::standin::{Play, Standin};

const BOT: &str = "~/resources/ai/bot";
const REPLAY: &str = "tenants/1/resources/ai/bot/replay";
const FAQ: &str = include_str!("../../examples/faq/shop.en.toml");
const POLICY: &str = "name = 'p'\ndefault_queue = 'bot'\ndefault_class = 'regular'\nskills = ['ai']\n[[class]]\nname = 'regular'\n\
    [[queue]]\nname = 'bot'\nstep = [{ name = 's', who = 'ai' }]\n[[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";
const CONFIG: &str = "data_dir = 'data'\nsegment_mib = 1\nresources.networks = ['127.0.0.1']\n\
    admin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n\
    [[tenant]]\nid = 1\npolicy = 'policy.toml'\nagent = [{ seat = 1, name = 'Lin' }]\ninbox = [{ name = 'shop', account = 1 }]\n";
const QUESTIONS: [&str; 4] = ["Is shipping free?", "Do you ship abroad?", "How do I track my order?", UNSURE];

/// It changes the first question's answer, loses the second's and gains the last's.
fn changed_faq() -> String {
    let faq = FAQ.replace("30 pounds", "45 pounds").replace("id = \"abroad\"", "id = \"abroad\"\nperson = true");
    format!("{faq}\n[[entry]]\nid = 'sunday'\nquestions = ['{UNSURE}']\nanswer = 'Sundays cost the same.'\n")
}

fn site() -> Site {
    let (site, changed) = (Site::new(), changed_faq());
    for (name, text) in [("tidegate.toml", CONFIG), ("policy.toml", POLICY), ("old.toml", FAQ), ("new.toml", changed.as_str())] {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

fn bot(faq: &str) -> Value {
    json!({ "settings": { "faq": ["faq.toml"], "people": "people" }, "files": { "faq.toml": { "text": faq } } })
}

fn counts(result: &Value) -> [u64; 5] {
    ["gained", "lost", "changed", "failed", "same"].map(|name| result["totals"][name].as_u64().expect("a count"))
}

/// `@NAME` is a file of the site.
fn compare(site: &Site, arguments: &str, code: i32, errors: &[&str]) -> String {
    let word = |word: &str| word.strip_prefix('@').map_or_else(|| word.to_owned(), |name| site.path(name).display().to_string());
    tidegate(format!("answers compare @old.toml {arguments}").split(' ').map(word)).ends(code, errors).out
}

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

/// The last event, and the whole stream.
async fn replay(node: &Node, body: Value) -> (Value, String) {
    let (base, path, bearer) = (format!("http://{}", node.address()), format!("/v1/{REPLAY}"), format!("Bearer {}", Site::ADMIN));
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
    let (_, stream) = exchange(&base, "POST", &path, &headers, body.to_string().into_bytes()).await.expect("a response");
    let stream = String::from_utf8_lossy(&stream).into_owned();
    let last = parsed(stream.lines().rev().find_map(|line| line.strip_prefix("data: ")).expect(&stream));
    assert!(last["ended"] == true && last["error"].is_null(), "{stream}");
    (last, stream)
}

async fn models_get_history_only_with_consent(node: &Node) {
    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let mut draft = bot(FAQ);
    draft["settings"]["model"] = json!({ "address": model.address(), "model": "any", "mode": "alone", "key_file": "key" });
    draft["secrets"] = json!({ "key": "sk-stays-secret" });
    ask(node, Site::ADMIN, "POST", REPLAY, json!({ "draft": draft })).problem(422, "contradictory");
    assert_eq!(model.connections(), 0);

    let saying = || Play::saying("Delivery is free on every day [1].", Duration::ZERO);
    model.play([saying()]);
    assert_eq!(counts(&replay(node, json!({ "draft": draft, "send_to_models": true })).await.0), [1, 0, 0, 0, 3]);
    assert!(model.seen()[0].to_string().contains(QUESTIONS[2]), "the question has its history");

    ok(node, Site::ADMIN, "PUT", BOT, draft.clone());
    let mut edited = draft.clone();
    edited["files"]["faq.toml"]["text"] = FAQ.replace("answer = \"", "answer = \"Members only. ").into();
    for (draft, reworded) in [(json!({}), 1), (edited, 0)] {
        model.play([saying(), Play::saying("Delivery is free on all days [1].", Duration::ZERO)]);
        let (last, stream) = replay(node, json!({ "draft": draft, "send_to_models": true })).await;
        assert!(last["totals"]["reworded"] == reworded && last["totals"]["failed"] == 0, "{stream}");
    }
    model.play([saying(), Play::Error { status: 401, pause: None }]);
    assert_eq!(counts(&replay(node, json!({ "draft": {}, "send_to_models": true })).await.0), [0, 0, 0, 1, 3]);

    draft["settings"]["model"]["address"] = format!("{}/other", model.address()).into();
    let moved = json!({ "draft": { "settings": draft["settings"] }, "send_to_models": true });
    ask(node, Site::ADMIN, "POST", REPLAY, moved).problem(422, "invalid-resource");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_api_a_running_node_and_its_log_give_one_result_without_erased_customers() {
    let site = site();
    let node = site.start();
    ok(&node, Site::ADMIN, "PUT", BOT, bot(FAQ));
    for row in ["Is it free?,Yes, above 30 pounds", "Is it free?,\"Yes\nAbroad?,No"] {
        let files = json!({ "常见问题.csv": { "text": format!("question,answer\n{row}\n") } });
        let draft = json!({ "settings": { "faq": ["常见问题.csv"], "people": "people" }, "files": files });
        for (method, path, body) in
            [("PUT", "tenants/1/resources/ai/bot", draft.clone()), ("POST", REPLAY, json!({ "draft": draft }))]
        {
            let refused = ask(&node, Site::ADMIN, method, path, body);
            assert!(refused.text.contains("line 2: "), "{}", refused.text);
            refused.problem(422, "invalid-resource");
        }
    }
    let (mut erased, mut page) = (served(&node).await, served(&node).await);
    soon("a question", erased.send_text("How much is delivery?")).await;
    heard(&mut erased).await;
    for question in QUESTIONS {
        soon("a question", page.send_text(question)).await;
        heard(&mut page).await;
    }
    let body = json!({ "draft": bot(&changed_faq()) });
    assert_eq!(counts(&replay(&node, body.clone()).await.0), [1, 1, 2, 0, 1]);
    soon("leave", erased.leave()).await;
    ok(&node, Site::ADMIN, "POST", &format!("~/conversations/{}/erase", erased.conversation()), json!({}));
    let (last, stream) = replay(&node, body.clone()).await;
    assert_eq!(counts(&last), [1, 1, 1, 0, 1]);
    assert!(stream.contains("30 pounds") && stream.contains("45 pounds"), "{stream}");
    assert_eq!(counts(&replay(&node, json!({ "draft": {}, "messages": 2 })).await.0), [0, 0, 0, 0, 2]);
    assert!(ask(&node, Site::ADMIN, "POST", REPLAY, json!({ "draft": {}, "messages": 2_001 })).text.contains("1 to 2000"));
    ask(&node, &join(&node, "vera", json!({ "role": "viewer" })), "POST", REPLAY, body).problem(403, "forbidden");
    models_get_history_only_with_consent(&node).await;

    let running = format!("@new.toml --json --at http://{} --token-file @ops.token", node.address());
    assert_eq!(parsed(&compare(&site, &running, 0, &[]))["totals"], last["totals"]);
    assert_eq!(node.terminate().0.code(), Some(0));
    let logged = parsed(&compare(&site, "@new.toml --json --log @data --max-lost 0", 1, &["--max-lost: 1 is more"]));
    assert_eq!((&logged["totals"], &logged["accuracy"]), (&last["totals"], &Value::Null));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_newest_message_may_be_in_the_oldest_contact() {
    let site = site();
    let node = site.start();
    ok(&node, Site::ADMIN, "PUT", BOT, bot(FAQ));
    let mut pages = [served(&node).await, served(&node).await];
    for (page, question) in [(1, 2), (0, 2), (0, 0), (0, 1)] {
        soon("a question", pages[page].send_text(QUESTIONS[question])).await;
        heard(&mut pages[page]).await;
    }
    assert_eq!(counts(&replay(&node, json!({ "draft": bot(&changed_faq()), "messages": 1 })).await.0), [0, 1, 0, 0, 0]);
    let running = format!("@new.toml --messages 1 --max-lost 0 --at http://{} --token-file @ops.token", node.address());
    compare(&site, &running, 1, &["--max-lost: 1 is more"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn labels_give_accuracy_and_a_configuration_needs_consent() {
    let site = site();
    let text = format!("\u{feff}question,expected\r\n{},delivery-fee\r\n{},\r\n{UNSURE},sunday\r\n", QUESTIONS[0], QUESTIONS[2]);
    std::fs::write(site.path("q.csv"), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes))).expect("written");
    let result = parsed(&compare(&site, "@new.toml --questions @q.csv --json --max-wrong 0", 1, &["--max-wrong"]));
    assert_eq!(
        result["accuracy"],
        json!({ "answerable": 2, "before": { "right": 1, "wrong": 1 }, "after": { "right": 2, "wrong": 1 } })
    );
    assert!(compare(&site, "@new.toml --questions @q.csv --max-changed 1", 0, &[]).contains(&format!("Gained: {UNSURE}")));
    assert!(compare(&site, "@old.toml --questions @q.csv", 0, &[]).contains("check their spelling: sunday"));
    compare(&site, "@new.toml --questions @policy.toml", 3, &["the column question"]);

    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let agent = "[[tenant.ai]]\nseat = 9\nname = 'Bot'\nfaq = ['old.toml']\npeople = 'people'\nmodel.model = 'any'";
    std::fs::write(site.path("next.toml"), format!("{CONFIG}{agent}\nmodel.address = '{}'\n", model.address())).expect("written");
    compare(&site, "@next.toml --questions @q.csv", 3, &["--send-to-models"]);
    assert_eq!(model.connections(), 0);
    model.play([Play::Error { status: 401, pause: None }]);
    let failed = compare(&site, "@next.toml --questions @q.csv --json --send-to-models", 1, &["--max-failed"]);
    assert_eq!(counts(&parsed(&failed)), [0, 0, 0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_danger_phrases_and_proposals_count_and_no_tool_is_called() {
    let site = site();
    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let shop = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let form = "title = 'Fees'\ntriggers = ['shipping free']\ndanger = { phrases = ['abroad'], queue = 'people' }\n\
        [[question]]\nid = 'large'\ntype = 'yes_no'\nask = 'Is it large?'\n[[rule]]\nqueue = 'people'\n";
    let config = format!(
        "{CONFIG}form = [{{ name = 'fees', file = 'fees.toml' }}]\n\
         [[tenant.ai]]\nseat = 9\nname = 'Bot'\nfaq = ['old.toml']\npeople = 'people'\n\
         model = {{ model = 'any', mode = 'alone', address = '{}' }}\n\
         [[tenant.tool]]\nname = 'quote'\ntitle = {{ en = 'Quote', zh = '报价' }}\ndescription = 'Quotes a fee.'\nurl = '{}'\n\
         signing_key_file = 'tools.key'\nfields = ['fee']\nreply = {{ en = 'It costs {{fee}}.', zh = '运费 {{fee}}。' }}\n",
        model.address(),
        shop.address()
    );
    let (questions, key) = (format!("question\n{}\n", QUESTIONS.join("\n")), "0123456789abcdef".repeat(4));
    for (name, text) in
        [("fees.toml", form), ("next.toml", config.as_str()), ("q.csv", questions.as_str()), ("tools.key", key.as_str())]
    {
        std::fs::write(site.path(name), text).expect("written");
    }
    model.play([Play::saying("Delivery is free on every day [1].", Duration::ZERO), Play::wanting("quote", "{}")]);
    let result = parsed(&compare(&site, "@next.toml --questions @q.csv --json --send-to-models", 0, &[]));
    assert_eq!(counts(&result), [1, 1, 1, 0, 1]);
    let after = |row: usize, key: &str| result["rows"][row]["after"][key].as_str();
    assert_eq!(
        [after(0, "form"), after(1, "outcome"), after(2, "tool"), after(2, "text")],
        [Some("fees"), Some("rule"), Some("quote"), None]
    );
    assert_eq!(shop.connections(), 0);
}
