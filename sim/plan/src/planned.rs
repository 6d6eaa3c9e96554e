//! What a plan is: agents by group and interval, what they cost, and what was seen of each target, with intervals.
//!
//! Everything here is data, the same bytes for the same question on every machine and any number of threads; `digest` is BLAKE3 over
//! the rest.

use crate::Staffing;
use crate::goal::{Goal, Seen};
use serde::Serialize;
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::Figure;
use tidegate_sim::scenario::{Plan, Scenario, Target};

/// How a plan ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// Its targets hold with the stated confidence on customers that no search has seen.
    Shown,
    /// The best found; what was played does not show that the targets hold.
    NotShown,
    /// Somebody wanted the best so far; it was not judged.
    Stopped,
}

/// A target, or one interval's part of it, as it was seen.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Held {
    /// The target's place in the plan's list.
    pub target: usize,
    /// Beginning of the interval or day in seconds; none for the whole scenario.
    pub from_s: Option<f64>,
    /// What was asked for: a share, or seconds.
    pub asked: f64,
    /// What was seen: a share, or seconds.
    pub seen: Figure,
    /// What it is at worst, with the confidence of the judgement.
    pub at_worst: Option<f64>,
    /// Whether that is good enough.
    pub holds: bool,
}

/// A group's agents.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct GroupPlan {
    /// The group.
    pub name: String,
    /// Agents in each interval.
    pub agents: Vec<u32>,
    /// The same before rounding: surplus between whole numbers is interpolated. Add these over groups or days, and round once.
    pub fractional: Vec<f64>,
    /// Paid hours.
    pub hours: f64,
    /// Their cost.
    pub cost: f64,
}

/// An AI pool's slots.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PoolPlan {
    /// The pool.
    pub name: String,
    /// Its slots.
    pub slots: u32,
    /// Their cost.
    pub cost: f64,
}

/// A rule of thumb beside the plan.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Compared {
    /// Its name.
    pub name: String,
    /// Cost of what it asks for,
    pub cost: f64,
    /// what that gives, target by target (the worst interval of each),
    pub targets: Vec<Held>,
    /// whether that holds,
    pub holds: bool,
    /// and its cost once agents are added, or taken off, until it does; none when no multiple of it does.
    pub cost_when_it_holds: Option<f64>,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Planned {
    /// The scenario's name.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// How it ended.
    pub standing: Standing,
    /// The stated confidence.
    pub confidence: f64,
    /// Length of an interval in seconds.
    pub interval_s: f64,
    /// Cost in all.
    pub cost: f64,
    /// Agents.
    pub groups: Vec<GroupPlan>,
    /// Slots that were chosen.
    pub pools: Vec<PoolPlan>,
    /// Every target, interval by interval where it is asked for so.
    pub targets: Vec<Held>,
    /// Rules of thumb.
    pub compared: Vec<Compared>,
    /// Replications played in all.
    pub replications: u64,
    /// Over all of the above.
    pub digest: String,
}

impl Planned {
    /// Agents by group and interval.
    pub fn staffing(&self) -> Staffing<u32> {
        let interval = tidegate_sim::scenario::Span::from_seconds(self.interval_s).unwrap_or_default();
        Staffing { interval, agents: self.groups.iter().map(|group| group.agents.clone()).collect() }
    }

    /// The scenario with these agents and slots, ready to be simulated.
    pub fn on(&self, scenario: &Scenario) -> Scenario {
        self.staffing().on(&self.slotted(scenario))
    }

    /// The scenario with these slots and its own agents.
    pub fn slotted(&self, scenario: &Scenario) -> Scenario {
        let mut slotted = scenario.clone();
        for pool in &self.pools {
            slotted.ai.iter_mut().filter(|there| there.name == pool.name).for_each(|there| there.slots = pool.slots);
        }
        slotted
    }

    /// The worst interval of each target.
    pub fn worst(&self) -> Vec<Held> {
        worst(&self.targets)
    }

    pub(crate) fn sealed(mut self) -> Self {
        self.digest.clear();
        let text = serde_json::to_vec(&self).expect("numbers and names are JSON");
        self.digest = blake3::hash(&text).to_hex().to_string();
        self
    }
}

/// The worst interval of each target: by how far it is from what was asked, in its own unit.
pub fn worst(held: &[Held]) -> Vec<Held> {
    let mut worst: Vec<Held> = Vec::new();
    for one in held {
        match worst.iter_mut().find(|other| other.target == one.target) {
            Some(other) => {
                let short = |held: &Held| (!held.holds, held.at_worst.map_or(f64::INFINITY, |at| (at - held.asked).abs()));
                // Of two that hold the nearer is worse, of two that do not the farther.
                let (new, old) = (short(one), short(other));
                let worse = if new.0 == old.0 { (new.1 > old.1) == new.0 } else { new.0 };
                if worse {
                    *other = one.clone();
                }
            }
            None => worst.push(one.clone()),
        }
    }
    worst
}

/// What was seen of the goals, judged with this probability of error.
pub(crate) fn held(scenario: &Scenario, plan: &Plan, goals: &[Goal], seen: &Seen, error: f64) -> Vec<Held> {
    let goals = goals.iter().zip(&seen.sums).filter(|(goal, sums)| goal.counts(sums));
    let one = |(goal, sums): (&Goal, &tidegate_sim::run::PairSums)| {
        let target = goal.target?;
        let figure = sums.ratio(goal.scale());
        let freedom = sums.n.saturating_sub(1).max(1) as f64;
        let half = figure.half_width().map(|half| half * t_quantile(1.0 - error, freedom) / t_quantile(0.975, freedom));
        let (asked, side) = asked(&plan.target[target]);
        Some(Held {
            target,
            from_s: goal
                .interval
                .or(goal.day.as_ref().map(|day| day.start))
                .map(|interval| interval as f64 * scenario.grid.seconds()),
            asked,
            seen: figure,
            at_worst: figure.mean.zip(half).map(|(mean, half)| mean + side * half),
            holds: goal.at_least(sums, error) >= 0.0,
        })
    };
    goals.filter_map(one).collect()
}

/// What a target asks for, and on which side of the mean its worst lies.
fn asked(target: &Target) -> (f64, f64) {
    match (target.served_within, target.abandoned, target.wait) {
        (Some(share), ..) => (share, -1.0),
        (_, Some(share), _) => (share, 1.0),
        (.., wait) => (wait.unwrap_or_default().seconds(), 1.0),
    }
}
