//! The keys of a form's file, as `docs/guides/forms.md` describes them.

use super::condition::Condition;
use crate::text::is_han;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// Begins the name of a field of the tool's result.
pub(super) const TOOL_PREFIX: &str = "tool.";

/// A text in English, in Chinese or in both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "WrittenText")]
pub struct Text {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) en: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) zh: String,
}

#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields, expecting = "expected a string, or a table with the strings en and zh")]
enum WrittenText {
    One(String),
    ByLanguage { en: Option<String>, zh: Option<String> },
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Definition {
    pub(super) title: Text,
    pub(super) notice: Text,
    pub(super) triggers: Vec<String>,
    pub(super) start_in: Vec<String>,
    pub(super) time_zone: Option<String>,
    pub(super) danger: Danger,
    pub(super) unfinished: Unfinished,
    #[serde(rename = "question")]
    pub(super) questions: Vec<Question>,
    pub(super) tool: Option<Tool>,
    #[serde(rename = "rule")]
    pub(super) rules: Vec<Rule>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Danger {
    pub(super) phrases: Vec<String>,
    pub(super) queue: Option<String>,
    pub(super) class: Option<String>,
    pub(super) say: Text,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Unfinished {
    pub(super) queue: Option<String>,
    pub(super) class: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Question {
    pub(super) id: String,
    #[serde(rename = "type")]
    pub(super) kind: Kind,
    pub(super) ask: Text,
    pub(super) label: Text,
    pub(super) when: Vec<Condition>,
    pub(super) optional: bool,
    pub(super) choices: Vec<Choice>,
    pub(super) min: Option<f64>,
    pub(super) max: Option<f64>,
    pub(super) unit: Option<Unit>,
    pub(super) dates: Option<Dates>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    Choice,
    YesNo,
    Number,
    Date,
    #[default]
    Text,
    /// An order number or the like, without the words around it.
    Reference,
    File,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Unit {
    Count,
    Celsius,
    Days,
    Years,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Dates {
    Past,
    Future,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Choice {
    pub(super) id: String,
    pub(super) label: Text,
    pub(super) phrases: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Tool {
    pub(super) name: String,
    pub(super) when: Vec<Condition>,
    pub(super) arguments: BTreeMap<String, String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Rule {
    pub(super) when: Vec<Condition>,
    pub(super) at_once: bool,
    /// The AI agent keeps the contact.
    pub(super) self_service: bool,
    pub(super) queue: Option<String>,
    pub(super) class: Option<String>,
    pub(super) summary: Text,
    pub(super) say: Text,
}

impl From<WrittenText> for Text {
    fn from(written: WrittenText) -> Self {
        let (en, zh) = match written {
            WrittenText::One(text) if text.chars().any(is_han) => (None, Some(text)),
            WrittenText::One(text) => (Some(text), None),
            WrittenText::ByLanguage { en, zh } => (en, zh),
        };
        let tidy = |text: Option<String>| text.unwrap_or_default().trim().replace("\r\n", "\n");
        Self { en: tidy(en), zh: tidy(zh) }
    }
}

impl Text {
    /// The text in this language, or else in the other.
    pub fn get(&self, is_chinese: bool) -> &str {
        if self.is_in_chinese(is_chinese) { &self.zh } else { &self.en }
    }

    pub(super) fn is_in_chinese(&self, wants_chinese: bool) -> bool {
        self.en.is_empty() || (wants_chinese && !self.zh.is_empty())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.en.is_empty() && self.zh.is_empty()
    }
}

impl Question {
    pub(super) fn takes_number(&self, number: f64) -> bool {
        self.min.is_none_or(|min| number >= min)
            && self.max.is_none_or(|max| number <= max)
            && (self.unit != Some(Unit::Count) || number.fract() == 0.0)
    }

    pub(super) fn takes_date(&self, date: Date, today: Date) -> bool {
        match self.dates {
            Some(Dates::Past) => date <= today,
            Some(Dates::Future) => date >= today,
            None => true,
        }
    }

    /// Changes when an answer could come to mean something else. It is FNV-1a, and is stored with each answer.
    pub(super) fn fingerprint(&self) -> u32 {
        let choices: Vec<_> = self.choices.iter().map(|choice| (&choice.id, &choice.label.en, &choice.label.zh)).collect();
        let meaning = (self.kind, &self.ask.en, &self.ask.zh, choices, self.min, self.max, self.unit, self.dates);
        let bytes = serde_json::to_vec(&meaning).unwrap_or_default();
        bytes.into_iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
    }
}

impl Choice {
    /// Everything that a customer may call it.
    pub(super) fn names(&self) -> Vec<&str> {
        let all = [&self.label.en, &self.label.zh].into_iter().chain(&self.phrases);
        all.map(String::as_str).filter(|name| !name.is_empty()).collect()
    }
}

impl Definition {
    pub(super) fn question(&self, id: &str) -> Option<&Question> {
        self.questions.iter().find(|question| question.id == id)
    }

    pub(super) fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let questions = self.questions.iter().flat_map(|question| &question.when);
        questions.chain(self.tool.iter().flat_map(|tool| &tool.when)).chain(self.rules.iter().flat_map(|rule| &rule.when))
    }
}

/// A definition as JSON, without the keys that its author left out.
pub(super) fn without_defaults(value: Json) -> Json {
    let is_set = |(key, value): &(String, Json)| match value {
        Json::Bool(is_on) => *is_on || key == "given",
        other => ![Json::Null, json!([]), json!({})].contains(other),
    };
    match value {
        Json::Object(keys) => keys.into_iter().map(|(key, value)| (key, without_defaults(value))).filter(is_set).collect(),
        Json::Array(values) => values.into_iter().map(without_defaults).collect(),
        other => other,
    }
}

/// Replaces each `{field}` of a template. What is put in is not searched again.
pub(super) fn fill(template: &str, mut value: impl FnMut(&str) -> String) -> String {
    let (mut filled, mut rest) = (String::new(), template);
    while let Some((before, from)) = rest.split_once('{')
        && let Some((field, after)) = from.split_once('}')
    {
        filled.push_str(before);
        filled.push_str(&value(field));
        rest = after;
    }
    filled + rest
}
