//! Keeps the index in step with the key files: at the start, in batches while keys change, and after damage.
//!
//! A start reads only the last file and those that changed behind the index. So that silent damage is still found, the [`Worker`]
//! compares one file with the index each minute.

use super::cache::Cache;
use super::files::{Files, Writer};
use super::index::{self, FileRow, Index, Kind, Row};
use super::slots::{self, FILE_SLOTS, KeysError, Slot};
use super::table::{Limits, Table};
use crate::replicated::Digests;
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tidegate_journal::Disk;

/// How often the index takes the changes of a quiet node, and one file is checked.
const PERIOD: Duration = Duration::from_secs(60);
/// The pause after the index could not be written.
const RETRY: Duration = Duration::from_secs(5);
/// Indexing this many files is slow enough to be logged.
const MANY_FILES: usize = 16;

/// The thread that keeps the index up. Dropping it updates the index a last time.
pub(super) struct Worker {
    table: Arc<Table>,
    is_closing: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

/// What the index says of all files.
struct Totals {
    files: HashMap<u32, FileRow>,
    digests: Vec<u64>,
    /// The slot after the last one that was ever used.
    end: u32,
}

/// Opens the keys of a directory.
pub(super) fn open<D: Disk>(disk: D, is_shared: bool, limits: Limits) -> Result<(Arc<Table>, Worker), KeysError> {
    let (files, mut writer) = Files::open(disk, is_shared)?;
    let wrap_hash = blake3::derive_key("tidegate key index", &files.wrap.0);
    let open_index = |directory, writer: &mut Writer| {
        let index = Index::open(directory, &wrap_hash, is_shared)?;
        let totals = catch_up(&files, &index, writer, &BTreeSet::new()).or_else(|error| {
            if !index.is_damaged() {
                return Err(error);
            }
            index.reset()?;
            catch_up(&files, &index, writer, &BTreeSet::new())
        })?;
        index.set_damaged(false);
        Ok((index, totals))
    };
    let stored = files.path().map(|directory| {
        let opened = files.keep_flags(&mut writer, || Index::discard(directory));
        (directory, opened.and_then(|()| open_index(Some(directory), &mut writer)))
    });
    let (index, totals) = match stored {
        Some((_, Ok(stored))) => stored,
        unusable => {
            if let Some((directory, Err(error))) = unusable {
                let error = error.downcast::<KeysError>().map_or_else(Ok, Err)?;
                tracing::warn!(%error, "{} cannot be used; indexing the keys in memory", directory.join(index::FILE).display());
            }
            writer.abandon_flags();
            open_index(None, &mut writer).map_err(|error| error.downcast().unwrap_or_else(KeysError::Disk))?
        }
    };
    let garbled = totals.files.values().map(|file| u64::from(file.garbled)).sum();
    if garbled > 0 && totals.files.values().all(|file| file.keys == 0) {
        return Err(KeysError::OtherWrap { keys: garbled });
    }
    let table = Arc::new(Table {
        cache: RwLock::new(Cache::new(limits.cached, limits.slots)),
        index,
        files,
        writer: Mutex::new(writer),
        upkeep: Mutex::default(),
        limits,
        suspects: Mutex::default(),
        damaged: Mutex::default(),
        wake: Default::default(),
        is_dirty: AtomicBool::new(false),
        has_failed: AtomicBool::new(false),
        has_logged: AtomicBool::new(false),
    });
    table.adopt(totals);
    table.repairing(|| table.refill_free())?;
    Ok((Arc::clone(&table), Worker::start(table)?))
}

/// Indexes the last file, the suspects and every file that changed behind the index.
fn catch_up(files: &Files, index: &Index, writer: &mut Writer, suspects: &BTreeSet<u32>) -> io::Result<Totals> {
    let (known, _) = index.summary()?;
    let last = files.count() - 1;
    let is_stale = |(file, stamp): &(u32, Option<i64>)| {
        let is_unchanged = stamp.is_some() && known.get(file).is_some_and(|known| known.stamp == *stamp);
        !is_unchanged || *file == last || suspects.contains(file) || writer.flagged().contains(file)
    };
    let stale: Vec<_> = (0..=last).map(|file| (file, files.stamp(file))).filter(is_stale).collect();
    if stale.len() >= MANY_FILES {
        tracing::info!(files = stale.len(), "indexing key files");
    }
    let mut end = 0;
    index.update(|update| {
        known.keys().filter(|file| **file > last).try_for_each(|file| update.remove_file(*file))?;
        for (file, stamp) in stale {
            let mut slots = match read_checked(files, file) {
                Ok(slots) => slots,
                Err(error) => return Ok(Err(error)),
            };
            if file == last {
                slots.truncate(slots.iter().rposition(|slot| !matches!(slot, Slot::Unused)).map_or(0, |at| at + 1));
                end = last * FILE_SLOTS + slots.len() as u32;
            }
            update.put_file(file, stamp, &slots)?;
        }
        Ok(Ok(()))
    })?;
    writer.begin_indexing();
    writer.end_indexing();
    let (files, digests) = index.summary()?;
    Ok(Totals { files, digests, end })
}

/// Reads a file, and refuses the keys of the other kind of node.
fn read_checked(files: &Files, file: u32) -> io::Result<Vec<Slot>> {
    let slots = files.read_file(file)?;
    if slots.iter().any(|slot| matches!(slot, Slot::Key(held) if held.shared.is_some() != files.is_shared)) {
        let whose = if files.is_shared { "a standalone node" } else { "a cluster node" };
        return Err(io::Error::other(KeysError::Whose { whose }));
    }
    Ok(slots)
}

impl Table {
    fn adopt(&self, Totals { files, digests, end }: Totals) {
        let damaged = files.iter().filter(|(_, file)| file.broken > 0);
        *self.damaged.lock() = damaged.map(|(number, file)| (*number, file.broken)).collect();
        let mut cache = self.cache.write();
        cache.evict_all();
        cache.count = files.values().map(|file| u64::from(file.keys)).sum::<u64>() + cache.unwritten_keys;
        cache.digests = Digests::from_buckets(digests);
        cache.end = cache.end.max(end);
    }

