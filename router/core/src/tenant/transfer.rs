//! Where a transfer goes, and whether that queue or colleague takes it.

use super::Tenant;
use super::inbound::Asked;
use super::state::NOWHERE;
use tidegate_model::hours::CLOSED;
use tidegate_model::input::TransferTo;
use tidegate_model::output::Refusal;
use tidegate_model::{ClassName, SeatId, since};

impl Tenant {
    /// Whether the claim is on a task, a ticket or an e-mail, so that no customer waits on the line for it.
    fn is_deferred_work(&self, engagement: u32) -> bool {
        let slot = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
        let Some(c) = self.conversations.get(slot) else { return false };
        !self.is_call(slot) && (c.dialogue.is_task || self.is_order(slot) || self.mailboxes.retry_for(c.account).is_some())
    }

    /// Whether a hand-over waits for a queue to open: its customer has already asked, and can be answered there later.
    fn waits_for_opening(&self, engagement: u32, queue: u16, length: u32) -> bool {
        let slot = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
        let queue = self.plan.as_ref().map(|plan| &plan.queues[usize::from(queue)]);
        self.version >= since::HAND_OVER_PROMISES
            && !self.is_call(slot)
            && queue.is_some_and(|queue| queue.asynchronous.is_some() && length < queue.length_max)
    }

    pub(super) fn plan_transfer(
        &self,
        engagement: u32,
        to: TransferTo,
        class: ClassName,
        is_hand_over: bool,
    ) -> Result<Asked, Refusal> {
        let plan = self.plan.as_ref().ok_or(Refusal::NoPolicy)?;
        let conversation = self.engagements.get(engagement).and_then(|e| self.conversations.get(e.conversation));
        let c = conversation.ok_or(Refusal::ClaimGone)?;
        if self.engagements.get(engagement).is_some_and(|e| self.is_preview(e.conversation)) {
            return Err(Refusal::Unfit);
        }
        let (queue, preferred) = match to {
            TransferTo::Queue(name) => {
                let named = plan.queue(name).ok_or(Refusal::UnknownQueue)?;
                let length = |queue: u16| self.inbound_lengths().get(usize::from(queue)).copied().unwrap_or(0);
                let entered = if self.version < since::TRANSFER_RULES { Ok(named) } else { plan.door(named, self.at, length) };
                match entered {
                    Ok(queue) => (queue, SeatId::NONE),
                    Err(_) if self.version >= since::DEFERRED_TRANSFERS && self.is_deferred_work(engagement) => {
                        (named, SeatId::NONE)
                    }
                    Err(CLOSED) if is_hand_over && self.waits_for_opening(engagement, named, length(named)) => {
                        (named, SeatId::NONE)
                    }
                    Err(reason) => return Err(Refusal::Rule(reason)),
                }
            }
            TransferTo::Seat(seat) => {
                let target = self.seat_slot(seat).and_then(|s| self.seats.get(s)).ok_or(Refusal::UnknownSeat)?;
                let can_wait = || self.engagements.get(engagement).is_some_and(|e| self.can_wait_for(e.conversation, seat));
                if !target.signed_in() && !can_wait() {
                    return Err(Refusal::NotSignedIn);
                }
                // Naming a colleague overrides skills, but not who may serve the customer's class or how much an agent can carry.
                let needs_a_person = target.is_ai() && plan.classes[usize::from(c.class)].people_only;
                if self.keeps_live() && (target.units < c.weight || needs_a_person) {
                    return Err(Refusal::Unfit);
                }
                (c.queue, seat)
            }
        };
        let extra = self.lane_sets.get(c.lane_set as usize).map_or_else(Default::default, |set| set.extra);
        // A class may leave the policy while a form still names it. The customer must reach a person all the same.
        let class = plan.class(class).unwrap_or(c.class);
        self.check_room(Asked { queue, class, weight: c.weight, extra, preferred, refused: None })
    }
}
