//! The best week for one person, while everybody else's shifts stay.
//!
//! Every possible shift is valued with its breaks where they are missed least. A few ranges of start times are then searched by
//! branch and bound over working days and shift lengths: the most promising ones, the person's present one, and one at random.

use super::coverage::Coverage;
use super::problem::{BARRED, FIRST_DAY, Job, Member, Problem, Random, Terms};
use std::ops::{Range, RangeInclusive};

/// Sets of a week's days.
const DAY_SETS: usize = 128;
/// Nodes of branch and bound for one range of start times.
const NODES_MAX: u32 = 1_000;
/// Without a rule for start times, ranges of so many minutes are searched too. Within them rest is seldom an obstacle.
const NEAR_MIN: u32 = 240;
/// A smaller gain is rounding.
const GAIN_LEAST: f64 = 1e-6;

/// A start and its value.
type Valued = (f64, usize);
const NONE: Valued = (f64::NEG_INFINITY, 0);

/// The allowed sets of days, one bit each, and the working days of other weeks for which they were found.
pub(super) type DaySets = Option<(u64, u128)>;

/// Plans weeks; its vectors are working memory.
#[derive(Debug)]
pub(super) struct Weeks<'a> {
    problem: &'a Problem,
    /// The width of the random error that each shift's value gets.
    pub(super) noise: f64,
    /// Worth up to each slot.
    sums: Vec<f64>,
    /// By shape and earliest slot: what a break loses at least.
    losses: Vec<Vec<f64>>,
    /// By start.
    values: Vec<f64>,
    /// By clock, length and day of the week: the best start.
    best: Vec<[Valued; 7]>,
    /// By day of the week: what is tried, best first.
    choices: [Vec<Valued>; 7],
}

/// Branch and bound over the choices of some days.
struct Tree<'a> {
    problem: &'a Problem,
    choices: &'a [Vec<Valued>; 7],
    /// By set of days: the highest value, and the fewest and most minutes.
    bounds: [(f64, u32, u32); DAY_SETS],
    minutes: (u32, u32),
    nodes: u32,
    path: Vec<usize>,
    best: &'a mut (f64, Vec<usize>),
}

impl<'a> Weeks<'a> {
    pub(super) fn new(problem: &'a Problem) -> Self {
        Self {
            problem,
            noise: 0.0,
            sums: vec![0.0; problem.slots + 1],
            losses: vec![vec![0.0; problem.slots + 1]; problem.shapes.len()],
            values: vec![0.0; problem.starts.len()],
            best: vec![[NONE; 7]; problem.clocks.len() * problem.lengths.len()],
            choices: Default::default(),
        }
    }

    /// Gives a person the best week that is found, which but for noise is never worse than their present one.
    pub(super) fn replan(
        &mut self,
        coverage: &mut Coverage<'_>,
        member: &mut Member,
        week: usize,
        sets: &mut DaySets,
        random: &mut Random,
    ) {
        let (problem, terms) = (self.problem, &self.problem.people[member.terms]);
        let mut present = Vec::new();
        for job in member.days[problem.days_of(week)].iter_mut().filter_map(Option::take) {
            coverage.add(terms.group, &job, -1);
            present.push(job.start);
        }
        self.value(coverage, member, week, random);
        let others = member.working_days();
        let allowed = sets.filter(|(known, _)| *known == others).map_or_else(
            || (0..DAY_SETS).fold(0, |all, days| all | (u128::from(problem.allows_days(terms, week, others, days as u64)) << days)),
            |(_, allowed)| allowed,
        );
        *sets = Some((others, allowed));

        let (minutes, hire) = (terms.minutes[week], if others == 0 { problem.hire(terms) } else { 0.0 });
        let worked: u32 = present.iter().map(|start| problem.lengths[problem.starts[*start].length]).sum();
        let value = |worked: u32| -problem.below_minimum() * f64::from(minutes.0.saturating_sub(worked));
        let stay = present.iter().map(|start| self.values[*start]).sum::<f64>() + value(worked) - hire;
        let mut best = if stay > value(0) { (stay, present.clone()) } else { (value(0), Vec::new()) };
        for clocks in self.ranges(terms, week, &present, random) {
            self.choose(&clocks, if terms.same_start.is_none() { &present } else { &[] });
            let mut tree = Tree::new(problem, &self.choices, minutes, &mut best);
            // The nodes may run out, so no set of days is always the last.
            let shuffle = random.below(DAY_SETS);
            let sets = (0..DAY_SETS).map(|days| days ^ shuffle).filter(|days| *days != 0 && (allowed >> days) & 1 == 1);
            sets.for_each(|days| tree.descend(days, -hire, 0, 0));
        }
        for start in best.1 {
            let job = self.with_breaks(start);
            coverage.add(terms.group, &job, 1);
            member.days[problem.starts[start].day] = Some(job);
        }
    }

