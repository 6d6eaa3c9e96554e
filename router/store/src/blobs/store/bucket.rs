//! Moves sealed blobs to object storage, reads them from there, and deletes them there.
//!
//! ```text
//! <64 hex>.<tenant>.<conversation>              a stub in the blob's place: its head, which names the key, and a mark
//! <64 hex>.<tenant>.<conversation>.<key>.gone   an empty tombstone: the blob is removed here, and its object is still to go
//! ```
//!
//! An upload is stored and replicated as without a bucket, and moves later. All nodes share its object. The object's name includes the
//! key's id, so a late deletion cannot hit what a customer sends again after an erasure. No request is made under a lock.

use super::{AGAIN, Disk, DiskFile, FILE_HEAD, Reference, Store, copy_name, copy_of};
use crate::keys::{FileKey, head_naming};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, OnceLock};
use tidegate_model::file::BlobError;
use tidegate_model::ids::TenantId;
use tidegate_model::time::Millis;

/// Follows the head in a stub. No sealed blob is so short.
const STUB_MARK: &[u8; 8] = b"BUCKET01";
const TOMBSTONE_END: &str = ".gone";
/// A blob that cannot be read, as while its key is on the way, is tried again after this time.
const UNREADABLE_PAUSE_MS: u64 = 600_000;

type Head = [u8; FILE_HEAD];

/// Object storage. All of it blocks.
pub trait Bucket: Send + Sync + 'static {
    /// Stores an object of `bytes` bytes, whole or not at all. `read` fills a buffer from an offset.
    ///
    /// # Errors
    /// The storage's, or that of `read`.
    fn put(&self, name: &str, bytes: u64, read: &dyn Fn(&mut [u8], u64) -> io::Result<()>) -> io::Result<()>;

    /// Gives `write` an object's bytes in order. False if there is no such object.
    ///
    /// # Errors
    /// The storage's, or that of `write`.
    fn get(&self, name: &str, write: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<bool>;

    /// Deletes an object, if it exists.
    ///
    /// # Errors
    /// The storage's.
    fn delete(&self, name: &str) -> io::Result<()>;
}

/// The object of a sealed blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BlobObject {
    copy: Reference,
    key: u64,
}

/// What the node knows of an object's tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tenancy {
    /// It is in this node's shard.
    Here,
    /// It is deleted.
    Deleted,
    /// Another shard has it, and its objects.
    Elsewhere,
}

/// A store's work for the bucket. The times are wall-clock milliseconds.
pub(super) struct Offloading {
    bucket: OnceLock<Arc<dyn Bucket>>,
    /// Blobs whose bytes are on this disk, and since when. Empty without a bucket.
    local: Mutex<BTreeMap<Reference, u64>>,
    /// With the time since which each is known.
    tombstones: Mutex<BTreeMap<BlobObject, u64>>,
}

impl Offloading {
    pub(super) fn new(names: &[String], now: u64) -> Self {
        let tombstones = names.iter().filter_map(|name| BlobObject::of_tombstone(name)).map(|object| (object, now));
        Self { bucket: OnceLock::new(), local: Mutex::default(), tombstones: Mutex::new(tombstones.collect()) }
    }
}

impl BlobObject {
    fn new(copy: Reference, head: &Head) -> Option<Self> {
        Some(Self { copy, key: FileKey::named(head)?.number() })
    }

    fn of_tombstone(name: &str) -> Option<Self> {
        let (copy, key) = name.strip_suffix(TOMBSTONE_END)?.rsplit_once('.')?;
        Some(Self { copy: reference_of(copy)?, key: u64::from_str_radix(key, 16).ok()? })
    }

    fn tombstone(self) -> String {
        format!("{}.{:016x}{TOMBSTONE_END}", blob_name(self.copy), self.key)
    }

    fn name(self) -> String {
        let (tenant, conversation, hash) = self.copy;
        format!("{}/{:032x}/{hash}.{:016x}", tenant.0, conversation.0, self.key)
    }
}

/// A sealed blob's head, and whether it is a stub.
fn head_of(file: &impl DiskFile) -> Option<(Head, bool)> {
    let mut start = [0; FILE_HEAD + STUB_MARK.len() + 1];
    let read = file.read_full_at(&mut start, 0).ok()?;
    let (head, rest) = start[..read].split_first_chunk()?;
    Some((*head, rest == STUB_MARK))
}

/// Gives a store its bucket, once. Blobs that are on the disk already will move too. It reads the head of each.
pub fn attach_bucket<D: Disk>(store: &Store<D>, bucket: Arc<dyn Bucket>) {
    store.offloading.bucket.get_or_init(|| bucket);
    let copies: Vec<_> = store.copies.lock().iter().map(|&(hash, tenant, conversation)| (tenant, conversation, hash)).collect();
    for copy in copies.into_iter().filter(|copy| store.head(*copy).is_some_and(|(_, is_stub)| !is_stub)) {
        store.offloading.local.lock().insert(copy, (store.clock)());
    }
}

