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

pub use agents::Agents;
pub use built_in::{BuiltInModel, DOWNLOAD_BYTES, HUGGING_FACE, ModelSource, embedder_in, install_model};
pub use cards::{CardSettings, Cards, Rule as CardRule};
pub use config::{AiConfig, read_faq, read_faq_from};
pub use documents::{Text as DocumentText, read as read_document};
pub use learning::{Evidence, ReadEvidence};
pub use minds::answerer;
pub use model::{EmbeddingsConfig, Endpoint, ModelConfig};
pub use probe::{test as test_agent, test_models};
pub use replay::{Case, CaseReader, Comparison, Setup, decode_text, start as start_replay};
pub use seats::hand_over_removed;
pub use services::NodeServices;
pub use start_form::FormStarter;
pub use trust::{AiMode, TrustFile, by_symbol, named, names};
pub use verdicts::{Verdicts, VerdictsFeature};
pub use voice_messages::VoiceMessages;
