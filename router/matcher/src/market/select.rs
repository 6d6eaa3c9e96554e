//! The two faces of routing: a contact looks for a seat, a seat looks for a contact.
//!
//! Both compare one candidate for each group whose inner order cannot change, by one total order: score, then idle place
//! (seats) or virtual arrival and contact (contacts). Both report the exact best alternative, which is another group's
//! candidate or the winner's successor in its own group. Reads only; the caller commits what it decided.
//!
//! Work units: one for the search, one for each group looked at, one for each excluded entry walked past.

use super::bits::BATCH;
use super::lanes::LaneHead;
use super::line::{Link, NIL};
use super::marks::TOGETHER;
use super::seats::{Class, ClassHead, Reserved, Seat};
use super::tickets::Stands;
use super::{Choice, LaneId, Market, Need, SeatSlot, Selected, TicketSlot, WALK_MAX, signed_ms};
use crate::primitive::prefetch_slice;
use tidegate_model::policy::{Selection, WAIT_CAP_MS};
use tidegate_model::record::{Passed, RunnerUp, Terms};
use tidegate_model::{ContactId, Timestamp};

/// Waits count up to here.
pub(super) const CAP_MS: i64 = WAIT_CAP_MS as i64;

/// Where a candidate comes from.
#[derive(Clone, Copy)]
enum Group {
    /// The line of a class, by place in its buckets.
    Class(u32, u32),
    /// The line of a lane.
    Line(u32),
    /// The exceptions of a lane.
    Exceptions(u32),
    /// The seat's private list, one lane of it.
    Private(LaneId),
}

/// A candidate; the higher score wins, then the lower key, then the lower tie.
#[derive(Clone, Copy)]
pub(super) struct Bid {
    pub score: i64,
    pub key: i64,
    pub tie: u64,
    pub at: u32,
}

impl Bid {
    /// Loses to every candidate.
    const NONE: Self = Self { score: i64::MIN, key: i64::MAX, tie: u64::MAX, at: NIL };

    #[inline]
    fn beats(&self, other: &Self) -> bool {
        if self.score != other.score {
            return self.score > other.score;
        }
        (self.key, self.tie) < (other.key, other.tie)
    }
}

/// The best two.
pub(super) struct Top {
    pub best: Bid,
    pub second: Bid,
    pub candidates: u32,
    pub excluded: u32,
    pub looked: u32,
    /// Where the best comes from.
    group: Group,
}

impl Top {
    pub(super) const fn new() -> Self {
        Self { best: Bid::NONE, second: Bid::NONE, group: Group::Line(NIL), candidates: 0, excluded: 0, looked: 0 }
    }

    /// After a look at the only candidate.
    #[inline]
    const fn sole(best: Bid) -> Self {
        Self { best, candidates: 1, looked: 1, ..Self::new() }
    }

    /// Whether the bid leads now.
    #[inline]
    pub(super) fn offer(&mut self, bid: Bid) -> bool {
        if bid.beats(&self.best) {
            self.second = self.best;
            self.best = bid;
            return true;
        }
        self.succeed(bid);
        false
    }

    #[inline]
    fn offer_of(&mut self, bid: Bid, group: Group) {
        if self.offer(bid) {
            self.group = group;
        }
    }

    /// The winner's successor in its own group may be the runner-up; it is no candidate of its own.
    #[inline]
    fn succeed(&mut self, bid: Bid) {
        if bid.beats(&self.second) {
            self.second = bid;
        }
    }

    /// Candidates that were looked at by their scores alone.
    fn add(&mut self, noted: u32) {
        self.candidates += noted;
        self.looked += noted;
    }

    #[inline]
    pub(super) fn work(&self) -> u32 {
        1 + self.looked + self.excluded
    }
}

/// The second highest score so far: whoever has less is neither winner nor runner-up.
///
/// Noting costs no branch (who leads cannot be predicted), so a batch is scored and noted first, and only the few that are
/// admitted then are compared in full, ties included.
#[derive(Clone, Copy)]
pub(super) struct Threshold {
    first: i64,
    second: i64,
    noted: u32,
}

/// Of a candidate that is scored elsewhere, or is none. No score is this low.
pub(super) const UNSCORED: i64 = i64::MIN;

