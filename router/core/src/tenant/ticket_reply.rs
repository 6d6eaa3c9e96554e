//! Messages between a ticket and its customer. From version 11 on.
//!
//! A reply in a ticket is also an item of the customer's conversation, and is delivered from there. While the ticket has the last
//! word, the customer's messages are also items of the ticket. If it ends with the last word, they go to its agent as a follow-up.

use super::Tenant;
use super::dialogue::Dialogue;
use super::order::ANSWERED_WITHIN;
use super::state::Owner;
use serde::{Deserialize, Serialize};
use tidegate_model::output::Item;
use tidegate_model::provider::Undelivered;
use tidegate_model::{ConversationId, SeatId, since};

/// The last reply of an open ticket.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct TicketReply {
    /// Its number in the customer's conversation.
    n: u32,
    /// Whether nobody else has written to the customer since.
    is_last_word: bool,
}

impl Tenant {
    /// Whether what an agent sends in this conversation must go to a ticket's customer.
    #[inline]
    pub(super) fn replies_as_ticket(&self, slot: u32) -> bool {
        self.is_order(slot) && self.version >= since::TICKET_REPLIES
    }

    /// The conversation of a ticket's customer, if a written reply can reach them there.
    pub(super) fn ticket_recipient(&self, ticket: u32) -> Option<u32> {
        let slot = self.conversation_slot(self.ticket_origin(ticket)?)?;
        let c = self.conversations.get(slot)?;
        (self.account(c.account).is_some() && !c.dialogue.began_as_call && !c.dialogue.lacks_recipient).then_some(slot)
    }

    /// Delivers a ticket's reply.
    pub(super) fn reply_from_ticket(&mut self, ticket: u32, item: Item) {
        let Some(slot) = self.ticket_recipient(ticket) else { return };
        let had_last_word = self.ticket_with_last_word(slot) == Some(ticket);
        self.take_last_word(slot);
        self.item(slot, item);
        self.dirty_conversations.mark(slot);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.last_event_at = self.at;
        let n = c.n;
        // An open contact got the customer's newest message too, and must not go on owing the same answer.
        if had_last_word && c.owner != Owner::Nobody && !c.dialogue.is_answered {
            self.customer_answered(slot, n);
        }
        self.ticket_replies.insert(ticket, TicketReply { n, is_last_word: true });
        self.rearm(slot);
    }

    /// Somebody writes to the customer of this conversation, so the next answer is no longer for an earlier ticket.
    #[inline]
    pub(super) fn take_last_word(&mut self, slot: u32) {
        if let Some(reply) = self.ticket_with_last_word(slot).and_then(|ticket| self.ticket_replies.get_mut(&ticket)) {
            reply.is_last_word = false;
        }
    }

    /// The open ticket of a customer's conversation whose last reply is the wanted one.
    #[inline]
    fn find_ticket(&self, slot: u32, is_wanted: impl Fn(&TicketReply) -> bool) -> Option<u32> {
        if self.ticket_replies.is_empty() {
            return None;
        }
        let tickets = self.beside.order_threads.get(&self.conversations.get(slot)?.id)?;
        tickets.iter().copied().find(|ticket| self.ticket_replies.get(ticket).is_some_and(&is_wanted))
    }

    #[inline]
    fn ticket_with_last_word(&self, slot: u32) -> Option<u32> {
        self.find_ticket(slot, |reply| reply.is_last_word)
    }

    /// Whether a customer's next message answers a ticket, and so begins no contact.
    pub(super) fn answers_ticket(&self, conversation: ConversationId) -> bool {
        !self.ticket_replies.is_empty()
            && self.conversation_slot(conversation).is_some_and(|slot| self.ticket_with_last_word(slot).is_some())
    }

    /// Gives a customer's message to the ticket that it answers, if there is one.
    #[inline]
    pub(super) fn pass_to_ticket(&mut self, slot: u32, item: Item) {
        let Some(ticket) = self.ticket_with_last_word(slot) else { return };
        self.dirty_conversations.mark(ticket);
        if let Some(c) = self.conversations.get_mut(ticket) {
            c.last_event_at = self.at;
        }
        self.item(ticket, item);
        self.customer_wrote(ticket);
        self.rearm(ticket);
        self.customer_speaks(ticket);
    }

    /// A message of a customer's conversation did not arrive: the one with this number, or else the last one. If it was a ticket's
    /// last reply, that ticket owes it again.
    pub(super) fn bounce_to_ticket(&mut self, slot: u32, n: Option<u32>, why: Undelivered) {
        let Some(ticket) = self.find_ticket(slot, |reply| n.map_or(reply.is_last_word, |n| n == reply.n)) else { return };
        let Some(n) = self.conversations.get(ticket).map(|c| c.dialogue.last_reply).filter(|n| *n != 0) else { return };
        self.dirty_conversations.mark(ticket);
        self.item(ticket, Item::Undelivered { n, why });
        self.reply_bounced(ticket);
    }

    /// A ticket's contact has ended with this agent. An answer to its last word, or a bounce, returns to them.
    pub(super) fn end_ticket_replies(&mut self, ticket: u32, agent: SeatId) {
        if self.version < since::TICKET_REPLIES {
            return;
        }
        // Nobody can reopen it as an ordinary contact, which would have no recipient.
        self.assignments.all.remove(&ticket);
        if let Some(c) = self.conversations.get_mut(ticket) {
            c.dialogue = Dialogue::default();
        }
        let Some(reply) = self.ticket_replies.remove(&ticket).filter(|reply| reply.is_last_word) else { return };
        let Some(slot) = self.ticket_recipient(ticket).filter(|_| !self.is_ai(agent)) else { return };
        let Some(c) = self.conversations.get_mut(slot).filter(|c| c.owner == Owner::Nobody) else { return };
        c.dialogue.last_reply = reply.n;
        c.reserved_until = self.at + ANSWERED_WITHIN;
        self.dirty_conversations.mark(slot);
        self.set_last_assignee(slot, agent);
    }
}