    /// Values the week's starts for a person who has no shift in it.
    fn value(&mut self, coverage: &Coverage<'_>, member: &Member, week: usize, random: &mut Random) {
        let (problem, terms, days) = (self.problem, &self.problem.people[member.terms], self.problem.days_of(week));
        let before = |day: usize| problem.starts.partition_point(|start| start.day < day);
        let starts = before(days.start)..before(days.end);
        let first = problem.starts[starts.clone()].iter().map(|start| start.from).min().unwrap_or(0);
        let end = problem.starts[starts.clone()].iter().map(|start| start.until).max().unwrap_or(0);
        coverage.sum_worth(terms.group, first..end, &mut self.sums);
        self.value_breaks(first..end);
        let shifts = |days: Range<usize>| member.days[days].iter().flatten().map(|job| &problem.starts[job.start]);
        let from = shifts(0..days.start).next_back().map_or(0, |last| last.until + problem.rest);
        let until = shifts(days.end..problem.days).next().map_or(usize::MAX, |next| next.from.saturating_sub(problem.rest));
        let (cost, wish) = (problem.costs[terms.group], problem.wish());
        self.best.fill([NONE; 7]);
        for at in starts {
            let (start, misses) = (&problem.starts[at], terms.misses[at]);
            if misses == BARRED || start.from < from || start.until > until || coverage.room[start.kind][start.day] <= 0 {
                continue;
            }
            let mut value = self.sums[start.until] - self.sums[start.from] - cost * start.paid as f64 - wish * f64::from(misses);
            for window in &start.breaks {
                value -= self.losses[window.shape][start.from + window.earliest];
            }
            value += self.noise * (random.below(1_024) as f64 / 1_024.0 - 0.5);
            self.values[at] = value;
            let line = start.clock * problem.lengths.len() + start.length;
            let best = &mut self.best[line][start.day - days.start];
            if value > best.0 {
                *best = (value, at);
            }
        }
    }

    /// Minima over sliding windows, by doubling. Test builds do not inline ranges, so the hottest loops count by hand.
    fn value_breaks(&mut self, slots: Range<usize>) {
        let sums = &self.sums[slots.start..=slots.end];
        for (shape, losses) in self.problem.shapes.iter().zip(&mut self.losses) {
            let losses = &mut losses[slots.start..slots.start + sums.len().saturating_sub(shape.lasts)];
            let (mut at, mut width) = (0, 1);
            while at < losses.len() {
                losses[at] = sums[at + shape.lasts] - sums[at];
                at += 1;
            }
            while width <= shape.leeway {
                let (mut at, step) = (0, width.min(shape.leeway + 1 - width));
                while at + step < losses.len() {
                    let later = losses[at + step];
                    losses[at] = if later < losses[at] { later } else { losses[at] };
                    at += 1;
                }
                width += step;
            }
        }
    }

    fn with_breaks(&self, start: usize) -> Job {
        let shift = &self.problem.starts[start];
        let breaks = shift.breaks.iter().map(|window| {
            let (shape, earliest) = (self.problem.shapes[window.shape], shift.from + window.earliest);
            let loss = |at: &usize| self.sums[at + shape.lasts] - self.sums[*at];
            (earliest..=earliest + shape.leeway).min_by(|a, b| loss(a).total_cmp(&loss(b))).unwrap_or(earliest)
        });
        Job { start, breaks: breaks.collect() }
    }

    /// The ranges of start times to search, in minutes of the day.
    fn ranges(&self, terms: &Terms, week: usize, present: &[usize], random: &mut Random) -> Vec<RangeInclusive<u32>> {
        let (problem, width) = (self.problem, terms.same_start.unwrap_or(NEAR_MIN));
        let mut ranked: Vec<Valued> = (0..problem.clocks.len()).map(|clock| (self.promise(terms, week, clock), clock)).collect();
        ranked.retain(|(promise, _)| promise.is_finite());
        ranked.sort_by(|a, b| b.0.total_cmp(&a.0));
        let any = ranked.get(random.below(ranked.len()));
        let mut inside: Vec<(u32, u32)> =
            ranked.iter().take(2).chain(any).map(|(_, clock)| (problem.clocks[*clock], problem.clocks[*clock])).collect();
        let mine = || present.iter().map(|start| problem.clocks[problem.starts[*start].clock]);
        inside.extend(mine().min().zip(mine().max()));
        let around = |(earliest, latest): (u32, u32)| {
            let spare = width.saturating_sub(latest - earliest);
            let before = spare * random.below(3) as u32 / 2;
            earliest.saturating_sub(before)..=latest + spare - before
        };
        let mut ranges: Vec<_> = inside.into_iter().map(around).collect();
        if terms.same_start.is_none() {
            ranges.insert(0, 0..=u32::MAX);
        }
        ranges
    }

