//! The record store as the last release wrote it, and that release's backups: `tests/golden/records-1`.
//!
//! The archive holds a whole [`Deployment`]. `backup` was taken through the running node, with its keys in `keys`. Then the customer
//! `gone` was erased, and `keys` renewed. `copy` is a backup of the node's directory, taken last.

use super::deployment::{ADMIN_TOKEN, Deployment};
use super::fixed_date::{compare_responses, extract, read_json, stored, unpack};
use super::read_back::matches;
use crate::serve::workplace::{PASSWORD, ask, get, ok, text};
use crate::support::node::{Node, PATIENCE};
use serde_json::{Value, json};
use std::fs;
use tidegate_harness::http::Request;

const ARCHIVE: &str = "records-1/node.tar.gz";

/// What the recorded responses do not show.
async fn assert_in_force(site: &Deployment) {
    let node = &site.nodes[0];
    let secrets = read_json(site, "secrets.json");
    assert_eq!(ask(node, &text(&secrets["token"]), "GET", "auth/me", Value::Null).status, 200);
    let sign_in = json!({ "login": "ada", "password": PASSWORD, "tenant": 1, "role": "planner" });
    assert_eq!(get(node, &text(&ok(node, "", "POST", "auth/password", sign_in)["token"]), "auth/me")["role"], "planner");

    let is_listed =
        |address: &str| ok(node, ADMIN_TOKEN, "POST", "~/do-not-call/check", json!({ "address": address }))["listed"] == true;
    assert_eq!(["+12025550102", "+12025550109"].map(is_listed), [true, false]);
    let (_, refusal) =
        site.request(0, ADMIN_TOKEN, "POST", "/v1/tenants/1/contacts", &json!({ "account": 1, "customer": "spammer" })).await;
    assert_eq!(refusal["type"], "/problems/refused-by-rule");

    let chen = text(&ok(node, ADMIN_TOKEN, "POST", "~/seats/2/token", json!({}))["token"]);
    assert_eq!(get(node, &chen, "desk/mentions")["mentions"][0]["text"], "@Chen, is it sent? 寄出了吗");
    matches(&secrets["repeated"], &repeat_the_write(node)).unwrap_or_else(|difference| panic!("a repeated write{difference}"));
    site.until(0, "/v1/tenants/1/customers?external_id=gone", |page| page["customers"] == json!([])).await;
}

/// Done again, it would create a second customer.
fn repeat_the_write(node: &Node) -> Value {
    let address = node.address();
    let request = Request::new(&address, "POST", "/v1/tenants/1/customers").close().timeout(PATIENCE).bearer(ADMIN_TOKEN);
    let request = request.header("idempotency-key", "golden").header("content-type", "application/json");
    request.body(r#"{"name":"Once"}"#).send(&address).expect("a response").json()
}

async fn restore(arguments: &str) {
    let mut site = extract(&stored(ARCHIVE), 1).await;
    fs::remove_dir_all(site.dir().join("node1")).expect("removed");
    site.run(&format!("restore {arguments}"));
    site.start().await;
    compare_responses(&site).await;
    assert_in_force(&site).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_records_are_read_back() {
    let site = unpack(&stored(ARCHIVE), 1).await;
    compare_responses(&site).await;
    assert_in_force(&site).await;

    // The desk token that Ada drew ends with her account.
    let node = &site.nodes[0];
    let desk = text(&read_json(&site, "secrets.json")["desk"]);
    assert_eq!(get(node, &desk, "auth/me")["name"], "Chen");
    ok(node, ADMIN_TOKEN, "DELETE", "~/users/ada", Value::Null);
    assert_eq!(ask(node, &desk, "GET", "auth/me", Value::Null).status, 401);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_backup_is_restored_without_the_customer_who_was_erased_later() {
    restore("backup node1 --keys keys").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_copy_of_a_directory_is_restored() {
    restore("copy node1").await;
}
