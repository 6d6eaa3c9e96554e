//! Changes to the directory: saving, editing, merging, blocking and removing records.
//!
//! Each is one transaction, which is made again if another node has changed what it read. A node makes one of a tenant at a time.

use super::index::{Block, FormerHolders, Handle, Pointer, Stored};
use super::{Customer, Details, Directory, RANDOM_BITS, Record, RecordState};
use crate::error::Error;
use crate::removals::Removal;
use crate::revision::Precondition;
use tidegate_feature::{RecordError, TRIES};
use tidegate_store::documents::{Document, DocumentError};
use tidegate_store::keys::{EraseError, Whom, record_key, seal_record};

/// The records of one person, at most.
const MERGED_MAX: usize = 16;
/// The latest customers who are remembered to have had one identity.
const FORMER_HOLDERS_MAX: usize = 32;

impl Directory<'_> {
    /// Runs `change` and commits what it has written. With `once`, its result is stored as the answer of a batch with this id.
    pub(super) async fn changing<F>(&self, once: Option<u128>, change: impl Fn() -> F) -> Result<u64, Error>
    where
        F: Future<Output = Result<u64, Error>>,
    {
        let _turn = self.people.editing(self.tenant).await;
        let records = &self.people.store()?.records;
        let database = records.imported().await?;
        let transaction = &self.index.transaction;
        for _ in 0..TRIES {
            self.people.check_keeps_documents_of(self.tenant)?;
            transaction.take_steps();
            let answered = once.map(|id| database.answer_of(id)).transpose().map_err(RecordError::from)?;
            if let Some(answer) = answered.flatten().and_then(|answer| answer.try_into().ok()) {
                return Ok(u64::from_le_bytes(answer));
            }
            let id = change().await.inspect_err(|_| drop(transaction.take_steps()))?;
            match records.commit_transaction(transaction, once.map(|batch| (batch, id.to_le_bytes().to_vec()))).await {
                Err(RecordError::Conflict) => {}
                // The batch may have been a repetition, so its answer is read.
                Ok(()) if once.is_some() => {}
                // A slow write may have missed the last copy of a move.
                written => {
                    return written
                        .map_err(Error::from)
                        .and_then(|()| self.people.check_keeps_documents_of(self.tenant))
                        .map(|()| id);
                }
            }
        }
        Err(Error::Overtaken)
    }

    /// A customer as they are now, after the wait for another change.
    pub(super) async fn current(&self, customer: &Customer) -> Result<Customer, Error> {
        let Record { stored, state, details } = &customer.records[customer.named.0];
        let now = if *state == RecordState::Unsaved {
            let now = self.find(&details.identities[0]).await?.unwrap_or_else(|| customer.clone());
            if now.is_saved() { now } else { Customer { is_blocked: now.is_blocked, ..customer.clone() } }
        } else {
            self.open(self.index.record(stored.id)?.ok_or(Error::UnknownCustomer)?, customer.named.1).await?
        };
        Ok(Customer { as_written: customer.as_written, ..now })
    }

    /// The same, if they are as a request expects.
    async fn expected(&self, customer: &Customer, expected: Precondition) -> Result<Customer, Error> {
        let customer = self.current(customer).await?;
        expected.check(Some(customer.revision()))?;
        Ok(customer)
    }

    /// The time of an item that is logged now.
    fn log_time_ms(&self) -> u64 {
        self.node().cell().log_time().0
    }

    fn put<D: Document>(&self, key: &str, document: Option<D>) -> Result<(), Error> {
        Ok(self.index.transaction.put(key, document.as_ref())?)
    }

    fn change(&self, id: u64, change: impl FnOnce(&mut Stored)) -> Result<(), Error> {
        let mut record = self.index.record(id)?.ok_or(Error::UnknownCustomer)?;
        change(&mut record);
        self.put(&id.to_string(), Some(record))
    }

    /// Writes a record's details, and returns its id.
    async fn save(&self, before: Option<&Stored>, mut details: Details, is_placeholder: bool) -> Result<u64, Error> {
        let random = getrandom::u64().map_err(|_| Error::Internal("the system's random number generator failed"))?;
        let id = before.map_or(self.people.documents()?.now_ms() << RANDOM_BITS | random >> (64 - RANDOM_BITS), |before| before.id);
        let mut hashes = Vec::new();
        details.identities.retain(|identity| {
            let hash = self.index.hash(self.handle(identity));
            let is_new = !hashes.contains(&hash);
            hashes.extend(is_new.then_some(hash));
            is_new
        });
        let mut added = Vec::new();
        for hash in &hashes {
            match self.index.owner(hash)? {
                Some(other) if other.id != id => return Err(Error::IdentityInUse(other.id)),
                Some(_) => {}
                None => added.push(hash),
            }
        }
        self.note_predecessors(id, &mut details).await?;
        // Checked first, so that a full directory gains no key.
        self.check_room::<Stored>(usize::from(before.is_none()))?;
        self.check_room::<Pointer>(added.len())?;
        if let Some(cluster) = self.home.cluster() {
            cluster.borrow_key(self.tenant, record_key(id)).await?;
        }
        let text = serde_json::to_string(&details).map_err(|_| Error::Internal("the record cannot be encoded"))?;
        let sealed = self.with_keys(move |keys, tenant| seal_record(keys, tenant, id, &text)).await?;
        added.into_iter().try_for_each(|hash| self.put(hash, Some(Pointer(id))))?;
        let stored = before.cloned().unwrap_or_default();
        let removed: Vec<_> = stored.hashes.iter().filter(|hash| !hashes.contains(hash)).cloned().collect();
        let ended = details.held.iter().filter(|held| held.until_ms.is_some());
        let former_hashes: Vec<_> = ended.map(|held| self.index.hash(self.handle(&held.identity))).collect();
        self.note_former(id, &stored.former_hashes, &former_hashes)?;
        self.put(&id.to_string(), Some(Stored { id, sealed, hashes, is_placeholder, former_hashes, ..stored }))?;
        self.remove_pointers(id, &removed).map(|()| id)
    }

    /// Makes a record a former holder of the hashes in `now`, and no longer of the others in `before`.
    fn note_former(&self, id: u64, before: &[String], now: &[String]) -> Result<(), Error> {
        for hash in before.iter().chain(now).filter(|hash| before.contains(hash) != now.contains(hash)) {
            let mut holders = self.index.former_holders(hash)?;
            holders.retain(|holder| *holder != id);
            holders.extend(now.contains(hash).then_some(id));
            holders.drain(..holders.len().saturating_sub(FORMER_HOLDERS_MAX));
            self.put(hash, (!holders.is_empty()).then_some(FormerHolders(holders)))?;
        }
        Ok(())
    }

    fn check_room<D: Document>(&self, more: usize) -> Result<(), Error> {
        let documents = self.people.documents()?;
        if more > 0 && documents.count::<D>(self.tenant) + more > D::COUNT_MAX {
            return Err(DocumentError::TooMany(D::COUNT_MAX).into());
        }
        Ok(())
    }

    fn remove_pointers(&self, id: u64, hashes: &[String]) -> Result<(), Error> {
        for hash in hashes {
            if self.index.transaction.get::<Pointer>(hash)?.is_some_and(|pointer| pointer.0 == id) {
                self.put::<Pointer>(hash, None)?;
            }
        }
        Ok(())
    }

    /// The id of a customer's surviving record, which is saved if need be.
    async fn saved_id(&self, customer: &Customer, is_placeholder: bool) -> Result<u64, Error> {
        let first = &customer.records[0];
        if customer.is_saved() { Ok(first.stored.id) } else { self.save(None, first.details.clone().found(), is_placeholder).await }
    }

    /// Saves a new customer, and returns their id in hexadecimal. Past contacts under their identities become theirs. A repetition
    /// with the same `request` gives the same id.
    pub async fn create(&self, details: Details, request: Option<u128>) -> Result<String, Error> {
        let details = details.found();
        let id = self.changing(request, || self.save(None, details.clone(), false)).await?;
        self.announce(id, false).await;
        Ok(format!("{id:016x}"))
    }

    /// Changes the record by which a customer was found, also if that is merged into another. The identities that it takes away were
    /// the customer's until now, unless it `corrects` a mistake.
    pub async fn edit(
        &self,
        customer: &Customer,
        expected: Precondition,
        corrects: bool,
        edit: impl Fn(&mut Details),
    ) -> Result<Customer, Error> {
        let change = || async {
            let customer = self.expected(customer, expected).await?;
            let record = &customer.records[customer.named.0];
            let before = match record.state {
                RecordState::Unreadable => return Err(Error::UnreadableCustomer),
                RecordState::Unsaved => record.details.clone().found(),
                RecordState::Saved | RecordState::Erased => record.details.clone(),
            };
            let mut details = before.clone();
            edit(&mut details);
            details.follow(&before.identities, record.saved_at_ms().unwrap_or(0), self.log_time_ms(), corrects);
            self.save((record.state != RecordState::Unsaved).then_some(&record.stored), details, false).await
        };
        let began_ms = self.log_time_ms();
        let id = self.changing(None, change).await?;
        self.announce(id, customer.is_saved()).await;
        let changed = self.read(id).await?;
        for (identity, period) in changed.records[changed.named.0].details.former() {
            let had_it = customer.records[customer.named.0].details.identities.contains(identity);
            if had_it && *period.end() >= began_ms {
                self.retire_proofs(identity, *period.end()).await?;
            }
        }
        Ok(changed)
    }

    /// Makes one customer part of another. Neither's details change, so [`Self::unmerge`] restores both.
    pub async fn merge(&self, customer: &Customer, into: &Customer, expected: Precondition) -> Result<Customer, Error> {
        let change = || async {
            let customer = self.expected(customer, expected).await?;
            let into = self.current(into).await?;
            if self.id_of(&customer.records[0]) == self.id_of(&into.records[0]) {
                return Ok(0);
            }
            if customer.records.len() + into.records.len() > MERGED_MAX {
                return Err(Error::LimitReached(format!("one customer can have at most {MERGED_MAX} merged records")));
            }
            let child = self.saved_id(&customer, true).await?;
            let parent = self.saved_id(&into, true).await?;
            let children = into.records.iter().filter(|record| record.stored.merged_into == Some(parent));
            let merged = children.map(|record| record.stored.id).chain([child]).collect();
            self.change(parent, |record| record.merged = merged)?;
            self.change(child, |record| record.merged_into = Some(parent)).map(|()| parent)
        };
        let parent = self.changing(None, change).await?;
        if parent == 0 {
            return self.current(into).await;
        }
        let merged = self.read(parent).await?;
        self.announce(parent, into.is_saved()).await;
        if let Some(child) = merged.records[0].stored.merged.last() {
            self.announce(*child, customer.is_saved()).await;
        }
        Ok(merged)
    }

    /// Takes the record by which a customer was found out of its merge. Returns the customer that it is now.
    pub async fn unmerge(&self, customer: &Customer, expected: Precondition) -> Result<Customer, Error> {
        let customer = self.current(customer).await?;
        let record = customer.records[customer.named.0].clone();
        let child = record.stored.id;
        let separate = || async {
            self.expected(&customer, expected).await?;
            let parent = self.index.record(child)?.map(|record| self.index.parent(&record)).transpose()?.flatten();
            let Some(parent) = parent else { return Ok(0) };
            self.change(child, |record| record.merged_into = None)?;
            self.change(parent.id, |record| record.merged.retain(|id| *id != child)).map(|()| parent.id)
        };
        let parent = self.changing(None, separate).await?;
        if parent == 0 {
            return Ok(customer);
        }
        // Apart, because a destroyed key cannot be taken back if the change above fails.
        let remove_placeholders = || async {
            for id in [parent, child] {
                if let Some(record) = self.index.record(id)?.filter(|record| record.is_placeholder)
                    && self.index.group(record.clone())?.len() == 1
                {
                    self.destroy(&record).await?;
                }
            }
            Ok(0)
        };
        self.changing(None, remove_placeholders).await?;
        self.announce(parent, true).await;
        self.announce(child, true).await;
        if self.index.record(child)?.is_some() {
            return self.read(child).await;
        }
        let is_blocked = self.index.is_blocked(std::slice::from_ref(&record.stored))?;
        let record = Record { stored: Stored::default(), state: RecordState::Unsaved, ..record };
        Ok(Customer { records: vec![record], named: (0, None), as_written: None, is_blocked })
    }

    /// Writes or removes the block of each of a customer's handles, and of `more`.
    pub(super) fn put_blocks(&self, customer: &Customer, more: &[Handle], is_blocked: bool) -> Result<(), Error> {
        let mut hashes: Vec<_> = customer.records.iter().flat_map(|record| record.stored.hashes.clone()).collect();
        hashes.extend(self.handles(customer).iter().chain(more).map(|handle| self.index.hash(*handle)));
        for hash in hashes {
            if self.index.has_block(&hash)? != is_blocked {
                self.put(&hash, is_blocked.then_some(Block {}))?;
            }
        }
        Ok(())
    }

    /// Blocks or unblocks a customer. A blocked one is saved if there is room, so that the list shows them.
    pub async fn set_blocked(&self, customer: &Customer, is_blocked: bool, expected: Precondition) -> Result<Customer, Error> {
        // Threads without a customer id.
        let threads = self.reach(customer).await?.handles;
        let change = || async {
            let customer = self.expected(customer, expected).await?;
            if is_blocked && self.handles(&customer).is_empty() {
                return Err(Error::NothingToBlock);
            }
            self.put_blocks(&customer, &threads, is_blocked)?;
            // Each record is written, so that the customer is among those that have changed.
            for record in customer.records.iter().filter(|_| customer.is_saved()) {
                self.change(record.stored.id, |record| record.is_placeholder &= !is_blocked)?;
            }
            match self.check_room::<Stored>(1).and_then(|()| self.check_room::<Pointer>(1)) {
                Ok(()) if is_blocked => self.saved_id(&customer, false).await,
                _ => Ok(customer.records[0].stored.id),
            }
        };
        match self.changing(None, change).await? {
            0 => Ok(Customer { is_blocked, ..customer.clone() }),
            id => {
                self.announce(id, customer.is_saved()).await;
                self.read(id).await
            }
        }
    }

    /// Removes the record by which a customer was found, and returns its id. Conversations and blocks stay.
    pub async fn remove(&self, customer: &Customer, expected: Precondition) -> Result<String, Error> {
        // A destroyed key cannot be taken back, so the condition is settled in a change of its own.
        let claim = || async {
            let customer =
                Some(self.expected(customer, expected).await?).filter(Customer::is_saved).ok_or(Error::UnknownCustomer)?;
            let Record { stored, state, details } = &customer.records[customer.named.0];
            if *state == RecordState::Saved {
                // Encrypted anew, it has another ETag, so no other change under the same condition succeeds.
                return self.save(Some(stored), details.clone(), stored.is_placeholder).await;
            }
            self.change(stored.id, |_| ()).map(|()| stored.id)
        };
        let id = self.changing(None, claim).await?;
        self.destroy_all(|| Ok(vec![self.index.record(id)?])).await?;
        let removal = Removal::Erasure { customers: Vec::new(), conversations: Vec::new(), records: vec![id], cancels: false };
        self.people.note_removal(self.tenant, &removal).await;
        self.announce(id, true).await;
        Ok(format!("{id:016x}"))
    }

    /// The key goes first: while the record is there, this can be repeated.
    pub(super) async fn destroy(&self, record: &Stored) -> Result<(), Error> {
        match self.node().erase(self.tenant, Whom::Conversation(record_key(record.id)), false).await {
            Ok(_) | Err(EraseError::Unknown) => {}
            Err(error) => return Err(Error::Erase(error)),
        }
        self.put::<Stored>(&record.id.to_string(), None)?;
        self.note_former(record.id, &record.former_hashes, &[])?;
        self.remove_pointers(record.id, &record.hashes)
    }
}
