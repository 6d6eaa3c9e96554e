//! The pages of a column, unpacked one by one, for the decoders of the crate `parquet`.
//!
//! The crate's own page reader reserves and fills as much memory as a page's head claims, up to 4 GiB, and its zstd is a build of C.
//! Here a page takes what the file really has, within a limit; a dictionary and a list of lengths have no more entries than bytes. So the
//! decoders behind it are never asked for more than there is. It refuses to know what the values mean.

use super::footer::{Chunk, Stored};
use super::thrift::{Kind, Wire};
use flate2::read::MultiGzDecoder;
use parquet::basic::Encoding;
use parquet::column::page::{Page, PageMetadata, PageReader};
use parquet::errors::{ParquetError, Result};
use ruzstd::decoding::StreamingDecoder;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Mutex, PoisonError};

/// Largest page, unpacked; most programs write pages of 1 MiB, some one page a row group.
const PAGE_BYTES_MAX: usize = 256 << 20;
/// Bytes read for a page's head at first, and at most: it may hold the smallest and the largest text.
const HEAD_BYTES: [u64; 3] = [512, 64 << 10, 16 << 20];

/// How pages are packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Packing {
    Plain,
    Snappy,
    Gzip,
    Zstd,
}

impl Packing {
    /// By the number that files use; its name where it is not read.
    pub fn of(number: i64) -> std::result::Result<Self, &'static str> {
        match number {
            0 => Ok(Self::Plain),
            1 => Ok(Self::Snappy),
            2 => Ok(Self::Gzip),
            6 => Ok(Self::Zstd),
            3 => Err("LZO"),
            4 => Err("Brotli"),
            5 | 7 => Err("LZ4"),
            _ => Err("unsupported compression"),
        }
    }

    /// The bytes, if they are as many as was said.
    fn unpack(self, packed: &[u8], length: usize) -> Option<Vec<u8>> {
        let all = |reader: &mut dyn Read| {
            let mut bytes = Vec::new();
            reader.take(length as u64 + 1).read_to_end(&mut bytes).ok().map(|_| bytes)
        };
        let bytes = match self {
            Self::Plain => Some(packed.to_vec()),
            Self::Snappy if snap::raw::decompress_len(packed).ok()? != length => None,
            Self::Snappy => snap::raw::Decoder::new().decompress_vec(packed).ok(),
            Self::Gzip => all(&mut MultiGzDecoder::new(packed)),
            Self::Zstd => all(&mut StreamingDecoder::new(packed).ok()?),
        };
        bytes.filter(|bytes| bytes.len() == length)
    }
}

/// The pages of one column in one row group.
pub(super) struct Pages<R> {
    file: Arc<Mutex<R>>,
    stored: Stored,
    optional: bool,
    packing: Packing,
    at: u64,
    until: u64,
    dictionary: bool,
}

/// What stands before a page.
#[derive(Debug, Default)]
struct Head {
    kind: i64,
    unpacked: usize,
    packed: u64,
    values: u32,
    encoding: i64,
    levels: i64,
    nulls: u32,
    rows: u32,
    /// Bytes of both kinds of levels, which the second form of page leaves unpacked.
    defined: usize,
    repeated: usize,
    plain: bool,
}

impl Head {
    fn read(wire: &mut Wire<'_>) -> Option<Self> {
        let mut head = Self::default();
        let size = |wire: &mut Wire<'_>, kind: Kind| usize::try_from(wire.integer(kind)?).ok();
        let count = |wire: &mut Wire<'_>, kind: Kind| u32::try_from(wire.integer(kind)?).ok();
        wire.fields(|wire, id, kind| {
            match id {
                1 => head.kind = wire.integer(kind)?,
                2 => head.unpacked = size(wire, kind)?,
                3 => head.packed = u64::try_from(wire.integer(kind)?).ok()?,
                5 | 7 => wire.fields(|wire, id, kind| {
                    match id {
                        1 => head.values = count(wire, kind)?,
                        2 => head.encoding = wire.integer(kind)?,
                        3 if head.kind == 0 => head.levels = wire.integer(kind)?,
                        _ => wire.skip(kind)?,
                    }
                    Some(())
                })?,
                8 => wire.fields(|wire, id, kind| {
                    match id {
                        1 => head.values = count(wire, kind)?,
                        2 => head.nulls = count(wire, kind)?,
                        3 => head.rows = count(wire, kind)?,
                        4 => head.encoding = wire.integer(kind)?,
                        5 => head.defined = size(wire, kind)?,
                        6 => head.repeated = size(wire, kind)?,
                        7 => head.plain = !wire.flag(kind)?,
                        _ => wire.skip(kind)?,
                    }
                    Some(())
                })?,
                _ => wire.skip(kind)?,
            }
            Some(())
        })?;
        Some(head)
    }
}

fn damaged(what: &str) -> ParquetError {
    ParquetError::General(what.to_owned())
}

impl<R: Read + Seek> Pages<R> {
    pub fn new(file: Arc<Mutex<R>>, stored: Stored, optional: bool, packing: Packing, chunk: Chunk) -> Self {
        Self { file, stored, optional, packing, at: chunk.from, until: chunk.until, dictionary: false }
    }

