//! The parts that count as one check each: static analysis, and runs of the built binary.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::process::{Run, cargo, command, env_or, is_set, script, target};
use crate::visibility::{self, CLIPPY_ARGUMENTS};
use crate::{long_tier, system, tools};

/// Ends a part that cannot run here. The runner counts it, and decides whether that is allowed.
pub fn skip(reason: &str) -> Result<()> {
    println!("SKIPPED: {reason}");
    Ok(())
}

pub fn fmt() -> Result<()> {
    system::require_component("fmt", "rustfmt")?;
    cargo("fmt --all --check").run()
}

pub fn clippy() -> Result<()> {
    system::require_component("clippy", "clippy")?;
    let lint = |targets: &str| {
        let mut clippy = cargo(&format!("clippy --locked --workspace {targets} --keep-going --message-format json --"));
        visibility::compile(clippy.args(CLIPPY_ARGUMENTS))
    };
    // The binary's `integration` has `test = false`, so it is not among all targets. It goes first, because it uses only one core.
    let [end_to_end, most] = ["--test integration", "--all-targets"].map(lint);
    visibility::check_unreachable(&most?.into_iter().chain(end_to_end?).collect())
}

pub fn deny() -> Result<()> {
    command(tools::cargo_deny()?, "--locked --workspace check bans licenses sources").run()
}

pub fn rustdoc() -> Result<()> {
    let mut doc = cargo("doc --locked --workspace --no-deps --keep-going --message-format json");
    // With the variables that `cargo clippy` sets, cargo reuses its results instead of checking every library again.
    let driver = Path::new(command("rustc", "--print sysroot").read()?.trim_end()).join("bin/clippy-driver");
    if let Ok(driver) = driver.canonicalize() {
        let arguments = CLIPPY_ARGUMENTS.map(|argument| format!("{argument}__CLIPPY_HACKERY__")).concat();
        doc.env("RUSTC_WORKSPACE_WRAPPER", driver).env("CLIPPY_ARGS", arguments);
    }
    doc.env("RUSTDOCFLAGS", "-D warnings");
    // The findings are clippy's, repeated from its cache.
    visibility::compile(&mut doc).map(drop)
}

pub fn package() -> Result<()> {
    tools::cargo_tool("cargo-deb", "3.8.0")?;
    system::require("lintian python3")?;
    script("package").run()
}

pub fn benches() -> Result<()> {
    let mut bench = cargo("bench --locked -p tidegate-benches --features peers --bench * --no-fail-fast");
    if long_tier::is_full() { bench.env("TIDEGATE_BENCH_DAY", "1").run() } else { bench.args(["--", "--quick"]).run() }
}

pub fn counts() -> Result<()> {
    system::require("valgrind linux-perf")?;
    command("python3", "-B benches/peers/counts.py").arg(test_binary()).run()
}

/// The binary as the part `build` made it.
pub fn test_binary() -> PathBuf {
    target("debug/tidegate")
}

pub fn demo() -> Result<()> {
    play(&test_binary(), &["--speed", &env_or("TIDEGATE_DEMO_SPEED", "1440")])
}

pub fn demo_trace() -> Result<()> {
    play_real_day(&test_binary())
}

fn play_real_day(binary: &Path) -> Result<()> {
    if !is_set("TIDEGATE_DATA") {
        return skip("TIDEGATE_DATA is not set");
    }
    let may = std::path::absolute(env_or("TIDEGATE_DATA", ""))?.join("anonymous-bank/may.txt.gz");
    let speed = env_or("TIDEGATE_DEMO_SPEED", "1440");
    play(binary, &["--speed", &speed, "--trace", &may.to_string_lossy(), "--day", "1999-05-23"])
}

pub fn release() -> Result<()> {
    cargo("build --locked --release").run()?;
    play(&target("release/tidegate"), &[])?;
    play(&target("release/tidegate"), &["--speed", "4000", "--week"])?;
    play_real_day(&target("release/tidegate"))
}

/// Runs `demo` in an empty directory. Its exit code judges the ledger and parity; the counts are checked again here.
fn play(binary: &Path, arguments: &[&str]) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let output = command(binary, "demo --json").args(arguments).current_dir(&directory).read()?;
    println!("{output}");
    let verdict: Value = serde_json::from_str(&output)?;
    for key in ["lost", "double_assignments", "over_capacity", "unowned", "mismatches"] {
        let values = values_of(&verdict, key);
        ensure!(!values.is_empty() && values.iter().all(|value| **value == 0), "demo: {key} is {values:?}, not 0");
    }
    Ok(())
}

/// Every value under `key` in nested objects.
fn values_of<'a>(value: &'a Value, key: &str) -> Vec<&'a Value> {
    let fields = value.as_object().into_iter().flatten();
    fields.flat_map(|(name, value)| if name == key { vec![value] } else { values_of(value, key) }).collect()
}

/// A child process that is killed when dropped.
struct Node(Child);

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Schemathesis against a node on loopback. Each operation gets its boundary values, and `examples` random requests.
pub fn contract(examples: Option<u32>) -> Result<()> {
    let programs = tools::venv("schemathesis", "schemathesis==4.32.5")?;
    let directory = tempfile::tempdir()?;
    // Hundreds of failed authentications are part of the check.
    let mut serve = command(test_binary(), "serve --json --auth-failures 100000 --listen 127.0.0.1:0 --dir");
    let mut node = Node(serve.arg(directory.path()).stdout(Stdio::piped()).spawn()?);
    let mut line = String::new();
    BufReader::new(node.0.stdout.as_mut().context("the node's output")?).read_line(&mut line)?;
    let started: Value = serde_json::from_str(&line).context("the node did not start")?;
    let field = |pointer: &str| started.pointer(pointer).and_then(Value::as_str).with_context(|| format!("no {pointer} in {line}"));
    let url = field("/address")?;

    let open_session = "import json, sys, urllib.request as r; \
        print(json.load(r.urlopen(r.Request(sys.argv[1], b'{\"inbox\":\"shop\"}', {'content-type': 'application/json'})))['token'])";
    let session = command(programs.join("python"), "-c").arg(open_session).arg(format!("{url}/v1/web/sessions")).read()?;

    // A drain would end the node, and streams and sockets have no end; the Rust tests cover those.
    let mut check = command(programs.join("st"), "--config-file tests/api/schemathesis.toml run docs/api/openapi.json --no-color");
    check.args(["--url", url, "--exclude-path", "/v1/drain", "--exclude-path-regex", "/(events|ws)$", "--continue-on-failure"]);
    // These would take away the tenant that the other cases need.
    check.args(["--exclude-operation-id", "deleteTenant", "--exclude-operation-id", "suspendTenant"]);
    match examples {
        Some(examples) => check.args(["--max-examples", &env_or("TIDEGATE_CONTRACT_EXAMPLES", &examples.to_string())]),
        None => check.args(["--phases", "coverage"]),
    };
    check.args(["--seed", &env_or("TIDEGATE_SEED", "618")]);
    // Hypothesis would write into the checkout while other parts read it.
    let cache = tempfile::tempdir()?;
    check.env("HYPOTHESIS_STORAGE_DIRECTORY", cache.path());
    check.env("TIDEGATE_CONTRACT_URL", url).env("TIDEGATE_CONTRACT_SESSION", session.trim_end());
    check.env("TIDEGATE_CONTRACT_ADMIN", field("/admin_token")?).env("TIDEGATE_CONTRACT_AGENT", field("/agents/0/token")?).run()?;
    ensure!(node.0.try_wait()?.is_none(), "the node ended during the check");
    Ok(())
}
