//! What goes into a running form and comes out of it, and the state that its caller stores in between.

use super::condition::Value;
use super::{read, wording};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const REMARKS_BYTES_MAX: usize = 700;
/// Remarks are shortened to this before the oldest is dropped.
const REMARK_BYTES_MIN: usize = 60;
/// Remarks and rows never make a state larger than this, which leaves room for a tool's arguments.
const ROOM_BYTES: usize = 2_400;

/// One customer's progress through a form. As JSON it fits into one item of a transcript.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub(super) form: String,
    pub(super) is_chinese: bool,
    /// By question, each with the fingerprint that the question had.
    pub(super) answers: BTreeMap<String, (u32, Value)>,
    pub(super) awaits: Awaits,
    /// Unreadable answers in a row.
    pub(super) misses: u8,
    pub(super) messages: u8,
    /// The queue and the class that the answers so far justify, for a hand-over without the form.
    #[serde(default)]
    pub(super) route: (Option<String>, Option<String>),
    #[serde(default)]
    pub(super) takes_digits: bool,
    #[serde(default)]
    pub(super) is_optional: bool,
    /// The customer's messages that were not just an answer.
    #[serde(default)]
    pub(super) remarks: Vec<String>,
    /// The summary's rows in English and Chinese, for a hand-over without the form. Empty if there is no room.
    #[serde(default)]
    pub(super) rows: [Vec<(String, String)>; 2],
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Awaits {
    Answer { question: String, fingerprint: u32 },
    Tool(String),
    Nothing,
}

/// When and where an event happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Context {
    /// Unix time, for answers such as "yesterday".
    pub now_ms: u64,
    /// Whether the questions are read aloud.
    pub is_spoken: bool,
    /// Whether the customer can send files.
    pub has_files: bool,
}

/// What happens to a running form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// The customer's own words, without quotations and signature.
    Message(&'a str),
    /// A file from the customer, with the words that came with it.
    File(&'a str),
    /// A file that the AI agent cannot read. It ends the form, unless that has asked for one.
    UnreadFile,
    /// The customer has been silent for too long.
    Silence,
    /// The AI agent must hand over for a reason outside the form.
    Interrupted,
    /// The fields of the tool's result.
    ToolResult(&'a serde_json::Map<String, serde_json::Value>),
    /// The tool failed or was refused, or its outcome is unknown.
    ToolFailed,
    /// The customer did not confirm the tool's action.
    ToolDeclined,
}

/// What the caller does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Send a question.
    Ask(Prompt),
    /// Call a tool, and report what came of it.
    CallTool {
        /// Its name.
        name: String,
        /// Its arguments. Those without an answer are left out.
        arguments: serde_json::Map<String, serde_json::Value>,
    },
    /// Nothing: the form is over, or waits for something else.
    Wait,
    /// The form ends.
    End(Outcome),
}

/// A question for the customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prompt {
    /// The whole message, with its numbered choices.
    pub text: String,
    /// The message without that list, to go above buttons.
    pub lead: String,
    /// The buttons. Both a label and its number, from 1, are read as that answer.
    pub choices: Vec<String>,
}

/// Why a form ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// A rule decided.
    Completed,
    /// A danger phrase of the form, or the topic danger.
    Danger,
    /// The topic self-harm.
    SelfHarm,
    /// The customer asked for a person.
    Person,
    /// Two answers in a row could not be read.
    Unreadable,
    /// The customer sent a file that a person must look at.
    File,
    /// The customer stopped answering.
    Silence,
    /// The customer sent too many messages.
    TooLong,
    /// The tool gave no result.
    ToolFailed,
    /// No rule covers the answers.
    NoRule,
    /// The form was deleted, or changed while its tool ran.
    Changed,
    /// The customer left the form.
    Cancelled,
    /// The AI agent handed over for a reason outside the form.
    Interrupted,
}

/// What staff read. Both languages together fit into one item of a transcript.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// In English.
    pub en: String,
    /// In Chinese.
    pub zh: String,
}

