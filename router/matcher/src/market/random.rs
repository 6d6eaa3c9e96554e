//! Random choice of agent: among the seats of the highest score, each is equally likely.
//!
//! Each seat draws a number from the contact, its own id and the time, and the lowest number wins a tie. No generator has state, so
//! replicas, replays and restored markets choose alike, and a search stays a pure read.

use super::select::{Bid, Top, nothing};
use super::{Market, SeatSlot, Selected, TicketSlot};
use tidegate_model::Timestamp;
use tidegate_model::name::mix;
use tidegate_model::record::Passed;

impl Market {
    /// The number that a seat draws for a ticket.
    pub(super) fn draw(&self, t: TicketSlot, s: SeatSlot, now: Timestamp) -> i64 {
        let contact = self.tickets[t.0 as usize].link.tie;
        mix(mix(mix(contact).wrapping_add(now.0)) ^ self.seats[s.0 as usize].link.tie) as i64
    }

    /// The seat for a waiting ticket that is not reserved. O(idle seats that may serve its lane).
    #[inline(never)]
    pub(super) fn select_at_random(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let lane = usize::from(self.live_ticket(t).lane.0);
        let weight = self.lane_heads[lane].weight;
        let (mut top, mut eligible) = (Top::new(), 0);
        let mut visit = |classes: &[u32]| {
            for &class in classes.iter().filter(|class| !self.is_kept_back(lane, **class)) {
                let buckets = &self.classes[class as usize].buckets;
                let roomy = &buckets[buckets.partition_point(|bucket| bucket.free < weight)..];
                eligible += u32::from(!roomy.is_empty());
                for at in roomy.iter().flat_map(|bucket| bucket.line.walk(&self.seats)) {
                    if self.ticket_excludes(t, self.seats[at as usize].id()) {
                        top.excluded += 1;
                        continue;
                    }
                    top.looked += 1;
                    top.candidates += 1;
                    let seat = SeatSlot(at);
                    top.offer(Bid { score: self.terms(t, seat, now).score(), key: self.draw(t, seat, now), tie: 0, at });
                }
            }
        };
        let able = self.eligible.classes(lane);
        if able.is_list() {
            able.each_listed(&self.idle, &mut visit);
        } else {
            self.idle.each_batch(able.words(), &mut visit);
        }
        if top.candidates == 0 {
            return nothing(top.work());
        }
        let passed = Passed { excluded: top.excluded, ineligible: self.idle.count() - eligible };
        self.chosen_agent(t, &top, passed, false, now)
    }
}
