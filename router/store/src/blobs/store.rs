//! The store: bytes in under their hash, durable before anybody is told; bytes out only as they went in.
//!
//! ```text
//! tmp-<n>                                        being written; gone at the next start
//! <64 hex>                                       a blob: exactly the bytes of its BLAKE3 hash
//! <64 hex>.<tenant>.<conversation>               the same, sealed under the key of a conversation (`crate::keys`), of which each has its own
//! <64 hex>.<tenant>.<conversation>.<seat or 0>   a record: this owner brought that blob, as what, named how, when
//! <64 hex>.<tenant>.<conversation>.draft         the record of a draft (`drafts`)
//! ```
//!
//! A sealed blob may move to object storage, and then leaves a stub under its name (`bucket`).
//!
//! An upload is written to a temporary, hashed on the way, synced, renamed to its address; then its record is written, synced
//! and renamed, and the directory synced. Only then is the uploader answered. The same bytes again replace the blob by an equal
//! one, which also mends a damaged one. A store with keys seals what comes in, names included, and still reads what came before. After a sync that failed nothing is taken until the next start. Everything here blocks;
//! it runs on any [`Disk`], so that tests cut its power at every step. It refuses to know tokio and transcripts.

pub(crate) mod bucket;
mod copies;
pub(crate) mod drafts;

pub use bucket::offload_blob;
pub use bucket::{BlobObject, Bucket, Tenancy, attach_bucket, blobs_to_offload, bucket_backlog, delete_object, objects_to_delete};
pub use copies::{Lent, Listed, record_name};
pub use drafts::{discard_drafts, drafts};

use super::BlobLimits;
use super::tree::TEMPORARY;
use super::usage::{Book, Key, Reserved, charge};
use crate::keys::{FILE_HEAD, FileKey, Keys, PART, SEALED_PART, opened_length};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tidegate_journal::{Disk, DiskFile};
use tidegate_model::file::{BlobError, FileFacts, FileHash, FileOwner, FileRef, Uploader};
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::time::Millis;

/// Version of records.
const RECORD: u8 = 1;
/// Bytes of a record's checksum.
const SUM: usize = 16;
/// Longest record.
const RECORD_BYTES_MAX: usize = 1 + 8 + tidegate_model::file::FILE_REF_BYTES_MAX + SUM;

/// Wall-clock milliseconds since the Unix epoch.
pub type Clock = Arc<dyn Fn() -> u64 + Send + Sync>;

/// Where a file of a transcript stands.
pub type Reference = (TenantId, ConversationId, FileHash);

/// See the module head.
pub struct Store<D: Disk> {
    disk: D,
    limits: BlobLimits,
    clock: Clock,
    book: Mutex<Book>,
    keys: Option<Keys>,
    /// Sealed blobs that are here.
    copies: Mutex<BTreeSet<(FileHash, TenantId, ConversationId)>>,
    offloading: bucket::Offloading,
    failed: AtomicBool,
    next: AtomicU64,
}

/// What the start found.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Opened {
    /// Records.
    pub records: u64,
    /// Temporaries that were removed.
    pub temporaries: u64,
    /// Records that could not be read, or whose blob is gone.
    pub broken: u64,
}

/// What a sweep removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Swept {
    /// Records that no transcript needs and nobody used for the grace time.
    pub records: u64,
    /// Blobs of no record and no transcript.
    pub blobs: u64,
}

/// An upload under way; dropping it removes what was written.
pub struct Upload<D: Disk> {
    store: Arc<Store<D>>,
    owner: FileOwner,
    file: D::File,
    temporary: Option<String>,
    reserved: Option<Reserved>,
    announced: Option<u64>,
    limit: u64,
    hasher: blake3::Hasher,
    written: u64,
    sealing: Option<Sealing>,
}

/// What is sealed part by part: the last one is known at the end only, so the newest bytes wait.
struct Sealing {
    key: FileKey,
    part: u64,
    waiting: Vec<u8>,
    /// Bytes in the file.
    at: u64,
}

/// A checked blob, being read.
pub struct Reading<D: Disk> {
    file: D::File,
    hash: FileHash,
    hasher: blake3::Hasher,
    bytes: u64,
    at: u64,
    key: Option<FileKey>,
}

