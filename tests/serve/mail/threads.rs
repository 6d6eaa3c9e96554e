//! Which conversation a message joins, where it is routed, who may read it, and how it is erased.

use super::{Shop, WEI, letter, local, rows, site, text, threads};
use crate::serve::configured::Site;
use crate::serve::erased::{SAID, assert_nothing_plain};
use crate::serve::talk::{soon, take};
use crate::support::mail::eventually;
use serde_json::{Value, json};
use tidegate_channels::client::DeskEvent;
use tidegate_email::Message;

#[tokio::test(flavor = "multi_thread")]
async fn references_and_tokens_join_a_thread_and_guesses_do_not() {
    let shop = Shop::open(&local(""));
    let thief = "thief@customer.example";
    shop.post(&letter(WEI, "first", &[], "1"));
    shop.reply(&shop.serve().await, &json!({}));
    let ours = Message::parse(shop.sent(1)[0].as_bytes()).expect("readable").id.expect("an id");
    let (head, tail) = ours.split_at(ours.find('@').expect("a domain") - 3);
    let forged = format!("In-Reply-To: <{head}{}{}>", if tail.starts_with('a') { 'b' } else { 'a' }, &tail[1..]);
    let (first, failed) = ("References: <first@customer.example>", "Authentication-Results: mx.shop.example; dmarc=fail");
    shop.post(&letter(WEI, "b", &["Subject: Re: Order"], "a reply without references"));
    let shop = shop.restart();
    shop.post(&letter("WEI@Customer.example", "c", &[first, "Subject: Changed"], "by references"));
    shop.post(&letter("colleague@customer.example", "d", &[&format!("In-Reply-To: <{ours}>")], "by the token"));
    shop.post(&letter(WEI, "e", &[], "2 the same subject"));
    shop.post(&letter(thief, "f", &[first], "3 a guessed id"));
    shop.post(&letter(thief, "g", &[&forged], "4 a guessed token"));
    shop.post(&letter(WEI, "h", &[failed, first], "5 a forged sender"));
    let threads = shop.threads();
    assert_eq!(threads[0], ["Order\n\n1", "a reply without references", "by references", "by the token"]);
    assert_eq!(threads.iter().map(Vec::len).collect::<Vec<_>>(), [4, 1, 1, 1, 1], "{threads:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_thread_goes_on_with_its_history_and_knows_its_messages() {
    let site = site(&local("send.retry_hours = 1"));
    site.edit("policy.toml", "name = \"shop\"", "name = \"shop\"\nidle_close_after = \"10min\"");
    let (shop, first) = (Shop::of(site), letter(WEI, "first", &[], "Hello"));
    shop.post(&first);
    let mut agent = shop.serve().await;
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    let shop = shop.hurry(400).await;
    let get = |path: &str| shop.get(path);
    eventually("the conversation's end", || (get("/v1/status")["ready"] == true && threads(get).is_empty()).then_some(()));
    shop.post(&first);
    assert!(rows(get, "contacts", "contacts").is_empty(), "a late repeat");
    shop.post(&letter(WEI, "second", &["References: <first@customer.example>"], "One more thing"));
    assert_eq!(rows(get, "contacts", "contacts")[0]["conversation"], agent.claim.conversation);
    assert_eq!(threads(get), [["Order\n\nHello", "One more thing"]]);
}

#[test]
fn a_rule_for_a_sender_matches_reply_to_unless_one_names_from() {
    let rules = "route = [{ from = '@customer.example', class = 'gold' }, { from = 'bo@partner.example', queue = 'sales' }]";
    let shop = Shop::open(&local(rules));
    let reply_to = format!("Reply-To: {WEI}");
    shop.post(&letter("portal@partner.example", "a", &[&reply_to], "Sent by a form"));
    shop.post(&letter("bo@partner.example", "b", &[&reply_to], "Sent by Bo"));
    let routed: Value = shop.contacts().iter().map(|own| json!([own["queue"], own["class"]])).collect();
    assert_eq!(routed, json!([["support", "gold"], ["sales", "regular"]]));
}

#[test]
fn rules_route_by_address_subject_and_language() {
    let rules = "aliases = ['sales@shop.example']
        route = [
          { to = 'sales@shop.example', queue = 'sales' },
          { subject = ['urgent', '加急'], class = 'gold' },
          { language = 'en', skills = { english = 3 } },
        ]";
    let shop = Shop::open(&local(rules));
    shop.post(&letter(WEI, "a", &["Cc: Sales@shop.example"], "请报价"));
    shop.post(&letter(WEI, "b", &["Subject: 【加急】退款"], "请退款"));
    shop.post(&letter(WEI, "c", &[], "My parcel has not arrived yet. Could you look for it, please?"));
    shop.post(&letter(WEI, "d", &[], "我的包裹还没到"));
    let routed: Vec<_> = shop.contacts().iter().map(|own| json!([own["queue"], own["class"], own["skills"]])).collect();
    let plain = |queue, class| json!([queue, class, null]);
    assert_eq!(
        routed,
        [
            plain("sales", "regular"),
            plain("support", "gold"),
            json!(["support", "regular", { "english": 3 }]),
            plain("support", "regular")
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_goes_to_the_last_agent() {
    let shop = Shop::open(&local(""));
    shop.post(&letter(WEI, "first", &[], "Hello"));
    let mut wang = shop.node.desk("Wang").await;
    let claim = take(&mut wang).await;
    soon("a reply", wang.send_text(&claim.claim, "Which order?")).await;
    soon("the end", wang.end(&claim.claim)).await;
    soon("wrap-up", wang.wrap_up(&claim.claim, "solved")).await;
    // Chen is more skilled.
    let _chen = shop.node.desk("Chen").await;
    shop.post(&letter(WEI, "second", &["References: <first@customer.example>"], "SF-1042"));
    let mut event = soon("an offer", wang.next_event()).await;
    while !matches!(event, DeskEvent::Offered(_)) {
        event = soon("an offer", wang.next_event()).await;
    }
    assert_eq!(shop.contacts()[0]["offers"], 1, "nobody else was asked first");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_is_encrypted_read_only_by_its_agent_and_erased() {
    let shop = Shop::open(&local(""));
    let body = format!("--b\n\n{}\n--b\nContent-Disposition: attachment; filename={}\n\n{}\n--b--", SAID[0], SAID[2], SAID[3]);
    let checks = "Authentication-Results: mx.shop.example; spf=pass; dkim=fail; dmarc=pass";
    shop.post(&letter(WEI, "a", &[checks, "Content-Type: multipart/mixed; boundary=b", &format!("Subject: {}", SAID[4])], &body));
    let agent = shop.serve().await;
    let conversation = &agent.claim.conversation;
    let n = shop.last_mail(conversation);
    shop.delivery(&agent, &shop.reply(&agent, &json!({ "text": SAID[1] })), "sent");
    assert_eq!(shop.view(conversation, &n)["checks"], json!({ "spf": "pass", "dkim": "fail", "dmarc": "pass" }));
    let attachment = |name| shop.desk(name, "GET", &format!("mail/{conversation}/{n}/1"), &Value::Null);
    assert_eq!(attachment("Chen").text, SAID[3]);
    attachment("Wang").problem(404, "unknown");
    let reply = json!({ "id": "1", "answers": { "conversation": conversation, "n": n }, "to": [WEI], "subject": "", "text": "x" });
    assert!(text(&shop.desk("Wang", "POST", "mailboxes/support/messages", &reply).json()["type"]).ends_with("claim-gone"));
    assert_nothing_plain(&shop.site.path("data"));
    let erase = format!("/v1/tenants/1/conversations/{conversation}/erase");
    assert_eq!(shop.node.admin_request("POST", &erase, Site::ADMIN, "application/json", "{}").status, 200);
    attachment("Chen").problem(404, "unknown");
    let items = json!(shop.items(conversation)).to_string();
    assert!(SAID.iter().all(|words| !items.contains(words)), "{items}");
}
