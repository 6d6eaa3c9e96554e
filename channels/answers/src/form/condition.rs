//! Answers as values, and the conditions over them. A running form and the check of its paths both decide with [`Facts`].

use super::definition::Rule;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// An answer, or a field of the tool's result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Value {
    Choice(String),
    YesNo(bool),
    Number(f64),
    /// As in ISO 8601.
    Date(String),
    Text(String),
    Reference(String),
    File,
    Skipped,
    /// A file was due on a channel that carries none.
    CannotSend,
    /// The question does not apply, or the result lacks the field.
    Absent,
}

// Numbers come from digits, so none is NaN.
impl Eq for Value {}

/// It holds if all of its tests do.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Condition {
    pub(super) field: Option<String>,
    pub(super) days_since: Option<String>,
    pub(super) is: Option<Words>,
    pub(super) is_not: Option<Words>,
    pub(super) at_least: Option<f64>,
    pub(super) at_most: Option<f64>,
    pub(super) above: Option<f64>,
    pub(super) below: Option<f64>,
    pub(super) given: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(from = "WrittenWords")]
pub(super) struct Words(pub(super) Vec<String>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a string, a number, true, false or a list of strings")]
enum WrittenWords {
    YesNo(bool),
    Number(f64),
    One(String),
    Several(Vec<String>),
}

/// What is known so far. No condition holds for a field that has not been reached.
pub(super) struct Facts<'a> {
    pub(super) values: BTreeMap<&'a str, Value>,
    pub(super) today: Date,
}

impl From<WrittenWords> for Words {
    fn from(written: WrittenWords) -> Self {
        Self(match written {
            WrittenWords::YesNo(is_yes) => vec![if is_yes { "yes" } else { "no" }.to_owned()],
            WrittenWords::Number(number) => vec![number.to_string()],
            WrittenWords::One(word) => vec![word],
            WrittenWords::Several(words) => words,
        })
    }
}

impl Value {
    pub(super) fn from_json(value: &serde_json::Value) -> Self {
        match value {
            serde_json::Value::Null => Self::Absent,
            serde_json::Value::Bool(is_yes) => Self::YesNo(*is_yes),
            serde_json::Value::String(text) => Self::Text(text.clone()),
            // As text, a long id keeps all its digits.
            other => Self::Text(other.to_string()),
        }
    }

    pub(super) fn to_json(&self) -> Option<serde_json::Value> {
        match self {
            Self::YesNo(is_yes) => Some((*is_yes).into()),
            // By way of text, so that a whole number has no fraction.
            Self::Number(number) => number.to_string().parse().ok(),
            other => other.word().map(|word| word.into_owned().into()),
        }
    }

    /// What `is` compares; none if nothing was given.
    pub(super) fn word(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::Choice(text) | Self::Date(text) | Self::Text(text) | Self::Reference(text) => Some(Cow::Borrowed(text.as_str())),
            Self::YesNo(true) | Self::File => Some(Cow::Borrowed("yes")),
            Self::YesNo(false) => Some(Cow::Borrowed("no")),
            Self::Number(number) => Some(Cow::Owned(number.to_string())),
            Self::Skipped | Self::CannotSend | Self::Absent => None,
        }
    }
}

impl Condition {
    pub(super) fn subject(&self) -> &str {
        self.field.as_deref().or(self.days_since.as_deref()).unwrap_or_default()
    }

    pub(super) fn words(&self) -> impl Iterator<Item = &String> {
        self.is.iter().chain(&self.is_not).flat_map(|words| &words.0)
    }

    pub(super) fn bounds(&self) -> impl Iterator<Item = f64> {
        [self.at_least, self.at_most, self.above, self.below].into_iter().flatten()
    }

    pub(super) fn holds_for(&self, value: &Value, today: Date) -> bool {
        let Some(word) = value.word() else { return self.given == Some(false) };
        let is_among = |words: &Words| words.0.iter().any(|one| one.eq_ignore_ascii_case(&word));
        let number = || -> Option<f64> {
            if self.days_since.is_none() {
                return word.trim().parse().ok();
            }
            let date: Date = word.get(..10)?.parse().ok()?;
            Some(f64::from(today.since(date).ok()?.get_days()))
        };
        let is_within = |number: f64| {
            self.at_least.is_none_or(|bound| number >= bound)
                && self.at_most.is_none_or(|bound| number <= bound)
                && self.above.is_none_or(|bound| number > bound)
                && self.below.is_none_or(|bound| number < bound)
        };
        self.given != Some(false)
            && self.is.as_ref().is_none_or(is_among)
            && !self.is_not.as_ref().is_some_and(is_among)
            && (self.bounds().next().is_none() || number().is_some_and(is_within))
    }
}

impl Facts<'_> {
    pub(super) fn meet(&self, conditions: &[Condition]) -> bool {
        conditions.iter().all(|one| self.values.get(one.subject()).is_some_and(|value| one.holds_for(value, self.today)))
    }

    /// The first rule that ends the form at once.
    pub(super) fn early_rule(&self, rules: &[Rule]) -> Option<usize> {
        rules.iter().position(|rule| rule.at_once && self.meet(&rule.when))
    }

    /// The rule that decides after the last question.
    pub(super) fn final_rule(&self, rules: &[Rule]) -> Option<usize> {
        self.early_rule(rules).or_else(|| rules.iter().position(|rule| self.meet(&rule.when)))
    }
}
