//! Staffing for queues that each have their own [`Work`]. Only queues whose work is alike share a pool.

use super::search::usual_replications;
use super::solved::Solved;
use super::workload::Workload;
use super::{Deferred, Interval, Method, Options, StaffError, Staffed, solve};
use crate::agents::{AgentModel, FittedLog};
use crate::work::Work;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::contact::WEEKDAYS;
use tidegate_sim::calibrate::{Calibration, DayNumber};
use tidegate_sim::run::Crew;

const DAY_S: i64 = 86_400;
/// The working hours for mail that comes round the clock, if its deadline allows.
const OFFICE_S: (i64, i64) = (9 * 3_600, 17 * 3_600);
/// Replications for work with a deadline where formulas were asked for. No formula applies to it.
const QUICK_REPLICATIONS: u32 = 12;

/// Queues that are staffed together, and on which terms.
#[derive(Clone, Debug, PartialEq)]
pub struct Pooled {
    /// Their names.
    pub queues: Vec<String>,
    /// The general options with the queues' own work.
    pub options: Options,
    /// How their agents pause.
    pub agents: Option<AgentModel>,
}

/// As [`staff`](super::staff), with each queue's work by its name, and the terms on which each pool was staffed.
///
/// # Errors
/// [`StaffError`].
pub fn staff_described(
    intervals: &[Interval],
    work: &BTreeMap<String, Work>,
    options: &Options,
    crew: &dyn Crew,
) -> Result<(Staffed, Vec<Pooled>), StaffError> {
    options.check()?;
    if options.deferred.is_some() || work.values().all(|work| *work == Work::default()) {
        return Ok((super::staff(intervals, options, crew)?, Vec::new()));
    }
    let contacts = intervals.iter().map(|interval| interval.offered).sum();
    let unknown = Work::default();
    let mut pools: BTreeMap<_, Vec<Interval>> = BTreeMap::new();
    for interval in intervals {
        let own = work.get(&interval.queue).unwrap_or(&unknown);
        let (share, within_s) = own.target(options.service_level, options.within_s);
        // Queues with equal work are staffed in one run, though each has its own agents.
        let equal = if options.pool { None } else { work.values().position(|other| other == own) };
        let alone = (!options.pool && own.can_wait).then_some(&interval.queue);
        let kind = (equal, alone, own.can_wait, own.concurrency(options.concurrency), share.to_bits(), within_s.to_bits());
        pools.entry(kind).or_default().push(interval.clone());
    }
    pools.retain(|_, intervals| intervals.iter().any(|interval| interval.offered > 0.0));
    let mut parts: Vec<Solved> = Vec::new();
    let mut terms = Vec::new();
    for intervals in pools.values() {
        let mut pooled = Pooled::new(intervals, work, options)?;
        if pools.len() > 1 && pooled.options.deferred.is_none() {
            pooled.options.replications.get_or_insert(usual_replications(contacts) as u32);
        }
        let mut workload = Workload::of_intervals(intervals, &pooled.options, pooled.agents.as_ref())?;
        if pools.len() > 1 && options.pool {
            workload.rows.iter_mut().for_each(|row| row.queue = pooled.queues.join(" + "));
        }
        let solved = solve(workload, &pooled.options, crew)?;
        parts.push(if pooled.options.deferred.is_some() { solved.without_formulas(options.simulate) } else { solved });
        terms.push(pooled);
    }
    let all = parts.into_iter().reduce(Solved::join).ok_or(StaffError::NoContacts)?;
    let shown = if let [only] = &terms[..] { &only.options } else { options };
    Ok((Staffed::new(&all, shown), terms))
}

/// Staffs what was fitted to a call log, with the handle times, patience and pauses of its `latest` weeks.
///
/// # Errors
/// [`StaffError`].
pub fn staff_log(
    whole: &Calibration,
    latest: Option<&FittedLog>,
    options: &Options,
    crew: &dyn Crew,
) -> Result<Staffed, StaffError> {
    options.check()?;
    let fitted = latest.map_or_else(|| whole.clone(), |latest| latest.over(whole));
    let agents = latest.and_then(|latest| latest.agents.as_ref()).filter(|_| options.factors().is_none_or(|of| of.len() == 1));
    Ok(Staffed::new(&solve(Workload::of_calibration(&fitted, options, agents)?, options, crew)?, options))
}

