//! Peak plans on the real binary: the API, a web customer's offer, and stored plans in `tests/golden/peak-1`.

use crate::serve::configured::Site;
use crate::serve::talk::soon;
use crate::support::node::{Answer, Node};
use crate::support::run::tidegate;
use crate::support::sip::until;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use tidegate_channels::client::web::WebClient;

const PLANS: &str = "/v1/tenants/1/peak-plans";
const WEEK: &str = r#"{"lasts_s":604800}"#;

fn site() -> Site {
    let site = Site::new();
    let plans = "[[peak_plan]]\nname = '双11'\nrule = [{ queue = 'sales', wait_over = '0s', action = 'callback' }]\n\
                 [[peak_plan]]\nname = 'spill'\nrule = [{ queue = 'sales', wait_over = '0s', action = 'overflow', to = 'support' }]\n";
    site.edit("policy.toml", "[desk]", &format!("{plans}[desk]"));
    // Wang serves `support` only, so nobody serves `sales` and its wait is endless.
    site.edit("policy.toml", "name = \"anyone\"", "name = \"anyone\"\nrequires = { sales = 1 }");
    // A restart adds at most a day to log time.
    site.edit("policy.toml", "name = \"shop\"", "name = \"shop\"\nidle_close_after = '20d'");
    site
}

fn switch(node: &Node, path: &str, body: &str) -> Answer {
    node.admin_request("POST", &format!("{PLANS}/{}", path.replace('双', "%E5%8F%8C")), Site::ADMIN, "application/json", body)
}

fn get(node: &Node, path: &str) -> Value {
    node.admin_request("GET", path, Site::ADMIN, "", "").json()
}

fn are_on(node: &Node) -> [bool; 2] {
    let list = get(node, PLANS);
    [0, 1].map(|plan| list["plans"][plan]["on"].as_bool().unwrap_or_else(|| panic!("{list}")))
}

async fn writes(node: &Node) -> WebClient {
    let mut page = node.customer().await;
    soon("the message", page.send_text("Where is my parcel?")).await;
    page
}

/// The queue that a new customer enters.
async fn next_queue(node: &Node) -> Value {
    writes(node).await;
    let mut contacts = get(node, "/v1/tenants/1/contacts");
    contacts["contacts"].as_array_mut().and_then(Vec::pop).expect("a contact")["queue"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_switches_a_plan_on_and_off_and_it_expires() {
    let site = site();
    let node = site.start();
    let token = |role: &str| {
        let body = json!({ "name": role, "role": role }).to_string();
        let made = node.admin_request("POST", "/v1/tokens", Site::ADMIN, "application/json", &body).json();
        made["token"].as_str().unwrap_or_else(|| panic!("{made}")).to_owned()
    };
    let (path, keyed) = (format!("{PLANS}/spill/on"), "application/json\r\nidempotency-key: once");
    node.admin_request("POST", &path, &token("viewer"), keyed, WEEK).problem(403, "forbidden");
    switch(&node, "flood/on", WEEK).problem(404, "unknown-peak-plan");
    for body in ["{}", r#"{"lasts_s":0}"#, r#"{"lasts_s":604801}"#] {
        assert_eq!(switch(&node, "spill/on", body).json()["field"], "/lasts_s", "{body}");
    }
    assert_eq!(are_on(&node), [false, false]);

    let operator = token("operator");
    let on = node.admin_request("POST", &path, &operator, keyed, WEEK).json();
    assert!(on["on"] == true && on["rules"][0]["to"] == "support", "{on}");
    assert_eq!(next_queue(&node).await, "sales", "nobody serves support either");
    let _desk = node.desk("Wang").await;
    assert_eq!(next_queue(&node).await, "support");
    assert_eq!(switch(&node, "spill/off", "").json()["until_ms"], Value::Null);
    assert_eq!(node.admin_request("POST", &path, &operator, keyed, WEEK).json(), on, "a retry switches nothing");
    assert_eq!(are_on(&node), [false, false]);

    assert_eq!(switch(&node, "双11/on", r#"{"lasts_s":1}"#).status, 200);
    until("the expiry", || (!are_on(&node)[0]).then_some(()));
    let audit = get(&node, "/v1/audit?limit=1000").to_string();
    assert!(["peak_plan.on", "peak_plan.off", "604800"].iter().all(|word| audit.contains(word)), "{audit}");
}

fn tar(mode: &str, archive: &Path, site: &Site) {
    let mut tar = Command::new("tar");
    tar.arg(mode).arg(archive).arg("-C").arg(site.path("")).args(["--owner=0", "--group=0", "data"]);
    assert!(tar.status().expect("tar").success());
}

/// One plan is on in a snapshot that holds its offer, and the other is switched on in the log after it.
async fn record(archive: &Path) {
    let site = site();
    let node = site.start();
    assert_eq!(switch(&node, "双11/on", WEEK).status, 200);
    let mut page = writes(&node).await;
    soon("the offer", page.wait_for("peak_offer")).await;
    soon("the callback", page.call_back(0)).await;
    assert!(node.terminate().0.success());
    let node = site.start();
    assert_eq!(switch(&node, "spill/on", WEEK).status, 200);
    node.kill();
    tar("-czf", archive, &site);
}

async fn read_back(archive: &Path) {
    let site = site();
    tar("-xzf", archive, &site);
    site.ignore_downtime();
    let node = site.start();
    assert_eq!(are_on(&node), [true, true]);
    let contacts = get(&node, "/v1/tenants/1/contacts");
    let offers = |contact: &Value| {
        let id = contact["conversation"].as_str().expect("an id");
        let transcript = get(&node, &format!("/v1/tenants/1/conversations/{id}/messages"));
        transcript["items"].as_array().expect("items").iter().find_map(|item| item.get("offers").cloned())
    };
    let offers: Vec<_> = contacts["contacts"].as_array().expect("contacts").iter().filter_map(offers).collect();
    assert_eq!(offers, [json!(["callback"])]);
    let _desk = node.desk("Wang").await;
    assert_eq!(next_queue(&node).await, "support");
    assert!(node.terminate().0.success());
    tidegate(["replay".as_ref(), site.path("data").as_os_str()]).ends(0, &[]);
}

#[tokio::test(flavor = "multi_thread")]
async fn this_versions_plans_are_read_back() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let archive = std::env::var_os("TIDEGATE_GOLDEN_PEAK").map_or_else(|| dir.path().join("node.tar.gz"), Into::into);
    record(&archive).await;
    read_back(&archive).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recorded_plans_are_read_back() {
    read_back(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/peak-1/node.tar.gz")).await;
}
