//! A planner's own forecast: the volumes of a file, taken as they are.

use super::data::{self, Data};
use super::events::SpecialDays;
use super::make::{DAYS_MAX, INTERVALS_MAX};
use super::shared::Volumes;
use super::versions::{Base, Spread};
use super::{day_of, rounded};
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::jobs::Progress;
use std::collections::BTreeMap;
use tidegate_handler::Versioned;
use tidegate_sim::calibrate::{At, DayNumber};
use tidegate_sim::forecast::accuracy::poisson_quantile;
use tidegate_sim::run::Crew;

/// The file's days as a forecast. An interval without a row has no contacts, and one without an AHT gets its queue's.
pub(super) fn take(cx: &Context, progress: &Progress, data: &Versioned<Data>) -> Result<Base> {
    let read = data::history(cx, data, &|| progress.stopped())?;
    let all_days = || read.queues.iter().flat_map(|(series, _)| series.days.keys().map(|day| day.0));
    let days = all_days().min().unwrap_or(0)..=all_days().max().unwrap_or(0);
    let count = days.clone().count();
    let size: usize = read.queues.iter().map(|(series, _)| series.intervals() * count).sum();
    if read.is_call_log || read.queues.iter().any(|(series, _)| series.step_s != read.queues[0].0.step_s) {
        return Err(Error::refused(text!(
            "A forecast has volumes by interval, and its queues' intervals are equally long.",
            "预测应为分时段来量，且各技能组的时段长度相同。"
        )));
    }
    if count > DAYS_MAX.into() || size > INTERVALS_MAX {
        return Err(Error::limit(text!(
            "A forecast has at most {DAYS_MAX} days and {INTERVALS_MAX} intervals; this file has {count} and {size}.",
            "一份预测最多 {DAYS_MAX} 天、{INTERVALS_MAX} 个时段；该文件有 {count} 天、{size} 个时段。"
        )));
    }
    let mut volumes = Vec::new();
    for (series, handled) in &read.queues {
        let known = || handled.iter().filter(|(_, contacts, handle_s)| *contacts > 0.0 && *handle_s > 0.0);
        let aht_s: BTreeMap<At, f64> = known().map(|(at, contacts, handle_s)| (*at, rounded(handle_s / contacts))).collect();
        let usual_s = super::weighted(known().map(|(_, contacts, handle_s)| (*contacts, handle_s / contacts)));
        let by_day = days.clone().map(DayNumber).map(|day| {
            let cell = |at: usize| {
                let offered = series.days.get(&day).map(|counts| counts[at]).filter(|count| count.is_finite());
                (rounded(offered.unwrap_or(0.0)), aht_s.get(&series.at(day, at)).copied().or(usual_s))
            };
            (0..series.intervals()).map(cell).unzip()
        });
        let (offered, aht_s) = by_day.unzip();
        let described = read.descriptions.get(&series.id).cloned().unwrap_or_default();
        volumes.push(Volumes {
            name: series.id.clone(),
            channel: described.channel,
            work: described.work,
            interval_s: series.step_s,
            opens: series.first,
            day_cv: described.variation[0],
            interval_cv: described.variation[1],
            offered,
            aht_s,
        });
    }
    Ok(Base {
        zone: data.value.reading.zone.clone(),
        first: day_of(DayNumber(*days.start())),
        days: count as u16,
        data: data.key.clone(),
        data_name: data.value.name.clone(),
        is_from_node: false,
        special: SpecialDays::default(),
        events_ahead: Vec::new(),
        args: ["staff".to_owned(), data.value.name.clone()].into_iter().chain(data.value.reading.staff_args()).collect(),
        notes: vec![text!(
            "This is your own forecast, as the file has it. Its band shows only what random arrivals cause.",
            "这是您自己的预测，与文件内容一致。其区间仅反映随机到达造成的波动。"
        )],
        spreads: volumes.iter().map(spread).collect(),
        volumes,
    })
}

fn spread(queue: &Volumes) -> Spread {
    let quantile = |share: f64| {
        let of = |mean: &f64| if *mean > 0.0 { poisson_quantile(*mean, share) } else { 0.0 };
        queue.offered.iter().map(|day| day.iter().map(of).collect()).collect()
    };
    Spread { low: quantile(0.05), high: quantile(0.95), backtest: None }
}
