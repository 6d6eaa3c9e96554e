//! Contacts, segments and transcript items as the history API gives them, and the router's own types for them.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use tidegate_history::ALL_OUTCOMES;
use tidegate_model::name::{symbol, written_symbol};
use tidegate_model::output::{About, HandOverReason, Item, Progress};
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::survey::Questions;
use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, CustomerId, QueueName, ReasonName, SeatId, Timestamp};

#[derive(Deserialize)]
pub struct Page {
    pub contacts: Vec<Contact>,
    pub next_cursor: Option<String>,
    pub current: bool,
}

#[derive(Deserialize)]
pub struct Contact {
    #[serde(deserialize_with = "decimal")]
    pub contact: u64,
    #[serde(deserialize_with = "conversation")]
    pub conversation: ConversationId,
    customer: Option<String>,
    account_id: u32,
    pub queue: Option<String>,
    pub class: Option<String>,
    pub began_ms: u64,
    pub requested_ms: Option<u64>,
    assigned_ms: Option<u64>,
    pub ended_ms: Option<u64>,
    exit: Option<String>,
    reason: Option<String>,
    agent: Option<String>,
    direction: String,
    reopens: Option<String>,
    #[serde(default)]
    call: bool,
    /// Set if a bot or an AI agent had it.
    pub automation: Option<String>,
    pub survey: BTreeMap<String, u8>,
    pub returned_ms: Option<u64>,
    pub ticket: Option<Ticket>,
    pub segments: Vec<Segment>,
    #[serde(default)]
    pub items: Vec<Row>,
}

#[derive(Deserialize)]
pub struct Ticket {
    pub due_ms: u64,
    #[serde(deserialize_with = "conversation")]
    pub conversation: ConversationId,
}

#[derive(Deserialize)]
pub struct Segment {
    #[serde(deserialize_with = "decimal")]
    pub agent: u64,
    pub ai: bool,
    role: Option<String>,
    offered_ms: u64,
    accepted_ms: Option<u64>,
    pub disposition: Option<String>,
}

/// An item of a transcript.
#[derive(Deserialize)]
pub struct Row {
    pub n: u32,
    pub at_ms: u64,
    pub item: String,
    pub text: Option<String>,
    pub question: Option<String>,
    contact: Option<String>,
    queue: Option<String>,
    seat: Option<String>,
    file: Option<serde::de::IgnoredAny>,
    exit: Option<String>,
    due_ms: Option<u64>,
    of: Option<u32>,
    why: Option<String>,
}

impl Contact {
    pub fn account(&self) -> AccountId {
        AccountId(self.account_id)
    }

    pub fn customer(&self) -> CustomerId {
        CustomerId(self.customer.as_deref().and_then(|id| u64::from_str_radix(id, 16).ok()).unwrap_or(0))
    }

    pub fn is_ai(&self, seat: SeatId) -> bool {
        self.segments.iter().any(|segment| segment.ai && segment.agent == seat.0)
    }

    /// What kind of contact it is.
    pub fn opened(&self) -> Progress {
        let direction = Direction::ALL.iter().copied().find(|known| known.slug() == self.direction);
        let reopens = ContactId(number(self.reopens.as_deref()).unwrap_or(0));
        Progress::Opened { direction: direction.unwrap_or_default(), reopens, is_call: self.call }
    }

    /// None while it is open.
    pub fn record(&self) -> Option<ContactRecord> {
        let offers = || self.segments.iter().filter(|segment| segment.role.is_none());
        Some(ContactRecord {
            contact: ContactId(self.contact),
            conversation: self.conversation,
            account: self.account(),
            customer: self.customer(),
            queue: QueueName(symbol_of(self.queue.as_deref())),
            class: ClassName(symbol_of(self.class.as_deref())),
            began_at: Timestamp(self.began_ms),
            requested_at: self.requested_ms.map(Timestamp),
            offered_at: offers().next().map(|offer| Timestamp(offer.offered_ms)),
            assigned_at: self.assigned_ms.map(Timestamp),
            ended_at: Timestamp(self.ended_ms?),
            exit: exit_of(self.exit.as_deref()?, self.reason.as_deref())?,
            seat: SeatId(number(self.agent.as_deref()).unwrap_or(0)),
            offers: offers().count().try_into().unwrap_or(u16::MAX),
            segments: offers().filter(|offer| offer.accepted_ms.is_some()).count().try_into().unwrap_or(u16::MAX),
        })
    }
}

impl Row {
    /// The contact that it is about, for `began`, `surveyed` and `answered`.
    pub fn contact(&self) -> Option<ContactId> {
        number(self.contact.as_deref()).map(ContactId)
    }

    /// None for the kinds that no command needs as items.
    pub fn item(&self) -> Option<Item> {
        let (seat, why) = (|| number(self.seat.as_deref()).map(SeatId), self.why.as_deref());
        Some(match self.item.as_str() {
            "began" => Item::Began { contact: self.contact()? },
            "queued" => Item::Queued { queue: QueueName(symbol_of(self.queue.as_deref())) },
            "from_customer" if self.file.is_some() => Item::FileFromCustomer,
            "from_customer" => Item::FromCustomer,
            "from_seat" if self.file.is_none() => Item::FromSeat { seat: seat()? },
            "assigned" => Item::Assigned { seat: seat()? },
            "pending" => Item::Pending { seat: seat()?, until: None },
            "transferred" => Item::Transferred,
            "handed_over" => Item::handed_over(HandOverReason::of_slug(why?)?),
            "explained" => Item::Explained { of: self.of?, about: About::ALL.into_iter().find(|known| Some(known.slug()) == why)? },
            "callback_missed" => Item::CallbackMissed { due: Timestamp(self.due_ms?) },
            "surveyed" => Item::Surveyed { contact: self.contact()?, questions: Questions::NONE },
            "ended" => Item::Ended { exit: exit_of(self.exit.as_deref()?, None)? },
            _ => return None,
        })
    }
}

/// The symbol of a name as the API writes it; 0 for none.
pub fn symbol_of(name: Option<&str>) -> u64 {
    name.map_or(0, |name| written_symbol(name).unwrap_or_else(|| symbol(name)))
}

fn exit_of(outcome: &str, reason: Option<&str>) -> Option<Exit> {
    let exit = ALL_OUTCOMES.into_iter().find(|exit| exit.slug() == outcome)?;
    Some(exit.with_reason(ReasonName(symbol_of(reason))))
}

fn number(text: Option<&str>) -> Option<u64> {
    text?.parse().ok()
}

pub fn decimal<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    String::deserialize(from)?.parse().map_err(D::Error::custom)
}

fn conversation<'de, D: Deserializer<'de>>(from: D) -> Result<ConversationId, D::Error> {
    u128::from_str_radix(&String::deserialize(from)?, 16).map(ConversationId).map_err(D::Error::custom)
}
