//! The requirement, for sets of groups: those who can serve some demands must together have what these demands need when pooled.
//!
//! Such rows (Hall's condition, with Erlang A for the load) leave the mix of groups to the people that there are. They are only a start.
//! Each has a margin by interval, in square roots of its need, which moves until the simulated targets just hold.

use super::coverage::Row;
use super::deadline::Deadline;
use super::model::Model;
use super::period::Period;
use super::problem::Problem;
use crate::coming::Coming;
use crate::goal::Goal;
use crate::levers::serves;
use crate::roster::play::Looked;
use crate::shifts::presence;
use crate::thumb::{aims, need};
use crate::trial::Trial;
use std::collections::BTreeSet;
use std::ops::Range;
use tidegate_sim::erlang::Target as Aim;
use tidegate_sim::erlang::varying::Approach;
use tidegate_sim::run::PairSums;
use tidegate_sim::scenario::{Demand, can_serve, queues};

/// Unions of groups are added up to so many rows.
const ROWS_MAX: usize = 24;
/// One more square root of agents divides the late contacts by about e to this power.
const RESPONSE: f64 = 1.5;
/// The largest step of a margin, and its range.
const STEP_MAX: f64 = 0.8;
const MARGINS: (f64, f64) = (-2.0, 8.0);
/// Standard errors by which a judgement must find a target met.
const JUDGED_BY: f64 = 3.0;
/// Work with a shorter threshold cannot lie while nobody is on shift, so it is only spread over the next intervals.
const UNATTENDED_MIN_S: f64 = 3.0 * 3_600.0;
/// Where a larger share of the need is uncovered, asking for more would only inflate the gap.
const SHORT_MAX: f64 = 0.02;

/// What one row needs.
#[derive(Clone, Debug)]
pub(super) struct Need {
    pub(super) groups: Vec<usize>,
    pub(super) is_whole: bool,
    /// The demands that nobody else can serve, and among them those that all of its groups can.
    demands: Vec<usize>,
    own: Vec<usize>,
    /// Share of its rostered agents who are there.
    pub(super) presence: f64,
    /// By slot: whether a shift reaches it.
    pub(super) reached: Vec<bool>,
    /// By interval: agents by formula, the margin, and the fewest to roster.
    formula: Vec<f64>,
    margin: Vec<f64>,
    least: Vec<i32>,
    /// The demands that have a deadline, and what they need on top.
    deadline: Option<(Vec<usize>, Deadline)>,
}

/// All rows.
#[derive(Clone, Debug)]
pub(super) struct Needs {
    pub(super) rows: Vec<Need>,
    /// Slots of an interval and of the period, and those after it that repeat its first.
    pub(super) of_interval: usize,
    pub(super) slots: usize,
    overhang: usize,
    /// Intervals of the scenario's grid in one of the plan.
    grids: usize,
}

/// How the margins should move for one goal.
pub(super) struct Advice {
    goal: Goal,
    step: f64,
    /// Whether a judgement would find it met.
    pub(super) is_met: bool,
}

