//! Rows as lines of text: commas, semicolons, tabs or bars, UTF-8 or GB18030.
//!
//! Fields are split as bytes and decoded one by one, which is sound in both encodings: no byte of a Chinese character is a separator, a
//! quotation mark or a line break. The encoding is told by the first 64 KiB, the separator and the dialect by the first row.
//! It refuses to know what a column means.

use crate::dialect::Dialect;
use crate::dialect::parse::Cells;
use crate::dialect::write::Encoder;
use crate::intake::{Account, Encoding, Intake, ReadError, Reading, Refusal, Sink};
use crate::moment::Zone;
use crate::problem::{Complaint, Fault, Place, Problem, shown};
use crate::row::{IntervalRow, Label};
use csv::{ByteRecord, ReaderBuilder, WriterBuilder};
use encoding_rs::{GB18030, UTF_8};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};

/// Rows that are kept for a dialect that wants them sorted.
pub const ROWS_SORTED_MAX: usize = 2_000_000;
/// Longest line.
const LINE_BYTES_MAX: usize = 1 << 20;

/// Reads a file of text into `sink`; `file` stands in faults.
///
/// # Errors
/// [`ReadError`]; a bad row is no error but a fault in the account.
pub fn read_text(bytes: impl Read, file: &str, reading: &Reading, sink: &mut dyn Sink) -> Result<Account, ReadError> {
    let failed = |source| ReadError::File { file: file.to_owned(), source };
    let refused = |problem, found: &str| {
        let field = String::new();
        ReadError::Fault(Fault { file: file.to_owned(), place: Place::Line(1), field, found: shown(found), problem })
    };
    let mut reader = BufReader::with_capacity(1 << 16, bytes);
    let head = reader.fill_buf().map_err(failed)?;
    if head.starts_with(&[0xff, 0xfe]) || head.starts_with(&[0xfe, 0xff]) {
        return Err(refused(Problem::Encoding, "UTF-16"));
    }
    let mark = if head.starts_with(b"\xef\xbb\xbf") { 3 } else { 0 };
    let chinese = match reading.encoding {
        Encoding::Detect => mark == 0 && std::str::from_utf8(head).is_err_and(|error| error.error_len().is_some()),
        encoding => encoding == Encoding::Gb18030,
    };
    let first = head[mark..].split(|byte| *byte == b'\n').next().unwrap_or_default();
    let count = |wanted: u8| first.iter().filter(|byte| **byte == wanted).count();
    // The last of equals wins, so a comma.
    let separator = [b'|', b'\t', b';', b','].into_iter().max_by_key(|wanted| count(*wanted)).unwrap_or(b',');
    // Genesys parts skills by three bars inside a field; its header has none.
    reader.consume(mark);
    let mut rows = ReaderBuilder::new().delimiter(separator).flexible(true).has_headers(false).from_reader(reader);
    let mut record = ByteRecord::new();
    let wrong = |error: csv::Error| failed(std::io::Error::other(error));
    if !rows.read_byte_record(&mut record).map_err(wrong)? {
        return Err(refused(Problem::Empty, ""));
    }
    let fields = |record: &ByteRecord| -> Vec<String> {
        record.iter().map(|field| decoded(field, chinese).map_or_else(String::new, |text| text.trim().to_owned())).collect()
    };
    let top = fields(&record);
    let dialect = reading.dialect.or_else(|| Dialect::of(&top)).or_else(|| Dialect::of(&reading.columns));
    let dialect = dialect.ok_or_else(|| refused(Problem::Header, &top.join(",")))?;
    // An export of IEX may have a line of names or none; ours has one.
    let headed = match dialect {
        Dialect::Iex => top.first().is_some_and(|name| crate::moment::american(name).is_none()),
        dialect => dialect.layout().header,
    };
    let names = match (reading.columns.is_empty(), headed) {
        (false, _) => reading.columns.clone(),
        (true, true) => top,
        (true, false) if dialect == Dialect::Iex => {
            return Err(refused(Problem::Header, "no header; use --columns"));
        }
        (true, false) => dialect.layout().columns.iter().map(|column| column.name.to_owned()).collect(),
    };
    let width = names.len();
    let mut intake = Intake::new(file, dialect, names, reading, &|_| Place::Line(1), sink)?;
    let mut here = !headed;
    loop {
        if !here && !rows.read_byte_record(&mut record).map_err(wrong)? {
            break;
        }
        here = false;
        let line = record.position().map_or(0, csv::Position::line);
        let short = record.len() < width && !(dialect == Dialect::Calabrio && record.len() >= 6);
        intake.row(&Fields { record: &record, chinese, short }, &|_| Place::Line(line))?;
    }
    intake.end(Place::File)
}

struct Fields<'a> {
    record: &'a ByteRecord,
    chinese: bool,
    short: bool,
}

