//! Where the time goes: a part's CPU time, its usual duration, and the slowest tests.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};
use rustix::process::{Pid, WaitOptions, getpid, set_child_subreaper, wait};

use crate::parts::{Part, Tier};
use crate::process::target;

const CPU_LINE: &str = "CPU seconds: ";
/// The unit of the times in `/proc` on every Linux.
const TICKS_PER_SECOND: u64 = 100;

/// Runs a command, and prints the CPU time of all its descendants. Those that outlive their parent, as a browser does, count too.
pub fn measure(command: &mut Command) -> Result<ExitCode> {
    set_child_subreaper(Some(getpid()))?;
    let child = Pid::from_child(&command.spawn()?);
    let status = loop {
        if let Some((_, status)) = wait(WaitOptions::empty())?.filter(|(ended, _)| *ended == child) {
            break status;
        }
    };
    // After the name in brackets, the 14th and 15th fields are the user and system time of the children that have ended.
    let stat = fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit_once(") ").context("/proc/self/stat has no name")?.1.split(' ');
    let ticks: u64 = fields.skip(13).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    println!("\n{CPU_LINE}{}", ticks / TICKS_PER_SECOND);
    Ok(if status.exit_status() == Some(0) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// What [`measure`] printed. A part that was stopped printed nothing.
pub fn cpu(log: &str) -> Option<Duration> {
    log.lines().rev().find_map(|line| line.strip_prefix(CPU_LINE)?.parse().ok()).map(Duration::from_secs)
}

/// The duration and name of each test in a log of nextest, which lists a failed test twice.
pub fn tests(log: &str) -> Vec<(Duration, String)> {
    let test = |line: &str| {
        let (status, rest) = line.trim_start().split_once(" [")?;
        let (seconds, name) = rest.split_once("s] ").filter(|_| ["PASS", "LEAK", "FAIL", "TIMEOUT"].contains(&status))?;
        let name = name.split_once(") ").map_or(name, |(_, name)| name).replace("::integration", "");
        Some((Duration::try_from_secs_f64(seconds.trim().parse().ok()?).ok()?, name))
    };
    let mut tests: Vec<_> = log.lines().filter_map(test).collect();
    tests.sort();
    tests.dedup();
    tests
}

fn last_duration(part: &Part, is_full: bool) -> PathBuf {
    target(&format!("verify/{}{}.seconds", part.name, if is_full { ".full" } else { "" }))
}

pub fn remember(part: &Part, is_full: bool, wall: Duration) -> Result<()> {
    Ok(fs::write(last_duration(part, is_full), wall.as_secs().to_string())?)
}

/// How long the part took when it last passed here, or else its estimate, marked with `~`, or with `<` if that is for larger counts.
pub fn usual(part: &Part, is_full: bool) -> String {
    let last = fs::read_to_string(last_duration(part, is_full)).ok().and_then(|text| text.parse().ok());
    let mark = if part.tier == Tier::Nightly && !is_full { '<' } else { '~' };
    last.map_or_else(|| format!("{mark}{} min", part.minutes), |seconds| clock(Duration::from_secs(seconds)))
}

pub fn clock(duration: Duration) -> String {
    format!("{}:{:02}", duration.as_secs() / 60, duration.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_from_a_log() {
        let log = "  SETUP PASS [   9.000s] axe: sh\n        SLOW [> 60.000s] (───) a::integration slow\n\
                   \x20       FAIL [  61.500s] (1/2) a::integration slow\n        PASS [   0.250s] (2/2) b quick::one\n\
                   \x20    Summary [  62.000s] 2 tests run\n        FAIL [  61.500s] (1/2) a::integration slow\n\nCPU seconds: 75\n";
        let expected =
            [(Duration::from_millis(250), "b quick::one".to_owned()), (Duration::from_millis(61_500), "a slow".to_owned())];
        assert_eq!(tests(log), expected);
        assert_eq!(cpu(log).map(clock).as_deref(), Some("1:15"));
        assert_eq!(cpu("stopped"), None);
    }
}