impl<D: Disk> Store<D> {
    /// Opens a store: temporaries go, records are read. O(files).
    ///
    /// # Errors
    /// What the disk says.
    pub fn open(disk: D, limits: BlobLimits, clock: Clock) -> io::Result<(Arc<Self>, Opened)> {
        Self::sealed(disk, limits, clock, None)
    }

    /// As [`Self::open`]; with keys everything that comes is sealed under that of its conversation.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn sealed(disk: D, limits: BlobLimits, clock: Clock, keys: Option<Keys>) -> io::Result<(Arc<Self>, Opened)> {
        let now = clock();
        let (mut book, mut opened) = (Book::default(), Opened::default());
        let names = disk.list()?;
        let copies: BTreeSet<_> = names.iter().filter_map(|name| copy_of(name)).collect();
        for name in &names {
            if name.starts_with(TEMPORARY) {
                disk.remove(name)?;
                opened.temporaries += 1;
                continue;
            }
            let Some(key) = key_of(name) else { continue };
            let blob = key.hash.to_string();
            match read_record(&disk, name, key) {
                Some((facts, at)) if copies.contains(&key.copy()) || names.binary_search(&blob).is_ok() => {
                    book.found(key, facts.bytes, at.min(now), now);
                    opened.records += 1;
                }
                _ => {
                    tracing::warn!(record = name, "a file's record is damaged or its content is missing");
                    opened.broken += 1;
                }
            }
        }
        let (book, copies) = (Mutex::new(book), Mutex::new(copies));
        let (failed, next) = (AtomicBool::new(false), AtomicU64::new(0));
        let offloading = bucket::Offloading::new(&names, now);
        Ok((Arc::new(Self { disk, limits, clock, book, keys, copies, offloading, failed, next }), opened))
    }

    /// Gives a tenant another file quota than the store's own. Files that it has already stay.
    pub fn set_quota(&self, tenant: TenantId, bytes: Option<u64>) {
        let quotas = &mut self.book.lock().quotas;
        quotas.remove(&tenant);
        quotas.extend(bytes.map(|bytes| (tenant, bytes)));
    }

    /// The limits.
    pub fn limits(&self) -> &BlobLimits {
        &self.limits
    }

    /// Whether a sync has failed: nothing is taken any more.
    pub fn has_failed(&self) -> bool {
        self.failed.load(Ordering::Acquire)
    }

    /// Records, and bytes that tenants are charged.
    pub fn size(&self) -> (u64, u64) {
        self.book.lock().size()
    }

    /// The sealed blobs of an address.
    fn copies_of(&self, hash: FileHash) -> Vec<String> {
        let copies = self.copies.lock();
        let all = copies.range((hash, TenantId(0), ConversationId(0))..).take_while(|(of, ..)| *of == hash);
        all.map(|copy| copy_name(*copy)).collect()
    }

    fn temporary(&self) -> String {
        format!("{TEMPORARY}{}", self.next.fetch_add(1, Ordering::Relaxed))
    }

    fn fault(&self, what: &'static str, error: &io::Error) -> BlobError {
        if is_full(error) {
            return BlobError::DiskFull;
        }
        tracing::error!(what, %error, "the attachment disk failed");
        BlobError::Failed
    }

    /// A sync that failed is final.
    fn sync_fault(&self, what: &'static str, error: &io::Error) -> BlobError {
        self.failed.store(true, Ordering::Release);
        tracing::error!(what, %error, "an attachment sync failed: uploads are refused until the node is restarted");
        BlobError::Failed
    }

    /// Begins an upload, room set aside.
    ///
    /// # Errors
    /// [`BlobError`] by limit, or of the disk.
    pub fn begin(self: &Arc<Self>, owner: FileOwner, announced: Option<u64>) -> Result<Upload<D>, BlobError> {
        self.begin_within(owner, announced, self.limits.file_bytes)
    }

    /// Largest file that both quotas have room for.
    pub fn largest_within_quotas(&self) -> u64 {
        self.limits.tenant_bytes.min(self.limits.conversation_bytes_per_hour).saturating_sub(charge(1)).max(self.limits.file_bytes)
    }

    /// As [`Self::begin`], with another size limit.
    ///
    /// # Errors
    /// The same.
    pub fn begin_within(self: &Arc<Self>, owner: FileOwner, announced: Option<u64>, limit: u64) -> Result<Upload<D>, BlobError> {
        if self.has_failed() {
            return Err(BlobError::Failed);
        }
        match announced {
            Some(0) => return Err(BlobError::Invalid { what: "an empty file; expected at least 1 byte".to_owned() }),
            Some(bytes) if bytes > limit => return Err(BlobError::TooBig { limit }),
            _ => {}
        }
        let reserved = self.book.lock().reserve(owner, announced.unwrap_or(limit), &self.limits, (self.clock)())?;
        let name = self.temporary();
        let begun = self.disk.create(&name).map_err(|error| self.fault("creating a temporary file", &error));
        let begun = begun.and_then(|file| Ok((self.sealing(owner, &file)?, file)));
        let (sealing, file) = match begun {
            Ok(begun) => begun,
            Err(error) => {
                self.book.lock().settle(&reserved, None);
                let _ = self.disk.remove(&name);
                return Err(error);
            }
        };
        Ok(Upload {
            store: Arc::clone(self),
            owner,
            file,
            temporary: Some(name),
            reserved: Some(reserved),
            announced,
            limit,
            hasher: blake3::Hasher::new(),
            written: 0,
            sealing,
        })
    }

    /// Begins a sealed file, where this store has keys.
    fn sealing(&self, owner: FileOwner, file: &D::File) -> Result<Option<Sealing>, BlobError> {
        let Some(keys) = &self.keys else { return Ok(None) };
        let (key, head) = keys.new_file(owner.tenant, owner.conversation).map_err(|_| BlobError::Busy { retry_after: AGAIN })?;
        file.write_all_at(&head, 0).map_err(|error| self.fault("writing a temporary file", &error))?;
        Ok(Some(Sealing { key, part: 0, waiting: Vec::new(), at: FILE_HEAD as u64 }))
    }

    /// What an owner's record says; it counts as used now.
    ///
    /// # Errors
    /// [`BlobError::Unknown`] without one, [`BlobError::Damaged`] when it cannot be read.
    pub fn granted(&self, owner: FileOwner, hash: FileHash) -> Result<FileFacts, BlobError> {
        let key = {
            let mut book = self.book.lock();
            let key = if owner.conversation.is_none() { book.any_of(hash, owner) } else { Some(Key { hash, owner }) };
            key.filter(|key| book.touch(*key, (self.clock)())).ok_or(BlobError::Unknown)?
        };
        let (mut facts, _) = read_record(&self.disk, &name_of(key), key).ok_or(BlobError::Damaged)?;
        if let Some(keys) = &self.keys {
            facts.name = keys.name(&facts.name).ok_or(BlobError::Unknown)?;
        }
        Ok(facts)
    }

    /// Whether the bytes of this address are here.
    pub fn holds(&self, hash: FileHash) -> bool {
        !self.copies_of(hash).is_empty() || self.disk.open(&hash.to_string()).is_ok()
    }

    /// Opens a blob and checks all of it. O(bytes).
    ///
    /// # Errors
    /// [`BlobError::Unknown`], [`BlobError::Damaged`], or of the disk.
    pub fn read(&self, hash: FileHash) -> Result<Reading<D>, BlobError> {
        // Whichever is whole: they hold the same, and who may read it was asked before.
        let mut found = Err(BlobError::Unknown);
        for name in self.copies_of(hash).into_iter().chain([hash.to_string()]) {
            match self.checked(&name, hash) {
                Ok(reading) => return Ok(reading),
                Err(BlobError::Unknown) => {}
                // The object storage does not answer, and a popular file has many copies there.
                Err(busy @ BlobError::Busy { .. }) => return Err(busy),
                Err(error) => {
                    if matches!(error, BlobError::Damaged) {
                        tracing::error!(file = name, "an attachment is damaged; restore it from a backup");
                    }
                    found = Err(error);
                }
            }
        }
        found
    }

    /// Opens the blob of this name and checks all of it.
    fn checked(&self, name: &str, hash: FileHash) -> Result<Reading<D>, BlobError> {
        let file = match self.disk.open(name) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(BlobError::Unknown),
            Err(error) => return Err(self.fault("opening a blob", &error)),
        };
        self.verified(self.download_if_stub(name, file)?, name, hash)
    }

    fn verified(&self, file: D::File, name: &str, hash: FileHash) -> Result<Reading<D>, BlobError> {
        let mut bytes = file.len().map_err(|error| self.fault("measuring a blob", &error))?;
        let mut key = None;
        if copy_of(name).is_some() {
            let mut head = [0; FILE_HEAD];
            let read = file.read_full_at(&mut head, 0).map_err(|error| self.fault("reading a blob", &error))?;
            bytes = opened_length(bytes).filter(|_| read == FILE_HEAD).ok_or(BlobError::Damaged)?;
            // Without its key it is nothing but bytes.
            key = Some(self.keys.as_ref().and_then(|keys| keys.file(&head)).ok_or(BlobError::Unknown)?);
        }
        let mut reading = Reading { file, hash, hasher: blake3::Hasher::new(), bytes, at: 0, key };
        while !reading.part()?.is_empty() {}
        if bytes == 0 {
            return Err(BlobError::Damaged);
        }
        (reading.hasher, reading.at) = (blake3::Hasher::new(), 0);
        Ok(reading)
    }

    /// Removes what nobody needs: records out of their grace time that stand in no transcript, then blobs without either.
    /// `referenced` must have been read after every entry that this process logged before the grace time's end.
    ///
    /// # Errors
    /// What the disk says; what was removed before stays removed.
    pub fn sweep(&self, referenced: &BTreeSet<Reference>) -> io::Result<Swept> {
        let now = (self.clock)();
        let before = now.saturating_sub(self.limits.grace.0);
        let names = self.disk.list()?;
        let needed: BTreeSet<FileHash> = referenced.iter().map(|(.., hash)| *hash).collect();
        let mut swept = Swept::default();
        let unused = self.book.lock().unused_since(before);
        for key in unused {
            if referenced.contains(&(key.owner.tenant, key.owner.conversation, key.hash)) {
                continue;
            }
            // Under the lock: whoever asks for the record now either used it before, or finds it gone.
            let mut book = self.book.lock();
            if book.forget(key, before) {
                self.gone(&name_of(key))?;
                swept.records += 1;
            }
        }
        for name in names {
            let book = self.book.lock();
            if let Some((hash, tenant, conversation)) = copy_of(&name) {
                if !referenced.contains(&(tenant, conversation, hash)) && !book.names_for(hash, tenant, conversation) {
                    self.copies.lock().remove(&(hash, tenant, conversation));
                    self.gone(&name)?;
                    swept.blobs += 1;
                }
                continue;
            }
            if let Some(key) = key_of(&name) {
                if !book.has(key) {
                    // Broken at the start, and of no use to anybody.
                    self.gone(&name)?;
                }
                continue;
            }
            let Some(hash) = FileHash::parse(&name).filter(|hash| !needed.contains(hash)) else { continue };
            if !book.names(hash) {
                self.gone(&name)?;
                swept.blobs += 1;
            }
        }
        self.book.lock().tidy(now);
        Ok(swept)
    }

    /// The files that were last uploaded or attached within a range of wall-clock milliseconds.
    pub fn used_within(&self, within: impl Fn(TenantId) -> std::ops::Range<u64>) -> Vec<Reference> {
        let book = self.book.lock();
        let found = book.durable().filter(|(key, used_at)| within(key.owner.tenant).contains(used_at));
        found.map(|(key, _)| (key.owner.tenant, key.owner.conversation, key.hash)).collect()
    }

    /// Removes what was brought for these conversations, whoever brought it; bytes that others brought, too, stay theirs.
    ///
    /// # Errors
    /// What the disk says; what was removed before stays removed.
    pub fn forget(&self, tenant: TenantId, conversations: &[ConversationId]) -> io::Result<Swept> {
        self.forget_where(&|of, conversation| of == tenant && conversations.contains(&conversation))
    }

    /// Removes every file of deleted tenants.
    ///
    /// # Errors
    /// As [`Self::forget`].
    pub fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> io::Result<Swept> {
        self.forget_where(&|tenant, _| tenants.contains(&tenant))
    }

    fn forget_where(&self, is_his: &dyn Fn(TenantId, ConversationId) -> bool) -> io::Result<Swept> {
        let mut swept = Swept::default();
        let mut book = self.book.lock();
        for key in book.unused_since(u64::MAX) {
            if is_his(key.owner.tenant, key.owner.conversation) && book.forget(key, u64::MAX) {
                self.gone(&name_of(key))?;
                swept.records += 1;
                if !book.names(key.hash) && self.disk.open(&key.hash.to_string()).is_ok() {
                    self.gone(&key.hash.to_string())?;
                    swept.blobs += 1;
                }
            }
        }
        let mut copies = self.copies.lock();
        let gone: Vec<_> = copies.iter().filter(|(_, of, conversation)| is_his(*of, *conversation)).copied().collect();
        for copy in gone {
            self.gone(&copy_name(copy))?;
            copies.remove(&copy);
            swept.blobs += 1;
        }
        drop((book, copies));
        self.disk.sync_dir()?;
        Ok(swept)
    }

    fn gone(&self, name: &str) -> io::Result<()> {
        self.mark_for_deletion(name)?;
        match self.disk.remove(name) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    fn write_record(&self, key: Key, bytes: &[u8]) -> Result<(), BlobError> {
        let temporary = self.temporary();
        let written = self.disk.create(&temporary).and_then(|file| file.write_all_at(bytes, 0).map(|()| file));
        let file = written.map_err(|error| self.fault("writing a record", &error));
        let done = file.and_then(|file| {
            file.sync_data().map_err(|error| self.sync_fault("a record", &error))?;
            self.disk.rename(&temporary, &name_of(key)).map_err(|error| self.fault("renaming a record", &error))
        });
        if done.is_err() {
            let _ = self.disk.remove(&temporary);
        }
        done?;
        self.disk.sync_dir().map_err(|error| self.sync_fault("the directory", &error))
    }
}

