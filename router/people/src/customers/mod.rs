//! The customer directory: one [`Customer`] across channels. [`Directory`] finds and changes them.
//!
//! Channels derive a customer id from a number, an address or a tenant's own id, and know nothing else of the directory. Somebody who
//! has only called or written is a customer without a record. Editing, merging or blocking saves one: a record whose
//! details are encrypted under a key of their own, and that is found by keyed hashes (`index`).

mod edit;
pub(crate) mod erase;
pub(crate) mod events;
pub(crate) mod index;
pub(crate) mod list;
mod proofs;
pub(crate) mod sources;
mod tenure;

use crate::administration::Administration;
use crate::error::Error;
use crate::revision::Revision;
use index::{Handle, Index, Stored};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_identity::Identity;
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_node::node::NodeHandle;
use tidegate_store::keys::{Keys, Opened, Whom, customer_of, is_record_key, open_record, record_key};

/// The bits of a record's id that are random. Those above are the time at which it was saved.
const RANDOM_BITS: u32 = 22;

/// What is known about a customer. Its serialised form is stored, encrypted.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// May be empty.
    pub name: String,
    /// For agents; may be empty.
    pub note: String,
    /// The tenant's own data.
    pub attributes: BTreeMap<String, String>,
    /// Each belongs to one record.
    pub identities: Vec<Identity>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    held: Vec<tenure::Held>,
}

/// Whether a record is stored and can be read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RecordState {
    /// Only a channel knows the customer.
    Unsaved,
    /// It is in the directory.
    Saved,
    /// Its key is destroyed, but it is not removed yet.
    Erased,
    /// Its key is missing.
    Unreadable,
}

/// One record of a customer.
#[derive(Clone)]
pub struct Record {
    stored: Stored,
    state: RecordState,
    details: Details,
}

impl Record {
    /// The state.
    pub fn state(&self) -> RecordState {
        self.state
    }

    /// Empty unless it can be read.
    pub fn details(&self) -> &Details {
        &self.details
    }

    /// When it was saved, in milliseconds since the Unix epoch.
    pub fn saved_at_ms(&self) -> Option<u64> {
        (self.state != RecordState::Unsaved).then_some(self.stored.id >> RANDOM_BITS)
    }
}

/// One person: a record, and those that are merged into it.
#[derive(Clone)]
pub struct Customer {
    /// Never empty; the surviving record first.
    records: Vec<Record>,
    /// The place of the record that was asked for, and the handle by which it was found.
    named: (usize, Option<Handle>),
    /// The tenant's own id that reads like the number or address by which they were found.
    as_written: Option<Handle>,
    is_blocked: bool,
}

impl Customer {
    /// The surviving record, and then those that are merged into it.
    pub fn records(&self) -> &[Record] {
        &self.records
    }

    /// Whether their calls and messages are refused.
    pub fn is_blocked(&self) -> bool {
        self.is_blocked
    }

    /// Whether they have a record in the directory.
    pub fn is_saved(&self) -> bool {
        self.records[0].state != RecordState::Unsaved
    }

    /// The ids of their saved records.
    pub fn record_ids(&self) -> Vec<u64> {
        self.records.iter().filter(|record| record.state != RecordState::Unsaved).map(|record| record.stored.id).collect()
    }

    /// It changes with every edit, merge and block.
    pub fn revision(&self) -> Revision {
        let state = |record: &Record| (record.stored.id, record.stored.sealed.clone(), record.stored.merged_into);
        Revision::of(&(self.records.iter().map(state).collect::<Vec<_>>(), self.is_blocked))
    }

    /// Gives an unsaved customer what their conversation says of them, for the record that a change will save. `identity` is the
    /// one that their customer id was derived from.
    #[must_use]
    pub fn introduced(mut self, name: String, identity: Option<Identity>) -> Self {
        let details = &mut self.records[0].details;
        details.name = name;
        if let (Some(identity), [own @ Identity::Derived(_)]) = (identity, &mut details.identities[..]) {
            *own = identity;
        }
        self
    }

    /// The names and identities of all their records.
    pub fn texts(&self) -> impl Iterator<Item = String> {
        let details = self.records.iter().map(Record::details);
        details.flat_map(|details| details.identities.iter().map(Identity::text).chain([details.name.clone()]))
    }
}

/// One tenant's customers.
pub struct Directory<'a> {
    people: &'a Administration,
    index: Index<'a>,
    tenant: TenantId,
    /// The cell that has the tenant's keys.
    home: &'a NodeHandle,
    keys: Keys,
}

