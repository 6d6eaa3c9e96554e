//! Who began a contact and who has spoken in it, and the exit that this makes true. From version 10 on.
//!
//! The core reads no text. It knows that the customer wrote, that a reply left, and that a reply bounced.

use super::Tenant;
use super::inbound::Asked;
use super::state::{Conversation, NOWHERE, Owner};
use crate::fields::Malformed;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::input::{Closing, ContactRequest, FirstOwner};
use tidegate_model::output::{Chain, Item, Progress, Refusal, Wake};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{ContactId, ReasonName, SeatId, Timestamp, since};

/// An outbound call that ends without a reason from its channel was given up while it rang.
const NO_ANSWER: ReasonName = ReasonName::of("no_answer");
const NO_REPLY_NEEDED: ReasonName = ReasonName::of("no_reply_needed");
const MERGED: ReasonName = ReasonName::of("merged");

/// What is known of a conversation's open contact, or else of its last one. The default is that of a contact from before version 10.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Dialogue {
    /// The contact; none if it began before version 10.
    pub(super) contact: ContactId,
    /// The transcript number of a person's last reply, until it bounces; 0 for none.
    pub(super) last_reply: u32,
    /// Replies that have not bounced. Speaking on a call counts as one.
    replies: u8,
    pub(super) direction: Direction,
    pub(super) began_as_call: bool,
    is_follow_up: bool,
    has_written: bool,
    /// Whether the customer is owed nothing.
    pub(super) is_answered: bool,
    pub(super) has_woken: bool,
    /// Whether an agent has yet to act on the end of a snooze, a third party's e-mail or a transfer.
    needs_agent: bool,
    /// Whether it was created with a platform's data, from version 11 on. A snapshot has this in a section of its own.
    #[serde(skip)]
    pub(super) is_task: bool,
    /// Whether it is a task whose conversation no customer reads. A snapshot has this in a section of its own too.
    #[serde(skip)]
    pub(super) lacks_recipient: bool,
}

/// How a contact begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Start {
    Inbound,
    FollowUp,
    Outbound,
    Bounce,
    ThirdParty,
    Reopened,
}

impl Dialogue {
    pub(super) fn fold(&self, chain: &mut Chain) {
        if *self != Self::default() {
            let flags = [self.began_as_call, self.is_follow_up, self.has_written, self.is_answered, self.has_woken];
            let flags = flags
                .into_iter()
                .fold(u64::from(self.needs_agent) << 3 | self.direction as u64, |bits, flag| bits << 1 | u64::from(flag));
            chain.word(self.contact.0);
            let flags = u64::from(self.is_task) << 15 | u64::from(self.lacks_recipient) << 14 | flags;
            chain.word(u64::from(self.last_reply) << 32 | u64::from(self.replies) << 16 | flags);
        }
    }

    /// Whether only the customer can move the contact on.
    pub(super) const fn waits_for_customer(&self) -> bool {
        self.is_answered && !self.needs_agent
    }

    /// Whether the customer waits for an agent's reply, or an agent has yet to act. One who only opened a chat waits for none.
    pub(super) fn expects_agent(&self) -> bool {
        self.needs_agent || (!self.is_answered && (self.has_written || self.has_woken || self.direction != Direction::Inbound))
    }

    /// Whether the customer came in writing, so that a callback is a written reply and no call.
    pub(super) const fn is_written(&self) -> bool {
        self.has_written && !self.began_as_call
    }

    /// Whether the customer has written and had no reply at all.
    pub(super) const fn awaits_first_reply(&self) -> bool {
        self.has_written && self.replies == 0
    }

    /// What an exit really was. `owner` has the contact as it ends.
    fn true_exit(&self, exit: Exit, owner: Owner) -> Exit {
        let had_agent = matches!(owner, Owner::Seat | Owner::Pending);
        match exit {
            Exit::AbandonedWithBot | Exit::TimedOut if owner == Owner::Bot && self.began_as_call => Exit::AbandonedInMenu,
            // Its work is done in another system.
            Exit::Served if self.is_task => exit,
            // They were served before their last wait.
            Exit::AbandonedWaiting if self.has_woken && self.replies > 0 => Exit::CustomerLeft,
            Exit::Served | Exit::CustomerLeft | Exit::TimedOut if had_agent && self.replies == 0 => match self.direction {
                Direction::Outbound if self.began_as_call => Exit::NotConnected(NO_ANSWER),
                _ if self.has_written && !self.is_follow_up => Exit::Missed,
                _ => exit,
            },
            exit => exit,
        }
    }
}

impl Tenant {
    pub(super) const fn has_outcomes(&self) -> bool {
        self.version >= since::OUTCOMES
    }

