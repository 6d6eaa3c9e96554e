//! A strict reader of JSON bodies: every field by name, type and range; everything else refused by name.
//!
//! Depth and number of values are counted on the raw bytes, before anything is built, so a hostile body costs one pass.
//! Repeated keys are refused: two readers must never disagree about which one holds. Errors name the field as a JSON
//! pointer and, for an unknown one, the nearest that exists. It refuses to know what the fields mean.
//!
//! Drive it: [`Fields::read`], one method call for each field, then [`Fields::end`].

use crate::Problem;
use crate::json::{self, Json};
use serde_json::{Map, Number, Value};
use std::cell::RefCell;
use std::ops::RangeInclusive;

/// Deepest nesting of a body.
pub const DEPTH_MAX: usize = 8;
/// Most values (members and elements) of a body.
pub const VALUES_MAX: usize = 1_024;

/// The fields of one object.
#[derive(Debug)]
pub struct Fields {
    path: String,
    members: RefCell<Map<String, Value>>,
    asked: RefCell<Vec<&'static str>>,
}

impl Fields {
    /// Reads a body that must be one object.
    ///
    /// # Errors
    /// A [`Problem`] that says where the body stops being readable.
    pub fn read(bytes: &[u8]) -> Result<Self, Problem> {
        let read = Json::read(bytes, DEPTH_MAX, VALUES_MAX).map_err(|error| match error {
            json::Error::TooDeep(at) => Problem::of("too-deep", format!("nested deeper than {DEPTH_MAX} at byte {at}")),
            json::Error::TooMany(at) => {
                Problem::of("too-many-values", format!("more than {VALUES_MAX} values at byte {}", at.unwrap_or(bytes.len())))
            }
            json::Error::Invalid(error) => Problem::malformed(error.to_string()),
        });
        match read?.into() {
            Value::Object(members) => Ok(Self::of(String::new(), members)),
            other => Err(Problem::field("", format!("expected an object, found {}", kind(&other)))),
        }
    }

    fn of(path: String, members: Map<String, Value>) -> Self {
        Self { path, members: RefCell::new(members), asked: RefCell::default() }
    }

    fn pointer(&self, name: &str) -> String {
        format!("{}/{}", self.path, name.replace('~', "~0").replace('/', "~1"))
    }

    fn take(&self, name: &'static str) -> Option<Value> {
        self.asked.borrow_mut().push(name);
        self.members.borrow_mut().remove(name)
    }

    fn missing(&self, name: &str, expected: &str) -> Problem {
        Problem::field(self.pointer(name), format!("missing; expected {expected}"))
    }

    /// A text of `bytes` bytes.
    ///
    /// # Errors
    /// Missing, another type, out of range, or with control characters.
    pub fn text(&self, name: &'static str, bytes: RangeInclusive<usize>) -> Result<String, Problem> {
        let expected = format!("a string of {} to {} bytes", bytes.start(), bytes.end());
        match self.take(name) {
            None if bytes.contains(&0) => Ok(String::new()),
            None => Err(self.missing(name, &expected)),
            Some(value) => line(self.pointer(name), &expected, &bytes, value),
        }
    }

    /// As [`Self::text`], when it may be missing.
    ///
    /// # Errors
    /// As [`Self::text`], missing apart.
    pub fn optional_text(&self, name: &'static str, bytes: RangeInclusive<usize>) -> Result<Option<String>, Problem> {
        let expected = format!("a string of {} to {} bytes", bytes.start(), bytes.end());
        self.take(name).map(|value| line(self.pointer(name), &expected, &bytes, value)).transpose()
    }

    /// A text that people wrote: any characters.
    ///
    /// # Errors
    /// Missing, another type, or out of range.
    pub fn prose(&self, name: &'static str, bytes: RangeInclusive<usize>) -> Result<String, Problem> {
        let expected = format!("a string of {} to {} bytes", bytes.start(), bytes.end());
        match self.take(name) {
            None => Err(self.missing(name, &expected)),
            Some(Value::String(text)) => within(self.pointer(name), &expected, &bytes, text),
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected {expected}, found {}", kind(&other)))),
        }
    }

    /// Texts of one line; nothing when missing.
    ///
    /// # Errors
    /// Another type, too many, or one out of its range.
    pub fn texts(
        &self,
        name: &'static str,
        count_max: usize,
        bytes: RangeInclusive<usize>,
    ) -> Result<Option<Vec<String>>, Problem> {
        let expected = format!("a string of {} to {} bytes", bytes.start(), bytes.end());
        match self.take(name) {
            None => Ok(None),
            Some(Value::Array(values)) if values.len() <= count_max => {
                let pointer = |at| format!("{}/{at}", self.pointer(name));
                values
                    .into_iter()
                    .enumerate()
                    .map(|(at, value)| line(pointer(at), &expected, &bytes, value))
                    .collect::<Result<_, _>>()
                    .map(Some)
            }
            Some(Value::Array(values)) => {
                Err(Problem::field(self.pointer(name), format!("{} elements; at most {count_max} are allowed", values.len())))
            }
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected an array of strings, found {}", kind(&other)))),
        }
    }

