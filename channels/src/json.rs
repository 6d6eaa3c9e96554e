//! The fields of a frame, taken one by one: every refusal names the field.
//!
//! After the known fields are taken, whatever is left is refused with the nearest known name. Use [`Object::parse`], the takers,
//! then [`Object::finish`].

use crate::problem::clip;
use std::borrow::Cow;
use tidegate_http::Problem;
use tidegate_http::json::{self, Json};

/// Nesting that a frame may have.
pub const DEPTH_MAX: usize = 16;
/// Fields that an object may have.
pub const FIELDS_MAX: usize = 16;
/// Members and elements of a whole frame.
const ITEMS_MAX: usize = 4_096;

/// An object of which fields are taken one by one.
#[derive(Debug)]
pub struct Object<'a> {
    fields: Vec<(Cow<'a, str>, Json<'a>)>,
    known: Vec<&'static str>,
}

impl<'a> Object<'a> {
    /// Reads an object.
    ///
    /// # Errors
    /// Not UTF-8, not JSON, not an object, too deep, too many fields, a field twice.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Problem> {
        let read = Json::read(bytes, DEPTH_MAX, ITEMS_MAX).map_err(|error| match error {
            json::Error::TooDeep(_) => format!("nested deeper than {DEPTH_MAX}"),
            json::Error::TooMany(_) => format!("more than {ITEMS_MAX} values"),
            json::Error::Invalid(error) => clip_error(&error),
        });
        Self::of(read.map_err(Problem::malformed)?)
    }

    fn of(json: Json<'a>) -> Result<Self, Problem> {
        match json {
            Json::Object(fields) if fields.len() <= FIELDS_MAX => Ok(Self { fields, known: Vec::with_capacity(12) }),
            Json::Object(_) => Err(Problem::malformed(format!("more than {FIELDS_MAX} fields"))),
            _ => Err(Problem::malformed("expected a JSON object")),
        }
    }

    fn take(&mut self, field: &'static str) -> Option<Json<'a>> {
        self.known.push(field);
        let at = self.fields.iter().position(|(name, _)| name == field)?;
        Some(self.fields.swap_remove(at).1)
    }

    /// A string of 1 to `max` bytes.
    ///
    /// # Errors
    /// Missing, not a string, empty, too long.
    pub fn text(&mut self, field: &'static str, max: usize) -> Result<Cow<'a, str>, Problem> {
        self.opt_text(field, max)?
            .ok_or_else(|| Problem::field(field, format!("{field} is missing: 1 to {max} bytes of text expected")))
    }

    /// A string of 1 to `max` bytes, or nothing (absent or null).
    ///
    /// # Errors
    /// Not a string, empty, too long.
    pub fn opt_text(&mut self, field: &'static str, max: usize) -> Result<Option<Cow<'a, str>>, Problem> {
        match self.take(field) {
            None | Some(Json::Null) => Ok(None),
            Some(Json::Text(text)) => check_length(field, &text, max).map(|()| Some(text)),
            Some(_) => Err(Problem::field(field, format!("{field} must be a string of 1 to {max} bytes"))),
        }
    }

    /// A whole number, or nothing.
    ///
    /// # Errors
    /// Not a whole number within 0 to `max`.
    pub fn opt_number(&mut self, field: &'static str, max: u64) -> Result<Option<u64>, Problem> {
        let Some(value) = self.take(field).filter(|value| *value != Json::Null) else { return Ok(None) };
        let wrong = || Problem::field(field, format!("{field} must be a whole number from 0 to {max}"));
        whole(&value).filter(|value| *value <= max).map(Some).ok_or_else(wrong)
    }

    /// A whole number.
    ///
    /// # Errors
    /// Missing, or not within 0 to `max`.
    pub fn number(&mut self, field: &'static str, max: u64) -> Result<u64, Problem> {
        self.opt_number(field, max)?
            .ok_or_else(|| Problem::field(field, format!("{field} is missing: a whole number from 0 to {max} expected")))
    }

    /// True or false.
    pub(crate) fn flag(&mut self, field: &'static str) -> Result<bool, Problem> {
        match self.take(field) {
            Some(Json::Bool(flag)) => Ok(flag),
            _ => Err(Problem::field(field, format!("{field} must be true or false"))),
        }
    }

    /// An id that frames give as a number and the HTTP API as a decimal string; either is taken.
    pub(crate) fn decimal_id(&mut self, field: &'static str) -> Result<u64, Problem> {
        let id = match self.take(field) {
            Some(Json::Text(text)) => tidegate_http::fields::decimal(&text),
            other => other.as_ref().and_then(whole),
        };
        id.filter(|id| *id != 0).ok_or_else(|| Problem::field(field, format!("{field} must be a whole number above 0")))
    }

    /// Up to `count` strings of 1 to `max` bytes; none when absent.
    ///
    /// # Errors
    /// Not a list of strings, too many, one empty or too long.
    pub fn texts(&mut self, field: &'static str, count: usize, max: usize) -> Result<Vec<Cow<'a, str>>, Problem> {
        let wrong = || Problem::field(field, format!("{field} must be a list of strings"));
        let Json::List(items) = self.take(field).unwrap_or(Json::List(Vec::new())) else { return Err(wrong()) };
        check_count(field, items.len(), count)?;
        let text = |item| if let Json::Text(text) = item { check_length(field, &text, max).map(|()| text) } else { Err(wrong()) };
        items.into_iter().map(text).collect()
    }

    /// Up to `count` pairs of a name of 1 to `max` bytes and a number within 1 to `top`; none when absent.
    ///
    /// # Errors
    /// Not such an object, too many, a name empty, too long or twice, a number out of range.
    pub fn pairs(&mut self, field: &'static str, count: usize, max: usize, top: u32) -> Result<Vec<(Cow<'a, str>, u32)>, Problem> {
        let pairs = self.counters(field, count, max)?;
        match pairs.iter().find(|(_, value)| !(1..=top).contains(value)) {
            Some((name, _)) => Err(Problem::field(field, format!("{field}.{} must be 1 to {top}", clip(name)))),
            None => Ok(pairs),
        }
    }

    /// A nested object, or nothing.
    ///
    /// # Errors
    /// Not an object, or one that [`Self::parse`] refuses.
    pub fn object(&mut self, field: &'static str) -> Result<Option<Object<'a>>, Problem> {
        let value = self.take(field).filter(|value| *value != Json::Null);
        value.map(Self::of).transpose().map_err(|problem| problem.at(field))
    }

    /// Numbers by name, `count` at most, names of 1 to `max` bytes.
    ///
    /// # Errors
    /// As [`Self::pairs`], zero allowed.
    pub fn counters(&mut self, field: &'static str, count: usize, max: usize) -> Result<Vec<(Cow<'a, str>, u32)>, Problem> {
        let wrong = || Problem::field(field, format!("{field} must be an object of names and whole numbers"));
        let Json::Object(pairs) = self.take(field).unwrap_or(Json::Object(Vec::new())) else { return Err(wrong()) };
        check_count(field, pairs.len(), count)?;
        let pair = |(name, value): (Cow<'a, str>, Json<'_>)| {
            check_length(field, &name, max)?;
            Ok((name, whole(&value).and_then(|value| u32::try_from(value).ok()).ok_or_else(wrong)?))
        };
        pairs.into_iter().map(pair).collect()
    }

    /// Strings by name, `count` at most, within these lengths of a name and of a string; none when absent.
    pub(crate) fn text_pairs(
        &mut self,
        field: &'static str,
        count: usize,
        (name_max, text_max): (usize, usize),
    ) -> Result<Vec<(String, String)>, Problem> {
        let wrong = || Problem::field(field, format!("{field} must be an object of names and strings"));
        let value = self.take(field).filter(|value| *value != Json::Null);
        let Json::Object(pairs) = value.unwrap_or(Json::Object(Vec::new())) else { return Err(wrong()) };
        check_count(field, pairs.len(), count)?;
        let pair = |(name, value): (Cow<'a, str>, Json<'_>)| {
            let Json::Text(text) = value else { return Err(wrong()) };
            check_length(field, &name, name_max)?;
            if !text.is_empty() {
                check_length(field, &text, text_max)?;
            }
            Ok((name.into_owned(), text.into_owned()))
        };
        pairs.into_iter().map(pair).collect()
    }

    /// Refuses whatever has not been taken.
    ///
    /// # Errors
    /// A field is left: it is named, with the nearest known one.
    pub fn finish(self) -> Result<(), Problem> {
        let Some((name, _)) = self.fields.first() else { return Ok(()) };
        let shown = clip(name);
        let detail = match json::nearest(name, &self.known) {
            Some(near) => format!("unknown field `{shown}`; did you mean `{near}`?"),
            None => format!("unknown field `{shown}`; expected one of: {}", self.known.join(", ")),
        };
        Err(Problem::of("unknown-field", detail).at(shown))
    }
}

fn whole(value: &Json<'_>) -> Option<u64> {
    if let Json::Number(number) = value { json::whole(number)?.try_into().ok() } else { None }
}

fn check_count(field: &'static str, found: usize, max: usize) -> Result<(), Problem> {
    if found <= max { Ok(()) } else { Err(Problem::field(field, format!("{field} has {found} entries, at most {max}"))) }
}

fn check_length(field: &'static str, text: &str, max: usize) -> Result<(), Problem> {
    match text.len() {
        0 => Err(Problem::field(field, format!("{field} is empty: 1 to {max} bytes expected"))),
        length if length > max => Err(Problem::of("too-long", format!("{field} has {length} bytes, at most {max}")).at(field)),
        _ => Ok(()),
    }
}

/// serde_json's words without the client's own text: kind, line and column only, but for our own messages.
fn clip_error(error: &serde_json::Error) -> String {
    let place = format!("line {} column {}", error.line(), error.column());
    match error.classify() {
        serde_json::error::Category::Data => {
            let text = error.to_string();
            format!("{} ({place})", clip(text.split(" at line").next().unwrap_or_default()))
        }
        serde_json::error::Category::Eof => format!("invalid JSON: unexpected end of input ({place})"),
        _ => format!("invalid JSON ({place})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(text: &str, take: impl FnOnce(&mut Object<'_>) -> Result<(), Problem>) -> Problem {
        let mut object = match Object::parse(text.as_bytes()) {
            Ok(object) => object,
            Err(problem) => return problem,
        };
        match take(&mut object).and_then(|()| object.finish()) {
            Ok(()) => panic!("{text} was taken"),
            Err(problem) => problem,
        }
    }

    #[test]
    fn names_the_field_and_the_nearest_name() {
        let problem = refused(r#"{"txet":"x"}"#, |object| object.opt_text("text", 4).map(drop));
        assert_eq!(problem.field.as_deref(), Some("txet"));
        assert!(problem.detail.contains("did you mean `text`"), "{}", problem.detail);
        let problem = refused(r#"{"text":5}"#, |object| object.text("text", 4).map(drop));
        assert_eq!(problem.field.as_deref(), Some("text"));
        let problem = refused(r#"{"a":1,"a":2}"#, |_| Ok(()));
        assert!(problem.detail.contains(r#"duplicate key "a""#), "{}", problem.detail);
    }

    #[test]
    fn limits_at_one_above_and_ten_times_above() {
        for (length, fine) in [(64, true), (65, false), (640, false)] {
            let text = format!(r#"{{"t":"{}"}}"#, "x".repeat(length));
            let mut object = Object::parse(text.as_bytes()).expect("an object");
            assert_eq!(object.text("t", 64).is_ok(), fine, "{length}");
        }
        for (depth, fine) in [(15, true), (16, false), (160, false), (100_000, false)] {
            // The object itself is one level.
            let text = format!(r#"{{"t":{}{}}}"#, "[".repeat(depth), "]".repeat(depth));
            assert_eq!(Object::parse(text.as_bytes()).is_ok(), fine, "{depth}");
        }
        for (count, fine) in [(16, true), (17, false), (160, false)] {
            let fields: Vec<String> = (0..count).map(|i| format!("\"f{i}\":1")).collect();
            assert_eq!(Object::parse(format!("{{{}}}", fields.join(",")).as_bytes()).is_ok(), fine, "{count}");
        }
        for (count, fine) in [(4, true), (5, false), (40, false)] {
            let tags: Vec<String> = (0..count).map(|i| format!("\"t{i}\"")).collect();
            let text = format!("{{\"tags\":[{}]}}", tags.join(","));
            assert_eq!(Object::parse(text.as_bytes()).expect("an object").texts("tags", 4, 64).is_ok(), fine, "{count}");
            let skills: Vec<String> = (0..count).map(|i| format!("\"s{i}\":1")).collect();
            let text = format!("{{\"skills\":{{{}}}}}", skills.join(","));
            assert_eq!(Object::parse(text.as_bytes()).expect("an object").pairs("skills", 4, 64, 10).is_ok(), fine, "{count}");
        }
    }

    #[test]
    fn brackets_in_strings_are_no_depth() {
        let text = format!(r#"{{"t":"{}\"["}}"#, "[".repeat(100));
        assert!(Object::parse(text.as_bytes()).is_ok());
    }

    #[test]
    fn trailing_matter_is_refused() {
        assert!(Object::parse(b"{} {}").is_err());
        assert!(Object::parse(b"[]").is_err());
        assert!(Object::parse(b"\xff").is_err());
    }
}
