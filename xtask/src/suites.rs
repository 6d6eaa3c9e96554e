//! The parts that run tests. All but the models and sanitizers share one build of the workspace.

use std::fs;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};

use crate::process::{Run, cargo, command, env_or, is_set, on_path, root, script, target};
use crate::{checks, tools};

/// The released commit that the upgrade test starts from. Clones carry no tags.
const RELEASE: &str = "bff9ba36";

// Filters of nextest. `.config/nextest.toml` leaves the long tier out of each.
const CLUSTER: &str = "(package(tidegate) & test(/^serve::cluster::/))";
const BROWSER: &str = "package(tidegate-browser)";
const FUZZ: &str = "package(tidegate-fuzz)";
const UPGRADE: &str = "(package(tidegate) & test(/^serve::cluster::rolling::nightly::/))";
const MODEL_SERVER: &str = "(package(tidegate-model-client) & test(/^real::/))";
/// What `--quick` leaves out: whole nodes and long simulations.
const SLOW: &str =
    "test(/^(serve|contract|rig|why|plan|apart|live|cell|core_rig|tutorials|calibrate_bands|calibrate_bank|demo|voice)::/)";

/// `cargo xtask test`. Selecting `tidegate-features` too keeps the dependency features of the workspace build.
pub fn one_crate(package: &str, arguments: &[&str]) -> Result<()> {
    tools::nextest()?;
    if package == "tidegate-browser" {
        tools::browser()?;
        build_binary()?;
    }
    let names_a_target = arguments.iter().any(|argument| ["--lib", "--bins", "--test"].contains(argument));
    let mut nextest = cargo("nextest run --package tidegate-features --package");
    nextest.arg(package).args((!names_a_target).then_some("--tests")).args(arguments).envs(tools::peers()?).run()
}

pub fn build() -> Result<()> {
    cargo("test --locked --workspace --tests --no-run").run()
}

/// Builds `<target>/debug/tidegate` as the tests have it.
pub fn build_binary() -> Result<()> {
    cargo("build --locked --package tidegate-features --package tidegate --bin tidegate").run()
}

/// What tests print goes to the log, where the runner looks for skips.
fn nextest(filter: &str, full_count: bool) -> Result<Command> {
    tools::nextest()?;
    let mut nextest = cargo("nextest run --locked --workspace --tests --success-output immediate --failure-output immediate");
    nextest.args(["--filterset", filter]).envs(tools::peers()?);
    if full_count {
        nextest.args(["--profile", "nightly"]).env("TIDEGATE_NIGHTLY", "1");
    }
    Ok(nextest)
}

pub fn workspace() -> Result<()> {
    let slow = if is_set("TIDEGATE_QUICK") { SLOW } else { "none()" };
    nextest(&format!("not ({CLUSTER} | {BROWSER} | {FUZZ} | {slow})"), false)?.run()
}

pub fn cluster() -> Result<()> {
    nextest(CLUSTER, false)?.run()
}

pub fn browser(full_count: bool) -> Result<()> {
    tools::browser()?;
    nextest(BROWSER, full_count)?.run()
}

pub fn repeat() -> Result<()> {
    (0..5).try_for_each(|_| cluster().and_then(|()| browser(false)))
}

pub fn fuzz() -> Result<()> {
    nextest(FUZZ, false)?.run()
}

pub fn fuzz_timed() -> Result<()> {
    let seed = env_or("TIDEGATE_SEED", &SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs().to_string());
    println!("TIDEGATE_SEED={seed}");
    let mut nextest = nextest(FUZZ, true)?;
    nextest.env("TIDEGATE_SEED", seed).env("TIDEGATE_FUZZ_SECONDS", env_or("TIDEGATE_FUZZ_SECONDS", "30"));
    nextest.env("TIDEGATE_AUDITED_INPUTS", env_or("TIDEGATE_AUDITED_INPUTS", "10000000")).run()
}

/// The tests of the packages that match a glob, at full count.
pub fn seeds(packages: &str) -> Result<()> {
    nextest(&format!("package({packages}) - {UPGRADE} - {MODEL_SERVER}"), true)?.run()
}

pub fn seeds_channels() -> Result<()> {
    seeds("tidegate-{channels,answers,ai,model-client}")?;
    // No default build compiles the dictionary.
    cargo("test --locked -p tidegate-answers --features jieba --lib --test answers -- text:: pairs:: faq::").run()
}

pub fn stale_leader() -> Result<()> {
    nextest(&format!("{CLUSTER} & test(::stale::)"), false)?.args(["--profile", "nightly"]).env("TIDEGATE_ROUNDS", "200").run()
}

