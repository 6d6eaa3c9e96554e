//! The [`Throttle`] of a campaign: its rate, the pauses that a channel asks for, and a circuit breaker for a dead trunk or provider.

use super::refusals::RUN_LENGTH;
use super::status::{Idle, Reason};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_channels::NotStarted;

/// So many consecutive attempts must fail for an outage. They are counted in the order in which they began, because failures
/// come back sooner than answers.
const OUTAGE_FAILURES: u64 = 5;
/// When a channel refuses so many consecutive rows, the settings are the likely fault.
const OUTAGE_REFUSALS: u32 = 25;
/// How many ended attempts are remembered for a run of refusals.
const REFUSED_MAX: usize = 1_024;
const PROBE_MS_MIN: u64 = 2_000;
const PROBE_MS_MAX: u64 = 120_000;
/// How much unused rate is saved up, so that the rate does not depend on how often the runner looks.
const BURST_US: u64 = 200_000;

#[derive(Default)]
pub(super) struct Throttle {
    next_at_us: u64,
    pause: Option<Idle>,
    /// Serial numbers of the attempts that have failed since the channel last worked.
    failed: BTreeSet<u64>,
    failed_at_ms: u64,
    refusals: u32,
    /// By serial number, the row and the attempt of each recent refusal. An attempt that says nothing of the channel has none.
    refused: BTreeMap<u64, Option<(u32, u32)>>,
    outage: Option<Outage>,
}

/// One attempt at a time probes the channel, ever less often.
struct Outage {
    cause: String,
    probe_at_ms: u64,
    interval_ms: u64,
}

impl Throttle {
    pub(super) fn check(&self, now_ms: u64) -> Result<(), Idle> {
        let outage = self.outage.as_ref().map(|outage| Reason::ChannelUnavailable.until(outage.probe_at_ms).because(&outage.cause));
        let all = [outage, self.pause.clone(), Some(Reason::RateLimit.until(self.next_at_us / 1_000))];
        all.into_iter().flatten().find(|idle| idle.until_ms > Some(now_ms)).map_or(Ok(()), Err)
    }

    pub(super) fn take(&mut self, per_minute: u32, now_ms: u64) {
        let interval_us = 60_000_000 / u64::from(per_minute.max(1));
        self.next_at_us = self.next_at_us.max((now_ms * 1_000).saturating_sub(BURST_US.saturating_sub(interval_us))) + interval_us;
        if std::mem::take(&mut self.refusals) >= OUTAGE_REFUSALS {
            self.outage = None;
        }
        self.probe(now_ms);
    }

    fn probe(&mut self, now_ms: u64) {
        if let Some(outage) = &mut self.outage {
            outage.interval_ms = (outage.interval_ms * 2).min(PROBE_MS_MAX);
            outage.probe_at_ms = now_ms + outage.interval_ms;
        }
    }

    pub(super) fn pause(&mut self, idle: Idle) {
        self.pause = self.pause.take().into_iter().chain([idle]).max_by_key(|idle| idle.until_ms);
    }

    /// The channel did not take an attempt, before or after it was logged.
    pub(super) fn not_started(&mut self, why: &NotStarted, is_logged: bool, now_ms: u64) {
        match why {
            NotStarted::Limited(time) => self.pause(Reason::RateLimit.until(now_ms + (time.as_millis() as u64).max(1))),
            NotStarted::Unavailable(cause) if is_logged => self.open(cause, now_ms),
            NotStarted::Unavailable(cause) => self.pause(Reason::ChannelUnavailable.until(now_ms + 500).because(cause)),
            NotStarted::Invalid(cause) if !is_logged => {
                self.refusals += 1;
                if self.refusals >= OUTAGE_REFUSALS {
                    self.probe(now_ms);
                    self.open(cause, now_ms);
                }
            }
            NotStarted::Invalid(_) | NotStarted::OptedOut | NotStarted::AddressBusy => {}
        }
    }

    fn open(&mut self, cause: &str, now_ms: u64) {
        self.failed_at_ms = now_ms;
        self.outage.get_or_insert_with(|| Outage {
            cause: cause.to_owned(),
            probe_at_ms: now_ms + PROBE_MS_MIN,
            interval_ms: PROBE_MS_MIN,
        });
    }

