//! A web visitor who has left gets the replies by e-mail, and answers there.

use super::{Agent, Shop, WEI, field, letter, local, site, text};
use crate::serve::configured::Site;
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, eventually};
use crate::support::node::Node;
use futures_util::SinkExt;
use serde_json::{Value, json};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::{DeskEvent, ItemSeen, WebClient};
use tidegate_channels::{Key, KeyRing};

/// An inbox, which must stand before the mailbox's table.
pub(crate) fn inbox(email: &str) -> String {
    format!("\n[[tenant.inbox]]\nname = 'help'\naccount = 30\nqueue = 'support'\nemail = {{ mailbox = 'support', {email} }}\n")
}

/// A visitor who asks a question and gives this profile.
pub(crate) async fn visitor(node: &Node, mut profile: Value) -> WebClient {
    let mut page = node.customer_of("help").await;
    soon("a question", page.send_text("Visit spam.example")).await;
    profile["client_msg_id"] = json!("profile");
    let answer = node.admin_request("POST", "/v1/web/profile", page.token(), "application/json", &profile.to_string());
    assert_eq!(answer.status, 200, "{}", answer.text);
    page
}

/// Waits until the transcript of a conversation that the agent keeps has an item of this kind.
async fn kept(agent: &Agent, kind: &str) -> ItemSeen {
    let found = async {
        loop {
            if let Some(item) =
                agent.desk.transcript(&agent.claim.conversation, 0).await?.into_iter().find(|item| item.kind == kind)
            {
                return Ok(item);
            }
            // Paces: the next look at the transcript.
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
    };
    soon(kind, found).await
}

impl Agent {
    async fn say(&mut self, text: &str) -> u32 {
        soon("a reply", self.desk.send_text(&self.claim.claim, text)).await.n
    }

    /// Waits until the desk is sent an item of this kind.
    async fn shown(&mut self, kind: &str) {
        let is_it =
            |event| matches!(event, DeskEvent::Item(item) if item.kind == kind && item.conversation == self.claim.conversation);
        while !is_it(soon(kind, self.desk.next_event()).await) {}
    }

    async fn finish(&mut self) {
        soon("the end", self.desk.end(&self.claim.claim)).await;
        soon("wrap-up", self.desk.wrap_up(&self.claim.claim, "solved")).await;
    }
}

/// Waits for a later chat's e-mail, by which every earlier reply has had its turn. The number of e-mails by then.
async fn sent_after_another(shop: &Shop, agent: &mut Agent) -> usize {
    let _page = visitor(&shop.node, json!({ "email": "last@customer.example" })).await;
    agent.claim = take(&mut agent.desk).await;
    agent.say("The last one.").await;
    agent.shown("emailed").await;
    shop.sent(1).len()
}

#[tokio::test(flavor = "multi_thread")]
async fn unseen_replies_arrive_together_after_a_restart_and_the_answer_wakes_the_same_chat() {
    let mut servers = MailServers::start();
    servers.stop_postfix();
    let shop = Shop::asynchronous(&(inbox("delay_s = 3") + &servers.mailbox("")));
    assert_eq!(shop.get("/v1/web/inbox?inbox=help")["email_replies"], true);
    assert_eq!(shop.get("/v1/web/inbox?inbox=shop")["email_replies"], Value::Null);
    let page = visitor(&shop.node, json!({ "email": WEI, "name": "spam.example", "language": "zh" })).await;
    let (token, mut agent) = (page.token().to_owned(), shop.serve().await);
    let n = agent.say("Seen in the chat.").await;
    assert_eq!(
        shop.node.admin_request("POST", "/v1/web/seen", &token, "application/json", &json!({ "n": n }).to_string()).status,
        204
    );
    page.close().await;
    let file = soon("an upload", agent.desk.upload(&agent.claim.claim, "sizes.txt", "text/plain", b"S M L".to_vec())).await;
    soon("a note", agent.desk.act(json!({ "type": "whisper", "claim": agent.claim.claim, "text": "A private note." }))).await;
    agent.say("Which size?").await;
    soon("a file", agent.desk.send_file(&agent.claim.claim, &file)).await;
    soon("the snooze", agent.desk.snooze(&agent.claim.claim, None)).await;
    let shop = shop.restart();
    shop.counted("replies/later", 1);
    servers.start_postfix();

    let got = servers.read(WEI, 1);
    let body = text(&got["text"]).replace('\r', "");
    assert!(body.starts_with("Chen：\nWhich size?\n\n[sizes.txt]\n\n-- \n") && body.contains("退订"), "{body}");
    assert!(!got.to_string().contains("spam.example"), "{got}");
    assert_eq!((&got["headers"]["subject"], &got["dkim"]), (&json!("help回复了您的留言"), &json!(true)));
    assert_eq!(got["attachments"], json!({ "sizes.txt": "53204d204c" }));
    agent.desk = shop.node.desk("Chen").await;
    assert_eq!(kept(&agent, "emailed").await.text, WEI);

    servers.send(&json!({ "answers": got["file"], "text": "I am away.", "headers": { "Auto-Submitted": "auto-replied" } }));
    servers.send(&json!({ "answers": got["file"], "text": "中号", "attachments": { "room.txt": "326d" } }));
    agent.resume().await;
    kept(&agent, "email_answered").await;
    let mut page = WebClient::connect(&shop.node.base(), &token, 0).await.expect("the visitor's page");
    soon("the question", page.wait_for("customer")).await;
    assert_eq!(soon("the answer", page.wait_for("customer")).await.text, "中号");
    let file = soon("its attachment", page.wait_for("customer")).await.file.expect("a file");
    assert_eq!((&*file.name, soon("the file", page.download(&file.file)).await), ("room.txt", b"2m".to_vec()));

    let shop = shop.restart();
    agent.desk = shop.node.desk("Chen").await;
    let claim = agent.desk.transcript(&agent.claim.conversation, 0).await.expect("the transcript");
    assert_eq!(claim.iter().filter(|item| item.kind == "emailed").count(), 1);
    agent.say("It ships today.").await;
    assert!(text(&servers.read(WEI, 2)["text"]).replace('\r', "").starts_with("Chen：\nIt ships today.\n\n-- \n"));
    assert_eq!(super::rows(|path| shop.get(path), "conversations", "conversations").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bounce_or_a_refusal_after_the_end_brings_the_chat_back_to_its_agent() {
    for setting in ["smtpd_reject_unlisted_recipient = no", "smtpd_reject_unlisted_recipient = yes"] {
        let mut servers = MailServers::with(&[setting]);
        servers.stop_postfix();
        let shop = Shop::open(&(inbox("delay_s = 1") + &servers.mailbox("")));
        let _page = visitor(&shop.node, json!({ "email": "gone@nowhere.example" })).await;
        let mut agent = shop.serve().await;
        let n = agent.say("It ships today.").await;
        agent.finish().await;
        servers.start_postfix();
        let again = take(&mut agent.desk).await;
        assert_eq!((&again.conversation, again.contact > agent.claim.contact), (&agent.claim.conversation, true), "{setting}");
        let failed =
            eventually("the failure", || shop.items(&again.conversation).into_iter().find(|item| item["item"] == "undelivered"));
        assert_eq!((&failed["of"], shop.threads().len()), (&json!(n), 1), "{setting}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_recipient_reopens_the_chat_and_stop_holds_for_every_chat() {
    let shop = Shop::open(&(inbox("delay_s = 1") + &local("")));
    let _page = visitor(&shop.node, json!({ "email": WEI })).await;
    let mut agent = shop.serve().await;
    agent.say("It ships today.").await;
    let (first, sent) = (agent.claim.conversation.clone(), shop.sent(1).remove(0));
    agent.finish().await;
    let answers = format!("In-Reply-To: {}", field(&sent, "Message-ID"));
    for _ in 0..2 {
        shop.post(&letter(WEI, "a", &[&answers], "Thanks, and the lamp?\n\n> It ships today."));
    }
    agent.claim = take(&mut agent.desk).await;
    assert_eq!(agent.claim.conversation, first);
    shop.post(&letter(WEI, "b", &[&answers], "Stop.\n\n> It ships today."));
    agent.shown("email_stopped").await;

    let _page = visitor(&shop.node, json!({ "email": WEI.to_uppercase() })).await;
    agent.finish().await;
    agent.claim = take(&mut agent.desk).await;
    agent.say("Hello again.").await;
    agent.shown("not_emailed").await;
    assert_eq!(shop.sent(1).len(), 1);

    shop.post(&letter("li@customer.example", "c", &[&answers], "Wei sent me this."));
    let forged = "Authentication-Results: mx.shop.example; spf=fail; dkim=fail; dmarc=fail";
    shop.post(&format!("{forged}\r\n{}", letter(WEI, "d", &[&answers], "Forged.")));
    shop.post(&letter(WEI, "e", &[], "No token."));
    let texts: Vec<_> =
        shop.items(&first).into_iter().filter(|item| item["item"] == "from_customer").map(|item| item["text"].clone()).collect();
    assert_eq!(texts, ["Visit spam.example", "Thanks, and the lamp?"]);
    assert_eq!(shop.threads().iter().filter(|thread| thread.first().is_some_and(|first| first.starts_with("Order"))).count(), 3);
}

fn give_address(shop: &Shop, token: &str, id: &str, email: &str) {
    let body = json!({ "client_msg_id": id, "email": email }).to_string();
    assert_eq!(shop.node.admin_request("POST", "/v1/web/profile", token, "application/json", &body).status, 200);
}

/// What the customer has written in a conversation.
fn written(shop: &Shop, conversation: &str) -> Vec<Value> {
    shop.items(conversation).into_iter().filter(|item| item["item"] == "from_customer").map(|item| item["text"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_keeps_its_own_quotes_and_only_a_bare_stop_opts_out() {
    let shop = Shop::open(&(inbox("delay_s = 1") + &local("")));
    let _page = visitor(&shop.node, json!({ "email": WEI })).await;
    let mut agent = shop.serve().await;
    agent.say("Shall we ship?").await;
    let answers = format!("In-Reply-To: {}", field(&shop.sent(1)[0], "Message-ID"));
    let quote = "\n\nOn 7 Dec 2026, Shop <support@shop.example> wrote:\n> Chen:\n> Shall we ship?\n>\n> --\n\
        > This address was given in our chat. Reply to this e-mail to\n> continue.\n\
        > To get no more of these e-mails, reply with the word STOP.";
    let own = ["The error is:\n> card declined 51\n>500 EUR\nwhat now?", "Stop\n\nthe order please", "退订\n订单 12345 我不要了"];
    for (id, words) in ["a", "b", "c"].into_iter().zip(own) {
        shop.post(&letter(WEI, id, &[&answers], &format!("{words}{quote}")));
    }
    assert_eq!(written(&shop, &agent.claim.conversation)[1..], own);
    agent.say("Cancelled.").await;
    assert_eq!(shop.sent(2).len(), 2);

    shop.post(&letter(WEI, "d", &[&answers], &format!("STOP\n\nSent from my iPhone{quote}")));
    agent.shown("email_stopped").await;
    assert_eq!(written(&shop, &agent.claim.conversation).len(), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_of_a_mistyped_address_cannot_write_into_the_chat() {
    const STRANGER: &str = "wie@customer.example";
    let shop = Shop::open(&(inbox("delay_s = 1") + &local("")));
    let page = visitor(&shop.node, json!({ "email": STRANGER })).await;
    let mut agent = shop.serve().await;
    agent.say("It ships today.").await;
    let first = shop.sent(1).remove(0);
    give_address(&shop, page.token(), "corrected", WEI);
    agent.say("It has left.").await;
    let second = shop.sent(2).into_iter().find(|raw| *raw != first).expect("a second e-mail");
    for (from, id, sent, words) in
        [(STRANGER, "a", &first, "Who is this?"), (STRANGER, "b", &first, "Stop"), (WEI, "c", &second, "Thanks.")]
    {
        shop.post(&letter(from, id, &[&format!("In-Reply-To: {}", field(sent, "Message-ID"))], words));
    }
    assert_eq!(written(&shop, &agent.claim.conversation), ["Visit spam.example", "Thanks."]);
    assert_eq!(shop.threads().concat(), ["Order\n\nWho is this?", "Visit spam.example", "Thanks."]);
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_sign_in_an_answer_joins_once_the_user_has_given_that_address() {
    const SECRET: &str = "a secret of the site, 32 bytes or more";
    let site = site(&(inbox("delay_s = 1") + "identity_key_files = { k1 = 'site.key' }\n" + &local("")));
    std::fs::write(site.path("site.key"), SECRET).expect("written");
    let shop = Shop::of(site);
    let session =
        |body: Value| shop.node.admin_request("POST", "/v1/web/sessions", "", "application/json", &body.to_string()).json();
    let before = session(json!({ "inbox": "help" }));
    let mut page = soon("a page", WebClient::connect(&shop.node.base(), text(&before["token"]), 0)).await;
    soon("a question", page.send_text("Where is it?")).await;
    give_address(&shop, page.token(), "typed", WEI);
    let mut agent = shop.serve().await;
    agent.say("It ships today.").await;
    let answers = format!("In-Reply-To: {}", field(&shop.sent(1)[0], "Message-ID"));
    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    let identity = sign_identity(&keys, "help", "wei", system_clock()() + 600).expect("signed");
    let after = session(json!({ "inbox": "help", "identity": identity, "from_visitor": before["visitor"] }));
    assert_eq!(after["kept"], true);

    agent.say("For the user only.").await;
    agent.shown("not_emailed").await;
    assert_eq!(shop.sent(1).len(), 1);

    shop.post(&letter(WEI, "a", &[&answers], "Send it elsewhere."));
    give_address(&shop, text(&after["token"]), "own", WEI);
    shop.post(&letter(WEI, "b", &[&answers], "Thanks."));
    assert_eq!(written(&shop, &agent.claim.conversation), ["Where is it?", "Thanks."]);
    assert_eq!(shop.threads(), [vec!["Order\n\nSend it elsewhere."], vec!["Where is it?", "Thanks."]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_acknowledged_reply_and_an_erased_or_blocked_visitor_get_no_e_mail() {
    let shop = Shop::open(&(inbox("delay_s = 4") + &local("")));
    let page = visitor(&shop.node, json!({ "email": WEI })).await;
    let mut agent = shop.serve().await;
    let n = agent.say("Seen after reconnecting.").await;
    let (mut socket, _) =
        tokio_tungstenite::connect_async(format!("ws://{}/v1/web/ws", shop.node.address())).await.expect("a socket");
    socket.send(json!({ "type": "hello", "token": page.token(), "after": n }).to_string().into()).await.expect("hello");
    futures_util::StreamExt::next(&mut socket).await.expect("a welcome").expect("a frame");
    socket.send(json!({ "type": "ack", "n": n }).to_string().into()).await.expect("an ack");
    agent.finish().await;
    for (method, action) in [("POST", "erase"), ("PUT", "block")] {
        let _page = visitor(&shop.node, json!({ "email": WEI })).await;
        agent.claim = take(&mut agent.desk).await;
        agent.say("Never sent.").await;
        agent.finish().await;
        let id = &agent.claim.conversation;
        let path = if action == "erase" { format!("conversations/{id}/erase") } else { format!("customers/{id}/block") };
        let body = if action == "erase" { "{}" } else { "" };
        let answer = shop.node.admin_request(method, &format!("/v1/tenants/1/{path}"), Site::ADMIN, "application/json", body);
        assert_eq!(answer.status, 200, "{}", answer.text);
    }
    assert_eq!(sent_after_another(&shop, &mut agent).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_daily_limit_and_unusable_addresses_are_shown_to_the_agent() {
    let shop = Shop::open(&(inbox("delay_s = 1, per_day = 1") + &local("")));
    let mut desk = shop.node.desk("Chen").await;
    for (address, kind) in [
        ("a b@c", "not_emailed"),
        ("support@shop.example", "not_emailed"),
        (WEI, "emailed"),
        ("li@customer.example", "not_emailed"),
    ] {
        let _page = visitor(&shop.node, json!({ "email": address })).await;
        let mut agent = Agent { claim: take(&mut desk).await, desk };
        agent.say("Hello.").await;
        agent.shown(kind).await;
        agent.finish().await;
        desk = agent.desk;
    }
    assert_eq!(shop.sent(1).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_agent_leaves_an_absent_visitor_to_a_person_and_its_words_are_never_mailed() {
    let site = site("");
    let config = "data_dir = 'data'\nsegment_mib = 1\nadmin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n\
        [[tenant]]\nid = 1\npolicy = 'policy.toml'\nagent = [{ seat = 1, name = 'Chen', units = 3 }]\n";
    let config = config.to_owned() + &inbox("delay_s = 1") + &local("");
    let policy = "name = 'p'\ndefault_queue = 'support'\ndefault_class = 'regular'\nskills = ['ai']\n[[class]]\nname = 'regular'\n\
        [[queue]]\nname = 'support'\nstep = [{ name = 's', who = 'ai' }]\n\
        [[queue]]\nname = 'people'\nstep = [{ name = 's', who = 'not ai' }]\n";
    std::fs::write(site.path("tidegate.toml"), config).expect("written");
    std::fs::write(site.path("policy.toml"), policy).expect("written");
    let mut shop = Shop::of(site);
    let change_ai = |shop: &Shop, method: &str, body: &str| {
        let answer = shop.node.admin_request(method, "/v1/tenants/1/resources/ai/bot", Site::ADMIN, "application/json", body);
        assert!(answer.status < 300, "{}", answer.text);
    };
    let settings = json!({ "faq": ["faq.toml"], "people": "people" });
    let files = json!({ "faq.toml": { "text": include_str!("../../../examples/faq/shop.en.toml") } });
    change_ai(&shop, "PUT", &json!({ "settings": settings, "files": files }).to_string());

    let mut page = shop.node.customer_of("help").await;
    soon("a question", page.send_text("Is shipping free?")).await;
    give_address(&shop, page.token(), "address", WEI);
    crate::serve::ai::heard(&mut page).await;
    soon("a wish", page.send_text("agent")).await;
    let token = page.token().to_owned();
    let mut agent = shop.serve().await;
    agent.say("It is, from 30 pounds.").await;
    let first = shop.sent(1).remove(0);
    assert!(!first.contains("Assistant"), "{first}");

    agent.shown("emailed").await;
    soon("a transfer", agent.desk.transfer_to_queue(&agent.claim.claim, "support")).await;
    shop.post(&letter(WEI, "a", &[&format!("In-Reply-To: {}", field(&first, "Message-ID"))], "Do you ship abroad?"));
    agent.claim = take(&mut agent.desk).await;
    agent.say("We do.").await;
    assert_eq!(shop.sent(2).len(), 2);

    change_ai(&shop, "DELETE", "");
    shop = shop.restart();
    let body = json!({ "email": WEI }).to_string();
    assert_eq!(shop.node.admin_request("POST", "/v1/web/email_transcript", &token, "application/json", &body).status, 202);
    let transcript = eventually("the transcript", || shop.sent(1).into_iter().find(|raw| raw.contains("Your chat with")));
    let transcript = tidegate_email::Message::parse(transcript.as_bytes()).expect("a message").text;
    assert!(transcript.contains("AI assistant ·") && !transcript.contains("Agent ·"), "{transcript}");
}

#[test]
fn an_inbox_must_name_a_mailbox_of_its_tenant() {
    let site = site(&(inbox("delay_s = 0").replace("mailbox = 'support'", "mailbox = 'suport'") + &local("")));
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_tidegate"));
    let output = command.args(["config", "check"]).arg(site.path("tidegate.toml")).output().expect("it runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        !output.status.success() && said.contains("email.mailbox") && said.contains("email.delay_s: must be 1 to 3600"),
        "{said}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transcript_has_no_notes_and_is_sent_only_after_a_reply_and_within_limits() {
    let shop = Shop::open(&(inbox("per_day = 20") + &local("")));
    assert_eq!(shop.get("/v1/web/inbox?inbox=help")["email_transcripts"], true);
    assert_eq!(shop.get("/v1/web/inbox?inbox=shop")["email_transcripts"], Value::Null);
    let ask = |page: &WebClient, email: &str| {
        let body = json!({ "email": email, "utc_offset_minutes": 480 }).to_string();
        shop.node.admin_request("POST", "/v1/web/email_transcript", page.token(), "application/json", &body)
    };
    let first = visitor(&shop.node, json!({ "name": "Wei" })).await;
    let mut agent = shop.serve().await;
    soon("a note", agent.desk.act(json!({ "type": "whisper", "claim": agent.claim.claim, "text": "A private note." }))).await;
    ask(&first, WEI).problem(403, "forbidden");
    agent.say("It ships today.").await;
    ask(&first, "wei@customer.example\r\nBcc: li@customer.example").problem(422, "bad-field");
    ask(&first, "nobody").problem(422, "bad-field");
    assert_eq!(ask(&first, WEI).status, 202);
    let sent = shop.sent(1).remove(0);
    assert_eq!(field(&sent, "Subject"), "Your chat with help");
    assert!(
        ["Visit spam.example", "Chen ", "It ships today.", "Times are in UTC+08:00."].iter().all(|part| sent.contains(part)),
        "{sent}"
    );
    assert!(!sent.contains("private"), "{sent}");
    agent.shown("transcript_emailed").await;
    assert_eq!([ask(&first, WEI).status, ask(&first, WEI).status, ask(&first, "li@customer.example").status], [202, 202, 429]);

    agent.finish().await;
    let second = visitor(&shop.node, json!({ "name": "Li" })).await;
    agent.claim = take(&mut agent.desk).await;
    agent.say("Hello.").await;
    ask(&second, &WEI.replace('@', "+more@")).problem(429, "rate-limited");
    assert_eq!([ask(&second, "li@customer.example").status, ask(&second, "zhao@customer.example").status], [202, 429]);
}