impl Needs {
    pub(super) fn new(period: &Period<'_>, model: &Model<'_>, trial: &Trial<'_>, coming: &Coming) -> Self {
        let (scenario, interval_s) = (period.scenario, trial.levers.interval.seconds());
        let of_interval = (interval_s / 60.0) as usize / model.slot_min as usize;
        let able: Vec<Vec<usize>> = scenario.demand.iter().map(|demand| able(trial, demand)).collect();
        let within_s = |d: usize| scenario.demand[d].within.unwrap_or(scenario.within).seconds();
        let has_deadline = |d: &usize| within_s(*d) >= UNATTENDED_MIN_S;
        let offered = |d: usize| {
            if has_deadline(&d) {
                return smoothed(&scenario.demand[d], &coming.offered[d], interval_s);
            }
            let open: Vec<bool> =
                model.reached(period, &able[d]).chunks(of_interval).map(|slots| !slots.contains(&false)).collect();
            deferred(
                smoothed(&scenario.demand[d], &coming.offered[d], interval_s),
                &open,
                (within_s(d) / interval_s).ceil() as usize,
            )
        };
        let offered: Vec<Vec<f64>> = (0..able.len()).map(offered).collect();
        let contacts = |d: &usize| offered[*d].iter().sum::<f64>();
        let sets = unions(&able);
        let slots = (period.length / model.slot_min) as usize;
        let row = |groups: &Vec<usize>| {
            let demands: Vec<usize> = (0..able.len()).filter(|d| !able[*d].is_empty() && is_within(&able[*d], groups)).collect();
            let (waiting, demands): (Vec<usize>, Vec<usize>) = demands.into_iter().partition(has_deadline);
            let own: Vec<usize> = demands.iter().copied().filter(|d| able[*d] == *groups).collect();
            let deadline = waiting.iter().map(|d| within_s(*d)).reduce(f64::min).map(|within_s| {
                let slot_s = interval_s / of_interval as f64;
                let work_s =
                    |slot: usize| waiting.iter().map(|d| offered[*d][slot / of_interval] * coming.handle_s[*d]).sum::<f64>();
                let most = period.options.max_occupancy.unwrap_or(1.0);
                let work: Vec<f64> = (0..slots).map(|slot| work_s(slot) / of_interval as f64 / slot_s / most).collect();
                let shares = waiting.iter().flat_map(|d| aims(trial, &period.plan.target, Some(*d)));
                let late_share = shares.map(|aim| if let Aim::ServiceLevel { share, .. } = aim { 1.0 - share } else { 0.0 });
                let starts = model.problem.starts.iter().filter(|start| groups.iter().any(|g| period.is_for(start.kind, *g)));
                Deadline::new(&model.problem, starts, &work, within_s, late_share.reduce(f64::min).unwrap_or(0.0))
            });
            let all = demands.iter().map(contacts).sum::<f64>().max(f64::MIN_POSITIVE);
            let mean = |of: &dyn Fn(usize) -> f64| demands.iter().map(|d| contacts(d) * of(*d)).sum::<f64>() / all;
            let (handle_s, leaving) = (mean(&|d| coming.handle_s[d]), mean(&|d| coming.patience_s[d].map_or(0.0, f64::recip)));
            let intervals = || 0..trial.levers.intervals;
            let load: Vec<f64> = intervals().map(|i| demands.iter().map(|d| offered[*d][i] * coming.handle_s[*d]).sum()).collect();
            let pooled: Vec<f64> = load.iter().map(|load| load / handle_s.max(f64::MIN_POSITIVE)).collect();
            let aims = aims(trial, &period.plan.target, demands.iter().copied().max_by(|a, b| contacts(a).total_cmp(&contacts(b))));
            let patience_s = (leaving > 0.0).then(|| leaving.recip());
            let agents = if demands.is_empty() {
                load.clone()
            } else {
                need(trial, Approach::ModifiedOfferedLoad, &pooled, handle_s, patience_s, &aims)
            };
            let is_whole = sets.iter().all(|other| other == groups || !is_within(groups, other));
            let theirs = || model.agents.iter().filter(|agent| groups.contains(&agent.group));
            let presence =
                (theirs().map(|agent| presence(&scenario.group[agent.group])).sum::<f64>() / theirs().count() as f64).max(0.01);
            let least = |i: usize| {
                let is_live = own.iter().any(|d| offered[*d][i] > 0.0 && within_s(*d) <= interval_s);
                let capped =
                    period.options.max_occupancy.filter(|_| is_whole).map_or(0.0, |cap| load[i] / interval_s / cap / presence);
                (capped.ceil() as i32).max(if is_live { period.options.min_agents as i32 } else { 0 })
            };
            Need {
                groups: groups.clone(),
                is_whole,
                presence,
                reached: model.reached(period, groups),
                formula: agents.iter().zip(&load).map(|(agents, load)| if *load > 0.0 { *agents } else { 0.0 }).collect(),
                margin: vec![0.0; load.len()],
                least: intervals().map(least).collect(),
                deadline: deadline.map(|deadline| (waiting, deadline)),
                demands,
                own,
            }
        };
        Self {
            rows: sets.iter().map(row).collect(),
            of_interval,
            slots,
            overhang: model.overhang,
            grids: (trial.levers.interval.whole_ms() / scenario.grid.whole_ms().max(1)).max(1) as usize,
        }
    }