    /// The value of the best days at one start time and one length, whichever days they are.
    fn promise(&self, terms: &Terms, week: usize, clock: usize) -> f64 {
        let (problem, (least, most)) = (self.problem, terms.minutes[week]);
        let kept = ((terms.kept_days >> (FIRST_DAY + 7 * week)) & 0x7f).count_ones();
        let days = terms.max_days.min(problem.in_seven_days).min(if terms.days_off_together { 5 } else { 7 }).saturating_sub(kept);
        let mut promise = f64::NEG_INFINITY;
        for (minutes, best) in problem.lengths.iter().zip(&self.best[clock * problem.lengths.len()..]) {
            if best.iter().all(|(value, _)| value.is_infinite()) {
                continue;
            }
            let mut values = best.map(|(value, _)| value);
            values.sort_unstable_by(|a, b| b.total_cmp(a));
            let mut sum = 0.0;
            for (value, days) in values.iter().zip(1..=days.max(1)).take_while(|(_, days)| days * minutes <= most) {
                sum += value;
                promise = promise.max(sum - problem.below_minimum() * f64::from(least.saturating_sub(days * minutes)));
            }
        }
        promise
    }

    /// Offers each day its best shift of each length within these start times, and the shifts of `also`.
    fn choose(&mut self, range: &RangeInclusive<u32>, also: &[usize]) {
        let (problem, lengths) = (self.problem, self.problem.lengths.len());
        let first = problem.clocks.partition_point(|clock| clock < range.start());
        let clocks = first..problem.clocks.partition_point(|clock| clock <= range.end());
        self.choices.iter_mut().for_each(Vec::clear);
        for length in 0..lengths {
            let mut best = [NONE; 7];
            for clock in clocks.clone() {
                for (best, other) in best.iter_mut().zip(&self.best[clock * lengths + length]) {
                    if other.0 > best.0 {
                        *best = *other;
                    }
                }
            }
            self.choices.iter_mut().zip(best).filter(|(_, best)| best.0.is_finite()).for_each(|(choices, best)| choices.push(best));
        }
        for start in also {
            let choices = &mut self.choices[problem.starts[*start].day % 7];
            if choices.iter().all(|(_, other)| other != start) {
                choices.push((self.values[*start], *start));
            }
        }
        self.choices.iter_mut().for_each(|choices| choices.sort_by(|a, b| b.0.total_cmp(&a.0)));
    }
}

impl<'a> Tree<'a> {
    fn new(problem: &'a Problem, choices: &'a [Vec<Valued>; 7], minutes: (u32, u32), best: &'a mut (f64, Vec<usize>)) -> Self {
        let mut bounds = [(0.0, 0, 0); DAY_SETS];
        for (day, choices) in choices.iter().enumerate() {
            let lengths = || choices.iter().map(|(_, start)| problem.lengths[problem.starts[*start].length]);
            let (top, shortest, longest) =
                (choices.first().unwrap_or(&NONE).0, lengths().min().unwrap_or(0), lengths().max().unwrap_or(0));
            let (without, with) = bounds.split_at_mut(1 << day);
            for ((value, least, most), with) in without.iter().zip(with) {
                *with = (value + top, least + shortest, most + longest);
            }
        }
        Self { problem, choices, bounds, minutes, nodes: 0, path: Vec::new(), best }
    }

    /// Chooses shifts for the remaining `days`, the first of which may start in the slot `rested`.
    fn descend(&mut self, days: usize, value: f64, worked: u32, rested: usize) {
        let (problem, (top, least, most)) = (self.problem, self.bounds[days]);
        let bound = value + top - problem.below_minimum() * f64::from(self.minutes.0.saturating_sub(worked + most));
        if bound <= self.best.0 + GAIN_LEAST || worked + least > self.minutes.1 {
            return;
        }
        if days == 0 {
            *self.best = (bound, self.path.clone());
            return;
        }
        self.nodes += 1;
        for (more, at) in &self.choices[days.trailing_zeros() as usize] {
            let start = &problem.starts[*at];
            if start.from >= rested && self.nodes <= NODES_MAX {
                self.path.push(*at);
                self.descend(days & (days - 1), value + more, worked + problem.lengths[start.length], start.until + problem.rest);
                self.path.pop();
            }
        }
    }
}
