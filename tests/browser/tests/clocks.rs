//! What the pages say about time: waits that run while nothing happens, and opening hours.

use crate::support::{AWAKE, ENTER, LIVE, assert_is_no_longer, chat, desk, pictures, says};
use crate::talk::waits;
use serde_json::json;
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::client::http::send;

/// Waits until the m:ss in an element has grown by two seconds.
async fn runs(browser: &Browser, selector: &str) {
    let seconds = format!(
        "((found) => found && 1 + found[1] * 60 + Number(found[2]))(document.querySelector({selector:?})?.textContent.match(/(\\d+):(\\d\\d)/))"
    );
    let first = browser.until(&seconds).await;
    browser.until(&format!("{seconds} >= {first} + 2")).await;
}

async fn wall(browser: &Browser, node: &Node) {
    browser.size(1920, 1080).await;
    browser.go(&format!("{}/wall/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until(LIVE).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn waits_keep_running_when_nothing_happens() {
    // No relaxation step may come due: that would be an event.
    let policy = patient().replace("lasts = \"20s\"", "lasts = \"9min\"").replace("lasts = \"40s\"", "lasts = \"9min\"");
    let node = Node::with("127.0.0.1:0", CONFIG, &policy, &[]).await;
    let browser = Browser::start(1920, 1080, AWAKE).await;
    wall(&browser, &node).await;
    let began = Instant::now();
    waits(&node).await;
    let before = node.ask("/v1/tenants/1/queues").await["at_ms"].as_u64();
    runs(&browser, "[data-figure=oldest]").await;
    assert_is_no_longer(&browser.ask("document.querySelector('[data-figure=oldest]').textContent").await, began);
    assert!(node.ask("/v1/tenants/1/queues").await["at_ms"].as_u64() > before);
    desk(&browser, node.base(), node.agent(0)).await;
    browser.press("#ready").await;
    runs(&browser, ".offer .soft").await;
    browser.end().await;
}

/// A node whose sales queue opens only on the third day from now at 09:00 UTC, and that time.
async fn closed_node(settings: &str) -> (Node, u64) {
    let day = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs() / 86_400 + 3;
    let weekday = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"][(day % 7) as usize];
    let policy = patient()
        .replace("[[queue]]\nname = \"sales\"\n", &format!("[[queue]]\nname = \"sales\"\nhours = \"office\"\n{settings}\n"));
    let hours = format!("\n[[hours]]\nname = \"office\"\nzone = \"UTC\"\nopen = {{ {weekday} = \"09:00-10:00\" }}\n");
    (Node::with("127.0.0.1:0", CONFIG, &(policy + &hours), &[]).await, (day * 24 + 9) * 3_600_000)
}

/// Waits until the notice has these words and names this day and time, as the page's language writes them.
async fn says_closed(browser: &Browser, words: &str, opens_at: u64) {
    let names_the_time = format!(
        "[{{ month: 'long', day: 'numeric' }}, {{ hour: '2-digit', minute: '2-digit', hourCycle: 'h23' }}]
            .every((part) => document.querySelector('.closed').textContent.includes(new Intl.DateTimeFormat(document.documentElement.lang, part).format({opens_at})))"
    );
    browser.until(&format!("{} && {names_the_time}", says(".closed", words))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outside_opening_hours_the_customer_is_told_until_when_and_counted_once() {
    let (node, opens_at) = closed_node("").await;
    let browser = Browser::start(800, 800, AWAKE).await;
    chat(&browser, node.base()).await;
    says_closed(&browser, "We are closed until", opens_at).await;
    browser.keys("#field", &format!("Where is my parcel?{ENTER}")).await;
    browser.until(&says("ol li:last-child", "We were closed, so no agent received this.")).await;
    browser.keys("#field", &format!("Hello?{ENTER}")).await;
    assert_eq!(browser.ask("document.getElementById('field').value").await, "Hello?", "kept, and not refused again");
    assert_eq!(browser.ask(&says("main", "start a new chat")).await, false);
    pictures(&browser, "chat-closed").await;
    browser.go(&format!("{}/chat/?inbox=shop&lang=zh", node.base())).await;
    says_closed(&browser, "现在是非服务时间", opens_at).await;

    wall(&browser, &node).await;
    browser.until("document.querySelector('[data-figure=closed]')?.textContent === '1'").await;
    pictures(&browser, "wall-closed").await;
    let bearer = format!("Bearer {}", node.admin());
    let metrics = "return fetch('/metrics', { headers: { authorization: arguments[0] } }).then((answer) => answer.text())";
    let metrics = browser.run(metrics, vec![json!(bearer)]).await;
    let counted = "tidegate_contacts_refused_total{tenant=\"1\",reason=\"closed\"} 1\n";
    assert!(metrics.as_str().is_some_and(|text| text.contains(counted)), "{metrics}");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_queue_that_takes_messages_says_so_and_so_does_a_full_one() {
    let (node, opens_at) = closed_node("closed = \"wait\"\nlength_max = 1").await;
    let first = format!("Bearer {}", waits(&node).await);
    for (query, status, open) in [("", 200, json!(false)), ("?queue=support", 200, json!(true)), ("?q=1", 400, json!(null))] {
        let answer = send(node.base(), "GET", &format!("/v1/web/hours{query}"), &[("authorization", &first)], Vec::new()).await;
        let (got, body) = answer.expect("an answer");
        assert_eq!((got, &body["open"]), (status, &open), "{query}: {body}");
    }
    let browser = Browser::start(800, 800, AWAKE).await;
    chat(&browser, node.base()).await;
    says_closed(&browser, "Leave a message", opens_at).await;
    browser.keys("#field", &format!("Hello{ENTER}")).await;
    browser.until(&says("ol", "Our queue is full")).await;
    browser.end().await;
}
