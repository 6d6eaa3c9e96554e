//! How a table is read: the options that every command shares which takes an interval file, a call log or another table.

use super::DateOrTime;
use crate::failure::Failure;
use clap::Args;
use clap::builder::{PossibleValue, TypedValueParser};
use std::ffi::OsStr;
use std::path::PathBuf;
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Encoding, Reading};
use tidegate_exchange::moment::Hour;
use tidegate_exchange::table::{Charset, DateOrder, Decimal, Filter, Options, Unit, Value};
use tidegate_sim::calibrate::read::{self, Mapping};

/// What any table may leave open.
#[derive(Clone, Debug, Default, Args)]
pub struct TableFile {
    /// Sheet of a workbook; by default the one whose header fits best.
    #[arg(long, value_name = "NAME")]
    pub sheet: Option<String>,
    /// Order of dates such as 03/04/2026: dmy, mdy or ymd. Not needed if the file's dates settle it.
    #[arg(long, value_name = "ORDER")]
    pub dates: Option<DateOrder>,
    /// Decimal mark of numbers such as 1,234 or 1.234: point or comma. Not needed if the file's numbers settle it.
    #[arg(long, value_name = "MARK")]
    pub decimal: Option<Decimal>,
    /// Encoding of text input, such as utf-8, utf-16, gb18030, big5 or windows-1252; detected by default.
    #[arg(long, value_parser = CharsetParser, hide_possible_values = true)]
    pub encoding: Option<Charset>,
    /// Say what a cell's value stands for, such as Direction:Inc=inbound; repeat for several.
    #[arg(long = "value", id = "values", value_name = "COLUMN:VALUE=MEANING")]
    pub values: Vec<Value>,
}

/// Which rows count, and the unit of their durations.
#[derive(Clone, Debug, Args)]
pub struct Rows {
    /// Use only the rows that meet a condition, such as Queue=Sales|Support or Direction!=Outbound; repeat for several.
    #[arg(long = "where", value_name = "COLUMN=VALUE")]
    pub filters: Vec<Filter>,
    /// Unit of durations that are bare numbers: ms, s, min or h. By default the header's, or seconds if that is plausible.
    #[arg(long)]
    pub unit: Option<Unit>,
    /// Read the options for columns, filters, units, dates and time zone from a file of --save-mapping.
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// Save those options to a file once the command has worked.
    #[arg(long, value_name = "FILE")]
    save_mapping: Option<PathBuf>,
}

/// A log of agents' states beside a call log.
#[derive(Debug, Default, Args)]
pub struct AgentStates {
    /// Log of agents' states beside a call log: agent, state, start, and an end or duration if it has one. Shifts and pauses are
    /// then read, not inferred.
    #[arg(long, value_name = "FILE")]
    pub agent_states: Option<PathBuf>,
    /// Further states in which agents take contacts or are busy with one, comma-separated.
    #[arg(long, value_name = "STATES", value_delimiter = ',', requires = "agent_states")]
    pub available: Vec<String>,
    /// Name columns of --agent-states, as comma-separated NAME=COLUMN. Names: agent state start end duration.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair, requires = "agent_states")]
    pub states_map: Vec<(String, String)>,
    /// Say what a state stands for, such as Status:Free=available or Status:Coaching=away; repeat for several.
    #[arg(long, value_name = "COLUMN:VALUE=MEANING", requires = "agent_states")]
    pub states_value: Vec<Value>,
}

impl Rows {
    fn options(&self, table: &TableFile) -> Options {
        let mut options = table.options();
        (options.filters, options.unit) = (self.filters.clone(), self.unit);
        options
    }
}

/// Takes the label of any encoding. The usual ones are listed, for shell completion.
#[derive(Clone)]
struct CharsetParser;

impl TypedValueParser for CharsetParser {
    type Value = Charset;

    fn parse_ref(&self, command: &clap::Command, argument: Option<&clap::Arg>, value: &OsStr) -> Result<Charset, clap::Error> {
        str::parse::<Charset>.parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(["utf-8", "utf-8-bom", "utf-16", "gb18030", "big5", "windows-1252"].into_iter().map(PossibleValue::new)))
    }
}

impl TableFile {
    /// The same for the reader.
    pub fn options(&self) -> Options {
        let mut options = Options::default();
        options.sheet.clone_from(&self.sheet);
        (options.dates, options.decimal, options.encoding) = (self.dates, self.decimal, self.encoding);
        options.values.clone_from(&self.values);
        options.asks = true;
        options
    }