    /// Writes every change so far to the index, if there are at least `least`.
    pub fn update_index(&self, least: usize) -> io::Result<()> {
        if self.cache.read().backlog() < least {
            return Ok(());
        }
        let _upkeep = self.upkeep.lock();
        // An index that is half rebuilt must not be told that it has all of a file.
        self.index.check()?;
        let mut writer = self.writer.lock();
        let mut cache = self.cache.write();
        if cache.backlog() < least {
            return Ok(());
        }
        // Taken together, so that the index never knows more than the files.
        let (unwritten, (mut rows, up_to)) = (cache.take_unwritten(), cache.changed_rows());
        drop(cache);
        self.write_slots(&mut writer, &unwritten)?;
        let stamps: Vec<_> = writer.begin_indexing().into_iter().map(|file| (file, self.files.stamp(file))).collect();
        drop(writer);
        rows.sort_unstable_by_key(|row| row.slot);
        self.index.update(|update| {
            rows.iter().try_for_each(|row| update.put(row))?;
            stamps.into_iter().try_for_each(|(file, stamp)| update.stamp(file, stamp)).map(Ok)
        })?;
        self.cache.write().indexed(up_to);
        self.writer.lock().end_indexing();
        self.refill_free()
    }

    /// Makes a writer wait while the index is far behind, which bounds the cache. Call it without holding a lock.
    pub fn wait_for_index(&self) {
        // Keys are durable without the index; the worker logs its failures.
        let _updated = self.update_index(4 * self.limits.batch);
    }

    /// Takes the lowest free slots from the index. Each is read first, so that a wrong index never costs a key.
    fn refill_free(&self) -> io::Result<()> {
        let mut free = BTreeMap::new();
        for slot in self.index.free(self.limits.batch.div_ceil(4))? {
            match self.files.read_slot(slot)? {
                Slot::Unused => drop(free.insert(slot, true)),
                Slot::Destroyed => drop(free.insert(slot, false)),
                _ if self.cache.read().is_changed(slot) => {}
                _ => self.suspect(slot),
            }
        }
        let mut cache = self.cache.write();
        free.retain(|slot, _| !cache.is_changed(*slot) && *slot < cache.end);
        free.extend(cache.free.iter().filter(|(slot, _)| cache.is_changed(**slot)));
        cache.free = free;
        Ok(())
    }

