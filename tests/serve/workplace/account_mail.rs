//! Invitations and password resets by e-mail, and administrators who take conversations themselves.

use super::{PASSWORD, accept, ask, get, join, new_tenant, ok, sign_in, text};
use crate::serve::configured::Site;
use crate::serve::mail::{WEI, files_below, letter, threads};
use crate::support::mail::eventually;
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, sync_channel};
use tidegate_email::Message;

const ADMIN: &str = Site::ADMIN;
const BASE: &str = "https://help.shop.example/support";
const POST_TOKEN: &str = "a-token-for-the-inbound-parse-service";

/// A node whose tenants may connect mailboxes on this machine.
fn start() -> (Site, Node) {
    let site = Site::new();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    let config = config + "\n[resources]\npublic_addresses = false\nnetworks = ['127.0.0.1']\n";
    std::fs::write(site.path("tidegate.toml"), config).expect("written");
    let node = site.start();
    (site, node)
}

/// Connects a mailbox to a submission server that takes every message, unless it is for `nobody@`.
fn connect_mailbox(node: &Node) -> Receiver<String> {
    let (socket, (arrived, messages)) = (TcpListener::bind("127.0.0.1:0").expect("a port"), sync_channel(64));
    let send = json!({ "server": format!("smtp://{}", socket.local_addr().expect("an address")) });
    let serve = move |mut stream: TcpStream| -> Option<()> {
        let (mut lines, mut reply) = (BufReader::new(stream.try_clone().ok()?).lines().map_while(Result::ok), "220 relay\r\n");
        loop {
            stream.write_all(reply.as_bytes()).ok()?;
            let line = lines.next()?;
            reply = if line.contains("<nobody@") { "550 5.1.1 unknown user\r\n" } else { "250 ok\r\n" };
            if line == "DATA" {
                stream.write_all(b"354 go on\r\n").ok()?;
                arrived.send(lines.by_ref().take_while(|line| line != ".").collect::<Vec<_>>().join("\r\n")).ok()?;
            }
        }
    };
    std::thread::spawn(move || socket.incoming().flatten().for_each(|stream| _ = serve(stream)));
    let settings = json!({ "address": "support@shop.example", "post_token_file": "token", "send": send });
    ok(node, ADMIN, "PUT", "~/resources/email/support", json!({ "settings": settings, "secrets": { "token": POST_TOKEN } }));
    messages
}

fn invite_by_mail(node: &Node, login: &str, user: Value, language: &str) -> Value {
    ok(node, ADMIN, "PUT", &format!("users/{login}"), user);
    let body = json!({ "send_mail": true, "language": language, "base_url": format!("{BASE}/") });
    ok(node, ADMIN, "POST", &format!("users/{login}/invitation"), body)
}

fn forget(node: &Node, login: &str) -> Answer {
    ask(node, "", "POST", "auth/password-reset", json!({ "login": login }))
}

struct Mailed {
    raw: String,
    message: Message,
    link: String,
    code: String,
}

fn next(messages: &Receiver<String>) -> Mailed {
    let raw = eventually("a message", || messages.try_recv().ok());
    let message = Message::parse(raw.as_bytes()).expect("a message");
    let link = message.text.lines().find(|line| line.starts_with(&format!("{BASE}/sign-in/"))).expect("a link").to_owned();
    let code = link.split("#invitation=").nth(1).and_then(|rest| rest.split('&').next()).expect("a code").to_owned();
    Mailed { raw, message, link, code }
}

