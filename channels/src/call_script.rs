//! What a campaign's calls say, and which keys they take: a [`CallScript`].

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const TEXT_BYTES_MAX: usize = 2_000;

/// What a campaign's calls say.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CallScript {
    /// The name of the organisation that calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub caller: Option<Audio>,
    /// The number that customers can call; defaults to the line's caller ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<String>,
    /// `en` or `zh`; defaults to the line's language.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// The recorded message, or what an AI call says before its questions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<Audio>,
    /// The guided form whose questions an AI call asks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub form: Option<String>,
    /// What to do when an answering machine picks up.
    pub on_machine: OnMachine,
    /// The message for answering machines; defaults to `message`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine_message: Option<Audio>,
    /// The key that reaches a person.
    pub person_key: char,
    /// The key that puts the number on the do-not-call list.
    pub opt_out_key: char,
}

/// Something to play.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CallAudio)]
pub enum Audio {
    /// A text for the line's speech service. It may quote the row's attributes.
    Text(String),
    /// The name of one of the line's recordings.
    Recording(String),
}

/// What a call does when an answering machine picks up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnMachine {
    /// Hang up.
    #[default]
    HangUp,
    /// Leave a message after the greeting.
    LeaveMessage,
    /// Do not detect machines: every answer counts as a person's.
    Connect,
}

impl Default for CallScript {
    fn default() -> Self {
        let (caller, number, language, message, form, on_machine, machine_message) = Default::default();
        Self { caller, number, language, message, form, on_machine, machine_message, person_key: '0', opt_out_key: '9' }
    }
}

impl CallScript {
    /// Its texts and recordings, each with its key.
    pub fn audio(&self) -> impl Iterator<Item = (&'static str, &Audio)> {
        let all = [("caller", &self.caller), ("message", &self.message), ("machine_message", &self.machine_message)];
        all.into_iter().filter_map(|(key, audio)| Some((key, audio.as_ref()?)))
    }

    /// The keys that are wrong on any line, each with what is expected.
    pub fn faults(&self) -> Vec<(&'static str, &'static str)> {
        let is_key = |key: char| key.is_ascii_digit() || key == '*';
        let is_number = |text: &str| {
            (1..=20).contains(&text.matches(|c: char| c.is_ascii_digit()).count())
                && text.len() <= 40
                && text.chars().all(|c| c.is_ascii_digit() || "+ -.()".contains(c))
        };
        let checks = [
            ("number", self.number.as_deref().is_none_or(is_number), "expected a telephone number"),
            ("language", matches!(self.language.as_deref(), None | Some("en" | "zh")), "expected en or zh"),
            ("person_key", is_key(self.person_key), "expected 0 to 9 or *"),
            ("opt_out_key", is_key(self.opt_out_key), "expected 0 to 9 or *"),
            ("opt_out_key", self.opt_out_key != self.person_key, "must differ from person_key"),
        ];
        let lengths = self.audio().map(|(key, Audio::Text(text) | Audio::Recording(text))| {
            (key, !text.trim().is_empty() && text.len() <= TEXT_BYTES_MAX, "expected 1 to 2,000 bytes")
        });
        checks.into_iter().chain(lengths).filter(|(_, holds, _)| !holds).map(|(key, _, expected)| (key, expected)).collect()
    }
}
