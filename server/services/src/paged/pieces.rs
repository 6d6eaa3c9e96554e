//! How a tenant's records of one [`Family`] lie in replicated documents, which hold 64 kB each.
//!
//! ```text
//! root ─► pages of the index ─► records          a page or a record is a blob: compressed, and cut into numbered pieces
//! ```
//!
//! A change writes new blobs into free pieces and then replaces the root, so it is atomic. Numbers of pieces are used again, because a
//! removed document leaves an empty one for good.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use tidegate_feature::internal::kinds::{self, Kind, Layout};
use tidegate_feature::internal::{deflate, inflate};
use tidegate_model::TenantId;
use tidegate_router::documents::Documents;
use tidegate_router::internal::document_name;
use tidegate_router::internal::records::{Row, WithRecords as _};
use tidegate_router::replicated::{BODY_BYTES_MAX, Name, Object, Shelf, Version};

/// A change rewrites only the pages of its records.
const PAGES: u8 = 32;
/// What a record counts for at least: it takes a file.
const RECORD_BYTES_MIN: u64 = 4 << 10;

/// Records that share a root, by the number of its kind. Their pieces have the next number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Family(u8);

/// Bytes in pieces.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Blob {
    pub(super) pieces: Vec<u32>,
    /// Its compressed length.
    bytes: u64,
    /// BLAKE3 of the compressed bytes. It tells a piece that was used again, or has not arrived.
    hash: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Root {
    /// That of the last change.
    pub(super) revision: u64,
    pub(super) pages: BTreeMap<u8, Blob>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) revision: u64,
    pub(super) blob: Blob,
}

/// Records by `kind/key`.
pub(super) type Page = BTreeMap<String, Entry>;

/// A root with its pages.
#[derive(Clone, Default)]
pub(super) struct Index {
    /// That of the root's document.
    pub(super) version: Option<Version>,
    pub(super) root: Root,
    pub(super) pages: BTreeMap<u8, Arc<Page>>,
}

impl Family {
    /// The records under a kind whose layout is [`Layout::Root`].
    pub const fn of(root: &Kind) -> Self {
        assert!(matches!(root.layout, Layout::Root));
        Self(root.number)
    }

    /// All that the registry has.
    pub fn all() -> impl Iterator<Item = Self> {
        kinds::ALL.iter().filter(|kind| kind.layout == Layout::Root).map(Self::of)
    }

    /// The number of its roots' kind.
    pub const fn root_kind(self) -> u8 {
        self.0
    }

    /// The document of a tenant's root.
    pub fn root_name(self, tenant: TenantId) -> Name {
        document_name(tenant, self.root_kind(), 0)
    }

    /// The document of one of its pieces.
    pub fn piece_name(self, tenant: TenantId, piece: u32) -> Name {
        document_name(tenant, self.root_kind() + 1, piece.into())
    }

    /// Whether this node's copy has a record whose `kind/key` begins with `prefix`, or cannot be read just now. Blocking.
    pub fn may_have(self, documents: &Documents, tenant: TenantId, prefix: &str) -> bool {
        if let Some(records) = documents.ordered().records() {
            return records.outline(tenant, self.root_kind(), prefix.as_bytes()).ok().is_none_or(|found| !found.is_empty());
        }
        Index::read(&*documents.shelf(), self, tenant)
            .ok()
            .is_none_or(|index| index.entries().any(|(name, _)| name.starts_with(prefix)))
    }

    /// The rows of the record store that a tenant's root and pieces become. Those that cannot be read stay as they are.
    pub fn convert(self, tenant: TenantId, objects: Vec<Object>) -> Vec<Row> {
        let objects = Loose(objects.into_iter().map(|object| (object.name, object)).collect());
        let row = |(name, entry): (&String, &Entry)| {
            let body = entry.blob.packed(&objects, self, tenant)?;
            Ok(Row { revision: entry.revision, ..Row::new(self.root_kind(), name.as_bytes(), Some(body)) })
        };
        Index::read(&objects, self, tenant).and_then(|index| index.entries().map(row).collect()).unwrap_or_else(|error| {
            tracing::error!(%tenant, family = ?self, "stored records cannot be read, and are imported as they are: {error}");
            objects.0.into_values().filter_map(Row::of_document).collect()
        })
    }

