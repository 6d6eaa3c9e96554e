//! A cover that its people can work.
//!
//! The integer program knows how many people could take each shift, but not who. So its shifts are given to people; those that nobody can take
//! are capped and the program looks for others. Then people with time to spare fill the remaining gaps and get their minimum hours, and
//! the program places the breaks of the final shifts.

use super::kinds::{Beginning, Slots};
use super::people::{Job, Team, stints};
use super::program::{Found, Program};
use crate::roster::Contract;
use crate::roster::rules::Rules;

/// Times that the program is solved before shifts that nobody can take are given up.
const ATTEMPTS_MAX: usize = 4;

/// The cover, and the team of each group that has named people (`people[group]`).
pub(super) fn solve<'a>(
    program: &mut Program<'_>,
    rules: &'a Rules,
    people: &[Option<Vec<Contract>>],
) -> Result<(Found, Vec<Option<Team<'a>>>), String> {
    let slots = program.slots;
    for (g, people) in people.iter().enumerate().filter_map(|(g, people)| Some((g, people.as_ref()?))) {
        for (b, beginning) in slots.beginnings.iter().enumerate() {
            let able = people.iter().filter(|person| rules.obstacle(person, &[], &slots.stint(beginning)).is_none()).count();
            if able < people.len() {
                program.bounds.insert((g, b), (0, able as u32));
            }
        }
    }
    let mut found = program.solve()?;
    let bound = found.bound;
    let teams_of = |found: &Found| -> Vec<Option<Team<'a>>> {
        people.iter().enumerate().map(|(g, people)| Some(Team::new(rules, people.clone()?, jobs(slots, found, g)))).collect()
    };
    let mut teams = teams_of(&found);
    let complete = |teams: &[Option<Team<'_>>]| teams.iter().flatten().all(|team| team.left.is_empty());
    for _ in 1..ATTEMPTS_MAX {
        if complete(&teams) {
            break;
        }
        for (g, team) in teams.iter().enumerate().filter_map(|(g, team)| Some((g, team.as_ref()?))) {
            team.left.iter().for_each(|(b, _)| _ = program.bounds.insert((g, *b), (0, count(team, *b))));
        }
        found = program.solve()?;
        teams = teams_of(&found);
    }
    if !complete(&teams) {
        found = fixed(program, &found, &teams)?;
    }
    let mut extra = Extra::new(program, rules, &found);
    for (g, team) in teams.iter_mut().enumerate().filter_map(|(g, team)| Some((g, team.as_mut()?))) {
        team.left.clear();
        extra.add(g, team);
    }
    if extra.added > 0 {
        found = fixed(program, &found, &teams)?;
    }
    found.bound = bound;
    Ok((found, teams))
}

/// A group's shifts, numbered by their beginning.
pub(super) fn jobs(slots: &Slots, found: &Found, group: usize) -> Vec<Job> {
    let mine = found.taken.iter().filter(|taken| taken.group == group);
    mine.flat_map(|t| std::iter::repeat_n((t.beginning, slots.stint(&slots.beginnings[t.beginning])), t.agents as usize)).collect()
}

fn count(team: &Team<'_>, beginning: usize) -> u32 {
    team.shifts.iter().flatten().filter(|(b, _)| *b == beginning).count() as u32
}

/// Breaks and gaps for exactly the shifts that the teams have, and those of the other groups in `found`.
fn fixed(program: &mut Program<'_>, found: &Found, teams: &[Option<Team<'_>>]) -> Result<Found, String> {
    for (g, team) in teams.iter().enumerate() {
        let mut counts = vec![0; program.slots.beginnings.len()];
        let jobs = team.as_ref().map_or_else(|| jobs(program.slots, found, g), |team| team.shifts.concat());
        jobs.iter().for_each(|(b, _)| counts[*b] += 1);
        program.bounds.extend(counts.into_iter().enumerate().map(|(b, agents)| ((g, b), (agents, agents))));
    }
    program.solve()
}

/// Shifts that are added to the program's.
struct Extra<'a> {
    program: &'a Program<'a>,
    rules: &'a Rules,
    /// Agents too few, by group and slot.
    missing: Vec<Vec<f64>>,
    /// Agents of all groups on shift, by slot.
    rostered: Vec<f64>,
    /// Agents of all groups, by kind of shift and day.
    begun: std::collections::BTreeMap<(usize, usize), i64>,
    added: usize,
}

