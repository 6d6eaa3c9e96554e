//! Eight situations that users of other help desks have reported.

use super::{Shop, WEI, letter, local, site, text};
use crate::serve::configured::Site;
use crate::serve::talk::{soon, take};
use crate::support::mail::{MailServers, PASSWORD, SUPPORT, eventually};
use axum::http::StatusCode;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

#[tokio::test(flavor = "multi_thread")]
async fn a_bounce_marks_the_failed_message_and_its_repeat_starts_nothing() {
    let servers = MailServers::with(&["smtpd_reject_unlisted_recipient = no"]);
    let shop = Shop::open(&servers.mailbox("acknowledgement = 'We have your message.'"));
    super::await_opened(&servers);
    servers.put(1, letter("gone@nowhere.example", "a", &[], "Where is my parcel?").as_bytes(), false);
    shop.counted("inbound/stored", 2);
    let mut agent = shop.serve().await;
    let n = shop.reply(&agent, &json!({}));
    shop.delivery(&agent, &n, "recipient");
    let status = shop.counted("inbound/stored", 3);
    assert_eq!([&status["inbound"]["bounced"], &status["replies"]["sent"]], [2, 2], "the acknowledgement and the reply");
    assert_eq!(shop.threads(), [["Order\n\nWhere is my parcel?"]]);
    let report = shop.view(&agent.claim.conversation, &shop.last_mail(&agent.claim.conversation));
    assert_eq!(report["automatic"], "report");
    // A second report of the same failure, after the contact has ended, does not begin another.
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    let first = servers.doveadm(&["-f", "pager", "fetch", "-u", SUPPORT, "text", "mailbox", "INBOX", "uid", "3"]);
    servers.put(9, first.trim_start_matches("text:\n").replacen("Message-Id: <", "Message-Id: <late", 1).as_bytes(), false);
    assert_eq!(shop.counted("inbound/stored", 4)["replies"]["sent"], 2);
    assert!(shop.contacts().iter().all(|contact| contact["contact"] == agent.claim.contact), "{:?}", shop.contacts());
}

#[test]
fn an_unreadable_message_is_set_aside_and_the_rest_arrives() {
    let servers = MailServers::start();
    servers.put(1, super::intake::nested(2_000).as_bytes(), false);
    servers.put(2, letter("big@customer.example", "big", &[], &"a line of text\n".repeat(800_000)).as_bytes(), false);
    servers.put(3, letter(WEI, "fine", &[], "Readable.").as_bytes(), false);
    let shop = Shop::open(&servers.mailbox("largest_mib = 10"));
    shop.counted("inbound/set_aside", 2);
    assert!(text(&shop.counted("inbound/stored", 1)["last_error"]["message"]).contains("set aside"));
    let all = shop.threads().concat();
    assert_eq!(all.len(), 3);
    for words in ["nested more than 30 deep", "larger than the limit", "Readable."] {
        assert!(all.iter().any(|text| text.contains(words)), "{words}: {all:?}");
    }
}

