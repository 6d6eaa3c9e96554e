//! Compares the binary with baselines recorded from each release: what is gone or changed fails, additions pass.
//!
//! Commands and flags are checked in `src/compat_tests.rs`, Rust items in `tests/released`, and the Python package in
//! `sim/python/tests/test_released.py`. The checks in `api` need Python, and are run by `tests/serve/clients/compat.rs`.

mod client_frames;
mod config;
mod exit_codes;
mod facts;
mod http;
mod json_output;
mod metrics;
mod schema;
mod server_frames;

use crate::support::node::{Node, Serve};
use serde_json::Value;
use std::path::Path;
use std::process::Command;

/// The root package keeps its released feature: the `unexpected_cfgs` lint denies an unknown name.
const _: bool = cfg!(feature = "jieba");

const INPUTS: [&str; 10] = [
    "tests/compat/scenario.toml",
    "examples/intervals/daily.csv",
    "examples/intervals/desks.csv",
    "examples/intervals/morning.csv",
    "examples/intervals/night.csv",
    "examples/bank-1999/generated-week.csv.gz",
    "examples/faq/shop.en.toml",
    "examples/review/rules.toml",
    "examples/serve/policy.toml",
    "examples/serve/tidegate.toml",
];

/// A temporary directory with a copy of each of the [`INPUTS`].
fn samples() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a temporary directory");
    for input in INPUTS.map(|input| Path::new(env!("CARGO_MANIFEST_DIR")).join(input)) {
        std::fs::copy(&input, dir.path().join(input.file_name().expect("a file"))).expect("copied");
    }
    dir
}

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
