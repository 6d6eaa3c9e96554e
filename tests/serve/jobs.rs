//! A panic in each background job is counted, and the work goes on. The server runs in this process, where a log layer plants them.

use crate::serve::campaigns::trunk::{Trunk, notice, results, rows, start};
use crate::serve::campaigns::{Client, site_with};
use crate::support::node::Answer;
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::path::Path;
use std::sync::Mutex;
use tidegate_router::auth::Role;
use tidegate_server::Server;
use tracing::field::Field;
use tracing::span::{Attributes, Id};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, filter};

/// The names of the jobs that were chosen to panic.
static PLANTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Panics once in each job, when it first waits.
struct PlantPanics;

/// Marks the span of an attempt that has yet to panic.
struct Planted;

impl Layer<Registry> for PlantPanics {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, Registry>) {
        attributes.record(&mut |field: &Field, value: &dyn Debug| {
            if field.name() == "name" && PLANTED.lock().expect("a lock").insert(format!("{value:?}").replace('"', "")) {
                context.span(id).expect("a span").extensions_mut().insert(Planted);
            }
        });
    }

    fn on_exit(&self, id: &Id, context: Context<'_, Registry>) {
        let planted = context.span(id).and_then(|span| span.extensions_mut().remove::<Planted>());
        assert!(planted.is_none(), "a planted panic");
    }
}

async fn work_goes_on(config: &Path, trunk: &Trunk, expected_jobs: &[&str]) {
    Registry::default().with(PlantPanics.with_filter(filter::filter_fn(|span| span.name() == "job"))).init();
    let token = "fedcba9876543210fedcba9876543210";
    let builder = Server::builder().config_file(config).listen("127.0.0.1:0").admin_token("test", Role::Admin, token);
    let server = builder.start().await.expect("it starts");
    let client = Client { address: server.base().replace("http://", ""), token: token.to_owned() };
    let ask = |method, path| Answer::of(&client.address, method, path, token, "", "");
    until("readiness", || (ask("GET", "/readyz").status == 200).then_some(()));

    client.until("campaigns", |_| true);
    let campaign = start(&client, notice("May", json!({})), rows(2));
    assert_eq!(results(&client, &campaign), ["busy", "busy"]);
    assert_eq!([trunk.calls_to(1), trunk.calls_to(2)], [1, 1]);

    assert_eq!(ask("DELETE", "/v1/tenants/1").status, 202);
    until("the deletion", || (ask("DELETE", "/v1/tenants/1").json()["state"] == "deleted").then_some(()));

    let jobs = until("every job to have restarted", || {
        let Value::Object(jobs) = ask("GET", "/v1/status").json()["jobs"].take() else { panic!("the status has no jobs") };
        let has_restarted = |job: &Value| job["failures"] == 1 && job["restarting"] == 0 && job["last_failure_at_ms"].is_u64();
        jobs.values().all(has_restarted).then_some(jobs)
    });
    assert_eq!(jobs.keys().cloned().collect::<BTreeSet<_>>(), *PLANTED.lock().expect("a lock"));
    for name in ["campaigns", "tools", "tenant-deletion", "retention", "live-review", "resources"].iter().chain(expected_jobs) {
        assert_eq!(jobs[*name]["running"], 1, "{name}");
    }
    assert!(ask("GET", "/metrics").text.contains(&format!("\ntidegate_job_failures_total {}\n", jobs.len())));
    server.drain().await.expect("drained");
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_single_node() {
    let trunk = Trunk::new();
    let site = site_with(&trunk.line());
    work_goes_on(&site.path("tidegate.toml"), &trunk, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_cluster_node() {
    let trunk = Trunk::new();
    let dir = tempfile::tempdir().expect("a temporary directory");
    let port = tidegate_harness::lease_ports(1).to_string();
    let init = ["cluster", "init", dir.path().to_str().expect("UTF-8"), "--nodes", "1", "--port", &port, "--json"];
    let made: Value = serde_json::from_str(&tidegate(init).ends(0, &[]).out).expect("JSON");
    let config = dir.path().join(made["configurations"][0].as_str().expect("a path"));
    let text = std::fs::read_to_string(&config).expect("the configuration");
    std::fs::write(&config, text + &trunk.line()).expect("written");
    work_goes_on(&config, &trunk, &["moves", "mirror", "leader-channels", "shard-grants"]).await;
}