impl Threshold {
    pub(super) const fn new() -> Self {
        Self { first: UNSCORED, second: UNSCORED, noted: 0 }
    }

    #[inline(always)]
    pub(super) fn note(&mut self, score: i64) {
        self.second = self.second.max(score.min(self.first));
        self.first = self.first.max(score);
        self.noted += u32::from(score != UNSCORED);
    }

    /// Scores the single lines of a batch of classes by place alone; gives the number of classes of several lines.
    #[inline(never)]
    fn places(mut self, heads: &[ClassHead], batch: &[u32], weight: u16, scores: &mut [i64; BATCH]) -> (Self, usize) {
        let mut deep = 0;
        for (score, &c) in scores.iter_mut().zip(batch) {
            let h = &heads[c as usize];
            *score = UNSCORED;
            if h.fits(weight) {
                *score = -h.place;
                self.note(-h.place);
            } else {
                deep += usize::from(!h.single());
            }
        }
        (self, deep)
    }

    #[inline(always)]
    fn admits(&self, score: i64) -> bool {
        score >= self.second && score != UNSCORED
    }

    /// A bit for each of up to 64 scores that is admitted: no branch, because who leads cannot be predicted.
    #[inline(always)]
    pub(super) fn admitted(&self, scores: &[i64]) -> u64 {
        let least = self.second.max(UNSCORED + 1);
        scores.iter().rev().fold(0, |all, score| all << 1 | u64::from(*score >= least))
    }
}

pub(super) const fn nothing(work: u32) -> Selected {
    Selected { choice: None, work }
}

#[inline]
pub(super) fn span(now: i64, since: i64) -> i64 {
    (now - since).clamp(0, CAP_MS)
}

impl Market {
    /// The seat for a waiting ticket: highest score, then longest idle or a random draw. A reserved ticket looks at its own seat
    /// only. A held ticket finds nothing. O(idle classes that the lane admits); in a market of more than [`super::CROWD`] classes,
    /// where many of them may serve the lane, O(seats that have been idle for longer than the runner-up).
    #[inline(always)]
    pub fn select_agent(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let ticket = self.live_ticket(t);
        if ticket.stands == Stands::Held {
            return nothing(1);
        }
        if let Some(seat) = self.reserved_seat(ticket) {
            return self.select_reserved(t, seat, now);
        }
        if self.idle.count() == 0 {
            return nothing(1);
        }
        if ticket.has_audience || !self.queue_rules.by_queue.is_empty() {
            return self.select_further_agent(t, now);
        }
        self.select_in_lane(t, now)
    }

    /// The seat for a waiting ticket by its lane and the market's rule alone.
    #[inline(always)]
    pub(super) fn select_in_lane(&self, t: TicketSlot, now: Timestamp) -> Selected {
        self.read_in_lane(t, now, |found| found)
    }

    /// What `read` keeps of that answer. The compiler can then leave out the terms and the runner-up where it keeps neither.
    #[inline(always)]
    pub(super) fn read_in_lane<T>(&self, t: TicketSlot, now: Timestamp, read: impl Fn(Selected) -> T) -> T {
        if self.rule.is_random() {
            return read(self.select_at_random(t, now));
        }
        let ticket = &self.tickets[t.0 as usize];
        let lane = usize::from(ticket.lane.0);
        if self.walks(lane) {
            return read(self.walk(t, now));
        }
        let head = &self.lane_heads[lane];
        let class = self.idle.sole().filter(|class| ticket.pool == NIL && !head.spares && self.may_serve(*class, lane as u32));
        if let Some(first) = class.map(|class| &self.class_heads[class as usize]).filter(|first| first.fits(head.weight)) {
            // All idle seats stand in one line, so there is nothing to compare.
            let top = Top { second: Bid { at: first.next, ..Bid::NONE }, ..Top::sole(Bid { at: first.seat, ..Bid::NONE }) };
            return read(self.chosen_agent(t, &top, Passed::default(), true, now));
        }
        read(self.compare(t, now))
    }

