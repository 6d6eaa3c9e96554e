//! What was counted before this process started. The wall adds it to its own counts; Prometheus counters begin at zero.

use super::count::{Findings, REFUSALS, refusal_of};
use std::collections::HashMap;
use tidegate_model::name::{QueueName, ReasonName};
use tidegate_model::output::Gravity;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::time::Timestamp;

/// One tenant's earlier counts.
#[derive(Debug, Default)]
pub struct Earlier {
    /// Served and abandoned contacts, by queue.
    pub queues: HashMap<QueueName, (u64, u64)>,
    /// Wrap-up codes.
    pub codes: HashMap<ReasonName, u64>,
    /// In the order of [`REFUSALS`].
    pub refused: [u64; REFUSALS.len()],
    /// By rule.
    pub findings: HashMap<ReasonName, Findings>,
    /// When counting began.
    pub since: Option<Timestamp>,
    /// The contacts of the last hour, for the service level and the waits. They are in the counts above.
    pub last_hour: Vec<ContactRecord>,
}

impl Earlier {
    /// Adds contacts that ended at about this time.
    pub fn ended(&mut self, at: Timestamp, queue: QueueName, exit: Exit, count: u64) {
        self.since = Some(self.since.map_or(at, |since| since.min(at)));
        let (served, abandoned) = self.queues.entry(queue).or_default();
        *served += count * u64::from(exit.was_served());
        *abandoned += count * u64::from(exit == Exit::AbandonedWaiting);
        refusal_of(exit).into_iter().for_each(|place| self.refused[place] += count);
    }

    /// Adds findings of the review.
    pub fn flagged(&mut self, rule: ReasonName, gravity: Gravity, last: Timestamp, count: u64) {
        let found = self.findings.entry(rule).or_insert(Findings { gravity, count: 0, last });
        let newer = if last >= found.last { Findings { gravity, count, last } } else { *found };
        *found = Findings { count: found.count + count, ..newer };
    }
}
