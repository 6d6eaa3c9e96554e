//! How snapshots and digests hold a ledger. These layouts never change.
//!
//! They have a place for nine exits. Each of the four later ones counts in the place of the nearest of those, and once more in a list
//! of its own, by which a reader takes it out again.

use super::{EXITS, ExitTotals, place};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tidegate_model::record::Exit;

const PLACES: usize = 9;

/// The contacts that were cancelled, missed, not connected and abandoned in a menu.
pub(crate) type LaterExits = [u64; 4];

/// A ledger among a snapshot's records.
#[derive(Serialize, Deserialize)]
pub(crate) struct Ledger {
    offered: u64,
    exits: [u64; PLACES],
    with_bot: u64,
    waiting: u64,
    in_offer: u64,
    in_service: u64,
    manual: u64,
    refused_inputs: u64,
    duplicates: u64,
    poisoned: u64,
}

impl From<super::Ledger> for Ledger {
    fn from(ledger: super::Ledger) -> Self {
        let super::Ledger { offered, exits, with_bot, waiting, in_offer, in_service, manual, refused_inputs, duplicates, poisoned } =
            ledger;
        Self {
            exits: exits.places(),
            offered,
            with_bot,
            waiting,
            in_offer,
            in_service,
            manual,
            refused_inputs,
            duplicates,
            poisoned,
        }
    }
}

/// The later exits stay in the nine places until [`ExitTotals::separate`] is called.
impl From<Ledger> for super::Ledger {
    fn from(stored: Ledger) -> Self {
        let Ledger { offered, exits, with_bot, waiting, in_offer, in_service, manual, refused_inputs, duplicates, poisoned } =
            stored;
        Self {
            exits: ExitTotals::of_places(exits),
            offered,
            with_bot,
            waiting,
            in_offer,
            in_service,
            manual,
            refused_inputs,
            duplicates,
            poisoned,
        }
    }
}

/// The exit in whose place this one is stored.
pub(crate) const fn nearest(exit: Exit) -> Exit {
    match exit {
        Exit::Cancelled(reason) => Exit::Refused(reason),
        Exit::Missed => Exit::TimedOut,
        Exit::NotConnected(_) => Exit::CallbackNotReached,
        Exit::AbandonedInMenu => Exit::AbandonedWithBot,
        other => other,
    }
}

impl ExitTotals {
    fn of_places(places: [u64; PLACES]) -> Self {
        Self(core::array::from_fn(|place| places.get(place).copied().unwrap_or(0)))
    }

    fn places(&self) -> [u64; PLACES] {
        let mut places = [0; PLACES];
        for exit in EXITS {
            places[place(nearest(exit))] += self.of(exit);
        }
        places
    }

    pub(crate) fn later(&self) -> LaterExits {
        core::array::from_fn(|at| self.0[PLACES + at])
    }

    /// Moves the later exits out of the places in which they were stored.
    pub(crate) fn separate(&mut self, later: LaterExits) {
        for (&exit, count) in EXITS[PLACES..].iter().zip(later) {
            let stored = &mut self.0[place(nearest(exit))];
            let count = count.min(*stored);
            *stored -= count;
            self.0[place(exit)] = count;
        }
    }
}

/// For `#[serde(with)]`: the nine places, then the later exits.
pub(crate) fn serialize<S: Serializer>(totals: &ExitTotals, serializer: S) -> Result<S::Ok, S::Error> {
    (totals.places(), totals.later()).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ExitTotals, D::Error> {
    let (places, later) = Deserialize::deserialize(deserializer)?;
    let mut totals = ExitTotals::of_places(places);
    totals.separate(later);
    Ok(totals)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_exit_is_stored_in_its_nearest_place_and_in_its_own() {
        let totals = ExitTotals(core::array::from_fn(|place| place as u64 + 1));
        assert_eq!(EXITS.map(|exit| totals.of(exit)), totals.0);
        assert_eq!(totals.places(), [1, 2, 3 + 13, 4, 5 + 11, 6, 7 + 12, 8 + 10, 9]);
        assert_eq!(totals.later(), [10, 11, 12, 13]);
        let mut read = ExitTotals::of_places(totals.places());
        read.separate(totals.later());
        assert_eq!(read, totals);
    }
}
