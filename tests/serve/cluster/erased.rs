//! What people say lies on no node as it was said, every node shows it, and who is erased through one of them is gone from all.

use super::stand::Stand;
use crate::serve::erased::lists_of;
use crate::serve::erased::{SAID, assert_nothing_plain};
use crate::serve::talk::soon;
use crate::support::run::tidegate;
use serde_json::{Value, json};
use tidegate_channels::client::{Begin, DeskEvent};

fn said(stand: &Stand, at: usize, conversation: &str) -> Vec<Value> {
    let page = stand.get(at, &format!("/v1/tenants/1/conversations/{conversation}/messages"));
    let items = page["items"].as_array().expect("items").clone();
    items.into_iter().filter(|item| item["item"] == "from_customer" || item["item"] == "from_seat").collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_said_is_in_any_file_of_any_node_and_who_is_erased_is_gone_from_all() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let second = (leader + 1) % 3;
    let (mut page, mut desk, claim) = stand.talk(leader, "Lin").await;
    soon("a message", page.send_text(SAID[0])).await;
    soon("an answer", desk.send_text(&claim.claim, SAID[1])).await;
    let mut other = stand.node(leader).customer().await;
    soon("begin", other.begin(&Begin::default())).await;
    soon("another customer", other.send_text(SAID[4])).await;
    let (his, others) = (page.conversation().to_owned(), other.conversation().to_owned());
    for at in 0..3 {
        let said = said(&stand, at, &his);
        assert_eq!([&said[0]["text"], &said[1]["text"]], [SAID[0], SAID[1]], "node {at} reads them: {said:?}");
        assert_nothing_plain(&stand.directory(at));
    }

    // The leader is away, and one of those who are left is asked.
    stand.kill(leader);
    let token = stand.token_file();
    let ask = [his.as_str(), "--at", &stand.node(second).base(), "--token-file", token.to_str().expect("UTF-8"), "--json"];
    let told: Value = serde_json::from_str(&tidegate(["erase"].into_iter().chain(ask)).ends(0, &[]).out).expect("JSON");
    // Whether the history has caught up depends on when the election ended.
    let is_complete = told["wrote_in_complete"].as_bool().expect("a flag");
    assert_eq!(
        lists_of(told),
        json!({ "tenant": 1, "conversations": [his], "linked": [], "wrote_in": [], "wrote_in_complete": is_complete })
    );
    tidegate(["erase"].into_iter().chain(ask)).ends(1, &["404"]);
    stand.restart(leader);
    stand.until(leader, "the killed node to serve", |status| status["ready"] == true);
    for at in 0..3 {
        let said = said(&stand, at, &his);
        assert_eq!(said.len(), 2, "the items stay");
        assert!(said.iter().all(|item| item["erased"] == true && item["text"].is_null()), "node {at}: {said:?}");
        assert_eq!(self::said(&stand, at, &others)[0]["text"], SAID[4], "nobody else is touched");
        assert_nothing_plain(&stand.directory(at));
    }
    let directory = stand.directory(leader);
    stand.kill(leader);
    tidegate(["erase", &others, "--dir", directory.to_str().expect("UTF-8")]).ends(3, &["erase through any running node"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_offers_an_erased_customer_by_name() {
    let stand = Stand::new();
    let leader = stand.leader();
    let mut page = stand.node(leader).customer().await;
    soon("begin", page.begin(&Begin::default())).await;
    soon("a message", page.send_text(SAID[0])).await;
    let profile = json!({ "client_msg_id": "p", "name": "Yan Hidden" }).to_string();
    crate::support::sip::until("an upgraded cluster", || {
        let answer = stand.node(leader).admin_request("POST", "/v1/web/profile", page.token(), "application/json", &profile);
        (answer.status == 200).then_some(())
    });
    let mut desk = stand.node(leader).desk("Lin").await;
    let offer = loop {
        if let DeskEvent::Offered(offer) = soon("an offer", desk.next_event()).await {
            break offer;
        }
    };
    assert_eq!(offer.customer, "Yan Hidden");
    let path = format!("/v1/tenants/1/conversations/{}/erase", page.conversation());
    assert_eq!(stand.ask((leader + 1) % 3, "POST", &path, &json!({})).status, 200);
    for at in 0..3 {
        let mut desk = stand.node(at).desk("Lin").await;
        let snapshot = loop {
            if let DeskEvent::Snapshot(snapshot) = soon("a snapshot", desk.next_event()).await {
                break snapshot;
            }
        };
        let names: Vec<_> = snapshot.offers.iter().map(|offer| offer.customer.as_str()).collect();
        assert_eq!(names, [""], "node {at}");
    }
}
