//! An AI agent at its seat, customers at real pages, people at real desks: what is answered, handed over, and never kept from a person.

use crate::serve::access::{call, done};
use crate::serve::configured::Site;
use crate::serve::talk::{desk_items, page_items, soon, take};
use crate::serve::tasks::events::first;
use crate::support::node::{Node, Serve};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::io::BufRead;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_channels::client::{Begin, DeskClient, DeskEvent, HintSeen, ItemSeen, WebClient, WebEvent};
use tidegate_harness::http::Request;
use tidegate_model_client::standin::{Play, Standin};

/// What the AI agent says next to a page; other items are passed over.
pub async fn heard(page: &mut WebClient) -> ItemSeen {
    loop {
        if let WebEvent::Item(item) = soon("an answer", page.next_event()).await
            && item.kind == "agent"
        {
            return item;
        }
    }
}

/// A customer whom the AI agent has.
pub async fn served(node: &Node) -> WebClient {
    let mut page = node.customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    let assigned = soon("an assignment", page.wait_assigned()).await;
    assert!(assigned.ai, "the AI agent has it: {assigned:?}");
    page
}

#[tokio::test]
async fn questions_are_answered_in_both_languages_and_marked() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    assert_eq!(node.line["ai"], 1);
    assert!(node.line["agents"].as_array().is_some_and(|agents| agents.iter().all(|agent| agent["name"] != "Assistant")));
    for (question, label, answer) in
        [("How do I track my order?", "[Assistant] ", "Track"), ("运费多少钱？", "【智能助手】", "包邮")]
    {
        let mut page = served(&node).await;
        soon("a question", page.send_text(question)).await;
        let said = heard(&mut page).await;
        assert!(said.ai && said.text.starts_with(label) && said.text.contains(answer), "{said:?}");
    }
}

/// The contract: whatever was said before, the next message that asks for a person gets one, with the summary, and the place kept.
#[tokio::test]
async fn a_person_is_one_message_away_and_reads_what_was_said() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let mut desk = node.desk("Lin").await;
    let befores: [&[&str]; 4] =
        [&[], &["How do I track my order?"], &["Who won the match?"], &["hello", "Is shipping free?", "thanks"]];
    for (before, wish) in befores.into_iter().zip(["agent", "转人工", "I want to speak to a human", "zhuan ren gong"]) {
        let mut page = served(&node).await;
        for question in before {
            soon("a question", page.send_text(question)).await;
            heard(&mut page).await;
        }
        soon("a wish", page.send_text(wish)).await;
        let word = heard(&mut page).await;
        assert!(word.ai, "the machine says who comes: {word:?}");
        let claim = take(&mut desk).await;
        let joined = soon("a person", page.wait_assigned()).await;
        assert!(!joined.ai, "{joined:?}");
        // Summary, word, transfer, queue, assignment: the desk reads all of it.
        let items = desk_items(&mut desk, joined.n).await;
        let summary = items.iter().find(|item| item.kind == "whisper").expect("a summary");
        assert!(summary.ai && summary.text.contains("asked") && summary.text.contains(wish), "{summary:?}");
        assert!(before.iter().all(|question| summary.text.contains(question)), "{summary:?}");
        let sent = soon("a greeting", desk.send_text(&claim.claim, "Lin here")).await;
        let seen = page_items(&mut page, sent.n).await;
        assert!(seen.iter().all(|item| item.kind != "whisper"), "a summary is not for customers");
        soon("end", desk.end(&claim.claim)).await;
        soon("the end", page.wait_ended()).await;
    }
}

#[tokio::test]
async fn elders_never_meet_the_machine() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let (mut desk, mut page) = (node.desk("Chen").await, node.customer().await);
    soon("begin", page.begin(&Begin { class: Some("elder".into()), ..Begin::default() })).await;
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
    assert_eq!(page.newest(), 3, "began, queued, assigned: nobody else came before");
}

