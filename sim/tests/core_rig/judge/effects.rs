//! Every effect is opened once and closed once, and an offer lives as long as was said, leaderless time not counted (I15).
//!
//! Source: DESIGN §3 ("effects are rows, not calls"), §6, §13. Rows are counted from the outputs alone. Their sum is kept at every entry, so
//! that a new leader's list can be compared with what was open where it stands.

use super::book::Book;
use super::{Invariant, Moment};
use std::collections::BTreeMap;
use tidegate_model::name::mix;
use tidegate_model::output::{Output, Rescind, SeatNotice};
use tidegate_model::{EffectId, OfferId, Timestamp};

/// A number for a set of rows that does not depend on their order.
pub fn sum_of(rows: impl Iterator<Item = EffectId>) -> u64 {
    rows.fold(0, |sum, row| sum.wrapping_add(mix(row.0)))
}

#[derive(Debug, Default)]
pub struct Effects {
    open: BTreeMap<EffectId, ()>,
    /// Until when each offer may be accepted.
    offers: BTreeMap<OfferId, Timestamp>,
    now: Timestamp,
}

impl Invariant for Effects {
    fn entry(&mut self, moment: &Moment<'_>) {
        self.now = self.now.max(moment.entry.at);
        if moment.gap.0 > 0 {
            self.offers.values_mut().for_each(|until| *until = *until + moment.gap);
        }
    }

    fn hear(&mut self, output: &Output, _: &Book) -> Result<(), String> {
        match output {
            Output::EffectOpened { id, .. } => match self.open.insert(*id, ()) {
                None => Ok(()),
                Some(()) => Err(format!("I15: {id:?} is opened twice")),
            },
            Output::EffectClosed { id } => match self.open.remove(id) {
                Some(()) => Ok(()),
                None => Err(format!("I15: {id:?} is closed twice, or never was")),
            },
            Output::Seat { notice: SeatNotice::Offered { offer, deadline, .. }, .. } => {
                self.offers.insert(*offer, *deadline);
                Ok(())
            }
            Output::Seat { notice: SeatNotice::Rescinded { offer, why }, .. } => match self.offers.remove(offer) {
                Some(until) if *why == Rescind::Expired && self.now < until => {
                    Err(format!("§6: {offer:?} expired at {:?} and was good until {until:?}", self.now))
                }
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn rows(&self) -> u64 {
        sum_of(self.open.keys().copied())
    }

    fn rested(&mut self, _: &Book, _: u64) -> Result<(), String> {
        if self.open.is_empty() { Ok(()) } else { Err(format!("I15: {} effects stay open for ever", self.open.len())) }
    }
}
