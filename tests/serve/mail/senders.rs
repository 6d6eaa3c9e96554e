//! `From` says who wrote a letter, `Reply-To` only where replies go, and our own addresses are nobody.

use super::{POST_TOKEN, Shop, WEI, field, letter, local, text};
use crate::serve::configured::Site;
use crate::serve::resources::post;
use crate::support::mail::eventually;
use serde_json::{Value, json};

const LI: &str = "li@customer.example";
const SECOND: &str = "[[tenant.email]]\nname = 'trade'\naccount = 26\naddress = 'sales@shop.example'\nqueue = 'support'\n\
                      post_token_file = 'post.token'\nsend.directory = 'sent'";

#[track_caller]
fn change(shop: &Shop, method: &str, path: &str, body: &Value) -> Value {
    let answer =
        shop.node.admin_request(method, &format!("/v1/tenants/1/{path}"), Site::ADMIN, "application/json", &body.to_string());
    assert!(answer.status < 300, "{}", answer.text);
    answer.json()
}

fn customer(shop: &Shop, address: &str) -> String {
    format!("customers/{}", text(&change(shop, "POST", "customers", &json!({ "emails": [address] }))["id"]))
}

#[test]
fn blocks_and_erasure_follow_the_sender() {
    let shop = Shop::open(&local(""));
    let wei = customer(&shop, WEI);
    shop.post(&letter(WEI, "a", &[&format!("Reply-To: {LI}")], "A secret"));
    change(&shop, "PUT", &format!("{wei}/block"), &json!({}));
    shop.post(&letter(WEI, "b", &["Reply-To: any@customer.example"], "Blocked"));
    shop.post(&letter(LI, "c", &[&format!("Reply-To: {WEI}")], "Innocent"));
    assert_eq!(shop.threads(), [["Order\n\nA secret"], ["Order\n\nInnocent"]]);
    change(&shop, "POST", &format!("{wei}/erase"), &json!({ "cancel_contacts": true }));
    assert_eq!(texts(&shop), ["Order\n\nInnocent"]);
}

#[test]
fn the_holders_of_a_verified_address_are_not_linked_to_each_other() {
    let verified = "Authentication-Results: mx.shop.example; spf=pass; dkim=pass; dmarc=pass";
    let said = ["Order\n\nFrom Ann", "Invoice\n\nFrom Ben"];
    for erased in [0, 1] {
        let shop = Shop::open(&local(""));
        let ann = customer(&shop, WEI);
        shop.post(&letter(WEI, "a", &[verified], "From Ann"));
        change(&shop, "PATCH", &ann, &json!({ "emails": [] }));
        let holders = [ann, customer(&shop, WEI)];
        shop.post(&letter(WEI, "b", &[verified, "Subject: Invoice"], "From Ben"));
        for (holder, own) in holders.iter().zip(["From Ann", "From Ben"]) {
            let read = || change(&shop, "GET", &format!("{holder}/contacts?items=true"), &Value::Null);
            let page = eventually("the history", || Some(read()).filter(|page| page.to_string().contains(own)));
            assert_eq!(page["contacts"].as_array().map(Vec::len), Some(1), "{page}");
        }
        let answer = change(&shop, "POST", &format!("{}/erase", holders[erased]), &json!({ "linked": true }));
        assert_eq!(answer["remaining"], json!({}), "{answer}");
        assert_eq!(texts(&shop), [said[1 - erased]]);
    }
}