impl<D: Disk> Upload<D> {
    /// Who brings it.
    pub fn owner(&self) -> FileOwner {
        self.owner
    }

    /// Adds bytes.
    ///
    /// # Errors
    /// [`BlobError::TooBig`] or [`BlobError::Invalid`] past the limit or the announced length; or of the disk.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), BlobError> {
        let written = self.written + bytes.len() as u64;
        if written > self.limit {
            return Err(BlobError::TooBig { limit: self.limit });
        }
        if self.announced.is_some_and(|announced| written > announced) {
            return Err(self.other_length(written));
        }
        let put = match &mut self.sealing {
            Some(sealing) => sealing.put(&self.file, bytes),
            None => self.file.write_all_at(bytes, self.written),
        };
        put.map_err(|error| self.store.fault("writing a temporary file", &error))?;
        self.hasher.update(bytes);
        self.written = written;
        Ok(())
    }

    fn other_length(&self, written: u64) -> BlobError {
        let announced = self.announced.unwrap_or(0);
        BlobError::Invalid { what: format!("{announced} bytes were declared, {written} were received") }
    }

    /// Makes it durable, and durably its owner's.
    ///
    /// # Errors
    /// [`BlobError`]; then nothing is acknowledged, and what was written goes.
    pub fn finish(mut self, media_type: String, name: String) -> Result<FileFacts, BlobError> {
        if self.announced.is_some_and(|announced| announced != self.written) {
            return Err(self.other_length(self.written));
        }
        let store = Arc::clone(&self.store);
        let hash = FileHash(*self.hasher.finalize().as_bytes());
        let facts = FileFacts { hash, bytes: self.written, media_type, name };
        facts.as_ref().check().map_err(|what| BlobError::Invalid { what: what.to_owned() })?;
        if store.has_failed() {
            return Err(BlobError::Failed);
        }
        let mut blob = hash.to_string();
        let mut stored = facts.clone();
        if let (Some(keys), Some(sealing)) = (&store.keys, self.sealing.take()) {
            let FileOwner { tenant, conversation, .. } = self.owner;
            sealing.end(&self.file).map_err(|error| store.fault("writing a temporary file", &error))?;
            let id = u128::from_le_bytes(std::array::from_fn(|i| hash.0[i]));
            stored.name = keys.seal_name(tenant, conversation, id, &facts.name).map_err(|_| BlobError::Failed)?;
            // Before anything is named that nobody could open after a power cut.
            keys.settle().map_err(|error| store.sync_fault("a key", &error))?;
            blob = copy_name((hash, tenant, conversation));
        }
        if let Err(error) = self.file.sync_data() {
            return Err(if is_full(&error) { BlobError::DiskFull } else { store.sync_fault("a blob", &error) });
        }
        let key = Key { hash, owner: self.owner };
        {
            // Name and record in one step, as a sweep sees it.
            let mut book = store.book.lock();
            if let Some(temporary) = &self.temporary {
                store.disk.rename(temporary, &blob).map_err(|error| store.fault("renaming a blob", &error))?;
                store.note_blob(&blob, key.owner);
            }
            self.temporary = None;
            book.pend(key, facts.bytes);
        }
        let written = store.write_record(key, &encode_record(stored.as_ref(), (store.clock)()));
        let mut book = store.book.lock();
        book.unpend(key, written.is_ok(), (store.clock)());
        if let Some(reserved) = self.reserved.take() {
            book.settle(&reserved, written.is_ok().then_some(facts.bytes));
        }
        drop(book);
        written.map(|()| facts)
    }
}

