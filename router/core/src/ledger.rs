//! The ledger: every contact is counted in once and out once, and the equation holds at every moment.
//!
//! offered = exits + open. `open` is split by the one owner role that each open contact has, so "unowned" has no column: a
//! contact without an owner cannot be written down. The counters move in the same commit as the state that they count.

pub(crate) mod stored;

use tidegate_model::ReasonName;
use tidegate_model::record::Exit;

/// Every exit, in the order of [`ExitTotals`]. A new one goes last.
const EXITS: [Exit; 13] = [
    Exit::Served,
    Exit::AbandonedWaiting,
    Exit::AbandonedWithBot,
    Exit::CustomerLeft,
    Exit::TimedOut,
    Exit::CallbackDeclined,
    Exit::CallbackNotReached,
    Exit::Refused(ReasonName::NONE),
    Exit::Failed,
    Exit::Cancelled(ReasonName::NONE),
    Exit::Missed,
    Exit::NotConnected(ReasonName::NONE),
    Exit::AbandonedInMenu,
];

/// Contacts that left, by exit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ExitTotals([u64; EXITS.len()]);

impl ExitTotals {
    /// How many exits, from the first on, a report lists even when no contact took them.
    pub const ALWAYS_REPORTED: usize = 9;

    /// The totals with these counts, in the order of [`Self::counts`]. Missing ones are 0; `None` if there are too many.
    pub fn from_counts(counts: &[u64]) -> Option<Self> {
        let mut totals = Self::default();
        totals.0.get_mut(..counts.len())?.copy_from_slice(counts);
        Some(totals)
    }

    /// Counts one contact.
    #[inline]
    pub const fn count(&mut self, exit: Exit) {
        self.0[place(exit)] += 1;
    }

    /// The contacts that left by this exit, for any reason.
    pub const fn of(&self, exit: Exit) -> u64 {
        self.0[place(exit)]
    }

    /// The same by the exit's name, such as `served`; 0 for an unknown name.
    pub fn get(&self, exit: &str) -> u64 {
        self.iter().find(|(name, _)| *name == exit).map_or(0, |(_, count)| count)
    }

    /// All contacts that left.
    pub fn total(&self) -> u64 {
        self.0.iter().sum()
    }

    /// The counts, in the order of [`Self::iter`].
    pub const fn counts(&self) -> &[u64] {
        &self.0
    }

    /// Every exit's name with its count, which may be 0.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
        EXITS.map(Exit::slug).into_iter().zip(self.0)
    }

    /// The same for a report: beyond [`Self::ALWAYS_REPORTED`], only exits that a contact took.
    pub fn reported(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
        self.iter().enumerate().filter(|(place, (_, count))| *place < Self::ALWAYS_REPORTED || *count > 0).map(|(_, exit)| exit)
    }

    /// Combines two totals exit by exit, as for their sum or difference.
    #[must_use]
    pub fn combine(&self, other: &Self, each: impl Fn(u64, u64) -> u64) -> Self {
        Self(core::array::from_fn(|place| each(self.0[place], other.0[place])))
    }
}

/// The place of an exit in [`EXITS`].
const fn place(exit: Exit) -> usize {
    match exit {
        Exit::Served => 0,
        Exit::AbandonedWaiting => 1,
        Exit::AbandonedWithBot => 2,
        Exit::CustomerLeft => 3,
        Exit::TimedOut => 4,
        Exit::CallbackDeclined => 5,
        Exit::CallbackNotReached => 6,
        Exit::Refused(_) => 7,
        Exit::Cancelled(_) => 9,
        Exit::Missed => 10,
        Exit::NotConnected(_) => 11,
        Exit::AbandonedInMenu => 12,
        // `Failed`, and any exit that the model gains before it has a place here.
        _ => 8,
    }
}

/// Contacts by where they are and how they left.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Ledger {
    /// Contacts that came in, refused ones included.
    pub offered: u64,
    /// Contacts that left.
    pub exits: ExitTotals,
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
        self.exits.total()
    }

    /// Whether offered = exits + open.
    pub fn balanced(&self) -> bool {
        self.offered == self.exited() + self.open()
    }
}
