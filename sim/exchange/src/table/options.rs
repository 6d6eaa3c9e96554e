//! What the user can say about a table where the file does not say it.

use super::layout::Known;
use super::names::{Name, key};
use super::{Filter, Unit, Value};
use std::str::FromStr;
use thiserror::Error;

/// How to read a table. By default everything is detected.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The encoding of text without a byte order mark.
    pub encoding: Option<Charset>,
    /// The sheet of a workbook.
    pub sheet: Option<String>,
    /// The order of dates such as 03/04/2026.
    pub dates: Option<DateOrder>,
    /// The decimal mark.
    pub decimal: Option<Decimal>,
    /// Names of all columns in order, instead of the header's.
    pub columns: Vec<String>,
    /// Names of single columns: what each is, then what the header calls it.
    pub map: Vec<(String, String)>,
    /// Only the clock matters: intervals need no time zone, and no dates.
    pub wall_clock: bool,
    /// The caller uses the shrinkage column of an interval file, which is otherwise listed as ignored.
    pub shrinkage: bool,
    /// The same for the columns `day_cv` and `interval_cv`, which a forecast writes.
    pub variation: bool,
    /// The caller uses only the volumes and handle times of an interval file, so its other columns cannot refuse it.
    pub only_workload: bool,
    /// The caller has its own handle time, so those of an interval file are ignored too.
    pub without_handle_times: bool,
    /// Conditions that a row must meet, all of them.
    pub filters: Vec<Filter>,
    /// The unit of durations that are bare numbers, instead of the header's.
    pub unit: Option<Unit>,
    /// Agents in a call log may have several contacts at once, even if the log has no waits to show it.
    pub chat: bool,
    /// The caller treats all contacts of a call log alike, so a log of several kinds of channel is refused.
    pub one_channel: bool,
    /// The caller counts contacts by day, so those of a log need no time of day.
    pub by_day: bool,
    /// What some cell values stand for.
    pub values: Vec<Value>,
    /// An unknown value in a column that decides what is counted is an error, instead of being counted or rejected with its row.
    pub asks: bool,
    /// Rows with an unknown outcome are rejected one by one even so, because the caller skips invalid rows.
    pub skips_bad: bool,
    pub(crate) seen: crate::calls::Seen,
}

impl Options {
    /// The known names and the headers that are mapped to them.
    pub(super) fn with_mapped<'a>(&self, known: Known<'a>) -> impl Fn(&Name) -> bool + use<'a> {
        let mapped: Vec<String> = self.map.iter().map(|(_, column)| key(column)).collect();
        move |name| known(name) || mapped.contains(&name.key)
    }
}

/// The order of a date's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DateOrder {
    /// `dmy`.
    DayFirst,
    /// `mdy`.
    MonthFirst,
    /// `ymd`, also with two digits for the year.
    YearFirst,
}

/// The decimal mark; the other of the two groups thousands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decimal {
    /// `1,234.5`.
    Point,
    /// `1.234,5`.
    Comma,
}

/// A text encoding, by any of its usual names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Charset(pub(crate) &'static encoding_rs::Encoding);

/// Not a value of an option.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("use one of {0}")]
pub struct OptionError(pub(super) &'static str);

impl FromStr for DateOrder {
    type Err = OptionError;

    fn from_str(text: &str) -> Result<Self, OptionError> {
        match key(text).as_str() {
            "dmy" | "dayfirst" => Ok(Self::DayFirst),
            "mdy" | "monthfirst" => Ok(Self::MonthFirst),
            "ymd" | "yearfirst" => Ok(Self::YearFirst),
            _ => Err(OptionError("dmy, mdy, ymd")),
        }
    }
}

impl FromStr for Decimal {
    type Err = OptionError;

    fn from_str(text: &str) -> Result<Self, OptionError> {
        match text {
            "point" | "." => Ok(Self::Point),
            "comma" | "," => Ok(Self::Comma),
            _ => Err(OptionError("point, comma")),
        }
    }
}

impl FromStr for Charset {
    type Err = OptionError;

    fn from_str(text: &str) -> Result<Self, OptionError> {
        let label = text.strip_suffix("-bom").unwrap_or(text);
        let found = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
        found.map(Self).ok_or(OptionError("utf-8, utf-16, gb18030, big5, shift_jis, euc-kr, windows-1252, …"))
    }
}
