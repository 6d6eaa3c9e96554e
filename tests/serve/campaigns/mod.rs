//! Outbound campaigns on a real node, and a short way to call their routes.

mod conventions;
mod golden;
mod lists;
mod recovery;
mod refusals;
mod restore;
mod rules;
mod stored;
mod triggers;
pub(super) mod trunk;

use crate::serve::configured::Site;
use crate::support::node::{Answer, Node};
use crate::support::sip::until;
use serde_json::{Value, json};

/// A line for the end of a configuration. Its trunk has no server, so it can dial nobody.
pub(crate) const LINE: &str = "
[[tenant.voice]]
name = 'hotline'
account = 50
numbers = ['+861065550100']
country = 'CN'
sip.listen = '127.0.0.1:0'
trunk = [{ addresses = ['127.0.0.1/32'] }]
";

/// Calls the routes of tenant 1 at one node.
pub(crate) struct Client {
    pub(crate) address: String,
    pub(crate) token: String,
}

/// The example's site, with more tables for its tenant.
pub(crate) fn site_with(tables: &str) -> Site {
    let site = Site::new();
    let path = site.path("tidegate.toml");
    std::fs::write(&path, std::fs::read_to_string(&path).expect("a configuration") + tables).expect("written");
    site
}

impl Client {
    /// The administrator of a [`Site`].
    pub(crate) fn of(node: &Node) -> Self {
        Self { address: node.address(), token: Site::ADMIN.to_owned() }
    }

    pub(crate) fn ask(&self, method: &str, path: &str, body: Value) -> Answer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        Answer::of(&self.address, method, &format!("/v1/tenants/1/{path}"), &self.token, "application/json", &body)
    }

    /// A request that must succeed. It gives null if there is no content.
    #[track_caller]
    pub(crate) fn ok(&self, method: &str, path: &str, body: Value) -> Value {
        let answer = self.ask(method, path, body);
        assert!(answer.status < 300, "{method} {path}: {} {}", answer.status, answer.text);
        if answer.status == 204 { Value::Null } else { answer.json() }
    }

    #[track_caller]
    pub(crate) fn get(&self, path: &str) -> Value {
        self.ok("GET", path, Value::Null)
    }

    /// Creates a campaign with valid rows, and returns its path: `campaigns/ID`.
    #[track_caller]
    pub(crate) fn create(&self, settings: Value, rows: Value) -> String {
        let campaign = format!("campaigns/{}", self.ok("POST", "campaigns", settings)["id"]);
        let import = self.ok("POST", &format!("{campaign}/rows"), json!({ "rows": rows }));
        assert_eq!(import["errors"], json!([]));
        campaign
    }

    /// `start`, `pause` or `stop`.
    #[track_caller]
    pub(crate) fn act(&self, campaign: &str, action: &str) -> Value {
        self.ok("POST", &format!("{campaign}/{action}"), Value::Null)
    }

    /// Waits until what a path gives passes a test.
    #[track_caller]
    pub(crate) fn until(&self, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
        until(path, || Some(self.ask("GET", path, Value::Null)).filter(|it| it.status == 200).map(|it| it.json()).filter(&holds))
    }

    /// The first 1,000.
    #[track_caller]
    pub(crate) fn rows(&self, campaign: &str) -> Vec<Value> {
        self.get(&format!("{campaign}/rows?limit=1000"))["rows"].as_array().expect("rows").clone()
    }

    #[track_caller]
    pub(crate) fn is_listed(&self, address: &str) -> bool {
        self.ok("POST", "do-not-call/check", json!({ "address": address }))["listed"] == true
    }
}
