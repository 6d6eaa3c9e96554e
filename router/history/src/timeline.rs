//! When a contact's customer waited for a reply, worked out from its transcript items. It reads no text.

use crate::rows::Contact;
use std::collections::BTreeSet;
use std::ops::Range;
use tidegate_model::call::CallEvent;
use tidegate_model::output::{Item, Wake};
use tidegate_model::port::TranscriptItem;
use tidegate_model::provider::Undelivered;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{QueueName, SeatId, Timestamp};

/// Who gave a response, and in which queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Author {
    pub seat: SeatId,
    pub queue: QueueName,
}

/// One contact's waits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// When an inbound contact asked for an agent.
    pub requested_at: Option<Timestamp>,
    /// From then to a person's first reply.
    pub first_response: Option<Range<Timestamp>>,
    /// From then to an AI agent's first reply, if no person had the contact.
    pub ai_response: Option<Range<Timestamp>>,
    /// For each later reply by a person: from the oldest unanswered message to it.
    pub next_responses: Vec<Range<Timestamp>>,
    /// Of `first_response`.
    pub(crate) first_author: Author,
    /// Of each of `next_responses`.
    pub(crate) next_authors: Vec<Author>,
    /// The finished periods in which it was pending or snoozed.
    pub pending: Vec<Range<Timestamp>>,
    /// Whether it is pending or snoozed now.
    pub is_pending: bool,
    /// Since when a reply is owed, or was when the contact ended.
    pub unanswered_since: Option<Timestamp>,
    /// Whether the customer has yet to get a first response, or never got one.
    pub lacks_first_response: bool,
    /// Whether a person's reply reached the customer.
    pub has_reply: bool,
    /// The start of the wait that it took over from the contact that it reopens.
    pub(crate) carried_since: Option<Timestamp>,
    /// Whether that wait is for the first response.
    carries_first: bool,
    /// Since when it waits for an agent, whether or not a reply is owed.
    queued_at: Option<Timestamp>,
    /// Whether the customer left without an answer to their last message, while no agent had the contact.
    pub(crate) has_given_up: bool,
}

/// The numbers of the replies among `items` that did not arrive. The notice may be among `later`, those of the next contact.
fn bounced(items: &[TranscriptItem], later: &[TranscriptItem]) -> BTreeSet<u32> {
    let (mut bounced, mut last_reply) = (BTreeSet::new(), None);
    // The notice of an e-mail names its file, and the text is the next item.
    let mut mails = BTreeSet::new();
    for (place, item) in items.iter().chain(later).enumerate() {
        match item.item {
            Item::Mail { .. } => _ = mails.insert(item.n),
            Item::FromSeat { .. } | Item::FileFromSeat { .. } if place < items.len() => last_reply = Some(item.n),
            Item::Undelivered { n, .. } => _ = bounced.insert(n.saturating_add(mails.contains(&n).into())),
            Item::Woken { why: Wake::Bounce, .. } if place < items.len() => bounced.extend(last_reply),
            _ => {}
        }
    }
    bounced
}

/// Whether the call that was answered with item `n` reached nobody after all.
fn is_missed_callback(items: &[TranscriptItem], n: u32) -> bool {
    let is_missed = |item: &TranscriptItem| match item.item {
        Item::CallbackMissed { .. } | Item::Ended { exit: Exit::CallbackNotReached } => Some(true),
        Item::Assigned { .. } | Item::Transferred => Some(false),
        _ => None,
    };
    items.iter().filter(|item| item.n > n).find_map(is_missed).unwrap_or(false)
}

impl Timeline {
    /// Since when the customer has waited for a reply or for their next agent.
    pub fn waits_since(&self) -> Option<Timestamp> {
        self.unanswered_since.into_iter().chain(self.queued_at).min()
    }

    /// Whether no reply has reached the customer yet, neither here nor before it was reopened.
    pub fn awaits_first_response(&self) -> bool {
        self.lacks_first_response || (self.carries_first && self.unanswered_since == self.carried_since)
    }