    /// An id of 64 bits as decimal text, not 0; none when missing.
    ///
    /// # Errors
    /// Another type or form.
    pub fn opt_id(&self, name: &'static str) -> Result<Option<u64>, Problem> {
        let expected = "a non-zero id as a decimal string";
        match self.take(name) {
            None => Ok(None),
            Some(Value::String(text)) => match decimal(&text) {
                Some(id) => Ok(Some(id)),
                None => Err(Problem::field(self.pointer(name), format!("expected {expected}, found {:?}", shown(&text)))),
            },
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected {expected}, found {}", kind(&other)))),
        }
    }

    /// As [`Self::opt_id`], when it must be there.
    ///
    /// # Errors
    /// As [`Self::opt_id`], and missing.
    pub fn id(&self, name: &'static str) -> Result<u64, Problem> {
        self.opt_id(name)?.ok_or_else(|| self.missing(name, "an id as a decimal string"))
    }

    /// An object within this one.
    ///
    /// # Errors
    /// Missing or another type.
    pub fn object(&self, name: &'static str) -> Result<Self, Problem> {
        match self.take(name) {
            None => Err(self.missing(name, "an object")),
            Some(Value::Object(members)) => Ok(Self::of(self.pointer(name), members)),
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected an object, found {}", kind(&other)))),
        }
    }

    /// As [`Self::object`]; an empty one when missing.
    pub fn object_or_empty(&self, name: &'static str) -> Result<Self, Problem> {
        self.members.borrow_mut().entry(name).or_insert_with(|| Map::new().into());
        self.object(name)
    }

    /// As [`Self::prose`]; none when missing.
    pub fn optional_prose(&self, name: &'static str, bytes: RangeInclusive<usize>) -> Result<Option<String>, Problem> {
        if self.has(name) { self.prose(name, bytes).map(Some) } else { self.optional_text(name, bytes) }
    }

    /// Any value, null included.
    pub fn any(&self, name: &'static str) -> Result<Value, Problem> {
        self.take(name).ok_or_else(|| self.missing(name, "a value"))
    }

    /// A list of objects; empty when missing.
    pub fn objects(&self, name: &'static str, count_max: usize) -> Result<Vec<Self>, Problem> {
        let wrong = || Problem::field(self.pointer(name), format!("expected an array of at most {count_max} objects"));
        let object = |(at, value)| match value {
            Value::Object(members) => Ok(Self::of(format!("{}/{at}", self.pointer(name)), members)),
            _ => Err(wrong()),
        };
        match self.take(name) {
            None => Ok(Vec::new()),
            Some(Value::Array(values)) if values.len() <= count_max => values.into_iter().enumerate().map(object).collect(),
            Some(_) => Err(wrong()),
        }
    }

    /// Whether a field is there.
    pub fn has(&self, name: &str) -> bool {
        self.members.borrow().contains_key(name)
    }

    /// An integer; `default` when the field is missing and has one.
    ///
    /// # Errors
    /// Missing without default, another type (fractions included), or out of range.
    pub fn integer(&self, name: &'static str, range: RangeInclusive<i64>, default: Option<i64>) -> Result<i64, Problem> {
        let expected = format!("an integer from {} to {}", range.start(), range.end());
        match self.take(name) {
            None => default.ok_or_else(|| self.missing(name, &expected)),
            Some(Value::Number(number)) => match whole(&number) {
                Some(value) if range.contains(&value) => Ok(value),
                _ => Err(Problem::field(self.pointer(name), format!("{number}; expected {expected}"))),
            },
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected {expected}, found {}", kind(&other)))),
        }
    }

    /// One of some words.
    ///
    /// # Errors
    /// Missing without default, another type, or another word.
    pub fn word<T: Copy>(&self, name: &'static str, words: &[(&str, T)], default: Option<T>) -> Result<T, Problem> {
        let list = words.iter().map(|(word, _)| format!("{word:?}")).collect::<Vec<_>>().join(" or ");
        match self.take(name) {
            None => default.ok_or_else(|| self.missing(name, &list)),
            Some(Value::String(text)) => match words.iter().find(|(word, _)| *word == text) {
                Some((_, value)) => Ok(*value),
                None => Err(Problem::field(self.pointer(name), format!("expected {list}, found {:?}", shown(&text)))),
            },
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected {list}, found {}", kind(&other)))),
        }
    }

