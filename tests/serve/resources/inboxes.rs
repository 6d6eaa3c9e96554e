//! Web inboxes that are created, changed and deleted while the node runs.

use super::ADMIN;
use crate::serve::configured::Site;
use crate::serve::talk::{meet, soon};
use crate::serve::workplace::ok;
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::http::exchange;
use tidegate_channels::client::{Begin, ClientError, NewVisitor, Visitor, WebClient, open_session};
use tidegate_channels::{Key, KeyRing};

const FIRST_KEY: &str = "the first secret of the site, 32 bytes or more";
const SECOND_KEY: &str = "the second secret of the site, 32 bytes or more";
const ORIGIN: &str = "https://store.example";

/// The example without its inbox, and a second tenant. Accounts that are made over the API can reach only 127.0.0.1.
pub(super) fn start() -> (Site, Node) {
    let site = Site::new();
    site.remove_between("  [[tenant.inbox]]", "  [[tenant.agent]]");
    site.edit(
        "tidegate.toml",
        "segment_mib = 1",
        "segment_mib = 1\nresources = { public_addresses = false, networks = [\"127.0.0.1\"] }",
    );
    let text = std::fs::read_to_string(site.path("tidegate.toml")).expect("read");
    std::fs::write(site.path("tidegate.toml"), text + "\n[[tenant]]\nid = 2\npolicy = \"policy.toml\"\n").expect("written");
    let node = site.start();
    (site, node)
}

/// A request to a tenant's resource, such as `inbox/store`.
pub(super) fn resource(node: &Node, method: &str, tenant: u32, path: &str, body: &Value) -> Answer {
    let (path, body) =
        (format!("/v1/tenants/{tenant}/resources/{path}"), if body.is_null() { String::new() } else { body.to_string() });
    node.admin_request(method, &path, Site::ADMIN, "application/json", &body)
}

#[track_caller]
pub(super) fn put(node: &Node, tenant: u32, path: &str, body: &Value) {
    let answer = resource(node, "PUT", tenant, path, body);
    assert!(answer.status < 300, "{} {}", answer.status, answer.text);
}

#[track_caller]
pub(super) fn delete(node: &Node, tenant: u32, path: &str) {
    let answer = resource(node, "DELETE", tenant, path, &Value::Null);
    assert!(answer.status < 300, "{} {}", answer.status, answer.text);
}

fn get(node: &Node, path: &str) -> Answer {
    node.admin_request("GET", path, "", "", "")
}

async fn session(node: &Node, visitor: Option<&str>, key: Option<&str>) -> Result<Visitor, ClientError> {
    let expiry = UNIX_EPOCH.elapsed().expect("a clock").as_secs() + 600;
    let keys = key.map(|secret| KeyRing::new(vec![Key::new("k1", secret)]).expect("a key"));
    let identity = keys.map(|keys| sign_identity(&keys, "store", "user-7", expiry).expect("signed"));
    let new = NewVisitor { inbox: "store".into(), visitor: visitor.map(str::to_owned), identity, name: None };
    open_session(&node.base(), &new).await
}

/// What a page of [`ORIGIN`] gets: the status of a request, whether it may read the response, and whether it may frame the chat.
async fn from_the_store(node: &Node) -> (u16, bool, bool) {
    let (base, headers) = (node.base(), [("origin", ORIGIN)]);
    let (head, _) = soon("the inbox", exchange(&base, "GET", "/v1/web/inbox?inbox=store", &headers, Vec::new())).await;
    let may_frame = get(node, "/chat/?inbox=store").headers.contains(&format!("frame-ancestors 'self' {ORIGIN}"));
    (head.status.as_u16(), head.headers.contains_key("access-control-allow-origin"), may_frame)
}

