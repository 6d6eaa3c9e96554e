//! `POST what-if` on real nodes: the history it needs, the state it copies, proposals, and bad requests.

use crate::serve::configured::Site;
use crate::serve::mail::{WEI, letter};
use crate::serve::talk::{meet, soon};
use crate::support::mail::{SUPPORT, eventually};
use crate::support::node::{Answer, Node, PATIENCE, Serve};
use serde_json::{Value, json};
use std::time::Instant;
use tidegate_channels::client::{Begin, DeskClient, WebClient};

pub const PATH: &str = "/v1/tenants/1/what-if";

/// The agent finishes as many contacts as a forecast needs and takes one more. Returns its page.
pub async fn make_history(customers: &Node, desk: &mut DeskClient) -> WebClient {
    let mut page = customers.customer().await;
    for _ in 0..30 {
        let claim = meet(&mut page, desk).await.claim;
        soon("end", desk.end(&claim)).await;
        soon("wrap up", desk.wrap_up(&claim, "sold")).await;
        soon("the end", page.wait_ended()).await;
    }
    meet(&mut page, desk).await;
    page
}

/// The first forecast whose sales queue has this state: a node counts a moment after it has answered.
pub fn forecast_with(ask: impl Fn() -> Answer, waiting: u64, in_service: u64) -> Value {
    let began = Instant::now();
    loop {
        let answer = ask();
        assert_eq!(answer.status, 200, "{}", answer.text);
        let forecast = answer.json()["forecast"].clone();
        let sales = &forecast["basis"]["queues"][0];
        // Until the node has stored its accounts' channels, it takes their contacts for tasks.
        let is_live = sales["cannot_abandon"] == 0.0;
        if is_live && sales["handled"] == 30 && sales["waiting"] == waiting && sales["in_service"] == in_service {
            return forecast;
        }
        assert!(began.elapsed() < PATIENCE, "{}", answer.text);
    }
}

fn ask(node: &Node, body: &Value) -> Answer {
    node.admin_request("POST", PATH, &node.admin(), "application/json", &body.to_string())
}

#[tokio::test]
async fn a_forecast_starts_from_the_live_state_and_changes_nothing() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let node = Serve::on(dir.path()).start();
    let early = ask(&node, &json!({})).json();
    assert_eq!((&early["status"], &early["forecast"]), (&json!("too-little-history"), &Value::Null), "{early}");
    assert!(early["detail"].as_str().is_some_and(|detail| detail.contains("finished 0 contacts")), "{early}");

    let mut desk = node.desk("Lin").await;
    let _served = make_history(&node, &mut desk).await;
    let traffic = json!({ "per_hour": { "sales": 600 } });
    let calm = forecast_with(|| ask(&node, &json!({ "traffic": traffic })), 0, 1);
    assert_eq!((&calm["current"]["agents"], &calm["proposed"]), (&json!(1), &Value::Null), "{calm}");
    let contacts = &calm["current"]["total"]["contacts"];
    assert!(contacts["low"].as_f64() < Some(600.0) && contacts["high"].as_f64() > Some(600.0), "{calm}");
    assert!(calm["current"]["total"]["service_level"]["median"].as_f64() > Some(0.9), "{calm}");

    // The only agent pauses, and two customers wait.
    soon("pause", desk.pause("break")).await;
    let mut pages = [node.customer().await, node.customer().await];
    for page in &mut pages {
        soon("begin", page.begin(&Begin::default())).await;
    }
    let policy = node.get("/v1/tenants/1/policy").text;
    let proposal = json!({ "policy": policy.replace("60s", "5s"), "agents": { "sales": 5 } });
    let helped = forecast_with(|| ask(&node, &json!({ "traffic": traffic, "proposal": proposal })), 2, 0);
    assert_eq!(helped["current"]["total"]["service_level"]["high"], 0.0, "{helped}");
    assert!(helped["change"]["queues"][0]["abandonment"]["high"].as_f64() < Some(0.0), "{helped}");
    assert_eq!(helped["proposed"]["agents"], 5);
    let plan = "[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'sales', wait_over = '0s', action = 'callback' }]";
    let proposal = json!({ "policy": format!("{policy}\n{plan}"), "peak_plans": { "rush": 60 } });
    let planned = forecast_with(|| ask(&node, &json!({ "traffic": traffic, "proposal": proposal })), 2, 0);
    assert!(planned["change"]["total"]["abandonment"]["high"].as_f64() < Some(0.0), "{planned}");
    assert_eq!(node.get("/v1/tenants/1/policy").text, policy);

    let steps = planned["current"]["steps"].as_array().expect("steps");
    assert_eq!((steps.len(), &steps[11]["waiting"]), (12, &planned["current"]["total"]["waiting_at_end"]));
    assert!(planned["proposed"]["steps"][11]["deferred"]["low"].as_f64() > Some(100.0), "{planned}");

    for (body, status, kind, field) in [
        (json!({ "compare_peak_plans": { "rush": 60 } }), 422, "bad-field", json!("/compare_peak_plans")),
        (json!({ "compare_peak_plans": { "rush": 60 }, "proposal": {} }), 422, "bad-field", json!("/compare_peak_plans")),
        (json!({ "traffic": { "percent": 10_001 } }), 422, "bad-field", json!("/traffic/percent")),
        (json!({ "traffic": { "per_hour": { "sale": 1 } } }), 422, "bad-field", json!("/traffic/per_hour")),
        (json!({ "proposal": { "agent": {} } }), 422, "unknown-field", json!("/proposal/agent")),
        (json!({ "proposal": { "agents": { "sales": -1 } } }), 422, "bad-field", json!("/proposal/agents")),
        (json!({ "proposal": { "peak_plans": { "rush": 1 } } }), 422, "bad-field", json!("/proposal/peak_plans")),
        (json!({ "proposal": { "policy": "name = 3" } }), 422, "policy-invalid", json!("policy")),
        (json!({ "traffic": { "per_hour": { "sales": 300_000, "support": 1_000 } } }), 409, "limit-reached", Value::Null),
    ] {
        assert_eq!(ask(&node, &body).problem(status, kind)["field"], field, "{body}");
    }
}

