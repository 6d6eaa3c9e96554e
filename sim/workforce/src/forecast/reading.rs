//! Reads a history file as `tidegate forecast` does, with the options that a planner chose on the page.

use super::bounded::{Bounded, Clocked, Extent};
use super::doubts::{doubts, markup, stray_end};
use super::option;
use super::shared::{Descriptions, INVALID_SHARE_MAX, Input, Queues, contact_series, interval_series, keep_live, kind_of};
use crate::error::{Error, Language, Result, Text, text};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::Cursor;
use std::str::FromStr;
use std::sync::Arc;
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{self, ReadError};
use tidegate_exchange::moment::Hour;
use tidegate_exchange::problem::{Fault, Problem};
use tidegate_exchange::table::{Column, Options, Source, Understood, columns, preview};
use tidegate_exchange::{Channel, ContactHistory, Kind, calls, intervals, remedies};
use tidegate_sim::calibrate::Latest;
use tidegate_sim::calibrate::read::{self as log, Limits, Mapping};
use tidegate_sim::calibrate::{self, DayNumber};
use utoipa::ToSchema;

const FAULTS_LISTED: usize = 10;
const LIST_MAX: usize = 200;
const VALUE_BYTES_MAX: usize = 500;
const LOG_INTERVAL_MIN: u32 = 30;

/// What a file does not say of itself. Each field is an option of `tidegate forecast`; what is left out is detected.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceReading)]
pub(super) struct Reading {
    /// The IANA time zone of the centre's clock.
    pub(super) zone: String,
    /// `generic`, `genesys`, `calabrio`, `iex`, `connect`, `connect-history` or `forecast`.
    format: Option<String>,
    /// The sheet of a workbook.
    sheet: Option<String>,
    /// Such as `gb18030`.
    encoding: Option<String>,
    /// `dmy`, `mdy` or `ymd`.
    dates: Option<String>,
    /// `point` or `comma`.
    decimal: Option<String>,
    /// The unit of durations that are bare numbers: `ms`, `s`, `min` or `h`.
    unit: Option<String>,
    /// The repeated hour when daylight saving time ends: `first`, `second` or `both`.
    hour: Option<String>,
    /// The length of an interval, if the file does not give it.
    interval_min: Option<u32>,
    /// Names for all columns in order; `-` skips one.
    #[serde(default)]
    columns: Vec<String>,
    /// Such as `offered=Inbound`.
    #[serde(default)]
    map: Vec<String>,
    /// Conditions that rows must meet, such as `Queue=Sales|Support`.
    #[serde(default)]
    filters: Vec<String>,
    /// Whether invalid rows are left out.
    #[serde(default)]
    skip_bad: bool,
    /// Whether an interval without a row had no contacts.
    #[serde(default)]
    sparse: bool,
    // The API has this field and the next beside the reading, whose published fields are fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub(super) values: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(ignore)]
    pub(super) chat: bool,
}

/// Values that decide what is counted, and that only the planner can explain.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceUnknownValues)]
pub(super) struct UnknownValues {
    column: String,
    values: Vec<String>,
    /// What each can mean.
    meanings: Vec<String>,
}

/// Options with which a refused file can be read.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceReadingRemedy)]
pub(super) struct Remedy {
    /// The option that it adds last: `dates`, `decimal`, `unit`, `hour`, `map`, `where` or `skip-bad`.
    option: String,
    /// The values that it adds.
    values: Vec<String>,
    reading: Reading,
}

/// What reading gave. Without `problems` there is at least one queue.
#[derive(Default)]
pub(super) struct Read {
    pub(super) is_call_log: bool,
    pub(super) dialect: Option<Dialect>,
    pub(super) columns: Vec<Column>,
    pub(super) understood: Option<Understood>,
    pub(super) input: Input,
    pub(super) queues: Queues,
    /// Of an interval file.
    pub(super) descriptions: Descriptions,
    /// The latest days of a call log, and the channel of each of its queues that has one.
    pub(super) log: Option<calibrate::History>,
    pub(super) log_channels: BTreeMap<String, Channel>,
    pub(super) unknown: Option<UnknownValues>,
    pub(super) problems: Vec<Text>,
    /// What may be a mistake in a file that was accepted.
    pub(super) doubts: Vec<Text>,
    /// The days on which contacts of a repeated hour were averaged.
    pub(super) repeated_hours: Vec<DayNumber>,
    pub(super) remedies: Vec<Remedy>,
}

fn parsed<T: FromStr>(field: &str, value: Option<&String>) -> Result<Option<T>> {
    let invalid = || Error::invalid(format!("/reading/{field}"), text!("This value of {field} is not valid", "{field} 的取值无效"));
    value.map(|value| value.parse().map_err(|_| invalid())).transpose()
}