#[test]
fn mail_that_another_client_has_opened_is_fetched() {
    let servers = MailServers::start();
    servers.put(1, letter(WEI, "a", &[], "Answered before the mailbox was connected.").as_bytes(), true);
    servers.put(2, letter(WEI, "b", &[], "Unread.").as_bytes(), false);
    let Shop { node, site } = {
        let shop = Shop::open(&servers.mailbox(""));
        shop.counted("inbound/stored", 1);
        shop
    };
    node.kill();
    servers.put(3, letter(WEI, "c", &[], "Opened on a phone.").as_bytes(), true);
    let shop = Shop::of(site);
    shop.counted("inbound/stored", 1);
    assert_eq!(shop.threads(), [["Order\n\nOpened on a phone."], ["Order\n\nUnread."]]);
    let unseen = servers.doveadm(&["search", "-u", SUPPORT, "mailbox", "INBOX", "UNSEEN"]);
    assert_eq!(unseen.lines().count(), 1, "fetching changes no flag");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_token_renewal_is_shown_and_fetching_catches_up() {
    // The provider accepts each refresh token once, and gives the next.
    let valid = Arc::new(Mutex::new("first".to_owned()));
    let shared = valid.clone();
    let renew = move |form: String| async move {
        let mut valid = shared.lock().expect("a lock");
        if !form.split('&').any(|field| field == format!("refresh_token={valid}")) {
            return (StatusCode::BAD_REQUEST, json!({ "error": "invalid_grant" }).to_string());
        }
        valid.push('x');
        (StatusCode::OK, json!({ "access_token": PASSWORD, "expires_in": 1, "refresh_token": *valid }).to_string())
    };
    let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}/token", socket.local_addr().expect("an address"));
    tokio::spawn(axum::serve(socket, axum::Router::new().route("/token", axum::routing::post(renew))).into_future());

    let servers = MailServers::start();
    let oauth = format!("imap.poll_s = 1\noauth = {{ token_url = '{url}', client_id = 'shop', refresh_token_file = 'refresh' }}");
    let site = site(&servers.mailbox(&oauth).replace("password_file", "# password_file"));
    std::fs::write(site.path("refresh"), "first\n").expect("written");
    let shop = Shop::of(site);
    servers.put(1, letter(WEI, "a", &[], "One.").as_bytes(), false);
    shop.counted("inbound/stored", 1);
    // Only the token that the provider gave last is valid after the restart.
    let shop = shop.restart();
    shop.reply(&shop.serve().await, &json!({}));
    assert!(text(&servers.read(WEI, 1)["text"]).starts_with("It ships today."));
    assert!(servers.log("dovecot").contains("method=XOAUTH2") && servers.log("postfix").contains("sasl_method=XOAUTH2"));

    *valid.lock().expect("a lock") = "second".to_owned();
    let shop = shop.restart();
    servers.put(2, letter(WEI, "b", &[], "Two.").as_bytes(), false);
    let is_stale = |status: &Value| status["state"] == "failing" && status["fetch_age_s"].as_u64() >= Some(2);
    let status = eventually("the failure", || Some(shop.status()).filter(is_stale));
    assert!(text(&status["last_error"]["message"]).contains("refresh token has expired or was revoked"), "{status}");
    let metrics = shop.node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text;
    assert!(metrics.contains("tidegate_provider_accounts_failing 1") && metrics.contains("tidegate_mail_fetch_age_seconds{"));
    std::fs::write(shop.site.path("refresh"), "second").expect("written");
    shop.counted("inbound/stored", 1);
    eventually("recovery", || (shop.status()["state"] == "ok").then_some(()));
    assert_eq!(shop.threads(), [["Order\n\nOne."], ["Order\n\nTwo."]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thread_survives_a_relay_that_replaces_the_message_id() {
    let rule = "header_checks = regexp:{ { /^Message-ID: <.*@shop.example>/ REPLACE Message-ID: <replaced@relay.example> } }";
    let servers = MailServers::with(&[rule]);
    let shop = Shop::open(&servers.mailbox("send.plus_address = true"));
    let started = shop.write(None, &json!({ "to": [WEI], "subject": "Your order" }));
    assert_eq!(started.status, 200, "{}", started.text);
    let ours = servers.read(WEI, 1);
    assert_eq!([&ours["headers"]["message-id"], &ours["dkim"]], [&json!("<replaced@relay.example>"), &json!(true)]);
    let by_references = json!({ "To": SUPPORT, "Subject": "One" });
    servers.send(&json!({ "answers": ours["file"], "text": "By references.", "headers": by_references }));
    shop.counted("inbound/stored", 1);
    let by_address = json!({ "References": null, "Subject": "Two" });
    servers.send(&json!({ "answers": ours["file"], "text": "By the reply address.", "headers": by_address }));
    shop.counted("inbound/stored", 2);
    assert_eq!(shop.threads(), [["By references.", "By the reply address."]]);
    assert_eq!(shop.serve().await.claim.conversation, started.json()["conversation"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_between_quoted_lines_are_kept() {
    let shop = Shop::open(&local(""));
    let body = "On 9 November 2026, Support <support@shop.example> wrote:\n> Which size?\n42, please.\n> Which colour?\n蓝色\n> Regards\n\n-- \nWei";
    let raw = letter(WEI, "a", &[], body);
    shop.post(&raw);
    assert_eq!(shop.threads(), [["Order\n\n42, please.\n\n蓝色"]]);
    let conversation = shop.serve().await.claim.conversation;
    let n = shop.last_mail(&conversation);
    let parts = shop.view(&conversation, &n)["parts"].clone();
    let whole: String = parts.as_array().expect("parts").iter().map(|part| text(&part["text"])).collect();
    assert_eq!(whole, body, "folding loses nothing");
    assert_eq!(shop.desk("Chen", "GET", &format!("mail/{conversation}/{n}/0"), &Value::Null).text, raw);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_web_form_is_answered_at_its_reply_address_and_proves_nothing() {
    let shop = Shop::open(&local(""));
    let form =
        |id, customer: &str| letter("form@shop.example", id, &[&format!("Reply-To: {customer}")], &format!("I am {customer}"));
    shop.post(&form("same", WEI));
    let mut agent = shop.serve().await;
    shop.post(&form("same", "li@customer.example"));
    assert_ne!(take(&mut agent.desk).await.conversation, agent.claim.conversation);
    shop.reply(&agent, &json!({}));
    assert!(shop.sent(1)[0].contains(&format!("To: <{WEI}>\r\n")), "{:?}", shop.sent(1));
    let identities =
        |conversation: &str| shop.get(&format!("/v1/tenants/1/conversations/{conversation}/identities"))["identities"].clone();
    assert_eq!(identities(&agent.claim.conversation), json!([]));
    shop.post(&letter(WEI, "own", &[], "From my own address."));
    assert_eq!(identities(&take(&mut agent.desk).await.conversation)[0]["by"], "email");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_is_shown_on_its_message_and_only_4xx_is_retried() {
    let rule = "smtpd_recipient_restrictions = check_recipient_access inline:{ { spam@customer.example = 554 5.7.1 Refused }, \
                { full@customer.example = 452 4.2.2 Later } }";
    let servers = MailServers::with(&[rule]);
    let shop = Shop::open(&servers.mailbox(""));
    servers.put(1, letter(WEI, "a", &[], "Hello").as_bytes(), false);
    let agent = shop.serve().await;
    let refused = shop.reply(&agent, &json!({ "to": ["spam@customer.example"] }));
    shop.delivery(&agent, &refused, "refused");
    let sent = shop.reply(&agent, &json!({}));
    shop.delivery(&agent, &sent, "sent");
    let deferred = shop.reply(&agent, &json!({ "to": ["full@customer.example"] }));
    let status = shop.counted("replies/later", 3);
    shop.delivery(&agent, &deferred, "waiting");
    assert_eq!([&status["replies"]["refused"], &status["replies"]["sent"]], [1, 1]);
    assert_eq!(servers.log("postfix").matches("554 5.7.1").count(), 1, "the refused one was tried once");
}