    /// The seat for a waiting ticket, by one head of every idle class that may serve its lane.
    pub(super) fn compare(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let lane = usize::from(self.tickets[t.0 as usize].lane.0);
        if self.eligible.classes(lane).is_list() { self.compare_in::<true>(t, now) } else { self.compare_in::<false>(t, now) }
    }

    /// Idle terms fall as places rise. Where nothing else differs between seats, the place is the order, and the score of a bid
    /// only stands for it.
    pub(super) fn is_by_place(&self, lane: usize) -> bool {
        let in_order = matches!(self.rule.selection, Selection::LongestIdle | Selection::RoundRobin | Selection::Random);
        let alike = in_order && self.costs.len() == 1 && !self.lane_heads[lane].prefers;
        self.lane_heads[lane].seat_mask() == 0 || alike
    }

    /// Twice the same code, each with its one loop in place.
    fn compare_in<const LIST: bool>(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let ticket = self.live_ticket(t);
        let l = usize::from(ticket.lane.0);
        let head = &self.lane_heads[l];
        let now_ms = signed_ms(now.0);
        let excludes = ticket.pool != NIL;
        let pairwise = self.by_skill() || head.prefers;
        // What it may be given of a class depends on who else stands there.
        let picky = excludes || head.spares;
        let loaded = if self.rule.selection == Selection::LeastLoaded { self.rule.level_weight_ms << 16 } else { 0 };
        let by_place = self.is_by_place(l);
        let value = |c: u32, free: u16, since: i64| {
            let base = if pairwise { self.pair_base(l, &self.classes[c as usize]) } else { 0 };
            base + loaded * i64::from(free) + self.rule.idle_slope_q16 * span(now_ms, since) + self.class_costs[c as usize]
        };
        let bid = |c: u32, free: u16, place: i64, since: i64, at: u32| {
            let score = if by_place { -place } else { value(c, free, since) };
            Bid { score, key: place, tie: 0, at }
        };
        let mut top = Top::new();
        let mut threshold = Threshold::new();
        let mut eligible = 0;
        let mut scores = [UNSCORED; BATCH];
        let mut visit = |batch: &[u32]| {
            // In registers while the batch lasts.
            let (mut noted, mut deep) = (threshold, 0);
            if picky {
                // Nothing is scored: the scores stay as they began.
                deep = batch.len();
            } else if by_place {
                (noted, deep) = noted.places(&self.class_heads, batch, head.weight, &mut scores);
            } else {
                for (score, &c) in scores.iter_mut().zip(batch) {
                    let h = &self.class_heads[c as usize];
                    *score = UNSCORED;
                    if h.fits(head.weight) {
                        *score = value(c, h.free(), h.since);
                        noted.note(*score);
                    } else {
                        deep += usize::from(!h.single());
                    }
                }
            }
            threshold = noted;
            for (&score, &c) in scores.iter().zip(batch) {
                if noted.admits(score) {
                    let h = &self.class_heads[c as usize];
                    top.offer_of(Bid { score, key: h.place, tie: 0, at: h.seat }, Group::Class(c, 0));
                }
            }
            if deep == 0 {
                return;
            }
            for &c in batch {
                if self.class_heads[c as usize].single() && !picky || self.is_kept_back(l, c) {
                    continue;
                }
                let buckets = &self.classes[c as usize].buckets;
                let from = buckets.partition_point(|b| b.free < head.weight);
                eligible += u32::from(from < buckets.len());
                for (b, bucket) in buckets.iter().enumerate().skip(from) {
                    top.looked += 1;
                    let first = if excludes {
                        bucket.line.walk(&self.seats).find(|&s| {
                            let out = self.ticket_excludes(t, self.seats[s as usize].id());
                            top.excluded += u32::from(out);
                            !out
                        })
                    } else {
                        Some(bucket.line.first(&self.seats))
                    };
                    if let Some(first) = first {
                        let seat = &self.seats[first as usize];
                        top.candidates += 1;
                        let bid = bid(c, bucket.free, seat.link.key, signed_ms(seat.since.0), first);
                        top.offer_of(bid, Group::Class(c, b as u32));
                    }
                }
            }
        };
        let able = self.eligible.classes(l);
        if LIST {
            able.each_listed(&self.idle, &mut visit)
        } else {
            self.idle.each_batch(able.words(), &mut visit)
        }
        eligible += threshold.noted;
        top.add(threshold.noted);
        let work = top.work();
        let Group::Class(c, b) = top.group else { return nothing(work) };
        let passed = Passed { excluded: top.excluded, ineligible: self.idle.count() - eligible };
        let first = &self.class_heads[c as usize];
        if first.single() && !picky {
            if first.next != NIL {
                let seat = &self.seats[first.next as usize];
                top.succeed(bid(c, first.free(), seat.link.key, signed_ms(seat.since.0), first.next));
            }
            return self.chosen_agent(t, &top, passed, by_place, now);
        }
        let bucket = &self.classes[c as usize].buckets[b as usize];
        let next = if excludes {
            let mut rest = bucket.line.walk(&self.seats).skip_while(|&s| s != top.best.at).skip(1);
            rest.find(|&s| !self.ticket_excludes(t, self.seats[s as usize].id())).unwrap_or(NIL)
        } else {
            bucket.line.second(&self.seats, top.best.at)
        };
        if next != NIL {
            let seat = &self.seats[next as usize];
            top.succeed(bid(c, bucket.free, seat.link.key, signed_ms(seat.since.0), next));
        }
        self.chosen_agent(t, &top, passed, by_place, now)
    }