#[tokio::test]
async fn a_new_inbox_is_restrictive_and_each_change_applies_while_its_chats_go_on() {
    let (_site, node) = start();
    assert_eq!(session(&node, None, None).await.expect_err("no inbox yet").slug(), "unknown-inbox");
    put(&node, 1, "inbox/store", &json!({"settings": {}}));
    assert_eq!(from_the_store(&node).await, (403, false, false));
    let (mut page, mut other, mut desk) =
        (node.customer_of("store").await, node.customer_of("store").await, node.desk("Lin").await);
    let gold = Begin { class: Some("gold".into()), ..Begin::default() };
    assert_eq!(other.begin(&gold).await.expect_err("not listed").slug(), "forbidden");
    meet(&mut page, &mut desk).await;
    soon("a text file", page.upload("a.txt", "text/plain", b"hello".to_vec())).await;

    let mut settings = json!({
        "origins": [ORIGIN], "allow": {"classes": ["gold"]}, "face": {"display": {"en": "Corner Store"}},
        "media_types": ["application/pdf"], "identity_key_files": {"k1": "site"},
    });
    put(&node, 1, "inbox/store", &json!({"settings": settings, "secrets": {"site": FIRST_KEY}}));
    assert_eq!(from_the_store(&node).await, (200, true, true));
    assert_eq!(get(&node, "/v1/web/inbox?inbox=store").json()["name"]["en"], "Corner Store");
    soon("the open chat", page.send_text("still here")).await;
    soon("a class that is listed now", other.begin(&gold)).await;
    assert_eq!(page.upload("a.txt", "text/plain", b"hello".to_vec()).await.expect_err("PDF only").slug(), "media-type");
    let verified = soon("an identity", session(&node, None, Some(FIRST_KEY))).await;
    let mut verified = soon("a page", WebClient::connect(&node.base(), &verified.token, 0)).await;

    (settings["origins"], settings["verified_only"]) = (json!([]), json!(true));
    put(&node, 1, "inbox/store", &json!({"settings": settings, "secrets": {"site": SECOND_KEY}}));
    assert_eq!(from_the_store(&node).await, (403, false, false));
    assert_eq!(page.send_text("anonymous").await.expect_err("on the open socket").slug(), "verified-only");
    assert_eq!(session(&node, None, Some(FIRST_KEY)).await.expect_err("the old key").slug(), "unauthorised");
    soon("the new key", session(&node, None, Some(SECOND_KEY))).await;
    soon("a session from before", verified.begin(&Begin::default())).await;

    let many: Vec<_> = (0..33).map(|n| format!("https://{n}.example")).collect();
    for (settings, field) in [
        (json!({"origins": many}), "/settings/origins"),
        (json!({"origins": ["store.example"]}), "/settings/origins/0"),
        (json!({"identity_key_files": {"k1": "ops.token"}}), "/settings/identity_key_files/k1"),
    ] {
        let refused = resource(&node, "PUT", 1, "inbox/other", &json!({"settings": settings})).problem(422, "invalid-resource");
        assert_eq!(refused["errors"][0]["field"], field, "{refused}");
    }
}

#[tokio::test]
async fn a_deleted_inbox_ends_its_sockets_and_its_successor_has_nothing_of_it() {
    const VISITOR: &str = "0123456789abcdef0123";
    let (_site, node) = start();
    let transcript = |token: &str| node.admin_request("GET", "/v1/web/transcript", token, "", "");
    let mut earlier: Vec<String> = Vec::new();
    for tenant in [1, 1, 2] {
        put(&node, tenant, "inbox/store", &json!({"settings": {}}));
        for token in &earlier {
            transcript(token).problem(404, "unknown-inbox");
        }
        let token = soon("a session", session(&node, Some(VISITOR), None)).await.token;
        assert_eq!(transcript(&token).json()["items"], json!([]), "the same visitor starts afresh");
        let mut page = soon("a page", WebClient::connect(&node.base(), &token, 0)).await;
        soon("begin", page.begin(&Begin::default())).await;
        soon("a message", page.send_text("my order")).await;

        delete(&node, tenant, "inbox/store");
        let problem = loop {
            let mut frame = soon("the reason", page.next_raw()).await;
            if frame["type"] == "error" {
                break frame["problem"].take();
            }
        };
        assert_eq!(
            (&problem["type"], &problem["detail"]),
            (&json!("/problems/unknown-inbox"), &json!("this chat is no longer available"))
        );
        assert!(page.next_raw().await.is_err(), "the socket is closed");
        assert_eq!(session(&node, Some(VISITOR), None).await.expect_err("deleted").slug(), "unknown-inbox");
        earlier.push(token);
    }
}

