//! Makes room for a new conversation in a full table, by closing an idle one early.
//!
//! It is closed as `idle_close_after` would close it, so it comes back with its next event. The choice is the longest idle of a
//! small sample. Keeping all conversations in order of activity would cost every input, for a case that is rare.

use super::Tenant;
use super::state::{Conversation, Owner};
use tidegate_model::name::mix;
use tidegate_model::output::{LimitKind, Refusal};
use tidegate_model::{Millis, Timestamp, since};

/// A conversation stays at least this long after its last event: surveys, delivery results and follow-ups come soon.
const IDLE_MIN: Millis = Millis(600_000);
/// Usually enough for its last items to reach the transcript, from which it gets its numbers when it comes back; see `closed`.
const EARLY_IDLE_MIN: Millis = Millis(2_000);
/// A prime above any table's size. Neighbouring slots are of the same age, so the second search spreads over the table.
const STRIDE: u64 = 2_654_435_761;
/// Idle conversations that are compared.
const SAMPLE: usize = 16;
/// Slots that are searched for them.
const SEARCH_MAX: u32 = 1_024;
/// The shortest stage of a timer in a full table.
const STAGE_MIN: Millis = Millis(30_000);

impl Tenant {
    /// The slot to evict before a conversation is added, if the table is full.
    pub(super) fn plan_room(&self) -> Result<Option<u32>, Refusal> {
        if self.conversations.room() > 0 {
            return Ok(None);
        }
        let search = |since: u32, idle_min, stride| self.longest_idle(idle_min, stride).filter(|_| self.version >= since);
        let found = search(since::EVICTION, IDLE_MIN, 1).or_else(|| search(since::EARLY_EVICTION, EARLY_IDLE_MIN, STRIDE));
        found.map(Some).ok_or(Refusal::Limit(LimitKind::Conversations))
    }

    /// The latest time for which a conversation's timer entry is armed at `now`. The entry arms itself again when it comes up.
    ///
    /// An entry stays in the heap until it is due. Armed for the whole of `idle_close_after`, those of evicted conversations would
    /// pile up for days. In stages that double, one outlives its conversation by about as long as that was idle.
    pub(super) fn timer_horizon(&self, slot: u32, now: Timestamp) -> Timestamp {
        if self.conversations.room() > 0 || self.version < since::STAGED_TIMERS {
            return Timestamp::NEVER;
        }
        self.conversations.get(slot).map_or(Timestamp::NEVER, |c| now + now.since(c.last_event_at).max(STAGE_MIN))
    }

    fn longest_idle(&self, idle_min: Millis, stride: u64) -> Option<u32> {
        let end = self.conversations.end();
        let start = mix(self.seq.0) % u64::from(end.max(1));
        let slots = (0..end.min(SEARCH_MAX)).map(|step| ((start + u64::from(step) * stride) % u64::from(end)) as u32);
        let idle = slots.filter_map(|slot| {
            self.conversations.get(slot).filter(|c| self.is_evictable(slot, c, idle_min)).map(|c| (c.last_event_at, slot))
        });
        idle.take(SAMPLE).min().map(|(_, slot)| slot)
    }

    fn is_evictable(&self, slot: u32, c: &Conversation, idle_min: Millis) -> bool {
        // A reply that is still being tried needs its conversation for the result.
        let idle_min = || self.mailboxes.retry_for(c.account).map_or(idle_min, |retry| retry.max(idle_min));
        c.owner == Owner::Nobody
            && c.last_event_at + idle_min() < self.at
            && !(self.is_order(slot) || self.awaits_order(c.id) || self.calls.has(c.id))
    }
}
