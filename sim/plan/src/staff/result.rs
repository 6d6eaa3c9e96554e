//! The result of a staffing calculation, and the arithmetic from agents at work to scheduled agents, FTE and cost.

use super::solved::Solved;
use super::workload::Row;
use super::{Method, Options};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::DayNumber;

/// Agents by interval, by every method.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Staffed {
    /// The method of each interval's own `agents`, `scheduled` and metrics.
    pub method: Method,
    /// The options, with the patience and concurrency that were fitted.
    pub options: Options,
    /// Contacts offered in all intervals.
    pub offered: f64,
    /// The working weeks that the intervals cover, by which FTE are divided.
    pub weeks: f64,
    /// Intervals with contacts but no handle time, which got their queue's average.
    pub intervals_without_aht: usize,
    /// Sums and averages.
    pub totals: Totals,
    /// How the simulation went, if there was one.
    pub simulation: Option<Simulation>,
    /// With an agent model: the range that holds the service level of nine real weeks in ten, if the volumes are as forecast.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_level_interval: Option<(f64, f64)>,
    /// The simulated agent hours that only make it 95 % certain that each interval meets the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub margin_hours: Option<f64>,
    /// By queue and time.
    pub intervals: Vec<StaffedInterval>,
}

/// One interval.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct StaffedInterval {
    /// The queue; empty for a single or shared pool.
    pub queue: String,
    /// The local start in ISO 8601, with its offset if it has one.
    pub start: String,
    /// The start as in [`super::Interval::start_s`].
    #[serde(skip)]
    pub start_s: i64,
    /// The local clock's offset from UTC, in seconds.
    #[serde(skip)]
    pub utc_offset_s: Option<i32>,
    /// The length.
    pub interval_s: u32,
    /// Contacts offered.
    pub offered: f64,
    /// Average handle time.
    pub aht_s: f64,
    /// Shrinkage.
    pub shrinkage: f64,
    /// Agents at work, by the chosen method.
    pub agents: u32,
    /// Agents to schedule.
    pub scheduled: u32,
    /// Service level with `agents`.
    pub service_level: f64,
    /// Occupancy with `agents`.
    pub occupancy: f64,
    /// Abandonment rate with `agents`.
    pub abandonment: f64,
    /// Mean wait of offered contacts with `agents`.
    pub mean_wait_s: f64,
    /// Average speed of answer with `agents`.
    pub asa_s: f64,
    /// By Erlang C.
    pub erlang_c: Requirement,
    /// By Erlang A, if patience is known.
    pub erlang_a: Option<Requirement>,
    /// By simulation.
    pub simulated: Option<Requirement>,
}

/// One method's answer for one interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Requirement {
    /// Agents at work.
    pub agents: u32,
    /// Agents to schedule, so that this many are at work after shrinkage.
    pub scheduled: u32,
    /// The share of offered contacts answered in time; 1 without contacts.
    pub service_level: f64,
    /// The share of agents' time spent on contacts; for chat, the share of chat slots in use.
    pub occupancy: f64,
    /// The share of offered contacts that abandon.
    pub abandonment: f64,
    /// Mean wait of offered contacts.
    pub mean_wait_s: f64,
    /// Average speed of answer: the mean wait of answered contacts.
    pub asa_s: f64,
}

impl Requirement {
    pub(super) const IDLE: Self =
        Self { agents: 0, scheduled: 0, service_level: 1.0, occupancy: 0.0, abandonment: 0.0, mean_wait_s: 0.0, asa_s: 0.0 };
}

/// Each method's totals.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Totals {
    /// By Erlang C.
    pub erlang_c: Total,
    /// By Erlang A, if patience is known.
    pub erlang_a: Option<Total>,
    /// By simulation.
    pub simulated: Option<Total>,
}

/// One method's totals.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Total {
    /// The most agents at work at once, over all queues.
    pub peak_agents: u32,
    /// The most agents scheduled at once.
    pub peak_scheduled: u32,
    /// Hours at work.
    pub agent_hours: f64,
    /// Scheduled hours.
    pub scheduled_hours: f64,
    /// Full-time equivalents: scheduled hours a week over a full-time agent's.
    pub fte: f64,
    /// Scheduled hours times the hourly cost.
    pub cost: Option<f64>,
    /// The service level of all contacts, as the method predicts it.
    pub service_level: f64,
    /// The service level of all contacts when this staffing is simulated.
    pub simulated_service_level: Option<f64>,
    /// Occupancy over all hours at work.
    pub occupancy: f64,
    /// The abandonment rate of all contacts.
    pub abandonment: f64,
    /// The average speed of answer of all answered contacts.
    pub asa_s: f64,
}

/// How the simulation went.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Simulation {
    /// Replications behind the simulated figures.
    pub replications: u64,
    /// Intervals whose number of agents is far from every number that was simulated, so that their figures are extrapolated.
    pub unsettled_intervals: usize,
}

/// The agents to schedule so that `agents` are at work after `shrinkage`.
pub fn scheduled(agents: f64, shrinkage: f64) -> u32 {
    // 21 / (1 - 0.3) is a little over 30 in floating point.
    (agents / (1.0 - shrinkage) - 1e-9).ceil() as u32
}