impl Sealing {
    /// Takes more bytes, and writes the parts that are whole and not the last.
    fn put(&mut self, file: &impl DiskFile, bytes: &[u8]) -> io::Result<()> {
        self.waiting.extend_from_slice(bytes);
        while self.waiting.len() > PART {
            let rest = self.waiting.split_off(PART);
            let part = std::mem::replace(&mut self.waiting, rest);
            self.write(file, part, false)?;
        }
        Ok(())
    }

    fn end(mut self, file: &impl DiskFile) -> io::Result<()> {
        let part = std::mem::take(&mut self.waiting);
        self.write(file, part, true)
    }

    fn write(&mut self, file: &impl DiskFile, part: Vec<u8>, is_last: bool) -> io::Result<()> {
        let sealed = self.key.seal(self.part, is_last, part);
        file.write_all_at(&sealed, self.at)?;
        self.part += 1;
        self.at += sealed.len() as u64;
        Ok(())
    }
}

impl<D: Disk> Drop for Upload<D> {
    fn drop(&mut self) {
        if let Some(reserved) = self.reserved.take() {
            self.store.book.lock().settle(&reserved, None);
        }
        if let Some(temporary) = self.temporary.take() {
            // One that stays is swept at the next start.
            let _ = self.store.disk.remove(&temporary);
        }
    }
}