    /// Call when a contact has just been opened.
    #[inline]
    pub(super) fn start_dialogue(&mut self, slot: u32, start: Start) {
        let Some(c) = self.conversations.get_mut(slot).filter(|_| self.version >= since::OUTCOMES) else { return };
        let (before, is_call) = (c.dialogue, self.calls.has(c.id) || self.campaigns.has_contact(slot));
        let new = Dialogue { contact: c.contact, began_as_call: is_call, ..Dialogue::default() };
        c.dialogue = match start {
            Start::Inbound => new,
            Start::FollowUp => Dialogue { is_follow_up: true, ..new },
            Start::Outbound => Dialogue { direction: Direction::Outbound, is_answered: true, ..new },
            Start::Bounce => Dialogue { direction: Direction::Internal, ..new },
            Start::ThirdParty => Dialogue { direction: Direction::Internal, is_answered: true, ..new },
            // Reopening answers nobody.
            Start::Reopened => {
                let (contact, direction) = (c.contact, Direction::Internal);
                Dialogue { contact, direction, began_as_call: is_call, has_woken: false, needs_agent: false, ..before }
            }
        };
        let direction = c.dialogue.direction;
        if start != Start::Inbound || is_call {
            let reopens = if matches!(start, Start::Inbound | Start::Outbound) { ContactId::NONE } else { before.contact };
            self.report(slot, Progress::Opened { direction, reopens, is_call });
        }
    }

    /// The dialogue of an open contact, if this version keeps one.
    fn dialogue(&mut self, slot: u32) -> Option<&mut Dialogue> {
        let c = self.conversations.get_mut(slot).filter(|c| self.version >= since::OUTCOMES && c.owner != Owner::Nobody)?;
        Some(&mut c.dialogue)
    }

    /// Call when a contact has just been opened with a platform's data.
    pub(super) fn mark_as_task(&mut self, slot: u32) {
        if let Some(c) = self.conversations.get_mut(slot).filter(|_| self.version >= since::COMPLETED_TASKS) {
            c.dialogue.is_task = true;
        }
    }

    #[inline]
    pub(super) fn customer_wrote(&mut self, slot: u32) {
        let was_call = self.is_called_back(slot) && self.is_call(slot);
        let Some(dialogue) = self.dialogue(slot) else { return };
        // The earlier replies of an older contact are not known.
        dialogue.has_written = !dialogue.contact.is_none();
        if was_call && !self.is_call(slot) {
            self.callback_became_written(slot);
        }
        self.owe_answer(slot);
        self.wake_if_pending(slot, Wake::Reply);
    }

    /// While an agent is needed, neither silence nor a sign-out makes the contact pending or closes it.
    pub(super) fn set_needs_agent(&mut self, slot: u32, needs_agent: bool) {
        if let Some(dialogue) = self.dialogue(slot) {
            dialogue.needs_agent = needs_agent;
        }
    }

    fn owe_answer(&mut self, slot: u32) {
        if self.dialogue(slot).is_some_and(|dialogue| core::mem::take(&mut dialogue.is_answered)) {
            self.note_unanswered(slot);
        }
    }

    /// The customer was answered. `n` is the item if a person sent one, which may still bounce, and otherwise 0.
    #[inline]
    pub(super) fn customer_answered(&mut self, slot: u32, n: u32) {
        if let Some(dialogue) = self.dialogue(slot) {
            (dialogue.replies, dialogue.last_reply, dialogue.is_answered) = (dialogue.replies.saturating_add(1), n, true);
        }
    }

    /// An AI agent has given up, so nothing that it said counts as an answer.
    pub(super) fn forget_replies(&mut self, slot: u32) {
        if let Some(dialogue) = self.dialogue(slot) {
            (dialogue.replies, dialogue.is_answered) = (0, false);
        }
    }

    /// An AI agent has replied without answering. It is still the customer's turn. A person's reply that came meanwhile stands.
    pub(super) fn discount_ai_replies(&mut self, slot: u32) {
        if let Some(dialogue) = self.dialogue(slot).filter(|dialogue| dialogue.last_reply == 0) {
            dialogue.replies = 0;
        }
    }

    /// A message did not reach the customer. If it was a person's last reply, the answer is owed again.
    pub(super) fn undelivered(&mut self, slot: u32, n: u32, why: Undelivered) {
        self.bounce_to_ticket(slot, Some(n), why);
        // No agent can repeat a reply to a provider that takes no more. An assignee must still learn that the customer has none.
        let is_owed = !matches!(why, Undelivered::Spent | Undelivered::TooLate)
            || (self.version >= since::OWED_WORK && self.assignee(slot).is_some());
        let Some(c) = self.conversations.get(slot).filter(|c| is_owed && c.dialogue.last_reply == n) else { return };
        let is_kept = self.mailboxes.retry_for(c.account).is_some() || self.assignee(slot).is_some();
        if c.owner != Owner::Nobody {
            self.reply_bounced(slot);
        } else if let Some(asked) = self.plan_reopening(c, self.last_agent(c)).ok().filter(|_| is_kept) {
            self.begin_internal(slot, Start::Bounce, &asked);
        }
    }

    pub(super) fn reply_bounced(&mut self, slot: u32) {
        let Some(dialogue) = self.dialogue(slot) else { return };
        if core::mem::take(&mut dialogue.last_reply) != 0 {
            dialogue.replies = dialogue.replies.saturating_sub(1);
        }
        self.owe_answer(slot);
        self.wake_if_pending(slot, Wake::Bounce);
        self.review_idle_time(slot);
    }

