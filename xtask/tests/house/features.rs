//! `tidegate-features` turns on the same dependency features as a test build of the whole workspace, and plain Cargo
//! commands turn on none that only tests need.

use std::collections::BTreeSet;

use crate::arrows::cargo;
use crate::manifests::members;
use crate::tree::{Tree, assert_clean};

/// Each package of the selection with its enabled features.
fn features(selection: &[&str]) -> BTreeSet<String> {
    let arguments = ["tree", "--locked", "-e", "normal,build,dev", "--prefix", "none", "--format", "{p} [{f}]"];
    let tree = cargo(&[&arguments, selection].concat(), None);
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn testing_one_crate_reuses_the_workspace_build() {
    let whole = features(&["--workspace"]);
    let unified = features(&["-p", "tidegate-features"]);
    assert!(unified.len() > 100, "{unified:?}");
    let has_no_library = |line: &&String| {
        let names =
            ["tidegate v", "tidegate-counts v", "tidegate-embed-examples v", "tidegate-python v", "tidegate-released v", "xtask v"];
        names.iter().any(|name| line.starts_with(name))
    };
    let missing: Vec<_> = whole.difference(&unified).filter(|line| !line.is_empty() && !has_no_library(line)).cloned().collect();
    assert_clean("missing from tests/features/Cargo.toml", &missing);
}

#[test]
fn the_gate_reuses_what_plain_cargo_test_has_built() {
    let whole = features(&["--workspace"]);
    let differing: Vec<_> = features(&[]).difference(&whole).cloned().collect();
    assert_clean("the workspace build gives these more features; add those to the binary's dev-dependencies", &differing);
}

#[test]
fn plain_cargo_builds_no_test_rig_into_the_product() {
    let rigs = |selection: &[&str]| -> Vec<String> {
        let tree =
            cargo(&[&["tree", "--locked", "-e", "normal", "--prefix", "none", "--format", "{p},{f},"], selection].concat(), None);
        let has_rig = |line: &&str| [",rig,", ",plant,", ",standin,", ",test-util,"].iter().any(|feature| line.contains(feature));
        tree.lines().filter(has_rig).map(str::to_owned).collect()
    };
    assert!(!rigs(&["--workspace"]).is_empty());
    assert_clean("test rigs among the default members", &rigs(&[]));
}

#[test]
fn plain_cargo_tests_every_library() {
    let tree = Tree::load();
    let members = members(&tree);
    let defaults = members[0].1["workspace"]["default-members"].as_array().unwrap();
    let mut violations = Vec::new();
    for (path, _) in members[1..].iter().filter(|(_, manifest)| manifest["package"].get("publish").is_none()) {
        let directory = path.trim_end_matches("/Cargo.toml");
        if !defaults.contains(&directory.into()) {
            violations.push(format!("Cargo.toml: add {directory} to `default-members`"));
        }
    }
    assert_clean("plain `cargo test`", &violations);
}
