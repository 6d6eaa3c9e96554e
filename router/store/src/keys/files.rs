//! The key files of a directory: reading and writing slots with a bounded number of open files.
//!
//! [`Files`] reads from any thread; writing also needs the one [`Writer`]. So that a start can tell which files the index is behind,
//! a file is flagged in [`PENDING`] before it is written, and its modification time is recorded when the index has caught up. The time
//! alone would reveal a restored file, but a power cut may keep a write and lose its time.

use super::form::Secret;
use super::slots::{self, CONTINUED, FILE_BYTES, FILE_SLOTS, KeysError, SLOT_BYTES, Slot, TRAILER, name};
use super::upgrade;
use parking_lot::Mutex;
use std::any::Any;
use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use tidegate_journal::{Disk, DiskFile, RealDisk};
use tidegate_model::name::mix;

/// One byte for each key file: not zero while the file may be ahead of the index.
pub(super) const PENDING: &str = "key-index.pending";
/// [`PENDING`] grows in whole blocks of the file system.
const BLOCK_BYTES: usize = 4_096;
/// Key files that are kept open.
const OPEN_MAX: usize = 16;

type Handle = Arc<dyn DiskFile>;

/// What [`Files`] needs of a [`Disk`], without its type.
trait Directory: Send + Sync {
    fn open_file(&self, name: &str) -> io::Result<Handle>;
    fn create_file(&self, name: &str) -> io::Result<Handle>;
    fn add_key_file(&self, file: u32, is_shared: bool) -> io::Result<()>;
}

impl<D: Disk> Directory for D {
    fn open_file(&self, name: &str) -> io::Result<Handle> {
        Ok(Arc::new(self.open(name)?))
    }

    fn create_file(&self, name: &str) -> io::Result<Handle> {
        Ok(Arc::new(self.create(name)?))
    }

    fn add_key_file(&self, file: u32, is_shared: bool) -> io::Result<()> {
        slots::add_file(self, file, is_shared)
    }
}

pub(super) struct Files {
    disk: Box<dyn Directory>,
    /// Where the directory is in the file system; none for a simulated disk.
    path: Option<PathBuf>,
    pub wrap: Secret,
    pub is_shared: bool,
    count: AtomicU32,
    /// The most recently used first.
    open: Mutex<VecDeque<(u32, Handle)>>,
}

/// The right to write slots.
#[derive(Default)]
pub(super) struct Writer {
    /// Files that lack the trailer they should have.
    unmarked: BTreeSet<u32>,
    /// Files written since the index last took its changes.
    touched: BTreeSet<u32>,
    /// Files that may be ahead of the index.
    flagged: BTreeSet<u32>,
    /// [`PENDING`]; none while the index is in memory.
    pending: Option<Handle>,
}

impl Files {
    /// Opens a directory of keys, and makes what a new one needs. It reads no slot.
    pub fn open<D: Disk>(disk: D, is_shared: bool) -> Result<(Self, Writer), KeysError> {
        let wrap = slots::open_wrap(&disk, is_shared)?;
        let lengths = slots::lengths(&disk)?;
        let count = lengths.len() as u32;
        let is_unmarked = |(file, length): &(u32, u64)| *length < FILE_BYTES + trailer(*file, count).len() as u64;
        let unmarked = (0..).zip(lengths).filter(is_unmarked).map(|(file, _)| file).collect();
        let path = (&disk as &dyn Any).downcast_ref::<RealDisk>().map(|disk| disk.directory().to_owned());
        let files = Self { disk: Box::new(disk), path, wrap, is_shared, count: AtomicU32::new(count), open: Mutex::default() };
        Ok((files, Writer { unmarked, ..Writer::default() }))
    }

    pub fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    pub fn count(&self) -> u32 {
        self.count.load(Ordering::Acquire)
    }

    /// A number that changes when a file does; none where that cannot be known.
    pub fn stamp(&self, file: u32) -> Option<i64> {
        let facts = std::fs::metadata(self.path()?.join(name(file))).ok()?;
        Some(mix(mix(mix(facts.mtime() as u64) ^ facts.mtime_nsec() as u64) ^ facts.len()) as i64)
    }

    fn handle(&self, file: u32) -> io::Result<Handle> {
        let mut open = self.open.lock();
        let known = open.iter().position(|(number, _)| *number == file).and_then(|at| open.remove(at));
        open.truncate(OPEN_MAX - 1);
        let handle = known.map_or_else(|| self.disk.open_file(&name(file)), |(_, handle)| Ok(handle))?;
        open.push_front((file, Arc::clone(&handle)));
        Ok(handle)
    }