impl Reading {
    pub(super) fn in_zone(zone: &str) -> Self {
        Self { zone: zone.to_owned(), ..Self::default() }
    }

    /// The options of `tidegate forecast`.
    pub(super) fn args(&self) -> Vec<String> {
        self.staff_args().into_iter().chain(self.sparse.then(|| "--sparse".to_owned())).collect()
    }

    /// Those of them that `tidegate staff` and `tidegate backtest` have too.
    pub(super) fn staff_args(&self) -> Vec<String> {
        let joined = |list: &[String]| (!list.is_empty()).then(|| list.join(","));
        let single = [
            ("zone", Some(self.zone.clone())),
            ("from", self.format.clone()),
            ("sheet", self.sheet.clone()),
            ("encoding", self.encoding.clone()),
            ("dates", self.dates.clone()),
            ("decimal", self.decimal.clone()),
            ("unit", self.unit.clone()),
            ("hour", self.hour.clone()),
            ("interval", self.interval_min.map(|minutes| minutes.to_string())),
            ("columns", joined(&self.columns)),
            ("map", joined(&self.map)),
        ];
        let mut args: Vec<String> = single.into_iter().filter_map(|(flag, value)| Some(option(flag, value?))).flatten().collect();
        args.extend(self.filters.iter().flat_map(|filter| option("where", filter)));
        args.extend(self.skip_bad.then(|| "--skip-bad".to_owned()));
        args.extend(self.values.iter().flat_map(|value| option("value", value)));
        args.extend(self.chat.then(|| "--chat".to_owned()));
        args
    }

    /// The same for the readers. The error names the field.
    pub(super) fn options(&self) -> Result<(intake::Reading, Options)> {
        let invalid = |field: &str, text| Error::invalid(format!("/reading/{field}"), text);
        crate::time::zone("/reading/zone", &self.zone)?;
        let lists = [
            ("columns", &self.columns[..]),
            ("map", &self.map[..]),
            ("filters", &self.filters[..]),
            ("values", &self.values[..]),
            ("sheet", self.sheet.as_slice()),
        ];
        for (field, list) in lists {
            if list.len() > LIST_MAX || list.iter().any(|item| item.len() > VALUE_BYTES_MAX || item.contains(char::is_control)) {
                return Err(invalid(
                    field,
                    text!(
                        "{field} takes at most {LIST_MAX} values, each one line of at most {VALUE_BYTES_MAX} bytes",
                        "{field} 最多 {LIST_MAX} 项，每项一行且不超过 {VALUE_BYTES_MAX} 字节"
                    ),
                ));
            }
            if matches!(field, "columns" | "map") && list.iter().any(|item| item.contains(',')) {
                return Err(invalid(field, text!("Write a space for a comma in a column's name", "请把列名中的逗号写成空格")));
            }
        }
        if self.interval_min.is_some_and(|minutes| !1_440_u32.is_multiple_of(minutes)) {
            let text = text!("Choose minutes that divide a day, such as 15, 30 or 60", "请填写能整除一天的分钟数，如 15、30 或 60");
            return Err(invalid("interval_min", text));
        }
        let hour = match self.hour.as_deref() {
            None => Hour::default(),
            Some("first") => Hour::First,
            Some("second") => Hour::Second,
            Some("both") => Hour::Both,
            Some(_) => return Err(invalid("hour", text!("Choose first, second or both", "请选择 first、second 或 both"))),
        };
        let reading = intake::Reading {
            dialect: parsed("format", self.format.as_ref())?,
            zone: parsed("zone", Some(&self.zone))?,
            hour,
            interval_s: self.interval_min.map(|minutes| minutes * 60),
            faults: FAULTS_LISTED,
            ..intake::Reading::default()
        };
        let mut options = Options::default();
        options.sheet.clone_from(&self.sheet);
        options.columns.clone_from(&self.columns);
        options.encoding = parsed("encoding", self.encoding.as_ref())?;
        options.dates = parsed("dates", self.dates.as_ref())?;
        options.decimal = parsed("decimal", self.decimal.as_ref())?;
        options.unit = parsed("unit", self.unit.as_ref())?;
        for filter in &self.filters {
            options.filters.extend(parsed("filters", Some(filter))?);
        }
        for value in &self.values {
            options.values.extend(parsed("values", Some(value))?);
        }
        options.asks = true;
        options.by_day = self.interval_min == Some(1_440);
        options.skips_bad = self.skip_bad;
        options.chat = self.chat;
        for pair in &self.map {
            let pair = pair.split_once('=').map(|(name, column)| (name.trim().to_owned(), column.trim().to_owned()));
            let pair = pair.filter(|(name, column)| !name.is_empty() && !column.is_empty());
            options.map.push(pair.ok_or_else(|| invalid("map", text!("Write NAME=COLUMN", "请写成 NAME=COLUMN")))?);
        }
        (options.only_workload, options.wall_clock) = (true, true);
        Ok((reading, options))
    }