#[test]
fn guests_who_verified_an_address_stay_with_its_holder_of_that_time() {
    let verified = "Authentication-Results: mx.shop.example; spf=pass; dkim=pass; dmarc=pass";
    let shop = Shop::open(&local(""));
    let write = |name: &str| {
        shop.post(&letter(WEI, name, &[verified, &format!("Subject: {name}")], "Mail"));
        let create = |path: &str, body| {
            let answer = post(&shop.node, Site::ADMIN, &format!("~/{path}"), body);
            assert!(answer.status < 300, "{}", answer.text);
            answer.json()
        };
        let guest = create("conversations", json!({ "account": 1, "customer": format!("guest-{name}") }));
        let path = format!("conversations/{}", text(&guest["conversation"]));
        create(&format!("{path}/messages"), json!({ "text": format!("Chat of {name}") }));
        create(&format!("{path}/identities"), json!({ "by": "email", "value": WEI }));
        path
    };
    let ann = customer(&shop, WEI);
    let anns_chat = write("Ann");
    change(&shop, "PATCH", &ann, &json!({ "emails": [] }));
    let ben = customer(&shop, WEI);
    let bens_chat = write("Ben");

    let linked = |chat: &str| change(&shop, "GET", &format!("{chat}/identities"), &Value::Null)["linked"].take();
    for chat in [&anns_chat, &bens_chat] {
        assert_eq!(linked(chat).as_array().map(Vec::len), Some(1), "only their own e-mail");
    }
    for (customer, own, other) in [(&ann, "Chat of Ann", "Chat of Ben"), (&ben, "Chat of Ben", "Chat of Ann")] {
        let read = || change(&shop, "GET", &format!("{customer}/contacts?items=true"), &Value::Null).to_string();
        let history = eventually("the history", || Some(read()).filter(|page| page.contains("Mail") && page.contains(own)));
        assert!(!history.contains(other), "{history}");
    }
    change(&shop, "POST", &format!("{ann}/erase"), &json!({ "linked": true }));
    let mut left = texts(&shop);
    left.sort();
    assert_eq!(left, ["Ben\n\nMail", "Chat of Ben"]);
    change(&shop, "POST", &format!("{ben}/erase"), &json!({ "linked": true }));
    assert_eq!(texts(&shop), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_who_never_mailed_is_erased_by_a_verified_address_or_a_conversation_id() {
    let shop = Shop::open(&local(""));
    let mut guests = Vec::new();
    for words in ["Verified", "Anonymous"] {
        let mut page = shop.node.customer().await;
        crate::serve::talk::soon("begin", page.begin(&Default::default())).await;
        crate::serve::talk::soon("a message", page.send_text(words)).await;
        guests.push(page.conversation().to_owned());
    }
    let proof = json!({ "by": "email", "value": WEI });
    assert!(post(&shop.node, Site::ADMIN, &format!("~/conversations/{}/identities", guests[0]), proof).status < 300);
    let wei = customer(&shop, WEI);
    assert_eq!(change(&shop, "POST", &format!("{wei}/erase"), &json!({}))["linked"], json!([guests[0]]));
    change(&shop, "POST", &format!("customers/{WEI}/erase"), &json!({ "linked": true }));
    assert_eq!(texts(&shop), ["Anonymous"]);
    change(&shop, "POST", &format!("customers/{}/erase", guests[1]), &json!({}));
    assert_eq!(texts(&shop), [""; 0]);
}

#[test]
fn a_repeated_erasure_of_a_former_holders_thread_spares_the_next_holder() {
    let shop = Shop::open(&local(""));
    let ann = customer(&shop, WEI);
    shop.post(&letter(WEI, "Ann", &["Subject: Ann"], "Mail"));
    let thread = text(&eventually("the contact", || shop.contacts().pop())["conversation"]).to_owned();
    change(&shop, "PATCH", &ann, &json!({ "emails": [] }));
    let ben = customer(&shop, WEI);
    shop.post(&letter(WEI, "Ben", &["Subject: Ben"], "Mail"));
    for (route, status) in [("customers", 200), ("customers", 404), ("conversations", 404)] {
        assert_eq!(post(&shop.node, Site::ADMIN, &format!("~/{route}/{thread}/erase"), json!({})).status, status, "{route}");
    }
    assert_eq!(change(&shop, "GET", &ben, &Value::Null)["emails"], json!([WEI]));
    assert_eq!(texts(&shop).len(), 1);
}

/// Every text that can still be read.
fn texts(shop: &Shop) -> Vec<String> {
    let conversations = super::rows(|path| shop.get(path), "conversations", "conversations");
    let items = conversations.iter().flat_map(|one| shop.items(text(&one["conversation"])));
    items.filter_map(|item| item["text"].as_str().map(str::to_owned)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_address_is_answered_and_makes_no_supplier_the_customer() {
    let shop = Shop::open(&local(""));
    shop.post(&letter(WEI, "a", &["Reply-To: wei@home.example"], "Where is my lamp?"));
    let agent = shop.serve().await;
    shop.reply(&agent, &json!({}));
    let sent = shop.sent(1).remove(0);
    assert_eq!(field(&sent, "To"), "<wei@home.example>");
    let (answers, as_wei) = (format!("In-Reply-To: {}", field(&sent, "Message-ID")), format!("Reply-To: {WEI}"));
    shop.post(&letter("depot@supplier.example", "b", &[&answers, &as_wei], "Our cost is 5."));
    shop.post(&letter("noreply@supplier.example", "c", &[&answers, &as_wei], "Our margin is 2."));
    shop.post(&letter("wei@home.example", "d", &[&answers], "Thanks."));
    let items = shop.items(&agent.claim.conversation);
    let kinds: Vec<_> = items.iter().filter(|item| item["text"].is_string()).map(|item| text(&item["item"])).collect();
    assert_eq!(kinds, ["from_customer", "from_seat", "from_third_party", "from_third_party", "from_customer"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forward_to_our_own_mailbox_links_nothing_and_is_erased_with_its_customer() {
    let shop = Shop::open(&local(SECOND));
    let wei = customer(&shop, WEI);
    shop.post(&letter(WEI, "a", &[], "A secret"));
    let agent = shop.serve().await;
    shop.reply(&agent, &json!({ "to": ["sales@shop.example"], "forward": true }));
    let forward = shop.sent(1).remove(0);
    assert_eq!(shop.node.admin_request("POST", "/v1/mail/trade", POST_TOKEN, "message/rfc822", &forward).status, 204);
    assert_eq!(texts(&shop).iter().filter(|text| text.contains("A secret")).count(), 2);
    let contacts = shop.contacts();
    let copy = contacts.iter().map(|one| text(&one["conversation"])).find(|id| *id != agent.claim.conversation).expect("the copy");
    assert_eq!(shop.get(&format!("/v1/tenants/1/conversations/{copy}/identities"))["identities"], json!([]));
    change(&shop, "POST", &format!("{wei}/erase"), &json!({ "cancel_contacts": true }));
    assert_eq!(texts(&shop), Vec::<String>::new());
}
