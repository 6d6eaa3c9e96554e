//! A message just after the end of a served contact, such as "thanks", returns to that contact's queue, class and agent. From version 8 on.
//!
//! While a conversation has no contact, its `reserved_until` holds the end of that period.

use super::Tenant;
use super::dialogue::Start;
use super::inbound::Asked;
use super::state::Conversation;
use tidegate_model::input::{ContactRequest, FirstOwner};
use tidegate_model::output::{Progress, Refusal};
use tidegate_model::{Millis, SeatId, Timestamp, since};

/// Unless the queue sets `follow_up_within`.
const FOLLOW_UP_WITHIN: Millis = Millis(120_000);

/// A contact that a message starts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Opening {
    asked: Asked,
    is_follow_up: bool,
}

impl Tenant {
    /// Call when a contact has ended.
    pub(super) fn await_follow_up(&mut self, slot: u32, was_served: bool) {
        if let Some(c) = self.conversations.get_mut(slot).filter(|_| self.version >= since::TASKS) {
            let within = self.plan.as_ref().and_then(|plan| plan.queues.get(usize::from(c.queue))?.follow_up_within);
            c.reserved_until = if was_served { self.at + within.unwrap_or(FOLLOW_UP_WITHIN) } else { Timestamp::NEVER };
        }
    }

    /// Until when a conversation without a contact stays in memory for a follow-up.
    pub(super) fn follow_up_until(&self, c: &Conversation) -> Option<Timestamp> {
        Some(c.reserved_until).filter(|until| self.has_outcomes() && *until != Timestamp::NEVER)
    }

    /// The agent who had the last contact, unless they were its assignee and have been removed since.
    pub(super) fn last_agent(&self, c: &Conversation) -> SeatId {
        let slot = self.conversation_slot(c.id).filter(|slot| self.assignments.all.contains_key(slot));
        slot.map_or(c.seat, |slot| self.assignee(slot).unwrap_or_default())
    }

    /// Whether this seat had the last contact without being its assignee. Another person may have the seat by now.
    pub(super) fn was_served_live(&self, slot: u32, seat: SeatId) -> bool {
        !self.assignments.all.contains_key(&slot) && self.conversations.get(slot).is_some_and(|c| c.seat == seat)
    }

    /// Routes by `usual` unless the message is a follow-up, and also if the earlier queue is now gone, closed or full.
    pub(super) fn plan_opening(
        &self,
        resident: Option<&Conversation>,
        usual: &ContactRequest,
        resolve: impl Fn(&ContactRequest, bool) -> Result<Asked, Refusal>,
    ) -> Result<Opening, Refusal> {
        let recent =
            resident.filter(|c| self.version >= since::TASKS && c.reserved_until != Timestamp::NEVER && self.at < c.reserved_until);
        let same = recent.map(|c| ContactRequest {
            queue: c.queue_name,
            class: c.class_name,
            preferred: self.last_agent(c),
            tags: usual.tags,
            ..Default::default()
        });
        match same.and_then(|same| resolve(&same, true).ok()).filter(|asked| asked.refused.is_none()) {
            Some(asked) => Ok(Opening { asked, is_follow_up: true }),
            None => resolve(usual, true).map(|asked| Opening { asked, is_follow_up: false }),
        }
    }

    pub(super) fn commit_opening(&mut self, slot: u32, Opening { asked, is_follow_up }: Opening) {
        // If the assignee has left, the preference is for somebody else, who has no claim to the conversation.
        let prefers_last_agent = self.conversations.get(slot).is_some_and(|c| self.last_agent(c) == asked.preferred);
        let may_return = is_follow_up && prefers_last_agent && !self.was_served_live(slot, asked.preferred);
        self.open_contact(slot, if is_follow_up { Start::FollowUp } else { Start::Inbound });
        if let (true, Some(plan), Some(c)) = (is_follow_up, &self.plan, self.conversations.get(slot)) {
            let class = plan.classes[usize::from(asked.class)].name;
            self.report(slot, Progress::FollowUp { account: c.account, class, seat: asked.preferred });
        }
        if !(may_return && self.return_to_assignee(slot, &asked)) {
            self.route_new(slot, FirstOwner::Queue, &asked);
        }
    }
}
