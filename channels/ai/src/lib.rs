//! An AI agent: a seat like any other to the router, and drafts for the people beside it.
//!
//! | module | for |
//! |---|---|
//! | [`mind`] | questions, the FAQs that answer them offline, and who may answer what |
//! | [`gate`] | how many questions may be asked at once, and whether any may be: limiter and breaker |
//! | [`machine`] | the seat without I/O: notices and items in, commands and questions out; `talk` is one conversation of it |
//! | [`explain`] | what a customer is told who asks about his own contact |
//! | [`overseer`] | conversations under review while they run |
//! | [`rim`] | moves them over the router's ports |
//!
//! A hand-over is a transfer: the contact keeps its seniority, the next agent reads a summary, and the customer is told. What was decided is
//! read back from the transcript, so a restart says nothing twice and forgets nobody. The crate refuses to know how customers reach it, what a
//! queue is, and every crate of the house but the model, the answers and the client of language models.
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

mod answerer;
mod answering;
mod choices;
mod conversation_review;
mod embedder;
pub mod explain;
pub mod gate;
mod grounding;
mod hooks;
mod jobs;
mod letter;
mod library;
pub mod machine;
pub mod mind;
pub mod overseer;
pub mod rim;
mod services;
mod talk;
mod writer;

pub use answerer::Answerer;
pub use answering::{Answer, Answering, Audience, FaqAnswer, Finding, Matching};
pub use choices::{Choices, Chosen, OpenChoices, escape_markdown};
pub use conversation_review::ConversationReview;
pub use embedder::Embedder;
pub use hooks::{ClassRules, Hooks};
pub use jobs::PROPOSING;
pub use letter::{asks_for_action, essence, has_several_matters, without_subject};
pub use library::{InternalExcerpt, Library};
pub use machine::AiAgent;
pub use mind::{Faqs, Learnt, Modes};
pub use rim::{AiError, Ports, serve};
pub use services::{ArgumentInfo, LogNote, Note, Services, ToolInfo, ToolOutcome, ToolRequest};
pub use writer::Writer;
