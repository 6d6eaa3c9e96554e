//! Lanes: interning, eligibility, and the dense heads that a freed seat compares.
//!
//! Equal specifications are one lane. Which classes a lane admits is settled when the lane or the class appears (see
//! [`super::eligible`]), so that no decision ever compares skills. When every lane is taken, the empty one of the lowest id is
//! given to the new specification.

use super::line::{Line, NIL};
use super::need::CLAUSES_MAX;
use super::select::span;
use super::{
    LaneId, LaneSpec, Market, OVERDUE, PREFERENCES_MAX, PREFERENCES_MAX_MS, REQUIRES_MAX, Skill, Tier, WEIGHT_MAX_MS, find_hashed,
};
use crate::primitive::prefetch_slice;
use alloc::collections::BTreeSet;
use tidegate_model::output::Chain;
use tidegate_model::policy::{ONE_Q16, SLOPE_MAX_Q16};

/// The tickets of a lane: one cache line.
#[derive(Clone, Debug)]
#[repr(align(64))]
pub(super) struct Lane {
    /// Tickets of at most eight exclusions.
    pub line: Line,
    /// Tickets of more: (key, contact, ticket).
    pub exceptions: BTreeSet<(i64, u64, u32)>,
    /// Tickets in the line that exclude somebody.
    pub excluding: u32,
    /// Tickets that belong to the lane: standing, held, reserved.
    pub population: u32,
}

impl Lane {
    const fn new() -> Self {
        Self { line: Line::new(), exceptions: BTreeSet::new(), excluding: 0, population: 0 }
    }
}

/// What a lane asks for.
#[derive(Clone, Debug)]
pub(super) struct LaneTerms {
    pub spec: LaneSpec,
    hash: u64,
    /// What no eligible class lacks: one bit a skill, folded.
    pub signature: u128,
}

impl LaneTerms {
    /// Whether a class of these skills is eligible.
    pub(super) fn admits(&self, skills: &[Skill], signature: u128) -> bool {
        signature & self.signature == self.signature && self.spec.requires.admits(skills)
    }
}

/// Who stands first in a lane's line, what his score is made of, and who stands behind him: one cache line.
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
pub(super) struct LaneHead {
    /// Key of the first ticket of the line.
    pub key: i64,
    /// Its contact.
    pub contact: u64,
    /// The first ticket, [`NIL`] when the line is empty.
    pub ticket: u32,
    /// The second, [`NIL`] when there is none.
    pub next: u32,
    /// Queue term, or the overdue term: Q16.
    pub fixed: i64,
    /// Slope of the wait term.
    pub slope: u32,
    /// Free units from which on the head is the candidate: the weight, or [`CLOSED`] when nobody stands in the line, when a
    /// ticket there excludes anybody, when there are exceptions, or when the lane is loose.
    pub gate: u32,
    /// Units a contact takes.
    pub weight: u16,
    /// Somebody stands, but the head is not simply the candidate.
    pub knotty: bool,
    /// It keeps seats back.
    pub spares: bool,
    /// It would rather have some seats than others.
    pub prefers: bool,
    /// It asks for skills and for nothing else: no alternatives, nothing to lack, no preferences, nothing kept back.
    pub simple: bool,
    /// Lists of classes do not yet name the lane rightly: whoever reads them finds it closed.
    pub loose: bool,
}

impl LaneHead {
    /// Which of a seat's own terms count: all bits in the normal tier, none in the overdue tier.
    #[inline(always)]
    pub(super) const fn seat_mask(&self) -> i64 {
        -((self.fixed < OVERDUE) as i64)
    }

    /// The wait term of whoever has this key.
    #[inline(always)]
    pub(super) fn wait(&self, key: i64, now_ms: i64) -> i64 {
        self.slope as i64 * span(now_ms, key)
    }
}

/// No seat has as many free units.
pub(super) const CLOSED: u32 = u32::MAX;