/// The blobs that are still to move, and the objects that are still to be deleted.
pub fn bucket_backlog<D: Disk>(store: &Store<D>) -> (u64, u64) {
    let local = store.offloading.local.lock().len();
    (local as u64, store.offloading.tombstones.lock().len() as u64)
}

/// Up to `max` blobs that have been on the disk for `age`.
pub fn blobs_to_offload<D: Disk>(store: &Store<D>, age: Millis, max: usize) -> Vec<Reference> {
    let (now, local) = ((store.clock)(), store.offloading.local.lock());
    local.iter().filter(|(_, since)| since.saturating_add(age.0) <= now).map(|(copy, _)| *copy).take(max).collect()
}

/// Replaces a blob by a stub, once the bucket has it. It must not run at the same time as [`delete_object`].
///
/// # Errors
/// The bucket's or the disk's. The blob stays.
pub fn offload_blob<D: Disk>(store: &Store<D>, copy: Reference) -> io::Result<()> {
    // An upload of the same file from here on puts it back.
    let Some(since) = store.offloading.local.lock().remove(&copy) else { return Ok(()) };
    let done = store.offload(copy);
    if !matches!(done, Ok(true)) {
        let since = if done.is_ok() { (store.clock)() + UNREADABLE_PAUSE_MS } else { since };
        store.offloading.local.lock().entry(copy).or_insert(since);
    }
    done.map(drop)
}

/// Up to `max` objects for [`delete_object`], each with its tenancy; `tenancy` gives none while it cannot tell.
///
/// The object of a swept file waits for `wait`: another node may still need the file, and then brings it back here.
pub fn objects_to_delete<D: Disk>(
    store: &Store<D>,
    tenancy: &dyn Fn(TenantId) -> Option<Tenancy>,
    wait: Millis,
    max: usize,
) -> Vec<(BlobObject, Tenancy)> {
    let (now, all) = ((store.clock)(), store.offloading.tombstones.lock().clone());
    let due = |(object, since): (BlobObject, u64)| {
        let tenancy = tenancy(object.copy.0)?;
        (tenancy != Tenancy::Here || since.saturating_add(wait.0) <= now || store.is_erased(object)).then_some((object, tenancy))
    };
    all.into_iter().filter_map(due).take(max).collect()
}

/// Removes a tombstone, and its object unless that is in use again or another shard's.
///
/// # Errors
/// The bucket's or the disk's. The tombstone stays.
pub fn delete_object<D: Disk>(store: &Store<D>, object: BlobObject, tenancy: Tenancy) -> io::Result<()> {
    let Some(bucket) = store.offloading.bucket.get() else { return Ok(()) };
    let since = store.offloading.tombstones.lock().get(&object).copied();
    let is_unwanted = match tenancy {
        Tenancy::Here => store.is_erased(object) || !store.has_blob_of(object),
        Tenancy::Deleted => true,
        Tenancy::Elsewhere => false,
    };
    if is_unwanted {
        bucket.delete(&object.name())?;
    }
    let mut tombstones = store.offloading.tombstones.lock();
    // Otherwise the blob was removed again meanwhile.
    if tombstones.get(&object).copied() == since {
        store.gone(&object.tombstone())?;
        tombstones.remove(&object);
    }
    Ok(())
}

impl<D: Disk> Store<D> {
    fn head(&self, copy: Reference) -> Option<(Head, bool)> {
        head_of(&self.disk.open(&blob_name(copy)).ok()?)
    }

    /// Whether the blob here may be this object's. One that cannot be read counts.
    fn has_blob_of(&self, object: BlobObject) -> bool {
        let (tenant, conversation, hash) = object.copy;
        let is_listed = self.copies.lock().contains(&(hash, tenant, conversation));
        is_listed && self.head(object.copy).is_none_or(|(head, _)| BlobObject::new(object.copy, &head) == Some(object))
    }

    fn is_erased(&self, object: BlobObject) -> bool {
        self.keys.as_ref().is_some_and(|keys| keys.is_erased(&head_naming(object.key)))
    }

    /// Notes a blob that has just been given its name.
    pub(super) fn note_blob(&self, name: &str, owner: super::FileOwner) {
        let Some((hash, tenant, conversation)) = copy_of(name) else { return };
        self.copies.lock().insert((hash, tenant, conversation));
        if self.offloading.bucket.get().is_some() && !owner.is_of_drafts() {
            self.offloading.local.lock().insert((tenant, conversation, hash), (self.clock)());
        }
    }

