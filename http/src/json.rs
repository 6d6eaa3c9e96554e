//! The strict JSON reader behind API bodies, WebSocket frames and provider callbacks.
//!
//! Two readers of one text must never see different things, so a duplicate key is refused. Depth and size are bounded, and the
//! tree borrows from its bytes.

use serde::de::{DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};
use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

/// Above this, a double no longer holds every whole number.
const EXACT: f64 = 9_007_199_254_740_992.0;

/// Nesting that a provider's body may have.
pub const DEPTH_MAX: usize = 32;
/// Values that a provider's body may have; the name of a member is none.
pub const VALUES_MAX: u32 = 1 << 17;

/// A value.
#[derive(Clone, PartialEq, Debug)]
pub enum Json<'a> {
    /// Nothing.
    Null,
    /// True or false.
    Bool(bool),
    /// A number, as it is written again.
    Number(Number),
    /// A text.
    Text(Cow<'a, str>),
    /// A list.
    List(Vec<Json<'a>>),
    /// An object; no name stands twice.
    Object(Vec<(Cow<'a, str>, Json<'a>)>),
}

/// Why a text is refused.
#[derive(Debug)]
pub enum Error {
    /// Nested too deep, at this byte.
    TooDeep(usize),
    /// Too many values; with the byte, where that is known.
    TooMany(Option<usize>),
    /// Invalid JSON or a duplicate key.
    Invalid(serde_json::Error),
}

/// Checks nesting and the number of members and elements in one pass, before anything is built.
pub fn measure(bytes: &[u8], depth_max: usize, items_max: usize) -> Result<(), Error> {
    let (mut depth, mut items, mut in_text, mut escaped) = (0_usize, 1_usize, false, false);
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = in_text,
            b'"' => in_text = !in_text,
            _ if in_text => {}
            b'{' | b'[' if depth == depth_max => return Err(Error::TooDeep(at)),
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth = depth.saturating_sub(1),
            b',' if items == items_max => return Err(Error::TooMany(Some(at))),
            b',' => items += 1,
            _ => {}
        }
    }
    Ok(())
}

/// A whole number, however it is written: to JSON, 6 and 6.0 are the same.
pub fn whole(number: &Number) -> Option<i128> {
    let exact = || number.as_f64().filter(|value| value.fract() == 0.0 && value.abs() <= EXACT).map(|value| value as i128);
    number.as_i128().or_else(exact)
}

/// The known name that `wrong` is probably a typo of.
pub fn nearest<'k>(wrong: &str, known: &[&'k str]) -> Option<&'k str> {
    let wrong: String = wrong.chars().take(64).collect();
    let distances = known.iter().map(|name| (strsim::levenshtein(name, &wrong), *name));
    distances.filter(|(distance, _)| *distance <= 3).min_by_key(|(distance, _)| *distance).map(|(_, name)| name)
}

impl<'a> Json<'a> {
    /// Reads a text within the limits of [`measure`].
    pub fn read(bytes: &'a [u8], depth_max: usize, items_max: usize) -> Result<Self, Error> {
        measure(bytes, depth_max, items_max)?;
        Self::build(bytes, false)
    }

    /// Reads a provider's body. Its ids may be numbers, so a number that a double would round is refused too.
    ///
    /// # Errors
    /// The cause, never part of the text.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, &'static str> {
        measure(bytes, DEPTH_MAX, usize::MAX).map_err(|_| "nested too deep")?;
        std::str::from_utf8(bytes).map_err(|_| "not UTF-8")?;
        let cause = |error| if matches!(error, Error::TooMany(_)) { "too many values" } else { "invalid JSON or a duplicate key" };
        Self::build(bytes, true).map_err(cause)
    }

    fn build(bytes: &'a [u8], exact: bool) -> Result<Self, Error> {
        let count = Cell::new(0);
        let mut reader = serde_json::Deserializer::from_slice(bytes);
        let read = Seed(&count, exact).deserialize(&mut reader).and_then(|value| reader.end().map(|()| value));
        read.map_err(|error| if count.get() > VALUES_MAX { Error::TooMany(None) } else { Error::Invalid(error) })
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

impl From<Json<'_>> for Value {
    fn from(json: Json<'_>) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => value.into(),
            Json::Number(number) => number.into(),
            Json::Text(text) => text.into(),
            Json::List(items) => items.into(),
            Json::Object(fields) => fields.into_iter().collect(),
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
pub fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// Reads one value and counts it. The flag refuses inexact numbers.
#[derive(Clone, Copy)]
struct Seed<'c>(&'c Cell<u32>, bool);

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

    fn visit_f64<E: serde::de::Error>(self, value: f64) -> Result<Json<'de>, E> {
        // Past 2^53 two different whole numbers may become one double: two ids would be one.
        match Number::from_f64(value).filter(|_| !self.1 || value.abs() < EXACT) {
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
        if let Some(two) = names.windows(2).find(|two| two[0] == two[1]) {
            return Err(A::Error::custom(format!("duplicate key {:?}", two[0].chars().take(64).collect::<String>())));
        }
        Ok(Json::Object(fields))
    }
}