    /// Writes the requirement into the search's rows; whether that changed them.
    pub(super) fn ask(&self, rows: &mut [Row]) -> bool {
        let mut is_changed = false;
        for (need, row) in self.rows.iter().zip(rows) {
            for (slot, old) in row.need.iter_mut().enumerate().take(self.slots + self.overhang) {
                let new = need.in_slot(slot % self.slots, self.of_interval);
                is_changed |= std::mem::replace(old, new) != new;
            }
        }
        is_changed
    }

    /// Moves the margins as advised. With `least` they only rise, for the goals that are not met, and by that much at least.
    pub(super) fn follow(&mut self, problem: &Problem, advice: &[Advice], rows: &[Row], least: Option<f64>) {
        let (of_interval, grids, slots) = (self.of_interval, self.grids, self.slots);
        for (need, row) in self.rows.iter_mut().zip(rows) {
            if let Some((waiting, deadline)) = &mut need.deadline {
                let own = advice.iter().filter(|advice| advice.goal.demand.is_none_or(|d| waiting.contains(&d)));
                let steps =
                    own.map(|advice| least.map_or(advice.step, |least| if advice.is_met { 0.0 } else { advice.step.max(least) }));
                let reached = || (0..slots).filter(|slot| need.reached[*slot]);
                let short: i32 = reached().map(|slot| (row.need[slot] - row.staffed[slot]).max(0)).sum();
                let is_stuck = f64::from(short) > SHORT_MAX * reached().map(|slot| f64::from(row.need[slot])).sum::<f64>();
                let step = steps.reduce(f64::max).filter(|step| !is_stuck || *step < 0.0).unwrap_or(0.0);
                // Agents who wait for live contacts may do most of it.
                deadline.adjust(problem, step / 4.0, if need.demands.is_empty() { 0.0 } else { -0.9 });
            }
            // A row with demands of its own follows these. Once margins only rise, more agents for the others relieve them too.
            let demands = if least.is_some() || need.own.is_empty() { &need.demands } else { &need.own };
            let mut steps: Vec<Option<f64>> = vec![None; need.margin.len()];
            for Advice { goal, step, is_met } in advice {
                if goal.demand.is_some_and(|d| !demands.contains(&d)) || goal.is_occupancy() && !need.is_whole {
                    continue;
                }
                let intervals = intervals(goal, grids, &need.formula);
                let reached =
                    || (intervals.start * of_interval..slots.min(intervals.end * of_interval)).filter(|slot| need.reached[*slot]);
                let short: i32 = reached().map(|slot| (row.need[slot] - row.staffed[slot]).max(0)).sum();
                let is_stuck = f64::from(short) > SHORT_MAX * reached().map(|slot| f64::from(row.need[slot])).sum::<f64>();
                let step = least.map_or(*step, |least| if *is_met { 0.0 } else { step.max(least) });
                let step = if is_stuck { step.min(0.0) } else { step };
                steps[intervals].iter_mut().for_each(|old| *old = Some(old.map_or(step, |old| old.max(step))));
            }
            for (margin, step) in need.margin.iter_mut().zip(steps) {
                *margin = (*margin + step.unwrap_or(0.0)).clamp(MARGINS.0, MARGINS.1);
            }
        }
    }
}