    #[inline(always)]
    pub(super) fn chosen_agent(&self, t: TicketSlot, top: &Top, passed: Passed, by_place: bool, now: Timestamp) -> Selected {
        let seat = SeatSlot(top.best.at);
        let terms = self.terms(t, seat, now);
        let runner_up = (top.second.at != NIL).then(|| {
            let other = &self.seats[top.second.at as usize];
            // Among places nothing but the idle terms differs, and in the overdue tier not even they.
            let idle = self.rule.idle_slope_q16 * span(signed_ms(now.0), signed_ms(other.since.0));
            let more = if !by_place {
                top.second.score - top.best.score
            } else if terms.overdue == 0 {
                idle - terms.idle
            } else {
                0
            };
            RunnerUp { id: other.link.tie, score: terms.score() + more }
        });
        let choice = Choice { runner_up, candidates: top.candidates, passed, ..self.only_choice(t, seat, terms) };
        Selected { choice: Some(choice), work: top.work() }
    }

    /// A reserved ticket: its seat, or nobody.
    fn select_reserved(&self, t: TicketSlot, slot: SeatSlot, now: Timestamp) -> Selected {
        let ticket = self.live_ticket(t);
        let seat = self.live_seat(slot);
        let able = self.may_serve(seat.class, u32::from(ticket.lane.0))
            && seat.open
            && seat.free() >= self.lane_heads[usize::from(ticket.lane.0)].weight;
        if !able || self.ticket_excludes(t, seat.id()) {
            return nothing(2);
        }
        Selected { choice: Some(self.only_choice(t, slot, self.terms(t, slot, now))), work: 2 }
    }

    /// A choice without an alternative.
    #[inline(always)]
    pub(super) fn only_choice(&self, ticket: TicketSlot, seat: SeatSlot, terms: Terms) -> Choice {
        let contact = ContactId(self.tickets[ticket.0 as usize].link.tie);
        let seat_id = self.seats[seat.0 as usize].id();
        Choice { ticket, contact, seat, seat_id, terms, runner_up: None, candidates: 1, passed: Passed::default() }
    }

    /// The contact for an open seat with free units: highest score, then earliest virtual arrival, then lowest contact.
    /// O(lanes standing that its class may serve, and the lanes of its private list).
    #[inline(always)]
    pub fn select_contact(&self, s: SeatSlot, now: Timestamp) -> Selected {
        if self.routes.is_empty() { self.select_from_lanes(s, now) } else { self.select_routed_contact(s, now) }
    }

    #[inline(always)]
    pub(super) fn select_from_lanes(&self, s: SeatSlot, now: Timestamp) -> Selected {
        self.read_from_lanes(s, now, |found| found)
    }

