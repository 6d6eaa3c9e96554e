//! Records that outlive the machine's state: why a contact went where it went, and how it ended.
//!
//! A [`DecisionRecord`] carries every term of the winning score, so that an explanation never needs old code; a
//! [`ContactRecord`] carries the one exit of a contact. Metrics, live and simulated, are computed from these two and from
//! nothing else.

use crate::ids::{AccountId, ContactId, ConversationId, CustomerId, OfferId, SeatId, Seq};
use crate::name::{ClassName, QueueName, ReasonName};
use crate::output::{Chain, Words};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// The one way a contact left.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Exit {
    /// An agent served it to the end.
    Served,
    /// The customer left while waiting (or while an offer was out).
    AbandonedWaiting,
    /// The customer left while a bot (or a VRU) had it.
    AbandonedWithBot,
    /// The customer left in service, before the agent ended it.
    CustomerLeft,
    /// Its time was up.
    TimedOut,
    /// The offered callback was declined.
    CallbackDeclined,
    /// The callback reached nobody.
    CallbackNotReached,
    /// Refused by a rule or a limit.
    Refused(ReasonName),
    /// A fault of ours.
    Failed,
    /// The platform withdrew it, or an agent closed it for one of [`CANCELLED_BY_AGENT`]. It counts neither as abandoned nor
    /// towards the service level.
    Cancelled(ReasonName),
    /// The customer wrote, an agent had the contact, and it ended without a reply or a call. It counts against the service level.
    Missed,
    /// An outbound call reached nobody, for one of [`NOT_CONNECTED`] or by the result of a campaign's attempt.
    NotConnected(ReasonName),
    /// The caller hung up in a keypad menu. It counts towards no rate.
    AbandonedInMenu,
}

/// Why a call did not connect.
pub const NOT_CONNECTED: &[&str] = &["busy", "no_answer", "rejected", "invalid", "failed"];
/// Further reasons for which a campaign's contact is cancelled or not connected.
const ENDED_BY_CAMPAIGN: &[&str] = &["abandoned", "machine", "message_left", "lost", "skipped", "cancelled", "opted_out"];
/// Why an agent cancels a contact.
pub const CANCELLED_BY_AGENT: &[&str] = &["spam", "no_reply_needed", "merged"];
/// Why a contact is cancelled when its channel account is closed.
pub(crate) const ACCOUNT_CLOSED: &str = "account_closed";
/// Why a contact is cancelled when its caller is sent to an outside number.
pub(crate) const FORWARDED: &str = "forwarded";

/// The text of every reason that an exit may have without a policy or a platform naming it.
pub fn built_in_reasons() -> impl Iterator<Item = &'static str> {
    crate::hours::REASONS
        .into_iter()
        .chain(NOT_CONNECTED.iter().chain(CANCELLED_BY_AGENT).copied())
        .chain([ACCOUNT_CLOSED, FORWARDED])
        .chain(ENDED_BY_CAMPAIGN.iter().copied())
}

/// Who began a contact.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Direction {
    /// The customer, or a platform for them. Callbacks are inbound too.
    #[default]
    Inbound,
    /// An agent, by dialling or by starting an e-mail thread.
    Outbound,
    /// Neither: a reply bounced, a third party wrote, or an agent reopened the conversation.
    Internal,
}

impl Direction {
    /// All of them.
    pub const ALL: &[Self] = &[Self::Inbound, Self::Outbound, Self::Internal];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Inbound => "inbound",
            Self::Outbound => "outbound",
            Self::Internal => "internal",
        }
    }
}

impl Exit {
    /// Why it was refused, cancelled or not connected; none for any other exit.
    pub const fn reason(self) -> ReasonName {
        if let Self::Refused(reason) | Self::Cancelled(reason) | Self::NotConnected(reason) = self {
            reason
        } else {
            ReasonName::NONE
        }
    }

    /// The same exit with this reason, if it takes one.
    #[must_use]
    pub const fn with_reason(self, reason: ReasonName) -> Self {
        match self {
            Self::Refused(_) => Self::Refused(reason),
            Self::Cancelled(_) => Self::Cancelled(reason),
            Self::NotConnected(_) => Self::NotConnected(reason),
            other => other,
        }
    }

    /// A stable number for digests.
    pub const fn code(self) -> u64 {
        match self {
            Self::Served => 1,
            Self::AbandonedWaiting => 2,
            Self::AbandonedWithBot => 3,
            Self::CustomerLeft => 4,
            Self::TimedOut => 5,
            Self::CallbackDeclined => 6,
            Self::CallbackNotReached => 7,
            Self::Refused(reason) => reason.0 | (1 << 63),
            Self::Failed => 9,
            Self::Cancelled(reason) => reason.0 >> 2 | (1 << 62),
            Self::Missed => 10,
            Self::NotConnected(reason) => reason.0 >> 3 | (1 << 61),
            Self::AbandonedInMenu => 11,
        }
    }

    /// A short name for people and metric labels.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Served => "served",
            Self::AbandonedWaiting => "abandoned_waiting",
            Self::AbandonedWithBot => "abandoned_with_bot",
            Self::CustomerLeft => "customer_left",
            Self::TimedOut => "timed_out",
            Self::CallbackDeclined => "callback_declined",
            Self::CallbackNotReached => "callback_not_reached",
            Self::Refused(_) => "refused",
            Self::Failed => "failed",
            Self::Cancelled(_) => "cancelled",
            Self::Missed => "missed",
            Self::NotConnected(_) => "not_connected",
            Self::AbandonedInMenu => "abandoned_in_menu",
        }
    }
}

