//! What can be looked up after an erasure, and what it leaves in other customers' threads.

use super::{ADMIN, change, contact, create, read};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::erased::lists_of;
use crate::serve::mail::letter;
use crate::serve::resources::{column, post};
use crate::serve::talk::{soon, take};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::mail::SUPPORT;
use crate::support::node::Node;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;

fn check_that_nothing_leads_to_an_erased_customer(nodes: &[&Node], admin: &str) {
    let begin = || {
        let task = json!({ "account": 1, "customer": "x@example.com" });
        let made =
            until("a node that serves", || Some(post(nodes[0], admin, "~/contacts", task.clone())).filter(|it| it.status != 503));
        text(&made.json()["conversation"])
    };
    let erase = "~/customers/x@example.com/erase";
    let old = begin();
    let erased = until("an upgraded cluster", || {
        Some(post(nodes[0], admin, erase, json!({ "cancel_contacts": true }))).filter(|it| it.status != 503)
    });
    assert_eq!(erased.json()["conversations"], json!([old]), "{}", erased.text);
    for node in nodes {
        for query in ["email=x@example.com", "external_id=x@example.com"] {
            assert_eq!(get(node, admin, &format!("~/customers?{query}"))["customers"], json!([]), "{query}");
        }
        for (method, rest) in [("GET", ""), ("GET", "/contacts"), ("PUT", "/block")] {
            ask(node, admin, method, &format!("~/customers/x@example.com{rest}"), Value::Null).problem(404, "unknown-customer");
        }
        post(node, admin, erase, json!({})).problem(404, "unknown-customer");
    }

    // The customer comes back, and the erased conversation is not theirs any more.
    let new = begin();
    post(nodes[0], admin, &format!("~/conversations/{old}/erase"), json!({})).problem(404, "unknown-customer");
    for node in nodes {
        let page = until("the history", || {
            let page = ask(node, admin, "GET", "~/customers/x@example.com/contacts", Value::Null).json();
            (page["contacts"][0]["conversation"] == *new).then_some(page)
        });
        assert_eq!(column(&page["contacts"], "conversation"), json!([new]));
    }
    assert_eq!(ok(nodes[0], admin, "POST", &format!("~/conversations/{new}/erase"), json!({}))["conversations"], json!([new]));
}

#[test]
fn nothing_leads_to_an_erased_customer_on_one_node() {
    let site = Site::new();
    check_that_nothing_leads_to_an_erased_customer(&[&site.start()], ADMIN);
}

#[test]
fn nothing_leads_to_an_erased_customer_in_a_cluster() {
    let stand = Stand::new();
    let (leader, admin) = (stand.leader(), fs::read_to_string(stand.token_file()).expect("a token"));
    check_that_nothing_leads_to_an_erased_customer(&[1, 2, 3].map(|step| stand.node((leader + step) % 3)), admin.trim());
}

