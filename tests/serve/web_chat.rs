//! Web chat on the real binary: a visitor who signs in during a chat, and whether an agent is online.

use super::configured::Site;
use super::talk::{meet, page_items, soon};
use super::workplace::{ask, get, ok, text};
use crate::support::node::{Node, PATIENCE};
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::{DeskEvent, WebClient, WebEvent};
use tidegate_channels::{Key, KeyRing};

const SECRET: &str = "a secret of the site, 32 bytes or more";

pub(super) fn site() -> Site {
    let site = Site::new();
    site.edit("tidegate.toml", "# identity_key_files", "identity_key_files");
    std::fs::write(site.path("site.key"), SECRET).expect("written");
    site
}

fn identity(user: &str) -> String {
    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    sign_identity(&keys, "shop", user, system_clock()() + 600).expect("signed")
}

fn anonymous(node: &Node, visitor: &Value) -> Value {
    ok(node, "", "POST", "web/sessions", json!({ "inbox": "shop", "visitor": visitor }))
}

pub(super) fn signed_in(node: &Node, user: &str, visitor: &Value) -> Value {
    ok(node, "", "POST", "web/sessions", json!({ "inbox": "shop", "identity": identity(user), "from_visitor": visitor }))
}

async fn page(node: &Node, session: &Value) -> WebClient {
    soon("a page", WebClient::connect(&node.base(), &text(&session["token"]), 0)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_who_signs_in_keeps_the_chat_and_nobody_else_gets_it() {
    let site = site();
    let config =
        std::fs::read_to_string(site.path("tidegate.toml")).expect("read") + &crate::voice::line("click_to_call = ['shop']", "");
    std::fs::write(site.path("tidegate.toml"), config).expect("written");
    let node = site.start();
    let (before, mut lin) = (anonymous(&node, &Value::Null), node.desk("Lin").await);
    let (visitor, conversation, old_token) = (&before["visitor"], &before["conversation"], text(&before["token"]));
    let mut old_tab = page(&node, &before).await;
    let claim = meet(&mut old_tab, &mut lin).await;
    let n = soon("a message", old_tab.send_text("Where is my order?")).await.n;
    page_items(&mut old_tab, n).await;

    let after = signed_in(&node, "anna", visitor);
    assert_eq!((&after["conversation"], &after["kept"], &after["verified"]), (conversation, &json!(true), &json!(true)));
    loop {
        if let DeskEvent::Item(item) = soon("the sign-in", lin.next_event()).await
            && item.kind == "signed_in"
        {
            break assert_eq!(item.text, "anna");
        }
    }
    let n = soon("a reply", lin.send_text(&claim.claim, "It goes to 4 Harbour Road")).await.n;
    let items = page_items(&mut page(&node, &after).await, n).await;
    let texts: Vec<_> = items.iter().map(|item| item.text.as_str()).filter(|text| !text.is_empty()).collect();
    assert_eq!(texts, ["Where is my order?", "It goes to 4 Harbour Road"]);

    // A tab that is still anonymous is closed before it gets anything more.
    while let Ok(event) = tokio::time::timeout(PATIENCE, old_tab.next_event()).await.expect("it is closed") {
        assert!(!matches!(event, WebEvent::Item(_)), "{event:?}");
    }
    for after in [0, n - 1] {
        ask(&node, &old_token, "GET", &format!("web/transcript?after={after}"), Value::Null).problem(401, "unauthorised");
    }
    ask(&node, &old_token, "POST", "web/messages", json!({ "client_msg_id": "late", "text": "me too" }))
        .problem(401, "unauthorised");
    ask(&node, &old_token, "POST", "web/files?name=note.txt", json!("text")).problem(401, "unauthorised");
    ask(&node, &old_token, "GET", &format!("web/files/{}", "0".repeat(64)), Value::Null).problem(401, "unauthorised");
    ask(&node, &old_token, "POST", "web/call", json!({ "sdp": "" })).problem(401, "unauthorised");
    ask(&node, &old_token, "DELETE", "web/call", Value::Null).problem(401, "unauthorised");

    // All of it holds after a restart, and Anna needs nothing from the first browser.
    assert!(node.terminate().0.success());
    let node = site.start();
    let (signed_out, other) = (anonymous(&node, visitor), signed_in(&node, "ben", visitor));
    assert!(signed_out["visitor"] != *visitor && other["kept"] == false, "{signed_out} {other}");
    let [anonymous_items, bens] =
        [signed_out, other].map(|session| get(&node, &text(&session["token"]), "web/transcript")["items"].take());
    assert_eq!(anonymous_items, json!([]));
    assert_eq!(bens, json!([{ "type": "item", "n": 1, "at": bens[0]["at"], "kind": "other" }]), "only his own verified id");
    assert_eq!(signed_in(&node, "anna", &Value::Null)["conversation"], *conversation);
    let transcript = format!("~/conversations/{}/messages", text(conversation));
    let rows = get(&node, Site::ADMIN, &transcript);
    let sign_ins = rows["items"].as_array().expect("items").iter().filter(|row| row["item"] == "signed_in");
    assert_eq!(sign_ins.map(|row| &row["text"]).collect::<Vec<_>>(), ["anna"]);

    // The chat is hers for an erasure, too.
    crate::serve::access::done(&node, Site::ADMIN, "POST", "customers/anna/erase", json!({})).await;
    let rows = get(&node, Site::ADMIN, &transcript).to_string();
    assert!(!rows.contains("my order") && !rows.contains("anna"), "{rows}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_verified_customer_reaches_all_their_conversations_and_nobody_elses() {
    let site = site();
    let node = site.start();
    let (first, mut lin) = (signed_in(&node, "anna", &Value::Null), node.desk("Lin").await);
    let mut first_page = page(&node, &first).await;
    let claim = meet(&mut first_page, &mut lin).await;
    let before = anonymous(&node, &Value::Null);
    soon("a message", page(&node, &before).await.send_text("Another question")).await;
    let second = signed_in(&node, "anna", &before["visitor"]);
    assert_eq!([&second["conversation"], &second["others"][0]["conversation"]], [&before["conversation"], &first["conversation"]]);

    let n = soon("a reply", lin.send_text(&claim.claim, "Refund approved")).await.n;
    soon("the end", lin.end(&claim.claim)).await;
    soon("the end", first_page.wait_ended()).await;
    let others = |session: &Value| get(&node, &text(&session["token"]), "web/conversations")["others"].take();
    let listed = others(&second);
    assert_eq!(
        json!([listed[0]["conversation"], listed[0]["reply_n"], listed[0]["open"]]),
        json!([first["conversation"], n, false])
    );
    assert_eq!(others(&first)[0]["conversation"], second["conversation"]);
    assert_eq!(others(&anonymous(&node, &Value::Null)), json!([]));

    let body = |user: &str, wanted: &Value| json!({ "inbox": "shop", "identity": identity(user), "conversation": wanted });
    for wanted in [&first["conversation"], &second["conversation"]] {
        assert_eq!(ok(&node, "", "POST", "web/sessions", body("anna", wanted))["conversation"], *wanted);
        let ben = ok(&node, "", "POST", "web/sessions", body("ben", wanted));
        assert!(ben["conversation"] != *wanted && ben["others"].is_null(), "{ben}");
    }
    for wrong in [body("anna", &json!("7")), json!({ "inbox": "shop", "conversation": first["conversation"] })] {
        ask(&node, "", "POST", "web/sessions", wrong).problem(422, "bad-field");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn erasing_a_user_removes_the_record_from_before_their_sign_in() {
    let site = site();
    let node = site.start();
    let (before, mut lin) = (anonymous(&node, &Value::Null), node.desk("Lin").await);
    let mut tab = page(&node, &before).await;
    meet(&mut tab, &mut lin).await;
    soon("a message", tab.send_text("I am Anna")).await;
    let visitor = format!("~/customers/{}", text(&before["conversation"]));
    ok(&node, Site::ADMIN, "PATCH", &visitor, json!({ "name": "Anna Berg" }));
    let other = ok(&node, Site::ADMIN, "POST", "~/customers", json!({ "name": "Bo Lind" }));
    ok(&node, Site::ADMIN, "PUT", &format!("{visitor}/merge"), json!({ "into": other["id"] }));
    assert_eq!(signed_in(&node, "anna", &before["visitor"])["kept"], true);

    ok(&node, Site::ADMIN, "POST", "~/customers/anna/erase", json!({}));
    let left = get(&node, Site::ADMIN, "~/customers").to_string();
    assert!(left.contains("Bo Lind") && !left.contains("Anna Berg"), "{left}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chat_that_has_ended_is_not_given_to_whoever_signs_in_next() {
    let site = site();
    let node = site.start();
    let before = anonymous(&node, &Value::Null);
    let mut tab = page(&node, &before).await;
    soon("a message", tab.send_text("Somebody else's question")).await;
    soon("leave", tab.leave()).await;
    soon("the end", tab.wait_ended()).await;
    let after = signed_in(&node, "anna", &before["visitor"]);
    assert!(after["kept"] == false && after["conversation"] != before["conversation"], "{after}");
    assert_eq!(anonymous(&node, &before["visitor"])["conversation"], before["conversation"]);
    for body in [
        json!({ "inbox": "shop", "from_visitor": before["visitor"] }),
        json!({ "inbox": "shop", "identity": identity("anna"), "from_visitor": "short" }),
    ] {
        let answer = ask(&node, "", "POST", "web/sessions", body);
        assert!(answer.status == 422 && answer.text.contains("from_visitor"), "{} {}", answer.status, answer.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_is_staffed_while_an_agent_is_ready() {
    let site = site();
    let node = site.start();
    // Each look has a session of its own, and so a rate of its own.
    let becomes = |staffed: bool| {
        until("the availability", || {
            let session = anonymous(&node, &Value::Null);
            let answer = get(&node, &text(&session["token"]), "web/availability?queue=sales");
            (session["staffed"] == staffed && answer["staffed"] == staffed).then_some(())
        });
    };
    becomes(false);
    let mut lin = node.desk("Lin").await;
    becomes(true);
    soon("pause", lin.pause("lunch")).await;
    becomes(false);
    ask(&node, "", "GET", "web/availability", Value::Null).problem(401, "unauthorised");
}