/// The speech server downloads its models on its first run.
pub fn speech() -> Result<()> {
    tools::apt("curl", "curl")?;
    let python =
        tools::venv("speech", "piper-tts==1.8.0 faster-whisper==1.2.1 ctranslate2==4.9.5 onnxruntime==1.32.0")?.join("python");
    let mut nextest = nextest("(package(tidegate) & test(/^voice::speech::nightly::/))", false)?;
    nextest.env("TIDEGATE_SPEECH_PYTHON", python).env("TIDEGATE_SPEECH_MODELS", target("verify").join("speech-models"));
    nextest.args(["--profile", "nightly"]).run()
}

/// Builds the released commit, unless `TIDEGATE_OLD_RELEASE` names its binary already.
pub fn upgrade() -> Result<()> {
    let mut nextest = nextest(UPGRADE, false)?;
    if !is_set("TIDEGATE_OLD_RELEASE") {
        let source = target(&format!("release-{RELEASE}"));
        fs::create_dir_all(&source)?;
        let archive = source.join("source.tar");
        let extracted = command("git", &format!("archive {RELEASE} --output")).arg(&archive).run();
        extracted.with_context(|| format!("this clone lacks commit {RELEASE}; fetch the whole history"))?;
        command("tar", "-xf").arg(archive).current_dir(&source).run()?;
        cargo("build --locked --package tidegate").current_dir(&source).env("CARGO_TARGET_DIR", source.join("target")).run()?;
        nextest.env("TIDEGATE_OLD_RELEASE", source.join("target/debug/tidegate"));
    }
    nextest.args(["--profile", "nightly"]).run()
}

/// Tests that exist only under `cfgs`, in a target directory of their own so that the flags rebuild nothing else.
fn models(cfgs: &[&str], arguments: &str, full_count: bool) -> Command {
    let mut test = cargo(&format!("test --locked --release --no-fail-fast --test integration {arguments}"));
    test.env("RUSTFLAGS", format!("--cfg {}", cfgs.join(" --cfg "))).env("CARGO_TARGET_DIR", target(&cfgs.join("-")));
    // The short runs take less time than optimising them fully would.
    if full_count {
        test.env("TIDEGATE_NIGHTLY", "1")
    } else {
        test.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "1")
    };
    test
}

pub fn loom(full_count: bool) -> Result<()> {
    if full_count {
        // crossbeam-epoch's own switch is outside its stability promise, so it runs only here.
        models(&["loom", "crossbeam_loom"], "-p tidegate-matcher loom_view_crossbeam::", true).run()?;
    }
    let preemptions = env_or("LOOM_MAX_PREEMPTIONS", if full_count { "3" } else { "2" });
    models(&["loom"], "-p tidegate-matcher loom_", full_count).env("LOOM_MAX_PREEMPTIONS", preemptions).run()
}

pub fn shuttle(full_count: bool) -> Result<()> {
    models(&["shuttle"], "-p tidegate-matcher -p tidegate-cell shuttle", full_count).run()
}

pub fn fuzz_asan() -> Result<()> {
    tools::cargo_tool("cargo-fuzz", "0.13.2")?;
    tools::apt("g++", "build-essential")?;
    script("fuzz-asan").run()
}

pub fn asan() -> Result<()> {
    let mut test = cargo("test --locked -p tidegate-matcher --target x86_64-unknown-linux-gnu --tests --no-fail-fast");
    test.env("RUSTC_BOOTSTRAP", "1").env("RUSTFLAGS", "-Zsanitizer=address").env("CARGO_TARGET_DIR", target("asan"));
    test.env("LSAN_OPTIONS", format!("suppressions={}", root().join(".ci/leaks.lsan").display())).run()
}

pub fn valgrind() -> Result<()> {
    tools::apt("valgrind", "valgrind")?;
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

pub fn minimum_rust() -> Result<()> {
    // Dependencies of the tests alone may declare a newer compiler.
    checks::minimum_rust("test --ignore-rust-version --tests --no-fail-fast")
}

pub fn model_server() -> Result<()> {
    if !on_path("llama-server") {
        return checks::skip("no llama-server on the path (conda-forge's llama.cpp has one)");
    }
    let python = tools::venv("gguf", "gguf==0.19.0 huggingface_hub==2.8.0")?.join("python");
    let nextest = nextest(MODEL_SERVER, true)?;
    script("with-model-server").arg(python).arg(nextest.get_program()).args(nextest.get_args()).run()
}