    /// The options that also apply to a command's second file.
    pub fn for_another_file(&self) -> Self {
        Self { dates: self.dates, decimal: self.decimal, ..Self::default() }
    }

    /// The same for the reader, with names for some columns.
    pub fn mapped(&self, map: &[(String, String)]) -> Options {
        let mut options = self.options();
        options.map = map.to_vec();
        options
    }
}

/// What an interval file does not say of itself.
#[derive(Debug, Args)]
pub struct IntervalFile {
    /// Input dialect: generic, genesys, calabrio, iex, connect, connect-history or forecast; detected from the first row by
    /// default.
    #[arg(long, value_name = "DIALECT", value_parser = dialect)]
    pub from: Option<Origin>,
    /// Time zone of local times, such as Asia/Shanghai, Europe/Berlin or +08:00.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// How to read the repeated hour when daylight saving time ends.
    #[arg(long, value_enum)]
    pub hour: Option<DoubledHour>,
    /// Interval length in minutes, if the file does not give it.
    #[arg(long, value_name = "MINUTES", value_parser = clap::value_parser!(u32).range(1..=1_440))]
    pub interval: Option<u32>,
    /// Comma-separated column names, if the file has no header or different names; use - to skip a column.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', allow_hyphen_values = true)]
    pub columns: Vec<String>,
    /// Name columns that are not recognised, as comma-separated NAME=COLUMN, such as offered=Inbound,aht=Mean.
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair)]
    pub map: Vec<(String, String)>,
    #[command(flatten)]
    pub table: TableFile,
    #[command(flatten)]
    pub rows: Rows,
    /// Skip invalid rows instead of stopping.
    #[arg(long)]
    pub skip_bad: bool,
    /// Maximum errors to list; all are counted.
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub faults: usize,
}

/// The value of `--from`.
#[derive(Clone, Copy, Debug)]
pub enum Origin {
    /// The dialect of a file.
    Dialect(Dialect),
    /// The start of a range of a running node's history; only `forecast` takes one.
    Start(DateOrTime),
}

fn dialect(text: &str) -> Result<Origin, String> {
    text.parse::<Dialect>().map(Origin::Dialect).map_err(|error| error.to_string())
}

pub fn dialect_or_date(text: &str) -> Result<Origin, String> {
    if text.starts_with(|first: char| first.is_ascii_digit()) { Ok(Origin::Start(text.parse()?)) } else { dialect(text) }
}

impl IntervalFile {
    /// The same for the reader of intervals.
    pub fn reading(&self) -> Reading {
        Reading {
            dialect: if let Some(Origin::Dialect(dialect)) = self.from { Some(dialect) } else { None },
            zone: self.zone.clone(),
            hour: self.hour.map_or_else(Default::default, Into::into),
            interval_s: self.interval.map(|minutes| minutes * 60),
            faults: self.faults,
            ..Reading::default()
        }
    }

    /// The same for the reader of tables.
    pub fn options(&self) -> Options {
        let mut options = self.rows.options(&self.table);
        options.columns.clone_from(&self.columns);
        options.map.clone_from(&self.map);
        options.by_day = self.interval == Some(1_440);
        options
    }

    /// The same for a planning command, which uses only volumes and, unless it has its own, handle times.
    pub fn for_workload(&self, has_aht: bool) -> Options {
        let mut options = self.options();
        (options.only_workload, options.without_handle_times) = (true, has_aht);
        options
    }

    /// The same for a file that turned out to be a call log.
    pub fn call_log(&self) -> Result<CallLog, Failure> {
        let pairs: Vec<String> = self.map.iter().map(|(name, column)| format!("{name}={column}")).collect();
        let map = Mapping::parse(pairs.iter().map(String::as_str)).map_err(|error| Failure::Input(error.into()))?;
        let hour = match self.hour {
            Some(DoubledHour::First) => Some(CountedHour::First),
            Some(DoubledHour::Second) => Some(CountedHour::Second),
            Some(DoubledHour::Both) | None => None,
        };
        let (columns, table, zone) = (self.columns.clone(), self.table.clone(), self.zone.clone());
        let (rows, findings, skip_bad) = (self.rows.clone(), self.faults, self.skip_bad);
        Ok(CallLog {
            format: None,
            map,
            columns,
            table,
            rows,
            chat: false,
            zone,
            hour,
            findings,
            strict: false,
            skip_bad,
            is_history: false,
            by_day: self.interval == Some(1_440),
        })
    }
}

