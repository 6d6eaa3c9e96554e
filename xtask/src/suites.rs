//! The parts that run tests. All but the models and sanitizers share one build of the workspace.

use std::collections::BTreeSet;
use std::process::Command;
use std::{fs, io};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::long_tier::{self, fresh_seed};
use crate::process::{Run, cargo, env_or, is_set, memory_directory, on_path, own_program, root, script, target};
use crate::{checks, filters, system, tools};

/// What the part `build` leaves for nextest. With these files it does not call cargo, whose lock clippy may hold for minutes.
const BINARIES: &str = "verify/binaries.json";
const METADATA: &str = "verify/metadata.json";
/// The binary's tests that plain `cargo test` leaves out.
pub(crate) const END_TO_END: &str = "tidegate::integration";

/// `cargo xtask test`. Selecting `tidegate-features` too keeps the dependency features of the workspace build.
pub fn one_crate(package: &str, arguments: &[&str]) -> Result<()> {
    tools::nextest()?;
    if package == "tidegate-browser" {
        cargo("build --locked --package tidegate-features --package tidegate --bin tidegate").run()?;
    }
    let names_a_target = arguments.iter().any(|argument| ["--lib", "--bins", "--test"].contains(argument));
    let (report, files) = (root().join("target/nextest/default/junit.xml"), memory_directory());
    let _ = fs::remove_file(&report);
    let mut nextest = cargo("nextest run --run-ignored all --package tidegate-features --package");
    let targets: &[&str] = if package == "tidegate" { &["--bins", "--test=*"] } else { &["--tests"] };
    nextest.arg(package).args(targets.iter().filter(|_| !names_a_target)).args(arguments).env("TIDEGATE_XTASK", own_program());
    let result = nextest.envs(files.as_ref().map(|directory| ("TMPDIR", directory.path()))).run();
    // Nextest counts a skip as a pass, and hides what it printed.
    let report = fs::read_to_string(report).unwrap_or_default();
    let reasons: Vec<_> = report.split("<testcase ").filter_map(|test| test.split_once("SKIPPED: ")?.1.lines().next()).collect();
    if !reasons.is_empty() {
        println!("{} of the passed tests were skipped; `./verify --install tools` installs missing packages:", reasons.len());
        BTreeSet::from_iter(reasons).iter().for_each(|reason| println!("  {reason}"));
    }
    result
}

/// How the runner tells the part `libraries` that `cargo test` is already writing to its input.
pub(crate) const READS_CARGO_TEST: &str = "TIDEGATE_READS_CARGO_TEST";

/// Plain `cargo test`. What tests print goes to the log, where the runner looks for skips.
pub(crate) fn libraries() -> Result<()> {
    if is_set(READS_CARGO_TEST) {
        return Ok(io::copy(&mut io::stdin(), &mut io::stdout()).map(drop)?);
    }
    cargo("test --locked --no-fail-fast -- --show-output").run()
}

/// The examples of the default members are part of `cargo test`.
pub(crate) fn other_doctests() -> Result<()> {
    cargo("test --locked --doc --no-fail-fast -p tidegate-features -p tidegate-rig").run()
}

/// The names of the default members, from the build's metadata.
pub(crate) fn default_members() -> Result<Vec<String>> {
    let metadata: Value = serde_json::from_slice(&fs::read(target(METADATA))?)?;
    let defaults = metadata["workspace_default_members"].as_array().context("cargo named no default members")?;
    let packages = metadata["packages"].as_array().into_iter().flatten().filter(|package| defaults.contains(&package["id"]));
    Ok(packages.filter_map(|package| package["name"].as_str()).map(str::to_owned).collect())
}

pub fn build() -> Result<()> {
    tools::nextest()?;
    let list = |targets: &str| -> Result<Value> {
        let mut list =
            cargo(&format!("nextest list --locked --workspace {targets} --list-type=binaries-only --message-format=json"));
        Ok(serde_json::from_str(&list.read()?)?)
    };
    let mut binaries = list("--tests")?;
    // `--tests` leaves out a target with `test = false`, even if it is named too.
    let end_to_end = list("--test integration")?["rust-binaries"][END_TO_END].take();
    ensure!(end_to_end.is_object(), "cargo did not build {END_TO_END}");
    binaries["rust-binaries"][END_TO_END] = end_to_end;
    fs::write(target(BINARIES), binaries.to_string())?;
    fs::write(target(METADATA), cargo("metadata --locked --format-version 1 --all-features --no-deps").read()?)?;
    cargo("build --locked --package tidegate-features --package tidegate-python --lib").run()
}

