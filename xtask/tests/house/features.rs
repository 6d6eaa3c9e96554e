//! `tidegate-features` turns on the same dependency features as a test build of the whole workspace.

use std::collections::BTreeSet;

use crate::arrows::cargo;
use crate::tree::assert_clean;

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
        let names = ["tidegate v", "tidegate-embed-examples v", "tidegate-python v", "tidegate-released v", "xtask v"];
        names.iter().any(|name| line.starts_with(name))
    };
    let missing: Vec<_> = whole.difference(&unified).filter(|line| !line.is_empty() && !has_no_library(line)).cloned().collect();
    assert_clean("missing from tests/features/Cargo.toml", &missing);
}
