//! One row of a table, with cells that are read as the type that the caller asks for.

use super::cell::{self, Marks, Scale};
use super::names::{Name, cleaned, folded};
use super::{DateOrder, Decimal, dates};
use crate::moment::{self, Written};
use crate::problem::{Fault, Place, Problem};
use jiff::civil::Date;
use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Longest row.
const ROW_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cell {
    pub text: String,
    /// A number in its workbook's format, if that was asked for.
    pub displayed: Option<Box<str>>,
    /// A workbook stores it as a number, so its decimal mark is a point whatever the text cells use.
    pub typed: bool,
    /// Why it has no value.
    pub problem: Option<Problem>,
}

impl Cell {
    pub fn text(text: &str) -> Self {
        Self { text: cleaned(text), ..Self::default() }
    }

    pub fn bad(problem: Problem, found: &str) -> Self {
        Self { problem: Some(problem), ..Self::text(found) }
    }
}

/// Cells as they were split, with their line or row number from 1.
#[derive(Clone, Debug, Default)]
pub(crate) struct Line {
    pub number: u64,
    pub cells: Vec<Cell>,
}

impl Line {
    pub fn filled(&self) -> impl Iterator<Item = &Cell> {
        self.cells.iter().filter(|cell| !cell.text.is_empty() || cell.problem.is_some())
    }
}

/// What all rows of a table share.
#[derive(Clone, Debug)]
pub(super) struct Shape {
    pub file: String,
    pub sheet: Option<String>,
    pub names: Vec<Name>,
    /// How many fields a row may have.
    pub widths: RangeInclusive<usize>,
    pub marks: Marks,
    pub order: Option<DateOrder>,
}

impl Shape {
    pub fn place(&self, line: u64, column: Option<usize>) -> Place {
        let Some(sheet) = &self.sheet else { return Place::Line(line) };
        let column = column.or_else(|| self.names.iter().position(|name| !name.text.is_empty())).unwrap_or_default();
        Place::Cell(sheet.clone(), u32::try_from(line.saturating_sub(1)).unwrap_or(u32::MAX), column as u32)
    }
}

/// A row of data.
///
/// Every getter takes a column or `None`, and gives `None` for an empty cell or no column. It fails with a [`Fault`] that names the
/// file, the line or cell, the column and the text.
#[derive(Clone, Debug)]
pub struct Row {
    pub(super) line: Line,
    pub(super) shape: Arc<Shape>,
}

impl Row {
    /// Its line in a text file or row in a sheet, from 1.
    pub fn line(&self) -> u64 {
        self.line.number
    }

    /// A fault of one cell.
    pub fn fault(&self, column: impl Into<Option<usize>>, problem: Problem) -> Fault {
        let column = column.into();
        let name = column.filter(|_| problem != Problem::Merged).and_then(|column| self.shape.names.get(column));
        let found = column.map_or("", |column| self.found(column));
        Fault::new(&self.shape.file, self.place(column), name.map_or("", |name| &name.text), found, problem)
    }

    /// Text, without padding.
    pub fn text(&self, column: impl Into<Option<usize>>) -> Result<Option<&str>, Fault> {
        self.get(column.into(), |column| self.raw(column))
    }

    /// A number, with either decimal mark and any grouping.
    pub fn number(&self, column: impl Into<Option<usize>>) -> Result<Option<f64>, Fault> {
        self.get(column.into(), |column| cell::number(self.found(column), self.marks(column)))
    }

    /// A share from 0 to 1: `0.85`, `85%`, or `85` under a header with `%`.
    pub fn share(&self, column: impl Into<Option<usize>>) -> Result<Option<f64>, Fault> {
        self.get(column.into(), |column| {
            let text = folded(self.found(column));
            let number = cell::number(text.trim_end_matches(['%', ' ']), self.marks(column)).map_err(|_| Problem::Share)?;
            // A workbook stores 85% as 0.85, whatever the header says.
            let stored = self.line.cells[column].typed && number <= 1.0;
            let headed = self.shape.names.get(column).is_some_and(|name| name.text.contains(['%', '％']));
            let share = if text.ends_with('%') || headed && !stored { number / 100.0 } else { number };
            Some(share).filter(|share| (0.0..=1.0).contains(share)).ok_or(Problem::Share)
        })
    }

    /// Yes or no: `Y`, `true`, `1`, `是` and their opposites.
    pub fn flag(&self, column: impl Into<Option<usize>>) -> Result<Option<bool>, Fault> {
        self.get(column.into(), |column| cell::flag(self.found(column)).ok_or(Problem::Flag))
    }

    /// A date; a time of day beside it is dropped.
    pub fn date(&self, column: impl Into<Option<usize>>) -> Result<Option<Date>, Fault> {
        self.get(column.into(), |column| self.stamp(column).map(|written| written.clock().date()))
    }

    /// A date with its time of day (midnight if there is none) and its offset, if any.
    pub fn timestamp(&self, column: impl Into<Option<usize>>) -> Result<Option<Written>, Fault> {
        self.get(column.into(), |column| self.stamp(column))
    }

    /// A time of day in seconds, from 0 to 86,400.
    pub fn time(&self, column: impl Into<Option<usize>>) -> Result<Option<u32>, Fault> {
        self.get(column.into(), |column| self.time_ms(column).map(|ms| ms / 1_000))
    }

