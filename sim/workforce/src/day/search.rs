//! Chooses break moves, overtime and extra shifts by head counts alone. The simulator then judges each whole proposal.

use super::adjustment::{ADJUSTMENTS_MAX, Adjusted, Adjustment, EXTRA_SHIFT_MAX_MS, Kind, OVERTIME_MAX_MS};
use super::today::{NOTICE_MS, Today};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::Result;
use crate::jobs::Progress;
use crate::schedule::{self, ActivityKind, Member, Schedule, Shift};
use crate::time::{HOUR_MS, MINUTE_MS};
use std::collections::BTreeSet;
use std::ops::Range;

const SLOT_MS: i64 = 5 * MINUTE_MS;
/// The step of overtime and extra shifts, and the least work beside a moved break.
const HALF_HOUR_MS: i64 = 30 * MINUTE_MS;
/// Notice for somebody who is not at work yet.
const TRAVEL_MS: i64 = HOUR_MS;
/// A smaller gain is not worth changing somebody's day.
const GAIN_MIN: f64 = 1.5;

/// An adjustment, with the time that it puts its person on the queues and the time that it takes them off.
struct Candidate<'a> {
    person: &'a PersonId,
    adjustment: Adjustment,
    on_ms: Range<i64>,
    off_ms: Range<i64>,
}

/// The agents lacking in each slot of the rest of the day; negative for a surplus.
struct Shortage {
    from_ms: i64,
    slots: Vec<f64>,
}

impl Shortage {
    /// It counts scheduled agents, so the need is grossed up for absence.
    fn new(today: &Today, worked: &[Shift]) -> Self {
        let (published, presence) = (&today.published, today.expected.losses.presence());
        let from_ms = published.start_ms(published.remaining().start);
        let need = |at_ms| today.expected.required.get(published.interval(at_ms)).map_or(0.0, |required| required / presence);
        let mut shortage = Self { from_ms, slots: (from_ms..published.end_ms).step_by(SLOT_MS as usize).map(need).collect() };
        worked.iter().flat_map(Shift::on_queue).for_each(|(from_ms, until_ms)| shortage.add(&(from_ms..until_ms), 1.0));
        shortage
    }

    fn range(&self, time_ms: &Range<i64>) -> Range<usize> {
        let slot = |at_ms: i64| ((at_ms - self.from_ms + SLOT_MS / 2) / SLOT_MS).clamp(0, self.slots.len() as i64) as usize;
        slot(time_ms.start)..slot(time_ms.end)
    }

    fn add(&mut self, time_ms: &Range<i64>, agents: f64) {
        let range = self.range(time_ms);
        self.slots[range].iter_mut().for_each(|short| *short -= agents);
    }

    fn gain(&self, candidate: &Candidate<'_>) -> f64 {
        let (on, off) = (self.range(&candidate.on_ms), self.range(&candidate.off_ms));
        if candidate.off_ms.is_empty() {
            // Paid time must be needed for more than half of it.
            let slots = (candidate.on_ms.end - candidate.on_ms.start) / SLOT_MS;
            return self.slots[on].iter().map(|short| short.clamp(0.0, 1.0)).sum::<f64>() - 0.5 * slots as f64;
        }
        // Each further agent who is lacking hurts more.
        let harm = |short: f64| (short + 0.5).max(0.0) * (short + 0.5).max(0.0);
        let change = |range: &Range<usize>, other: &Range<usize>, agents: f64| -> f64 {
            range.clone().filter(|at| !other.contains(at)).map(|at| harm(self.slots[at]) - harm(self.slots[at] - agents)).sum()
        };
        change(&on, &off, 1.0) + change(&off, &on, -1.0)
    }
}

/// Adjustments of one kind, at most one for each of `people`. Among equal ones, those of earlier people are taken.
///
/// The intervals in `late` count as at least one agent short: head counts do not show a lack of one skill.
pub(super) fn choose(
    cx: &Context,
    today: &Today,
    kind: Kind,
    people: &[&Member],
    late: &[i64],
    progress: &Progress,
) -> Result<Vec<Adjustment>> {
    let (schedule, worked) = (&today.published.schedule, today.expected.worked());
    let mut candidates = Vec::new();
    for member in people {
        let is_today = |shift: &&Shift| shift.person == member.id && shift.overlaps(today.published.now_ms, today.published.end_ms);
        // A shift that leave has shortened stays as it is.
        let shifts = schedule.shifts.iter().filter(is_today).filter(|shift| worked.contains(shift));
        match kind {
            Kind::Breaks => shifts.for_each(|shift| break_moves(today, shift, &mut candidates)),
            Kind::Overtime => shifts.for_each(|shift| overtime(today, shift, &mut candidates)),
            _ => extra_shifts(today, member, &mut candidates),
        }
    }
    let (mut shortage, mut chosen) = (Shortage::new(today, &worked), Vec::new());
    for start_ms in late.iter().filter(|_| kind != Kind::Breaks) {
        let range = shortage.range(&(*start_ms..start_ms + today.published.interval_ms()));
        shortage.slots[range].iter_mut().for_each(|short| *short = short.max(1.0));
    }
    let (mut open, rules): (BTreeSet<usize>, _) = ((0..candidates.len()).collect(), RuleCheck::new(schedule));
    while chosen.len() < ADJUSTMENTS_MAX {
        let gains = open.iter().map(|at| (shortage.gain(&candidates[*at]), *at));
        let mut ranked: Vec<(f64, usize)> = gains.filter(|(gain, _)| *gain >= GAIN_MIN).collect();
        ranked.sort_by(|one, other| other.0.total_cmp(&one.0));
        let mut best = None;
        for (_, at) in ranked {
            progress.check()?;
            open.remove(&at);
            if rules.allow(cx, today, &candidates[at]) {
                best = Some(&candidates[at]);
                break;
            }
        }
        let Some(best) = best else { break };
        shortage.add(&best.on_ms, 1.0);
        shortage.add(&best.off_ms, -1.0);
        open.retain(|at| candidates[*at].person != best.person);
        chosen.push(best.adjustment.clone());
    }
    Ok(chosen)
}

