//! Golden messages between shards and edges. A line has a name, the message in postcard, and what it means in JSON.

use super::messages::{Answer, Question};
use super::rows::{Change, ChangeError, State};
use super::sets::Set;
use data_encoding::HEXLOWER;
use serde::Serialize;
use serde::de::DeserializeOwned;

fn recorded(name: &str) -> String {
    let path = format!("{}/../tests/golden/protocol-1/{name}.tsv", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn check<T: Serialize + DeserializeOwned>(recorded: &str) {
    for line in recorded.lines() {
        let [name, hex, meaning] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("not three columns: {line}") };
        let message: T = postcard::from_bytes(&HEXLOWER.decode(hex.as_bytes()).expect(name)).expect(name);
        assert_eq!(serde_json::to_string(&message).expect(name), meaning);
        assert_eq!(HEXLOWER.encode(&postcard::to_vec(&message).expect(name)), hex, "{name}");
    }
    check_variants::<T>(recorded);
}

/// Serde names an enum's variants when it meets an unknown one.
fn check_variants<T: DeserializeOwned>(recorded: &str) {
    let error = serde_json::from_str::<T>("\"?\"").err().expect("no such variant").to_string();
    let variants: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
    assert!(!variants.is_empty(), "{error}");
    for variant in variants {
        assert!(recorded.contains(&format!("\"{variant}\"")), "not recorded: {variant} of {}", std::any::type_name::<T>());
    }
}

#[test]
fn requests_between_shards() {
    let recorded = recorded("shards-request");
    check::<Question>(&recorded);
    check_variants::<Change>(&recorded);
    check_variants::<Set>(&recorded);
}

#[test]
fn responses_between_shards() {
    let recorded = recorded("shards-response");
    check::<Answer>(&recorded);
    check_variants::<ChangeError>(&recorded);
    check_variants::<State>(&recorded);
}
