//! Secrets and keys are replaced while the nodes serve.

use super::shards::stand::{ADMIN, Plan, Stand};
use crate::support::node::{Answer, signal};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

const OLD: &str = "cluster.secret";
const NEW: &str = "new.secret";
const JSON: &str = "application/json";

fn start(shards: &[usize], edges: usize) -> Stand {
    Stand::start(Plan { beside: vec![(NEW.to_owned(), "7".repeat(64))], ..Plan::of(shards, edges) })
}

fn edit(stand: &Stand, node: &str, change: impl FnOnce(String) -> String) {
    let file = stand.path(&format!("{node}.toml"));
    std::fs::write(&file, change(std::fs::read_to_string(&file).expect("a configuration"))).expect("written");
}

fn set_secrets(stand: &Stand, node: &str, own: &str, others: &[&str]) {
    edit(stand, node, |text| {
        let lines: Vec<&str> = text.lines().filter(|line| !line.contains("secret_file")).collect();
        lines.join("\n").replace("[cluster]", &format!("[cluster]\nsecret_file = '{own}'\nother_secret_files = {others:?}"))
    });
}

/// Reloads a node, and returns what it logged meanwhile.
fn reload(stand: &Stand, name: &str) -> String {
    let node = stand.node(name);
    let before = node.says("").len();
    let since = || node.says("")[before..].to_owned();
    signal("HUP", &node.pid());
    stand.until("the reload", || since().contains("reloaded:") || since().contains("reload refused"));
    since()
}

fn reload_secrets(stand: &Stand, own: &str, others: &[&str]) {
    for node in stand.names() {
        set_secrets(stand, &node, own, others);
        let said = reload(stand, &node);
        assert!(said.contains("reloaded: the cluster's secrets"), "{said}");
    }
}

fn session(address: &str) -> String {
    let made = Answer::of(address, "POST", "/v1/web/sessions", "", JSON, r#"{"inbox": "shop1"}"#);
    made.json()["token"].as_str().unwrap_or_else(|| panic!("no session at {address}: {}", made.text)).to_owned()
}

fn begin(address: &str, session: &str) -> u16 {
    Answer::of(address, "POST", "/v1/web/begin", session, JSON, r#"{"client_msg_id": "1"}"#).status
}

fn api_token(stand: &Stand, node: &str) -> String {
    let made = stand.ok(node, "POST", "/v1/tokens", &json!({ "name": "back end", "role": "operator", "tenant": 1 }));
    made["token"].as_str().expect("a token").to_owned()
}

fn accepts(stand: &Stand, node: &str, token: &str) -> bool {
    stand.node(node).admin_request("GET", "/v1/tenants/1/agents", token, "", "").status == 200
}

fn readiness(stand: &Stand, node: &str) -> Answer {
    stand.ask(node, "GET", "/readyz", &Value::Null)
}

/// Ends the load when the test ends, or fails.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_secret_rotates_under_load_and_stored_data_stays_usable() {
    let mut stand = start(&[3], 1);
    let token = api_token(&stand, "s1a");
    let mut page = stand.customer("s1a", 1).await;
    page.begin(&tidegate_channels::client::Begin::default()).await.expect("begun");
    page.send_text("the lamp flickers").await.expect("sent");
    let addresses: Vec<String> = stand.names().iter().map(|node| stand.address(node)).collect();
    let old_session = session(&addresses[0]);

    let is_over = AtomicBool::new(false);
    let rounds = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        let _stop = StopOnDrop(&is_over);
        // In each round one node signs, and every node must accept.
        let load = scope.spawn(|| {
            for signer in addresses.iter().cycle().take_while(|_| !is_over.load(Relaxed)) {
                let session = session(signer);
                for address in &addresses {
                    assert!(begin(address, &session) < 300, "{address} refuses a session of {signer}");
                    assert_eq!(Answer::of(address, "GET", "/v1/tenants/1/agents", &token, "", "").status, 200);
                    assert_eq!(Answer::of(address, "GET", "/readyz", ADMIN, "", "").status, 200);
                }
                rounds.fetch_add(1, Relaxed);
            }
        });
        for (own, others) in [(OLD, &[NEW][..]), (NEW, &[OLD]), (NEW, &[])] {
            for node in stand.names() {
                set_secrets(&stand, &node, own, others);
                assert!(reload(&stand, &node).contains("reloaded: the cluster's secrets"));
                let from = rounds.load(Relaxed);
                stand.until("a round from each node", || load.is_finished() || rounds.load(Relaxed) > from + addresses.len());
            }
            for address in &addresses {
                assert_eq!(begin(address, &old_session) == 401, others.is_empty(), "{address} with {own} and {others:?}");
            }
        }
    });

    // One node unwraps its own copy of the data key, and one with a new disk gets it from the others.
    for (node, loses_disk) in [("s1b", false), ("s1a", true)] {
        stand.kill(node);
        if loses_disk {
            std::fs::remove_dir_all(stand.path(node)).expect("removed");
        }
        stand.restart(node);
        stand.until("the API token", || accepts(&stand, node, &token));
        let search = || stand.ask(node, "GET", "/v1/tenants/1/history?q=lamp", &Value::Null).text;
        stand.until("the earlier words", || search().contains("\"conversation\""));
    }
    let stored = std::fs::read_to_string(stand.path("s1b/data.key")).expect("the data key");
    assert!(!stored.contains(&"5".repeat(16)) && !stored.contains(&"35".repeat(16)), "it is wrapped: {stored}");
}