/// A week without its people, to check one person's rules at a time.
struct RuleCheck(Schedule);

impl RuleCheck {
    fn new(schedule: &Schedule) -> Self {
        Self(Schedule { people: Vec::new(), shifts: Vec::new(), neighbours: Vec::new(), ..schedule.clone() })
    }

    fn allow(&self, cx: &Context, today: &Today, candidate: &Candidate<'_>) -> bool {
        let week = &today.published.schedule;
        let own = |shifts: &[Shift]| shifts.iter().filter(|shift| shift.person == *candidate.person).cloned().collect();
        let people = week.member(candidate.person).into_iter().cloned().collect();
        let alone = Schedule { people, shifts: own(&week.shifts), neighbours: own(&week.neighbours), ..self.0.clone() };
        let adjusted = Adjusted::new(cx, &today.published, &alone, std::slice::from_ref(&candidate.adjustment));
        adjusted.and_then(|adjusted| adjusted.warnings(&alone)).is_ok()
    }
}

fn break_moves<'a>(today: &Today, shift: &'a Shift, candidates: &mut Vec<Candidate<'a>>) {
    let (published, soonest_ms) = (&today.published, today.published.now_ms + NOTICE_MS);
    for (at, activity) in shift.activities.iter().enumerate() {
        let is_movable = matches!(activity.kind, ActivityKind::Break | ActivityKind::Meal) && activity.start_ms >= soonest_ms;
        let Some((earliest, latest)) = schedule::break_window(&published.schedule, shift, at).filter(|_| is_movable) else {
            continue;
        };
        let lasts_ms = activity.end_ms - activity.start_ms;
        let after_ms = shift.activities[..at].last().map_or(shift.start_ms, |before| before.end_ms) + HALF_HOUR_MS;
        let before_ms = shift.activities.get(at + 1).map_or(shift.end_ms, |next| next.start_ms) - HALF_HOUR_MS;
        let fits = |to_ms: &i64| *to_ms >= after_ms.max(soonest_ms) && to_ms + lasts_ms <= before_ms.min(published.end_ms);
        let mut starts: Vec<i64> = (earliest..=latest).step_by(SLOT_MS as usize).filter(fits).collect();
        starts.sort_by_key(|to_ms| (to_ms - activity.start_ms).abs());
        candidates.extend(starts.into_iter().map(|to_ms| Candidate {
            person: &shift.person,
            adjustment: Adjustment::Breaks { shift: shift.id, from_ms: activity.start_ms, to_ms },
            on_ms: activity.start_ms..activity.end_ms,
            off_ms: to_ms..to_ms + lasts_ms,
        }));
    }
}

fn overtime<'a>(today: &Today, shift: &'a Shift, candidates: &mut Vec<Candidate<'a>>) {
    let now_ms = today.published.now_ms;
    for more_ms in (HALF_HOUR_MS..=OVERTIME_MAX_MS).step_by(HALF_HOUR_MS as usize) {
        let later = (shift.end_ms..shift.end_ms + more_ms, NOTICE_MS);
        for (on_ms, notice_ms) in [later, (shift.start_ms - more_ms..shift.start_ms, TRAVEL_MS)] {
            let (start_ms, end_ms) = (shift.start_ms.min(on_ms.start), shift.end_ms.max(on_ms.end));
            if on_ms.start >= now_ms + notice_ms {
                let adjustment = Adjustment::Overtime { shift: shift.id, start_ms, end_ms };
                candidates.push(Candidate { person: &shift.person, adjustment, on_ms, off_ms: 0..0 });
            }
        }
    }
}

fn extra_shifts<'a>(today: &Today, member: &'a Member, candidates: &mut Vec<Candidate<'a>>) {
    let (published, schedule) = (&today.published, &today.published.schedule);
    let day_ms = published.day.start_ms(&published.zone)..published.end_ms;
    let works = schedule.shifts.iter().any(|shift| shift.person == member.id && shift.overlaps(day_ms.start, day_ms.end));
    if works || schedule.settings.terms(&member.id).is_some_and(|terms| !terms.is_scheduled) {
        return;
    }
    for start_ms in day_ms.step_by(HALF_HOUR_MS as usize).filter(|start_ms| *start_ms >= published.now_ms + TRAVEL_MS) {
        for end_ms in (start_ms + 2 * HOUR_MS..=start_ms + EXTRA_SHIFT_MAX_MS).step_by(HOUR_MS as usize) {
            let adjustment = Adjustment::ExtraShifts { person: member.id.clone(), start_ms, end_ms };
            candidates.push(Candidate { person: &member.id, adjustment, on_ms: start_ms..end_ms, off_ms: 0..0 });
        }
    }
}
