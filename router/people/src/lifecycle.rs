//! Whether a tenant is active, suspended or deleted. The state is made of documents, so every node has it.
//!
//! A suspension belongs to its tenant and can be lifted. A [`Deletion`] belongs to the node and is never removed, so no late write
//! can undo it, and the id is never used again. `deletion` carries it out.

use crate::administration::Administration;
use crate::error::Error;
use crate::users::NODE;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::TenantId;
use tidegate_model::port::PortError;
use tidegate_node::node::Cells;
use tidegate_store::documents::{Document, Documents};
use tidegate_store::replicated::tenant_of_file;

/// A tenant's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lifecycle {
    /// It is served.
    Active,
    /// Its customers, agents and tokens are refused. Its data is kept.
    Suspended,
    /// Some node has not removed its data yet.
    Deleting,
    /// Every node has.
    Deleted,
}

impl Lifecycle {
    /// Its name in the API.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Suspended => "suspended",
            Self::Deleting => "deleting",
            Self::Deleted => "deleted",
        }
    }

    /// What the tenant's customers and agents are told.
    pub const fn check(self) -> Result<(), PortError> {
        match self {
            Self::Active => Ok(()),
            Self::Suspended => Err(PortError::Suspended),
            Self::Deleting | Self::Deleted => Err(PortError::Deleted),
        }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Suspension {
    since_ms: u64,
}

impl Document for Suspension {
    const KIND: u8 = kinds::SUSPENSION.number;
    const COUNT_MAX: usize = 1;
}

/// All that remains of a deleted tenant, under its id.
#[derive(Clone, Serialize, Deserialize)]
pub struct Deletion {
    pub(crate) tenant: u32,
    /// When it was asked for, in milliseconds since the Unix epoch.
    pub requested_ms: u64,
    /// When the last node had removed its data.
    pub finished_ms: Option<u64>,
    /// The hashes of its policies' texts, which are stored by hash for all tenants.
    pub(crate) policies: Vec<String>,
}

impl Document for Deletion {
    const KIND: u8 = kinds::DELETION.number;
    const COUNT_MAX: usize = usize::MAX;
}

fn deletion_of(documents: &Documents, tenant: TenantId) -> Option<Deletion> {
    documents.ever_had::<Deletion>(NODE).then(|| documents.get(NODE, &tenant.0.to_string())).flatten()
}

/// A tenant's state. One that does not exist counts as active.
pub fn lifecycle_of(documents: &Documents, tenant: TenantId) -> Lifecycle {
    match deletion_of(documents, tenant) {
        Some(Deletion { finished_ms: Some(_), .. }) => Lifecycle::Deleted,
        Some(_) => Lifecycle::Deleting,
        None if documents.count::<Suspension>(tenant) > 0 => Lifecycle::Suspended,
        None => Lifecycle::Active,
    }
}

/// Has the cells refuse suspended and deleted tenants. Call it before any channel starts.
pub fn enforce_lifecycle(cells: &Cells, documents: Arc<Documents>) {
    tidegate_node::node::refuse_inactive_with(cells, move |tenant| lifecycle_of(&documents, tenant).check());
}

/// Whether a note, an object or a policy text with this file name may have been removed with its tenant.
pub fn is_file_of_deleted_tenant(documents: &Documents, name: &str) -> bool {
    match name.strip_suffix(".toml") {
        Some(hash) => documents.list::<Deletion>(NODE).iter().any(|deletion| deletion.policies.iter().any(|own| own == hash)),
        None => tenant_of_file(name).is_some_and(|tenant| deletion_of(documents, tenant).is_some()),
    }
}

impl Administration {
    /// A tenant's state.
    pub fn lifecycle(&self, tenant: TenantId) -> Lifecycle {
        match self.documents().map_or(Lifecycle::Active, |documents| lifecycle_of(documents, tenant)) {
            // The log can be ahead of the documents.
            Lifecycle::Active | Lifecycle::Suspended if self.cells.is_deleted(tenant) => Lifecycle::Deleting,
            state => state,
        }
    }

    /// Fails for a suspended or deleted tenant.
    pub fn check_active(&self, tenant: TenantId) -> Result<(), Error> {
        Ok(self.lifecycle(tenant).check()?)
    }

    /// Since when a tenant is suspended, in milliseconds since the Unix epoch.
    pub fn suspended_since_ms(&self, tenant: TenantId) -> Option<u64> {
        Some(self.documents().ok()?.get::<Suspension>(tenant, "")?.since_ms)
    }

    /// A tenant's deletion, once it was asked for.
    pub fn deletion(&self, tenant: TenantId) -> Option<Deletion> {
        deletion_of(self.documents().ok()?, tenant)
    }

    /// Suspends or resumes a tenant, on every node that answers.
    pub async fn set_suspended(&self, tenant: TenantId, is_suspended: bool) -> Result<(), Error> {
        let new = Suspension { since_ms: self.documents()?.now_ms() };
        self.write_document(tenant, "", move |now: Option<Suspension>| Ok(now.or(Some(new)).filter(|_| is_suspended))).await
    }

    /// Begins a tenant's deletion, or repeats the request for it to the other nodes. It cannot be taken back.
    pub async fn request_deletion(&self, tenant: TenantId) -> Result<(), Error> {
        let new = match self.deletion(tenant) {
            Some(known) => known,
            None => {
                // Its shard may have lost it.
                let versions = if self.has_tenant(tenant) { self.policy_versions(tenant).await? } else { Vec::new() };
                let policies = versions.into_iter().map(|version| version.hash).collect();
                Deletion { tenant: tenant.0, requested_ms: self.documents()?.now_ms(), finished_ms: None, policies }
            }
        };
        if let Some(shards) = self.sharded().filter(|shards| shards.placement(tenant).is_none_or(|row| !row.is_deleted)) {
            // First, because the directory decides between a deletion and a move.
            shards.delete(tenant).await?;
        }
        self.write_document(NODE, &tenant.0.to_string(), move |now: Option<Deletion>| Ok(now.or(Some(new)))).await
    }
}
