//! Changes the blanks in a copy of a cluster node's keys.
//!
//! A shard keeps only [blanks](super::shared::blank_key) of a tenant that has left, but its older backups need the keys. So a copy gets
//! them back from other copies, and a restore blanks them again unless the backup has the tenant.

use super::form::{KeyId, Secret};
use super::growth::base_of;
use super::slots::{self, DESTROYED, FILE_SLOTS, Held, KeysError, SLOT_BYTES, Slot};
use crate::replicated::Name;
use std::collections::{BTreeSet, HashMap};
use tidegate_journal::{Disk, DiskFile as _};
use tidegate_model::ids::{CustomerId, TenantId};

/// The key files of one cell, which no node has open.
pub struct KeyFiles<D> {
    /// Where they are.
    pub keys: D,
    /// Where their `wrap.key` is.
    pub wrap: D,
}

/// What stays the same over all generations of a key, in every shard.
fn lineage(held: &Held) -> Option<(Name, u64)> {
    Some((held.name(), held.shared?.base))
}

/// An erasure outranks the key of its generation.
fn rank(held: &Held) -> (u32, bool) {
    held.shared.map_or((0, false), |mark| (mark.version.generation, mark.version.is_grave))
}

impl<D: Disk> KeyFiles<D> {
    /// Shows `visit` each key and grave, and stores what it returns in that slot.
    fn rewrite(&self, mut visit: impl FnMut(&Held) -> Option<Held>) -> Result<(), KeysError> {
        let wrap = slots::read_wrap(&self.wrap)?.ok_or(KeysError::Wrap)?;
        for number in 0..slots::lengths(&self.keys)?.len() as u32 {
            let file = self.keys.open(&slots::name(number))?;
            for (at, slot) in (0..).zip(slots::read_file(&file, number, &wrap, true)?) {
                let Slot::Key(held) = slot else { continue };
                let Some(mut new) = visit(&held) else { continue };
                // It is part of the nonce, which the slot's former content has used.
                new.draw = getrandom::u32().map_err(|_| KeysError::Entropy)?;
                file.write_all_at(&slots::encode(&new, number * FILE_SLOTS + at, &wrap), u64::from(at) * SLOT_BYTES as u64)?;
            }
        }
        Ok(())
    }

    fn read(&self, mut visit: impl FnMut(&Held)) -> Result<(), KeysError> {
        self.rewrite(|held| {
            visit(held);
            None
        })
    }

    /// Replaces each blank with its key from `sources`, or with a grave if any of them knows of its erasure. Returns the tenants that
    /// got keys. It does not sync. O(keys), with memory for the blanks. Blocking.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn fill_blanks(&self, sources: &[Self]) -> Result<BTreeSet<TenantId>, KeysError> {
        let mut newest = HashMap::new();
        self.read(|held| newest.extend(lineage(held).filter(|_| held.is_blank()).map(|lineage| (lineage, None::<Held>))))?;
        let mut tenants = BTreeSet::new();
        if newest.is_empty() {
            return Ok(tenants);
        }
        for source in sources {
            source.read(|held| {
                if let Some(known) = lineage(held).and_then(|lineage| newest.get_mut(&lineage))
                    && !held.is_blank()
                    && known.is_none_or(|known| rank(&known) < rank(held))
                {
                    *known = Some(*held);
                }
            })?;
        }
        self.rewrite(|blank| {
            let known = (*newest.get(&lineage(blank)?)?).filter(|known| rank(known) >= rank(blank))?;
            if rank(&known) == rank(blank) {
                tenants.insert(blank.tenant);
                return Some(Held { customer: known.customer, secret: known.secret, ..*blank });
            }
            let mut grave = *blank;
            grave.shared.as_mut()?.version.is_grave = true;
            Some(grave)
        })?;
        Ok(tenants)
    }

    /// The latest Raft term in which one of them was written.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn latest_term(&self) -> Result<u64, KeysError> {
        let mut term = 0;
        self.read(|held| term = held.shared.map_or(0, |mark| mark.version.term).max(term))?;
        Ok(term)
    }

    /// Whether these are the keys of a standalone node. False if there is none.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn is_standalone(&self) -> Result<bool, KeysError> {
        let mut is_standalone = false;
        self.read(|held| is_standalone |= held.shared.is_none())?;
        Ok(is_standalone)
    }

    /// Destroys those of a standalone node's keys that the cluster which grew from it has erased. Returns how many others are unknown
    /// to all `sources`. It does not sync. O(keys), with memory for its own. Blocking.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn follow_erasures(&self, sources: &[Self]) -> Result<usize, KeysError> {
        let wrap = slots::read_wrap(&self.wrap)?.ok_or(KeysError::Wrap)?;
        let mark = super::mark_of(&wrap);
        let mut files = Vec::new();
        let mut own = HashMap::new();
        for number in 0..slots::lengths(&self.keys)?.len() as u32 {
            let file = self.keys.open(&slots::name(number))?;
            for (slot, found) in (number * FILE_SLOTS..).zip(slots::read_file(&file, number, &wrap, false)?) {
                if let Slot::Key(held) = found {
                    own.insert(base_of(KeyId { slot: slot ^ mark, draw: 0 }), (slot, held.name()));
                }
            }
            files.push(file);
        }
        let mut known = BTreeSet::new();
        let mut erased = BTreeSet::new();
        for source in sources {
            source.read(|held| {
                if let Some((name, base)) = lineage(held)
                    && let Some((slot, own_name)) = own.get(&base)
                {
                    known.insert(*slot);
                    // Another conversation has the slot if this one was erased before the growth.
                    erased.extend((name != *own_name || rank(held) > (1, false)).then_some(*slot));
                }
            })?;
        }
        for slot in erased {
            files[(slot / FILE_SLOTS) as usize].write_all_at(&DESTROYED, u64::from(slot % FILE_SLOTS) * SLOT_BYTES as u64)?;
        }
        Ok(own.len() - known.len())
    }

    /// Replaces the keys of some tenants with blanks. It does not sync. Blocking.
    ///
    /// # Errors
    /// As [`super::Keys::open`].
    pub fn blank(&self, is_meant: impl Fn(TenantId) -> bool) -> Result<(), KeysError> {
        self.rewrite(|held| {
            let has_secret = held.shared.is_some() && !held.is_grave() && !held.is_blank();
            (has_secret && is_meant(held.tenant)).then_some(Held { customer: CustomerId(0), secret: Secret([0; 32]), ..*held })
        })
    }
}
