//! A provider's JSON as a tree that borrows from its bytes, and paths into it.
//!
//! Stricter than most readers, because two readers of one text must never see different things: a name that stands twice in an
//! object is refused, so is a whole number that a double would bend. Nesting and the number of values are bounded, so that the
//! tree takes a few megabytes at most whatever the text is. A path may go on inside a text that holds JSON itself (`@json`), as
//! several providers send it. It refuses to know what a value means.

use crate::json::check_depth;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

/// Nesting that a body may have.
pub const DEPTH_MAX: usize = 32;
/// Values that a body may have; the name of a member is none.
pub const VALUES_MAX: u32 = 1 << 17;

/// A value.
#[derive(Clone, PartialEq, Debug)]
pub enum Json<'a> {
    /// Nothing.
    Null,
    /// True or false.
    Bool(bool),
    /// A number, as it is written again.
    Number(serde_json::Number),
    /// A text.
    Text(Cow<'a, str>),
    /// A list.
    List(Vec<Json<'a>>),
    /// An object; no name stands twice.
    Object(Vec<(Cow<'a, str>, Json<'a>)>),
}

impl<'a> Json<'a> {
    /// Reads a text.
    ///
    /// # Errors
    /// Not UTF-8, not JSON, too deep, too many values, a name twice, a number too large to be exact. Never part of the text.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, &'static str> {
        check_depth(bytes, DEPTH_MAX).map_err(|_| "nested too deep")?;
        let text = std::str::from_utf8(bytes).map_err(|_| "not UTF-8")?;
        let count = Cell::new(0);
        let mut reader = serde_json::Deserializer::from_str(text);
        let read = Seed(&count).deserialize(&mut reader).and_then(|value| reader.end().map(|()| value));
        read.map_err(|_| if count.get() > VALUES_MAX { "too many values" } else { "invalid JSON or a duplicate key" })
    }

    /// The value as a text: of texts, numbers and truth values.
    pub fn text(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::Text(text) => Some(Cow::Borrowed(text)),
            Self::Number(number) => Some(Cow::Owned(number.to_string())),
            Self::Bool(value) => Some(Cow::Borrowed(if *value { "true" } else { "false" })),
            _ => None,
        }
    }

    /// A member of an object.
    pub fn get(&self, name: &str) -> Option<&Self> {
        match self {
            Self::Object(fields) => fields.iter().find(|(known, _)| known == name).map(|(_, value)| value),
            _ => None,
        }
    }
}

impl fmt::Display for Json<'_> {
    /// Writes JSON.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Text(text) => f.write_str(&quoted(text)),
            Self::List(items) => {
                f.write_str("[")?;
                for (at, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", if at > 0 { "," } else { "" })?;
                }
                f.write_str("]")
            }
            Self::Object(fields) => {
                f.write_str("{")?;
                for (at, (name, value)) in fields.iter().enumerate() {
                    write!(f, "{}{}:{value}", if at > 0 { "," } else { "" }, quoted(name))?;
                }
                f.write_str("}")
            }
        }
    }
}

/// A text as JSON.
pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Reads one value and counts it.
#[derive(Clone, Copy)]
struct Seed<'c>(&'c Cell<u32>);

