//! Whether a newer forecast expects other work than a week was built for.

use super::types::Schedule;
use crate::context::Context;
use crate::error::{Result, Text, text};
use crate::forecast::{self, Demand};
use crate::time::Day;
use jiff::tz::TimeZone;
use std::ops::Range;

/// A smaller change of a queue's work in a day is not worth a warning.
const CHANGE_MIN: f64 = 0.1;
const CHANGE_MIN_S: f64 = 1_800.0;

/// A warning that names the days and queues that have changed. Days that are over do not count.
pub(crate) fn outdated(cx: &Context, schedule: &Schedule, days: Range<Day>) -> Result<Option<Text>> {
    let zone = schedule.time_zone();
    let mut changes = Vec::new();
    let mut name = None;
    for day in schedule.days().filter(|day| days.contains(day) && schedule.now_ms < day.plus(1).start_ms(&zone)) {
        let Some(newer) = forecast::successor(cx, &schedule.forecast, day..day.plus(1), &schedule.demand)? else { continue };
        // A version without handle times cannot be scheduled.
        let Ok(expected) = newer.demand(day, 1) else { continue };
        for queue in &schedule.demand.queues {
            let [Some(old_s), Some(new_s)] = [&schedule.demand, &expected].map(|demand| work_s(demand, &queue.name, day, &zone))
            else {
                continue;
            };
            if (new_s - old_s).abs() >= CHANGE_MIN_S.max(CHANGE_MIN * old_s) {
                changes.push(format!("{day} {} {:.1} → {:.1}", queue.name, old_s / 3_600.0, new_s / 3_600.0));
                name.get_or_insert_with(|| newer.name.clone());
            }
        }
    }
    let changes = changes.join("; ");
    Ok(name.map(|name| {
        text!(
            "These figures use an older forecast. In “{name}”, the hours of work have changed: {changes}. Build the week again with it; you can keep the shifts.",
            "这些数字使用的是较旧的预测。在“{name}”中，工作量（小时）已有变化：{changes}。请用它重新生成本周班表；可以保留现有班次。"
        )
    }))
}

fn work_s(demand: &Demand, queue: &str, day: Day, zone: &TimeZone) -> Option<f64> {
    let queue = demand.queues.iter().find(|other| other.name == queue)?;
    let place = |day: Day| ((day.start_ms(zone) - demand.start_ms) / (i64::from(demand.interval_s) * 1_000)) as usize;
    let intervals = queue.offered.iter().zip(&queue.aht_s).take(place(day.plus(1))).skip(place(day));
    Some(intervals.map(|(offered, aht_s)| offered * aht_s).sum())
}
