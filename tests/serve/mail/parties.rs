//! Who gets which letter: third parties, forwards, blind copies, two mailboxes, and merged threads.

use super::{Agent, POST_TOKEN, Shop, WEI, field, letter, local, text};
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, eventually};
use serde_json::{Value, json};
use tidegate_email::Message;

const LI: &str = "li@customer.example";
const DEPOT: &str = "depot@customer.example";
const AUDIT: &str = "audit@customer.example";

fn second_mailbox(more: &str) -> String {
    format!(
        "\n[[tenant.email]]\nname = 'trade'\naccount = 26\naddress = 'sales@shop.example'\nqueue = 'support'\n\
         post_token_file = 'post.token'\nsend.directory = 'sent'\n{more}\n"
    )
}

fn post_to_second(shop: &Shop, raw: &str) {
    assert_eq!(shop.node.admin_request("POST", "/v1/mail/trade", POST_TOKEN, "message/rfc822", raw).status, 204);
}

fn thread(shop: &Shop, conversation: &str) -> Value {
    let answer = shop.desk("Chen", "GET", &format!("threads/{conversation}"), &Value::Null);
    assert_eq!(answer.status, 200, "{}", answer.text);
    answer.json()
}

fn column<'a>(rows: &'a Value, key: &str) -> Vec<&'a str> {
    rows.as_array().expect("rows").iter().map(|row| text(&row[key])).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forward_takes_the_attachments_and_the_answer_to_it_never_reaches_the_customer() {
    let servers = MailServers::start();
    let shop = Shop::asynchronous(&servers.mailbox(""));
    let files = json!({ "照片.bin": "00ff0a", "passport.bin": "01" });
    servers.send(&json!({ "text": "The lid is cracked.", "attachments": files, "headers": { "Subject": "Lamp", "Cc": LI } }));
    let mut agent = shop.serve().await;
    let conversation = agent.claim.conversation.clone();
    let send = |fields: Value| {
        let mut body = json!({ "id": fields.to_string().len().to_string(), "answers": { "conversation": conversation } });
        body.as_object_mut().expect("an object").extend(fields.as_object().expect("an object").clone());
        shop.desk("Chen", "POST", "mailboxes/support/messages", &body)
    };
    let attachments = shop.view(&conversation, &shop.last_mail(&conversation))["attachments"].clone();
    let photo = column(&attachments, "name").iter().position(|name| *name == "照片.bin").expect("the photo") + 1;
    for (fields, at) in [
        (json!({ "forward": true }), "/to"),
        (json!({ "forward": true, "to": [DEPOT], "forward_attachments": [3] }), "/forward_attachments"),
        (json!({ "text": "x", "bcc": ["a\r\nb@customer.example"] }), "/bcc"),
        (json!({ "text": "x", "cc": [DEPOT], "quote": true }), "/quote"),
        (json!({ "text": "x", "bcc": [DEPOT], "quote": true }), "/quote"),
    ] {
        assert_eq!(send(fields).json()["field"], at);
    }

    assert_eq!(send(json!({ "forward": true, "to": [DEPOT], "forward_attachments": [photo], "text": "Any lids?" })).status, 200);
    let forward = servers.read(DEPOT, 1);
    assert_eq!([&forward["headers"]["subject"], &forward["attachments"]], [&json!("Fwd: Lamp"), &json!({ "照片.bin": "00ff0a" })]);
    assert!([WEI, "The lid is cracked."].iter().all(|words| text(&forward["text"]).contains(words)), "{forward}");
    let snooze = json!({ "type": "snooze", "claim": agent.claim.claim });
    agent.desk.act(snooze.clone()).await.expect_err("a forward does not answer the customer");

    let sent = send(json!({ "text": "We are asking.", "bcc": [AUDIT] })).json();
    for address in [WEI, AUDIT] {
        let got = servers.read(address, 1);
        assert_eq!((&got["headers"]["to"], &got["dkim"]), (&json!(WEI), &json!(true)));
        assert!(!text(&got["text"]).contains("cracked"), "the blind copy was not on the customer's letter: {got}");
    }
    assert!(!std::fs::read_to_string(&servers.received(WEI)[0]).expect("read").contains(AUDIT));
    assert_eq!(shop.view(&conversation, &sent["n"])["bcc"], json!([AUDIT]));
    soon("the snooze", agent.desk.act(snooze)).await;

    servers.send(&json!({ "answers": forward["file"], "text": "They cost 4 pounds.", "headers": { "From": DEPOT } }));
    agent.resume().await;
    let theirs = json!({ "conversation": conversation, "n": shop.last_mail(&conversation) });
    assert_eq!(send(json!({ "answers": theirs, "to": [WEI], "text": "x", "quote": true })).json()["field"], "/quote");
    assert_eq!(send(json!({ "text": "A lid is on its way.", "cc": [LI] })).status, 200);
    let last = servers.read(WEI, 2);
    assert!(text(&last["text"]).contains("cracked") && !last.to_string().contains("4 pounds"), "{last}");

    let shown = thread(&shop, &conversation);
    assert_eq!(column(&shown["parties"], "address"), [WEI, LI, DEPOT, AUDIT]);
    assert_eq!(column(&shown["parties"], "role"), ["customer", "copied", "third_party", "third_party"]);
    assert_eq!(
        column(&shown["messages"], "kind"),
        ["from_customer", "to_third_party", "to_customer", "from_third_party", "to_customer"]
    );
    shop.desk("Wang", "GET", &format!("threads/{conversation}"), &Value::Null).problem(404, "unknown");
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_answers_a_forward_does_not_become_the_customer() {
    let shop = Shop::open(&local(""));
    shop.post(&letter("noreply@forms.example", "a", &[], "Ring me."));
    let agent = shop.serve().await;
    shop.reply(&agent, &json!({ "to": [DEPOT], "forward": true }));
    shop.post(&letter(DEPOT, "b", &[&format!("In-Reply-To: {}", field(&shop.sent(1)[0], "Message-ID"))], "That is Wei."));
    shop.reply(&agent, &json!({ "to": [WEI] }));
    let parties = &thread(&shop, &agent.claim.conversation)["parties"];
    assert_eq!((column(parties, "address"), column(parties, "role")), (vec![WEI, DEPOT], vec!["customer", "third_party"]));
}

#[test]
fn one_letter_to_two_mailboxes_is_acknowledged_once() {
    let acknowledgement = "acknowledgement = 'We have your message.'";
    let shop = Shop::open(&(local(acknowledgement) + &second_mailbox(acknowledgement)));
    let acknowledged = || {
        let items = shop.contacts().into_iter().flat_map(|contact| shop.items(text(&contact["conversation"])));
        items.filter(|item| item["item"] == "explained").count()
    };
    let raw = letter(WEI, "a", &["Cc: sales@shop.example"], "Hello");
    shop.post(&raw);
    post_to_second(&shop, &raw);
    assert_eq!((shop.contacts().len(), acknowledged()), (2, 1));
    post_to_second(&shop, &letter(WEI, "b", &[], "A question for the trade desk"));
    assert_eq!(acknowledged(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn later_letters_to_a_merged_thread_arrive_in_the_other_even_in_another_mailbox() {
    let shop = Shop::open(&(local("") + &second_mailbox("")));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let Agent { mut desk, claim: kept } = shop.serve().await;
    // Wei's second thread is not linked to the first, so only the merge lets Chen read it.
    let by_form = |id, more: &str, words| letter("form@shop.example", id, &[&format!("Reply-To: {WEI}"), more], words);
    let second = by_form("b", "Subject: Lamp", "And the shade?");
    post_to_second(&shop, &second);
    let merged = take(&mut desk).await;
    shop.post(&letter(LI, "c", &[], "Hello"));
    let stranger = take(&mut desk).await;
    let merge =
        |agent, from: &str, into: &str| shop.desk(agent, "POST", &format!("threads/{from}/merge"), &json!({ "into": into }));
    let (from, into) = (&merged.conversation, &kept.conversation);
    assert_eq!(merge("Chen", from, from).json()["field"], "/into");
    assert_eq!(merge("Chen", from, &stranger.conversation).json()["field"], "/into");
    assert!(text(&merge("Wang", from, into).json()["type"]).ends_with("claim-gone"));
    assert_eq!([merge("Chen", from, into).status, merge("Chen", from, into).status], [204, 204]);
    assert!(shop.items(from).iter().any(|item| item["item"] == "ended" && item["exit"] == "cancelled"), "{:?}", shop.items(from));
    // Whoever has the kept thread reads the merged one.
    let mut wang = shop.node.desk("Wang").await;
    soon("the transfer", desk.transfer_to_seat(&kept.claim, "3")).await;
    assert_eq!(&take(&mut wang).await.conversation, into);

    post_to_second(&shop, &second);
    post_to_second(&shop, &by_form("d", "References: <b@customer.example>", "Blue, please."));
    assert!(shop.contacts().iter().all(|contact| contact["conversation"] != **from));
    let shown = shop.desk("Wang", "GET", &format!("threads/{into}"), &Value::Null).json();
    assert_eq!(column(&shown["messages"], "text"), ["Order\n\nWhere is my lamp?", "Lamp\n\nAnd the shade?", "Blue, please."]);
    assert_eq!(column(&shown["messages"], "conversation"), [into, from, into]);
    let n = &shown["messages"][1]["mail"];
    assert_eq!(shop.desk("Wang", "GET", &format!("mail/{from}/{n}"), &Value::Null).json()["subject"], "Lamp");
    shop.desk("Lin", "GET", &format!("mail/{from}/{n}"), &Value::Null).problem(404, "unknown");
    let answer = json!({ "id": "1", "answers": { "conversation": from, "n": n }, "text": "It comes too." });
    assert_eq!(shop.desk("Wang", "POST", "mailboxes/support/messages", &answer).json()["conversation"], **into);
    assert!(Message::parse(shop.sent(1)[0].as_bytes()).expect("readable").text.contains("> And the shade?"));
}

fn merge_as_chen(shop: &Shop, from: &str, into: &str) -> u16 {
    shop.desk("Chen", "POST", &format!("threads/{from}/merge"), &json!({ "into": into })).status
}

fn assignment(shop: &Shop, conversation: &str) -> Value {
    shop.get(&format!("/v1/tenants/1/conversations/{conversation}"))["contact"]["assignment"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pending_thread_wakes_owes_and_answers_the_letter_that_is_merged_into_it() {
    let shop = Shop::asynchronous(&(local("") + &second_mailbox("")));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    let (into, first) = (agent.claim.conversation.clone(), shop.last_mail(&agent.claim.conversation));
    shop.reply(&agent, &json!({}));
    let mut seen = shop.sent(1);
    soon("the snooze", agent.desk.act(json!({ "type": "snooze", "claim": agent.claim.claim }))).await;
    post_to_second(&shop, &letter(WEI, "b", &["Subject: Stop"], "Cancel my order."));
    let from = take(&mut agent.desk).await.conversation;
    let since = assignment(&shop, &from)["unanswered_since_ms"].clone();
    assert!(since.is_u64());
    assert_eq!([merge_as_chen(&shop, &from, &into), merge_as_chen(&shop, &from, &into)], [204, 204]);
    agent.resume().await;
    let kept = assignment(&shop, &into);
    assert_eq!((&kept["answer_owed"], &kept["unanswered_since_ms"]), (&json!(true), &since));
    let notices: Vec<_> =
        shop.items(&into).into_iter().filter(|item| item["item"] == "merged").map(|item| item["due_ms"].clone()).collect();
    assert_eq!(notices, [since]);
    let snooze = json!({ "type": "snooze", "claim": agent.claim.claim });
    agent.desk.act(snooze.clone()).await.expect_err("an answer is owed");
    let overdue = || shop.get("/v1/tenants/1/reports/overdue?within_s=1").to_string();
    eventually("only the surviving thread to be overdue", || {
        Some(overdue()).filter(|all| all.contains(&into) && !all.contains(&from))
    });

    let mut next = || {
        let new = shop.sent(seen.len() as u64 + 1).into_iter().find(|raw| !seen.contains(raw)).expect("another reply");
        seen.push(new.clone());
        field(&new, "In-Reply-To").to_owned()
    };
    soon("a plain reply", agent.desk.send_text(&agent.claim.claim, "It is cancelled.")).await;
    assert_eq!(next(), "<b@customer.example>");
    let answer = |id: &str, answers: Value| {
        shop.desk("Chen", "POST", "mailboxes/support/messages", &json!({ "id": id, "answers": answers, "text": "Done." })).status
    };
    for (id, answers, letter) in [
        ("x", json!({ "conversation": into }), "<b@customer.example>"),
        ("y", json!({ "conversation": into, "n": first }), "<a@customer.example>"),
        ("z", json!({ "conversation": into, "merged": from, "n": shop.last_mail(&from) }), "<b@customer.example>"),
    ] {
        assert_eq!((answer(id, answers), next().as_str()), (200, letter));
    }
    assert_eq!(answer("other", json!({ "conversation": into, "merged": "0".repeat(32), "n": first })), 404);
    shop.post(&letter(WEI, "c", &["References: <a@customer.example>"], "Thank you."));
    assert_eq!((answer("later", json!({ "conversation": into })), next().as_str()), (200, "<c@customer.example>"));
    soon("the snooze", agent.desk.act(snooze)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answered_thread_brings_no_debt_and_an_ended_one_takes_nothing_in() {
    let shop = Shop::asynchronous(&local(""));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    let into = agent.claim.conversation.clone();
    shop.reply(&agent, &json!({}));
    shop.post(&letter(WEI, "b", &["Subject: Shade"], "And the shade?"));
    let from = take(&mut agent.desk).await.conversation;
    assert_eq!(shop.write(Some(&from), &json!({})).status, 200);
    assert_eq!(merge_as_chen(&shop, &from, &into), 204);
    assert_eq!(assignment(&shop, &into)["answer_owed"], false);

    shop.post(&letter(WEI, "c", &["Subject: Bulb"], "And a bulb?"));
    let third = take(&mut agent.desk).await.conversation;
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    let refusal = shop.desk("Chen", "POST", &format!("threads/{third}/merge"), &json!({ "into": into })).json();
    assert!(text(&refusal["type"]).ends_with("claim-gone"), "{refusal}");
    assert_eq!(assignment(&shop, &third)["answer_owed"], true);
}
