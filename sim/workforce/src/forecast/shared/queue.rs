//! One queue's forecast, with its backtest.

use serde_json::{Value, json};
use std::collections::BTreeSet;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::accuracy::{Accuracy, QUANTILES};
use tidegate_sim::forecast::ahead::Ahead;
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::answer::Moments;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::rolling::{Compared, Rolling};
use tidegate_sim::forecast::series::{Series, written};
use tidegate_sim::kernel::Streams;

/// Sample paths that quantiles are judged by.
const JUDGED_PATHS: usize = 200;
/// Days without which there is neither a fit nor a week before.
const LEAST_DAYS: usize = 14;

/// One queue's forecast.
pub struct Forecasted<'a> {
    /// The history.
    pub series: &'a Series,
    /// The volumes ahead.
    pub ahead: Ahead,
    /// `None` if the history has no handle times.
    pub aht: Option<AhtModel>,
    /// `None` if the history is too short.
    pub judged: Option<Judged>,
}

/// The backtest of one queue.
pub struct Judged {
    /// The errors of the forecast, and of the seasonal naive one.
    pub compared: Compared,
    /// The errors of the mean of the last four weeks.
    pub four_week_mean: Accuracy,
    /// The first day that was held out.
    pub from: DayNumber,
}

/// How good the forecast would have been on the weeks held out, or on the days that another engine answered.
/// Only days that are known count: one that is not over says little of a day.
pub fn judged(
    series: &Series,
    is_known: impl Fn(DayNumber) -> bool,
    weeks: u16,
    events: &Events,
    answer: Option<&Moments>,
    streams: &Streams,
) -> Option<Judged> {
    let mut known = series.clone();
    known.days.retain(|day, _| is_known(*day));
    let (first, last) = (known.days.keys().next()?.0, known.days.keys().next_back()?.0);
    let answered = |answer: &Moments| {
        let days = answer.keys().map(|at| at.day().0).filter(|day| (first..=last).contains(day));
        Some((days.clone().min()?, days.max()?))
    };
    // What is left of an answer's days is judged at once: the engine knew nothing of them either.
    let (from, step, answer) = match answer.and_then(answered) {
        Some((from, until)) => (from, (until - from + 1) as usize, answer),
        None => (last + 1 - 7 * i64::from(weeks), 7, None),
    };
    let history = usize::try_from(from - first).ok().filter(|days| *days >= LEAST_DAYS && from <= last)?;
    let rolling = Rolling { history, step, ahead: step, paths: JUDGED_PATHS };
    let (compared, four_week_mean) = rolling.with_four_week_mean(&known, events, streams, answer)?;
    Some(Judged { compared, four_week_mean, from: DayNumber(from) })
}

impl Forecasted<'_> {
    /// The AHT in seconds of one interval of a day ahead.
    pub fn aht_s(&self, day: usize, interval: usize) -> Option<f64> {
        let after_s = (self.series.first + interval) as u64 * u64::from(self.series.step_s);
        self.aht.as_ref().map(|aht| aht.at(self.ahead.paths.days[day], after_s))
    }

    /// The AHT in seconds of a day's contacts.
    pub fn day_aht_s(&self, day: usize) -> Option<f64> {
        let expected = &self.ahead.expected[day];
        let seconds: Option<f64> = expected.iter().enumerate().map(|(at, contacts)| Some(contacts * self.aht_s(day, at)?)).sum();
        seconds.map(|seconds| seconds / expected.iter().sum::<f64>()).filter(|aht_s| aht_s.is_finite())
    }

    /// The events of the days ahead that the history has never seen. They are forecast as ordinary days.
    pub fn unseen_events<'e>(&self, events: &'e Events) -> BTreeSet<&'e str> {
        let open = self.ahead.paths.days.iter().filter(|day| self.ahead.model.weekday[day.weekday()] > 0.0);
        let ahead = open.filter_map(|day| events.get(day));
        ahead.filter(|name| !self.ahead.model.events.contains_key(*name)).map(String::as_str).collect()
    }

    /// The forecast for programs.
    pub fn json(&self, events: &Events) -> Value {
        let Self { series, ahead, judged, .. } = self;
        let model = &ahead.model;
        let quantiles =
            |of: &[f64; 5]| -> Value { QUANTILES.iter().zip(of).map(|(share, value)| (named(*share), json!(value))).collect() };
        let interval = |day: usize, at: usize| {
            let begins = written(series.at(ahead.paths.days[day], at));
            json!({ "ds": begins, "expected": ahead.expected[day][at], "aht_s": self.aht_s(day, at), "quantiles": quantiles(&ahead.quantiles[day][at]) })
        };
        let day = |day: usize| {
            let (expected, of_day) = ahead.day(day);
            let intervals: Vec<Value> = (0..ahead.expected[day].len()).map(|at| interval(day, at)).collect();
            json!({ "date": ahead.paths.days[day].date(), "expected": expected, "aht_s": self.day_aht_s(day), "quantiles": quantiles(&of_day), "intervals": intervals })
        };
        json!({
            "unique_id": series.id,
            "interval_s": series.step_s,
            "history": { "from": series.days.keys().next().map(|day| day.date()), "until": series.days.keys().next_back().map(|day| day.date()), "days": series.days.len() },
            "model": { "level": model.level, "weekday": model.weekday, "events": model.events, "day_variance": model.day_variance, "interval_variance": model.interval_variance },
            "judged": judged.as_ref().map(|Judged { compared: of, four_week_mean, from }| json!({ "from": from.date(), "origins": of.origins, "forecast": of.model, "naive": of.naive, "four_week_mean": four_week_mean, "answer": of.answer })),
            "unseen_events": self.unseen_events(events),
            "answered": ahead.answered,
            "days": (0..ahead.expected.len()).map(day).collect::<Vec<_>>(),
        })
    }
}

/// A quantile's name, as engines write it: q05.
fn named(share: f64) -> String {
    format!("q{:02.0}", share * 100.0)
}
