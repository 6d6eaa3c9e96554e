//! [`Services`]: the forms, tools, files and annotations that a server provides to a seat.

use crate::answerer::Answerer;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::sync::Arc;
use tidegate_answers::form::{Ending, Forms};
use tidegate_model::ConversationId;
use tidegate_model::annotation::Annotation;
use tidegate_model::file::FileHash;
use tidegate_model::port::{BoxFuture, TranscriptItem};
use tidegate_model_client::tools::Toolbox;

/// An annotation to log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// Its kind.
    pub kind: Annotation,
    /// One JSON object.
    pub body: String,
    /// A note of one kind is logged once for each number. Endings are numbered apart.
    pub occasion: u32,
    /// An item whose erasure forbids it, because it may repeat what was erased; 0 for none.
    pub based_on: u32,
    /// How a form ended, if it records that.
    pub ending: Option<Ending>,
}

/// A tool, in the customer's language.
pub struct ToolInfo {
    /// Whether the customer must confirm it.
    pub is_write: bool,
    /// Whether it serves customers who are not verified.
    pub is_public: bool,
    /// In the order in which they are asked for.
    pub arguments: Vec<ArgumentInfo>,
}

type Reader = Box<dyn Fn(&str) -> Option<Value>>;

/// A value that a tool needs.
pub struct ArgumentInfo {
    /// Its name.
    pub name: String,
    /// How it is asked for.
    pub question: String,
    /// The labels of its buttons.
    pub options: Vec<String>,
    /// Whether it can be recognised inside a sentence.
    pub is_code: bool,
    /// Its value in a text.
    pub read: Reader,
}

/// One use of a tool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolRequest {
    /// The tool's name.
    pub tool: String,
    /// The arguments so far.
    pub arguments: Map<String, Value>,
    /// The number of the message that prompted it. The same number gives the same call.
    pub cause: u32,
}

/// What came of a tool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ToolOutcome {
    /// With a read's reply and the result's fields. The server itself tells the customer of a write.
    Done(Option<String>, Map<String, Value>),
    /// The server has asked the customer to confirm.
    Proposed,
    /// It waits for a supervisor, as the customer has been told.
    AwaitingApproval,
    /// It was not confirmed, as the customer has been told.
    Declined,
    /// With a sentence for the customer.
    Refused(String),
    /// A person must see to it.
    Failed,
}

/// Logs a note for a seat that has no [`Services`] any more.
pub type LogNote = dyn Fn(ConversationId, Note) -> BoxFuture<()> + Send + Sync;

/// One tenant's, for one seat.
pub trait Services: Send + Sync {
    /// The forms as they are now.
    fn forms(&self) -> Arc<Forms>;

    /// The team's own greeting in the customer's language, if it has set one.
    fn greeting(&self, is_chinese: bool) -> Option<String>;

    /// The tool of this name.
    fn tool(&self, name: &str, is_chinese: bool) -> Option<ToolInfo>;

    /// The tools that a language model may propose, if any.
    fn toolbox(&self) -> Option<Toolbox>;

    /// The agent's present knowledge and models.
    fn answerer(&self) -> BoxFuture<Option<Answerer>>;

    /// Whether these annotations show who the customer is. [`Self::start_tool`] checks again.
    fn is_verified(&self, annotations: &[TranscriptItem]) -> bool;

    /// Runs a read, or proposes a write.
    fn start_tool(&self, conversation: ConversationId, request: ToolRequest, is_chinese: bool) -> BoxFuture<ToolOutcome>;

    /// What came of the write that message `n` confirms or declines. None if it does neither.
    fn confirmation(&self, conversation: ConversationId, n: u32) -> BoxFuture<Option<ToolOutcome>>;

    /// The content of a picture, unless it is too large or cannot be read.
    fn picture(&self, file: FileHash) -> BoxFuture<Option<Vec<u8>>>;

    /// Whether the server logs a transcript of each voice message.
    fn transcribes(&self) -> bool;

    /// Returns the number of the note's item, or none if it is refused.
    fn log(&self, conversation: ConversationId, note: Note) -> BoxFuture<Option<u32>>;
}

impl std::fmt::Debug for dyn Services {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Services")
    }
}
