//! Contacts, segments, stays and items as they are stored and read back.

use crate::sql::{Row, Value, params};
use std::sync::LazyLock;
use tidegate_model::output::{Item, Wake};
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::survey::{Question, Word};
use tidegate_model::{
    AccountId, ClassName, ContactId, ConversationId, CustomerId, Millis, QueueName, ReasonName, SeatId, TenantId, Timestamp,
};
use tidegate_outcomes::{Automation, counted_exit};

pub(crate) const HOUR_MS: u64 = 3_600_000;

/// Ten of the ways in which a contact can end; a refusal stands for all of them. Its length is released, so it lacks newer ones.
pub const OUTCOMES: [Exit; 10] = *ALL_OUTCOMES.first_chunk().expect("outcomes are only added");

/// Every way in which a contact can end, each without its reason.
pub const ALL_OUTCOMES: [Exit; 13] = [
    Exit::Served,
    Exit::AbandonedWaiting,
    Exit::AbandonedWithBot,
    Exit::CustomerLeft,
    Exit::TimedOut,
    Exit::CallbackDeclined,
    Exit::CallbackNotReached,
    Exit::Refused(ReasonName::NONE),
    Exit::Failed,
    Exit::Cancelled(ReasonName::NONE),
    Exit::Missed,
    Exit::NotConnected(ReasonName::NONE),
    Exit::AbandonedInMenu,
];

const AUTOMATIONS: [(Automation, &str); 3] =
    [(Automation::Contained, "contained"), (Automation::HandedOver, "handed_over"), (Automation::Unserved, "unserved")];

pub(crate) fn exit_of(outcome: &str, reason: u64) -> Option<Exit> {
    let exit = ALL_OUTCOMES.into_iter().find(|exit| exit.slug() == outcome)?;
    Some(exit.with_reason(ReasonName(reason)))
}

pub(crate) fn reason_of(exit: Option<Exit>) -> u64 {
    exit.map_or(0, |exit| exit.reason().0)
}

pub(crate) fn automation_of(text: &str) -> Automation {
    AUTOMATIONS.into_iter().find(|(_, name)| *name == text).map_or(Automation::None, |(automation, _)| automation)
}

pub(crate) fn direction_of(text: &str) -> Direction {
    Direction::ALL.iter().copied().find(|direction| direction.slug() == text).unwrap_or_default()
}

pub(crate) fn conversation_text(conversation: ConversationId) -> String {
    format!("{:032x}", conversation.0)
}

pub(crate) fn conversation_of(text: &str) -> ConversationId {
    ConversationId(u128::from_str_radix(text, 16).unwrap_or(0))
}

pub(crate) fn customer_text(customer: CustomerId) -> String {
    if customer.is_none() { String::new() } else { format!("{:016x}", customer.0) }
}

/// An `INSERT` of a tenant and these columns that overwrites the row with the same `key`.
pub(crate) fn upsert(table: &str, key: &str, columns: &str) -> String {
    let values: Vec<_> = (1..=columns.split(',').count() + 1).map(|number| format!("?{number}")).collect();
    let others = columns.split(',').map(str::trim).filter(|column| !key.split(", ").any(|part| part == *column));
    let set: Vec<_> = others.map(|column| format!("{column} = excluded.{column}")).collect();
    let (values, set) = (values.join(", "), set.join(", "));
    format!("INSERT INTO {table} (tenant, {columns}) VALUES ({values}) ON CONFLICT (tenant, {key}) DO UPDATE SET {set}")
}

