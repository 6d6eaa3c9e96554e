//! Runs parts one after another, each in its own process with a time limit and a log, and prints the totals.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::process::{ExitCode, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::options::Options;
use crate::outcome::{Counts, Outcome, Rules};
use crate::parts::{PARTS, Part, Tier};
use crate::process::{Run, command, env_or, is_set, root, target};

/// The exit code of `timeout` when the limit was reached.
const TIMED_OUT: i32 = 124;

/// Parts that `--within` never leaves out.
const ESSENTIAL: [&str; 4] = ["tools", "fmt", "build", "tests"];

pub fn list() {
    for part in PARTS {
        println!("{:<19} {:<8} {}", part.name, format!("{:?}", part.tier).to_lowercase(), part.about);
    }
}

pub fn run(options: &Options) -> Result<ExitCode> {
    // Asked once: the workspace build replaces this file, after which the system names it as deleted.
    let program = std::env::current_exe()?;
    let started = Instant::now();
    fs::create_dir_all(target("verify"))?;
    fs::create_dir_all(target("nightly"))?;
    let tree = (options.tier == Tier::Nightly).then(tree_id).transpose()?;
    let mut total = Counts::default();
    let mut table = String::new();
    for part in &options.parts {
        let passed_on = target(&format!("nightly/{}.done", part.name));
        if options.again {
            let _ = fs::remove_file(&passed_on);
        }
        if tree.is_some() && fs::read_to_string(&passed_on).ok() == tree {
            println!("{:<19} already passed on this tree", part.name);
            continue;
        }
        println!("{:<19} {}", part.name, part.about);
        let began = Instant::now();
        let left = options.within.filter(|_| !ESSENTIAL.contains(&part.name)).map(|all| all.saturating_sub(started.elapsed()));
        let outcome = run_part(&program, part, options.tier, left)?;
        let row = format!("{:<8} {:>6}  {}", outcome.word(), clock(began.elapsed()), outcome.counts);
        println!("{:<19} {row}", "");
        outcome.notes.iter().for_each(|note| println!("{:<19} {note}", ""));
        table += &format!("{:<19} {row}\n", part.name);
        total += outcome.counts;
        if let Some(tree) = tree.as_ref().filter(|_| outcome.counts.failed + outcome.counts.skipped == 0) {
            fs::write(passed_on, tree)?;
        }
    }
    println!("\n{table}{:<28} {:>6}\n\n{total}", "total", clock(started.elapsed()));
    Ok(if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// `left` is what remains of `--within`.
fn run_part(program: &Path, part: &Part, tier: Tier, left: Option<Duration>) -> Result<Outcome> {
    let rules = Rules { ci: is_set("CI"), has_data: is_set("TIDEGATE_DATA") };
    let out_of_time = || Outcome::judge("SKIPPED: no time left within the minutes given", true, false, rules);
    let limit = part.limit().min(left.unwrap_or(Duration::MAX));
    if limit.as_secs() == 0 {
        return Ok(out_of_time());
    }
    let path = target(&format!("verify/{}.log", part.name));
    let file = File::create(&path)?;
    // `timeout` stops the part's whole process group; `setpriv` makes it do so when the runner is interrupted, too.
    let mut child = command("setpriv", &format!("--pdeathsig TERM timeout --kill-after 20 {}", limit.as_secs()));
    child.arg(program).args(["run-part", part.name]).stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
    child.env("CARGO_TERM_COLOR", "never").env("RUST_BACKTRACE", env_or("RUST_BACKTRACE", "1"));
    if tier == Tier::Quick {
        child.env("TIDEGATE_QUICK", "1");
    }
    let status = child.status().context("cannot start setpriv (util-linux)")?;
    let log = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
    let timed_out = status.code() == Some(TIMED_OUT);
    if timed_out && limit < part.limit() && !log.lines().any(is_failure) {
        return Ok(out_of_time());
    }
    let mut outcome = Outcome::judge(&log, status.success(), part.runs_tests, rules);
    if timed_out {
        outcome.notes.push(format!("stopped at its limit of {}", clock(limit)));
    }
    if !status.success() {
        println!("--- {}\n{}\n---", path.display(), excerpt(&log).join("\n"));
    }
    Ok(outcome)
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

fn clock(duration: Duration) -> String {
    format!("{}:{:02}", duration.as_secs() / 60, duration.as_secs() % 60)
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
