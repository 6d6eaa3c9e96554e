//! `tidegate-features` turns on the same dependency features as a test build of the whole workspace, and the product
//! has the same features as its tests. So every library is built once.

use std::collections::BTreeSet;

use crate::arrows::cargo;
use crate::manifests::members;
use crate::tree::{Tree, assert_clean};

/// Each package of the selection with its enabled features.
fn features(selection: &[&str]) -> BTreeSet<String> {
    features_along("normal,build,dev", selection)
}

fn features_along(edges: &str, selection: &[&str]) -> BTreeSet<String> {
    let arguments = ["tree", "--locked", "-e", edges, "--prefix", "none", "--format", "{p} [{f}]"];
    let tree = cargo(&[&arguments, selection].concat(), None);
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn testing_one_crate_reuses_the_workspace_build() {
    let whole = features(&["--workspace"]);
    let unified = features(&["-p", "tidegate-features"]);
    assert!(unified.len() > 100, "{unified:?}");
    let has_no_library = |line: &&String| {
        let names = ["tidegate v", "tidegate-counts v", "tidegate-embed-examples v", "tidegate-python v", "xtask v"];
        names.iter().any(|name| line.starts_with(name))
    };
    let missing: Vec<_> = whole.difference(&unified).filter(|line| !line.is_empty() && !has_no_library(line)).cloned().collect();
    assert_clean("missing from tests/features/Cargo.toml", &missing);
}

#[test]
fn the_gate_reuses_what_plain_cargo_test_has_built() {
    let whole = features(&["--workspace"]);
    let differing: Vec<_> = features(&[]).difference(&whole).cloned().collect();
    assert_clean("the workspace build gives these more features; add those to the binary's dependencies", &differing);
}

#[test]
fn cargo_test_reuses_what_cargo_build_has_built() {
    let product = features_along("normal,build", &[]);
    assert!(product.len() > 100, "{product:?}");
    let differing: Vec<_> = product.difference(&features(&[])).cloned().collect();
    assert_clean("tests give these more features; add those to the binary's dependencies", &differing);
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