    /// Reverses [`Self::piece_name`].
    pub fn piece_number(self, name: Name) -> Option<u32> {
        name.of.checked_sub(self.piece_name(name.tenant, 0).of)?.try_into().ok()
    }
}

/// Where roots and pieces are read from.
pub(super) trait Objects {
    fn named(&self, names: &[Name]) -> Vec<Object>;
}

impl<S: Shelf + ?Sized> Objects for S {
    fn named(&self, names: &[Name]) -> Vec<Object> {
        self.read(names)
    }
}

struct Loose(BTreeMap<Name, Object>);

impl Objects for Loose {
    fn named(&self, names: &[Name]) -> Vec<Object> {
        names.iter().filter_map(|name| self.0.get(name).cloned()).collect()
    }
}

pub(super) fn page_of(name: &str) -> u8 {
    blake3::hash(name.as_bytes()).as_bytes()[0] % PAGES
}

impl Blob {
    /// Compresses `bytes` into the next free pieces, whose bodies it adds to `bodies`.
    pub(super) fn new(bytes: &[u8], free: &mut impl Iterator<Item = u32>, bodies: &mut Vec<(u32, Vec<u8>)>) -> io::Result<Self> {
        let packed = deflate(bytes)?;
        let first = bodies.len();
        bodies.extend(packed.chunks(BODY_BYTES_MAX).zip(free).map(|(body, piece)| (piece, body.to_vec())));
        let pieces = bodies[first..].iter().map(|(piece, _)| *piece).collect();
        Ok(Self { pieces, bytes: packed.len() as u64, hash: blake3::hash(&packed).to_string() })
    }

    pub(super) fn read(&self, shelf: &dyn Shelf, family: Family, tenant: TenantId) -> io::Result<Vec<u8>> {
        inflate(&self.packed(shelf, family, tenant)?)
    }

    fn packed(&self, shelf: &(impl Objects + ?Sized), family: Family, tenant: TenantId) -> io::Result<Vec<u8>> {
        let names: Vec<Name> = self.pieces.iter().map(|piece| family.piece_name(tenant, *piece)).collect();
        let packed = shelf.named(&names).into_iter().map(|object| object.body).collect::<Vec<_>>().concat();
        if blake3::hash(&packed).to_hex().as_str() != self.hash {
            return Err(io::Error::other(format!("the pieces {:?} are missing or damaged", self.pieces)));
        }
        Ok(packed)
    }
}

impl Index {
    pub(super) fn read(shelf: &(impl Objects + ?Sized), family: Family, tenant: TenantId) -> io::Result<Self> {
        let Some(object) = shelf.named(&[family.root_name(tenant)]).pop() else { return Ok(Self::default()) };
        // A tenant that has left this shard leaves an empty root.
        let root: Root = if object.body.is_empty() { Root::default() } else { serde_json::from_slice(&object.body)? };
        let mut pages = BTreeMap::new();
        for (number, blob) in &root.pages {
            pages.insert(*number, Arc::new(serde_json::from_slice::<Page>(&inflate(&blob.packed(shelf, family, tenant)?)?)?));
        }
        Ok(Self { version: Some(object.version), root, pages })
    }

    pub(super) fn entry(&self, name: &str) -> Option<&Entry> {
        self.pages.get(&page_of(name))?.get(name)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (&String, &Entry)> {
        self.pages.values().flat_map(|page| page.iter())
    }

    /// The pieces in use.
    pub(super) fn pieces(&self) -> BTreeSet<u32> {
        let blobs = self.entries().map(|(_, entry)| &entry.blob).chain(self.root.pages.values());
        blobs.flat_map(|blob| &blob.pieces).copied().collect()
    }

    /// What counts towards the tenant's limit.
    pub(super) fn bytes(&self) -> u64 {
        self.entries().map(|(_, entry)| entry.blob.bytes.max(RECORD_BYTES_MIN)).sum()
    }
}
