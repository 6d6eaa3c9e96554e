//! Rows as cells of a workbook (XLSX), in and out, cell by cell.
//!
//! A formula counts as its stored value; one without is a fault, and so are error values and merged cells inside the table. Dates may be
//! a spreadsheet's numbers or text. Titles above the table, notes beside it and empty lines are passed over. Before the workbook's
//! own reader sees a byte, the archive is unpacked once into nothing, so that one which swells without bound is refused. It refuses
//! to know what a planner's further sheets mean: that is [`crate::book`].

use crate::dialect::parse::Cells;
use crate::dialect::write::Encoder;
use crate::dialect::{Dialect, Role, generic_role};
use crate::intake::{Account, Intake, ReadError, Reading, Refusal, Sink};
use crate::problem::{Complaint, Fault, Place, Problem};
use crate::row::IntervalRow;
use calamine::{DataRef, Dimensions, Reader, Xlsx};
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, Worksheet, XlsxError};
use std::borrow::Cow;
use std::io::{Read, Seek, Write};
use zip::ZipArchive;

/// Names of the sheet with the intervals.
pub const INTERVALS: [&str; 2] = ["Intervals", "时段"];
/// Unpacked bytes of one part that stays in memory, and of all parts.
const PART_BYTES_MAX: u64 = 256 << 20;
const ALL_BYTES_MAX: u64 = 4 << 30;
/// Parts of an archive.
const PARTS_MAX: usize = 10_000;
/// Rows in which the table's head is looked for.
const HEAD_ROWS: u32 = 50;
/// Cells of a row, as spreadsheets have them.
const COLUMNS_MAX: usize = 16_384;

/// What a cell holds.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Text(String),
    Number(f64),
    Bool(bool),
    Error,
    /// A formula without a stored value.
    Uncomputed,
}

impl Value {
    /// The value as text, or why there is none.
    pub fn text(&self) -> Result<Cow<'_, str>, Problem> {
        match self {
            Self::Text(text) => Ok(Cow::Borrowed(text)),
            Self::Number(number) => Ok(Cow::Owned(number.to_string())),
            Self::Bool(value) => Ok(Cow::Borrowed(if *value { "TRUE" } else { "FALSE" })),
            Self::Error => Err(Problem::CellError),
            Self::Uncomputed => Err(Problem::Formula),
        }
    }
}

/// A row of a sheet: its number from 0, its cells by column.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub number: u32,
    pub cells: Vec<(u32, Value)>,
}

impl Row {
    pub fn value(&self, column: u32) -> Option<&Value> {
        self.cells.iter().find(|(at, _)| *at == column).map(|(_, value)| value)
    }
}

/// An open workbook.
pub struct Book<R> {
    file: String,
    xlsx: Xlsx<R>,
}

impl<R: Read + Seek> Book<R> {
    /// Opens a workbook; `file` stands in faults.
    ///
    /// # Errors
    /// [`ReadError::Workbook`].
    pub fn open(mut bytes: R, file: &str) -> Result<Self, ReadError> {
        let wrong = |cause: String| ReadError::Workbook { file: file.to_owned(), cause };
        weighed(&mut bytes).map_err(wrong)?;
        bytes.rewind().map_err(|source| ReadError::File { file: file.to_owned(), source })?;
        let xlsx = Xlsx::new(bytes).map_err(|error| wrong(error.to_string()))?;
        Ok(Self { file: file.to_owned(), xlsx })
    }

    /// The names of its sheets.
    pub fn sheets(&self) -> Vec<String> {
        self.xlsx.sheet_names()
    }

    pub(crate) fn file(&self) -> &str {
        &self.file
    }

    /// The first of these names that is a sheet.
    pub(crate) fn named(&self, names: &[&str]) -> Option<String> {
        self.sheets().into_iter().find(|sheet| names.iter().any(|name| sheet.trim().eq_ignore_ascii_case(name)))
    }

