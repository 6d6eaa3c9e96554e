//! Calls in the log: what happens to a call ([`Call`]), and what its node needs to know of its contact ([`CallView`]).
//!
//! Audio never enters the log. A call belongs to the node that logged its start, until its end is logged. While it lasts, silence
//! does not end its contact.

use crate::ids::{AccountId, ContactId, ConversationId, NodeId, OfferId, SeatId};
use crate::output::Role;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// What happened to a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CallEvent {
    /// A call starts, and begins no contact. With a seat, it goes out to the customer. The text names the customer: see [`party`].
    Started,
    /// An agent dials out: as [`Self::Started`], with a new contact that is the agent's at once.
    Dialled,
    /// The customer answered an outgoing call.
    Answered,
    /// The call is over; its contact is not touched. The text is the cause.
    Ended,
    /// The agent's audio did not connect, or was lost. The contact returns to its place, and the agent gets no offers until ready.
    /// From version 10, it also applies to an agent who is only offered the contact.
    Unreachable,
    /// The customer is on hold.
    Held,
    /// The customer is no longer on hold.
    Resumed,
    /// The recording starts or resumes.
    RecordingStarted,
    /// The recording pauses.
    RecordingPaused,
    /// Transcribed speech of the seat, or without one of the customer. It becomes a message that is sent to nobody.
    Speech,
    /// An outside number is dialled, for a consultation, a transfer or an overflow. The text is the number.
    OutsideDialled,
    /// The outside number answered.
    OutsideAnswered,
    /// The outside party has left, or was not reached. The text is the cause.
    OutsideEnded,
    /// The caller has gone to the outside number in the text. An open contact ends: as served if a person has it, and otherwise
    /// as cancelled with the reason `forwarded`.
    Forwarded,
    /// A menu has collected digits, or asked a back end. The text has one `label: value` on each line, for agents.
    Collected,
    /// The call's recording could not be stored, in whole or in part.
    RecordingLost,
    /// The carrier failed before the customer's phone rang. The seat's callback is tried again later. At first, that costs none of its
    /// attempts.
    NotPlaced,
}

impl CallEvent {
    /// The place is the number in entries and indexes.
    pub const ALL: &[Self] = &[
        Self::Started,
        Self::Dialled,
        Self::Answered,
        Self::Ended,
        Self::Unreachable,
        Self::Held,
        Self::Resumed,
        Self::RecordingStarted,
        Self::RecordingPaused,
        Self::Speech,
        Self::OutsideDialled,
        Self::OutsideAnswered,
        Self::OutsideEnded,
        Self::Forwarded,
        Self::Collected,
        Self::RecordingLost,
        Self::NotPlaced,
    ];

    /// The first version of the deciding code that takes this event. Older nodes cannot read it, so check before logging one.
    pub const fn since(self) -> u32 {
        match self {
            Self::RecordingLost => crate::since::LOST_RECORDINGS,
            Self::NotPlaced => crate::since::UNPLACED_CALLBACKS,
            _ if self as u8 <= Self::Speech as u8 => crate::since::CALLS,
            _ => crate::since::CALL_DETAILS,
        }
    }

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Started => "started",
            Self::Dialled => "dialled",
            Self::Answered => "answered",
            Self::Ended => "ended",
            Self::Unreachable => "unreachable",
            Self::Held => "held",
            Self::Resumed => "resumed",
            Self::RecordingStarted => "recording_started",
            Self::RecordingPaused => "recording_paused",
            Self::Speech => "speech",
            Self::OutsideDialled => "outside_dialled",
            Self::OutsideAnswered => "outside_answered",
            Self::OutsideEnded => "outside_ended",
            Self::Forwarded => "forwarded",
            Self::Collected => "collected",
            Self::RecordingLost => "recording_lost",
            Self::NotPlaced => "not_placed",
        }
    }

    /// Whether a call starts with it.
    pub const fn starts(self) -> bool {
        matches!(self, Self::Started | Self::Dialled)
    }
}

/// A call's event inside an input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// What happened.
    pub event: CallEvent,
    /// The node that holds the call. An event from any other is refused, except speech.
    pub node: NodeId,
    /// The agent concerned, if any.
    pub seat: SeatId,
    /// UTF-8 text, which may be empty; never read by a decision.
    pub text: &'a [u8],
}

impl<'a> Call<'a> {
    /// An event.
    pub const fn new(event: CallEvent, node: NodeId, seat: SeatId, text: &'a [u8]) -> Self {
        Self { event, node, seat, text }
    }
}

/// The number and the display name in the text of a call's start, one on each line. Either may be empty. Neither is verified.
pub fn party(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// A conversation as the node of its call sees it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct CallView {
    /// The conversation.
    pub conversation: ConversationId,
    /// Its account.
    pub account: AccountId,
    /// Its newest transcript number.
    pub n: u32,
    /// The node that holds its call, if there is one.
    pub node: Option<NodeId>,
    /// Its open contact, if there is one.
    pub contact: ContactId,
    /// The contact has asked for an agent, and nobody has accepted it.
    pub is_waiting: bool,
    /// The customer asked to be called back.
    pub is_callback: bool,
    /// The agents who have the contact, are offered it, or take part.
    pub agents: Vec<CallAgent>,
    /// Whether the conversation is an attempt of an outbound campaign, whose result is not yet stored.
    pub is_campaign_attempt: bool,
}

/// An agent in a [`CallView`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct CallAgent {
    /// The agent's seat.
    pub seat: SeatId,
    /// The offer, which is also the number of the claim.
    pub offer: OfferId,
    /// Whether the offer was accepted.
    pub has_accepted: bool,
    /// None for the agent who has the contact.
    pub role: Option<Role>,
    /// Whether it is an AI agent.
    pub is_ai: bool,
}

impl CallView {
    /// The agent who serves the contact.
    pub fn owner(&self) -> Option<&CallAgent> {
        self.agents.iter().find(|agent| agent.has_accepted && agent.role.is_none())
    }

    /// An agent who has accepted, in any role.
    pub fn agent(&self, seat: SeatId) -> Option<&CallAgent> {
        self.agents.iter().find(|agent| agent.has_accepted && agent.seat == seat)
    }
}
