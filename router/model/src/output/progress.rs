//! What happens to a contact that neither its transcript nor a seat's notices say. From version 8 of the deciding code.

use super::Words;
use crate::record::Direction;
use crate::task::Skills;
use crate::{AccountId, ClaimId, ClassName, ContactId, OfferId, QueueName, ReasonName, SeatId, Timestamp};
use serde::{Deserialize, Serialize};

/// See [`Output::Progress`](super::Output::Progress).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Progress {
    /// It has moved on to a later step of its queue.
    Escalated {
        /// The queue.
        queue: QueueName,
        /// The step, from 0.
        step: u8,
        /// The symbol of the step's name.
        name: u64,
    },
    /// Its routing or its data was changed. The fields are its routing from now on.
    Updated {
        /// Its account.
        account: AccountId,
        /// Its queue; none with a bot.
        queue: QueueName,
        /// Its class; none with a bot.
        class: ClassName,
        /// Its own skills.
        skills: Skills,
    },
    /// It follows a contact that has just ended, and takes over its routing. This comes before the contact is queued.
    FollowUp {
        /// Its account.
        account: AccountId,
        /// Its class.
        class: ClassName,
        /// The agent who had the earlier contact.
        seat: SeatId,
    },
    /// An agent declined it.
    Declined {
        /// Who.
        seat: SeatId,
        /// The offer.
        offer: OfferId,
        /// Why.
        reason: ReasonName,
    },
    /// An agent ended its wrap-up with a code.
    Disposition {
        /// Who.
        seat: SeatId,
        /// The claim.
        claim: ClaimId,
        /// The code.
        code: ReasonName,
    },
    /// A colleague accepted it first, so this offer is about to be withdrawn. From version 9 of the deciding code.
    OfferTaken {
        /// Who loses the offer.
        seat: SeatId,
        /// The offer.
        offer: OfferId,
    },
    /// What kind of contact has just begun; it follows [`Item::Began`](super::Item::Began). Left out for a written, inbound contact that
    /// reopens nothing. From version 10 of the deciding code.
    Opened {
        /// Who began it.
        direction: Direction,
        /// The ended contact whose matter it continues, if any.
        reopens: ContactId,
        /// Whether it began as a call. Its time with a bot is then time in a keypad menu.
        is_call: bool,
    },
    /// The customer was answered and wrote no more, so it is about to end as served. From version 10 of the deciding code.
    ClosedByTimer,
    /// The agent says that the customer's last messages need no reply, so it is about to end as served. From version 10.
    NoReplyNeeded,
    /// It enters its queue later. From version 10.
    Scheduled {
        /// The queue.
        queue: QueueName,
        /// When.
        starts_at: Timestamp,
    },
    /// It is taken from its agent, and is about to return to its queue. From version 10.
    Requeued {
        /// Who loses it.
        seat: SeatId,
        /// Their claim.
        claim: ClaimId,
        /// Why.
        why: RequeueReason,
    },
}

/// Why a contact was taken from its agent. The order is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RequeueReason {
    /// The agent signed out, or lost their access.
    SignedOut,
    /// The agent's connection was lost and did not return in time.
    Disconnected,
    /// The agent left it unattended for too long.
    Idle,
    /// The agent no longer has room for it.
    Capacity,
}

impl RequeueReason {
    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::SignedOut => "signed_out",
            Self::Disconnected => "disconnected",
            Self::Idle => "idle",
            Self::Capacity => "capacity",
        }
    }
}

impl Progress {
    pub(super) fn fold<W: Words>(&self, chain: &mut W) {
        let words = match *self {
            Self::Escalated { queue, step, name } => [1, queue.0, step.into(), name],
            Self::Updated { account, queue, class, .. } => [2, account.0.into(), queue.0, class.0],
            Self::FollowUp { account, class, seat } => [3, account.0.into(), class.0, seat.0],
            Self::Declined { seat, offer, reason } => [4, seat.0, offer.0, reason.0],
            Self::Disposition { seat, claim, code } => [5, seat.0, claim.0, code.0],
            Self::OfferTaken { seat, offer } => [6, seat.0, offer.0, 0],
            Self::Opened { direction, reopens, is_call } => [7, direction as u64, reopens.0, is_call.into()],
            Self::ClosedByTimer => [8, 0, 0, 0],
            Self::NoReplyNeeded => [9, 0, 0, 0],
            Self::Scheduled { queue, starts_at } => [10, queue.0, starts_at.0, 0],
            Self::Requeued { seat, claim, why } => [11, seat.0, claim.0, why as u64],
        };
        words.into_iter().for_each(|word| chain.word(word));
        if let Self::Updated { skills, .. } = self {
            skills.iter().flat_map(|(skill, level)| [skill.0, level.0.into()]).for_each(|word| chain.word(word));
        }
    }
}
