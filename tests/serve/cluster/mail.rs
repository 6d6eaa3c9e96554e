//! E-mail and three nodes: the leader fetches, every node listens, and nothing is lost or doubled when one of them dies.

use super::stand::Stand;
use crate::serve::mail::{Smtp, WEI, chat, letter, threads};
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, eventually};

const MESSAGES: usize = 2_000;
const CUSTOMERS: usize = 200;

#[test]
fn two_thousand_messages_arrive_once_over_kills_and_a_disconnect() {
    let mut servers = MailServers::start();
    let mut stand = Stand::with(&servers.mailbox("imap.poll_s = 2"), &[]);
    let mut leader = stand.leader();
    eventually("the first fetch", || stand.status(leader)["accounts"][0]["fetch_age_s"].as_u64());
    let text = |number: usize| format!("Message {number}");
    let put = |servers: &MailServers, quarter: usize| {
        for number in quarter * MESSAGES / 4..(quarter + 1) * MESSAGES / 4 {
            let (from, thread) = (format!("{}@customer.example", number % CUSTOMERS), "References: <first@customer.example>");
            servers.put(number, letter(&from, &number.to_string(), &["Subject: ", thread], &text(number)).as_bytes(), false);
        }
    };
    // On a busy machine the lead may move at any time, and each node counts only what it stored itself.
    let stored =
        |stand: &Stand| -> u64 { (0..3).filter_map(|at| stand.status(at)["accounts"][0]["inbound"]["stored"].as_u64()).sum() };
    // Each blow falls while messages are being stored.
    for quarter in 0..4 {
        let before = stored(&stand);
        put(&servers, quarter);
        eventually("some progress", || (stored(&stand) > before + 100).then_some(()));
        match quarter {
            0 => {
                stand.kill(leader);
                assert_ne!(stand.leader(), leader);
                stand.restart(leader);
            }
            // While the lead moves, no node is connected.
            1 => eventually("an IMAP connection to end", || servers.kick().then_some(())),
            2 => {
                (0..3).for_each(|at| stand.kill(at));
                stand.restart_all();
            }
            _ => {
                servers.stop_dovecot();
                servers.start_dovecot();
            }
        }
        leader = stand.leader();
    }
    let mut expected: Vec<Vec<_>> = (0..CUSTOMERS).map(|first| (first..MESSAGES).step_by(CUSTOMERS).map(text).collect()).collect();
    expected.push(vec!["The end".to_owned()]);
    expected.sort();
    // Messages are stored in batches, in the folder's order, so all is done once a later one is.
    servers.put(MESSAGES, letter(WEI, "last", &["Subject: "], "The end").as_bytes(), false);
    let has_last = || stand.get(leader, "/v1/tenants/1/conversations?limit=500")["conversations"].get(CUSTOMERS).is_some();
    // Only a standstill fails the test, not a slow machine.
    while !has_last() {
        let before = stored(&stand);
        eventually("progress towards the last message", || (stored(&stand) > before || has_last()).then_some(()));
    }
    for at in 0..3 {
        let is_whole = |all: &Vec<Vec<String>>| all.concat().len() > MESSAGES;
        assert_eq!(
            eventually("every message", || Some(threads(|path| stand.get(at, path))).filter(is_whole)),
            expected,
            "node {at}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_takes_mail_and_the_next_leader_sends_the_reply() {
    let mut servers = MailServers::start();
    servers.stop_postfix();
    let mut stand = Stand::with(&servers.mailbox("smtp.listen = '127.0.0.1:0'"), &[]);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    // The sender did not hear the first 250, and tries the next MX.
    for at in [second, third] {
        // A new cluster defers mail until it has raised its routing logic.
        stand.until(at, "the newest routing logic", |status| status["tenants"][0]["version"] == tidegate_core::SEM_VERSION);
        let mut client = Smtp::connect(stand.node(at).line["smtp"].as_str().expect("a listener"));
        assert!(client.send(WEI, &letter(WEI, "a", &[], "Hello")).starts_with("250"));
    }
    let mut desk = stand.node(third).desk("Chen").await;
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "It ships today.")).await;
    stand.kill(leader);
    servers.start_postfix();
    assert_eq!(servers.read(WEI, 1)["headers"]["in-reply-to"], "<a@customer.example>");
    assert_eq!(threads(|path| stand.get(second, path)), [["Order\n\nHello"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_mails_what_a_visitor_on_a_follower_has_not_seen() {
    let mut servers = MailServers::start();
    servers.stop_postfix();
    let mut stand = Stand::with(&(chat::inbox("delay_s = 2") + &servers.mailbox("")), &[]);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    stand.until(second, "the newest routing logic", |status| status["tenants"][0]["version"] == tidegate_core::SEM_VERSION);
    let page = chat::visitor(stand.node(second), serde_json::json!({ "email": WEI })).await;
    let mut desk = stand.node(third).desk("Chen").await;
    let claim = take(&mut desk).await;
    let seen = format!("{{\"n\":{}}}", soon("a reply", desk.send_text(&claim.claim, "Let me look.")).await.n);
    assert_eq!(stand.node(second).admin_request("POST", "/v1/web/seen", page.token(), "application/json", &seen).status, 204);
    soon("a reply", desk.send_text(&claim.claim, "It ships today.")).await;
    stand.kill(leader);
    servers.start_postfix();
    let got = servers.read(WEI, 1);
    assert!(got["text"].as_str().is_some_and(|text| text.replace('\r', "").starts_with("Chen:\nIt ships today.\n\n--")), "{got}");
    servers.send(&serde_json::json!({ "answers": got["file"], "text": "Thanks" }));
    let all = eventually("the answer", || Some(threads(|path| stand.get(second, path))).filter(|all| all.concat().len() > 1));
    assert_eq!((all, servers.received(WEI).len()), (vec![vec!["Visit spam.example".to_owned(), "Thanks".to_owned()]], 1));
    // One of the two leads now, and the other forwards.
    for at in [second, third] {
        let wish = serde_json::json!({ "email": WEI }).to_string();
        let asked = stand.node(at).admin_request("POST", "/v1/web/email_transcript", page.token(), "application/json", &wish);
        assert_eq!(asked.status, 202, "{}", asked.text);
    }
    assert_eq!(servers.read(WEI, 3)["headers"]["subject"], "Your chat with help");
}

#[test]
fn the_leader_sends_the_invitation_and_the_reset_that_followers_are_asked_for() {
    let servers = MailServers::start();
    let stand = Stand::with(&servers.mailbox(""), &[]);
    let leader = stand.leader();
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let post = |at, path: &str, body| stand.ask(at, "POST", path, &body);
    let use_link = |at, count| {
        let text = servers.read(WEI, count)["text"].as_str().expect("a text").to_owned();
        let code = text.split("#invitation=").nth(1).and_then(|rest| rest.split('&').next()).expect("a code");
        post(at, "/v1/auth/invitation", serde_json::json!({ "invitation": code, "password": format!("tide and gate {count}") }))
            .status
    };
    let user = serde_json::json!({ "role": "viewer", "email": WEI });
    eventually("the user", || (stand.ask(second, "PUT", "/v1/tenants/1/users/wei", &user).status == 200).then_some(()));
    let body = serde_json::json!({ "send_mail": true, "base_url": "https://help.shop.example" });
    let invited = post(second, "/v1/tenants/1/users/wei/invitation", body).json();
    assert_eq!(invited["mail"]["outcome"], "sent", "{invited}");
    assert_eq!(use_link(third, 1), 200);
    assert_eq!(post(third, "/v1/auth/password-reset", serde_json::json!({ "login": WEI })).status, 202);
    assert_eq!(use_link(second, 2), 200);
}