    /// An object of names and integers; empty when missing.
    ///
    /// # Errors
    /// Another type, too many, a name or value out of range.
    pub fn levels(
        &self,
        name: &'static str,
        count_max: usize,
        name_bytes_max: usize,
        range: RangeInclusive<i64>,
    ) -> Result<Vec<(String, i64)>, Problem> {
        let members = match self.take(name) {
            None => return Ok(Vec::new()),
            Some(Value::Object(members)) => members,
            Some(other) => {
                let detail = format!("expected an object of names and integers, found {}", kind(&other));
                return Err(Problem::field(self.pointer(name), detail));
            }
        };
        if members.len() > count_max {
            let detail = format!("{} members; at most {count_max} are allowed", members.len());
            return Err(Problem::field(self.pointer(name), detail));
        }
        let within = Self::of(self.pointer(name), Map::new());
        let mut levels = Vec::with_capacity(members.len());
        for (key, value) in members {
            let pointer = within.pointer(shown(&key));
            if key.is_empty() || key.len() > name_bytes_max {
                return Err(Problem::field(pointer, format!("a name of {} bytes; expected 1 to {name_bytes_max}", key.len())));
            }
            match value.as_number().and_then(whole) {
                Some(level) if range.contains(&level) => levels.push((key, level)),
                _ => {
                    let detail = format!("expected an integer from {} to {}, found {}", range.start(), range.end(), found(&value));
                    return Err(Problem::field(pointer, detail));
                }
            }
        }
        Ok(levels)
    }

    /// True or false, or missing.
    ///
    /// # Errors
    /// Another type.
    pub fn flag(&self, name: &'static str) -> Result<Option<bool>, Problem> {
        match self.take(name) {
            None => Ok(None),
            Some(Value::Bool(flag)) => Ok(Some(flag)),
            Some(other) => Err(Problem::field(self.pointer(name), format!("expected true or false, found {}", kind(&other)))),
        }
    }

    /// Refuses what was not asked for.
    ///
    /// # Errors
    /// The first unknown field, with the nearest known name.
    pub fn end(&self) -> Result<(), Problem> {
        let members = self.members.borrow();
        let Some(unknown) = members.keys().next() else { return Ok(()) };
        let asked = self.asked.borrow();
        let known = asked.join(", ");
        let detail = match json::nearest(unknown, &asked) {
            Some(near) => format!("unknown field; did you mean {near:?}? Valid fields: {known}"),
            None => format!("unknown field; valid fields: {known}"),
        };
        Err(Problem::unknown_field(self.pointer(shown(unknown)), detail))
    }
}

fn whole(number: &Number) -> Option<i64> {
    json::whole(number)?.try_into().ok()
}

fn line(pointer: String, expected: &str, bytes: &RangeInclusive<usize>, value: Value) -> Result<String, Problem> {
    match value {
        Value::String(text) if text.chars().any(char::is_control) => {
            Err(Problem::field(pointer, "control characters are not allowed"))
        }
        Value::String(text) => within(pointer, expected, bytes, text),
        other => Err(Problem::field(pointer, format!("expected {expected}, found {}", kind(&other)))),
    }
}

fn within(pointer: String, expected: &str, bytes: &RangeInclusive<usize>, text: String) -> Result<String, Problem> {
    let detail = || format!("{} bytes; expected {expected}", text.len());
    if text.len() > *bytes.end() {
        return Err(Problem::of("too-long", detail()).at(pointer));
    }
    if text.len() < *bytes.start() { Err(Problem::field(pointer, detail())) } else { Ok(text) }
}

fn kind(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "an array",
        Value::Object(_) => "an object",
    }
}

fn found(value: &Value) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        other => kind(other).to_owned(),
    }
}

/// The head of a hostile text, safe to repeat in an error.
fn shown(text: &str) -> &str {
    let end = text.char_indices().map(|(at, _)| at).find(|at| *at >= 64).unwrap_or(text.len());
    &text[..end]
}

