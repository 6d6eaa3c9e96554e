//! Who is where the schedule wants them at this moment.

use super::compare::{Actual, Deviation, Planned, compare};
use crate::centre::{AgentState, PersonId, StatePeriod};
use crate::context::Context;
use crate::error::Result;
use crate::schedule::{self, Shift};
use serde::Serialize;
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The history may be this far behind and still say when somebody signed out.
const LAG_MS_MAX: i64 = 60_000;

/// Adherence at this moment.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLiveAdherence)]
pub(super) struct Live {
    now_ms: i64,
    /// The schedule's time zone; null if no published schedule covers this moment.
    zone: Option<String>,
    /// People who are scheduled to be on the queues.
    scheduled: usize,
    /// People who are on the queues, scheduled or not.
    on_queue: usize,
    /// People who are out of adherence.
    out: usize,
    /// Everybody who has a shift now or is signed in. Those who are out of adherence come first.
    people: Vec<LivePerson>,
}

/// One person at this moment.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLiveAdherencePerson)]
struct LivePerson {
    id: PersonId,
    name: String,
    status: Status,
    planned: Planned,
    /// `ready`, `busy`, `wrap_up`, `paused`, `not_responding` or `signed_out`.
    state: String,
    /// The code of a pause.
    reason: Option<String>,
    deviation: Option<Deviation>,
    /// How long the deviation has lasted; null without one, or if the history cannot say.
    deviation_ms: Option<i64>,
    shift_start_ms: Option<i64>,
    shift_end_ms: Option<i64>,
}

/// Whether a person follows the schedule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceAdherenceStatus)]
enum Status {
    Out,
    Tolerated,
    Unscheduled,
    In,
}

pub(super) fn read(cx: &Context, tolerance_ms: i64) -> Result<Live> {
    let (centre, now_ms) = (cx.centre()?, cx.now_ms);
    // The present is the millisecond that starts now, so a shift counts from its first instant.
    let end_ms = now_ms + 1;
    let (weeks, roster) = (schedule::published_shifts(cx, now_ms, end_ms)?, centre.people()?);
    let shifts: BTreeMap<&PersonId, &Shift> =
        weeks.iter().flat_map(|week| &week.shifts).map(|shift| (&shift.person, shift)).collect();
    let current = |state: StatePeriod| StatePeriod { from_ms: state.from_ms.min(now_ms), until_ms: end_ms, ..state };
    let states: BTreeMap<_, _> = centre.live_states()?.into_iter().map(|state| (state.person.clone(), current(state))).collect();

    // Only the history knows whether somebody who is signed out has been here. The view works without it.
    let missing = roster.iter().filter(|person| !states.contains_key(&person.id)).filter_map(|person| shifts.get(&person.id));
    let history = missing.map(|shift| shift.start_ms).min().and_then(|from_ms| centre.state_periods(from_ms, now_ms).ok());
    let history = history.filter(|history| history.from_ms < history.until_ms && now_ms - history.until_ms <= LAG_MS_MAX);

    let (mut people, mut on_queue) = (Vec::new(), 0);
    for person in roster {
        let (shift, state) = (shifts.get(&person.id).copied(), states.get(&person.id));
        let (periods, known_from_ms): (Vec<&StatePeriod>, i64) = match (state, shift, &history) {
            (None, None, _) => continue,
            (Some(state), ..) => (vec![state], state.from_ms),
            (None, _, Some(history)) => (history.rows.iter().filter(|row| row.person == person.id).collect(), history.from_ms),
            (None, _, None) => (Vec::new(), now_ms),
        };
        let slices = compare(shift.as_slice(), &periods, &(known_from_ms..end_ms), tolerance_ms);
        let Some(last) = slices.last() else { continue };
        let start_ms = slices.iter().rev().take_while(|slice| slice.deviation == last.deviation).last().unwrap_or(last).start_ms;
        let is_start_known = state.is_some() || start_ms > known_from_ms || shift.is_some_and(|shift| shift.start_ms >= start_ms);
        on_queue += usize::from(last.actual == Actual::OnQueue);
        people.push(LivePerson {
            id: person.id,
            name: person.name,
            status: match last.deviation {
                Some(_) if last.is_tolerated && is_start_known => Status::Tolerated,
                Some(_) => Status::Out,
                None if last.planned == Planned::Nothing => Status::Unscheduled,
                None => Status::In,
            },
            planned: last.planned,
            state: state.map_or("signed_out", |state| state_name(state.state)).to_owned(),
            reason: state.and_then(|state| state.reason.clone()),
            deviation: last.deviation,
            deviation_ms: (last.deviation.is_some() && is_start_known).then_some(now_ms - start_ms),
            shift_start_ms: shift.map(|shift| shift.start_ms),
            shift_end_ms: shift.map(|shift| shift.end_ms),
        });
    }
    people.sort_by(|a, b| (a.status, &a.name).cmp(&(b.status, &b.name)));
    Ok(Live {
        now_ms,
        zone: weeks.last().map(|week| week.zone.clone()),
        scheduled: people.iter().filter(|person| person.planned == Planned::Queue).count(),
        on_queue,
        out: people.iter().filter(|person| person.status == Status::Out).count(),
        people,
    })
}

/// As in the live view of agents.
fn state_name(state: AgentState) -> &'static str {
    match state {
        AgentState::Available => "ready",
        AgentState::Handling => "busy",
        AgentState::WrapUp => "wrap_up",
        AgentState::Paused => "paused",
        AgentState::NotResponding => "not_responding",
    }
}
