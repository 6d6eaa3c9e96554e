//! Names that a policy adds while the node runs reach desks and transcripts.

use super::{ADMIN, post};
use crate::serve::configured::Site;
use crate::serve::talk::soon;
use crate::serve::workplace::{ask, get, ok};
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use tidegate_channels::client::{DeskClient, DeskEvent};

async fn next<T>(desk: &mut DeskClient, pick: impl Fn(DeskEvent) -> Option<T>) -> T {
    loop {
        if let Some(found) = pick(soon("an event", desk.next_event()).await) {
            return found;
        }
    }
}

/// Creates a task in the new queue and class, and returns the names in its offer.
async fn offered(node: &Node, desk: &mut DeskClient) -> [String; 2] {
    let task = post(node, ADMIN, "~/contacts", json!({ "account": 1, "queue": "退货", "class": "platinum" }));
    assert_eq!(task.status, 201, "{}", task.text);
    next(desk, |event| if let DeskEvent::Offered(offer) = event { Some([offer.queue, offer.class]) } else { None }).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_desk_shows_new_names_at_once_and_after_a_restart() {
    let site = Site::new();
    let node = site.start();
    let mut desk = node.desk("Lin").await;
    let policy = ask(&node, ADMIN, "GET", "~/policy", Value::Null).text;
    ok(
        &node,
        ADMIN,
        "PUT",
        "~/policy",
        json!({ "text": format!("{policy}[[class]]\nname = 'platinum'\n[[queue]]\nname = '退货'\n") }),
    );
    ok(&node, ADMIN, "PUT", "~/policy/pause-reasons/tea", json!({ "en": "Tea" }));
    let has_tea = |event| matches!(event, DeskEvent::Catalogue(lists) if lists["pause"][3]["en"] == "Tea").then_some(());
    next(&mut desk, has_tea).await;
    assert_eq!(offered(&node, &mut desk).await, ["退货", "platinum"]);
    post(&node, ADMIN, "~/contacts/1/cancel", json!({ "reason": "x" }));

    node.kill();
    let node = site.start();
    assert_eq!(offered(&node, &mut node.desk("Lin").await).await, ["退货", "platinum"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customers_transcript_names_a_new_queue_without_any_desk_and_after_its_removal() {
    let site = Site::new();
    let node = site.start();
    ok(&node, ADMIN, "PUT", "~/queues/returns", json!({}));
    let session = ok(&node, "", "POST", "web/sessions", json!({ "inbox": "shop" }));
    let token = session["token"].as_str().expect("a token");
    let mut page = soon("a page", tidegate_channels::client::WebClient::connect(&node.base(), token, 0)).await;
    soon("a message", page.send_text("Hello")).await;
    assert_eq!(ask(&node, ADMIN, "PATCH", "~/contacts/1", json!({ "queue": "returns" })).status, 200);
    let names_it =
        |node: &Node| ask(node, token, "GET", "web/transcript?after=0&wait_s=0", Value::Null).text.contains(r#""queue":"returns""#);
    assert!(names_it(&node));

    post(&node, ADMIN, "~/contacts/1/cancel", json!({ "reason": "x" }));
    ok(&node, ADMIN, "DELETE", "~/queues/returns", Value::Null);
    until("the history", || (get(&node, ADMIN, "~/history")["current"] != false).then_some(()));
    assert!(node.terminate().0.success());
    let node = site.start();
    until("the removed queue's name", || names_it(&node).then_some(()));
}
