//! Comparing the keys of two nodes at a cost that follows their difference.
//!
//! Each key has a position, a hash of its name whose top bits are its bucket. A node describes a [`KeyRange`] of positions by its keys
//! if they are few, and otherwise by the digests of 16 parts. The other node asks again for the parts that differ.

use super::Keys;
use super::index::Row;
use super::slots::Held;
use crate::replicated::{BUCKETS, Name, Object, name_digest};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::io;
use std::ops::Range;

const POSITION_BITS: u32 = 62;
const BUCKET_BITS: u32 = BUCKETS.ilog2();
const PART_BITS: u32 = 4;
const PARTS: usize = 1 << PART_BITS;
const DEPTH_MAX: u8 = ((POSITION_BITS - BUCKET_BITS) / PART_BITS) as u8;
/// A range with more keys is described by its parts.
const LISTED_MAX: usize = 32;

/// The positions that begin with a prefix: a bucket at depth 0, and a sixteenth as many at each further depth.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeyRange {
    depth: u8,
    prefix: u64,
}

/// What a node holds in a [`KeyRange`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RangeSummary {
    /// Every key and grave.
    Keys(Vec<Object>),
    /// The digest of each part.
    Parts(Vec<u64>),
}

/// The slot, position and digest of a key.
type Member = (u32, u64, u64);

pub(super) fn position(name: &Name) -> u64 {
    name_digest(name).rotate_right(BUCKET_BITS) >> (64 - POSITION_BITS)
}

pub(super) fn bucket(position: u64) -> usize {
    (position >> (POSITION_BITS - BUCKET_BITS)) as usize % BUCKETS
}

impl KeyRange {
    /// A whole bucket.
    #[must_use]
    pub fn bucket(bucket: usize) -> Self {
        Self { depth: 0, prefix: bucket as u64 }
    }

    /// Empty for a range that no node asks for.
    fn positions(self) -> Range<u64> {
        let bits = BUCKET_BITS + PART_BITS * u32::from(self.depth);
        if self.depth > DEPTH_MAX || self.prefix >> bits != 0 {
            return 0..0;
        }
        self.prefix << (POSITION_BITS - bits)..(self.prefix + 1) << (POSITION_BITS - bits)
    }

    /// The digests of the parts of a range above the greatest depth.
    fn digests(self, members: &[Member]) -> Vec<u64> {
        let shift = POSITION_BITS - BUCKET_BITS - PART_BITS * (u32::from(self.depth) + 1);
        let mut digests = vec![0; PARTS];
        members.iter().for_each(|(_, position, digest)| digests[(position >> shift) as usize % PARTS] ^= digest);
        digests
    }
}

// For the router's other crates only.
impl Keys {
    /// Describes ranges to another node. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn summarize(&self, ranges: &[KeyRange]) -> io::Result<Vec<RangeSummary>> {
        let changed = self.changed_rows();
        let summary = |range: &KeyRange| {
            let members = self.members(*range, &changed)?;
            if members.len() > LISTED_MAX && range.depth < DEPTH_MAX {
                return Ok(RangeSummary::Parts(range.digests(&members)));
            }
            self.objects(&members).map(RangeSummary::Keys)
        };
        ranges.iter().map(summary).collect()
    }

    /// Compares another node's summaries with this node's keys. Returns the keys that it listed, and the ranges to ask for next.
    /// Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn compare(&self, ranges: &[KeyRange], theirs: Vec<RangeSummary>) -> io::Result<(Vec<Object>, Vec<KeyRange>)> {
        let (changed, mut listed, mut next) = (self.changed_rows(), Vec::new(), Vec::new());
        for (range, summary) in ranges.iter().zip(theirs) {
            match summary {
                RangeSummary::Keys(objects) => listed.extend(objects),
                RangeSummary::Parts(theirs) if range.depth < DEPTH_MAX => {
                    let ours = range.digests(&self.members(*range, &changed)?);
                    // An empty part has nothing to copy.
                    let differing =
                        (0..).zip(ours.iter().zip(&theirs)).filter(|(_, (ours, theirs))| ours != theirs && **theirs != 0);
                    next.extend(
                        differing.map(|(part, _)| KeyRange { depth: range.depth + 1, prefix: range.prefix << PART_BITS | part }),
                    );
                }
                RangeSummary::Parts(_) => {}
            }
        }
        Ok((listed, next))
    }

    /// The keys in some buckets.
    pub(super) fn in_buckets(&self, wanted: &[usize]) -> io::Result<Vec<Object>> {
        let changed = self.changed_rows();
        let mut found = Vec::new();
        for bucket in wanted {
            found.extend(self.objects(&self.members(KeyRange::bucket(*bucket), &changed)?)?);
        }
        Ok(found)
    }

    /// What the index is behind on, by position. Take it before reading the index: what leaves it meanwhile is in the index by then.
    fn changed_rows(&self) -> Vec<Row> {
        let (mut rows, _) = self.table.cache.read().changed_rows();
        rows.sort_unstable_by_key(|row| row.position);
        rows
    }

    fn members(&self, range: KeyRange, changed: &[Row]) -> io::Result<Vec<Member>> {
        let positions = range.positions();
        let [from, to] = [positions.start, positions.end].map(|bound| changed.partition_point(|row| row.position < Some(bound)));
        let changed = &changed[from..to];
        // A slot of a cluster node keeps its name, and so its position.
        let outdated: HashSet<u32> = changed.iter().map(|row| row.slot).collect();
        let mut members = self.table.index.by_position(&positions).inspect_err(|error| self.table.read_failed(error))?;
        members.retain(|(slot, ..)| !outdated.contains(slot));
        members.extend(changed.iter().filter_map(|row| Some((row.slot, row.position?, row.digest))));
        Ok(members)
    }

    fn objects(&self, members: &[Member]) -> io::Result<Vec<Object>> {
        let object = |(slot, ..): &Member| self.table.peek(*slot).map(|held| held.as_ref().and_then(Held::object)).transpose();
        members.iter().filter_map(object).collect()
    }
}
