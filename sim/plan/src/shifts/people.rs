//! Gives a group's shifts to its people: every rule kept, as many shifts taken as possible, and hours, nights and weekends spread evenly.
//!
//! Shifts are handed out in order of their start. A local search then moves one shift at a time to another person, passing on whatever it
//! displaces (an ejection chain), and accepts slightly worse rosters early on (threshold accepting: Dueck, Scheuer 1990). No move breaks a rule.
//! The search counts steps and has a fixed seed, so every machine gets the same roster.

use crate::roster::Contract;
use crate::roster::rules::{Rules, Stint, WEEK_MIN};

const STEPS_A_SHIFT: usize = 400;
const STEPS_MAX: usize = 300_000;
/// People who are asked before a displaced shift is left over.
const TRIES: usize = 6;
/// Penalties: an hour of a shift that nobody takes, an hour below a contract's minimum, and the square of a person's nights or weekends.
const UNTAKEN: f64 = 1e6;
const BELOW_MINIMUM: f64 = 1e3;
const UNSOCIAL: f64 = 40.0;
/// How much worse a roster may get in the first step.
const THRESHOLD: f64 = 100.0;

/// A group's people and their shifts.
#[derive(Clone, Debug)]
pub(super) struct Team<'a> {
    rules: &'a Rules,
    pub people: Vec<Contract>,
    /// By person: their shifts, each with the caller's number for it.
    pub shifts: Vec<Vec<Job>>,
    /// Shifts that nobody can take.
    pub left: Vec<Job>,
    random: u64,
}

/// A shift and the caller's number for it.
pub(super) type Job = (usize, Stint);

pub(super) fn stints(jobs: &[Job]) -> Vec<Stint> {
    jobs.iter().map(|(_, stint)| *stint).collect()
}

impl<'a> Team<'a> {
    /// Gives the shifts to these people, as far as they can take them.
    pub(super) fn new(rules: &'a Rules, people: Vec<Contract>, jobs: Vec<Job>) -> Self {
        let mut team = Self { rules, shifts: vec![Vec::new(); people.len()], people, left: jobs, random: 0 };
        team.hand_out();
        team
    }

    /// Gives all the shifts to these people and as many more as it takes, who are numbered.
    pub(super) fn growing(rules: &'a Rules, people: Vec<Contract>, group: &str, jobs: Vec<Job>) -> Self {
        let (all, mut size) = (jobs.len(), fewest(rules, &stints(&jobs)).max(people.len()));
        let mut team = Self { rules, shifts: Vec::new(), people, left: jobs, random: 0 };
        while !team.left.is_empty() {
            team.people.extend((team.people.len()..size).map(|i| Contract::new(format!("{group} {}", i + 1), group)));
            team.shifts.resize(size, Vec::new());
            team.hand_out();
            size += (team.left.len() * size).div_ceil(all);
        }
        team
    }

    fn hand_out(&mut self) {
        let mut jobs = std::mem::take(&mut self.left);
        jobs.sort_by_key(|(number, stint)| (stint.from, stint.until, *number));
        for job in jobs {
            let mut order: Vec<usize> = (0..self.people.len()).collect();
            order.sort_by_key(|p| (self.shifts[*p].len(), self.shifts[*p].last().map(|(_, last)| last.until)));
            match order.into_iter().find(|p| self.fits(*p, &self.shifts[*p], &job)) {
                Some(p) => self.shifts[p].push(job),
                None => self.left.push(job),
            }
        }
        self.balance();
    }

    /// Improves the roster by local search.
    pub(super) fn balance(&mut self) {
        let jobs = self.left.len() + self.shifts.iter().map(Vec::len).sum::<usize>();
        let steps = if self.people.is_empty() { 0 } else { (STEPS_A_SHIFT * jobs).min(STEPS_MAX) };
        // The threshold reaches 0 after two thirds of the steps.
        (0..steps).for_each(|step| _ = self.step(THRESHOLD * (1.0 - 1.5 * step as f64 / steps as f64).max(0.0)));
    }

    fn fits(&self, person: usize, jobs: &[Job], job: &Job) -> bool {
        self.rules.obstacle(&self.people[person], &stints(jobs), &job.1).is_none()
    }

