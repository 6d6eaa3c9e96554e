//! The deserializer of a [`Setting`], and the conversions of [`Typing::Loose`].
//!
//! What is generic here is compiled for every type of setting, so the work is in functions that are not.

use super::{Details, Fault, Scalar, Setting, Source, Typing, Value};
use serde::de::value::{BorrowedStrDeserializer, MapAccessDeserializer};
use serde::de::{DeserializeSeed, Deserializer, Error, Expected, MapAccess, SeqAccess, Unexpected, Visitor};
use std::fmt::Display;

#[derive(Clone, Copy)]
enum Wanted {
    Bool,
    Integer,
    Float,
}

struct Items<'de> {
    all: &'de [Setting],
    taken: usize,
}

/// The entries whose values are still to be read.
struct Entries<'de>(&'de [(Setting, Setting)]);

impl Error for Fault {
    fn custom<T: Display>(message: T) -> Self {
        Self(Box::new(Details { message: message.to_string(), path: String::new(), given_at: None }))
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let found = if found == Unexpected::Unit { Unexpected::Other("null") } else { found };
        Self::custom(format_args!("invalid type: {found}, expected {expected}"))
    }
}

impl Scalar {
    fn visit<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self {
            Self::Null => visitor.visit_unit(),
            Self::Bool(is_so) => visitor.visit_bool(is_so),
            Self::Signed(number) => visitor.visit_i64(number),
            Self::Unsigned(number) => visitor.visit_u64(number),
            Self::Float(number) => visitor.visit_f64(number),
        }
    }

    /// The words for true and false stand for 1 and 0.
    fn parse(text: &str, wanted: Wanted) -> Result<Self, Fault> {
        let parsed = match (text.to_ascii_lowercase().as_str(), wanted) {
            ("1" | "true" | "on" | "yes", _) => Ok(Self::Signed(1)),
            ("0" | "false" | "off" | "no", _) => Ok(Self::Signed(0)),
            (_, Wanted::Bool) => Err("a boolean"),
            (_, Wanted::Integer) => text.parse().map(Self::Unsigned).or(text.parse().map(Self::Signed)).map_err(|_| "an integer"),
            (_, Wanted::Float) => text.parse().map(Self::Float).map_err(|_| "a number"),
        };
        parsed.map_err(|expected| Fault::invalid_type(Unexpected::Str(text), &expected))
    }
}

impl Setting {
    /// None if it is to be read as it is.
    fn converted(&self, wanted: Wanted) -> Result<Option<Scalar>, Fault> {
        let number = match (self.typing, &self.value) {
            (Typing::Loose, Value::Text(text)) => Scalar::parse(text, wanted)?,
            (Typing::Loose, Value::Scalar(Scalar::Bool(is_so))) => Scalar::Signed(i64::from(*is_so)),
            (Typing::Loose, Value::Scalar(scalar)) => *scalar,
            _ => return Ok(None),
        };
        Ok(Some(match (wanted, number) {
            (Wanted::Bool, Scalar::Signed(number)) => Scalar::Bool(number != 0),
            (Wanted::Bool, Scalar::Float(number)) => Scalar::Bool(number != 0.0),
            (Wanted::Integer, Scalar::Float(number)) => Scalar::Signed(number.round() as i64),
            _ => number,
        }))
    }

    /// None if it is to be read as it is.
    fn converted_to_text(&self) -> Option<String> {
        match (self.typing, &self.value) {
            (Typing::Loose, Value::Scalar(Scalar::Bool(is_so))) => Some(is_so.to_string()),
            (Typing::Loose, Value::Scalar(Scalar::Signed(number))) => Some(number.to_string()),
            (Typing::Loose, Value::Scalar(Scalar::Float(number))) => Some(number.to_string()),
            _ => None,
        }
    }

