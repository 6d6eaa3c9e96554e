//! Outputs of a tenant machine, drained by `poll_output` after every `handle`.
//!
//! Effects are rows that stay open in the state until an input closes them; notices to seats and transcript items are views,
//! resumed by number. Every output has one flat encoding ([`Output::fold`]) and the running digest of all outputs is the
//! definition of parity between the live node and the twin.

mod chain;
mod customer;
mod explained;
mod gravity;
mod handover;
mod item;
mod moved;
mod progress;
mod wake;

pub use chain::{Chain, Swift, Words};
pub use customer::CustomerChange;
pub use explained::About;
pub use gravity::Gravity;
pub use handover::{HandOver, HandOverReason};
pub use item::Item;
pub use moved::Moved;
pub use progress::{Progress, RequeueReason};
pub use wake::Wake;

use crate::ids::{AccountId, ClaimId, ContactId, ConversationId, CustomerId, EffectId, OfferId, SeatId, Seq};
use crate::name::{QueueName, ReasonName};
use crate::record::{ContactRecord, DecisionRecord};
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};

/// One output.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Output {
    /// The answer to the input at `seq`; kept with the idempotency key.
    Reply {
        /// The entry answered.
        seq: Seq,
        /// The answer.
        outcome: Outcome,
    },
    /// A numbered item of a conversation's transcript.
    Transcript {
        /// The conversation.
        conversation: ConversationId,
        /// Its number: gap-free from 1.
        n: u32,
        /// The entry that holds the body, for messages.
        seq: Seq,
        /// Log time.
        at: Timestamp,
        /// The seat serving the conversation, if any: its desk sees the item.
        seat: SeatId,
        /// What it is.
        item: Item,
    },
    /// Something a seat's desk must know.
    Seat {
        /// The seat.
        seat: SeatId,
        /// The notice.
        notice: SeatNotice,
    },
    /// An effect row was opened: somebody must act, and say how it went.
    EffectOpened {
        /// The row.
        id: EffectId,
        /// Log time after which an unanswered attempt is InDoubt.
        valid_until: Timestamp,
        /// What to do.
        effect: Effect,
    },
    /// An effect row was closed.
    EffectClosed {
        /// The row.
        id: EffectId,
    },
    /// An assignment decision with every term.
    Decision(DecisionRecord),
    /// A contact left, by exactly one exit.
    Contact(ContactRecord),
    /// A conversation was opened or closed: its live half may be started or stopped.
    Conversation {
        /// The conversation.
        conversation: ConversationId,
        /// The account it belongs to.
        account: AccountId,
        /// Which.
        life: Life,
    },
    /// A decision panicked; its contact is in the manual lane and everything else goes on.
    Poisoned {
        /// The entry.
        seq: Seq,
        /// The contact, when one is concerned.
        contact: ContactId,
    },
    /// A policy is active.
    PolicyActive {
        /// BLAKE3 of its text.
        hash: [u8; 32],
        /// Waiting contacts whose step vanished and was mapped to the nearest earlier one.
        steps_remapped: u32,
    },
    /// The digest asked for by a hash entry.
    Digest {
        /// The entry.
        seq: Seq,
        /// Chain over all records changed so far.
        state: u64,
        /// Chain over all outputs so far.
        outputs: u64,
    },
    /// The tenant has left this log, or come into it.
    Moved(Moved),
    /// Something happened to a contact that only events and views need.
    Progress {
        /// Its conversation.
        conversation: ConversationId,
        /// The contact.
        contact: ContactId,
        /// Log time.
        at: Timestamp,
        /// What happened.
        progress: Progress,
    },
    /// Something has happened to a customer outside the log.
    Customer {
        /// What.
        change: CustomerChange,
        /// Their id or their record's; none if a conversation is named.
        customer: CustomerId,
        /// The conversation that it is about, if any.
        conversation: ConversationId,
    },
}

