//! The rolling upgrade from the last release.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};

use crate::process::{Run, cargo, command, env_or, is_set, target};

/// The commit of release 0.4.0. Clones carry no tags.
const RELEASE: &str = "4d89c704";

pub fn upgrade(mut nextest: Command) -> Result<()> {
    nextest.env("TIDEGATE_OLD_RELEASE", previous()?).run()
}

/// The binary that `TIDEGATE_OLD_RELEASE` names, or else the last release.
pub(crate) fn previous() -> Result<PathBuf> {
    if is_set("TIDEGATE_OLD_RELEASE") {
        return Ok(env_or("TIDEGATE_OLD_RELEASE", "").into());
    }
    // A release never changes, so it is built once and only its binary is kept.
    let binary = target("releases").join(RELEASE);
    if !binary.exists() {
        fs::create_dir_all(target("releases"))?;
        let source = tempfile::tempdir_in(target("releases"))?;
        let (archive, built) = (source.path().join("source.tar"), source.path().join("target"));
        let extracted = command("git", &format!("archive {RELEASE} --output")).arg(&archive).run();
        extracted.with_context(|| format!("this clone lacks commit {RELEASE}; fetch the whole history"))?;
        command("tar", "-xf").arg(archive).current_dir(&source).run()?;
        let mut build = cargo("build --locked --package tidegate --config profile.dev.lto='off' --config profile.dev.opt-level=0");
        build.current_dir(&source).env("CARGO_TARGET_DIR", &built).env("CARGO_INCREMENTAL", "0").run()?;
        fs::rename(built.join("debug/tidegate"), &binary)?;
    }
    Ok(binary)
}
