//! Released metrics keep their names, types and label names.
//!
//! The node under test is a cluster of one with two cells, a webhook, traces, a mailbox, a line, a bucket, two equal agents and a
//! served contact. That makes it export every released metric but `tidegate_http_certificate_stale`, which needs TLS,
//! `tidegate_edge_shard_up`, which needs an edge, and `tidegate_ai_replays`, which appears with the first replay.

use super::facts::Facts;
use crate::serve::talk::{meet, soon};
use crate::support::node::PATIENCE;
use crate::support::sip::until;
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::time::{Duration, Instant};

/// These appear a moment after the events that they count.
const LATE: [&str; 4] =
    ["tidegate_mail_fetch_age_seconds{", "tidegate_fairness_jain{", "tidegate_class_waited{", "tidegate_queue_served_total{"];

/// The metrics that have a sample in `scrape`, which is in Prometheus' text format.
fn metrics(scrape: &str) -> Facts {
    let types: BTreeMap<_, _> = scrape.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')).collect();
    let mut facts = Facts::default();
    for sample in scrape.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (name, labels) = sample.split_once(['{', ' ']).expect("a name and a value");
        facts.add(name, format!("type {}", types.get(name).unwrap_or(&"untyped")));
        for (label, _) in labels.split("\",").filter_map(|pair| pair.split_once("=\"")) {
            facts.add(name, label);
        }
    }
    facts
}

#[tokio::test]
async fn released_metrics_are_still_exported() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let port = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).expect("a free port").port();
    let made = super::json(dir.path(), &format!("cluster init . --nodes 1 --cells 2 --port {port} --json"));
    let file = made["configurations"][0].as_str().expect("a path");
    // The address of the collector, the webhook, the bucket and the IMAP server. Their metrics exist whether or not it answers.
    let receiver = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}", receiver.local_addr().expect("an address"));
    let mut config = fs::read_to_string(dir.path().join(file)).expect("the configuration");
    for seat in [101, 102] {
        config += &format!("\n[[tenant.agent]]\nseat = {seat}\nname = \"agent{seat}\"\nskills = {{ support = 1 }}\nunits = 3\n");
    }
    config += &format!(
        "[[tenant.email]]\nname = 'support'\naccount = 25\naddress = 'support@shop.example'\npassword_file = 'admin.token'\n\
         imap.server = '{}'\nsend.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n",
        url.replace("http:", "imap+plain:")
    );
    let carrier = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    config += &format!(
        "[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['+15550100']\nsip.listen = '127.0.0.1:0'\n\
         trunk = [{{ addresses = ['127.0.0.1'], server = 'sip:{}', register = true, username = 'shop', password_file = 'admin.token' }}]\n\
         phone = [{{ seat = 101, username = '101', password_file = 'admin.token' }}]\n\
         [storage]\nurl = 's3://shop/live'\nendpoint = '{url}'\naccess_key_id = 'test'\nsecret_key_file = 'admin.token'\n",
        carrier.local_addr().expect("an address")
    );
    config += &format!("[webhooks]\nallow_inside = true\n[traces]\nendpoint = \"{url}\"\n");
    fs::write(dir.path().join(file), config).expect("written");
    let token = fs::read_to_string(dir.path().join("admin.token")).expect("the token");
    let node = super::serve(dir.path(), &format!("--config {file}"));
    until("readiness", || (node.admin_request("GET", "/readyz", token.trim(), "", "").status == 200).then_some(()));

    let webhook = json!({"url": url, "types": ["message.from_customer"]}).to_string();
    let created = node.admin_request("POST", "/v1/tenants/1/webhooks", token.trim(), "application/json", &webhook);
    assert_eq!(created.status, 201, "{}", created.text);
    let _equal_agents = tokio::join!(node.desk("agent101"), node.desk("agent102"));
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("the end", desk.end(&claim.claim)).await;
    soon("the wrap-up", desk.wrap_up(&claim.claim, "sold")).await;

    let scrape = || node.admin_request("GET", "/metrics", token.trim(), "", "").text;
    let (mut text, deadline) = (scrape(), Instant::now() + PATIENCE);
    while !LATE.iter().all(|name| text.contains(name)) && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(20)).await;
        text = scrape();
    }
    assert!(LATE.iter().all(|name| text.contains(name)), "one of {LATE:?} is not exported:\n{text}");
    metrics(&text).assert_compatible("metrics");
}

#[test]
fn planted_metric_breaks_fail_and_additions_pass() {
    let released = "# TYPE a_total counter\na_total{tenant=\"1\",queue=\"x\"} 3\n\n# TYPE b gauge\nb 1\n";
    for (from, to, expected) in [
        ("a_total", "a_count", "a_total: gone"),
        ("b 1\n", "", "b: gone"),
        ("gauge", "counter", "b: lost `type gauge`"),
        ("queue=", "lane=", "a_total: lost `queue`"),
        ("b 1\n", "b{cell=\"1\"} 2\n# TYPE c gauge\nc 1\n", ""),
    ] {
        assert_eq!(metrics(&released.replace(from, to)).breaks(&metrics(released)).join("; "), expected);
    }
}
