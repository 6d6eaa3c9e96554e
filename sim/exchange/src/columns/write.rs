//! Rows of text as a Parquet file: columns of text, numbers and moments, fifty thousand rows together, packed by Snappy.
//!
//! What is empty is missing. Moments are written in universal time, to the millisecond, since data frames compute with those; what a
//! clock showed stays a clock's. Numbers are doubles, exact up to fifteen digits. It refuses to know where the file lies.

use super::OFFSET;
use crate::dialect::write::Encoder;
use crate::dialect::{Dialect, Role};
use crate::intake::{Refusal, Sink};
use crate::moment::{self, Written};
use crate::problem::{Complaint, Problem};
use crate::row::IntervalRow;
use crate::text::Writing;
use csv::ReaderBuilder;
use jiff::civil::date;
use parquet::basic::{Compression, LogicalType, Repetition, TimeUnit, Type as Physical};
use parquet::data_type::{ByteArray, ByteArrayType, DoubleType, Int32Type, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::Type;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::mem::take;
use std::sync::Arc;
use thiserror::Error;

/// Rows that are written together.
const GROUP_ROWS: usize = 50_000;

/// What a column holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Holds {
    Text,
    Number,
    Whole,
    /// A moment with its offset.
    Moment,
    /// What a clock showed.
    Clock,
}

/// The values of a column that wait to be written.
enum Waiting {
    Text(Vec<ByteArray>),
    Number(Vec<f64>),
    Whole(Vec<i32>),
    Moment(Vec<i64>),
}

struct Column {
    holds: Holds,
    waiting: Waiting,
    /// Which rows have a value.
    there: Vec<i16>,
}

/// Not what its column holds.
#[derive(Debug, Error)]
#[error("“{0}” does not fit the type of its column")]
struct Misfit(String);

fn failed(error: ParquetError) -> io::Error {
    match error {
        // The file's own error, by which a full disk is known.
        ParquetError::External(error) => error.downcast::<io::Error>().map_or_else(io::Error::other, |error| *error),
        error => io::Error::other(error),
    }
}

struct Table<W: Write + Send> {
    to: SerializedFileWriter<W>,
    columns: Vec<Column>,
}

impl<W: Write + Send> Table<W> {
    fn new(to: W, columns: &[(&str, Holds)]) -> io::Result<Self> {
        let (mut fields, mut waiting) = (Vec::new(), Vec::new());
        for (name, holds) in columns {
            let (physical, logical, values) = match holds {
                Holds::Text => (Physical::BYTE_ARRAY, Some(LogicalType::String), Waiting::Text(Vec::new())),
                Holds::Number => (Physical::DOUBLE, None, Waiting::Number(Vec::new())),
                Holds::Whole => (Physical::INT32, None, Waiting::Whole(Vec::new())),
                Holds::Moment | Holds::Clock => {
                    let logical = LogicalType::timestamp(*holds == Holds::Moment, TimeUnit::MILLIS);
                    (Physical::INT64, Some(logical), Waiting::Moment(Vec::new()))
                }
            };
            let field = Type::primitive_type_builder(name, physical).with_repetition(Repetition::OPTIONAL);
            fields.push(Arc::new(field.with_logical_type(logical).build().map_err(failed)?));
            waiting.push(Column { holds: *holds, waiting: values, there: Vec::new() });
        }
        let schema = Type::group_type_builder("rows").with_fields(fields).build().map_err(failed)?;
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).set_created_by("tidegate".into());
        let to = SerializedFileWriter::new(to, Arc::new(schema), Arc::new(properties.build())).map_err(failed)?;
        Ok(Self { to, columns: waiting })
    }

    fn row<'a>(&mut self, fields: impl Iterator<Item = &'a str>) -> io::Result<()> {
        for (column, text) in self.columns.iter_mut().zip(fields) {
            column.there.push(i16::from(!text.is_empty()));
            if text.is_empty() {
                continue;
            }
            let misfit = || io::Error::other(Misfit(text.to_owned()));
            match &mut column.waiting {
                Waiting::Text(values) => values.push(text.into()),
                Waiting::Number(values) => values.push(text.parse().map_err(|_| misfit())?),
                Waiting::Whole(values) => values.push(text.parse().map_err(|_| misfit())?),
                Waiting::Moment(values) => values.push(milliseconds(text, column.holds).ok_or_else(misfit)?),
            }
        }
        let full = self.columns.first().is_some_and(|column| column.there.len() >= GROUP_ROWS);
        if full { self.group().map_err(failed) } else { Ok(()) }
    }

    fn group(&mut self) -> Result<(), ParquetError> {
        let mut group = self.to.next_row_group()?;
        for Column { waiting, there, .. } in &mut self.columns {
            let Some(mut column) = group.next_column()? else { break };
            let there = take(there);
            match waiting {
                Waiting::Text(values) => column.typed::<ByteArrayType>().write_batch(&take(values), Some(&there), None)?,
                Waiting::Number(values) => column.typed::<DoubleType>().write_batch(&take(values), Some(&there), None)?,
                Waiting::Whole(values) => column.typed::<Int32Type>().write_batch(&take(values), Some(&there), None)?,
                Waiting::Moment(values) => column.typed::<Int64Type>().write_batch(&take(values), Some(&there), None)?,
            };
            column.close()?;
        }
        group.close()?;
        Ok(())
    }

    fn finish(mut self) -> io::Result<W> {
        if self.columns.first().is_some_and(|column| !column.there.is_empty()) {
            self.group().map_err(failed)?;
        }
        self.to.into_inner().map_err(failed)
    }
}

