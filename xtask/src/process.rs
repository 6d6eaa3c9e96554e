//! Paths of the repository, and helpers to run other programs.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask lies in the repository")
}

/// A path below cargo's target directory.
pub fn target(path: &str) -> PathBuf {
    root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())).join(path)
}

/// An environment variable, or a default when it is unset or empty.
pub fn env_or(name: &str, default: &str) -> String {
    std::env::var(name).ok().filter(|value| !value.is_empty()).unwrap_or_else(|| default.to_owned())
}

pub fn is_set(name: &str) -> bool {
    !env_or(name, "").is_empty()
}

/// A program that runs in the repository's root, with the space-separated `arguments`.
pub fn command(program: impl AsRef<OsStr>, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command.args(arguments.split_whitespace()).current_dir(root()).env("CARGO_TARGET_DIR", target(""));
    // `cargo run` describes xtask in these. Some build scripts watch them, and would run again under a plain cargo.
    let describes_xtask = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(describes_xtask)) {
        command.env_remove(name);
    }
    command
}

pub fn cargo(arguments: &str) -> Command {
    command("cargo", arguments)
}

/// A script of `xtask/scripts`.
pub fn script(name: &str) -> Command {
    command(root().join("xtask/scripts").join(name), "")
}

pub fn on_path(program: &str) -> bool {
    std::env::split_paths(&env_or("PATH", "")).any(|directory| directory.join(program).is_file())
}

/// This program. The workspace build replaces its file, but not what this path leads to.
pub fn own_program() -> PathBuf {
    format!("/proc/{}/exe", std::process::id()).into()
}

/// Waits until no other process holds the lock of this name, and holds it until the file is dropped.
pub fn lock(name: &str) -> Result<File> {
    fs::create_dir_all(target("verify"))?;
    let file = File::create(target(&format!("verify/{name}.lock")))?;
    file.lock()?;
    Ok(file)
}

/// A temporary directory in memory, unless the caller chose `TMPDIR` or there is too little room. Tests also load libraries from it,
/// and start servers in it under other users.
pub fn memory_directory() -> Option<TempDir> {
    use std::os::unix::fs::PermissionsExt;
    let room = rustix::fs::statvfs("/dev/shm").ok().filter(|_| !is_set("TMPDIR"))?;
    let is_fit = room.f_bavail * room.f_frsize >= 6 << 30 && !room.f_flag.contains(rustix::fs::StatVfsMountFlags::NOEXEC);
    let directory = is_fit.then(|| tempfile::tempdir_in("/dev/shm"))?.ok()?;
    fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o1777)).ok().map(|()| directory)
}

/// Ways to run a command to its end.
pub trait Run {
    /// Fails unless it exits with 0.
    fn run(&mut self) -> Result<()>;
    /// As [`Self::run`], returning its standard output.
    fn read(&mut self) -> Result<String>;
    /// Whether it starts and exits with 0. Its output is dropped.
    fn succeeds(&mut self) -> bool;
}

impl Run for Command {
    fn run(&mut self) -> Result<()> {
        let status = self.status().with_context(|| format!("cannot start {}", describe(self)))?;
        ensure!(status.success(), "{} failed ({status})", describe(self));
        Ok(())
    }

    fn read(&mut self) -> Result<String> {
        let output = self.stderr(Stdio::inherit()).output().with_context(|| format!("cannot start {}", describe(self)))?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        ensure!(output.status.success(), "{} failed ({}):\n{text}", describe(self), output.status);
        Ok(text)
    }

    fn succeeds(&mut self) -> bool {
        self.output().is_ok_and(|output| output.status.success())
    }
}

fn describe(command: &Command) -> String {
    let words: Vec<_> = [command.get_program()].into_iter().chain(command.get_args()).map(OsStr::to_string_lossy).collect();
    format!("`{}`", words.join(" "))
}
