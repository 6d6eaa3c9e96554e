//! Who may do what: leases after a restart, agents who are removed or disabled, and what visitors may ask for.

use super::configured::{Site, reload};
use super::talk::{meet, soon, take};
use crate::support::node::{Node, PATIENCE};
use serde_json::{Value, json};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::http::send;
use tidegate_channels::client::{Begin, ClientError, DeskClient, NewVisitor, open_session};
use tidegate_channels::{Key, KeyRing};

/// A request to tenant 1 with a fresh idempotency key.
pub async fn call(node: &Node, token: &str, method: &str, path: &str, body: Value) -> (u16, Value) {
    let key = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_nanos().to_string();
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json"), ("idempotency-key", &key)];
    let body = if body.is_null() { Vec::new() } else { body.to_string().into_bytes() };
    soon(path, send(&node.base(), method, &format!("/v1/tenants/1/{path}"), &headers, body)).await
}

/// As [`call`], which must succeed.
pub async fn done(node: &Node, token: &str, method: &str, path: &str, body: Value) -> Value {
    let (status, answer) = call(node, token, method, path, body).await;
    assert!(status < 300, "{method} {path}: {status} {answer}");
    answer
}

/// Waits until a response has a value at a JSON pointer.
pub async fn until(node: &Node, token: &str, path: &str, pointer: &str, value: impl Into<Value>) {
    let (began, value) = (Instant::now(), value.into());
    let read = || call(node, token, "GET", path, Value::Null);
    while let (_, answer) = read().await
        && answer.pointer(pointer) != Some(&value)
    {
        assert!(began.elapsed() < PATIENCE, "{path}{pointer} is not {value}: {answer}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// The desk token that the node printed for an agent.
pub fn link(node: &Node, name: &str) -> Option<String> {
    let agent = node.line["agents"].as_array().expect("agents").iter().find(|agent| agent["name"] == name)?;
    agent["token"].as_str().map(str::to_owned)
}

/// Creates an agent over the API and opens their desk.
pub async fn hire(node: &Node, token: &str, seat: u64, name: &str) -> DeskClient {
    done(node, token, "PUT", &format!("agents/{seat}"), json!({"name": name, "skills": {"sales": 9}, "disabled": false})).await;
    let drawn = done(node, token, "POST", &format!("seats/{seat}/token"), json!({})).await;
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), drawn["token"].as_str().expect("a token"))).await;
    soon("ready", desk.ready()).await;
    desk
}

/// Asserts that the node closes a desk for good.
pub async fn is_closed(desk: &mut DeskClient) {
    let end = async {
        loop {
            if let Err(error) = desk.next_raw().await {
                return Ok(error);
            }
        }
    };
    let error = soon("the end of the connection", end).await;
    assert!(matches!(error, ClientError::Closed { code: 1008, .. }), "{error}");
}

/// Asserts that a token opens neither a desk nor a desk's HTTP routes.
pub async fn is_refused(node: &Node, link: &str) {
    let refused = DeskClient::sign_in(&node.base(), link).await.expect_err("the old link is refused");
    assert_eq!(refused.slug(), "unauthorised", "{refused}");
    for path in [format!("/v1/desk/history?conversation={:032x}", 1), format!("/v1/desk/files/{:064x}", 1)] {
        node.admin_request("GET", &path, link, "", "").problem(401, "unauthorised");
    }
}

const ADMIN: &str = Site::ADMIN;

#[tokio::test]
async fn after_a_restart_every_lease_ends_unless_the_agent_is_back() {
    let site = Site::new();
    let node = site.start();
    let (mut page, mut zhao) = (node.customer().await, hire(&node, ADMIN, 9, "Zhao").await);
    meet(&mut page, &mut zhao).await;
    done(&node, ADMIN, "POST", "seats/1/commands", json!({"act": "sign_in"})).await;
    node.kill();

    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\ndesk.lease_s = 3");
    let node = site.start();
    done(&node, ADMIN, "POST", "seats/1/commands", json!({"act": "sign_in"})).await;
    // This lease begins after Lin's, so that one is over when it ends.
    let mut wang = node.desk("Wang").await;
    wang.cut();
    until(&node, ADMIN, "seats/3", "/presence", "signed_out").await;
    until(&node, ADMIN, "seats/9", "/presence", "signed_out").await;
    done(&node, ADMIN, "POST", "seats/1/commands", json!({"act": "ready"})).await;
    until(&node, ADMIN, "seats/1", "/offers/0/conversation", page.conversation()).await;
}

