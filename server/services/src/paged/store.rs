//! The [`Store`] of a tenant's records of one [`Family`], on replicated documents (`pieces`).
//!
//! Documents merge by the later write, which cannot refuse a stale revision. So one node decides, the leader: it reads the root from
//! a majority once in each term, and writes to a majority under that term, which a deposed leader cannot do.

use super::pieces::{Blob, Entry, Family, Index, page_of};
use parking_lot::{Mutex, RwLock};
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_handler::internal::{Action, Change, Error, ErrorKind, Record, Result, Store, text};
use tidegate_model::TenantId;
use tidegate_router::internal::records::Step;
use tidegate_router::replicated::{AT_ONCE, Name, Object, Shelf, Version};

/// The nodes that keep the documents. Every method may block.
pub trait Replicas: Send + Sync {
    /// The term in which this node decides for the tenant. It is an error if another node does.
    fn term(&self, tenant: TenantId) -> Result<u64>;

    /// Gives this node everything under a root that a majority has.
    fn catch_up(&self, root: Name) -> Result<()>;

    /// Writes on this node and on a majority. After an error, any node may have any of the objects.
    fn write(&self, term: u64, objects: Vec<Object>) -> Result<()>;

    /// Gives this node all that earlier leaders wrote to the record store, and keeps them from writing more.
    fn take_over(&self, _term: u64) -> Result<()> {
        Ok(())
    }

    /// Commits a batch to the record store, and returns its revision.
    fn commit(&self, _term: u64, _tenant: TenantId, _steps: Vec<Step>) -> Result<u64> {
        Err(Error::forbidden())
    }
}

/// A tenant's records. A node must have only one that writes them, since two would not wait for each other.
pub(crate) struct PagedStore {
    family: Family,
    tenant: TenantId,
    shelf: Arc<dyn Shelf>,
    replicas: Arc<dyn Replicas>,
    /// The most bytes, and the error for a change that would add more.
    limit: Option<(u64, Error)>,
    /// The index, and the term in which it was read.
    known: RwLock<Option<(u64, Arc<Index>)>>,
    /// Held while the index is read or changed. It has the generation to write in, once [`Self::take_over`] has run for this index.
    writing: Mutex<Option<u32>>,
}

impl PagedStore {
    /// It has no limit.
    pub(crate) fn new(family: Family, tenant: TenantId, shelf: Arc<dyn Shelf>, replicas: Arc<dyn Replicas>) -> Self {
        Self { family, tenant, shelf, replicas, limit: None, known: RwLock::default(), writing: Mutex::default() }
    }

    /// Refuses changes that grow the records past so many compressed bytes.
    #[must_use]
    pub(crate) fn limited(self, bytes_max: u64, refusal: Error) -> Self {
        Self { limit: Some((bytes_max, refusal)), ..self }
    }

    /// What the tenant stores, as far as it has been read.
    pub(crate) fn bytes(&self) -> u64 {
        self.known.read().as_ref().map_or(0, |(_, index)| index.bytes())
    }

    /// Drops the index from memory.
    pub(crate) fn forget(&self) {
        *self.known.write() = None;
    }

    /// Whether nobody else has written since the index was read in this term.
    pub(crate) fn is_unchanged(&self, term: u64) -> bool {
        self.cached(term).is_some()
    }

    /// That of a record, or 0 if there is none.
    pub(crate) fn revision(&self, kind: &str, key: &str) -> Result<u64> {
        Ok(self.index()?.entry(&format!("{kind}/{key}")).map_or(0, |entry| entry.revision))
    }

    fn version(&self, name: Name) -> Option<Version> {
        self.shelf.read(&[name]).pop().map(|object| object.version)
    }

    fn cached(&self, term: u64) -> Option<Arc<Index>> {
        let (known_term, index) = self.known.read().clone()?;
        (known_term == term && index.version == self.version(self.family.root_name(self.tenant))).then_some(index)
    }

