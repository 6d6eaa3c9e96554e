//! Changes to the directory: saving, editing, merging, blocking and removing records.
//!
//! A node makes one change of a tenant at a time. Between nodes, the later write of a document wins.

use super::index::{Block, Pointer, Stored};
use super::{Customer, Details, Directory, RANDOM_BITS, Record, RecordState};
use crate::error::Error;
use crate::revision::Precondition;
use tidegate_model::internal::since;
use tidegate_model::port::Ingress;
use tidegate_store::documents::{Document, DocumentError};
use tidegate_store::internal::{record_key, seal_record};
use tidegate_store::keys::{EraseError, Whom};
use tokio::sync::OwnedMutexGuard;

/// The records of one person, at most.
const MERGED_MAX: usize = 16;

impl Directory<'_> {
    /// Older nodes would not block anybody, and would expire the records' keys.
    pub(super) async fn begin(&self) -> Result<OwnedMutexGuard<()>, Error> {
        if self.node().logic_version(self.tenant).await? < since::OUTCOMES {
            return Err(Error::NotReplicated("the customer directory needs every node of the cluster to be upgraded"));
        }
        Ok(self.people.editing(self.tenant).await)
    }

    /// A customer as they are now, after the wait for another change.
    pub(super) async fn current(&self, customer: &Customer) -> Result<Customer, Error> {
        let Record { stored, state, details } = &customer.records[customer.named.0];
        if *state == RecordState::Unsaved {
            return Ok(self.find(&details.identities[0]).await?.unwrap_or_else(|| customer.clone()));
        }
        self.open(self.index.record(stored.id).ok_or(Error::UnknownCustomer)?, customer.named.1).await
    }

    async fn put<D: Document>(&self, key: &str, document: Option<D>) -> Result<(), Error> {
        self.people.write_document(self.tenant, key, |_| Ok(document)).await
    }

    async fn change(&self, id: u64, change: impl FnOnce(&mut Stored) + Send + 'static) -> Result<(), Error> {
        let changed = |record: Option<Stored>| {
            let mut record = record.ok_or(Error::UnknownCustomer)?;
            change(&mut record);
            Ok(Some(record))
        };
        self.people.write_document(self.tenant, &id.to_string(), changed).await
    }

    /// Stores a record's details, and returns its id.
    async fn save(&self, before: Option<&Stored>, mut details: Details, is_placeholder: bool) -> Result<u64, Error> {
        let random = getrandom::u64().map_err(|_| Error::Internal("the system's random number generator failed"))?;
        let id = before.map_or(self.index.documents.now_ms() << RANDOM_BITS | random >> (64 - RANDOM_BITS), |before| before.id);
        let mut hashes = Vec::new();
        details.identities.retain(|identity| {
            let hash = self.index.hash(self.handle(identity));
            let is_new = !hashes.contains(&hash);
            hashes.extend(is_new.then_some(hash));
            is_new
        });
        if let Some(other) = hashes.iter().filter_map(|hash| self.index.owner(hash)).find(|owner| owner.id != id) {
            return Err(Error::IdentityInUse(other.id));
        }
        let added: Vec<_> = hashes.iter().filter(|hash| self.index.owner(hash).is_none()).cloned().collect();
        // Checked first, so that a full directory gains no key and no pointer.
        self.check_room::<Stored>(usize::from(before.is_none()))?;
        self.check_room::<Pointer>(added.len())?;
        if let Some(cluster) = self.home.cluster() {
            cluster.borrow_key(self.tenant, record_key(id)).await?;
        }
        let text = serde_json::to_string(&details).map_err(|_| Error::Internal("the record cannot be encoded"))?;
        let sealed = self.with_keys(move |keys, tenant| seal_record(keys, tenant, id, &text)).await?;
        for hash in added {
            self.put(&hash, Some(Pointer(id))).await?;
        }
        let Some(before) = before else {
            let record = Stored { id, sealed, hashes, is_placeholder, ..Stored::default() };
            return self.put(&id.to_string(), Some(record)).await.map(|()| id);
        };
        let removed: Vec<_> = before.hashes.iter().filter(|hash| !hashes.contains(hash)).cloned().collect();
        self.change(id, move |record| (record.sealed, record.hashes, record.is_placeholder) = (sealed, hashes, is_placeholder))
            .await?;
        self.remove_pointers(id, &removed).await.map(|()| id)
    }

    fn check_room<D: Document>(&self, more: usize) -> Result<(), Error> {
        if more > 0 && self.index.documents.count::<D>(self.tenant) + more > D::COUNT_MAX {
            return Err(DocumentError::TooMany(D::COUNT_MAX).into());
        }
        Ok(())
    }

    async fn remove_pointers(&self, id: u64, hashes: &[String]) -> Result<(), Error> {
        for hash in hashes {
            let others = move |pointer: Option<Pointer>| Ok(pointer.filter(|pointer| pointer.0 != id));
            self.people.write_document(self.tenant, hash, others).await?;
        }
        Ok(())
    }

    /// The id of a customer's surviving record, which is saved if need be.
    async fn saved_id(&self, customer: &Customer, is_placeholder: bool) -> Result<u64, Error> {
        let first = &customer.records[0];
        if customer.is_saved() { Ok(first.stored.id) } else { self.save(None, first.details.clone(), is_placeholder).await }
    }

    /// Saves a new customer, and returns their id in hexadecimal. Past contacts under their identities become theirs.
    pub async fn create(&self, details: Details) -> Result<String, Error> {
        let _turn = self.begin().await?;
        self.save(None, details, false).await.map(|id| format!("{id:016x}"))
    }

    /// Changes the record by which a customer was found, also if that is merged into another.
    pub async fn edit(
        &self,
        customer: &Customer,
        expected: Precondition,
        edit: impl FnOnce(&mut Details),
    ) -> Result<Customer, Error> {
        let _turn = self.begin().await?;
        let customer = self.current(customer).await?;
        expected.check(Some(customer.revision()))?;
        let Record { stored, state, mut details } = customer.records[customer.named.0].clone();
        if state == RecordState::Unreadable {
            return Err(Error::UnreadableCustomer);
        }
        edit(&mut details);
        let id = self.save(Some(&stored).filter(|_| state != RecordState::Unsaved), details, false).await?;
        self.read(id).await
    }

    /// Makes one customer part of another. Neither's details change, so [`Self::unmerge`] restores both.
    pub async fn merge(&self, customer: &Customer, into: &Customer) -> Result<Customer, Error> {
        let _turn = self.begin().await?;
        let (customer, into) = (self.current(customer).await?, self.current(into).await?);
        if self.id_of(&customer.records[0]) == self.id_of(&into.records[0]) {
            return Ok(into);
        }
        if customer.records.len() + into.records.len() > MERGED_MAX {
            return Err(Error::LimitReached(format!("one customer can have at most {MERGED_MAX} merged records")));
        }
        let (child, parent) = (self.saved_id(&customer, true).await?, self.saved_id(&into, true).await?);
        let is_kept = |id: &u64| *id != child && self.index.record(*id).is_some_and(|record| record.merged_into == Some(parent));
        let merged = into.records[0].stored.merged.iter().copied().filter(is_kept).chain([child]).collect();
        self.change(parent, move |record| record.merged = merged).await?;
        self.change(child, move |record| record.merged_into = Some(parent)).await?;
        self.read(parent).await
    }

    /// Takes the record by which a customer was found out of its merge. Returns the customer that it is now.
    pub async fn unmerge(&self, customer: &Customer) -> Result<Customer, Error> {
        let _turn = self.begin().await?;
        let customer = self.current(customer).await?;
        let record = customer.records[customer.named.0].clone();
        let Some(parent) = self.index.parent(&record.stored) else { return Ok(customer) };
        let child = record.stored.id;
        self.change(child, |record| record.merged_into = None).await?;
        self.change(parent.id, move |record| record.merged.retain(|id| *id != child)).await?;
        for record in [parent.id, child].into_iter().filter_map(|id| self.index.record(id)) {
            if record.is_placeholder && self.index.group(record.clone()).len() == 1 {
                self.destroy(&record).await?;
            }
        }
        if self.index.record(child).is_some() {
            return self.read(child).await;
        }
        let is_blocked = self.index.is_blocked(std::slice::from_ref(&record.stored));
        let record = Record { stored: Stored::default(), state: RecordState::Unsaved, ..record };
        Ok(Customer { records: vec![record], named: (0, None), is_blocked })
    }

    /// Writes or removes the block of each of a customer's handles.
    pub(super) async fn put_blocks(&self, customer: &Customer, is_blocked: bool) -> Result<(), Error> {
        let mut hashes: Vec<_> = customer.records.iter().flat_map(|record| record.stored.hashes.clone()).collect();
        hashes.extend(self.handles(customer).into_iter().map(|handle| self.index.hash(handle)));
        for hash in hashes {
            if self.index.has_block(&hash) != is_blocked {
                self.put(&hash, is_blocked.then_some(Block {})).await?;
            }
        }
        Ok(())
    }

    /// Blocks or unblocks a customer. A blocked one is saved, so that the list shows them.
    pub async fn set_blocked(&self, customer: &Customer, is_blocked: bool) -> Result<Customer, Error> {
        let _turn = self.begin().await?;
        let customer = self.current(customer).await?;
        if is_blocked && self.handles(&customer).is_empty() {
            return Err(Error::NothingToBlock);
        }
        self.put_blocks(&customer, is_blocked).await?;
        if !is_blocked {
            return Ok(Customer { is_blocked, ..customer });
        }
        for Record { stored, .. } in &customer.records {
            if stored.is_placeholder {
                self.change(stored.id, |record| record.is_placeholder = false).await?;
            }
        }
        self.read(self.saved_id(&customer, false).await?).await
    }

    /// Removes the record by which a customer was found, and returns its id. Conversations and blocks stay.
    pub async fn remove(&self, customer: &Customer) -> Result<String, Error> {
        let _turn = self.begin().await?;
        let customer = self.current(customer).await?;
        let record = &customer.records[customer.named.0];
        if !customer.is_saved() {
            return Err(Error::UnknownCustomer);
        }
        self.destroy(&record.stored).await.map(|()| self.id_of(record))
    }

    /// The key goes first: while the document is there, this can be repeated.
    pub(super) async fn destroy(&self, record: &Stored) -> Result<(), Error> {
        match self.node().erase(self.tenant, Whom::Conversation(record_key(record.id)), false).await {
            Ok(_) | Err(EraseError::Unknown) => {}
            Err(error) => return Err(Error::Erase(error)),
        }
        self.put::<Stored>(&record.id.to_string(), None).await?;
        self.remove_pointers(record.id, &record.hashes).await
    }
}
