//! Keys for customer records, which are stored outside the log. Each record has a key of its own, so that it can be erased.
//!
//! The key store knows only conversations, so a record's key has a conversation id from a reserved range.

use super::cache::By;
use super::{Keys, UNREADABLE, Unsealed};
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

/// Decrypts what [`seal_record`] gave. Blocking.
pub fn open_record(keys: &Keys, sealed: &str) -> Opened {
    match keys.unseal_name(sealed) {
        Some(Unsealed::Text(text)) => Opened::Text(text),
        Some(Unsealed::Erased) => Opened::Erased,
        Some(Unsealed::Broken | Unsealed::Elsewhere) | None => Opened::Unreadable,
    }
}

/// The customer of a conversation that has a key; `NONE` for an anonymous one. Blocking.
pub fn customer_of(keys: &Keys, tenant: TenantId, conversation: ConversationId) -> Result<Option<CustomerId>, PortError> {
    let by = By::Conversation(tenant, conversation);
    let look_up = || Ok(keys.table.find(by)?.held(by).filter(|(_, held)| !held.is_grave()).map(|(_, held)| held.customer));
    keys.table.repairing(look_up).map_err(|_| UNREADABLE)
}
