//! Checks a chain from its first record to its end: numbers, links, hashes, files, and a head that somebody noted.
//!
//! It reads only. O(records), one line in memory. It refuses to know what acts mean; acts without an outcome are counted, as
//! a crash leaves them.

use super::expiry::EXPIRED;
use super::record::{Head, Record, file};
use crate::files::Directory;
use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use tidegate_journal::RealDisk;

/// Longest line that is read; a record is far shorter.
pub(super) const LINE_BYTES_MAX: u64 = 256 << 10;

/// What holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verified {
    /// Records.
    pub records: u64,
    /// Files.
    pub files: u32,
    /// Acts that were asked for and have no outcome.
    pub without_outcome: u64,
    /// The newest record.
    pub head: Head,
}

/// Where and how a chain is broken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}:{line}: {what}")]
pub struct Broken {
    /// File name.
    pub file: String,
    /// Line, from 1; 0 for the file as a whole.
    pub line: u64,
    /// What is wrong.
    pub what: String,
}

/// Why a chain does not verify.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum VerifyError {
    /// It cannot be read.
    #[error("the audit log cannot be read")]
    Io(#[from] io::Error),
    /// It is broken.
    #[error("the audit log is broken at {0}")]
    Broken(#[from] Broken),
}

/// Verifies the audit in a directory; `noted` is a head that somebody wrote down earlier and that must be on the chain.
///
/// # Errors
/// [`VerifyError`]: the first record that does not hold, by file and line.
pub fn verify(directory: &Path, key: &[u8; 32], noted: Option<Head>) -> Result<Verified, VerifyError> {
    verify_in(&RealDisk::beside(directory)?, directory, key, noted)
}

fn verify_in(disk: &dyn Directory, directory: &Path, key: &[u8; 32], noted: Option<Head>) -> Result<Verified, VerifyError> {
    let files = files(disk)?;
    let (mut head, mut open) = (Head::default(), BTreeSet::new());
    let mut is_noted = noted.is_none_or(|noted| noted == head);
    // The check goes on after a break, so that old damage hides no later change.
    let (mut first, mut breaks) = (None, 0_u64);
    let mut broken = |file: &str, line: u64, what: String| {
        first.get_or_insert_with(|| Broken { file: file.to_owned(), line, what });
        breaks += 1;
    };
    let (mut expected_file, mut bad_lines) = (1, 0);
    // The chain begins with the oldest file that is left, if the chain itself says that the ones before it have expired.
    let oldest = files.first().map_or(1, |(number, _)| *number);
    let mut is_cut = oldest > 1 && last_expired(disk, &files, key)? >= oldest - 1;
    if is_cut {
        expected_file = oldest;
    }
    for (number, name) in &files {
        if *number != expected_file {
            broken(name, 0, format!("file {expected_file} is missing"));
        }
        expected_file = number.saturating_add(1);
        let mut lines = BufReader::new(disk.reader(name, 0)?.1);
        let mut text = Vec::new();
        for line in 1.. {
            text.clear();
            if lines.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut text)? == 0 {
                break;
            }
            let record = match authentic(&text, key) {
                Ok(record) => record,
                Err(what) => {
                    broken(name, line, what);
                    bad_lines += 1;
                    continue;
                }
            };
            let skipped = std::mem::take(&mut bad_lines);
            if std::mem::take(&mut is_cut) {
                is_noted |= noted == Some(Head { n: record.n.saturating_sub(1), hash: record.prev });
            } else if record.n != head.n + 1 + skipped {
                broken(name, line, format!("record {} follows {}: {} is missing", record.n, head.n, head.n + 1));
            } else if skipped == 0 && record.prev != head.hash {
                broken(name, line, format!("record {} does not follow the one before it", record.n));
            }
            head = Head { n: record.n, hash: record.hash };
            is_noted |= noted == Some(head);
            match record.of {
                Some(of) => drop(open.remove(&of)),
                None if record.outcome == "asked" => drop(open.insert(record.n)),
                None => {}
            }
        }
    }
    if let Some(noted) = noted.filter(|_| !is_noted) {
        let what = format!("the expected head {noted} is not on this chain, which ends with {head}: the audit log was truncated");
        broken(&directory.display().to_string(), 0, what);
    }
    match first {
        Some(first) if breaks > 1 => Err(Broken { what: format!("{}; {breaks} breaks in all", first.what), ..first }.into()),
        Some(first) => Err(first.into()),
        None => Ok(Verified { records: head.n, files: files.len() as u32, without_outcome: open.len() as u64, head }),
    }
}

