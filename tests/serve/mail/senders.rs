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
    write("Ben");

    let answer = change(&shop, "POST", &format!("{anns_chat}/erase"), &json!({ "linked": true }));
    assert_eq!(answer["remaining"], json!({ "uncertain": 3 }), "{answer}");
    assert_eq!(texts(&shop).len(), 3);
    change(&shop, "POST", &format!("{ben}/erase"), &json!({}));
    let read = || change(&shop, "GET", &format!("{ann}/contacts?items=true"), &Value::Null).to_string();
    let history = eventually("the history", || Some(read()).filter(|page| page.contains("Mail")));
    assert!(!history.contains("Chat of Ben"), "{history}");
    change(&shop, "POST", &format!("{ann}/erase"), &json!({ "linked": true }));
    assert_eq!(texts(&shop), ["Chat of Ben"]);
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