    /// `earlier` is of the contact that it reopens, and `later` are the items of the one that reopens it.
    /// `is_ai` tells who had a seat at some time.
    pub(crate) fn of(
        contact: &Contact,
        items: &[TranscriptItem],
        earlier: Option<&Self>,
        later: &[TranscriptItem],
        is_ai: impl Fn(SeatId, Timestamp) -> bool,
    ) -> Self {
        let (mut line, bounced) = (Self::default(), bounced(items, later));
        let (mut is_call, mut has_written, mut is_with_ai, mut pending_since) = (contact.is_call, false, false, None);
        // A ticket has its own deadline. Its customer waits for a reply only after they have written in it.
        let is_ticket = contact.ticket.is_some();
        let is_inbound = contact.direction == Direction::Inbound && !is_ticket;
        let began_at = items.first().map(|item| item.at);
        let mut has_last_reply_bounced = false;
        // An agent who undoes an end has answered nobody. A bounce or a third party begins a contact for a reason of its own.
        let is_reason =
            |item: Item| matches!(item, Item::FromThirdParty | Item::Undelivered { .. } | Item::Mail { automatic: true, .. });
        let has_reason = items.iter().any(|item| Some(item.at) == began_at && is_reason(item.item));
        if let Some(earlier) = earlier.filter(|_| contact.direction == Direction::Internal && !has_reason) {
            (line.unanswered_since, line.carried_since) = (earlier.unanswered_since, earlier.unanswered_since);
            line.carries_first = earlier.awaits_first_response();
        }
        let (mut has_agent, mut is_callback, mut is_voicemail) = (false, false, false);
        // An agent who takes a call to the customer has not reached them yet.
        let mut is_outgoing = false;
        // A scheduled task has waited since its start, even if the node was down then and queued it later.
        let mut start = contact.requested_at.filter(|_| began_at < Some(contact.began_at));
        let mut serving = Author { seat: contact.agent, queue: contact.queue };
        for &TranscriptItem { n, at, item, .. } in items {
            match item {
                Item::Queued { queue } => serving.queue = queue,
                Item::Assigned { seat } => serving.seat = seat,
                _ => {}
            }
            let at = start.take_if(|_| matches!(item, Item::Queued { .. })).map_or(at, |start| start.min(at));
            match item {
                Item::Assigned { .. } => (has_agent, line.queued_at) = (true, None),
                Item::Pending { .. } => (has_agent, line.queued_at) = (false, None),
                Item::Queued { .. } | Item::Woken { .. } | Item::CallbackMissed { .. } => {
                    (has_agent, line.queued_at) = (false, line.queued_at.or(Some(at)));
                }
                _ => {}
            }
            if let Item::FromSeat { seat } | Item::FileFromSeat { seat } = item {
                has_last_reply_bounced = bounced.contains(&n) && !is_ai(seat, at);
            }
            match item {
                Item::Queued { .. } if is_inbound && line.requested_at.is_none() => {
                    (line.requested_at, line.unanswered_since) = (Some(at), Some(at));
                }
                // What is said on a call is answered on it, and a bot answers until the customer asks for an agent.
                Item::FromCustomer | Item::FileFromCustomer => {
                    has_written = true;
                    if !is_call && (!is_inbound || line.requested_at.is_some()) {
                        line.unanswered_since.get_or_insert(at);
                    }
                }
                // The bounce that began this contact.
                Item::Undelivered { .. } | Item::Mail { automatic: true, .. }
                    if contact.direction == Direction::Internal && Some(at) == began_at =>
                {
                    line.unanswered_since.get_or_insert(at);
                }
                // The answer is owed again, unless the provider takes no more.
                Item::Undelivered { why, .. }
                    if has_last_reply_bounced && !matches!(why, Undelivered::Spent | Undelivered::TooLate) =>
                {
                    line.unanswered_since.get_or_insert(at);
                }
                Item::FromSeat { seat } | Item::FileFromSeat { seat } if !bounced.contains(&n) => {
                    line.reply(at, Author { seat, ..serving }, is_ai(seat, at));
                }
                Item::Assigned { seat } => {
                    is_with_ai = is_ai(seat, at);
                    // A customer who came in writing is called back in writing, and listening to a voicemail answers nobody.
                    let calls_back = is_callback && (contact.is_call || !has_written);
                    if (is_call || calls_back) && !is_voicemail && !is_outgoing && contact.direction != Direction::Outbound {
                        line.reply(at, serving, is_with_ai);
                    }
                }
                Item::Call { event: CallEvent::Answered, .. } if !is_missed_callback(items, n) => {
                    is_voicemail = false;
                    line.reply(at, serving, is_with_ai);
                }
                Item::Call { event: CallEvent::Started | CallEvent::Dialled, seat } => {
                    is_call = true;
                    is_outgoing = !seat.is_none();
                }
                Item::CallbackAsked { .. } => is_callback = true,
                Item::Recording { is_voicemail: true } => (is_voicemail, has_written) = (true, true),
                Item::Call { event: CallEvent::Ended, .. } => (is_call, is_callback, is_outgoing) = (false, false, false),
                // An AI agent that hands over has not answered.
                Item::Transferred if is_with_ai => _ = line.unanswered_since.get_or_insert(at),
                // The wait that began in the merged conversation goes on here.
                Item::Merged { unanswered_since: Some(since) } => {
                    has_written = true;
                    line.unanswered_since = Some(line.unanswered_since.map_or(since, |own| own.min(since)));
                    if line.first_response.is_none() {
                        line.requested_at = line.requested_at.map(|own| own.min(since));
                    }
                }
                Item::Pending { .. } => _ = pending_since.get_or_insert(at),
                Item::Woken { why, .. } => {
                    line.pending.extend(pending_since.take().map(|since| since..at));
                    line.unanswered_since = line.unanswered_since.or((why == Wake::Bounce).then_some(at));
                }
                Item::Ended { .. } => {
                    line.pending.extend(pending_since.take().map(|since| since..at));
                    break;
                }
                _ => {}
            }
        }
        line.is_pending = pending_since.is_some();
        line.queued_at.take_if(|_| is_ticket);
        line.has_given_up = contact.exit == Some(Exit::CustomerLeft) && !has_agent && line.unanswered_since.is_some();
        // A task begins with its data, and its work is done in another system.
        let is_task =
            items.windows(2).any(|pair| matches!((pair[0].item, pair[1].item), (Item::Began { .. }, Item::TaskData { .. })));
        has_written &= !(is_task && contact.exit == Some(Exit::Served));
        // An AI agent that missed a contact may have said that it has no answer.
        let needs_reply = !contact.counted_exit().is_some_and(Exit::was_served) || (has_written && line.ai_response.is_none());
        let is_owed = (line.unanswered_since.is_some() && needs_reply) || contact.exit == Some(Exit::Missed);
        line.lacks_first_response = line.requested_at.is_some() && line.first_response.is_none() && is_owed;
        line.ai_response.take_if(|_| contact.by_human || line.lacks_first_response);
        line
    }