#[tokio::test]
async fn an_agent_removed_over_the_api_loses_everything_at_once_and_for_good() {
    let site = Site::new();
    let node = site.start();
    let old = link(&node, "Lin").expect("a link");
    let (mut page, mut lin) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut lin).await;
    let token = json!({"name": "lin", "role": "agent", "tenant": 1, "seat": "1"}).to_string();
    assert_eq!(node.admin_request("POST", "/v1/tokens", ADMIN, "application/json", &token).status, 201);

    done(&node, ADMIN, "DELETE", "agents/1", Value::Null).await;
    is_closed(&mut lin).await;
    is_refused(&node, &old).await;
    assert!(node.admin_request("GET", "/v1/tokens", ADMIN, "", "").json()["tokens"][0]["revoked_ms"].is_u64());
    for (method, path) in [("GET", "agents/1"), ("DELETE", "agents/1"), ("GET", "seats/1")] {
        assert_eq!(call(&node, ADMIN, method, path, Value::Null).await.0, 404, "{method} {path}");
    }

    // The file still lists Lin.
    assert!(node.terminate().0.success());
    let node = site.start();
    node.says("agent \"Lin\" (seat 1) was removed over the API and stays removed");
    assert_eq!(link(&node, "Lin"), None);
    let mut zhao = hire(&node, ADMIN, 1, "Zhao").await;
    assert_eq!(take(&mut zhao).await.contact, claim.contact, "the customer was requeued");
    is_refused(&node, &old).await;

    // Deleting Lin's entry does not remove the seat's next agent.
    site.remove_agent("Lin");
    reload(&node, "reloaded: nothing has changed");
    soon("Zhao's desk", zhao.pause("break")).await;
}

#[tokio::test]
async fn a_disabled_agent_needs_a_new_token_when_enabled() {
    let site = Site::new();
    let node = site.start();
    let old = link(&node, "Lin").expect("a link");
    // A desk that is connected but signed out is closed too.
    let mut lin = node.desk("Lin").await;
    done(&node, ADMIN, "POST", "seats/1/commands", json!({"act": "sign_out"})).await;
    done(&node, ADMIN, "PUT", "agents/1", json!({"name": "Lin", "disabled": true})).await;
    is_closed(&mut lin).await;
    done(&node, ADMIN, "PUT", "agents/1", json!({"name": "Lin"})).await;
    assert_eq!(done(&node, ADMIN, "GET", "agents/1", Value::Null).await["disabled"], true);
    for (path, body) in [("seats/1/token", json!({})), ("seats/1/commands", json!({"act": "sign_in"}))] {
        let (status, problem) = call(&node, ADMIN, "POST", path, body).await;
        assert!(status == 404 && problem["detail"].as_str().is_some_and(|text| text.contains("disabled")), "{problem}");
    }
    hire(&node, ADMIN, 1, "Lin").await;
    is_refused(&node, &old).await;
}

#[tokio::test]
async fn the_file_removes_disables_and_replaces_agents_at_reload_and_at_start() {
    let site = Site::new();
    let node = site.start();
    let [lin, chen, wang] = ["Lin", "Chen", "Wang"].map(|name| link(&node, name).expect("a link"));
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    site.remove_agent("Lin");
    reload(&node, "reloaded: 1 agents removed");
    is_closed(&mut desk).await;
    node.kill();

    site.edit("tidegate.toml", "name = \"Chen\"", "name = \"Chen\"\n  disabled = true");
    site.edit("tidegate.toml", "name = \"Wang\"\n  skills = { support = 6 }", "name = \"Zhao\"\n  skills = { sales = 9 }");
    let node = site.start();
    node.says("agent \"Zhao\" (seat 3) counts as a new agent");
    for old in [&lin, &chen, &wang] {
        is_refused(&node, old).await;
    }
    assert_eq!(link(&node, "Chen"), None);
    assert_eq!(take(&mut node.desk("Zhao").await).await.contact, claim.contact);
    node.kill();

    site.remove_agent("Zhao");
    site.edit("tidegate.toml", "disabled = true", "");
    let node = site.start();
    node.desk("Chen").await;
    is_refused(&node, &chen).await;
    assert_eq!(done(&node, ADMIN, "GET", "agents", Value::Null).await["of"], 1);
}

