//! Targets as goals: each a surplus of contacts that must not be negative.
//!
//! "At least 80 % of the offered served within 20 s" is "served within, less 0.8 times offered, is at least 0 on average": a figure that adds
//! up over intervals, whose error over replications is known, and that a linear program can hold. A target for each interval or day is
//! as many goals, and so is an occupancy cap. One goal stands by itself: where everybody is followed to the end, nobody may be left whom no agent can serve any more.
//!
//! Nothing here knows how contacts come to be counted: sums are read from a run's [`Part`].

use crate::levers::Levers;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use tidegate_sim::floor::{Replication, Setup};
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::{Crew, PairSums, Part, RunConfig};
use tidegate_sim::scenario::{AtEnd, Over, Scenario, Target};

const DAY_MS: u64 = 86_400_000;
/// Spare agent time that weighs as much as one contact, so that an occupancy cap is on the scale of the other goals.
const CONTACT_MS: f64 = 300_000.0;
/// A usual share of idle time, which gives an occupancy cap a tolerance like that of the other goals.
const IDLE_SHARE: f64 = 0.15;

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Measure {
    ServedWithin,
    Abandoned,
    WaitMs,
    LeftOver,
    Occupancy,
}

/// See the module.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Goal {
    /// The target's place in the plan; none for the one that nobody asked for.
    pub target: Option<usize>,
    pub demand: Option<usize>,
    measure: Measure,
    bound: f64,
    /// The grid's interval in which contacts ask; all of them without one.
    pub interval: Option<usize>,
    /// The grid's intervals of one day, where the scenario has several days.
    pub day: Option<Range<usize>>,
}

/// The grid's intervals by calendar day. A scenario of up to 24 hours is one day, even across midnight.
fn days(scenario: &Scenario, intervals: usize) -> Vec<Option<Range<usize>>> {
    if scenario.length.whole_ms() <= DAY_MS {
        return vec![None];
    }
    let day =
        |interval: &usize| (u64::from(scenario.start.seconds()) * 1_000 + *interval as u64 * scenario.grid.whole_ms()) / DAY_MS;
    let all: Vec<usize> = (0..intervals).collect();
    all.chunk_by(|a, b| day(a) == day(b)).map(|same| Some(same[0]..same[0] + same.len())).collect()
}

/// The goals of a scenario's plan.
pub(crate) fn goals(scenario: &Scenario, targets: &[Target], intervals: usize, max_occupancy: Option<f64>) -> Vec<Goal> {
    let mut goals = Vec::new();
    for (i, target) in targets.iter().enumerate() {
        let (measure, bound) = match (target.served_within, target.abandoned, target.wait) {
            (Some(share), ..) => (Measure::ServedWithin, share),
            (_, Some(share), _) => (Measure::Abandoned, share),
            (.., wait) => (Measure::WaitMs, wait.unwrap_or_default().ms()),
        };
        let demand = target.demand.as_ref().and_then(|name| scenario.demand.iter().position(|demand| demand.name == *name));
        let goal = |interval, day| Goal { target: Some(i), demand, measure, bound, interval, day };
        match target.over {
            Over::Day => goals.extend(days(scenario, intervals).into_iter().map(|day| goal(None, day))),
            Over::Interval => goals.extend((0..intervals).map(|at| goal(Some(at), None))),
        }
    }
    if let Some(bound) = max_occupancy {
        let cap = |at| Goal { target: None, demand: None, measure: Measure::Occupancy, bound, interval: Some(at), day: None };
        goals.extend((0..intervals).map(cap));
    }
    if scenario.at_end == AtEnd::Finish {
        goals.push(Goal::left_over(None, 0.0));
    }
    goals
}

impl Goal {
    /// At most this share of the contacts is still waiting when the last agent has gone.
    pub(crate) fn left_over(demand: Option<usize>, bound: f64) -> Self {
        Self { target: None, demand, measure: Measure::LeftOver, bound, interval: None, day: None }
    }

