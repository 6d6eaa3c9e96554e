//! What every reader of a file shares: rows are parsed, fitted together, counted, and handed on one by one.
//!
//! A row is taken or it is a fault with its place; the account at the end says how many of each. Nothing is kept but the pieces of
//! time of [`crate::order`], so a file's length does not matter. Whoever takes the rows may refuse one too, and that is a fault of
//! the same kind.

use crate::dialect::Dialect;
use crate::dialect::parse::{Cells, Parser};
use crate::moment::{Clock, Hour, Zone};
use crate::order::{Noticed, Order, OrderLimits};
use crate::problem::{Complaint, Fault, Faults, Place, Problem};
use crate::row::IntervalRow;
use thiserror::Error;

/// How bytes stand for text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Encoding {
    /// Told by the file's beginning; UTF-8 when writing.
    #[default]
    Detect,
    /// UTF-8, with or without a byte order mark.
    Utf8,
    /// UTF-8 with a byte order mark, by which spreadsheets know it.
    Utf8Marked,
    /// GB18030, which holds GBK and GB2312.
    Gb18030,
}

/// How a file is read.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    /// The dialect; told by the first row otherwise.
    pub dialect: Option<Dialect>,
    /// The zone of times that name none.
    pub zone: Option<Zone>,
    /// Which of two equal hours is meant.
    pub hour: Hour,
    /// Length of intervals that do not say theirs, in seconds.
    pub interval_s: Option<u32>,
    /// Names of the columns, where the file has none or others.
    pub columns: Vec<String>,
    /// The encoding.
    pub encoding: Encoding,
    /// Faults kept in words; all are counted.
    pub faults: usize,
    /// How much is kept apart.
    pub limits: OrderLimits,
}

/// What was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The dialect.
    pub dialect: Dialect,
    /// Rows.
    pub rows: u64,
    /// Of these, handed on.
    pub taken: u64,
    /// What was wrong with the others.
    pub faults: Faults,
    /// What was noticed.
    pub noticed: Noticed,
}

/// Why a file was not read to its end.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// It cannot be read.
    #[error("{file} cannot be read; check that it exists and is complete")]
    File {
        /// The file.
        file: String,
        /// Why.
        source: std::io::Error,
    },
    /// It is not what it should be.
    #[error("{0}")]
    Fault(Fault),
    /// It is no workbook.
    #[error("{file} is not a readable workbook ({cause}); save it as .xlsx again")]
    Workbook {
        /// The file.
        file: String,
        /// What the reader says.
        cause: String,
    },
    /// Nobody could take the rows.
    #[error("the output cannot be written")]
    Taken(#[source] std::io::Error),
}

/// Why a row was not taken.
#[derive(Debug)]
pub enum Refusal {
    /// This row has no place there.
    Row(Complaint),
    /// No more can be taken.
    Stop(std::io::Error),
}

/// Who takes rows.
pub trait Sink {
    /// Takes one; it is borrowed, its memory is used again.
    ///
    /// # Errors
    /// [`Refusal`].
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal>;
}

impl Sink for Vec<IntervalRow> {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        self.push(row.clone());
        Ok(())
    }
}

/// The rows of one file on their way to a sink.
pub(crate) struct Intake<'a> {
    file: &'a str,
    names: Vec<String>,
    parser: Parser,
    order: Order,
    account: Account,
    row: IntervalRow,
    sink: &'a mut dyn Sink,
}

impl<'a> Intake<'a> {
    /// A file with these columns.
    pub fn new(
        file: &'a str,
        dialect: Dialect,
        names: Vec<String>,
        reading: &Reading,
        header: &dyn Fn(Option<usize>) -> Place,
        sink: &'a mut dyn Sink,
    ) -> Result<Self, ReadError> {
        let clock = Clock::new(reading.zone.clone(), reading.hour);
        let parser = Parser::new(dialect, &names, clock, reading.interval_s)
            .map_err(|complaint| ReadError::Fault(placed(file, &names, complaint, header)))?;
        let faults = Faults::keeping(reading.faults);
        let account = Account { dialect, rows: 0, taken: 0, faults, noticed: Noticed::default() };
        Ok(Self { file, names, parser, order: Order::new(reading.limits), account, row: IntervalRow::default(), sink })
    }

    /// One row; `place` says where a column of it stands.
    pub fn row(&mut self, cells: &(impl Cells + ?Sized), place: &dyn Fn(Option<usize>) -> Place) -> Result<(), ReadError> {
        self.account.rows += 1;
        let parsed = if cells.count() > self.names.len() {
            let found = format!("{} for {} columns", cells.count(), self.names.len());
            Err(Complaint::new(Problem::Columns, "", &found))
        } else {
            self.parser.row(cells, &mut self.row)
        };
        let ordered = parsed.and_then(|()| {
            let found = || format!("{} {}", self.row.queue(), self.row.start);
            self.order.take(&self.row).map_err(|problem| Complaint::new(problem, "interval_start", &found()))
        });
        let taken = match ordered {
            Ok(()) => self.sink.take(&self.row),
            Err(complaint) => Err(Refusal::Row(complaint)),
        };
        match taken {
            Ok(()) => self.account.taken += 1,
            Err(Refusal::Row(complaint)) => self.fault(placed(self.file, &self.names, complaint, place)),
            Err(Refusal::Stop(error)) => return Err(ReadError::Taken(error)),
        }
        Ok(())
    }

    /// A fault that is no row's.
    pub fn fault(&mut self, fault: Fault) {
        self.account.faults.add(fault);
    }

    /// The end of the file.
    pub fn end(mut self, whole: Place) -> Result<Account, ReadError> {
        if self.account.rows == 0 {
            let (file, field, found) = (self.file.to_owned(), String::new(), String::new());
            return Err(ReadError::Fault(Fault { file, place: whole, field, found, problem: Problem::Empty }));
        }
        if let Some(moment) = self.parser.came_once() {
            let (file, field, found) = (self.file.to_owned(), "interval_start".to_owned(), moment.to_string());
            self.fault(Fault { file, place: whole, field, found, problem: Problem::Once });
        }
        self.account.noticed = self.order.noticed();
        Ok(self.account)
    }
}

/// A complaint with its file, place, and the column's own name.
fn placed(file: &str, names: &[String], complaint: Complaint, place: &dyn Fn(Option<usize>) -> Place) -> Fault {
    let Complaint { problem, column, field, found } = complaint;
    let own = column.and_then(|column| names.get(column)).map(|name| crate::problem::shown(name));
    Fault { file: file.to_owned(), place: place(column), field: own.unwrap_or_else(|| field.to_owned()), found, problem }
}
