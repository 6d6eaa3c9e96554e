//! The requirement for work with a deadline, such as mail. It needs enough hours before the deadline, not an agent in every interval.
//!
//! Shifts are laid out as late as the deadline allows, in the daytime if possible. Each needs the agents for what has come until its
//! end. Nobody has to cover their breaks.

use super::problem::{Problem, Start};

/// The preferred start, in minutes of the day, and how far from it a start still counts as daytime.
const DAYTIME: (u32, u32) = (9 * 60, 2 * 60);
/// The part of the deadline, and the most hours, for which work may lie with nobody on shift.
const UNATTENDED: (f64, f64) = (2.0 / 3.0, 16.0);
/// The agents on top of the work, before any simulation.
const RESERVE: f64 = 0.1;

/// One row's work with a deadline.
#[derive(Clone, Debug)]
pub(super) struct Deadline {
    /// The agent slots of work that have come before each slot, and before the end.
    arrived: Vec<f64>,
    unattended: usize,
    /// The work that may lie longer than that, without missing the target.
    tolerated: f64,
    /// The shifts that the row's groups may work, each with its daytime flag and the slots in which it is surely on the queues.
    shifts: Vec<(Start, bool, Vec<usize>)>,
    /// The share by which simulation has corrected it.
    margin: f64,
    /// By slot.
    pub agents: Vec<f64>,
}

impl Deadline {
    /// `work` has the agent slots that come in each slot, and `late_share` is the share that may miss the deadline.
    pub(crate) fn new<'a>(
        problem: &Problem,
        starts: impl Iterator<Item = &'a Start>,
        work: &[f64],
        within_s: f64,
        late_share: f64,
    ) -> Self {
        let mut arrived = vec![0.0];
        work.iter().for_each(|more| arrived.push(arrived[arrived.len() - 1] + more));
        let shift = |start: &Start| {
            let may_be_off = |slot: &usize| {
                start.breaks.iter().any(|window| {
                    let shape = problem.shapes[window.shape];
                    (window.earliest..window.earliest + shape.leeway + shape.lasts).contains(&(slot - start.from))
                })
            };
            let is_daytime = problem.clocks[start.clock].abs_diff(DAYTIME.0) <= DAYTIME.1;
            (start.clone(), is_daytime, (start.from..start.until.min(work.len())).filter(|slot| !may_be_off(slot)).collect())
        };
        let mut deadline = Self {
            tolerated: late_share / 2.0 * arrived[work.len()] / problem.days.max(1) as f64,
            arrived,
            unattended: ((within_s / 3_600.0 * UNATTENDED.0).min(UNATTENDED.1) * problem.slots_an_hour) as usize,
            shifts: starts.filter(|start| start.from < work.len()).map(shift).collect(),
            margin: 0.0,
            agents: Vec::new(),
        };
        deadline.adjust(problem, 0.0, 0.0);
        deadline
    }

    /// Changes the margin, which stays at or above `least`, and lays the shifts out again.
    pub(crate) fn adjust(&mut self, problem: &Problem, by: f64, least: f64) {
        self.margin = (self.margin + by).clamp(least, 4.0);
        let slots = self.arrived.len() - 1;
        let tolerated = self.tolerated / (1.0 + 4.0 * self.margin.max(0.0));
        self.agents = vec![0.0; slots];
        let mut done = 0;
        // Work that comes after the last shift is the next period's.
        while let Some(due) = (done..slots).find(|slot| self.arrived[slot + 1] - self.arrived[done] > tolerated) {
            let later = || self.shifts.iter().filter(|(start, ..)| start.until > done.max(due));
            let in_time = later().filter(|(start, ..)| (done..=due + self.unattended).contains(&start.from));
            let best = in_time.max_by_key(|(start, is_daytime, _)| {
                let distance = problem.clocks[start.clock].abs_diff(DAYTIME.0);
                (
                    is_daytime.then_some((start.day, u32::MAX - distance)),
                    start.from.min(due.max(slots - (start.until - start.from).min(slots))),
                    start.until.min(slots),
                    usize::MAX - start.from,
                )
            });
            let soonest = || later().min_by_key(|(start, ..)| (start.from.max(done), usize::MAX - start.until));
            let Some((start, _, on_queue)) = best.or_else(soonest) else { break };
            let until = start.until.min(slots);
            let breaks: usize = start.breaks.iter().map(|window| problem.shapes[window.shape].lasts).sum();
            let worked = (until - start.from.max(done)).saturating_sub(breaks).max(1);
            let agents = (self.arrived[until] - self.arrived[done]) * (1.0 + RESERVE + self.margin) / worked as f64;
            on_queue.iter().filter(|slot| **slot >= done).for_each(|slot| self.agents[*slot] = agents);
            done = until;
        }
    }
}