    pub fn read_slot(&self, slot: u32) -> io::Result<Slot> {
        if slot / FILE_SLOTS >= self.count() {
            return Ok(Slot::Unused);
        }
        let (file, mut bytes) = (self.handle(slot / FILE_SLOTS)?, [0; SLOT_BYTES]);
        let length = file.len()?;
        slots::read_bytes(&*file, &mut bytes, offset(slot))?;
        Ok(Slot::of(&bytes, slot, &self.wrap, self.is_shared, length))
    }

    pub fn read_file(&self, file: u32) -> io::Result<Vec<Slot>> {
        slots::read_file(&*self.handle(file)?, file, &self.wrap, self.is_shared)
    }

    /// Writes slots in their places; they are durable when this returns.
    pub fn write(&self, writer: &mut Writer, slots: &mut [(u32, [u8; SLOT_BYTES])]) -> io::Result<()> {
        slots.sort_unstable_by_key(|(slot, _)| *slot);
        while slots.last().is_some_and(|(slot, _)| slot / FILE_SLOTS >= self.count()) {
            let file = self.count();
            self.disk.add_key_file(file, self.is_shared)?;
            self.count.store(file + 1, Ordering::Release);
            writer.unmarked.insert(file - 1);
        }
        let unmarked = std::mem::take(&mut writer.unmarked);
        writer.flag(unmarked.iter().copied().chain(slots.iter().map(|(slot, _)| slot / FILE_SLOTS)))?;
        // No key goes into a file before the one in front of it says that it exists.
        unmarked.into_iter().try_for_each(|file| self.mark(file))?;
        for of_file in slots.chunk_by(|one, next| one.0 / FILE_SLOTS == next.0 / FILE_SLOTS) {
            let file = self.handle(of_file[0].0 / FILE_SLOTS)?;
            for run in of_file.chunk_by(|one, next| one.0 + 1 == next.0) {
                let bytes: Vec<_> = run.iter().map(|(_, bytes)| *bytes).collect();
                file.write_all_at(bytes.as_flattened(), offset(run[0].0))?;
            }
            file.sync_data()?;
        }
        Ok(())
    }

    /// Gives a file its trailer, which also converts one of the first format. Every step may be cut and repeated.
    fn mark(&self, number: u32) -> io::Result<()> {
        let file = self.handle(number)?;
        if file.len()? <= FILE_BYTES {
            upgrade::mark_erased_slots(&*file, self.is_shared)?;
        }
        file.write_all_at(&trailer(number, self.count()), FILE_BYTES)?;
        file.sync_data()
    }

    /// Reads [`PENDING`] and keeps it from now on. If it is missing, `discard_index` runs before it is created.
    pub fn keep_flags(&self, writer: &mut Writer, discard_index: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let pending = match self.disk.open_file(PENDING) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                discard_index()?;
                self.disk.create_file(PENDING)?
            }
            pending => pending?,
        };
        let mut flags = vec![0; (self.count() as usize + 1).next_multiple_of(BLOCK_BYTES)];
        let read = pending.read_full_at(&mut flags, 0)?;
        // Written ahead, so that setting a flag needs no room on a full disk.
        pending.write_all_at(&flags[read..], read as u64)?;
        flags.truncate(self.count() as usize);
        writer.flagged = (0..).zip(flags).filter(|(_, flag)| *flag != 0).map(|(file, _)| file).collect();
        writer.pending = Some(pending);
        Ok(())
    }
}

impl Writer {
    fn flag(&mut self, files: impl Iterator<Item = u32>) -> io::Result<()> {
        let new: Vec<u32> = files.filter(|file| self.touched.insert(*file) && self.flagged.insert(*file)).collect();
        let Some(pending) = self.pending.as_ref().filter(|_| !new.is_empty()) else { return Ok(()) };
        new.into_iter().try_for_each(|file| pending.write_all_at(&[1], file.into()))?;
        pending.sync_data()
    }

    pub fn flagged(&self) -> &BTreeSet<u32> {
        &self.flagged
    }

    /// The index is about to take every change so far. Returns the files that it is behind.
    pub fn begin_indexing(&mut self) -> Vec<u32> {
        self.touched.clear();
        self.flagged.iter().copied().collect()
    }

    /// The index has durably taken those changes.
    pub fn end_indexing(&mut self) {
        for file in self.flagged.extract_if(.., |file| !self.touched.contains(file)) {
            // A flag that stays set only makes the next start read its file.
            let _cleared = self.pending.as_ref().map(|pending| pending.write_all_at(&[0], file.into()));
        }
    }

    /// Leaves [`PENDING`] alone: the index beside it is not kept up.
    pub fn abandon_flags(&mut self) {
        self.pending = None;
    }
}

fn trailer(file: u32, count: u32) -> Vec<u8> {
    [TRAILER, if file + 1 < count { CONTINUED } else { b"" }].concat()
}

fn offset(slot: u32) -> u64 {
    u64::from(slot % FILE_SLOTS) * SLOT_BYTES as u64
}