/// One contact. It is open while it has no end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Contact {
    /// Its number in its tenant, which rises with its beginning.
    pub id: ContactId,
    /// Its conversation.
    pub conversation: ConversationId,
    /// The customer, if known.
    pub customer: CustomerId,
    /// The channel account.
    pub account: AccountId,
    /// Its last queue.
    pub queue: QueueName,
    /// Its priority class, once it has ended.
    pub class: ClassName,
    /// Its first event.
    pub began_at: Timestamp,
    /// When it asked for an agent.
    pub requested_at: Option<Timestamp>,
    /// The first offer.
    pub offered_at: Option<Timestamp>,
    /// The first acceptance.
    pub assigned_at: Option<Timestamp>,
    /// Its end.
    pub ended_at: Option<Timestamp>,
    /// How it ended. None while it is open, and if its end was in a part of the log that is lost.
    pub exit: Option<Exit>,
    /// The last agent who had it.
    pub agent: SeatId,
    /// Offers made.
    pub offers: u16,
    /// Offers accepted.
    pub segments: u16,
    /// Transfers.
    pub transfers: u32,
    /// How long human agents had it.
    pub talk: Millis,
    /// Their wrap-up.
    pub wrap_up: Millis,
    /// The last wrap-up code.
    pub disposition: ReasonName,
    /// Whether an AI agent had it.
    pub by_ai: bool,
    /// Whether a human agent had it.
    pub by_human: bool,
    /// For a ticket: its kind, its deadline and the customer's own conversation.
    pub ticket: Option<(ReasonName, Timestamp, ConversationId)>,
    /// The customer's answers, in the order of [`Question::ALL`].
    pub answers: [Option<Word>; 3],
    /// When the customer next came, if within seven days.
    pub returned_at: Option<Timestamp>,
    /// Who began it.
    pub direction: Direction,
    /// The ended contact whose matter it continues, if any.
    pub reopens: ContactId,
    /// Whether it began as a call.
    pub is_call: bool,
    /// Whether it ended because its customer was answered and wrote no more.
    pub is_closed_by_timer: bool,
    /// Whether its agent said that the last messages needed no reply.
    pub(crate) needed_no_reply: bool,
    /// A scheduled task's start, until it enters its queue.
    pub(crate) starts_at: Option<Timestamp>,
    pub(crate) is_waiting: bool,
    pub(crate) last_segment: u64,
}

const CONTACT_COLUMNS: &str = "id, conversation, customer, account, queue, class, began_ms, requested_ms, offered_ms, assigned_ms, \
     ended_ms, outcome, reason, agent, offers, segments, transfers, talk_ms, wrap_up_ms, disposition, by_ai, by_human, is_waiting, \
     last_segment, automation, ticket_kind, ticket_due_ms, ticket_from, direction, reopens, is_call, closed_by_timer, \
     no_reply_needed, starts_ms";
/// What [`Contact::read`] reads. Answers and returns come after the end, and are written by statements of their own.
pub(crate) static CONTACT: LazyLock<String> =
    LazyLock::new(|| format!("{CONTACT_COLUMNS}, solved, satisfied, recommends, returned_ms"));
/// A wrap-up writes an ended contact again, and must not bring back a customer who has been erased.
pub(crate) static WRITE_CONTACT: LazyLock<String> = LazyLock::new(|| {
    let customer = "customer = CASE WHEN contact.ended_ms IS NULL THEN excluded.customer ELSE contact.customer END";
    upsert("contact", "id", CONTACT_COLUMNS).replace("customer = excluded.customer", customer)
});

/// The same for a contact that is stored already. It leaves out the conversation and the customer: SQLite rewrites the index entries
/// of every column that is set, and theirs lie on scattered pages.
pub(crate) static REWRITE_CONTACT: LazyLock<String> = LazyLock::new(|| {
    upsert("contact", "id", CONTACT_COLUMNS).replace("conversation = excluded.conversation, customer = excluded.customer, ", "")
});

/// The answers in three columns from `first` on.
pub(crate) fn answers_of(row: &dyn Row, first: usize) -> [Option<Word>; 3] {
    Question::ALL.map(|question| Word::new(question, row.optional(first + question as usize)? as u8))
}