/// A command of nextest on what the part `build` made.
pub fn on_the_build(arguments: &str) -> Command {
    let (subcommand, arguments) = arguments.split_once(' ').unwrap_or((arguments, ""));
    let mut nextest = cargo(&format!("nextest {subcommand} --binaries-metadata"));
    nextest.arg(target(BINARIES)).arg("--cargo-metadata").arg(target(METADATA)).args(arguments.split_whitespace());
    nextest.env("TIDEGATE_XTASK", own_program());
    nextest
}

/// What tests print goes to the log, where the runner looks for skips.
pub fn nextest(filter: &str, is_long: bool) -> Command {
    let mut nextest = on_the_build("run --run-ignored all --success-output immediate --failure-output immediate --filterset");
    nextest.arg(filter);
    if is_long {
        nextest.args(["--profile", "nightly"]).env("TIDEGATE_NIGHTLY", "1").envs([fresh_seed("PROPTEST_RNG_SEED")]);
    }
    nextest
}

/// Without `--full`, the libraries' tests multiply the gate's counts by `TIDEGATE_SCALE`.
pub(crate) fn seeds(mut nextest: Command) -> Result<()> {
    if !long_tier::is_full() {
        nextest.env_remove("TIDEGATE_NIGHTLY");
    }
    nextest.run()
}

/// Runs so many tests at once for every two cores.
fn side_by_side(mut nextest: Command, tests: usize) -> Result<()> {
    let cores = std::thread::available_parallelism()?.get();
    // Beyond this, memory is the limit.
    nextest.arg(format!("--test-threads={}", (cores * tests / 2).clamp(1, 12))).run()
}

/// These tests mostly wait for leases, timers and peers.
pub fn nodes(nextest: Command) -> Result<()> {
    side_by_side(nextest, 5)
}

/// Each of these tests runs three nodes or a browser.
pub fn heavy_nodes(nextest: Command) -> Result<()> {
    side_by_side(nextest, 3)
}

/// Each single node of these tests becomes three behind a load balancer.
pub fn balanced(mut nextest: Command) -> Result<()> {
    nextest.env_remove("TIDEGATE_NIGHTLY").env("TIDEGATE_BALANCED_BINARY", target("debug/tidegate"));
    nextest.env("TIDEGATE_BINARY", root().join("tests/support/balanced.py")).args(long_tier::sample());
    heavy_nodes(nextest)
}

pub fn repeat() -> Result<()> {
    let select = |filter| {
        let mut selected = nextest(filter, false);
        selected.args(long_tier::sample());
        selected
    };
    for _ in 0..if long_tier::is_full() { 5 } else { 2 } {
        nodes(select(filters::NODES))?;
        heavy_nodes(select(filters::CLUSTER))?;
        heavy_nodes(select(filters::BROWSER))?;
    }
    Ok(())
}

pub fn fuzz_timed(mut nextest: Command) -> Result<()> {
    nextest.envs([fresh_seed("TIDEGATE_SEED")]).env("TIDEGATE_FUZZ_SECONDS", env_or("TIDEGATE_FUZZ_SECONDS", "30"));
    nextest.env("TIDEGATE_AUDITED_INPUTS", env_or("TIDEGATE_AUDITED_INPUTS", "10000000")).run()
}

/// No default build compiles the dictionary.
pub fn jieba() -> Result<()> {
    cargo("test --locked -p tidegate-answers --features jieba --lib --test answers -- text:: pairs:: faq::").run()
}

pub fn stale_leader(mut nextest: Command) -> Result<()> {
    nextest.env_remove("TIDEGATE_NIGHTLY").env("TIDEGATE_ROUNDS", env_or("TIDEGATE_ROUNDS", "200")).run()
}

/// The embedding server downloads its models on its first run.
pub fn embeddings(mut nextest: Command) -> Result<()> {
    let python = tools::venv("embeddings", "huggingface_hub==2.8.0 numpy safetensors==0.8.0 tokenizers==1.0.1")?.join("python");
    nextest.env("TIDEGATE_EMBEDDINGS_PYTHON", python).run()
}

/// The speech server downloads its models on its first run.
pub fn speech(mut nextest: Command) -> Result<()> {
    system::require("curl")?;
    let python =
        tools::venv("speech", "piper-tts==1.8.0 faster-whisper==1.2.1 ctranslate2==4.9.5 onnxruntime==1.32.0")?.join("python");
    nextest.env("TIDEGATE_SPEECH_PYTHON", python).env("TIDEGATE_SPEECH_MODELS", target("verify").join("speech-models")).run()
}