    fn reply(&mut self, at: Timestamp, author: Author, is_ai: bool) {
        let (owed, first) = (self.unanswered_since.take(), self.requested_at.map(|since| since..at));
        if is_ai {
            self.ai_response = self.ai_response.take().or(first);
            return;
        }
        self.has_reply = true;
        if self.first_response.is_none() && first.is_some() {
            self.first_response = first;
            self.first_author = author;
        } else if let Some(since) = owed {
            self.next_responses.push(since..at);
            self.next_authors.push(author);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERSON: SeatId = SeatId(1);
    const AI: SeatId = SeatId(9);
    const QUEUED: Item = Item::Queued { queue: QueueName::of("sales") };
    const REPLY: Item = Item::FromSeat { seat: PERSON };
    const MAIL: Item = Item::Mail { seat: PERSON, automatic: false };

    /// Items numbered from `first`.
    fn numbered(first: u32, items: &[(u64, Item)]) -> Vec<TranscriptItem> {
        (first..).zip(items).map(|(n, &(at, item))| TranscriptItem { n, at: Timestamp(at), item, body: [].into() }).collect()
    }

    fn line(contact: &Contact, items: &[(u64, Item)], later: &[(u64, Item)]) -> Timeline {
        Timeline::of(contact, &numbered(1, items), None, &numbered(100, later), |seat, _| seat == AI)
    }

    fn between(from: u64, to: u64) -> Range<Timestamp> {
        Timestamp(from)..Timestamp(to)
    }

    #[test]
    fn the_wait_of_a_merged_conversation_goes_on() {
        let merged = |since: Option<u64>| Item::Merged { unanswered_since: since.map(Timestamp) };
        let of = |items: &[(u64, Item)]| line(&Contact::default(), &[&[(10, QUEUED)], items].concat(), &[]);
        assert_eq!(of(&[(20, REPLY), (50, merged(None))]).unanswered_since, None);
        assert_eq!(of(&[(20, REPLY), (50, merged(Some(30))), (60, REPLY)]).next_responses, [between(30, 60)]);
        assert_eq!(of(&[(50, merged(Some(30)))]).unanswered_since, Some(Timestamp(10)));
        assert_eq!(of(&[(50, merged(Some(4))), (60, REPLY)]).first_response, Some(between(4, 60)));
    }

    #[test]
    fn later_replies_count_from_the_oldest_unanswered_message_and_notes_answer_nobody() {
        let items = [
            (5, Item::FromCustomer),
            (10, QUEUED),
            (20, Item::Assigned { seat: PERSON }),
            (25, Item::Whispered { seat: PERSON }),
            (27, Item::ToThirdParty { seat: PERSON }),
            (30, REPLY),
            (31, REPLY),
            (40, Item::Pending { seat: PERSON, until: None }),
            (50, Item::Pending { seat: SeatId(2), until: None }),
            (100, Item::FromCustomer),
            (100, Item::Woken { why: Wake::Reply, since: Timestamp(100) }),
            (100, QUEUED),
            (110, Item::FromCustomer),
            (170, REPLY),
            (180, Item::Pending { seat: PERSON, until: None }),
        ];
        let found = line(&Contact::default(), &items, &[]);
        assert_eq!((found.first_response, found.next_responses), (Some(between(10, 30)), vec![between(100, 170)]));
        assert_eq!((found.pending, found.is_pending, found.unanswered_since), (vec![between(40, 100)], true, None));
    }

    #[test]
    fn a_reply_that_bounces_is_no_response_even_after_the_end() {
        let served = Contact { exit: Some(Exit::Served), ..Contact::default() };
        let items = [(0, QUEUED), (0, Item::FromCustomer), (30, MAIL), (30, REPLY), (40, Item::Ended { exit: Exit::Served })];
        assert_eq!(line(&served, &items, &[]).first_response, Some(between(0, 30)));
        let notice = [(90, Item::Undelivered { n: 3, why: Undelivered::TooLate })];
        let found = line(&served, &items, &notice);
        assert_eq!((found.first_response, found.lacks_first_response), (None, true));
        let reopened = Contact { direction: Direction::Internal, ..Contact::default() };
        assert_eq!(line(&reopened, &notice, &[]).unanswered_since, Some(Timestamp(90)));
    }

    #[test]
    fn an_ai_agents_reply_counts_apart_and_only_if_no_person_follows() {
        let alone = [(0, QUEUED), (0, Item::FromCustomer), (1, Item::Assigned { seat: AI }), (2, Item::FromSeat { seat: AI })];
        let found = line(&Contact::default(), &alone, &[]);
        assert_eq!((found.ai_response, found.first_response, found.lacks_first_response), (Some(between(0, 2)), None, false));
        let handed_over = [&alone[..], &[(3, Item::Transferred), (3, QUEUED)]].concat();
        let found = line(&Contact::default(), &handed_over, &[]);
        assert_eq!((found.ai_response, found.unanswered_since, found.lacks_first_response), (None, Some(Timestamp(3)), true));
    }

    #[test]
    fn taking_a_call_answers_it_and_a_served_task_needs_no_reply() {
        let items = [(8, QUEUED), (20, Item::Assigned { seat: PERSON }), (25, Item::FromCustomer)];
        let found = line(&Contact { is_call: true, ..Contact::default() }, &items, &[]);
        assert_eq!((found.first_response, found.unanswered_since), (Some(between(8, 20)), None));
        let task = line(&Contact { exit: Some(Exit::Served), ..Contact::default() }, &items[..2], &[]);
        assert_eq!((task.first_response, task.lacks_first_response), (None, false));
    }
}