/// Milliseconds since 1970: in universal time for a moment with its offset, else on the clock.
fn milliseconds(text: &str, holds: Holds) -> Option<i64> {
    match (moment::parse(text)?, holds) {
        (Written::Exact(moment), Holds::Moment) => Some(moment.utc_s * 1_000),
        (Written::Local(clock), Holds::Clock) => Some(clock.duration_since(date(1970, 1, 1).at(0, 0, 0, 0)).as_secs() * 1_000),
        _ => None,
    }
}

/// Why a table was not written.
#[derive(Debug, Error)]
pub enum TableError {
    /// The text is no table.
    #[error("the text is not a valid table")]
    Text(#[from] csv::Error),
    /// What the file says.
    #[error("the file cannot be written")]
    File(#[from] io::Error),
}

/// Writes a CSV as Parquet: moments with an offset in the columns of these names, text in the others.
///
/// # Errors
/// [`TableError`].
pub fn write_table<W: Write + Send>(to: W, csv: &str, moments: &[&str]) -> Result<W, TableError> {
    let mut rows = ReaderBuilder::new().from_reader(csv.as_bytes());
    let names = rows.headers()?.clone();
    let holds = |name: &str| if moments.contains(&name) { Holds::Moment } else { Holds::Text };
    let columns: Vec<(&str, Holds)> = names.iter().map(|name| (name, holds(name))).collect();
    let mut table = Table::new(to, &columns)?;
    for row in rows.records() {
        table.row(row?.iter())?;
    }
    Ok(table.finish()?)
}

/// Writes rows of intervals as a Parquet file, in our own columns or in those of forecasting engines.
pub struct ColumnWriter<W: Write + Send> {
    /// The file, until the table has begun.
    to: Option<W>,
    table: Option<Table<W>>,
    dialect: Dialect,
    encoder: Encoder,
    fields: Vec<String>,
}

impl<W: Write + Send> ColumnWriter<W> {
    /// A writer of this dialect.
    ///
    /// # Errors
    /// A complaint when a zone is missing, or the dialect is one that is read as text only.
    pub fn new(to: W, dialect: Dialect, writing: &Writing) -> Result<Self, Complaint> {
        if !matches!(dialect, Dialect::Generic | Dialect::Forecast) {
            return Err(Complaint::new(Problem::TextOnly, "", dialect.name()));
        }
        let encoder = Encoder::new(dialect, &writing.columns, writing.zone.clone(), writing.round)?;
        Ok(Self { to: Some(to), table: None, dialect, encoder, fields: Vec::new() })
    }

    /// The table, which begins with the first row: only then it is known which columns there are.
    fn table(&mut self) -> io::Result<&mut Table<W>> {
        if let Some(to) = self.to.take() {
            let roles = self.dialect.layout().columns;
            let holds = |name: &str| match roles.iter().find(|column| column.name == name).map(|column| column.role) {
                Some(Role::Measure(_)) => Holds::Number,
                Some(Role::LengthSeconds) => Holds::Whole,
                Some(Role::Start) => Holds::Moment,
                Some(Role::StartPlain) => Holds::Clock,
                _ => Holds::Text,
            };
            let mut columns: Vec<(&str, Holds)> = self.encoder.names().map(|name| (name, holds(name))).collect();
            if self.dialect == Dialect::Generic {
                columns.push((OFFSET, Holds::Whole));
            }
            self.table = Some(Table::new(to, &columns)?);
        }
        self.table.as_mut().ok_or_else(|| io::Error::other("an earlier write failed"))
    }

    /// Writes what is left, and gives the rows by field that the dialect had no column for.
    ///
    /// # Errors
    /// What the file says.
    pub fn finish(mut self) -> io::Result<(W, BTreeMap<&'static str, u64>)> {
        self.table()?;
        let table = self.table.ok_or_else(|| io::Error::other("an earlier write failed"))?;
        Ok((table.finish()?, self.encoder.left_out))
    }
}

impl<W: Write + Send> Sink for ColumnWriter<W> {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let mut fields = take(&mut self.fields);
        if self.encoder.fields(row, &mut fields).map_err(Refusal::Row)? {
            if self.dialect == Dialect::Generic {
                fields.push(row.start.offset_s.to_string());
            }
            let written = self.table().and_then(|table| table.row(fields.iter().map(String::as_str)));
            written.map_err(Refusal::Stop)?;
        }
        self.fields = fields;
        Ok(())
    }
}
