//! What a machine says when it leaves one log and when it comes into another.
//!
//! Whoever follows a log by its outputs has not heard what was opened in the one before, so that is told once more. None of it is news to a
//! customer or an agent.

use super::{Effect, Words};
use crate::ids::{ContactId, ConversationId, EffectId, OfferId};
use crate::time::Timestamp;

/// See the module head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moved {
    /// It decides nothing here any more; what is open is the next cell's.
    Left,
    /// It decides here from now on. What is open follows.
    Came,
    /// An offer or a claim that is open.
    Engagement {
        /// The offer; a claim has its number.
        offer: OfferId,
        /// Whether it was accepted.
        is_claim: bool,
        /// The contact.
        contact: ContactId,
        /// Its conversation.
        conversation: ConversationId,
    },
    /// An effect row that is open: whether it was tried before, nobody knows.
    Effect {
        /// The row.
        id: EffectId,
        /// Log time after which an unanswered attempt is InDoubt.
        valid_until: Timestamp,
        /// What to do.
        effect: Effect,
    },
}

impl Moved {
    pub(super) fn fold<W: Words>(self, chain: &mut W) {
        match self {
            Self::Left => chain.word(1),
            Self::Came => chain.word(2),
            Self::Engagement { offer, is_claim, contact, conversation } => {
                chain.word(3 + u64::from(is_claim));
                chain.word(offer.0);
                chain.word(contact.0);
                chain.wide(conversation.0);
            }
            Self::Effect { id, valid_until, effect } => {
                chain.word(5);
                chain.word(id.0);
                chain.word(valid_until.0);
                effect.fold(chain);
            }
        }
    }
}
