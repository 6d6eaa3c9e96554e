//! The table of the gate's parts: when each runs, what it checks and how long it usually takes.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::filters::{self, BROWSER, CLUSTER, FUZZ, MODEL_SERVER, NODES, PRODUCT, SPEECH, STALE_LEADER, UPGRADE};
use crate::process::Run;
use crate::{checks, guides, lint, operations, packages, pages, peers, python, releases, suites};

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

/// The parts of a lane run one after another, in the table's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Downloads and linters.
    Setup,
    Build,
    /// Plain `cargo test`, which shares the build's work.
    Libraries,
    Tests,
    /// Paced runs of the binary, which mostly wait.
    Waiting,
    /// Compiler runs that share the build's target directory, and so its lock.
    Compiler,
    /// Compiler runs in target directories of their own, which wait for no stage.
    Models,
    /// The long tier.
    Alone,
}

/// The lanes of a stage run side by side. [`Lane::Models`] runs beside both stages, and [`Lane::Alone`] after them.
pub const STAGES: [&[Lane]; 2] = [&[Setup, Build, Libraries], &[Tests, Waiting, Compiler]];

pub enum Work {
    /// Counts as one check.
    Check(fn() -> Result<()>),
    /// Its log holds a test runner's counts.
    Tests(fn() -> Result<()>),
    /// A filter that selects tests of the workspace build, and a function that completes and runs their nextest command.
    Nextest(fn() -> String, fn(Command) -> Result<()>),
}

/// What must change before a long part that has passed runs again.
pub(crate) enum Inputs {
    /// Its crates, or their dependencies.
    Crates,
    /// Anything but the manual.
    Code,
    Everything,
}

pub struct Part {
    pub name: &'static str,
    pub tier: Tier,
    pub lane: Lane,
    pub about: &'static str,
    /// An estimate for two cores; in the long tier, at full count.
    pub minutes: u64,
    /// In the long tier, the crates whose behaviour it checks: their names without `tidegate-`, separated by spaces.
    pub crates: &'static str,
    pub inputs: Inputs,
    pub work: Work,
}

impl Part {
    const fn reading(self, inputs: Inputs) -> Self {
        Self { inputs, ..self }
    }

    /// A guard against hangs, far above what a slow machine needs.
    pub fn limit(&self) -> Duration {
        Duration::from_mins(if self.lane == Alone { 60.max(self.minutes * 2) } else { 80 })
    }

    /// Whether it reads no clock, and so can make do with the processor time that tests leave.
    pub fn yields(&self) -> bool {
        matches!(self.lane, Compiler | Models) && !["doctests", "pages"].contains(&self.name)
    }

    /// Whether it uses what the part `build` made.
    pub fn needs_build(&self) -> bool {
        matches!(self.lane, Tests | Waiting)
            || matches!(self.work, Work::Nextest(..))
            || ["repeat", "contract-deep", "guides-slow", "operations-deep", "wheel", "counts"].contains(&self.name)
    }

    /// Whether it starts many nodes at once, whose syncs would wait for each other on a disk.
    pub fn wants_memory_files(&self) -> bool {
        matches!(self.lane, Libraries | Tests | Waiting) || self.name == "repeat"
    }

    pub fn covers(&self, package: &str) -> bool {
        self.crates.split_whitespace().any(|name| name == package.trim_start_matches("tidegate-"))
    }

    pub fn run(&self) -> Result<()> {
        match self.work {
            Work::Check(run) | Work::Tests(run) => run(),
            Work::Nextest(filter, run) => run(suites::nextest(&filter(), self.tier == Nightly)),
        }
    }
}

pub fn find(name: &str) -> Option<&'static Part> {
    PARTS.iter().find(|part| part.name == name)
}

const fn part(name: &'static str, tier: Tier, lane: Lane, minutes: u64, about: &'static str, work: Work) -> Part {
    Part { name, tier, lane, about, minutes, crates: "", inputs: Everything, work }
}

const fn long(name: &'static str, minutes: u64, crates: &'static str, about: &'static str, work: Work) -> Part {
    Part { name, tier: Nightly, lane: Alone, about, minutes, crates, inputs: Code, work }
}

/// Every test of some libraries, with more seeds than the gate tries.
macro_rules! seeds {
    ($name:literal, $minutes:literal, $crates:literal, $about:literal) => {
        long($name, $minutes, $crates, $about, Nextest(|| filters::of_crates($crates), suites::seeds)).reading(Crates)
    };
}