/// A conversation's life.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Life {
    /// It is in the machine.
    Opened,
    /// It has left the machine.
    Closed,
}

/// The answer to an input.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Outcome {
    /// Taken; for messages the transcript number, for requests the contact.
    Done {
        /// The contact concerned.
        contact: ContactId,
        /// Transcript number given, or 0.
        n: u32,
    },
    /// The same event or command was taken before, with this answer.
    Duplicate {
        /// Transcript number given then, or 0.
        n: u32,
    },
    /// The same event or command was taken before, with another content.
    Conflict,
    /// Refused, by name.
    Refused(Refusal),
}

/// Why an input was refused. Nothing changed but a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Refusal {
    /// No such seat in the roster.
    UnknownSeat,
    /// No such account.
    UnknownAccount,
    /// No such queue in the active policy.
    UnknownQueue,
    /// No such class in the active policy.
    UnknownClass,
    /// No such conversation, or nothing open in it.
    NotOpen,
    /// The offer is gone: accepted elsewhere, expired, rescinded.
    OfferGone,
    /// The claim is not this seat's, or has ended.
    ClaimGone,
    /// The seat is not signed in.
    NotSignedIn,
    /// The contact is already open.
    AlreadyOpen,
    /// No policy is active.
    NoPolicy,
    /// A limit of the tenant is reached.
    Limit(LimitKind),
    /// The payload could not be read, or contradicts itself.
    Malformed,
    /// A rule of the policy refuses it.
    Rule(ReasonName),
    /// The deciding step panicked.
    Poisoned,
    /// The seat may not have this contact now: it lacks a skill or free units, or the contact does not wait.
    Unfit,
    /// A queue with waiting contacts is missing from the new policy, and no other replaces it.
    QueueInUse,
    /// Another cell decides for the tenant, or is about to: give the input there. Not even a counter has changed.
    Elsewhere,
    /// The customer is owed an answer, so a snooze needs a time.
    AnswerOwed,
    /// Only a person's written contact in an asynchronous queue can be snoozed.
    NotAsync,
    /// The conversation has changed since the caller read it.
    Changed,
    /// A reply would reach nobody.
    NoRecipient,
}

/// Which limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LimitKind {
    /// Conversations.
    Conversations,
    /// Waiting contacts.
    Tickets,
    /// Seats.
    Seats,
    /// Lanes.
    Lanes,
    /// Supply classes.
    Classes,
    /// Offers and claims.
    Engagements,
    /// Effect rows.
    Effects,
    /// Customers.
    Customers,
    /// Channel accounts.
    Accounts,
    /// The queue's own length.
    QueueLength,
    /// Inputs waiting for fuel.
    PendingInputs,
    /// Open orders.
    Orders,
    /// Conversations of one customer, or identities of one conversation.
    Links,
    /// Pending contacts.
    Pending,
    /// Outbound campaigns.
    Campaigns,
    /// Attempts of campaigns whose results are not stored yet.
    Attempts,
}

