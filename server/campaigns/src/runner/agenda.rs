//! The [`Agenda`] of a campaign: which row to look at next. It only orders rows; the rules are checked when one is taken.

use super::status::{Idle, Reason};
use crate::row::{Outcome, Row};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Rows that were due at a time come before the rest of the list, so that a long list does not delay a promised call. Rows that
/// met an outage come last, so that others probe the channel.
type Place = (usize, u32);

#[derive(Default)]
pub(super) struct Agenda {
    ready: BTreeSet<Place>,
    waiting: BTreeMap<(u64, u32), (Place, Reason)>,
    /// Each row's place, and its time if it has waited.
    rows: HashMap<u32, (Place, u64)>,
}

impl Agenda {
    /// Takes note of a new or changed row.
    pub(super) fn put(&mut self, row: &Row) {
        self.remove(row.number);
        if row.is_pending() {
            self.ready.insert(place(row));
            self.rows.insert(row.number, (place(row), 0));
        }
    }

    pub(super) fn defer(&mut self, row: &Row, until_ms: u64, reason: Reason) {
        self.remove(row.number);
        self.waiting.insert((until_ms, row.number), (place(row), reason));
        self.rows.insert(row.number, (place(row), until_ms));
    }

    pub(super) fn remove(&mut self, row: u32) {
        if let Some((place, until)) = self.rows.remove(&row) {
            self.ready.remove(&place);
            self.waiting.remove(&(until, row));
        }
    }

    pub(super) fn first(&mut self, now_ms: u64) -> Option<u32> {
        self.ready.extend(self.waiting.extract_if(..=(now_ms, u32::MAX), |_, _| true).map(|(_, (place, _))| place));
        self.ready.first().map(|(_, row)| *row)
    }

    /// What the row that is due next waits for.
    pub(super) fn wait(&self) -> Option<Idle> {
        self.waiting.first_key_value().map(|((until, _), (_, reason))| reason.until(*until))
    }
}

fn place(row: &Row) -> Place {
    let outages = row.attempts.iter().rev().take_while(|attempt| attempt.result == Outcome::Unavailable).count();
    (2 * outages + usize::from(row.attempts.is_empty() && row.not_before == 0), row.number)
}