/// How a form ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Why.
    pub ending: Ending,
    /// The rule that applied, from 1.
    pub rule: Option<usize>,
    /// Whether a person takes over. If not, the AI agent goes on.
    pub hands_over: bool,
    /// None for the AI agent's usual queue of people.
    pub queue: Option<String>,
    /// None if the contact keeps its class.
    pub class: Option<String>,
    /// The whole last message to the customer.
    pub say: String,
    /// The result and the answers.
    pub summary: Summary,
}

impl State {
    /// The form's name.
    pub fn form(&self) -> &str {
        &self.form
    }

    /// Whether the customer is asked in Chinese.
    pub fn is_chinese(&self) -> bool {
        self.is_chinese
    }

    /// Whether [`Step::CallTool`] was given, and its result is still due.
    pub fn awaits_tool(&self) -> bool {
        matches!(self.awaits, Awaits::Tool(_))
    }

    /// Whether the open question asks for a number or a reference, which a caller can key in.
    pub fn awaits_digits(&self) -> bool {
        self.takes_digits && matches!(self.awaits, Awaits::Answer { .. })
    }

    /// Whether the open question can be skipped.
    pub fn can_skip(&self) -> bool {
        self.is_optional && matches!(self.awaits, Awaits::Answer { .. })
    }

    /// The answers so far as text, by question. Skipped questions are left out.
    pub fn answers(&self) -> BTreeMap<String, String> {
        self.answers.iter().filter_map(|(id, (_, value))| Some((id.clone(), value.word()?.into_owned()))).collect()
    }

    /// Keeps a message for the summary without reading it as an answer.
    pub fn remember(&mut self, text: &str) {
        let remark = wording::line(text, REMARKS_BYTES_MAX);
        if !remark.is_empty() && !read::is_greeting(text) && !self.remarks.contains(&remark) {
            self.remarks.push(remark);
            self.fit();
        }
    }

    /// Gives up the rows first, then the ends of long remarks, then the oldest remarks. An ellipsis shows each loss of words.
    pub(super) fn fit(&mut self) {
        if json_size(&*self) > ROOM_BYTES {
            self.rows = Default::default();
        }
        let room = ROOM_BYTES.saturating_sub(json_size(&*self) - json_size(&self.remarks)).min(REMARKS_BYTES_MAX);
        let mut width = REMARKS_BYTES_MAX;
        while json_size(&self.remarks) > room {
            if width > REMARK_BYTES_MIN {
                width = width * 7 / 8;
                self.remarks = self.remarks.iter().map(|remark| wording::line(remark, width)).collect();
            } else if let Some(oldest) = self.remarks.iter().position(|remark| remark != "…") {
                self.remarks.drain(..=oldest);
                self.remarks.insert(0, "…".to_owned());
            } else {
                break;
            }
        }
    }

    /// The hand-over for a caller that does not have the form. Its summary may name the questions by their ids.
    pub fn unfinished(&self, ending: Ending, last_message: &str) -> Outcome {
        let [en, zh] = [false, true].map(|is_chinese| wording::stored_summary(self, ending, last_message, is_chinese));
        let say = wording::standard_last_message(ending, self.is_chinese).to_owned();
        let (queue, class) = self.route.clone();
        Outcome { ending, rule: None, hands_over: true, queue, class, say, summary: Summary { en, zh } }
    }

    /// Whether the form has ended.
    pub fn is_over(&self) -> bool {
        self.awaits == Awaits::Nothing
    }
}

impl Ending {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Completed => "completed",
            Self::Danger => "danger",
            Self::SelfHarm => "self_harm",
            Self::Person => "person",
            Self::Unreadable => "unreadable",
            Self::File => "file",
            Self::Silence => "silence",
            Self::TooLong => "too_long",
            Self::ToolFailed => "tool_failed",
            Self::NoRule => "no_rule",
            Self::Changed => "changed",
            Self::Cancelled => "cancelled",
            Self::Interrupted => "interrupted",
        }
    }
}

fn json_size(value: &impl Serialize) -> usize {
    serde_json::to_vec(value).map_or(0, |json| json.len())
}
