//! The directory's records, and what can be read from them without a key: whose a handle is, who is merged and who is blocked.
//!
//! Before a cluster has the record store, a change may be cut short between its documents. So a [`Pointer`] counts only if its record
//! lists the hash, and a merge only if both records name each other. The deciding document is written last.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_node::node::Cells;
use tidegate_store::documents::{Document, DocumentError, Documents, Transaction};

type Read<T> = Result<T, DocumentError>;

/// What inputs, keys and the history know of an identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Handle {
    /// Every conversation with this customer id.
    Customer(CustomerId),
    /// This conversation.
    Conversation(ConversationId),
}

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
    /// The hashes of the handles that it has had.
    pub(super) former_hashes: Vec<String>,
}

impl Document for Stored {
    const KIND: u8 = kinds::CUSTOMER.number;
    const COUNT_MAX: usize = 10_000_000;

    fn rank(&self) -> Option<u64> {
        Some(self.id)
    }
}

/// The record that has a handle, under the handle's hash.
#[derive(Serialize, Deserialize)]
pub(super) struct Pointer(pub(super) u64);

impl Document for Pointer {
    const KIND: u8 = kinds::CUSTOMER_HANDLE.number;
    const COUNT_MAX: usize = 50_000_000;
}

/// The records that have had a handle, under the handle's hash.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct FormerHolders(pub(super) Vec<u64>);

impl Document for FormerHolders {
    const KIND: u8 = kinds::CUSTOMER_FORMER_HANDLE.number;
    const COUNT_MAX: usize = Pointer::COUNT_MAX;
}

/// A blocked handle, under its hash. It outlives the customer's record.
#[derive(Serialize, Deserialize)]
pub(super) struct Block {}

impl Document for Block {
    const KIND: u8 = kinds::CUSTOMER_BLOCK.number;
    const COUNT_MAX: usize = 10_000_000;
}

/// One tenant's part of the documents.
pub(super) struct Index<'a> {
    pub(super) transaction: Arc<Transaction>,
    pub(super) secret: &'a [u8; 32],
}

/// Has the cells refuse blocked customers. Call it before any channel starts, with the key of the [administration's
/// documents](crate::administration::Administration::attach_documents).
pub fn enforce_blocks(cells: &Cells, documents: Arc<Documents>, secret: [u8; 32]) {
    tidegate_node::node::block_with(cells, move |tenant, conversation, customer| {
        let blocks = || Index::new(&documents, &secret, tenant).blocks(conversation, customer);
        let report = |error: DocumentError| {
            tracing::error!(%tenant, %error, "the blocks cannot be read, so a customer is told to try again");
            tidegate_model::unavailable::TRY_LATER
        };
        Ok(documents.ever_had::<Block>(tenant) && blocks().map_err(report)?)
    });
}

/// How many saved customers a tenant has, and how many blocked identities.
pub fn customers_and_blocks(documents: &Documents, tenant: TenantId) -> (usize, usize) {
    (documents.count::<Stored>(tenant), documents.count::<Block>(tenant))
}

impl<'a> Index<'a> {
    pub(super) fn new(documents: &Arc<Documents>, secret: &'a [u8; 32], tenant: TenantId) -> Self {
        Self { transaction: Arc::new(Transaction::new(Arc::clone(documents), tenant)), secret }
    }

    /// Stored: it must never change.
    pub(super) fn hash(&self, handle: Handle) -> String {
        let (kind, id) = match handle {
            Handle::Customer(id) => (0, u128::from(id.0)),
            Handle::Conversation(id) => (1, id.0),
        };
        let mut hasher = blake3::Hasher::new_keyed(&blake3::derive_key("tidegate customer directory 1", self.secret));
        hasher.update(&self.transaction.tenant().0.to_le_bytes()).update(&[kind]).update(&id.to_le_bytes());
        data_encoding::HEXLOWER.encode(&hasher.finalize().as_bytes()[..16])
    }

    pub(super) fn record(&self, id: u64) -> Read<Option<Stored>> {
        self.transaction.get(&id.to_string())
    }

    pub(super) fn owner(&self, hash: &str) -> Read<Option<Stored>> {
        let Some(Pointer(id)) = self.transaction.get(hash)? else { return Ok(None) };
        Ok(self.record(id)?.filter(|record| record.hashes.iter().any(|own| own == hash)))
    }