#[test]
fn an_invitation_is_mailed_or_says_why_not_and_no_agent_reads_its_link() {
    let (_site, node) = start();
    let viewer = |email: &str| json!({ "role": "viewer", "tenant": 1, "email": email });
    let outcome = |email: &str| invite_by_mail(&node, "ada", viewer(email), "en")["mail"].clone();
    assert_eq!(outcome("ada@shop.example")["outcome"], "no_mailbox");
    assert_eq!(forget(&node, "ada").json(), json!({ "can_send_mail": false }));
    let messages = connect_mailbox(&node);
    assert_eq!(outcome("")["outcome"], "no_address");
    assert!(text(&outcome("nobody@shop.example")["detail"]).contains("unknown user"));
    assert!(text(&outcome("support@shop.example")["detail"]).contains("own mailboxes"));
    assert_eq!(ask(&node, ADMIN, "PUT", "users/ada", viewer("ada")).json()["field"], "/email");
    assert_eq!(
        ask(&node, ADMIN, "POST", "users/ada/invitation", json!({ "base_url": "https://a.example/#" })).json()["field"],
        "/base_url"
    );

    let invited = invite_by_mail(&node, "ada", viewer("Ada@shop.example"), "zh");
    assert_eq!(
        invited["mail"],
        json!({ "outcome": "sent", "to": "ada@shop.example", "from": "support@shop.example", "detail": null })
    );
    let Mailed { raw, message, link, code } = next(&messages);
    assert!(message.subject.starts_with("邀请您加入") && message.to[0].address == "ada@shop.example", "{message:?}");
    assert_eq!(invited["invitation"], code);

    let reference = format!("In-Reply-To: <{}>", message.id.expect("an id"));
    let returned = [
        raw.clone(),
        letter("ada@shop.example", "reply", &[reference.as_str()], "Thank you"),
        letter("ada@shop.example", "forward", &[], &format!("Is this real?\n> {link}")),
        letter("mailer-daemon@shop.example", "bounce", &["Subject: Undelivered mail"], &raw.replace('\r', "")),
        letter(WEI, "other", &[], "My link is https://other.example/sign-in/#invitation=00"),
    ];
    for raw in returned {
        assert_eq!(node.admin_request("POST", "/v1/mail/support", POST_TOKEN, "message/rfc822", &raw).status, 204);
    }
    assert_eq!(
        threads(|path| node.admin_request("GET", path, ADMIN, "", "").json()),
        [["Order\n\nMy link is https://other.example/sign-in/#invitation=00"]]
    );
    assert_eq!(accept(&node, &code).status, 200);
}

#[test]
fn a_forgotten_password_is_reset_once_and_strangers_learn_nothing() {
    let (site, node) = start();
    let messages = connect_mailbox(&node);
    invite_by_mail(&node, "ada", json!({ "role": "viewer", "tenant": 1, "email": "ada@shop.example" }), "en");
    let session = text(&accept(&node, &next(&messages).code).json()["token"]);

    let (unknown, known) = (forget(&node, "eve@shop.example"), forget(&node, " ADA@shop.example"));
    assert_eq!((known.status, &known.text), (202, &unknown.text));
    let replaced = next(&messages);
    forget(&node, "ada");
    let Mailed { message, code, .. } = next(&messages);
    assert!(message.subject.starts_with("Reset your password"), "{message:?}");
    assert_eq!(sign_in(&node, "ada", PASSWORD).status, 200, "asking locks nobody out");
    accept(&node, &replaced.code).problem(401, "sign-in-refused");
    let is_stored = |file: &std::path::PathBuf| String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).contains(&code);
    assert!(!files_below(&site.path("data")).iter().any(is_stored));

    node.kill();
    let node = site.start();
    let new = json!({ "invitation": code, "password": "another long password" });
    ok(&node, "", "POST", "auth/invitation", new.clone());
    ask(&node, "", "POST", "auth/invitation", new).problem(401, "sign-in-refused");
    assert_eq!(ask(&node, &session, "GET", "auth/me", Value::Null).status, 401);
    assert_eq!([PASSWORD, "another long password"].map(|password| sign_in(&node, "ada", password).status), [401, 200]);

    for login in ["eve", "ada"] {
        assert_eq!([(); 4].map(|()| forget(&node, login).status), [202, 202, 202, 429], "{login}");
    }
    // Another address ends the links that went to the old one.
    let codes = [(); 3].map(|()| next(&messages).code);
    ok(&node, ADMIN, "PUT", "users/ada", json!({ "role": "viewer", "tenant": 1, "email": "new@shop.example" }));
    assert_eq!(codes.map(|code| accept(&node, &code).status), [401; 3]);
}

#[test]
fn a_tenants_administrator_never_gets_to_read_the_link_of_a_user_of_all_tenants() {
    let (_site, node) = start();
    let _messages = connect_mailbox(&node);
    let outcome = || invite_by_mail(&node, "root@shop.example", json!({ "role": "admin" }), "en")["mail"]["outcome"].clone();
    assert_eq!(outcome(), "sent");
    ok(&node, ADMIN, "PUT", "users/owner", json!({ "role": "admin", "tenant": 1 }));
    assert_eq!(outcome(), "no_mailbox");
    ok(&node, ADMIN, "DELETE", "users/owner", Value::Null);
    new_tenant(&node, 2);
    assert_eq!(outcome(), "no_mailbox");
    let other = invite_by_mail(&node, "bo@other.example", json!({ "role": "viewer", "tenant": 2 }), "en");
    assert_eq!(other["mail"]["outcome"], "no_mailbox", "nor does one tenant send for another");
}

