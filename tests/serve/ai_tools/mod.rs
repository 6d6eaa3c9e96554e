//! Tools as agents, customers and supervisors meet them, against the example shop over MCP and HTTP.

mod confirmation;
pub(crate) mod people;
mod results;

use super::configured::Site;
use super::resources::{column, post, with_header};
use super::workplace::{ask, get, ok, text};
use crate::support::node::{Answer, Node};
use crate::support::sip::until;
use crate::support::tool_shop::{KEY, Shop};
use people::{Chat, signed_in};
use serde_json::{Value, json};

const ADMIN: &str = Site::ADMIN;

fn site(tables: &str) -> Site {
    let site = Site::new();
    let config = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), config + tables).expect("written");
    site
}

async fn chat(node: &Node, seat: u64, inbox: &str, user: &str) -> Chat {
    Chat::open(node, ADMIN, seat, signed_in(node, inbox, user).await).await
}

fn decide(node: &Node, token: &str, call: &str, action: &str) -> Answer {
    post(node, token, &format!("~/tool-calls/{call}/{action}"), Value::Null)
}

fn token(node: &Node, name: &str, role: &str, tenant: u32) -> String {
    text(&ok(node, ADMIN, "POST", "tokens", json!({ "name": name, "role": role, "tenant": tenant }))["token"])
}

#[track_caller]
fn reason(answer: &Answer) -> String {
    text(&answer.problem(409, "wrong-state")["reason"])
}