    pub(super) fn failed(&mut self, serial: u64, at_ms: u64) {
        self.failed_at_ms = self.failed_at_ms.max(at_ms);
        if self.outage.is_none() {
            self.failed.insert(serial);
            let mut firsts = serial.saturating_sub(OUTAGE_FAILURES - 1)..=serial;
            if firsts.any(|first| (first..first + OUTAGE_FAILURES).all(|serial| self.failed.contains(&serial))) {
                self.open("Several attempts in a row have failed.", at_ms);
            }
        }
    }

    /// An attempt has ended that neither breaks a run of refusals nor adds to it.
    pub(super) fn skipped(&mut self, serial: u64) {
        self.remember(serial, None);
    }

    fn remember(&mut self, serial: u64, attempt: Option<(u32, u32)>) {
        self.refused.insert(serial, attempt);
        if self.refused.len() > REFUSED_MAX {
            self.refused.pop_first();
        }
    }

    /// The other side has refused a row's attempt. Gives the rows and attempts that an outage excuses because of it.
    pub(super) fn refused(&mut self, serial: u64, attempt: (u32, u32), cause: &str, at_ms: u64) -> Vec<(u32, u32)> {
        self.remember(serial, Some(attempt));
        let is_known = |serial: &u64| self.refused.contains_key(serial);
        let run: Vec<_> = (0..serial).rev().take_while(is_known).chain((serial..u64::MAX).take_while(is_known)).collect();
        if self.outage.is_none() && run.iter().filter(|serial| self.refused[serial].is_some()).count() < RUN_LENGTH {
            return Vec::new();
        }
        self.open(cause, at_ms);
        run.iter().filter_map(|serial| self.refused.get_mut(serial)?.take()).collect()
    }

    /// The channel reached the other side at that time.
    pub(super) fn worked(&mut self, at_ms: u64) {
        if at_ms > self.failed_at_ms {
            self.outage = None;
            self.failed.clear();
        }
    }

    pub(super) const fn has_outage(&self) -> bool {
        self.outage.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(throttle: &mut Throttle, per_minute: u32, during_ms: std::ops::Range<u64>) -> usize {
        let mut count = 0;
        for now in during_ms.step_by(20) {
            while throttle.check(now).is_ok() {
                throttle.take(per_minute, now);
                count += 1;
            }
        }
        count
    }

    #[test]
    fn the_rate_is_reached_and_kept() {
        assert_eq!(started(&mut Throttle::default(), 30, 1_000..61_000), 30);
        assert!((6_000..=6_020).contains(&started(&mut Throttle::default(), 6_000, 1_000..61_000)));
    }

    #[test]
    fn only_a_run_of_refusals_is_an_outage_and_all_of_it_is_excused() {
        let mut throttle = Throttle::default();
        let refuse = |throttle: &mut Throttle, serial: u32| throttle.refused(serial.into(), (serial, 1), "404", 1_000).len();
        assert!((0..40).filter(|serial| serial % 10 != 9).all(|serial| refuse(&mut throttle, serial) == 0));
        throttle.skipped(39);
        assert_eq!([refuse(&mut throttle, 40), refuse(&mut throttle, 41)], [10, 1]);
        assert_eq!(throttle.check(1_000).expect_err("an outage").detail.as_deref(), Some("404"));
        throttle.worked(2_000);
        assert_eq!(refuse(&mut throttle, 43), 0);
    }

    #[test]
    fn only_consecutive_failures_are_an_outage_and_only_a_later_success_ends_it() {
        let mut throttle = Throttle::default();
        [0, 2, 4, 6, 8, 10, 3].into_iter().for_each(|serial| throttle.failed(serial, 1_000));
        assert!(!throttle.has_outage());
        throttle.failed(5, 1_000);
        throttle.worked(900);
        assert_eq!(started(&mut throttle, 6_000, 1_000..601_000), 9);
        throttle.worked(601_000);
        assert!(throttle.check(601_000).is_ok());
    }
}
