//! Checks the serde messages that nodes exchange against `tests/golden/protocol-1`.
//!
//! The wire format of these messages follows from Rust names (JSON) or declaration order (postcard), so a refactoring can change it
//! without a compile error. [`check`] decodes every recorded message and encodes it again. It also walks the message type through its
//! `Deserialize` implementation and fails if any variant, at any depth, has no recorded message.

use serde::de::value::{Error, StrDeserializer};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Visitor};
use serde::{Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How a message travels.
#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    Json,
    Postcard,
}

/// Checks `T` against the file `NAME.tsv`, whose lines are a variant's path, a tab and the message.
pub(crate) fn check<T: Serialize + DeserializeOwned>(name: &str, encoding: Encoding) {
    let path = format!("{}/../../tests/golden/protocol-1/{name}.tsv", env!("CARGO_MANIFEST_DIR"));
    let recorded = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    let faults = faults::<T>(&recorded, encoding);
    assert!(faults.is_empty(), "{name}.tsv (see docs/contributing/golden-data.md):\n{}\n", faults.join("\n"));
}

fn faults<T: Serialize + DeserializeOwned>(recorded: &str, encoding: Encoding) -> Vec<String> {
    let mut missing = samples::<T>();
    let mut faults = Vec::new();
    for line in recorded.lines() {
        let (variant, message) = line.split_once('\t').expect("a tab in every line");
        missing.remove(variant);
        match encoding.decode::<T>(message).map(|value| encoding.encode(&value)) {
            Ok(again) if again == message => {}
            Ok(again) => faults.push(format!("{variant} changed from {message} to {again}")),
            Err(error) => faults.push(format!("{variant} no longer decodes: {error}")),
        }
    }
    faults.extend(missing.iter().map(|(variant, value)| format!("not recorded: {variant}\t{}", encoding.encode(value))));
    faults
}

impl Encoding {
    /// Postcard is written in hexadecimal, followed by the value as JSON: without names, two swapped variants or fields of the
    /// same shape would encode to the same bytes again.
    fn encode(self, value: &impl Serialize) -> String {
        let json = serde_json::to_string(value).expect("JSON");
        match self {
            Self::Json => json,
            Self::Postcard => {
                let bytes = postcard::to_vec(value).expect("postcard");
                format!("{}\t{json}", data_encoding::HEXLOWER.encode(&bytes))
            }
        }
    }

    fn decode<T: DeserializeOwned>(self, message: &str) -> Result<T, String> {
        match self {
            Self::Json => serde_json::from_str(message).map_err(|error| error.to_string()),
            Self::Postcard => {
                let (hex, _) = message.split_once('\t').expect("bytes and JSON");
                let bytes = data_encoding::HEXLOWER.decode(hex.as_bytes()).expect("hexadecimal");
                postcard::from_bytes(&bytes).map_err(|error| error.to_string())
            }
        }
    }
}

/// One value for every variant of every enum and option inside `T`, by the variant's path.
fn samples<T: DeserializeOwned>() -> BTreeMap<String, T> {
    let mut generator = Generator { pending: [("/".to_owned(), Choices::new())].into(), ..Generator::default() };
    let mut samples = BTreeMap::new();
    while let Some((variant, choices)) = generator.pending.pop_front() {
        (generator.choices, generator.count) = (choices, 0);
        let value = T::deserialize(Position { generator: &mut generator, path: String::new() });
        samples.insert(variant, value.expect("a type that the generator supports"));
    }
    samples
}

/// The variant to take at a path. Where nothing is chosen, it is the first.
type Choices = BTreeMap<String, &'static str>;

#[derive(Default)]
struct Generator {
    choices: Choices,
    /// Samples still to generate.
    pending: VecDeque<(String, Choices)>,
    /// Paths of the enums whose variants have been queued.
    seen: BTreeSet<String>,
    /// Makes the numbers within one sample differ.
    count: u8,
}

/// A deserializer that invents the value at one path.
struct Position<'g> {
    generator: &'g mut Generator,
    path: String,
}

impl<'g> Position<'g> {
    fn count(self) -> u8 {
        self.generator.count += 1;
        self.generator.count
    }