use Inputs::{Code, Crates, Everything};
use Lane::{Alone, Build, Compiler, Libraries, Models, Setup, Tests, Waiting};
use Tier::{Commit, Nightly, Quick};
use Work::{Check, Nextest};

#[rustfmt::skip]
pub const PARTS: &[Part] = &[
    part("tools", Quick, Setup, 1, "installs tools and test peers; system packages only with --install", Check(peers::install_all)),
    part("fmt", Quick, Setup, 1, "Rust formatting", Check(checks::fmt)),
    part("lint", Quick, Setup, 1, "linters and type checkers for JavaScript, Python and shell", Check(lint::run)),
    part("deny", Quick, Setup, 1, "bans, licences and sources of dependencies", Check(checks::deny)),
    part("build", Quick, Build, 45, "builds every test binary", Check(suites::build)),
    part("libraries", Quick, Libraries, 50, "plain `cargo test`: the libraries, their examples and a short end-to-end set", Work::Tests(suites::libraries)),
    part("tiers", Quick, Tests, 1, "every test belongs to some part", Check(filters::check_tiers)),
    part("tests", Quick, Tests, 4, "the planner's commands, libraries against their peers, the replica simulation, repository rules", Nextest(filters::in_process, |mut nextest| nextest.run())),
    part("fuzz", Commit, Tests, 1, "each fuzz target on its corpus and 500 mutations", Nextest(|| FUZZ.into(), |mut nextest| nextest.run())),
    part("nodes", Commit, Tests, 6, "single nodes on the real clock, with real mail, SIP and database peers", Nextest(|| NODES.into(), suites::nodes)),
    // Its load would starve the last tests of `nodes`, which need the machine to themselves.
    part("operations", Commit, Tests, 2, "a few pairs of operating procedures, such as a move and a restore, on real nodes under load", Work::Tests(operations::gate)),
    part("cluster", Commit, Tests, 3, "clusters of real processes under faults", Nextest(|| CLUSTER.into(), suites::heavy_nodes)),
    part("browser", Commit, Tests, 4, "the pages in Chromium and Firefox against a real node", Nextest(|| BROWSER.into(), suites::heavy_nodes)),
    // The day's storm needs a whole core, and the demo judges delays. So no other tests run beside it.
    part("demo", Commit, Tests, 1, "the built-in day through the binary: ledger and parity", Check(checks::demo)),
    part("demo-trace", Commit, Tests, 1, "the bank's real 23 May 1999 through the binary", Check(checks::demo_trace)),
    part("contract", Commit, Waiting, 4, "Schemathesis: a real node answers as openapi.json declares", Check(|| checks::contract(None))),
    part("helm", Commit, Waiting, 1, "the Helm chart is valid, and what it renders runs three nodes on loopback", Check(packages::helm)),
    part("python", Commit, Waiting, 1, "the Python package: frames, Ctrl-C, a local Dask cluster", Work::Tests(python::in_place)),
    part("guides", Commit, Waiting, 5, "the commands and configuration that the guides show, and those that the last release documented", Work::Tests(guides::quick)),
    part("doctests", Quick, Compiler, 1, "examples in the documentation of the test rig", Work::Tests(suites::other_doctests)),
    part("pages", Quick, Compiler, 2, "the TypeScript application: types, lints, unit tests; the committed bundle is current", Check(pages::run)),
    part("clippy", Quick, Compiler, 3, "Rust lints", Check(checks::clippy)),
    part("rustdoc", Commit, Compiler, 2, "the API documentation builds without warnings", Check(checks::rustdoc)),
    part("loom", Commit, Models, 1, "the lock-free code under every schedule of a small model", Work::Tests(|| suites::loom(false))),

    long("release", 25, "tidegate server", "the release binary plays the day, the week and the bank's real day", Check(checks::release)),
    long("upgrade", 90, "tidegate server feature node cluster replica wire store cell journal core model", "a rolling upgrade from the last release under load; upgrades of golden data, killed at every step", Nextest(|| UPGRADE.into(), releases::upgrade)),
    long("operations-deep", 20, "tidegate server node cluster replica wire store history cell", "a sample of the pairs of operating procedures; with --full, all 100", Work::Tests(operations::deep)),
    long("guides-slow", 20, "tidegate", "the guides whose commands take minutes", Work::Tests(guides::slow)).reading(Everything),
    long("embeddings", 5, "answers ai encoder model-client", "FAQ accuracy and the built-in encoder, with two real embedding models", Nextest(|| filters::EMBEDDINGS.into(), suites::embeddings)),
    long("speech", 5, "voice media", "a spoken call with piper and whisper-tiny", Nextest(|| SPEECH.into(), suites::speech)),
    long("product", 45, "tidegate server node api history people channels email core", "random users on the whole product: many weeks and one year", Nextest(|| PRODUCT.into(), |mut nextest| nextest.run())),
    long("repeat", 60, "tidegate server browser harness", "the parts nodes, cluster and browser several times in a row", Work::Tests(suites::repeat)),
    long("balanced", 40, "api channels server node cluster console email", "the API, channel and browser tests with each request sent to a random node of three", Nextest(filters::balanced, suites::balanced)),
    long("fuzz-timed", 20, "fuzz model core journal wire channels exchange email voice media", "each fuzz target for a fixed time with a fresh seed; a long run of audited inputs", Nextest(|| FUZZ.into(), suites::fuzz_timed)).reading(Crates),
    long("fuzz-asan", 50, "fuzz", "coverage-guided fuzzing under AddressSanitizer", Work::Tests(suites::fuzz_asan)).reading(Crates),
    long("asan", 5, "matcher", "the matcher's tests under AddressSanitizer", Work::Tests(suites::asan)).reading(Crates),
    long("valgrind", 5, "matcher", "the matcher's unit tests under Valgrind", Work::Tests(suites::valgrind)).reading(Crates),
    long("miri", 10, "matcher", "the matcher's unit tests under Miri", Work::Tests(suites::miri)).reading(Crates),
    long("loom-deep", 20, "matcher", "the loom models with crossbeam-epoch; with --full, more preemptions", Work::Tests(|| suites::loom(true))).reading(Crates),
    long("shuttle-deep", 20, "matcher cell", "the lock-free code and a whole cell under random schedules", Work::Tests(suites::shuttle)).reading(Crates),
    seeds!("seeds-model", 10, "model matcher", "model and matcher with more seeds"),
    seeds!("seeds-core", 20, "core outcomes", "core and outcomes with more seeds"),
    seeds!("seeds-journal", 10, "journal", "the journal with more seeds"),
    seeds!("seeds-sim", 50, "sim", "the simulator with more seeds"),
    seeds!("seeds-plan", 10, "plan exchange report", "the planner, its file readers and its reports with more seeds"),
    seeds!("seeds-channels", 10, "channels answers ai encoder model-client email voice media http", "channels and AI agents with more seeds"),
    seeds!("seeds-replica", 100, "replica rig wire remote", "replication and transport with more seeds"),
    long("seeds-transport", 110, "wire", "QUIC links through many simulated runs of network faults", Nextest(|| filters::STORMS.into(), |mut nextest| nextest.run())).reading(Crates),
    seeds!("seeds-store", 15, "store cipher identity history", "the stores with millions of keys"),
    seeds!("seeds-router", 40, "router cell cluster node webhook diagnostics people api", "the router with more seeds"),
    long("seeds-node", 120, "tidegate server listener feature services ai-agents campaigns planning review tools node api history drill email voice", "the end-to-end tests that the gate leaves out; with --full, all at full count", Nextest(|| filters::beyond_the_gate(&filters::of_crates("tidegate server listener drill")), |mut nextest| nextest.run())),
    long("jieba", 3, "answers", "Chinese FAQs with the optional dictionary", Work::Tests(suites::jieba)).reading(Crates),
    long("browser-deep", 15, "browser console channels", "the browser tests that the gate leaves out; with --full, all at full count", Nextest(|| filters::beyond_the_gate(BROWSER), |mut nextest| nextest.run())),
    long("stale-leader", 25, "cluster replica", "leaders are paused for five seconds and resumed", Nextest(|| STALE_LEADER.into(), suites::stale_leader)),
    long("contract-deep", 60, "api channels http", "Schemathesis with random requests and sequences of them", Check(|| checks::contract(Some(400)))),
    long("model-server", 5, "model-client", "the language model client against a real llama.cpp", Nextest(|| MODEL_SERVER.into(), suites::model_server)).reading(Crates),
    long("package", 45, "tidegate", "builds the tarball, the Debian package and the wheel of a release, and runs each", Check(checks::package)),
    long("install", 50, "tidegate", "the demo and the tutorials, installed from Git, the crates and the .deb", Check(packages::install)).reading(Everything),
    long("wheel", 10, "python", "pip installs the Python package in a clean environment, where its tests pass", Work::Tests(python::wheel)),
    long("counts", 10, "tidegate server sim core matcher channels history cell replica wire", "instructions, page faults, system calls, syncs and sends stay within their budgets", Check(checks::counts)),
    long("bench-figures", 60, "benches", "every benchmark beside its peers", Check(checks::benches)),
];
