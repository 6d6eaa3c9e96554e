//! Files on their way between nodes: a record and what it names, part by part as they lie on the disk.
//!
//! What is sealed travels sealed. Whoever lends a file reads all of it first, and gives none that is damaged or that nobody can open any
//! more; whoever takes it writes it down as an upload is written: bytes, then record, each durable before the next.

use super::{Disk, DiskFile, FILE_HEAD, Key, Keys, PART, Store, copy_name, decode_record, key_of, name_of};
use crate::replicated::bucket_of;
use serde::{Deserialize, Serialize};
use std::io;
use std::sync::Arc;
use tidegate_model::file::{BlobError, FileHash, FileOwner};
use tidegate_model::ids::{ConversationId, TenantId};

/// Bytes of one part at most.
pub(crate) const LENT_BYTES_MAX: usize = 16 * PART;

/// Some of a file, as it is lent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Lent {
    /// The record's bytes.
    pub record: Vec<u8>,
    /// Whether what it names is sealed.
    pub is_sealed: bool,
    /// How long that is on the disk.
    pub of: u64,
    /// The next of it. Packed by one copy: that happens on the threads that also answer heartbeats.
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
}

/// A record by its name, and when it was used last.
pub type Listed = (String, u64);

/// The name of an owner's record.
pub fn record_name(hash: FileHash, owner: FileOwner) -> String {
    name_of(Key { hash, owner })
}

impl<D: Disk> Store<D> {
    /// Digests of what is here, in as many parts as a depot has.
    pub fn digests(&self) -> Vec<u64> {
        self.book.lock().digests()
    }

    /// The records of some parts, which are given in order. O(records).
    pub fn listed(&self, buckets: &[usize]) -> Vec<Listed> {
        let is_wanted = |key: &Key| buckets.binary_search(&bucket_of(&key.place())).is_ok();
        self.book.lock().durable().filter(|(key, _)| is_wanted(key)).map(|(key, used_at)| (name_of(*key), used_at)).collect()
    }

    /// The record that is meant by a name which may leave the conversation open.
    pub fn which(&self, record: &str) -> Option<String> {
        let key = key_of(record)?;
        let book = self.book.lock();
        let found = if key.owner.conversation.is_none() { book.any_of(key.hash, key.owner) } else { Some(key) };
        found.filter(|key| book.holds(key)).map(name_of)
    }

    /// Some record of an address, of whose conversation ever.
    pub fn any(&self, hash: FileHash) -> Option<String> {
        self.book.lock().first(hash).map(name_of)
    }

    /// Whether this record should come here: it is not here, and stands in a transcript or may yet.
    pub fn is_wanted(&self, (record, used_at): &Listed, stands: impl FnOnce(TenantId, ConversationId, FileHash) -> bool) -> bool {
        let Some(key) = key_of(record).filter(|key| !self.book.lock().has(*key)) else { return false };
        let is_young = used_at.saturating_add(self.limits.grace.0) > (self.clock)();
        is_young || stands(key.owner.tenant, key.owner.conversation, key.hash)
    }

    /// The next part of a file behind `at` bytes; nothing when it is not here, is damaged or cannot be opened any more.
    pub fn lend(&self, record: &str, at: u64) -> Option<Lent> {
        let key = key_of(record).filter(|key| self.book.lock().holds(key))?;
        let is_sealed = self.copies.lock().contains(&key.copy());
        let name = if is_sealed { copy_name(key.copy()) } else { key.hash.to_string() };
        if at == 0 && !self.is_usable_stub(&name) {
            self.checked(&name, key.hash).ok()?;
        }
        let record = self.disk.open(record).and_then(|file| {
            let mut bytes = vec![0; file.len()?.min(super::RECORD_BYTES_MAX as u64) as usize];
            let read = file.read_full_at(&mut bytes, 0)?;
            bytes.truncate(read);
            Ok(bytes)
        });
        let file = self.disk.open(&name).ok()?;
        let of = file.len().ok()?;
        let mut bytes = vec![0; of.saturating_sub(at).min(LENT_BYTES_MAX as u64) as usize];
        let read = file.read_full_at(&mut bytes, at).ok()?;
        (read == bytes.len()).then_some(Lent { record: record.ok()?, is_sealed, of, bytes })
    }

