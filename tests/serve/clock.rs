//! A node whose system clock is wrong for a while.

use super::configured::Site;
use super::talk::{meet, soon};
use crate::support::mail::eventually;
use crate::support::node::Node;
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use tidegate_channels::client::Begin;

pub const DAY_S: i64 = 86_400;

/// Builds a library that shifts the wall clock by the seconds in the file that `CLOCK_SHIFT_FILE` names.
pub fn build_library(to: &Path) {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/serve/golden/clock.c");
    assert!(Command::new("cc").args(["-shared", "-fPIC", source, "-o"]).arg(to).status().expect("a C compiler").success());
}

pub fn shift(file: &Path, seconds: i64) {
    std::fs::write(file.with_extension("new"), seconds.to_string()).expect("written");
    std::fs::rename(file.with_extension("new"), file).expect("renamed");
}

/// Whether a time in milliseconds is within an hour of the real one.
pub fn is_now(ms: &Value) -> bool {
    ms.as_i64().is_some_and(|ms| ms.abs_diff(jiff::Timestamp::now().as_millisecond()) < 3_600_000)
}

fn start(site: &Site, shift_s: i64) -> Node {
    build_library(&site.path("clock.so"));
    shift(&site.path("shift"), shift_s);
    site.serve().env("LD_PRELOAD", site.path("clock.so")).env("CLOCK_SHIFT_FILE", site.path("shift")).start()
}

fn get(node: &Node, path: &str) -> Value {
    node.admin_request("GET", path, Site::ADMIN, "", "").json()
}

fn metric(node: &Node, name: &str) -> f64 {
    let text = node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text;
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).expect(name)
}

/// Sales are open from two hours ago for four hours.
fn open_now() -> Site {
    let (site, hour) = (Site::new(), jiff::Timestamp::now().as_second() / 3_600 % 24);
    // In this zone it is between 12:00 and 13:00.
    let zone = format!("Etc/GMT{:+}", hour - 12);
    let hours =
        format!("[[hours]]\nname = 'office'\nzone = '{zone}'\nopen = {{ mon-sun = '10:00-15:00' }}\n\n[[queue]]\nhours = 'office'");
    site.edit("policy.toml", "[[queue]]", &hours);
    site
}

async fn is_refused(node: &Node) -> bool {
    let mut page = node.customer().await;
    let is_refused = page.begin(&Begin::default()).await.is_err() || get(node, "/v1/tenants/1/metrics")["ledger"]["open"] == 0;
    let _left = page.leave().await;
    is_refused
}

#[tokio::test(flavor = "multi_thread")]
async fn opening_hours_and_reports_follow_a_corrected_clock() {
    let site = open_now();
    let node = start(&site, 8 * 3_600);
    assert!(is_refused(&node).await);
    assert!(node.terminate().0.success());

    // After a restart with the right time, and after another one from a snapshot that has the offset.
    for contact in [2, 3] {
        let node = start(&site, 0);
        assert!(!is_refused(&node).await);
        assert!(metric(&node, "tidegate_log_time_ahead_milliseconds") > 7.9 * 3_600_000.0);
        let stored = get(&node, &format!("/v1/tenants/1/history/{contact}"));
        assert!(is_now(&stored["began_ms"]) && is_now(&stored["ended_ms"]), "{stored}");
        // The refused contact has a lower number and a later time.
        let [from, to] = [-1, 1].map(|hours| jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours));
        let within = format!("from={from:.0}&to={to:.0}");
        assert_eq!(get(&node, &format!("/v1/tenants/1/reports/queues?{within}"))["total"]["offered"], contact - 1);
        let found = get(&node, &format!("/v1/tenants/1/history?{within}"));
        assert_eq!(found["contacts"].as_array().map(Vec::len), Some(contact - 1), "{found}");
        assert!(node.terminate().0.success());
    }
    crate::support::run::tidegate(["replay", site.path("data").to_str().expect("UTF-8")]).ends(0, &[]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chat_keeps_its_duration_when_the_clock_is_corrected_during_it() {
    for shift_s in [3 * DAY_S, -3 * DAY_S] {
        let site = Site::new();
        let node = start(&site, shift_s);
        let mut page = node.customer().await;
        soon("begin", page.begin(&Begin::default())).await;
        shift(&site.path("shift"), 0);
        let contact = || get(&node, "/v1/tenants/1/history/1");
        eventually("the contact to move to today", || is_now(&contact()["began_ms"]).then_some(()));
        soon("leave", page.leave()).await;
        assert!(is_now(&contact()["ended_ms"]) && is_now(&contact()["began_ms"]), "{}", contact());
        assert_eq!(get(&node, "/v1/tenants/1/reports/queues")["total"]["offered"], 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_forty_days_ahead_deletes_nothing() {
    let site = Site::new();
    site.edit("tidegate.toml", "id = 1", "id = 1\nretention = { messages_days = 30 }");
    let node = start(&site, 0);
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("written today")).await;
    soon("end", desk.end(&claim.claim)).await;
    assert!(node.terminate().0.success());
    for shift_s in [40 * DAY_S, 40 * DAY_S, 0] {
        let node = start(&site, shift_s);
        // Retention runs a second after the start.
        eventually("a round of retention", || (get(&node, "/v1/status")["uptime_s"].as_u64() >= Some(2)).then_some(()));
        let stored = get(&node, "/v1/tenants/1/history/1").to_string();
        assert!(stored.contains("written today"), "{shift_s}: {stored}");
        assert!(node.terminate().0.success());
    }
}
