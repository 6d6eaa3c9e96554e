//! Campaigns by e-mail: unsubscribing, bounces, replies, and what a submission server's answers mean for a row.

use super::{Shop, WEI, text};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::outbound_messages::{Admin, path_of};
use crate::support::mail::{MailServers, eventually};
use crate::support::node::Node;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::sync::{Arc, Mutex};
use tidegate_harness::http::{Request, Response};

const LI: &str = "li@customer.example";
const MAILBOX: (&str, &str) = ("email", "support");
const PUBLIC_URL: &str = "[http]\npublic_url = 'https://shop.example'";

fn message() -> Value {
    json!({"subject": "Your bill, {name}", "text": "Dear {name}, your bill is due."})
}

fn click(node: &Node, method: &str, url: &str) -> Response {
    let request = Request::new(&node.address(), method, path_of(url)).header("content-type", "application/x-www-form-urlencoded");
    request
        .close()
        .body(if method == "POST" { "List-Unsubscribe=One-Click" } else { "" })
        .send(&node.address())
        .expect("a response")
}

#[tokio::test]
async fn a_signed_mail_is_answered_bounced_or_unsubscribed_from() {
    let servers = MailServers::with(&["smtpd_reject_unlisted_recipient = no"]);
    let shop = Shop::open(&servers.mailbox(PUBLIC_URL));
    let admin = Admin(&shop.node, Site::ADMIN);
    let campaign = admin.start(MAILBOX, &message(), &[(WEI, "<b>Wei"), (LI, "Li"), ("gone@nowhere.example", "N")]);
    admin.await_results(&campaign, &["sent", "sent", "invalid"]);
    shop.counted("inbound/bounced", 1);
    let got = servers.read(WEI, 1);
    let signature = text(&got["headers"]["dkim-signature"]).replace(char::is_whitespace, "").replace(';', ":");
    assert!(
        got["dkim"] == true && signature.contains("List-Unsubscribe:") && signature.contains("List-Unsubscribe-Post:"),
        "{got}"
    );
    assert_eq!(got["headers"]["list-unsubscribe-post"], "List-Unsubscribe=One-Click");
    let url = text(&got["headers"]["list-unsubscribe"]).trim_matches(['<', '>']);
    assert!(url.starts_with("https://shop.example/") && text(&got["text"]).contains(url), "{got}");
    assert!(text(&got["html"]).contains("Dear &lt;b&gt;Wei"), "{got}");

    servers.send(&json!({"answers": got["file"], "text": "I am away.", "headers": {"Auto-Submitted": "auto-replied"}}));
    servers.send(&json!({"answers": servers.read(LI, 1)["file"], "text": "退订", "headers": {"From": LI}}));
    eventually("the opt-out", || admin.is_listed(LI).then_some(()));
    servers.send(&json!({"answers": got["file"], "text": "How much?"}));
    let agent = shop.serve().await;
    assert!(admin.notes(&agent.claim.conversation).contains("Dear <b>Wei, your bill is due."));
    shop.reply(&agent, &json!({}));
    assert!(servers.read(WEI, 2)["headers"]["list-unsubscribe"].is_null());
    assert_eq!(shop.contacts().len(), 1);

    admin.ok("POST", &format!("customers/{WEI}/erase"), &json!({}));
    assert_eq!(admin.notes(&agent.claim.conversation), "");
    let erased = admin.ok("POST", &format!("customers/{LI}/erase"), &json!({}));
    assert_eq!(erased["conversations"].as_array().map(Vec::len), Some(1), "a message without a contact is erased too");
    let shop = shop.restart();
    let admin = Admin(&shop.node, Site::ADMIN);
    assert!(click(&shop.node, "GET", url).body.contains("<form method=post>"));
    assert_eq!(click(&shop.node, "POST", &url.replace('=', "=AAAA")).status, 404);
    assert!(!admin.is_listed(WEI));
    assert_eq!([click(&shop.node, "POST", url).status, click(&shop.node, "POST", url).status], [200, 200]);
    assert!(admin.is_listed(WEI));
}

/// A submission server that treats each recipient as its name says. Gives its mailbox, and every line that it gets.
fn mock_server(more: &str) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let server = format!("send.server = 'smtp+plain://{}'\nsend.retry_s = 1", listener.local_addr().expect("an address"));
    let lines = Arc::new(Mutex::new(Vec::<String>::new()));
    let shared = Arc::clone(&lines);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let say = |reply: &str| drop((&stream).write_all(format!("{reply}\r\n").as_bytes()));
            let (mut is_in_data, mut hangs_up) = (false, false);
            say("220 ready");
            for line in BufReader::new(&stream).lines().map_while(Result::ok) {
                let mut seen = shared.lock().expect("not poisoned");
                hangs_up |= line.contains("<cut@");
                match line.as_str() {
                    "." if hangs_up => break,
                    "." => say("250 taken"),
                    _ if is_in_data => {}
                    "DATA" => say("354 go on"),
                    _ if line.contains("<throttled@") && !seen.contains(&line) => say("451 4.7.1 rate limit"),
                    _ if line.contains("<unknown@") => say("550 no such user"),
                    _ if line.contains("<gone@") => say("550 5.1.1 no such user"),
                    _ if line.contains("<full@") => say("452 4.2.2 mailbox full"),
                    _ => say("250 ok"),
                }
                is_in_data = line == "DATA" || is_in_data && line != ".";
                seen.push(line);
            }
        }
    });
    (super::local(&format!("{more}\n{PUBLIC_URL}")).replace("send.directory = 'sent'", &server), lines)
}