impl Need {
    /// Agents to have on the queues in a slot, absent ones included.
    pub(super) fn in_slot(&self, slot: usize, of_interval: usize) -> i32 {
        let interval = slot / of_interval;
        let live = self.formula[interval] + self.margin[interval] * self.formula[interval].sqrt();
        let waiting = self.deadline.as_ref().map_or(0.0, |(_, deadline)| deadline.agents[slot]) / self.presence;
        let agents = (live / self.presence + waiting).round().max(waiting.ceil());
        (agents as i32).max(self.least[interval])
    }

    /// Agents who must be there in an interval, given those on the roster. The search lowers its margins without limit where shifts are
    /// to spare, but the simulation vouches for no fewer than it had.
    pub(super) fn required(&self, interval: usize, needs: &Needs, rostered: f64) -> f64 {
        (f64::from(self.rostered(interval, needs)) * self.presence)
            .max(self.formula[interval].round().min(rostered * self.presence))
    }

    /// The fewest of [`Self::in_slot`] in an interval.
    pub(super) fn rostered(&self, interval: usize, needs: &Needs) -> i32 {
        let slots = interval * needs.of_interval..needs.slots.min((interval + 1) * needs.of_interval);
        slots.map(|slot| self.in_slot(slot, needs.of_interval)).min().unwrap_or(0)
    }
}

/// What a simulation advises, if the roster is to be judged by `judged` replications.
pub(super) fn advice(looked: &Looked, judged: u64, is_judgement: bool) -> Vec<Advice> {
    let counted = || looked.goals.iter().zip(&looked.seen.sums).filter(|(goal, sums)| goal.counts(sums) && sums.y > 0);
    // The unluckiest of so many goals is about √(2 ln n) standard errors off. Half is allowed for; another judgement does the rest.
    let unlucky = 0.5 * (2.0 * libm::log(counted().count().max(1) as f64)).sqrt();
    let advise = |(goal, sums): (&Goal, &PairSums)| {
        let (surplus, error) = (goal.surplus(sums), goal.error(sums).unwrap_or(0.0));
        let judged_error = error * (sums.n as f64 / judged as f64).sqrt();
        let (room, tolerance) = ((JUDGED_BY + unlucky) * judged_error, goal.tolerance(sums).max(f64::MIN_POSITIVE));
        let step = |room: f64| (libm::log((1.0 + (room - surplus) / tolerance).max(1e-3)) / RESPONSE).clamp(-STEP_MAX, STEP_MAX);
        // Margins fall only by what is not this simulation's own luck.
        let step = if surplus < room { step(room) } else { step(room + 0.5 * error).min(0.0) };
        // A look leaves a close case to the judgement, because one more shift is a large step for a small team.
        let is_met = match is_judgement {
            true => surplus >= (surplus - goal.at_least(sums, looked.error)) * (sums.n as f64 / judged as f64).sqrt(),
            false => surplus + 0.5 * error >= JUDGED_BY * judged_error,
        };
        (!(goal.is_left_over() && is_met)).then(|| Advice { goal: goal.clone(), step, is_met })
    };
    counted().filter_map(advise).collect()
}

/// The plan's intervals that decide a goal. Contacts are left over in the last ones that need anybody.
fn intervals(goal: &Goal, grids: usize, formula: &[f64]) -> Range<usize> {
    let of_grid = goal.interval.map(|interval| interval..interval + 1).or(goal.day.clone());
    match (of_grid, formula.iter().rposition(|agents| *agents > 0.0)) {
        (Some(of_grid), _) => (of_grid.start / grids).min(formula.len())..of_grid.end.div_ceil(grids).min(formula.len()),
        (None, Some(last)) if goal.is_left_over() => last.saturating_sub(3)..last + 1,
        (None, _) => 0..formula.len(),
    }
}

