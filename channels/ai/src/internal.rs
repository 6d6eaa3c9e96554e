//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::conversation_review::ConversationReview;
use crate::machine::AiAgent;
use crate::rim::{self, AiError, Ports};
use std::sync::Arc;
use tidegate_model::QueueName;
use tidegate_model::port::PortError;
use tokio::sync::watch;

pub use crate::answerer::Answerer;
pub use crate::answering::{Answer, Answering, Audience, FaqAnswer, Finding, Matching, PlainMind};
pub use crate::choices::{Choices, Chosen, OpenChoices, escape_markdown};
pub use crate::embedder::Embedder;
pub use crate::hooks::{ClassRules, Hooks};
pub use crate::jobs::PROPOSING;
pub use crate::letter::{asks_for_action, essence, has_several_matters, without_subject};
pub use crate::library::{InternalExcerpt, Library};
pub use crate::services::{ArgumentInfo, LogNote, Note, Services, ToolInfo, ToolOutcome, ToolRequest};
pub use crate::writer::Writer;

/// Like [`rim::serve`], for an agent whose settings change while it serves.
///
/// # Errors
/// [`AiError`].
pub async fn serve_within(
    ports: Ports,
    agent: watch::Receiver<AiAgent>,
    mind: Arc<dyn Answering>,
    hooks: Arc<dyn Hooks>,
    until: impl Future<Output = ()>,
) -> Result<(), AiError> {
    rim::run(ports, agent, mind, Some(hooks), until).await
}

/// Moves the contacts of a seat that nobody serves any more to `people`, and signs it out. `ports.run` must be new.
///
/// # Errors
/// The router took no command.
pub async fn hand_over_all(ports: &Ports, people: QueueName, log: &LogNote) -> Result<(), PortError> {
    rim::hand_over_all(ports, people, log).await
}

/// The entries of all of an agent's FAQs.
pub fn faq_entries(faqs: &crate::Faqs) -> impl Iterator<Item = tidegate_answers::internal::EntryRef<'_>> {
    tidegate_answers::internal::entries(faqs.all())
}
