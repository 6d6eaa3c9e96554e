//! Plans tried out on the floor, with the same customers each time.
//!
//! Every look of a search plays one seed, so two plans differ by their agents and by nothing else; judgements play seeds of their own.
//!
//! What one more agent brings is measured for many intervals at once: an agent more in every fourth interval, told apart by the interval in
//! which contacts asked, because what happens at ten is forgotten by noon (a sparse Jacobian by groups of columns: Curtis, Powell, Reid
//! 1974). A gradient costs four runs a group, however long the day. Where intervals are long beside handle times and waits, little carries
//! over from one to the next, and one run a group moves them all.
//!
//! Looks are kept, so none is played twice and a longer look continues a shorter one.

use crate::goal::{Goal, Run, Seen};
use crate::levers::Levers;
use crate::{PlanError, Planner};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use tidegate_sim::run::Part;
use tidegate_sim::scenario::Scenario;

/// Intervals from one lever moved to the next in the same run: one before it and two behind it are told as its own.
pub(crate) const APART: usize = 4;

/// Why a trial has no answer.
#[derive(Debug)]
pub(crate) enum Halt {
    /// Somebody wants the result now.
    Stopped,
    /// The scenario does not run.
    Fault(PlanError),
}

/// What one more is worth: `gains[lever]` lists (goal, contacts).
pub(crate) type Gains = Vec<Vec<(usize, f64)>>;

/// See the module.
pub(crate) struct Trial<'a> {
    pub planner: Planner<'a>,
    pub levers: &'a Levers,
    /// Replications of a look.
    pub looks: Cell<u64>,
    /// Replications played in all.
    pub played: Cell<u64>,
    /// Intervals between two levers that one run of a gradient moves: 1 or [`APART`].
    pub apart: Cell<usize>,
    /// Looks so far, by levels and number of replications. The goals must not change once there is one.
    pub kept: RefCell<BTreeMap<Vec<u32>, BTreeMap<u64, Seen>>>,
}

impl Trial<'_> {
    /// A seed for a purpose: far from the one that the search uses.
    pub(crate) fn seed_for(&self, purpose: u64) -> u64 {
        self.planner.seed ^ purpose.wrapping_mul(0xD1B5_4A32_D192_ED03).rotate_left(23)
    }

    /// So many replications of a staffed scenario.
    pub(crate) fn part(&self, staffed: Scenario, seed: u64, replications: u64) -> Result<Part, Halt> {
        Ok(self.run(&[], staffed, seed, 0..replications)?.part)
    }

    /// These replications of a staffed scenario, summed for the goals.
    pub(crate) fn run(&self, goals: &[Goal], staffed: Scenario, seed: u64, numbers: Range<u64>) -> Result<Run, Halt> {
        let setup = self.planner.setup(staffed);
        let setup = setup.map_err(|error| Halt::Fault(PlanError::Setup(error)))?.by_demand();
        let (mut run, wanted) = (Run::new(&setup, goals), numbers.end - numbers.start);
        run.play(&setup, goals, self.planner.crew, seed, numbers);
        let played = run.part.rows().len() as u64;
        self.played.set(self.played.get() + played);
        if played < wanted { Err(Halt::Stopped) } else { Ok(run) }
    }

    /// What a plan's levels give.
    pub(crate) fn play(&self, goals: &[Goal], levels: &[u32], seed: u64, replications: u64) -> Result<Seen, Halt> {
        let run = self.run(goals, self.levers.on(self.planner.scenario, levels), seed, 0..replications)?;
        Ok(Seen::new(goals, self.levers, &run))
    }

    /// A look of the search, with its first so many replications.
    pub(crate) fn look(&self, goals: &[Goal], levels: &[u32], replications: u64) -> Result<Seen, Halt> {
        let mut kept = self.kept.borrow_mut();
        let kept = kept.entry(levels.to_vec()).or_default();
        let (had, mut seen) = kept.range(..=replications).next_back().map(|(had, seen)| (*had, seen.clone())).unwrap_or_default();
        if had < replications {
            let run = self.run(goals, self.levers.on(self.planner.scenario, levels), self.planner.seed, had..replications)?;
            seen.extend(had, &Seen::new(goals, self.levers, &run), replications - had);
            kept.insert(replications, seen.clone());
        }
        Ok(seen)
    }

    /// What one more (`up`), or one that is there already, is worth to each goal, on average over a step.
    pub(crate) fn gains(&self, goals: &[Goal], levels: &[u32], replications: u64, step: &[u32], up: bool) -> Result<Gains, Halt> {
        let seen = self.look(goals, levels, replications)?;
        let levers = self.levers;
        let mut gains: Gains = vec![Vec::new(); levers.count()];
        let apart = self.apart.get().min(levers.intervals);
        let moved = |lever: usize| {
            let level = if up { levels[lever].saturating_add(step[lever]) } else { levels[lever].saturating_sub(step[lever]) };
            levers.within(lever, level)
        };
        for (group, first) in (0..levers.groups).flat_map(|group| (0..apart).map(move |first| (group, first))) {
            let mut other = levels.to_vec();
            for interval in (first..levers.intervals).step_by(apart) {
                let lever = levers.agents(group, interval);
                other[lever] = moved(lever);
            }
            if other == levels {
                continue;
            }
            let found = self.look(goals, &other, replications)?;
            // The interval whose lever answers for what happened in this one.
            let owner = |place: usize| {
                if apart == 1 {
                    return Some(place);
                }
                let behind = (place + 1 + apart - first) % apart;
                let at = if levers.intervals <= APART { Some(first) } else { (place + 1).checked_sub(behind) };
                at.filter(|at| *at < levers.intervals)
            };
            for (g, goal) in goals.iter().enumerate() {
                let mut won = BTreeMap::new();
                let mut credit = |place: usize, more: f64| {
                    if let Some(interval) = owner(place) {
                        *won.entry(levers.agents(group, interval)).or_insert(0.0) += more;
                    }
                };
                match goal.interval {
                    Some(interval) => {
                        credit(levers.place(interval), goal.surplus(&found.sums[g]) - goal.surplus(&seen.sums[g]));
                    }
                    None => (0..levers.intervals).for_each(|at| credit(at, found.places[g][at] - seen.places[g][at])),
                }
                for (lever, won) in won {
                    let gain = won / (f64::from(other[lever]) - f64::from(levels[lever]));
                    if gain.is_finite() && gain > 0.0 {
                        gains[lever].push((g, gain));
                    }
                }
            }
        }
        Ok(gains)
    }
}