    /// Picks a variant. The first visit to a path queues a sample for each of its variants.
    fn choose(self, variants: &[&'static str]) -> Variant<'g> {
        let Self { generator, path } = self;
        if generator.seen.insert(path.clone()) {
            for variant in variants {
                let mut choices = generator.choices.clone();
                choices.insert(path.clone(), *variant);
                generator.pending.push_back((format!("{path}/{variant}"), choices));
            }
        }
        let name = generator.choices.get(&path).copied().unwrap_or(variants[0]);
        Variant { name, content: Position { generator, path: format!("{path}/{name}") } }
    }

    fn fields(self, names: impl IntoIterator<Item = impl ToString>) -> Fields<'g> {
        Fields { parent: self, names: names.into_iter().map(|name| name.to_string()).collect() }
    }
}

/// Numbers need the full width of their type, so that a narrowed field fails to decode.
macro_rules! numbers {
    ($($method:ident $visit:ident $base:expr;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit($base.wrapping_add(self.count().into()))
        }
    )*};
}

impl<'de> Deserializer<'de> for Position<'_> {
    type Error = Error;

    numbers! {
        deserialize_u8 visit_u8 0_u8;
        deserialize_u16 visit_u16 1_000_u16;
        deserialize_u32 visit_u32 100_000_u32;
        deserialize_u64 visit_u64 10_000_000_000_u64;
        deserialize_u128 visit_u128 100_000_000_000_000_000_000_u128;
        deserialize_i64 visit_i64 (-10_000_000_000_i64);
    }

    serde::forward_to_deserialize_any! { i8 i16 i32 f32 f64 char unit unit_struct tuple_struct identifier ignored_any }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(de::Error::custom(format!("{}: add this kind of value to the generator", self.path)))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bool(self.count() % 2 == 1)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_str(&format!("text 文本 {}", self.count()))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bytes(&[self.count(), 0xff])
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let Variant { name, content } = self.choose(&["Some", "None"]);
        if name == "Some" { visitor.visit_some(content) } else { visitor.visit_none() }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(1, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.fields(0..length))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.fields(["key", "value"]))
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, names: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.fields(names))
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, variants: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_enum(self.choose(variants))
    }
}

/// The elements of a struct, tuple, sequence or map.
struct Fields<'g> {
    parent: Position<'g>,
    names: VecDeque<String>,
}

impl<'de> de::SeqAccess<'de> for Fields<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(name) = self.names.pop_front() else { return Ok(None) };
        let path = format!("{}/{name}", self.parent.path);
        seed.deserialize(Position { generator: &mut *self.parent.generator, path }).map(Some)
    }
}

impl<'de> de::MapAccess<'de> for Fields<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        Ok(de::SeqAccess::next_element_seed(self, seed)?.expect("a value after its key"))
    }
}

/// The chosen variant of an enum.
struct Variant<'g> {
    name: &'static str,
    content: Position<'g>,
}

impl<'de, 'g> de::EnumAccess<'de> for Variant<'g> {
    type Error = Error;
    type Variant = Position<'g>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Position<'g>), Error> {
        Ok((seed.deserialize(StrDeserializer::<Error>::new(self.name))?, self.content))
    }
}

impl<'de> de::VariantAccess<'de> for Position<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, names: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.fields(names))
    }
}

#[test]
fn added_renamed_and_reordered_variants_are_caught() {
    macro_rules! message {
        ($name:ident: $($variant:ident),*) => {
            #[derive(Serialize, serde::Deserialize)]
            enum $name { $($variant(u8)),* }
        };
    }
    message!(Released: Get, Put);
    message!(Added: Get, Put, Delete);
    message!(Renamed: Get, Store);
    message!(Reordered: Put, Get);

    let record = |encoding: Encoding| {
        let lines = samples::<Option<Released>>().into_iter().map(|(path, value)| format!("{path}\t{}", encoding.encode(&value)));
        lines.collect::<Vec<_>>().join("\n")
    };
    let has = |faults: Vec<String>, start: &str| assert!(faults.iter().any(|fault| fault.starts_with(start)), "{faults:?}");
    let (json, postcard) = (record(Encoding::Json), record(Encoding::Postcard));
    assert!(faults::<Option<Released>>(&json, Encoding::Json).is_empty());
    assert!(faults::<Option<Released>>(&postcard, Encoding::Postcard).is_empty());
    has(faults::<Option<Added>>(&json, Encoding::Json), "not recorded: /Some/Delete");
    has(faults::<Option<Renamed>>(&json, Encoding::Json), "/Some/Put no longer decodes");
    has(faults::<Option<Reordered>>(&postcard, Encoding::Postcard), "/Some/Put changed");
}
