//! What becomes of rows and the do-not-call list after an erasure, a kill, a restore, a lost key and a failover.

use super::lists::settings;
use super::{Client, LINE, site_with};
use crate::serve::cluster::stand::Stand;
use crate::serve::configured::Site;
use crate::serve::workplace::{get, ok, text};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::fs;

const WEI: &str = "+8613800138000";

fn fill(api: &Client, settings: Value) -> String {
    let rows = json!([
        { "addresses": ["13700137000", WEI], "attributes": { "name": "Wei" }, "consent": { "source": "Wei's contract" } },
        { "addresses": ["13900139000"], "customer": "crm-2" },
        { "addresses": ["13600136000"], "attributes": { "name": "Li" } },
    ]);
    api.ok("POST", "do-not-call", json!({ "addresses": [WEI] }));
    api.create(settings, rows)
}

fn erase_wei(api: &Client) -> Value {
    api.ok("POST", "customers/tel%3A%2B8613800138000/erase", json!({}))["campaign_rows"].take()
}

#[test]
fn an_erasure_reaches_rows_that_were_never_dialled_and_spares_the_list() {
    let site = site_with(LINE);
    let node = site.start();
    let api = Client::of(&node);
    let (may, june) = (fill(&api, settings("May")), fill(&api, settings("June")));
    assert_eq!(erase_wei(&api), 2);
    assert_eq!(api.ask("POST", "customers/tel%3A%2B8613800138000/erase", json!({})).status, 404);
    api.ok("DELETE", &format!("{june}/rows/3"), Value::Null);
    node.kill();
    let data = site.path("data").display().to_string();
    tidegate(["erase", "name:crm-3", "--dir", &data]).ends(3, &["there is no key"]);
    tidegate(["erase", "name:crm-2", "--dir", &data]).ends(0, &[]);
    tidegate(["erase", "name:crm-2", "--dir", &data]).ends(3, &["there is no key"]);

    let node = site.start();
    let api = Client::of(&node);
    let left = json!(api.rows(&june)).to_string();
    assert!(["+86", "Wei", "Li", "crm"].iter().all(|personal| !left.contains(personal)), "{left}");
    assert_eq!(api.get(&may)["counts"]["results"], json!({ "erased": 2 }));
    assert_eq!(api.get(&format!("{may}/rows/3"))["attributes"]["name"], "Li");
    assert!(api.is_listed(WEI));

    ok(&node, Site::ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    assert_eq!(get(&node, Site::ADMIN, "tenants/2/campaigns")["campaigns"], json!([]));
    assert_eq!(ok(&node, Site::ADMIN, "POST", "tenants/2/do-not-call/check", json!({ "address": WEI }))["listed"], false);
    api.ok("POST", "do-not-call/remove", json!({ "address": "138 0013 8000" }));
    assert!(!api.is_listed(WEI));
}

#[test]
fn the_list_outlives_a_new_secret_and_a_restore_without_keys_but_rows_need_their_keys() {
    let site = site_with(LINE);
    let node = site.start();
    let campaign = fill(&Client::of(&node), settings("May"));
    let rows = Client::of(&node).rows(&campaign);
    let [data, backup, keys] = ["data", "backup", "keys"].map(|name| site.path(name).display().to_string());
    tidegate(["backup", &data, &backup, "--keys", &keys]).ends(0, &[]);
    node.kill();

    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data, "--keys", &keys]).ends(0, &[]);
    for lost in ["token.key", "tokens.json", "audit"].into_iter().filter(|name| site.path("data").join(name).exists()) {
        fs::rename(site.path("data").join(lost), site.path(lost)).expect("moved");
    }
    fs::write(site.path("data/accept-loss"), "").expect("written");
    let node = site.start();
    assert_eq!((Client::of(&node).rows(&campaign), Client::of(&node).is_listed(WEI)), (rows, true));
    node.kill();

    fs::remove_dir_all(&data).expect("removed");
    tidegate(["restore", &backup, &data, "--without-keys"]).ends(0, &[]);
    let node = site.start();
    let api = Client::of(&node);
    assert!(api.is_listed(WEI));
    assert!(text(&api.get(&campaign)["problem"]).contains("key"));
    api.ask("GET", &format!("{campaign}/rows"), Value::Null).problem(409, "wrong-state");
    api.ok("DELETE", &campaign, Value::Null);
    assert_eq!(api.rows(&fill(&api, settings("May"))).len(), 3);
}

#[test]
fn any_node_serves_a_list_and_the_next_leader_has_it() {
    let mut cluster = Stand::with(LINE, &[]);
    let (leader, token) = (cluster.leader(), fs::read_to_string(cluster.token_file()).expect("a token"));
    let [one, other] =
        [1, 2].map(|step| Client { address: cluster.node((leader + step) % 3).address(), token: token.trim().into() });
    let options = one.until("campaign-options", |it| it["accounts"][0]["name"] == "hotline");
    let campaign = fill(&one, json!({ "name": "May", "account": "hotline", "queue": options["queues"][0] }));
    assert_eq!(erase_wei(&other), 1);
    let export = |api: &Client| api.ask("GET", &format!("{campaign}/export"), Value::Null).text;
    let before = export(&other);
    assert!(before.contains("+8613600136000") && !before.contains(WEI), "{before}");

    cluster.kill(leader);
    for api in [&one, &other] {
        api.until(&campaign, |it| it["counts"]["pending"] == 2);
        assert_eq!((export(api), api.is_listed(WEI)), (before.clone(), true));
    }
    let again = json!({ "rows": [{ "addresses": ["13600136000"] }, { "addresses": ["13500135000"] }] });
    assert_eq!(one.ok("POST", &format!("{campaign}/rows"), again)["added"], 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn what_was_sent_to_a_rows_number_is_linked_to_its_customer() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let provider = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(async || r#"{"sid":"SM1"}"#)).into_future());
    let site = site_with(&format!(
        "\n[[tenant.channel]]\nname = 'sms'\naccount = 30\nprofile = 'twilio'\nurl = '{provider}/v1/callbacks/sms'\n\
         settings = {{ account_sid = 'AC1', number = '+12125550100', api = '{provider}' }}\nsecret_files.auth_token = 'ops.token'\n"
    ));
    let node = site.start();
    let (api, rules) = (Client::of(&node), json!({ "hours": { "mon-sun": "00:00-24:00" } }));
    let rows = [1, 2].map(|n| json!({ "addresses": [format!("+1212555011{n}")], "customer": format!("crm-{n}") }));
    let campaign =
        api.create(json!({ "name": "May", "account": "sms", "message": { "text": "Overdue" }, "rules": rules }), json!(rows));
    api.act(&campaign, "start");
    api.until(&campaign, |it| it["counts"]["results"]["sent"] == 2);
    let has_text =
        |id: &&Value| api.ask("GET", &format!("conversations/{}/messages", text(id)), Value::Null).text.contains("Overdue");

    let named = api.ok("POST", "customers/crm-1/erase", json!({}));
    assert_eq!(named["linked"].as_array().expect("a list").iter().filter(has_text).count(), 1, "{named}");
    api.ok("POST", "customers/crm-2/erase", json!({ "linked": true }));
    let left = [1, 2].map(|n| api.ask("POST", &format!("customers/tel:%2B1212555011{n}/erase"), json!({})).status);
    assert_eq!(left, [200, 404]);
}
