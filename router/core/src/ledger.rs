//! The ledger: every contact is counted in once and out once, and the equation holds at every moment.
//!
//! offered = exits + open. `open` is split by the one owner role that each open contact has, so "unowned" has no column: a
//! contact without an owner cannot be written down. The counters move in the same commit as the state that they count.

pub use crate::compat::{EXITS, exit_place, exit_slugs};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Contacts that left, by the name of their exit. Later releases may add names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExitTotals(pub(crate) Vec<(&'static str, u64)>);

impl ExitTotals {
    /// The contacts that left by this exit, such as `served`; 0 for an unknown name.
    pub fn get(&self, exit: &str) -> u64 {
        self.iter().find(|(name, _)| *name == exit).map_or(0, |(_, count)| count)
    }

    /// Every exit with its count, which may be 0.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.iter().copied()
    }
}

/// Contacts by where they are and how they left.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ledger {
    /// Contacts that came in, refused ones included.
    pub offered: u64,
    /// Contacts that left, by exit; the order is that of [`exit_slugs`]. Newer exits count as the nearest older one here
    /// ([`exit_place`]), but not in [`ExitTotals`].
    pub exits: [u64; EXITS],
    /// With a bot.
    pub with_bot: u64,
    /// In a lane.
    pub waiting: u64,
    /// Offered to a seat.
    pub in_offer: u64,
    /// With a seat, or pending.
    pub in_service: u64,
    /// In the manual lane after a poisoned decision.
    pub manual: u64,
    /// Inputs refused by name, duplicates not counted.
    pub refused_inputs: u64,
    /// Duplicates answered from memory.
    pub duplicates: u64,
    /// Poisoned steps.
    pub poisoned: u64,
}

impl Ledger {
    /// Contacts still open.
    pub const fn open(&self) -> u64 {
        self.with_bot + self.waiting + self.in_offer + self.in_service + self.manual
    }

    /// Contacts that left.
    pub fn exited(&self) -> u64 {
        self.exits.iter().sum()
    }

    /// Whether offered = exits + open.
    pub fn balanced(&self) -> bool {
        self.offered == self.exited() + self.open()
    }
}
