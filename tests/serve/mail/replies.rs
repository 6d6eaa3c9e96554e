//! Sending: what a reply holds, its rates, its retries, and whom it must not answer.

use super::{Shop, WEI, letter, local, text};
use crate::serve::configured::Site;
use crate::support::mail::{MailServers, SUPPORT, eventually};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_reaches_to_and_cc_signed_and_once_and_no_field_adds_a_header() {
    let servers = MailServers::start();
    let shop = Shop::open(&servers.mailbox("signature = '海港小店'\ndisplay_name = '海港 Support'"));
    let subject = "=?utf-8?Q?x=0D=0ABcc:_thief@customer.example?=";
    servers.put(1, letter(WEI, "a", &["Cc: li@customer.example", &format!("Subject: {subject}")], "Hello").as_bytes(), false);
    let agent = shop.serve().await;
    let conversation = &agent.claim.conversation;
    assert_eq!(shop.view(conversation, &shop.last_mail(conversation))["reply"]["cc"], json!(["li@customer.example"]));
    let injected = "a@customer.example\r\nBcc: thief@customer.example";
    for (field, value) in [("to", json!([injected])), ("cc", json!([injected])), ("subject", json!(injected))] {
        assert_eq!(shop.write(Some(conversation), &json!({ field: value })).json()["field"], format!("/{field}"));
    }
    let file = json!({ "name": format!("退货单{injected}.docx"), "media_type": injected, "base64": "AP8K" });
    let fields = json!({ "id": "once", "cc": ["li@customer.example"], "text": "<b>好的</b>\n.\n   ", "attachments": [file] });
    let n = shop.reply(&agent, &fields);
    assert_eq!(shop.reply(&agent, &fields), n, "a retried request");
    for address in [WEI, "li@customer.example"] {
        let got = servers.read(address, 1);
        assert_eq!(
            (&got["dkim"], &got["headers"]["bcc"], &got["headers"]["auto-submitted"]),
            (&json!(true), &Value::Null, &Value::Null)
        );
        assert_eq!(got["headers"]["from"], format!("海港 Support <{SUPPORT}>"));
        assert!(text(&got["text"]).replace('\r', "").starts_with("<b>好的</b>\n.\n\n-- \n海港小店"), "{got}");
        assert!(text(&got["html"]).contains("&lt;b&gt;好的"), "{got}");
        assert_eq!(Vec::from_iter(got["attachments"].as_object().expect("files").values()), ["00ff0a"]);
    }
    assert_eq!(shop.counted("replies/sent", 1)["replies"]["sent"], 1);
    assert!(servers.received("thief@customer.example").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_survives_a_restart_and_an_outage_of_ten_minutes() {
    let mut servers = MailServers::start();
    servers.stop_postfix();
    let shop = Shop::open(&servers.mailbox(""));
    servers.put(1, letter(WEI, "a", &[], "Hello").as_bytes(), false);
    let agent = shop.serve().await;
    let n = shop.reply(&agent, &json!({}));
    shop.counted("replies/later", 1);
    let hurried = shop.hurry(100).await;
    let get = |path: &str| hurried.get(path);
    let now_ms = || get("/v1/status")["cell"]["log_time_ms"].as_u64().expect("log time");
    let until = now_ms() + 600_000;
    eventually("the outage's end", || (now_ms() > until).then_some(()));
    servers.start_postfix();
    assert!(text(&servers.read(WEI, 1)["text"]).starts_with("It ships today."));
    let items = || super::rows(get, &format!("conversations/{}/messages", agent.claim.conversation), "items");
    let items = eventually("the result", || Some(items()).filter(|items| items.iter().any(|item| item["item"] == "sent")));
    let at_ms = |is: &dyn Fn(&Value) -> bool| items.iter().find(|item| is(item)).and_then(|item| item["at_ms"].as_u64());
    let (written, sent) = (at_ms(&|item| item["n"] == n), at_ms(&|item| item["item"] == "sent" && item["of"] == n));
    assert!(sent >= written.map(|at| at + 600_000), "{items:?}");
    assert_eq!(servers.received(WEI).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn replies_past_a_rate_wait_and_the_daily_count_survives_a_restart() {
    for rate in ["send.per_minute = 2", "send.per_day = 2"] {
        let shop = Shop::open(&local(rate));
        shop.post(&letter(WEI, "a", &[], "Hello"));
        let agent = shop.serve().await;
        let [_, second, third] = [(); 3].map(|()| shop.reply(&agent, &json!({})));
        shop.delivery(&agent, &second, "sent");
        if rate.contains("day") {
            let shop = shop.restart();
            eventually("the reason", || {
                shop.status()["last_error"]["message"].as_str().filter(|why| why.contains("per_day")).map(drop)
            });
            assert_eq!(shop.sent(0).len(), 2);
        } else {
            shop.delivery(&agent, &third, "waiting");
            assert_eq!(shop.sent(2).len(), 2);
        }
    }
}

/// Answers every message in Wei's mailbox until the shop has dealt with the last answer, and counts the messages of both sides.
fn face(headers: impl Fn(usize) -> Value) -> usize {
    let servers = MailServers::start();
    let shop = Shop::open(&servers.mailbox("acknowledgement = 'We have your message.'"));
    super::await_opened(&servers);
    // Replies leave in the order of arrival, so once a later customer has theirs, Wei has got all that will come.
    let settle = |round: usize| {
        shop.counted("inbound/stored", 2 * round as u64 + 1);
        let later = format!("later{round}@customer.example");
        servers.send(&json!({ "text": "Hello", "headers": { "From": later } }));
        servers.read(&later, 1);
    };
    servers.send(&json!({ "text": "Where is my parcel?", "headers": { "Subject": "Order" } }));
    let mut answers = 0;
    settle(0);
    while answers < servers.received(WEI).len() && answers < 4 {
        answers += 1;
        let got = servers.read(WEI, answers);
        assert_eq!(got["headers"]["auto-submitted"], "auto-replied");
        servers.send(&json!({ "answers": got["file"], "text": "I am away.", "headers": headers(answers) }));
        settle(answers);
    }
    assert!(answers > 0, "the first message is acknowledged");
    servers.received(WEI).len() + answers
}

#[test]
fn a_responder_that_declares_itself_is_not_answered() {
    assert_eq!(face(|_| json!({ "Auto-Submitted": "auto-replied" })), 2);
}

#[test]
fn a_responder_that_hides_and_begins_new_threads_is_not_answered() {
    assert_eq!(face(|ticket| json!({ "References": null, "In-Reply-To": null, "Subject": format!("Ticket {ticket}") })), 2);
}

/// The example with an AI agent, and a mailbox.
fn ai_site() -> Site {
    let site = Site::new();
    let config = include_str!("../../../examples/ai/tidegate.toml")
        .replace("../faq/", concat!(env!("CARGO_MANIFEST_DIR"), "/examples/faq/"));
    let admin = "[[admin]]\nname = 'ops'\nscope = 'admin'\ntoken_file = 'ops.token'\n[[tenant]]";
    let config = config.replacen("[[tenant]]", admin, 1) + &local("").replace("queue = 'support'\n", "");
    let policy = include_str!("../../../examples/ai/policy.toml");
    for (name, text) in [("tidegate.toml", &*config), ("policy.toml", policy), ("post.token", super::POST_TOKEN)] {
        std::fs::write(site.path(name), text).expect("written");
    }
    site
}

#[test]
fn a_long_form_takes_repeated_answers() {
    let site = ai_site();
    let questions: Vec<_> = (1..=11).map(|at| format!("{{ id = 'q{at}', ask = 'Count{at}?', type = 'number' }}")).collect();
    let form = format!("title = 't'\nstart_in = ['assistant']\nquestion = [{}]\n[[rule]]", questions.join(", "));
    std::fs::write(site.path("long.toml"), form).expect("written");
    site.edit("tidegate.toml", "[[tenant.ai]]", "[[tenant.form]]\nname = 'long'\nfile = 'long.toml'\n[[tenant.ai]]");
    let shop = Shop::of(site);
    for at in 1..=11 {
        let text = if at == 1 { "Hello" } else { "2" };
        shop.post(&letter(WEI, &format!("a{at}"), &["Subject: ", "References: <root@customer.example>"], text));
        let question = format!("Count{at}?");
        let asks = |raw: &String| tidegate_email::Message::parse(raw.as_bytes()).is_ok_and(|own| own.text.contains(&question));
        eventually("the next question", || shop.sent(at).into_iter().find(asks));
    }
}

pub(super) fn with_ai_agent() -> Shop {
    Shop::of(ai_site())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agent_answers_through_courtesies_and_gives_a_person_what_it_cannot_answer() {
    let shop = with_ai_agent();
    let known = [
        ("Where is my parcel?", "Track"),
        ("When will my order ship?", "48 hours of payment"),
        ("How much is delivery?", "free from 30"),
        ("Do you ship abroad?", "Ireland"),
        ("How do I track my order?", "Track"),
        ("Can you deliver to Germany?", "Ireland"),
    ];
    for (count, (question, answer)) in (1..).zip(known) {
        let text =
            format!("Dear Sir or Madam,\r\n\r\n{question}\r\n\r\nKind regards,\r\nWei Wang\r\nPurchasing, Lantern Trading Ltd");
        shop.post(&letter(&format!("c{count}@customer.example"), &format!("q{count}"), &["Subject: A question about 5521"], &text));
        let has_answer = |raw: &String| {
            tidegate_email::Message::parse(raw.as_bytes())
                .is_ok_and(|own| own.text.split("\n>").next().is_some_and(|own| own.contains(answer)))
        };
        let is_theirs = |raw: &&String| raw.contains(&format!("To: <c{count}@"));
        assert!(shop.sent(count).iter().filter(is_theirs).any(has_answer), "{question}");
        let sent = shop.sent(count).into_iter().find(|raw| is_theirs(&raw)).expect("the answer");
        let sent = tidegate_email::Message::parse(sent.as_bytes()).expect("a message").text;
        assert!(sent.contains("reply with the word \"agent\"") && !sent.contains("Ask me a question"), "{sent}");
    }
    shop.post(&letter(WEI, "odd", &["Subject: Glaze"], "Hello,\r\n\r\nMay the blue vase stand on a radiator?\r\n\r\nWei"));
    let mut desk = shop.node.desk("Lin").await;
    crate::serve::talk::take(&mut desk).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agent_does_not_end_a_letter_that_asks_for_more() {
    let shop = with_ai_agent();
    shop.post(&letter(WEI, "a", &["Subject: "], "That solved it.\r\n\r\nRegards\r\nWei\r\n\r\nPS: please send two more"));
    let mut desk = shop.node.desk("Lin").await;
    crate::serve::talk::take(&mut desk).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agent_leaves_a_letter_with_two_requests_to_a_person() {
    let shop = with_ai_agent();
    shop.post(&letter(WEI, "a", &["Subject: Cancel order 9912 immediately"], "How much is delivery?"));
    let mut desk = shop.node.desk("Lin").await;
    crate::serve::talk::take(&mut desk).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agents_queue_does_not_get_the_e_mail_that_a_person_begins() {
    let site = ai_site();
    for queue in ["assistant", "people"].map(|name| format!("[[queue]]\nname = \"{name}\"")) {
        site.edit("policy.toml", &queue, &format!("{queue}\nasync = true"));
    }
    let shop = Shop::of(site);
    let _desk = shop.node.desk("Chen").await;
    let body = json!({ "id": "new", "to": [WEI], "subject": "Stock", "text": "Any lamps?" });
    assert_eq!(shop.desk("Chen", "POST", "mailboxes/support/messages", &body).status, 200);
    assert_eq!(eventually("the contact", || shop.contacts().pop())["queue"], "people");
}

#[test]
fn mail_that_is_handed_over_waits_for_a_closed_queue() {
    let site = ai_site();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("a configuration");
    let people = config.lines().find_map(|line| line.trim().strip_prefix("people = \"")?.split('"').next()).expect("a queue");
    let queue = format!("[[queue]]\nname = \"{people}\"");
    let open_day = (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(48)).strftime("%a").to_string().to_lowercase();
    let hours = format!("[[hours]]\nname = 'office'\nzone = 'UTC'\nopen = {{ {open_day} = '09:00-18:00' }}");
    site.edit("policy.toml", &queue, &format!("{hours}\n{queue}\nhours = 'office'"));
    let shop = Shop::of(site);
    shop.post(&letter(WEI, "a", &["Subject: "], "Please do not cancel my order."));
    eventually("the hand-over", || shop.contacts().pop().filter(|contact| contact["queue"] == people));
    let reply = tidegate_email::Message::parse(shop.sent(1)[0].as_bytes()).expect("a message").text;
    assert!(reply.contains("on to a person"), "{reply}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agent_answers_a_person_and_leaves_a_program_to_people() {
    let shop = with_ai_agent();
    let question = "How do I track my order?";
    shop.post(&letter("robot@customer.example", "a", &["Auto-Submitted: auto-generated", "Subject: "], question));
    let mut desk = shop.node.desk("Lin").await;
    crate::serve::talk::take(&mut desk).await;
    shop.post(&letter(WEI, "b", &["Subject: "], question));
    let is_answer = |raw: &String| tidegate_email::Message::parse(raw.as_bytes()).is_ok_and(|own| own.text.contains("Track"));
    let sent = eventually("the answer", || Some(shop.sent(1)).filter(|sent| sent.iter().any(is_answer)));
    assert!(
        sent.iter().all(|raw| raw.contains(&format!("To: <{WEI}>")) && raw.contains("Auto-Submitted: auto-replied")),
        "{sent:?}"
    );
}
