//! Times in requests: a task's start and timeout, and any time that may be given as a delay or as a timestamp.

use crate::http::json::Fields;
use crate::http::shape::TIME_MS_MAX;
use std::ops::RangeInclusive;
use tidegate_http::Problem;
use tidegate_model::input::FirstOwner;
use tidegate_model::task::TASK_DURATION_MAX;
use tidegate_model::{Millis, Timestamp};

pub(super) const START_IN_MS: RangeInclusive<i64> = 0..=TASK_DURATION_MAX.0.cast_signed();
pub(super) const TIMEOUT_MS: RangeInclusive<i64> = 1_000..=TASK_DURATION_MAX.0.cast_signed();

/// The log time, and the real time's offset from it.
type Clock = (Timestamp, i64);

/// When a new task enters its queue, and how long it waits there.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Times {
    pub starts_at: Option<Timestamp>,
    pub timeout: Option<Millis>,
}

impl Times {
    /// Whether a request has any of their fields.
    pub(super) fn are_in(fields: &Fields) -> bool {
        ["start_at_ms", "start_in_ms", "timeout_ms"].into_iter().any(|name| fields.has(name))
    }

    pub(super) fn read(fields: &Fields, with: FirstOwner, clock: Clock) -> Result<Self, Problem> {
        let starts_at = read_time(fields, ("start_in_ms", START_IN_MS), "start_at_ms", clock)?;
        if starts_at.is_some_and(|at| at.since(clock.0) > TASK_DURATION_MAX) {
            return Err(Problem::field("/start_at_ms", "expected a time at most 366 days from now"));
        }
        if starts_at.is_some() && with == FirstOwner::Bot {
            return Err(Problem::field("/with", "a contact with a start time cannot begin with a bot"));
        }
        let timeout = fields.has("timeout_ms").then(|| fields.integer("timeout_ms", TIMEOUT_MS, None)).transpose()?;
        Ok(Self { starts_at, timeout: timeout.map(|ms| Millis(ms.unsigned_abs())) })
    }
}

/// The log time that a request names: as milliseconds from now in the field `delay`, or as a real time in the field `timestamp`.
pub(in crate::http) fn read_time(
    fields: &Fields,
    (delay, range): (&'static str, RangeInclusive<i64>),
    timestamp: &'static str,
    (now, offset_ms): Clock,
) -> Result<Option<Timestamp>, Problem> {
    match (fields.has(delay), fields.has(timestamp)) {
        (false, false) => Ok(None),
        (true, false) => Ok(Some(now + Millis(fields.integer(delay, range, None)?.unsigned_abs()))),
        (false, true) => {
            let real_ms = fields.integer(timestamp, 0..=TIME_MS_MAX.cast_signed(), None)?;
            Ok(Some(Timestamp(real_ms.unsigned_abs()).shifted(offset_ms.saturating_neg())))
        }
        (true, true) => Err(Problem::field(format!("/{timestamp}"), format!("give either {delay} or {timestamp}, not both"))),
    }
}
