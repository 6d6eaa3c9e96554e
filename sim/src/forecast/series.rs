//! Counts on a grid: days of equal intervals, some of them not observed. Sample paths are written in the long form.
//!
//! The long form is the one that forecasting engines share: `unique_id, ds, y`, a row an interval; what comes back is
//! [`super::answer`]'s. An interval that a file does not have was not observed, which is not the same as nobody having come. It
//! refuses to know what is counted.

use crate::calibrate::contact::{At, DayNumber};
use jiff::civil::DateTime;
use std::collections::BTreeMap;
use std::io::Write;
use thiserror::Error;
use tidegate_model::spreadsheet::guarded;

/// Days that one series may span.
pub const MAX_DAYS: usize = 20_000;

/// Columns of the long form.
pub(super) const LONG: &str = "unique_id, ds, y";

/// One series.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// Its name.
    pub id: String,
    /// Length of an interval, in seconds; it divides the day.
    pub step_s: u32,
    /// First interval of the day that is ever observed.
    pub first: usize,
    /// Counts by day, from the first interval on; NaN where nothing was observed. All of one length.
    pub days: BTreeMap<DayNumber, Vec<f64>>,
}

/// A file that is no series.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SeriesError {
    /// A bad row.
    #[error("{file}:{line}: {field}: found “{found}”, expected {expected}; correct the row or delete it")]
    Row {
        /// The file as named.
        file: String,
        /// The line.
        line: u64,
        /// The column.
        field: &'static str,
        /// What stood there.
        found: String,
        /// What should have.
        expected: &'static str,
    },
    /// No such column.
    #[error("{file}:1: line: found no column “{column}”, expected {expected}; rename the columns")]
    Column {
        /// The file as named.
        file: String,
        /// The column.
        column: &'static str,
        /// All that must be there.
        expected: &'static str,
    },
    /// Nothing in it.
    #[error("{file}:1: line: found no rows, expected a header and at least one; check that this is the right file")]
    Empty {
        /// The file as named.
        file: String,
    },
    /// It cannot be read.
    #[error("{file} cannot be read")]
    Csv {
        /// The file as named.
        file: String,
        /// What the reader says.
        #[source]
        source: csv::Error,
    },
    /// More days than [`MAX_DAYS`].
    #[error("{file}: series “{id}” spans {days} days, more than {MAX_DAYS}; correct the dates")]
    TooLong {
        /// The file as named.
        file: String,
        /// The series.
        id: String,
        /// How many.
        days: i64,
    },
}

impl Series {
    /// A series from observations. `step_s` divides the day; several observations of one interval are added.
    ///
    /// # Panics
    /// If it does not divide the day.
    pub fn from_counts(id: &str, step_s: u32, observations: impl IntoIterator<Item = (At, f64)>) -> Self {
        assert!(step_s > 0 && 86_400 % step_s == 0, "{step_s} s do not divide the day");
        let mut cells: BTreeMap<DayNumber, BTreeMap<usize, f64>> = BTreeMap::new();
        for (at, y) in observations {
            let slot = (at.of_day_ms() / (step_s * 1_000)) as usize;
            *cells.entry(at.day()).or_default().entry(slot).or_default() += y;
        }
        let slots = || cells.values().flat_map(BTreeMap::keys);
        let first = slots().min().copied().unwrap_or(0);
        let length = slots().max().map_or(0, |last| last + 1 - first);
        let days = cells
            .iter()
            .map(|(day, cells)| (*day, (0..length).map(|at| cells.get(&(first + at)).copied().unwrap_or(f64::NAN)).collect()))
            .collect();
        Self { id: id.to_owned(), step_s, first, days }
    }

    /// Intervals a day.
    pub fn intervals(&self) -> usize {
        self.days.values().next().map_or(0, Vec::len)
    }

    /// With nobody where nothing was observed, between the first and the last interval that was.
    #[must_use]
    pub fn filled(mut self) -> Self {
        let seen = |counts: &Vec<f64>| (counts.iter().position(|y| y.is_finite()), counts.iter().rposition(|y| y.is_finite()));
        let (Some(first), Some(last)) = (self.days.first_key_value(), self.days.last_key_value()) else { return self };
        let from = (*first.0, seen(first.1).0.unwrap_or(0));
        let until = (*last.0, seen(last.1).1.unwrap_or(0));
        let intervals = self.intervals();
        for day in (from.0.0..=until.0.0).map(DayNumber) {
            let counts = self.days.entry(day).or_insert_with(|| vec![f64::NAN; intervals]);
            for (interval, y) in counts.iter_mut().enumerate() {
                if !y.is_finite() && (from..=until).contains(&(day, interval)) {
                    *y = 0.0;
                }
            }
        }
        self
    }

    /// When an interval begins.
    pub fn at(&self, day: DayNumber, interval: usize) -> At {
        At(day.midnight().0 + (self.first + interval) as i64 * i64::from(self.step_s) * 1_000)
    }

    /// A day's total: the sum of what was observed; `None` when less than half of it was.
    pub fn total(&self, day: DayNumber) -> Option<f64> {
        let counts = self.days.get(&day)?;
        let seen = counts.iter().filter(|y| y.is_finite());
        let (n, sum) = seen.fold((0, 0.0), |(n, sum), y| (n + 1, sum + y));
        (n * 2 > counts.len()).then_some(sum)
    }
}

pub(super) fn moment(text: &str) -> Option<At> {
    let parsed: DateTime = match text.parse::<DateTime>() {
        Ok(parsed) => parsed,
        Err(_) => text.parse::<jiff::civil::Date>().ok()?.at(0, 0, 0, 0),
    };
    let since = parsed.duration_since(jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0));
    i64::try_from(since.as_millis()).ok().map(At)
}

/// A moment as files write it: `2026-11-11 09:30:00`.
pub fn written(at: At) -> String {
    let seconds = at.of_day_ms() / 1_000;
    format!("{} {:02}:{:02}:{:02}", at.day().date(), seconds / 3_600, seconds / 60 % 60, seconds % 60)
}

/// Sample paths of some days: for each path, for each day, counts by interval.
#[derive(Clone, Debug, PartialEq)]
pub struct Paths {
    /// The days.
    pub days: Vec<DayNumber>,
    /// Path, day, interval.
    pub paths: Vec<Vec<Vec<f64>>>,
}

/// Writes sample paths of some series: `unique_id, ds, path_id, y`.
///
/// # Errors
/// What the writer says.
pub fn write_paths<'a>(all: impl IntoIterator<Item = (&'a Series, &'a Paths)>, to: impl Write) -> Result<(), csv::Error> {
    let mut writer = csv::Writer::from_writer(to);
    writer.write_record(["unique_id", "ds", "path_id", "y"])?;
    for (series, paths) in all {
        for (number, path) in paths.paths.iter().enumerate() {
            for (day, counts) in paths.days.iter().zip(path) {
                for (interval, y) in counts.iter().enumerate() {
                    writer.write_record([
                        &*guarded(&series.id),
                        &written(series.at(*day, interval)),
                        &number.to_string(),
                        &y.to_string(),
                    ])?;
                }
            }
        }
    }
    Ok(writer.flush()?)
}
