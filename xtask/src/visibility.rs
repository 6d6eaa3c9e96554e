//! Keeps new code private: the lint `unreachable_pub` for new files.
//!
//! The lint is not among the workspace's lints, where the exempt files would fill every build with warnings. The gate's clippy
//! pass turns it on, and [`compile`] picks its findings out of cargo's messages.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::process::root;

/// The gate's arguments for clippy. A forced warning stays a warning, so exempt files compile, and no `allow` silences it.
pub(crate) const CLIPPY_ARGUMENTS: [&str; 2] = ["-Dwarnings", "--force-warn=unreachable_pub"];

const EXEMPT: &str = ".ci/unreachable-pub-exempt.txt";

/// One report of `unreachable_pub`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Finding {
    file: String,
    line: u64,
}

impl Finding {
    fn of(diagnostic: &Value) -> Option<Self> {
        let spans = diagnostic["spans"].as_array().filter(|_| diagnostic["code"]["code"] == "unreachable_pub")?;
        let span = spans.iter().find(|span| span["is_primary"] == true)?;
        // A file that is included with `#[path]` is reported as `a/../b.rs`.
        let mut parts = Vec::new();
        for part in span["file_name"].as_str()?.split('/') {
            if part != ".." || parts.pop().is_none() {
                parts.push(part);
            }
        }
        Some(Self { file: parts.join("/"), line: span["line_start"].as_u64()? })
    }
}

/// Runs cargo, which must have `--message-format json`. Returns the findings, and prints every other diagnostic once.
pub(crate) fn compile(cargo: &mut Command) -> Result<BTreeSet<Finding>> {
    let mut child = cargo.stdout(Stdio::piped()).spawn().context("cannot start cargo")?;
    let (mut findings, mut printed) = (BTreeSet::new(), BTreeSet::new());
    for line in BufReader::new(child.stdout.take().context("cargo's output")?).lines() {
        let message: Value = serde_json::from_str(&line?).unwrap_or_default();
        if let Some(finding) = Finding::of(&message["message"]) {
            findings.insert(finding);
        } else if let Some(text) = message["message"]["rendered"].as_str()
            && printed.insert(text.to_owned())
        {
            eprint!("{text}");
        }
    }
    let status = child.wait()?;
    ensure!(status.success(), "cargo failed ({status})");
    Ok(findings)
}

/// Fails on findings outside the exempt files.
pub(crate) fn check_unreachable(findings: &BTreeSet<Finding>) -> Result<()> {
    refuse_new(findings, &fs::read_to_string(root().join(EXEMPT))?)
}

fn refuse_new(findings: &BTreeSet<Finding>, exempt: &str) -> Result<()> {
    let exempt: BTreeSet<_> = exempt.lines().collect();
    let new = findings.iter().filter(|finding| !exempt.contains(finding.file.as_str()));
    let places: Vec<_> = new.map(|Finding { file, line }| format!("{file}:{line}: unreachable `pub`")).collect();
    ensure!(places.is_empty(), "no other crate can reach these items; make them `pub(crate)`:\n{}", places.join("\n"));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::command;

    #[test]
    fn a_planted_unreachable_item_fails_unless_its_file_is_exempt() {
        let directory = tempfile::tempdir().unwrap();
        let source =
            "#![allow(unreachable_pub)]\nmod private {\n    pub fn planted() {}\n}\npub fn open() { private::planted() }\n";
        fs::write(directory.path().join("new.rs"), source).unwrap();
        fs::create_dir(directory.path().join("a")).unwrap();
        let mut rustc = command("rustc", "a/../new.rs --crate-type lib --emit metadata --error-format json --out-dir .");
        let output = rustc.args(CLIPPY_ARGUMENTS).current_dir(&directory).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let diagnostics = output.stderr.lines().map(|line| serde_json::from_str(&line.unwrap()).unwrap());
        let findings = diagnostics.filter_map(|diagnostic| Finding::of(&diagnostic)).collect();
        assert!(refuse_new(&findings, "old.rs\n").unwrap_err().to_string().ends_with(":\nnew.rs:3: unreachable `pub`"));
        refuse_new(&findings, "old.rs\nnew.rs\n").unwrap();
    }
}