#[test]
fn an_administrator_takes_a_seat_with_the_same_session_and_loses_it_with_the_user() {
    let (_site, node) = start();
    ok(&node, ADMIN, "PUT", "tenants/1", json!({ "name": "Harbour" }));
    let (root, lead) =
        (join(&node, "root", json!({ "role": "admin" })), join(&node, "lead", json!({ "role": "supervisor", "tenant": 1 })));
    let take = |token: &str, seat: &str| ask(&node, token, "PUT", "~/own-seat", json!({ "seat": seat })).status;
    for seat in ["71", "72"] {
        ok(&node, &root, "PUT", &format!("~/agents/{seat}"), json!({ "name": format!("Agent {seat}") }));
    }
    assert_eq!([take(&root, "71"), take(&root, "71"), take(&lead, "71"), take(&lead, "72")], [200, 200, 403, 200]);
    assert!(take(&root, "73") >= 400 && take(ADMIN, "71") >= 400);
    let seats = json!([{ "tenant": 1, "seat": "71" }]);
    assert_eq!((&get(&node, &root, "auth/me")["seats"], &get(&node, &lead, "auth/me")["seat"]), (&seats, &json!("72")));
    assert_eq!(get(&node, &root, "users")["users"][1]["seats"], seats);

    ok(&node, &root, "DELETE", "~/agents/71", Value::Null);
    ok(&node, &root, "PUT", "~/agents/71", json!({ "name": "Successor" }));
    assert_eq!(get(&node, &root, "auth/me")["seats"], json!([]));
    assert_eq!(take(&root, "71"), 200);
    let desk = text(&ok(&node, &root, "POST", "~/seats/71/token", json!({}))["token"]);
    assert_eq!(get(&node, &desk, "auth/me")["tenant_name"], "Harbour");
    ok(&node, ADMIN, "DELETE", "users/root", Value::Null);
    assert_eq!(ask(&node, &desk, "GET", "auth/me", Value::Null).status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_out_agent_is_told_of_an_assignment() {
    let (site, node) = start();
    node.kill();
    site.edit("policy.toml", "wrap_up = \"30s\"", "async = true");
    site.edit("policy.toml", "default_queue = \"sales\"", "default_queue = \"support\"");
    site.edit("policy.toml", "[desk]", "[desk]\nmail_absent_agents = true");
    let node = site.start();
    let messages = connect_mailbox(&node);
    let face = json!({ "settings": { "face": { "display": { "en": "Harbour Tea" } } } });
    ok(&node, ADMIN, "PUT", "~/resources/inbox/site", face);
    let wang = json!({ "role": "agent", "tenant": 1, "seat": "3", "email": "wang@shop.example" });
    invite_by_mail(&node, "wang", wang, "en");
    let invitation = next(&messages).message;

    let mut chen = node.desk("Chen").await;
    let mail = letter(WEI, "a", &[], "The lid is broken.");
    let posted = node.admin_request("POST", "/v1/mail/support", POST_TOKEN, "message/rfc822", &mail);
    assert_eq!(posted.status, 204);
    let claim = crate::serve::talk::take(&mut chen).await;
    let to_wang = json!({ "act": "transfer", "claim": u64::from_str_radix(&claim.claim, 16).expect("an id").to_string(), "to": { "seat": "3" } });
    crate::serve::access::done(&node, ADMIN, "POST", "seats/2/commands", to_wang).await;
    let raw = eventually("a notice", || messages.try_recv().ok());
    let notice = Message::parse(raw.as_bytes()).expect("a message");
    assert_eq!(notice.to[0].address, "wang@shop.example");
    assert!(notice.text.contains("Conversations that wait for you: 1") && notice.text.contains(BASE), "{}", notice.text);
    assert!(!raw.contains("lid") && !raw.contains(WEI), "{raw}");
    assert!([invitation.subject, notice.subject].iter().all(|subject| !subject.contains("Tidegate")));
}
