//! `need.json`: what an agent is worth, by interval and skill set, so that another tool can roster without knowing how contacts are routed.
//!
//! With several skills "17 are needed" is not true of a group by itself: what one more brings depends on the others. So each skill set has a
//! curve for each interval: contacts more served within their acceptable wait, a replication, for each further agent, from below the plan to above
//! it. They are differences of runs with common customers, one interval in four changed at a time and told apart by when contacts asked (the
//! effect of an agent is gone within two intervals), and made concave by pooling (pool adjacent violators; Barlow et al. 1972), so that they
//! fit a linear program. Flat figures are there too, for tools that know only those.

use super::{NoMoment, begins};
use crate::shifts::presence;
use crate::{Planner, Staffing};
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use thiserror::Error;
use tidegate_sim::floor::{IntervalOutcome, SetupError};
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::Part;
use tidegate_sim::scenario::Moment;

/// Steps of a curve, half of them below the plan.
const STEPS: u32 = 4;
/// Intervals from one changed to the next in the same run.
const APART: usize = 4;

/// Why there is no such file.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum NeedError {
    /// No moments.
    #[error("{0}")]
    Moment(#[from] NoMoment),
    /// The scenario does not run.
    #[error("{0}")]
    Setup(SetupError),
    /// Somebody wanted it to end.
    #[error("stopped before the value of each extra agent was measured")]
    Stopped,
}

/// What some agents more bring.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Gain {
    /// Agents there with them.
    pub agents: u32,
    /// Contacts more served within their acceptable wait, for each of these agents; never rising along the curve.
    pub contacts: f64,
    /// Half-width of its 95 % interval before the curve was made concave.
    pub half_width: f64,
}

/// Agents of one group.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SkillSet {
    /// The group.
    pub name: String,
    /// Skills with levels.
    pub skills: BTreeMap<String, u8>,
    /// Cost of a paid hour.
    pub cost_an_hour: f64,
    /// Share of rostered agents who are there: divide by it.
    pub presence: f64,
    /// Agents with whom the curve begins, by interval: the flat minimum.
    pub base_staff: Vec<u32>,
    /// Agents of the plan, by interval: the flat target.
    pub target: Vec<u32>,
    /// By interval: what more agents than the base bring.
    pub gain: Vec<Vec<Gain>>,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Need {
    /// The file's kind and version.
    pub format: &'static str,
    /// The scenario.
    pub scenario: String,
    /// Length of an interval in minutes.
    pub interval_min: f64,
    /// Beginnings of the intervals.
    pub intervals: Vec<Moment>,
    /// Groups of agents.
    pub skill_sets: Vec<SkillSet>,
    /// The seed,
    pub seed: u64,
    /// and replications of each run.
    pub replications: u64,
}

impl Planner<'_> {
    /// Measures what agents are worth around a plan.
    ///
    /// # Errors
    /// [`NeedError`].
    pub fn need(&self, staff: &Staffing<u32>) -> Result<Need, NeedError> {
        let scenario = self.scenario;
        let begins = begins(scenario)?;
        let plan = scenario.plan.as_ref().ok_or(NoMoment)?;
        let runs =
            Runs { planner: self, staff, grids: (staff.interval.whole_ms() / scenario.grid.whole_ms().max(1)).max(1) as usize };
        let as_planned = runs.play(staff)?;
        let intervals = staff.agents.first().map_or(0, Vec::len);
        let mut skill_sets = Vec::new();
        for (g, group) in scenario.group.iter().enumerate() {
            let target = &staff.agents[g];
            let step = |at: usize| (target[at] / 20).max(1);
            let base: Vec<u32> = (0..intervals).map(|at| target[at].saturating_sub(step(at) * STEPS / 2)).collect();
            // By interval and step, contacts served in time in each replication around the interval.
            let mut seen: Vec<Vec<Vec<f64>>> = vec![Vec::new(); intervals];
            for level in 0..=STEPS {
                for first in 0..APART.min(intervals) {
                    let places: Vec<usize> = (first..intervals).step_by(APART).collect();
                    let mut tried = staff.clone();
                    places.iter().for_each(|at| tried.agents[g][*at] = base[*at] + level * step(*at));
                    let rows = if tried == *staff { as_planned.clone() } else { runs.play(&tried)? };
                    places.iter().for_each(|at| seen[*at].push(rows.iter().map(|row| runs.around(row, *at)).collect()));
                }
            }
            let gain = seen.iter().enumerate().map(|(at, levels)| curve(levels, base[at], step(at))).collect();
            skill_sets.push(SkillSet {
                name: group.name.clone(),
                skills: group.skills.clone(),
                cost_an_hour: plan.cost.get(&group.name).copied().unwrap_or(1.0),
                presence: presence(group),
                base_staff: base,
                target: target.clone(),
                gain,
            });
        }
        let moment = |at: usize| begins.later((at as u64 * staff.interval.whole_ms() / 1_000) as i64).unwrap_or(begins);
        Ok(Need {
            format: "tidegate-need/1",
            scenario: scenario.name.clone(),
            interval_min: staff.interval.seconds() / 60.0,
            intervals: (0..intervals).map(moment).collect(),
            skill_sets,
            seed: self.seed,
            replications: self.replications.max(2),
        })
    }
}