    /// Removes the files of conversations whose keys were destroyed while nobody looked after files here. One read a file.
    ///
    /// # Errors
    /// What the disk says; what was removed before stays removed.
    pub fn forget_erased(&self) -> io::Result<()> {
        let Some(keys) = &self.keys else { return Ok(()) };
        let copies: Vec<_> = self.copies.lock().iter().copied().collect();
        for copy in copies {
            let mut head = [0; FILE_HEAD];
            let read = self.disk.open(&copy_name(copy)).and_then(|file| file.read_full_at(&mut head, 0));
            if read.is_ok_and(|read| read == FILE_HEAD) && keys.is_erased(&head) {
                self.forget(copy.1, &[copy.2])?;
            }
        }
        Ok(())
    }

    /// Takes a file that another node has: `next` gives what lies behind so many bytes. What was here of it is replaced.
    ///
    /// # Errors
    /// [`BlobError::Unknown`] when the other node breaks off or gives something else than was asked for; or of the disk.
    pub fn take(self: &Arc<Self>, record: &str, next: &mut dyn FnMut(u64) -> Option<Lent>) -> Result<(), BlobError> {
        if self.has_failed() {
            return Err(BlobError::Failed);
        }
        let key = key_of(record).ok_or(BlobError::Unknown)?;
        let first = next(0).ok_or(BlobError::Unknown)?;
        let (facts, at) = decode_record(&first.record).filter(|(facts, _)| facts.hash == key.hash).ok_or(BlobError::Unknown)?;
        // Whoever was away may have what was erased meanwhile.
        let opens = |keys: &Keys| first.bytes.first_chunk().is_some_and(|head| keys.file(head).is_some());
        if first.is_sealed && !self.keys.as_ref().is_some_and(opens) {
            return Err(BlobError::Unknown);
        }
        let temporary = Temporary { store: self, name: self.temporary() };
        let file = self.disk.create(&temporary.name).map_err(|error| self.fault("creating a temporary file", &error))?;
        let (whole, mut written, mut part) = (first.of, 0, first.bytes);
        while written < whole {
            if part.is_empty() || written + part.len() as u64 > whole {
                return Err(BlobError::Unknown);
            }
            file.write_all_at(&part, written).map_err(|error| self.fault("writing a temporary file", &error))?;
            written += part.len() as u64;
            if written < whole {
                part = next(written).ok_or(BlobError::Unknown)?.bytes;
            }
        }
        file.sync_data().map_err(|error| self.sync_fault("a blob", &error))?;
        let blob = if first.is_sealed { copy_name(key.copy()) } else { key.hash.to_string() };
        {
            let mut book = self.book.lock();
            self.disk.rename(&temporary.name, &blob).map_err(|error| self.fault("renaming a blob", &error))?;
            self.note_blob(&blob, key.owner);
            book.pend(key, facts.bytes);
        }
        let done = self.write_record(key, &first.record);
        let mut book = self.book.lock();
        // As old as it is: what is swept everywhere else must not grow young on its way.
        if book.unpend(key, done.is_ok(), at) {
            book.spent(key.owner, facts.bytes, at, (self.clock)());
        }
        done
    }
}

/// Removes what was left behind.
struct Temporary<'a, D: Disk> {
    store: &'a Store<D>,
    name: String,
}

