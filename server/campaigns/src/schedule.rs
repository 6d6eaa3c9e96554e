//! Applies the rules to one row: which address is [`next`] and when, or how the row ends. It reads no clock and keeps no state.

use super::row::{Attempt, Outcome, Row, word};
use super::rules::{DAY_MS, Effective};

/// A row that agents skip this often ends.
const SKIPS_MAX: usize = 5;
/// How long a row waits after an attempt that an outage excuses.
const OUTAGE_RETRY_MS: u64 = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// `wait` is none if it is permitted now. Otherwise ask again at `at`.
    Attempt {
        address: u8,
        at: u64,
        wait: Option<Wait>,
    },
    Finish(Outcome),
}

/// The rule that holds a row back longest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Wait {
    NotDue,
    Limit,
    Hours,
}

/// What the rest of the tenant knows of an address. `()` knows nothing.
pub(crate) trait Others {
    fn is_listed(&self, _address: &str) -> bool {
        false
    }

    /// Whether it has an entry of any scope.
    fn is_registered(&self, _address: &str) -> bool {
        false
    }

    /// Whether it is listed at its owner's own request.
    fn has_opted_out(&self, _address: &str) -> bool {
        false
    }

    /// When the attempts of all campaigns permit another.
    fn free_at(&self, _address: &str) -> u64 {
        0
    }
}

impl Others for () {}

/// Whether an attempt with this result counts towards the limits.
pub(super) const fn counts(result: Outcome) -> bool {
    !matches!(result, Outcome::Skipped | Outcome::Unavailable)
}

/// When fewer than `most` of these ascending times lie within the period.
pub(super) fn below_limit_at(times: impl DoubleEndedIterator<Item = u64>, most: u32, period_ms: u64) -> u64 {
    times.rev().nth(most.saturating_sub(1) as usize).map_or(0, |at| at + period_ms)
}

pub(crate) fn next(rules: &Effective, row: &Row, now_ms: u64, others: &impl Others) -> Next {
    let counted = || row.attempts.iter().filter(|attempt| counts(attempt.result));
    // An opt-out is the person's wish, so it covers their other numbers too.
    if row.addresses.iter().any(|address| others.has_opted_out(address)) {
        return Next::Finish(if counted().count() == 0 { Outcome::DoNotCall } else { Outcome::OptedOut });
    }
    let last = row.attempts.iter().rfind(|attempt| attempt.result != Outcome::Unavailable);
    let mut due = if last.is_some() { 0 } else { row.not_before };
    if let Some(last) = last {
        let skips = row.attempts.iter().filter(|attempt| attempt.result == Outcome::Skipped).count();
        if counted().count() >= rules.attempts_max as usize || skips >= SKIPS_MAX {
            return Next::Finish(last.result);
        }
        if !concerns_one_address(last.result) {
            let Some(at) = retry_at(rules, last) else { return Next::Finish(last.result) };
            due = at;
        }
    }
    if let Some(excused) = row.attempts.last().filter(|attempt| attempt.result == Outcome::Unavailable) {
        due = due.max(excused.ended_at + OUTAGE_RETRY_MS);
    }
    if rules.consent_required && row.consent.is_none() {
        return Next::Finish(Outcome::NoConsent);
    }
    let daily = below_limit_at(counted().map(|attempt| attempt.started_at), rules.attempts_per_day, DAY_MS);
    let (mut choices, mut end) = (Vec::new(), last.map_or(Outcome::Invalid, |last| last.result));
    for (index, address) in (0..).zip(&row.addresses) {
        let before = counted().rfind(|attempt| attempt.address == index);
        let Some(retry) = before.map_or(Some(0), |attempt| retry_at(rules, attempt)) else { continue };
        let is_listed = if rules.heeds_register(row) { others.is_registered(address) } else { others.is_listed(address) };
        let zones = rules.zones_of(row.zone.as_deref(), address);
        if is_listed || zones.is_empty() {
            end = if is_listed { Outcome::DoNotCall } else { Outcome::UnknownZone };
            continue;
        }
        let (from, wait) = (due.max(retry), Wait::NotDue).max((daily.max(others.free_at(address)), Wait::Limit));
        let from = from.max(now_ms);
        let at = rules.calendar.next_open(&zones, from).unwrap_or(from.saturating_add(30 * DAY_MS));
        let wait = if from > now_ms { Some(wait) } else { (at > now_ms).then_some(Wait::Hours) };
        // The number that reached the person comes first, and then the one that was tried longest ago.
        let turn = (before.is_none_or(|attempt| concerns_one_address(attempt.result)), before.map(|attempt| attempt.number));
        choices.push((at, turn, index, wait));
    }
    choices.into_iter().min().map_or(Next::Finish(end), |(at, _, address, wait)| Next::Attempt { address, at, wait })
}

/// Whether the row's other addresses may be tried at once.
const fn concerns_one_address(result: Outcome) -> bool {
    matches!(result, Outcome::Busy | Outcome::NoAnswer | Outcome::Machine | Outcome::Invalid | Outcome::Failed)
}

fn retry_at(rules: &Effective, attempt: &Attempt) -> Option<u64> {
    let by_disposition = attempt.disposition.as_ref().and_then(|code| rules.retry_dispositions_s.get(code));
    let delay_s = by_disposition.or_else(|| rules.retry_after_s.get(&word(attempt.result)))?;
    Some(attempt.ended_at + u64::from(*delay_s) * 1_000)
}
