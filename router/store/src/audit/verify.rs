//! Checks a chain from its first record to its end: numbers, links, hashes, files, and a head that somebody noted.
//!
//! It reads only. O(records), one line in memory. It refuses to know what acts mean; acts without an outcome are counted, as
//! a crash leaves them.

use super::record::{Head, Record, file};
use crate::files::Directory;
use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use tidegate_journal::RealDisk;

/// Longest line that is read; a record is far shorter.
const LINE_BYTES_MAX: u64 = 256 << 10;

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

pub(super) fn verify_in(
    disk: &dyn Directory,
    directory: &Path,
    key: &[u8; 32],
    noted: Option<Head>,
) -> Result<Verified, VerifyError> {
    let files = files(disk)?;
    let mut head = Head::default();
    let mut open = BTreeSet::new();
    let mut is_noted = noted.is_none_or(|noted| noted == head);
    for (index, (number, name)) in files.iter().enumerate() {
        let broken = |line: u64, what: String| Broken { file: name.clone(), line, what };
        if *number as usize != index + 1 {
            return Err(broken(0, format!("file {} is missing", index + 1)).into());
        }
        let mut lines = BufReader::new(disk.reader(name, 0)?.1);
        let mut text = Vec::new();
        for line in 1.. {
            text.clear();
            lines.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut text)?;
            if text.is_empty() {
                break;
            }
            let Some(json) = text.strip_suffix(b"\n") else {
                return Err(broken(line, "the line is truncated or too long".into()).into());
            };
            let record: Record = Record::read(json).map_err(|error| broken(line, format!("invalid record: {error}")))?;
            if record.n != head.n + 1 {
                return Err(broken(line, format!("record {} follows {}: {} is missing", record.n, head.n, head.n + 1)).into());
            }
            if record.prev != head.hash {
                return Err(broken(line, format!("record {} does not follow the one before it", record.n)).into());
            }
            if record.hash != record.hashed(key) || record.to_line().as_bytes() != text {
                return Err(broken(line, format!("record {} was modified, or written with another key", record.n)).into());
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
        return Err(Broken { file: directory.display().to_string(), line: 0, what }.into());
    }
    Ok(Verified { records: head.n, files: files.len() as u32, without_outcome: open.len() as u64, head })
}

/// Records after a number, at most `max`; nothing is verified here. Files before the one that holds the first are left out.
///
/// # Errors
/// The disk's, and a line that is no record.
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

/// The records of a file; a line without an end is still being written and ends the reading.
fn lines(disk: &dyn Directory, name: &str) -> io::Result<impl Iterator<Item = io::Result<Record>> + use<>> {
    let mut lines = BufReader::new(disk.reader(name, 0)?.1);
    let mut text = Vec::new();
    Ok(std::iter::from_fn(move || {
        text.clear();
        match lines.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut text) {
            Err(error) => Some(Err(error)),
            Ok(_) => text.strip_suffix(b"\n").map(|json| Record::read(json).map_err(io::Error::from)),
        }
    }))
}

/// The files by number.
fn files(disk: &dyn Directory) -> io::Result<Vec<(u32, String)>> {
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
