//! The runner's Prometheus counters. Only the node that runs the campaigns counts.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_router::node::NodeHandle;

pub(super) struct Counter(Arc<AtomicU64>);

pub(super) struct Metrics {
    pub(super) attempts: Counter,
    pub(super) answered: Counter,
    pub(super) abandoned: Counter,
    pub(super) failed: Counter,
    pub(super) lost: Counter,
    pub(super) opt_outs: Counter,
    pub(super) trigger_rows: Counter,
    pub(super) trigger_misses: Counter,
}

impl Counter {
    pub(super) fn add(&self, count: impl Into<u64>) {
        self.0.fetch_add(count.into(), Ordering::Relaxed);
    }
}

impl Metrics {
    pub(super) fn export(node: &NodeHandle) -> Self {
        let counter = |name, help| {
            let count = Arc::new(AtomicU64::new(0));
            let read = Arc::clone(&count);
            node.gauges().export(name, help, move || read.load(Ordering::Relaxed));
            Counter(count)
        };
        Self {
            attempts: counter("tidegate_campaign_attempts_total", "Campaign attempts that this node logged, previews included"),
            answered: counter("tidegate_campaign_answered_total", "Campaign calls that a person answered"),
            abandoned: counter(
                "tidegate_campaign_abandoned_total",
                "Campaign calls that a person answered, and no agent joined in time",
            ),
            failed: counter("tidegate_campaign_failed_total", "Campaign attempts that failed at the trunk or the provider"),
            lost: counter("tidegate_campaign_lost_total", "Campaign attempts whose result is unknown"),
            opt_outs: counter("tidegate_campaign_opt_outs_total", "Addresses that customers had put on a do-not-call list"),
            trigger_rows: counter("tidegate_campaign_trigger_rows_total", "Rows that triggers added to campaigns"),
            trigger_misses: counter(
                "tidegate_campaign_trigger_misses_total",
                "Times that a trigger found no address, a full list or a gap in the events",
            ),
        }
    }
}
