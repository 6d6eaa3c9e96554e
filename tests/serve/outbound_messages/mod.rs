//! Campaigns' messages and agents' files on provider accounts, with a mock provider on loopback.

mod campaigns;
mod every_channel;
mod files;
mod holds;
mod identities;
mod mock;

use crate::support::mail::eventually;
use crate::support::node::{Answer, Node};
use serde_json::{Value, json};

/// An administrator of the first tenant: a node and a token.
#[derive(Clone, Copy)]
pub(super) struct Admin<'a>(pub(super) &'a Node, pub(super) &'a str);

impl Admin<'_> {
    pub(super) fn ask(self, method: &str, path: &str, body: &Value) -> Answer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.0.admin_request(method, &format!("/v1/tenants/1/{path}"), self.1, "application/json", &body)
    }

    #[track_caller]
    pub(super) fn ok(self, method: &str, path: &str, body: &Value) -> Value {
        let answer = self.ask(method, path, body);
        assert!(answer.status < 300, "{path}: {}", answer.text);
        answer.json()
    }

    /// Starts a campaign with one attempt for each address and name, and gives its path.
    pub(super) fn start(self, (channel, account): (&str, &str), message: &Value, rows: &[(&str, &str)]) -> String {
        let rules = json!({"hours": {"mon-sun": "00:00-24:00"}, "zone": "UTC", "attempts_max": 1});
        let name = format!("Reminders {}", self.list("campaigns", "campaigns").len());
        let settings = json!({"name": name, "channel": channel, "account": account, "message": message, "rules": rules});
        let path = format!("campaigns/{}", self.ok("POST", "campaigns", &settings)["id"]);
        let rows: Vec<_> = rows.iter().map(|(to, name)| json!({"addresses": [to], "attributes": {"name": name}})).collect();
        let added = self.ok("POST", &format!("{path}/rows"), &json!({ "rows": rows }));
        assert_eq!(added["added"], rows.len(), "{added}");
        self.ok("POST", &format!("{path}/start"), &Value::Null);
        path
    }

    pub(super) fn list(self, path: &str, key: &str) -> Vec<Value> {
        self.ok("GET", path, &Value::Null)[key].as_array().expect("a list").clone()
    }

    /// Waits until the rows have these results.
    #[track_caller]
    pub(super) fn await_results(self, campaign: &str, expected: &[&str]) {
        let mut seen = Vec::new();
        eventually(&format!("{expected:?}"), || {
            let results: Vec<_> = self.list(&format!("{campaign}/rows"), "rows").iter().map(|row| row["result"].clone()).collect();
            if results != seen {
                eprintln!("{}", json!(results));
                seen = results;
            }
            (json!(seen) == json!(expected)).then_some(())
        });
    }

    pub(super) fn is_listed(self, address: &str) -> bool {
        self.ok("POST", "do-not-call/check", &json!({ "address": address }))["listed"] == true
    }

    /// What staff read of the campaigns' messages in a conversation.
    pub(super) fn notes(self, conversation: &str) -> String {
        let items = self.list(&format!("conversations/{conversation}/messages"), "items");
        items.iter().filter_map(|item| item["summary"]["en"].as_str()).collect()
    }
}

/// The path and query of a callback URL.
pub(super) fn path_of(url: &str) -> &str {
    &url[url.find("/v1/callbacks/").expect("a callback URL")..]
}