fn spec_hash(spec: &LaneSpec) -> u64 {
    let mut chain = Chain::default();
    chain.word(spec.queue.0);
    chain.word(spec.queue_weight_ms as u64);
    chain.word(spec.slope_q16 as u64);
    chain.word(u64::from(spec.spares) | u64::from(spec.share) << 16 | (spec.prefers.len() as u64) << 32);
    chain.word(u64::from(spec.step) | u64::from(spec.weight) << 8 | (spec.tier as u64) << 24);
    for clause in spec.requires.clauses() {
        chain.word(clause.has().len() as u64);
        for r in clause.has().iter().chain(clause.lacks()) {
            chain.word(r.skill.0 ^ u64::from(r.level.0).rotate_right(8));
        }
    }
    chain.0
}

impl Market {
    /// Interns a lane: the one of this specification, a new one, or the empty one of the lowest id under a new
    /// specification. `None` when all lanes hold tickets. O(1) for a known one, else O(lanes + classes / 64), and some of
    /// what other new lanes left to do.
    ///
    /// # Panics
    /// If the specification is out of its bounds ([`super::Rule::check_bounds`]), or takes no unit.
    pub fn lane(&mut self, spec: &LaneSpec) -> Option<LaneId> {
        let hash = spec_hash(spec);
        if let Some(lane) = self.lane_search(hash, spec) {
            return Some(lane);
        }
        assert!(lane_is_sound(spec), "the lane was not checked");
        let at = if (self.lanes.len() as u32) < self.limits.lanes {
            self.lanes.len()
        } else {
            let at = self.lanes.iter().position(|lane| lane.population == 0)?;
            self.lane_index.remove(&(self.lane_specs[at].hash, at as u32));
            at
        };
        self.lane_put(at, spec.clone());
        Some(LaneId(at as u16))
    }

    /// Keeps an empty lane from being given to another specification, for whoever remembers its id. Pins are counted, and
    /// are not part of a snapshot: whoever remembers the id pins it again after a restore.
    pub fn lane_pin(&mut self, lane: LaneId) {
        self.lane_populate(lane);
    }

    /// Takes one pin back.
    pub fn lane_unpin(&mut self, lane: LaneId) {
        self.lane_depopulate(lane);
    }

    /// The lane of this specification, if it exists.
    pub fn lane_find(&self, spec: &LaneSpec) -> Option<LaneId> {
        self.lane_search(spec_hash(spec), spec)
    }

    /// Lanes that [`Self::lane`] could still give to new specifications: neither pinned nor with tickets.
    pub fn lanes_free(&self) -> u32 {
        self.limits.lanes.saturating_sub(self.lanes_populated)
    }

    /// Whether a signed-in seat, open or shut, has the skills of the lane.
    pub fn lane_has_seat(&self, lane: LaneId) -> bool {
        self.eligible.classes(usize::from(lane.0)).len() > 0
    }

    fn lane_search(&self, hash: u64, spec: &LaneSpec) -> Option<LaneId> {
        find_hashed(&self.lane_index, hash, |l| self.lane_specs[l as usize].spec == *spec).map(|l| LaneId(l as u16))
    }

    /// Makes the lane `at`, which is empty or the next one, with its classes.
    pub(super) fn lane_put(&mut self, at: usize, spec: LaneSpec) {
        let hash = spec_hash(&spec);
        let overdue = spec.tier == Tier::Overdue;
        let terms = LaneTerms { hash, signature: spec.requires.signature(), spec };
        let before = self.lane_specs.get(at).is_some_and(|old| !old.spec.prefers.is_empty());
        self.preferring = self.preferring + u32::from(!terms.spec.prefers.is_empty()) - u32::from(before);
        let head = LaneHead {
            key: 0,
            contact: 0,
            ticket: NIL,
            next: NIL,
            slope: if overdue { ONE_Q16 } else { terms.spec.slope_q16 } as u32,
            fixed: if overdue { OVERDUE } else { terms.spec.queue_weight_ms << 16 },
            gate: CLOSED,
            weight: terms.spec.weight,
            knotty: false,
            spares: terms.spec.spares > 0,
            prefers: !terms.spec.prefers.is_empty(),
            simple: terms.spec.requires.plain().is_some() && terms.spec.prefers.is_empty() && terms.spec.spares == 0,
            loose: self.eligible.lane_put(at, &terms),
        };
        self.marks.put(at, head.slope, head.weight);
        if at == self.lanes.len() {
            self.lanes.push(Lane::new());
            self.lane_heads.push(head);
            self.lane_specs.push(terms);
        } else {
            self.lanes[at] = Lane::new();
            self.lane_heads[at] = head;
            self.lane_specs[at] = terms;
        }
        self.lane_index.insert((hash, at as u32));
        self.settle_share();
    }

