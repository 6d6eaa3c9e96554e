//! What approving a request would do: the published schedule is simulated with and without it, on the same customers.

use super::record::{AgentRequest, Subject};
use super::{leave, requests, swaps};
use crate::context::Context;
use crate::error::Result;
use crate::operation::Request;
use crate::schedule::{self, BreachView, Schedule, Scope, Service, Shift};
use crate::time::{self, Day, HOUR_MS};
use serde::Serialize;
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// One day on which shifts change.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceEffectDay)]
struct EffectDay {
    day: Day,
    before: Service,
    after: Service,
    /// The service level target, as a share.
    target: f64,
    /// Whether the day misses the target after the change.
    misses_target: bool,
}

/// The service level of one interval. Null where no contacts are forecast.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = WorkforceEffectInterval)]
struct EffectInterval {
    start_ms: i64,
    before: Option<f64>,
    after: Option<f64>,
}

/// The simulated effect of a request.
#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = WorkforceRequestEffect)]
pub(super) struct Effect {
    /// Empty if no published shift changes.
    days: Vec<EffectDay>,
    /// The intervals of those days.
    intervals: Vec<EffectInterval>,
    /// The interval whose service level falls most, if any falls.
    worst: Option<EffectInterval>,
    /// Hours on the queues that are lost.
    lost_hours: f64,
    /// Days of leave that no published schedule covers. Their effect is unknown.
    unpublished_days: Vec<Day>,
    /// How many other people have approved leave in this period.
    others_on_leave: usize,
    /// Working-time rules that a swap would break.
    breaches: Vec<BreachView>,
}

pub(super) fn read(cx: &Context, request: &Request) -> Result<Effect> {
    let request: AgentRequest = requests::named(cx, request)?.value;
    if !request.status.is_open() {
        return Err(requests::not_now(request.status));
    }
    let mut effect = Effect::default();
    match &request.subject {
        Subject::Leave(asked) => {
            let leave = leave::granted(cx, &request, asked)?;
            let others = schedule::leave_between(cx, &time::zone("", &request.zone)?, asked.from_ms, asked.until_ms)?
                .into_iter()
                .map(|other| other.person);
            effect.others_on_leave = others.filter(|person| *person != leave.person).collect::<BTreeSet<_>>().len();
            let weeks = schedule::published_between(cx, leave.from_ms, leave.until_ms)?;
            let days = (0..=asked.first.days_until(asked.last)).map(|days| asked.first.plus(days));
            effect.unpublished_days = days.filter(|day| weeks.iter().all(|week| !has_day(week, *day))).collect();
            for before in &weeks {
                let mut after = before.clone();
                after.leave.push(leave.clone());
                effect.add(cx, before, &after)?;
            }
        }
        Subject::Swap(swap) => {
            let before = swaps::published_week(cx, swap)?;
            let after = swaps::swapped(&before, &request.person.id, swap)?;
            effect.breaches = schedule::new_breaches(&before, &after)?.iter().map(|breach| breach.view(cx)).collect();
            effect.add(cx, &before, &after)?;
        }
    }
    let fall = |interval: &EffectInterval| interval.before.zip(interval.after).map_or(0.0, |(before, after)| before - after);
    effect.worst = effect.intervals.iter().copied().filter(|one| fall(one) > 0.0).max_by(|a, b| fall(a).total_cmp(&fall(b)));
    Ok(effect)
}

fn has_day(week: &Schedule, day: Day) -> bool {
    (0..7).contains(&week.week.days_until(day))
}

impl Effect {
    /// Adds the days of one week on which its two versions differ.
    fn add(&mut self, cx: &Context, before: &Schedule, after: &Schedule) -> Result<()> {
        let zone = before.time_zone();
        let (old, new) = (before.worked(), after.worked());
        // A night shift at a week's end is in two weeks, and counts in the one in which it starts.
        let on_queue_ms = |shifts: &[Shift]| -> i64 {
            let own = shifts.iter().filter(|shift| shift.start_ms >= before.start_ms());
            own.flat_map(Shift::on_queue).map(|(from_ms, until_ms)| until_ms - from_ms).sum()
        };
        self.lost_hours += (on_queue_ms(&old) - on_queue_ms(&new)) as f64 / HOUR_MS as f64;
        let changed = old.iter().filter(|shift| !new.contains(shift));
        let touched = changed.flat_map(|shift| [Day::of(shift.start_ms, &zone), Day::of(shift.end_ms - 1, &zone)]);
        let days: BTreeSet<Day> = touched.filter(|day| has_day(before, *day)).collect();
        let Some((first, last)) = days.first().zip(days.last()) else { return Ok(()) };
        let (scope, crew) = (Scope::new(first.start_ms(&zone), last.plus(1).start_ms(&zone)), cx.crew());
        let (old, new) = (schedule::evaluate(before, &scope, &crew)?, schedule::evaluate(after, &scope, &crew)?);
        let target = old.target;
        for (old, new) in old.days.into_iter().zip(new.days).filter(|(old, _)| days.contains(&old.day)) {
            let misses_target = new.service.service_level.is_some_and(|level| level < target);
            self.days.push(EffectDay { day: old.day, before: old.service, after: new.service, target, misses_target });
        }
        for (old, new) in old.intervals.iter().zip(&new.intervals).filter(|(old, _)| days.contains(&Day::of(old.start_ms, &zone))) {
            let (before, after) = (old.service.service_level, new.service.service_level);
            self.intervals.push(EffectInterval { start_ms: old.start_ms, before, after });
        }
        Ok(())
    }
}
