//! Runs the lanes of parts side by side, each part in its own process with a time limit and a log, and prints the totals.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, ExitCode, ExitStatus, Stdio};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::inputs::Workspace;
use crate::long_tier::{self, Passes};
use crate::options::Options;
use crate::outcome::{self, Counts, Outcome, Rules};
use crate::parts::{Lane, Part, STAGES, Tier, Work};
use crate::process::{command, env_or, is_set, memory_directory, own_program, target};
use crate::timing::{self, clock};
use crate::{suites, system};

/// The exit code of `timeout` when the limit was reached.
const TIMED_OUT: i32 = 124;

/// Parts that `--within` never leaves out.
const ESSENTIAL: [&str; 6] = ["tools", "fmt", "build", "libraries", "tests", "nodes"];

const SLOWEST_SHOWN: usize = 20;
const PROGRESS_EVERY: Duration = Duration::from_mins(3);

/// A part that has run.
struct Finished {
    part: &'static Part,
    outcome: Outcome,
    wall: Duration,
    cpu: Option<Duration>,
    tests: Vec<(Duration, String)>,
}

impl Finished {
    fn row(&self) -> String {
        let (outcome, cpu) = (&self.outcome, self.cpu.map_or("?".into(), clock));
        format!("{:<19} {:<8} {:>6} {cpu:>6}  {}", self.part.name, outcome.word(), clock(self.wall), outcome.counts)
    }
}

struct Runner<'a> {
    options: &'a Options,
    started: Instant,
    /// Of the long parts, by name, as they were before the build.
    fingerprints: BTreeMap<&'static str, String>,
    passes: Passes,
    may_install: bool,
}

pub fn list(options: &Options) {
    for part in &options.parts {
        let tier = format!("{:?}", part.tier).to_lowercase();
        let covers = if part.crates.is_empty() { String::new() } else { format!(" [{}]", part.crates) };
        println!("{:<19} {tier:<8} {:>8}  {}{covers}", part.name, timing::usual(part, options.full), part.about);
    }
}