    pub(crate) fn is_left_over(&self) -> bool {
        self.measure == Measure::LeftOver
    }

    pub(crate) fn is_occupancy(&self) -> bool {
        self.measure == Measure::Occupancy
    }

    /// Factors on numerator and denominator whose sum is the surplus, in contacts.
    fn factors(&self) -> (f64, f64) {
        match self.measure {
            Measure::ServedWithin => (1.0, -self.bound),
            Measure::Abandoned => (-1.0, self.bound),
            Measure::WaitMs => (-1.0 / self.bound, 1.0),
            Measure::LeftOver => (-1.0, self.bound),
            Measure::Occupancy => (-1.0 / CONTACT_MS, self.bound / CONTACT_MS),
        }
    }

    /// Mean surplus a replication.
    pub(crate) fn surplus(&self, sums: &PairSums) -> f64 {
        let (x, y) = self.factors();
        if sums.n == 0 { 0.0 } else { (x * sums.x as f64 + y * sums.y as f64) / sums.n as f64 }
    }

    /// Standard error of the mean surplus; none from one replication.
    pub(crate) fn error(&self, sums: &PairSums) -> Option<f64> {
        let (x, y) = self.factors();
        let (n, mean) = (sums.n as f64, self.surplus(sums));
        let squares = x * x * sums.xx as f64 + 2.0 * x * y * sums.xy as f64 + y * y * sums.yy as f64;
        (sums.n >= 2).then(|| ((squares - n * mean * mean).max(0.0) / (n - 1.0) / n).sqrt())
    }

    /// The surplus that is there with all but this probability of error.
    pub(crate) fn at_least(&self, sums: &PairSums, error: f64) -> f64 {
        let freedom = sums.n.saturating_sub(1).max(1) as f64;
        self.error(sums).map_or(f64::NEG_INFINITY, |deviation| self.surplus(sums) - t_quantile(1.0 - error, freedom) * deviation)
    }

    /// What it tolerates in a replication, in the unit of its surplus: the late or abandoned contacts, or the waiting.
    pub(crate) fn tolerance(&self, sums: &PairSums) -> f64 {
        let share = match self.measure {
            Measure::ServedWithin => 1.0 - self.bound,
            Measure::Abandoned | Measure::LeftOver => self.bound,
            Measure::WaitMs => 1.0,
            Measure::Occupancy => IDLE_SHARE / CONTACT_MS,
        };
        share * sums.y as f64 / sums.n.max(1) as f64
    }

    /// Whether anybody counts for it.
    pub(crate) fn counts(&self, sums: &PairSums) -> bool {
        self.measure == Measure::LeftOver || sums.y > 0
    }

    /// What a target's figure is multiplied by for people: waits are counted in milliseconds and told in seconds.
    pub(crate) fn scale(&self) -> f64 {
        if self.measure == Measure::WaitMs { 0.001 } else { 1.0 }
    }

    fn of_row(&self, row: &Replication) -> (u64, u64) {
        let demands = row.demands.iter().enumerate().filter(|(d, _)| self.demand.is_none_or(|demand| demand == *d));
        demands.fold((0, 0), |(x, y), (_, demand)| {
            let counts = &demand.counts;
            let more = match self.measure {
                Measure::ServedWithin => counts.served_within,
                Measure::Abandoned => counts.abandoned,
                Measure::WaitMs => counts.wait_ms,
                Measure::LeftOver => demand.open,
                Measure::Occupancy => 0,
            };
            (x + more, y + counts.offered)
        })
    }

    fn of_interval(&self, part: &Part, interval: usize) -> PairSums {
        let series = match self.demand {
            Some(demand) => part.by_demand().get(demand),
            None => Some(part.series()),
        };
        let Some(sums) = series.and_then(|series| series.intervals.get(interval)) else { return PairSums::default() };
        match self.measure {
            Measure::ServedWithin => sums.served_within,
            Measure::Abandoned => sums.abandoned,
            Measure::WaitMs => sums.wait_ms,
            // Agents who finish their last contact after closing time are fully occupied, and no more agents are needed for that.
            Measure::Occupancy if sums.offered.x > 0 => sums.busy_ms,
            Measure::Occupancy | Measure::LeftOver => PairSums::default(),
        }
    }
}