    /// Every row that has a cell, in the sheet's order.
    pub(crate) fn rows(&mut self, sheet: &str, each: &mut dyn FnMut(&Row) -> Result<(), ReadError>) -> Result<(), ReadError> {
        // Days of a workbook that counts from 1904 begin four years later.
        let shift = if self.xlsx.has_1904_epoch() { 1_462.0 } else { 0.0 };
        let wrong = |error: calamine::XlsxError| ReadError::Workbook { file: self.file.clone(), cause: error.to_string() };
        let mut cells = self.xlsx.worksheet_cells_reader(sheet).map_err(wrong)?;
        let mut row = Row::default();
        while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(wrong)? {
            let (number, column) = cell.pos;
            if number != row.number && !row.cells.is_empty() {
                each(&row)?;
                row.cells.clear();
            }
            row.number = number;
            let value = match cell.value {
                DataRef::Empty if cell.formula.is_some() => Value::Uncomputed,
                DataRef::Empty => continue,
                DataRef::Int(number) => Value::Number(number as f64),
                DataRef::Float(number) => Value::Number(number),
                DataRef::DateTime(date) if date.is_duration() || date.as_f64() < 1.0 => Value::Number(date.as_f64()),
                DataRef::DateTime(date) => Value::Number(date.as_f64() + shift),
                DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => Value::Text(text),
                DataRef::SharedString(text) => Value::Text(text.to_owned()),
                DataRef::Bool(value) => Value::Bool(value),
                DataRef::Error(_) => Value::Error,
            };
            if row.cells.len() < COLUMNS_MAX {
                row.cells.push((column, value));
            }
        }
        if row.cells.is_empty() { Ok(()) } else { each(&row) }
    }

    pub(crate) fn merged(&mut self, sheet: &str) -> Result<Vec<Dimensions>, ReadError> {
        let merged = self.xlsx.merge_cells_by_sheet_name(sheet);
        merged.map_err(|error| ReadError::Workbook { file: self.file.clone(), cause: error.to_string() })
    }

    /// The sheet that holds intervals: the one of that name, else the first.
    pub fn intervals_sheet(&self) -> Option<String> {
        self.named(&INTERVALS).or_else(|| self.sheets().into_iter().next())
    }

    /// Reads the rows of one sheet into `sink`, columns named as ours.
    ///
    /// # Errors
    /// [`ReadError`]; a bad row is no error but a fault in the account.
    pub fn read_rows(&mut self, sheet: &str, reading: &Reading, sink: &mut dyn Sink) -> Result<Account, ReadError> {
        let file = self.file.clone();
        let merged = self.merged(sheet)?;
        let refused = |problem, field: &str| {
            let (file, place, found) = (file.clone(), Place::Sheet(sheet.to_owned()), String::new());
            ReadError::Fault(Fault { file, place, field: field.to_owned(), found, problem })
        };
        let mut sink = Some(sink);
        let mut table: Option<(Intake<'_>, Vec<u32>, u32)> = None;
        self.rows(sheet, &mut |row| {
            let place = |columns: &[u32], at: Option<usize>| {
                let column = at.and_then(|at| columns.get(at)).or(columns.first()).copied().unwrap_or_default();
                Place::Cell(sheet.to_owned(), row.number, column)
            };
            if let Some((intake, columns, _)) = &mut table {
                let line = Line { row, columns };
                let blank = columns
                    .iter()
                    .all(|column| row.value(*column).is_none_or(|value| value.text().is_ok_and(|text| text.trim().is_empty())));
                return if blank { Ok(()) } else { intake.row(&line, &|at| place(columns, at)) };
            }
            let head = row.cells.iter().filter_map(|(column, value)| Some((*column, value.text().ok()?.trim().to_owned())));
            let head: Vec<(u32, String)> = head.filter(|(_, name)| !name.is_empty()).collect();
            if !head.iter().any(|(_, name)| generic_role(name) == Some(Role::Start)) {
                return if row.number < HEAD_ROWS { Ok(()) } else { Err(refused(Problem::Header, "interval_start")) };
            }
            let (columns, names): (Vec<u32>, Vec<String>) = head.into_iter().unzip();
            if let Some(sink) = sink.take() {
                let intake = Intake::new(&file, Dialect::Generic, names, reading, &|at| place(&columns, at), sink)?;
                table = Some((intake, columns, row.number));
            }
            Ok(())
        })?;
        let Some((mut intake, columns, head)) = table else { return Err(refused(Problem::Header, "interval_start")) };
        for cells in merged.iter().filter(|cells| cells.end.0 > head) {
            if columns.iter().any(|column| (cells.start.1..=cells.end.1).contains(column)) {
                let place = Place::Cell(sheet.to_owned(), cells.start.0, cells.start.1);
                let found = format!("{} rows, {} columns", cells.end.0 - cells.start.0 + 1, cells.end.1 - cells.start.1 + 1);
                intake.fault(Fault { file: file.clone(), place, field: String::new(), found, problem: Problem::Merged });
            }
        }
        intake.end(Place::Sheet(sheet.to_owned()))
    }
}

/// Unpacks everything once, keeping nothing: an archive may say of itself what it likes.
fn weighed(bytes: &mut (impl Read + Seek)) -> Result<(), String> {
    let mut archive = ZipArchive::new(bytes).map_err(|error| error.to_string())?;
    if archive.len() > PARTS_MAX {
        return Err(format!("{} parts, at most {PARTS_MAX} are read", archive.len()));
    }
    let mut all = 0;
    for at in 0..archive.len() {
        let part = archive.by_index(at).map_err(|error| error.to_string())?;
        let name = part.name().map_err(|error| error.to_string())?.into_owned();
        // Sheets are read cell by cell; the other parts are held whole.
        let most = if name.contains("worksheets/") { ALL_BYTES_MAX } else { PART_BYTES_MAX };
        let size = std::io::copy(&mut part.take(most + 1), &mut std::io::sink()).map_err(|error| format!("{name}: {error}"))?;
        all += size;
        if size > most || all > ALL_BYTES_MAX {
            return Err(format!("{name} is more than {} MiB unpacked", most >> 20));
        }
    }
    Ok(())
}

/// A row through the columns of the table's head.
struct Line<'a> {
    row: &'a Row,
    columns: &'a [u32],
}

