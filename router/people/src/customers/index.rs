//! The directory's documents, and what can be read from them without a key: whose a handle is, who is merged and who is blocked.
//!
//! A change may write several documents, and may be cut short between them. So a [`Pointer`] counts only if its record lists the
//! hash, and a merge only if both records name each other. The deciding document is written last.

use super::identity::Handle;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::internal::kinds;
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_node::node::Cells;
use tidegate_store::documents::{Document, Documents};

/// A saved customer, under its id.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Stored {
    pub(super) id: u64,
    /// The details, encrypted.
    pub(super) sealed: String,
    /// The keyed hashes of its handles.
    pub(super) hashes: Vec<String>,
    pub(super) merged_into: Option<u64>,
    pub(super) merged: Vec<u64>,
    /// It was saved only for a merge, and goes when that is undone.
    pub(super) is_placeholder: bool,
}

impl Document for Stored {
    const KIND: u8 = kinds::CUSTOMER.number;
    const COUNT_MAX: usize = 20_000;
}

/// The record that has a handle, under the handle's hash.
#[derive(Serialize, Deserialize)]
pub(super) struct Pointer(pub(super) u64);

impl Document for Pointer {
    const KIND: u8 = kinds::CUSTOMER_HANDLE.number;
    const COUNT_MAX: usize = 100_000;
}

/// A blocked handle, under its hash. It outlives the customer's record.
#[derive(Serialize, Deserialize)]
pub(super) struct Block {}

impl Document for Block {
    const KIND: u8 = kinds::CUSTOMER_BLOCK.number;
    const COUNT_MAX: usize = 50_000;
}

/// One tenant's part of the documents.
pub(super) struct Index<'a> {
    pub(super) documents: &'a Documents,
    pub(super) secret: &'a [u8; 32],
    pub(super) tenant: TenantId,
}

/// Has the cells refuse blocked customers. Call it before any channel starts, with the key of the [administration's
/// documents](crate::internal::Administration::attach_documents).
pub fn enforce_blocks(cells: &Cells, documents: Arc<Documents>, secret: [u8; 32]) {
    tidegate_node::internal::block_with(cells, move |tenant, conversation, customer| {
        Index { documents: &documents, secret: &secret, tenant }.blocks(conversation, customer)
    });
}

/// How many saved customers a tenant has, and how many blocked identities.
pub fn customers_and_blocks(documents: &Documents, tenant: TenantId) -> (usize, usize) {
    (documents.count::<Stored>(tenant), documents.count::<Block>(tenant))
}

impl Index<'_> {
    /// Stored: it must never change.
    pub(super) fn hash(&self, handle: Handle) -> String {
        let (kind, id) = match handle {
            Handle::Customer(id) => (0, u128::from(id.0)),
            Handle::Conversation(id) => (1, id.0),
        };
        let mut hasher = blake3::Hasher::new_keyed(&blake3::derive_key("tidegate customer directory 1", self.secret));
        hasher.update(&self.tenant.0.to_le_bytes()).update(&[kind]).update(&id.to_le_bytes());
        data_encoding::HEXLOWER.encode(&hasher.finalize().as_bytes()[..16])
    }

    pub(super) fn record(&self, id: u64) -> Option<Stored> {
        self.documents.get(self.tenant, &id.to_string())
    }

    pub(super) fn owner(&self, hash: &str) -> Option<Stored> {
        let Pointer(id) = self.documents.get(self.tenant, hash)?;
        self.record(id).filter(|record| record.hashes.iter().any(|own| own == hash))
    }

    /// The record that has this handle, or this id.
    pub(super) fn record_of(&self, handle: Handle) -> Option<Stored> {
        self.owner(&self.hash(handle)).or_else(|| if let Handle::Customer(id) = handle { self.record(id.0) } else { None })
    }

    pub(super) fn parent(&self, record: &Stored) -> Option<Stored> {
        self.record(record.merged_into?).filter(|parent| parent.merged.contains(&record.id))
    }

    /// The records of one person, beginning with the one that the others are merged into.
    pub(super) fn group(&self, mut top: Stored) -> Vec<Stored> {
        // Two nodes can merge two records into each other at the same time.
        let mut passed = vec![top.id];
        while let Some(parent) = self.parent(&top).filter(|parent| !passed.contains(&parent.id)) {
            passed.push(parent.id);
            top = parent;
        }
        let (mut group, mut next) = (vec![top], 0);
        while let Some(Stored { id, merged, .. }) = group.get(next).cloned() {
            let is_new = |child: &Stored| child.merged_into == Some(id) && child.id != group[0].id;
            let children: Vec<_> = merged.into_iter().filter_map(|child| self.record(child)).filter(is_new).collect();
            group.extend(children);
            next += 1;
        }
        group
    }

    pub(super) fn has_block(&self, hash: &str) -> bool {
        self.documents.get::<Block>(self.tenant, hash).is_some()
    }

    /// A person is blocked if any of their handles is, so that a merge or an edit changes no block.
    pub(super) fn is_blocked(&self, group: &[Stored]) -> bool {
        group.iter().flat_map(|record| &record.hashes).any(|hash| self.has_block(hash))
    }

    fn blocks(&self, conversation: ConversationId, customer: CustomerId) -> bool {
        let is_blocked = |handle| {
            let hash = self.hash(handle);
            self.has_block(&hash) || self.owner(&hash).is_some_and(|record| self.is_blocked(&self.group(record)))
        };
        self.documents.ever_had::<Block>(self.tenant)
            && (!customer.is_none() && is_blocked(Handle::Customer(customer))
                || !conversation.is_none() && is_blocked(Handle::Conversation(conversation)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_store::documents::DocumentError;

    fn with_index(records: &[(u64, Option<u64>, &[u64])], check: impl FnOnce(&Index<'_>)) {
        let dir = tempfile::tempdir().expect("a directory");
        let index = Index { documents: &Documents::open(dir.path(), || 1).expect("opened"), secret: &[1; 32], tenant: TenantId(1) };
        for &(id, merged_into, merged) in records {
            let record = Stored { id, merged_into, merged: merged.to_vec(), ..Stored::default() };
            index.documents.update(index.tenant, &id.to_string(), |_| Ok::<_, DocumentError>(Some(record))).expect("written");
        }
        check(&index);
    }

    #[test]
    fn half_a_merge_does_not_count_and_a_circle_ends() {
        let records: [(_, _, &[u64]); 6] =
            [(1, None, &[2, 3]), (2, Some(1), &[]), (3, None, &[]), (4, Some(1), &[]), (5, Some(6), &[6]), (6, Some(5), &[5])];
        with_index(&records, |index| {
            let group = |id| index.group(index.record(id).expect("a record")).iter().map(|record| record.id).collect::<Vec<_>>();
            assert_eq!([1, 2, 3, 4, 5].map(group), [vec![1, 2], vec![1, 2], vec![3], vec![4], vec![6, 5]]);
        });
    }

    #[test]
    fn hashes_keep_their_value_and_differ_between_tenants() {
        with_index(&[], |index| {
            let hash = index.hash(Handle::Customer(CustomerId(7)));
            assert_eq!(hash, "d8aa960a0a4dfa5a7fba586c5c5df653");
            assert_ne!(hash, index.hash(Handle::Conversation(ConversationId(7))));
            assert_ne!(hash, Index { tenant: TenantId(2), ..*index }.hash(Handle::Customer(CustomerId(7))));
        });
    }
}
