//! [`Progress`]: how far a form or a tool's questions have come. It is logged before each message, and counts once that is sent.

use super::forms::ending_note;
use super::{Content, Deed, Message, Talk};
use crate::services::{Note, ToolRequest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_answers::Steering;
use tidegate_answers::form::{Ending, State};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::SeatAct;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::{HandOver, HandOverReason, Item};
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ClaimId, ClassName, QueueName};

/// It is stored, so a new field needs a default.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Progress {
    /// The customer's messages up to this number need no further reply.
    pub handled: u32,
    pub form: Option<State>,
    pub call: Option<Call>,
    /// Tool calls that were refused in a row.
    pub refusals: u8,
    /// The tool of the last read or refusal. A message that is only another code repeats it.
    pub last_read: Option<String>,
    /// Whether the open call's code was picked out of a sentence.
    pub has_guessed: bool,
    /// The form that ended last.
    pub ended: Option<String>,
    /// The hand-over that follows the message.
    pub route: Option<Route>,
}

/// A tool call that has not been made yet.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Call {
    pub request: ToolRequest,
    /// The argument that the customer was asked for; none once all are there.
    pub awaits: Option<String>,
    pub has_missed: bool,
}

/// Why and where a contact is handed over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Route {
    /// The name of a reason or a topic.
    pub reason: String,
    pub skill: Option<String>,
    pub queue: Option<String>,
    pub class: Option<String>,
    /// What the customer reads if the transfer succeeds.
    #[serde(skip)]
    pub promise: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Checkpoint {
    progress: Progress,
    /// No message follows, so it counts at once.
    is_silent: bool,
    about: Option<String>,
}

/// The newest progress in a conversation that no AI agent serves any more, with the number of its item.
#[derive(Debug, Default)]
pub(crate) struct LastProgress(Progress, u32);

impl LastProgress {
    pub(crate) fn read(&mut self, item: &TranscriptItem) {
        if matches!(item.item, Item::Began { .. } | Item::Transferred) {
            *self = Self::default();
        } else if matches!(item.item, Item::Annotated { kind: Annotation::Form })
            && let Ok(checkpoint) = serde_json::from_slice::<Checkpoint>(&item.body)
        {
            *self = Self(checkpoint.progress, item.n);
        }
    }

    /// The summary of a running form, and the queue and the class that its answers justify.
    pub(crate) fn leave(self) -> (Option<Note>, [Option<String>; 2]) {
        let Self(Progress { form, route, .. }, n) = self;
        let Some(state) = form else { return (None, route.map(|route| [route.queue, route.class]).unwrap_or_default()) };
        let outcome = state.unfinished(Ending::Interrupted, "");
        (Some(ending_note(state.form(), &outcome, n, n)), [outcome.queue, outcome.class])
    }
}

impl Route {
    pub(super) fn new(reason: &str, skill: Option<String>) -> Self {
        Self { reason: reason.to_owned(), skill, ..Self::default() }
    }

    /// The command that takes the contact to `queue`.
    pub(crate) fn act(&self, claim: ClaimId, queue: QueueName) -> SeatAct<'_> {
        let class = self.class.as_deref().map_or(ClassName::NONE, ClassName::of);
        let why = self.why();
        match &self.promise {
            Some(text) => SeatAct::HandOverWithMessage { claim, queue, class, why, body: text.as_bytes() },
            None => SeatAct::HandOverAs { claim, queue, class, why },
        }
    }

    /// Topics are counted together, and told apart by the skill.
    pub(crate) fn why(&self) -> HandOverReason {
        HandOverReason::of_slug(&self.reason).unwrap_or(HandOver::Topic.into())
    }
}

impl Talk {
    pub(super) fn note(&self, kind: Annotation, body: String) -> Note {
        Note { kind, body, occasion: self.n.max(self.own), based_on: self.answer, ending: None }
    }