#[test]
fn only_the_node_whose_secrets_do_not_fit_is_not_ready() {
    let mut stand = start(&[3], 1);
    stand.kill("e1");
    set_secrets(&stand, "e1", NEW, &[]);
    stand.launch(vec![("e1".to_owned(), stand.serve("e1"))]);
    // It signs with a secret that the others have not learnt yet.
    set_secrets(&stand, "s1a", NEW, &[OLD]);
    reload(&stand, "s1a");
    for node in ["e1", "s1a"] {
        stand.until("the reason", || {
            let answer = readiness(&stand, node);
            assert_eq!(answer.status, 503);
            answer.text.contains("cluster secret does not fit that of node s1")
        });
    }
    for node in ["s1b", "s1c"] {
        assert_eq!(readiness(&stand, node).status, 200);
        set_secrets(&stand, node, OLD, &[NEW]);
    }
    for node in ["s1b", "s1c"] {
        reload(&stand, node);
    }
    set_secrets(&stand, "e1", NEW, &[OLD]);
    reload(&stand, "e1");
    stand.until("all to be ready", || stand.names().iter().all(|node| readiness(&stand, node).status == 200));
}

#[test]
fn a_directory_opens_only_with_a_secret_that_it_knows() {
    let mut stand = start(&[1], 0);
    let token = api_token(&stand, "s1a");
    stand.kill("s1a");
    set_secrets(&stand, "s1a", NEW, &[]);
    let config = stand.path("s1a.toml");
    tidegate(["serve", "-c", config.to_str().expect("UTF-8")]).ends(1, &["add the earlier secret to other_secret_files"]);

    // An earlier release wrote no data.key. Its audit log tells which secret is the data key.
    std::fs::remove_file(stand.path("s1a/data.key")).expect("removed");
    for others in [&[OLD][..], &[]] {
        set_secrets(&stand, "s1a", NEW, others);
        stand.restart("s1a");
        assert!(accepts(&stand, "s1a", &token));
        stand.kill("s1a");
    }
}

