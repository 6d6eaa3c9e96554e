//! What a chat's transcript records about replies by e-mail. Web chat and the mailbox meet only in these [`ChatNote`]s, so they hold
//! on every node and after a restart, and expire or are erased with the conversation.

use crate::ids::derive;
use serde::{Deserialize, Serialize};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{CustomerGrant, Ingress, PortError, TranscriptItem};
use tidegate_model::{EventId, Millis};

/// One note. `n` is the number of an agent's reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum ChatNote {
    /// The visitor's profile has an address. With it come their inbox's account, their verified id or 0, and their page's language.
    Reachable { account: u32, customer: u64, language: Option<String> },
    /// The visitor has seen everything up to `n`.
    Seen { n: u32 },
    /// An e-mail with the replies up to `n` is about to go to this address.
    Sending { n: u32, to: String },
    /// The mail server has taken it.
    Sent { n: u32, to: String },
    /// The replies up to `n` are not sent.
    NotSent { n: u32, why: Withheld },
    /// The visitor's e-mail with this key stands above.
    Answered { key: String },
    /// The recipient wants no more e-mail.
    Stopped,
    /// They have answered since.
    Resumed,
    /// The visitor had the transcript sent to this address.
    TranscriptSent { to: String },
}

/// Why replies do not go by e-mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Withheld {
    /// The recipient asked for no more.
    Stopped,
    /// The customer or the address is blocked.
    Blocked,
    /// The inbox's daily limit is used up.
    Limit,
    /// The address is not valid, or is a mailbox of the tenant.
    Address,
    /// The mail server refused it for good.
    Failed,
    /// The visitor has taken the address back, or has signed in and not given it again.
    NoAddress,
}

impl Withheld {
    pub(crate) const fn slug(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::Blocked => "blocked",
            Self::Limit => "limit",
            Self::Address => "address",
            Self::Failed => "failed",
            Self::NoAddress => "no_address",
        }
    }
}

impl ChatNote {
    /// The note that an item holds, if any.
    pub fn read(item: &TranscriptItem) -> Option<Self> {
        let is_note = item.item == Item::Annotated { kind: Annotation::Mail };
        serde_json::from_slice(item.body.strip_prefix(b"chat\t").filter(|_| is_note)?).ok()
    }

    /// Logs it, once for each `id`.
    ///
    /// # Errors
    /// It may not be durable, and can be logged again.
    pub async fn log(&self, ingress: &dyn Ingress, chat: &CustomerGrant, id: &[u8]) -> Result<(), PortError> {
        let CustomerGrant { tenant, account, conversation, customer } = *chat;
        // A search reads what follows the last tab.
        let body = format!("chat\t{}\t", serde_json::to_string(self).unwrap_or_default());
        let event = EventId(derive("tidegate/chat-mail/1", &[&conversation.0.to_le_bytes(), body.as_bytes(), id]));
        let act = InboundAct::Annotate { kind: Annotation::Mail, body: body.as_bytes() };
        match ingress.accept(tenant, Inbound { account, conversation, event, customer, known_n: 0, act }).await? {
            Outcome::Done { .. } | Outcome::Duplicate { .. } | Outcome::Conflict => Ok(()),
            _ => Err(PortError::Busy { retry_after: Millis(1_000) }),
        }
    }
}