    /// Conversations that never had a form or a tool need none.
    pub(super) fn checkpoint(&mut self, is_silent: bool) {
        if self.keeps_progress && self.services.is_some() {
            let body =
                |about: Option<&str>| json!({ "progress": self.progress, "is_silent": is_silent, "about": about }).to_string();
            let body = Some(body(self.about())).filter(|body| body.len() <= BODY_BYTES_MAX).unwrap_or_else(|| body(None));
            self.deeds.push_back(Deed::Note(self.note(Annotation::Form, body)));
        }
    }

    pub(super) fn read_annotation(&mut self, kind: Annotation, item: &TranscriptItem) {
        let body = || serde_json::from_slice::<Value>(&item.body).unwrap_or_default();
        match kind {
            Annotation::Mail => self.visitor.note(&String::from_utf8_lossy(&item.body)),
            Annotation::SignIn | Annotation::Verified => self.identity.push(item.clone()),
            Annotation::Fact => self.next_fact = serde_json::from_slice(&item.body).ok(),
            Annotation::ToolCall => self.has_tool_calls = true,
            Annotation::AiAnswered | Annotation::AiUnanswered if item.n > self.own => self.read_turn(item),
            Annotation::VoiceTranscript => self.read_transcript(item),
            Annotation::Picture if item.n > self.own => {
                let body = body();
                if let Some((n, text)) = body["of"].as_u64().zip(body["summary"]["en"].as_str()) {
                    self.set_description(n, text);
                }
            }
            Annotation::Form if item.n > self.own => {
                let body = body();
                if let Some(name) = body["start"].as_str() {
                    self.form_request = Some((name.to_owned(), item.n, item.at));
                } else if let Some(language) = body["language"].as_str() {
                    // A caller is asked before any word of theirs has shown a language.
                    self.language.is_line_chinese = language == "zh";
                } else if let Ok(checkpoint) = serde_json::from_value::<Checkpoint>(body) {
                    (self.keeps_progress, self.staged) = (true, None);
                    if checkpoint.is_silent { self.restore(checkpoint, false) } else { self.staged = Some(checkpoint) }
                }
            }
            _ => {}
        }
    }

    pub(super) fn set_description(&mut self, n: u64, text: &str) {
        if let Some(message) = self.heard.iter_mut().find(|message| u64::from(message.n) == n) {
            (message.text, message.content) = (text.to_owned(), Content::Description);
            let n = message.n;
            self.line(n, crate::mind::Speaker::Customer, text.to_owned());
        }
    }

    /// Takes over a turn of an earlier run, or of another seat.
    pub(super) fn restore(&mut self, Checkpoint { progress, about, .. }: Checkpoint, is_miss: bool) {
        while self.heard.front().is_some_and(|message| message.n <= progress.handled) {
            if self.is_guiding() { drop(self.pop()) } else { self.recall_answered(is_miss) }
        }
        self.begun().recall_topic(about);
        self.forms_run.extend(progress.form.iter().map(|state| state.form().to_owned()).chain(progress.ended.clone()));
        self.handing = progress.route.clone().map(Deed::HandOver).or(self.handing.take());
        (self.progress, self.form_due, self.greeting, self.is_back) = (progress, None, None, false);
    }

    /// Whether the customer's next message answers a question of a form or a tool.
    pub(super) const fn is_guiding(&self) -> bool {
        self.progress.form.is_some() || self.progress.call.is_some()
    }

    /// Whether the message was written before the open question was sent.
    pub(super) fn is_early(&self, message: &Message) -> bool {
        message.n < self.answer.max(self.sent)
    }

    /// A note was refused. A hand-over goes on without it; anything else could not be rebuilt.
    pub(crate) fn note_refused(&mut self) {
        (self.keeps_progress, self.logs_turns) = (false, false);
        if matches!(self.deeds.front(), Some(Deed::Note(Note { kind: Annotation::AiAnswered | Annotation::AiUnanswered, .. }))) {
            self.deeds.pop_front();
        } else if self.deeds.iter().any(|deed| matches!(deed, Deed::HandOver(_))) {
            self.deeds.retain(|deed| !matches!(deed, Deed::Note(_)));
        } else {
            self.deeds.clear();
            self.hand_over(HandOver::Failure.into());
        }
    }
}
