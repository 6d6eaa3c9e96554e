//! Calls that found every trunk busy, derived from what each replication counts.

use super::{Figure, Outcome};
use crate::floor::{DemandOutcome, Replication};
use serde::Serialize;
use tidegate_model::ReasonName;
use tidegate_model::record::Exit;

/// The blocked calls of one demand, or of all.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Blocking {
    /// The demand; "all" for all of them.
    pub name: String,
    /// Blocked calls per replication.
    pub blocked: Figure,
    /// Blocked calls as a share of all call attempts, redials included.
    pub blocked_share: Figure,
}

impl DemandOutcome {
    /// Calls that found every trunk busy. They are among the contacts and the refused exits, but were never offered.
    pub fn blocked(&self) -> u64 {
        let never_offered = self.counts.contacts.saturating_sub(self.counts.offered + self.contained);
        never_offered.min(self.counts.exits.of(Exit::Refused(ReasonName::NONE)))
    }
}

impl Outcome {
    /// Blocked calls of each demand that had any, then of all demands together. Empty if no call was blocked.
    pub fn blocking(&self) -> Vec<Blocking> {
        let of = |name: &str, demands: std::ops::Range<usize>| {
            let sum = |row: &Replication, of: fn(&DemandOutcome) -> u64| row.demands[demands.clone()].iter().map(of).sum::<u64>();
            Blocking {
                name: name.into(),
                blocked: self.ratio(|row| (sum(row, DemandOutcome::blocked), 1)),
                blocked_share: self.ratio(|row| (sum(row, DemandOutcome::blocked), sum(row, |demand| demand.counts.contacts))),
            }
        };
        let demands = &self.report.demands;
        let each = demands.iter().enumerate().map(|(i, demand)| of(&demand.name, i..i + 1));
        each.chain([of("all", 0..demands.len())]).filter(|row| row.blocked.mean.is_some_and(|mean| mean > 0.0)).collect()
    }
}