#[test]
fn an_empty_node_that_starts_alone_never_joins_with_a_data_key_of_its_own() {
    let mut stand = start(&[3], 0);
    let token = api_token(&stand, "s1a");
    reload_secrets(&stand, OLD, &[NEW]);
    reload_secrets(&stand, NEW, &[]);
    stand.names().iter().for_each(|node| stand.kill(node));
    std::fs::remove_dir_all(stand.path("s1a")).expect("removed");

    let alone = stand.serve("s1a").spawn();
    alone.says("has no data yet, and waits for node s1b");
    assert!(alone.terminate().0.success());
    let alone = stand.serve("s1a").spawn();
    alone.says("has no data yet, and waits for node s1b");
    stand.launch(["s1b", "s1c"].map(|node| (node.to_owned(), stand.serve(node))).into());
    alone.says("restarting with the cluster's data key");
    let address = stand.address("s1a");
    let request = tidegate_harness::http::Request::new(&address, "GET", "/v1/tenants/1/agents").bearer(&token).close();
    stand.until("the API token", || request.send(&address).is_ok_and(|answer| answer.status == 200));
}

#[test]
fn a_nodes_first_key_is_retired_without_a_restart() {
    let mut stand = start(&[3], 0);
    let id = stand.get("s1b", "/v1/status")["cluster"]["node"].clone();
    let config = std::fs::read_to_string(stand.path("s1b.toml")).expect("a configuration");
    let old = config.split("keys = ['").nth(2).expect("the key of s1b")[..64].to_owned();
    let made = tidegate(["cluster", "keys", "next", "--dir", stand.path("").to_str().expect("UTF-8"), "--json"]).ends(0, &[]);
    let made: Value = serde_json::from_str(&made.out).expect("JSON");
    let new = made["key"].as_str().expect("a key");
    let both = format!("keys = ['{old}', '{new}']");
    let only_new = format!("keys = ['{new}']");

    for node in stand.names() {
        edit(&stand, &node, |text| text.replace(&format!("keys = ['{old}']"), &both));
        assert!(reload(&stand, &node).contains("reloaded:"));
    }
    edit(&stand, "s1b", |text| text.replace("s1b.crt", "next.crt").replace("s1b.key", "next.key"));
    assert!(reload(&stand, "s1b").contains("reloaded: this node's key"));
    for node in stand.names() {
        edit(&stand, &node, |text| text.replace(&both, &only_new));
        assert!(reload(&stand, &node).contains(&format!("add id = \"{}\"", &old[..16])));
        edit(&stand, &node, |text| text.replace(&only_new, &format!("id = '{}'\n{only_new}", &old[..16])));
        assert!(reload(&stand, &node).contains("reloaded:"));
    }

    // Without s1c, the others have a majority only if s1b still votes.
    stand.kill("s1c");
    let write = json!({ "name": "back end", "role": "operator", "tenant": 1 });
    stand.until("a write", || stand.ask("s1b", "POST", "/v1/tokens", &write).status == 201);
    stand.kill("s1b");
    stand.restart("s1b");
    assert_eq!(stand.get("s1b", "/v1/status")["cluster"]["node"], id);

    stand.kill("s1b");
    edit(&stand, "s1b", |_| config);
    let with_old_key = stand.serve("s1b").start();
    stand.node("s1a").says(&format!("key {old} is not on this cluster's allow-list"));
    assert_eq!(with_old_key.admin_request("GET", "/readyz", "", "", "").status, 503);
}

#[test]
fn the_tokens_of_a_single_node_outlive_its_growth_but_not_a_rotation() {
    let mut stand = Stand::written(Plan { beside: vec![(NEW.to_owned(), "7".repeat(64))], ..Plan::of(&[1], 0) });
    stand.start_alone("s1a");
    let address = stand.address("s1a");
    let session = session(&address);
    stand.kill("s1a");
    stand.write();
    stand.start_missing();
    reload_secrets(&stand, NEW, &[OLD]);
    assert!(begin(&address, &session) < 300);
    reload_secrets(&stand, NEW, &[]);
    assert_eq!(begin(&address, &session), 401);
    stand.kill("s1a");
    stand.restart("s1a");
    assert_eq!(begin(&address, &session), 401);
}
