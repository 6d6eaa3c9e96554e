//! Queues, tenants and agents as resources of the HTTP API.

mod agents;
mod ai;
mod cluster;
mod export;
mod inboxes;
mod limits;
pub(super) mod mail;
mod mail_sign_in;
pub(super) mod mechanism;
mod merchant;
mod names;
mod parts;
pub(super) mod provider_accounts;
mod queues;
mod removal;
mod replication;
mod tenants;

use super::configured::Site;
use super::workplace::{get, text};
use crate::support::node::{Answer, Node};
use crate::support::sip::until;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};

const ADMIN: &str = Site::ADMIN;

/// A request with one more header line. `~` in the path is tenant 1.
pub fn with_header(node: &Node, token: &str, (method, path): (&str, &str), header: &str, body: Value) -> Answer {
    let (path, kind) = (format!("/v1/{}", path.replace('~', "tenants/1")), format!("application/json\r\n{header}"));
    node.admin_request(method, &path, token, &kind, &if body.is_null() { String::new() } else { body.to_string() })
}

/// A POST with a fresh idempotency key.
pub fn post(node: &Node, token: &str, path: &str, body: Value) -> Answer {
    static KEYS: AtomicU64 = AtomicU64::new(0);
    with_header(node, token, ("POST", path), &format!("idempotency-key: {}", KEYS.fetch_add(1, Ordering::Relaxed)), body)
}

#[track_caller]
fn command(node: &Node, token: &str, seat: &str, body: Value) {
    let answer = post(node, token, &format!("{seat}/commands"), body);
    assert_eq!(answer.status, 200, "{}", answer.text);
}

/// Starts a contact, and returns its conversation.
fn begin(node: &Node, token: &str, tenant: &str, queue: &str) -> String {
    let answer = post(node, token, &format!("{tenant}/conversations"), json!({ "account": 1, "customer": "wei", "queue": queue }));
    assert_eq!(answer.status, 201, "{}", answer.text);
    text(&answer.json()["conversation"])
}

/// Signs a seat in, and serves one contact to its end.
pub fn serve(node: &Node, token: &str, seat: &str) {
    command(node, token, seat, json!({ "act": "sign_in" }));
    command(node, token, seat, json!({ "act": "ready" }));
    let offer = until("an offer", || get(node, token, seat)["offers"][0].get("offer").cloned());
    command(node, token, seat, json!({ "act": "accept", "offer": offer }));
    command(node, token, seat, json!({ "act": "send", "claim": offer, "text": "Hello" }));
    command(node, token, seat, json!({ "act": "end", "claim": offer }));
}

/// One key of every row.
pub fn column(rows: &Value, key: &str) -> Value {
    rows.as_array().expect("rows").iter().map(|row| row[key].clone()).collect()
}

/// Creates twelve queues at the same time, spread over the nodes.
fn create_queues_at_once(nodes: &[&Node], token: &str, tenant: u32) {
    std::thread::scope(|scope| {
        for (number, address) in (0..12).zip(nodes.iter().map(|node| node.address()).cycle()) {
            scope.spawn(move || {
                let path = format!("/v1/tenants/{tenant}/queues/q{number}");
                let answer = Answer::of(&address, "PUT", &path, token, "application/json", "{}");
                assert_eq!(answer.status, 201, "{}", answer.text);
            });
        }
    });
}
