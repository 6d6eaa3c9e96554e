//! A binary names its version and commit, and a development build says that its speeds are not the product's.

use crate::support::node::Serve;
use crate::support::run::tidegate;
use serde_json::Value;
use std::path::Path;
use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// What Git says, unless the builder named a commit. A source archive has none.
fn expected_commit() -> Option<String> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join(".git");
    let head = Command::new("git").arg("--git-dir").arg(repository).args(["rev-parse", "HEAD"]).output().ok();
    let head = head.filter(|output| output.status.success()).map(|output| String::from_utf8(output.stdout).unwrap());
    let named = option_env!("TIDEGATE_COMMIT").filter(|commit| !commit.is_empty());
    named.or(head.as_deref()).map(|commit| commit.chars().take(8).collect())
}

#[test]
fn the_command_the_status_and_a_backup_name_the_commit() {
    let commit = expected_commit();
    let in_brackets = commit.as_ref().map(|commit| format!(" ({commit})")).unwrap_or_default();
    assert_eq!(tidegate(["--version"]).ends(0, &[]).out, format!("tidegate {VERSION}{in_brackets}\n"));

    let home = tempfile::tempdir().unwrap();
    let data = home.path().join("data");
    let node = Serve::on(&data).start();
    let status = node.get("/v1/status").json();
    assert_eq!(status["version"], VERSION);
    assert_eq!(status["commit"].as_str(), commit.as_deref());

    let backup = home.path().join("backup");
    let printed = tidegate(["backup", data.to_str().unwrap(), backup.to_str().unwrap()]).ends(0, &[]).out;
    let manifest: Value = serde_json::from_slice(&std::fs::read(backup.join("manifest.json")).unwrap()).unwrap();
    let release = commit.map_or(VERSION.to_owned(), |commit| format!("{VERSION}+{commit}"));
    assert_eq!(manifest["release"], release);
    assert!(printed.contains(&release), "{printed}");
}

#[test]
fn the_demos_latencies_come_with_a_note_in_a_development_build() {
    let home = tempfile::tempdir().unwrap();
    let picture = home.path().join("day.svg");
    let ran = tidegate(["demo", "--hours", "7-8", "--speed", "500", "--json", "--picture", picture.to_str().unwrap()]).ends(0, &[]);
    let result: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(result["offer_ms"]["p99"].is_number(), "{result}");
    assert_eq!(ran.err.contains("development build"), env!("BUILD_PROFILE") != "release", "{}", ran.err);
}
