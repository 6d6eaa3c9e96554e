//! Opening hours on the clock of a run, which starts at zero instead of at a date.

use crate::scenario::Scenario;
use tidegate_core::policy::WholePolicy;
use tidegate_model::Timestamp;

const DAY_S: i64 = 86_400;
/// Days from 1970-01-01, a Thursday, to the next Monday.
const MONDAY: usize = 4;

/// The policy with its opening hours shifted so that time zero is the start of the scenario.
///
/// With `plan.begins` that is a date, and holidays and clock changes apply. Without it, it is `start` on an ordinary Monday.
pub(super) fn on_run_clock(policy: &WholePolicy, scenario: &Scenario) -> WholePolicy {
    let mut policy = policy.clone();
    for hours in &mut policy.hours {
        let Some(begins_s) = scenario.plan.as_ref().and_then(|plan| plan.begins).map(|begins| begins.unix_s()) else {
            hours.offsets = vec![(Timestamp(0), scenario.start.seconds() as i32)];
            hours.week.rotate_left(MONDAY);
            hours.days.clear();
            continue;
        };
        // Whole days move the calendar, and the rest moves the offsets.
        let (days, begins) = (begins_s / DAY_S, Timestamp(begins_s as u64 * 1_000));
        hours.week.rotate_left((days % 7) as usize);
        hours.days.iter_mut().for_each(|(day, _)| *day -= days as i32);
        let past = hours.offsets.partition_point(|(from, _)| *from <= begins);
        hours.offsets.drain(..past.saturating_sub(1));
        for (from, offset_s) in &mut hours.offsets {
            *from = Timestamp(from.0.saturating_sub(begins.0));
            *offset_s += (begins_s % DAY_S) as i32;
        }
    }
    policy
}
