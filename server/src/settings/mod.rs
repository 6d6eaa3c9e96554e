//! One tree for settings from a TOML file, the environment or JSON, so that each type's reader is compiled once.
//!
//! A [`Setting`] knows its [`Source`], and so does the [`Fault`] of reading it. `reader` is the deserializer.

mod reader;
#[cfg(test)]
mod tests;

use serde::Deserialize;
use serde::de::{DeserializeOwned, Error as _};
use serde_json::Value as Json;
use std::sync::Arc;
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

/// The largest index in a variable's name. A list grows to it.
const INDEX_MAX: usize = 100_000;

/// A value or a key, with everything below it.
#[derive(Clone, Debug)]
pub(crate) struct Setting {
    value: Value,
    source: Source,
    typing: Typing,
}

#[derive(Clone, Debug)]
enum Value {
    Scalar(Scalar),
    /// An integer beyond TOML's range. No type takes it.
    TooLarge,
    Text(String),
    List(Vec<Setting>),
    Table(Vec<(Setting, Setting)>),
}

#[derive(Clone, Copy, Debug)]
enum Scalar {
    Null,
    Bool(bool),
    Signed(i64),
    Unsigned(u64),
    Float(f64),
}

/// Where a setting was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// At this offset, in bytes.
    File(usize),
    Variable(Arc<str>),
    Json,
}

/// Whether texts, numbers and booleans are converted to the type that is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Typing {
    Strict,
    Loose,
}

/// Why settings cannot be read. Boxed, because every reader passes it on at each field.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message)]
pub(crate) struct Fault(Box<Details>);

#[derive(Debug)]
struct Details {
    message: String,
    /// Each key has a dot before it.
    path: String,
    given_at: Option<Source>,
}

/// A part of a variable's name. A negative index counts from the end.
enum Step<'a> {
    Key(&'a str),
    Index(isize),
}

impl Fault {
    /// Such as `tenant[0].id`; empty for the whole.
    pub(crate) fn path(&self) -> &str {
        self.0.path.trim_start_matches('.')
    }

    pub(crate) fn given_at(&self) -> Option<&Source> {
        self.0.given_at.as_ref()
    }

    /// Blames a setting, unless one below it is at fault.
    pub(crate) fn of(mut self, setting: &Setting) -> Self {
        self.0.given_at.get_or_insert_with(|| setting.source.clone());
        self
    }

    fn under_key(mut self, key: &Setting) -> Self {
        self.0.path.insert_str(0, &format!(".{}", key.text()));
        self
    }

    fn under_index(mut self, index: usize) -> Self {
        self.0.path.insert_str(0, &format!("[{index}]"));
        self
    }
}

impl From<toml::de::Error> for Fault {
    fn from(error: toml::de::Error) -> Self {
        let mut fault = Self::custom(error.message());
        fault.0.given_at = error.span().map(|span| Source::File(span.start));
        fault
    }
}

impl Setting {
    pub(crate) fn parse_toml(text: &str, typing: Typing) -> Result<Self, Fault> {
        let document = DeTable::parse(text)?;
        Self::from_toml(Spanned::new(document.span(), DeValue::Table(document.into_inner())), typing)
    }

    fn from_toml(given: Spanned<DeValue<'_>>, typing: Typing) -> Result<Self, Fault> {
        let span = given.span();
        let source = Source::File(span.start);
        let value = match given.into_inner() {
            DeValue::Table(table) => {
                let mut entries = Vec::new();
                for (key, value) in table {
                    entries.push((Self::key(key.get_ref(), Source::File(key.span().start)), Self::from_toml(value, typing)?));
                }
                Value::Table(entries)
            }
            DeValue::Array(items) => {
                Value::List(items.into_iter().map(|item| Self::from_toml(item, typing)).collect::<Result<_, _>>()?)
            }
            DeValue::String(text) => Value::Text(text.into_owned()),
            DeValue::Boolean(is_so) => Value::Scalar(Scalar::Bool(is_so)),
            DeValue::Datetime(date) if typing == Typing::Loose => Value::Text(date.to_string()),
            // In the form that only TOML's own date type reads.
            DeValue::Datetime(date) => Self::convert_json(&serde_json::to_value(date).map_err(Fault::custom)?, &source).value,
            number @ DeValue::Integer(_) => {
                let number = i64::deserialize(ValueDeserializer::from(Spanned::new(span, number)));
                number.map(Scalar::Signed).map_or(Value::TooLarge, Value::Scalar)
            }
            number @ DeValue::Float(_) => {
                Value::Scalar(Scalar::Float(f64::deserialize(ValueDeserializer::from(Spanned::new(span, number)))?))
            }
        };
        Ok(Self { value, source, typing })
    }

