//! What AI agents need from web chat, on the real binary: a verified id before the first message, and replies to one question.

use super::configured::Site;
use super::web_chat::{signed_in, site};
use super::workplace::{ask, get, ok, text};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn a_verified_id_and_a_reply_are_logged_once_and_erased_with_the_customer() {
    let site = site();
    let node = site.start();
    let session = signed_in(&node, "anna", &Value::Null);
    let token = text(&session["token"]);
    let click = |to: u32| json!({ "client_msg_id": "click", "text": "Refund it", "reply_to": to });
    assert_eq!(ask(&node, &token, "POST", "web/messages", click(0)).status / 100, 4);
    assert_eq!(ok(&node, &token, "POST", "web/messages", click(1))["outcome"], "done");
    assert_eq!(ok(&node, &token, "POST", "web/messages", click(1))["outcome"], "duplicate");

    assert!(node.terminate().0.success());
    let node = site.start();
    signed_in(&node, "anna", &Value::Null);
    let rows = || get(&node, Site::ADMIN, &format!("~/conversations/{}/messages", text(&session["conversation"])))["items"].take();
    let before = rows();
    let kinds: Vec<_> = before.as_array().expect("items").iter().map(|row| text(&row["item"])).collect();
    assert_eq!(kinds, ["other", "began", "queued", "in_reply_to", "from_customer"]);
    assert_eq!(json!([before[3]["of"], before[4]["text"]]), json!([1, "Refund it"]));

    crate::serve::access::done(&node, Site::ADMIN, "POST", "customers/anna/erase", json!({})).await;
    let after = rows();
    assert_eq!(json!([after[0]["erased"], after[4]["erased"]]), json!([true, true]));
}
