//! Compares the binary with baselines recorded from the release: what is gone or changed fails, additions pass.
//!
//! Commands and flags are checked in `src/compat_tests.rs`, and Rust items in `tests/released`.

mod config;
mod facts;
mod http;
mod json_output;
mod metrics;
mod schema;

use crate::support::node::{Node, Serve};
use serde_json::Value;
use std::path::Path;
use std::process::Command;

/// The root package keeps its released feature: the `unexpected_cfgs` lint denies an unknown name.
const _: bool = cfg!(feature = "jieba");

/// Today's binary, or the one being recorded, set to run in `dir`.
fn binary(dir: &Path, arguments: &str) -> Command {
    let mut command = Command::new(facts::recording().unwrap_or_else(|| env!("CARGO_BIN_EXE_tidegate").into()));
    command.current_dir(dir).args(arguments.split(' ')).env_remove("TIDEGATE_LANG").env_remove("TIDEGATE_LOG");
    command
}

/// The JSON that a successful command prints.
fn json(dir: &Path, arguments: &str) -> Value {
    let output = binary(dir, arguments).output().expect("the binary runs");
    assert!(output.status.success(), "tidegate {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("tidegate {arguments}: {error}"))
}

/// A node on a free port.
fn serve(dir: &Path, arguments: &str) -> Node {
    Serve { command: binary(dir, &format!("serve --json --listen 127.0.0.1:0 {arguments}")) }.start()
}
