//! Guided forms: questions in a fixed order, and rules that turn the answers into a queue, a class and a summary.
//!
//! [`Form::read`] checks a file, [`Form::start`] begins a form, and [`Forms::resume`] continues one from its [`State`]. No model
//! takes part, and the time is an argument.

mod check;
mod condition;
mod definition;
mod paths;
mod read;
mod run;
mod state;
mod wording;

pub use check::{FILE_BYTES_MAX, Finding};
pub use definition::Text;
pub use paths::Coverage;
pub use read::{after_marker, in_digits, read_choice, read_yes_no};
pub use state::{Context, Ending, Event, Outcome, Prompt, State, Step, Summary};

use crate::text::phrases::Phrases;
use definition::Definition;
use jiff::tz::TimeZone;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_model::QueueName;

/// A form that has passed its check.
#[derive(Debug)]
pub struct Form {
    name: String,
    source: String,
    definition: Definition,
    triggers: Phrases,
    danger: Phrases,
    zone: TimeZone,
    coverage: Coverage,
    warnings: Vec<Finding>,
}

/// The forms of one tenant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forms(BTreeMap<String, Arc<Form>>);

impl PartialEq for Form {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.source == other.source
    }
}

impl Eq for Form {}

impl Form {
    /// Its name among the tenant's forms.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What people call it.
    pub fn title(&self) -> &Text {
        &self.definition.title
    }

    /// The tool that it calls after the last question.
    pub fn tool(&self) -> Option<&str> {
        self.definition.tool.as_ref().map(|tool| tool.name.as_str())
    }

    /// The queues in which every contact starts with it.
    pub fn start_in(&self) -> &[String] {
        &self.definition.start_in
    }

    /// How many paths its check walked.
    pub fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// Its file as JSON, with every text by language.
    pub fn to_json(&self) -> serde_json::Value {
        definition::without_defaults(serde_json::to_value(&self.definition).unwrap_or_default())
    }
}

impl FromIterator<Arc<Form>> for Forms {
    fn from_iter<I: IntoIterator<Item = Arc<Form>>>(forms: I) -> Self {
        Self(forms.into_iter().map(|form| (form.name.clone(), form)).collect())
    }
}

impl Forms {
    /// The form of this name.
    pub fn get(&self, name: &str) -> Option<&Arc<Form>> {
        self.0.get(name)
    }

    /// All of them, by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Form>> {
        self.0.values()
    }

    /// The form that every contact of a queue starts with.
    pub fn for_queue(&self, queue: QueueName) -> Option<&Arc<Form>> {
        self.iter().find(|form| form.start_in().iter().any(|name| QueueName::of(name) == queue))
    }

    /// A form with one of its danger phrases in the message. Starting it with that message hands over at once.
    pub fn alarmed_by(&self, message: &str) -> Option<&Arc<Form>> {
        let parts = read::parts(message);
        self.iter().find(|form| read::has_danger(&form.danger, &parts))
    }

    /// The form that a message starts: by a danger phrase, or else by the longest trigger.
    pub fn started_by(&self, message: &str) -> Option<&Arc<Form>> {
        let parts = read::parts(message);
        let triggered = self.iter().filter_map(|form| Some((read::longest_stated(&form.triggers, &parts)?, form)));
        self.alarmed_by(message).or_else(|| triggered.max_by_key(|(length, _)| *length).map(|(_, form)| form))
    }

    /// Continues with the form as it is now. If it was deleted, a person gets the answers so far.
    pub fn resume(&self, state: &mut State, event: Event<'_>, context: Context) -> Step {
        match self.get(state.form()) {
            Some(form) => form.resume(state, event, context),
            None => run::without_form(state, event),
        }
    }
}
