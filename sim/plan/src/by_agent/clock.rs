//! Wall time against elapsed time, both in minutes after the scenario's start. They part when the clocks change.

use crate::solve::SolveError;
use tidegate_sim::scenario::{Moment, Scenario};

/// Changes are looked for so far outside the scenario: the neighbouring weeks.
const MARGIN_MIN: i64 = 8 * 24 * 60;
/// Clocks change on the quarter hour.
const STEP_MIN: i64 = 15;

/// From which elapsed minute on the wall clock is how many minutes ahead.
#[derive(Clone, Debug)]
pub(super) struct Clock(Vec<(i64, i64)>);

impl Clock {
    pub(super) fn new(scenario: &Scenario, zone: Option<&str>) -> Result<Self, SolveError> {
        let Some(name) = zone else { return Ok(Self(vec![(i64::MIN, 0)])) };
        let refused = |words: &str| SolveError::Options(format!("zone {name:?}: {words}"));
        let zone = tidegate_sim::calendar::zone(name).ok_or_else(|| refused("unknown (write a name such as Europe/Berlin)"))?;
        let begins =
            scenario.plan.as_ref().and_then(|plan| plan.begins).ok_or_else(|| refused("needs a date (set plan.begins)"))?;
        let offset_s = begins.local_day() * 86_400 + i64::from(begins.clock().seconds()) - begins.unix_s();
        let ahead = |minute: i64| {
            let moment: Moment = begins.later(60 * minute)?;
            Some((i64::from(zone.to_offset(moment.to_string().parse().ok()?).seconds()) - offset_s) / 60)
        };
        if ahead(0) != Some(0) {
            return Err(refused("its UTC offset at the start is not that of plan.begins (make them agree)"));
        }
        let first = -MARGIN_MIN - (begins.unix_s() / 60).rem_euclid(STEP_MIN);
        let days = (first..scenario.length.whole_ms() as i64 / 60_000 + MARGIN_MIN).step_by(24 * 60);
        let mut changes = vec![(i64::MIN, ahead(first).unwrap_or(0))];
        for day in days.filter(|day| ahead(*day) != ahead(day + 24 * 60)) {
            let minutes = (day..=day + 24 * 60).step_by(STEP_MIN as usize);
            changes.extend(minutes.filter_map(|minute| Some((minute, ahead(minute)?))));
        }
        changes.dedup_by_key(|(_, ahead)| *ahead);
        Ok(Self(changes))
    }

    pub(super) fn wall(&self, elapsed: i64) -> i64 {
        elapsed + self.0.iter().rfind(|(from, _)| *from <= elapsed).map_or(0, |(_, ahead)| *ahead)
    }

    /// When the clock first shows this; `None` if it skips it.
    pub(super) fn elapsed(&self, wall: i64) -> Option<i64> {
        self.0.iter().map(|(_, ahead)| wall - ahead).find(|elapsed| self.wall(*elapsed) == wall)
    }
}