struct Runs<'a> {
    planner: &'a Planner<'a>,
    staff: &'a Staffing<u32>,
    /// Intervals of the scenario's grid in one of the plan.
    grids: usize,
}

impl Runs<'_> {
    /// The series of each replication, in order.
    fn play(&self, staff: &Staffing<u32>) -> Result<Vec<Vec<IntervalOutcome>>, NeedError> {
        let Planner { scenario, crew, seed, replications, .. } = *self.planner;
        let setup = self.planner.setup(staff.on(scenario)).map_err(NeedError::Setup)?;
        let numbers: Vec<u64> = (0..replications.max(2)).collect();
        let rows = Mutex::new(BTreeMap::new());
        let one = |_: &mut Part, number: u64| {
            let row = setup.replicate(seed, number, false, &mut setup.tallies());
            rows.lock().unwrap_or_else(PoisonError::into_inner).insert(number, row.series);
        };
        crew.play(&numbers, &|| Part::new(&setup), &one);
        let rows = rows.into_inner().unwrap_or_else(PoisonError::into_inner);
        if rows.len() < numbers.len() { Err(NeedError::Stopped) } else { Ok(rows.into_values().collect()) }
    }

    /// Contacts served in time of those who asked in an interval of the plan, the one before it, or the two behind it.
    fn around(&self, series: &[IntervalOutcome], at: usize) -> f64 {
        let intervals = self.staff.agents.first().map_or(0, Vec::len);
        let (from, until) = (at.saturating_sub(1), (at + APART - 1).min(intervals));
        let until = (until * self.grids).min(series.len());
        series[(from * self.grids).min(until)..until].iter().map(|interval| interval.served_within).sum::<u64>() as f64
    }
}

/// The curve of one interval from what each level of staff gave in each replication.
fn curve(levels: &[Vec<f64>], base: u32, step: u32) -> Vec<Gain> {
    let steps: Vec<(f64, f64)> = levels.windows(2).map(|pair| difference(&pair[0], &pair[1], f64::from(step))).collect();
    let concave = not_rising(&steps.iter().map(|(mean, _)| *mean).collect::<Vec<_>>());
    let gain = concave.into_iter().zip(steps).enumerate();
    gain.map(|(i, (contacts, (_, half_width)))| Gain {
        agents: base + (i as u32 + 1) * step,
        contacts: contacts.max(0.0),
        half_width,
    })
    .collect()
}

/// Mean and 95 % half-width of paired differences, for each of `agents`.
fn difference(fewer: &[f64], more: &[f64], agents: f64) -> (f64, f64) {
    let n = fewer.len() as f64;
    let each = || fewer.iter().zip(more).map(|(fewer, more)| (more - fewer) / agents);
    let mean = each().sum::<f64>() / n;
    let variance = each().map(|d| (d - mean) * (d - mean)).sum::<f64>() / (n - 1.0);
    (mean, t_quantile(0.975, n - 1.0) * (variance / n).sqrt())
}

/// The nearest sequence that does not rise: neighbours that do are replaced by their mean.
fn not_rising(values: &[f64]) -> Vec<f64> {
    let mut blocks: Vec<(f64, usize)> = Vec::new();
    for value in values {
        blocks.push((*value, 1));
        while let [.., (a, n), (b, m)] = blocks[..] {
            if a >= b {
                break;
            }
            let mean = (a * n as f64 + b * m as f64) / (n + m) as f64;
            blocks.truncate(blocks.len() - 2);
            blocks.push((mean, n + m));
        }
    }
    blocks.into_iter().flat_map(|(mean, n)| std::iter::repeat_n(mean, n)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_that_rises_is_pooled() {
        assert_eq!(not_rising(&[3.0, 1.0, 2.0, 0.0]), [3.0, 1.5, 1.5, 0.0]);
        assert_eq!(not_rising(&[1.0, 2.0, 3.0]), [2.0, 2.0, 2.0]);
        assert_eq!(not_rising(&[3.0, 2.0, 1.0]), [3.0, 2.0, 1.0]);
    }

    #[test]
    fn differences_are_paired() {
        let (mean, half) = difference(&[100.0, 200.0, 300.0], &[102.0, 202.0, 302.0], 2.0);
        assert_eq!((mean, half), (1.0, 0.0));
    }
}