/// A notice to a seat's desk.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum SeatNotice {
    /// The seat's presence as the machine sees it.
    Presence {
        /// The state.
        presence: Presence,
    },
    /// An offer; accept or decline before the deadline.
    Offered {
        /// The offer.
        offer: OfferId,
        /// The contact.
        contact: ContactId,
        /// Its conversation.
        conversation: ConversationId,
        /// The queue it waited in.
        queue: QueueName,
        /// When the customer began to wait.
        waiting_since: Timestamp,
        /// Log time of expiry.
        deadline: Timestamp,
        /// Span from now to the deadline.
        timeout: Millis,
    },
    /// The offer is withdrawn.
    Rescinded {
        /// The offer.
        offer: OfferId,
        /// Why.
        why: Rescind,
    },
    /// The offer was accepted: the claim is this seat's.
    Assigned {
        /// The claim.
        claim: ClaimId,
        /// The contact.
        contact: ContactId,
        /// Its conversation.
        conversation: ConversationId,
    },
    /// The segment ended; wrap-up until the given time.
    WrapUp {
        /// The claim.
        claim: ClaimId,
        /// Log time at which it ends by itself.
        until: Timestamp,
    },
    /// The claim is over and its units are free.
    Released {
        /// The claim.
        claim: ClaimId,
    },
    /// The claim is parked: its units are free for others, and it stays the seat's.
    Parked {
        /// The claim.
        claim: ClaimId,
        /// Why.
        why: Parked,
    },
    /// A parked claim goes on.
    Resumed {
        /// The claim.
        claim: ClaimId,
    },
    /// The offer, or the claim that follows at once, is to take part in a contact that somebody else has.
    Invited {
        /// The offer; the claim has its number.
        offer: OfferId,
        /// Who invites; none for a supervisor who joins.
        by: SeatId,
        /// As what.
        role: Role,
    },
    /// A conversation in which the seat takes part has a new item.
    Heard {
        /// The conversation.
        conversation: ConversationId,
        /// The item's number.
        n: u32,
    },
    /// A conversation that the agent keeps without a claim has become pending, woken, ended or gone to somebody else.
    Assignment {
        /// The conversation.
        conversation: ConversationId,
    },
    /// The agent is away, or back.
    Away {
        /// Which.
        is_away: bool,
    },
    /// The router has restarted or changed its leader. This agent has no desk, and keeps their presence, offers and claims.
    Restored {
        /// For how long nothing was decided. The agent's deadlines are later by as much.
        gap: Millis,
    },
}

/// As what somebody takes part in a contact that another agent has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Role {
    /// A colleague who advises the agent; the customer does not notice.
    Consult,
    /// A colleague who speaks to the customer, too.
    Conference,
    /// A supervisor who listens.
    Monitor,
    /// A supervisor who speaks to the agent alone.
    Whisper,
    /// A supervisor who speaks to the customer.
    Barge,
}

impl Role {
    /// All of them.
    pub const ALL: [Self; 5] = [Self::Consult, Self::Conference, Self::Monitor, Self::Whisper, Self::Barge];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Consult => "consult",
            Self::Conference => "conference",
            Self::Monitor => "monitor",
            Self::Whisper => "whisper",
            Self::Barge => "barge",
        }
    }

    /// Whether the customer hears it, and hears of it.
    pub const fn is_open(self) -> bool {
        matches!(self, Self::Conference | Self::Barge)
    }
}

/// Why a claim is parked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Parked {
    /// Another contact came that goes first.
    Interrupted,
    /// The customer has been silent for long.
    Quiet,
}

impl Parked {
    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Interrupted => "interrupted",
            Self::Quiet => "quiet",
        }
    }
}

/// Why an offer was withdrawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Rescind {
    /// The customer left.
    CustomerLeft,
    /// Nobody answered in time.
    Expired,
    /// The router took it back: another agent accepted first, or the contact was changed or set aside after a fault.
    TimedOut,
    /// The seat signed out or its lease ended.
    SeatGone,
    /// The seat declined it.
    Declined,
}

/// Presence of a seat.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Presence {
    /// Not signed in.
    #[default]
    SignedOut,
    /// Takes contacts while units are free.
    Ready,
    /// Takes none.
    Paused {
        /// Why.
        reason: ReasonName,
    },
    /// Missed an offer; takes none until it says Ready.
    NotResponding,
}

/// What an effect row asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Effect {
    /// Show an offer to a seat; closed by its acceptance, decline, expiry or rescission.
    Offer {
        /// The seat.
        seat: SeatId,
        /// The offer.
        offer: OfferId,
        /// The contact.
        contact: ContactId,
        /// Its conversation.
        conversation: ConversationId,
    },
    /// Send transcript item `n` to the customer through the account's provider; closed by a result.
    Deliver {
        /// The account.
        account: AccountId,
        /// The conversation.
        conversation: ConversationId,
        /// The item.
        n: u32,
        /// The entry that holds the body.
        seq: Seq,
    },
}

