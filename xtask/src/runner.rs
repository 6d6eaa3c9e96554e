//! Runs the lanes of parts side by side, each part in its own process with a time limit and a log, and prints the totals.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::process::{ExitCode, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::options::Options;
use crate::outcome::{Counts, Outcome, Rules};
use crate::parts::{Lane, Part, STAGES, Tier, Work};
use crate::process::{Run, command, env_or, is_set, memory_directory, own_program, root, target};
use crate::system;
use crate::timing::{self, clock};

/// The exit code of `timeout` when the limit was reached.
const TIMED_OUT: i32 = 124;

/// Parts that `--within` never leaves out.
const ESSENTIAL: [&str; 5] = ["tools", "fmt", "build", "tests", "nodes"];

const SLOWEST_SHOWN: usize = 20;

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
    /// In the long tier, what a part that passes is recorded with.
    tree: Option<String>,
    may_install: bool,
}

pub fn list(options: &Options) {
    for part in &options.parts {
        let tier = format!("{:?}", part.tier).to_lowercase();
        let covers = if part.crates.is_empty() { String::new() } else { format!(" [{}]", part.crates) };
        println!("{:<19} {tier:<8} {:>8}  {}{covers}", part.name, timing::usual(part), part.about);
    }
}

pub fn run(options: &Options) -> Result<ExitCode> {
    fs::create_dir_all(target("verify"))?;
    fs::create_dir_all(target("nightly"))?;
    let tree = (options.tier == Tier::Nightly).then(tree_id).transpose()?;
    let runner = Runner { options, started: Instant::now(), tree, may_install: options.install || is_set("CI") };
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
        for part in self.options.parts.iter().filter(|part| part.lane == lane) {
            let (passed_on, tree) =
                (target(&format!("nightly/{}.done", part.name)), self.tree.as_ref().filter(|_| lane == Lane::Alone));
            if self.options.again {
                let _ = fs::remove_file(&passed_on);
            }
            if tree.is_some() && fs::read_to_string(&passed_on).ok().as_ref() == tree {
                println!("{:<19} already passed on this tree", part.name);
                continue;
            }
            if part.needs_build() && !is_built {
                println!("{:<19} not run: the build failed", part.name);
                continue;
            }
            println!("{:<19} started: {} (usually {})", part.name, part.about, timing::usual(part));
            let began = Instant::now();
            let (outcome, log) = self.run_part(part)?;
            let done = Finished { part, outcome, wall: began.elapsed(), cpu: timing::cpu(&log), tests: timing::tests(&log) };
            println!("{}", done.outcome.notes.iter().fold(done.row(), |text, note| format!("{text}\n{:<19} {note}", "")));
            if done.outcome.counts.failed + done.outcome.counts.skipped == 0 {
                timing::remember(part, done.wall)?;
                tree.map(|tree| fs::write(passed_on, tree)).transpose()?;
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
        child.env("CARGO_TERM_COLOR", "never").env("RUST_BACKTRACE", env_or("RUST_BACKTRACE", "1"));
        child.envs((self.options.tier == Tier::Quick && part.name == "tests").then_some(("TIDEGATE_QUICK", "1")));
        child.env(system::MAY_INSTALL, if self.may_install { "1" } else { "" });
        let files = part.wants_memory_files().then(memory_directory).flatten();
        child.envs(files.as_ref().map(|directory| ("TMPDIR", directory.path())));
        let status = child.status().context("cannot start setpriv: the gate needs Linux with util-linux")?;
        let log = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
        let timed_out = status.code() == Some(TIMED_OUT);
        if timed_out && limit < part.limit() && !log.lines().any(is_failure) {
            return Ok((out_of_time(), log));
        }
        let mut outcome = Outcome::judge(&log, status.success(), !matches!(part.work, Work::Check(_)), rules);
        if timed_out {
            outcome.notes.push(format!("stopped at its limit of {}", clock(limit)));
        }
        if !status.success() {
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
    nextest || line.starts_with("error") || (line.starts_with("test ") && line.ends_with("FAILED"))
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

/// Identifies the commit together with every uncommitted change.
fn tree_id() -> Result<String> {
    let mut hasher = DefaultHasher::new();
    command("git", "rev-parse HEAD").read()?.hash(&mut hasher);
    command("git", "diff --binary HEAD").read()?.hash(&mut hasher);
    for path in command("git", "ls-files -z --others --exclude-standard").read()?.split_terminator('\0') {
        (path, fs::read(root().join(path)).ok()).hash(&mut hasher);
    }
    Ok(format!("{:016x}", hasher.finish()))
}
