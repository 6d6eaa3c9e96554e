//! Rows as lines of text. [`crate::table`] splits them; this module writes them in a dialect.

use crate::dialect::Dialect;
use crate::dialect::headers::is_known;
use crate::dialect::write::Encoder;
use crate::intake::{Account, Encoding, ReadError, Reading, Refusal, Sink};
use crate::intervals::{combined, from_table};
use crate::moment::Zone;
use crate::problem::Complaint;
use crate::row::{IntervalRow, Label};
use crate::table::{Options, Table};
use csv::WriterBuilder;
use encoding_rs::GB18030;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{Read, Write};
use tidegate_model::spreadsheet::guarded;

/// Rows that are kept for a dialect that wants them sorted.
pub const ROWS_SORTED_MAX: usize = 2_000_000;

/// Reads a file of text into `sink`; `file` stands in faults.
///
/// # Errors
/// [`ReadError`]; a bad row is no error but a fault in the account.
pub fn read_text(bytes: impl Read, file: &str, reading: &Reading, sink: &mut dyn Sink) -> Result<Account, ReadError> {
    let options = combined(reading, &Options::default());
    Ok(from_table(Table::of_text(bytes, file, &options, &is_known)?, reading, &options, sink)?.0)
}

/// The file's own error, by which a closed pipe is known.
pub(crate) fn unwrapped(error: csv::Error) -> std::io::Error {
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
            let field = guarded(field);
            let bytes = if chinese { GB18030.encode(&field).0 } else { Cow::Borrowed(field.as_bytes()) };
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
