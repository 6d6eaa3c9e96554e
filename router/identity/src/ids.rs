//! Derived ids: the first bits of SHA-256 over length-prefixed parts under a domain tag. They are stored, so they never change.

use sha2::{Digest, Sha256};
use tidegate_model::identity::Evidence;
use tidegate_model::{AccountId, ConversationId, CustomerId, IdentityId, TenantId};

/// The lengths keep "ab" and "c" apart from "a" and "bc".
pub fn digest(domain: &str, parts: &[&[u8]]) -> [u8; 32] {
    let mut hash = Sha256::new();
    for part in std::iter::once(domain.as_bytes()).chain(parts.iter().copied()) {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    hash.finalize().into()
}

/// The id that a digest begins with. It is never 0, which means none.
pub fn id_in(digest: [u8; 32]) -> u128 {
    u128::from_be_bytes(std::array::from_fn(|at| digest[at])).max(1)
}

/// The customer with this [subject](crate::identity::Identity::subject), the same on every account of the tenant.
pub fn customer_id(tenant: TenantId, subject: &str) -> CustomerId {
    let wide = id_in(digest("tidegate/web/customer/1", &[&tenant.0.to_le_bytes(), subject.as_bytes()]));
    CustomerId(((wide >> 64) as u64).max(1))
}

/// What a customer has proved to hold, the same on every account of the tenant.
pub fn proof_id(tenant: TenantId, by: Evidence, value: &str) -> IdentityId {
    IdentityId(id_in(digest("tidegate/identity/1", &[&tenant.0.to_le_bytes(), by.slug().as_bytes(), value.as_bytes()])))
}

/// The conversation of a provider's customer, by the provider's id for them.
pub fn provider_thread(account: AccountId, address: &str) -> ConversationId {
    ConversationId(id_in(digest("tidegate/provider/conversation/1", &[&account.0.to_le_bytes(), address.as_bytes()])))
}

/// The same on a channel that a program has added.
pub fn channel_thread(account: AccountId, address: &str) -> ConversationId {
    ConversationId(id_in(digest("tidegate/channel/conversation/1", &[&account.0.to_le_bytes(), address.as_bytes()])))
}
