//! The simulated service of a week's shifts. The seed is fixed, so that two versions of a week meet the same customers.

use super::scenario::{Model, Scope};
use super::types::Schedule;
use crate::error::{Error, Result, text};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use tidegate_plan::Planner;
use tidegate_sim::calibrate::stats::mean_and_variance;
use tidegate_sim::floor::Replication;
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::report::Counts;
use tidegate_sim::run::{Crew, DemandReport, IntervalReport, Part};
use utoipa::ToSchema;

/// Simulated service. Shares run from 0 to 1, and are null where no contact came.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceService)]
pub(crate) struct Service {
    pub offered: f64,
    /// The share of offered contacts that were answered within the threshold.
    pub service_level: Option<f64>,
    pub abandonment: Option<f64>,
    /// The mean wait of offered contacts.
    pub wait_s: Option<f64>,
    /// Null for a queue, and where nobody works.
    pub occupancy: Option<f64>,
}

/// The simulated service of a schedule.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WorkforceEvaluation)]
pub(crate) struct Evaluation {
    pub total: Service,
    pub days: Vec<DayService>,
    pub queues: Vec<QueueService>,
    pub intervals: Vec<IntervalService>,
    pub interval_s: u32,
    /// The service level target.
    pub target: f64,
    pub replications: u64,
    /// The range that holds the total service level nine times in ten: its lower and its upper limit.
    pub service_level_interval: Option<Vec<f64>>,
}

/// The service of one day.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WorkforceDayService)]
pub(crate) struct DayService {
    pub day: Day,
    pub service: Service,
}

/// The service of one queue.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WorkforceQueueService)]
pub(crate) struct QueueService {
    pub queue: String,
    pub service: Service,
    /// Its own service level target.
    pub target: f64,
    pub within_s: f64,
    /// Its service level in each interval.
    #[serde(skip)]
    pub levels: Vec<Option<f64>>,
}

/// The service of one interval.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WorkforceIntervalService)]
pub(crate) struct IntervalService {
    pub start_ms: i64,
    pub service: Service,
}

/// Simulates a part of the week, with its shifts as they will be worked.
pub(crate) fn evaluate(schedule: &Schedule, scope: &Scope, crew: &dyn Crew) -> Result<Evaluation> {
    let mut model = Model::new(schedule, scope)?;
    let policy = model.for_simulation()?;
    let planner = Planner::new(&model.scenario, &policy, crew);
    let scored = tidegate_plan::evaluate(&planner, &model.assignments(&schedule.worked()));
    if crew.stopped() {
        return Err(Error::cancelled());
    }
    let (scored, part) =
        scored.map_err(|error| Error::refused(text!("The schedule cannot be simulated: {error}", "无法仿真此班表：{error}")))?;
    let (report, zone) = (&scored.report, schedule.time_zone());
    let start_ms = |interval: &IntervalReport| model.origin_ms + (interval.from_s * 1e3).round() as i64;
    let day = |interval: &IntervalReport| Day::of(start_ms(interval), &zone);
    let days = report.intervals.chunk_by(|a, b| day(a) == day(b)).map(|of| DayService { day: day(&of[0]), service: sum(of) });
    let queues = schedule.demand.queues.iter().zip(&report.demands).zip(part.by_demand());
    let queues = queues.zip(&schedule.routes).map(|(((queue, report), sums), route)| {
        let levels = sums.intervals.iter().map(|sums| sums.served_within.ratio(1.0).mean).collect();
        QueueService {
            queue: queue.name.clone(),
            service: of_demand(report),
            target: route.service_level,
            within_s: route.within_s,
            levels,
        }
    });
    let intervals = report.intervals.chunks(1).map(|one| IntervalService { start_ms: start_ms(&one[0]), service: sum(one) });
    Ok(Evaluation {
        total: Service { occupancy: sum(&report.intervals).occupancy, ..of_demand(&report.all) },
        days: days.collect(),
        queues: queues.collect(),
        intervals: intervals.collect(),
        interval_s: schedule.demand.interval_s,
        target: schedule.target().0,
        service_level_interval: interval(schedule, &part),
        replications: scored.replications,
    })
}

/// How the replications differ, and how far off the agent model was on the days that it was fitted to.
fn interval(schedule: &Schedule, part: &Part) -> Option<Vec<f64>> {
    let level = |row: &Replication| {
        let sum = |of: fn(&Counts) -> u64| row.demands.iter().map(|demand| of(&demand.counts)).sum::<u64>() as f64;
        Some(sum(|counts| counts.served_within) / sum(|counts| counts.offered)).filter(|level| level.is_finite())
    };
    let (mean, variance, count) = mean_and_variance(part.rows().iter().filter_map(level));
    let count = Some(count as f64).filter(|count| *count >= 2.0)?;
    let of_chance = t_quantile(0.95, count - 1.0) * (variance * (1.0 + 1.0 / count)).sqrt();
    let of_model = schedule.agent_model().map_or([0.0; 2], |agents| agents.margins(mean, schedule.targets.within_s));
    Some(vec![(mean - libm::hypot(of_chance, of_model[0])).max(0.0), (mean + libm::hypot(of_chance, of_model[1])).min(1.0)])
}

fn of_demand(report: &DemandReport) -> Service {
    Service {
        offered: report.offered.mean.unwrap_or(0.0),
        service_level: report.service_level.served_within_of_offered.mean,
        abandonment: report.abandoned_share.mean,
        wait_s: report.wait_s.mean.mean,
        occupancy: None,
    }
}

fn sum(intervals: &[IntervalReport]) -> Service {
    // Each takes an interval's mean and its weight.
    let mean = |of: fn(&IntervalReport) -> Option<(f64, f64)>| {
        let (sum, weights) =
            intervals.iter().filter_map(of).fold((0.0, 0.0), |all, (x, weight)| (all.0 + x * weight, all.1 + weight));
        (weights > 0.0).then(|| sum / weights)
    };
    Service {
        offered: intervals.iter().filter_map(|of| of.offered.mean).fold(0.0, |all, offered| all + offered),
        service_level: mean(|of| of.served_within_of_offered.mean.zip(of.offered.mean)),
        abandonment: mean(|of| of.abandoned_share.mean.zip(of.offered.mean)),
        wait_s: mean(|of| of.wait_s.mean.zip(of.offered.mean)),
        occupancy: mean(|of| of.occupancy.mean.zip(of.staffed.mean)),
    }
}
