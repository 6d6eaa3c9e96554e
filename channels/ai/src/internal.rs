//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::answerer::Answerer;
pub use crate::answering::{Answer, Answering, Audience, FaqAnswer, Finding, Matching};
pub use crate::choices::{Choices, Chosen, OpenChoices, escape_markdown};
pub use crate::conversation_review::ConversationReview;
pub use crate::embedder::Embedder;
pub use crate::hooks::{ClassRules, Hooks};
pub use crate::jobs::PROPOSING;
pub use crate::letter::{asks_for_action, essence, has_several_matters, without_subject};
pub use crate::library::{InternalExcerpt, Library};
pub use crate::rim::hand_over_all;
pub use crate::services::{ArgumentInfo, LogNote, Note, Services, ToolInfo, ToolOutcome, ToolRequest};
pub use crate::writer::Writer;

/// The entries of all of an agent's FAQs.
pub fn faq_entries(faqs: &crate::Faqs) -> impl Iterator<Item = tidegate_answers::internal::EntryRef<'_>> {
    tidegate_answers::internal::entries(faqs.all())
}
