//! The search for everybody's weeks.
//!
//! Each sweep gives every person in turn their best week at the present prices, and then moves the prices towards the short slots.
//! In each cycle the slope starts flat, which finds the peaks that decide the cost as a linear program would, and steepens until no
//! slot is left short. The best roster by true prices is kept. Steps are counted, never timed, so every machine gets the same roster.

use super::coverage::{Coverage, Row};
use super::problem::{Member, Problem, Random};
use super::week::{DaySets, Weeks};

/// Sweeps of one cycle at most. Several short cycles find more than a long one.
const CYCLE_SWEEPS: usize = 100;
/// The slope in a cycle's first sweep, and in the last sweep of one cycle after another. Small teams need the steep ones.
const SLOPE_FIRST: f64 = 0.5;
const SLOPES_LAST: [f64; 4] = [12.0, 6.0, 24.0, 8.0];
/// A price moves by this part of the slope for each agent too few or too many.
const STEP: f64 = 0.3;
/// Shifts' values are blurred by this part of the slope, so that people also move between nearly equal weeks.
const NOISE: f64 = 0.5;
/// Sweeps at true prices that finish a cycle.
const FINAL_SWEEPS: usize = 3;

/// See the module.
pub(super) struct Search<'a> {
    problem: &'a Problem,
    pub(super) coverage: Coverage<'a>,
    /// The named people, then the unnamed ones.
    pub(super) members: Vec<Member>,
    weeks: Weeks<'a>,
    /// By terms and week.
    day_sets: Vec<Vec<DaySets>>,
    random: Random,
}

impl<'a> Search<'a> {
    pub(super) fn new(problem: &'a Problem, rows: Vec<Row>) -> Self {
        let named = (0..problem.people.len()).filter(|terms| !problem.people[*terms].is_unnamed);
        Self {
            problem,
            coverage: Coverage::new(problem, rows),
            members: named.map(|terms| Member { terms, days: vec![None; problem.days] }).collect(),
            weeks: Weeks::new(problem),
            day_sets: vec![vec![None; problem.weeks()]; problem.people.len()],
            random: Random::default(),
        }
    }

    /// Improves the roster for the rows' present need, in so many sweeps at most. Two cycles in a row without a gain end it.
    pub(super) fn run(&mut self, sweeps: usize, is_stopped: &dyn Fn() -> bool) {
        let cycles = sweeps.div_ceil(CYCLE_SWEEPS);
        let mut in_vain = 0;
        for last in SLOPES_LAST.iter().cycle().take(cycles) {
            let before = self.price();
            self.cycle(sweeps / cycles, *last, is_stopped);
            in_vain = if self.price() < before - self.problem.wish() { 0 } else { in_vain + 1 };
            if in_vain == 2 {
                break;
            }
        }
    }

    fn cycle(&mut self, sweeps: usize, last_slope: f64, is_stopped: &dyn Fn() -> bool) {
        let mut best = (self.price(), self.members.clone());
        for sweep in (0..sweeps).take_while(|_| !is_stopped()) {
            let part = sweep as f64 / sweeps as f64;
            let slope = SLOPE_FIRST + (last_slope - SLOPE_FIRST) * part * part;
            self.coverage.reprice(if sweep == 0 { 0.0 } else { STEP * slope }, Some(slope));
            self.weeks.noise = NOISE * slope;
            self.sweep();
            let price = self.price();
            if price < best.0 {
                best = (price, self.members.clone());
            }
        }
        self.restore(best.1);
        self.coverage.reprice(0.0, None);
        self.weeks.noise = 0.0;
        (0..FINAL_SWEEPS).take_while(|_| !is_stopped()).for_each(|_| self.sweep());
    }

    pub(super) fn restore(&mut self, members: Vec<Member>) {
        let old = std::mem::replace(&mut self.members, members);
        for (members, agents) in [(&old, -1), (&self.members, 1)] {
            for member in members {
                let group = self.problem.people[member.terms].group;
                member.days.iter().flatten().for_each(|job| self.coverage.add(group, job, agents));
            }
        }
    }

    fn price(&self) -> f64 {
        self.coverage.price() + self.members.iter().map(|member| self.problem.price(member)).sum::<f64>()
    }

    fn sweep(&mut self) {
        let problem = self.problem;
        let mut order: Vec<usize> = (0..self.members.len()).collect();
        (1..order.len()).for_each(|at| order.swap(at, self.random.below(at + 1)));
        order.into_iter().for_each(|member| self.replan(member));
        // A group without names grows for as long as one more person pays.
        for terms in (0..problem.people.len()).filter(|terms| problem.people[*terms].is_unnamed) {
            while self.members.len() < problem.people_max {
                self.members.push(Member { terms, days: vec![None; problem.days] });
                self.replan(self.members.len() - 1);
                if self.members.last().is_some_and(Member::is_idle) {
                    break;
                }
            }
        }
        self.members.retain(|member| !(problem.people[member.terms].is_unnamed && member.is_idle()));
    }

    fn replan(&mut self, member: usize) {
        let member = &mut self.members[member];
        for (week, sets) in self.day_sets[member.terms].iter_mut().enumerate() {
            self.weeks.replan(&mut self.coverage, member, week, sets, &mut self.random);
        }
    }
}