impl Contact {
    /// The router's record of it, once it has ended.
    pub fn record(&self) -> Option<ContactRecord> {
        let Self { conversation, account, customer, queue, class, began_at, requested_at, offered_at, assigned_at, .. } = *self;
        let (contact, ended_at, exit, seat, offers, segments) =
            (self.id, self.ended_at?, self.exit?, self.agent, self.offers, self.segments);
        Some(ContactRecord {
            contact,
            conversation,
            account,
            customer,
            queue,
            class,
            began_at,
            requested_at,
            offered_at,
            assigned_at,
            ended_at,
            exit,
            seat,
            offers,
            segments,
        })
    }

    /// `contained`, `handed_over` or `unserved`, for an ended contact that a bot or an AI agent had.
    pub fn automation(&self) -> Option<&'static str> {
        let classify = if self.is_call { Automation::of_call } else { Automation::of };
        let record = self.record().filter(|_| self.direction == Direction::Inbound)?;
        let found = classify(&record, self.by_ai, self.by_human, self.is_waiting);
        AUTOMATIONS.into_iter().find(|(automation, _)| *automation == found).map(|(_, name)| name)
    }

    /// Whether it waits for an agent, or did when it ended.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// The exit by which it counts towards rates.
    pub(crate) fn counted_exit(&self) -> Option<Exit> {
        Some(counted_exit(self.exit?, self.assigned_at.is_some() && !self.is_waiting))
    }

    pub(crate) fn end(&mut self, record: &ContactRecord) {
        (self.id, self.conversation, self.account, self.customer) =
            (record.contact, record.conversation, record.account, record.customer);
        (self.queue, self.class) = (record.queue, record.class);
        // The record names whoever was offered the contact last, even if they did not accept it.
        if self.agent.is_none() && record.segments > 0 {
            self.agent = record.seat;
        }
        (self.began_at, self.requested_at, self.offered_at) = (record.began_at, record.requested_at, record.offered_at);
        // The record has a callback's first attempt, even if that reached nobody.
        (self.assigned_at, self.ended_at, self.exit) =
            (record.assigned_at.max(self.assigned_at), Some(record.ended_at), Some(record.exit));
        (self.offers, self.segments) = (record.offers, record.segments);
    }

    pub(crate) fn values(&self, tenant: TenantId) -> Vec<Value> {
        params![
            tenant.0,
            self.id.0,
            conversation_text(self.conversation),
            customer_text(self.customer),
            self.account.0,
            self.queue.0,
            self.class.0,
            self.began_at,
            self.requested_at,
            self.offered_at,
            self.assigned_at,
            self.ended_at,
            self.exit.map_or("", Exit::slug),
            reason_of(self.exit),
            self.agent.0,
            u32::from(self.offers),
            u32::from(self.segments),
            self.transfers,
            self.talk.0,
            self.wrap_up.0,
            self.disposition.0,
            self.by_ai,
            self.by_human,
            self.is_waiting,
            self.last_segment,
            self.automation().unwrap_or_default(),
            self.ticket.map_or(0, |(kind, ..)| kind.0),
            self.ticket.map(|(_, due, _)| due),
            self.ticket.map(|(.., from)| conversation_text(from)).unwrap_or_default(),
            self.direction.slug(),
            self.reopens.0,
            self.is_call,
            self.is_closed_by_timer,
            self.needed_no_reply,
            self.starts_at,
        ]
    }

    pub(crate) fn read(row: &dyn Row) -> Self {
        Self {
            id: ContactId(row.int(0)),
            conversation: conversation_of(row.text(1)),
            customer: CustomerId(u64::from_str_radix(row.text(2), 16).unwrap_or(0)),
            account: AccountId(row.int(3) as u32),
            queue: QueueName(row.int(4)),
            class: ClassName(row.int(5)),
            began_at: Timestamp(row.int(6)),
            requested_at: row.time(7),
            offered_at: row.time(8),
            assigned_at: row.time(9),
            ended_at: row.time(10),
            exit: exit_of(row.text(11), row.int(12)),
            agent: SeatId(row.int(13)),
            offers: row.int(14) as u16,
            segments: row.int(15) as u16,
            transfers: row.int(16) as u32,
            talk: Millis(row.int(17)),
            wrap_up: Millis(row.int(18)),
            disposition: ReasonName(row.int(19)),
            by_ai: row.int(20) > 0,
            by_human: row.int(21) > 0,
            is_waiting: row.int(22) > 0,
            last_segment: row.int(23),
            ticket: row.time(26).map(|due| (ReasonName(row.int(25)), due, conversation_of(row.text(27)))),
            direction: direction_of(row.text(28)),
            reopens: ContactId(row.int(29)),
            is_call: row.int(30) > 0,
            is_closed_by_timer: row.int(31) > 0,
            needed_no_reply: row.int(32) > 0,
            starts_at: row.time(33),
            answers: answers_of(row, 34),
            returned_at: row.time(37),
        }
    }
}

