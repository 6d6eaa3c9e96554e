//! The market: who gets whom, decided by one thread, exactly and repeatably.
//!
//! Waiting contacts stand as tickets in lanes, signed-in seats in supply classes, and one affine integer score compares
//! heads (see [`Rule::check_bounds`] for why it cannot overflow). The owner plans on `&Market` ([`Market::select_agent`],
//! [`Market::select_contact`]: pure reads) and commits on `&mut Market`, where nothing fails once the plan has looked at
//! [`Market::tickets_free`] and its sisters; an assertion there is a fault of the caller, never of an input.
//!
//! It refuses to know clocks (`now` is an argument), offers, claims, policies and messages; it holds no float, no hash
//! order and no lock. Equal sequences of calls give equal decisions on every machine, restored from a snapshot or not.
//! `docs/internals/matcher.md` gives the design. Because every ticket of a lane ages at one rate, the
//! order inside a lane never changes, and a freed seat compares one head a lane.

mod audience;
mod bits;
mod bounds;
mod buckets;
mod codec;
pub(crate) mod direct;
mod eligible;
mod explain;
#[cfg(test)]
mod faults;
mod lanes;
mod line;
mod marks;
mod need;
mod pair;
mod pick;
mod queue_rules;
mod random;
mod ranks;
mod seats;
mod select;
mod set;
mod tickets;
mod types;
mod views;
mod walk;

pub use audience::{Audience, Route};
pub use bounds::{
    AFFINITY_MAX_MS, BoundsError, COST_MAX_MS, LEVEL_SCORE_MAX_MS, OVERDUE, PREFERENCES_MAX, PREFERENCES_MAX_MS, REQUIRES_MAX,
    SHARE_WEIGHT_MAX_MS, WEIGHT_MAX_MS, check_cost, level_units_max,
};
pub use codec::DecodeError;
pub use direct::{allows_direct, assign_or_insert, give_and_assign};
pub use explain::{Bar, Candidate, Change, Field};
pub use need::{CLAUSES_MAX, Clause, Need};
pub use types::{
    Choice, ClassId, Exclusions, LaneId, LaneSpec, MarketLimits, Place, Preference, Rule, SeatSlot, Selected, Skill, TicketSlot,
    TicketSpec, Tier, canonical,
};
pub use walk::CROWD;

use crate::pages;
use crate::room::touch_spare;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use bits::Bits;
use eligible::Eligible;
use lanes::{Lane, LaneHead, LaneTerms};
use marks::Marks;
use ranks::Ranks;
use seats::{Class, ClassHead, Reserved, Seat};
use tickets::Ticket;
use tidegate_model::{QueueName, SeatId, Timestamp};
use walk::Ranking;

/// Entries of one lane that a decision may walk past because they exclude the seat. Beyond them the lane gives no
/// candidate: an upper bound of the work, and a rule that the oracle shares.
pub const WALK_MAX: u32 = 256;

/// Entries of a table that are reserved at most: limits may be read from bytes that nobody has checked.
const RESERVED_MAX: u32 = 1 << 20;

/// Times are compared as signed milliseconds of at most this size: no sum of two overflows.
const TIME_MAX_MS: u64 = 1 << 60;

/// The market of one tenant. See the module.
#[derive(Clone, Debug)]
pub struct Market {
    limits: MarketLimits,
    rule: Rule,
    /// Latest moment seen: idle times never run against places.
    clock: Timestamp,
    /// The next idle place; 0 is "never had one".
    next_place: u64,

    seats: Vec<Seat>,
    seats_freed: Vec<u32>,
    /// Waiting tickets reserved for a seat, by its slot: (lane, key, contact, ticket). Seats without any are not in it.
    private: BTreeMap<u32, Reserved>,
    classes: Vec<Class>,
    /// What a search reads of a class, dense.
    class_heads: Vec<ClassHead>,
    /// The cost term of a class, Q16.
    class_costs: Vec<i64>,
    classes_freed: Vec<u32>,
    /// Classes by the hash of their profile: a tree, because a table that grows would stop whoever adds the next one.
    class_index: BTreeSet<(u64, u32)>,
    /// Classes by cost: a single cost makes idle places the whole order under longest idle.
    costs: BTreeMap<i64, u32>,
    /// Classes with a seat that is open and has a free unit.
    idle: Bits,
    /// Seats that are open and have a free unit, by idle place: kept in a market of many classes only.
    ranks: Ranks,
    ranking: Ranking,
    /// Classes beyond which ranks are walked.
    crowd: u32,

    lanes: Vec<Lane>,
    /// What a search compares of every lane, dense.
    marks: Marks,
    /// Who stands first in a lane, and what his score is made of: read of the few lanes that lead in a search.
    lane_heads: Vec<LaneHead>,
    /// What a lane asks for: read when lanes or classes appear, and where levels count.
    lane_specs: Vec<LaneTerms>,
    /// Which class may serve which lane.
    eligible: Eligible,
    /// Lanes by the hash of their specification.
    lane_index: BTreeSet<(u64, u32)>,
    /// Lanes in which a ticket stands.
    standing: Bits,
    /// Standing lanes whose head is not simply the candidate.
    knotty: u32,
    /// Lanes to which a ticket belongs, held and reserved ones included.
    lanes_populated: u32,

