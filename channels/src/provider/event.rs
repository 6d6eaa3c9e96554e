//! What customers say through a provider, as data, and the ids that make a repeated callback the same event on any node.

use crate::ids;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::port::Undelivered;
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId};

/// One thing that a customer said or did.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// His thread on the account; see [`conversation`].
    pub conversation: ConversationId,
    /// Derived from the provider's own id; see [`id`].
    pub event: EventId,
    /// The customer, where a provable link is known.
    pub customer: CustomerId,
    /// When he said it, by the provider's clock, in seconds; 0 where the provider does not say.
    pub at_s: u64,
    /// What he wants to be called, where the provider says so.
    pub name: Option<String>,
    /// What.
    pub said: Said,
}

/// What a customer said.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Said {
    /// A text, not empty. Longer ones than an entry takes become several messages.
    Text(String),
    /// A file that lies at the provider and is copied before it is logged.
    Media {
        /// By what the provider knows it.
        key: String,
        /// What is logged in its place when it cannot be had in time.
        instead: String,
    },
    /// He left.
    Leave,
    /// Nothing of his: a message of ours that the provider had taken did not arrive after all.
    Undelivered {
        /// Its number in the transcript.
        n: u32,
        /// Why.
        why: Undelivered,
    },
}

impl Said {
    /// Whether he did something, and is there.
    pub fn is_there(&self) -> bool {
        !matches!(self, Self::Leave | Self::Undelivered { .. })
    }
}

/// The conversation of a customer, by the provider's id of him.
pub fn conversation(account: AccountId, peer: &str) -> ConversationId {
    tidegate_identity::provider_thread(account, peer)
}

/// An event, by the provider's own id of it: a repeated callback has the same, on any node.
pub fn id(account: AccountId, provider_id: &str) -> EventId {
    EventId(ids::derive("tidegate/provider/event/1", &[&account.0.to_le_bytes(), provider_id.as_bytes()]))
}

/// As [`id`], for a message: a provider may give the messages of two customers the same id.
pub(crate) fn id_in(conversation: ConversationId, provider_id: &str) -> EventId {
    EventId(ids::derive("tidegate/provider/event/2", &[&conversation.0.to_le_bytes(), provider_id.as_bytes()]))
}

/// An event that follows from another one: the later parts of a long text, a file that came late.
pub fn following(event: EventId, step: u32) -> EventId {
    if step == 0 {
        return event;
    }
    EventId(ids::derive("tidegate/provider/following/1", &[&event.0.to_le_bytes(), &step.to_le_bytes()]))
}

/// A text as bodies of messages. Empty ones become a visible nothing, because a body has at least one byte.
pub fn bodies(text: &str) -> Vec<&str> {
    if text.is_empty() { vec!["-"] } else { super::text::parts(text, BODY_BYTES_MAX) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Golden values: ids live in logs, so the derivation may never change unnoticed.
    #[test]
    fn ids_are_stable_and_apart() {
        let account = AccountId(7);
        let conversation = conversation(account, "oAbC");
        assert_eq!(format!("{:032x}", conversation.0), "2387f216871a3786368b0e89ade05af4");
        assert_ne!(conversation, super::conversation(AccountId(8), "oAbC"));
        let event = id(account, "1234567890123456");
        assert_eq!((following(event, 0), following(event, 1) == following(event, 2)), (event, false));
        assert_ne!(event, id(account, "1234567890123457"));
    }

    #[test]
    fn a_body_is_never_empty_nor_too_long() {
        assert_eq!(bodies(""), ["-"]);
        assert_eq!(bodies("你好"), ["你好"]);
        let long = "好".repeat(BODY_BYTES_MAX);
        let parts = bodies(&long);
        assert_eq!((parts.len(), parts.concat() == long), (4, true));
        assert!(parts.iter().all(|part| part.len() <= BODY_BYTES_MAX));
    }
}
