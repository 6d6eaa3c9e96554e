//! Reads a node's reports at the end of the day, and holds them against what the clients saw and what the log's replay gives.

use super::TENANT;
use anyhow::{Context, anyhow};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::client::http::send;
use tidegate_sim::report::Summary;
use tidegate_sim::twin::bank::WITHIN_MS;
use tokio::time::{sleep, timeout};

/// How long the history may take to catch up.
const PATIENCE: Duration = Duration::from_secs(60);

/// The totals of one node's reports.
pub struct Reported {
    queues: Value,
    agents: Value,
}

/// What the customers saw, in all.
#[derive(Debug, Default)]
pub struct Seen {
    pub contacts: u64,
    pub offered: u64,
    pub answered: u64,
    pub abandoned: u64,
    /// Times that an agent took a contact.
    pub assignments: u64,
}

impl Reported {
    /// Waits until the node's history has caught up with it.
    pub async fn read(base: &str, token: &str) -> anyhow::Result<Self> {
        let bearer = format!("Bearer {token}");
        let total = async |report: &str| loop {
            let path =
                format!("/v1/tenants/{}/reports/{report}?from=1970-01-01&to=9000-01-01&within_s={}", TENANT.0, WITHIN_MS / 1_000);
            match send(base, "GET", &path, &[("authorization", &bearer)], Vec::new()).await? {
                (200, mut body) if body["current"] == true => return Ok(body["total"].take()),
                (200 | 503, _) => sleep(Duration::from_millis(200)).await,
                (status, body) => return Err(anyhow!("{path}: {status} {body}")),
            }
        };
        let both = async { Ok(Self { queues: total("queues").await?, agents: total("agents").await? }) };
        timeout(PATIENCE, both).await.context("the history did not catch up; is its database running?")?
    }

    /// Each total that differs, as reported and as expected.
    pub fn differences(&self, seen: &Seen, replayed: &Summary) -> Vec<String> {
        let asa_s = (replayed.wait_of_served.n > 0).then(|| (replayed.wait_of_served.mean_ms * 10.0).round() / 1e4);
        let expected = [
            ("contacts", &self.queues, json!(seen.contacts)),
            ("open", &self.queues, json!(0)),
            ("offered", &self.queues, json!(seen.offered)),
            ("answered", &self.queues, json!(seen.answered)),
            ("abandoned", &self.queues, json!(seen.abandoned)),
            ("answered", &self.agents, json!(seen.assignments)),
            // Clients cannot know these two in log time.
            ("answered_within", &self.queues, json!(replayed.service_level.served_within)),
            ("asa_s", &self.queues, json!(asa_s)),
        ];
        // The report rounds to a tenth of a millisecond.
        let is_same = |a: &Value, b: &Value| a == b || a.as_f64().zip(b.as_f64()).is_some_and(|(a, b)| (a - b).abs() < 2e-4);
        let differing = expected.into_iter().filter(|(name, total, expected)| !is_same(&total[*name], expected));
        differing.map(|(name, total, expected)| format!("{name} {} / {expected}", total[name])).collect()
    }
}