    /// Rebuilds a damaged index, and indexes suspect files again. No key is written meanwhile.
    pub fn repair(&self) -> io::Result<()> {
        let _upkeep = self.upkeep.lock();
        let (suspects, is_damaged) = (std::mem::take(&mut *self.suspects.lock()), self.index.is_damaged());
        if suspects.is_empty() && !is_damaged {
            return Ok(());
        }
        let mut writer = self.writer.lock();
        if is_damaged {
            self.index.reset()?;
        }
        let before = self.damaged.lock().clone();
        self.adopt(catch_up(&self.files, &self.index, &mut writer, &suspects)?);
        if is_damaged {
            self.index.set_damaged(false);
        }
        drop(writer);
        for (file, slots) in self.damaged.lock().iter().filter(|(file, slots)| before.get(file) < Some(slots)) {
            let file = self.files.path().unwrap_or("".as_ref()).join(slots::name(*file));
            tracing::error!(
                slots,
                "{} is damaged: messages encrypted with its lost keys cannot be read; restore it",
                file.display()
            );
        }
        self.refill_free()
    }

    /// Compares a file with the index, and notes what [`Self::repair`] must do.
    pub fn check(&self, file: u32) -> io::Result<()> {
        let _upkeep = self.upkeep.lock();
        let (mut rows, slots) = (self.index.rows_of(file)?, self.files.read_file(file)?);
        for (slot, content) in (file * FILE_SLOTS..).zip(&slots) {
            let (indexed, actual) = (rows.remove(&slot), Row::of(slot, content));
            let is_beyond_end = indexed.is_none() && actual.is_some_and(|row| row.kind == Kind::Unused);
            if is_beyond_end || self.cache.read().is_changed(slot) {
                continue;
            }
            if indexed != actual {
                self.suspect(slot);
            } else if let Slot::Key(held) = content {
                let is_found = self.index.by_conversation(held.tenant, held.conversation)?.contains(&slot)
                    && (held.customer.is_none() || self.index.by_customer(held.tenant, held.customer)?.contains(&slot))
                    && held.shared.map_or(Ok(true), |mark| self.index.by_base(mark.base).map(|slots| slots.contains(&slot)))?;
                if !is_found {
                    self.index.set_damaged(true);
                    break;
                }
            }
        }
        Ok(())
    }
}

impl Worker {
    fn start(table: Arc<Table>) -> io::Result<Self> {
        let is_closing = Arc::new(AtomicBool::new(false));
        let (own_table, own_flag) = (Arc::clone(&table), Arc::clone(&is_closing));
        let thread = std::thread::Builder::new().name("key-index".into()).spawn(move || work(&own_table, &own_flag))?;
        Ok(Self { table, is_closing, thread: Some(thread) })
    }
}

fn work(table: &Table, is_closing: &AtomicBool) {
    // A random first file, so that a node that restarts often still checks them all.
    let mut checked = getrandom::u32().unwrap_or(0);
    let (mut due, mut paused_until) = (Instant::now() + PERIOD, Instant::now());
    loop {
        let mut is_woken = table.wake.0.lock();
        table.wake.1.wait_while_until(&mut is_woken, |is_woken| !*is_woken, due);
        *is_woken = false;
        drop(is_woken);
        if is_closing.load(Ordering::Acquire) {
            return;
        }
        if Instant::now() < paused_until || table.check_writable().is_err() {
            due = due.max(Instant::now() + RETRY);
            continue;
        }
        let is_due = Instant::now() >= due;
        let mut done = table.repair().and_then(|()| table.update_index(if is_due { 1 } else { table.limits.batch }));
        if is_due {
            (due, checked) = (Instant::now() + PERIOD, checked.wrapping_add(1));
            table.has_logged.store(false, Ordering::Relaxed);
            done = done.and_then(|()| table.check(checked % table.files.count())).and_then(|()| table.repair());
        }
        if let Err(error) = done {
            tracing::error!(%error, "the key index cannot be updated; will retry");
            paused_until = Instant::now() + RETRY;
            due = paused_until;
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.is_closing.store(true, Ordering::Release);
        self.table.wake();
        let _ended = self.thread.take().map(JoinHandle::join);
        if self.table.files.path().is_some() {
            // After a failure the next start reads the flagged files.
            let _updated = self.table.update_index(1);
        }
    }
}