    fn bytes(&self, count: u64) -> io::Result<Vec<u8>> {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(self.at))?;
        file.by_ref().take(count).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn head(&mut self) -> Result<Head> {
        let failed = |error: io::Error| ParquetError::External(error.into());
        for most in HEAD_BYTES {
            let bytes = self.bytes(most.min(self.until - self.at)).map_err(failed)?;
            let mut wire = Wire::new(&bytes);
            if let Some(head) = Head::read(&mut wire) {
                self.at += (bytes.len() - wire.left()) as u64;
                return Ok(head);
            }
        }
        Err(damaged("a damaged page header"))
    }

    fn next_page(&mut self) -> Result<Option<Page>> {
        while self.at < self.until {
            let head = self.head()?;
            if head.packed > self.until - self.at || head.unpacked > PAGE_BYTES_MAX {
                return Err(damaged("an invalid page size"));
            }
            let packed = self.bytes(head.packed).map_err(|error| ParquetError::External(error.into()))?;
            self.at += head.packed;
            // Pages of an index are no data.
            if matches!(head.kind, 0 | 2 | 3) {
                return self.page(&head, &packed).map(Some);
            }
        }
        Ok(None)
    }

    fn page(&mut self, head: &Head, packed: &[u8]) -> Result<Page> {
        let levels = if head.kind == 3 { head.defined.saturating_add(head.repeated) } else { 0 };
        let wrong = || damaged("damaged page data");
        let rest = head.unpacked.checked_sub(levels).ok_or_else(wrong)?;
        let (before, packed) = packed.split_at_checked(levels).ok_or_else(wrong)?;
        let packing = if head.plain { Packing::Plain } else { self.packing };
        // Where every value is missing some write nothing, packed or not.
        let unpacked = if rest == 0 { Vec::new() } else { packing.unpack(packed, rest).ok_or_else(wrong)? };
        let buf = if levels == 0 { unpacked } else { [before, &unpacked].concat() };
        let encoding = encoding(head.encoding)?;
        let Head { values: num_values, nulls: num_nulls, rows: num_rows, .. } = *head;
        match head.kind {
            2 => {
                self.dictionary = true;
                let least = match self.stored {
                    Stored::Boolean => usize::MAX,
                    Stored::Int32 | Stored::Float | Stored::Bytes => 4,
                    Stored::Int64 | Stored::Double => 8,
                    Stored::Int96 => 12,
                    Stored::Fixed(bytes) => bytes,
                };
                if num_values as usize > buf.len() / least {
                    return Err(damaged("an invalid dictionary size"));
                }
                return Ok(Page::DictionaryPage { buf: buf.into(), num_values, encoding, is_sorted: false });
            }
            _ if !self.dictionary && matches!(encoding, Encoding::RLE_DICTIONARY | Encoding::PLAIN_DICTIONARY) => {
                return Err(damaged("a page without its dictionary"));
            }
            _ => {}
        }
        if encoding == Encoding::DELTA_LENGTH_BYTE_ARRAY {
            let before = match head.kind {
                0 if self.optional => buf.first_chunk().map(|length| 4 + u32::from_le_bytes(*length) as usize),
                _ => Some(levels),
            };
            // Length of a block, its parts, and how many lengths follow.
            let mut wire = Wire::new(before.and_then(|before| buf.get(before..)).ok_or_else(wrong)?);
            let lengths = wire.varint().and(wire.varint()).and(wire.varint());
            if lengths.is_none_or(|lengths| lengths > u64::from(num_values)) {
                return Err(damaged("invalid string lengths"));
            }
        }
        if head.kind == 0 {
            // One bit a row, as runs; the older form has no runs.
            #[allow(deprecated)]
            let def_level_encoding = if head.levels == 4 { Encoding::BIT_PACKED } else { Encoding::RLE };
            let (rep_level_encoding, statistics) = (Encoding::RLE, None);
            return Ok(Page::DataPage {
                buf: buf.into(),
                num_values,
                encoding,
                def_level_encoding,
                rep_level_encoding,
                statistics,
            });
        }
        Ok(Page::DataPageV2 {
            buf: buf.into(),
            num_values,
            encoding,
            num_nulls,
            num_rows,
            // Both were found to fit into the page.
            def_levels_byte_len: head.defined as u32,
            rep_levels_byte_len: head.repeated as u32,
            is_compressed: false,
            statistics: None,
        })
    }
}

/// How the values of a page are written.
fn encoding(number: i64) -> Result<Encoding> {
    Ok(match number {
        0 => Encoding::PLAIN,
        2 => Encoding::PLAIN_DICTIONARY,
        3 => Encoding::RLE,
        5 => Encoding::DELTA_BINARY_PACKED,
        6 => Encoding::DELTA_LENGTH_BYTE_ARRAY,
        8 => Encoding::RLE_DICTIONARY,
        9 => Encoding::BYTE_STREAM_SPLIT,
        // Its decoder believes the second of two lists of lengths, which cannot be seen from here.
        7 => return Err(ParquetError::NYI("DELTA_BYTE_ARRAY".into())),
        other => return Err(ParquetError::NYI(format!("encoding {other}"))),
    })
}

impl<R: Read + Seek + Send> Iterator for Pages<R> {
    type Item = Result<Page>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_page().transpose()
    }
}

impl<R: Read + Seek + Send> PageReader for Pages<R> {
    fn get_next_page(&mut self) -> Result<Option<Page>> {
        self.next_page()
    }

    // Asked for when rows are skipped or repeat: neither happens to flat columns that are read from their beginning.
    fn peek_next_page(&mut self) -> Result<Option<PageMetadata>> {
        Err(damaged("a nested column"))
    }

    fn skip_next_page(&mut self) -> Result<()> {
        self.next_page().map(|_| ())
    }
}
