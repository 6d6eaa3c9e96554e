//! Edits made while the node is stopped are applied at start, and never overwrite a change made over the API unasked.

use super::access::done;
use crate::support::node::{Node, Serve, signal};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;

const ADMIN: &str = Site::ADMIN;

/// The example configuration with an administrator, in a directory of its own.
pub struct Site(tempfile::TempDir);

impl Site {
    pub const ADMIN: &str = "0123456789abcdef0123456789abcdef";

    pub fn new() -> Self {
        let site = Self(tempfile::tempdir().expect("a temporary directory"));
        let admin = "segment_mib = 1\n[[admin]]\nname = \"ops\"\nscope = \"admin\"\ntoken_file = \"ops.token\"\n\n[[tenant]]";
        let config = include_str!("../../examples/serve/tidegate.toml").replacen("[[tenant]]", admin, 1);
        let policy = include_str!("../../examples/serve/policy.toml");
        for (name, text) in [("tidegate.toml", config.as_str()), ("policy.toml", policy), ("ops.token", ADMIN)] {
            fs::write(site.path(name), text).expect("written");
        }
        site
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn start(&self) -> Node {
        self.serve().start()
    }

    pub fn serve(&self) -> Serve {
        Serve::on(&self.path("data")).arg("--config").arg(self.path("tidegate.toml"))
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect("read")
    }

    pub fn edit(&self, name: &str, from: &str, to: &str) {
        let text = self.read(name);
        assert!(text.contains(from), "{name} has no {from:?}");
        fs::write(self.path(name), text.replacen(from, to, 1)).expect("written");
    }

    /// Lets a start add at most a day to log time, so that a recording is the same however old it is.
    pub fn ignore_downtime(&self) {
        self.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\nmax_downtime_days = 1");
    }

    /// Cuts the configuration from one text up to another.
    pub fn remove_between(&self, from: &str, to: &str) {
        let text = self.read("tidegate.toml");
        self.edit("tidegate.toml", &text[text.find(from).expect(from)..text.find(to).expect(to)], "");
    }

    pub fn remove_agent(&self, name: &str) {
        fs::write(self.path("tidegate.toml"), without_agent(&self.read("tidegate.toml"), name)).expect("written");
    }
}

/// Reloads, and waits for an answer that was not given before.
pub fn reload(node: &Node, answer: &str) -> String {
    signal("HUP", &node.pid());
    node.says(answer)
}

fn put_policy(node: &Node, wrap_up: &str) {
    let text = include_str!("../../examples/serve/policy.toml").replacen("wrap_up = \"15s\"", wrap_up, 1);
    let put = node.admin_request("PUT", "/v1/tenants/1/policy", ADMIN, "application/toml", &text);
    assert_eq!(put.status, 200, "{}", put.text);
}

/// A configuration without the table of one agent.
pub fn without_agent(config: &str, name: &str) -> String {
    let named = config.find(&format!("name = \"{name}\"")).expect(name);
    let from = config[..named].rfind("[[tenant.agent]]").expect("its table");
    let to = config[named..].find("[[").map_or(config.len(), |at| named + at);
    format!("{}{}", &config[..from], &config[to..])
}

fn has_policy(node: &Node, text: &str) -> bool {
    node.admin_request("GET", "/v1/tenants/1/policy", ADMIN, "", "").text.contains(text)
}

async fn units(node: &Node, seat: u64) -> Value {
    done(node, ADMIN, "GET", &format!("agents/{seat}"), Value::Null).await["units"].clone()
}

fn edit_policy_and_lin(site: &Site) {
    site.edit("policy.toml", "wrap_up = \"15s\"", "wrap_up = \"16s\"");
    site.edit("tidegate.toml", "units = 3", "units = 5");
}

#[tokio::test]
async fn edits_made_while_stopped_are_applied_and_changes_over_the_api_stay() {
    let site = Site::new();
    let node = site.start();
    done(&node, ADMIN, "PUT", "agents/2", json!({"name": "Chen", "units": 7})).await;
    done(&node, ADMIN, "PUT", "agents/9", json!({"name": "Zhao", "units": 2})).await;
    node.kill();
    edit_policy_and_lin(&site);
    site.edit("tidegate.toml", "account = 1", "account = 1\n  queue = \"support\"");
    let node = site.start();
    node.says("while the node was stopped: 1 policies, 1 accounts, 1 agents");
    assert!(has_policy(&node, "wrap_up = \"16s\""));
    assert_eq!([units(&node, 1).await, units(&node, 2).await, units(&node, 9).await], [5, 7, 2]);
    assert_eq!(done(&node, ADMIN, "GET", "accounts/1", Value::Null).await["queue"], "support");

    put_policy(&node, "wrap_up = \"99s\"");
    node.kill();
    // A demonstration is no configuration: it changes nothing in this directory.
    Serve::on(&site.path("data")).start().kill();
    let node = site.start();
    assert!(has_policy(&node, "wrap_up = \"99s\""));
    assert_eq!(units(&node, 1).await, 5);
    assert!(!node.terminate().1.contains("WARN"));
}

#[tokio::test]
async fn a_conflict_is_reported_until_it_is_resolved() {
    let site = Site::new();
    let node = site.start();
    put_policy(&node, "wrap_up = \"99s\"");
    done(&node, ADMIN, "PUT", "agents/1", json!({"name": "Lin", "units": 7})).await;
    node.kill();
    edit_policy_and_lin(&site);
    let node = site.start();
    node.says("conflict in tenant 1: the policy in the file differs");
    node.says("conflict in tenant 1: agent \"Lin\" (seat 1) in the file differs");

    // It does not hold up other changes.
    site.remove_agent("Wang");
    reload(&node, "reloaded: 1 agents removed\nconflict in tenant 1: the policy");
    assert!(has_policy(&node, "wrap_up = \"99s\""));
    assert_eq!(units(&node, 1).await, 7);

    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = \"data\"\non_conflict = \"file\"");
    reload(&node, "reloaded: 1 policies, 1 agents");
    assert!(has_policy(&node, "wrap_up = \"16s\""));
    assert_eq!(units(&node, 1).await, 5);
    reload(&node, "reloaded: nothing has changed");
}

/// The release before kept no record of what it had applied.
#[tokio::test]
async fn without_a_record_differences_are_reported_and_nothing_is_overwritten() {
    let site = Site::new();
    site.start().kill();
    fs::remove_file(site.path("data/configuration.json")).expect("the record");
    edit_policy_and_lin(&site);
    site.remove_agent("Wang");
    let node = site.start();
    node.says("not in the configuration file and keep their access: \"Wang\" (seat 3)");
    node.says("conflict in tenant 1: the policy");
    node.says("conflict in tenant 1: agent \"Lin\"");
    assert!(has_policy(&node, "wrap_up = \"15s\""));
    assert_eq!([units(&node, 1).await, units(&node, 3).await], [3, 3]);
    // From now on the file's agents are known, also the one in conflict.
    site.remove_agent("Lin");
    reload(&node, "reloaded: 1 agents removed");
    node.kill();

    fs::write(site.path("data/configuration.json"), "{").expect("damaged");
    let node = site.serve().env("TIDEGATE__ON_CONFLICT", "file").start();
    node.says("configuration.json cannot be read");
    assert!(has_policy(&node, "wrap_up = \"16s\""));
}