/// Which of the two faces of routing decided.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Face {
    /// A contact looked for a seat.
    SelectAgent,
    /// A seat looked for a contact.
    SelectContact,
    /// An agent chose the contact.
    Picked,
    /// A supervisor chose the pair.
    Assigned,
}

/// The terms of a score, each in milliseconds of virtual wait shifted left by 16. Their sum is the score.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Terms {
    /// Match of lane and supply class (skill levels).
    pub base: i64,
    /// Weight of the queue.
    pub queue: i64,
    /// Slope times virtual wait.
    pub wait: i64,
    /// Fairness: idle slope times idle time.
    pub idle: i64,
    /// Cost of the seat (subtracted: never positive for a positive cost).
    pub cost: i64,
    /// Preferred seat.
    pub affinity: i64,
    /// The overdue tier.
    pub overdue: i64,
}

impl Terms {
    /// The score. Cannot overflow within the bounds that a policy is validated against: seven terms of at most 2^58.
    pub const fn score(&self) -> i64 {
        self.base + self.queue + self.wait + self.idle + self.cost + self.affinity + self.overdue
    }
}

/// The best alternative that lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RunnerUp {
    /// The seat ([`Face::SelectAgent`]) or the contact ([`Face::SelectContact`]).
    pub id: u64,
    /// Its score.
    pub score: i64,
}

/// Why candidates were passed over, by count. Where a contact chose among more than 256 supply classes, the search may have looked
/// no further than the runner-up: then these are counts of the seats that it looked at.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Passed {
    /// The pair is excluded (declined or missed before).
    pub excluded: u32,
    /// Lanes or classes that were not eligible but not empty.
    pub ineligible: u32,
}

/// One assignment decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DecisionRecord {
    /// The entry that caused it.
    pub seq: Seq,
    /// Log time.
    pub at: Timestamp,
    /// Which face decided.
    pub face: Face,
    /// The contact.
    pub contact: ContactId,
    /// The seat.
    pub seat: SeatId,
    /// The offer made.
    pub offer: OfferId,
    /// The queue.
    pub queue: QueueName,
    /// The relaxation step the contact stood at.
    pub step: u8,
    /// The terms of the winner.
    pub terms: Terms,
    /// The best alternative.
    pub runner_up: Option<RunnerUp>,
    /// Heads compared; seats that could take the contact, where [`Passed`] counts seats.
    pub candidates: u32,
    /// Passed over.
    pub passed: Passed,
    /// First eight bytes of the active policy's hash.
    pub policy: u64,
    /// Version of the deciding code.
    pub version: u32,
}

impl DecisionRecord {
    /// Adds the record to a digest.
    pub fn fold<W: Words>(&self, chain: &mut W) {
        chain.word(self.seq.0);
        chain.word(self.at.0);
        chain.word(self.face as u64);
        chain.word(self.contact.0);
        chain.word(self.seat.0);
        chain.word(self.offer.0);
        chain.word(self.queue.0);
        chain.word(u64::from(self.step));
        let t = &self.terms;
        for term in [t.base, t.queue, t.wait, t.idle, t.cost, t.affinity, t.overdue] {
            chain.word(term as u64);
        }
        match self.runner_up {
            Some(other) => {
                chain.word(1);
                chain.word(other.id);
                chain.word(other.score as u64);
            }
            None => chain.word(0),
        }
        chain.word(u64::from(self.candidates));
        chain.word(u64::from(self.passed.excluded));
        chain.word(u64::from(self.passed.ineligible));
        chain.word(self.policy);
        chain.word(u64::from(self.version));
    }

    /// This record's own 64-bit digest, for comparing two runs decision by decision.
    pub fn digest(&self) -> u64 {
        let mut chain = Chain::default();
        self.fold(&mut chain);
        chain.0
    }
}

/// How a contact went, from its first event to its exit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ContactRecord {
    /// The contact.
    pub contact: ContactId,
    /// Its conversation.
    pub conversation: ConversationId,
    /// The account.
    pub account: AccountId,
    /// The customer, when known.
    pub customer: CustomerId,
    /// The queue it asked for (none if it never did).
    pub queue: QueueName,
    /// The priority class.
    pub class: ClassName,
    /// First event.
    pub began_at: Timestamp,
    /// When it first asked for an agent, if it did. Outbound and internal contacts never do.
    pub requested_at: Option<Timestamp>,
    /// First offer.
    pub offered_at: Option<Timestamp>,
    /// First acceptance.
    pub assigned_at: Option<Timestamp>,
    /// The exit.
    pub ended_at: Timestamp,
    /// How it left.
    pub exit: Exit,
    /// The last primary seat, if any.
    pub seat: SeatId,
    /// Offers made.
    pub offers: u16,
    /// Segments served.
    pub segments: u16,
}

impl ContactRecord {
    /// Adds the record to a digest.
    pub fn fold<W: Words>(&self, chain: &mut W) {
        chain.word(self.contact.0);
        chain.wide(self.conversation.0);
        chain.word(u64::from(self.account.0));
        chain.word(self.customer.0);
        chain.word(self.queue.0);
        chain.word(self.class.0);
        chain.word(self.began_at.0);
        for at in [self.requested_at, self.offered_at, self.assigned_at] {
            chain.word(at.map_or(u64::MAX, |t| t.0));
        }
        chain.word(self.ended_at.0);
        chain.word(self.exit.code());
        chain.word(self.seat.0);
        chain.word(u64::from(self.offers) << 16 | u64::from(self.segments));
    }
}