#[test]
fn a_hard_bounce_suppresses_its_address_and_a_reply_holds_it() {
    let (mailbox, lines) = mock_server("");
    let shop = Shop::open(&mailbox);
    let admin = Admin(&shop.node, Site::ADMIN);
    let to = ["late", "overfull", "replies", "gone"].map(|name| format!("{name}@customer.example"));
    let rows = to.each_ref().map(|to| (to.as_str(), "C"));
    let first = admin.start(MAILBOX, &message(), &rows);
    admin.await_results(&first, &["sent", "sent", "sent", "invalid"]);
    let id_of = |to: &str| {
        let lines = lines.lock().expect("not poisoned");
        let own = lines.iter().skip_while(|line| **line != format!("RCPT TO:<{to}>")).cloned().collect::<Vec<_>>().join("\n");
        super::field(&own, "Message-ID").to_owned()
    };
    for (to, status) in [(&to[0], "5.1.1"), (&to[1], "5.2.2")] {
        let parts = format!(
            "--b\n\nNot delivered.\n--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mx.customer.example\n\n\
             Final-Recipient: rfc822; {to}\nAction: failed\nStatus: {status}\n\
             --b\nContent-Type: text/rfc822-headers\n\nMessage-ID: {}\n--b--",
            id_of(to)
        );
        shop.post(&super::letter(
            "MAILER-DAEMON@customer.example",
            status,
            &["Content-Type: multipart/report; boundary=b"],
            &parts,
        ));
    }
    shop.post(&super::letter(&to[2], "reply", &[&format!("In-Reply-To: {}", id_of(&to[2]))], "Please take me off your list"));
    admin.await_results(&first, &["invalid", "invalid", "sent", "invalid"]);
    let second = admin.start(MAILBOX, &message(), &rows);
    eventually("the hold", || {
        let now = admin.ok("GET", &second, &Value::Null);
        (now["counts"]["results"] == json!({"sent": 1, "invalid": 2}) && now["live"]["idle"]["reason"] == "address_busy")
            .then_some(())
    });
    let sent = |to: &String| lines.lock().expect("not poisoned").iter().filter(|line| **line == format!("RCPT TO:<{to}>")).count();
    assert_eq!(to.each_ref().map(sent), [1, 2, 1, 1]);
    assert_eq!(admin.ask("POST", "do-not-call/remove", &json!({ "address": to[0] })).status, 204);
    admin.await_results(&admin.start(MAILBOX, &message(), &rows[..1]), &["sent"]);
}

#[test]
fn a_campaign_leaves_a_fifth_of_the_daily_quota_for_replies() {
    let (mailbox, lines) = mock_server("send.per_day = 5");
    let (shop, to) = (Shop::open(&mailbox), [1, 2, 3, 4, 5, 6].map(|n| format!("c{n}@customer.example")));
    let admin = Admin(&shop.node, Site::ADMIN);
    let campaign = admin.start(MAILBOX, &message(), &to.each_ref().map(|to| (to.as_str(), "C")));
    eventually("the quota", || {
        let now = admin.ok("GET", &campaign, &Value::Null);
        let is_held = now["live"]["in_progress"] == 0 && now["live"]["idle"]["reason"] == "rate_limit";
        (is_held && now["counts"]["results"] == json!({"sent": 4})).then_some(())
    });
    assert_eq!(lines.lock().expect("not poisoned").iter().filter(|line| *line == "DATA").count(), 4);
}

#[test]
fn only_a_throttled_mail_is_repeated_and_its_link_outlives_the_leader() {
    let (mailbox, lines) = mock_server("");
    let mut stand = Stand::with(&mailbox, &[("post.token", super::POST_TOKEN)]);
    let (leader, token) = (stand.leader(), std::fs::read_to_string(stand.token_file()).expect("a token"));
    let to = ["cut", "unknown", "full", "throttled"].map(|name| format!("{name}@customer.example"));
    let admin = Admin(stand.node((leader + 1) % 3), token.trim());
    let campaign = admin.start(MAILBOX, &message(), &to.each_ref().map(|to| (to.as_str(), "C")));
    admin.await_results(&campaign, &["lost", "invalid", "failed", "sent"]);
    stand.kill(leader);
    let follower = stand.node(3 - leader - stand.leader());
    let lines = lines.lock().expect("not poisoned").clone();
    assert_eq!(to.each_ref().map(|to| lines.iter().filter(|line| **line == format!("RCPT TO:<{to}>")).count()), [1, 1, 1, 2]);
    for url in lines.iter().filter_map(|line| line.strip_prefix("List-Unsubscribe: <")?.strip_suffix('>')) {
        assert_eq!(click(follower, "POST", url).status, 200);
    }
    assert_eq!(to.each_ref().map(|to| Admin(follower, token.trim()).is_listed(to)), [true, false, false, true]);
}

#[test]
fn a_campaign_without_an_address_for_unsubscribe_links_does_not_start() {
    let shop = Shop::open(&mock_server("").0.replace(PUBLIC_URL, ""));
    let admin = Admin(&shop.node, Site::ADMIN);
    admin.ok("POST", "campaigns", &json!({"name": "May", "account": MAILBOX.1, "message": message(), "continuous": true}));
    let refusal = admin.ask("POST", "campaigns/1/start", &Value::Null);
    assert!(refusal.status == 409 && refusal.text.contains("http.public_url"), "{}", refusal.text);
}