impl Pooled {
    fn new(intervals: &[Interval], work: &BTreeMap<String, Work>, general: &Options) -> Result<Self, StaffError> {
        let mut volumes: BTreeMap<&String, f64> = BTreeMap::new();
        intervals.iter().for_each(|interval| *volumes.entry(&interval.queue).or_default() += interval.offered);
        let queues = volumes.keys().map(|name| (*name).clone()).collect();
        let mut own: Vec<(Work, f64)> =
            volumes.into_iter().map(|(name, volume)| (work.get(name).cloned().unwrap_or_default(), volume)).collect();
        own.sort_by(|a, b| b.1.total_cmp(&a.1));
        let mean = |of: &dyn Fn(&Work) -> f64| {
            own.iter().map(|(work, volume)| of(work) * volume).sum::<f64>() / own.iter().map(|(_, volume)| volume).sum::<f64>()
        };
        let largest = &own[0].0;
        let mut options = general.clone();
        (options.service_level, options.within_s) = largest.target(general.service_level, general.within_s);
        if largest.can_wait {
            let (open, within_s) = working_hours(intervals, options.within_s);
            let backlog = own.iter().filter_map(|(work, _)| work.backlog).sum();
            let options = Options {
                deferred: Some(Deferred { open: open.parse().ok(), backlog, ..Deferred::default() }),
                replications: if general.simulate { general.replications } else { Some(QUICK_REPLICATIONS) },
                aht_s: general.aht_s,
                shrinkage: general.shrinkage,
                max_occupancy: general.max_occupancy,
                pool: general.pool,
                fte_hours: general.fte_hours,
                hourly_cost: general.hourly_cost,
                seed: general.seed,
                ..Options::new(options.service_level, within_s)
            };
            options.check()?;
            return Ok(Self { queues, options, agents: None });
        }
        if largest.chats_at_once == Some(1) {
            options.slow_down.clear();
        }
        if options.slow_down.is_empty() {
            options.concurrency = Some(largest.concurrency(general.concurrency)).filter(|chats| *chats > 1);
        }
        let leaving = mean(&|work| work.patience_s.map_or(0.0, f64::recip));
        options.patience_s = general.patience_s.or((leaving > 0.0).then(|| leaving.recip().min(7.0 * DAY_S as f64)));
        let agents =
            own.iter().find_map(|(work, _)| work.agents.clone()).filter(|_| options.factors().is_none_or(|of| of.len() == 1));
        let agents = agents.map(|mut agents| {
            agents.unqueued = mean(&|work| work.agents.as_ref().map_or(0.0, |own| own.unqueued));
            agents
        });
        options.method = options.method.or(agents.as_ref().filter(|_| options.simulate).map(|_| Method::Simulated));
        Ok(Self { queues, options, agents })
    }
}

/// The hours in which work with a deadline is done, and the deadline in those hours: the hours in which it comes, on its weekdays.
/// With a deadline of a day or more, office hours are enough for what comes round the clock.
fn working_hours(intervals: &[Interval], deadline_s: f64) -> (String, f64) {
    let starts_s = || {
        let busy = intervals.iter().filter(|interval| interval.offered > 0.0);
        busy.map(|interval| (interval.start_s + interval.utc_offset_s.map_or(0, i64::from), i64::from(interval.interval_s)))
    };
    let from_s = starts_s().map(|(start_s, _)| start_s.rem_euclid(DAY_S)).min().unwrap_or(0) / 900 * 900;
    let until_s = starts_s().map(|(start_s, length_s)| start_s.rem_euclid(DAY_S) + length_s).max().unwrap_or(DAY_S);
    let days = (deadline_s / DAY_S as f64).floor();
    let is_daily = starts_s().any(|(_, length_s)| length_s >= DAY_S);
    let is_office = is_daily || (days >= 1.0 && until_s - from_s > DAY_S / 2);
    let (from_s, until_s) = if is_office { OFFICE_S } else { (from_s, ((until_s + 899) / 900 * 900).min(DAY_S)) };
    let weekdays: BTreeSet<usize> = starts_s().map(|(start_s, _)| DayNumber(start_s.div_euclid(DAY_S)).weekday()).collect();
    let weekdays: Vec<usize> = weekdays.into_iter().collect();
    let runs = weekdays.chunk_by(|a, b| a + 1 == *b).map(|run| match run {
        [first, .., last] => format!("{}-{}", WEEKDAYS[*first], WEEKDAYS[*last]),
        _ => WEEKDAYS[run[0]].to_owned(),
    });
    let clock = |at_s: i64| format!("{:02}:{:02}", at_s / 3_600, at_s / 60 % 60);
    let open = format!("{} {}-{}", runs.collect::<Vec<_>>().join(", "), clock(from_s), clock(until_s));
    (open, if days >= 1.0 { (days * (until_s - from_s) as f64).max(3_600.0) } else { deadline_s })
}
