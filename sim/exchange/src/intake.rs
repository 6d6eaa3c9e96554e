//! What every reader of an interval file shares: its options, its account, its errors and who takes its rows.
//!
//! A row is taken or it is a fault with its place; the account at the end says how many of each. Nothing is kept but the pieces of
//! time of [`crate::order`], so a file's length does not matter. Whoever takes the rows may refuse one too, and that is a fault of
//! the same kind.

use crate::dialect::Dialect;
use crate::moment::{Hour, Zone};
use crate::order::{Noticed, OrderLimits};
use crate::problem::{Complaint, Fault, Faults};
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
    /// A call log cannot be used.
    #[error(transparent)]
    Calls(#[from] tidegate_sim::calibrate::read::ReadError),
}

impl From<Fault> for ReadError {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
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
