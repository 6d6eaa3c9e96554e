//! A file of any supported format, told by its first bytes, that can be read more than once.

use super::layout::{self, Known};
use super::names::key;
use super::row::Line;
use super::{Options, Origin, Table, any_of, note, split};
use crate::columns::{Columns, MAGIC};
use crate::intake::ReadError;
use crate::problem::{Fault, Place, Problem};
use crate::sheet::Book;
use std::cmp::Reverse;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

trait Bytes: Read + Seek + Send {}
impl<T: Read + Seek + Send> Bytes for T {}

/// The workbook and Parquet readers each own their input, so they get a handle.
#[derive(Clone)]
struct Shared(Arc<Mutex<dyn Bytes>>);

impl Read for Shared {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).read(to)
    }
}

impl Seek for Shared {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).seek(to)
    }
}

/// A file that holds a table: text (also gzipped), a workbook or Parquet.
pub struct Source {
    file: String,
    bytes: Shared,
    book: Option<Book<Shared>>,
    pub(super) applies_formats: bool,
}

impl Source {
    /// Opens a file.
    ///
    /// # Errors
    /// [`ReadError::File`].
    pub fn open(path: &Path) -> Result<Self, ReadError> {
        let file = path.display().to_string();
        let opened = File::open(path).map_err(|source| ReadError::File { file: file.clone(), source })?;
        Ok(Self::new(BufReader::new(opened), &file))
    }

    /// Any bytes; `file` names them in messages.
    pub fn new(bytes: impl Read + Seek + Send + 'static, file: &str) -> Self {
        Self { file: file.to_owned(), bytes: Shared(Arc::new(Mutex::new(bytes))), book: None, applies_formats: false }
    }

    /// The file's name in messages.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Finds the table whose header has most of the `known` columns, each given by its possible names.
    ///
    /// # Errors
    /// [`ReadError`]: the file is unreadable or empty, or the order of its dates is ambiguous.
    pub fn table(&mut self, options: &Options, known: &[&[&str]]) -> Result<Table<'_>, ReadError> {
        self.find(options, &[], &any_of(known))
    }

    /// The bytes from their beginning.
    pub(crate) fn rewound(&mut self) -> Result<impl Read + Seek + Send + use<>, ReadError> {
        self.bytes.rewind().map_err(|source| ReadError::File { file: self.file.clone(), source })?;
        Ok(self.bytes.clone())
    }

    /// As [`Self::table`]; a sheet with one of the `usual` names is taken before any other.
    pub(crate) fn find(&mut self, options: &Options, usual: &[&str], known: Known<'_>) -> Result<Table<'_>, ReadError> {
        let mut magic = Vec::new();
        let read = self.rewound()?.take(4).read_to_end(&mut magic);
        read.map_err(|source| ReadError::File { file: self.file.clone(), source })?;
        let bytes = self.rewound()?;
        match magic.as_slice() {
            b"PK\x03\x04" => {
                let book = match self.book.take() {
                    Some(book) => book,
                    None => Book::open(self.bytes.clone(), &self.file)?,
                };
                let book = self.book.insert(book);
                book.applies_formats = self.applies_formats;
                let (sheet, others) = sheet_of(book, options, usual, &options.with_mapped(known))?;
                let mut table = book.find(&sheet, options, known)?;
                if !others.is_empty() {
                    let others = super::notes::some(others.iter().cloned(), others.len());
                    table.note(note!("sheets not read (see --sheet): {others}", "未读取的工作表（见 --sheet）：{others}"));
                }
                Ok(table)
            }
            MAGIC => Table::of_parquet(bytes, &self.file, options, known),
            _ => Table::of_text(bytes, &self.file, options, known),
        }
    }
}

/// The sheet to read, and the others that have a table of the same kind.
fn sheet_of(
    book: &mut Book<Shared>,
    options: &Options,
    usual: &[&str],
    known: Known<'_>,
) -> Result<(String, Vec<String>), ReadError> {
    if let Some(wanted) = &options.sheet {
        let missing = Fault::new(book.file(), Place::File, wanted, &book.sheets().join(", "), Problem::NoSuchSheet);
        return Ok((book.named(&[wanted]).ok_or(missing)?, Vec::new()));
    }
    if let Some(sheet) = book.named(usual) {
        return Ok((sheet, Vec::new()));
    }
    let mut scored = Vec::new();
    for sheet in book.sheets() {
        // A chart sheet has no cells.
        let Ok(mut next) = book.lines(&sheet) else { continue };
        let top: Vec<Line> = std::iter::from_fn(|| next().ok().flatten()).take(layout::HEAD_ROWS).collect();
        scored.push((layout::best_header(&top, known).map_or(0, |(names, _)| names), sheet));
    }
    scored.sort_by_key(|(names, _)| Reverse(*names));
    let mut sheets = scored.into_iter();
    let (_, best) = sheets.next().ok_or_else(|| Fault::new(book.file(), Place::File, "", "", Problem::Empty))?;
    Ok((best, sheets.filter(|(names, _)| *names > 1).map(|(_, sheet)| sheet).collect()))
}

impl<R: Read + Seek> Book<R> {
    /// The table on one sheet; see [`Source::table`].
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn table(&mut self, sheet: &str, options: &Options, known: &[&[&str]]) -> Result<Table<'_>, ReadError> {
        self.find(sheet, options, &any_of(known))
    }

    pub(crate) fn find(&mut self, sheet: &str, options: &Options, known: Known<'_>) -> Result<Table<'_>, ReadError> {
        let size = |from: u32, to: u32| u64::from(to.saturating_sub(from)) + 1;
        let merged = self.merged(sheet)?.into_iter().map(|cells| {
            let found = format!("{} rows, {} columns", size(cells.start.0, cells.end.0), size(cells.start.1, cells.end.1));
            ((u64::from(cells.start.0) + 1, cells.start.1 as usize), found)
        });
        let format = note!("workbook, sheet “{sheet}”", "工作簿，工作表“{sheet}”");
        let (file, merged) = (self.file().to_owned(), merged.collect());
        let origin = Origin { file, sheet: Some(sheet.to_owned()), separator: None, merged, format };
        Table::new(self.table_lines(sheet)?, origin, options, known)
    }
}

impl<'a> Table<'a> {
    pub(crate) fn of_text(bytes: impl Read + 'a, file: &str, options: &Options, known: Known<'_>) -> Result<Self, ReadError> {
        let split = split::open(bytes, file, options.encoding, None, &options.with_mapped(known))?;
        let origin = Origin { file: file.to_owned(), separator: Some(split.separator), format: split.format, ..Origin::default() };
        Self::new(split.lines, origin, options, known)
    }

    pub(crate) fn of_parquet(
        bytes: impl Read + Seek + Send + 'static,
        file: &str,
        options: &Options,
        known: Known<'_>,
    ) -> Result<Self, ReadError> {
        // Names that are given stand for columns by their place.
        let mapped = options.with_mapped(known);
        let columns = Columns::open(bytes, file, &|name| !options.columns.is_empty() || mapped(&super::Name::new(name)))?;
        let split = split::open(columns, file, options.encoding, Some(b','), known)?;
        let origin = Origin { file: file.to_owned(), format: note!("Parquet", "Parquet 文件"), ..Origin::default() };
        let mut table = Self::new(split.lines, origin, options, known)?;
        // It was applied to the timestamps already.
        if let Some(offset) = table.names().iter().position(|name| name.key == key(crate::columns::OFFSET)) {
            table.assign(offset, crate::columns::OFFSET);
        }
        Ok(table)
    }
}
