//! A node's own history as an interval file.

use super::shared::{Counts, interval_file};
use crate::centre::Centre;
use crate::error::{Error, Result};
use crate::time::Day;
use jiff::tz::TimeZone;
use std::collections::BTreeMap;

/// The whole intervals of the days from `first` to before `end` that the node knows. `None` if they had no contacts.
pub(super) fn history_file(centre: &dyn Centre, first: Day, end: Day, interval_s: u32, zone: &TimeZone) -> Result<Option<Vec<u8>>> {
    let known = centre.volumes(first.start_ms(zone), end.start_ms(zone), interval_s, zone)?;
    let step_ms = i64::from(interval_s) * 1_000;
    let mut intervals = Vec::new();
    for day in (0..first.days_until(end)).map(|days| first.plus(days)) {
        let all = (day.start_ms(zone)..day.plus(1).start_ms(zone)).step_by(step_ms as usize).map(|start| (start, start + step_ms));
        intervals.extend(all.filter(|(start_ms, end_ms)| known.from_ms <= *start_ms && *end_ms <= known.until_ms));
    }
    let mut queues: BTreeMap<String, BTreeMap<i64, Counts>> = BTreeMap::new();
    for row in known.rows {
        if row.offered > 0 && intervals.binary_search_by_key(&row.start_ms, |(start_ms, _)| *start_ms).is_ok() {
            let counts = Counts { offered: row.offered, handled: row.handled, handle_s: (row.handled > 0).then_some(row.handle_s) };
            queues.entry(row.queue).or_default().insert(row.start_ms, counts);
        }
    }
    (!queues.is_empty()).then(|| interval_file(&intervals, &queues, zone).map_err(Error::internal)).transpose()
}