/// Replications of one staffing.
pub(crate) struct Run {
    pub part: Part,
    /// By goal: the sums of its day. A day's intervals are correlated, so its variance cannot be had from theirs.
    days: Vec<PairSums>,
}

impl Run {
    pub(crate) fn new(setup: &Setup, goals: &[Goal]) -> Self {
        Self { part: Part::new(setup), days: vec![PairSums::default(); goals.len()] }
    }

    /// Adds the replications of these numbers, or the first of them if the crew is stopped.
    pub(crate) fn play(&mut self, setup: &Setup, goals: &[Goal], crew: &dyn Crew, seed: u64, numbers: Range<u64>) {
        let config = RunConfig { seed, replications: 0, antithetic: false, precision: None, shard: (1, 1) };
        let by_day = goals.iter().any(|goal| goal.day.is_some());
        let days = Mutex::new(&mut self.days);
        let play = |part: &mut Part, number: u64| {
            if !by_day {
                return part.play(setup, &config, number);
            }
            let mut one = Part::new(setup);
            one.play(setup, &config, number);
            for (goal, sums) in goals.iter().zip(days.lock().unwrap_or_else(PoisonError::into_inner).iter_mut()) {
                let each = goal.day.clone().into_iter().flatten().map(|interval| goal.of_interval(&one, interval));
                let (x, y) = each.fold((0, 0), |(x, y), interval| (x + interval.x as u64, y + interval.y as u64));
                sums.add(x, y);
            }
            part.merge(one);
        };
        for part in crew.play(&numbers.collect::<Vec<_>>(), &|| Part::new(setup), &play) {
            self.part.merge(part);
        }
    }
}

/// What a run says of the goals.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    /// Numerator and denominator of each goal over the replications.
    pub sums: Vec<PairSums>,
    /// Mean surplus of each goal by the plan's interval in which contacts asked: where a goal of the whole scenario is won and lost.
    pub places: Vec<Vec<f64>>,
}

impl Seen {
    pub(crate) fn new(goals: &[Goal], levers: &Levers, run: &Run) -> Self {
        let part = &run.part;
        let read = |(goal, of_day): (&Goal, &PairSums)| match goal.interval {
            Some(interval) => (goal.of_interval(part, interval), Vec::new()),
            None => {
                let mut sums = PairSums::default();
                match goal.day {
                    Some(_) => sums = *of_day,
                    None => part.rows().iter().map(|row| goal.of_row(row)).for_each(|(x, y)| sums.add(x, y)),
                }
                let mut places = vec![0.0; levers.intervals];
                for interval in goal.day.clone().unwrap_or(0..part.series().intervals.len()) {
                    places[levers.place(interval)] += goal.surplus(&goal.of_interval(part, interval));
                }
                if goal.measure == Measure::LeftOver {
                    places[levers.intervals - 1] = goal.surplus(&sums);
                }
                (sums, places)
            }
        };
        let (sums, places) = goals.iter().zip(&run.days).map(read).unzip();
        Self { sums, places }
    }

    /// Adds further replications of the same staffing, places included; each side has so many replications.
    pub(crate) fn extend(&mut self, mine: u64, other: &Self, theirs: u64) {
        let weight = theirs as f64 / (mine + theirs) as f64;
        for (place, other) in self.places.iter_mut().flatten().zip(other.places.iter().flatten()) {
            *place += weight * (other - *place);
        }
        self.merge(other);
    }

    /// Adds the replications of another run with the same staffing and other seeds; places stay those of the first.
    pub(crate) fn merge(&mut self, other: &Self) {
        if self.sums.is_empty() {
            self.clone_from(other);
        } else {
            self.sums.iter_mut().zip(&other.sums).for_each(|(mine, theirs)| mine.merge(theirs));
        }
    }
}