#[tokio::test]
async fn mail_tickets_and_asynchronous_conversations_cannot_abandon() {
    let site = Site::new();
    let mailbox = format!(
        "[[tenant.email]]\nname = 'help'\naccount = 25\naddress = '{SUPPORT}'\nqueue = 'support'\npost_token_file = 'post.token'\n\
         send.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n[[tenant.agent]]"
    );
    let queues = "[[queue]]\nname = 'inbox'\nasync = true\nstep = [{ name = 'any' }]\n\
                  [[queue]]\nname = 'office'\nstep = [{ name = 'any' }]\n\
                  [[order_kind]]\nname = 'refund'\nqueue = 'office'\n[[order_kind]]\nname = 'quote'\nqueue = 'sales'\n[desk]";
    let post_token = "a-token-for-the-inbound-parse-service";
    std::fs::write(site.path("post.token"), post_token).expect("written");
    site.edit("tidegate.toml", "[[tenant.agent]]", &mailbox);
    site.edit("tidegate.toml", r#"["sales", "support"]"#, "['sales', 'inbox']");
    site.edit("policy.toml", "[desk]", queues);
    let node = site.start();
    let (mut desk, mut page) = (node.desk("Lin").await, node.customer().await);
    let _served = make_history(&node, &mut desk).await;
    let claim = meet(&mut page, &mut desk).await.claim;

    // Nobody is ready for two tickets, a chat in a live queue and one in an asynchronous queue, and an e-mail.
    soon("pause", desk.pause("break")).await;
    for kind in ["refund", "quote"] {
        soon("a ticket", desk.act(json!({ "type": "order", "claim": claim, "kind": kind, "text": "20 back" }))).await;
    }
    let mut pages = [(node.customer().await, "sales"), (node.customer().await, "inbox")];
    for (page, queue) in &mut pages {
        soon("begin", page.begin(&Begin { queue: Some((*queue).to_owned()), ..Begin::default() })).await;
        soon("a message", page.send_text("Hello")).await;
    }
    let posted = node.admin_request("POST", "/v1/mail/help", post_token, "message/rfc822", &letter(WEI, "1", &[], "Hello"));
    assert_eq!(posted.status, 204, "{}", posted.text);

    // By queue: sales, support, inbox and office.
    let each = |part: &Value, pointer: &str| -> Value {
        part["queues"].as_array().into_iter().flatten().map(|queue| queue.pointer(pointer).cloned()).collect()
    };
    // Stated rates need no minute of traffic.
    let nobody_comes = json!({ "traffic": { "per_hour": { "sales": 0, "support": 0, "inbox": 0, "office": 0 } } }).to_string();
    let ask = || node.admin_request("POST", PATH, Site::ADMIN, "application/json", &nobody_comes).json();
    // Until the node has stored its accounts' channels, it takes the chats for tasks.
    let is_whole = |forecast: &Value| {
        let basis = &forecast["basis"];
        each(basis, "/waiting") == json!([2, 1, 1, 1]) && basis["queues"][0]["cannot_abandon"].as_f64() < Some(0.1)
    };
    let forecast = eventually("a forecast with all five", || Some(ask()["forecast"].take()).filter(is_whole));
    let shares = each(&forecast["basis"], "/cannot_abandon");
    assert!((1_usize..4).all(|queue| shares[queue] == 1.0), "{shares}");
    assert_eq!(each(&forecast["current"], "/abandonment/high"), json!([0.5, 0.0, 0.0, 0.0]), "only the live chat leaves");
    assert_eq!(each(&forecast["current"], "/waiting_at_end/low"), json!([1.0, 1.0, 1.0, 1.0]));
}
