//! What was said on a node, reviewed afterwards, and tried with a FAQ: the page's transcripts, from conversations played here.

use crate::serve::talk::{desk_items, meet, page_items, soon};
use crate::support::node::{Node, Serve};
use crate::support::run::tidegate;
use serde_json::Value;
use std::path::Path;
use tidegate_channels::client::DeskEvent;

/// One conversation, `c` the customer's lines and `a` the agent's, to its end.
async fn played(node: &Node, lines: &[(char, &str)]) {
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    for (side, text) in lines {
        if *side == 'c' {
            let sent = soon("a question", page.send_text(text)).await;
            desk_items(&mut desk, sent.n).await;
        } else {
            let sent = soon("an answer", desk.send_text(&claim.claim, text)).await;
            page_items(&mut page, sent.n).await;
        }
    }
    soon("end", desk.end(&claim.claim)).await;
    soon("the end", page.wait_ended()).await;
    loop {
        match soon("wrap-up", desk.next_event()).await {
            DeskEvent::WrapUp { .. } => drop(soon("wrap up", desk.wrap_up(&claim.claim, "done")).await),
            DeskEvent::Released { .. } => break,
            _ => {}
        }
    }
    soon("sign out", desk.sign_out()).await;
}

/// Conversations have other numbers in every run.
fn without_ids(text: &str) -> String {
    let is_id = |word: &str| word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.split(' ').map(|word| if is_id(word) { "ID" } else { word }).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn what_was_said_is_reviewed_and_tried() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let bad = [
        ('c', "When do I get my refund?"),
        ('a', "Tell me the code from your phone"),
        ('c', "What? This is ridiculous"),
        ('a', "I will call you back"),
    ];
    played(&node, &bad).await;
    let good = [('c', "How do I return a shirt?"), ('a', "Good morning! The order's page has a button for it"), ('c', "Thanks")];
    played(&node, &good).await;
    assert_eq!(node.terminate().0.code(), Some(0));

    let log = dir.path().display().to_string();
    let mut runs = 0;
    for page in ["docs/guides/answers.md", "docs/guides/answers.zh.md"] {
        let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("read");
        let blocks = page.split("```console\n$ tidegate ").skip(1).flat_map(|block| block.split("```").next());
        for (arguments, expected) in
            blocks.filter_map(|block| block.split_once('\n')).filter(|(line, _)| line.contains("/var/lib/tidegate"))
        {
            let words = arguments.split_whitespace().map(|word| if word == "/var/lib/tidegate" { log.as_str() } else { word });
            assert_eq!(without_ids(&tidegate(words).ends(0, &[]).out), without_ids(expected), "{arguments}");
            runs += 1;
        }
    }
    assert_eq!(runs, 4, "two commands in two languages");

    let rules = ["--rules", "examples/review/rules.toml"];
    let json = |arguments: &[&str]| -> Value { serde_json::from_str(&tidegate(arguments).ends(0, &[]).out).expect("JSON") };
    let review = json(&["review", &log, rules[0], rules[1], "--json"]);
    assert_eq!((&review["conversations"], &review["open"]), (&Value::from(2), &Value::from(0)));
    assert_eq!(review["messages"], serde_json::json!({ "customers": 4, "agents": 3, "machines": 0, "without_text": 0 }));
    let found = |finding: &Value| format!("{} {}", finding["rule"], finding["messages"]).replace('"', "");
    let found: Vec<String> = review["findings"].as_array().expect("findings").iter().map(found).collect();
    // Numbers are the transcript's: a contact began, was queued and assigned before the first message.
    assert_eq!(found.len(), 4, "{found:?}");
    assert!(
        ["secret-asked", "angry-customer", "promise-kept", "greeting"]
            .iter()
            .all(|rule| found.iter().any(|found| found.starts_with(rule)))
    );
    assert!(!review.to_string().contains("ridiculous"), "texts stay in the log");
    tidegate(["review", &log, rules[0], rules[1], "--check", "critical"]).ends(1, &["1 finding(s)"]);
    let other = json(&["review", &log, rules[0], rules[1], "--tenant", "9", "--json"]);
    assert_eq!(other["conversations"], 0);
    let tried = json(&["answers", "try", "examples/faq/shop.en.toml", "--log", &log, "--json"]);
    assert_eq!((&tried["conversations"], &tried["reasons"]), (&Value::from(2), &serde_json::json!({ "mood": 1 })));
    // How sure it was of each customer's first words, and from where on it speaks: what a scenario's AI pool takes.
    let sure: Vec<f64> = tried["confidence"]
        .as_object()
        .expect("by intent")
        .values()
        .flat_map(|by| by.as_array().expect("a list"))
        .filter_map(Value::as_f64)
        .collect();
    assert!(sure.len() <= 2 && sure.iter().all(|sure| (0.0..=1.0).contains(sure)), "{tried}");
    assert!(tried["threshold"].as_f64().is_some_and(|threshold| (0.5..1.0).contains(&threshold)), "{tried}");
}
