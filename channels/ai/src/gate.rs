//! How many questions a mind may be asked: a limiter that learns, and a breaker.
//!
//! The limiter holds questions at once between one and the slots (an [`AdaptiveLimit`]), requests a
//! minute, and tokens a minute ([`tidegate_model::allowance`], which the simulator's AI pools ask, too). After some
//! faults in a row the breaker opens: nothing is asked until it has rested, and then one question, whose answer closes it. What a seat makes of
//! that is in [`crate::machine`]: it is not ready while [`Gate::room`] is full, and no offer has a later number than the input that says so.
//! Integers and a clock that is passed in; O(1) an act.

use std::time::Duration;
use tidegate_model::allowance::Allowances;
use tidegate_model::{Millis, Timestamp};
use tidegate_model_client::gate::{AdaptiveLimit, Breaker};

/// What bounds a mind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GateLimits {
    /// Questions at once, and contacts at once, at most.
    pub slots: u16,
    /// Questions a minute; 0 for no limit.
    pub requests_per_minute: u32,
    /// Tokens a minute; 0 for no limit.
    pub tokens_per_minute: u32,
    /// Faults in a row that open the breaker.
    pub faults_max: u8,
    /// How long it stays open.
    pub rest: Millis,
}

impl Default for GateLimits {
    fn default() -> Self {
        Self { slots: 50, requests_per_minute: 0, tokens_per_minute: 0, faults_max: 5, rest: Millis(30_000) }
    }
}

/// Why nothing is asked now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shut {
    /// Ask again then, or when an answer has come.
    Until(Timestamp),
    /// The breaker is open.
    Broken,
}

/// The gate before a mind.
#[derive(Clone, Debug)]
pub struct Gate {
    limits: GateLimits,
    /// Questions at once, learnt.
    width: AdaptiveLimit,
    asked: u16,
    allowed: Allowances,
    breaker: Breaker,
}

impl Gate {
    /// An open gate.
    pub fn new(limits: GateLimits, now: Timestamp) -> Self {
        Self {
            limits,
            width: AdaptiveLimit::new(limits.slots.into(), limits.slots.into()),
            asked: 0,
            allowed: Allowances::new(limits.requests_per_minute, limits.tokens_per_minute, now),
            breaker: Breaker::default(),
        }
    }

    /// Starts afresh with other limits. Questions under way still count, and so does the minute's budget unless it changes.
    pub(crate) fn renew(&mut self, limits: GateLimits, now: Timestamp) {
        let before = std::mem::replace(self, Self::new(limits, now));
        self.asked = before.asked;
        let budget = |limits: GateLimits| (limits.requests_per_minute, limits.tokens_per_minute);
        if budget(before.limits) == budget(limits) {
            self.allowed = before.allowed;
        }
    }

    /// Contacts that may be served at once now; none while the breaker is open.
    pub fn room(&self, now: Timestamp) -> u16 {
        match self.breaker {
            _ if self.next_deadline(now).is_some() => 0,
            // One contact is enough to see whether it works again.
            Breaker::Open { .. } | Breaker::Trying { .. } => 1,
            Breaker::Closed { .. } => self.width(),
        }
    }

    fn width(&self) -> u16 {
        u16::try_from(self.width.get()).unwrap_or(u16::MAX)
    }

    /// Lets one question through; [`Self::answered`] or [`Self::failed`] must follow.
    ///
    /// # Errors
    /// [`Shut`]; nothing was taken.
    pub fn admit(&mut self, now: Timestamp) -> Result<(), Shut> {
        self.breaker.opens_at(Duration::from_millis(now.0)).map_err(|_| Shut::Broken)?;
        if self.asked >= self.width() {
            return Err(Shut::Until(Timestamp::NEVER));
        }
        self.allowed.ask(now).map_err(Shut::Until)?;
        self.breaker.enter();
        self.asked += 1;
        Ok(())
    }

    /// An answer came, or an abstention, and cost so many tokens.
    pub fn answered(&mut self, tokens: u32) {
        self.asked = self.asked.saturating_sub(1);
        self.breaker = Breaker::default();
        self.width.grow();
        self.allowed.answered(tokens);
    }

