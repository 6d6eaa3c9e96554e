//! Erasures, opt-outs and removed users stay so after a restore from an earlier backup.

use super::lists::settings;
use super::{Client, LINE, site_with};
use crate::serve::configured::Site;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::fs;

const RITA: &str = "+8613800138000";
const OTTO: &str = "+8613900139000";

#[test]
fn removals_outlive_a_restore_by_any_later_copy() {
    for (flag, later) in [("--keys", "keys"), ("--removals-from", "newer"), ("--removals-from", "old-data")] {
        let site = site_with(LINE);
        let [data, backup, later_copy] = ["data", "backup", later].map(|name| site.path(name).display().to_string());
        let node = site.start();
        let api = Client::of(&node);
        api.ok("POST", "customers", json!({ "name": "Rita", "phones": [RITA], "external_ids": ["r"] }));
        api.ok("POST", "customers", json!({ "name": "Sam", "external_ids": ["s"] }));
        api.ok("PUT", "customers/s/merge", json!({ "into": "r" }));
        let campaign = api.create(settings("May"), json!([{ "addresses": [RITA] }, { "addresses": [OTTO] }]));
        for login in ["leaves", "stays"] {
            ok(&node, Site::ADMIN, "PUT", &format!("users/{login}"), json!({ "role": "supervisor", "tenant": 1 }));
        }
        api.ok("PUT", "agents/77", json!({ "name": "Former" }));
        tidegate(["backup", &data, &backup]).ends(0, &[]);

        api.ok("DELETE", "customers/s/merge", Value::Null);
        assert_eq!(api.ok("POST", "customers/r/erase", json!({}))["campaign_rows"], 1);
        api.ok("POST", "do-not-call", json!({ "addresses": [OTTO] }));
        ok(&node, Site::ADMIN, "DELETE", "users/leaves", Value::Null);
        api.ok("DELETE", "agents/77", Value::Null);
        match later {
            "keys" => drop(tidegate(["backup", &data, "--keys", &later_copy]).ends(0, &[])),
            "newer" => drop(tidegate(["backup", &data, &later_copy]).ends(0, &[])),
            _ => {}
        }
        node.kill();
        fs::rename(&data, site.path("old-data")).expect("moved");

        tidegate(["restore", &backup, &data, "--removals-from", &site.path("").display().to_string()]).ends(3, &["is no backup"]);
        let told = tidegate(["restore", &backup, &data, flag, &later_copy]).ends(0, &[]).out;
        assert!(told.contains("opt-outs kept: 1") && told.contains("first start: 3"), "{told}");
        let node = site.start();
        let api = Client::of(&node);
        let rows = json!(api.rows(&campaign)).to_string();
        assert!(!rows.contains(RITA) && rows.contains(OTTO), "{later}: {rows}");
        assert!(api.is_listed(OTTO), "{later}");
        assert_eq!(["customers/r", "agents/77"].map(|path| api.ask("GET", path, Value::Null).status), [404, 404], "{later}");
        assert_eq!(api.get("customers/s")["name"], "Sam", "{later}: the merge was a mistake");
        let users = get(&node, Site::ADMIN, "users").to_string();
        assert!(users.contains("stays") && !users.contains("leaves"), "{later}: {users}");

        // They are repeated once, so somebody who comes back stays.
        let again = api.create(settings("June"), json!([{ "addresses": [RITA] }]));
        node.kill();
        let node = site.start();
        assert!(json!(Client::of(&node).rows(&again)).to_string().contains(RITA), "{later}");
    }
}

#[test]
fn so_do_blocks_former_secrets_erased_agents_and_removed_records_rows_and_webhooks() {
    let site = site_with(LINE);
    let [data, backup, keys] = ["data", "backup", "keys"].map(|name| site.path(name).display().to_string());
    let node = site.start();
    let api = Client::of(&node);
    api.ok("POST", "customers", json!({ "external_ids": ["removed"] }));
    api.ok("POST", "customers", json!({ "external_ids": ["blocked"] }));
    let campaign = api.create(settings("May"), json!([{ "addresses": [RITA] }, { "addresses": [OTTO] }]));
    let token = ok(&node, Site::ADMIN, "POST", "tokens", json!({ "name": "leaked", "role": "admin" }));
    let rotated = ok(&node, Site::ADMIN, "POST", "tokens", json!({ "name": "rotated", "role": "admin" }));
    let hook = || api.ok("POST", "webhooks", json!({ "url": "https://receiver.invalid/", "paused": true }))["id"].take();
    let [removed_hook, kept_hook] = [hook(), hook()];
    api.ok("PUT", "agents/77", json!({ "name": "Formerly" }));
    tidegate(["backup", &data, &backup]).ends(0, &[]);

    api.ok("DELETE", "customers/removed", Value::Null);
    api.ok("DELETE", &format!("webhooks/{}", text(&removed_hook)), Value::Null);
    ok(&node, Site::ADMIN, "POST", &format!("tokens/{}/rotate", text(&rotated["id"])), json!({}));
    api.ok("PUT", "customers/blocked/block", Value::Null);
    api.ok("DELETE", &format!("{campaign}/rows/1"), Value::Null);
    ok(&node, Site::ADMIN, "DELETE", &format!("tokens/{}", text(&token["id"])), Value::Null);
    api.ok("DELETE", "agents/77", Value::Null);
    api.ok("POST", "agents/77/erase", json!({}));
    tidegate(["backup", &data, "--keys", &keys]).ends(0, &[]);
    node.kill();
    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data, "--keys", &keys]).ends(0, &[]);

    let node = site.start();
    let api = Client::of(&node);
    assert_eq!(api.ask("GET", "customers/removed", Value::Null).status, 404);
    assert_eq!(api.get("customers/blocked")["blocked"], true);
    let rows = json!(api.rows(&campaign)).to_string();
    assert!(!rows.contains(RITA) && rows.contains(OTTO), "{rows}");
    assert_eq!([token, rotated].map(|old| ask(&node, &text(&old["token"]), "GET", "tokens", Value::Null).status), [401; 2]);
    let hooks = api.get("webhooks")["webhooks"].take();
    assert_eq!((&hooks[0]["id"], &hooks[1]), (&kept_hook, &Value::Null));
    assert_eq!(api.get("agents/77/tenures")["tenures"][0]["name"], "#77-0");
}

#[test]
fn a_list_that_was_begun_after_the_backup_is_kept() {
    let site = site_with(LINE);
    let [data, backup, keys] = ["data", "backup", "keys"].map(|name| site.path(name).display().to_string());
    let node = site.start();
    tidegate(["backup", &data, &backup, "--keys", &keys]).ends(0, &[]);
    Client::of(&node).ok("POST", "do-not-call", json!({ "addresses": [OTTO] }));
    tidegate(["backup", &data, "--keys", &keys]).ends(0, &[]);
    node.kill();
    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data, "--keys", &keys]).ends(0, &[]);
    let node = site.start();
    assert_eq!([OTTO, RITA].map(|address| Client::of(&node).is_listed(address)), [true, false]);
}
