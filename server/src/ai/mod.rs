//! What the AI agents of `tidegate-ai-agents` need from the node's log, and what the commands use of them.

pub(crate) mod evidence;
pub mod outcomes;

pub use tidegate_ai_agents::read_faq;

/// The file that says how far AI agents are trusted.
pub mod trust {
    pub use tidegate_ai_agents::{AiMode, TrustFile, by_symbol, named, names};
}
