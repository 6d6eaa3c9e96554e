//! WeChat, WeCom and profile accounts that are tested, created, changed and deleted while the node runs.

use super::inboxes::{delete, put, resource, start};
use crate::serve::talk::{soon, take};
use crate::serve::wechat::{Platform, SECRETS, introduced};
use crate::support::node::{Node, PATIENCE};
use axum::extract::Request;
use axum::http::StatusCode;
use serde_json::{Value, json};
use tidegate_channels::client::{DeskClient, DeskEvent};

const WRONG: &str = "a-wrong-secret-4711";

pub(crate) fn wechat(api: &str, secret: &str) -> Value {
    json!({
        "settings": {"app_id": "wxstandin000000000", "app_secret_file": "secret", "callback_keys_file": "keys", "api": api},
        "secrets": {"secret": secret, "keys": SECRETS[1].1},
    })
}

fn wecom(api: &str, open_kfid: &str) -> Value {
    json!({
        "settings": {
            "corp_id": "wxstandin000000000", "open_kfid": open_kfid, "secret_file": "secret", "callback_keys_file": "keys", "api": api,
        },
        "secrets": {"secret": SECRETS[0].1, "keys": SECRETS[1].1},
    })
}

/// Whether a test succeeds, and what its last step says.
#[track_caller]
fn test(node: &Node, path: &str, body: &Value) -> (bool, String) {
    let answer = resource(node, "POST", 1, &format!("{path}/test"), body);
    assert!(answer.status == 200 && !answer.text.contains(WRONG), "{} {}", answer.status, answer.text);
    let result = answer.json();
    let detail = result["steps"].as_array().and_then(|steps| steps.last()?["detail"].as_str()).expect("a step");
    (result["ok"] == true, detail.to_owned())
}

#[track_caller]
fn fails(node: &Node, path: &str, body: &Value, cause: &str) {
    let (is_ok, detail) = test(node, path, body);
    assert!(!is_ok && detail.contains(cause), "{detail}");
}

#[track_caller]
fn is_refused_at(node: &Node, path: &str, body: &Value, field: &str) {
    let refused = resource(node, "PUT", 1, path, body).problem(422, "invalid-resource");
    assert_eq!(refused["errors"][0]["field"], field, "{refused}");
}

async fn sees(desk: &mut DeskClient, wanted: impl Fn(&str, &str) -> bool) {
    while !matches!(soon("an item", desk.next_event()).await, DeskEvent::Item(item) if wanted(&item.kind, &item.text)) {}
}

/// A provider on 127.0.0.1 that answers each request by its path and query.
async fn provider(answer: fn(&str) -> (StatusCode, Value)) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let routes = axum::Router::new().fallback(move |request: Request| async move {
        let (status, body) = answer(&request.uri().to_string());
        (status, body.to_string())
    });
    tokio::spawn(async move { axum::serve(listener, routes).await });
    address
}

#[tokio::test]
async fn a_wechat_account_is_tested_created_given_a_new_secret_and_deleted() {
    let ((_site, node), platform) = (start(), Platform::start(&[]));
    let (right, wrong) = (wechat(&platform.address, SECRETS[0].1), wechat(&platform.address, WRONG));
    fails(&node, "wechat/service", &wrong, "the secret is wrong");
    put(&node, 1, "wechat/service", &wrong);
    resource(&node, "PUT", 2, "wechat/copy", &right).problem(409, "already-taken");
    introduced(&platform, &node).await;
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "hello").await);
    let claim = take(&mut desk).await;
    soon("a reply", desk.send_text(&claim.claim, "lost")).await;
    sees(&mut desk, |kind, _| kind == "undelivered").await;

    put(&node, 1, "wechat/service", &right);
    soon("a reply", desk.send_text(&claim.claim, "with the new secret")).await;
    platform.shows("wang", "with the new secret").await;
    assert!(test(&node, "wechat/service", &json!({})).0);
    let report = crate::support::node::Answer::of(platform.address.trim_start_matches("http://"), "GET", "/sim/report", "", "", "");
    assert_eq!(report.json()["tokens"], 1, "the test left the running account's token valid");

    delete(&node, 1, "wechat/service");
    assert_eq!(node.admin_request("POST", "/v1/callbacks/service", "", "", "").status, 404);
    put(&node, 2, "wechat/copy", &right);
    assert!(!node.terminate().1.contains(WRONG));
}

