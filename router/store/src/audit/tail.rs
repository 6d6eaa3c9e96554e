//! Finds where the chain goes on, from the end of the log alone, so that a start does not grow with the log.

use super::VerifyError;
use super::record::{Head, Record};
use super::verify::{Broken, LINE_BYTES_MAX, authentic, files};
use crate::files::Directory;
use std::io::Read;

/// How much of a file's end is checked.
const TAIL_BYTES: u64 = 2 * LINE_BYTES_MAX;

/// The end of an audit log.
#[derive(Default)]
pub(super) struct Tail {
    /// The number of the newest file, if there is one.
    pub file: Option<u32>,
    /// The hash of the newest intact record. The number also counts the damaged lines after it, so that none is used twice.
    pub head: Head,
    /// A file with a damaged line, and what is wrong with it.
    pub damage: Option<(String, String)>,
    /// Damaged lines after the newest intact record.
    pub lost: u64,
}

/// Fails if several records are well-formed and none is authentic: then the key is wrong, and writing on would mix two chains.
pub(super) fn read(disk: &dyn Directory, key: &[u8; 32]) -> Result<Tail, VerifyError> {
    let files = files(disk)?;
    let mut tail = Tail { file: files.last().map(|(number, _)| *number), ..Tail::default() };
    let mut foreign = 0;
    for (_, name) in files.iter().rev() {
        let from = disk.reader(name, 0)?.0.saturating_sub(TAIL_BYTES);
        let mut bytes = Vec::new();
        disk.reader(name, from)?.1.read_to_end(&mut bytes)?;
        let lines: Vec<_> = bytes.split_inclusive(|byte| *byte == b'\n').skip(usize::from(from > 0)).collect();
        let mut newest = None;
        for line in lines.into_iter().rev() {
            match authentic(line, key) {
                Ok(record) => newest = newest.or(Some(Head { n: record.n + tail.lost, hash: record.hash })),
                Err(what) => {
                    tail.lost += u64::from(newest.is_none());
                    foreign += u64::from(Record::read(line.trim_ascii_end()).is_ok());
                    tail.damage = Some((name.clone(), what));
                }
            }
        }
        if let Some(head) = newest {
            return Ok(Tail { head, ..tail });
        }
    }
    match tail.damage {
        Some((file, what)) if foreign > 1 => Err(Broken { file, line: 0, what }.into()),
        _ => Ok(Tail { head: Head { n: tail.lost, ..Head::default() }, ..tail }),
    }
}