impl Output {
    /// Adds this output to a digest: discriminant first, then every field in order of declaration.
    pub fn fold<W: Words>(&self, chain: &mut W) {
        match self {
            Self::Reply { seq, outcome } => {
                chain.word(1);
                chain.word(seq.0);
                outcome.fold(chain);
            }
            Self::Transcript { conversation, n, seq, at, seat, item } => {
                chain.word(2);
                chain.wide(conversation.0);
                chain.word(u64::from(*n));
                chain.word(seq.0);
                chain.word(at.0);
                chain.word(seat.0);
                item.fold(chain);
            }
            Self::Seat { seat, notice } => {
                chain.word(3);
                chain.word(seat.0);
                notice.fold(chain);
            }
            Self::EffectOpened { id, valid_until, effect } => {
                chain.word(4);
                chain.word(id.0);
                chain.word(valid_until.0);
                effect.fold(chain);
            }
            Self::EffectClosed { id } => {
                chain.word(5);
                chain.word(id.0);
            }
            Self::Decision(record) => {
                chain.word(6);
                record.fold(chain);
            }
            Self::Contact(record) => {
                chain.word(7);
                record.fold(chain);
            }
            Self::Conversation { conversation, account, life } => {
                chain.word(8);
                chain.wide(conversation.0);
                chain.word(u64::from(account.0));
                chain.word(*life as u64);
            }
            Self::Poisoned { seq, contact } => {
                chain.word(9);
                chain.word(seq.0);
                chain.word(contact.0);
            }
            Self::PolicyActive { hash, steps_remapped } => {
                chain.word(10);
                chain.bytes(hash);
                chain.word(u64::from(*steps_remapped));
            }
            Self::Digest { seq, state, outputs } => {
                chain.word(11);
                chain.word(seq.0);
                chain.word(*state);
                chain.word(*outputs);
            }
            Self::Progress { conversation, contact, at, progress } => {
                chain.word(13);
                chain.wide(conversation.0);
                chain.word(contact.0);
                chain.word(at.0);
                progress.fold(chain);
            }
            Self::Customer { change, customer, conversation } => {
                chain.word(14);
                chain.word(*change as u64);
                chain.word(customer.0);
                chain.wide(conversation.0);
            }
            Self::Moved(moved) => {
                chain.word(12);
                moved.fold(chain);
            }
        }
    }
}

impl Outcome {
    fn fold<W: Words>(self, chain: &mut W) {
        match self {
            Self::Done { contact, n } => {
                chain.word(1);
                chain.word(contact.0);
                chain.word(u64::from(n));
            }
            Self::Duplicate { n } => {
                chain.word(2);
                chain.word(u64::from(n));
            }
            Self::Conflict => chain.word(3),
            Self::Refused(refusal) => {
                chain.word(4);
                chain.word(refusal.code());
            }
        }
    }
}

impl Refusal {
    /// A stable number for digests and metrics.
    pub const fn code(self) -> u64 {
        match self {
            Self::UnknownSeat => 1,
            Self::UnknownAccount => 2,
            Self::UnknownQueue => 3,
            Self::UnknownClass => 4,
            Self::NotOpen => 5,
            Self::OfferGone => 6,
            Self::ClaimGone => 7,
            Self::NotSignedIn => 8,
            Self::AlreadyOpen => 9,
            Self::NoPolicy => 10,
            Self::Malformed => 11,
            Self::Poisoned => 12,
            Self::Unfit => 13,
            Self::QueueInUse => 14,
            Self::Elsewhere => 15,
            Self::AnswerOwed => 16,
            Self::NotAsync => 17,
            Self::Changed => 18,
            Self::NoRecipient => 19,
            Self::Limit(kind) => 0x100 + kind as u64,
            Self::Rule(reason) => reason.0 | (1 << 63),
        }
    }

