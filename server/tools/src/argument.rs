//! A tool's arguments: their types, and how a customer's answer or a model's value becomes one.

use super::consent::yes_or_no;
use super::text::{Language, ToolText, bare, narrow, one_line};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

const TEXT_CHARS_MAX: usize = 200;
const CODE_BYTES_MAX: usize = 64;
/// In a sentence, a shorter number is more likely a count than a code.
const FOUND_CODE_BYTES_MIN: usize = 4;

/// A value that a tool needs from the customer.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolArgument {
    /// Its name at the back end: letters, digits, _ and -.
    pub name: String,
    /// Its type.
    #[serde(rename = "type")]
    pub kind: ToolArgumentType,
    /// How the customer is asked for it.
    pub question: ToolText,
    /// What a `choice` offers: 2 to 10.
    #[serde(default)]
    pub option: Vec<ToolOption>,
}

/// The type of an argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ToolArgumentType {
    /// An order number or the like: up to 64 letters, digits, _ and -, with at least one digit.
    Code,
    /// One line of up to 200 characters.
    Text,
    /// A whole number, from 0.
    Integer,
    /// A day, with the year first. It is sent as `2026-11-05`.
    Date,
    /// Yes or no.
    Boolean,
    /// One of its options.
    Choice,
}

/// An option of a choice.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolOption {
    /// What the back end gets.
    pub(crate) value: String,
    /// What the customer reads.
    pub label: ToolText,
}

impl ToolArgument {
    /// The value in a message. A code is also found inside a sentence that has only one.
    pub fn read(&self, message: &str) -> Option<Value> {
        let short = bare(message);
        match self.kind {
            ToolArgumentType::Code => code(&narrow(message)).map(Value::from),
            ToolArgumentType::Text => {
                Some(one_line(message)).filter(|line| (1..=TEXT_CHARS_MAX).contains(&line.chars().count())).map(Value::from)
            }
            ToolArgumentType::Integer => short.parse::<u32>().ok().map(Value::from),
            ToolArgumentType::Date => date(&short).map(|date| date.to_string().into()),
            ToolArgumentType::Boolean => yes_or_no(message).or(short.parse::<bool>().ok()).map(Value::from),
            ToolArgumentType::Choice => {
                let is_named =
                    |one: &&ToolOption| [&one.value, &one.label.en, &one.label.zh].iter().any(|name| bare(name) == short);
                let exact = self.option.iter().find(|one| one.value == message);
                exact.or_else(|| self.option.iter().find(is_named)).map(|one| one.value.as_str().into())
            }
        }
    }

    /// The same for a value from a model, a form or a desk.
    pub(crate) fn accept(&self, value: &Value) -> Option<Value> {
        self.read(&scalar(value)?)
    }

    /// An accepted value as the customer reads it.
    pub(super) fn show(&self, value: &Value, language: Language) -> String {
        match self.option.iter().find(|one| *value == one.value) {
            Some(option) => option.label.get(language).to_owned(),
            None => shown(value, language).unwrap_or_default(),
        }
    }

    /// What an error says that it must be.
    pub(super) const fn expected(&self) -> &'static str {
        match self.kind {
            ToolArgumentType::Code => "one code of up to 64 letters, digits, _ and -, with at least one digit",
            ToolArgumentType::Text => "a text of 1 to 200 characters",
            ToolArgumentType::Integer => "a whole number from 0 to 4294967295",
            ToolArgumentType::Date => "a date such as 2026-11-05",
            ToolArgumentType::Boolean => "true or false",
            ToolArgumentType::Choice => "one of its options",
        }
    }

    /// Its JSON Schema, for a model.
    pub(super) fn schema(&self) -> Value {
        let mut schema = match self.kind {
            ToolArgumentType::Integer => json!({ "type": "integer" }),
            ToolArgumentType::Boolean => json!({ "type": "boolean" }),
            ToolArgumentType::Choice => {
                json!({ "type": "string", "enum": Vec::from_iter(self.option.iter().map(|one| &one.value)) })
            }
            _ => json!({ "type": "string" }),
        };
        let (question, expected) = (&self.question.en, self.expected());
        schema["description"] = format!("{question} Give {expected}. Leave it out unless the customer has said it.").into();
        schema
    }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

/// A value as one line. An object has none, so that only the members that are listed get through.
pub(super) fn shown(value: &Value, language: Language) -> Option<String> {
    match value {
        Value::Null => Some("–".into()),
        Value::Bool(true) => Some(language.pick("yes", "是").into()),
        Value::Bool(false) => Some(language.pick("no", "否").into()),
        Value::Array(all) => Some(one_line(&all.iter().map(scalar).collect::<Option<Vec<_>>>()?.join(language.pick(", ", "、")))),
        other => scalar(other).map(|text| one_line(&text)),
    }
}

fn code(message: &str) -> Option<&str> {
    let whole = message.trim_matches(|c: char| !c.is_alphanumeric());
    let words = whole.split(|c: char| !(c.is_ascii_alphanumeric() || "_-".contains(c))).map(|word| word.trim_matches(['_', '-']));
    let is_code =
        |word: &&str| word.contains(|c: char| c.is_ascii_digit()) && (word.len() >= FOUND_CODE_BYTES_MIN || *word == whole);
    let mut codes = words.filter(is_code);
    let first = codes.next()?;
    (first.len() <= CODE_BYTES_MAX && codes.all(|other| other == first)).then_some(first)
}

fn date(text: &str) -> Option<jiff::civil::Date> {
    let parts: Vec<_> = text.trim_end_matches(['日', '号']).split(['-', '/', '.', '年', '月']).map(str::trim).collect();
    let [year, month, day] = parts[..] else { return None };
    jiff::civil::Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok().filter(|_| year.len() == 4)
}

#[cfg(test)]
mod tests {
    use super::ToolArgumentType::{Boolean, Choice, Code, Date, Integer, Text};
    use super::*;

    #[test]
    fn answers_are_read_as_people_write_them() {
        for (kind, message, expected) in [
            (Code, "Where are my 2 cups, order #A-1001?", json!("A-1001")),
            (Code, "订单Ａ１００１到哪了", json!("A1001")),
            (Code, "#17", json!("17")),
            (Code, "A1001 or A1002", Value::Null),
            (Code, "dunno", Value::Null),
            (Text, " 1 Mill\r\nLane\u{202e} ", json!("1 Mill Lane")),
            (Integer, "１２。", json!(12)),
            (Integer, "-3", Value::Null),
            (Date, "2026年11月5日", json!("2026-11-05")),
            (Date, "5/11/26", Value::Null),
            (Date, "2026-02-30", Value::Null),
            (Boolean, "不用了", json!(false)),
            (Choice, "too SMALL!", json!("size")),
            (Choice, "ugly", Value::Null),
        ] {
            let option = vec![ToolOption { value: "size".into(), label: ToolText { en: "Too small".into(), zh: "太小".into() } }];
            let argument = ToolArgument { name: "a".into(), kind, question: ToolText::default(), option };
            assert_eq!(argument.read(message).unwrap_or_default(), expected, "{message}");
            assert_eq!(argument.accept(&expected).unwrap_or_default(), expected, "{message}");
        }
    }
}
