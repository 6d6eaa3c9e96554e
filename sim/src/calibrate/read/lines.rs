//! Line numbers of CSV records.
//!
//! The `csv` crate's position of a record is too low after CRLF, blank lines and comments. Its position at the record's end is right
//! once it is known whether the line feed was consumed, so lines are counted back from there.

use csv::{ByteRecord, Reader, StringRecord};
use std::io::{self, BufRead, BufReader, Read};

/// Hands out bytes up to the next line end, and remembers the last one.
pub(crate) struct ByLine<R> {
    bytes: BufReader<R>,
    last: u8,
}

impl<R: Read> ByLine<R> {
    pub fn new(bytes: R) -> Self {
        Self { bytes: BufReader::new(bytes), last: 0 }
    }
}

impl<R: Read> Read for ByLine<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let bytes = self.bytes.fill_buf()?;
        let line = bytes.iter().position(|byte| matches!(byte, b'\r' | b'\n')).map_or(bytes.len(), |at| at + 1);
        let length = line.min(to.len());
        to[..length].copy_from_slice(&bytes[..length]);
        self.last = to[..length].last().copied().unwrap_or(self.last);
        self.bytes.consume(length);
        Ok(length)
    }
}

/// The line on which the record that was just read begins.
pub(crate) fn line_of<R: Read>(reader: &Reader<ByLine<R>>, record: &ByteRecord) -> u64 {
    let breaks = record.as_slice().iter().filter(|byte| **byte == b'\n').count() as u64;
    let line = reader.position().line().saturating_sub(breaks + u64::from(reader.get_ref().last == b'\n'));
    // A quoted field that never ends holds the last line feed itself.
    line.max(record.position().map_or(0, csv::Position::line))
}

/// The remaining records, each with its line.
pub(crate) fn numbered<R: Read>(reader: &mut Reader<ByLine<R>>) -> impl Iterator<Item = csv::Result<(u64, StringRecord)>> {
    std::iter::from_fn(move || {
        let mut record = StringRecord::new();
        reader.read_record(&mut record).map(|more| more.then(|| (line_of(reader, record.as_byte_record()), record))).transpose()
    })
}
