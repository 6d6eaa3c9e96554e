//! Compares one person's shifts with their states, and gives the result as slices of time.

use crate::centre::{AgentState, StatePeriod};
use crate::schedule::{ActivityKind, Shift};
use serde::Serialize;
use std::ops::Range;
use utoipa::ToSchema;

/// What the schedule asks of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceAdherencePlanned)]
pub(super) enum Planned {
    Queue,
    Break,
    Meal,
    Training,
    Meeting,
    Other,
    /// No shift, or leave.
    Nothing,
}

/// What the router saw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceAdherenceActual)]
pub(super) enum Actual {
    /// Ready, with a contact, or in wrap-up.
    OnQueue,
    Paused,
    NotResponding,
    SignedOut,
}

/// How a person departs from the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceAdherenceDeviation)]
pub(super) enum Deviation {
    Late,
    Absent,
    LeftEarly,
    SignedOut,
    Paused,
    NotResponding,
    /// On the queues during a break or another activity.
    OnQueue,
}

/// A time in which neither the schedule nor the state changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slice {
    pub start_ms: i64,
    pub end_ms: i64,
    pub planned: Planned,
    pub actual: Actual,
    pub deviation: Option<Deviation>,
    /// The deviation is too short to count.
    pub is_tolerated: bool,
}

impl Slice {
    pub(super) fn length_ms(&self) -> i64 {
        self.end_ms - self.start_ms
    }

    pub(super) fn exception(&self) -> Option<Deviation> {
        self.deviation.filter(|_| !self.is_tolerated)
    }
}

impl From<AgentState> for Actual {
    fn from(state: AgentState) -> Self {
        match state {
            AgentState::Available | AgentState::Handling | AgentState::WrapUp => Self::OnQueue,
            AgentState::Paused => Self::Paused,
            AgentState::NotResponding => Self::NotResponding,
        }
    }
}

/// A shift as consecutive parts.
pub(super) fn parts(shift: &Shift) -> Vec<(Range<i64>, Planned)> {
    let (mut parts, mut at) = (Vec::new(), shift.start_ms);
    for activity in &shift.activities {
        let planned = match activity.kind {
            ActivityKind::Break => Planned::Break,
            ActivityKind::Meal => Planned::Meal,
            ActivityKind::Training => Planned::Training,
            ActivityKind::Meeting => Planned::Meeting,
            ActivityKind::Other => Planned::Other,
            ActivityKind::Leave => Planned::Nothing,
        };
        parts.extend([(at..activity.start_ms, Planned::Queue), (activity.start_ms..activity.end_ms, planned)]);
        at = activity.end_ms;
    }
    parts.push((at..shift.end_ms, Planned::Queue));
    parts.retain(|(time, _)| !time.is_empty());
    parts
}

pub(super) fn overlap(a: &Range<i64>, b: &Range<i64>) -> Range<i64> {
    let start = a.start.max(b.start);
    start..a.end.min(b.end).max(start)
}

/// The slices that cover `known`, the time for which `periods` are complete. Shifts and periods are sorted by their start.
pub(super) fn compare(shifts: &[&Shift], periods: &[&StatePeriod], known: &Range<i64>, tolerance_ms: i64) -> Vec<Slice> {
    let states = states(periods, known);
    let (mut slices, mut at) = (Vec::new(), known.start);
    for shift in shifts {
        cut(&states, &(at..shift.start_ms), Planned::Nothing, &mut slices);
        let first = slices.len();
        for (time, planned) in parts(shift) {
            cut(&states, &(time.start.max(at)..time.end), planned, &mut slices);
        }
        judge(&mut slices[first..], known.start <= shift.start_ms, shift.end_ms <= known.end);
        at = at.max(shift.end_ms);
    }
    cut(&states, &(at..known.end), Planned::Nothing, &mut slices);
    for run in slices.chunk_by_mut(|a, b| a.deviation.is_some() == b.deviation.is_some()) {
        let is_short = run.iter().map(Slice::length_ms).sum::<i64>() <= tolerance_ms;
        run.iter_mut().for_each(|slice| slice.is_tolerated = is_short && slice.deviation.is_some());
    }
    slices
}

/// The states that cover `known`, with equal neighbours joined.
fn states(periods: &[&StatePeriod], known: &Range<i64>) -> Vec<(Range<i64>, Actual)> {
    let mut states: Vec<(Range<i64>, Actual)> = Vec::new();
    let mut extend = |until_ms: i64, actual: Actual| {
        let time = states.last().map_or(known.start, |(last, _)| last.end)..until_ms.min(known.end);
        match states.last_mut() {
            _ if time.is_empty() => {}
            Some((last, same)) if *same == actual => last.end = time.end,
            _ => states.push((time, actual)),
        }
    };
    for period in periods {
        extend(period.from_ms, Actual::SignedOut);
        extend(period.until_ms, period.state.into());
    }
    extend(known.end, Actual::SignedOut);
    states
}

fn cut(states: &[(Range<i64>, Actual)], time: &Range<i64>, planned: Planned, slices: &mut Vec<Slice>) {
    for (state_time, actual) in states {
        let Range { start, end } = overlap(state_time, time);
        if start < end {
            slices.push(Slice { start_ms: start, end_ms: end, planned, actual: *actual, deviation: None, is_tolerated: false });
        }
    }
}

/// Names the deviations in one shift. Nobody is called late, absent or gone early for a part of the shift that is not known.
fn judge(slices: &mut [Slice], is_start_known: bool, is_end_known: bool) {
    let is_present = |slice: &Slice| slice.actual != Actual::SignedOut;
    let (arrival, departure) = (slices.iter().position(is_present), slices.iter().rposition(is_present));
    // Who leaves at the start of a last break, or comes at the end of a first one, has missed no work.
    let is_missed = |slices: &[Slice]| slices.iter().any(|slice| slice.planned == Planned::Queue);
    let is_late = is_start_known && is_missed(&slices[..arrival.unwrap_or(slices.len())]);
    let left_early = is_end_known && departure.is_some_and(|last| is_missed(&slices[last + 1..]));
    for (at, slice) in slices.iter_mut().enumerate() {
        slice.deviation = match (slice.planned, slice.actual) {
            (Planned::Nothing, _) => None,
            _ if is_late && is_end_known && arrival.is_none() => Some(Deviation::Absent),
            _ if is_late && arrival.is_none_or(|first| at < first) => Some(Deviation::Late),
            _ if left_early && departure.is_some_and(|last| at > last) => Some(Deviation::LeftEarly),
            (Planned::Queue, Actual::OnQueue) => None,
            (Planned::Queue, Actual::Paused) => Some(Deviation::Paused),
            (Planned::Queue, Actual::NotResponding) => Some(Deviation::NotResponding),
            (Planned::Queue, Actual::SignedOut) => Some(Deviation::SignedOut),
            (_, Actual::OnQueue) => Some(Deviation::OnQueue),
            _ => None,
        };
    }
}