/// An AI agent and its FAQs as in the examples, with other words in the policy or in the configuration.
pub fn example(dir: &Path, changed: impl Fn(&str, String) -> String) -> PathBuf {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples");
    for file in ["ai/policy.toml", "ai/tidegate.toml", "faq/shop.en.toml", "faq/shop.zh.toml", "faq/bank.en.toml"] {
        let to = dir.join(file);
        std::fs::create_dir_all(to.parent().expect("a directory")).expect("made");
        let text = std::fs::read_to_string(examples.join(file)).expect("the example");
        std::fs::write(to, changed(file, text)).expect("written");
    }
    dir.join("ai/tidegate.toml")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_supervisors_transfer_from_a_queue_without_people_never_strands_the_contact() {
    let site = Site::new();
    let policy = "name = 'p'\ndefault_queue = 'bot'\ndefault_class = 'regular'\nskills = ['ai']\n[[class]]\nname = 'regular'\n\
        [[queue]]\nname = 'bot'\nasync = true\nstep = [{ name = 's', who = 'ai' }]\n\
        [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";
    let node = site.start();
    let (address, admin) = (node.base().replace("http://", ""), Site::ADMIN);
    let put = crate::support::node::Answer::of(&address, "PUT", "/v1/tenants/1/policy", admin, "application/toml", policy);
    assert!(put.status < 300, "{}", put.text);
    let command = async |seat: u64, body: Value| call(&node, admin, "POST", &format!("seats/{seat}/commands"), body).await;
    for (seat, skills, units) in [(20, json!({ "ai": 9 }), 9), (21, json!({}), 1), (22, json!({}), 1)] {
        done(
            &node,
            admin,
            "PUT",
            &format!("agents/{seat}"),
            json!({ "name": format!("A{seat}"), "skills": skills, "units": units }),
        )
        .await;
        assert_eq!(command(seat, json!({ "act": "sign_in" })).await.0, 200);
    }
    assert_eq!(command(22, json!({ "act": "ready" })).await.0, 200);

    // A paused agent, a ready one, a busy one, and the AI agent's own queue.
    let cases = [
        (json!({ "seat": "21" }), 21),
        (json!({ "seat": "22" }), 22),
        (json!({ "seat": "21" }), 21),
        (json!({ "queue": "bot" }), 20),
    ];
    for (to, holder) in cases {
        let mut page = node.customer().await;
        soon("begin", page.begin(&Begin::default())).await;
        let path = format!("conversations/{}", page.conversation());
        let contact = async || done(&node, admin, "GET", &path, Value::Null).await["contact"].take();
        assert_eq!(command(20, json!({ "act": "assign", "conversation": page.conversation() })).await.0, 200);
        let (status, answer) = command(20, json!({ "act": "transfer", "claim": contact().await["offer"], "to": to })).await;
        assert_eq!((status == 200, answer.to_string().contains("unfit")), (holder != 20, holder == 20), "{to}: {answer}");
        let contact = contact().await;
        assert_eq!(json!([contact["state"], contact["seat"]]), json!(["in_service", holder.to_string()]), "{to}");
    }
}

/// What was handed over, and why, as a program reads it.
fn handed_over(node: &Node, page: &WebClient) -> Vec<String> {
    let items = node.get(&format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).json();
    let items = items["items"].as_array().expect("items").clone();
    let why = items.iter().filter(|item| item["item"] == "handed_over").map(|item| item["why"].as_str().expect("why").to_owned());
    why.collect()
}

#[tokio::test]
async fn an_idle_chat_counts_as_answered_only_if_the_ai_agent_had_an_answer() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let config = example(dir.path(), |_, text| text.replace("name = \"regular\"", "name = 'regular'\nidle_close_after = '6s'"));
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let mut pages = Vec::new();
    for (question, exit) in [("How do I track my order?", "timed_out"), ("Who won the match?", "missed")] {
        let mut page = served(&node).await;
        soon("a question", page.send_text(question)).await;
        pages.push((page, exit));
    }
    for (page, _) in &mut pages {
        soon("the end", page.wait_ended()).await;
    }
    let report = |name: &str| {
        let path = format!("/v1/tenants/1/reports/{name}?from=2020-01-01&to=2099-12-31");
        until(name, || Some(node.get(&path).json()).filter(|report| report["current"] == true))
    };
    let (contacts, queues, responses) = (report("contacts"), report("queues"), report("responses"));
    pages.iter().enumerate().for_each(|(place, (_, exit))| assert_eq!(contacts["rows"][place]["outcome"], *exit));
    let figures = ["offered", "answered", "missed", "ai_contained"].map(|name| &queues["total"][name]);
    assert_eq!(json!(figures), json!([2, 1, 1, 1]));
    let figures = ["unanswered", "ai_first_response_count", "ai_resolution_count"].map(|name| &responses["total"][name]);
    assert_eq!(json!(figures), json!([1, 1, 1]));
    // The disposition is the intent of the FAQ entry.
    assert_eq!(first(&node, &node.admin(), "claim.disposition")["code"], "order");
    assert_eq!(report("queues")["total"]["dispositions"], json!({ "order": 1 }));
    let row = until("the wall", || {
        let stream = Request::new("a", "GET", "/v1/wall/events").bearer(&node.admin()).open(&node.address()).expect("sent");
        let frame = stream.lines().find_map(|line| line.expect("text").strip_prefix("data:").map(str::to_owned));
        let frame: Value = serde_json::from_str(&frame.expect("a frame")).expect("JSON");
        frame["queues"].as_array()?.iter().find(|row| row["service_level"]["offered"] == 2).cloned()
    });
    assert_eq!([&row["served"], &row["service_level"]["served_within"]], [1, 1]);
}

