//! Shares out finished shifts: colleagues exchange days wherever that meets more preferences or evens out hours, nights and weekends.
//!
//! An exchange stays within a group, so coverage and cost do not change.

use super::problem::{BARRED, FIRST_DAY, Member, Problem, Random, Start};

/// Exchanges that are tried for each person.
const TRIES: usize = 500;
/// Weights, beside one missed preference, of the square of a person's nights or weekend shifts, and of their hours.
const UNSOCIAL: f64 = 0.04;
const HOURS: f64 = 0.000_125;

pub(super) fn share(problem: &Problem, members: &mut [Member]) {
    let mut random = Random::default();
    for group in 0..problem.costs.len() {
        let team: Vec<usize> = (0..members.len()).filter(|at| problem.people[members[*at].terms].group == group).collect();
        for _ in 0..TRIES * team.len() {
            let Ok([a, b]) = members.get_disjoint_mut([0; 2].map(|_| team[random.below(team.len())])) else { continue };
            let week = problem.days_of(random.below(problem.weeks()));
            let [one, other] = [0; 2].map(|_| week.start + random.below(week.len()));
            let days = match random.below(3) {
                0 => week.collect(),
                1 => (one.min(other)..=one.max(other)).collect(),
                _ => vec![one, other],
            };
            let before = burden(problem, a) + burden(problem, b);
            let exchange =
                |a: &mut Member, b: &mut Member| days.iter().for_each(|day| std::mem::swap(&mut a.days[*day], &mut b.days[*day]));
            exchange(a, b);
            if !(fits(problem, a) && fits(problem, b) && burden(problem, a) + burden(problem, b) <= before + 1e-9) {
                exchange(a, b);
            }
        }
    }
}

fn shifts<'a>(problem: &'a Problem, member: &'a Member) -> impl Iterator<Item = &'a Start> {
    member.days.iter().flatten().map(|job| &problem.starts[job.start])
}

/// Squares make a fixed total cheapest when it is shared in proportion to the contracts.
fn burden(problem: &Problem, member: &Member) -> f64 {
    let squared = |is: fn(&Start) -> bool| shifts(problem, member).filter(|start| is(start)).count().pow(2) as f64;
    let hours = f64::from(shifts(problem, member).map(|start| problem.lengths[start.length]).sum::<u32>()) / 60.0;
    let uneven = UNSOCIAL * (squared(|start| start.is_night) + squared(|start| start.is_weekend)) + HOURS * hours * hours;
    problem.price(member) + problem.wish() * uneven / problem.people[member.terms].size
}

/// Whether a person's shifts keep every rule but the minimum of hours, which has a price.
fn fits(problem: &Problem, member: &Member) -> bool {
    let (terms, days) = (&problem.people[member.terms], member.working_days());
    let week_fits = |week: usize| {
        let clocks = || shifts(problem, member).filter(move |start| start.day / 7 == week).map(|start| start.clock);
        let apart = clocks().min().zip(clocks().max()).map_or(0, |(first, last)| problem.clocks[last] - problem.clocks[first]);
        terms.same_start.is_none_or(|most| apart <= most)
            && problem.minutes(member, week) <= terms.minutes[week].1
            && problem.allows_days(terms, week, days, (days >> (FIRST_DAY + 7 * week)) & 0x7f)
    };
    member.days.iter().flatten().all(|job| terms.misses[job.start] != BARRED)
        && shifts(problem, member).zip(shifts(problem, member).skip(1)).all(|(one, next)| one.until + problem.rest <= next.from)
        && (0..problem.weeks()).all(week_fits)
}
