//! Agents required and scheduled, by interval.

use super::types::{Member, Schedule, Shift};
use serde::Serialize;
use utoipa::ToSchema;

/// Agents on the queues in one interval, on average.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WorkforceCoverage)]
pub(crate) struct Coverage {
    pub start_ms: i64,
    /// What the target needs, for the volumes that the week was solved for.
    pub required: f64,
    /// On shift, less activities and leave.
    pub scheduled: f64,
    /// The same, less unplanned absence and pauses.
    pub expected: f64,
}

pub(crate) fn coverage(schedule: &Schedule) -> Vec<Coverage> {
    let (origin_ms, step_ms, presence) = (schedule.start_ms(), schedule.interval_ms(), schedule.losses.presence());
    let interval = |(i, scheduled): (usize, f64)| Coverage {
        start_ms: origin_ms + i as i64 * step_ms,
        required: schedule.required.get(i).copied().unwrap_or(0.0),
        scheduled,
        expected: scheduled * presence,
    };
    on_queues(&schedule.worked(), origin_ms, step_ms, schedule.intervals()).into_iter().enumerate().map(interval).collect()
}

/// The agents that each interval lacks. Those to spare in one pool make up for none in another.
pub(super) fn shortage(schedule: &Schedule, coverage: &[Coverage]) -> Vec<f64> {
    let mut short = vec![0.0; coverage.len()];
    for pool in &schedule.pools {
        let mut shifts = schedule.worked();
        shifts.retain(|shift| schedule.member(&shift.person).is_some_and(|member| pool.skills.contains(&member.skills)));
        let there = on_queues(&shifts, schedule.start_ms(), schedule.interval_ms(), coverage.len());
        for ((short, required), there) in short.iter_mut().zip(&pool.required).zip(there) {
            *short += (required - there * schedule.losses.presence()).max(0.0);
        }
    }
    let is_pooled = |member: &Member| schedule.pools.iter().any(|pool| pool.skills.contains(&member.skills));
    // Somebody with new skills may serve any pool.
    let are_known = schedule.shifts.iter().filter_map(|shift| schedule.member(&shift.person)).all(is_pooled);
    let total = |interval: &Coverage| (interval.required - interval.expected).max(0.0);
    coverage
        .iter()
        .zip(short)
        .map(|(interval, short)| if are_known { total(interval).max(short) } else { total(interval) })
        .collect()
}

/// The mean number of agents on the queues in each of `count` steps.
pub(super) fn on_queues(shifts: &[Shift], origin_ms: i64, step_ms: i64, count: usize) -> Vec<f64> {
    let mut sums_ms = vec![0; count];
    for (from_ms, until_ms) in shifts.iter().flat_map(Shift::on_queue) {
        let (mut at, until) = ((from_ms - origin_ms).max(0), (until_ms - origin_ms).min(count as i64 * step_ms));
        while at < until {
            let next = ((at / step_ms + 1) * step_ms).min(until);
            sums_ms[(at / step_ms) as usize] += next - at;
            at = next;
        }
    }
    sums_ms.into_iter().map(|sum_ms: i64| sum_ms as f64 / step_ms as f64).collect()
}
