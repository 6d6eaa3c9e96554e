//! The files that a long part's result depends on, and a fingerprint of their content.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use crate::parts::{Inputs, Part};
use crate::process::{Run, cargo, command, root};

/// What the libraries' tests use outside their own crates.
const SHARED: [&str; 11] = [
    ".cargo",
    ".ci",
    ".config",
    "Cargo.lock",
    "Cargo.toml",
    "examples",
    "rust-toolchain.toml",
    "tests/cases",
    "tests/golden",
    "xtask/scripts",
    "xtask/src",
];

/// The workspace's crates, as `cargo metadata` lists them.
pub(crate) struct Workspace(Vec<Value>);

impl Workspace {
    pub(crate) fn load() -> Result<Self> {
        let metadata: Value = serde_json::from_str(&cargo("metadata --locked --no-deps --format-version 1").read()?)?;
        Ok(Self(metadata["packages"].as_array().context("no packages")?.clone()))
    }

    /// Covers uncommitted changes, and the caller's variables, which may shorten a run or name another binary.
    pub(crate) fn fingerprint(&self, part: &Part) -> Result<String> {
        let mut hasher = DefaultHasher::new();
        let mut add = |bytes: &[u8]| {
            hasher.write_usize(bytes.len());
            hasher.write(bytes);
        };
        for path in self.files(part)? {
            add(path.as_os_str().as_encoded_bytes());
            add(&fs::read(root().join(path)).unwrap_or_default());
        }
        for (name, value) in BTreeSet::from_iter(std::env::vars_os()) {
            if ["TIDEGATE_", "PROPTEST_", "LOOM_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
                add(name.as_encoded_bytes());
                add(value.as_encoded_bytes());
            }
        }
        Ok(format!("{:016x}", hasher.finish()))
    }

    fn files(&self, part: &Part) -> Result<BTreeSet<PathBuf>> {
        let listed = command("git", "ls-files -z --cached --others --exclude-standard").read()?;
        let crates = self.crates_under(part);
        let is_input = |path: &PathBuf| match part.inputs {
            Inputs::Everything => true,
            Inputs::Code => !is_manual(path),
            Inputs::Crates => SHARED.iter().any(|shared| path.starts_with(shared)) || crates.contains(self.owner(path)),
        };
        Ok(listed.split_terminator('\0').map(PathBuf::from).filter(is_input).collect())
    }

    /// The part's crates, what their tests depend on, and all that those are built from.
    fn crates_under(&self, part: &Part) -> BTreeSet<&str> {
        let mut pending: Vec<_> = self.0.iter().filter(|package| part.covers(name(package))).collect();
        let mut found = BTreeSet::new();
        while let Some(package) = pending.pop() {
            if found.insert(name(package)) {
                let dependencies = package["dependencies"].as_array().into_iter().flatten();
                let used = dependencies.filter(|dependency| dependency["kind"] != "dev" || part.covers(name(package)));
                pending.extend(used.filter_map(|dependency| self.0.iter().find(|other| name(other) == name(dependency))));
            }
        }
        found
    }

    /// The innermost crate around a file.
    fn owner(&self, path: &Path) -> &str {
        let manifests = path.ancestors().map(|directory| root().join(directory).join("Cargo.toml"));
        let at = |manifest: PathBuf| self.0.iter().find(|package| package["manifest_path"].as_str() == manifest.to_str());
        manifests.filter_map(at).map(name).next().unwrap_or_default()
    }
}

fn name(package: &Value) -> &str {
    package["name"].as_str().unwrap_or_default()
}

fn is_manual(path: &Path) -> bool {
    let is_prose = path.extension().is_some_and(|extension| extension == "md");
    path.starts_with("docs/images") || is_prose && (path.starts_with("docs") || path.components().count() == 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts::find;

    #[test]
    fn a_part_depends_on_what_it_is_built_from() {
        let workspace = Workspace::load().unwrap();
        let samples =
            ["Cargo.lock", "router/model/src/lib.rs", "sim/src/lib.rs", "sim/plan/src/lib.rs", "src/main.rs", "README.md"];
        // The router's tests replay in the simulator, and the browser's start the binary.
        for (part, count) in
            [("asan", 2), ("seeds-sim", 3), ("seeds-router", 3), ("seeds-plan", 4), ("browser-deep", 5), ("install", 6)]
        {
            let files = workspace.files(find(part).unwrap()).unwrap();
            let found: Vec<_> = samples.into_iter().filter(|sample| files.contains(Path::new(sample))).collect();
            assert_eq!(found, samples[..count], "{part}");
        }
    }
}