#[tokio::test]
async fn a_wecom_account_goes_on_fetching_after_a_change() {
    let ((_site, node), platform) = (start(), Platform::start(&["--kind", "kefu"]));
    let mut account = wecom(&platform.address, "wkstandin");
    fails(&node, "wecom/service", &wecom(&platform.address, "wkother"), "no account with this open_kfid");
    assert!(test(&node, "wecom/service", &account).0);
    is_refused_at(&node, "wecom/service", &wecom(&platform.address, "wk*"), "/settings/open_kfid");
    put(&node, 1, "wecom/service", &account);
    resource(&node, "PUT", 2, "wecom/copy", &account).problem(409, "already-taken");
    introduced(&platform, &node).await;
    let mut desk = node.desk("Lin").await;
    assert!(platform.say("wang", "before").await);
    let claim = take(&mut desk).await;

    account["settings"]["per_second"] = json!(5);
    put(&node, 1, "wecom/service", &account);
    assert!(platform.say("wang", "after").await);
    sees(&mut desk, |_, text| text == "after").await;
    soon("a reply", desk.send_text(&claim.claim, "both arrived")).await;
    platform.shows("wang", "both arrived").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_test_names_the_cause_and_never_the_secret() {
    let (_site, node) = start();
    let api = provider(|asked| match asked {
        _ if asked.contains("gettoken") => (StatusCode::OK, json!({"access_token": WRONG, "expires_in": 7200})),
        _ if asked.contains("kf/account/list") => (StatusCode::OK, json!({"errcode": 60020, "errmsg": asked})),
        _ if asked.contains("stable_token") => {
            (StatusCode::OK, json!({"errcode": 40164, "errmsg": format!("ip 192.0.2.7 {WRONG}")}))
        }
        "/botgood/getMe" => (StatusCode::OK, json!({"ok": true})),
        _ => (StatusCode::UNAUTHORIZED, json!({"ok": false, "error_code": WRONG})),
    })
    .await;
    fails(
        &node,
        "wechat/service",
        &wechat(&api, WRONG),
        "allow-list; add the address of every node there (code 40164: ip 192.0.2.7 ***)",
    );
    fails(&node, "wecom/service", &wecom(&api, "wkstandin"), "access_token=***)");
    let telegram = |token: &str| {
        let settings =
            json!({"profile": "telegram", "settings": {"api": api}, "secret_files": {"secret_token": "a", "bot_token": "b"}});
        json!({"settings": settings, "secrets": {"a": "the-callback-secret", "b": token}})
    };
    fails(&node, "channel/bot", &telegram(WRONG), "(HTTP 401, code ***)");
    assert!(test(&node, "channel/bot", &telegram("good")).0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_reaches_neither_the_nodes_files_nor_a_forbidden_address() {
    let (site, node) = start();
    let forbidden = std::net::TcpListener::bind("127.0.0.2:0").expect("a port");
    forbidden.set_nonblocking(true).expect("set");
    let outside = format!("http://{}", forbidden.local_addr().expect("an address"));
    is_refused_at(&node, "wechat/service", &wechat(&outside, WRONG), "/settings/api");

    let profile = |url: &str, media: &str| {
        format!(
            "name = 'own'\ntitle = 'Own'\nsecrets = ['key']\nchecks = ['query.key == {{secret.key}}']\n\
             [[event]]\nid = ['{{json.id}}']\ncustomer = ['{{json.from}}']\nmedia = ['{{json.file}}']\ninstead = ['a file']\n\
             [[media]]\nurl = '{{media}}'\nhosts = ['{media}']\n\
             [send]\nurl = '{url}/send'\njson = {{ text = '{{text}}' }}\nper_second = 5\ntext_bytes = 500\n"
        )
    };
    let api = provider(|_| (StatusCode::OK, json!({}))).await;
    let mut account =
        json!({"settings": {"profile": "own.toml", "secret_files": {"key": "key"}}, "secrets": {"key": "open-sesame"}});
    std::fs::write(site.path("own.toml"), profile(&api, "127.0.0.2")).expect("written");
    is_refused_at(&node, "channel/own", &account, "/settings/profile");
    account["files"] = json!({"own.toml": {"text": profile(&outside, "127.0.0.2")}});
    is_refused_at(&node, "channel/own", &account, "/settings/settings");
    account["files"] = json!({"own.toml": {"text": profile(&api, "127.0.0.2")}});
    assert!(test(&node, "channel/own", &account).1.contains("reachable"));
    put(&node, 1, "channel/own", &account);

    // The address of a file comes with a callback, so only the connection can be refused.
    let mut desk = node.desk("Lin").await;
    let event = json!({"id": "m1", "from": "wang", "file": format!("{outside}/file")}).to_string();
    assert_eq!(node.admin_request("POST", "/v1/callbacks/own?key=open-sesame", "", "application/json", &event).status, 200);
    take(&mut desk).await;
    tokio::time::timeout(PATIENCE, sees(&mut desk, |_, text| text == "a file")).await.expect("the placeholder");
    assert_eq!(forbidden.accept().expect_err("no connection").kind(), std::io::ErrorKind::WouldBlock);

    // Another profile could send the stored secret anywhere.
    let changed = json!({"settings": account["settings"], "files": {"own.toml": {"text": profile(&api, "127.0.0.1")}}});
    is_refused_at(&node, "channel/own", &changed, "/secrets");
}