/// The last file that an authentic record names as expired; 0 if none does.
fn last_expired(disk: &dyn Directory, files: &[(u32, String)], key: &[u8; 32]) -> io::Result<u32> {
    let mut last = 0;
    for (_, name) in files {
        for record in lines(disk, name)? {
            let record = record?;
            if record.action == EXPIRED && record.hash == record.hashed(key) {
                last = last.max(record.details.get("file").and_then(|number| number.parse().ok()).unwrap_or(0));
            }
        }
    }
    Ok(last)
}

/// The record of a line, if it was written with this key and not changed.
pub(super) fn authentic(line: &[u8], key: &[u8; 32]) -> Result<Record, String> {
    let json = line.strip_suffix(b"\n").ok_or("the line is truncated or too long")?;
    let record = Record::read(json).map_err(|error| format!("invalid record: {error}"))?;
    if record.hash != record.hashed(key) || record.to_line().as_bytes() != line {
        return Err(format!("record {} was modified, or written with another key", record.n));
    }
    Ok(record)
}

/// Records after a number, at most `max`; nothing is verified here. Files before the one that holds the first are left out.
///
/// # Errors
/// The disk's. A line that is no record is left out.
pub fn read(directory: &Path, after: u64, max: usize) -> io::Result<Vec<Record>> {
    read_in(&RealDisk::beside(directory)?, after, max)
}

pub(super) fn read_in(disk: &dyn Directory, after: u64, max: usize) -> io::Result<Vec<Record>> {
    let mut files = files(disk)?;
    // The newest file whose first record is not beyond what is asked for.
    let mut from = files.len();
    while from > 0 {
        from -= 1;
        let first = lines(disk, &files[from].1)?.next().transpose()?;
        if first.is_some_and(|record| record.n <= after.saturating_add(1)) {
            break;
        }
    }
    let mut records = Vec::new();
    for (_, name) in files.drain(from..) {
        for record in lines(disk, &name)? {
            if records.len() == max {
                return Ok(records);
            }
            let record = record?;
            if record.n > after {
                records.push(record);
            }
        }
    }
    Ok(records)
}

/// The records of a file, without damaged lines and one that is still being written.
pub(super) fn lines(disk: &dyn Directory, name: &str) -> io::Result<impl Iterator<Item = io::Result<Record>> + use<>> {
    let mut lines = BufReader::new(disk.reader(name, 0)?.1);
    let mut text = Vec::new();
    Ok(std::iter::from_fn(move || {
        loop {
            text.clear();
            match lines.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut text) {
                Err(error) => return Some(Err(error)),
                Ok(0) => return None,
                Ok(_) => {}
            }
            if let Some(Ok(record)) = text.strip_suffix(b"\n").map(Record::read) {
                return Some(Ok(record));
            }
        }
    }))
}

/// The files by number.
pub(super) fn files(disk: &dyn Directory) -> io::Result<Vec<(u32, String)>> {
    let numbered = |name: String| Some((name.strip_prefix("audit-")?.strip_suffix(".ndjson")?.parse().ok()?, name));
    let mut files: Vec<_> = disk.names()?.into_iter().filter_map(numbered).collect();
    files.sort();
    Ok(files)
}

/// Takes a half-written last line off the newest file and keeps it beside; gives its length.
pub(super) fn set_torn_tail_aside(disk: &dyn Directory) -> io::Result<Option<u64>> {
    let Some((number, name)) = files(disk)?.pop() else { return Ok(None) };
    let from = disk.reader(&name, 0)?.0.saturating_sub(LINE_BYTES_MAX);
    let mut tail = Vec::new();
    disk.reader(&name, from)?.1.read_to_end(&mut tail)?;
    // Sectors reach the disk in any order, so a line can have its end and still lack its start. No record holds a zero byte.
    let last_line = tail.split_inclusive(|b| *b == b'\n').next_back().unwrap_or_default();
    let whole = tail.len() - if last_line.ends_with(b"\n") && !last_line.contains(&0) { 0 } else { last_line.len() };
    let torn = &tail[whole..];
    if torn.is_empty() {
        return Ok(None);
    }
    disk.replace(&file(number).replace(".ndjson", ".torn"), torn)?;
    disk.write_tail(&name, from + whole as u64, &[])?;
    Ok(Some(torn.len() as u64))
}
