//! The table of the gate's parts, in the order in which they run.

use std::time::Duration;

use anyhow::Result;

use crate::process::{Run, cargo};
use crate::{checks, lint, packages, python, suites, tools};

/// The first tier in which a part runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    Quick,
    Commit,
    Nightly,
}

impl Tier {
    pub fn includes(self, other: Self) -> bool {
        self == other || (self, other) == (Self::Commit, Self::Quick)
    }
}

pub struct Part {
    pub name: &'static str,
    pub tier: Tier,
    pub about: &'static str,
    /// Whether its log holds a test runner's counts.
    pub runs_tests: bool,
    pub run: fn() -> Result<()>,
}

impl Part {
    /// A guard against hangs, far above what a slow machine needs.
    pub fn limit(&self) -> Duration {
        Duration::from_mins(if self.tier == Nightly { 60 } else { 40 })
    }
}

pub fn find(name: &str) -> Option<&'static Part> {
    PARTS.iter().find(|part| part.name == name)
}

const fn check(name: &'static str, tier: Tier, about: &'static str, run: fn() -> Result<()>) -> Part {
    Part { name, tier, about, runs_tests: false, run }
}

const fn tests(name: &'static str, tier: Tier, about: &'static str, run: fn() -> Result<()>) -> Part {
    Part { name, tier, about, runs_tests: true, run }
}

use Tier::{Commit, Nightly, Quick};

#[rustfmt::skip]
pub const PARTS: &[Part] = &[
    check("tools", Quick, "installs missing tools and test peers", tools::install),
    check("fmt", Quick, "Rust formatting", || cargo("fmt --all --check").run()),
    check("lint", Quick, "linters and type checkers for JavaScript, Python and shell", lint::run),
    check("deny", Quick, "bans, licences and sources of dependencies", checks::deny),
    check("clippy", Quick, "Rust lints; the released Rust API still compiles", checks::clippy),
    check("build", Quick, "builds every test binary", suites::build),
    tests("tests", Quick, "unit, property and integration tests, house rules, links, compatibility", suites::workspace),
    tests("doctests", Quick, "examples in the API documentation", || cargo("test --locked --workspace --doc --no-fail-fast").run()),
    tests("cluster", Commit, "clusters of real processes under faults", suites::cluster),
    tests("browser", Commit, "the pages in Chromium against a real node", || suites::browser(false)),
    tests("fuzz", Commit, "each fuzz target on its corpus and 500 mutations", suites::fuzz),
    tests("python", Commit, "the Python package: frames, Ctrl-C, a local Dask cluster", python::in_place),
    check("demo", Commit, "the built-in day through the binary: ledger and parity", checks::demo),
    check("demo-trace", Commit, "the bank's real 23 May 1999 through the binary", checks::demo_trace),
    check("contract", Commit, "Schemathesis: a real node answers as openapi.json declares", || checks::contract(15)),
    check("helm", Commit, "the Helm chart is valid, and what it renders runs three nodes on loopback", packages::helm),
    tests("loom", Commit, "the lock-free code under every schedule of a small model", || suites::loom(false)),
    tests("shuttle", Commit, "the lock-free code and a whole cell under random schedules", || suites::shuttle(false)),
    check("rustdoc", Commit, "the API documentation builds without warnings", checks::rustdoc),
    check("minimum-rust", Commit, "the embeddable crates build with their oldest supported Rust", || checks::minimum_rust("build")),

    check("release", Nightly, "the release binary plays the day and the week", checks::release),
    tests("upgrade", Nightly, "a rolling upgrade from the released commit under load", suites::upgrade),
    tests("speech", Nightly, "a spoken call with piper and whisper-tiny", suites::speech),
    tests("repeat", Nightly, "the cluster and browser tests five times in a row", suites::repeat),
    tests("fuzz-timed", Nightly, "each fuzz target for 30 s with a fresh seed; ten million audited inputs", suites::fuzz_timed),
    tests("fuzz-asan", Nightly, "coverage-guided fuzzing under AddressSanitizer", suites::fuzz_asan),
    tests("asan", Nightly, "the matcher's tests under AddressSanitizer", suites::asan),
    tests("valgrind", Nightly, "the matcher's unit tests under Valgrind", suites::valgrind),
    tests("miri", Nightly, "the matcher's unit tests under Miri", suites::miri),
    tests("loom-deep", Nightly, "the loom models with more preemptions", || suites::loom(true)),
    tests("shuttle-deep", Nightly, "the shuttle models at full count", || suites::shuttle(true)),
    tests("seeds-model", Nightly, "model and matcher at full count", || suites::seeds("tidegate-{model,matcher}")),
    tests("seeds-core", Nightly, "core and outcomes at full count", || suites::seeds("tidegate-{core,outcomes}")),
    tests("seeds-journal", Nightly, "the journal at full count", || suites::seeds("tidegate-journal")),
    tests("seeds-sim", Nightly, "simulator, planner and file readers at full count", || suites::seeds("tidegate-{sim,plan,exchange}")),
    tests("seeds-channels", Nightly, "channels and AI agents at full count", suites::seeds_channels),
    tests("seeds-replica", Nightly, "replication and transport at full count", || suites::seeds("tidegate-{replica,rig,wire}")),
    tests("seeds-router", Nightly, "the router at full count", || suites::seeds("tidegate-router")),
    tests("seeds-node", Nightly, "the end-to-end tests at full count", || suites::seeds("tidegate")),
    tests("browser-deep", Nightly, "the pages through 200 dropped connections", || suites::browser(true)),
    tests("stale-leader", Nightly, "200 leaders are paused for five seconds and resumed", suites::stale_leader),
    tests("minimum-rust-tests", Nightly, "the embeddable crates' tests with their oldest supported Rust", suites::minimum_rust),
    check("contract-deep", Nightly, "Schemathesis with 400 examples per operation", || checks::contract(400)),
    tests("model-server", Nightly, "the language model client against a real llama.cpp", suites::model_server),
    check("package", Nightly, "builds, lints, unpacks and starts the Debian package", checks::package),
    check("install", Nightly, "the demo and the tutorials, installed from Git, the crates and the .deb", packages::install),
    tests("wheel", Nightly, "pip installs the Python package in a clean environment, where its tests pass", python::wheel),
    check("bench-figures", Nightly, "every benchmark beside its peers", checks::benches),
];
