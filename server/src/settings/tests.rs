//! The reader agrees with those of TOML and JSON, and converts the texts of variables.

use super::{Fault, Setting, Source, Typing};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
struct Sample {
    flag: bool,
    count: u8,
    ratio: f64,
    name: Option<String>,
    mode: Option<Mode>,
    list: Vec<i8>,
    pair: (u8, u8),
    by_number: BTreeMap<u8, Sample>,
    day: Option<toml::value::Datetime>,
    extra: Value,
}

#[derive(Debug, PartialEq, Deserialize, Serialize)]
enum Mode {
    Plain,
    Sized(u8),
}

fn with_variable(path: &str, text: &str) -> Result<Sample, Fault> {
    let mut settings = Setting::parse_toml("list = [1, 2]", Typing::Loose)?;
    settings.set(path, "VARIABLE", text);
    settings.read()
}

#[test]
fn a_file_is_read_as_toml_reads_it() {
    for text in [
        "flag = true\ncount = 0x10\nratio = 1\nname = 'a'\nmode = 'Plain'\nlist = [-1]\nday = 2026-01-02\nextra.a = [1.5]",
        "by_number.7.mode.Sized = 3",
        "mode.Plain = {}",
        "pair = [1, 2, 3]",
        "count = '3'",
        "count = 256",
        "flag = 1",
        "name = 5",
        "name = 2026-01-02",
        "mode = 'plain'",
        "list = [1, 1.5]",
        "[by_number.1]\ncuont = 1",
        "count = ",
    ] {
        let told = |fault: Fault| (fault.to_string(), fault.given_at().cloned());
        let found = Setting::parse_toml(text, Typing::Strict).and_then(|settings| settings.read::<Sample>());
        assert_eq!(found.map_err(told), toml::from_str::<Sample>(text).map_err(Fault::from).map_err(told), "{text}");
    }
}

/// It may be a secret in the wrong place.
#[test]
fn too_large_an_integer_is_not_quoted() {
    let settings = Setting::parse_toml("list = 9999999999999999999", Typing::Strict).expect("TOML");
    let fault = settings.read::<Sample>().expect_err("no list");
    assert_eq!(fault.to_string(), "invalid type: too large an integer, expected a sequence");
}

#[test]
fn json_is_read_as_serde_json_reads_it_and_a_fault_has_its_path() {
    for (given, path) in [
        (json!({ "name": null, "mode": { "Plain": null }, "extra": [u64::MAX, -1, 0.5] }), None),
        (json!({ "count": null }), Some("count")),
        (json!({ "count": "3" }), Some("count")),
        (json!({ "pair": [1, 2, 3] }), Some("pair")),
        (json!({ "by_number": { "7": { "list": [1, 200] } } }), Some("by_number.7.list[1]")),
        (json!({ "cuont": 1 }), Some("cuont")),
        (json!(5), Some("")),
    ] {
        let found = Setting::from_json(&given).read::<Sample>();
        assert_eq!(found.as_ref().err().map(Fault::path), path);
        assert_eq!(found.map_err(|fault| fault.to_string()), Sample::deserialize(&given).map_err(|error| error.to_string()));
    }
}

#[test]
fn a_variable_takes_the_type_of_its_setting() {
    for (path, text, key, expected) in [
        ("flag", "YES", "flag", json!(true)),
        ("flag", "0", "flag", json!(false)),
        ("count", "+07", "count", json!(7)),
        ("count", "on", "count", json!(1)),
        ("ratio", "25e-2", "ratio", json!(0.25)),
        ("name", "007", "name", json!("007")),
        ("name", "", "name", json!("")),
        ("mode", "Plain", "mode", json!("Plain")),
        ("list[2]", "-3", "list", json!([1, 2, -3])),
        ("list[-1]", "5", "list", json!([1, 5])),
        ("list[-3]", "5", "list", json!([5, 1, 2])),
        ("extra.a[0]", "true", "extra", json!({ "a": ["true"] })),
    ] {
        assert_eq!(json!(with_variable(path, text).expect(path))[key], expected, "{path}={text}");
    }
}

#[test]
fn a_wrong_variable_is_blamed() {
    let values = [("flag", "2"), ("count", ""), ("count", "1.0"), ("count", "-1"), ("mode", "plain"), ("list", "1,2")];
    let names = ["", "count.a", "list.0", "list[3]", "list[", "list[99999999999]"].map(|path| (path, "1"));
    for (path, text) in values.into_iter().chain(names) {
        assert_eq!(with_variable(path, text).expect_err(path).given_at(), Some(&Source::Variable("VARIABLE".into())), "{path}");
    }
}