    /// No answer came. Returns whether that opened the breaker.
    pub fn failed(&mut self, now: Timestamp) -> bool {
        self.asked = self.asked.saturating_sub(1);
        self.width.shrink_to_tenths(5);
        let (was_open, rest) = (matches!(self.breaker, Breaker::Open { .. }), Duration::from_millis(self.limits.rest.0));
        self.breaker.leave_with(self.limits.faults_max.into(), rest..=rest, Duration::from_millis(now.0), true, Some(false));
        !was_open && matches!(self.breaker, Breaker::Open { .. })
    }

    /// When the breaker has rested.
    pub fn next_deadline(&self, now: Timestamp) -> Option<Timestamp> {
        self.breaker.opens_at(Duration::from_millis(now.0)).err().flatten().map(|until| Timestamp(until.as_millis() as u64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: GateLimits =
        GateLimits { slots: 8, requests_per_minute: 0, tokens_per_minute: 0, faults_max: 3, rest: Millis(1_000) };

    #[test]
    fn the_breaker_opens_rests_and_tries_one_question() {
        let mut gate = Gate::new(LIMITS, Timestamp(0));
        for fault in 1..=3 {
            assert_eq!(gate.admit(Timestamp(fault)), Ok(()));
            assert_eq!(gate.failed(Timestamp(fault)), fault == 3);
        }
        assert_eq!((gate.room(Timestamp(3)), gate.admit(Timestamp(1_002))), (0, Err(Shut::Broken)));
        assert_eq!(gate.next_deadline(Timestamp(3)), Some(Timestamp(1_003)));
        assert_eq!((gate.room(Timestamp(1_003)), gate.admit(Timestamp(1_003))), (1, Ok(())));
        assert_eq!(gate.admit(Timestamp(1_003)), Err(Shut::Broken), "one is enough to see");
        assert!(gate.failed(Timestamp(1_004)), "and its fault opens it again");
        assert_eq!(gate.admit(Timestamp(2_004)), Ok(()));
        gate.answered(0);
        assert_eq!(gate.admit(Timestamp(2_004)), Ok(()), "an answer closes it");
    }

    #[test]
    fn faults_narrow_it_and_answers_widen_it_again() {
        let mut gate = Gate::new(LIMITS, Timestamp(0));
        assert_eq!(gate.room(Timestamp(0)), 8);
        gate.failed(Timestamp(0));
        gate.failed(Timestamp(0));
        assert_eq!(gate.room(Timestamp(0)), 2);
        for _ in 0..2 {
            assert_eq!(gate.admit(Timestamp(0)), Ok(()));
        }
        assert_eq!(gate.admit(Timestamp(0)), Err(Shut::Until(Timestamp::NEVER)));
        (0..40).for_each(|_| gate.answered(0));
        assert_eq!(gate.room(Timestamp(0)), 8, "never past its slots");
    }

    /// What is spent in any minute stays within the rate and the little that may be spent at once.
    #[test]
    fn no_minute_is_overspent() {
        const RATE: u32 = 60_000;
        let limits = GateLimits { requests_per_minute: 600, tokens_per_minute: RATE, ..LIMITS };
        let mut gate = Gate::new(limits, Timestamp(0));
        let (mut spent, mut drawn, mut now) = (Vec::new(), 7_u64, Timestamp(0));
        while now.0 < 600_000 {
            match gate.admit(now) {
                Ok(()) => {
                    drawn = drawn.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                    let tokens = 200 + (drawn >> 33) as u32 % 400;
                    gate.answered(tokens);
                    spent.push((now.0, tokens));
                }
                Err(Shut::Until(until)) => now = until,
                Err(Shut::Broken) => panic!("nothing failed"),
            }
        }
        let minute =
            |from: u64| spent.iter().filter(|(at, _)| (from..from + 60_000).contains(at)).map(|(_, tokens)| tokens).sum::<u32>();
        let worst = (0..540_000).step_by(250).map(minute).max().expect("minutes");
        assert!(worst <= RATE + RATE / 50, "{worst} tokens in a minute");
        let all: u32 = spent.iter().map(|(_, tokens)| tokens).sum();
        assert!(all > RATE * 9, "the rate is used: {all} in ten minutes");
    }
}