/// A policy that forgot to keep them from the machine: they meet it, and it passes them on without a word of its own.
#[tokio::test]
async fn an_elder_whom_the_policy_sends_to_the_machine_gets_a_person_at_once() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let config = example(dir.path(), |file, text| match file {
        "ai/policy.toml" => text.replacen("people_only = true", "people_only = false", 1),
        _ => text,
    });
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let (mut desk, mut page) = (node.desk("Lin").await, node.customer().await);
    soon("begin", page.begin(&Begin { class: Some("elder".into()), ..Begin::default() })).await;
    take(&mut desk).await;
    assert!(soon("the machine", page.wait_assigned()).await.ai, "the policy sends him there");
    let person = soon("a person", page.wait_assigned()).await;
    assert!(!person.ai, "{person:?}");
    assert_eq!(handed_over(&node, &page), ["marked"]);
    let transcript = node.get(&format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).text;
    assert!(!transcript.contains("from_seat"), "the machine said nothing to him: {transcript}");
}

/// Who turns on the elders' mode in the middle of a talk asks for a person by it; `tests/browser` presses the page's own button.
#[tokio::test]
async fn the_elders_mode_is_a_wish_for_a_person_in_words_too() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let mut desk = node.desk("Lin").await;
    let mut page = served(&node).await;
    soon("a question", page.send_text("怎么查物流")).await;
    heard(&mut page).await;
    soon("a wish", page.send_text("长辈模式")).await;
    take(&mut desk).await;
    assert!(!soon("a person", page.wait_assigned()).await.ai);
    assert_eq!(handed_over(&node, &page), ["asked"]);
}

/// A kill between any two steps: the next run reads the transcript, answers what is open, and says nothing twice.
#[tokio::test]
async fn a_killed_node_goes_on_with_the_talk() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let address = node.address();
    let mut page = served(&node).await;
    soon("a question", page.send_text("How do I track my order?")).await;
    heard(&mut page).await;
    // Durable, and not waited for: the answer may or may not be on the disk.
    soon("a question", page.send_text("Is shipping free?")).await;
    node.kill();
    let node = Serve::at(dir.path(), &address).arg("--ai").start();
    page.cut();
    soon("resume", page.resume()).await;
    let answer = heard(&mut page).await;
    assert!(answer.text.contains("30 pounds"), "{answer:?}");
    soon("a question", page.send_text("Do you ship abroad?")).await;
    let answer = heard(&mut page).await;
    assert!(answer.text.contains("European Union"), "the next answer is the next question's: {answer:?}");
    assert!(!answer.text.contains("Hello"), "he was greeted before: {answer:?}");
    drop(node);
}

