//! Finds rows that are further apart than the file's usual step too regularly for the intervals between them to be empty.

use crate::row::IntervalRow;
use std::collections::BTreeMap;

/// Equal steps in a row that are no accident, between busy rows and between any.
const RUN_BUSY: u32 = 4;
const RUN_ANY: u32 = 20;
/// Contacts of a busy row.
const BUSY: f64 = 10.0;

/// The latest run of each series.
#[derive(Default)]
pub(super) struct Steps(BTreeMap<String, Run>);

struct Run {
    last_s: i64,
    step_s: u64,
    steps: u32,
}

impl Steps {
    /// Notes a row, and returns the step of its series when this row shows that it is a longer one.
    pub fn longer(&mut self, series: &str, row: &IntervalRow) -> Option<u64> {
        let start_s = row.start.local_s();
        let Some(run) = self.0.get_mut(series) else {
            self.0.insert(series.to_owned(), Run { last_s: start_s, step_s: 0, steps: 0 });
            return None;
        };
        let last_s = std::mem::replace(&mut run.last_s, start_s);
        if last_s.div_euclid(86_400) != start_s.div_euclid(86_400) {
            return None;
        }
        let step_s = start_s.abs_diff(last_s);
        (run.steps, run.step_s) = (if step_s == run.step_s { run.steps + 1 } else { 1 }, step_s);
        let enough = if row.demand().is_some_and(|contacts| contacts.as_f64() >= BUSY) { RUN_BUSY } else { RUN_ANY };
        (step_s > u64::from(row.interval_s) && run.steps >= enough).then_some(step_s)
    }
}