    /// The request of an internal contact in the queue and class of the last one. Opening hours and queue lengths do not apply.
    pub(super) fn plan_reopening(&self, c: &Conversation, preferred: SeatId) -> Result<Asked, Refusal> {
        let plan = self.plan.as_ref().ok_or(Refusal::NoPolicy)?;
        let account = self.account(c.account).ok_or(Refusal::UnknownAccount)?;
        let queue = plan.heir(c.queue_name).or(plan.queue(account.queue)).unwrap_or(plan.default_queue);
        let class = plan.class(c.class_name).unwrap_or(plan.default_class);
        let extra = ContactRequest::default().skills;
        self.check_room(Asked { queue, class, weight: account.weight, extra, preferred, refused: None })
    }

    pub(super) fn begin_internal(&mut self, slot: u32, start: Start, asked: &Asked) {
        let may_return = !self.was_served_live(slot, asked.preferred);
        self.open_contact(slot, start);
        if !(may_return && self.return_to_assignee(slot, asked)) {
            self.route_new(slot, FirstOwner::Queue, asked);
        }
    }

    /// The exit that [`SeatAct::Close`](tidegate_model::input::SeatAct::Close) asks for.
    pub(super) fn plan_closing(&self, engagement: u32, closing: Closing) -> Result<Exit, Refusal> {
        let c = self.engagements.get(engagement).and_then(|e| self.conversations.get(e.conversation)).ok_or(Refusal::ClaimGone)?;
        match closing {
            Closing::Cancelled(reason) => Ok(Exit::Cancelled(reason)),
            Closing::NotConnected(reason) if c.dialogue.direction == Direction::Outbound => Ok(Exit::NotConnected(reason)),
            Closing::Unanswered => Ok(if c.dialogue.has_written { Exit::Missed } else { Exit::TimedOut }),
            _ => Err(Refusal::Unfit),
        }
    }

    /// Ends a claim's contact by the agent's choice. A last "thanks" that needs no reply does not cancel the service before it.
    pub(super) fn close(&mut self, engagement: u32, exit: Exit) -> ContactId {
        let slot = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
        if exit == Exit::Cancelled(NO_REPLY_NEEDED) && self.conversations.get(slot).is_some_and(|c| c.dialogue.replies > 0) {
            self.report(slot, Progress::NoReplyNeeded);
            return self.end(engagement, Exit::Served);
        }
        self.end(engagement, exit)
    }

    /// Since when a contact in service owes an answer. Without an assignee, the time of a later message is not kept.
    fn owed_since(&self, slot: u32) -> Option<Timestamp> {
        let c = self.conversations.get(slot).filter(|c| !c.dialogue.is_answered)?;
        let estimate = if c.dialogue.replies == 0 { c.requested_at } else { c.last_event_at };
        Some(self.assignments.all.get(&slot).map_or(estimate, |of| of.unanswered_since).min(self.at))
    }

    /// Cancels the contact of one claim. That of the other takes over the answer that it owes.
    pub(super) fn merge(&mut self, engagement: u32, into: u32) -> ContactId {
        let [from, slot] = [engagement, into].map(|own| self.engagements.get(own).map_or(NOWHERE, |e| e.conversation));
        let (unanswered_since, own) = (self.owed_since(from), self.owed_since(slot));
        self.item(slot, Item::Merged { unanswered_since });
        if let Some(c) = self.conversations.get_mut(slot) {
            c.last_event_at = self.at;
        }
        if let Some(since) = unanswered_since {
            self.customer_wrote(slot);
            if let Some(of) = self.assignments.all.get_mut(&slot) {
                of.unanswered_since = own.map_or(since, |own| own.min(since));
            }
        }
        self.dirty_conversations.mark(slot);
        self.rearm(slot);
        if unanswered_since.is_some() {
            self.customer_speaks(slot);
        }
        self.end(engagement, Exit::Cancelled(MERGED))
    }

    /// The exit of a contact that is about to end by `exit`, given who has spoken in it.
    #[inline]
    pub(super) fn true_exit(&self, slot: u32, exit: Exit) -> Exit {
        self.conversations.get(slot).map_or(exit, |c| c.dialogue.true_exit(exit, c.owner))
    }

    pub(super) fn dialogues(&self) -> Vec<(u32, Dialogue)> {
        self.conversations.iter().map(|(slot, c)| (slot, c.dialogue)).filter(|(_, of)| *of != Dialogue::default()).collect()
    }

    pub(super) fn restore_dialogues(&mut self, dialogues: Vec<(u32, Dialogue)>) -> Result<(), Malformed> {
        for (slot, dialogue) in dialogues {
            self.conversations.get_mut(slot).ok_or(Malformed)?.dialogue = dialogue;
        }
        Ok(())
    }

    pub(super) fn restore_flag(&mut self, slots: Vec<u32>, flag: fn(&mut Dialogue) -> &mut bool) -> Result<(), Malformed> {
        for slot in slots {
            *flag(&mut self.conversations.get_mut(slot).ok_or(Malformed)?.dialogue) = true;
        }
        Ok(())
    }
}