    fn mismatch(&self, expected: &dyn Expected) -> Fault {
        let found = match &self.value {
            Value::Scalar(Scalar::Null) => Unexpected::Unit,
            Value::Scalar(Scalar::Bool(is_so)) => Unexpected::Bool(*is_so),
            Value::Scalar(Scalar::Signed(number)) => Unexpected::Signed(*number),
            Value::Scalar(Scalar::Unsigned(number)) => Unexpected::Unsigned(*number),
            Value::Scalar(Scalar::Float(number)) => Unexpected::Float(*number),
            Value::TooLarge => Unexpected::Other("too large an integer"),
            Value::Text(text) => Unexpected::Str(text),
            Value::List(_) => Unexpected::Seq,
            Value::Table(_) => Unexpected::Map,
        };
        Fault::invalid_type(found, expected)
    }

    fn no_variant(&self, variants: &[&str]) -> Fault {
        self.mismatch(&format!("`{}`", variants.join("` or `")).as_str())
    }

    /// Whether it may follow the name of a variant that has no content. Only JSON has a null for that.
    fn is_nothing(&self) -> bool {
        match (&self.source, &self.value) {
            (Source::Variable(_), _) | (_, Value::Scalar(Scalar::Null)) => true,
            (Source::File(_), Value::List(items)) => items.is_empty(),
            (Source::File(_), Value::Table(entries)) => entries.is_empty(),
            _ => false,
        }
    }
}

macro_rules! converting {
    ($wanted:ident: $($method:ident)+) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
            match self.converted(Wanted::$wanted)? {
                Some(scalar) => scalar.visit(visitor),
                None => self.deserialize_any(visitor),
            }
        })+
    };
}

impl<'de> Deserializer<'de> for &'de Setting {
    type Error = Fault;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match &self.value {
            Value::Scalar(scalar) => scalar.visit(visitor),
            Value::Text(text) => visitor.visit_borrowed_str(text),
            Value::List(_) | Value::Table(_) | Value::TooLarge => self.deserialize_struct("", &[], visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        match &self.value {
            Value::Table(entries) => visitor.visit_map(Entries(entries)),
            Value::List(all) => {
                let mut items = Items { all, taken: 0 };
                let read = visitor.visit_seq(&mut items)?;
                // TOML's own reader ignores what a tuple leaves over, and files may rely on that.
                if items.taken < all.len() && matches!(self.source, Source::Json) {
                    return Err(Fault::invalid_length(all.len(), &"fewer elements in array"));
                }
                Ok(read)
            }
            _ => Err(self.mismatch(&visitor)),
        }
    }

    converting!(Bool: deserialize_bool);
    converting!(Integer: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128);
    converting!(Integer: deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128);
    converting!(Float: deserialize_f32 deserialize_f64);

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.converted_to_text() {
            Some(text) => visitor.visit_string(text),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match &self.value {
            Value::Text(text) => visitor.visit_borrowed_str(text),
            _ => Err(self.mismatch(&visitor)),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        if matches!(self.value, Value::Scalar(Scalar::Null)) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        if self.is_nothing() { visitor.visit_unit() } else { Err(self.mismatch(&visitor)) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Fault> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        match &self.value {
            Value::Text(name) => visitor.visit_enum(BorrowedStrDeserializer::<Fault>::new(name)),
            Value::Table(entries) if entries.len() == 1 => visitor.visit_enum(MapAccessDeserializer::new(Entries(entries))),
            _ => Err(self.no_variant(variants)),
        }
    }

    serde::forward_to_deserialize_any! { char bytes byte_buf seq map tuple tuple_struct unit_struct ignored_any }
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Fault;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Fault> {
        let index = self.taken;
        let Some(item) = self.all.get(index) else { return Ok(None) };
        self.taken += 1;
        seed.deserialize(item).map(Some).map_err(|fault| fault.of(item).under_index(index))
    }
}

impl<'de> MapAccess<'de> for Entries<'de> {
    type Error = Fault;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Fault> {
        let Some((key, _)) = self.0.first() else { return Ok(None) };
        seed.deserialize(key).map(Some).map_err(|fault| fault.of(key).under_key(key))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Fault> {
        let Some((key, value)) = self.0.split_off_first() else { return Err(Fault::custom("a value without a key")) };
        seed.deserialize(value).map_err(|fault| fault.of(value).under_key(key))
    }
}