impl<'de> DeserializeSeed<'de> for Seed<'_> {
    type Value = Json<'de>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        self.0.set(self.0.get() + 1);
        if self.0.get() > VALUES_MAX {
            return Err(D::Error::custom("too many values"));
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Seed<'_> {
    type Value = Json<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Json<'de>, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json<'de>, E> {
        Ok(Json::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Json<'de>, E> {
        Ok(Json::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Json<'de>, E> {
        Ok(Json::Number(value.into()))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Json<'de>, E> {
        // Past 2^53 two different whole numbers may become one double: two ids would be one.
        match serde_json::Number::from_f64(value).filter(|_| value.abs() < 9_007_199_254_740_992.0) {
            Some(number) => Ok(Json::Number(number)),
            None => Err(E::custom("a number too large")),
        }
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Json<'de>, E> {
        Ok(Json::Text(Cow::Borrowed(text)))
    }

    fn visit_str<E>(self, text: &str) -> Result<Json<'de>, E> {
        Ok(Json::Text(Cow::Owned(text.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Json<'de>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element_seed(self)? {
            items.push(item);
        }
        Ok(Json::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Json<'de>, A::Error> {
        let mut fields: Vec<(Cow<'de, str>, Json<'de>)> = Vec::new();
        while let Some(Json::Text(name)) = map.next_key_seed(self)? {
            // A name is no value.
            self.0.set(self.0.get() - 1);
            fields.push((name, map.next_value_seed(self)?));
        }
        // Sorted places instead of a comparison of each with each: a large object must not cost its square.
        let mut names: Vec<&str> = fields.iter().map(|(name, _)| &**name).collect();
        names.sort_unstable();
        if names.windows(2).any(|two| two[0] == two[1]) {
            return Err(A::Error::custom("a name twice"));
        }
        Ok(Json::Object(fields))
    }
}

/// A step of a path.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// A member of an object.
    Name(String),
    /// An element, from 0.
    Index(usize),
    /// Every element.
    Each,
    /// The text is JSON itself. What is no text is taken as it is: some providers send either.
    Embedded,
}

/// A path into a value, such as `entry[0].changes` or `content.@json.text`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Path(Vec<Step>);

impl Path {
    /// Reads a path; `[]` for every element is taken only where `lists` says so.
    pub(super) fn parse(text: &str, lists: bool) -> Result<Self, String> {
        let mut steps = Vec::new();
        for part in text.split('.').filter(|_| !text.is_empty()) {
            let (name, mut rest) = part.split_at(part.find('[').unwrap_or(part.len()));
            match name {
                "@json" => steps.push(Step::Embedded),
                "" => return Err(format!("`{text}` has an empty name")),
                name if name.starts_with('@') => return Err(format!("`{name}` is not a path step; the only one with @ is @json")),
                name => steps.push(Step::Name(name.to_owned())),
            }
            while let Some((index, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                steps.push(match index {
                    "" if lists => Step::Each,
                    "" => return Err(format!("`{text}` names every element; choose one, such as [0], or add |list")),
                    index => Step::Index(index.parse().map_err(|_| format!("`[{index}]` is not a list index"))?),
                });
                rest = after;
            }
            if !rest.is_empty() {
                return Err(format!("`{part}` ends in `{rest}`; write a list index as [0]"));
            }
        }
        if steps.len() > DEPTH_MAX {
            return Err(format!("more than {DEPTH_MAX} steps"));
        }
        Ok(Self(steps))
    }

    /// Calls `found` for each value at the path, with the object or list in which the innermost list of the path stands.
    pub(super) fn visit<'v>(&self, json: &Json<'v>, found: &mut dyn FnMut(&Json<'_>, &Json<'_>)) {
        walk(json, json, &self.0, found);
    }

    /// The one value at the path, handed to `read`.
    pub(super) fn at<T>(&self, json: &Json<'_>, read: impl FnOnce(&Json<'_>) -> T) -> Option<T> {
        let (mut read, mut result) = (Some(read), None);
        self.visit(json, &mut |value, _| result = read.take().map(|read| read(value)).or(result.take()));
        result
    }
}

fn walk(json: &Json<'_>, up: &Json<'_>, steps: &[Step], found: &mut dyn FnMut(&Json<'_>, &Json<'_>)) {
    let Some((step, rest)) = steps.split_first() else { return found(json, up) };
    match (step, json) {
        (Step::Name(name), Json::Object(_)) => {
            if let Some(inner) = json.get(name) {
                // The holder of a list is the object that it is a member of.
                let holder = if matches!(rest.first(), Some(Step::Each)) { json } else { up };
                walk(inner, holder, rest, found);
            }
        }
        (Step::Index(at), Json::List(items)) => {
            if let Some(inner) = items.get(*at) {
                walk(inner, up, rest, found);
            }
        }
        (Step::Each, Json::List(items)) => items.iter().for_each(|inner| walk(inner, up, rest, found)),
        (Step::Embedded, Json::Text(text)) => {
            if let Ok(inner) = Json::parse(text.as_bytes()) {
                walk(&inner, &inner, rest, found);
            }
        }
        (Step::Embedded, _) => walk(json, up, rest, found),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, path: &str, expected: &[&str]) {
        let json = Json::parse(text.as_bytes()).expect("JSON");
        let mut found = Vec::new();
        Path::parse(path, true).expect("a path").visit(&json, &mut |value, _| found.push(value.to_string()));
        assert_eq!(found, expected, "{path} in {text}");
    }

    #[test]
    fn paths_find_what_they_name() {
        check(r#"{"a":{"b":1}}"#, "a.b", &["1"]);
        check(r#"{"a":[{"b":1},{"b":"x"},{}]}"#, "a[].b", &["1", "\"x\""]);
        check(r#"{"a":[[1,2],[3]]}"#, "a[][0]", &["1", "3"]);
        check(r#"{"a":"{\"b\":[7]}"}"#, "a.@json.b[0]", &["7"]);
        check(r#"{"a":{"b":[7]}}"#, "a.@json.b[0]", &["7"]);
        check(r#"{"a":"no json"}"#, "a.@json.b", &[]);
        check(r#"{"a":1}"#, "", &[r#"{"a":1}"#]);
        check(r#"{"a":1}"#, "a.b", &[]);
        check(r#"{"id":18446744073709551615}"#, "id", &["18446744073709551615"]);
    }

    #[test]
    fn the_holder_of_an_item_is_the_object_of_its_list() {
        let json = Json::parse(br#"{"entry":[{"id":"a","changes":[{"value":{"to":"b","messages":[1]}}]}]}"#).expect("JSON");
        let mut holders = Vec::new();
        let path = Path::parse("entry[].changes[].value.messages[]", true).expect("a path");
        path.visit(&json, &mut |_, up| holders.push(up.get("to").map(ToString::to_string)));
        assert_eq!(holders, [Some("\"b\"".to_owned())]);
    }

    #[test]
    fn what_two_readers_could_see_differently_is_refused() {
        for text in [r#"{"a":1,"a":2}"#, r#"{"a":1,"\u0061":2}"#, "1e400", "18446744073709551616", "{} {}", "{'a':1}", ""] {
            assert!(Json::parse(text.as_bytes()).is_err(), "{text}");
        }
        assert!(Json::parse(b"\"\xff\"").is_err());
        let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(Json::parse(nested(DEPTH_MAX).as_bytes()).is_ok());
        for depth in [DEPTH_MAX + 1, 10 * DEPTH_MAX] {
            assert_eq!(Json::parse(nested(depth).as_bytes()), Err("nested too deep"));
        }
    }

    #[test]
    fn values_are_counted() {
        let list = |values: u32| format!("[{}0]", "0,".repeat(values as usize - 2));
        assert!(Json::parse(list(VALUES_MAX).as_bytes()).is_ok());
        for values in [VALUES_MAX + 1, 10 * VALUES_MAX] {
            assert_eq!(Json::parse(list(values).as_bytes()), Err("too many values"));
        }
    }

    #[test]
    fn mistakes_in_paths_are_named() {
        for (path, said) in [
            ("a..b", "empty name"),
            ("a[x]", "not a list index"),
            ("a[]", "every element"),
            ("a[0]b", "ends in"),
            ("@xml", "@json"),
        ] {
            let error = Path::parse(path, false).expect_err(path);
            assert!(error.contains(said), "{path}: {error}");
        }
    }
}