    /// Both ends of a range such as `08:00-16:30`, in seconds of the day. The end is earlier if it is on the next day.
    pub fn time_range(&self, column: impl Into<Option<usize>>) -> Result<Option<(u32, u32)>, Fault> {
        let seconds = |(from, until)| (from / 1_000, until / 1_000);
        self.get(column.into(), |column| dates::range_ms(self.found(column)).map(seconds).ok_or(Problem::Time))
    }

    /// A duration in seconds. A bare number is in the header's unit or in seconds; `04:30` is minutes and seconds.
    pub fn seconds(&self, column: impl Into<Option<usize>>) -> Result<Option<f64>, Fault> {
        self.get(column.into(), |column| positive(&self.duration(column, 1.0, false)?))
    }

    /// A duration in hours. A bare number is in the header's unit or in hours; `37:30` is hours and minutes.
    pub fn hours(&self, column: impl Into<Option<usize>>) -> Result<Option<f64>, Fault> {
        self.get(column.into(), |column| Ok(positive(&self.duration(column, 3_600.0, true)?)? / 3_600.0))
    }

    fn get<T>(&self, column: Option<usize>, read: impl FnOnce(usize) -> Result<T, Problem>) -> Result<Option<T>, Fault> {
        self.check()?;
        let Some(column) = column else { return Ok(None) };
        let value = self.raw(column).and_then(|text| if text.is_empty() { Ok(None) } else { read(column).map(Some) });
        value.map_err(|problem| self.fault(column, problem))
    }

    /// Fails if the row is not as wide as the header, because its cells may then be in the wrong columns.
    pub(crate) fn check(&self) -> Result<(), Fault> {
        let (count, bytes) = (self.line.cells.len(), self.line.cells.iter().map(|cell| cell.text.len()).sum::<usize>());
        let named = self.shape.names.len();
        let found = if count > *self.shape.widths.end() {
            format!("{count} for {named} columns")
        } else if count < *self.shape.widths.start() || bytes > ROW_BYTES_MAX {
            format!("{count} fields, {bytes} bytes")
        } else {
            return Ok(());
        };
        Err(Fault::new(&self.shape.file, self.place(None), "", &found, Problem::Columns))
    }

    pub(crate) fn place(&self, column: Option<usize>) -> Place {
        self.shape.place(self.line.number, column)
    }

    pub(crate) fn width(&self) -> usize {
        self.line.cells.len()
    }

    /// What stands in a cell, also in one without a value.
    pub(crate) fn found(&self, column: usize) -> &str {
        self.line.cells.get(column).map_or("", |cell| &cell.text)
    }

    pub(crate) fn raw(&self, column: usize) -> Result<&str, Problem> {
        self.line.cells.get(column).and_then(|cell| cell.problem).map_or(Ok(self.found(column)), Err)
    }

    fn marks(&self, column: usize) -> Marks {
        let typed = self.line.cells.get(column).is_some_and(|cell| cell.typed);
        if typed { Marks { decimal: Some(Decimal::Point), point_in_doubt: false } } else { self.shape.marks }
    }

    pub(crate) fn decimal(&self, column: usize) -> Result<Cow<'_, str>, Problem> {
        cell::decimal(self.raw(column)?, self.marks(column))
    }

    /// Seconds as decimal text; `unit` applies where neither the cell nor the header has one.
    pub(crate) fn duration(&self, column: usize, unit: f64, hours_first: bool) -> Result<Cow<'_, str>, Problem> {
        let unit = self.shape.names.get(column).and_then(|name| name.unit).unwrap_or(unit);
        cell::duration(self.raw(column)?, self.marks(column), Scale { unit, hours_first: hours_first || unit >= 3_600.0 })
    }

    pub(crate) fn stamp(&self, column: usize) -> Result<Written, Problem> {
        let written = self.stamp_of(self.raw(column)?).or_else(|problem| {
            // A serial date with a decimal comma.
            cell::number(self.found(column), self.marks(column)).ok().and_then(moment::serial).map(Written::Local).ok_or(problem)
        })?;
        Ok(match written {
            Written::Local(local) if self.is_utc(column) => Written::Exact(dates::with_offset(local, 0)),
            written => written,
        })
    }

    pub(crate) fn stamp_of(&self, text: &str) -> Result<Written, Problem> {
        dates::timestamp(text, self.shape.order)
    }

    pub(crate) fn is_utc(&self, column: usize) -> bool {
        self.shape.names.get(column).is_some_and(|name| name.utc)
    }

    /// A time of day, also as a spreadsheet's fraction of a day.
    pub(crate) fn time_ms(&self, column: usize) -> Result<u32, Problem> {
        let text = self.raw(column)?;
        let fraction = || cell::number(text, self.marks(column)).ok().filter(|days| (0.0..=1.0).contains(days));
        dates::time_ms(text).or_else(|| Some((fraction()? * 86_400.0).round() as u32 * 1_000)).ok_or(Problem::Time)
    }
}

fn positive(seconds: &str) -> Result<f64, Problem> {
    let seconds = seconds.parse::<f64>().ok().filter(|seconds| seconds.is_finite()).ok_or(Problem::Duration)?;
    if seconds < 0.0 { Err(Problem::Negative) } else { Ok(seconds) }
}