    /// As [`Self::read_in_lane`], for a seat.
    #[inline(always)]
    pub(super) fn read_from_lanes<T>(&self, s: SeatSlot, now: Timestamp, read: impl Fn(Selected) -> T) -> T {
        let seat = self.live_seat(s);
        if !seat.open || seat.free() == 0 || self.standing.count() == 0 && !seat.private {
            return read(nothing(1));
        }
        let is_open = |l: &u32| self.lane_heads[*l as usize].gate <= u32::from(seat.free()) && self.may_serve(seat.class, *l);
        if let Some(l) = self.standing.sole().filter(|l| !seat.private && is_open(l)) {
            // All waiting contacts stand in one line, so there is nothing to compare.
            let head = &self.lane_heads[l as usize];
            let top = Top::sole(Bid { score: 0, key: head.key, tie: head.contact, at: head.ticket });
            return read(self.chosen_contact(s, top, l, head.next, 1, signed_ms(now.0)));
        }
        // Preferences, levels and shares make a score of their own for each lane.
        let ahead = if self.is_pairwise() { None } else { self.marks.ahead(signed_ms(now.0)) };
        if ahead.is_some() && !seat.private && self.knotty == 0 && self.eligible.is_settled() {
            read(self.look_for_contact::<true>(s, ahead, now))
        } else {
            read(self.look_for_contact::<false>(s, ahead, now))
        }
    }

    /// Twice the same code; `PLAIN` has only the part for lanes whose marks speak and whose heads are simply the candidates.
    fn look_for_contact<const PLAIN: bool>(&self, s: SeatSlot, ahead: Option<i64>, now: Timestamp) -> Selected {
        let seat = &self.seats[s.0 as usize];
        let free = seat.free();
        let class = &self.classes[seat.class as usize];
        let now_ms = signed_ms(now.0);
        let pairwise = !PLAIN && self.is_pairwise();
        let own = self.seat_own(seat, now_ms);
        let mut top = Top::new();
        let mut eligible = 0;
        let mut threshold = Threshold::new();
        let around = |l: u32, head: &LaneHead| {
            if !pairwise {
                return head.fixed + (own & head.seat_mask());
            }
            head.fixed + self.share_term(l as usize) + ((own + self.pair_base(l as usize, class)) & head.seat_mask())
        };
        let [few, open] = if self.standing.count() > 0 { self.eligible.lists(seat.class) } else { [&[][..]; 2] };
        for batch in few.chunks(TOGETHER).chain(open.chunks(TOGETHER)) {
            let score = |l: u16| {
                let head = &self.lane_heads[usize::from(l)];
                around(u32::from(l), head) + head.wait(head.key, now_ms)
            };
            let mut admitted;
            if PLAIN || ahead.is_some() {
                (threshold, admitted) = self.marks.score(threshold, batch, free, ahead.unwrap_or(0));
            } else {
                let mut scores = [UNSCORED; TOGETHER];
                for (place, &l) in scores.iter_mut().zip(batch) {
                    *place = if self.lane_heads[usize::from(l)].gate <= u32::from(free) { score(l) } else { UNSCORED };
                    threshold.note(*place);
                }
                admitted = threshold.admitted(&scores);
            }
            while admitted != 0 {
                let l = batch[admitted.trailing_zeros() as usize];
                admitted &= admitted - 1;
                let head = &self.lane_heads[usize::from(l)];
                top.offer_of(Bid { score: score(l), key: head.key, tie: head.contact, at: head.ticket }, Group::Line(u32::from(l)));
            }
            if !PLAIN && self.knotty > 0 {
                let heads = &self.lane_heads;
                let knots = batch.iter().map(|l| u32::from(*l)).filter(|l| heads[*l as usize].knotty && !heads[*l as usize].loose);
                eligible += self.unravel(s, knots, &around, now_ms, &mut top);
            }
        }
        if !PLAIN && !self.eligible.is_settled() {
            eligible += self.unravel(s, self.eligible.loose(seat.class), &around, now_ms, &mut top);
        }
        eligible += threshold.noted;
        top.add(threshold.noted);
        // Its private list, lane by lane.
        let private = if !PLAIN && seat.private { self.private.get(&s.0) } else { None };
        let mut from = private.and_then(|list| list.first()).map(|entry| entry.0);
        while let (Some(list), Some(lane)) = (private, from) {
            if self.may_serve(seat.class, u32::from(lane.0)) && self.lane_heads[usize::from(lane.0)].weight <= free {
                top.looked += 1;
                let (first, _, walked) = self.first_two(s, private_of(list, lane), WALK_MAX);
                top.excluded += walked;
                if first != NIL {
                    let link = &self.tickets[first as usize].link;
                    let score = self.terms(TicketSlot(first), s, now).score();
                    top.candidates += 1;
                    top.offer_of(Bid { score, key: link.key, tie: link.tie, at: first }, Group::Private(lane));
                }
            }
            from = list.range((LaneId(lane.0.saturating_add(1)), i64::MIN, 0, 0)..).next().map(|entry| entry.0);
        }
        let work = top.work();
        if top.best.at == NIL {
            return nothing(work);
        }
        let (lane, next) = match top.group {
            Group::Line(l) if PLAIN || !self.lane_heads[l as usize].knotty => {
                // Whoever commits the choice touches these.
                prefetch_slice(&self.tickets, top.best.at as usize);
                prefetch_slice(&self.lanes, l as usize);
                (l, self.lane_heads[l as usize].next)
            }
            Group::Line(l) => (l, self.first_two(s, self.lanes[l as usize].line.walk(&self.tickets), WALK_MAX).1),
            Group::Exceptions(l) => (l, self.first_two(s, self.lanes[l as usize].exceptions.iter().map(|e| e.2), u32::MAX).1),
            Group::Private(lane) => {
                let next = private.map_or(NIL, |list| self.first_two(s, private_of(list, lane), WALK_MAX).1);
                (u32::from(lane.0), next)
            }
            Group::Class(..) => return nothing(work),
        };
        self.chosen_contact(s, top, lane, next, eligible, now_ms)
    }