impl Cells for Line<'_> {
    fn count(&self) -> usize {
        self.columns.len()
    }

    fn text(&self, column: usize) -> Result<Cow<'_, str>, Complaint> {
        let value = self.columns.get(column).and_then(|column| self.row.value(*column));
        value.map_or(Ok(Cow::Borrowed("")), |value| value.text().map_err(|problem| Complaint::new(problem, "", "")))
    }
}

/// An empty workbook that does not say when it was made: the same rows are the same bytes.
pub(crate) fn new_book() -> Result<Workbook, XlsxError> {
    let mut book = Workbook::new();
    book.set_properties(&DocProperties::new().set_creation_datetime(&ExcelDateTime::from_ymd(2026, 1, 1)?));
    Ok(book)
}

/// Writes rows into the one sheet of a new workbook, without keeping them in memory.
pub struct SheetWriter {
    book: Workbook,
    sheet: Worksheet,
    encoder: Encoder,
    fields: Vec<String>,
    next: u32,
}

impl SheetWriter {
    /// A workbook with a sheet of our columns.
    ///
    /// # Errors
    /// What the temporary file says in which rows wait.
    pub fn new() -> std::io::Result<Self> {
        let mut book = new_book().map_err(std::io::Error::other)?;
        let mut sheet = book.new_worksheet_with_constant_memory().map_err(std::io::Error::other)?;
        let encoder = Encoder::new(Dialect::Generic, &[], None, false).map_err(|_| std::io::Error::other("no time zone"))?;
        let bold = Format::new().set_bold();
        let mut head = || {
            sheet.set_name(INTERVALS[0])?.set_freeze_panes(1, 0)?.set_column_width(2, 26)?;
            for (column, name) in (0..).zip(encoder.names()) {
                sheet.write_string_with_format(0, column, name, &bold)?;
            }
            Ok::<(), XlsxError>(())
        };
        head().map_err(std::io::Error::other)?;
        Ok(Self { book, sheet, encoder, fields: Vec::new(), next: 1 })
    }

    /// Writes the workbook.
    ///
    /// # Errors
    /// What the file says.
    pub fn finish(mut self, to: impl Write + Seek + Send) -> std::io::Result<()> {
        self.book.push_worksheet(self.sheet);
        self.book.save_to_writer(to).map_err(std::io::Error::other)
    }
}

impl Sink for SheetWriter {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        self.encoder.fields(row, &mut self.fields).map_err(Refusal::Row)?;
        let roles = Dialect::Generic.layout().columns.iter().map(|column| column.role);
        for ((column, role), field) in (0..).zip(roles).zip(&self.fields).filter(|(_, field)| !field.is_empty()) {
            let number = matches!(role, Role::Measure(_) | Role::LengthSeconds).then(|| field.parse::<f64>().ok()).flatten();
            let written = match number {
                Some(number) => self.sheet.write_number(self.next, column, number),
                None => self.sheet.write_string(self.next, column, field),
            };
            // A sheet ends after 1,048,576 rows.
            written.map_err(|error| {
                Refusal::Stop(std::io::Error::other(format!("{error}; write a .csv file, which has no row limit")))
            })?;
        }
        self.next += 1;
        Ok(())
    }
}
