//! A customer who asks about his own contact is answered: by words of the house, with a machine or while nobody has him, over a kill, and on record.

use crate::serve::talk::{soon, take};
use crate::support::node::{Node, Serve};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use tidegate_channels::client::{Begin, ItemSeen, WebClient, WebEvent};

/// The next words of the house, or of an agent.
async fn told(page: &mut WebClient) -> ItemSeen {
    loop {
        if let WebEvent::Item(item) = soon("an answer", page.next_event()).await
            && ["ai", "agent"].contains(&item.kind.as_str())
        {
            return item;
        }
    }
}

fn transcript(node: &Node, page: &WebClient) -> Vec<Value> {
    let items = node.get(&format!("/v1/tenants/1/conversations/{}/messages", page.conversation())).json();
    items["items"].as_array().expect("items").clone()
}

#[tokio::test]
async fn whoever_waits_is_told_why_and_that_is_on_record() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let (mut first, mut page) = (node.customer().await, node.customer().await);
    soon("begin", first.begin(&Begin::default())).await;
    soon("begin", page.begin(&Begin::default())).await;
    let question = soon("a question", page.send_text("为什么还没有人？")).await;
    let said = told(&mut page).await;
    assert!(said.ai && said.text.starts_with("【智能助手】您正在排队") && said.text.contains("第 2 位，共 2 位"), "{said:?}");
    soon("a wish", page.send_text("转人工")).await;
    // The same answer again would say nothing new; another question has another one.
    soon("a question", page.send_text("are you a robot?")).await;
    let said = told(&mut page).await;
    assert!(said.text.starts_with("[Assistant] This message is automatic") && said.text.contains("number 2 of 2"), "{said:?}");

    let items = transcript(&node, &page);
    let explained: Vec<_> = items.iter().filter(|item| item["item"] == "explained").collect();
    assert_eq!((&explained[0]["of"], &explained[0]["why"]), (&json!(question.n), &json!("wait")), "{items:?}");
    assert_eq!((explained.len(), &explained[1]["why"]), (2, &json!("machine")), "{items:?}");

    // A person who has him answers for himself.
    let mut desk = node.desk("Lin").await;
    take(&mut desk).await;
    let claim = take(&mut desk).await.claim;
    soon("a person", page.wait_assigned()).await;
    soon("a question", page.send_text("are you a robot?")).await;
    let word = soon("a word", desk.send_text(&claim, "No, I am Lin.")).await;
    assert_eq!(told(&mut page).await.n, word.n, "nobody else spoke");
    soon("end", desk.end(&claim)).await;
    soon("the end", page.wait_ended()).await;
    assert_eq!(node.terminate().0.code(), Some(0));

    let log = dir.path().display().to_string();
    tidegate(["replay", &log]).ends(0, &[]);
    let out = tidegate(["outcomes", &log, "--json"]).ends(0, &[]).out;
    let report = &serde_json::from_str::<Value>(&out).expect("JSON")["tenants"][0];
    assert_eq!(report["all"]["explained"], json!({ "machine": 1, "wait": 1 }), "{report}");
}

#[tokio::test]
async fn a_machine_says_that_it_is_one_and_answers_the_next_question() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).arg("--ai").start();
    let address = node.address();
    let mut page = node.customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    assert!(soon("an assignment", page.wait_assigned()).await.ai);
    soon("a question", page.send_text("你是机器人吗？")).await;
    let said = told(&mut page).await;
    assert!(said.ai && said.text.contains("正在回复您的是智能助手，不是真人"), "{said:?}");
    soon("a question", page.send_text("How do I track my order?")).await;
    assert!(told(&mut page).await.text.contains("Track"), "the next answer is the next question's");
    // Durable, and not waited for: the answer may or may not be on the disk.
    soon("a question", page.send_text("Why did I get this answer?")).await;
    node.kill();
    let _node = Serve::at(dir.path(), &address).arg("--ai").start();
    page.cut();
    soon("resume", page.resume()).await;
    let said = told(&mut page).await;
    assert!(said.text.contains("comes nearest to your question"), "{said:?}");
    soon("a question", page.send_text("Do you ship abroad?")).await;
    assert!(told(&mut page).await.text.contains("European Union"), "answered once");
    soon("a wish", page.send_text("agent")).await;
    assert!(told(&mut page).await.text.contains("transferring you to a person"));
    soon("a question", page.send_text("why was I transferred?")).await;
    let said = told(&mut page).await;
    assert!(said.text.contains("because you asked for one. You are number 1 of 1"), "{said:?}");
}
