//! The day as a supervisor sees it: what came, what is now expected, and where people will be short.

use super::applied::{self, AppliedView};
use super::reforecast::Evidence;
use super::today::{Assumptions, Published, Today, offered};
use crate::centre::Volume;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::operation::Request;
use crate::schedule::{self, Evaluation, Schedule, Service};
use crate::time::Day;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

/// Today, and what was changed because of it.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceIntraday)]
pub(super) struct Intraday {
    now_ms: i64,
    /// Null if no schedule is published for today.
    today: Option<Outlook>,
    /// The adjustments of the last 24 hours, and added skills that agents still have. Newest first.
    applied: Vec<AppliedView>,
}

/// One local day of a published schedule.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceOutlook)]
struct Outlook {
    day: Day,
    week: Day,
    zone: String,
    interval_s: u32,
    /// Changes with the schedule, and with every adjustment.
    stamp: String,
    /// The service level to reach, from 0 to 1.
    target: f64,
    /// Until when the history is complete; null if it has nothing of today.
    known_until_ms: Option<i64>,
    /// All forecast queues together.
    total: Traffic,
    queues: Vec<QueueOutlook>,
    /// Queues that had contacts today but are not in the forecast. No figure includes them.
    unplanned_queues: Vec<String>,
    /// Peak plans that are on but are left out of the simulation, such as those that divert to AI agents.
    unsimulated_peak_plans: Vec<String>,
    /// The names of agents who have been due on the queues for ten minutes, but are signed out.
    missing: Vec<String>,
    intervals: Vec<Interval>,
    gaps: Vec<Gap>,
    /// Queues that miss their target over the rest of the day, with or without a gap.
    below_target: Vec<String>,
    /// A warning if a newer forecast expects other work today than the schedule was built for.
    outdated: Option<String>,
}

/// The day so far, and the rest of it from the start of the present interval.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceDayTraffic)]
struct Traffic {
    /// Contacts so far; null without history.
    offered: Option<f64>,
    /// The forecast for the same time.
    forecast: Option<f64>,
    /// The relative difference of the two: 1 is twice as many as forecast.
    deviation: Option<f64>,
    /// The service level so far, by the policy's thresholds. Contacts that can still be answered in time are left out.
    service_level: Option<f64>,
    /// The mean handle time so far.
    aht_s: Option<f64>,
    /// The forecast's handle time for the same contacts.
    forecast_aht_s: Option<f64>,
    /// The contacts that were forecast for the rest of the day.
    rest_forecast: f64,
    /// Those that are now expected.
    rest_reforecast: f64,
    /// The simulated rest of the day.
    rest: Option<Service>,
}

/// One queue.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceQueueOutlook)]
struct QueueOutlook {
    queue: String,
    traffic: Traffic,
}

/// One interval. Past ones have actual figures, and the present and later ones simulated figures.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceDayInterval)]
struct Interval {
    start_ms: i64,
    forecast: f64,
    /// Null unless the history knows the whole interval.
    offered: Option<f64>,
    service_level: Option<f64>,
    reforecast: Option<f64>,
    simulated_service_level: Option<f64>,
    /// Agents needed on the queues, by the re-forecast.
    required: f64,
    /// Agents scheduled on the queues, less the usual absence.
    expected: f64,
    /// `expected` less `required`.
    net: f64,
    is_gap: bool,
}

/// Consecutive intervals that lack at least half an agent and miss the target in the simulation, or in which one queue misses it by
/// far although there are enough agents in all.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceGap)]
struct Gap {
    start_ms: i64,
    end_ms: i64,
    /// The queue that lacks agents with its skills; null if there are too few in all.
    queue: Option<String>,
    /// The most agents that one of its intervals lacks; null for a queue.
    short: Option<u32>,
    /// The lowest simulated service level.
    service_level: f64,
}

pub(super) fn read(cx: &Context, request: &Request) -> Result<Intraday> {
    let assumptions = Assumptions {
        percent: request.optional("percent")?,
        without_missing: request.optional("without_missing")?.unwrap_or(false),
    };
    let assumptions = assumptions.checked(|text| Error::parameter("percent", text))?;
    let log = applied::Log::load(cx)?;
    let outlook = |published: Published| {
        let stamp = log.stamp(&published);
        let outdated = schedule::outdated(cx, &published.schedule, published.day..published.day.plus(1))?;
        let today = Today::new(cx, published, assumptions)?;
        let evaluation = schedule::evaluate(&today.expected, &today.published.scope(), &cx.crew())?;
        Ok::<_, Error>(Outlook::new(&today, &evaluation, stamp, outdated.map(|warning| cx.say(warning))))
    };
    Ok(Intraday { now_ms: cx.now_ms, today: Published::load(cx)?.map(outlook).transpose()?, applied: log.views(cx)? })
}

fn ratio(part: f64, whole: f64) -> Option<f64> {
    (whole > 0.0).then(|| part / whole)
}

/// The contacts of these rows, and their service level without those that can still be answered in time.
fn sum<'a>(rows: impl Iterator<Item = &'a Volume>) -> (f64, Option<f64>) {
    let add = |all: [u64; 3], row: &Volume| [all[0] + row.offered, all[1] + row.answered_within, all[2] + row.undecided];
    let [offered, within, undecided] = rows.fold([0; 3], add).map(|count| count as f64);
    (offered, ratio(within, offered - undecided))
}

