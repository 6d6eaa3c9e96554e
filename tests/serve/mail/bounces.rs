//! A bounce that comes after the agent has moved on brings the conversation back to them.

use super::{Agent, Shop, WEI, field, letter, local, rows, site, threads};
use crate::serve::configured::Site;
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, eventually};
use serde_json::{Value, json};

const LI: &str = "li@customer.example";
const SUPPLIER: &str = "sales@supplier.example";

/// A delivery report which says that the message `sent` did not reach `recipient`.
fn report(id: &str, sent: &str, recipient: &str) -> String {
    let parts = format!(
        "--b\n\nNot delivered.\n--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mx.customer.example\n\n\
         Final-Recipient: rfc822; {recipient}\nAction: failed\nStatus: 5.1.1\n\
         --b\nContent-Type: text/rfc822-headers\n\nMessage-ID: {}\n--b--",
        field(sent, "Message-ID")
    );
    letter("MAILER-DAEMON@customer.example", id, &["Content-Type: multipart/report; boundary=b", "Subject: Undelivered"], &parts)
}

async fn snooze(agent: &mut Agent) {
    soon("the snooze", agent.desk.act(json!({ "type": "snooze", "claim": agent.claim.claim }))).await;
}

fn wakes(shop: &Shop, conversation: &str) -> Vec<Value> {
    shop.items(conversation).iter().filter(|item| item["item"] == "woken").map(|item| item["why"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bounce_after_the_end_reopens_the_conversation_for_the_sender() {
    let mut servers = MailServers::with(&["smtpd_reject_unlisted_recipient = no"]);
    servers.stop_postfix();
    let shop = Shop::open(&servers.mailbox(""));
    servers.put(1, letter("gone@nowhere.example", "a", &[], "Where is my parcel?").as_bytes(), false);
    let mut wang = shop.node.desk("Wang").await;
    let first = take(&mut wang).await;
    soon("a reply", wang.send_text(&first.claim, "It ships today.")).await;
    soon("the end", wang.end(&first.claim)).await;
    soon("wrap-up", wang.wrap_up(&first.claim, "solved")).await;
    // Chen is more skilled.
    let _chen = shop.node.desk("Chen").await;
    servers.start_postfix();
    let second = take(&mut wang).await;
    assert_eq!((&second.conversation, second.contact > first.contact), (&first.conversation, true));
    assert_eq!(shop.contacts()[0]["offers"], 1, "nobody else was asked first");
    shop.counted("inbound/bounced", 1);
    assert_eq!(shop.items(&first.conversation).iter().filter(|item| item["item"] == "undelivered").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_customers_bounce_makes_the_answer_owed_and_it_wakes_once() {
    let shop = Shop::asynchronous(&local(""));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    let conversation = agent.claim.conversation.clone();
    let n = shop.reply(&agent, &json!({ "to": [LI, WEI], "bcc": ["boss@shop.example"] }));
    let reply = shop.sent(1).remove(0);
    let forward = shop.reply(&agent, &json!({ "to": [SUPPLIER], "forward": true }));
    let forwarded = shop.sent(2).into_iter().find(|raw| *raw != reply).expect("the forward");
    shop.delivery(&agent, &forward, "sent");
    snooze(&mut agent).await;
    let results = || {
        let shown = shop.view(&conversation, &n);
        json!([
            shown["delivery"],
            shown["recipients"].as_array().expect("results").iter().map(|one| &one["delivery"]).collect::<Vec<_>>()
        ])
    };

    shop.post(&report("1", &reply, LI));
    assert_eq!((results(), wakes(&shop, &conversation)), (json!(["sent", ["recipient", "sent", "sent"]]), vec![]));

    shop.post(&report("2", &forwarded, SUPPLIER));
    agent.resume().await;
    assert_eq!(shop.view(&conversation, &forward)["recipients"], json!([{ "address": SUPPLIER, "delivery": "recipient" }]));
    // This is refused while an answer is owed.
    snooze(&mut agent).await;

    shop.post(&report("3", &reply, WEI));
    agent.resume().await;
    assert_eq!(results(), json!(["recipient", ["recipient", "recipient", "sent"]]));
    let refusal = agent.desk.act(json!({ "type": "snooze", "claim": agent.claim.claim })).await.expect_err("an answer is owed");
    assert!(format!("{refusal:?}").contains("answer-owed"), "{refusal:?}");
    shop.reply(&agent, &json!({}));
    snooze(&mut agent).await;
    shop.post(&report("4", &reply, WEI));
    assert_eq!(wakes(&shop, &conversation), ["third_party", "bounce"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bounce_does_not_wait_for_the_seats_next_agent() {
    let shop = Shop::asynchronous(&local(""));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    shop.reply(&agent, &json!({}));
    let reply = shop.sent(1).remove(0);
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    for (method, body) in [("DELETE", ""), ("PUT", r#"{"name": "Zhao", "skills": {"support": 9}}"#)] {
        let answer = shop.node.admin_request(method, "/v1/tenants/1/agents/2", Site::ADMIN, "application/json", body);
        assert!(answer.status < 300, "{}", answer.text);
    }
    let mut wang = shop.node.desk("Wang").await;
    shop.post(&report("1", &reply, WEI));
    assert_eq!(take(&mut wang).await.conversation, agent.claim.conversation);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bounce_reopens_a_conversation_that_has_left_memory_in_its_own_queue() {
    let site = site(&local("send.retry_hours = 1\nroute = [{ from = 'wei@customer.example', queue = 'sales' }]"));
    site.edit("policy.toml", "name = \"shop\"", "name = \"shop\"\nidle_close_after = \"10min\"");
    let shop = Shop::of(site);
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    shop.delivery(&agent, &shop.reply(&agent, &json!({})), "sent");
    let reply = shop.sent(1).remove(0);
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    let shop = shop.hurry(1_000).await;
    let get = |path: &str| shop.get(path);
    eventually("the conversation's end", || (get("/v1/status")["ready"] == true && threads(get).is_empty()).then_some(()));
    shop.post(&report("1", &reply, WEI));
    let contact = &rows(get, "contacts", "contacts")[0];
    assert_eq!([&contact["conversation"], &contact["queue"]], [agent.claim.conversation.as_str(), "sales"]);
}
