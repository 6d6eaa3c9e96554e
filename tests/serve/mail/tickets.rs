//! Tickets whose customer answers by e-mail.

use super::chat::{inbox, visitor};
use super::{Shop, WEI, field, letter, local, site, soon, take};
use crate::serve::conversations::returned;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn its_agent_reads_the_thread_and_their_reply_continues_it() {
    let site = site(&local(""));
    site.edit("policy.toml", "wrap_up = \"30s\"", "async = true");
    site.edit("policy.toml", "[desk]", "[[order_kind]]\nname = 'refund'\nqueue = 'support'\n\n[desk]");
    let shop = Shop::of(site);
    shop.post(&letter(&format!("Wei Li <{WEI}>"), "a", &[], "The lid is broken."));
    let super::Agent { mut desk, claim } = shop.serve().await;
    soon("a ticket", desk.act(json!({ "type": "order", "claim": claim.claim, "kind": "refund" }))).await;
    let ticket = take(&mut desk).await;
    soon("the end", desk.end(&claim.claim)).await;

    let others = shop.desk("Chen", "GET", &format!("history?conversation={}", ticket.conversation), &Value::Null).json();
    assert_eq!(others["others"][0]["conversation"], claim.conversation);
    let mine = shop.desk("Chen", "GET", "conversations?list=mine&summaries_since=0", &Value::Null).json();
    assert!(mine["conversations"][0]["customer_name"].as_str().is_some_and(|name| name.contains("Wei")), "{mine}");

    soon("a reply", desk.send_text(&ticket.claim, "Which card was it?")).await;
    let sent = shop.sent(1).remove(0);
    assert!(sent.contains("Which card was it?") && sent.contains(WEI), "{sent}");
    assert_eq!(field(&sent, "In-Reply-To"), "<a@customer.example>");
    soon("a snooze", desk.snooze(&ticket.claim, None)).await;
    shop.post(&letter(WEI, "b", &[&format!("References: {}", field(&sent, "Message-ID"))], "The Visa."));
    assert_eq!(returned(&mut desk).await.conversation, ticket.conversation);
    let answer = shop.items(&ticket.conversation).into_iter().rfind(|item| item["item"] == "from_customer").expect("the answer");
    assert!(answer["text"].as_str().is_some_and(|text| text.contains("The Visa.")), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitors_answer_by_mail_is_one_piece_of_work_and_overdue_until_it_is_answered() {
    let site = site(&(inbox("delay_s = 1") + &local("")));
    site.edit("policy.toml", "wrap_up = \"30s\"", "async = true");
    site.edit("policy.toml", "[desk]", "[[order_kind]]\nname = 'refund'\nqueue = 'support'\n\n[desk]");
    let shop = Shop::of(site);
    let overdue = || crate::serve::history::get(&shop.node.base(), "reports/overdue?within_s=0")["rows"].take();
    let _page = visitor(&shop.node, json!({ "email": WEI })).await;
    let super::Agent { mut desk, claim } = shop.serve().await;
    soon("a ticket", desk.act(json!({ "type": "order", "claim": claim.claim, "kind": "refund" }))).await;
    let ticket = take(&mut desk).await;
    soon("the end", desk.end(&claim.claim)).await;
    assert_eq!(overdue(), json!([]), "its customer has not written in it");

    soon("a reply", desk.send_text(&ticket.claim, "Which card was it?")).await;
    soon("a snooze", desk.snooze(&ticket.claim, None)).await;
    let sent = shop.sent(1).remove(0);
    shop.post(&letter(WEI, "b", &[&format!("In-Reply-To: {}", field(&sent, "Message-ID"))], "The Visa."));
    let woken = returned(&mut desk).await;
    let rows = overdue();
    assert_eq!((rows.as_array().map(Vec::len), &rows[0]["conversation"]), (Some(1), &json!(ticket.conversation)), "{rows}");
    assert!(rows[0]["ticket_due"].is_string(), "{rows}");
    let of_channel = |kind| crate::serve::history::get(&shop.node.base(), &format!("reports/overdue?within_s=0&channel={kind}"));
    let listed = ["web", "email"].map(|kind| of_channel(kind)["rows"].as_array().map(Vec::len));
    assert_eq!(listed, [Some(1), Some(0)], "it has the channel of its customer's conversation");
    assert_eq!(shop.items(&claim.conversation).iter().filter(|item| item["item"] == "began").count(), 1);

    soon("a reply", desk.send_text(&woken.claim, "It is on its way.")).await;
    assert_eq!(overdue(), json!([]));
}
