//! A node's AI agents, which are created, changed and deleted while it runs, and their help at the desk.
//!
//! What an agent says is decided in `tidegate-ai`. Here `agents` keeps the list, `seats` serves each agent where its cell is led,
//! `minds` learns the FAQs, `documents` reads files, and `beside` drafts replies for people from both.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod agents;
mod beside;
mod built_in;
mod cards;
mod config;
mod documents;
mod hand_over;
mod knowledge;
mod learning;
mod minds;
mod model;
mod probe;
mod replay;
mod seats;
mod services;
mod start_form;
mod trust;
mod upgrade;
mod verdicts;
mod voice_messages;

use agents::Agents;
use config::AiConfig;
use services::NodeServices;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::agents::Agents;
    pub use crate::built_in::{BuiltInModel, DOWNLOAD_BYTES, HUGGING_FACE, ModelSource, embedder_in, install_model};
    pub use crate::cards::{CardSettings, Cards, Rule as CardRule};
    pub use crate::config::{AiConfig, read_faq, read_faq_from};
    pub use crate::documents::{Text as DocumentText, read as read_document};
    pub use crate::learning::{Evidence, ReadEvidence};
    pub use crate::minds::answerer;
    pub use crate::model::{EmbeddingsConfig, Endpoint, ModelConfig};
    pub use crate::probe::{test as test_agent, test_models};
    pub use crate::replay::{Case, CaseReader, Comparison, Setup, decode_text, start as start_replay};
    pub use crate::seats::hand_over_removed;
    pub use crate::services::NodeServices;
    pub use crate::start_form::FormStarter;
    pub use crate::trust::{AiMode, TrustFile, by_symbol, named, names};
    pub use crate::verdicts::{Verdicts, VerdictsFeature};
    pub use crate::voice_messages::VoiceMessages;
}