pub fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').map(|(name, column)| (name.trim().to_owned(), column.trim().to_owned()));
    pair.filter(|(name, column)| !name.is_empty() && !column.is_empty()).ok_or_else(|| "write NAME=COLUMN".to_owned())
}

/// What a call log does not say of itself.
#[derive(Debug, Args)]
pub struct CallLog {
    /// Format of the records; detected by default.
    #[arg(long, value_enum)]
    pub format: Option<RecordFormat>,
    /// Name columns that are not recognised, as comma-separated NAME=COLUMN. Names: time date class outcome wait_s answered handle_s
    /// talk_s hold_s wrap_s total_s (with the wait) ended agent customer priority direction. Map outcomes with served=VALUE|VALUE,
    /// abandoned= and left=, and priorities with high=.
    #[arg(long, value_parser = mapping, default_value = "", hide_default_value = true)]
    pub map: Mapping,
    /// Comma-separated column names, if the file has no header or different names; use - to skip a column.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', allow_hyphen_values = true)]
    pub columns: Vec<String>,
    #[command(flatten)]
    pub table: TableFile,
    #[command(flatten)]
    pub rows: Rows,
    /// The contacts are chats, and a log without waits has the times at which agents accepted them.
    #[arg(long)]
    pub chat: bool,
    /// The contact centre's time zone, for converting UTC timestamps, such as Asia/Shanghai, Europe/Berlin or +08:00. Defaults to
    /// UTC.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// Which of the two repeated hours to keep when daylight saving time ends.
    #[arg(long, value_enum, requires = "zone")]
    pub hour: Option<CountedHour>,
    /// Maximum data problems to list per file; all are counted.
    #[arg(long, default_value_t = 20)]
    pub findings: usize,
    /// Exit with code 3 if any row is rejected.
    #[arg(long)]
    pub strict: bool,
    /// Skip invalid rows even if they are more than 2 % of the log.
    #[arg(long, conflicts_with = "strict")]
    pub skip_bad: bool,
    /// Whether only volumes are counted, so that channels may be mixed.
    #[arg(skip)]
    pub is_history: bool,
    /// Whether contacts are counted by day.
    #[arg(skip)]
    pub by_day: bool,
}

impl CallLog {
    /// The same for the reader of tables.
    pub fn options(&self) -> Options {
        let mut options = self.rows.options(&self.table);
        (options.columns, options.chat, options.one_channel) = (self.columns.clone(), self.chat, !self.is_history);
        options.skips_bad = self.skip_bad;
        options.by_day = self.by_day && self.is_history;
        options
    }

    /// The clock on which contacts are counted.
    pub fn clock(&self) -> read::Zone {
        let zone: Option<read::Zone> = self.zone.as_ref().and_then(|zone| zone.to_string().parse().ok());
        zone.unwrap_or_default().with_hour(match self.hour {
            None => read::Hour::Refuse,
            Some(CountedHour::First) => read::Hour::First,
            Some(CountedHour::Second) => read::Hour::Second,
        })
    }
}

/// What a record is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordFormat {
    /// The bank call trace, in its original columns or Tidegate's.
    Bank,
    /// A table: CSV, XLSX or Parquet with one contact per row, or Asterisk's queue_log or CDR.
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

fn mapping(text: &str) -> Result<Mapping, String> {
    Mapping::parse([text]).map_err(|error| error.to_string())
}

/// Which of two equal hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum DoubledHour {
    /// The hour before the clocks went back.
    First,
    /// The hour after.
    Second,
    /// The file has both hours, in order.
    Both,
}

impl From<DoubledHour> for Hour {
    fn from(hour: DoubledHour) -> Self {
        match hour {
            DoubledHour::First => Self::First,
            DoubledHour::Second => Self::Second,
            DoubledHour::Both => Self::Both,
        }
    }
}

/// How text is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum TextEncoding {
    /// UTF-8.
    #[value(name = "utf-8")]
    Utf8,
    /// UTF-8 with a byte order mark, for Excel.
    #[value(name = "utf-8-bom")]
    Utf8Bom,
    /// GB18030, GBK or GB2312.
    Gb18030,
}

impl From<TextEncoding> for Encoding {
    fn from(encoding: TextEncoding) -> Self {
        match encoding {
            TextEncoding::Utf8 => Self::Utf8,
            TextEncoding::Utf8Bom => Self::Utf8Marked,
            TextEncoding::Gb18030 => Self::Gb18030,
        }
    }
}