    fn index(&self) -> Result<Arc<Index>> {
        let term = self.replicas.term(self.tenant)?;
        self.cached(term).map_or_else(|| self.load(term, &mut self.writing.lock()), Ok)
    }

    fn load(&self, term: u64, generation: &mut Option<u32>) -> Result<Arc<Index>> {
        if let Some(index) = self.cached(term) {
            return Ok(index);
        }
        *generation = None;
        self.replicas.catch_up(self.family.root_name(self.tenant))?;
        let index = Arc::new(Index::read(&*self.shelf, self.family, self.tenant).map_err(|error| self.unreadable(&error))?);
        *self.known.write() = Some((term, Arc::clone(&index)));
        Ok(index)
    }

    fn unreadable(&self, error: &std::io::Error) -> Error {
        unreadable(self.tenant, self.family, error)
    }

    /// Writes documents, and returns the version of the last.
    fn write(&self, (generation, term): (u32, u64), bodies: impl Iterator<Item = (Name, Vec<u8>)>) -> Result<Option<Version>> {
        let next = |name| Version { generation, ..self.version(name).unwrap_or_default() }.next(term);
        let objects: Vec<_> = bodies.map(|(name, body)| Object { name, owner: 0, version: next(name), body }).collect();
        let last = objects.last().map(|object| object.version);
        self.replicas.write(term, objects).map(|()| last)
    }

    fn write_root(&self, under: (u32, u64), index: &mut Index) -> Result<()> {
        let body = serde_json::to_vec(&index.root).map_err(Error::internal)?;
        index.version = self.write(under, [(self.family.root_name(self.tenant), body)].into_iter())?;
        Ok(())
    }

    /// Empties pieces that nothing names. If that fails, the next [`Self::take_over`] does it.
    fn empty(&self, under: (u32, u64), pieces: impl Iterator<Item = u32>) {
        if self.write(under, pieces.map(|piece| (self.family.piece_name(self.tenant, piece), Vec::new()))).is_err() {
            tracing::debug!(tenant = %self.tenant, "unused pieces of records are emptied later");
        }
    }

    /// Prepares the first change of an index that was read, and returns the generation to write in.
    ///
    /// It writes the root again. A change that broke off may have left another root on a minority, which must lose before its pieces
    /// are used again.
    fn take_over(&self, term: u64, index: &mut Index) -> Result<u32> {
        // Terms go back when a tenant moves to another shard, or a cluster is restored.
        let outranking = |version: Version| version.generation + u32::from(version.term > term);
        let (used, mut unused) = (index.pieces(), Vec::new());
        let mut generation = index.version.map_or(1, outranking);
        for first in (0..).step_by(AT_ONCE) {
            let mut is_end = used.range(first..).next().is_none();
            for piece in first..first + AT_ONCE as u32 {
                let Some(object) = self.shelf.read(&[self.family.piece_name(self.tenant, piece)]).pop() else { continue };
                (is_end, generation) = (false, generation.max(outranking(object.version)));
                unused.extend((!object.body.is_empty() && !used.contains(&piece)).then_some(piece));
            }
            if is_end {
                break;
            }
        }
        self.write_root((generation, term), index)?;
        self.empty((generation, term), unused.into_iter());
        Ok(generation)
    }
}

impl Store for PagedStore {
    fn get(&self, kind: &str, key: &str) -> Result<Option<Record>> {
        let mut index = self.index()?;
        loop {
            let Some(entry) = index.entry(&format!("{kind}/{key}")) else { return Ok(None) };
            let error = match entry.blob.read(&*self.shelf, self.family, self.tenant) {
                Ok(bytes) => return Ok(Some(Record { revision: entry.revision, bytes: bytes.into() })),
                Err(error) => error,
            };
            // A change may have emptied its pieces meanwhile.
            let newer = self.index()?;
            if newer.version == index.version {
                return Err(self.unreadable(&error));
            }
            index = newer;
        }
    }