    /// The record that has this handle, or this id.
    pub(super) fn record_of(&self, handle: Handle) -> Read<Option<Stored>> {
        match (self.owner(&self.hash(handle))?, handle) {
            (None, Handle::Customer(id)) => self.record(id.0),
            (owner, _) => Ok(owner),
        }
    }

    pub(super) fn former_holders(&self, hash: &str) -> Read<Vec<u64>> {
        Ok(self.transaction.get::<FormerHolders>(hash)?.unwrap_or_default().0)
    }

    pub(super) fn parent(&self, record: &Stored) -> Read<Option<Stored>> {
        let Some(parent) = record.merged_into else { return Ok(None) };
        Ok(self.record(parent)?.filter(|parent| parent.merged.contains(&record.id)))
    }

    /// The records of one person, beginning with the one that the others are merged into.
    pub(super) fn group(&self, mut top: Stored) -> Read<Vec<Stored>> {
        // Before the record store, two nodes could merge two records into each other at the same time.
        let mut passed = vec![top.id];
        while let Some(parent) = self.parent(&top)?.filter(|parent| !passed.contains(&parent.id)) {
            passed.push(parent.id);
            top = parent;
        }
        let mut group = vec![top];
        let mut next = 0;
        while let Some(Stored { id, merged, .. }) = group.get(next).cloned() {
            for child in merged {
                let child = self.record(child)?.filter(|child| child.merged_into == Some(id) && child.id != group[0].id);
                group.extend(child);
            }
            next += 1;
        }
        Ok(group)
    }

    pub(super) fn has_block(&self, hash: &str) -> Read<bool> {
        Ok(self.transaction.get::<Block>(hash)?.is_some())
    }

    /// A person is blocked if any of their handles is, so that a merge or an edit changes no block.
    pub(super) fn is_blocked(&self, group: &[Stored]) -> Read<bool> {
        group.iter().flat_map(|record| &record.hashes).try_fold(false, |found, hash| Ok(found || self.has_block(hash)?))
    }

    fn blocks(&self, conversation: ConversationId, customer: CustomerId) -> Read<bool> {
        let is_blocked = |handle| {
            let hash = self.hash(handle);
            match self.owner(&hash)? {
                Some(record) => self.is_blocked(&self.group(record)?),
                None => self.has_block(&hash),
            }
        };
        Ok(!customer.is_none() && is_blocked(Handle::Customer(customer))?
            || !conversation.is_none() && is_blocked(Handle::Conversation(conversation))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn index(dir: &tempfile::TempDir, tenant: u32) -> Index<'static> {
        Index::new(&Arc::new(Documents::open(dir.path(), || 1).expect("opened")), &[1; 32], TenantId(tenant))
    }

    #[test]
    fn half_a_merge_does_not_count_and_a_circle_ends() {
        let records: [(_, _, &[u64]); 6] =
            [(1, None, &[2, 3]), (2, Some(1), &[]), (3, None, &[]), (4, Some(1), &[]), (5, Some(6), &[6]), (6, Some(5), &[5])];
        let index = index(&tempfile::tempdir().expect("a directory"), 1);
        for (id, merged_into, merged) in records {
            let record = Stored { id, merged_into, merged: merged.to_vec(), ..Stored::default() };
            index.transaction.put(&id.to_string(), Some(&record)).expect("written");
        }
        let group = |id| index.group(index.record(id).expect("read").expect("a record")).expect("read");
        let ids = |id| group(id).iter().map(|record| record.id).collect::<Vec<_>>();
        assert_eq!([1, 2, 3, 4, 5].map(ids), [vec![1, 2], vec![1, 2], vec![3], vec![4], vec![6, 5]]);
    }

    #[test]
    fn hashes_keep_their_value_and_differ_between_tenants() {
        let dir = tempfile::tempdir().expect("a directory");
        let hash = index(&dir, 1).hash(Handle::Customer(CustomerId(7)));
        assert_eq!(hash, "d8aa960a0a4dfa5a7fba586c5c5df653");
        assert_ne!(hash, index(&dir, 1).hash(Handle::Conversation(ConversationId(7))));
        assert_ne!(hash, index(&dir, 2).hash(Handle::Customer(CustomerId(7))));
    }
}
