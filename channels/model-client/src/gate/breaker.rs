//! A breaker: a provider that fails is left alone, and tried again with one request.
//!
//! [`FAILURES_MAX`] failures in a row open it. After a pause it is half open: one trial goes through, whose success closes it and whose failure
//! opens it for twice as long. A request that began before it opened says nothing afterwards. It refuses to know what a failure is.

use std::ops::RangeInclusive;
use std::time::Duration;

/// Failures in a row that open it.
pub const FAILURES_MAX: u32 = 5;
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// See the module head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Breaker {
    /// Requests go through.
    Closed {
        /// Failures in a row.
        failures: u32,
    },
    /// Nothing goes through.
    Open {
        /// When a trial may.
        until: Duration,
        /// How long it was opened for.
        pause: Duration,
    },
    /// One trial is under way.
    Trying {
        /// How long it was open before.
        pause: Duration,
    },
}

impl Default for Breaker {
    fn default() -> Self {
        Self::Closed { failures: 0 }
    }
}

impl Breaker {
    /// When the next request may go through, if not now; while a trial is under way nobody knows, and it is now or never ([`None`]).
    pub fn opens_at(&self, now: Duration) -> Result<(), Option<Duration>> {
        match *self {
            Self::Closed { .. } => Ok(()),
            Self::Open { until, .. } if until <= now => Ok(()),
            Self::Open { until, .. } => Err(Some(until)),
            Self::Trying { .. } => Err(None),
        }
    }

    /// A request goes through; gives whether it is a trial.
    pub fn enter(&mut self) -> bool {
        if let Self::Open { pause, .. } = *self {
            *self = Self::Trying { pause };
        }
        matches!(self, Self::Trying { .. })
    }

    /// It went well (`Some(true)`), it failed (`Some(false)`), or it was given up.
    pub fn leave(&mut self, now: Duration, was_trial: bool, went_well: Option<bool>) {
        self.leave_with(FAILURES_MAX, PAUSE_MIN..=PAUSE_MAX, now, was_trial, went_well);
    }

    /// As [`Self::leave`], for a breaker that opens after `failures_max` failures, with pauses in this range.
    pub fn leave_with(
        &mut self,
        failures_max: u32,
        pauses: RangeInclusive<Duration>,
        now: Duration,
        was_trial: bool,
        went_well: Option<bool>,
    ) {
        let open = |pause: Duration| Self::Open { until: now + pause, pause };
        *self = match (*self, went_well) {
            // A trial that was given up says nothing: the next request is one.
            (Self::Trying { pause }, None) if was_trial => Self::Open { until: now, pause },
            (Self::Trying { .. }, Some(true)) if was_trial => Self::default(),
            (Self::Trying { pause }, Some(false)) if was_trial => open((pause * 2).min(*pauses.end())),
            (Self::Closed { .. }, Some(true)) => Self::default(),
            (Self::Closed { failures }, Some(false)) if failures + 1 >= failures_max => open(*pauses.start()),
            (Self::Closed { failures }, Some(false)) => Self::Closed { failures: failures + 1 },
            (same, _) => same,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What each event leaves: `x` a failure, `.` a success, `?` given up, `e` another one that began before, `s` a second passes.
    fn check(events: &str, expected: Breaker) {
        let (mut breaker, mut now) = (Breaker::default(), Duration::ZERO);
        for event in events.chars() {
            match event {
                's' => now += Duration::from_secs(1),
                'e' => breaker.leave(now, false, Some(true)),
                _ if breaker.opens_at(now).is_ok() => {
                    let trial = breaker.enter();
                    assert!(!trial || breaker.opens_at(now) == Err(None), "a second trial");
                    breaker.leave(
                        now,
                        trial,
                        match event {
                            'x' => Some(false),
                            '.' => Some(true),
                            _ => None,
                        },
                    );
                }
                _ => {}
            }
        }
        assert_eq!(breaker, expected, "{events}");
    }

    #[test]
    fn every_step_of_it() {
        let open = |until: u64, pause: u64| Breaker::Open { until: Duration::from_secs(until), pause: Duration::from_secs(pause) };
        check("xxxx", Breaker::Closed { failures: 4 });
        check("xxxx.", Breaker::Closed { failures: 0 });
        check("xxxx?x", open(2, 2));
        check("xxxxx.....s", open(2, 2));
        check("xxxxxe", open(2, 2));
        check("xxxxxss.", Breaker::Closed { failures: 0 });
        check("xxxxxss?", open(2, 2));
        check("xxxxxss?.", Breaker::Closed { failures: 0 });
        check("xxxxxssx", open(6, 4));
        check(&format!("xxxxx{}", "ssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssx".repeat(9)), open(600, 60));
    }
}