    /// Squares make a fixed total cheapest when it is shared in proportion to the contracts.
    fn penalty(&self, person: usize, jobs: &[Job]) -> f64 {
        let (person, stints) = (&self.people[person], stints(jobs));
        let size = person.max_hours.map_or(1.0, |hours| (hours / 40.0).clamp(0.05, 1.0));
        let squared = |is: fn(&Rules, &Stint) -> bool| stints.iter().filter(|stint| is(self.rules, stint)).count().pow(2) as f64;
        let hours = stints.iter().map(|stint| stint.worked).sum::<u64>() as f64 / 60.0;
        let uneven = UNSOCIAL * (squared(Rules::is_night) + squared(Rules::is_weekend)) + hours * hours / 8.0;
        BELOW_MINIMUM * self.rules.shortfall(person, &stints) + uneven / size
    }

    /// Tries one move; `None` if it is not made.
    fn step(&mut self, threshold: f64) -> Option<()> {
        // Each change is a person's new shifts. The first is that of the giver, if the shift has one.
        let mut changes: Vec<(usize, Vec<Job>)> = Vec::new();
        let untaken = (!self.left.is_empty() && self.below(2) == 0).then(|| self.below(self.left.len()));
        let job = match untaken {
            Some(at) => self.left[at],
            None => {
                let giver = self.below(self.people.len());
                let mut theirs = Some(self.shifts[giver].clone()).filter(|theirs| !theirs.is_empty())?;
                let job = theirs.swap_remove(self.below(theirs.len()));
                changes.push((giver, theirs));
                job
            }
        };
        let taker = self.below(self.people.len());
        if changes.iter().any(|(giver, _)| *giver == taker) || self.rules.barred(&self.people[taker], &job.1).is_some() {
            return None;
        }
        let (mut displaced, mut kept): (Vec<Job>, Vec<Job>) =
            self.shifts[taker].iter().partition(|(_, stint)| self.rules.clash(stint, &job.1, self.rules.rest));
        let mut swap = untaken.is_none() && displaced.is_empty() && !kept.is_empty() && self.below(2) == 0;
        while std::mem::take(&mut swap) || !self.fits(taker, &kept, &job) {
            let at = (!kept.is_empty()).then(|| self.below(kept.len()))?;
            displaced.push(kept.swap_remove(at));
        }
        kept.push(job);
        changes.push((taker, kept));
        displaced.retain(|job| !self.pass_on(*job, &mut changes));
        let hours = |jobs: &[Job]| jobs.iter().map(|(_, stint)| stint.worked).sum::<u64>() as f64 / 60.0;
        let more_untaken = hours(&displaced) - untaken.map_or(0.0, |_| hours(&[job]));
        let worse: f64 = changes.iter().map(|(p, jobs)| self.penalty(*p, jobs) - self.penalty(*p, &self.shifts[*p])).sum();
        // Which shift is left over changes freely at first, however unfair that is: it is how one finds a place.
        let wanders = untaken.is_some() && threshold > 0.0 && more_untaken <= 0.0;
        if !wanders && UNTAKEN * more_untaken + worse > threshold {
            return None;
        }
        untaken.into_iter().for_each(|at| _ = self.left.swap_remove(at));
        self.left.extend(displaced);
        changes.into_iter().for_each(|(p, jobs)| self.shifts[p] = jobs);
        Some(())
    }

    /// Finds somebody for a displaced shift: the giver, or anybody else.
    fn pass_on(&mut self, job: Job, changes: &mut Vec<(usize, Vec<Job>)>) -> bool {
        for attempt in 0..TRIES {
            let person = if attempt == 0 { changes[0].0 } else { self.below(self.people.len()) };
            let changed = changes.iter().position(|(changed, _)| *changed == person);
            if self.fits(person, changed.map_or(&self.shifts[person], |at| &changes[at].1), &job) {
                match changed {
                    Some(at) => changes[at].1.push(job),
                    None => changes.push((person, [&self.shifts[person][..], &[job]].concat())),
                }
                return true;
            }
        }
        false
    }

    /// A number below `end`, from Knuth's 64-bit congruential generator.
    fn below(&mut self, end: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (((self.random >> 32) * end as u64) >> 32) as usize
    }
}

/// As many people as are needed at least: one for each shift that is under way or resting at once, and enough for a week's shifts.
fn fewest(rules: &Rules, stints: &[Stint]) -> usize {
    let at_once = |at: u64| stints.iter().filter(|s| s.from <= at && at < s.until + rules.rest).count();
    let in_week = |at: u64| stints.iter().filter(|s| (at..at + WEEK_MIN).contains(&s.from)).count();
    let starts: std::collections::BTreeSet<u64> = stints.iter().map(|stint| stint.from).collect();
    starts
        .into_iter()
        .map(|at| at_once(at).max(rules.shifts_a_week.map_or(0, |most| in_week(at).div_ceil(most))))
        .max()
        .unwrap_or(0)
}
