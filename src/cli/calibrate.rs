//! Arguments of `calibrate`.

use clap::Args;
use std::path::PathBuf;

/// `tidegate calibrate`.
#[derive(Debug, Args)]
pub struct Calibrate {
    /// Contact records in time order: files, or data directories of stopped nodes.
    #[arg(required = true)]
    pub records: Vec<PathBuf>,
    /// Format of the records. By default a directory is a journal, Parquet is detected, and any other file is a bank trace.
    #[arg(long, value_enum)]
    pub format: Option<RecordFormat>,
    /// Map CSV or Parquet columns as comma-separated NAME=COLUMN. Names: time class outcome wait_s answered handle_s ended agent
    /// customer priority. Map cell values with served=VALUE|VALUE, abandoned=, left= and high=.
    #[arg(long, value_parser = mapping, default_value = "", hide_default_value = true)]
    pub map: tidegate_sim::calibrate::read::Mapping,
    /// Encoding of a CSV file; detected by default.
    #[arg(long, value_enum)]
    pub encoding: Option<RecordEncoding>,
    /// The contact centre's time zone, for converting UTC timestamps, such as Asia/Shanghai, Europe/Berlin or +08:00. Defaults to
    /// UTC.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_sim::calibrate::read::Zone>,
    /// Which of the two repeated hours to keep when daylight saving time ends.
    #[arg(long, value_enum, requires = "zone")]
    pub hour: Option<CountedHour>,
    /// Interval length of the weekday profile, in minutes.
    #[arg(long, default_value_t = 30, value_parser = divisor)]
    pub interval: u32,
    /// Random seed for bootstrap confidence intervals.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Maximum data problems to list per file; all are counted.
    #[arg(long, default_value_t = 20)]
    pub findings: usize,
    /// Exit with code 3 if any row is rejected.
    #[arg(long)]
    pub strict: bool,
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

/// What a record is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordFormat {
    /// The bank call trace, in its original columns or Tidegate's.
    Bank,
    /// One contact per row; see --map.
    Csv,
    /// A stopped node's log.
    Journal,
}

/// Which of two equal hours counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum CountedHour {
    /// The hour before the clocks went back.
    First,
    /// The hour after.
    Second,
}

/// How a CSV is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordEncoding {
    /// UTF-8.
    #[value(name = "utf-8")]
    Utf8,
    /// GB18030, GBK or GB2312.
    Gb18030,
}

fn mapping(text: &str) -> Result<tidegate_sim::calibrate::read::Mapping, String> {
    tidegate_sim::calibrate::read::Mapping::parse([text]).map_err(|error| error.to_string())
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
