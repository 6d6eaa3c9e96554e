//! A forecast, which is on the local clock, laid out in real time for a schedule.

use super::Forecast;
use super::shared::Volumes;
use crate::error::{Error, Result, text};
use crate::time::{Day, local, zone};
use serde::{Deserialize, Serialize};
use tidegate_plan::Work;
use utoipa::ToSchema;

/// Expected contacts in consecutive intervals.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceDemand)]
pub(crate) struct Demand {
    pub(crate) zone: String,
    pub(crate) start_ms: i64,
    /// It divides an hour.
    pub(crate) interval_s: u32,
    pub(crate) queues: Vec<QueueDemand>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceQueueDemand)]
pub(crate) struct QueueDemand {
    pub(crate) name: String,
    /// Empty if unknown.
    pub(crate) channel: String,
    #[serde(default)]
    #[schema(value_type = Object)]
    pub(crate) work: Work,
    /// 0 while closed.
    pub(crate) offered: Vec<f64>,
    /// Above 0, also while closed.
    pub(crate) aht_s: Vec<f64>,
    /// How whole days vary beyond Poisson: the standard deviation over the mean.
    pub(crate) day_cv: f64,
    /// The same for single intervals.
    pub(crate) interval_cv: f64,
}

impl Volumes {
    /// Whether any interval has contacts but no AHT.
    pub(super) fn lacks_aht(&self) -> bool {
        self.offered.iter().flatten().zip(self.aht_s.iter().flatten()).any(|(offered, aht_s)| *offered > 0.0 && aht_s.is_none())
    }
}

pub(super) fn no_aht(queue: &str) -> Error {
    Error::refused(text!(
        "The forecast has no handle time for “{queue}”; add an override with an AHT in the Forecast step",
        "预测中没有“{queue}”的处理时长；请在“预测”步骤中添加含 AHT 的人工调整"
    ))
}

impl Forecast {
    /// From midnight of `first` to midnight `days` later. An hour that the clock skips is dropped, and one that it repeats comes twice.
    pub(crate) fn demand(&self, first: Day, days: u16) -> Result<Demand> {
        let (end, own_first, own_last) = (first.plus(days.into()), self.first, self.first.plus(i32::from(self.days) - 1));
        if first < own_first || end > own_last.plus(1) {
            return Err(Error::refused(text!(
                "The forecast covers only {own_first} to {own_last}; choose days within it, or make a longer one",
                "该预测只涵盖 {own_first} 至 {own_last}；请选择其中的日期，或重新做更长的预测"
            )));
        }
        let interval_s = self.interval_s();
        if !3_600_u32.is_multiple_of(interval_s) {
            return Err(Error::refused(text!(
                "A schedule needs a forecast by intervals that divide an hour, such as 15 or 30 minutes",
                "排班需要时段能整除一小时的预测，如 15 或 30 分钟"
            )));
        }
        let rules = zone("/zone", &self.zone)?;
        let on_clock = |ms: i64| {
            let at = local(ms, &rules);
            (self.first.days_until(Day(at.date())) as usize, at.hour() as u32 * 3_600 + at.minute() as u32 * 60)
        };
        let start_ms = first.start_ms(&rules);
        let clock: Vec<(usize, u32)> =
            (start_ms..end.start_ms(&rules)).step_by(interval_s as usize * 1_000).map(on_clock).collect();
        let queue = |queue: &Volumes| {
            let usual_aht_s = queue.aht_s.iter().flatten().find_map(|aht_s| *aht_s).filter(|_| !queue.lacks_aht());
            let usual_aht_s = usual_aht_s.ok_or_else(|| no_aht(&queue.name))?;
            let cell = |&(day, time_s): &(usize, u32)| {
                let at = queue.interval_at(time_s)?;
                Some((queue.offered.get(day)?[at], queue.aht_s[day][at].unwrap_or(usual_aht_s).max(0.1)))
            };
            let (offered, aht_s) = clock.iter().map(|at| cell(at).unwrap_or((0.0, usual_aht_s.max(0.1)))).unzip();
            let Volumes { name, channel, day_cv, interval_cv, .. } = queue;
            Ok(QueueDemand {
                name: name.clone(),
                channel: channel.clone(),
                work: queue.work.clone(),
                offered,
                aht_s,
                day_cv: *day_cv,
                interval_cv: *interval_cv,
            })
        };
        Ok(Demand { zone: self.zone.clone(), start_ms, interval_s, queues: self.queues.iter().map(queue).collect::<Result<_>>()? })
    }

    /// The intervals of the local clock for a chart: each one's start, its day, and its seconds after midnight.
    pub(super) fn slots(&self) -> Result<Vec<(i64, usize, u32)>> {
        let rules = zone("/zone", &self.zone)?;
        let mut slots: Vec<(i64, usize, u32)> = Vec::new();
        for day in 0..self.days {
            for time_s in (0..86_400).step_by(self.interval_s() as usize) {
                let start_ms = self.first.plus(day.into()).at_minute(time_s / 60, &rules);
                // A time that the clock skips is moved later, where the real times take its place.
                while slots.last().is_some_and(|(before_ms, ..)| *before_ms >= start_ms) {
                    slots.pop();
                }
                slots.push((start_ms, usize::from(day), time_s as u32));
            }
        }
        Ok(slots)
    }

    /// The positions of the queue of this name, or of all queues.
    pub(super) fn chosen(&self, name: Option<&str>) -> Result<Vec<usize>> {
        let chosen: Vec<usize> =
            (0..self.queues.len()).filter(|at| name.is_none_or(|name| self.queues[*at].name == name)).collect();
        if chosen.is_empty() {
            Err(Error::parameter("queue", text!("The forecast has no such queue", "预测中没有该技能组")))
        } else {
            Ok(chosen)
        }
    }
}
