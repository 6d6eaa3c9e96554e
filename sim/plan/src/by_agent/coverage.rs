//! Agents on the queues against the requirement, and what one more is worth in each slot.
//!
//! While the search runs, a slot's worth is that of an augmented Lagrangian: a price that rises as long as the slot is short, and a
//! slope that makes each further agent worth less. Without a slope, worth is the true price of understaffing.

use super::problem::{Job, Problem};

/// What a surplus agent is worth where staffing equals the requirement. It spreads hours that contracts ask for in proportion to need.
const SPREAD: f64 = 0.02;

/// Some groups that must together have so many agents on the queues.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) groups: Vec<usize>,
    /// Whether no other row has all of these groups.
    pub(super) is_whole: bool,
    /// By slot, like the rest.
    pub(super) need: Vec<i32>,
    pub(super) staffed: Vec<i32>,
    price: Vec<f64>,
    worth: Vec<f64>,
}

/// See the module.
#[derive(Clone, Debug)]
pub(super) struct Coverage<'a> {
    problem: &'a Problem,
    pub(super) rows: Vec<Row>,
    slope: Option<f64>,
    /// By shift type and day: how many more may start it.
    pub(super) room: Vec<Vec<i64>>,
}

impl Row {
    /// `staffed` has the agents of kept shifts.
    pub(super) fn new(groups: Vec<usize>, is_whole: bool, staffed: Vec<i32>) -> Self {
        let slots = staffed.len();
        let price = vec![if is_whole { 1.0 } else { 0.0 }; slots];
        Self { groups, is_whole, need: vec![0; slots], staffed, price, worth: vec![0.0; slots] }
    }

    fn revalue(&mut self, problem: &Problem, slope: Option<f64>, slots: std::ops::Range<usize>) {
        let over = if self.is_whole { problem.over } else { 0.0 };
        for slot in slots {
            let (need, short) = (f64::from(self.need[slot]), f64::from(self.need[slot] - self.staffed[slot]));
            self.worth[slot] = match slope {
                Some(slope) if need > 0.0 => (self.price[slot] + slope * (short - 0.5)).max(-over),
                None if short > 0.0 => problem.under * (1.0 + (short - 1.0) / need),
                _ => SPREAD * need / (need - short + 1.0) - over,
            };
        }
    }
}

impl<'a> Coverage<'a> {
    pub(super) fn new(problem: &'a Problem, rows: Vec<Row>) -> Self {
        Self { problem, rows, slope: None, room: problem.room.clone() }
    }

    /// Adds a shift (`agents` is 1) or takes it away (-1).
    pub(super) fn add(&mut self, group: usize, job: &Job, agents: i32) {
        let (problem, start) = (self.problem, &self.problem.starts[job.start]);
        self.room[start.kind][start.day] -= i64::from(agents);
        for row in self.rows.iter_mut().filter(|row| row.groups.contains(&group)) {
            row.staffed[start.from..start.until].iter_mut().for_each(|staffed| *staffed += agents);
            for (at, window) in job.breaks.iter().zip(&start.breaks) {
                row.staffed[*at..at + problem.shapes[window.shape].lasts].iter_mut().for_each(|staffed| *staffed -= agents);
            }
            row.revalue(problem, self.slope, start.from..start.until);
        }
    }

    /// Fills `sums` with what one more of a group is worth from the first of these slots up to each of them.
    pub(super) fn sum_worth(&self, group: usize, slots: std::ops::Range<usize>, sums: &mut [f64]) {
        sums[slots.start..=slots.end].fill(0.0);
        let sums = &mut sums[slots.start + 1..=slots.end];
        for row in self.rows.iter().filter(|row| row.groups.contains(&group)) {
            sums.iter_mut().zip(&row.worth[slots.clone()]).for_each(|(sum, worth)| *sum += worth);
        }
        let mut so_far = 0.0;
        for sum in sums {
            so_far += *sum;
            *sum = so_far;
        }
    }

    /// Raises the prices of short slots and lowers those of the others, by `step` for each agent, and sets the slope.
    pub(super) fn reprice(&mut self, step: f64, slope: Option<f64>) {
        self.slope = slope;
        for row in &mut self.rows {
            let least = if row.is_whole { -self.problem.over } else { 0.0 };
            for ((price, need), staffed) in row.price.iter_mut().zip(&row.need).zip(&row.staffed) {
                *price = (*price + step * f64::from(need - staffed)).clamp(least, self.problem.under);
            }
            row.revalue(self.problem, slope, 0..self.problem.slots);
        }
    }

    /// The true price of the agents too few and too many. Each further agent who is missing from a slot costs more, so that a
    /// shortage is shared in proportion to need.
    pub(super) fn price(&self) -> f64 {
        let of_row = |row: &Row| -> f64 {
            let of_slot = |(need, staffed): (&i32, &i32)| match f64::from(need - staffed) {
                short if short > 0.0 => self.problem.under * short * (1.0 + 0.5 * (short - 1.0) / f64::from(*need)),
                short if row.is_whole => -short * self.problem.over,
                _ => 0.0,
            };
            row.need.iter().zip(&row.staffed).map(of_slot).sum()
        };
        self.rows.iter().map(of_row).sum()
    }
}
