//! An API token is the cluster's: made at one node, good at all, and ended at all, whoever was away meanwhile.

use super::stand::Stand;
use crate::support::node::PATIENCE;
use serde_json::json;
use std::time::{Duration, Instant};

/// What a node answers whoever shows a token.
fn shown(stand: &Stand, at: usize, token: &str) -> u16 {
    stand.node(at).admin_request("GET", "/v1/status", token, "", "").status
}

#[test]
fn a_token_is_good_and_ends_at_every_node() {
    let mut stand = Stand::new();
    let leader = stand.leader();
    let (made_at, away) = ((leader + 1) % 3, (leader + 2) % 3);
    let made = stand.ask(made_at, "POST", "/v1/tokens", &json!({"name": "shop", "role": "viewer"}));
    assert_eq!(made.status, 201, "{}", made.text);
    let (id, token) = (made.json()["id"].clone(), made.json()["token"].as_str().expect("a text").to_owned());
    assert_eq!([0, 1, 2].map(|at| shown(&stand, at, &token)), [200; 3], "at once");

    // One node misses its end.
    stand.kill(away);
    let path = format!("/v1/tokens/{}", id.as_str().expect("an id"));
    let ended = stand.ask(leader, "DELETE", &path, &json!({}));
    assert_eq!(ended.status, 200, "{}", ended.text);
    assert_eq!([leader, made_at].map(|at| shown(&stand, at, &token)), [401; 2]);
    stand.restart(away);
    let began = Instant::now();
    while shown(&stand, away, &token) != 401 {
        assert!(began.elapsed() < PATIENCE, "it still believes the token");
        std::thread::park_timeout(Duration::from_millis(20));
    }
    let list = |at| stand.get(at, "/v1/tokens")["tokens"][0]["revoked_ms"].clone();
    assert!(list(away).is_u64() && list(away) == list(leader));

    // No majority would know of it, and a balancer is told to go elsewhere.
    stand.kill(leader);
    stand.kill(made_at);
    let refused = stand.ask(away, "POST", "/v1/tokens", &json!({"name": "late", "role": "viewer"}));
    assert_eq!(refused.status, 503, "{}", refused.text);
    stand.until(away, "a node alone to say so", |status| status["ready"] == false);
}
