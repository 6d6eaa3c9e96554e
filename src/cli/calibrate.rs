//! Arguments of `calibrate`.

use super::reading::{AgentStates, CallLog};
use super::{DateOrTime, RunningNode};
use clap::Args;
use std::path::PathBuf;

/// `tidegate calibrate`.
#[derive(Debug, Args)]
#[command(mut_arg("at", |at| at.conflicts_with_all(["format", "map", "columns", "sheet", "dates", "decimal", "encoding", "filters", "values", "unit", "chat", "agent_states"])))]
pub struct Calibrate {
    /// Contact records in time order: files, or data directories of stopped nodes.
    #[arg(required_unless_present = "at", conflicts_with_all = ["at", "token_file", "from", "to", "tenant"])]
    pub records: Vec<PathBuf>,
    #[command(flatten)]
    pub node: RunningNode,
    /// With --at: the first day, such as 2026-11-01, or an RFC 3339 time.
    #[arg(long, value_name = "DATE")]
    pub from: Option<DateOrTime>,
    /// With --at: tenant id; needed if there are several.
    #[arg(long)]
    pub tenant: Option<u32>,
    #[command(flatten)]
    pub log: CallLog,
    #[command(flatten)]
    pub states: AgentStates,
    /// Interval length of the weekday profile, in minutes.
    #[arg(long, default_value_t = 30, value_parser = divisor)]
    pub interval: u32,
    /// Random seed for bootstrap confidence intervals.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Write a scenario of a typical day, ready for `simulate`.
    #[arg(short, long, value_name = "SCENARIO")]
    pub output: Option<PathBuf>,
    /// Weekday of the scenario; defaults to the busiest.
    #[arg(long, requires = "output", value_parser = weekday)]
    pub weekday: Option<usize>,
    /// Write a whole week, starting on Monday, instead of one day.
    #[arg(long, requires = "output", conflicts_with = "weekday")]
    pub week: bool,
    /// Node configuration; its FAQs supply the names of AI intents in the log.
    #[arg(long, value_name = "CONFIGURATION")]
    pub config: Option<PathBuf>,
    /// Print all fitted values as JSON.
    #[arg(long)]
    pub json: bool,
}

fn weekday(text: &str) -> Result<usize, String> {
    let days = tidegate_sim::calibrate::contact::WEEKDAYS;
    let found = days.iter().position(|day| day.eq_ignore_ascii_case(text));
    found.ok_or_else(|| format!("write one of {}", days.join(", ")))
}

fn divisor(text: &str) -> Result<u32, String> {
    let minutes = text.parse().ok().filter(|minutes| (1..=1_440).contains(minutes) && 1_440 % minutes == 0);
    minutes.ok_or_else(|| "write whole minutes that divide a day, such as 15, 30 or 60".into())
}
