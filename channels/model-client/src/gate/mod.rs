//! The gate before one provider: what it allows, what it can do, whether it works, how long it takes.
//!
//! [`Gate::enter`] lets a request through or says until when it has to wait; [`Gate::leave`] hears how it went, once for each. Four small
//! machines stand in it: [`Budget`] (requests and tokens a minute), [`Slots`] (requests at once), [`Breaker`], [`Pace`] (the first word).
//! Moments are durations since any beginning; it refuses to know clocks, sockets, and whom it stands before.

mod breaker;
mod budget;
pub(crate) mod limit;
mod pace;
mod slots;

pub use breaker::{Breaker, FAILURES_MAX};
pub use budget::{Budget, Full, PerMinute, Reserved};
pub use limit::AdaptiveLimit;
pub use pace::{KEPT, KNOWN_MIN, Pace};
pub use slots::Slots;

use std::time::Duration;

/// See the module head.
#[derive(Debug)]
pub struct Gate {
    budget: Budget,
    slots: Slots,
    breaker: Breaker,
    pace: Pace,
    /// The provider asked for silence until then.
    rests_until: Duration,
}

/// A request that was let through. It has to leave.
#[derive(Debug)]
#[must_use = "a pass that is dropped occupies its place for ever"]
pub struct Pass {
    reserved: Reserved,
    number: u64,
    is_trial: bool,
    entered: Duration,
}

/// Why a request is not let through.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shut {
    /// Until then at least.
    Until(Duration),
    /// Until another one has left.
    Full,
    /// For ever: it is larger than a minute's budget.
    Never,
}

/// How a request went.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Went {
    /// An answer came.
    Well,
    /// The provider failed: no answer, one that broke off, a fault of its own.
    Badly,
    /// It was asked too much; it may have said for how long.
    TooMuch(Option<Duration>),
    /// The request itself was refused, or nobody waited any more: this says nothing of the provider.
    Elsewhere,
}

impl Gate {
    /// A gate before a provider with this budget, of `slots_max` requests at once.
    pub fn new(allowed: PerMinute, slots_max: u32) -> Self {
        Self {
            budget: Budget::new(allowed),
            slots: Slots::new(slots_max.min(8), slots_max),
            breaker: Breaker::default(),
            pace: Pace::default(),
            rests_until: Duration::ZERO,
        }
    }

    /// Lets a request through that can cost `tokens` at most.
    ///
    /// # Errors
    /// [`Shut`].
    pub fn enter(&mut self, now: Duration, tokens: u64) -> Result<Pass, Shut> {
        self.is_open(now)?;
        if self.slots.free() == 0 {
            return Err(Shut::Full);
        }
        let reserved = self.budget.enter(now, tokens).map_err(|full| match full {
            Full::Until(until) => Shut::Until(until),
            Full::Open => Shut::Full,
            Full::Never => Shut::Never,
        })?;
        Ok(Pass { reserved, number: self.slots.enter(), is_trial: self.breaker.enter(), entered: now })
    }

    /// The request's first word came.
    pub fn spoke(&mut self, now: Duration, pass: &Pass) {
        self.pace.took(now.saturating_sub(pass.entered));
    }

    /// The request has ended, and cost this many tokens as far as its provider said. `spoke` is whether a first word came.
    pub fn leave(&mut self, now: Duration, pass: Pass, went: Went, tokens: Option<u64>, spoke: bool) {
        let (well, slot) = match went {
            Went::Well => (Some(true), Some(true)),
            Went::Badly => (Some(false), Some(false)),
            Went::TooMuch(pause) => {
                self.rests_until = self.rests_until.max(now + pause.unwrap_or_default());
                (None, Some(false))
            }
            Went::Elsewhere => (None, None),
        };
        // What was given up before its first word was slower than this.
        if !spoke && matches!(went, Went::Elsewhere | Went::Badly) {
            self.pace.took(now.saturating_sub(pass.entered));
        }
        self.slots.leave(pass.number, slot);
        self.breaker.leave(now, pass.is_trial, well);
        self.budget.leave(now, pass.reserved, tokens);
    }

    /// Requests like the last one that would be let through now: an AI seat's free units. 0 while the breaker is open, 1 when a trial is due.
    pub fn free(&mut self, now: Duration) -> u32 {
        let slots = match self.is_open(now) {
            Err(_) => 0,
            Ok(()) if matches!(self.breaker, Breaker::Open { .. }) => 1,
            Ok(()) => self.slots.free(),
        };
        slots.min(self.budget.free(now))
    }

    /// When [`Gate::free`] may change though nobody enters or leaves.
    pub fn wakes_at(&self, now: Duration) -> Option<Duration> {
        let breaker = self.breaker.opens_at(now).err().flatten();
        [Some(self.rests_until), breaker, self.budget.wakes_at()].into_iter().flatten().filter(|at| *at > now).min()
    }

    /// From when on a second provider should be asked too, counted from a request's beginning.
    pub fn hedge_after(&self) -> Option<Duration> {
        self.pace.p95()
    }

    fn is_open(&self, now: Duration) -> Result<(), Shut> {
        if now < self.rests_until {
            return Err(Shut::Until(self.rests_until));
        }
        self.breaker.opens_at(now).map_err(|until| until.map_or(Shut::Full, Shut::Until))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALLOWED: PerMinute = PerMinute { requests: 100, tokens: 10_000 };

    #[test]
    fn a_provider_that_fails_has_no_free_seat() {
        let mut gate = Gate::new(ALLOWED, 4);
        for failed in 0..FAILURES_MAX {
            assert!(gate.free(Duration::ZERO) > 0, "after {failed}");
            let pass = gate.enter(Duration::ZERO, 1).expect("open");
            gate.leave(Duration::ZERO, pass, Went::Badly, None, false);
        }
        assert_eq!(gate.free(Duration::ZERO), 0);
        let Err(Shut::Until(until)) = gate.enter(Duration::ZERO, 1) else { panic!("it is open") };
        assert_eq!(gate.free(until), 1);
        let trial = gate.enter(until, 1).expect("a trial");
        assert_eq!((gate.free(until), gate.enter(until, 1).err()), (0, Some(Shut::Full)));
        gate.leave(until, trial, Went::Well, None, true);
        assert!(gate.free(until) > 0);
    }

    #[test]
    fn who_asks_for_silence_gets_it() {
        let mut gate = Gate::new(ALLOWED, 4);
        let second = Duration::from_secs;
        let pass = gate.enter(second(0), 1).expect("open");
        gate.leave(second(1), pass, Went::TooMuch(Some(second(7))), None, false);
        assert_eq!((gate.free(second(7)), gate.enter(second(7), 1).err()), (0, Some(Shut::Until(second(8)))));
        assert!(gate.enter(second(8), 10_001).err() == Some(Shut::Never) && gate.free(second(8)) > 0);
    }
}
