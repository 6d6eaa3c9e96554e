//! The rolling upgrade from each released commit.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};

use crate::process::{Run, cargo, command, env_or, is_set, target};

/// Clones carry no tags.
const RELEASES: [&str; 3] = ["bff9ba36", "101e0dad", "d714a788"];

/// Upgrades from the binary that `TIDEGATE_OLD_RELEASE` names, or else from every release.
pub fn upgrade(mut nextest: Command) -> Result<()> {
    if is_set("TIDEGATE_OLD_RELEASE") {
        return nextest.run();
    }
    RELEASES.into_iter().try_for_each(|commit| {
        println!("upgrading from {commit}");
        nextest.env("TIDEGATE_OLD_RELEASE", binary(commit)?).run()
    })
}

/// The binary that `TIDEGATE_OLD_RELEASE` names, or else the latest release.
pub(crate) fn previous() -> Result<PathBuf> {
    if is_set("TIDEGATE_OLD_RELEASE") {
        return Ok(env_or("TIDEGATE_OLD_RELEASE", "").into());
    }
    binary(RELEASES[RELEASES.len() - 1])
}

/// A release never changes, so it is built once and only its binary is kept.
fn binary(commit: &str) -> Result<PathBuf> {
    let binary = target("releases").join(commit);
    if !binary.exists() {
        fs::create_dir_all(target("releases"))?;
        let source = tempfile::tempdir_in(target("releases"))?;
        let (archive, built) = (source.path().join("source.tar"), source.path().join("target"));
        let extracted = command("git", &format!("archive {commit} --output")).arg(&archive).run();
        extracted.with_context(|| format!("this clone lacks commit {commit}; fetch the whole history"))?;
        command("tar", "-xf").arg(archive).current_dir(&source).run()?;
        let mut build = cargo("build --locked --package tidegate --config profile.dev.lto='off' --config profile.dev.opt-level=0");
        build.current_dir(&source).env("CARGO_TARGET_DIR", &built).env("CARGO_INCREMENTAL", "0").run()?;
        fs::rename(built.join("debug/tidegate"), &binary)?;
    }
    Ok(binary)
}