    fn keys(&self, kind: &str) -> Result<Vec<String>> {
        let (index, prefix) = (self.index()?, format!("{kind}/"));
        let mut keys: Vec<_> = index.entries().filter_map(|(name, _)| name.strip_prefix(&prefix)).map(str::to_owned).collect();
        keys.sort_unstable();
        Ok(keys)
    }

    fn commit(&self, changes: Vec<Change>) -> Result<u64> {
        self.commit_in(None, changes)
    }
}

impl PagedStore {
    /// Commits, if this node's term is still the one in which the caller read what it changes.
    pub(crate) fn commit_in(&self, read_in: Option<u64>, changes: Vec<Change>) -> Result<u64> {
        let mut generation = self.writing.lock();
        let term = self.replicas.term(self.tenant)?;
        if read_in.is_some_and(|read_in| read_in != term) {
            return Err(Error::busy(text("The cluster's leader has changed. Try again.", "集群主节点已变更，请重试。")));
        }
        let before = self.load(term, &mut generation)?;
        let (mut after, bodies) = changed(self.limit.as_ref(), &before, changes)?;
        // Taken until the end, so that the change after a failed one takes over again.
        let under = match generation.take() {
            Some(generation) => (generation, term),
            None => (self.take_over(term, &mut Index::clone(&before))?, term),
        };
        self.write(under, bodies.into_iter().map(|(piece, body)| (self.family.piece_name(self.tenant, piece), body)))?;
        if let Err(error) = self.write_root(under, &mut after) {
            self.forget();
            return Err(error);
        }
        let (revision, kept) = (after.root.revision, after.pieces());
        (*self.known.write(), *generation) = (Some((term, Arc::new(after))), Some(under.0));
        // A slow write may have missed the last copy of a move.
        self.replicas.term(self.tenant)?;
        self.empty(under, before.pieces().difference(&kept).copied());
        Ok(revision)
    }
}

pub(crate) fn unreadable(tenant: TenantId, family: Family, error: &std::io::Error) -> Error {
    tracing::warn!(%tenant, ?family, "stored records cannot be read: {error}");
    Error::new(
        ErrorKind::Internal,
        text(
            "The stored data cannot be read on this node. If this lasts, restore the node from a backup.",
            "本节点无法读取已保存的数据。如果持续出现，请从备份恢复节点。",
        ),
    )
}

type Bodies = Vec<(u32, Vec<u8>)>;

/// The index after the changes, and the pieces to write for it. It uses none of `before`'s for something else.
fn changed(limit: Option<&(u64, Error)>, before: &Index, changes: Vec<Change>) -> Result<(Index, Bodies)> {
    let (used, mut after, mut bodies, mut pages) = (before.pieces(), before.clone(), Vec::new(), BTreeSet::new());
    let mut free = (0..).filter(|piece| !used.contains(piece));
    after.root.revision += 1;
    for change in changes {
        let name = format!("{}/{}", change.kind, change.key);
        if before.entry(&name).map_or(0, |entry| entry.revision) != change.expected {
            return Err(Error::stale());
        }
        let blob = match change.action {
            Action::Check => continue,
            Action::Delete => None,
            Action::Put(bytes) => Some(Blob::new(&bytes, &mut free, &mut bodies).map_err(Error::internal)?),
        };
        pages.insert(page_of(&name));
        let page = Arc::make_mut(after.pages.entry(page_of(&name)).or_default());
        match blob {
            Some(blob) => page.insert(name, Entry { revision: after.root.revision, blob }),
            None => page.remove(&name),
        };
    }
    if let Some((_, refusal)) = limit.filter(|(bytes_max, _)| after.bytes() > before.bytes().max(*bytes_max)) {
        return Err(refusal.clone());
    }
    for number in pages {
        let bytes = serde_json::to_vec(&*after.pages[&number]).map_err(Error::internal)?;
        after.root.pages.insert(number, Blob::new(&bytes, &mut free, &mut bodies).map_err(Error::internal)?);
    }
    Ok((after, bodies))
}
