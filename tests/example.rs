//! `tidegate example`: every built-in scenario is listed, matches its file, and runs in an empty directory.

use crate::support::run::tidegate;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(path)
}

fn names() -> Vec<String> {
    let list = tidegate(["example", "list"]).ends(0, &["tidegate simulate"]).out;
    list.lines().filter_map(|line| Some(line.split_once(' ')?.0.to_owned())).collect()
}

#[test]
fn the_list_has_every_scenario_in_both_languages_and_as_json() {
    let files = source("scenarios").read_dir().expect("the directory").map(|entry| entry.expect("an entry").file_name());
    let files: BTreeSet<String> = files.filter_map(|name| Some(name.to_str()?.strip_suffix(".toml")?.to_owned())).collect();
    let names = names();
    assert_eq!(names.iter().cloned().collect::<BTreeSet<_>>(), files);

    let chinese = tidegate(["example", "--lang", "zh"]).ends(0, &[]).out;
    assert_eq!(chinese.lines().filter(|line| !line.is_ascii()).count(), names.len(), "{chinese}");

    let json: Value = serde_json::from_str(&tidegate(["example", "list", "--json"]).ends(0, &[]).out).expect("JSON");
    let listed: Vec<_> = json["examples"].as_array().expect("a list").iter().filter_map(|row| row["name"].as_str()).collect();
    assert_eq!(listed, names);
}

#[test]
fn every_example_runs_alone_in_an_empty_directory() {
    for name in names() {
        let text = tidegate(["example", &name]).ends(0, &[]).out;
        assert_eq!(text, fs::read_to_string(source(&format!("scenarios/{name}.toml"))).expect("the file"), "{name}");
        let dir = tempfile::tempdir().expect("a temporary directory");
        let file = dir.path().join("scenario.toml");
        fs::write(&file, text).expect("written");
        let ran = tidegate(["simulate", file.to_str().expect("UTF-8"), "--reps", "1", "--json"]).ends(0, &[]);
        assert!(serde_json::from_str::<Value>(&ran.out).is_ok_and(|result| result.is_object()), "{name}: {}", ran.out);
    }
}

#[test]
fn out_writes_the_companion_files_and_keeps_edited_ones() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let out = dir.path().join("new");
    let write = || tidegate(["example", "double-11", "--out", out.to_str().expect("UTF-8")]);
    assert_eq!(write().ends(0, &[]).out.lines().count(), 4);
    let policy = "policies/double-11-shared.toml";
    assert_eq!(fs::read(out.join(policy)).expect("written"), fs::read(source(policy)).expect("the file"));
    write().ends(0, &[]);

    fs::write(out.join(policy), "edited").expect("written");
    fs::remove_file(out.join("double-11.toml")).expect("removed");
    write().ends(3, &["double-11-shared.toml already exists"]);
    assert_eq!(fs::read_to_string(out.join(policy)).expect("kept"), "edited");
    assert!(!out.join("double-11.toml").exists(), "a refused run writes nothing");
}

#[test]
fn an_unknown_name_gets_a_suggestion() {
    assert_eq!(tidegate(["example", "stedy"]).ends(3, &["did you mean \"steady\"?"]).out, "");
    tidegate(["example", "no-such-example"]).ends(3, &["valid names: steady, "]);
    tidegate(["example", "steady", "--json"]).ends(3, &["only to `example list`"]);
}