#[test]
fn an_erased_conversation_does_not_erase_whoever_takes_its_address_afterwards() {
    let site = Site::new();
    let node = site.start();
    let erase = |conversation: &str| post(&node, ADMIN, &format!("~/conversations/{conversation}/erase"), json!({}));
    let waiting = create(&node, json!({ "name": "Saved before" }));
    let addresses = ["new@example.com", "edited@example.com", "+12125550147"];
    let erased = addresses.map(|address| {
        create(&node, if address.contains('@') { json!({ "emails": [address] }) } else { json!({ "phones": [address] }) });
        let conversation = contact(&node, address);
        assert_eq!(erase(&conversation).json()["removed"]["customer_records"], 1);
        conversation
    });

    // The next holders are a new record, an edited one, and somebody who is not saved.
    let records = [create(&node, json!({ "emails": [addresses[0]] })), waiting];
    change(&node, "PATCH", &records[1], json!({ "emails": [addresses[1]] }));
    let later = addresses.map(|address| contact(&node, address));
    for conversation in &erased {
        erase(conversation).problem(404, "unknown-customer");
        post(&node, ADMIN, &format!("~/customers/{conversation}/erase"), json!({})).problem(404, "unknown-customer");
    }
    for (record, address) in records.iter().zip(addresses) {
        assert_eq!(read(&node, &format!("/{record}"))["emails"], json!([address]));
    }
    for conversation in &later {
        assert_eq!(erase(conversation).json()["conversations"], json!([conversation]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_erasure_takes_what_an_agent_wrote_after_the_first() {
    let site = Site::new();
    let node = site.start();
    let conversation = contact(&node, "u7");
    let mut lin = node.desk("Lin").await;
    soon("ready", lin.ready()).await;
    let claim = take(&mut lin).await;
    let erase = || post(&node, ADMIN, "~/customers/u7/erase", json!({}));
    assert_eq!(erase().status, 200);
    soon("the reply", lin.send_text(&claim.claim, "Done, Wei Zhang")).await;
    soon("the end", lin.end(&claim.claim)).await;
    let transcript = || get(&node, ADMIN, &format!("~/conversations/{conversation}/messages")).to_string();
    assert!(transcript().contains("Wei Zhang"));
    assert_eq!(erase().json()["conversations"], json!([conversation]));
    assert!(!transcript().contains("Wei Zhang"));
    erase().problem(404, "unknown-customer");

    // By its conversation, that spares the address's next holder.
    let conversation = contact(&node, "pat@example.com");
    let claim = take(&mut lin).await;
    let erase = || post(&node, ADMIN, &format!("~/conversations/{conversation}/erase"), json!({}));
    assert_eq!(erase().status, 200);
    soon("the reply", lin.send_text(&claim.claim, "Done, Pat")).await;
    let sam = create(&node, json!({ "emails": ["pat@example.com"] }));
    contact(&node, "pat@example.com");
    assert_eq!(erase().json()["conversations"], json!([conversation]));
    assert_eq!(read(&node, &format!("/{sam}"))["emails"], json!(["pat@example.com"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_lists_the_threads_of_others_in_which_the_customer_wrote() {
    let site = Site::new();
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\nqueue = 'support'\n\
         post_token_file = 'ops.token'\nsend.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n"
    );
    fs::write(site.path("tidegate.toml"), fs::read_to_string(site.path("tidegate.toml")).expect("read") + &mailbox)
        .expect("written");
    let node = site.start();
    let mail = |from: &str, id: &str, more: &[&str], words: &str| {
        let raw = letter(from, id, more, words);
        assert_eq!(node.admin_request("POST", "/v1/mail/support", ADMIN, "message/rfc822", &raw).status, 204);
    };
    let found = |words: &str| column(&get(&node, ADMIN, &format!("~/history?q={words}"))["contacts"], "conversation");

    mail("bo@customer.example", "a", &["Cc: ann@customer.example"], "Our joint order");
    let mut desk = node.desk("Chen").await;
    let joint = take(&mut desk).await.conversation;
    let chen = node.line["agents"].as_array().expect("agents").iter().find(|one| one["name"] == "Chen").expect("Chen");
    let reply = json!({ "id": "1", "answers": { "conversation": joint }, "text": "Noted", "bcc": ["auditor@firm.example"] });
    ok(&node, &text(&chen["token"]), "POST", "desk/mailboxes/support/messages", reply);
    let answers = until("the reply", || {
        let mut files = fs::read_dir(site.path("sent")).ok()?.flatten();
        let file = files.find(|file| file.path().extension().is_some_and(|end| end == "eml"))?;
        let sent = fs::read_to_string(file.path()).ok()?;
        sent.lines().find_map(|line| Some(format!("In-Reply-To: {}", line.strip_prefix("Message-ID: ")?)))
    });
    mail("Ann <Ann@Customer.example>", "b", &[&answers], "My marimba");
    mail("depot@carrier.example", "c", &[&answers], "It has left.");
    mail("ann@work.example", "d", &["Subject: Mine"], "My oboe");
    mail("cy@customer.example", "e", &["Cc: ann@customer.example"], "Ask ann@customer.example");
    assert_eq!([found("auditor@firm.example"), found("marimba")], [json!([joint]), json!([joint])]);

    // She is named by a conversation under her other address, and a mere mention of her is not listed.
    create(&node, json!({ "emails": ["ann@customer.example", "ann@work.example"] }));
    let own = text(&found("oboe")[0]);
    let erased = ok(&node, ADMIN, "POST", &format!("~/conversations/{own}/erase"), json!({ "linked": true }));
    assert_eq!(lists_of(erased), json!({ "conversations": [own], "linked": [], "wrote_in": [joint], "wrote_in_complete": true }));
    assert_eq!([found("oboe"), found("marimba")], [json!([]), json!([joint])]);

    let never_a_customer = change(&node, "POST", "depot@carrier.example/erase", json!({}));
    assert_eq!((&never_a_customer["conversations"], &never_a_customer["wrote_in"]), (&json!([]), &json!([joint])));
    let (base, token) = (node.base(), site.path("ops.token"));
    let command = ["erase", "name:ann@customer.example", "--at", &base, "--token-file", token.to_str().expect("UTF-8")];
    let printed = tidegate(command).ends(0, &[]).out.clone();
    assert!(printed.contains(&joint), "{printed}");

    let erased = ok(&node, ADMIN, "POST", &format!("~/conversations/{joint}/erase"), json!({}));
    assert_eq!((&erased["wrote_in"], found("marimba")), (&json!([]), json!([])));
    post(&node, ADMIN, "~/customers/ann@customer.example/erase", json!({})).problem(404, "unknown-customer");
}
