//! Files on their way into a backup or out of one: copied, hashed, and brought to the disk a little at a time.
//!
//! It refuses to know what is copied, and in which order.

use anyhow::Context;
use indicatif::ProgressBar;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

/// Bytes after which a long file is synced: one long flush at the end would hold up the log of a node on the same disk.
const SYNC_BYTES: u64 = 16 << 20;
/// Bytes that are read at a time.
const PIECE: usize = 1 << 20;
/// Bytes that a disk writes whole or not at all.
const SECTOR: usize = 512;

/// Where bytes go while they are counted and hashed.
pub(super) fn pour(from: &mut impl Read, to: &mut impl Sink, bar: &ProgressBar) -> io::Result<(u64, String)> {
    let mut hasher = blake3::Hasher::new();
    let mut piece = vec![0; PIECE];
    let (mut bytes, mut synced) = (0, 0);
    loop {
        let count = match from.read(&mut piece) {
            Ok(0) => break,
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        to.put(&piece[..count])?;
        hasher.update(&piece[..count]);
        bytes += count as u64;
        bar.inc(count as u64);
        if bytes - synced >= SYNC_BYTES {
            to.settle()?;
            synced = bytes;
        }
    }
    Ok((bytes, hasher.finalize().to_string()))
}

/// A file that is written, or nothing at all where bytes are only checked.
pub(super) trait Sink {
    fn put(&mut self, bytes: &[u8]) -> io::Result<()>;
    fn settle(&mut self) -> io::Result<()>;
}

impl Sink for File {
    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write_all(bytes)
    }

    fn settle(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}

impl Sink for io::Sink {
    fn put(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn settle(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A new file for its owner's eyes alone, with the directories that lead to it.
pub(super) fn create(path: &Path) -> anyhow::Result<File> {
    if let Some(parent) = path.parent() {
        directory(parent)?;
    }
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.with_context(|| format!("{} cannot be written", path.display()))
}

/// A directory for its owner's eyes alone; one that is there stays as it is.
pub(super) fn directory(path: &Path) -> anyhow::Result<()> {
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(path);
    made.with_context(|| format!("{} cannot be created", path.display()))
}

/// A file whose parts are overwritten in their places, each within a sector: every sector is what it was at some moment of the reading.
pub(super) fn settled(mut read: impl FnMut() -> io::Result<Vec<u8>>) -> io::Result<Vec<u8>> {
    let mut known = read()?;
    let mut open: Vec<usize> = (0..known.len()).step_by(SECTOR).collect();
    while !open.is_empty() {
        let next = read()?;
        if next.len() != known.len() {
            open = (0..next.len()).step_by(SECTOR).collect();
            known = next;
            continue;
        }
        // Read twice alike, a sector was not half written.
        open.retain(|at| {
            let sector = *at..(at + SECTOR).min(known.len());
            let differs = known[sector.clone()] != next[sector.clone()];
            known[sector.clone()].copy_from_slice(&next[sector]);
            differs
        });
    }
    Ok(known)
}

/// Has everything on a directory's file system reach the disk, names included.
pub(super) fn sync(dir: &Path) -> anyhow::Result<()> {
    let synced = File::open(dir).and_then(|dir| Ok(rustix::fs::syncfs(&dir)?));
    synced.with_context(|| format!("{} cannot be synced to disk", dir.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sector_that_is_just_being_written_is_read_until_it_holds_still() {
        let mut reads = 0;
        let read = settled(|| {
            reads += 1;
            let mut bytes = vec![1; 3 * SECTOR];
            // The second sector is written in the first two reads, and the last changes with every read from the third on.
            bytes[SECTOR..SECTOR + 9].fill(reads.min(3));
            bytes[3 * SECTOR - 1] = if reads > 2 { reads } else { 1 };
            Ok(bytes)
        });
        let read = read.expect("read");
        assert_eq!((reads, read[SECTOR], read[3 * SECTOR - 1]), (4, 3, 1));
    }

    #[test]
    fn what_is_poured_is_whole_and_hashed() {
        let dir = tempfile::tempdir().expect("a directory");
        let bytes: Vec<u8> = (0..PIECE * 2 + 77).map(|at| (at % 251) as u8).collect();
        let path = dir.path().join("a/b");
        let (count, hash) = pour(&mut &bytes[..], &mut create(&path).expect("made"), &ProgressBar::hidden()).expect("poured");
        assert_eq!((count, hash), (bytes.len() as u64, blake3::hash(&bytes).to_string()));
        assert_eq!(fs::read(&path).expect("read"), bytes);
        assert!(create(&path).is_err(), "nothing is overwritten");
    }
}
