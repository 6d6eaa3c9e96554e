//! Work in a call log that never joins the queue, such as call-backs: it is answered at once although others wait.

use super::day::Day;
use std::collections::BTreeMap;
use tidegate_sim::calibrate::ClassId;

/// Calls that met a queue, without which a class's share is not told.
const MET_QUEUE_MIN: f64 = 20.0;
/// A smaller share comes from clocks that differ.
const SHARE_MIN: f64 = 0.05;

#[derive(Default)]
struct Counts {
    calls: f64,
    /// Answered at once by no named agent.
    unnamed: f64,
    met_queue: f64,
    /// Of those, answered at once by an agent for whom others waited.
    jumped: f64,
    /// Day and place of the calls that named agents answered at once, and whether others waited.
    at_once: Vec<(usize, usize, bool)>,
}

/// Each class's share of such work. That many of its calls are marked: those that passed a queue, and others spread evenly.
pub(super) fn mark(days: &mut [Day]) -> BTreeMap<ClassId, f64> {
    let mut classes: BTreeMap<ClassId, Counts> = BTreeMap::new();
    for (number, day) in days.iter_mut().enumerate() {
        count(day, number, &mut classes);
    }
    let mut shares = BTreeMap::new();
    for (class, counts) in classes {
        let share = if counts.met_queue >= MET_QUEUE_MIN { counts.jumped / counts.met_queue } else { 0.0 };
        let mut marked = 0.0;
        if share >= SHARE_MIN {
            let sure = counts.at_once.iter().filter(|(.., has_jumped)| *has_jumped).count() as f64;
            let of_others = ((share * counts.calls - sure) / (counts.at_once.len() as f64 - sure).max(1.0)).clamp(0.0, 1.0);
            let mut due = 0.0;
            for (day, place, has_jumped) in counts.at_once {
                due += if has_jumped { 1.0 } else { of_others };
                if due >= marked + 1.0 {
                    days[day].calls[place].is_unqueued = true;
                    marked += 1.0;
                }
            }
        }
        shares.extend((marked + counts.unnamed > 0.0).then(|| (class, (marked + counts.unnamed) / counts.calls)));
    }
    shares
}

fn count(day: &mut Day, number: usize, classes: &mut BTreeMap<ClassId, Counts>) {
    let mut skills_of = vec![None; day.calls.len()];
    let mut served: BTreeMap<ClassId, BTreeMap<usize, u64>> = BTreeMap::new();
    for shift in &day.shifts {
        for place in &shift.calls {
            skills_of[*place] = Some(shift.skills);
            *served.entry(day.calls[*place].class).or_default().entry(shift.skills).or_default() += 1;
        }
    }
    for (place, (call, own)) in day.calls.iter_mut().zip(skills_of).enumerate() {
        let counts = classes.entry(call.class).or_default();
        let usual = served.get(&call.class).and_then(|by_skills| by_skills.iter().max_by_key(|(_, calls)| **calls));
        let asked = call.asked;
        // The queue must outlast the call's arrival, or two callers of the same second would pass each other.
        let has_queue = |skills: usize| [-1_000, 3_000].iter().all(|ms| day.skills[skills].1.before(asked + ms) > 0);
        let has_jumped = call.is_at_once && own.is_some_and(has_queue);
        counts.calls += 1.0;
        if usual.is_some_and(|(skills, _)| has_queue(*skills)) {
            counts.met_queue += 1.0;
            counts.jumped += f64::from(has_jumped);
        }
        if call.is_at_once && own.is_none() {
            call.is_unqueued = true;
            counts.unnamed += 1.0;
        } else if call.is_at_once {
            counts.at_once.push((number, place, has_jumped));
        }
    }
}
