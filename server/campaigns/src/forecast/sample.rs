//! A [`Sample`] of a campaign's open rows, played to their end under the rules that the runner applies.

use super::estimate::{Behaviour, seconds};
use super::pace::Pace;
use crate::data::Data;
use crate::row::{Attempt, Row};
use crate::rules::{DAY_MS, Effective};
use crate::schedule::{Next, next};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use tidegate_sim::ahead::{HORIZON_MS, STEP_MS};
use tidegate_sim::kernel::Mrg32k3a;
use tidegate_sim::kernel::sample::pick;
use tidegate_sim::scenario::Window;

const ROWS_MAX: usize = 400;
pub(super) const YEAR_MS: u64 = 366 * DAY_MS;

pub(super) struct Sample {
    /// Each with the number of rows that it stands for.
    rows: Vec<(Row, f64)>,
}

impl Sample {
    /// One row from each stretch of the list, unless it is on the do-not-call list. The row that is due last stands for itself.
    pub(super) fn new(open: &[&Row], data: &Data, stream: &mut Mrg32k3a) -> Self {
        let last = (0..open.len()).max_by_key(|at| open[*at].not_before).unwrap_or_default();
        let parts = [open.get(..last), open.get(last..=last), open.get(last + 1..)].into_iter().flatten();
        let rows = parts.flat_map(|part| part.chunks(open.len().div_ceil(ROWS_MAX).max(1))).filter_map(|stretch| {
            let row = stretch[pick(stream.next_u01(), stretch.len())];
            row.addresses.iter().any(|address| data.do_not_call.get(address).is_none()).then(|| (row.clone(), stretch.len() as f64))
        });
        Self { rows: rows.collect() }
    }

    /// How many rows are due by this time.
    pub(super) fn due(&self, rules: &Effective, now_ms: u64, by_ms: u64) -> f64 {
        let is_due = |row: &Row| matches!(next(rules, row, now_ms, &()), Next::Attempt { at, .. } if at <= by_ms);
        self.rows.iter().filter(|(row, _)| is_due(row)).map(|(_, weight)| weight).sum()
    }

    /// When the first row is due.
    pub(super) fn first_due(&self, rules: &Effective, now_ms: u64) -> Option<u64> {
        self.rows
            .iter()
            .filter_map(|(row, _)| match next(rules, row, now_ms, &()) {
                Next::Attempt { at, .. } => Some(at),
                Next::Finish(_) => None,
            })
            .min()
    }

    /// The steps of the next hour in which some row may be called.
    pub(super) fn hours(&self, rules: &Effective, now_ms: u64) -> Vec<Window> {
        let steps = (0..HORIZON_MS).step_by(STEP_MS as usize).filter(|from| self.due(rules, now_ms + from, now_ms + from) > 0.0);
        steps.map(|from| Window { from: seconds(from as f64 / 1_000.0), lasts: seconds(STEP_MS as f64 / 1_000.0) }).collect()
    }

    /// How many attempts come due by this time, retries included, however fast they are made.
    pub(super) fn attempts(self, behaviour: &Behaviour<'_>, period: (u64, u64), stream: &mut Mrg32k3a) -> f64 {
        self.finish(behaviour, &Pace::steady(f64::MAX), None, period, stream).map_or(0.0, |(_, attempts)| attempts)
    }

    /// When the last row ends, and after how many attempts; none if that is over a year away. No attempt begins after `until_ms`.
    pub(super) fn finish(
        mut self,
        behaviour: &Behaviour<'_>,
        pace: &Pace,
        per_day: Option<u32>,
        (now_ms, until_ms): (u64, u64),
        stream: &mut Mrg32k3a,
    ) -> Option<(u64, f64)> {
        let mut due: BinaryHeap<_> = (0..self.rows.len()).map(|index| Reverse((now_ms, index))).collect();
        let (mut free_at, mut finish, mut attempts, mut day) = (now_ms, now_ms, 0.0, (0, 0.0));
        while let Some(Reverse((due_at, index))) = due.pop() {
            let ((row, weight), started_at) = (&mut self.rows[index], due_at.max(free_at));
            let Next::Attempt { address, at, .. } = next(&behaviour.of.rules, row, started_at, &()) else { continue };
            if at > until_ms {
                continue;
            }
            if at - now_ms > YEAR_MS || pace.takes_s(attempts + *weight) * 1_000.0 > YEAR_MS as f64 {
                return None;
            }
            if at > started_at {
                due.push(Reverse((at, index)));
                continue;
            }
            let (result, disposition, lasts_ms) = behaviour.attempt(stream);
            let (number, ended_at) = (row.attempts.len() as u32 + 1, started_at + lasts_ms);
            row.attempts.push(Attempt {
                number,
                address,
                started_at,
                ended_at,
                result,
                disposition,
                conversation: None,
                agent: None,
                detail: None,
            });
            due.push(Reverse((ended_at, index)));
            let takes_ms = |more: f64| ((pace.takes_s(attempts + more) - pace.takes_s(attempts)) * 1_000.0) as u64;
            (free_at, finish) = (started_at + takes_ms(*weight), finish.max(ended_at + takes_ms(*weight - 1.0)));
            attempts += *weight;
            day = if started_at < day.0 + DAY_MS { (day.0, day.1 + *weight) } else { (started_at, *weight) };
            if let Some(most) = per_day.map(f64::from).filter(|most| day.1 >= *most) {
                day = (day.0 + DAY_MS * (day.1 / most) as u64, day.1 % most);
                free_at = free_at.max(day.0);
            }
        }
        Some((finish, attempts))
    }
}
