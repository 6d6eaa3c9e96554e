//! Tool writes that are done, declined, in doubt and awaiting approval open in every later release: `tests/golden/tools-1`.

use super::deployment::{ADMIN_TOKEN, Deployment, listen};
use super::fixed_date::{MARCH_2021, compare_responses, extract, note_responses, pack, read_json, recorder, stored, write};
use crate::serve::ai_tools::people::Chat;
use crate::serve::talk::soon;
use crate::serve::workplace::text;
use crate::support::node::Node;
use crate::support::tool_shop::KEY;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::{Arc, Mutex};
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::{NewVisitor, WebClient, open_session};
use tidegate_channels::{Key, KeyRing};

const CALLS: &str = "/v1/tenants/1/tool-calls";
const REFUNDED: &str = "A1001";
const DECLINED: &str = "A1002";
/// The shop fails while it refunds this order.
const IN_DOUBT: &str = "A1003";

/// Starts the node with a mock shop, in which every order costs 90 USD. Returns the orders that it is asked to refund.
async fn serve(site: &mut Deployment) -> Arc<Mutex<Vec<String>>> {
    let orders = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&orders);
    let refund = move |Json(call): Json<Value>| {
        let order = text(&call["arguments"]["order"]);
        let status = if order == IN_DOUBT { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::OK };
        shared.lock().expect("no panic").push(order);
        std::future::ready((status, Json(json!({}))))
    };
    let quote = async || Json(json!({ "total_cents": 9_000 }));
    let shop = listen(Router::new().route("/refund", post(refund)).route("/quote", post(quote))).await;
    write(site, "tools.key", KEY);
    write(site, "node1.toml", &include_str!("fixture/tools.toml").replace("SHOP", &shop));
    site.start().await;
    orders
}

/// The same verified customer, at either inbox. `hour` is that of the node's clock.
async fn chat(node: &Node, seat: u64, inbox: &str, hour: u64) -> Chat {
    let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
    let identity = Some(sign_identity(&keys, inbox, "wei", MARCH_2021.cast_unsigned() + (hour + 1) * 3_600).expect("signed"));
    let visitor = NewVisitor { inbox: inbox.into(), identity, ..NewVisitor::default() };
    let session = soon("a session", open_session(&node.base(), &visitor)).await;
    let page = soon("a page", WebClient::connect(&node.base(), &session.token, 0)).await;
    Chat::open(node, ADMIN_TOKEN, seat, page).await
}

async fn record(archive: &Path) {
    let mut site = recorder(1).await;
    serve(&mut site).await;
    let node = &site.nodes[0];
    let mut wei = chat(node, 20, "members", 0).await;
    wei.refund(node, REFUNDED, "yes").await;
    wei.hears(node, "We have refunded 90.00 USD").await;
    wei.refund(node, DECLINED, "yes, but what about the postage").await;
    wei.hears(node, "you did not confirm").await;
    let in_doubt = wei.refund(node, IN_DOUBT, "yes").await;
    wei.hears(node, "we are checking").await;
    let waiting = text(&wei.run(node, "cancel", "A1004").json()["call"]);
    wei.hears(node, "Cancel order A1004?").await;
    wei.says(node, "yes").await;
    wei.hears(node, "needs to approve").await;
    wei.end(node, ADMIN_TOKEN);
    write(&site, "calls.json", &json!({ "in_doubt": in_doubt, "waiting": waiting }).to_string());
    note_responses(&site, &["~/tool-calls", &format!("~/conversations/{}/messages", wei.conversation)]).await;
    pack(site, archive);
}

async fn read(archive: &Path) {
    let mut site = extract(archive, 1).await;
    let orders = serve(&mut site).await;
    compare_responses(&site).await;
    let node = &site.nodes[0];
    let mut wei = chat(node, 21, "app", 1).await;
    for order in [REFUNDED, IN_DOUBT] {
        assert_eq!(wei.run(node, "refund", order).problem(409, "wrong-state")["reason"], "duplicate");
    }
    let calls = read_json(&site, "calls.json");
    for (name, action) in [("in_doubt", "settle-done"), ("waiting", "approve")] {
        site.write("POST", &format!("{CALLS}/{}/{action}", text(&calls[name])), Value::Null).await;
    }

    // With the two recorded refunds, this one passes the customer's daily limit.
    let third = wei.refund(node, DECLINED, "yes").await;
    wei.hears(node, "needs to approve").await;
    site.write("POST", &format!("{CALLS}/{third}/approve"), Value::Null).await;
    wei.hears(node, "We have refunded").await;
    assert_eq!(*orders.lock().expect("no panic"), [DECLINED]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_tool_writes_are_read_back() {
    read(&stored("tools-1/node.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_tool_writes_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_TOOLS").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read(&archive).await;
}
