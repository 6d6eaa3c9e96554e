//! Nothing that a customer wrote is hidden or lost, no two customers share a thread, and a passing error is not final.

use super::{POST_TOKEN, Shop, WEI, field, letter, local};
use crate::serve::configured::Site;
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, eventually};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

fn case(name: &str) -> String {
    let path = format!("{}/tests/cases/mail/{name}.eml", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("a case").lines().flat_map(|line| [line, "\r\n"]).collect()
}

#[test]
fn the_customers_own_words_reach_the_api() {
    let shop = Shop::open(&local(""));
    let forwarded = "See below.\n\n---------- Forwarded message ---------\nFrom: Bo <bo@mail.example>\nDate: Mon, 14 Dec 2026\n\nFW9001 is broken.";
    for raw in ["form-with-from-and-date", "courier-wrote", "plain-part-is-a-stub"].map(case).into_iter().chain([letter(
        WEI,
        "f",
        &[],
        forwarded,
    )]) {
        shop.post(&raw);
    }
    let all = shop.threads().concat().concat();
    for words in ["TN2048", "SH7731", "PO6120", "Stool | | 3", "FW9001"] {
        assert!(all.contains(words), "{words}: {all}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn customers_behind_a_group_or_a_form_have_their_own_threads() {
    let shop = Shop::open(&local("shared_senders = ['portal@partner.example']"));
    ["group-1", "group-2"].iter().for_each(|name| shop.post(&case(name)));
    let agent = shop.serve().await;
    let shown = shop.view(&agent.claim.conversation, &shop.last_mail(&agent.claim.conversation));
    assert_eq!(shown["reply"]["to"], json!([shown["from"]["address"]]));
    for (at, sender) in ["noreply@forms.example", "portal@partner.example"].repeat(2).into_iter().enumerate() {
        shop.post(&letter(sender, &at.to_string(), &["Subject: Re: Contact form"], &format!("Customer {at}")));
    }
    assert_eq!(shop.threads().iter().map(Vec::len).collect::<Vec<_>>(), [1; 6]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_reply_goes_to_the_customer_and_reply_all_leaves_our_mailboxes_out() {
    let other = "\n[[tenant.email]]\nname = 'trade'\naccount = 26\naddress = 'sales@shop.example'\npost_token_file = 'post.token'\nsend.directory = 'sent'\n";
    let shop = Shop::open(&(local("") + other));
    shop.post(&letter(WEI, "a", &["Cc: sales@shop.example, li@customer.example"], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    let conversation = agent.claim.conversation.clone();
    assert_eq!(shop.view(&conversation, &shop.last_mail(&conversation))["reply"]["cc"], json!(["li@customer.example"]));
    shop.reply(&agent, &json!({}));
    let first = shop.sent(1).remove(0);
    let id = first.lines().find_map(|line| line.strip_prefix("Message-ID:")).expect("an id");
    shop.post(&letter("sales@supplier.example", "b", &[&format!("In-Reply-To:{id}")], "Our price is 4 pounds."));
    assert_eq!(shop.view(&conversation, &shop.last_mail(&conversation))["is_third_party"], true);
    agent.desk.send_text(&agent.claim.claim, "Tomorrow.").await.expect("sent");
    let second = shop.sent(2).into_iter().find(|raw| *raw != first).expect("a second reply");
    assert!(second.contains(&format!("To: <{WEI}>")) && !second.contains("4 pounds"), "{second}");
}

#[tokio::test(flavor = "multi_thread")]
async fn once_the_letters_are_gone_a_supplier_stays_a_third_party_and_the_customer_stays_the_customer() {
    const DEPOT: &str = "depot@supplier.example";
    let shop = Shop::open(&local(""));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let mut agent = shop.serve().await;
    let id = agent.claim.conversation.clone();
    shop.reply(&agent, &json!({}));
    let reply = shop.sent(1).remove(0);
    shop.reply(&agent, &json!({ "to": [DEPOT], "forward": true }));
    let forward = shop.sent(2).into_iter().find(|raw| *raw != reply).expect("the forward");
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    soon("wrap-up", agent.desk.wrap_up(&agent.claim.claim, "solved")).await;
    let erase = format!("/v1/tenants/1/conversations/{id}/erase");
    assert_eq!(shop.node.admin_request("POST", &erase, Site::ADMIN, "application/json", "{}").status, 200);

    let answers = |sent: &str| format!("In-Reply-To: {}", field(sent, "Message-ID"));
    shop.post(&letter(DEPOT, "b", &[&answers(&forward)], "It is in stock."));
    agent.claim = take(&mut agent.desk).await;
    let thanks = json!({ "id": "thanks", "text": "Thank you.", "answers": { "conversation": id, "n": shop.last_mail(&id) } });
    assert_eq!(shop.desk("Chen", "POST", "mailboxes/support/messages", &thanks).status, 200);
    shop.post(&letter(WEI, "c", &[&answers(&reply)], "Any news?"));
    let items = shop.items(&id);
    let kind = |words: &str| &items.iter().find(|item| item["text"] == words).expect(words)["item"];
    assert_eq!(["It is in stock.", "Thank you.", "Any news?"].map(kind), ["from_third_party", "to_third_party", "from_customer"]);
}

/// A letter with an attachment of so many megabytes, before its text.
fn with_photos(id: &str, megabytes: usize) -> String {
    let photo = format!("{}\n", "QUJD".repeat(19)).repeat(megabytes * 1_000_000 / 57);
    let parts = format!(
        "--b\nContent-Type: image/jpeg; name=a.jpg\nContent-Transfer-Encoding: base64\n\n{photo}--b\n\nThe lid of {id} is cracked.\n--b--"
    );
    letter(WEI, id, &["MIME-Version: 1.0", "Content-Type: multipart/mixed; boundary=b"], &parts)
}

#[test]
fn twenty_five_megabytes_are_taken_and_the_text_of_more_is_shown() {
    let shop = Shop::open(&local(""));
    assert!(shop.smtp().send(WEI, &with_photos("A1", 25)).starts_with("250"));
    assert!(shop.threads()[0][0].contains("The lid of A1"));
    let (shop, raw) = (Shop::open(&local("largest_mib = 1")), letter(WEI, "a", &[], &"Hello\n".repeat(200_000)));
    assert_eq!([1, 0].map(|over| shop.try_post(&raw[..(1 << 20) + over]).status), [413, 204]);
    let servers = MailServers::start();
    servers.put(1, with_photos("B2", 2).as_bytes(), false);
    let shop = Shop::open(&servers.mailbox("largest_mib = 1"));
    shop.counted("inbound/set_aside", 1);
    let shown = shop.threads().concat().concat();
    assert!(shown.contains("The lid of B2") && shown.contains("larger than the limit"), "{shown}");
}

#[test]
fn mailgun_and_amazon_ses_deliver() {
    let shop = Shop::open(&local(""));
    let post =
        |path: &str, kind: &str, body: &str| shop.node.admin_request("POST", &format!("/v1/mail/{path}"), POST_TOKEN, kind, body);
    let form = format!(
        "--b\r\nContent-Disposition: form-data; name=\"body-mime\"\r\n\r\n{}\r\n--b--\r\n",
        letter(WEI, "a", &[], "By Mailgun")
    );
    assert_eq!(post("support/mime", "multipart/form-data; boundary=b", &form).status, 200);
    let notification = json!({ "notificationType": "Received", "content": letter("li@customer.example", "b", &[], "By SES") });
    assert_eq!(
        post("support", "text/plain", &json!({ "Type": "Notification", "Message": notification.to_string() }).to_string()).status,
        204
    );
    assert_eq!(shop.threads(), [["Order\n\nBy Mailgun"], ["Order\n\nBy SES"]]);
}

/// A server of lines. `answer` gets each line and returns what to send.
fn scripted(greeting: &'static str, mut answer: impl FnMut(&str) -> String + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = listener.local_addr().expect("its address").port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(stream.try_clone().expect("a reader")).lines().map_while(Result::ok);
            for said in [greeting.to_owned()].into_iter().chain(lines.map(|line| answer(&line))) {
                drop(stream.write_all(said.as_bytes()));
            }
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_is_waited_for_and_an_unknown_copy_does_not_stop_the_reply() {
    let mut refusals = vec![
        "550 5.4.5 Daily user sending limit exceeded",
        "550 5.1.90 Your message can't be sent because you've reached your daily limit",
        "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException",
        "550 Connection frequency limited",
    ];
    let mut is_in_data = false;
    let port = scripted("220 ready\r\n", move |line| {
        let said = match line {
            "." if std::mem::take(&mut is_in_data) => "250 taken",
            _ if is_in_data => return String::new(),
            "DATA" => {
                is_in_data = true;
                "354 go on"
            }
            // One refusal for each of the first replies.
            _ if line.starts_with("RCPT TO:<quota") && line.contains(&refusals.len().to_string()) => {
                refusals.pop().unwrap_or("250 ok")
            }
            _ if line.starts_with("RCPT TO:<gone") => "550 5.1.1 Unknown user",
            _ => "250 ok",
        };
        format!("{said}\r\n")
    });
    let sending = format!("send = {{ server = 'smtp://127.0.0.1:{port}', username = '', retry_s = 1 }}");
    let shop = Shop::open(&local("").replace("send.directory = 'sent'", &sending));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    let agent = shop.serve().await;
    for left in (1..=4).rev() {
        shop.delivery(&agent, &shop.reply(&agent, &json!({ "to": [format!("quota{left}@customer.example")] })), "sent");
    }
    let n = shop.reply(&agent, &json!({ "cc": ["gone@customer.example"] }));
    shop.delivery(&agent, &n, "sent");
    let results = json!([{ "address": WEI, "delivery": "sent" }, { "address": "gone@customer.example", "delivery": "recipient" }]);
    eventually("each result", || (shop.view(&agent.claim.conversation, &n)["recipients"] == results).then_some(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_while_a_copy_is_greylisted_does_not_repeat_the_reply() {
    use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
    static IS_GREY: AtomicBool = AtomicBool::new(true);
    static TO_CUSTOMER: AtomicU32 = AtomicU32::new(0);
    let mut is_in_data = false;
    let port = scripted("220 ready\r\n", move |line| {
        let said = match line {
            "." if std::mem::take(&mut is_in_data) => "250 taken",
            _ if is_in_data => return String::new(),
            "DATA" => {
                is_in_data = true;
                "354 go on"
            }
            _ if line.starts_with("RCPT TO:<grey") && IS_GREY.load(SeqCst) => "450 4.2.0 Greylisted",
            _ => "250 ok",
        };
        TO_CUSTOMER.fetch_add(line.starts_with(&format!("RCPT TO:<{WEI}")).into(), SeqCst);
        format!("{said}\r\n")
    });
    let sending = format!("send = {{ server = 'smtp://127.0.0.1:{port}', username = '', retry_s = 600 }}");
    let shop = Shop::open(&local("").replace("send.directory = 'sent'", &sending));
    shop.post(&letter(WEI, "a", &[], "Where is my lamp?"));
    shop.reply(&shop.serve().await, &json!({ "cc": ["grey@customer.example"] }));
    shop.counted("replies/later", 1);
    IS_GREY.store(false, SeqCst);
    shop.restart().counted("replies/sent", 1);
    assert_eq!(TO_CUSTOMER.load(SeqCst), 1);
}

#[test]
fn a_throttled_fetch_skips_no_message_and_a_refused_login_is_quoted_plainly() {
    let (mut logins, mut throttled) = (0, 0);
    let port = scripted("* OK ready\r\n", move |line| {
        let (tag, command) = line.split_once(' ').unwrap_or((line, ""));
        let fetched = |uid: u32| {
            let raw = letter(&format!("c{uid}@customer.example"), &uid.to_string(), &[], &format!("Letter {uid}"));
            let item = if command.contains("BODY") {
                format!("BODY[] {{{}}}\r\n{raw}", raw.len())
            } else {
                format!("RFC822.SIZE {}", raw.len())
            };
            format!("* {uid} FETCH (UID {uid} {item})\r\n")
        };
        let words: Vec<_> = command.split(' ').collect();
        let data = match words[..] {
            ["LOGIN", ..] if std::mem::replace(&mut logins, 1) == 0 => {
                return format!("{tag} NO [AUTHENTICATIONFAILED] Not now\r\n");
            }
            ["CAPABILITY"] => "* CAPABILITY IMAP4rev1\r\n".to_owned(),
            ["EXAMINE", ..] => "* 2 EXISTS\r\n* OK [UIDVALIDITY 1] a\r\n* OK [UIDNEXT 3] b\r\n".to_owned(),
            ["UID", "SEARCH", ..] => "* SEARCH 1 2\r\n".to_owned(),
            ["UID", "FETCH", ..] if throttled < 7 => {
                throttled += 1;
                return format!("{tag} BAD Request is throttled. Suggested Backoff Time: 10 milliseconds\r\n");
            }
            ["UID", "FETCH", uids, ..] => [1, 2].into_iter().filter(|uid| uids.contains(&uid.to_string())).map(fetched).collect(),
            _ => String::new(),
        };
        format!("{data}{tag} OK done\r\n")
    });
    let shop =
        Shop::open(&local(&format!("password_file = 'post.token'\nimap = {{ server = 'imap://127.0.0.1:{port}', poll_s = 1 }}")));
    let error = |status: Value| status["last_error"]["message"].as_str().map(str::to_owned);
    let first = eventually("an error", || error(shop.status()));
    assert!(!first.contains("Some(") && !first.contains("code:"), "{first}");
    let status = shop.counted("inbound/stored", 2);
    assert_eq!((shop.threads().concat().len(), status["inbound"]["set_aside"].as_u64().unwrap_or(0)), (2, 0));
    assert!(shop.threads().concat().concat().contains("Letter 1"));
}