/// One agent's part in a contact, from the offer to the end of the wrap-up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Segment {
    /// The contact.
    pub contact: ContactId,
    /// The number of the offer and of its claim.
    pub id: u64,
    /// The agent.
    pub agent: SeatId,
    /// The queue that it was offered from.
    pub queue: QueueName,
    /// `consult`, `conference`, `monitor`, `whisper` or `barge`; empty for the agent who has the contact.
    pub role: String,
    /// The offer.
    pub offered_at: Timestamp,
    /// Its acceptance.
    pub accepted_at: Option<Timestamp>,
    /// When the wrap-up began.
    pub ended_at: Option<Timestamp>,
    /// When the agent was free again.
    pub released_at: Option<Timestamp>,
    /// From acceptance to wrap-up, without the time for which it was parked.
    pub talk: Millis,
    /// `declined`, `missed`, `withdrawn`, `transferred` or `completed`; empty until then.
    pub outcome: String,
    /// The wrap-up code.
    pub disposition: ReasonName,
    pub(crate) account: AccountId,
    /// Since when talk time runs that is not in `talk` yet.
    pub(crate) active_since: Option<Timestamp>,
}

pub(crate) const SEGMENT: &str = "contact, id, agent, queue, account, role, offered_ms, accepted_ms, active_ms, ended_ms, released_ms, talk_ms, outcome, disposition";
pub(crate) static WRITE_SEGMENT: LazyLock<String> = LazyLock::new(|| upsert("segment", "contact, id", SEGMENT));

impl Segment {
    /// The length of a finished wrap-up.
    pub fn wrap_up(&self) -> Millis {
        self.released_at.zip(self.ended_at).map_or(Millis(0), |(released, ended)| released.since(ended))
    }

    pub(crate) fn values(&self, tenant: TenantId) -> Vec<Value> {
        params![
            tenant.0,
            self.contact.0,
            self.id,
            self.agent.0,
            self.queue.0,
            self.account.0,
            &*self.role,
            self.offered_at,
            self.accepted_at,
            self.active_since,
            self.ended_at,
            self.released_at,
            self.talk.0,
            &*self.outcome,
            self.disposition.0,
        ]
    }

    pub(crate) fn read(row: &dyn Row) -> Self {
        Self {
            contact: ContactId(row.int(0)),
            id: row.int(1),
            agent: SeatId(row.int(2)),
            queue: QueueName(row.int(3)),
            account: AccountId(row.int(4) as u32),
            role: row.text(5).to_owned(),
            offered_at: Timestamp(row.int(6)),
            accepted_at: row.time(7),
            active_since: row.time(8),
            ended_at: row.time(9),
            released_at: row.time(10),
            talk: Millis(row.int(11)),
            outcome: row.text(12).to_owned(),
            disposition: ReasonName(row.int(13)),
        }
    }
}

/// Why a contact entered a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cause {
    #[default]
    New,
    Transfer,
    /// Its agent signed out or had no room.
    Requeue,
    Reply,
    Snooze,
    Bounce,
    ThirdParty,
    Resumed,
    Outbound,
    Internal,
}

