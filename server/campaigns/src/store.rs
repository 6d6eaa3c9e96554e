//! The [`Store`] of campaigns. The leader of the first cell reads a tenant's [`Data`] once in its term, and makes one change at a time.

use super::address::Channel;
use super::data::Data;
use super::do_not_call::StoredEntries;
use super::error::{Error, Result, text};
use super::keys::{Key, Wrapper};
use super::records::Records;
use super::uploads::Uploads;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::output::CustomerChange;
use tidegate_model::{ConversationId, TenantId};
use tidegate_people::{Lifecycle, announce, lifecycle_of};
use tidegate_router::documents::{Documents, WithRecords as _};
use tidegate_router::node::Cells;
use tidegate_services::{Context, Deciding, Family, Replicas, Stores};

/// The records have no limit, because a result or an opt-out must never be refused. What is added has limits of its own.
pub(crate) const FAMILY: Family = Family::of(&kinds::CAMPAIGNS);

pub(crate) struct Store {
    cells: Cells,
    documents: Arc<Documents>,
    deciding: Arc<Deciding>,
    stores: Stores,
    secret: Key,
    /// The tenants that have stored something.
    with_data: Arc<Mutex<BTreeSet<TenantId>>>,
    tenants: Mutex<HashMap<TenantId, Arc<Tenant>>>,
}

struct Tenant {
    /// Held during a reading or a change.
    records: Arc<tokio::sync::Mutex<Records>>,
    /// What is stored, and the term in which it was read.
    known: Mutex<Option<(u64, Arc<Data>)>>,
    /// Held during work on a whole list.
    long_work: Arc<tokio::sync::Mutex<()>>,
    uploads: Arc<Uploads>,
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(Error::internal)?
}

impl Store {
    /// Call it within the runtime.
    pub(crate) fn new(context: &Context) -> Arc<Self> {
        let documents = &context.documents;
        let with_data = Arc::new(Mutex::new(BTreeSet::new()));
        let root = FAMILY.root_kind();
        let arrived = Arc::clone(&with_data);
        documents.watch(move |tenant, kind| _ = kind == root && arrived.lock().insert(tenant));
        with_data.lock().extend(documents.ordered().tenants_with(root));
        Arc::new(Self {
            cells: context.cells.clone(),
            documents: Arc::clone(documents),
            deciding: Deciding::new(context),
            stores: Stores::new(context),
            secret: blake3::derive_key("tidegate campaigns 1", &context.secret),
            with_data,
            tenants: Mutex::default(),
        })
    }

    /// The term in which this node runs the tenant's campaigns. Those of a suspended tenant do not run, but can be read and changed.
    pub(crate) fn term(&self, tenant: TenantId) -> Result<u64> {
        if !matches!(lifecycle_of(&self.documents, tenant), Lifecycle::Active) {
            return Err(Error::refused(text("The tenant is suspended.", "租户已停用。")));
        }
        self.deciding_term(tenant)
    }

    pub(crate) fn deciding_term(&self, tenant: TenantId) -> Result<u64> {
        if self.cells.is_deleted(tenant) {
            return Err(Error::not_found(text("The tenant is deleted.", "租户已删除。")));
        }
        self.deciding.term(tenant)
    }

    /// Whether the tenant ever had a campaign or a do-not-call list. Any node knows.
    pub(crate) fn has_data(&self, tenant: TenantId) -> bool {
        self.with_data.lock().contains(&tenant)
    }

    /// All for which [`Self::has_data`] holds.
    pub(crate) fn tenants(&self) -> Vec<TenantId> {
        self.with_data.lock().iter().copied().collect()
    }

    fn tenant(&self, id: TenantId) -> Arc<Tenant> {
        let new = || {
            let store = self.stores.of(FAMILY, id, self.deciding.clone());
            Arc::new(Tenant {
                records: Arc::new(Records::new(store).into()),
                known: Mutex::default(),
                long_work: Arc::default(),
                uploads: Arc::default(),
            })
        };
        Arc::clone(self.tenants.lock().entry(id).or_insert_with(new))
    }

    pub(crate) fn uploads(&self, id: TenantId) -> Arc<Uploads> {
        Arc::clone(&self.tenant(id).uploads)
    }

    /// The data, if this node has read it in its present term. Data of another term is dropped.
    pub(crate) fn cached(&self, id: TenantId) -> Option<Arc<Data>> {
        let (term, tenant) = (self.deciding_term(id).ok(), Arc::clone(self.tenants.lock().get(&id)?));
        let mut known = tenant.known.lock();
        known.take_if(|(known, _)| Some(*known) != term);
        known.as_ref().map(|(_, data)| Arc::clone(data))
    }

    pub(crate) async fn read(self: &Arc<Self>, id: TenantId) -> Result<Arc<Data>> {
        if let Some(data) = self.cached(id) {
            return Ok(data);
        }
        let (store, mut records) = (Arc::clone(self), Arc::clone(&self.tenant(id).records).lock_owned().await);
        blocking(move || store.load(id, store.deciding_term(id)?, &mut records)).await
    }

    fn wrapper(&self, tenant: TenantId) -> Wrapper {
        Wrapper { tenant, home: self.cells.all()[self.cells.home_of(tenant)].clone(), secret: self.secret }
    }

    fn load(&self, id: TenantId, term: u64, records: &mut Records) -> Result<Arc<Data>> {
        // The tenant may have been in another shard meanwhile.
        if let Some(data) = self.cached(id).filter(|_| records.store.is_unchanged(term)) {
            return Ok(data);
        }
        let tenant = self.tenant(id);
        *tenant.known.lock() = None;
        let stored = StoredEntries::new(Arc::clone(&self.documents), id);
        let data = Arc::new(records.read(&self.wrapper(id), stored)?);
        records.store.note_reading(term);
        *tenant.known.lock() = Some((term, Arc::clone(&data)));
        Ok(data)
    }

    /// Makes all of a change durable, or none of it. After an error of the store itself, either may have happened.
    pub(crate) async fn change<T: Send + 'static>(
        self: &Arc<Self>,
        id: TenantId,
        change: impl FnOnce(&mut Data) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (store, tenant) = (Arc::clone(self), self.tenant(id));
        let mut records = Arc::clone(&tenant.records).lock_owned().await;
        let changed = blocking(move || {
            let term = store.deciding_term(id)?;
            let before = store.load(id, term, &mut records)?;
            let mut after = Data::clone(&before);
            let result = change(&mut after)?;
            let opted_out = std::mem::take(&mut after.opted_out);
            if records.write(&store.wrapper(id), term, &before, &mut after).inspect_err(|_| *tenant.known.lock() = None)? {
                *tenant.known.lock() = Some((term, Arc::new(after)));
            }
            Ok((result, opted_out))
        });
        let (result, opted_out) = changed.await?;
        for address in opted_out {
            let customer = Channel::of_address(&address).customer_at(id, &address);
            announce(self.cells.of(id), id, CustomerChange::OptedOut, customer, ConversationId::NONE).await;
        }
        Ok(result)
    }

    /// Runs work on a whole list or file off the serving threads, one at a time for a tenant. Changes go on meanwhile.
    pub(crate) async fn compute<T: Send + 'static>(
        self: &Arc<Self>,
        id: TenantId,
        work: impl FnOnce(&Data) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let turn = Arc::clone(&self.tenant(id).long_work).lock_owned().await;
        let data = self.read(id).await?;
        blocking(move || {
            let _turn = turn;
            work(&data)
        })
        .await
    }
}
