//! What back ends really answer: wrapped results, error envelopes, plain text and redirects.

use super::{ADMIN, KEY, Node, Shop, chat, column, get, ok, site, text};
use crate::serve::ai_dialogue::customer::Customer;
use crate::serve::ai_dialogue::shop_site;
use axum::response::Redirect;
use axum::routing::{any, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt as _, BufReader};

const ORDER: &str = "argument = [{ name = 'order', type = 'code', question = { en = 'Which order?', zh = '哪个订单？' } }]";

/// `rest` has its address, its fields and its rules.
fn tool(name: &str, reply: &str, rest: &str) -> String {
    format!(
        "\n[[tenant.tool]]\nname = '{name}'\ntitle = {{ en = '{name}', zh = '{name}' }}\nsigning_key_file = 'own.key'\n{ORDER}\n\
         timeout_s = 15\nreply = {{ en = '{reply}', zh = '{reply}' }}\n{rest}\n"
    )
}

/// Whether **Test** passes, and what its last step says.
fn test(node: &Node, tool: &str) -> (bool, String) {
    let result = ok(node, ADMIN, "POST", &format!("~/resources/tool/{tool}/test"), json!({}));
    (result["ok"] == true, text(&result["steps"].as_array().and_then(|steps| steps.last()).expect("a step")["detail"]))
}

#[track_caller]
fn assert_test_fails(node: &Node, tool: &str, part: &str) {
    let (is_ok, detail) = test(node, tool);
    assert!(!is_ok && detail.contains(part), "{tool}: {detail}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_mcp_sdks_wrapped_results_are_read_behind_its_redirect() {
    let shop = Shop::start("http");
    let python = std::env::var("TIDEGATE_MCP").unwrap_or_else(|_| tidegate_harness::skip("TIDEGATE_MCP is not set"));
    let mut command = tokio::process::Command::new(python);
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/serve/ai_tools/typed_mcp.py"));
    let mut server = command.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("it runs");
    let mut port = String::new();
    BufReader::new(server.stdout.take().expect("piped")).read_line(&mut port).await.expect("its port");
    let mcp = |name: &str, field: &str| {
        format!("url = 'http://127.0.0.1:{}/mcp/'\nmcp_tool = '{name}'\nfields = ['{field}']\n", port.trim())
    };
    let write = "write = { once_per = 'order', confirm = { en = 'Change {order}?', zh = '{order}？' } }";
    let tools = [
        tool("text", "{text}", &mcp("order_status", "text")),
        tool("wrapper", "{result}", &mcp("order_status", "result")),
        tool("misspelt", "{status}", &mcp("order_status", "status")),
        tool("broken", "{text}", &mcp("broken", "text")),
        tool("pay", "Paid: {reference}", &(mcp("refund", "reference") + write)),
        tool("path", "Paid: {result.reference}", &(mcp("refund", "result.reference") + write)),
        tool("bare", "Paid.", &(mcp("refund", "reference") + write)),
        tool("cancel", "Cancelled.", &(mcp("cancel", "reference") + write)),
    ];
    let site = site(&(shop.config() + &tools.concat()));
    std::fs::write(site.path("own.key"), KEY).expect("written");
    let node = site.start();
    assert!(test(&node, "text").0, "{:?}", test(&node, "text"));
    assert_test_fails(&node, "misspelt", "lacks the field `status`");
    assert_test_fails(&node, "broken", "reported the error");

    let mut wei = chat(&node, 20, "members", "wei").await;
    for tool in ["text", "wrapper"] {
        assert_eq!(wei.run(&node, tool, "A1001").json()["text"], "订单 A1001 已发货");
    }
    for (tool, order, told) in [
        ("pay", "C1001", "Nothing was changed. 已超过退款期限。"),
        ("pay", "C1001", "Nothing was changed. 已超过退款期限。"),
        ("pay", "A1001", "Paid: R7"),
        ("path", "A1001", "Paid: R7"),
        ("cancel", "A1001", "Cancelled."),
        ("pay", "N1001", "we are checking"),
        ("bare", "N1001", "we are checking"),
    ] {
        assert_eq!(wei.run(&node, tool, order).status, 200, "{tool} {order}");
        wei.hears(&node, &format!("Change {order}?")).await;
        wei.says(&node, "yes").await;
        wei.hears(&node, told).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_without_evidence_reaches_a_person_and_only_its_own_origin_is_followed() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address");
    let refund = async |Json(call): Json<Value>| {
        Json(match call["arguments"]["order"].as_str() {
            Some("A1001") => json!({ "code": 0, "reference": "R7" }),
            Some("C1001") => json!({ "code": 50012, "success": false, "msg": "商户余额不足" }),
            _ => json!({ "reference": null }),
        })
    };
    // The same server under another name is another origin.
    let elsewhere = format!("http://localhost:{}/text", address.port());
    let target = format!("{elsewhere}?token=secret");
    let routes = Router::new()
        .route("/refund", any(async || Redirect::permanent("v2/refund")))
        .route("/v2/refund", post(refund))
        .route("/refund_quote", post(async || Json(json!({ "total_cents": 2500 }))))
        .route("/text", post(async || "On its way"))
        .route("/away", any(move || std::future::ready(Redirect::temporary(&target))))
        .route("/loop", any(async || Redirect::temporary("/loop")))
        .route("/to-write", any(async || Redirect::temporary("/v2/refund")));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    let mut shop = Shop::start("http");
    shop.base = format!("http://{address}");
    let base = &shop.base;
    let read = |path: &str| tool(path, "{text}", &format!("url = '{base}/{path}'\nfields = ['text']"));
    let rules = "once_per = 'order', confirm = { en = '{order}?', zh = '{order}？' }";
    let misled = tool("misled", "Paid.", &format!("url = '{base}/v2/refund'\nwrite = {{ quote = '{base}/to-write', {rules} }}"));
    let site = shop_site(&shop, "", &(["text", "away", "loop"].map(read).concat() + &misled));
    std::fs::write(site.path("own.key"), KEY).expect("written");
    let node = site.start();
    assert!(test(&node, "text").0 && test(&node, "refund").0);
    assert_test_fails(&node, "away", &format!("redirects to {elsewhere},"));
    assert_test_fails(&node, "loop", "more than 3 redirects");
    assert_test_fails(&node, "misled", "/v2/refund, which is not followed");

    for (user, order, told) in [("wei", "A1001", "退款单号 R7"), ("ada", "C1001", "正在核实"), ("kim", "N1001", "正在核实")]
    {
        let mut customer = Customer::member(&node, user).await;
        customer.asks(&node, "我要退款", "订单号").await;
        customer.asks(&node, order, "确认为订单").await;
        customer.asks(&node, "确认", told).await;
        if order != "A1001" {
            assert_eq!(customer.handed_over(&node)[0], "tool");
        }
    }
    let waiting = get(&node, ADMIN, "~/tool-calls?view=waiting")["calls"].take();
    assert_eq!(column(&waiting, "state"), json!(["in_doubt", "in_doubt"]));
}
