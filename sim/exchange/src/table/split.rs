//! Text into lines of cells: gzip, the encoding, line ends and the separator, all told by the first 64 KiB.

use super::layout::{self, Known};
use super::row::{Cell, Line};
use super::{Charset, Lines, Note, note};
use crate::intake::ReadError;
use crate::problem::{Fault, Place, Problem};
use csv::{ByteRecord, ReaderBuilder};
use encoding_rs::{Decoder, Encoding, GB18030, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use flate2::read::MultiGzDecoder;
use std::io::{self, Cursor, Read};

const HEAD_BYTES: usize = 1 << 16;
/// A longer record is a quotation mark that never ends, or no table at all.
const RECORD_BYTES_MAX: usize = 16 << 20;

/// A file of text, ready to be read line by line.
pub(super) struct Split<'a> {
    pub lines: Lines<'a>,
    pub separator: u8,
    pub format: Note,
}

/// Opens text; `separator` is given where it is known.
pub(super) fn open<'a>(
    bytes: impl Read + 'a,
    file: &str,
    charset: Option<Charset>,
    separator: Option<u8>,
    known: Known<'_>,
) -> Result<Split<'a>, ReadError> {
    let (mut head, mut rest) = head_of(Box::new(bytes)).map_err(|error| failed(file, error))?;
    if head.starts_with(&[0x1f, 0x8b]) {
        (head, rest) =
            head_of(Box::new(MultiGzDecoder::new(Cursor::new(head).chain(rest)))).map_err(|error| failed(file, error))?;
    }
    if head.starts_with(b"\xd0\xcf\x11\xe0") {
        return Err(Fault::new(file, Place::File, "", ".xls", Problem::Format).into());
    }
    let (encoding, mark) = Encoding::for_bom(&head).unwrap_or_else(|| (charset.map_or_else(|| detected(&head), |own| own.0), 0));
    let decoder = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
    let from = Cursor::new(head.split_off(mark)).chain(rest);
    let text = Plain { from, decoder, ready: Cursor::default(), last: b'\n', ended: false };
    let (mut head, rest) = head_of(Box::new(text)).map_err(|error| failed(file, error))?;
    let hint = match head.strip_prefix(b"\"").unwrap_or(&head) {
        [b's' | b'S', b'e' | b'E', b'p' | b'P', b'=', separator, ..] if separator.is_ascii() => Some(*separator),
        _ => None,
    };
    if hint.is_some() {
        // The line end stays, so that line numbers do.
        head.drain(..head.iter().position(|byte| *byte == b'\n').unwrap_or_default());
    }
    let separator = separator.or(hint).unwrap_or_else(|| likeliest(&head, known));
    let name = if encoding == GB18030 { "GB18030" } else { encoding.name() };
    let format = match char::from(separator) {
        '\t' => note!("{name} text separated by tabs", "{name} 文本，以制表符分隔"),
        mark => note!("{name} text separated by “{mark}”", "{name} 文本，以“{mark}”分隔"),
    };
    Ok(Split { lines: lines(Cursor::new(head).chain(rest), file, separator, encoding != UTF_8), separator, format })
}

fn head_of<'a>(mut bytes: Box<dyn Read + 'a>) -> io::Result<(Vec<u8>, Box<dyn Read + 'a>)> {
    let mut head = Vec::new();
    bytes.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut head)?;
    Ok((head, bytes))
}

/// A Parquet file hands its faults through the bytes that it stands for.
fn failed(file: &str, error: io::Error) -> ReadError {
    error.downcast::<ReadError>().unwrap_or_else(|source| ReadError::File { file: file.to_owned(), source })
}

fn detected(head: &[u8]) -> &'static Encoding {
    let zeros = |from: usize| head.iter().skip(from).step_by(2).filter(|byte| **byte == 0).count();
    match (zeros(0) * 8 > head.len(), zeros(1) * 8 > head.len()) {
        (false, true) => return UTF_16LE,
        (true, false) => return UTF_16BE,
        _ => {}
    }
    // A character cut off by the end of the head is no error.
    if !std::str::from_utf8(head).is_err_and(|error| error.error_len().is_some()) {
        return UTF_8;
    }
    // A UTF-8 file with a few damaged rows stays UTF-8, so that those rows are reported.
    let (wide, broken) = head.utf8_chunks().fold((0, 0), |(wide, broken), chunk| {
        (wide + chunk.valid().chars().filter(|letter| !letter.is_ascii()).count(), broken + chunk.invalid().len())
    });
    // Chinese characters are pairs of high bytes; accented letters mostly stand alone.
    let runs = || head.split(u8::is_ascii).map(<[u8]>::len);
    if wide > 8 * broken {
        UTF_8
    } else if runs().filter(|run| *run > 1).sum::<usize>() > runs().filter(|run| *run == 1).count() {
        GB18030
    } else {
        WINDOWS_1252
    }
}