/// The groups that may get a demand's contacts well within its threshold, or else at all.
fn able(trial: &Trial<'_>, demand: &Demand) -> Vec<usize> {
    let (scenario, policy) = (trial.planner.scenario, trial.planner.policy);
    let mut soon = BTreeSet::new();
    if let Some(queue) = queues(demand, policy).next() {
        let mut waited_ms = 0.0;
        for (at, step) in queue.steps.iter().enumerate() {
            if !soon.is_empty() && 2.0 * waited_ms > demand.within.unwrap_or(scenario.within).ms() {
                break;
            }
            let may = |g: &usize| can_serve(&scenario.group[*g], demand, queue, at);
            soon.extend((0..scenario.group.len()).filter(may));
            waited_ms += step.lasts.map_or(f64::INFINITY, |lasts| lasts.0 as f64);
        }
    }
    let is_able = |g: &usize| if soon.is_empty() { serves(policy, &scenario.group[*g], demand) } else { soon.contains(g) };
    (0..scenario.group.len()).filter(is_able).collect()
}

fn is_within(some: &[usize], all: &[usize]) -> bool {
    some.iter().all(|group| all.contains(group))
}

/// The sets of groups that get a row: each demand's, the largest unions of overlapping ones, and then the smallest other unions.
fn unions(able: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let own: BTreeSet<Vec<usize>> = able.iter().filter(|groups| !groups.is_empty()).cloned().collect();
    let joined = |one: &[usize], other: &[usize]| {
        let all: BTreeSet<usize> = one.iter().chain(other).copied().collect();
        (all.len() < one.len() + other.len() && all.len() > one.len()).then(|| all.into_iter().collect::<Vec<_>>())
    };
    let largest =
        |set: &Vec<usize>| std::iter::successors(Some(set.clone()), |set| own.iter().find_map(|other| joined(set, other))).last();
    let mut sets: Vec<Vec<usize>> =
        own.iter().cloned().chain(own.iter().filter_map(largest)).collect::<BTreeSet<_>>().into_iter().collect();
    let mut next = 0;
    while let Some(set) = sets.get(next).cloned() {
        for union in own.iter().filter_map(|other| joined(&set, other)) {
            if sets.len() < ROWS_MAX && !sets.contains(&union) {
                sets.push(union);
            }
        }
        next += 1;
    }
    sets
}

/// The simulated contacts by interval, in the shape of the forecast where there is a plain one. Shifts should not follow noise.
fn smoothed(demand: &Demand, seen: &[f64], interval_s: f64) -> Vec<f64> {
    let Some(arrivals) = demand.arrivals.as_ref().filter(|arrivals| arrivals.phase.is_empty() && arrivals.recorded.is_none())
    else {
        return seen.to_vec();
    };
    let expected = |interval: usize| {
        let (Some(contacts), Some(grid)) = (&arrivals.contacts, arrivals.grid) else { return 1.0 };
        let [from, until] = [interval, interval + 1].map(|at| at as f64 * interval_s / grid.seconds());
        let part = |at: usize| contacts.get(at).map_or(0.0, |all| all * (until.min(at as f64 + 1.0) - from.max(at as f64)));
        (from as usize..until.ceil() as usize).map(part).sum()
    };
    // Nobody is offered outside the opening hours.
    let shape: Vec<f64> = seen.iter().enumerate().map(|(at, seen)| if *seen > 0.0 { expected(at) } else { 0.0 }).collect();
    let scale = seen.iter().sum::<f64>() / shape.iter().sum::<f64>();
    if scale.is_finite() { shape.into_iter().map(|expected| scale * expected).collect() } else { seen.to_vec() }
}

/// Spreads work that may wait over the open intervals of its `window`, or moves it to the next open one.
fn deferred(offered: Vec<f64>, open: &[bool], window: usize) -> Vec<f64> {
    if window <= 1 {
        return offered;
    }
    let mut spread = vec![0.0; offered.len()];
    for (at, contacts) in offered.iter().enumerate() {
        let later = || (at..offered.len()).filter(|later| open[*later]);
        let mut places: Vec<usize> = later().take_while(|later| *later < at + window).collect();
        if places.is_empty() {
            places.push(later().next().unwrap_or(at));
        }
        places.iter().for_each(|place| spread[*place] += contacts / places.len() as f64);
    }
    spread
}
