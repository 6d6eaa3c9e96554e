//! The [`Parts`] of an upload: a workbook's sheets, an archive's files, or one file.
//!
//! Each is read twice: as a table, which leaves out titles and totals, and as plain [`Fields`], which leave out no address.

use crate::do_not_call::HELD_MAX;
use crate::error::{Error, ErrorKind, Result, shown, text};
use crate::import::too_long;
use calamine::{DataType as _, Reader as _, Xlsx};
use encoding_rs::{GB18030, UTF_8};
use std::collections::BTreeMap;
use std::io::{Cursor, Read};
use std::sync::Arc;
use tidegate_exchange::problem::Place;
use tidegate_exchange::sheet::Book;
use tidegate_exchange::table::{DateOrder, Options, Source, Table, apply_formats};
use zip::ZipArchive;

const UNPACKED_BYTES_MAX: usize = 256 << 20;
const PARTS_MAX: usize = 1_000;

/// By line: the pieces of text that may hold an address.
pub(super) type Fields = BTreeMap<u64, Vec<String>>;

pub(super) struct Parts {
    /// That of a plain file is empty.
    pub(super) names: Vec<String>,
    /// Unpacked, and empty in a workbook.
    files: Vec<Arc<[u8]>>,
    book: Option<Xlsx<Cursor<Arc<[u8]>>>>,
    source: Source,
    /// How many more bytes may be unpacked.
    room: usize,
}

/// Splits a line or a cell in the same way, whichever separator the file has.
pub(super) fn fields(text: &str) -> impl Iterator<Item = String> {
    let may_be_address =
        |field: &&str| field.len() > 20 || field.contains(['@', '＠']) || field.matches(char::is_numeric).count() > 6;
    let pieces = text.split([',', ';', '\t', '|', '"', '\n', '\r', '；', '，', '、']);
    let trimmed = pieces.map(|piece| piece.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}')));
    trimmed.filter(may_be_address).map(|field| field.replace(['\u{a0}', '\u{202f}'], " "))
}

fn damaged(cause: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Invalid, text(format!("The file cannot be unpacked: {cause}"), format!("文件无法解压：{cause}")))
}

fn is_text_file(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, end)| ["txt", "csv", "tsv", "dat"].iter().any(|known| known.eq_ignore_ascii_case(end)))
}

