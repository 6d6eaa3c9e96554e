//! Arguments of `plan`.

use super::reading::{TableFile, pair};
use super::values;
use clap::Args;
use std::path::PathBuf;

/// `tidegate plan`.
#[derive(Debug, Args)]
pub struct Plan {
    /// Scenario (TOML) with a `plan` table, or planning workbook (.xlsx) with targets.
    pub scenario: PathBuf,
    /// Share of paid time that is not available for contacts, such as 30%; replaces every group's own shrinkage.
    #[arg(long, value_name = "SHARE", value_parser = values::shrinkage)]
    pub shrinkage: Option<f64>,
    /// Highest occupancy in any interval, such as 85%.
    #[arg(long, value_name = "SHARE", value_parser = values::share)]
    pub max_occupancy: Option<f64>,
    /// Fewest agents who can serve a demand, in every interval in which its contacts arrive.
    #[arg(long, value_name = "AGENTS", default_value_t = 1, value_parser = clap::value_parser!(u32).range(..=50_000))]
    pub min_agents: u32,
    /// Paid hours a week of one FTE; defaults to the workbook's, or 40.
    #[arg(long, value_name = "HOURS", value_parser = values::weekly_hours)]
    pub fte_hours: Option<f64>,
    /// Roster these people (a table: agent, group, min_hours, max_hours, weekdays, available, leave).
    #[arg(long, value_name = "FILE")]
    pub people: Option<PathBuf>,
    /// Plan each agent's own week, on real dates. The next six options and the people table's pattern columns imply it.
    #[arg(long)]
    pub by_agent: bool,
    /// Give each agent the same start time through a week, or starts that differ by at most so many minutes.
    #[arg(long, value_name = "MINUTES", num_args = 0..=1, require_equals = true, default_missing_value = "0")]
    pub same_start: Option<u64>,
    /// Give each agent two consecutive days off in each week.
    #[arg(long)]
    pub days_off_together: bool,
    /// Most working days in a week.
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u8).range(1..=7))]
    pub max_days: Option<u8>,
    /// Count paid breaks towards min_hours, max_hours and the reported hours.
    #[arg(long)]
    pub paid_hours: bool,
    /// Keep these shifts and plan around them: locked shifts, and those of the neighbouring weeks (a table like that of --roster).
    #[arg(long, value_name = "FILE")]
    pub keep: Option<PathBuf>,
    /// Time zone, such as Europe/Berlin, so that shifts keep their local start times when the clocks change.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// Random seed; defaults to the scenario's.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Scale the scenario's promotion so that it peaks at this multiple of the usual rate, such as 3x, 5x or 8x.
    #[arg(long, value_name = "TIMES", value_parser = times, conflicts_with = "roster")]
    pub peak: Option<f64>,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Break down the required agents by cause, for one interval (10:30), one group, or the whole plan if no value is given.
    #[arg(long, value_name = "INTERVAL|GROUP", num_args = 0..=1, default_missing_value = "")]
    pub why: Option<String>,
    /// Apply the causes of --why in this order instead of averaging over all orders. Comma-separated: randomness, abandonment,
    /// pooling, concurrency, variation, shrinkage. Unlisted causes come last.
    #[arg(long, value_name = "CAUSES", value_delimiter = ',', value_parser = cause, requires = "why")]
    pub order: Vec<tidegate_plan::apart::Cause>,
    /// Write the staffed scenario, ready for `simulate`. It includes shifts if the `plan` table defines shift types.
    #[arg(short, long, value_name = "SCENARIO")]
    pub output: Option<PathBuf>,
    /// Evaluate another tool's roster instead of planning (a table: agent, group, activity, start, end).
    #[arg(long, value_name = "FILE", conflicts_with = "need")]
    pub roster: Option<PathBuf>,
    /// Name columns of --roster or --keep, as comma-separated NAME=COLUMN, such as agent=Employee,start=From,end=To.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair)]
    pub map: Vec<(String, String)>,
    /// Name columns of --people in the same way.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair, requires = "people")]
    pub people_map: Vec<(String, String)>,
    /// Simulate --roster only a few times, always with the same customers, to compare edits; a missed target is no failure.
    #[arg(long, requires = "roster")]
    pub quick: bool,
    /// Write need.json for other rostering tools: the marginal value of one more agent, by interval and skill set.
    #[arg(long, value_name = "FILE")]
    pub need: Option<PathBuf>,
    /// Write rules.json for other rostering tools: shift types, staff and limits.
    #[arg(long, value_name = "FILE")]
    pub rules: Option<PathBuf>,
    /// Write the roster with one row per agent activity, as CSV, or as Parquet if the name ends in .parquet.
    #[arg(long, value_name = "FILE")]
    pub write_roster: Option<PathBuf>,
    /// Write the roster as iCalendar, with one event per agent shift.
    #[arg(long, value_name = "FILE")]
    pub calendar: Option<PathBuf>,
    /// Write the plan as a new workbook (.xlsx) with a chart, the shifts and a grid of people by day.
    #[arg(long, value_name = "FILE.xlsx", conflicts_with = "roster")]
    pub workbook: Option<PathBuf>,
    /// Write a self-contained HTML report in the language of --lang; includes the breakdown of --why.
    #[arg(long, value_name = "FILE.html", conflicts_with = "roster")]
    pub report: Option<PathBuf>,
    /// Print the plan and all its metrics as JSON.
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub table: TableFile,
}

fn times(text: &str) -> Result<f64, String> {
    text.strip_suffix(['x', 'X']).unwrap_or(text).parse().map_err(|_| "write a number, such as 3x or 3".to_owned())
}

fn cause(text: &str) -> Result<tidegate_plan::apart::Cause, String> {
    let all = tidegate_plan::apart::Cause::ALL;
    let found = all.into_iter().find(|cause| cause.slug() == text);
    found.ok_or_else(|| format!("write one of {}", all.map(|cause| cause.slug()).join(", ")))
}