impl Cells for Fields<'_> {
    fn count(&self) -> usize {
        self.record.len()
    }

    fn text(&self, column: usize) -> Result<Cow<'_, str>, Complaint> {
        if self.short || self.record.as_slice().len() > LINE_BYTES_MAX {
            let found = format!("{} fields, {} bytes", self.record.len(), self.record.as_slice().len());
            return Err(Complaint::new(Problem::Columns, "", &found));
        }
        let Some(field) = self.record.get(column) else { return Ok(Cow::Borrowed("")) };
        decoded(field, self.chinese).ok_or_else(|| Complaint::new(Problem::Encoding, "", &String::from_utf8_lossy(field)))
    }
}

/// Text, if the bytes are that in this encoding.
fn decoded(bytes: &[u8], chinese: bool) -> Option<Cow<'_, str>> {
    let decoder = if chinese { GB18030 } else { UTF_8 };
    decoder.decode_without_bom_handling_and_without_replacement(bytes)
}

/// The file's own error, by which a closed pipe is known.
fn unwrapped(error: csv::Error) -> std::io::Error {
    match error.into_kind() {
        csv::ErrorKind::Io(error) => error,
        other => std::io::Error::other(format!("{other:?}")),
    }
}

/// How a file is written.
#[derive(Clone, Debug, Default)]
pub struct Writing {
    /// The zone of a dialect whose times are a clock's.
    pub zone: Option<Zone>,
    /// Round contacts to whole ones where the dialect wants that.
    pub round: bool,
    /// The encoding.
    pub encoding: Encoding,
    /// Columns of a dialect that leaves them open.
    pub columns: Vec<String>,
}

/// Writes rows as lines of text.
pub struct TextWriter<W: Write> {
    to: csv::Writer<W>,
    dialect: Dialect,
    encoder: Encoder,
    encoding: Encoding,
    fields: Vec<String>,
    begun: bool,
    /// Rows that wait to be sorted.
    kept: Vec<(String, i64, Vec<String>)>,
}

impl<W: Write> TextWriter<W> {
    /// A writer of this dialect.
    ///
    /// # Errors
    /// A complaint when a zone or a column's name is missing.
    pub fn new(to: W, dialect: Dialect, writing: &Writing) -> Result<Self, Complaint> {
        let encoder = Encoder::new(dialect, &writing.columns, writing.zone.clone(), writing.round)?;
        let to = WriterBuilder::new().delimiter(dialect.layout().separator).flexible(true).from_writer(to);
        Ok(Self { to, dialect, encoder, encoding: writing.encoding, fields: Vec::new(), begun: false, kept: Vec::new() })
    }

    fn line(&mut self, fields: &[String]) -> std::io::Result<()> {
        let chinese = self.encoding == Encoding::Gb18030;
        for field in fields {
            let bytes = if chinese { GB18030.encode(field).0 } else { Cow::Borrowed(field.as_bytes()) };
            self.to.write_field(&bytes).map_err(unwrapped)?;
        }
        self.to.write_record(None::<&[u8]>).map_err(unwrapped)
    }

    fn begin(&mut self) -> std::io::Result<()> {
        if std::mem::replace(&mut self.begun, true) || !self.dialect.layout().header {
            return Ok(());
        }
        let mut names: Vec<String> = self.encoder.names().map(str::to_owned).collect();
        if let (Encoding::Utf8Marked, Some(first)) = (self.encoding, names.first_mut()) {
            // The mark stands before the first name, which has nothing to quote.
            first.insert(0, '\u{feff}');
        }
        self.line(&names)
    }

    /// Writes what is kept, and gives the rows by field that the dialect had no column for.
    ///
    /// # Errors
    /// What the file says.
    pub fn finish(mut self) -> std::io::Result<(W, BTreeMap<&'static str, u64>)> {
        self.begin()?;
        let mut kept = std::mem::take(&mut self.kept);
        kept.sort_by(|a, b| (&a.0, a.1).cmp(&(&b.0, b.1)));
        for (_, _, fields) in &kept {
            self.line(fields)?;
        }
        let to = self.to.into_inner().map_err(|error| std::io::Error::other(error.to_string()))?;
        Ok((to, self.encoder.left_out))
    }
}

impl<W: Write> Sink for TextWriter<W> {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let mut fields = std::mem::take(&mut self.fields);
        let placed = self.encoder.fields(row, &mut fields);
        let written = match placed {
            Err(complaint) => Err(Refusal::Row(complaint)),
            Ok(false) => Ok(()),
            Ok(true) if self.dialect.layout().sorted => {
                if self.kept.len() < ROWS_SORTED_MAX {
                    self.kept.push((row.label(Label::Queue).to_owned(), row.start.utc_s, fields.clone()));
                    Ok(())
                } else {
                    let remedy = format!(
                        "the {} format needs sorted rows, and at most {ROWS_SORTED_MAX} can be sorted; split the file",
                        self.dialect
                    );
                    Err(Refusal::Stop(std::io::Error::other(remedy)))
                }
            }
            Ok(true) => self.begin().and_then(|()| self.line(&fields)).map_err(Refusal::Stop),
        };
        self.fields = fields;
        written
    }
}
