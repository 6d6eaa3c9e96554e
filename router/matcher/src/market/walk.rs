//! The search for a seat in a crowded market: exact, and it looks no further than it must.
//!
//! In a market of more than [`CROWD`] classes a lane may be served by tens of thousands of them. Comparing them all is what
//! [`Market::select_agent`] does elsewhere; here the ranks are walked (see [`super::ranks`]). Inside a rank cost and free
//! units are equal and idle time falls, so where levels do not count the first two that can take the contact are the only
//! ones of that rank that can win or come second. Where levels count, a rank is walked until nobody further on could beat
//! the second best, whatever the levels. Ranks are taken by the best that their first seat could be, and left alone once
//! that is less than the second best.
//!
//! Winner, terms and runner-up are those of the full comparison. Counts are of what was looked at, and they are functions of
//! who stands where, never of how ranks are stored: a restored market counts alike.

use super::line::NIL;
use super::ranks::{Found, Row, Standing};
use super::select::{Bid, Top, span};
use super::set::FEW;
use super::{Market, SeatSlot, Selected, TicketSlot, signed_ms};
use crate::primitive::prefetch_slice;
use tidegate_model::Timestamp;
use tidegate_model::policy::Selection;
use tidegate_model::record::Passed;

/// Supply classes beyond which a market is crowded: then contacts find their seats by walking ranks.
pub const CROWD: u32 = 256;
/// Classes up to which a market keeps no ranks. From here on it ranks its seats, some with each new class, so that none waits
/// for all.
const RANKED: u32 = CROWD / 2;
/// Ranks beyond which walking them is no gain.
const RANKS_MAX: usize = 32;
/// Seats passed over for one unit of work: a cache line of a block that is joined.
const PASSED: u32 = 128;

/// How far the seats that stood before there were ranks have been put into them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Ranking {
    /// Seats that sign in are ranked.
    pub on: bool,
    next: u32,
    end: u32,
}

/// A rank that is still to be walked.
#[derive(Clone, Copy)]
struct Ahead<'a> {
    /// The best score that anybody in it can have.
    most: i64,
    /// Cost and load terms.
    own: i64,
    rank: Row<'a>,
}

impl Market {
    /// From now on contacts find their seats by walking ranks among more than so many classes; [`CROWD`] at first. Decisions are the
    /// same, their counts and work are not: whoever replays what was decided under another number says it.
    pub fn set_crowd(&mut self, classes: u32) {
        self.crowd = classes.max(CROWD);
    }

    /// Whether a contact of the lane walks the ranks. A lane that few classes may serve compares those: each that is idle is a line
    /// of memory, as are 128 seats that a walk passes; where both come to as much was measured.
    #[inline]
    pub(super) fn walks(&self, lane: usize) -> bool {
        let all = self.classes.len() as u64;
        if !self.lane_heads[lane].simple || all <= u64::from(self.crowd) || self.ranks.standing() > RANKS_MAX {
            return false;
        }
        let (able, idle) = (u64::from(self.eligible.classes(lane).len()), u64::from(self.idle.count()));
        able > FEW as u64 || able * able * (all + 8 * idle) * 6 > all * all
    }

