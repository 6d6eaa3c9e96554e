//! The backtest as a planner meets it: each week is predicted from the two before, and its interval from the errors until then.

use super::{Backtest, BacktestError, Comparison, Days, Interval, Options, Prediction, interval, open_days};
use crate::agents::{FITTED_DAYS, Fit};
use serde::Serialize;
use tidegate_sim::calibrate::{DayNumber, History};
use tidegate_sim::run::Crew;

/// The share of weeks that their intervals are meant to cover.
const WEEK_CONFIDENCE: f64 = 0.9;
const BANDS: usize = 5;

/// A rolling backtest.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Rolling {
    /// All predicted days together. `fitted` has the days before the first predicted week, and there is no interval.
    #[serde(flatten)]
    pub all: Backtest,
    /// Each predicted week.
    pub weeks: Vec<Week>,
    /// Each calendar month; its `date` is such as `2027-03`.
    pub months: Vec<Comparison>,
    /// Five bands of hours with about equally many contacts, from the lightest load to the heaviest.
    pub loads: Vec<Load>,
    /// The share of the weeks with an interval whose service level lies within it.
    pub coverage: Option<f64>,
    /// The mean width of those intervals, as a share like the service level.
    pub mean_width: Option<f64>,
}

/// One predicted week; its `date` is that of its first day.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Week {
    /// The predictions beside what happened.
    #[serde(flatten)]
    pub compared: Comparison,
    /// The simulator's 90 % interval.
    pub interval: Option<Interval>,
}

/// The hours within a range of load.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Load {
    /// Contacts an hour for each agent on shift, on average.
    pub contacts_per_agent: f64,
    /// The predictions beside what happened.
    #[serde(flatten)]
    pub compared: Comparison,
}

/// Predicts each week from the two before it. The options' `fit_weeks`, by default two, are only fitted.
///
/// # Errors
/// [`BacktestError`].
pub fn rolling(log: &History, options: &Options, crew: &dyn Crew) -> Result<Rolling, BacktestError> {
    options.check()?;
    let days = open_days(log);
    let (first, last) = days.first().zip(days.last()).map_or((0, -1), |(first, last)| (first.0, last.0));
    let begins = first + options.fit_weeks.map_or(FITTED_DAYS, |weeks| 7 * i64::from(weeks));
    if begins > last {
        return Err(BacktestError::TooShort { days: last - first + 1 });
    }
    let between =
        |from: i64, until: i64| &days[days.partition_point(|day| day.0 < from)..days.partition_point(|day| day.0 < until)];
    // Earlier weeks are predicted too, for their errors.
    let earliest = begins - 7 * ((begins - first - FITTED_DAYS).clamp(0, interval::DAYS) / 7);
    crew.reckons(Some(between(earliest - FITTED_DAYS, i64::MAX).len() as u64 * u64::from(options.replications)));
    let mut all = Prediction::default();
    let mut errors: Vec<Comparison> = Vec::new();
    let mut weeks = Vec::new();
    let mut latest = None;
    for from in (earliest..=last).step_by(7).filter(|from| !between(*from, from + 7).is_empty()) {
        // After a gap in the log, the two weeks end where the gap begins.
        let end = between(first, from).last().map_or(from, |day| day.0 + 1);
        let fitted = between(if from - end < 7 { from } else { end } - FITTED_DAYS, from);
        let fit = Fit::new(log, fitted, options.interval_s, options.seed, crew)?;
        if errors.is_empty() {
            errors = Prediction::of(log, &fit, fitted, options, crew)?.days;
        }
        let week = Prediction::of(log, &fit, between(from, from + 7), options, crew)?;
        let day_of = |day: &Comparison| day.date.as_deref().and_then(DayNumber::of_date).map_or(0, |day| day.0);
        let since = |from: i64| &errors[errors.partition_point(|day| day_of(day) < from)..];
        if from >= begins && !week.days.is_empty() {
            let compared = Comparison { date: Some(DayNumber(from).date()), ..Comparison::of_all(&week.days) };
            let seen = Comparison::of_all(since(fitted[0].0)).actual;
            let interval = Interval::around(compared.predicted.simulated, seen, since(end - interval::DAYS), WEEK_CONFIDENCE);
            weeks.push(Week { compared, interval });
        }
        errors.extend(week.days.iter().cloned());
        if from >= begins {
            all.days.extend(week.days);
            all.hours.extend(week.hours);
            all.skipped.extend(week.skipped);
        }
        latest = Some(fit);
    }
    let month = |day: &Comparison| day.date.as_ref().and_then(|date| Some(date.rsplit_once('-')?.0.to_owned()));
    let months =
        all.days.chunk_by(|a, b| month(a) == month(b)).map(|days| Comparison { date: month(&days[0]), ..Comparison::of_all(days) });
    let months = months.collect();
    let loads = loads(std::mem::take(&mut all.hours));
    let mean = |of: fn(&Interval, &Week) -> f64| {
        let each: Vec<f64> = weeks.iter().filter_map(|week| Some(of(week.interval.as_ref()?, week))).collect();
        (!each.is_empty()).then(|| each.iter().sum::<f64>() / each.len() as f64)
    };
    let coverage = mean(|interval, week| f64::from(interval.covers(&week.compared.actual)));
    let mean_width = mean(|interval, _| interval.high.service_level - interval.low.service_level);
    let fit = latest.ok_or(BacktestError::NoAgents)?;
    let all = all.into_backtest(Days::of(log, between(first, begins)), &fit, options)?;
    Ok(Rolling { all, weeks, months, loads, coverage, mean_width })
}

fn loads(mut hours: Vec<(f64, Comparison)>) -> Vec<Load> {
    let load = |(agents, hour): &(f64, Comparison)| hour.offered as f64 / agents;
    hours.sort_by(|a, b| load(a).total_cmp(&load(b)));
    let all: u64 = hours.iter().map(|(_, hour)| hour.offered).sum();
    let mut bands: [(f64, Vec<Comparison>); BANDS] = Default::default();
    let mut before = 0;
    for (agents, hour) in hours {
        let band = &mut bands[(BANDS as u64 * before / all) as usize];
        before += hour.offered;
        band.0 += agents;
        band.1.push(hour);
    }
    let band = |(agents, hours): (f64, Vec<Comparison>)| {
        let compared = Comparison::of_all(&hours);
        Load { contacts_per_agent: compared.offered as f64 / agents, compared }
    };
    bands.into_iter().filter(|(agents, _)| *agents > 0.0).map(band).collect()
}
