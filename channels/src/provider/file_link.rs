//! Signed links to an agent's file, for providers that fetch it themselves.
//!
//! A link is the account's callback URL with `?tidegate-file=…`. Any node answers it, until it expires or the file is erased.

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use subtle::ConstantTimeEq;
use tidegate_model::port::FileHash;
use tidegate_model::{ConversationId, TenantId};

pub(crate) const PARAMETER: &str = "tidegate-file=";
/// Twilio may queue a message for ten hours.
const VALID_FOR_S: u64 = 12 * 3_600;

pub(crate) struct FileLink {
    pub(crate) conversation: ConversationId,
    pub(crate) hash: FileHash,
}

impl FileLink {
    pub(crate) fn query(&self, key: &[u8; 32], tenant: TenantId, now_s: u64) -> Option<String> {
        let content = format!("{PARAMETER}{:x}.{}.{}", self.conversation.0, self.hash, now_s + VALID_FOR_S);
        Some(format!("{content}.{}", signature(key, tenant, &content)?))
    }

    /// None if it was changed or has expired.
    pub(crate) fn read(query: &str, key: &[u8; 32], tenant: TenantId, now_s: u64) -> Option<Self> {
        let (content, given) = query.rsplit_once('.')?;
        let is_signed = bool::from(signature(key, tenant, content)?.as_bytes().ct_eq(given.as_bytes()));
        let mut parts = content.strip_prefix(PARAMETER)?.split('.');
        let conversation = ConversationId(u128::from_str_radix(parts.next()?, 16).ok()?);
        let hash = FileHash::parse(parts.next()?)?;
        (is_signed && now_s < parts.next()?.parse().ok()?).then_some(Self { conversation, hash })
    }
}

fn signature(key: &[u8; 32], tenant: TenantId, content: &str) -> Option<String> {
    let mac = Hmac::<Sha256>::new_from_slice(key).ok()?.chain_update(format!("file link {} {content}", tenant.0));
    Some(data_encoding::HEXLOWER.encode(&mac.finalize().into_bytes()))
}