/// Tests that exist only under `cfgs`, in a target directory of their own so that they do not wait for the build. With a
/// `--target`, the flags do not reach procedural macros, so all models share those.
fn models(cfgs: &[&str], arguments: &str, full_count: bool) -> Command {
    // The short runs take less time than optimising them fully would.
    let short = "--config profile.dev.package.tidegate-matcher.debug-assertions=false --config profile.dev.package.tidegate-matcher.opt-level=1 \
        --config profile.dev.package.tidegate-core.opt-level=0";
    let profile = if full_count { "--release" } else { short };
    let mut test = cargo(&format!("test --locked {profile} --target host-tuple --no-fail-fast --test integration {arguments}"));
    test.env("RUSTFLAGS", format!("--cfg {}", cfgs.join(" --cfg "))).env("CARGO_TARGET_DIR", target("models"));
    test.env("CARGO_PROFILE_RELEASE_STRIP", "debuginfo").envs(full_count.then_some(("TIDEGATE_NIGHTLY", "1")));
    test
}

pub fn loom(is_long: bool) -> Result<()> {
    let full_count = is_long && long_tier::is_full();
    if is_long {
        // crossbeam-epoch's own switch is outside its stability promise, so it runs only here.
        models(&["loom", "crossbeam_loom"], "-p tidegate-matcher loom_view_crossbeam::", full_count).run()?;
    }
    let preemptions = env_or("LOOM_MAX_PREEMPTIONS", if full_count { "3" } else { "2" });
    let mut test = models(&["loom"], "-p tidegate-matcher loom_", full_count);
    if !is_long {
        // This test of a model takes as long as all the models together.
        test.args(["--", "--skip", "loom_replicated::planted_bugs_are_caught"]);
    }
    test.env("LOOM_MAX_PREEMPTIONS", preemptions).run()
}

pub fn shuttle() -> Result<()> {
    let mut test = models(&["shuttle"], "-p tidegate-matcher -p tidegate-cell shuttle", long_tier::is_full());
    test.envs([fresh_seed("TIDEGATE_SEED")]).run()
}

pub fn fuzz_asan() -> Result<()> {
    tools::cargo_tool("cargo-fuzz", "0.13.2")?;
    system::require("build-essential")?;
    script("fuzz-asan").run()
}

pub fn asan() -> Result<()> {
    let mut test = cargo("test --locked -p tidegate-matcher --target x86_64-unknown-linux-gnu --tests --no-fail-fast");
    test.env("RUSTC_BOOTSTRAP", "1").env("RUSTFLAGS", "-Zsanitizer=address").env("CARGO_TARGET_DIR", target("asan"));
    test.env("LSAN_OPTIONS", format!("suppressions={}", root().join(".ci/leaks.lsan").display())).run()
}

pub fn valgrind() -> Result<()> {
    system::require("valgrind")?;
    // Memory that is still reachable at exit belongs to crossbeam-epoch's global collector; lost memory is ours.
    let flags = "'--error-exitcode=99', '--num-callers=60', '--leak-check=full', '--errors-for-leak-kinds=definite,indirect'";
    let suppressions = root().join(".ci/leaks.valgrind");
    let runner = format!("target.'cfg(unix)'.runner = ['valgrind', {flags}, '--suppressions={}']", suppressions.display());
    let mut test = cargo("test --locked -p tidegate-matcher --lib --config");
    test.arg(runner).args(["--", "--test-threads=1"]).env("PROPTEST_CASES", "8").run()
}

pub fn miri() -> Result<()> {
    if !cargo("miri --version").succeeds() {
        return checks::skip("the pinned toolchain has no miri component");
    }
    let mut test = cargo("miri test --locked -p tidegate-matcher --lib");
    test.env("MIRIFLAGS", "-Zmiri-disable-isolation").env("PROPTEST_CASES", "4").env("CARGO_TARGET_DIR", target("miri")).run()
}

pub fn model_server(nextest: Command) -> Result<()> {
    let server = if on_path("llama-server") {
        "llama-server".into()
    } else if on_path("micromamba") {
        tools::conda("llama", "llama.cpp=9222=cpu*")?.join("llama-server")
    } else {
        return checks::skip("neither llama-server nor micromamba is installed");
    };
    let python = tools::venv("gguf", "gguf==0.19.0 huggingface_hub==2.8.0")?.join("python");
    script("with-model-server").arg(server).arg(python).arg(nextest.get_program()).args(nextest.get_args()).run()
}