    /// Whether this is a stub whose key lives. It is lent without a look at its object.
    pub(super) fn is_usable_stub(&self, name: &str) -> bool {
        let head = copy_of(name).and_then(|_| head_of(&self.disk.open(name).ok()?));
        head.is_some_and(|(head, is_stub)| is_stub && self.keys.as_ref().is_some_and(|keys| keys.file(&head).is_some()))
    }

    /// Leaves a tombstone for a blob that is about to be removed. Another node may have moved one whose bytes are still here.
    pub(super) fn mark_for_deletion(&self, name: &str) -> io::Result<()> {
        let Some(copy) = reference_of(name) else { return Ok(()) };
        self.offloading.local.lock().remove(&copy);
        let head = self.head(copy).filter(|(_, is_stub)| *is_stub || self.offloading.bucket.get().is_some());
        head.and_then(|(head, _)| BlobObject::new(copy, &head)).map_or(Ok(()), |object| self.write_tombstone(object))
    }

    fn write_tombstone(&self, object: BlobObject) -> io::Result<()> {
        let mut tombstones = self.offloading.tombstones.lock();
        match self.disk.create(&object.tombstone()) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => tombstones.insert(object, (self.clock)()),
        };
        Ok(())
    }

    /// The file itself, or for a stub its object.
    pub(super) fn download_if_stub(&self, name: &str, file: D::File) -> Result<D::File, BlobError> {
        let Some((copy, (head, true))) = reference_of(name).and_then(|copy| Some((copy, head_of(&file)?))) else { return Ok(file) };
        let has_key = self.keys.as_ref().is_some_and(|keys| keys.file(&head).is_some());
        let object = BlobObject::new(copy, &head).filter(|_| has_key).ok_or(BlobError::Unknown)?;
        let Some(bucket) = self.offloading.bucket.get() else {
            tracing::error!(file = name, "a file is in object storage, but this node has no [storage] section");
            return Err(BlobError::Failed);
        };
        match self.download(&**bucket, object) {
            Ok(file) => file.ok_or(BlobError::Damaged),
            Err(error) => {
                tracing::warn!(%error, "a file cannot be read from the object storage");
                Err(BlobError::Busy { retry_after: AGAIN })
            }
        }
    }

    /// An object in a file without a name; none if the bucket lacks it.
    fn download(&self, bucket: &dyn Bucket, object: BlobObject) -> io::Result<Option<D::File>> {
        let (temporary, mut at) = (self.temporary(), 0);
        let file = self.disk.create(&temporary)?;
        self.disk.remove(&temporary)?;
        let found = bucket.get(&object.name(), &mut |bytes| file.write_all_at(bytes, at).map(|()| at += bytes.len() as u64))?;
        Ok(found.then_some(file))
    }

    /// False if the blob cannot be read just now.
    fn offload(&self, copy: Reference) -> io::Result<bool> {
        let (name, hash) = (blob_name(copy), copy.2);
        let file = match self.disk.open(&name) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
            file => file?,
        };
        let Some((bucket, (head, is_stub))) = self.offloading.bucket.get().zip(head_of(&file)) else { return Ok(false) };
        let Some(object) = BlobObject::new(copy, &head).filter(|_| !is_stub) else { return Ok(is_stub) };
        // Another node has usually been quicker. Its object is checked before the last good copy goes.
        if self.download(&**bucket, object)?.is_none_or(|stored| self.verified(stored, &name, hash).is_err()) {
            let Ok(reading) = self.verified(file, &name, hash) else { return Ok(false) };
            let read = |buffer: &mut [u8], at: u64| -> io::Result<()> {
                let is_full = reading.file.read_full_at(buffer, at)? == buffer.len();
                if is_full { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
            };
            bucket.put(&object.name(), reading.file.len()?, &read)?;
        }
        let temporary = self.temporary();
        let replaced = self.replace_by_stub(object, &head, &temporary);
        self.gone(&temporary).and(replaced).map(|()| true)
    }

    fn replace_by_stub(&self, object: BlobObject, head: &Head, temporary: &str) -> io::Result<()> {
        let stub = self.disk.create(temporary)?;
        stub.write_all_at(&[&head[..], STUB_MARK].concat(), 0)?;
        stub.sync_data()?;
        // Blobs come and go under this lock. The directory needs no sync: after a crash, the blob and the stub are equally good.
        let _book = self.book.lock();
        if self.has_blob_of(object) { self.disk.rename(temporary, &blob_name(object.copy)) } else { self.write_tombstone(object) }
    }
}

fn blob_name((tenant, conversation, hash): Reference) -> String {
    copy_name((hash, tenant, conversation))
}

fn reference_of(name: &str) -> Option<Reference> {
    copy_of(name).map(|(hash, tenant, conversation)| (tenant, conversation, hash))
}

#[cfg(test)]
mod tests;