    /// These options with further ones, each a flag's name and its value.
    fn with(&self, way: &[(&str, String)]) -> Remedy {
        let mut reading = Self { values: Vec::new(), chat: false, ..self.clone() };
        for (flag, value) in way.iter().cloned() {
            match flag {
                "dates" => reading.dates = Some(value),
                "decimal" => reading.decimal = Some(value),
                "unit" => reading.unit = Some(value),
                "hour" => reading.hour = Some(value),
                "interval" => reading.interval_min = value.parse().ok(),
                "where" => reading.filters.push(value),
                "skip-bad" => reading.skip_bad = true,
                _ => reading.map.extend(value.split(',').map(str::to_owned)),
            }
        }
        let option = way.last().map_or("", |(flag, _)| *flag).to_owned();
        Remedy { option, values: way.iter().map(|(_, value)| value.clone()).collect(), reading }
    }
}

/// Reads a file. What is wrong with the file is among the result's problems; only wrong options are an error. Of a call log,
/// the latest `kept_days` are kept whole.
pub(super) fn read(
    name: &str,
    bytes: Arc<[u8]>,
    reading: &Reading,
    kept_days: usize,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Read> {
    let (intake, options) = reading.options()?;
    let source = Source::new(Cursor::new(Arc::clone(&bytes)), name);
    let mut reader = Reader { source, reading, intake, options, kept_days, is_cancelled, read: Read::default() };
    if let Err(error) = reader.whole() {
        if let ReadError::Fault(fault) = &error {
            reader.suggest(fault);
        }
        reader.read.problems.push(problem_of(error));
    }
    if is_cancelled() {
        return Err(Error::cancelled());
    }
    let Reader { mut source, options, mut read, .. } = reader;
    read.columns = read.understood.as_ref().map_or_else(|| preview(&mut source, &options), |of| columns(of).to_vec());
    if read.problems.is_empty() && read.queues.is_empty() {
        read.problems.push(text!("The file has no valid row with contacts", "文件中没有含会话的有效行"));
    }
    if let Some(problem) = markup(&bytes).filter(|_| !read.problems.is_empty()) {
        return Ok(Read { problems: vec![problem], ..Read::default() });
    }
    if let Some(problem) = stray_end(&read.queues) {
        read.problems.push(problem);
        read.queues.clear();
    }
    read.doubts = doubts(&read.queues);
    keep_live(&mut read.queues, &mut read.input);
    if reading.sparse {
        read.queues = read.queues.into_iter().map(|(series, handled)| (series.filled(), handled)).collect();
    }
    Ok(read)
}

/// The reader's words, except where they would send a planner to the command line for a column.
fn problem_of(error: ReadError) -> Text {
    let missing = match &error {
        ReadError::Fault(fault) if matches!(fault.problem, Problem::Header | Problem::Mapping) => fault.field.as_str(),
        _ => "",
    };
    match missing {
        "offered" => text!("No column was recognised as the offered contacts.", "未能识别出来量所在的列。"),
        "interval_start" | "time" | "date" => {
            text!("No column was recognised as the date and time.", "未能识别出日期和时间所在的列。")
        }
        _ => Error::from(error).text,
    }
}

struct Reader<'a> {
    source: Source,
    reading: &'a Reading,
    intake: intake::Reading,
    options: Options,
    kept_days: usize,
    is_cancelled: &'a dyn Fn() -> bool,
    read: Read,
}

