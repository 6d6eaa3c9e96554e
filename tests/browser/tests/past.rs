//! A customer's other conversations on his agent's desk: there when they are proved to be his, read at a press, gone when that is taken
//! back, and never on his own page.

use crate::support::{AWAKE, pictures};
use crate::talk::{post, served};
use serde_json::json;
use tidegate_browser::{Browser, Node};
use tidegate_channels::client::http::send;

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_reads_what_his_customer_said_elsewhere_and_the_customer_does_not() {
    let node = Node::start().await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let headers = [("content-type", "application/json")];
    let asked = json!({"inbox": "shop"}).to_string().into_bytes();
    let (_, session) = send(node.base(), "POST", "/v1/web/sessions", &headers, asked).await.expect("an answer");
    let token = session["token"].as_str().expect("a token");
    for (act, body) in
        [("messages", json!({"client_msg_id": "m", "text": "my order is 618"})), ("leave", json!({"client_msg_id": "l"}))]
    {
        assert_eq!(post(&node, token, act, &body).await.0, 200);
    }
    let (customer, agent) = served(&browser, &node, node.base()).await;
    assert_eq!(browser.ask("document.querySelector('.past')").await, json!(null), "a stranger has no past");

    let here = browser.ask("document.querySelector('.row[data-conversation]').dataset.conversation").await;
    let phone = json!({"by": "phone", "value": "+8613800138000"}).to_string();
    let mut known = json!(null);
    for conversation in [&session["conversation"], &here] {
        let path = format!("/v1/tenants/1/conversations/{}/identities", conversation.as_str().expect("an id"));
        known = node.say("POST", &path, &phone).await;
    }
    assert_eq!(known["linked"][0]["conversation"], session["conversation"], "{known}");
    browser.until("document.querySelector('.log .past button')").await;
    browser.press(".log .past button").await;
    browser.until("document.querySelector('.log .past [data-kind=customer] p')?.textContent === 'my order is 618'").await;
    pictures(&browser, "desk-past").await;
    browser.switch(&customer).await;
    assert_eq!(browser.ask("document.body.textContent.includes('618')").await, false);

    let identity = known["identities"][0]["identity"].as_str().expect("an id");
    let path = format!("/v1/tenants/1/conversations/{}/identities/{identity}", here.as_str().expect("an id"));
    assert_eq!(node.say("DELETE", &path, "").await["linked"], json!([]));
    browser.switch(&agent).await;
    browser.until("!document.querySelector('.past') && !document.body.textContent.includes('618')").await;
    browser.end().await;
}