/// The separator that shows the most known column names, then the most rows of one width.
fn likeliest(head: &[u8], known: Known<'_>) -> u8 {
    let score = |separator: &u8| {
        let mut next = lines(head, "", *separator, false);
        let top: Vec<Line> = std::iter::from_fn(|| next().ok().flatten()).take(layout::HEAD_ROWS).collect();
        let split: Vec<Line> = top.into_iter().filter(|line| line.cells.len() > 1).collect();
        let (rows, width) = layout::commonest(split.iter().map(|line| line.cells.len()));
        (layout::best_header(&split, known).map_or(0, |(names, _)| names), rows, width)
    };
    // The last of equals wins, so a comma.
    b"|\t;,".iter().copied().filter(|mark| head.contains(mark)).max_by_key(score).unwrap_or(b',')
}

fn lines<'a>(text: impl Read + 'a, file: &str, separator: u8, transcoded: bool) -> Lines<'a> {
    let mut rows = ReaderBuilder::new().delimiter(separator).flexible(true).has_headers(false).from_reader(text.take(0));
    let (file, mut record) = (file.to_owned(), ByteRecord::new());
    Box::new(move || {
        rows.get_mut().set_limit(RECORD_BYTES_MAX as u64);
        let begins = rows.position().line();
        let more = rows.read_byte_record(&mut record).map_err(|error| failed(&file, crate::text::unwrapped(error)))?;
        if rows.get_ref().limit() == 0 {
            return Err(Fault::new(&file, Place::Line(begins), "", "more than 16 MiB in one row", Problem::Quote).into());
        }
        if !more {
            return Ok(None);
        }
        // The splitter's own position of a record is that of the blank lines before it, so count back from its end.
        let breaks = record.as_slice().iter().filter(|byte| **byte == b'\n').count() as u64;
        let number = rows.position().line().saturating_sub(breaks + 1).max(begins);
        // Every line ends, so a record without a line end of its own has a quotation mark that was never closed.
        if breaks > 0 && rows.position().line() - begins == breaks {
            return Err(Fault::new(&file, Place::Line(number), "", "\"", Problem::Quote).into());
        }
        let cell = |field: &[u8]| match std::str::from_utf8(field) {
            Ok(text) if !(transcoded && text.contains('\u{fffd}')) => Cell::text(text),
            _ => Cell::bad(Problem::Encoding, &String::from_utf8_lossy(field)),
        };
        Ok(Some(Line { number, cells: record.iter().map(cell).collect() }))
    })
}

/// Bytes as UTF-8 in which every line, also the last, ends in a line feed alone.
struct Plain<R> {
    from: R,
    /// None for UTF-8, whose invalid bytes are found cell by cell.
    decoder: Option<Decoder>,
    ready: Cursor<Vec<u8>>,
    last: u8,
    ended: bool,
}

impl<R: Read> Read for Plain<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        while self.ready.position() == self.ready.get_ref().len() as u64 && !self.ended {
            let mut bytes = Vec::with_capacity(HEAD_BYTES);
            self.ended = self.from.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut bytes)? == 0;
            if let Some(decoder) = &mut self.decoder {
                let mut text = String::with_capacity(decoder.max_utf8_buffer_length(bytes.len()).unwrap_or_default());
                let _all = decoder.decode_to_string(&bytes, &mut text, self.ended);
                bytes = text.into_bytes();
            }
            if self.last == b'\r' || bytes.contains(&b'\r') {
                bytes.retain_mut(|byte| {
                    let before = std::mem::replace(&mut self.last, *byte);
                    *byte = if *byte == b'\r' { b'\n' } else { *byte };
                    (before, self.last) != (b'\r', b'\n')
                });
            } else {
                self.last = bytes.last().copied().unwrap_or(self.last);
            }
            if self.ended && !matches!(self.last, b'\r' | b'\n') {
                bytes.push(b'\n');
            }
            self.ready = Cursor::new(bytes);
        }
        self.ready.read(to)
    }
}