/// The number of a decimal id.
pub fn decimal(text: &str) -> Option<u64> {
    let plain = !text.starts_with('0') && text.bytes().all(|byte| byte.is_ascii_digit());
    if plain { text.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field_of(body: &str) -> (String, String, String) {
        let read = Fields::read(body.as_bytes()).and_then(|fields| {
            fields.text("name", 1..=8)?;
            fields.integer("units", 1..=10, Some(1))?;
            fields.word("delivery", &[("view", 1), ("push", 2)], Some(1))?;
            fields.levels("skills", 2, 4, 1..=10)?;
            fields.end()
        });
        match read {
            Ok(()) => ("ok".to_owned(), String::new(), String::new()),
            Err(problem) => (problem.slug.to_owned(), problem.field.unwrap_or_default().into_string(), problem.detail.into_owned()),
        }
    }

    #[test]
    fn every_field_is_checked_by_name_type_and_range() {
        let check = |body: &str, slug: &str, field: &str, detail: &str| {
            let (got_slug, got_field, got_detail) = field_of(body);
            assert_eq!((got_slug.as_str(), got_field.as_str()), (slug, field), "{body}: {got_detail}");
            assert!(got_detail.contains(detail), "{body}: {got_detail}");
        };
        check(r#"{"name":"ada"}"#, "ok", "", "");
        check(r#"{"name":"12345678"}"#, "ok", "", "");
        check(r#"{"name":"123456789"}"#, "too-long", "/name", "9 bytes; expected a string of 1 to 8");
        check(r#"{}"#, "bad-field", "/name", "missing");
        check(r#"{"name":""}"#, "bad-field", "/name", "0 bytes");
        check(r#"{"name":7}"#, "bad-field", "/name", "found a number");
        check("{\"name\":\"a\\u0007\"}", "bad-field", "/name", "control");
        check(r#"{"name":"a","units":0}"#, "bad-field", "/units", "0; expected an integer from 1 to 10");
        check(r#"{"name":"a","units":11}"#, "bad-field", "/units", "11");
        check(r#"{"name":"a","units":1.5}"#, "bad-field", "/units", "1.5");
        check(r#"{"name":"a","units":2.0}"#, "ok", "", "");
        check(r#"{"name":"a","units":1e999}"#, "malformed", "", "out of range");
        check(r#"{"name":"a","units":99999999999999999999}"#, "bad-field", "/units", "expected an integer");
        check(r#"{"name":"a","units":"1"}"#, "bad-field", "/units", "found a string");
        check(r#"{"name":"a","units":null}"#, "bad-field", "/units", "found null");
        check(r#"{"name":"a","delivery":"pull"}"#, "bad-field", "/delivery", "\"view\" or \"push\"");
        check(r#"{"name":"a","skills":{"s":1,"t":10}}"#, "ok", "", "");
        check(r#"{"name":"a","skills":{"s":1,"t":1,"u":1}}"#, "bad-field", "/skills", "at most 2");
        check(r#"{"name":"a","skills":{"s":11}}"#, "bad-field", "/skills/s", "found 11");
        check(r#"{"name":"a","skills":{"a/b":0}}"#, "bad-field", "/skills/a~1b", "");
        check(r#"{"name":"a","skills":{"sssss":1}}"#, "bad-field", "/skills/sssss", "5 bytes");
        check(r#"{"name":"a","skills":["s"]}"#, "bad-field", "/skills", "found an array");
        check(r#"{"name":"a","unit":1}"#, "unknown-field", "/unit", "did you mean \"units\"?");
        check(r#"{"name":"a","colour":1}"#, "unknown-field", "/colour", "valid fields: name, units, delivery, skills");
        check(r#"{"name":"a","name":"b"}"#, "malformed", "", "duplicate key");
        check(r#"{"name":"a"} {}"#, "malformed", "", "trailing");
        check(r#"{"name":"a""#, "malformed", "", "line 1");
        check("", "malformed", "", "");
        check("[]", "bad-field", "", "found an array");
        check("\u{feff}{}", "malformed", "", "");
    }

    #[test]
    fn depth_and_number_of_values_are_bounded_before_anything_is_built() {
        let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
        let slug = |body: &str| Fields::read(body.as_bytes()).map_err(|problem| problem.slug).err().unwrap_or("ok");
        assert_eq!(slug(&nested(DEPTH_MAX)), "bad-field", "at the limit it is read, and is no object");
        assert_eq!(slug(&nested(DEPTH_MAX + 1)), "too-deep");
        assert_eq!(slug(&nested(DEPTH_MAX * 10)), "too-deep");
        let many = |count: usize| format!("[{}]", vec!["0"; count].join(","));
        assert_eq!(slug(&many(VALUES_MAX)), "bad-field");
        assert_eq!(slug(&many(VALUES_MAX + 1)), "too-many-values");
        assert_eq!(slug(&many(VALUES_MAX * 10)), "too-many-values");
        assert_eq!(slug(&format!("{{\"a\":\"{}\"}}", "[".repeat(100))), "ok", "brackets inside a text are no depth");
    }

    #[test]
    fn bodies_that_are_no_utf8_are_malformed() {
        assert_eq!(Fields::read(b"{\"name\":\"\xff\"}").map_err(|problem| problem.slug).err(), Some("malformed"));
    }
}