impl<D: Disk> Reading<D> {
    /// The length.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The next bytes; none at the end. The last ones come only when all were right.
    ///
    /// # Errors
    /// [`BlobError::Damaged`], or [`BlobError::Failed`] when the disk cannot be read.
    pub fn part(&mut self) -> Result<Vec<u8>, BlobError> {
        let want = usize::try_from(self.bytes - self.at).map_or(PART, |left| left.min(PART));
        let number = self.at / PART as u64;
        let (place, stored) = match &self.key {
            Some(_) if want > 0 => (FILE_HEAD as u64 + number * SEALED_PART as u64, want + SEALED_PART - PART),
            _ => (self.at, want),
        };
        let mut part = vec![0; stored];
        let count = self.file.read_full_at(&mut part, place).map_err(|error| {
            tracing::error!(file = %self.hash, %error, "a file cannot be read");
            BlobError::Failed
        })?;
        if count < stored {
            return Err(BlobError::Damaged);
        }
        if let Some(key) = self.key.as_ref().filter(|_| want > 0) {
            part = key.open(number, self.at + want as u64 == self.bytes, part).ok_or(BlobError::Damaged)?;
        }
        self.hasher.update(&part);
        self.at += want as u64;
        if want > 0 && self.at == self.bytes && self.hasher.finalize().as_bytes() != &self.hash.0 {
            tracing::error!(file = %self.hash, "a file is damaged on the disk");
            return Err(BlobError::Damaged);
        }
        Ok(part)
    }
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::WriteZero)
}

