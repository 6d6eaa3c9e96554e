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
        self.publish(&self.forecast(), &self.day(0))
    }

    /// The same, much faster, for a week from `first` on with the [`volumes`] of a file.
    pub(crate) fn publish_small_week(&self, first: &str) -> Value {
        let path = format!("/v1/tenants/1/workforce/data?name=calls.csv&zone={}", self.shop.zone().replace('+', "%2B"));
        let data =
            self.finish(ADMIN, &self.node.admin_request("POST", &path, ADMIN, "application/octet-stream", &volumes(first)).json());
        let forecast = self.finish(ADMIN, &self.ok(ADMIN, "POST", "forecasts", json!({ "data": data["id"], "days": 7 })));
        self.publish(&text(&forecast["id"]), first)
    }

    fn publish(&self, forecast: &str, first: &str) -> Value {
        let path = format!("schedules/{first}");
        self.finish(ADMIN, &self.ok(ADMIN, "POST", "schedules", json!({ "forecast": forecast, "week": first })));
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

/// A file of the two weeks before a day, with two contacts for `sales` in each half hour from 08:00 to 12:00.
pub(crate) fn volumes(before: &str) -> String {
    let end: jiff::civil::Date = before.parse().expect("a date");
    let row = |slot: i64| {
        let day = end - jiff::Span::new().days(14 - slot / 8);
        format!("{day}T{:02}:{:02}:00,sales,2,180\n", 8 + slot % 8 / 2, slot % 2 * 30)
    };
    format!("start,queue,offered,aht_s\n{}", (0..14 * 8).map(row).collect::<Vec<_>>().concat())
}
