//! What goes wrong in a seed, written down before it begins: each fault names the entry and the moment at which it strikes.
//!
//! So a run is a function of its seed and of a list, and a failing one is shrunk by striking lines off that list. Which kinds of faults a
//! seed knows is drawn first (swarm testing, Groce et al. 2012): a seed that does everything at once never does one thing for long.

use crate::core_rig::setting::{NODES, POLICIES, Setting};
use tidegate_journal::rng::SplitMix64;

/// How far an entry has come at the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    /// In the leader's log, and nowhere else.
    Proposed,
    /// On a majority.
    Committed,
    /// Handled by the leader, and nobody was told.
    Handled,
    /// Whoever it concerns was told.
    Told,
}

impl Stage {
    pub const ALL: [Self; 4] = [Self::Proposed, Self::Committed, Self::Handled, Self::Told];
}

/// How a provider behaves for a while.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mood {
    /// It takes messages and says so.
    Well,
    /// It says so much later.
    Late,
    /// It says so twice.
    Twice,
    /// It takes them and never says so.
    Silent,
    /// It refuses them.
    Refuses,
}

/// What the operator does while all this happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    Policy(usize),
    /// More engagements, effect rows and fuel.
    MoreRoom,
    /// Limits that may not be taken.
    LessRoom,
    /// The version of the deciding code, raised to this one.
    Version(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum What {
    /// The leader is one no more. So many quarters of what it had proposed survive; nobody leads for `gap_ms`; it hears of its
    /// successor `unaware_ms` after that one's start, or has died when that is 0. The successor's wall clock is off by `ahead_ms`.
    Depose { survivors: u64, gap_ms: u64, unaware_ms: u64, ahead_ms: u64 },
    /// A replica keeps a snapshot.
    Snapshot { node: usize },
    /// A replica dies and starts from a snapshot of `from`'s, or from nothing.
    Restart { node: usize, from: usize },
    /// A replica handles nothing for a while.
    Freeze { node: usize, ms: u64 },
    /// The leader's clock leaps ahead.
    Leap { ms: u64 },
    /// The leader's clock goes back.
    Back { ms: u64 },
    /// Messages between people and the cell are lost, doubled and late, so many in a hundred.
    Storm { lost: u64, doubled: u64, late: u64, ms: u64 },
    /// Providers behave so.
    Provider { mood: Mood, ms: u64 },
    /// The operator of a tenant acts.
    Order { floor: usize, order: Order },
}

/// One line of the list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    pub entry: u64,
    pub stage: Stage,
    pub what: What,
}

/// The faults of a seed, in order of entry.
pub fn of(setting: &Setting) -> Vec<Fault> {
    let mut dice = SplitMix64::new(setting.seed ^ 0xfa17);
    let kinds: Vec<u64> = (0..9).filter(|_| dice.chance(60)).collect();
    if kinds.is_empty() {
        return Vec::new();
    }
    let count = 3 + dice.below(12);
    let mut faults: Vec<Fault> = (0..count)
        .map(|_| {
            // The first entries set the tenants up; they are as good a place as any other.
            let entry = 1 + dice.below(setting.healed_at);
            let stage = Stage::ALL[dice.below(4) as usize];
            Fault { entry, stage, what: what(kinds[dice.below(kinds.len() as u64) as usize], setting, &mut dice) }
        })
        .collect();
    faults.sort_by_key(|fault| fault.entry);
    faults
}

fn what(kind: u64, setting: &Setting, dice: &mut SplitMix64) -> What {
    let node = dice.below(NODES as u64) as usize;
    match kind {
        0 | 1 => What::Depose {
            survivors: dice.below(5),
            gap_ms: [5, 300, 900, 4_000][dice.below(4) as usize],
            unaware_ms: if dice.chance(50) { 0 } else { 1 + dice.below(5_000) },
            ahead_ms: if dice.chance(15) { dice.below(2) * 3_000_000 + dice.below(3_600_000) } else { 0 },
        },
        2 => What::Snapshot { node },
        3 => What::Restart { node, from: dice.below(NODES as u64) as usize },
        4 => What::Freeze { node, ms: dice.below(6_000) },
        5 if dice.chance(50) => What::Leap { ms: dice.below(10_000) },
        5 => What::Back { ms: dice.below(10_000) },
        6 => What::Storm { lost: dice.below(40), doubled: dice.below(40), late: dice.below(40), ms: dice.below(10_000) },
        7 => {
            let mood = [Mood::Late, Mood::Twice, Mood::Silent, Mood::Refuses][dice.below(4) as usize];
            What::Provider { mood, ms: dice.below(15_000) }
        }
        _ => {
            let order = match dice.below(8) {
                0 => Order::MoreRoom,
                1 => Order::LessRoom,
                2 => Order::Version(dice.below(4) as u32),
                _ => Order::Policy(dice.below(POLICIES) as usize),
            };
            What::Order { floor: dice.below(setting.floors.len() as u64) as usize, order }
        }
    }
}