    /// Brings the head of a lane up to date with its line, when one of the first two changed.
    pub(super) fn lane_refresh_head(&mut self, at: usize) {
        if self.lane_read_head(at) {
            self.lane_mark(at);
        }
    }

    /// The same, and the flags: somebody stands there again.
    pub(super) fn lane_refresh(&mut self, at: usize) {
        self.lane_read_head(at);
        self.lane_refresh_flags(at);
    }

    /// Whether anybody stands in the line.
    #[inline(always)]
    fn lane_read_head(&mut self, at: usize) -> bool {
        let line = &self.lanes[at].line;
        let head = &mut self.lane_heads[at];
        if line.is_empty() {
            (head.ticket, head.next) = (NIL, NIL);
            return false;
        }
        let first = line.first(&self.tickets);
        let (link, next) = (&self.tickets[first as usize].link, line.second(&self.tickets, first));
        (head.key, head.contact, head.ticket, head.next) = (link.key, link.tie, first, next);
        // It is read when the lane is served for the next time.
        prefetch_slice(&self.tickets, next as usize);
        true
    }

    /// Brings the lane's mark up to date with its head.
    #[inline(always)]
    fn lane_mark(&mut self, at: usize) {
        let head = &self.lane_heads[at];
        if head.gate == CLOSED {
            self.marks.shut(at);
        } else if !self.marks.open(at, head) {
            self.marks_begin(head.key);
        }
    }

    #[cold]
    fn marks_begin(&mut self, key: i64) {
        self.marks.begin(key);
        for (at, head) in self.lane_heads.iter().enumerate().filter(|(_, head)| head.gate != CLOSED) {
            self.marks.open(at, head);
        }
    }

    /// Brings the flags of a lane up to date.
    pub(super) fn lane_refresh_flags(&mut self, at: usize) {
        let lane = &self.lanes[at];
        let exceptions = !lane.exceptions.is_empty();
        let stands = exceptions || !lane.line.is_empty();
        let head = &mut self.lane_heads[at];
        let plain = lane.excluding == 0 && !exceptions && !head.spares;
        self.knotty -= u32::from(head.knotty);
        head.knotty = stands && !plain;
        self.knotty += u32::from(head.knotty);
        head.gate = if stands && plain && !head.loose { u32::from(head.weight) } else { CLOSED };
        self.standing.set(at as u32, stands);
        self.lane_mark(at);
    }
}

/// Whether a lane can be scored: the bounds that do not depend on the rule.
pub(super) fn lane_is_sound(spec: &LaneSpec) -> bool {
    spec.weight > 0
        && (1..=SLOPE_MAX_Q16).contains(&spec.slope_q16)
        && (-WEIGHT_MAX_MS..=WEIGHT_MAX_MS).contains(&spec.queue_weight_ms)
        && spec.requires.clauses().len() <= CLAUSES_MAX
        && spec.requires.longest() <= REQUIRES_MAX
        && spec.prefers.len() <= PREFERENCES_MAX
        && spec.prefers.iter().map(|p| p.weight_ms.unsigned_abs()).sum::<u64>() <= PREFERENCES_MAX_MS as u64
        && spec.share <= 1_000
}