impl Outlook {
    fn new(today: &Today, evaluation: &Evaluation, stamp: String, outdated: Option<String>) -> Self {
        let Today { published, expected, actual, .. } = today;
        let queue = |name: &String| {
            let rest = published.queue_names().position(|own| own == *name).and_then(|at| evaluation.queues.get(at));
            QueueOutlook { queue: name.clone(), traffic: Traffic::new(today, |queue| queue == name, rest.map(|one| &one.service)) }
        };
        let unplanned: BTreeSet<&String> = actual.rows.iter().map(|row| &row.queue).collect();
        let intervals = intervals(today, evaluation);
        Self {
            day: published.day,
            week: expected.week,
            zone: expected.zone.clone(),
            interval_s: expected.demand.interval_s,
            stamp,
            target: evaluation.target,
            known_until_ms: (actual.until_ms > actual.from_ms).then_some(actual.until_ms),
            total: Traffic::new(today, |queue| today.queues.contains_key(queue), Some(&evaluation.total)),
            queues: today.queues.keys().map(queue).collect(),
            unplanned_queues: unplanned.into_iter().filter(|name| !today.queues.contains_key(*name)).cloned().collect(),
            unsimulated_peak_plans: published
                .peak_plans()
                .map(|(name, _)| name.clone())
                .filter(|name| !published.can_simulate(name))
                .collect(),
            missing: today.missing.keys().filter_map(|id| Some(expected.member(id)?.name.clone())).collect(),
            gaps: gaps(published, &intervals, evaluation),
            below_target: published.strains(evaluation).filter(|queue| queue.misses_target).map(|queue| queue.name).collect(),
            intervals,
            outdated,
        }
    }
}

impl Traffic {
    fn new(today: &Today, counts: impl Fn(&str) -> bool, rest: Option<&Service>) -> Self {
        let Today { published, actual, .. } = today;
        let mut seen = Evidence::default();
        today.queues.iter().filter(|(name, _)| counts(name)).for_each(|(_, (evidence, _))| seen.add(evidence));
        let so_far = seen.total();
        let remaining = |schedule: &Schedule| -> f64 {
            let queues = schedule.demand.queues.iter().zip(published.queue_names()).filter(|(_, name)| counts(name));
            queues.flat_map(|(queue, _)| published.remaining().filter_map(|interval| queue.offered.get(interval))).sum()
        };
        let is_known = actual.until_ms > actual.from_ms;
        Self {
            offered: is_known.then_some(so_far.came),
            forecast: is_known.then_some(so_far.expected),
            deviation: ratio(so_far.came - so_far.expected, so_far.expected),
            service_level: sum(actual.rows.iter().filter(|row| counts(&row.queue))).1,
            aht_s: ratio(seen.handle_s, seen.handled),
            forecast_aht_s: ratio(seen.expected_handle_s, seen.handled),
            rest_forecast: remaining(&published.schedule),
            rest_reforecast: remaining(&today.expected),
            rest: rest.copied(),
        }
    }
}

fn intervals(today: &Today, evaluation: &Evaluation) -> Vec<Interval> {
    let Today { published, expected, actual, .. } = today;
    let simulated: BTreeMap<i64, Option<f64>> =
        evaluation.intervals.iter().map(|interval| (interval.start_ms, interval.service.service_level)).collect();
    let coverage = schedule::coverage(expected);
    let interval = |index: usize| {
        let (start_ms, cover) = (published.start_ms(index), coverage.get(index)?);
        let is_known = actual.from_ms <= start_ms && published.start_ms(index + 1) <= actual.until_ms;
        let rows =
            actual.rows.iter().filter(|row| published.interval(row.start_ms) == index && today.queues.contains_key(&row.queue));
        let (came, service_level) = sum(rows);
        let (level, net) = (simulated.get(&start_ms).copied().flatten(), cover.expected - cover.required);
        Some(Interval {
            start_ms,
            forecast: offered(&published.schedule.demand, index),
            offered: is_known.then_some(came),
            service_level: service_level.filter(|_| is_known),
            reforecast: published.remaining().contains(&index).then(|| offered(&expected.demand, index)),
            simulated_service_level: level,
            required: cover.required,
            expected: cover.expected,
            net,
            is_gap: net <= -0.5 && level.is_some_and(|level| level < evaluation.target),
        })
    };
    published.intervals().filter_map(interval).collect()
}

fn gaps(published: &Published, intervals: &[Interval], evaluation: &Evaluation) -> Vec<Gap> {
    let interval_ms = published.interval_ms();
    let gap = |run: &[Interval]| Gap {
        start_ms: run[0].start_ms,
        end_ms: run[run.len() - 1].start_ms + interval_ms,
        queue: None,
        short: run.iter().map(|interval| (-interval.net).round() as u32).max(),
        service_level: run.iter().filter_map(|interval| interval.simulated_service_level).fold(1.0, f64::min),
    };
    let mut gaps: Vec<Gap> =
        intervals.chunk_by(|one, next| one.is_gap == next.is_gap).filter(|run| run[0].is_gap).map(gap).collect();
    for mut queue in published.strains(evaluation) {
        queue.weak.retain(|(start_ms, _)| intervals.iter().all(|interval| !interval.is_gap || interval.start_ms != *start_ms));
        gaps.extend(queue.weak.chunk_by(|one, next| one.0 + interval_ms == next.0).map(|run| Gap {
            start_ms: run[0].0,
            end_ms: run[run.len() - 1].0 + interval_ms,
            queue: Some(queue.name.clone()),
            short: None,
            service_level: run.iter().map(|(_, level)| *level).fold(1.0, f64::min),
        }));
    }
    gaps.sort_by_key(|gap| gap.start_ms);
    gaps
}
