//! Keys for customer records, which are stored outside the log. Each record has a key of its own, so that it can be erased.
//!
//! The key store knows only conversations, so a record's key has a conversation id from a reserved range. A text about a
//! conversation takes that conversation's key instead.

use super::cache::By;
use super::form::KeyId;
use super::{EraseError, Keys, UNREADABLE, Unsealed, sealed_name};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};
use tidegate_model::port::PortError;

/// The upper half of every such id. It is stored.
const RANGE: u128 = u64::from_be_bytes(*b"customer") as u128;

/// What an encrypted record reads as.
pub enum Opened {
    /// Its text.
    Text(Vec<u8>),
    /// Its key is destroyed.
    Erased,
    /// This node does not have its key, or it is damaged.
    Unreadable,
}

/// The id under which a record's key is kept.
pub fn record_key(record: u64) -> ConversationId {
    ConversationId(RANGE << 64 | u128::from(record))
}

/// Whether an id is a [`record_key`]. Retention spares those.
pub fn is_record_key(id: ConversationId) -> bool {
    id.0 >> 64 == RANGE
}

/// Encrypts a record, and returns once its key is durable. A cluster node must have borrowed the key. Blocking.
pub fn seal_record(keys: &Keys, tenant: TenantId, record: u64, text: &str) -> Result<String, PortError> {
    let mut nonce = [0; 16];
    getrandom::fill(&mut nonce).map_err(|_| PortError::Closed)?;
    let sealed = keys.seal_name(tenant, record_key(record), u128::from_le_bytes(nonce), text)?;
    keys.settle().map(|()| sealed).map_err(|_| PortError::LogFailed)
}

/// Encrypts a text under the key that its conversation had at a wall-clock time; none if this node no longer has that key. It never
/// creates a key, which would outlive an erasure. Blocking.
pub fn seal_in_conversation(
    keys: &Keys,
    tenant: TenantId,
    conversation: ConversationId,
    written_ms: u64,
    text: &str,
) -> Result<Option<String>, PortError> {
    let by = By::Conversation(tenant, conversation);
    let look_up = || Ok(keys.table.find(by)?.held(by).map(|(slot, held)| (slot, *held)));
    let Some((slot, held)) = keys.table.repairing(look_up).map_err(|_| UNREADABLE)? else {
        return if keys.damaged_files().is_empty() { Ok(None) } else { Err(UNREADABLE) };
    };
    // A cluster's key may be dated by another node's clock, but its first generation follows no erasure.
    let is_old_enough = held.made_ms <= written_ms || held.shared.is_some_and(|mark| mark.version.generation == 1);
    if held.is_grave() || held.is_blank() || !is_old_enough {
        return Ok(None);
    }
    let key = held.shared.map_or(KeyId { slot: slot ^ keys.inner.mark, draw: held.draw }, |mark| mark.key());
    let mut nonce = [0; 16];
    getrandom::fill(&mut nonce).map_err(|_| PortError::Closed)?;
    Ok(Some(sealed_name(&held.secret, key, u128::from_le_bytes(nonce), text)))
}

/// Decrypts what [`seal_record`] or [`seal_in_conversation`] gave. Blocking.
pub fn open_record(keys: &Keys, sealed: &str) -> Opened {
    match keys.unseal_name(sealed) {
        Some(Unsealed::Text(text)) => Opened::Text(text),
        Some(Unsealed::Erased) => Opened::Erased,
        Some(Unsealed::Broken | Unsealed::Elsewhere) | None => Opened::Unreadable,
    }
}

/// As [`Keys::erase`], for this conversation and no other of its customer. Blocking.
pub fn erase_alone(keys: &Keys, tenant: TenantId, conversation: ConversationId) -> Result<Vec<ConversationId>, EraseError> {
    let destroyed = keys.destroy(tenant, &[conversation, ConversationId::NONE], false).map_err(EraseError::Disk)?;
    let _or_at_its_next_update = keys.table.update_index(1);
    if destroyed.contains(&conversation) { Ok(vec![conversation]) } else { Err(EraseError::Unknown) }
}

/// The customer of a conversation that has a key; `NONE` for an anonymous one. Blocking.
pub fn customer_of(keys: &Keys, tenant: TenantId, conversation: ConversationId) -> Result<Option<CustomerId>, PortError> {
    let by = By::Conversation(tenant, conversation);
    let look_up = || Ok(keys.table.find(by)?.held(by).filter(|(_, held)| !held.is_grave()).map(|(_, held)| held.customer));
    keys.table.repairing(look_up).map_err(|_| UNREADABLE)
}
