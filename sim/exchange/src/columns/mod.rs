//! Parquet, in and out: a file is read as the CSV that it would be, so one set of rules holds for both.
//!
//! - `footer`: what the file says of itself, in the encoding of `thrift`; `pages`: its columns, page by page; `cells`: values as text;
//! - `write`: rows of text as columns of text, numbers and moments.
//!
//! [`Columns`] gives lines of text to whoever reads a CSV; only columns that are wanted are read, and a thousand rows are held at a
//! time. Values are decoded and files written by the crate `parquet`; what it would believe of a hostile file is checked before
//! (`docs/internals/calibration.md`). It refuses to know what the rows are for.

mod cells;
mod footer;
mod pages;
mod thrift;
mod write;

pub use write::{ColumnWriter, TableError, write_table};

use crate::dialect::headers::is_known;
use crate::intake::{Account, ReadError, Reading, Sink};
use crate::intervals::{combined, from_table};
use crate::problem::{Fault, Place, Problem, shown};
use crate::table::{Options, Table};
use cells::{Cell, Values};
use csv::WriterBuilder;
use footer::{Column, Footer, Stored};
use pages::Packing;
use parquet::errors::ParquetError;
use std::io::{self, Read, Seek};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

/// The first bytes of every Parquet file.
pub const MAGIC: &[u8] = b"PAR1";
/// A clock's offset from universal time, which a Parquet moment cannot hold, as a column beside it.
pub(crate) const OFFSET: &str = "utc_offset_s";
/// Rows that are held as text.
const BATCH: u64 = 1_024;

/// A Parquet file as lines of text: the names of its columns, then its rows, in UTF-8 with commas.
pub struct Columns<R> {
    name: String,
    file: Arc<Mutex<R>>,
    footer: Footer,
    /// By column, whether it is read, and the values that were.
    columns: Vec<Wanted>,
    /// The row group that is open, from 1, and the rows that are left of it.
    group: usize,
    left: u64,
    text: Vec<u8>,
    given: usize,
    fault: Option<Fault>,
}

#[derive(Default)]
struct Wanted {
    stored: Option<Stored>,
    values: Option<Values>,
    cells: Vec<Cell>,
}