#[tokio::test(flavor = "multi_thread")]
async fn an_mcp_shop_refunds_only_what_is_confirmed_and_approved() {
    let shop = Shop::start("mcp");
    let site = site(&shop.config());
    let node = site.start();
    assert_eq!(ok(&node, ADMIN, "POST", "~/resources/tool/refund/test", json!({}))["steps"][1]["ok"], true);
    let (mut wei, elsewhere) = (chat(&node, 20, "members", "wei").await, chat(&node, 21, "app", "wei").await);
    let visitor = Chat::open(&node, ADMIN, 22, node.customer().await).await;
    assert_eq!(column(&get(&node, &wei.agent, "~/tools")["tools"], "write"), json!([false, true]));

    let read = wei.run(&node, "order_status", "#a1001").json();
    assert_eq!(read["text"], "Order A1001 was shipped.", "{read}");
    assert_eq!(read["fields"], json!({ "order": "A1001", "status": "shipped" }));
    elsewhere.says(&node, "我的订单到哪了").await;
    assert_eq!(elsewhere.run(&node, "order_status", "A1001").json()["text"], "订单 A1001 已发货。");
    assert_eq!(reason(&wei.run(&node, "order_status", "B2001")), "refused");
    assert_eq!(reason(&visitor.run(&node, "order_status", "A1001")), "not_verified");
    post(&node, &visitor.agent, &wei.path("refund"), json!({ "arguments": { "order": "A1001" } })).problem(403, "forbidden");
    let with_amount = post(&node, &wei.agent, &wei.path("refund"), json!({ "arguments": { "order": "A1001", "amount": 1 } }));
    assert_eq!(with_amount.json()["field"], "/arguments/amount");

    wei.says(&node, "yes").await;
    wei.refund(&node, "A1001", "yes, but what about the postage").await;
    wei.hears(&node, "you did not confirm").await;
    wei.says(&node, "yes").await;
    let small = wei.refund(&node, "A1001", "Yes!").await;
    wei.hears(&node, "We have refunded 25.00 USD for order A1001. Reference: R1.").await;
    assert_eq!(reason(&elsewhere.run(&node, "refund", "a1001")), "duplicate");

    // The third takes the customer's day to 205 USD.
    wei.refund(&node, "W1000", "1").await;
    wei.hears(&node, "We have refunded").await;
    let third = wei.refund(&node, "W1001", "Confirm").await;
    wei.hears(&node, "needs to approve").await;
    let large = wei.refund(&node, "A1002", "yes").await;
    wei.hears(&node, "needs to approve").await;
    assert_eq!(reason(&elsewhere.run(&node, "refund", "A1002")), "duplicate");
    wei.end(&node, ADMIN);
    node.kill();

    let node = site.start();
    ok(&node, ADMIN, "PUT", "tenants/7", json!({ "size": "small" }));
    let (sam, stranger) = (token(&node, "sam", "supervisor", 1), token(&node, "kim", "admin", 7));
    let waiting = get(&node, &sam, "~/tool-calls?view=waiting")["calls"].take();
    assert_eq!(column(&waiting, "reason"), json!(["customer_day_limit", "call_limit"]));
    assert_eq!(waiting[1]["proposal"]["arguments"], json!({ "order": "A1002" }));
    decide(&node, &wei.agent, &large, "approve").problem(403, "forbidden");
    decide(&node, &sam, &large, "settle-done").problem(409, "wrong-state");
    decide(&node, &sam, &large, "settle-failed").problem(409, "wrong-state");
    post(&node, &stranger, &format!("tenants/7/tool-calls/{large}/approve"), Value::Null).problem(404, "unknown-item");
    assert_eq!(shop.paid(), ["A1001", "W1000"]);
    assert_eq!(decide(&node, &sam, &third, "reject").status, 200);
    wei.hears(&node, "was not approved").await;
    decide(&node, ADMIN, &third, "approve").problem(409, "wrong-state");
    for _ in 0..2 {
        assert_eq!(column(&decide(&node, &sam, &large, "approve").json()["decisions"], "by"), json!(["sam"]));
    }
    wei.hears(&node, "We have refunded 480.00 USD").await;
    assert_eq!(shop.paid(), ["A1001", "W1000", "A1002"]);
    assert_eq!((shop.requests().len(), text(&shop.requests()[0]["idempotency_key"])), (3, small));

    let transcript = get(&node, ADMIN, &format!("~/conversations/{}/messages?limit=1000", wei.conversation)).to_string();
    assert!(transcript.contains("Refund: approved (sam)") && !transcript.contains("margin"), "{transcript}");
    let audit = get(&node, ADMIN, "~/audit").to_string();
    assert!(
        ["tool.use", "tool.approve", "tool.reject", "tool.settle_done", "tool.settle_failed"]
            .iter()
            .all(|action| audit.contains(action)),
        "{audit}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_after_the_shops_commit_pays_once() {
    let shop = Shop::start("http");
    let site = site(&shop.config());
    let mut node = site.start();
    let mut wei = chat(&node, 20, "members", "wei").await;
    let mut call = String::new();
    for (count, order, deduplicates, told) in [(1, "A1001", true, "We have refunded"), (2, "W1000", false, "we are checking")] {
        shop.hold();
        call = wei.refund(&node, order, "yes").await;
        until("the commit", || (shop.paid().len() == count).then_some(()));
        node.kill();
        shop.release();
        site.edit("tidegate.toml", "deduplicates = true", &format!("deduplicates = {deduplicates}"));
        node = site.start();
        wei.hears(&node, told).await;
    }
    let keys = column(&json!(shop.requests()), "idempotency_key");
    assert_eq!(keys, json!([keys[0], keys[0], call]), "only the first is repeated");
    assert_eq!(reason(&wei.run(&node, "refund", "W1000")), "duplicate");
    assert_eq!(decide(&node, ADMIN, &call, "settle-done").status, 200);
    wei.hears(&node, "Refund (W1000): this is done.").await;

    // Of two proposals at once, one is asked.
    let elsewhere = chat(&node, 21, "app", "wei").await;
    let mut statuses = std::thread::scope(|scope| {
        let propose = |chat: &Chat| {
            let (address, path, agent) = (node.address(), chat.path("refund").replace('~', "/v1/tenants/1"), chat.agent.clone());
            scope.spawn(move || {
                Answer::of(&address, "POST", &path, &agent, "application/json", r#"{"arguments":{"order":"A1002"}}"#).status
            })
        };
        [propose(&wei), propose(&elsewhere)].map(|thread| thread.join().expect("a status"))
    });
    let mut asked = if statuses[0] == 200 { wei } else { elsewhere };
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 409]);
    assert_eq!(reason(&asked.run(&node, "refund", "W1001")), "question_open");
    asked.hears(&node, "Refund 480.00 USD").await;
    asked.says(&node, "yes").await;
    asked.hears(&node, "needs to approve").await;

    // An erasure takes the arguments, so nothing can be sent.
    assert_eq!(post(&node, ADMIN, &format!("~/conversations/{}/erase", asked.conversation), json!({})).status, 200);
    let newest = || get(&node, ADMIN, "~/tool-calls?limit=1")["calls"][0].take();
    assert_eq!(json!([newest()["erased"], newest()["proposal"]]), json!([true, null]));
    until("the cancellation", || (newest()["state"] == "cancelled").then_some(()));
    assert_eq!(decide(&node, ADMIN, &text(&newest()["call"]), "approve").status, 409);
    assert_eq!(shop.paid(), ["A1001", "W1000"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tool_from_the_api_is_checked_expires_and_meets_its_limits() {
    let shop = Shop::start("http");
    let site = site(&shop.config());
    let node = site.start();
    let mut settings = get(&node, ADMIN, "~/resources/tool/refund")["settings"].take();
    (settings["name"], settings["signing_key_file"]) = (json!("own"), json!("key"));
    let draft = |pointer: &str, value: Value| {
        let mut draft = json!({ "settings": settings, "secrets": { "key": KEY } });
        *draft.pointer_mut(pointer).expect(pointer) = value;
        draft
    };
    let put = |pointer: &str, value: Value| ask(&node, ADMIN, "PUT", "~/resources/tool/own", draft(pointer, value));
    assert_eq!(put("/settings/public", json!(false)).json()["field"], "/settings/url", "the shop's address is private");
    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\nresources.networks = ['127.0.0.1']");
    crate::support::node::signal("HUP", &node.pid());
    until("the reload", || (put("/settings/write/confirm_s", json!(1)).status == 201).then_some(()));
    for (pointer, value) in [
        ("/settings/public", json!(true)),
        ("/settings/url", json!("shop")),
        ("/settings/reply/zh", json!("{note}")),
        ("/settings/argument/0/name", json!("customer")),
        ("/settings/write/confirm/en", json!("Refund {order}?")),
        ("/settings/write/quote", settings["url"].clone()),
        ("/settings/write/once_per", Value::Null),
    ] {
        assert_eq!(put(pointer, value).json()["field"], pointer);
    }
    let test = |key: &str| ok(&node, ADMIN, "POST", "~/resources/tool/own/test", draft("/secrets/key", json!(key)))["ok"] == true;
    assert!(test(KEY) && !test(&KEY.to_uppercase()));

    let mut wei = chat(&node, 20, "members", "wei").await;
    assert_eq!(wei.run(&node, "own", "A1001").status, 200);
    wei.hears(&node, "Refund 25.00 USD").await;
    wei.hears(&node, "has expired").await;
    wei.says(&node, "yes").await;
    assert_eq!(put("/settings/write/approval_s", json!(1)).status, 200);
    assert_eq!(wei.run(&node, "own", "A1002").status, 200);
    wei.says(&node, "yes").await;
    for told in ["Refund 480.00 USD", "needs to approve", "has expired"] {
        wei.hears(&node, told).await;
    }
    assert_eq!(wei.run(&node, "own", "A1001").status, 200);
    assert_eq!(put("/settings/url", json!(format!("{}/other", shop.base))).status, 200);
    wei.says(&node, "yes").await;
    for told in ["Refund 25.00 USD", "we could not do this"] {
        wei.hears(&node, told).await;
    }
    assert_eq!(put("/settings/public", json!(false)).status, 200);
    let waiting = text(&wei.run(&node, "own", "A1002").json()["call"]);
    wei.hears(&node, "Refund 480.00 USD").await;
    wei.says(&node, "yes").await;
    wei.hears(&node, "needs to approve").await;
    assert_eq!(put("/settings/url", json!(format!("{}/other", shop.base))).status, 200);
    assert_eq!(reason(&decide(&node, ADMIN, &waiting, "approve")), "tool_changed");
    wei.hears(&node, "we could not do this").await;
    assert!(shop.requests().is_empty(), "neither a test nor an expired or changed call writes");

    let ada = chat(&node, 21, "members", "ada").await;
    let reads: Vec<_> = (0..30).map(|_| ada.run(&node, "order_status", "B2001").status).collect();
    assert_eq!(reads, [200; 30]);
    assert_eq!(ada.run(&node, "order_status", "B2001").json()["reason"], "too_many");

    // Four refunds take the places of the four void rows, and a fifth finds none.
    ok(&node, ADMIN, "PUT", "~/resources/quotas/default", json!({ "settings": { "tool_writes_max": 4 } }));
    for (order, told) in
        [("W1000", "We have refunded"), ("W1001", "We have refunded"), ("W1002", "needs to approve"), ("A1002", "needs to approve")]
    {
        wei.refund(&node, order, "yes").await;
        wei.hears(&node, told).await;
    }
    wei.run(&node, "refund", "W1003").problem(409, "limit-reached");

    // The transcript answers a repeated call, even after a restart and with the shop failing.
    let body = json!({ "arguments": { "order": "A1001" } });
    let read = |node: &Node| {
        with_header(node, &wei.agent, ("POST", &wei.path("order_status")), "idempotency-key: same", body.clone()).json()
    };
    let first = read(&node);
    node.kill();
    shop.fail();
    let node = site.start();
    assert_eq!((read(&node), &first["fields"]["status"]), (first.clone(), &json!("shipped")));
    assert_eq!(wei.run(&node, "order_status", "A1001").json()["reason"], "unavailable");
}

mod nightly {
    use super::{Chat, Shop, decide, signed_in, until};
    use crate::serve::cluster::stand::Stand;

    #[tokio::test(flavor = "multi_thread")]
    async fn killing_the_leader_between_the_mcp_shops_commit_and_its_reply_refunds_once() {
        for (transport, deduplicates) in [("mcp", true), ("mcp-session", false)] {
            let shop = Shop::start(transport);
            let mut stand =
                Stand::with(&shop.config().replace("deduplicates = true", &format!("deduplicates = {deduplicates}")), &[]);
            let (leader, token) = (stand.leader(), std::fs::read_to_string(stand.token_file()).expect("a token"));
            let (admin, node) = (token.trim(), stand.node((leader + 1) % 3));
            let mut wei = Chat::open(node, admin, 20, signed_in(node, "members", "wei").await).await;
            let call = wei.refund(node, "A1002", "yes").await;
            wei.hears(node, "needs to approve").await;
            shop.hold();
            assert_eq!(decide(stand.node((leader + 2) % 3), admin, &call, "approve").status, 200);
            until("the commit", || shop.paid().pop());
            let leader = stand.leader();
            stand.kill(leader);
            shop.release();
            let node = stand.node(stand.leader());
            wei.hears(node, if deduplicates { "We have refunded 480.00 USD" } else { "we are checking" }).await;
            assert_eq!(decide(node, admin, &call, "settle-done").status, if deduplicates { 409 } else { 200 });
            assert_eq!((shop.paid().len(), shop.requests().len()), (1, 1 + usize::from(deduplicates)));
        }
    }
}