impl Administration {
    /// A tenant's customer directory.
    pub fn directory(&self, tenant: TenantId) -> Result<Directory<'_>, Error> {
        let store = self.store()?;
        let home = &self.cells.all()[self.cells.home_of(tenant)];
        let keys = home.keys().ok_or(Error::NoKeys)?.clone();
        Ok(Directory { people: self, index: Index::new(&store.documents, &store.key, tenant), tenant, home, keys })
    }
}

impl Directory<'_> {
    /// Whose it is.
    pub fn tenant(&self) -> TenantId {
        self.tenant
    }

    /// A record's id in hexadecimal. That of an unsaved customer is the one that their contacts have.
    pub fn id_of(&self, record: &Record) -> String {
        match record.details.identities.first().filter(|_| record.state == RecordState::Unsaved).map(|own| self.handle(own)) {
            Some(Handle::Customer(id)) => format!("{:016x}", id.0),
            Some(Handle::Conversation(id)) => format!("{:032x}", id.0),
            None => format!("{:016x}", record.stored.id),
        }
    }

    fn handle(&self, identity: &Identity) -> Handle {
        match identity {
            Identity::Conversation(id) => Handle::Conversation(ConversationId(*id)),
            identity => Handle::Customer(identity.customer_id(self.tenant)),
        }
    }

    fn handles(&self, customer: &Customer) -> Vec<Handle> {
        let identities = customer.records.iter().flat_map(|record| &record.details.identities);
        let mut handles: Vec<_> = identities.map(|identity| self.handle(identity)).collect();
        // An erased record no longer says what it was found by.
        handles.extend(customer.named.1.filter(|handle| !handles.contains(handle)));
        handles.extend(customer.as_written.filter(|handle| !handles.contains(handle)));
        handles
    }

    fn node(&self) -> &NodeHandle {
        self.people.node(self.tenant)
    }

    async fn with_keys<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Keys, TenantId) -> Result<T, PortError> + Send + 'static,
    ) -> Result<T, Error> {
        let (keys, tenant) = (self.keys.clone(), self.tenant);
        Ok(tokio::task::spawn_blocking(move || work(&keys, tenant)).await.map_err(|_| PortError::Closed)??)
    }

    /// The conversations of a handle that have a key, newest first.
    async fn conversations(&self, handle: Handle) -> Result<Vec<ConversationId>, Error> {
        let look_up = move |keys: &Keys, tenant| match handle {
            Handle::Customer(id) => keys.newest_threads_of(tenant, id),
            Handle::Conversation(id) => keys.try_threads_of(tenant, Whom::Conversation(id)),
        };
        self.with_keys(move |keys, tenant| Ok(look_up(keys, tenant))).await?.map_err(|_| Error::Internal("the keys cannot be read"))
    }

    /// The newest conversation with a key under the first identity that has any, and its customer id.
    pub async fn newest_conversation(&self, customer: &Customer) -> Result<Option<(ConversationId, CustomerId)>, Error> {
        for handle in self.handles(customer) {
            if let Some(conversation) = self.conversations(handle).await?.first() {
                return Ok(Some((*conversation, if let Handle::Customer(id) = handle { id } else { CustomerId::NONE })));
            }
        }
        Ok(None)
    }

    /// The customer with an identity. An [`Identity::Derived`] may also be a record's id.
    pub async fn find(&self, identity: &Identity) -> Result<Option<Customer>, Error> {
        let mut identity = identity.clone();
        let mut is_seen = false;
        if let Handle::Conversation(id) = self.handle(&identity)
            && self.index.record_of(Handle::Conversation(id))?.is_none()
        {
            if is_record_key(id) || id.is_none() {
                return Ok(None);
            }
            let live = self.node().query(self.tenant, move |machine| machine.conversation(id).map(|view| view.customer)).await?;
            let keyed = self.with_keys(move |keys, tenant| customer_of(keys, tenant, id)).await?;
            is_seen = keyed.is_some() || live.is_some();
            if let Some(customer) = keyed.into_iter().chain(live).find(|customer| !customer.is_none()) {
                if let Some(holder) = self.former_holder_in(id, customer).await? {
                    return Ok(Some(holder));
                }
                identity = Identity::Derived(customer.0);
            }
        }
        let handle = self.handle(&identity);
        if let Some(record) = self.index.record_of(handle)? {
            let by = (identity != Identity::Derived(record.id)).then_some(handle);
            return self.open(record, by).await.map(Some);
        }
        let is_blocked = self.index.has_block(&self.index.hash(handle))?;
        if !is_seen && !is_blocked && self.conversations(handle).await?.is_empty() {
            let reach = self.reach_of(&identity).await?;
            if reach.handles == [handle] && reach.uncertain.is_empty() && self.verified_in(&identity, None).await?.is_empty() {
                return Ok(None);
            }
        }
        let details = Details { identities: vec![identity], ..Details::default() };
        let record = Record { stored: Stored::default(), state: RecordState::Unsaved, details };
        Ok(Some(Customer { records: vec![record], named: (0, Some(handle)), as_written: None, is_blocked }))
    }

    /// The customer whom a text names: a number or an address in any usual spelling, or the tenant's own id.
    pub async fn find_written(&self, text: &str) -> Result<Option<Customer>, Error> {
        let literal = Identity::own(text);
        let exact = self.find(&literal).await?;
        let Some(identity) = Identity::parse(text) else { return Ok(exact) };
        if exact.as_ref().is_some_and(Customer::is_saved) {
            return Ok(exact);
        }
        if let Some(saved) = self.saved_by_other_spelling(&identity).await? {
            return Ok(Some(saved));
        }
        if identity == literal {
            return Ok(exact);
        }
        match (self.find(&identity).await?, exact) {
            (Some(customer), Some(_)) => Ok(Some(Customer { as_written: Some(self.handle(&literal)), ..customer })),
            (customer, exact) => Ok(customer.or(exact)),
        }
    }

    /// The record whose own id is a spelling of a number or an address that no record has, or has had.
    async fn saved_by_other_spelling(&self, identity: &Identity) -> Result<Option<Customer>, Error> {
        let handle = self.handle(identity);
        if self.index.record_of(handle)?.is_some() || !self.index.former_holders(&self.index.hash(handle))?.is_empty() {
            return Ok(None);
        }
        for spelling in identity.spellings() {
            let own = self.handle(&Identity::External(spelling.clone()));
            if let Some(record) = self.index.record_of(own)?.filter(|_| Identity::parse(&spelling).is_some()) {
                return Ok(Some(Customer { as_written: Some(handle), ..self.open(record, Some(own)).await? }));
            }
        }
        Ok(None)
    }

    /// The saved customer of a conversation whose customer id is known. Without one, it reads no key.
    pub async fn saved(&self, conversation: ConversationId, customer: CustomerId) -> Result<Option<Customer>, Error> {
        let record = match self.index.record_of(Handle::Conversation(conversation))? {
            None if !customer.is_none() => match self.former_holder_in(conversation, customer).await? {
                None => self.index.record_of(Handle::Customer(customer))?,
                holder => return Ok(holder),
            },
            record => record,
        };
        let Some(record) = record else { return Ok(None) };
        self.open(record, None).await.map(Some)
    }

    /// The customer whom a record belongs to.
    async fn open(&self, record: Stored, by: Option<Handle>) -> Result<Customer, Error> {
        let id = record.id;
        let group = self.index.group(record)?;
        let place = group.iter().position(|record| record.id == id).unwrap_or(0);
        let is_blocked = self.index.is_blocked(&group)?;
        let mut records = Vec::new();
        for stored in group {
            let decrypt = |sealed: String| self.with_keys(move |keys, _| Ok(open_record(keys, &sealed)));
            let mut opened = decrypt(stored.sealed.clone()).await?;
            if let (Opened::Unreadable, Some(cluster)) = (&opened, self.home.cluster()) {
                cluster.fetch_key(self.tenant, record_key(stored.id)).await;
                opened = decrypt(stored.sealed.clone()).await?;
            }
            let read = match opened {
                Opened::Text(text) => serde_json::from_slice(&text).map_err(|_| RecordState::Unreadable),
                Opened::Erased => Err(RecordState::Erased),
                Opened::Unreadable => Err(RecordState::Unreadable),
            };
            let (state, details) = read.map_or_else(|state| (state, Details::default()), |details| (RecordState::Saved, details));
            records.push(Record { stored, state, details });
        }
        Ok(Customer { records, named: (place, by), as_written: None, is_blocked })
    }

    async fn read(&self, id: u64) -> Result<Customer, Error> {
        self.open(self.index.record(id)?.ok_or(Error::UnknownCustomer)?, None).await
    }
}
