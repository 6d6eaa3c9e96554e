//! Lists tenants, and creates them with a policy and an account to start from.

use crate::administration::Administration;
use crate::error::Error;
use crate::templates::Template;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tidegate_model::limits::Limits;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, TenantId};
use tidegate_node::node::{NodeHandle, PolicyText, TenantConfig};
use tidegate_store::auth::AdminGrant;
use tidegate_store::documents::Document;

/// Where a new tenant's policy comes from.
#[derive(Clone, Copy)]
pub enum FirstPolicy {
    /// A built-in one.
    Template(Template),
    /// The active policy of another tenant.
    CopyOf(TenantId),
}

/// What is stored of a tenant beside the log.
#[derive(Serialize, Deserialize)]
struct TenantName {
    name: String,
}

impl Document for TenantName {
    const KIND: u8 = 6;
    const COUNT_MAX: usize = 1;
}

impl Administration {
    /// The tenants that `grant` reaches.
    pub fn tenants(&self, grant: &AdminGrant) -> BTreeSet<TenantId> {
        let all = self.cells.all().iter().flat_map(NodeHandle::residents);
        all.filter(|id| grant.tenant.is_none_or(|only| only == *id) && self.has_tenant(*id)).collect()
    }

    /// None until one is given.
    pub fn tenant_name(&self, tenant: TenantId) -> Option<String> {
        Some(self.documents().ok()?.get::<TenantName>(tenant, "")?.name)
    }

    /// Gives a tenant a name, or takes it away.
    pub async fn name_tenant(&self, tenant: TenantId, name: Option<String>) -> Result<(), Error> {
        self.write_document(tenant, "", |_| Ok(name.map(|name| TenantName { name }))).await
    }

    /// Creates a tenant unless it exists, and names it. Returns whether it is new. An existing tenant keeps its policy.
    pub async fn put_tenant(
        &self,
        id: TenantId,
        name: Option<String>,
        limits: Option<Limits>,
        policy: FirstPolicy,
    ) -> Result<bool, Error> {
        if self.deletion(id).is_some() {
            return Err(PortError::Deleted.into());
        }
        let text = match policy {
            FirstPolicy::Template(template) => template.policy.to_owned(),
            FirstPolicy::CopyOf(other) => {
                let hash = self.node(other).policy_hash(other).await?.ok_or(Error::NoPolicy)?;
                self.node(other).policy_text(hash).await.ok_or(Error::NoPolicy)?.to_string()
            }
        };
        let config = TenantConfig {
            id,
            limits: limits.unwrap_or(Limits::LARGE),
            accounts: vec![(AccountId(1), AccountProfile::new("api", Delivery::View))],
            policy: Some(PolicyText { file: "policy.toml".into(), text }),
            agents: Vec::new(),
        };
        let _editing = self.editing(id).await;
        let is_new = self.cells.create_tenant(config).await.map_err(Error::CreateTenant)?;
        if let Some(limits) = limits {
            let tables = self.node(id).query(id, |machine| machine.pressure()).await?;
            if tables.iter().any(|(table, _, limit)| *table == "seats" && *limit != u64::from(limits.seats)) {
                return Err(Error::OtherSize);
            }
        }
        if name.is_some() {
            self.name_tenant(id, name).await?;
        }
        Ok(is_new)
    }
}
