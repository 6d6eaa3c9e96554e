//! Connections end with their grant, and sessions renew.

use super::{ADMIN, Stream, site_with, tenant};
use crate::serve::access::is_closed;
use crate::serve::configured::{Site, reload};
use crate::serve::talk::soon;
use crate::serve::workplace::{PASSWORD, ask, get, join, ok, sign_in, text};
use crate::support::sip::until;
use serde_json::{Value, json};
use std::io::BufRead;
use tidegate_channels::client::{ClientError, DeskClient, WebClient};
use tidegate_channels::{Key, KeyRing, TokenAuthority};
use tidegate_model::port::{Authenticator, CustomerGrant};

const STREAMS: [&str; 2] = ["tenants/1/events", "wall/events"];

#[test]
fn streams_end_with_a_revocation_a_rotation_a_sign_out_a_removal_and_a_reload() {
    let site = Site::new();
    let node = site.start();
    let token = || ok(&node, ADMIN, "POST", "tokens", json!({ "name": "shop", "role": "operator" }));
    let (revoked, rotated) = (token(), token());
    let [signed_out, removed] = ["ann", "bob"].map(|login| join(&node, login, json!({ "role": "supervisor" })));
    let tokens = [&*text(&revoked["token"]), &text(&rotated["token"]), &signed_out, &removed, ADMIN];
    let streams = tokens.map(|token| STREAMS.map(|path| Stream::open(&node, token, path)));
    ok(&node, ADMIN, "DELETE", &format!("tokens/{}", text(&revoked["id"])), Value::Null);
    ok(&node, ADMIN, "POST", &format!("tokens/{}/rotate", text(&rotated["id"])), json!({}));
    ok(&node, &signed_out, "POST", "auth/sign-out", json!({}));
    ok(&node, ADMIN, "DELETE", "users/bob", Value::Null);
    site.edit("tidegate.toml", "scope = \"admin\"\ntoken_file = \"ops", "scope = \"viewer\"\ntoken_file = \"ops");
    reload(&node, "reloaded");
    for [events, wall] in streams {
        assert!(events.rest().contains("/problems/unauthorised"));
        assert!(wall.rest().contains("event: wall"));
    }
}

#[test]
fn a_rotation_renews_a_token_only_if_it_names_a_life() {
    let site = Site::new();
    let node = site.start();
    let made = ok(&node, ADMIN, "POST", "tokens", json!({ "name": "shop", "role": "operator" }));
    let rotate = |body| ok(&node, ADMIN, "POST", &format!("tokens/{}/rotate", text(&made["id"])), body)["expires_ms"].as_u64();
    let first = made["expires_ms"].as_u64();
    assert_eq!(rotate(json!({})), first);
    assert!(rotate(json!({ "life_s": 365 * 86_400 })) >= first.map(|at| at + 275 * 86_400_000));
    assert!(node.admin_request("GET", "/metrics", ADMIN, "", "").text.contains("\ntidegate_api_tokens_expiring 0\n"));
}

#[test]
fn a_wall_shows_the_tenant_that_it_names_if_the_token_reaches_it() {
    let site = Site::new();
    let node = site.start();
    let seven = tenant(&node, 7);
    let queues = |token: &str, query: &str| {
        let lines = Stream::open(&node, token, &format!("wall/events{query}")).lines.lines();
        let frame = lines.map(|line| line.expect("text")).find(|line| line.starts_with("data:")).expect("a frame");
        frame.contains("\"tenant\":1")
    };
    assert_eq!(["", "?tenant=1", "?tenant=7"].map(|query| queues(ADMIN, query)), [true, true, false]);
    assert!(!queues(&seven, "?tenant=7"));
    for (token, named) in [(&*seven, "1"), (ADMIN, "9"), (ADMIN, "one")] {
        ask(&node, token, "GET", &format!("wall/events?tenant={named}"), Value::Null).problem(404, "unknown-tenant");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_end_when_their_token_expires_and_a_renewed_session_goes_on() {
    let site = site_with("session_s = 5");
    let node = site.start();
    let idle = join(&node, "ann", json!({ "role": "supervisor" }));
    let streams = STREAMS.map(|path| Stream::open(&node, &idle, path));
    let first = join(&node, "lin", json!({ "role": "agent", "tenant": 1, "seat": "1" }));
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &first)).await;
    let mut active = [text(&sign_in(&node, "ann", PASSWORD).json()["token"]), first.clone()];
    until("the first desk token to expire", || {
        for token in &mut active {
            *token = text(&ok(&node, token, "POST", "auth/renew", json!({}))["token"]);
        }
        (ask(&node, &first, "GET", "desk/replies", Value::Null).status == 401).then_some(())
    });
    assert_eq!(get(&node, &active[0], "auth/me")["login"], "ann");
    assert_eq!(get(&node, &active[1], "auth/me")["name"], "Lin");
    is_closed(&mut desk).await;
    for (stream, ending) in streams.into_iter().zip(["/problems/unauthorised", "event: wall"]) {
        assert!(stream.rest().contains(ending));
    }
    for ended in [&idle, &first] {
        ask(&node, ended, "POST", "auth/renew", json!({})).problem(401, "unauthorised");
    }
    // A token that was issued for a fixed time is not a session.
    let issued = text(&ok(&node, ADMIN, "POST", "~/seats/2/token", json!({ "life_s": 60 }))["token"]);
    let made = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "shop", "role": "viewer" }))["token"]);
    for token in [&*issued, &made, ADMIN] {
        assert_eq!(ok(&node, token, "POST", "auth/renew", json!({})), json!({ "token": token, "expires_in_s": null }));
    }
    // Nor is one that is named like a session.
    for name in ["user:ann", "token:user:ann", &format!("oidc:{}", "a".repeat(59))] {
        let made = ok(&node, ADMIN, "POST", "tokens", json!({ "name": name, "role": "supervisor" }));
        let token = text(&made["token"]);
        assert_eq!(ok(&node, &token, "POST", "auth/renew", json!({}))["expires_in_s"], Value::Null);
        let me = get(&node, &token, "auth/me");
        assert_eq!(json!([made["name"], me["name"], me["login"]]), json!([name, name, null]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customers_socket_and_stream_end_when_the_token_expires() {
    let site = Site::new();
    let node = site.start();
    let key = Key::new("k1", std::fs::read(site.path("data/token.key")).expect("the node's secret"));
    let authority = TokenAuthority::new(KeyRing::new(vec![key]).expect("a key"), tidegate_channels::auth::system_clock());
    let grant: CustomerGrant = authority.customer(node.customer().await.token()).expect("the node's own token");
    let token = authority.mint_customer(&grant, 2).expect("a token");
    let (mut page, stream) =
        (soon("a page", WebClient::connect(&node.base(), &token, 0)).await, Stream::open(&node, &token, "web/events"));
    assert!(stream.rest().contains("token-expired"));
    let end = async {
        loop {
            if let Err(error) = page.next_raw().await {
                return Ok(error);
            }
        }
    };
    let error = soon("the end of the connection", end).await;
    assert!(matches!(error, ClientError::Closed { code: 1008, .. }), "{error}");
}