impl Cause {
    const ALL: [(Self, &'static str); 10] = [
        (Self::New, "new"),
        (Self::Transfer, "transfer"),
        (Self::Requeue, "requeue"),
        (Self::Reply, "reply"),
        (Self::Snooze, "snooze"),
        (Self::Bounce, "bounce"),
        (Self::ThirdParty, "third_party"),
        (Self::Resumed, "resumed"),
        (Self::Outbound, "outbound"),
        (Self::Internal, "internal"),
    ];

    pub fn slug(self) -> &'static str {
        Self::ALL[self as usize].1
    }

    pub fn of_wake(why: Wake) -> Self {
        match why {
            Wake::Reply => Self::Reply,
            Wake::ThirdParty => Self::ThirdParty,
            Wake::Bounce => Self::Bounce,
            Wake::Snooze => Self::Snooze,
            Wake::Resumed => Self::Resumed,
            _ => Self::Requeue,
        }
    }
}

/// One entry into a queue, up to the contact's next entry, pending time or end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stay {
    pub contact: ContactId,
    /// The transcript item that began it.
    pub n: u32,
    pub queue: QueueName,
    pub account: AccountId,
    pub cause: Cause,
    pub entered_at: Timestamp,
    pub accepted_at: Option<Timestamp>,
    pub ended_at: Option<Timestamp>,
    /// One of the constants below, or the contact's exit; empty while it lasts.
    pub result: String,
    pub agent: SeatId,
    pub is_ai: bool,
    /// The agent's segment, which has the handle time.
    pub segment: u64,
}

impl Stay {
    pub const TRANSFERRED: &'static str = "transferred";
    pub const REQUEUED: &'static str = "requeued";
    pub const PENDING: &'static str = "pending";
    /// It was routed to another queue while it waited.
    pub const MOVED: &'static str = "moved";
    pub const COLUMNS: &'static str =
        "contact, n, queue, account, cause, entered_ms, accepted_ms, ended_ms, result, agent, is_ai, segment";

    pub fn values(&self, tenant: TenantId) -> Vec<Value> {
        params![
            tenant.0,
            self.contact.0,
            self.n,
            self.queue.0,
            self.account.0,
            self.cause.slug(),
            self.entered_at,
            self.accepted_at,
            self.ended_at,
            &*self.result,
            self.agent.0,
            self.is_ai,
            self.segment,
        ]
    }

    pub fn read(row: &dyn Row) -> Self {
        Self {
            contact: ContactId(row.int(0)),
            n: row.int(1) as u32,
            queue: QueueName(row.int(2)),
            account: AccountId(row.int(3) as u32),
            cause: Cause::ALL.into_iter().find(|(_, name)| *name == row.text(4)).map_or(Cause::Requeue, |(cause, _)| cause),
            entered_at: Timestamp(row.int(5)),
            accepted_at: row.time(6),
            ended_at: row.time(7),
            result: row.text(8).to_owned(),
            agent: SeatId(row.int(9)),
            is_ai: row.int(10) > 0,
            segment: row.int(11),
        }
    }
}

/// What kind of body an item has. Each kind has its own retention.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Content {
    /// Text.
    Text,
    /// An attachment, or a whole e-mail.
    File,
    /// A recording or a voicemail.
    Recording,
}

impl Content {
    /// None for an item without a body.
    pub fn of(item: &Item) -> Option<Self> {
        match item {
            Item::Recording { .. } => Some(Self::Recording),
            item if item.is_file() => Some(Self::File),
            item => item.has_body().then_some(Self::Text),
        }
    }

    pub(crate) fn slug(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::File => "file",
            Self::Recording => "recording",
        }
    }
}

/// Who wrote a message; empty for any other item.
pub(crate) fn sender_of(item: &Item) -> &'static str {
    match item {
        Item::FromCustomer | Item::FileFromCustomer => "customer",
        Item::FromSeat { .. } | Item::FileFromSeat { .. } | Item::ToThirdParty { .. } => "agent",
        Item::FromThirdParty => "third_party",
        Item::Whispered { .. } => "internal",
        Item::Explained { .. } => "system",
        _ => "",
    }
}