fn name_of(key: Key) -> String {
    let Key { hash, owner: FileOwner { tenant, conversation, by } } = key;
    let seat = match by {
        _ if key.owner.is_of_drafts() => return format!("{}.draft", copy_name(key.copy())),
        Uploader::Customer => 0,
        Uploader::Seat(seat) => seat.0,
    };
    format!("{hash}.{:08x}.{:032x}.{seat:016x}", tenant.0, conversation.0)
}

fn key_of(name: &str) -> Option<Key> {
    if let Some((hash, tenant, conversation)) = name.strip_suffix(".draft").and_then(copy_of) {
        return Some(Key { hash, owner: FileOwner::of_drafts(tenant, conversation) });
    }
    let mut parts = name.split('.');
    let hash = FileHash::parse(parts.next()?)?;
    let tenant = TenantId(u32::from_str_radix(parts.next()?, 16).ok()?);
    let conversation = ConversationId(u128::from_str_radix(parts.next()?, 16).ok()?);
    let by = match u64::from_str_radix(parts.next()?, 16).ok()? {
        0 => Uploader::Customer,
        seat => Uploader::Seat(SeatId(seat)),
    };
    let key = Key { hash, owner: FileOwner { tenant, conversation, by } };
    (name_of(key) == name).then_some(key)
}

