//! Campaigns, the do-not-call list and the records of dialled calls open in every later release: `tests/golden/campaigns-1`.

use super::Client;
use super::trunk::{RINGS, Trunk, accept, agent, idles, notice, number, post, results, rows, sign_in, start};
use crate::serve::golden::deployment::{ADMIN_TOKEN, Deployment};
use crate::serve::golden::fixed_date::{CONFIGURATION, compare_responses, extract, note_responses, pack, recorder, stored, write};
use serde_json::{Value, json};
use std::path::Path;

const FINISHED: &str = "campaigns/1";
const DRAFT: &str = "campaigns/2";
const RETRYING: &str = "campaigns/3";
const TRIGGERED: &str = "campaigns/4";
const CUT_OFF: &str = "campaigns/5";

async fn serve(site: &mut Deployment, trunk: &Trunk) -> Client {
    write(site, "node1.toml", &format!("{CONFIGURATION}{}", trunk.line()));
    site.start().await;
    Client { address: site.nodes[0].address(), token: ADMIN_TOKEN.into() }
}

fn only(row: usize) -> Value {
    json!([{ "addresses": [number(row)] }])
}

async fn record(archive: &Path) {
    let mut site = recorder(1).await;
    let trunk = Trunk::new();
    let api = serve(&mut site, &trunk).await;
    api.ok("POST", "do-not-call", json!({ "addresses": [number(2), number(9), "wei@example.com"] }));
    api.ok("POST", "do-not-call/remove", json!({ "address": number(9) }));
    trunk.answers(&number(3), 404);
    start(&api, notice("Finished", json!({})), rows(3));
    assert_eq!(results(&api, FINISHED), ["busy", "do_not_call", "invalid"]);
    let waiting = json!([
        { "addresses": [number(4)], "customer": "wei", "attributes": { "name": "王伟" }, "consent": { "source": "contract" } },
        { "addresses": [number(5)] },
        { "addresses": [number(2)] },
    ]);
    api.create(notice("Draft 草稿", json!({})), waiting);
    api.ok("DELETE", &format!("{DRAFT}/rows/2"), Value::Null);
    start(&api, notice("Retrying", json!({ "attempts_max": 2, "retry_after_s": { "busy": 1_800 } })), only(6));
    api.until(RETRYING, |it| it["counts"]["attempt_results"]["busy"] == 1);
    api.act(RETRYING, "pause");
    let mut triggered = notice("Triggered", json!({}));
    triggered["triggers"] = json!([{ "on": "contact_ended", "dispositions": ["sold"] }]);
    start(&api, triggered, json!([]));
    api.until("calls?cause=busy", |it| it["calls"][1].is_object());

    // The stop writes a snapshot, and what follows is the log's tail.
    site.stop();
    let api = serve(&mut site, &trunk).await;
    trunk.answers(&number(7), RINGS);
    start(&api, notice("Cut off", json!({})), only(7));
    trunk.has_calls(4);
    let paths = [
        "~/campaigns/1",
        "~/campaigns/1/rows",
        "~/campaigns/2",
        "~/campaigns/2/rows",
        "~/campaigns/3/rows",
        "~/do-not-call",
        "~/calls?cause=busy",
    ];
    note_responses(&site, &paths).await;
    pack(site, archive);
}

async fn read(archive: &Path) {
    let mut site = extract(archive, 1).await;
    let trunk = Trunk::new();
    let api = serve(&mut site, &trunk).await;
    // The list's limit is no stored data, and has grown since release 0.3.
    let mut responses: Value =
        serde_json::from_slice(&std::fs::read(site.dir().join("responses.json")).expect("read")).expect("JSON");
    responses["/v1/tenants/1/do-not-call"]["limit"] = json!(10_000_000);
    write(&site, "responses.json", &responses.to_string());
    compare_responses(&site).await;
    assert_eq!([number(2), "wei@example.com".into(), number(9)].map(|address| api.is_listed(&address)), [true, true, false]);
    assert_eq!(results(&api, CUT_OFF), ["lost"]);

    assert_eq!(api.ok("POST", &format!("{DRAFT}/rows"), json!({ "rows": only(2) }))["added"], 0, "the row is there already");
    api.act(DRAFT, "start");
    assert_eq!(results(&api, DRAFT), ["busy", "erased", "do_not_call"]);
    api.act(RETRYING, "start");
    assert_eq!(results(&api, RETRYING), ["busy"]);

    // A recorded attempt counts against a new campaign's limit.
    let limited = start(&api, notice("Limited", json!({ "address_limits": [{ "attempts": 1, "days": 7 }] })), only(1));
    idles(&api, &limited, "attempt_limit");

    sign_in(&api);
    post(&api, "contacts", json!({ "account": 1, "customer": "li", "attributes": { "phone": number(8) } }));
    let claim = accept(&api)["claim"].take();
    agent(&api, json!({ "act": "end", "claim": claim }));
    agent(&api, json!({ "act": "wrap_up", "claim": claim, "code": "sold" }));
    api.until(TRIGGERED, |it| it["counts"]["done"] == 1);
    assert_eq!(trunk.calls(), [4, 6, 8].map(number));
    api.until("calls?cause=busy", |it| it["calls"].as_array().map(Vec::len) == Some(5));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recorded_campaigns_are_read_back() {
    read(&stored("campaigns-1/node.tar.gz")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn this_versions_campaigns_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_CAMPAIGNS").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read(&archive).await;
}
