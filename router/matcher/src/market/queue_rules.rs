//! The market's [`Rule`], and the rules of single queues. Those decide which agent a contact gets; an agent still chooses a
//! contact by the market's rule.
//!
//! Idle seats are ordered either by idle time or, under round robin, by their last offer. While a queue needs the other of these
//! orders, each seat has a second place.

use super::{LaneId, Market, Place, Rule, SeatSlot, TicketSlot, signed_ms};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_model::policy::Selection;
use tidegate_model::record::Terms;
use tidegate_model::{QueueName, Timestamp};

#[derive(Clone, Debug, Default)]
pub(super) struct QueueRules {
    /// Only their choice of a seat counts.
    pub by_queue: BTreeMap<QueueName, Rule>,
    pub needs_second_order: bool,
    /// By seat: its second place, and the one before its latest offer (0 for none). Other seats have their first place twice.
    pub places: BTreeMap<u32, (i64, i64)>,
}

impl Market {
    /// The score's settings.
    pub const fn rule(&self) -> &Rule {
        &self.rule
    }

    /// Sets the score's settings; tickets and seats stay as they are.
    ///
    /// # Panics
    /// If the rule fails [`Rule::check`].
    pub fn set_rule(&mut self, rule: Rule) {
        assert_eq!(rule.check(), Ok(()), "the rule was not checked");
        self.rule = rule;
        self.settle_second_order();
        self.count_queues();
    }

    /// Gives these queues the selection and level weight of their own rules, and all others those of the market's.
    ///
    /// # Panics
    /// If one fails [`Rule::check`].
    pub fn set_queue_rules(&mut self, by_queue: BTreeMap<QueueName, Rule>) {
        for own in by_queue.values() {
            assert_eq!(self.rule.choosing_as(own).check(), Ok(()), "the rule was not checked");
        }
        self.queue_rules.by_queue = by_queue;
        self.settle_second_order();
    }

    pub(super) fn settle_second_order(&mut self) {
        self.queue_rules.needs_second_order = self.queue_rules.by_queue.values().any(|rule| self.is_second_order(rule.selection));
        if !self.queue_rules.needs_second_order {
            self.queue_rules.places.clear();
        }
    }

    fn is_second_order(&self, selection: Selection) -> bool {
        (selection == Selection::RoundRobin) != (self.rule.selection == Selection::RoundRobin)
    }

    /// The rule of the lane's queue, if it has one.
    pub(super) fn own_rule(&self, lane: LaneId) -> Option<Rule> {
        let own = self.queue_rules.by_queue.get(&self.lane_specs[usize::from(lane.0)].spec.queue)?;
        Some(self.rule.choosing_as(own))
    }

    /// Call before a seat takes units (`None`) or gets them back.
    #[inline(never)]
    pub(super) fn move_second_place(&mut self, slot: SeatSlot, back: Option<Place>) {
        let seat = &self.seats[slot.0 as usize];
        let (place, kept) = self.queue_rules.places.entry(slot.0).or_insert((seat.link.key, seat.kept_place));
        let (tail, before) = (self.next_place as i64, core::mem::take(kept));
        self.next_place += 1;
        match back {
            None => (*place, *kept) = (tail, *place),
            Some(Place::Tail(_)) if self.rule.selection == Selection::RoundRobin => *place = tail,
            Some(Place::Kept) if before != 0 => *place = before,
            Some(_) => {}
        }
    }

    /// A seat's terms for a ticket in this lane, and its rank among equal scores, by the queue's rule.
    pub(super) fn rate_seat(&self, t: TicketSlot, lane: LaneId, s: SeatSlot, now: Timestamp) -> (Terms, i64) {
        let (seat, l, rule) = (self.live_seat(s), usize::from(lane.0), self.own_rule(lane).unwrap_or(self.rule));
        let base = |rule: &Rule| {
            let levels = || self.lane_specs[l].spec.requires.levels(&self.classes[seat.class as usize].skills);
            match rule.selection {
                Selection::BestSkilled => (rule.level_weight_ms << 16) * levels(),
                Selection::LeastSkilled => -(rule.level_weight_ms << 16) * levels(),
                Selection::LeastLoaded => (rule.level_weight_ms << 16) * i64::from(seat.free()),
                Selection::LongestIdle | Selection::RoundRobin | Selection::Random => 0,
            }
        };
        let mut terms = self.terms_by(t, lane, s, now);
        if terms.overdue == 0 && self.ticket_reserved(t).is_none() {
            terms.base += base(&rule) - base(&self.rule);
        }
        let second = self.queue_rules.places.get(&s.0).filter(|_| self.is_second_order(rule.selection));
        (terms, if rule.is_random() { self.draw(t, s, now) } else { second.map_or(seat.link.key, |places| places.0) })
    }

    /// The terms of a pair that meets by this lane.
    pub(super) fn terms_by(&self, t: TicketSlot, lane: LaneId, s: SeatSlot, now: Timestamp) -> Terms {
        let ticket = self.live_ticket(t);
        if lane == ticket.lane {
            return self.terms(t, s, now);
        }
        self.terms_at(usize::from(lane.0), ticket.link.key, false, self.live_seat(s), signed_ms(now.0))
    }

    /// The lane's idle seats that could be first or second: two of each line, or all if the rule does not follow the lines.
    pub(super) fn contenders(&self, t: TicketSlot, lane: LaneId) -> Vec<SeatSlot> {
        let (l, rule) = (usize::from(lane.0), self.own_rule(lane).unwrap_or(self.rule));
        let depth = if rule.is_random() || self.is_second_order(rule.selection) { usize::MAX } else { 2 };
        let mut seats = Vec::new();
        let mut visit = |classes: &[u32]| {
            for &class in classes.iter().filter(|class| !self.is_kept_back(l, **class)) {
                for bucket in self.classes[class as usize].buckets.iter().filter(|b| b.free >= self.lane_heads[l].weight) {
                    seats.extend(bucket.line.walk(&self.seats).map(SeatSlot).filter(|s| self.is_free_for(t, *s)).take(depth));
                }
            }
        };
        let able = self.eligible.classes(l);
        if able.is_list() {
            able.each_listed(&self.idle, &mut visit);
        } else {
            self.idle.each_batch(able.words(), &mut visit);
        }
        seats
    }
}