fn copy_name((hash, tenant, conversation): (FileHash, TenantId, ConversationId)) -> String {
    format!("{hash}.{:08x}.{:032x}", tenant.0, conversation.0)
}

fn copy_of(name: &str) -> Option<(FileHash, TenantId, ConversationId)> {
    let (hash, rest) = name.split_once('.')?;
    let (tenant, conversation) = rest.split_once('.')?;
    let copy = (
        FileHash::parse(hash)?,
        TenantId(u32::from_str_radix(tenant, 16).ok()?),
        ConversationId(u128::from_str_radix(conversation, 16).ok()?),
    );
    (copy_name(copy) == name).then_some(copy)
}

/// A record's facts and the time of its upload; nothing when it is not as it was written.
fn read_record<D: Disk>(disk: &D, name: &str, key: Key) -> Option<(FileFacts, u64)> {
    let file = disk.open(name).ok()?;
    let length = usize::try_from(file.len().ok()?).ok()?;
    if length > RECORD_BYTES_MAX {
        return None;
    }
    let mut bytes = vec![0; length];
    if file.read_full_at(&mut bytes, 0).ok()? != length {
        return None;
    }
    decode_record(&bytes).filter(|(facts, _)| facts.hash == key.hash)
}

/// A record's bytes: what is said of the file, and when it came. O(length).
#[must_use]
pub fn encode_record(facts: FileRef<'_>, at: u64) -> Vec<u8> {
    let mut bytes = vec![RECORD];
    bytes.extend_from_slice(&at.to_le_bytes());
    facts.encode(&mut bytes);
    let sum = blake3::hash(&bytes);
    bytes.extend_from_slice(&sum.as_bytes()[..SUM]);
    bytes
}

/// Reads a record's bytes: total, for any bytes. O(length).
#[must_use]
pub fn decode_record(bytes: &[u8]) -> Option<(FileFacts, u64)> {
    let (body, sum) = bytes.split_at_checked(bytes.len().checked_sub(SUM)?)?;
    if blake3::hash(body).as_bytes()[..SUM] != *sum {
        return None;
    }
    let (&version, rest) = body.split_first()?;
    let (at, rest) = rest.split_first_chunk::<8>()?;
    let facts = FileRef::decode(rest, 0).ok()?.facts();
    (version == RECORD).then_some((facts, u64::from_le_bytes(*at)))
}

/// The largest that a tenant's or an hour's limit must at least allow: one file of the largest size.
pub fn least(limits: &BlobLimits) -> u64 {
    charge(limits.file_bytes)
}

/// A pause for callers when too much is under way.
pub const AGAIN: Millis = Millis(250);