impl Staffed {
    pub(super) fn new(solved: &Solved, options: &Options) -> Self {
        let Solved { rows, erlang_c, erlang_a, found, .. } = solved;
        let Solved { method, weeks, .. } = *solved;
        let found = found.as_ref();
        let with_shrinkage = |each: &[Requirement]| -> Vec<Requirement> {
            let one =
                |(of, row): (&Requirement, &Row)| Requirement { scheduled: scheduled(of.agents.into(), row.shrinkage), ..*of };
            each.iter().zip(rows).map(one).collect()
        };
        let erlang_c = with_shrinkage(erlang_c);
        let erlang_a = erlang_a.as_deref().map(with_shrinkage);
        let simulated = found.map(|found| with_shrinkage(&found.requirements));
        let total = |each: &[Requirement], simulated_service_level| Total {
            simulated_service_level,
            ..Total::new(rows, each, weeks, options)
        };
        let totals = Totals {
            erlang_c: total(&erlang_c, found.and_then(|found| found.erlang_c_level)),
            erlang_a: erlang_a.as_deref().map(|each| total(each, found.and_then(|found| found.erlang_a_level))),
            simulated: simulated
                .as_deref()
                .map(|each| total(each, None))
                .map(|total| Total { simulated_service_level: Some(total.service_level), ..total }),
        };
        let interval = |(i, row): (usize, &Row)| {
            let (erlang_a, simulated) = (erlang_a.as_ref().map(|each| each[i]), simulated.as_ref().map(|each| each[i]));
            let chosen = match method {
                Method::ErlangC => None,
                Method::ErlangA => erlang_a,
                Method::Simulated => simulated,
            };
            let Requirement { agents, scheduled, service_level, occupancy, abandonment, mean_wait_s, asa_s } =
                chosen.unwrap_or(erlang_c[i]);
            StaffedInterval {
                queue: row.queue.clone(),
                start: row.start(),
                start_s: row.start_s,
                utc_offset_s: row.utc_offset_s,
                interval_s: row.interval_s,
                offered: row.offered,
                aht_s: row.aht_s,
                shrinkage: row.shrinkage,
                agents,
                scheduled,
                service_level,
                occupancy,
                abandonment,
                mean_wait_s,
                asa_s,
                erlang_c: erlang_c[i],
                erlang_a,
                simulated,
            }
        };
        let offered: f64 = rows.iter().map(|row| row.offered).sum();
        let service_level_interval = totals.simulated.zip(solved.margins).map(|(total, [below, above])| {
            [total.service_level - below / offered, total.service_level + above / offered].map(|limit| limit.clamp(0.0, 1.0))
        });
        Self {
            method,
            options: Options {
                patience_s: solved.patience_s,
                concurrency: solved.concurrency,
                method: Some(method),
                ..options.clone()
            },
            offered,
            weeks,
            intervals_without_aht: solved.without_aht,
            totals,
            service_level_interval: service_level_interval.map(<(f64, f64)>::from),
            margin_hours: found.filter(|_| options.deferred.is_none()).map(|found| found.margin_hours),
            simulation: found.map(|found| found.simulation),
            intervals: rows.iter().enumerate().map(interval).collect(),
        }
    }

    /// The totals of the chosen method.
    pub fn total(&self) -> Total {
        let chosen = match self.method {
            Method::ErlangC => None,
            Method::ErlangA => self.totals.erlang_a,
            Method::Simulated => self.totals.simulated,
        };
        chosen.unwrap_or(self.totals.erlang_c)
    }
}

impl Total {
    fn new(rows: &[Row], each: &[Requirement], weeks: f64, options: &Options) -> Self {
        let sum = |term: &dyn Fn(&Row, &Requirement) -> f64| rows.iter().zip(each).map(|(row, of)| term(row, of)).sum::<f64>();
        let hours = |row: &Row, agents: u32| f64::from(agents) * f64::from(row.interval_s) / 3_600.0;
        let peak = |agents: fn(&Requirement) -> u32| {
            let mut changes: BTreeMap<i64, i64> = BTreeMap::new();
            for (row, of) in rows.iter().zip(each) {
                *changes.entry(row.start_s).or_default() += i64::from(agents(of));
                *changes.entry(row.end_s()).or_default() -= i64::from(agents(of));
            }
            let (_, most) = changes.values().fold((0, 0), |(now, most), change| (now + change, most.max(now + change)));
            u32::try_from(most).unwrap_or(u32::MAX)
        };
        let offered = sum(&|row, _| row.offered);
        let answered = |row: &Row, of: &Requirement| row.offered * (1.0 - of.abandonment);
        let (agent_hours, scheduled_hours) = (sum(&|row, of| hours(row, of.agents)), sum(&|row, of| hours(row, of.scheduled)));
        Self {
            peak_agents: peak(|of| of.agents),
            peak_scheduled: peak(|of| of.scheduled),
            agent_hours,
            scheduled_hours,
            fte: scheduled_hours / weeks / options.fte_hours,
            cost: options.hourly_cost.map(|cost| cost * scheduled_hours),
            service_level: sum(&|row, of| row.offered * of.service_level) / offered,
            simulated_service_level: None,
            occupancy: sum(&|row, of| hours(row, of.agents) * of.occupancy) / agent_hours,
            abandonment: sum(&|row, of| row.offered * of.abandonment) / offered,
            asa_s: sum(&|row, of| answered(row, of) * of.asa_s) / sum(&answered),
        }
    }
}

/// Days over the days of a working week, which has the weekdays that occur and at least five. One day is a fifth of a week, and
/// Monday to Friday is a whole one, like Monday to Sunday.
pub(super) fn weeks(rows: &[Row]) -> f64 {
    let days: BTreeSet<DayNumber> = rows.iter().map(Row::day).collect();
    let weekdays: BTreeSet<usize> = days.iter().map(|day| day.weekday()).collect();
    // A night from 22:00 to 06:00 has two dates but is one day's work.
    let first = rows.iter().map(Row::local_s).min().unwrap_or(0);
    let last = rows.iter().map(Row::local_s).max().unwrap_or(0);
    let spanned = (last - first) / 86_400 + 1;
    (days.len() as f64).min(spanned as f64) / (weekdays.len() as f64).min(spanned as f64).max(5.0)
}