/// Questions of some kinds are approved by a person: the draft stands on the desk, and what becomes of it is labelled data.
#[tokio::test]
async fn drafts_are_approved_corrected_and_dismissed() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let mut desk = node.desk("Chen").await;
    let question = "Who pays for the return?";
    for verdict in ["sent", "changed", "dismissed"] {
        let mut page = served(&node).await;
        let asked = soon("a question", page.send_text(question)).await;
        let claim = take(&mut desk).await;
        let hint = loop {
            if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
                break hint;
            }
        };
        assert_eq!((hint.n, hint.source.as_str(), hint.alert.as_str()), (asked.n, "return-fee", ""));
        let word = heard(&mut page).await;
        assert!(!word.text.contains("free with our label"), "nobody has approved it: {word:?}");
        match verdict {
            "sent" => drop(soon("send", desk.send_drafted(&claim.claim, hint.n, &hint.text)).await),
            "changed" => drop(soon("send", desk.send_drafted(&claim.claim, hint.n, "We do, this time.")).await),
            _ => {
                soon("dismiss", desk.dismiss(&claim.claim, hint.n)).await;
                soon("send", desk.send_text(&claim.claim, "One moment")).await;
            }
        }
        let person = heard(&mut page).await;
        assert!(!person.ai, "{person:?}");
        soon("end", desk.end(&claim.claim)).await;
        soon("the end", page.wait_ended()).await;
    }
    assert_eq!(node.terminate().0.code(), Some(0));
    let kept = std::fs::read_to_string(dir.path().join("drafts/judged.jsonl")).expect("kept");
    assert!(!kept.contains("this time") && !kept.contains(question), "what was said stays in the log, under its keys: {kept}");
    let kept = tidegate([OsStr::new("answers"), OsStr::new("judged"), dir.path().as_os_str()]).ends(0, &[]).out;
    let rows: Vec<Value> = kept.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let verdicts: Vec<_> = rows.iter().map(|row| row["verdict"].as_str().expect("a verdict")).collect();
    assert_eq!(verdicts, ["sent", "changed", "dismissed"]);
    assert!(rows.iter().all(|row| row["question"] == question && row["source"] == "return-fee"));
    assert_eq!((&rows[1]["sent"], &rows[2]["sent"]), (&Value::from("We do, this time."), &Value::Null));
}

/// An agent gives the customer back to the machine: once it goes on, the second time it hands him to people again.
#[tokio::test]
async fn a_customer_is_given_back_once() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let mut desk = node.desk("Lin").await;
    let mut page = served(&node).await;
    for round in 0..2 {
        soon("a wish", page.send_text("agent")).await;
        heard(&mut page).await;
        let claim = take(&mut desk).await;
        soon("a transfer", desk.transfer_to_queue(&claim.claim, "assistant")).await;
        if round == 0 {
            let again = heard(&mut page).await;
            assert!(again.ai && again.text.contains("back with the AI assistant"), "{again:?}");
            soon("a question", page.send_text("Do you ship abroad?")).await;
            assert!(heard(&mut page).await.text.contains("European Union"));
        }
    }
    let claim = take(&mut desk).await;
    soon("a word", desk.send_text(&claim.claim, "Here I am again")).await;
    // The desk may have been sent the summary while it still had the former claim.
    let transcript = node.get(&format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).json();
    let is_summary = |item: &&Value| item["item"].as_str().is_some_and(|kind| kind.starts_with("whisper"));
    let last = transcript["items"].as_array().expect("items").iter().rfind(is_summary).expect("a summary");
    assert!(last["text"].to_string().contains("returned"), "{last}");
}

/// Where the FAQ has no sure answer a model speaks, from what the FAQ says alone; without a source behind its words a person goes on.
#[tokio::test]
async fn a_model_answers_from_what_the_faq_says_or_not_at_all() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let with_model = format!(
        "    [tenant.ai.model]\n    address = \"{}\"\n    model = \"any\"\n    mode = \"alone\"\n{QUEUES}",
        model.address()
    );
    let config = example(dir.path(), |_, text| text.replace(QUEUES, &with_model));
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let mut page = served(&node).await;
    soon("a question", page.send_text("How do I track my order?")).await;
    heard(&mut page).await;
    assert_eq!(model.seen().len(), 0, "what the FAQ is sure of costs nothing");
    model.play([Play::saying("Delivery is free from 30 pounds, on every day [1].", Duration::ZERO)]);
    soon("a question", page.send_text(UNSURE)).await;
    let said = heard(&mut page).await;
    assert_eq!(said.text, "[Assistant] Delivery is free from 30 pounds, on every day.");
    let asked = model.seen()[0].to_string();
    assert!(asked.contains("3.50 below that") && asked.contains(UNSURE) && !asked.contains("[Assistant]"), "{asked}");
    model.play([Play::saying("Sunday deliveries cost 99 pounds.", Duration::ZERO)]);
    soon("a question", page.send_text("Are you certain about the courier on Sunday?")).await;
    let said = heard(&mut page).await;
    assert!(said.text.contains("not sure about that") && !said.text.contains("99"), "a guess is not told: {said:?}");
}

