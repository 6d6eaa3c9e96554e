//! Payloads that only the core reads: agent and account profiles and policies inside administrative entries.
//!
//! Encoded by postcard behind one version byte. They are rare and small, so a library's encoding is right for them; hot
//! entries have the flat codec of `tidegate_model::codec`.

pub(crate) mod layout;
pub(crate) mod policy;

use alloc::vec::Vec;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tidegate_model::policy::{AccountProfile, AgentProfile};

/// Version of the agents' encoding.
const AGENT: u8 = 1;
/// Version of the accounts' encoding. [`crate::tenant::upgrade`] reads the earlier ones.
const ACCOUNT: u8 = 3;
/// Longest payload, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 256 * 1024;

pub(crate) fn encode<T: Serialize>(version: u8, value: &T) -> Vec<u8> {
    // Serialising plain data into a growing vector has no failure but exhausted memory.
    appended(alloc::vec![version], value)
}

/// The bytes followed by the encoded value, or nothing if it cannot be encoded.
pub(crate) fn appended(mut bytes: Vec<u8>, value: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(value, &mut bytes).map(|()| bytes).unwrap_or_default()
}

pub(crate) fn decode<T: DeserializeOwned>(version: u8, bytes: &[u8]) -> Option<T> {
    if bytes.len() > PAYLOAD_BYTES_MAX || *bytes.first()? != version {
        return None;
    }
    let (value, rest) = postcard::take_from_bytes(&bytes[1..]).ok()?;
    rest.is_empty().then_some(value)
}

/// Payload of `Admin::Agent`.
pub fn agent(profile: &AgentProfile) -> Vec<u8> {
    encode(AGENT, profile)
}

/// Payload of `Admin::Account`.
pub fn account(profile: &AccountProfile) -> Vec<u8> {
    encode(ACCOUNT, profile)
}

/// Reads `Admin::Agent`; `None` for anything that is not one.
pub fn read_agent(bytes: &[u8]) -> Option<AgentProfile> {
    decode(AGENT, bytes)
}

/// Reads `Admin::Account`.
pub fn read_account(bytes: &[u8]) -> Option<AccountProfile> {
    decode(ACCOUNT, bytes).or_else(|| crate::tenant::upgrade::payload::read_account(bytes))
}