    /// A short name for people, problem+json types and metric labels.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::UnknownSeat => "unknown-seat",
            Self::UnknownAccount => "unknown-account",
            Self::UnknownQueue => "unknown-queue",
            Self::UnknownClass => "unknown-class",
            Self::NotOpen => "not-open",
            Self::OfferGone => "offer-gone",
            Self::ClaimGone => "claim-gone",
            Self::NotSignedIn => "not-signed-in",
            Self::AlreadyOpen => "already-open",
            Self::NoPolicy => "no-policy",
            Self::Malformed => "malformed",
            Self::Poisoned => "poisoned",
            Self::Unfit => "unfit",
            Self::QueueInUse => "queue-in-use",
            Self::Elsewhere => "busy",
            Self::AnswerOwed => "answer-owed",
            Self::Changed => "changed",
            Self::NotAsync => "not-async",
            Self::NoRecipient => "no-recipient",
            Self::Limit(_) => "limit-reached",
            Self::Rule(_) => "refused-by-rule",
        }
    }
}

impl SeatNotice {
    fn fold<W: Words>(self, chain: &mut W) {
        match self {
            Self::Presence { presence } => {
                chain.word(1);
                chain.word(presence.code());
            }
            Self::Offered { offer, contact, conversation, queue, waiting_since, deadline, timeout } => {
                chain.word(2);
                chain.word(offer.0);
                chain.word(contact.0);
                chain.wide(conversation.0);
                chain.word(queue.0);
                chain.word(waiting_since.0);
                chain.word(deadline.0);
                chain.word(timeout.0);
            }
            Self::Rescinded { offer, why } => {
                chain.word(3);
                chain.word(offer.0);
                chain.word(why as u64);
            }
            Self::Assigned { claim, contact, conversation } => {
                chain.word(4);
                chain.word(claim.0);
                chain.word(contact.0);
                chain.wide(conversation.0);
            }
            Self::WrapUp { claim, until } => {
                chain.word(5);
                chain.word(claim.0);
                chain.word(until.0);
            }
            Self::Released { claim } => {
                chain.word(6);
                chain.word(claim.0);
            }
            Self::Parked { claim, why } => {
                chain.word(7);
                chain.word(claim.0);
                chain.word(why as u64);
            }
            Self::Resumed { claim } => {
                chain.word(8);
                chain.word(claim.0);
            }
            Self::Invited { offer, by, role } => {
                chain.word(9);
                chain.word(offer.0);
                chain.word(by.0);
                chain.word(role as u64);
            }
            Self::Heard { conversation, n } => {
                chain.word(10);
                chain.wide(conversation.0);
                chain.word(u64::from(n));
            }
            Self::Assignment { conversation } => {
                chain.word(11);
                chain.wide(conversation.0);
            }
            Self::Away { is_away } => chain.word(12 + u64::from(is_away)),
            Self::Restored { gap } => {
                chain.word(14);
                chain.word(gap.0);
            }
        }
    }
}

impl Presence {
    /// A stable number for digests: distinct states differ, pause reasons included.
    pub const fn code(self) -> u64 {
        match self {
            Self::SignedOut => 1,
            Self::Ready => 2,
            Self::Paused { reason } => reason.0 | (1 << 63),
            Self::NotResponding => 4,
        }
    }
}

impl Effect {
    /// Adds the row to a digest.
    pub fn fold<W: Words>(self, chain: &mut W) {
        match self {
            Self::Offer { seat, offer, contact, conversation } => {
                chain.word(1);
                chain.word(seat.0);
                chain.word(offer.0);
                chain.word(contact.0);
                chain.wide(conversation.0);
            }
            Self::Deliver { account, conversation, n, seq } => {
                chain.word(2);
                chain.word(u64::from(account.0));
                chain.wide(conversation.0);
                chain.word(u64::from(n));
                chain.word(seq.0);
            }
        }
    }
}
