//! Turns a standalone node's keys into those of a cluster.
//!
//! A standalone node's text names its key by a slot, and a cluster's by a base. So each slot gets a base that follows from its number,
//! and an erased slot becomes a grave. Earlier texts are not rewritten: a key id that names no base is tried as a slot.

use super::form::{KeyId, Secret};
use super::shared::Mark;
use super::slots::{self, CONTINUED, FILE_SLOTS, Held, KeysError, SLOT_BYTES, Slot, TRAILER, ZEROES};
use crate::replicated::Version;
use tidegate_journal::{Disk, DiskFile};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};

/// The upper bits of every such base. They are stored.
const BASE_PREFIX: u64 = 0x5_106e << 32;
/// The upper half of the name of an erased slot's grave, whose conversation is no longer known.
const GRAVE_PREFIX: u128 = (u64::from_be_bytes(*b"[erased]") as u128) << 64;

/// The base of the slot that a standalone node's key id names.
pub(super) fn base_of(key: KeyId) -> u64 {
    BASE_PREFIX | u64::from(key.slot)
}

/// Writes the key files on `from` to `to`, slot for slot and under the same `wrap.key`. Damaged slots stay damaged. Blocking.
///
/// # Errors
/// As [`super::Keys::open`].
pub fn share_keys<D: Disk>(from: &D, to: &D) -> Result<(), KeysError> {
    let wrap = slots::read_wrap(from)?.ok_or(KeysError::Wrap)?;
    let mark = super::mark_of(&wrap);
    let files = slots::lengths(from)?.len() as u32;
    for number in 0..files {
        let mut bytes = Vec::new();
        for (slot, found) in (number * FILE_SLOTS..).zip(slots::read_file(&from.open(&slots::name(number))?, number, &wrap, false)?)
        {
            let shared = |is_grave| {
                let version = Version { generation: 1, is_grave, ..Version::default() };
                Some(Mark { base: base_of(KeyId { slot: slot ^ mark, draw: 0 }), version })
            };
            bytes.extend(match found {
                Slot::Unused => ZEROES,
                Slot::Broken | Slot::Garbled => [0xff; SLOT_BYTES],
                Slot::Key(held) => slots::encode(&Held { draw: 0, is_first: false, shared: shared(false), ..held }, slot, &wrap),
                Slot::Destroyed => slots::encode(&Held { shared: shared(true), ..nobodys(slot) }, slot, &wrap),
            });
        }
        bytes.extend(TRAILER);
        if number + 1 < files {
            bytes.extend(CONTINUED);
        }
        let file = to.create(&slots::name(number))?;
        file.write_all_at(&bytes, 0)?;
        file.sync_data()?;
    }
    Ok(to.sync_dir()?)
}

fn nobodys(slot: u32) -> Held {
    Held {
        tenant: TenantId::NONE,
        conversation: ConversationId(GRAVE_PREFIX | u128::from(slot)),
        customer: CustomerId::NONE,
        draw: 0,
        is_first: false,
        made_ms: 0,
        secret: Secret([0; 32]),
        shared: None,
    }
}
