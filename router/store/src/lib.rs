//! What a node keeps beside its log: keys, files, events, webhook subscriptions, API tokens, account notes and the audit log.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod audit;
pub mod auth;
pub mod blobs;
pub mod documents;
pub mod events;
pub mod files;
pub mod keys;
pub mod notes;
#[doc(hidden)]
pub mod object_files;
mod records;
pub mod replicated;
pub mod webhook;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::audit::tenant::audit_of_tenant;
    pub use crate::auth::tokens::shares::{given_token_name, stored_token_name};
    pub use crate::blobs::store::bucket::{BlobObject, Bucket, Tenancy, attach_bucket, blobs_to_offload, bucket_backlog};
    pub use crate::blobs::store::bucket::{delete_object, objects_to_delete, offload_blob};
    pub use crate::blobs::store::drafts::{discard_drafts, drafts};
    pub use crate::events::store::remove_events;
    pub use crate::keys::copies::KeyFiles;
    pub use crate::keys::expiry::keys_after;
    pub use crate::keys::growth::share_keys;
    pub use crate::keys::records::{
        Opened, customer_of, erase_alone, is_record_key, open_record, record_key, seal_in_conversation, seal_record,
    };
    pub use crate::keys::shared::{blank_key, is_blank_key};

    /// The record store.
    pub mod records {
        pub use crate::documents::ordered::{Ordered, WithRecords, is_merged, record_of};
        pub use crate::documents::transaction::Transaction;
        pub use crate::documents::upgrade::Convert;
        pub use crate::records::*;
    }

    /// Reads the documents of an existing directory without changing its files, for a diagnosis. Blocking.
    pub fn inspect_documents(path: &std::path::Path, now_ms: fn() -> u64) -> std::io::Result<crate::documents::Documents> {
        crate::documents::Documents::inspect(path, now_ms)
    }

    /// The kind of a document's object.
    pub fn document_kind(name: &crate::replicated::Name) -> u8 {
        crate::documents::kind_of(name)
    }

    /// The name of a document's object; `key` has at most 120 bits.
    pub fn document_name(tenant: tidegate_model::TenantId, kind: u8, key: u128) -> crate::replicated::Name {
        crate::documents::document_name(tenant, kind, key)
    }

    /// The objects of all tenants' documents of some kinds, the removed ones too.
    pub fn documents_of_kinds(documents: &crate::documents::Documents, kinds: &[u8]) -> Vec<crate::replicated::Object> {
        crate::documents::of_kinds(documents, kinds)
    }

    /// The key files that have damaged slots, each with their number.
    pub fn damaged_key_files(listing: &crate::keys::Listing) -> Vec<(String, u64)> {
        listing.damaged_files()
    }

    /// Tells the keys which tenants are in another shard or on their way: a missing key of theirs is not reported as damage. Once.
    pub fn know_absent_tenants(
        keys: &crate::keys::Keys,
        is_away: impl Fn(tidegate_model::TenantId) -> bool + Send + Sync + 'static,
    ) {
        keys.know_away(Box::new(is_away));
    }

    /// Tells the keys which tenants are deleted: their texts count as erased if a key is missing, not as damaged. Once.
    pub fn know_deleted_tenants(
        keys: &crate::keys::Keys,
        is_deleted: impl Fn(tidegate_model::TenantId) -> bool + Send + Sync + 'static,
    ) {
        keys.know_deleted(Box::new(is_deleted));
    }

    /// A follower's guess whether the leader must settle a key before it can seal this input. Does not read the disk.
    pub fn may_need_key(
        keys: &crate::keys::Keys,
        tenant: tidegate_model::TenantId,
        input: &tidegate_model::input::Input<'_>,
    ) -> bool {
        keys.may_need_key(tenant, input)
    }

    /// When a token last got a secret or was changed otherwise.
    pub fn token_changed_ms(tokens: &crate::auth::Tokens, id: &str) -> Option<u64> {
        tokens.changed_ms(id)
    }

    /// Sets how many API tokens each tenant may have, and how many may be node-wide. Existing ones stay. Returns the limit before.
    pub fn set_tokens_max(tokens: &crate::auth::Tokens, limit: usize) -> usize {
        tokens.limit.swap(limit, std::sync::atomic::Ordering::Relaxed)
    }

    /// Gives a tenant another file quota than the store's own. Files that it has already stay.
    pub fn set_file_quota<D: tidegate_journal::Disk>(
        store: &crate::blobs::Store<D>,
        tenant: tidegate_model::TenantId,
        bytes: Option<u64>,
    ) {
        store.set_quota(tenant, bytes);
    }
}

/// Wall clock, in milliseconds since the Unix epoch.
#[must_use]
pub fn wall_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
