//! A node that runs the [`Shop`], and short ways to call its workforce routes.

use super::shop::{DAYS, Shop};
use crate::serve::configured::Site;
use crate::serve::workplace::{ok, text};
use crate::support::node::{Answer, Node};
use crate::support::sip::until;
use serde_json::{Value, json};
use std::fs;

pub(crate) const ADMIN: &str = Site::ADMIN;

pub(crate) struct Stand {
    pub node: Node,
    pub shop: Shop,
    pub site: Site,
}

impl Stand {
    /// With eight weeks of past.
    pub(crate) fn new() -> Self {
        let stand = Self::without_past();
        ok(&stand.node, ADMIN, "GET", "~/reports/queues?from=2020-01-01&to=2020-01-01", Value::Null);
        stand.shop.add_contacts(&stand.site.path("data"), DAYS);
        stand
    }

    pub(crate) fn without_past() -> Self {
        let (site, shop) = (Site::new(), Shop::now());
        let admin = "admin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n";
        fs::write(site.path("tidegate.toml"), format!("{admin}{}", Shop::config())).expect("written");
        fs::write(site.path("policy.toml"), shop.policy()).expect("written");
        Self { node: site.start(), shop, site }
    }

    /// After `kill -9`.
    pub(crate) fn restart(self) -> Self {
        self.node.kill();
        Self { node: self.site.start(), ..self }
    }

    /// The shop's date, so many days from today.
    pub(crate) fn day(&self, days: i64) -> String {
        (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(self.shop.offset_hours + 24 * days)).strftime("%F").to_string()
    }

    /// An API token of tenant 1.
    pub(crate) fn token(&self, role: &str) -> String {
        text(&ok(&self.node, ADMIN, "POST", "tokens", json!({ "name": role, "role": role, "tenant": 1 }))["token"])
    }

    /// A desk token. The agent's id in schedules is `SEAT-0`.
    pub(crate) fn agent(&self, seat: u64) -> String {
        text(&ok(&self.node, ADMIN, "POST", &format!("~/seats/{seat}/token"), json!({}))["token"])
    }

    /// A request for a path below `workforce/`.
    pub(crate) fn ask(&self, token: &str, method: &str, path: &str, body: Value) -> Answer {
        crate::serve::workplace::ask(&self.node, token, method, &format!("~/workforce/{path}"), body)
    }

    /// The same, which must succeed. It gives null if there is no content.
    #[track_caller]
    pub(crate) fn ok(&self, token: &str, method: &str, path: &str, body: Value) -> Value {
        let answer = self.ask(token, method, path, body);
        assert!(answer.status < 300, "{method} {path}: {} {}", answer.status, answer.text);
        if answer.status == 204 { Value::Null } else { answer.json() }
    }

    #[track_caller]
    pub(crate) fn get(&self, token: &str, path: &str) -> Value {
        self.ok(token, "GET", path, Value::Null)
    }

    /// Forecasts two weeks from today on the node's own history, and returns the forecast's id.
    pub(crate) fn forecast(&self) -> String {
        let data = self.finish(ADMIN, &self.ok(ADMIN, "POST", "data/history", json!({ "zone": self.shop.zone() })));
        let wanted = json!({ "data": data["id"], "first": self.day(0), "days": 14 });
        text(&self.finish(ADMIN, &self.ok(ADMIN, "POST", "forecasts", wanted))["id"])
    }

    /// Forecasts, schedules and publishes the week that begins today, and returns it.
    pub(crate) fn publish_week(&self) -> Value {
        let (wanted, path) = (json!({ "forecast": self.forecast(), "week": self.day(0) }), format!("schedules/{}", self.day(0)));
        self.finish(ADMIN, &self.ok(ADMIN, "POST", "schedules", wanted));
        let publishing = json!({ "revision": self.get(ADMIN, &path)["revision"], "accept_breaches": true });
        self.ok(ADMIN, "POST", &format!("{path}/publish"), publishing)
    }

    /// Waits for a job, which must succeed, and returns its result.
    #[track_caller]
    pub(crate) fn finish(&self, token: &str, job: &Value) -> Value {
        let path = format!("jobs/{}", text(&job["id"]));
        let mut job = until("the job's end", || {
            Some(self.get(token, &path)).filter(|job| job["state"] != "queued" && job["state"] != "running")
        });
        assert_eq!(job["state"], "done", "{job}");
        job["result"].take()
    }
}
