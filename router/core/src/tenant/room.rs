//! The room of a tenant's tables: reserved by its limits, and written ahead when a node wants that.
//!
//! Every table that grows with the load is reserved when the machine is made, restored or given higher limits, so that no other
//! input copies one; what is reserved and never touched costs nothing. A node that would rather pay in memory than meet a fresh page
//! inside an input calls [`Tenant::prefault`]. Neither is state: digests, outputs and snapshots are the same either way.

use super::Tenant;
use alloc::vec::Vec;
use tidegate_model::limits::Limits;

impl Tenant {
    /// Takes new limits, by which no table shrinks. Every record keeps its slot. O(state) for the tables that grow.
    pub(super) fn grow(&mut self, limits: Limits) {
        self.conversations.set_limit(limits.conversations);
        self.conversation_index.grow(limits.conversations);
        self.contact_index.grow(limits.conversations);
        self.dirty_conversations.reserve(limits.conversations);
        self.seats.set_limit(limits.seats);
        self.seat_index.grow(limits.seats);
        self.dirty_seats.reserve(limits.seats);
        self.engagements.set_limit(limits.engagements);
        self.dirty_engagements.reserve(limits.engagements);
        self.effects.set_limit(limits.effects);
        self.customers.set_limit(limits.customers);
        self.customer_index.grow(limits.customers);
        self.market.set_limits(Self::market_limits(&limits));
        tidegate_matcher::grow(&mut self.ticket_owner, limits.tickets as usize);
        self.dedup.grow(limits.dedup_events);
        self.timers.reserve(Self::timer_room(&limits));
        self.backlog.reserve_exact((limits.pending_inputs as usize).saturating_sub(self.backlog.len()));
        self.limits = limits;
    }

    /// Writes the memory that the tables have reserved, once, the hashed ones first and then a share of each other; at most `budget` bytes.
    /// Gives the bytes that were written. State-neutral. O(bytes), one to two seconds a gigabyte.
    ///
    /// With [`Limits::LARGE`], room for two million conversations, it is 1 GB.
    pub fn prefault(&mut self, budget: usize) -> usize {
        let mut left = budget;
        let left = &mut left;
        // A key may land on any page of these, so that nearly every input meets a fresh one until all are written.
        self.dedup.prefault(left);
        self.conversation_index.prefault(left);
        self.contact_index.prefault(left);
        self.seat_index.prefault(left);
        self.customer_index.prefault(left);
        // These fill from their beginnings: better the first part of each than all of one.
        let tables: [fn(&mut Self, &mut usize); 10] = [
            |tenant, share| tenant.dirty_conversations.prefault(share),
            |tenant, share| tenant.dirty_seats.prefault(share),
            |tenant, share| tenant.dirty_engagements.prefault(share),
            |tenant, share| tidegate_matcher::room::touch_spare(&mut tenant.ticket_owner, share, || 0),
            |tenant, share| tenant.seats.prefault(share),
            |tenant, share| tenant.effects.prefault(share),
            |tenant, share| tenant.engagements.prefault(share),
            |tenant, share| tenant.customers.prefault(share),
            |tenant, share| tenant.timers.prefault(share),
            |tenant, share| tenant.market.prefault(share),
        ];
        for (done, table) in tables.iter().enumerate() {
            let share = *left / (tables.len() + 1 - done);
            let mut unused = share;
            table(self, &mut unused);
            *left -= share - unused;
        }
        self.conversations.prefault(left);
        budget - *left
    }

    /// How many entries each growing table has room for without moving, for whoever looks for a growth inside an input.
    pub fn room(&self) -> Vec<(&'static str, usize)> {
        let [conversations, conversations_free] = self.conversations.capacity();
        let [seats, seats_free] = self.seats.capacity();
        let [engagements, engagements_free] = self.engagements.capacity();
        let [effects, effects_free] = self.effects.capacity();
        let [customers, customers_free] = self.customers.capacity();
        let mut room = alloc::vec![
            ("conversations", conversations),
            ("conversations, free", conversations_free),
            ("seats", seats),
            ("seats, free", seats_free),
            ("engagements", engagements),
            ("engagements, free", engagements_free),
            ("effects", effects),
            ("effects, free", effects_free),
            ("customers", customers),
            ("customers, free", customers_free),
            ("timers", self.timers.capacity()),
            ("ticket owners", self.ticket_owner.capacity()),
            ("dirty conversations", self.dirty_conversations.capacity()),
            ("dirty seats", self.dirty_seats.capacity()),
            ("dirty engagements", self.dirty_engagements.capacity()),
            ("steps", self.steps.capacity()),
            ("backlog", self.backlog.capacity()),
            ("outputs", self.outputs.capacity()),
            ("lane sets", self.lane_sets.capacity()),
        ];
        room.extend(self.market.room());
        room
    }
}