impl Reader<'_> {
    fn whole(&mut self) -> Result<(), ReadError> {
        self.read.is_call_log = self.intake.dialect.is_none() && kind_of(&mut self.source, &self.options)? == Kind::Calls;
        if self.read.is_call_log { self.calls() } else { self.intervals() }
    }

    fn suggest(&mut self, fault: &Fault) {
        let found = remedies(fault, &mut self.source, &self.intake, &self.options);
        let meanings = found.meanings.iter().map(ToString::to_string).collect();
        self.read.unknown =
            (!found.values.is_empty()).then(|| UnknownValues { column: fault.field.clone(), values: found.values, meanings });
        let mut ways = found.ways;
        if fault.problem == Problem::Ambiguous {
            ways.extend(["both", "first"].map(|hour| vec![("hour", hour.to_owned())]));
        }
        self.read.remedies.extend(ways.iter().map(|way| self.reading.with(way)));
    }

    /// Refuses the file for its invalid rows, and offers to leave them out if others remain.
    fn refuse_rows(&mut self, invalid: u64, valid: u64, first: impl Iterator<Item = Text>) {
        self.read.problems.push(text!("Invalid rows: {invalid}", "无效的行：{invalid} 行"));
        self.read.problems.extend(first);
        self.read.remedies.extend((valid > 0).then(|| self.reading.with(&[("skip-bad", String::new())])));
    }

    fn intervals(&mut self) -> Result<(), ReadError> {
        let mut sink = Bounded {
            history: Clocked { zone: self.intake.zone.clone(), ..Clocked::default() },
            extent: Extent::default(),
            is_cancelled: self.is_cancelled,
        };
        let outcome = intervals::read(&mut self.source, &self.intake, &self.options, &mut sink);
        if sink.extent.is_exceeded() {
            self.read.problems.push(sink.extent.refusal());
            return Ok(());
        }
        let (account, understood) = outcome?;
        (self.read.dialect, self.read.understood) = (Some(account.dialect), Some(understood.clone()));
        self.read.input.add_intervals(self.source.file().to_owned(), &account, understood);
        match account.faults.first.first().filter(|_| !self.reading.skip_bad || account.taken == 0) {
            Some(fault) => {
                self.suggest(fault);
                let told = |fault: &Fault| Text { en: fault.told(Language::English), zh: fault.told(Language::Chinese) };
                self.refuse_rows(account.faults.total(), account.taken, account.faults.first.iter().map(told));
            }
            None => {
                let repeated = sink.history.ambiguous.iter().filter(|(_, seen)| seen.first && seen.second && seen.contacts);
                self.read.repeated_hours = repeated.map(|(day, _)| *day).collect();
                match interval_series(sink.history.history, &mut self.read.input, Language::English) {
                    Ok(series) => (self.read.queues, self.read.descriptions) = series,
                    Err(problem) => self.read.problems.push(text!("{problem}", "描述工作的列取值无效：{problem}")),
                }
            }
        }
        Ok(())
    }

    fn calls(&mut self) -> Result<(), ReadError> {
        let interval_s = self.reading.interval_min.unwrap_or(LOG_INTERVAL_MIN) * 60;
        let (Some(history), Ok(mapping)) =
            (ContactHistory::new(interval_s), Mapping::parse(self.reading.map.iter().map(String::as_str)))
        else {
            let problem =
                text!("The chosen columns do not fit a call log; choose them again", "所选的列不适用于话务记录；请重新选择");
            self.read.problems.push(problem);
            return Ok(());
        };
        let zone = self.reading.zone.parse::<log::Zone>().unwrap_or_default().with_hour(match self.intake.hour {
            Hour::First => log::Hour::First,
            Hour::Second => log::Hour::Second,
            _ => log::Hour::Refuse,
        });
        let mut options = self.options.clone();
        (options.map, options.only_workload, options.wall_clock) = (Vec::new(), false, false);
        let extent = Extent { a_day: 86_400 / i64::from(interval_s), ..Extent::default() };
        let mut sink = Bounded { history: Latest::new(history, self.kept_days), extent, is_cancelled: self.is_cancelled };
        let limits = Limits { findings: FAULTS_LISTED, ..Limits::default() };
        let (report, understood) = calls::read(&mut self.source, &options, &mapping, &zone, limits, &mut sink)?;
        self.read.understood = Some(understood.clone());
        self.read.log_channels = understood.channels.iter().cloned().collect();
        self.read.input.add_calls(self.source.file().to_owned(), &report, understood);
        if sink.extent.is_exceeded() {
            self.read.problems.push(sink.extent.refusal());
        } else if report.rejected as f64 > INVALID_SHARE_MAX * (report.rejected + report.contacts) as f64 && !self.reading.skip_bad
        {
            let told = |finding: &log::Finding| {
                let log::Finding { file, line, field, found, .. } = finding;
                Text {
                    en: finding.to_string(), zh: format!("{file}:{line}: {field}: 内容 {found} 无效；请更正，或跳过该行")
                }
            };
            self.refuse_rows(report.rejected, report.contacts, report.findings.iter().filter(|one| !one.used).map(told));
        } else {
            let (history, log) = sink.history.into_parts();
            self.read.queues = contact_series(history, &mut self.read.input);
            self.read.log = Some(log);
        }
        Ok(())
    }
}