    tickets: Vec<Ticket>,
    tickets_freed: Vec<u32>,
    /// Tickets that are not held.
    waiting: u32,
    /// Tickets standing in overdue lanes whose contacts may need more than one free unit, by lane.
    overdue_large: BTreeMap<LaneId, u32>,
    /// Lanes that prefer some seats.
    preferring: u32,
    /// Tickets that stand in lanes, by queue; kept only where shares have a weight.
    queues: BTreeMap<QueueName, u32>,
    /// Exclusions of tickets that have any, by the ticket's `pool`.
    exclusions: Vec<Exclusions>,
    exclusions_freed: Vec<u32>,
    /// Exclusions of tickets that have more than fit.
    exceptional: BTreeMap<u32, BTreeSet<SeatId>>,

    /// By ticket, of the few that have one.
    audiences: BTreeMap<u32, Audience>,
    /// Waiting tickets by the agents whom their audience admits.
    routes: BTreeMap<SeatId, Reserved>,
    seat_slots: BTreeMap<SeatId, SeatSlot>,
    queue_rules: queue_rules::QueueRules,
}

impl Market {
    /// An empty market, with the default [`Rule`].
    pub fn new(limits: MarketLimits) -> Self {
        let mut market = Self {
            limits: MarketLimits { lanes: limits.lanes.min(u32::from(u16::MAX)), ..limits },
            rule: Rule::default(),
            clock: Timestamp(0),
            next_place: 1,
            seats: Vec::new(),
            seats_freed: Vec::new(),
            private: BTreeMap::new(),
            classes: Vec::new(),
            class_heads: Vec::new(),
            class_costs: Vec::new(),
            classes_freed: Vec::new(),
            class_index: BTreeSet::new(),
            costs: BTreeMap::new(),
            idle: Bits::default(),
            ranks: Ranks::default(),
            ranking: Ranking::default(),
            crowd: CROWD,
            lanes: Vec::new(),
            marks: Marks::default(),
            lane_heads: Vec::new(),
            lane_specs: Vec::new(),
            eligible: Eligible::default(),
            lane_index: BTreeSet::new(),
            standing: Bits::default(),
            knotty: 0,
            lanes_populated: 0,
            tickets: Vec::new(),
            tickets_freed: Vec::new(),
            waiting: 0,
            overdue_large: BTreeMap::new(),
            preferring: 0,
            queues: BTreeMap::new(),
            exclusions: Vec::new(),
            exclusions_freed: Vec::new(),
            exceptional: BTreeMap::new(),
            audiences: BTreeMap::new(),
            routes: BTreeMap::new(),
            seat_slots: BTreeMap::new(),
            queue_rules: queue_rules::QueueRules::default(),
        };
        market.reserve();
        market
    }

    /// Room by the limits, at once: growth would copy a million tickets inside one input. Untouched pages cost nothing.
    fn reserve(&mut self) {
        fn to<T>(values: &mut Vec<T>, limit: u32) {
            pages::reserve(values, limit.min(RESERVED_MAX) as usize);
        }
        let MarketLimits { tickets, seats, lanes, classes } = self.limits;
        to(&mut self.tickets, tickets);
        to(&mut self.tickets_freed, tickets);
        to(&mut self.exclusions, tickets);
        to(&mut self.exclusions_freed, tickets);
        to(&mut self.seats, seats);
        to(&mut self.seats_freed, seats);
        to(&mut self.classes, classes);
        to(&mut self.class_heads, classes);
        to(&mut self.class_costs, classes);
        to(&mut self.classes_freed, classes);
        to(&mut self.lanes, lanes);
        to(&mut self.lane_heads, lanes);
        to(&mut self.lane_specs, lanes);
        self.marks.reserve(lanes.min(RESERVED_MAX) as usize);
        self.ranks.reserve(seats.min(RESERVED_MAX) as usize);
        self.eligible.reserve(lanes.min(RESERVED_MAX) as usize, classes.min(RESERVED_MAX) as usize);
    }

    /// Writes the memory reserved for tickets once; at most `budget` bytes, which are taken off it. No effect on any result.
    pub fn prefault(&mut self, budget: &mut usize) {
        touch_spare(&mut self.tickets, budget, Ticket::vacant);
        touch_spare(&mut self.tickets_freed, budget, || 0);
        touch_spare(&mut self.exclusions, budget, || Exclusions::NONE);
        touch_spare(&mut self.exclusions_freed, budget, || 0);
    }

    /// How many entries each growing table has room for without moving.
    pub fn room(&self) -> [(&'static str, usize); 9] {
        [
            ("tickets", self.tickets.capacity()),
            ("tickets, free", self.tickets_freed.capacity()),
            ("exclusions", self.exclusions.capacity()),
            ("exclusions, free", self.exclusions_freed.capacity()),
            ("market seats", self.seats.capacity()),
            ("market seats, free", self.seats_freed.capacity()),
            ("classes", self.classes.capacity()),
            ("class lanes", self.eligible.room()),
            ("lanes", self.lanes.capacity()),
        ]
    }

    /// What the market may hold.
    pub const fn limits(&self) -> &MarketLimits {
        &self.limits
    }

    /// Changes what the market may hold. Lowering a limit below what is held lets nobody out and nobody in.
    pub fn set_limits(&mut self, limits: MarketLimits) {
        let limits = MarketLimits { lanes: limits.lanes.min(u32::from(u16::MAX)), ..limits };
        if core::mem::replace(&mut self.limits, limits) != limits {
            self.reserve();
        }
    }
}

/// The handle of this hash for which `same` holds.
fn find_hashed(index: &BTreeSet<(u64, u32)>, hash: u64, mut same: impl FnMut(u32) -> bool) -> Option<u32> {
    index.range((hash, 0)..=(hash, u32::MAX)).map(|entry| entry.1).find(|handle| same(*handle))
}

/// A time as signed milliseconds.
const fn signed_ms(time: u64) -> i64 {
    (if time > TIME_MAX_MS { TIME_MAX_MS } else { time }) as i64
}