#[tokio::test]
async fn an_event_stream_ends_when_its_origin_is_taken_away() {
    let (_site, node) = start();
    put(&node, 1, "inbox/store", &json!({"settings": {"origins": [ORIGIN]}}));
    let token = soon("a session", session(&node, None, None)).await.token;
    let url = format!("{}/v1/web/events?token={token}", node.base());
    let mut request = tidegate_channels::provider::http::get(&url).expect("a request");
    request.headers_mut().insert("origin", ORIGIN.parse().expect("a header"));
    let caller = tidegate_channels::provider::http::Caller::new(crate::support::node::PATIENCE);
    let stream = caller.open(request).await.expect("a stream");
    assert_eq!(stream.status(), 200);
    put(&node, 1, "inbox/store", &json!({"settings": {}}));
    let events = axum::body::to_bytes(axum::body::Body::new(stream.into_body()), 1 << 20);
    let events = tokio::time::timeout(crate::support::node::PATIENCE, events).await.expect("the stream ends").expect("read");
    assert!(String::from_utf8_lossy(&events).contains("foreign-origin"), "{events:?}");
}

#[tokio::test]
async fn an_inbox_has_its_brand_and_names_its_agents_unless_told_not_to() {
    const LOGO: &str = "GIF89a and its picture";
    let (_site, node) = start();
    let mut face = json!({"color": "#7c3aed", "theme": "dark", "position": "left", "logo_file": "logo"});
    put(&node, 1, "inbox/store", &json!({"settings": {"face": face}, "files": {"logo": {"text": LOGO}}}));
    let shown = get(&node, "/v1/web/inbox?inbox=store").json();
    assert_eq!(["color", "theme", "position"].map(|key| shown[key].as_str()), [Some("#7c3aed"), Some("dark"), Some("left")]);
    let logo = get(&node, &format!("/{}", shown["logo"].as_str().expect("a path")));
    assert!(logo.text == LOGO && logo.headers.contains("image/gif") && logo.headers.contains("immutable"), "{}", logo.headers);

    let (mut page, mut desk) = (node.customer_of("store").await, node.desk("Lin").await);
    meet(&mut page, &mut desk).await;
    soon("an archive", page.upload("a.zip", "application/zip", b"PK\x03\x04 and more".to_vec())).await;
    let ask = |path: &str| node.admin_request("GET", path, page.token(), "", "");
    let items = ask("/v1/web/transcript").json()["items"].take();
    let assigned = items.as_array().expect("items").iter().find(|item| item["kind"] == "assigned").expect("an agent");
    let path = format!("/v1/web/agent?n={}", assigned["n"]);
    assert_eq!((ask(&path).json(), ask("/v1/web/agent?n=1").json()), (json!({"name": "Lin"}), json!({})));
    ok(&node, ADMIN, "PUT", "~/agents/1", json!({"name": "Lin Wei"}));
    assert_eq!(ask(&path).json(), json!({"name": "Lin Wei"}));
    ask("/v1/web/agent?n=0").problem(400, "bad-parameter");
    let stranger = node.customer_of("store").await;
    assert_eq!(node.admin_request("GET", &path, stranger.token(), "", "").json(), json!({}));
    node.admin_request("POST", "/v1/web/email_transcript", page.token(), "application/json", "{}").problem(403, "forbidden");

    face = json!({"agent_names": false});
    put(&node, 1, "inbox/store", &json!({"settings": {"face": face}}));
    assert_eq!(ask(&path).json(), json!({}));
    get(&node, "/v1/web/logo?inbox=store").problem(404, "unknown-file");

    for (key, value) in [("color", "red"), ("theme", "night"), ("position", "top"), ("logo_file", "missing")] {
        let refused = resource(&node, "PUT", 1, "inbox/other", &json!({"settings": {"face": {key: value}}}));
        assert_eq!(refused.problem(422, "invalid-resource")["errors"][0]["field"], format!("/settings/face/{key}"));
    }
    let drawing = json!({"settings": {"face": {"logo_file": "logo"}}, "files": {"logo": {"text": "<svg onload='x()'/>"}}});
    let refused = resource(&node, "PUT", 1, "inbox/other", &drawing).problem(422, "invalid-resource");
    assert!(refused.to_string().contains("PNG"), "{refused}");
}
