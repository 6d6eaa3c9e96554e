//! Tells the binary which commit it is built from, and whether with a release profile.

use std::path::Path;
use std::process::Command;
use std::{env, fs};
// Only its features matter; see Cargo.toml.
use syn as _;

const COMMIT_DIGITS: usize = 8;

fn main() {
    println!("cargo::rerun-if-env-changed=TIDEGATE_COMMIT");
    let named = env::var("TIDEGATE_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = named.or_else(packaged_commit).or_else(checked_out_commit).unwrap_or_default();
    assert!(commit.bytes().all(|digit| digit.is_ascii_hexdigit()), "TIDEGATE_COMMIT must be a commit's hash, not {commit:?}");
    let commit = commit.get(..COMMIT_DIGITS).unwrap_or(&commit);
    let suffix = if commit.is_empty() { String::new() } else { format!(" ({commit})") };
    println!("cargo::rustc-env=BUILD_COMMIT={commit}");
    println!("cargo::rustc-env=BUILD_VERSION={}{suffix}", env!("CARGO_PKG_VERSION"));
    println!("cargo::rustc-env=BUILD_PROFILE={}", env::var("PROFILE").unwrap_or_default());
}

/// `cargo package` records the commit in the package.
fn packaged_commit() -> Option<String> {
    let record = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    record.split_once("\"sha1\"")?.1.split('"').nth(1).map(str::to_owned)
}

fn checked_out_commit() -> Option<String> {
    // A source archive may be unpacked inside another project's repository.
    if !Path::new(".git").exists() {
        return None;
    }
    for name in ["HEAD", "refs/heads", "reftable"] {
        let path = rev_parse(&["--git-path", name])?;
        // Cargo takes a missing path for a changed one.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    rev_parse(&["HEAD"])
}

fn rev_parse(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("rev-parse").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
