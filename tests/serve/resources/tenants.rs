//! Tenants that are created while a node runs.

use super::{ADMIN, begin, column, serve};
use crate::serve::configured::{Site, reload};
use crate::serve::workplace::golden::tar;
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::io::BufRead;
use std::path::Path;
use tidegate_harness::http::Request;

/// Waits until tenant 7's report has its one contact.
pub fn await_report(node: &Node, token: &str) {
    let report = || ask(node, token, "GET", "tenants/7/reports/queues?from=2020-01-01&to=2099-01-01", Value::Null).json();
    until("the report", || (report()["total"]["answered"] == 1).then_some(()));
}

fn first_contact_event(node: &Node, token: &str) -> String {
    let request = Request::unchunked("/v1/tenants/7/events?after=0&types=contact.*").bearer(token);
    let stream = request.open(&node.address()).expect("sent");
    // An idle stream sends heartbeats, so this ends.
    stream.lines().map_while(Result::ok).take(40).find(|line| line.starts_with("data:")).expect("an event")
}

fn read_back(node: &Node) {
    let tenants = json!([
        { "tenant": 1, "name": null, "cell": 1, "state": "active", "suspended_since_ms": null },
        { "tenant": 7, "name": "Acme", "cell": 1, "state": "active", "suspended_since_ms": null },
    ]);
    assert_eq!(get(node, ADMIN, "tenants")["tenants"], tenants);
    let agent = get(node, ADMIN, "tenants/7/agents/1");
    assert_eq!(json!([agent["login"], agent["attributes"]]), json!(["ann", { "team": "a" }]));
    assert_eq!(get(node, ADMIN, "tenants/7/queues/billing")["promise"], "1min");
    await_report(node, ADMIN);
}

#[test]
fn a_new_tenant_works_at_once_and_survives_a_reload_and_a_crash() {
    let site = Site::new();
    let node = site.start();
    assert_eq!(ask(&node, ADMIN, "PUT", "tenants/7", json!({ "name": "Acme" })).status, 201);
    assert_eq!(get(&node, ADMIN, "tenants/7/metrics")["version"], get(&node, ADMIN, "~/metrics")["version"]);
    let own = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "acme", "role": "admin", "tenant": 7 }))["token"]);
    ok(&node, &own, "PUT", "tenants/7/queues/billing", json!({ "promise": "1min" }));
    ok(&node, &own, "PUT", "tenants/7/agents/1", json!({ "name": "Ann", "login": "ann", "attributes": { "team": "a" } }));
    let conversation = begin(&node, &own, "tenants/7", "billing");
    serve(&node, &own, "tenants/7/seats/1");
    assert!(first_contact_event(&node, &own).contains(&conversation));

    assert_eq!(column(&get(&node, &own, "tenants")["tenants"], "tenant"), json!([7]));
    ask(&node, &own, "PUT", "tenants/8", json!({})).problem(403, "forbidden");
    ask(&node, ADMIN, "PUT", "tenants/0", json!({})).problem(400, "bad-parameter");
    ask(&node, ADMIN, "PUT", "tenants/8", json!({ "size": "vast" })).problem(422, "bad-field");
    ask(&node, ADMIN, "PUT", "tenants/7", json!({ "size": "small" })).problem(422, "bad-field");
    assert_eq!(ask(&node, ADMIN, "PUT", "tenants/7", json!({})).status, 200);

    reload(&node, "nothing has changed");
    read_back(&node);
    node.kill();
    let node = site.start();
    read_back(&node);
    assert!(node.terminate().0.success());
    if let Some(archive) = std::env::var_os("TIDEGATE_GOLDEN_RESOURCES") {
        tar(&site, "-czf", archive.as_ref(), &["data"]);
    }
}

#[test]
fn the_golden_tenant_is_read_back() {
    let site = Site::new();
    site.ignore_downtime();
    tar(&site, "-xzf", &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/resources-1/node.tar.gz"), &[]);
    crate::support::run::tidegate([Path::new("replay"), &site.path("data")]).ends(0, &[]);
    read_back(&site.start());
}

#[test]
fn a_new_tenants_empty_tables_are_not_resident() {
    const TENANTS: u64 = 60;
    let site = Site::new();
    // Freed memory goes back at once, as in the packages.
    let node = site.serve().env("MIMALLOC_PURGE_DELAY", "0").start();
    let resident_kib_after = |tenants: std::ops::Range<u64>| -> u64 {
        tenants.for_each(|tenant| _ = ok(&node, ADMIN, "PUT", &format!("tenants/{tenant}"), json!({ "size": "small" })));
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).expect("a process");
        let field = status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.split_whitespace().next());
        field.and_then(|kib| kib.parse().ok()).expect("its resident memory")
    };
    let before = resident_kib_after(100..120);
    let each = resident_kib_after(200..200 + TENANTS).saturating_sub(before) / TENANTS;
    // A small tenant's hash tables alone have 1,040 KiB. The margin is for threads and caches that start meanwhile.
    assert!(each < 500, "{each} KiB for each tenant");
}