impl<R: Read + Seek + Send + 'static> Columns<R> {
    /// Opens a file; `name` stands in faults. Columns that are not `wanted` stay empty.
    ///
    /// # Errors
    /// [`ReadError`]: it is damaged, or a column that is wanted holds what no field of text can.
    pub fn open(mut file: R, name: &str, wanted: &dyn Fn(&str) -> bool) -> Result<Self, ReadError> {
        let refused = |field: &str, found: &str, problem| {
            let (field, found) = (shown(field), found.to_owned());
            ReadError::Fault(Fault { file: name.to_owned(), place: Place::File, field, found, problem })
        };
        let footer = Footer::read(&mut file).map_err(|source| ReadError::File { file: name.to_owned(), source })?;
        let footer = footer.ok_or_else(|| refused("", "", Problem::Damaged))?;
        let mut columns = Vec::new();
        for column in &footer.columns {
            let mut own = Wanted::default();
            if wanted(&column.name) || column.name == OFFSET {
                own.stored = column.stored.filter(|stored| cells::has_text(*stored, column.meaning));
                if own.stored.is_none() {
                    let found = if column.stored.is_none() { "lists or groups" } else { "values of another kind" };
                    return Err(refused(&column.name, found, Problem::Nested));
                }
            }
            columns.push(own);
        }
        // Whoever reads it tells the separator by the first line: names that mean nothing here may not mislead.
        let names = footer.columns.iter().zip(&columns).map(|(column, own)| match own.stored {
            Some(_) => column.name.clone(),
            None => column.name.replace([',', ';', '\t', '|'], " "),
        });
        let mut line = WriterBuilder::new().from_writer(Vec::new());
        let text = line.write_record(names).ok().and_then(|()| line.into_inner().ok()).unwrap_or_default();
        let (name, file) = (name.to_owned(), Arc::new(Mutex::new(file)));
        Ok(Self { name, file, footer, columns, group: 0, left: 0, text, given: 0, fault: None })
    }

    /// How many rows it says that it has.
    pub fn rows(&self) -> u64 {
        self.footer.groups.iter().fold(0, |rows, group| rows.saturating_add(group.rows))
    }

    /// Whether all that was asked for could be read. A reader of text has only heard that there is no more.
    ///
    /// # Errors
    /// The fault that has ended the text too early.
    pub fn ended(self) -> Result<(), ReadError> {
        self.fault.map_or(Ok(()), |fault| Err(ReadError::Fault(fault)))
    }

    /// Opens the next row group that has rows; `false` when there is none.
    fn next_group(&mut self) -> Result<bool, Fault> {
        while self.left == 0 {
            let Some(group) = self.footer.groups.get(self.group) else { return Ok(false) };
            self.group += 1;
            self.left = group.rows;
            for (column, own) in self.footer.columns.iter().zip(&mut self.columns) {
                let (Some(stored), Some(chunk)) = (own.stored, group.chunks.get(column.leaf)) else { continue };
                let fault = |found: &str, problem| fault_of(&self.name, self.group, column, found, problem);
                let packing = Packing::of(chunk.packing).map_err(|name| fault(name, Problem::Packing))?;
                let values = cells::values(&self.file, column, stored, packing, *chunk);
                own.values = Some(values.map_err(|error| fault(&error.to_string(), Problem::Damaged))?);
            }
        }
        Ok(true)
    }

    /// Writes the next rows as text; none are left when nothing was written.
    fn next_rows(&mut self) -> Result<(), Fault> {
        self.text.clear();
        self.given = 0;
        if !self.next_group()? {
            return Ok(());
        }
        let rows = self.left.min(BATCH);
        self.left -= rows;
        for (column, own) in self.footer.columns.iter().zip(&mut self.columns) {
            let Some(values) = &mut own.values else { continue };
            // The decoders are another's and panic on some of what a damaged page can hold; they are not used again after that.
            let read = catch_unwind(AssertUnwindSafe(|| values(rows as usize, &mut own.cells)));
            let (found, problem) = match read {
                Ok(Ok(())) => continue,
                Ok(Err(ParquetError::NYI(encoding))) => (encoding, Problem::Packing),
                Ok(Err(ParquetError::General(found) | ParquetError::EOF(found))) => (found, Problem::Damaged),
                Ok(Err(error)) => (error.to_string(), Problem::Damaged),
                Err(_) => (String::new(), Problem::Damaged),
            };
            return Err(fault_of(&self.name, self.group, column, &found, problem));
        }
        let offset = self.footer.columns.iter().position(|column| column.name == OFFSET);
        let mut lines = WriterBuilder::new().from_writer(std::mem::take(&mut self.text));
        let mut field = Vec::new();
        for row in 0..rows as usize {
            let offset_s = offset.and_then(|at| self.columns[at].cells.get(row)).map_or(0, |cell| match cell {
                Cell::Whole(seconds) => i32::try_from(*seconds).unwrap_or_default(),
                _ => 0,
            });
            for (column, own) in self.footer.columns.iter().zip(&self.columns) {
                field.clear();
                if let (Some(stored), Some(cell)) = (own.stored, own.cells.get(row)) {
                    cells::write(cell, stored, column.meaning, offset_s, &mut field);
                }
                // Memory takes whatever is written.
                let _written = lines.write_field(&field);
            }
            let _ended = lines.write_record(None::<&[u8]>);
        }
        self.text = lines.into_inner().unwrap_or_default();
        Ok(())
    }
}

fn fault_of(file: &str, group: usize, column: &Column, found: &str, problem: Problem) -> Fault {
    Fault { file: file.to_owned(), place: Place::Group(group), field: shown(&column.name), found: shown(found), problem }
}

impl<R: Read + Seek + Send + 'static> Read for Columns<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        if self.given == self.text.len() && self.fault.is_none() {
            self.fault = self.next_rows().err();
        }
        if let Some(fault) = &self.fault {
            return Err(io::Error::other(ReadError::Fault(fault.clone())));
        }
        let read = (&self.text[self.given..]).read(to)?;
        self.given += read;
        Ok(read)
    }
}

/// Reads a Parquet file of intervals into `sink`; `name` stands in faults.
///
/// # Errors
/// [`ReadError`]; a bad row is no error but a fault in the account, with the line that it would have as CSV.
pub fn read_columns(
    file: impl Read + Seek + Send + 'static,
    name: &str,
    reading: &Reading,
    sink: &mut dyn Sink,
) -> Result<Account, ReadError> {
    let options = combined(reading, &Options::default());
    Ok(from_table(Table::of_parquet(file, name, &options, &is_known)?, reading, &options, sink)?.0)
}