pub const QUEUES: &str = "    [tenant.ai.queues]";
/// A question that no FAQ is sure of.
pub const UNSURE: &str = "Is there a fee when the courier comes on a Sunday?";

/// Drafts come from every AI agent's FAQs, with the conversation so far; the wrap-up begins with a summary.
#[tokio::test]
async fn an_agent_is_helped_with_the_whole_conversation() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let model = Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port");
    let with_model = format!("    [tenant.ai.model]\n    address = \"{}\"\n    model = \"any\"\n{QUEUES}", model.address());
    let bank = "  [[tenant.ai]]\n  seat = 10\n  name = \"Bank\"\n  faq = [\"../faq/bank.en.toml\"]\n  people = \"people\"\n\n  [[tenant.agent]]";
    let config = example(dir.path(), |_, text| text.replace(QUEUES, &with_model).replacen("  [[tenant.agent]]", bank, 1));
    let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
    let (mut desk, mut page) = (node.desk("Lin").await, node.customer().await);
    soon("begin", page.begin(&Begin { class: Some("elder".into()), ..Begin::default() })).await;
    let claim = take(&mut desk).await;
    for (question, source) in [("How do I track my order?", "track"), ("How do I print my transaction history?", "statement")] {
        soon("a question", page.send_text(question)).await;
        let hint = hint(&mut desk).await;
        assert!(hint.source.contains(source), "{question}: {hint:?}");
        soon("an answer", desk.send_text(&claim.claim, "Let me see")).await;
    }
    assert_eq!(model.seen().len(), 0, "the FAQs were sure");
    model.play([Play::saying("Delivery is free from 30 pounds, on every day [1].", Duration::ZERO)]);
    soon("a question", page.send_text(UNSURE)).await;
    assert_eq!(hint(&mut desk).await.text, "Delivery is free from 30 pounds, on every day.");
    let asked = model.seen()[0].to_string();
    assert!(asked.contains("How do I track my order?") && asked.contains("Let me see"), "{asked}");
    soon("an answer", desk.send_text(&claim.claim, "It is free")).await;
    let summary = "The customer asked for the fee of a delivery. He was told that there is none.";
    model.play([Play::saying(summary, Duration::ZERO)]);
    soon("end", desk.end(&claim.claim)).await;
    let text = loop {
        if let DeskEvent::Summary { text, .. } = soon("a summary", desk.next_event()).await {
            break text;
        }
    };
    assert_eq!(text, summary);
    assert!(model.seen()[1].to_string().contains("It is free"), "of all that was said");
}

async fn hint(desk: &mut DeskClient) -> HintSeen {
    loop {
        if let DeskEvent::Hint(hint) = soon("a draft", desk.next_event()).await {
            return hint;
        }
    }
}

/// A provider is asked as often as it allows; another one stands in for it, within its own limits.
#[tokio::test]
async fn a_second_model_answers_when_the_first_may_not_be_asked() {
    for (tokens, answered) in [(200_000, 1), (1_000, 0)] {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let listen = || async { Standin::listen("127.0.0.1:0".parse().expect("an address")).await.expect("a port") };
        let (first, second) = (listen().await, listen().await);
        let models = format!(
            "    [tenant.ai.model]\n    address = \"{}\"\n    model = \"any\"\n    mode = \"alone\"\n    requests_per_minute = 1\n\
             [tenant.ai.model.second]\n    address = \"{}\"\n    model = \"any\"\n    tokens_per_minute = {tokens}\n{QUEUES}",
            first.address(),
            second.address()
        );
        let config = example(dir.path(), |_, text| text.replace(QUEUES, &models));
        let node = Serve::on(&dir.path().join("data")).arg("--config").arg(&config).start();
        let mut page = served(&node).await;
        first.play([Play::saying("Delivery is free from 30 pounds [1].", Duration::ZERO)]);
        second.play([Play::saying("It is free on Sundays, too [1].", Duration::ZERO)]);
        soon("a question", page.send_text(UNSURE)).await;
        assert!(heard(&mut page).await.text.contains("Delivery is free"));
        soon("a question", page.send_text("Are you certain about the courier on Sunday?")).await;
        let said = heard(&mut page).await;
        assert_eq!((first.seen().len(), second.seen().len()), (1, answered), "{said:?}");
        assert_eq!(said.text.contains("on Sundays, too"), answered == 1, "{said:?}");
    }
}