    /// The answer of a seat's search. `next` stands behind the winner in `lane`, or is [`NIL`].
    #[inline(always)]
    fn chosen_contact(&self, s: SeatSlot, mut top: Top, lane: u32, next: u32, eligible: u32, now_ms: i64) -> Selected {
        let seat = &self.seats[s.0 as usize];
        let terms = self.terms_at(lane as usize, top.best.key, matches!(top.group, Group::Private(_)), seat, now_ms);
        if let Some(&Link { key, tie, .. }) = self.tickets.get(next as usize).map(|ticket| &ticket.link) {
            // Same lane, same seat: only the wait term differs.
            let score = terms.score() - terms.wait + self.lane_heads[lane as usize].wait(key, now_ms);
            top.succeed(Bid { score, key, tie, at: next });
        }
        let runner_up = (top.second.at != NIL).then_some(RunnerUp { id: top.second.tie, score: top.second.score });
        let passed = Passed { excluded: top.excluded, ineligible: self.standing.count() - eligible };
        let (ticket, contact) = (TicketSlot(top.best.at), ContactId(top.best.tie));
        let choice = Choice { ticket, contact, seat: s, seat_id: seat.id(), terms, runner_up, candidates: top.candidates, passed };
        Selected { choice: Some(choice), work: top.work() }
    }

    /// Lanes whose head is not simply the candidate, or that no list names yet: the first two kinds of their tickets are looked
    /// through. Gives the number of lanes that stand and have room in the seat.
    fn unravel(
        &self,
        s: SeatSlot,
        lanes: impl Iterator<Item = u32>,
        around: &impl Fn(u32, &LaneHead) -> i64,
        now_ms: i64,
        top: &mut Top,
    ) -> u32 {
        let free = self.seats[s.0 as usize].free();
        let mut eligible = 0;
        for l in lanes {
            let (head, lane) = (&self.lane_heads[l as usize], &self.lanes[l as usize]);
            let stands = !lane.line.is_empty() || !lane.exceptions.is_empty();
            if head.weight > free || !stands || self.is_kept_back(l as usize, self.seats[s.0 as usize].class) {
                continue;
            }
            eligible += 1;
            let around = around(l, head);
            let bid = |at: u32| {
                let link = &self.tickets[at as usize].link;
                Bid { score: around + head.wait(link.key, now_ms), key: link.key, tie: link.tie, at }
            };
            if !lane.line.is_empty() {
                top.looked += 1;
                let (first, _, walked) = self.first_two(s, lane.line.walk(&self.tickets), WALK_MAX);
                top.excluded += walked;
                if first != NIL {
                    top.candidates += 1;
                    top.offer_of(bid(first), Group::Line(l));
                }
            }
            if !lane.exceptions.is_empty() {
                top.looked += 1;
                let (first, _, walked) = self.first_two(s, lane.exceptions.iter().map(|e| e.2), u32::MAX);
                top.excluded += walked;
                if first != NIL {
                    top.candidates += 1;
                    top.offer_of(bid(first), Group::Exceptions(l));
                }
            }
        }
        eligible
    }

