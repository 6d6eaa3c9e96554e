//! The [`Assistant`] that drafts replies for agents, and what it is asked and told. [`crate::desk::hints`] exports these items.

use tidegate_model::port::BoxFuture;
use tidegate_model::{ConversationId, SeatId, TenantId};

/// An answer that the agent may send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    /// What would be said.
    pub text: String,
    /// Where it comes from, as the agent is told.
    pub source: Option<String>,
}

/// What an agent is told beside a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hint {
    /// An answer.
    pub draft: Option<Draft>,
    /// What asks for care: `angry`, `unhappy`, or a topic such as `self_harm`.
    pub alert: Option<String>,
}

/// What became of a draft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Sent as it was.
    Sent,
    /// Corrected, and sent.
    Changed,
    /// Not wanted.
    Dismissed,
}

impl Verdict {
    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Sent => "sent",
            Self::Changed => "changed",
            Self::Dismissed => "dismissed",
        }
    }
}

/// An agent's judgement of a draft.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judged {
    /// The tenant.
    pub tenant: TenantId,
    /// Who judged.
    pub seat: SeatId,
    /// In which conversation.
    pub conversation: ConversationId,
    /// The message's number.
    pub n: u32,
    /// The draft.
    pub draft: Draft,
    /// What became of it.
    pub verdict: Verdict,
    /// The number of what was sent; nothing when it was dismissed.
    pub sent: Option<u32>,
}

/// A line of a conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Said {
    /// By the customer; otherwise by an agent or a machine.
    pub by_customer: bool,
    /// What, cut to some hundred letters.
    pub text: String,
}

/// Who helps agents.
pub trait Assistant: Send + Sync + 'static {
    /// What to tell beside a customer's message, with what was said before it; nothing for nothing.
    fn hint(&self, tenant: TenantId, question: &str, before: Vec<Said>) -> BoxFuture<Option<Hint>>;

    /// Sums up a contact for the agent who wraps it up; nothing where nobody can.
    fn summary(&self, tenant: TenantId, said: Vec<Said>) -> BoxFuture<Option<String>>;

    /// An agent judged a draft. Must not block.
    fn judged(&self, judged: Judged);
}