impl<D: Disk> Drop for Temporary<'_, D> {
    fn drop(&mut self) {
        // It has another name by now, or is swept at the next start.
        let _ = self.store.disk.remove(&self.name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::blobs::BlobLimits;
    use std::sync::atomic::{AtomicU64, Ordering};
    use tidegate_journal::FaultyDisk;
    use tidegate_model::file::Uploader;

    const OWNER: FileOwner = FileOwner { tenant: TenantId(1), conversation: ConversationId(7), by: Uploader::Customer };
    const LONG: usize = 2 * LENT_BYTES_MAX + 77;

    type Next<'a> = &'a dyn Fn(u64) -> Option<Lent>;

    struct Node {
        disk: FaultyDisk,
        store: Arc<Store<FaultyDisk>>,
        now: Arc<AtomicU64>,
    }

    impl Node {
        fn new(seed: u64) -> Self {
            let (disk, now) = (FaultyDisk::new(seed), Arc::new(AtomicU64::new(1_000_000_000)));
            Self { store: Self::open(&disk, &now), disk, now }
        }

        fn open(disk: &FaultyDisk, now: &Arc<AtomicU64>) -> Arc<Store<FaultyDisk>> {
            let now = Arc::clone(now);
            let clock = Arc::new(move || now.load(Ordering::Relaxed));
            Store::open(disk.clone(), BlobLimits::default(), clock).expect("the disk is well").0
        }

        fn bring(&self, bytes: &[u8]) -> FileHash {
            let mut upload = self.store.begin(OWNER, None).expect("room");
            upload.write(bytes).expect("written");
            upload.finish("text/plain".into(), "a.txt".into()).expect("durable").hash
        }

        fn read(&self, hash: FileHash) -> Result<Vec<u8>, BlobError> {
            let (mut reading, mut all) = (self.store.read(hash)?, Vec::new());
            loop {
                let part = reading.part()?;
                if part.is_empty() {
                    return Ok(all);
                }
                all.extend(part);
            }
        }
    }

    #[test]
    fn a_file_is_taken_whole_and_durably_or_not_at_all() {
        let (from, to) = (Node::new(1), Node::new(2));
        let bytes: Vec<u8> = (0..LONG).map(|at| (at * 31 % 251) as u8).collect();
        let hash = from.bring(&bytes);
        let record = record_name(hash, OWNER);
        let other = record_name(from.bring(b"another"), OWNER);
        let spoilt: [(&str, Next<'_>); 5] = [
            ("broken off", &|at| from.store.lend(&record, at).filter(|_| at == 0)),
            ("nothing more, and no end", &|at| {
                from.store.lend(&record, at).map(|part| if at > 0 { Lent { bytes: Vec::new(), ..part } } else { part })
            }),
            ("more than it should be", &|at| from.store.lend(&record, at).map(|part| Lent { of: part.of - 1, ..part })),
            ("another file", &|at| from.store.lend(&other, at)),
            ("a record that is none", &|at| from.store.lend(&record, at).map(|part| Lent { record: vec![1; 70], ..part })),
        ];
        for (what, next) in spoilt {
            assert_eq!(to.store.take(&record, &mut |at| next(at)), Err(BlobError::Unknown), "{what}");
            assert_eq!((to.store.size(), to.disk.list().expect("names")), ((0, 0), Vec::new()), "{what}: nothing is left of it");
        }
        to.store.take(&record, &mut |at| from.store.lend(&record, at)).expect("taken");
        to.disk.power_cut(3);
        let to = Node { store: Node::open(&to.disk, &to.now), ..to };
        assert_eq!(to.read(hash), Ok(bytes));
        assert_eq!(to.store.granted(OWNER, hash).map(|facts| facts.name), Ok("a.txt".to_owned()));
        assert_eq!(
            to.store.which(&record_name(hash, FileOwner { conversation: ConversationId::NONE, ..OWNER })),
            Some(record.clone())
        );
        let differ = |a: &Node, b: &Node| a.store.digests().iter().zip(b.store.digests()).filter(|(a, b)| **a != *b).count();
        assert_eq!(differ(&from, &to), 1, "the other file alone");
        // Taken again it is the same file, charged once.
        let size = to.store.size();
        to.store.take(&record, &mut |at| from.store.lend(&record, at)).expect("taken again");
        assert_eq!(to.store.size(), size);
    }

    #[test]
    fn what_is_damaged_is_not_lent_and_what_was_swept_does_not_come_back() {
        let (from, to) = (Node::new(1), Node::new(2));
        let record = record_name(from.bring(b"said and gone"), OWNER);
        let listed = from.store.listed(&(0..crate::replicated::BUCKETS).collect::<Vec<_>>()).pop().expect("one");
        assert_eq!(listed.0, record);
        assert!(to.store.is_wanted(&listed, |_, _, _| false), "it may be named yet");
        to.now.fetch_add(BlobLimits::default().grace.0, Ordering::Relaxed);
        assert!(!to.store.is_wanted(&listed, |_, _, _| false), "nothing names it");
        assert!(to.store.is_wanted(&listed, |_, _, _| true));
        to.store.take(&record, &mut |at| from.store.lend(&record, at)).expect("taken");
        assert!(!to.store.is_wanted(&listed, |_, _, _| true), "it is here");
        let swept = to.store.sweep(&Default::default()).expect("swept");
        assert_eq!((swept.records, swept.blobs), (1, 1), "as old as it was");
        let hash = key_of(&record).expect("a record").hash;
        let file = from.disk.open(&hash.to_string()).expect("the blob");
        file.write_all_at(b"S", 0).expect("damaged");
        assert_eq!(from.store.lend(&record, 0), None);
    }
}