    /// The seat for a waiting ticket that is not reserved. O(seats that have stood for longer than the runner-up).
    pub(super) fn walk(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let ticket = self.live_ticket(t);
        let (l, excludes) = (usize::from(ticket.lane.0), ticket.pool != NIL);
        let by_place = self.is_by_place(l);
        let (weight, able) = (self.lane_heads[l].weight, self.eligible.classes(l));
        let (needs, is_exact) = self.eligible.needs(l);
        let now_ms = signed_ms(now.0);
        let by_level = self.by_skill() && !by_place;
        let requires = if by_level { self.lane_specs[l].spec.requires.plain().unwrap_or_default() } else { &[] };
        let levels = by_level.then(|| self.eligible.who_has(requires));
        let level_unit = (self.rule.level_weight_ms << 16) * if self.rule.selection == Selection::BestSkilled { 1 } else { -1 };
        let levels_most = if by_level { level_unit * self.levels_best(requires) } else { 0 };
        let load = if self.rule.selection == Selection::LeastLoaded { self.rule.level_weight_ms << 16 } else { 0 };
        let score = |own: i64, seat: &Found| {
            if by_place { -seat.place } else { own + self.rule.idle_slope_q16 * span(now_ms, seat.since) }
        };
        let (mut top, mut passed) = (Top::new(), 0);
        let mut open = self.ranks.iter().filter(|(_, free, _)| *free >= weight);
        // Mostly there is one rank, and its order is all that counts.
        let (first, second) = (open.next(), open.next());
        if let (Some((.., only)), None, true, true, false) = (&first, &second, by_place, is_exact, excludes) {
            let (two, until) = only.first_two(&needs);
            for seat in two.into_iter().flatten() {
                top.offer(Bid { score: -seat.place, key: seat.place, tie: 0, at: seat.seat });
                top.candidates += 1;
            }
            top.looked += 1;
            return self.walked(t, top, until, by_place, now);
        }
        let mut walk = |top: &mut Top, own: i64, rank: Row<'_>| {
            top.looked += 1;
            let (mut met, mut until, mut covering) = (0, rank.len(), rank.covering(needs));
            while let Some(seat) = covering.next() {
                if !is_exact && !able.has(seat.class) {
                    continue;
                }
                let mut bid = Bid { score: score(own, &seat), key: seat.place, tie: 0, at: seat.seat };
                if bid.score + levels_most < top.second.score {
                    until = covering.passed();
                    break;
                }
                if excludes && self.ticket_excludes(t, self.seats[seat.seat as usize].id()) {
                    top.excluded += 1;
                    continue;
                }
                if let Some(levels) = &levels {
                    bid.score += level_unit * levels.of(seat.class);
                }
                if top.offer(bid) {
                    // Whoever commits the choice touches them.
                    prefetch_slice(&self.seats, seat.seat as usize);
                    prefetch_slice(&self.classes, seat.class as usize);
                    prefetch_slice(&self.class_heads, seat.class as usize);
                }
                top.candidates += 1;
                met += 1;
                if met == 2 && !by_level {
                    until = covering.passed() + 1;
                    break;
                }
            }
            passed += until;
        };
        let mut ahead: [Option<Ahead<'_>>; RANKS_MAX] = [None; RANKS_MAX];
        for (place, (cost_ms, free, rank)) in ahead.iter_mut().zip(first.into_iter().chain(second).chain(open)) {
            let own = load * i64::from(free) - (cost_ms << 16);
            *place = rank.first().map(|first| Ahead { most: score(own, &first) + levels_most, own, rank });
        }
        while let Some(next) = ahead.iter_mut().max_by_key(|a| a.map_or(i64::MIN, |a| a.most)) {
            let Some(Ahead { own, rank, .. }) = next.take().filter(|a| a.most >= top.second.score) else { break };
            walk(&mut top, own, rank);
        }
        self.walked(t, top, passed, by_place, now)
    }

    /// What a walk has found, when it looked past so many seats.
    #[inline]
    fn walked(&self, t: TicketSlot, mut top: Top, passed: u32, by_place: bool, now: Timestamp) -> Selected {
        let ineligible = passed - top.candidates - top.excluded;
        top.looked += top.candidates + ineligible / PASSED;
        if top.best.at == NIL {
            return super::select::nothing(top.work());
        }
        let passed = Passed { excluded: top.excluded, ineligible };
        self.chosen_agent(t, &top, passed, by_place, now)
    }

    /// The sum of levels over these skills that the rule would like best, if a class had them all.
    fn levels_best(&self, requires: &[super::Skill]) -> i64 {
        let best = |r: &super::Skill| {
            let mut able = self.eligible.levels(r.skill).filter(|level| *level >= r.level);
            if self.rule.selection == Selection::BestSkilled { able.next_back() } else { able.next() }
        };
        requires.iter().map(|r| best(r).map_or(0, |level| i64::from(level.0))).sum()
    }

    /// A seat takes its place among the standing.
    #[inline(always)]
    pub(super) fn rank_join(&mut self, slot: SeatSlot) {
        if self.seats[slot.0 as usize].ranked {
            self.rank_insert(slot);
        }
    }

    fn rank_insert(&mut self, slot: SeatSlot) {
        let seat = &self.seats[slot.0 as usize];
        let class = &self.classes[seat.class as usize];
        let (place, since) = (seat.link.key, signed_ms(seat.since.0));
        let standing = Standing { place, since, skills: class.mask, seat: slot.0, class: seat.class };
        self.ranks.insert(class.cost_ms, seat.free(), standing);
    }

    /// A seat leaves it, before anything else about it changes.
    #[inline]
    pub(super) fn rank_leave(&mut self, slot: SeatSlot) {
        let seat = &self.seats[slot.0 as usize];
        if seat.ranked {
            self.ranks.remove(self.classes[seat.class as usize].cost_ms, seat.free(), slot.0);
        }
    }

    /// Call it when a seat has signed in or changed, and stands again: seats that stood before there were ranks are in them by the
    /// time that they are needed.
    pub(super) fn rank_more(&mut self) {
        let classes = self.classes.len() as u32;
        if classes <= RANKED {
            return;
        }
        if !self.ranking.on {
            self.ranking = Ranking { on: true, next: 0, end: self.seats.len() as u32 };
        }
        let left = self.ranking.end - self.ranking.next;
        let share = left.div_ceil(CROWD.saturating_sub(classes) + 1);
        for s in self.ranking.next..self.ranking.next + share {
            let seat = &mut self.seats[s as usize];
            if !core::mem::replace(&mut seat.ranked, true) && seat.stands() {
                self.rank_join(SeatSlot(s));
            }
        }
        self.ranking.next += share;
    }
}
