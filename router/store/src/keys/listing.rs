//! Which keys a directory holds, without the keys themselves: what a backup compares before it replaces an older copy.

use super::slots::{self, FILE_SLOTS, KeysError, Slot};
use std::collections::{BTreeMap, HashMap};
use tidegate_journal::Disk;
use tidegate_model::ids::{ConversationId, TenantId};

/// See the module head.
#[derive(Debug, Default)]
pub struct Listing {
    /// A hash of the wrap key.
    wrap: [u8; 32],
    /// The slots of a standalone node.
    slots: Vec<Entry>,
    /// The keys of a cluster, which have no fixed slots.
    shared: HashMap<(TenantId, ConversationId), SharedEntry>,
}

#[derive(Clone, Copy, Debug)]
enum Entry {
    Nothing,
    Damaged,
    Destroyed,
    Key { draw: u32, is_first: bool },
}

#[derive(Clone, Copy, Debug)]
struct SharedEntry {
    slot: u32,
    generation: u32,
    /// False for a grave, and for the blank of a tenant that has left.
    has_secret: bool,
    is_blank: bool,
}

impl Listing {
    /// Reads the key files on `disk` with the `wrap.key` on `wrap_disk`, and changes nothing. `is_shared` says that they are a
    /// cluster node's. O(keys). Blocking.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn read<D: Disk>(disk: &D, wrap_disk: &D, is_shared: bool) -> Result<Self, KeysError> {
        let wrap = slots::read_wrap(wrap_disk)?.ok_or(KeysError::Wrap)?;
        let mut listing = Self { wrap: blake3::hash(&wrap.0).into(), ..Self::default() };
        let (mut keys, mut garbled) = (0_u64, 0);
        let mut add = |slot| {
            keys += u64::from(matches!(slot, Slot::Key(_)));
            garbled += u64::from(matches!(slot, Slot::Garbled));
            let entry = match slot {
                Slot::Unused => Entry::Nothing,
                Slot::Broken | Slot::Garbled => Entry::Damaged,
                Slot::Destroyed => Entry::Destroyed,
                Slot::Key(held) => match held.shared.map(|mark| mark.version) {
                    None => Entry::Key { draw: held.draw, is_first: held.is_first },
                    Some(version) => {
                        let is_blank = held.is_blank();
                        let has_secret = !version.is_grave && !is_blank;
                        let entry =
                            SharedEntry { slot: listing.slots.len() as u32, generation: version.generation, has_secret, is_blank };
                        listing.shared.insert((held.tenant, held.conversation), entry);
                        Entry::Nothing
                    }
                },
            };
            listing.slots.push(entry);
        };
        for file in 0..slots::lengths(disk)?.len() as u32 {
            slots::read_file(&disk.open(&slots::name(file))?, file, &wrap, is_shared)?.into_iter().for_each(&mut add);
        }
        if garbled > 0 && keys == 0 {
            return Err(KeysError::OtherWrap { keys: garbled });
        }
        Ok(listing)
    }

    /// The key files that have damaged slots, each with their number.
    pub fn damaged_files(&self) -> Vec<(String, u64)> {
        by_file((0..).zip(&self.slots).filter(|(_, entry)| matches!(entry, Entry::Damaged)).map(|(slot, _)| slot))
    }

    /// The files with keys that `newer` neither holds nor records as erased, each with the number of those keys.
    #[must_use]
    pub fn lost_in(&self, newer: &Self) -> Vec<(String, u64)> {
        let is_lost = |(slot, old): &(u32, &Entry)| match (old, newer.slots.get(*slot as usize)) {
            (Entry::Nothing | Entry::Damaged | Entry::Destroyed, _) => false,
            _ if self.wrap != newer.wrap => true,
            (Entry::Key { draw: old, .. }, Some(Entry::Key { draw, is_first })) => draw != old && *is_first,
            (_, Some(Entry::Destroyed)) => false,
            (_, Some(Entry::Nothing | Entry::Damaged) | None) => true,
        };
        // A later generation follows an erasure. A blank is none.
        let is_kept = |name, old: &SharedEntry| {
            newer.shared.get(name).is_some_and(|new| (new.generation, !new.is_blank) >= (old.generation, true))
        };
        let shared = self.shared.iter().filter(|(name, old)| old.has_secret && !is_kept(*name, old)).map(|(_, old)| old.slot);
        by_file((0..).zip(&self.slots).filter(is_lost).map(|(slot, _)| slot).chain(shared))
    }
}

/// The files that hold these slots, each with their number.
fn by_file(slots: impl Iterator<Item = u32>) -> Vec<(String, u64)> {
    let mut files = BTreeMap::new();
    slots.for_each(|slot| *files.entry(slot / FILE_SLOTS).or_default() += 1);
    files.into_iter().map(|(file, count)| (slots::name(file), count)).collect()
}