    pub(crate) fn from_json(given: &Json) -> Self {
        Self::convert_json(given, &Source::Json)
    }

    fn convert_json(given: &Json, source: &Source) -> Self {
        let convert = |inner| Self::convert_json(inner, source);
        let value = match given {
            Json::Null => Value::Scalar(Scalar::Null),
            Json::Bool(is_so) => Value::Scalar(Scalar::Bool(*is_so)),
            Json::Number(number) => {
                let whole = number.as_u64().map(Scalar::Unsigned).or(number.as_i64().map(Scalar::Signed));
                Value::Scalar(whole.or(number.as_f64().map(Scalar::Float)).unwrap_or(Scalar::Null))
            }
            Json::String(text) => Value::Text(text.clone()),
            Json::Array(items) => Value::List(items.iter().map(convert).collect()),
            Json::Object(table) => {
                Value::Table(table.iter().map(|(key, value)| (Self::key(key, source.clone()), convert(value))).collect())
            }
        };
        Self { value, source: source.clone(), typing: Typing::Strict }
    }

    /// A key is always written as text, also where it stands for a number.
    fn key(name: &str, source: Source) -> Self {
        Self { value: Value::Text(name.to_owned()), source, typing: Typing::Loose }
    }

    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<T, Fault> {
        T::deserialize(self).map_err(|fault| fault.of(self))
    }

    /// Empty unless it is a text or a key.
    pub(crate) fn text(&self) -> &str {
        if let Value::Text(text) = &self.value { text } else { "" }
    }

    /// Empty unless it is a list.
    pub(crate) fn items(&self) -> &[Self] {
        if let Value::List(items) = &self.value { items } else { &[] }
    }

    /// Keys with their values. Empty unless it is a table.
    pub(crate) fn entries(&self) -> &[(Self, Self)] {
        if let Value::Table(entries) = &self.value { entries } else { &[] }
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Self> {
        self.entries().iter().find(|(key, _)| key.text() == name).map(|(_, value)| value)
    }

    /// Puts a variable's text at a path such as `log.level` or `tenant[0].cell`. A malformed path becomes one unknown key.
    pub(crate) fn set(&mut self, path: &str, variable: &str, text: &str) {
        let steps = steps(path).unwrap_or_else(|| vec![Step::Key(path)]);
        self.put(&steps, text, &Source::Variable(variable.into()));
    }

    /// Makes the tables and lists on the way, in place of whatever else is there.
    fn put(&mut self, steps: &[Step<'_>], text: &str, source: &Source) {
        let new = |value| Self { value, source: source.clone(), typing: Typing::Loose };
        let gap = || new(Value::Scalar(Scalar::Null));
        match (steps, &mut self.value) {
            ([], _) => *self = new(Value::Text(text.to_owned())),
            ([Step::Key(name), rest @ ..], Value::Table(entries)) => {
                let at = entries.iter().position(|(key, _)| key.text() == *name).unwrap_or(entries.len());
                if at == entries.len() {
                    entries.push((Self::key(name, source.clone()), gap()));
                }
                entries[at].1.put(rest, text, source);
            }
            ([Step::Index(index), rest @ ..], Value::List(items)) => {
                let distance = index.unsigned_abs();
                let at = if *index < 0 {
                    let lacking = distance.saturating_sub(items.len());
                    items.splice(0..0, std::iter::repeat_n(gap(), lacking));
                    items.len() - distance
                } else {
                    items.resize(items.len().max(distance + 1), gap());
                    distance
                };
                items[at].put(rest, text, source);
            }
            ([step, ..], _) => {
                *self = new(if matches!(step, Step::Key(_)) { Value::Table(Vec::new()) } else { Value::List(Vec::new()) });
                self.put(steps, text, source);
            }
        }
    }
}

fn steps(path: &str) -> Option<Vec<Step<'_>>> {
    let is_key = |key: &&str| !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    let mut steps = Vec::new();
    for part in path.split('.') {
        let mut pieces = part.split('[');
        steps.push(Step::Key(pieces.next().filter(is_key)?));
        for piece in pieces {
            let index = piece.strip_suffix(']')?.trim().parse::<isize>().ok();
            steps.push(Step::Index(index.filter(|index| index.unsigned_abs() <= INDEX_MAX)?));
        }
    }
    Some(steps)
}
