//! An AI agent of three nodes: it serves where the cell is led, and the next leader goes on in the middle of a talk.

use super::stand::Stand;
use crate::serve::talk::soon;
use std::path::Path;
use std::time::Duration;
use tidegate_channels::client::{Begin, ItemSeen, WebClient, WebEvent};
use tokio::time::sleep;

pub const AGENT: &str = r#"
[[tenant.ai]]
seat = 9
name = "Assistant"
faq = ["shop.toml"]
people = "people"
slots = 50
mode = "alone"
"#;

/// The next word of an agent.
async fn heard(page: &mut WebClient) -> ItemSeen {
    loop {
        if let WebEvent::Item(item) = soon("an answer", page.next_event()).await
            && item.kind == "agent"
        {
            return item;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ai_agent_goes_on_at_the_next_leader() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples");
    let read = |name: &str| std::fs::read_to_string(examples.join(name)).expect("an example");
    let mut stand = Stand::with(AGENT, &[("policy.toml", &read("ai/policy.toml")), ("shop.toml", &read("faq/shop.en.toml"))]);
    let mut leader = stand.leader();
    // Whoever comes before it is there is people's.
    let is_there = || stand.get(leader, "/v1/tenants/1/seats")["seats"][3]["presence"] == "ready";
    while !is_there() {
        sleep(Duration::from_millis(20)).await;
    }
    let mut page = stand.node((leader + 1) % 3).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    assert!(soon("an assignment", page.wait_assigned()).await.ai);
    soon("a question", page.send_text("How do I track my order?")).await;
    let mut said = vec![heard(&mut page).await];
    for question in ["Is shipping free?", "How do I return an item?"] {
        let next = (leader + 1) % 3;
        stand.kill(leader);
        page.move_to(&stand.node(next).base());
        soon("the page again", page.resume()).await;
        soon("a question over the leader's death", page.send_text(question)).await;
        said.push(heard(&mut page).await);
        stand.restart(leader);
        leader = tokio::task::block_in_place(|| stand.leader());
    }
    assert!(said.iter().all(|item| item.ai && item.text.starts_with("[Assistant] ")), "{said:?}");
    // Nothing was answered twice: whoever asks for everything sees three questions and three answers.
    let mut again = WebClient::connect(&stand.node(leader).base(), page.token(), 0).await.expect("a page");
    soon("a wish", page.send_text("agent")).await;
    let (mut asked, mut answered) = (0, 0);
    while asked < 4 {
        if let WebEvent::Item(item) = soon("an item", again.next_event()).await {
            (asked, answered) = (asked + u32::from(item.kind == "customer"), answered + u32::from(item.kind == "agent"));
        }
    }
    assert_eq!(answered, 3);
}

#[test]
fn a_leader_with_an_ai_agent_stops_without_a_majority() {
    let (policy, faq) = (include_str!("../../../examples/ai/policy.toml"), include_str!("../../../examples/faq/shop.en.toml"));
    let mut stand = Stand::with(AGENT, &[("policy.toml", policy), ("shop.toml", faq)]);
    let leader = stand.leader();
    stand.until(leader, "the AI agent", |_| stand.get(leader, "/v1/tenants/1/seats")["seats"][3]["presence"] == "ready");
    for (name, next) in [("STOP", 1), ("STOP", 2), ("TERM", 0)] {
        crate::support::node::signal(name, &stand.node((leader + next) % 3).pid());
    }
    let (status, log) = stand.wait(leader);
    assert!(status.success(), "{log}");
}
