//! The measured shrinkage that a planner has adopted as the default of new plans. `adherence` measures it.

use crate::error::Result;
use crate::time::Day;
use serde::{Deserialize, Serialize};
use tidegate_handler::{Records, Stored};
use utoipa::ToSchema;

/// There is one record.
pub(crate) const KEY: &str = "adopted";

/// The share of scheduled time that did not reach the queues, by cause.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceShrinkage)]
pub(crate) struct Shrinkage {
    /// The first day measured.
    pub from: Day,
    /// The last day measured.
    pub to: Day,
    /// The share of scheduled queue time that agents were signed out.
    pub absence: f64,
    /// The share of the remaining queue time that they were paused.
    pub pauses: f64,
    /// The mean length of those pauses; null if there were none.
    pub pause_mean_s: Option<f64>,
    /// The share of shift time that was scheduled off the queues.
    pub breaks: f64,
    /// The share of shift time lost to all three.
    pub total: f64,
}

impl Shrinkage {
    /// The total without the pauses of this share of the work, because an agent model simulates them.
    pub(crate) fn beside_pauses(&self, share: f64) -> f64 {
        (1.0 - (1.0 - self.total) * (1.0 - self.pauses * (1.0 - share)) / (1.0 - self.pauses).max(0.01)).clamp(0.0, 0.95)
    }
}

impl Stored for Shrinkage {
    const KIND: &'static str = "shrinkage";
    const COUNT_MAX: usize = 1;
}

pub(crate) fn adopted(store: &Records) -> Result<Option<Shrinkage>> {
    Ok(store.get(KEY)?.map(|record| record.value))
}
