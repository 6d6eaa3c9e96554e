//! What all of a tenant's campaigns know of an address: its recent attempts ([`History`]) and its entry on the do-not-call list.

use crate::data::Data;
use crate::do_not_call::Source;
use crate::row::{Outcome, Row};
use crate::rules::{DAY_MS, Effective, HISTORY_DAYS};
use crate::schedule::{Others, below_limit_at, counts};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

/// The start of each attempt and whether it was abandoned, oldest first. Keyed by hash, so that it holds no erased address.
#[derive(Default)]
pub(super) struct History {
    hasher: RandomState,
    attempts: HashMap<u64, Vec<(u64, bool)>>,
    /// Older attempts are forgotten.
    from_ms: u64,
}

/// The tenant as the rules of one campaign see it.
pub(super) struct Known<'a> {
    pub(super) data: &'a Data,
    pub(super) history: &'a History,
    pub(super) rules: &'a Effective,
    pub(super) is_agentless: bool,
}

impl History {
    /// Works once a day.
    pub(super) fn forget_old(&mut self, now_ms: u64) {
        let from_ms = now_ms.saturating_sub(u64::from(HISTORY_DAYS) * DAY_MS);
        if from_ms > self.from_ms + DAY_MS {
            self.from_ms = from_ms;
            self.attempts.values_mut().for_each(|all| all.retain(|(at, _)| *at >= from_ms));
            self.attempts.retain(|_, all| !all.is_empty());
        }
    }

    /// A row may be given again.
    pub(super) fn learn(&mut self, row: &Row) {
        for attempt in row.attempts.iter().filter(|attempt| counts(attempt.result) && attempt.started_at >= self.from_ms) {
            let Some(address) = row.addresses.get(usize::from(attempt.address)) else { continue };
            let all = self.attempts.entry(self.hasher.hash_one(address.as_str())).or_default();
            let entry = (attempt.started_at, attempt.result == Outcome::Abandoned);
            if let Err(place) = all.binary_search(&entry) {
                all.insert(place, entry);
            }
        }
    }

    fn of(&self, address: &str) -> &[(u64, bool)] {
        self.attempts.get(&self.hasher.hash_one(address)).map_or(&[], Vec::as_slice)
    }
}

impl Known<'_> {
    /// Until when a call needs an agent of its own.
    pub(super) fn needs_agent_until(&self, address: &str) -> u64 {
        let abandoned = self.history.of(address).iter().rfind(|(_, is_abandoned)| *is_abandoned);
        abandoned.map_or(0, |(at, _)| at + u64::from(self.rules.agent_only_after_abandoned_h) * 3_600_000)
    }
}

impl Others for Data {
    fn is_registered(&self, address: &str) -> bool {
        self.do_not_call.get(address).is_some()
    }

    fn is_listed(&self, address: &str) -> bool {
        self.listing(address).is_some()
    }

    fn has_opted_out(&self, address: &str) -> bool {
        self.listing(address).is_some_and(|source| !matches!(source, Source::Api | Source::Import))
    }
}

impl Others for Known<'_> {
    fn is_registered(&self, address: &str) -> bool {
        self.data.is_registered(address)
    }

    fn is_listed(&self, address: &str) -> bool {
        self.data.is_listed(address)
    }

    fn has_opted_out(&self, address: &str) -> bool {
        self.data.has_opted_out(address)
    }

    fn free_at(&self, address: &str) -> u64 {
        let times = || self.history.of(address).iter().map(|(at, _)| *at);
        let limits =
            self.rules.address_limits.iter().map(|limit| below_limit_at(times(), limit.attempts, u64::from(limit.days) * DAY_MS));
        limits.chain(self.is_agentless.then(|| self.needs_agent_until(address))).max().unwrap_or(0)
    }
}
