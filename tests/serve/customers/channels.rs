//! One customer who calls, mails and chats, and a block on each of those channels.

use super::{ADMIN, change, contacts, create, listed, read, refused};
use crate::serve::configured::Site;
use crate::serve::mail::letter;
use crate::serve::talk::soon;
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::serve::workplace::{get, text};
use crate::support::mail::SUPPORT;
use crate::support::sip::{CALLER, until};
use crate::voice::phone::Phone;
use crate::voice::{dial, line};
use serde_json::{Value, json};
use std::fs;

fn site_with(tables: &str) -> Site {
    let site = Site::new();
    fs::write(site.path("tidegate.toml"), fs::read_to_string(site.path("tidegate.toml")).expect("read") + tables).expect("written");
    site
}

#[test]
fn calls_in_any_format_and_mail_are_one_history_and_one_block_stops_both() {
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = '{SUPPORT}'\npost_token_file = 'ops.token'\n\
         send.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n"
    );
    let site = site_with(&(mailbox + &line("country = 'GB'", "")));
    let node = site.start();
    let call = |number: &str| {
        let mut phone = Phone::new(CALLER);
        phone.local = format!("<sip:{number}@carrier.example>;tag=wei");
        let (mut phone, response) = dial(&node, phone, "");
        if response.status() == 200 {
            let open =
                || get(&node, ADMIN, "~/contacts")["contacts"].as_array().expect("contacts").iter().any(|one| one["account"] == 50);
            until("the call's contact", || open().then_some(()));
            phone.hangs_up();
            until("its end", || (!open()).then_some(()));
        }
        response.status()
    };
    let mail = |id| {
        let raw = letter("Wei <Wei@Customer.example>", id, &[&format!("Subject: {id}")], id);
        assert_eq!(node.admin_request("POST", "/v1/mail/support", ADMIN, "message/rfc822", &raw).status, 204);
    };
    mail("first");
    assert_eq!(["02079460123", "anonymous", "+442079460123", "442079460123"].map(call), [200; 4]);
    let caller = read(&node, "?phone=020-7946-0123&country=GB")["customers"][0].take();
    assert_eq!((&caller["state"], contacts(&node, &text(&caller["id"]), "contact")), (&json!("unsaved"), json!(["5", "4", "2"])));

    let wei = create(&node, json!({ "phones": ["+44 20 7946 0123"], "emails": ["wei@customer.example"] }));
    let history = json!([50, 50, 50, 25]);
    assert_eq!(
        (contacts(&node, &wei, "account_id"), &read(&node, &format!("/{}", text(&caller["id"])))["id"]),
        (history.clone(), &json!(wei))
    );
    change(&node, "PUT", &format!("{wei}/block"), Value::Null);
    mail("second");
    assert_eq!(["02079460123", "anonymous"].map(call), [603, 200]);
    assert_eq!((refused(&node), contacts(&node, &wei, "account_id")), (2, history));
    change(&node, "DELETE", &format!("{wei}/block"), Value::Null);
    mail("third");
    assert_eq!(contacts(&node, &wei, "account_id")[0], 25);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_and_a_wechat_user_are_blocked_by_their_conversations() {
    let platform = Platform::start(&[]);
    let site = site_with(&account(&platform));
    SECRETS.into_iter().for_each(|(name, text)| fs::write(site.path(name), text).expect("written"));
    let node = site.start();
    introduced(&platform, &node).await;
    assert!(platform.say("wang", "one").await);
    let wang = text(&until("a contact", || get(&node, ADMIN, "~/contacts")["contacts"][0].get("conversation").cloned()));
    let mut page = node.customer().await;
    soon("a message", page.send_text("one")).await;
    let visitor = page.conversation().to_owned();

    let blocked = change(&node, "PUT", &format!("{wang}/block"), Value::Null);
    assert_eq!((&blocked["channel_ids"], listed(&node, "blocked=true")), (&json!([wang]), json!([blocked["id"]])));
    assert!(platform.say("wang", "two").await, "the provider must not send it again");
    until("the refusal", || (refused(&node) == 1).then_some(()));
    // A block covers whoever is merged with the customer, for as long as they are.
    change(&node, "PUT", &format!("{visitor}/merge"), json!({ "into": wang }));
    let error = page.send_text("two").await.expect_err("a refusal").to_string();
    assert!(error.contains("refused-by-rule") && error.contains("blocked"), "{error}");
    change(&node, "DELETE", &format!("{visitor}/merge"), Value::Null);
    soon("a message", page.send_text("three")).await;
    for (conversation, expected) in [(wang, json!(["one"])), (visitor, json!(["one", "three"]))] {
        let items = get(&node, ADMIN, &format!("~/conversations/{conversation}/messages"))["items"].take();
        let said = items.as_array().expect("items").iter().filter(|item| item["item"] == "from_customer");
        assert_eq!(said.map(|item| item["text"].clone()).collect::<Value>(), expected);
    }
}
