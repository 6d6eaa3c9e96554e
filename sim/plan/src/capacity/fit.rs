//! A queue's [`Workload`] from its history and the planner's assumptions.

use super::{Backlog, Workload};
use crate::opening::OpeningHours;
use serde::Deserialize;
use std::collections::BTreeMap;
use thiserror::Error;
use tidegate_sim::calibrate::{At, DayNumber};
use tidegate_sim::erlang::{Formula, Patience, ServiceLevelKind, Target};
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::core::{Events, Model};
use tidegate_sim::forecast::long_range::LongRange;
use tidegate_sim::forecast::series::Series;

/// The targets, and what replaces or adds to the history. Shares run from 0 to 1.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Assumptions {
    /// The share of contacts to answer, and within how many seconds.
    pub service_level: Option<(f64, f64)>,
    /// The longest average speed of answer.
    pub max_asa_s: Option<f64>,
    /// The highest abandonment rate. It needs a patience.
    pub max_abandonment: Option<f64>,
    /// The highest occupancy.
    pub max_occupancy: Option<f64>,
    /// Replaces the history's AHT.
    pub aht_s: Option<f64>,
    /// Mean time until a customer abandons.
    pub patience_s: Option<f64>,
    /// The hours of every day over which its contacts are spread evenly.
    pub open_hours: Option<f64>,
    /// For work that can wait: a closed day's contacts are handled on the next open day.
    pub open: Option<OpeningHours>,
    /// Replaces the history's growth per year.
    pub growth: Option<f64>,
    /// Replaces the history's seasons with a factor for each month.
    pub season: Option<[f64; 12]>,
    /// Replaces the past effect of events.
    pub event_factors: BTreeMap<String, f64>,
}

/// Why a history gives no workload.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum FitError {
    /// Too few days.
    #[error("the history needs at least 14 ordinary days with contacts")]
    TooShort,
    /// An event of the planned weeks has no factor.
    #[error("“{0}” never occurred in the history; give its volume")]
    UnseenEvent(String),
    /// Daily totals do not show when the contacts come.
    #[error("the history has daily totals; give the opening hours per day")]
    NoOpeningHours,
    /// No handle time is known.
    #[error("the history has no AHT; give it")]
    NoHandleTime,
    /// An abandonment target was given without a patience.
    #[error("an abandonment target needs the mean time until a customer abandons; give it")]
    NoPatience,
}

impl Workload {
    /// Fits the days before `first`, for a plan of so many weeks. `handled` has each interval's start, contacts and seconds of work.
    ///
    /// # Errors
    /// [`FitError`].
    pub fn fit(
        mut series: Series,
        handled: &[(At, f64, f64)],
        events: &Events,
        (first, weeks): (DayNumber, u16),
        given: &Assumptions,
    ) -> Result<Self, FitError> {
        if given.max_abandonment.is_some() && given.patience_s.is_none() {
            return Err(FitError::NoPatience);
        }
        series.days.retain(|day, _| *day < first);
        let mut volume = LongRange::fit(&series, events).ok_or(FitError::TooShort)?;
        volume.growth = given.growth.or(volume.growth);
        volume.events.extend(given.event_factors.clone());
        if let Some(months) = &given.season {
            volume.set_monthly_season(months);
        }
        let mut planned = events.range(first..DayNumber(first.0 + 7 * i64::from(weeks)));
        if let Some((_, name)) =
            planned.find(|(day, name)| volume.weekday[day.weekday()] > 0.0 && !volume.events.contains_key(*name))
        {
            return Err(FitError::UnseenEvent(name.clone()));
        }
        let (shape, interval_s) = match (series.step_s, given.open_hours.or(given.open.as_ref().map(|_| 24.0))) {
            (_, Some(hours)) => (vec![vec![1.0]; 7], hours * 3_600.0),
            (86_400, None) => return Err(FitError::NoOpeningHours),
            (step_s, None) => (Model::fit(&series, events, first).ok_or(FitError::TooShort)?.shape, f64::from(step_s)),
        };
        let handle_times = AhtModel::fit_with_events(handled, &series, events, first).filter(|_| given.aht_s.is_none());
        let aht_s = given.aht_s.or(handle_times.as_ref().map(|model| model.level_s));
        let formula = Formula::Queue(given.patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean }));
        let level = |(share, within)| Target::ServiceLevel { kind: ServiceLevelKind::ServedWithinOfOffered, share, within };
        let targets = [
            given.service_level.map(level),
            given.max_asa_s.map(Target::MeanWaitOfServed),
            given.max_abandonment.map(Target::Abandonment),
            given.max_occupancy.map(Target::Occupancy),
        ];
        let targets = targets.into_iter().flatten().collect();
        let workload = Self::new(volume, shape, interval_s, aht_s.ok_or(FitError::NoHandleTime)?, formula, targets);
        Ok(Self { open: given.open.clone(), handle_times, ..workload })
    }
}

/// Adds a backlog that is cleared evenly in the first weeks. The queues share it by their volume.
pub fn add_backlog(queues: &mut [Workload], contacts: f64, first: DayNumber, weeks: u16) {
    let all: f64 = queues.iter().map(|queue| queue.volume.level).sum();
    let weeks = weeks.max(1);
    for queue in queues {
        let weekly = contacts * queue.volume.level / all / f64::from(weeks);
        queue.backlog = Some(Backlog { weekly, until: DayNumber(first.0 + 7 * i64::from(weeks)) });
    }
}
