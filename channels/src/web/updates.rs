//! What a socket tells a chat page unasked, in place of requests: the queue's availability, and the agents' names.
//!
//! [`Updates`] decides, without I/O, when to look something up and whether it is news. A connection has one [`Lookup`] under way
//! at a time, and gets its result as [`Found`].

use crate::item::to_json;
use serde::Serialize;
use tidegate_model::output::Item;
use tidegate_model::port::CustomerGrant;
use tidegate_model::{Millis, QueueName, SeatId, Timestamp};

/// How often availability is looked up again while the customer waits, or the queue is closed or unstaffed.
pub(super) const AVAILABILITY_EVERY: Millis = Millis(15_000);
/// The most agents that one connection names.
const AGENTS_MAX: usize = 64;

/// Whether a customer who writes now can expect an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub(crate) struct Availability {
    pub(crate) open: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) opens_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) takes_messages: Option<bool>,
    /// None if the node cannot tell just now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) staffed: Option<bool>,
    /// Whether the inbox offers click-to-call.
    pub(crate) call: bool,
}

#[derive(Debug)]
pub(crate) enum Lookup {
    Availability { grant: CustomerGrant, queue: QueueName },
    Agent { grant: CustomerGrant, seat: SeatId },
}

#[derive(Debug)]
pub(crate) enum Found {
    Availability { availability: Availability, opens_in: Option<Millis> },
    Agent { seat: SeatId, name: Option<String> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Frame {
    Availability(Availability),
    Agent { seat: String, name: String },
}

/// One connection's updates.
#[derive(Debug, Default)]
pub(crate) struct Updates {
    /// The queue of a new contact; none for the inbox's own.
    page_queue: QueueName,
    /// The queue of the open contact.
    contact_queue: Option<QueueName>,
    told: Option<Availability>,
    is_due: bool,
    stale_at: Timestamp,
    is_looking: bool,
    seats: Vec<SeatId>,
    /// How many of `seats` were looked up.
    named: usize,
}

/// The agent whom an item shows to the customer.
pub(super) fn seat_of(item: Item) -> Option<SeatId> {
    match item {
        Item::Assigned { seat } | Item::FromSeat { seat } | Item::FileFromSeat { seat } => Some(seat),
        Item::Joined { seat, role } if role.is_open() => Some(seat),
        _ => None,
    }
}

impl Updates {
    /// The page asks about this queue from now on.
    pub(crate) fn follow(&mut self, queue: QueueName) {
        (self.page_queue, self.told, self.is_due) = (queue, None, true);
    }

    /// An item is being sent.
    pub(crate) fn on_item(&mut self, item: Item) {
        match item {
            Item::Queued { queue } => (self.contact_queue, self.is_due) = (Some(queue), true),
            Item::Ended { .. } => (self.contact_queue, self.is_due) = (None, true),
            _ => {
                let is_new = |seat: &SeatId| self.seats.len() < AGENTS_MAX && !self.seats.contains(seat);
                let seat = seat_of(item).filter(is_new);
                self.seats.extend(seat);
            }
        }
    }

    /// The queue position was looked up. Availability goes along with it, so that waiting needs no second timer.
    pub(crate) fn on_waiting(&mut self, now: Timestamp, queue: QueueName) {
        self.is_due |= self.contact_queue.replace(queue) != Some(queue) || (now >= self.stale_at && !self.is_looking);
    }

    /// When [`Self::on_time`] is wanted next.
    pub(crate) fn deadline(&self) -> Timestamp {
        let is_away = self.told.is_some_and(|told| !told.open || told.staffed != Some(true));
        if is_away && !self.is_due && !self.is_looking { self.stale_at } else { Timestamp::NEVER }
    }

    pub(crate) fn on_time(&mut self, now: Timestamp) {
        self.is_due |= now >= self.deadline();
    }

    pub(crate) fn take_lookup(&mut self, grant: &CustomerGrant) -> Option<Lookup> {
        if self.is_looking {
            return None;
        }
        let lookup = if std::mem::take(&mut self.is_due) {
            Lookup::Availability { grant: grant.clone(), queue: self.contact_queue.unwrap_or(self.page_queue) }
        } else {
            let seat = *self.seats.get(self.named)?;
            self.named += 1;
            Lookup::Agent { grant: grant.clone(), seat }
        };
        self.is_looking = true;
        Some(lookup)
    }

    /// The frame to send, if there is news.
    pub(crate) fn on_found(&mut self, now: Timestamp, found: Found) -> Option<String> {
        self.is_looking = false;
        let frame = match found {
            Found::Agent { seat, name } => Frame::Agent { seat: seat.to_string(), name: name? },
            Found::Availability { availability, opens_in } => {
                self.stale_at = now + opens_in.map_or(AVAILABILITY_EVERY, |wait| wait.min(AVAILABILITY_EVERY));
                // A node that is too busy to tell must not write to all its waiting customers.
                let is_unknown = availability.open && availability.staffed.is_none();
                if self.told.is_some_and(|told| is_unknown || told == availability) {
                    return None;
                }
                self.told = Some(availability);
                Frame::Availability(availability)
            }
        };
        Some(to_json(&frame))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::record::Exit;
    use tidegate_model::{AccountId, ConversationId, CustomerId, TenantId};

    const GRANT: CustomerGrant =
        CustomerGrant { tenant: TenantId(1), account: AccountId(1), conversation: ConversationId(1), customer: CustomerId::NONE };
    const OPEN: Availability = Availability { open: true, opens_at: None, takes_messages: None, staffed: Some(true), call: false };

    /// Answers the lookup that is due: its queue, and whether a frame went out.
    fn answer(updates: &mut Updates, now: u64, availability: Availability, opens_in: Option<Millis>) -> (QueueName, bool) {
        let Some(Lookup::Availability { queue, .. }) = updates.take_lookup(&GRANT) else { panic!("nothing is due") };
        assert!(updates.take_lookup(&GRANT).is_none() && updates.deadline() == Timestamp::NEVER);
        (queue, updates.on_found(Timestamp(now), Found::Availability { availability, opens_in }).is_some())
    }

    #[test]
    fn availability_follows_the_contact_and_is_told_on_change() {
        let (mut updates, page, sales) = (Updates::default(), QueueName::of("page"), QueueName::of("sales"));
        updates.follow(page);
        assert_eq!(answer(&mut updates, 0, OPEN, None), (page, true));
        assert_eq!(updates.deadline(), Timestamp::NEVER, "an idle page of a staffed queue costs nothing");
        updates.on_item(Item::Queued { queue: sales });
        assert_eq!(answer(&mut updates, 0, OPEN, None), (sales, false));
        updates.on_waiting(Timestamp(14_999), sales);
        assert!(updates.take_lookup(&GRANT).is_none());
        updates.on_waiting(Timestamp(15_000), sales);
        assert_eq!(answer(&mut updates, 15_000, Availability { staffed: None, ..OPEN }, None), (sales, false));
        updates.on_item(Item::Ended { exit: Exit::Served });
        assert_eq!(answer(&mut updates, 16_000, Availability { open: false, ..OPEN }, Some(Millis(500))), (page, true));
        assert_eq!(updates.deadline(), Timestamp(16_500));
        updates.on_time(Timestamp(16_500));
        assert_eq!(answer(&mut updates, 16_500, Availability { staffed: Some(false), ..OPEN }, None), (page, true));
        assert_eq!(updates.deadline(), Timestamp(31_500));
    }
}