#[tokio::test]
async fn visitors_get_only_what_the_inbox_allows() {
    let site = Site::new();
    site.edit("tidegate.toml", "queues = [\"sales\", \"support\"]", "queues = [\"sales\"]");
    let node = site.start();
    let mut page = node.customer().await;
    for (field, value) in
        [("class", json!("gold")), ("skills", json!({"english": 1})), ("queue", json!("support")), ("preferred", json!("1"))]
    {
        for act in ["begin", "request_agent"] {
            let id = page.fresh_id();
            let refused = page.submit(json!({"type": act, field: value}), &id).await.expect_err(field);
            assert_eq!(refused.slug(), "forbidden", "{refused}");
            let body = json!({"client_msg_id": id, field: value}).to_string();
            let posted = node.admin_request("POST", &format!("/v1/web/{act}"), page.token(), "application/json", &body);
            assert_eq!(posted.problem(403, "forbidden")["field"], field);
        }
    }
    soon("an allowed queue", page.begin(&Begin { queue: Some("sales".into()), ..Begin::default() })).await;

    let gold = Begin { class: Some("gold".into()), ..Begin::default() };
    site.edit("tidegate.toml", "classes = []", "classes = [\"*\"]");
    reload(&node, "reloaded: ");
    soon("any class", node.customer().await.begin(&gold)).await;
    site.edit("tidegate.toml", "skills = []", "skills = [\"englsh\"]");
    reload(&node, "allow.skills: unknown name \"englsh\"; did you mean \"english\"?");
    assert!(!node.terminate().1.contains("has no allow-list"));

    site.remove_between("    [tenant.inbox.allow]", "    [tenant.inbox.face]");
    let node = site.start();
    node.says("inbox \"shop\" has no allow-list");
    soon("no list", node.customer().await.begin(&gold)).await;
}

#[tokio::test]
async fn identities_and_rates_come_from_the_file() {
    const SECRET: &str = "a secret of the site, 32 bytes or more";
    let site = Site::new();
    std::fs::write(site.path("site.key"), format!("{SECRET}\n")).expect("written");
    site.edit("tidegate.toml", "# identity_key_files", "verified_only = true\n  identity_key_files");
    let limits = "web = { frames_per_second = 1, frames_burst = 2, sessions_per_second = 4 }\n\
                  desk = { frames_per_second = 1, frames_burst = 2 }";
    site.edit("tidegate.toml", "data_dir = \"data\"", &format!("data_dir = \"data\"\n{limits}"));
    let node = site.start();
    let open = async |secret: Option<&str>| {
        let expiry = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_secs() + 600;
        let keys = secret.map(|secret| KeyRing::new(vec![Key::new("k1", secret)]).expect("a key"));
        let identity = keys.map(|keys| sign_identity(&keys, "shop", "user-7", expiry).expect("signed"));
        open_session(&node.base(), &NewVisitor { inbox: "shop".into(), identity, ..NewVisitor::default() }).await
    };
    assert_eq!(open(None).await.expect_err("anonymous").slug(), "verified-only");
    assert_eq!(open(Some("another secret, also 32 bytes or more")).await.expect_err("forged").slug(), "unauthorised");
    let session = open(Some(SECRET)).await.expect("a session");

    // Fewer requests than the default bursts allow.
    let post = |path, token, body| node.admin_request("POST", path, token, "application/json", body).status;
    assert!((0..35).any(|_| post("/v1/web/typing", &session.token, "{}") == 429));
    assert!((0..500).any(|_| post("/v1/web/sessions", "", "{}") == 429));
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &link(&node, "Lin").expect("a link"))).await;
    for _ in 0..30 {
        soon("ping", desk.send_raw(&json!({"type": "ping"}))).await;
    }
    while soon("a refusal for speed", desk.next_raw()).await["type"] != "busy" {}

    // A reload changes the face and the identity key.
    site.edit("tidegate.toml", "Harbour Shop", "Harbour Store");
    std::fs::write(site.path("site.key"), SECRET.to_uppercase()).expect("written");
    reload(&node, "reloaded: ");
    assert_eq!(node.admin_request("GET", "/v1/web/inbox?inbox=shop", "", "", "").json()["name"]["en"], "Harbour Store");
    let open = async |secret: &str| loop {
        match open(Some(secret)).await {
            // Paces: the tenant's rate of sessions may be used up.
            Err(ClientError::Busy { retry_after }) => tokio::time::sleep(retry_after).await,
            opened => break opened,
        }
    };
    assert_eq!(open(SECRET).await.expect_err("the old key").slug(), "unauthorised");
    open(&SECRET.to_uppercase()).await.expect("the new key");
}