impl Parts {
    pub(super) fn open(file: Vec<u8>) -> Result<Self> {
        let file: Arc<[u8]> = file.into();
        let bytes = || Cursor::new(Arc::clone(&file));
        let source = Source::new(bytes(), "list");
        let mut parts = Self { names: Vec::new(), files: Vec::new(), book: None, source, room: UNPACKED_BYTES_MAX };
        if file.starts_with(&[0x1f, 0x8b]) {
            parts.add(String::new(), flate2::read::MultiGzDecoder::new(bytes()))?;
        } else if !file.starts_with(b"PK\x03\x04") {
            parts.add(String::new(), bytes())?;
        } else if !parts.add_archive(&file)? {
            // This refuses a workbook that swells without bound, so it comes first.
            parts.names = Book::open(bytes(), "list")?.sheets();
            parts.book = Some(Xlsx::new(bytes()).map_err(damaged)?);
        }
        if !(1..=PARTS_MAX).contains(&parts.names.len()) {
            let message = text("An upload needs 1 to 1,000 sheets or files.", "每次上传须含 1 到 1000 个工作表或文件。");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        Ok(parts)
    }

    /// Returns whether it is an archive of text files.
    fn add_archive(&mut self, file: &[u8]) -> Result<bool> {
        let Ok(mut archive) = ZipArchive::new(Cursor::new(file)) else { return Ok(false) };
        let mut members: Vec<_> = archive.file_names().flatten().map(String::from).collect();
        members.retain(|name| !name.ends_with('/') && !name.starts_with("__MACOSX/"));
        if !members.iter().all(|name| is_text_file(name)) {
            return Ok(false);
        }
        for name in members {
            self.add(name.clone(), archive.by_name(&name).map_err(damaged)?)?;
        }
        Ok(true)
    }

    fn add(&mut self, name: String, file: impl Read) -> Result<()> {
        let mut bytes = Vec::new();
        file.take(self.room as u64 + 1).read_to_end(&mut bytes).map_err(damaged)?;
        self.room = self.room.checked_sub(bytes.len()).ok_or_else(too_long)?;
        self.names.push(name);
        self.files.push(bytes.into());
        Ok(())
    }

    /// The part with this name. Without one, the sheet with most of the `known` headers, or the first file.
    pub(super) fn choose(&mut self, wanted: Option<&str>, known: &[&str]) -> Result<usize> {
        if let Some(wanted) = wanted.filter(|_| self.names != [""]) {
            return self.names.iter().position(|name| name.trim().eq_ignore_ascii_case(wanted.trim())).ok_or_else(|| {
                let wanted = shown(wanted);
                let all = self.names.iter().take(20).map(|name| shown(name)).collect::<Vec<_>>().join(", ");
                let en = format!("There is no sheet “{wanted}”. Choose one of: {all}.");
                Error::new(ErrorKind::Invalid, text(en, format!("没有工作表“{wanted}”，请从以下选择：{all}。")))
            });
        }
        if self.book.is_none() || self.names.len() == 1 {
            return Ok(0);
        }
        // A table names its sheet only in a fault.
        let place = self.source.table(&options(), &[known])?.require(&["no such column"]).err().map(|fault| fault.place);
        Ok(self.names.iter().position(|name| matches!(&place, Some(Place::Sheet(sheet)) if sheet == name)).unwrap_or(0))
    }

    /// With `is_strict`, a row must be as wide as the header, and cells keep their formats.
    pub(super) fn table(&mut self, part: usize, known: &[&str], is_strict: bool) -> Result<Table<'_>> {
        let mut options = options();
        if let Some(file) = self.files.get(part) {
            self.source = Source::new(Cursor::new(Arc::clone(file)), "list");
        } else {
            options.sheet = Some(self.names[part].clone());
        }
        if is_strict {
            apply_formats(&mut self.source);
        } else if self.files.get(part).is_some_and(|file| !file.starts_with(b"PAR1")) {
            options.columns = vec![String::new(); super::COLUMNS_MAX];
        }
        Ok(self.source.table(&options, &[known])?)
    }

    pub(super) fn fields(&mut self, part: usize) -> Result<Fields> {
        let mut all = Fields::new();
        let mut keep = |line: u64, text: &str| {
            fields(text).for_each(|field| all.entry(line).or_default().push(field));
            // One line is the header.
            if all.len() > HELD_MAX + 1 { Err(too_long()) } else { Ok(()) }
        };
        if let Some(book) = &mut self.book {
            // A chart has no cells.
            let Ok(mut cells) = book.worksheet_cells_reader(&self.names[part]) else { return Ok(Fields::new()) };
            while let Some(cell) = cells.next_cell().map_err(damaged)? {
                let text = cell.get_value().as_string().unwrap_or_default();
                self.room = self.room.checked_sub(text.len()).ok_or_else(too_long)?;
                keep(u64::from(cell.get_position().0) + 1, &text)?;
            }
        } else if let Some(file) = self.files.get(part).filter(|file| !file.starts_with(b"PAR1")) {
            // Addresses are nearly ASCII, so a wrong guess of the encoding loses none. UTF-16 without its mark has zeros between them.
            let (text, ..) = if str::from_utf8(file).is_ok() { UTF_8 } else { GB18030 }.decode(file);
            let text = text.replace('\0', "").replace("\r\n", "\n");
            text.split(['\n', '\r']).zip(1..).try_for_each(|(text, line)| keep(line, text))?;
        }
        Ok(all)
    }
}

fn options() -> Options {
    let mut options = Options::default();
    // Dates stay text, so their order must not refuse a file.
    options.dates = Some(DateOrder::DayFirst);
    options
}
