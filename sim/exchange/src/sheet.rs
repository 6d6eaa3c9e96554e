//! Rows as cells of a workbook (XLSX), in and out, cell by cell.
//!
//! A formula counts as its stored value; one without is a fault, and so are error values and merged cells inside the table.
//! [`crate::table`] finds the table on a sheet. Before the workbook's own reader sees a byte, the archive is unpacked once into
//! nothing, so that one which swells without bound is refused. What a planner's further sheets mean is left to [`crate::book`].

use crate::dialect::headers::is_known;
use crate::dialect::write::Encoder;
use crate::dialect::{Dialect, Role};
use crate::intake::{Account, ReadError, Reading, Refusal, Sink};
use crate::intervals::{combined, from_table};
use crate::number_format::Formats;
use crate::problem::Problem;
use crate::row::IntervalRow;
use crate::table::{Cell, Line, Lines, Options, Understood};
use calamine::{DataRef, Dimensions, Reader, Xlsx};
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, Worksheet, XlsxError};
use std::io::{Read, Seek, Write};
use zip::ZipArchive;

/// Names of the sheet with the intervals.
pub const INTERVALS: [&str; 2] = ["Intervals", "时段"];
/// Unpacked bytes of one part that stays in memory, and of all parts.
const PART_BYTES_MAX: u64 = 256 << 20;
const ALL_BYTES_MAX: u64 = 4 << 30;
/// Parts of an archive.
const PARTS_MAX: usize = 10_000;
/// Cells of a row, as spreadsheets have them.
const COLUMNS_MAX: usize = 16_384;

/// An open workbook.
pub struct Book<R> {
    file: String,
    xlsx: Xlsx<R>,
    /// Whether the cells of a table also get their displayed text.
    pub(crate) applies_formats: bool,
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
        Ok(Self { file: file.to_owned(), xlsx, applies_formats: false })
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

    /// Calls `each` with the text of the filled cells of every row, titles and totals included.
    ///
    /// # Errors
    /// [`ReadError::Workbook`], or the first error of `each`.
    pub fn rows(&mut self, sheet: &str, each: &mut dyn FnMut(&[&str]) -> Result<(), ReadError>) -> Result<(), ReadError> {
        let mut next = self.lines(sheet)?;
        while let Some(line) = next()? {
            each(&line.filled().map(|cell| cell.text.as_str()).collect::<Vec<_>>())?;
        }
        Ok(())
    }

    /// The rows that have a cell. Dates and times become the text that a CSV would have.
    pub(crate) fn lines(&mut self, sheet: &str) -> Result<Lines<'_>, ReadError> {
        self.lines_with(sheet, None)
    }

    /// As [`Self::lines`], for the sheet that is read to its end.
    pub(crate) fn table_lines(&mut self, sheet: &str) -> Result<Lines<'_>, ReadError> {
        let formats = self.applies_formats.then(|| Formats::read(&mut self.xlsx, sheet)).transpose();
        let formats = formats.map_err(|error| ReadError::Workbook { file: self.file.clone(), cause: error.to_string() })?;
        self.lines_with(sheet, formats)
    }

    fn lines_with(&mut self, sheet: &str, formats: Option<Formats>) -> Result<Lines<'_>, ReadError> {
        // Days of a workbook that counts from 1904 begin four years later.
        let shift = if self.xlsx.has_1904_epoch() { 1_462.0 } else { 0.0 };
        let file = &self.file;
        let wrong = move |error: calamine::XlsxError| ReadError::Workbook { file: file.clone(), cause: error.to_string() };
        let mut cells = Some(self.xlsx.worksheet_cells_reader(sheet).map_err(wrong)?);
        let mut line = Line::default();
        Ok(Box::new(move || {
            while let Some(reader) = &mut cells {
                let Some(cell) = reader.next_cell_with_formula_metadata().map_err(wrong)? else {
                    cells = None;
                    break;
                };
                let (number, column) = (u64::from(cell.pos.0) + 1, cell.pos.1 as usize);
                let displayed = formats.as_ref().and_then(|formats| formats.display(cell.pos, &cell.value));
                let typed = |text: String| Cell { text, displayed, typed: true, problem: None };
                let value = match cell.value {
                    _ if column >= COLUMNS_MAX => continue,
                    DataRef::Empty if cell.formula.is_some() => Cell::bad(Problem::Formula, ""),
                    DataRef::Empty => continue,
                    DataRef::Int(number) => typed(number.to_string()),
                    DataRef::Float(number) => typed(number.to_string()),
                    DataRef::DateTime(date) => typed(date_or_time(date.as_f64(), date.is_duration(), shift)),
                    DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => Cell::text(&text),
                    DataRef::SharedString(text) => Cell::text(text),
                    DataRef::Bool(value) => Cell::text(if value { "TRUE" } else { "FALSE" }),
                    DataRef::Error(_) => Cell::bad(Problem::CellError, ""),
                };
                let before = (number != line.number).then(|| std::mem::replace(&mut line, Line { number, cells: Vec::new() }));
                line.cells.resize(line.cells.len().max(column + 1), Cell::default());
                line.cells[column] = value;
                if let Some(before) = before.filter(|before| !before.cells.is_empty()) {
                    return Ok(Some(before));
                }
            }
            Ok(Some(std::mem::take(&mut line)).filter(|last| !last.cells.is_empty()))
        }))
    }

    pub(crate) fn merged(&mut self, sheet: &str) -> Result<Vec<Dimensions>, ReadError> {
        let merged = self.xlsx.merge_cells_by_sheet_name(sheet);
        merged.map_err(|error| ReadError::Workbook { file: self.file.clone(), cause: error.to_string() })
    }

    /// Reads the rows of one sheet into `sink`, and tells how the sheet was read.
    ///
    /// # Errors
    /// [`ReadError`]; a bad row is no error but a fault in the account.
    pub fn read_intervals(
        &mut self,
        sheet: &str,
        reading: &Reading,
        options: &Options,
        sink: &mut dyn Sink,
    ) -> Result<(Account, Understood), ReadError> {
        let options = combined(reading, options);
        from_table(self.find(sheet, &options, &is_known)?, reading, &options, sink)
    }
}

/// A cell that is formatted as a date or a time: `2026-11-11 09:30:00`, or `0:04:30` for less than a year of days.
fn date_or_time(days: f64, is_duration: bool, shift: f64) -> String {
    if (0.0..366.0).contains(&days) || is_duration && (0.0..1e6).contains(&days) {
        let ms = (days * 86_400_000.0).round() as u64;
        let clock = format!("{}:{:02}:{:02}", ms / 3_600_000, ms / 60_000 % 60, ms / 1_000 % 60);
        return if ms.is_multiple_of(1_000) { clock } else { format!("{clock}.{:03}", ms % 1_000) };
    }
    crate::moment::serial(days + shift).map_or_else(|| days.to_string(), |local| local.strftime("%Y-%m-%d %H:%M:%S").to_string())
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
