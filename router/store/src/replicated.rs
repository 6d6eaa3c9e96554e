//! Small objects that every node of a cluster keeps: what one of them is, which of two is newer, what a node's shelf of them must do.
//!
//! ```text
//! leader ── gather (newest of a majority) ── write (durable on a majority) ──> only now the entry that speaks of it is proposed
//! everybody ── compare digests ── take over what is newer, graves included
//! ```
//!
//! An object never changes in place: a newer version takes its name over, and a grave is the newest of its generation, whatever comes
//! late. So an object that was buried does not come back from a node that was away. How nodes ask each other is `tidegate_cluster`'s matter,
//! what an object holds that of its shelf: keys ([`crate::keys`]), notes of accounts ([`crate::notes`]). It refuses to know both.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io;
use tidegate_model::ids::TenantId;
use tidegate_model::name::mix;

/// Objects of one request at most.
pub const AT_ONCE: usize = 256;
/// Longest body, in bytes: one of the others' notes.
pub const BODY_BYTES_MAX: usize = tidegate_model::provider::NOTE_BYTES_MAX;
/// Parts in which two shelves are compared.
pub const BUCKETS: usize = 1_024;

/// What an object is called.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Name {
    /// Whose it is.
    pub tenant: TenantId,
    /// A conversation, an account.
    pub of: u128,
}

/// Which of two objects of one name is newer: the greater one. A grave ends its generation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Version {
    /// Counts from 1; the next one begins behind a grave.
    pub generation: u32,
    /// Whether nothing of this generation is there any more.
    pub is_grave: bool,
    /// The term of the leader who wrote it.
    pub term: u64,
    /// Counts what he wrote under this name.
    pub revision: u32,
}

impl Version {
    /// The next one of the same generation, written in a term. Greater than this one whenever `term` is not older.
    pub fn next(self, term: u64) -> Self {
        let revision = if self.term == term { self.revision + 1 } else { 0 };
        Self { generation: self.generation.max(1), is_grave: false, term, revision }
    }
}

/// An object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Object {
    /// Its name.
    pub name: Name,
    /// A customer; 0 for nobody.
    pub owner: u64,
    /// Which one.
    pub version: Version,
    /// What it holds, in its shelf's own encoding.
    pub body: Vec<u8>,
}

/// One kind of objects, on one node. Every method may block for the disk.
pub trait Shelf: Send + Sync + 'static {
    /// The objects of these names, those alone that are durable.
    fn read(&self, names: &[Name]) -> Vec<Object>;

    /// Every object of an owner, graves included. O(objects).
    fn owned(&self, tenant: TenantId, owner: u64) -> Vec<Object>;

    /// As [`Self::read`], where a failed read must not pass for a missing object.
    ///
    /// # Errors
    /// Of the disk.
    fn try_read(&self, names: &[Name]) -> io::Result<Vec<Object>> {
        Ok(self.read(names))
    }

    /// The same for [`Self::owned`].
    ///
    /// # Errors
    /// Of the disk.
    fn try_owned(&self, tenant: TenantId, owner: u64) -> io::Result<Vec<Object>> {
        Ok(self.owned(tenant, owner))
    }

    /// Keeps objects that are newer than what is there, and passes over the others. What was there before is overwritten, not let go;
    /// all of it is durable when this returns.
    ///
    /// # Errors
    /// Of the disk, or that there is no room; some may have been kept then.
    fn keep(&self, objects: &[Object]) -> io::Result<()>;

    /// Removes what it holds of deleted tenants, so that no other node's copy brings it back.
    ///
    /// # Errors
    /// Of the disk, or that this shelf cannot do it.
    fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
        if tenants.is_empty() { Ok(()) } else { Err(io::ErrorKind::Unsupported.into()) }
    }

    /// A digest of each bucket.
    fn digests(&self) -> Vec<u64>;

    /// The objects of some buckets, which are given in order. O(objects).
    fn buckets(&self, wanted: &[usize]) -> Vec<Object>;
}

/// Digests of a shelf, carried on with every change: O(1) each.
pub struct Digests(Vec<u64>);

impl Default for Digests {
    fn default() -> Self {
        Self(vec![0; BUCKETS])
    }
}

fn digest(parts: &[u64]) -> u64 {
    parts.iter().fold(0x9e37_79b9_7f4a_7c15, |sum, part| mix(sum ^ part).wrapping_add(0x9e37_79b9_7f4a_7c15))
}

pub(crate) fn name_digest(name: &Name) -> u64 {
    digest(&[name.tenant.0.into(), name.of as u64, (name.of >> 64) as u64])
}

/// What one version of an object adds to the digest of its bucket.
pub(crate) fn version_digest(name: &Name, version: &Version) -> u64 {
    let Version { generation, is_grave, term, revision } = *version;
    let which = u64::from(generation) << 32 | u64::from(revision);
    digest(&[name.tenant.0.into(), name.of as u64, (name.of >> 64) as u64, which, term, is_grave.into()])
}

/// The tenant of a note's or an object's file, whose name begins with its id and a hyphen.
pub fn tenant_of_file(name: &str) -> Option<TenantId> {
    name.split_once('-')?.0.parse().ok().map(TenantId)
}

/// The bucket of a name.
pub fn bucket_of(name: &Name) -> usize {
    name_digest(name) as usize % BUCKETS
}

impl Digests {
    pub(crate) fn from_buckets(digests: Vec<u64>) -> Self {
        Self(digests)
    }

    /// Adds a version that is there from now on, or takes away one that is not.
    pub fn turn(&mut self, name: &Name, version: &Version) {
        self.0[bucket_of(name)] ^= version_digest(name, version);
    }

    /// As they stand.
    pub fn all(&self) -> Vec<u64> {
        self.0.clone()
    }
}

/// The newest object of each name.
pub fn newest(objects: impl IntoIterator<Item = Object>) -> std::collections::BTreeMap<Name, Object> {
    let mut found = std::collections::BTreeMap::<Name, Object>::new();
    for object in objects {
        match found.get(&object.name) {
            Some(known) if known.version >= object.version => {}
            _ => drop(found.insert(object.name, object)),
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grave_outlives_everything_of_its_generation_and_gives_way_to_the_next() {
        let first = Version::default().next(3);
        let grave = Version { is_grave: true, ..first };
        let late = Version { term: 900, revision: 7, ..first };
        let again = Version { generation: 2, ..Version::default() }.next(4);
        assert!(first < late && late < grave && grave < again, "{first:?} {late:?} {grave:?} {again:?}");
        assert!(first < first.next(3) && first.next(3) < first.next(4));
    }

    #[test]
    fn digests_tell_two_shelves_apart_and_forget_what_is_gone() {
        let name = |of| Name { tenant: TenantId(1), of };
        let (mut one, mut other) = (Digests::default(), Digests::default());
        let version = Version::default().next(1);
        for of in 0..5_000 {
            one.turn(&name(of), &version);
            other.turn(&name(4_999 - of), &version);
        }
        assert_eq!(one.all(), other.all(), "whatever came first");
        one.turn(&name(7), &version);
        one.turn(&name(7), &Version { is_grave: true, ..version });
        let differ: Vec<_> = (0..BUCKETS).filter(|bucket| one.all()[*bucket] != other.all()[*bucket]).collect();
        assert_eq!(differ, [bucket_of(&name(7))]);
    }
}