    /// The first two entries that do not exclude the seat, and how many that do came before the first. No more than
    /// `most` excluded entries are walked past in all.
    pub(super) fn first_two(&self, s: SeatSlot, entries: impl Iterator<Item = u32>, most: u32) -> (u32, u32, u32) {
        let id = self.seats[s.0 as usize].id();
        let (mut first, mut walked, mut before) = (NIL, 0, 0);
        for at in entries {
            if walked >= most {
                break;
            }
            if self.ticket_excludes(TicketSlot(at), id) {
                walked += 1;
                before += u32::from(first == NIL);
            } else if first == NIL {
                first = at;
            } else {
                return (first, at, before);
            }
        }
        (first, NIL, before)
    }

    #[inline]
    pub(super) fn by_skill(&self) -> bool {
        matches!(self.rule.selection, Selection::BestSkilled | Selection::LeastSkilled)
    }

    /// The base term by levels.
    pub(super) fn skill_base(&self, requires: &Need, class: &Class) -> i64 {
        let levels = (self.rule.level_weight_ms << 16) * requires.levels(&class.skills);
        if self.rule.selection == Selection::BestSkilled { levels } else { -levels }
    }

    /// Terms of a seat that are the same for every normal lane.
    fn seat_own(&self, seat: &Seat, now_ms: i64) -> i64 {
        let loaded = match self.rule.selection {
            Selection::LeastLoaded => (self.rule.level_weight_ms << 16) * i64::from(seat.free()),
            _ => 0,
        };
        loaded + self.rule.idle_slope_q16 * span(now_ms, signed_ms(seat.since.0))
            - (self.classes[seat.class as usize].cost_ms << 16)
    }

    /// Every term of a pair's score.
    #[inline(always)]
    pub(super) fn terms(&self, t: TicketSlot, slot: SeatSlot, now: Timestamp) -> Terms {
        let ticket = &self.tickets[t.0 as usize];
        let is_private = ticket.stands == Stands::Private;
        self.terms_at(usize::from(ticket.lane.0), ticket.link.key, is_private, &self.seats[slot.0 as usize], signed_ms(now.0))
    }

    /// The same of a ticket of this lane and key.
    #[inline(always)]
    pub(super) fn terms_at(&self, l: usize, key: i64, is_private: bool, seat: &Seat, now_ms: i64) -> Terms {
        let head = &self.lane_heads[l];
        let wait = head.wait(key, now_ms);
        if head.seat_mask() == 0 {
            return Terms { wait, overdue: head.fixed, ..Terms::default() };
        }
        let class = &self.classes[seat.class as usize];
        Terms {
            base: match self.rule.selection {
                Selection::LeastLoaded => self.pair_base(l, class) + (self.rule.level_weight_ms << 16) * i64::from(seat.free()),
                _ if self.is_pairwise() => self.pair_base(l, class),
                _ => 0,
            },
            queue: head.fixed + self.share_term(l),
            wait,
            idle: self.rule.idle_slope_q16 * span(now_ms, signed_ms(seat.since.0)),
            cost: self.class_costs[seat.class as usize],
            affinity: if is_private { self.rule.affinity_ms << 16 } else { 0 },
            overdue: 0,
        }
    }
}

/// Entries of a seat's private list in one lane, by rank.
pub(super) fn private_of(list: &Reserved, lane: LaneId) -> impl Iterator<Item = u32> {
    list.range((lane, i64::MIN, 0, 0)..=(lane, i64::MAX, u64::MAX, u32::MAX)).map(|entry| entry.3)
}