impl<'a> Extra<'a> {
    fn new(program: &'a Program<'a>, rules: &'a Rules, found: &Found) -> Self {
        let rostered = vec![0.0; program.slots.count];
        let mut extra = Self { program, rules, missing: found.missing.clone(), rostered, begun: [].into(), added: 0 };
        found.taken.iter().for_each(|taken| extra.note(taken.beginning, taken.agents.into()));
        extra
    }

    fn note(&mut self, beginning: usize, agents: i64) {
        let slots = self.program.slots;
        let beginning = &slots.beginnings[beginning];
        *self.begun.entry((beginning.kind, beginning.day)).or_default() += agents;
        slots.of(beginning).for_each(|slot| self.rostered[slot] += agents as f64);
    }

    fn add(&mut self, g: usize, team: &mut Team<'_>) {
        let before = self.added;
        for (person, jobs) in team.people.iter().zip(&mut team.shifts) {
            while self.fill_gap(g, person, jobs) || self.top_up(g, person, jobs) {
                self.added += 1;
            }
        }
        if self.added > before {
            team.balance();
        }
    }

    /// The allowed shift with the highest value above 0 that a person with these shifts can take.
    fn best(&self, g: usize, person: &Contract, jobs: &[Job], value: impl Fn(&Beginning) -> f64) -> Option<Job> {
        let (Program { slots, rows, limits, .. }, mine) = (self.program, stints(jobs));
        let begun = |b: &Beginning| self.begun.get(&(b.kind, b.day)).copied().unwrap_or(0);
        let open = |b: &Beginning| rows[g].kinds[b.kind] && limits.agents_max[b.kind].is_none_or(|most| begun(b) < most.into());
        let valued = slots.beginnings.iter().enumerate().filter(|(_, b)| open(b)).map(|(at, b)| (value(b), (at, slots.stint(b))));
        let possible = valued.filter(|(value, job)| *value > 0.0 && self.rules.obstacle(person, &mine, &job.1).is_none());
        possible.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, job)| job)
    }

    /// Adds a shift that costs less than the gap that it closes.
    fn fill_gap(&mut self, g: usize, person: &Contract, jobs: &mut Vec<Job>) -> bool {
        let Program { slots, rows, under, .. } = self.program;
        let row = &rows[g];
        let helped = || std::iter::once(g).chain(row.stands_in.iter().copied());
        if helped().all(|h| self.missing[h].iter().all(|agents| *agents < 1e-6)) {
            return false;
        }
        let closed = |slot: usize| helped().map(|h| self.missing[h][slot]).sum::<f64>().min(row.presence);
        let saved = |b: &Beginning| under * slots.at_work(b).map(closed).sum::<f64>() - row.cost * b.paid() as f64;
        let Some(job) = self.best(g, person, jobs, saved) else { return false };
        for slot in slots.at_work(&slots.beginnings[job.0]) {
            let mut spare = row.presence;
            for h in helped() {
                let used = spare.min(self.missing[h][slot]);
                (self.missing[h][slot], spare) = (self.missing[h][slot] - used, spare - used);
            }
        }
        self.note(job.0, 1);
        jobs.push(job);
        true
    }

    /// Brings a person closer to their minimum hours: one more shift where staffing is tightest, or else a longer one around one of theirs.
    fn top_up(&mut self, g: usize, person: &Contract, jobs: &mut Vec<Job>) -> bool {
        let Program { slots, rows, .. } = self.program;
        let short = self.rules.shortfall(person, &stints(jobs));
        if short <= 0.0 {
            return false;
        }
        let tight = |slot: usize| rows.iter().map(|row| row.need[slot]).sum::<f64>() / (self.rostered[slot] + 1.0);
        let found = std::iter::once(None).chain((0..jobs.len()).map(Some)).find_map(|replaced| {
            let mut kept = jobs.clone();
            let old = replaced.map(|at| kept.remove(at).1);
            let value = |b: &Beginning| {
                let new = slots.stint(b);
                let around = old.is_none_or(|old| new.from <= old.from && old.until <= new.until);
                let helps = around && self.rules.shortfall(person, &[&stints(&kept)[..], &[new]].concat()) < short - 1e-9;
                if helps { 1.0 + slots.of(b).map(tight).sum::<f64>() / b.lasts as f64 } else { 0.0 }
            };
            Some((replaced, self.best(g, person, &kept, value)?))
        });
        let Some((replaced, job)) = found else { return false };
        if let Some(at) = replaced {
            self.note(jobs.remove(at).0, -1);
        }
        self.note(job.0, 1);
        jobs.push(job);
        true
    }
}