pub fn run(options: &Options) -> Result<ExitCode> {
    fs::create_dir_all(target("verify"))?;
    let passes = Passes::open(target("nightly"), options.full)?;
    let workspace = Workspace::load()?;
    let long_parts = options.parts.iter().filter(|part| part.tier == Tier::Nightly && options.tier == Tier::Nightly);
    let fingerprints = long_parts.map(|part| Ok((part.name, workspace.fingerprint(part)?))).collect::<Result<_>>()?;
    let runner = Runner { options, started: Instant::now(), fingerprints, passes, may_install: options.install || is_set("CI") };
    let absent = system::absent(system::PACKAGES);
    if runner.may_install && !absent.is_empty() {
        println!("These Debian packages will be installed: {absent}\n");
    }
    let mut finished: Vec<Finished> = Vec::new();
    let is_built =
        |finished: &[Finished]| !finished.iter().any(|done| done.part.lane == Lane::Build && done.outcome.counts.failed > 0);
    std::thread::scope(|scope| -> Result<()> {
        let runner = &runner;
        let start = |lane: Lane, is_built: bool| scope.spawn(move || runner.run_lane(lane, is_built));
        let models = start(Lane::Models, false);
        for lanes in STAGES {
            for lane in lanes.iter().map(|lane| start(*lane, is_built(&finished))).collect::<Vec<_>>() {
                finished.extend(lane.join().expect("a lane does not panic")?);
            }
        }
        finished.extend(models.join().expect("a lane does not panic")?);
        Ok(())
    })?;
    finished.extend(runner.run_lane(Lane::Alone, is_built(&finished))?);
    let total = runner.summarise(&finished, &absent);
    Ok(if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

impl Runner<'_> {
    fn run_lane(&self, lane: Lane, is_built: bool) -> Result<Vec<Finished>> {
        let mut finished = Vec::new();
        let mut parts: Vec<_> = self.options.parts.iter().copied().filter(|part| part.lane == lane).collect();
        if lane == Lane::Alone {
            self.passes.sort_stalest_first(&mut parts);
        }
        for part in parts {
            let fingerprint = self.fingerprints.get(part.name);
            if !self.options.again && fingerprint.is_some_and(|fingerprint| self.passes.has(part, fingerprint)) {
                println!("{:<19} already passed with these inputs", part.name);
                continue;
            }
            if part.needs_build() && !is_built {
                println!("{:<19} not run: the build failed", part.name);
                continue;
            }
            println!("{:<19} started: {} (usually {})", part.name, part.about, timing::usual(part, self.options.full));
            let began = Instant::now();
            let (outcome, log) = self.run_part(part)?;
            let done = Finished { part, outcome, wall: began.elapsed(), cpu: timing::cpu(&log), tests: timing::tests(&log) };
            println!("{}", done.outcome.notes.iter().fold(done.row(), |text, note| format!("{text}\n{:<19} {note}", "")));
            if done.outcome.counts.failed > 0 {
                self.passes.forget(part);
            } else if done.outcome.counts.skipped == 0 {
                timing::remember(part, self.options.full, done.wall)?;
                fingerprint.map(|fingerprint| self.passes.record(part, fingerprint)).transpose()?;
            }
            finished.push(done);
        }
        Ok(finished)
    }

    /// Returns the part's log too.
    fn run_part(&self, part: &Part) -> Result<(Outcome, String)> {
        let rules = Rules { ci: is_set("CI"), has_data: is_set("TIDEGATE_DATA") };
        let out_of_time = || Outcome::judge("SKIPPED: no time left within the minutes given", true, false, rules);
        let within = self.options.within.filter(|_| !ESSENTIAL.contains(&part.name));
        let limit = part.limit().min(within.map_or(Duration::MAX, |all| all.saturating_sub(self.started.elapsed())));
        if limit.as_secs() == 0 {
            return Ok((out_of_time(), String::new()));
        }
        let path = target(&format!("verify/{}.log", part.name));
        let file = File::create(&path)?;
        // `timeout` stops the part's whole process group; `setpriv` makes it do so when the runner is interrupted, too.
        let priority = if part.yields() { "nice -n 19" } else { "" };
        let mut child = command("setpriv", &format!("--pdeathsig TERM timeout --kill-after 20 {} {priority}", limit.as_secs()));
        child.arg(own_program()).args(["measure-part", part.name]).stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        if self.options.reads_cargo_test && part.lane == Lane::Libraries {
            child.env(suites::READS_CARGO_TEST, "1").stdin(Stdio::inherit());
        }
        child.env("CARGO_TERM_COLOR", "never").env("RUST_BACKTRACE", env_or("RUST_BACKTRACE", "1"));
        // The Python peers are installed without bytecode, and would otherwise be compiled at every start.
        child.env_remove("PYTHONDONTWRITEBYTECODE");
        child.envs((self.options.tier == Tier::Quick && part.name == "tests").then_some(("TIDEGATE_QUICK", "1")));
        child.env(system::MAY_INSTALL, if self.may_install { "1" } else { "" });
        child.env(long_tier::FULL, if self.options.full { "1" } else { "" });
        if part.tier == Tier::Nightly && !self.options.full {
            child.envs(long_tier::smaller_counts(part).iter().copied().filter(|(name, _)| !is_set(name)));
        }
        let files = part.wants_memory_files().then(memory_directory).flatten();
        child.envs(files.as_ref().map(|directory| ("TMPDIR", directory.path())));
        let status =
            run_with_progress(&mut child, part, &path).context("cannot start setpriv: the gate needs Linux with util-linux")?;
        let log = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
        let timed_out = status.code() == Some(TIMED_OUT);
        if timed_out && limit < part.limit() && !log.lines().any(is_failure) {
            return Ok((out_of_time(), log));
        }
        let succeeded = status.success() && !(part.lane == Lane::Libraries && log.lines().any(outcome::is_cargo_error));
        let mut outcome = Outcome::judge(&log, succeeded, !matches!(part.work, Work::Check(_)), rules);
        if timed_out {
            outcome.notes.push(format!("stopped at its limit of {}", clock(limit)));
        }
        if outcome.counts.failed > 0 {
            println!("--- {}\n{}\n---", path.display(), excerpt(&log).join("\n"));
        }
        Ok((outcome, log))
    }

    /// `absent` are the system packages that were missing at the start.
    fn summarise(&self, finished: &[Finished], absent: &str) -> Counts {
        let mut tests: Vec<_> = finished.iter().flat_map(|done| &done.tests).collect();
        tests.sort();
        if !tests.is_empty() {
            println!("\nThe slowest tests:");
        }
        tests.iter().rev().take(SLOWEST_SHOWN).for_each(|(duration, name)| println!("{:>7.1} s  {name}", duration.as_secs_f64()));
        println!("\n{:<28} {:>6} {:>6}", "part", "wall", "CPU");
        let mut total = Counts::default();
        for done in finished {
            println!("{}", done.row());
            total += done.outcome.counts;
        }
        let cpu = finished.iter().filter_map(|done| done.cpu).sum();
        println!("{:<28} {:>6} {:>6}\n", "total", clock(self.started.elapsed()), clock(cpu));
        if total.skipped > 0 {
            println!("The reason for each skip is printed above.");
            if !self.may_install && !absent.is_empty() {
                println!("`./verify --install` installs the missing Debian packages: {absent}");
            }
            if !rustix::process::geteuid().is_root() {
                println!("The tests with mail servers or mounted file systems run only as root.");
            }
            if !is_set("TIDEGATE_DATA") {
                println!("The tests on outside data run only when TIDEGATE_DATA names it; see docs/contributing/testing.md.");
            }
        }
        println!("{total}");
        total
    }
}

fn is_failure(line: &str) -> bool {
    let nextest = ["FAIL [", "TIMEOUT [", "SIGABRT [", "SIGSEGV ["].iter().any(|word| line.trim_start().starts_with(word));
    nextest || line.starts_with("error:") || line.starts_with("error[") || line == "failures:"
}

/// The first failures with the lines after them, and the end of the log: a build server may keep nothing else.
fn excerpt(log: &str) -> Vec<String> {
    let lines: Vec<_> = log.lines().collect();
    let mut shown = vec![false; lines.len()];
    for at in (0..lines.len()).filter(|at| is_failure(lines[*at])).take(12) {
        let output = lines[at..].iter().take_while(|line| !line.trim_start().starts_with("PASS [")).take(60).count();
        shown[at..at + output].fill(true);
    }
    shown[lines.len().saturating_sub(40)..].fill(true);
    lines.iter().zip(shown).filter(|(_, shown)| *shown).map(|(line, _)| line.chars().take(600).collect()).collect()
}

/// While a part runs, shows its latest step now and then.
fn run_with_progress(child: &mut Command, part: &Part, log: &Path) -> std::io::Result<ExitStatus> {
    let began = Instant::now();
    std::thread::scope(|scope| {
        let (_running, ended) = sync_channel::<()>(0);
        scope.spawn(move || {
            while ended.recv_timeout(PROGRESS_EVERY) == Err(RecvTimeoutError::Timeout) {
                let bytes = fs::read(log).unwrap_or_default();
                let text = String::from_utf8_lossy(&bytes);
                let last = text
                    .lines()
                    .map(str::trim)
                    .rfind(|line| ["Compiling", "Checking", "Running", "PASS"].iter().any(|word| line.starts_with(word)));
                println!("{:<19} running  {:>6}  {:.100}", part.name, clock(began.elapsed()), last.unwrap_or_default());
            }
        });
        child.status()
    })
}
