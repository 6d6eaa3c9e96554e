//! Lists tenants, and creates them with a policy and an account to start from.

use crate::administration::Administration;
use crate::error::Error;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tidegate_model::limits::Limits;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, TenantId};
use tidegate_node::node::{NodeHandle, PolicyText, TenantConfig};
use tidegate_store::auth::AdminGrant;
use tidegate_store::documents::Document;

const FIRST_POLICY: &str = r#"name = "default"
default_queue = "default"
default_class = "normal"

[[class]]
name = "normal"

[[class]]
name = "high"
head_start = "5min"

[[queue]]
name = "default"
"#;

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

    /// Creates a tenant unless it exists, and names it. Returns whether it is new.
    pub async fn put_tenant(&self, id: TenantId, name: Option<String>, limits: Option<Limits>) -> Result<bool, Error> {
        let config = TenantConfig {
            id,
            limits: limits.unwrap_or(Limits::LARGE),
            accounts: vec![(AccountId(1), AccountProfile::new("api", Delivery::View))],
            policy: Some(PolicyText { file: "policy.toml".into(), text: FIRST_POLICY.into() }),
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
        if let Some(name) = name {
            self.write_document(id, "", |_| Ok(Some(TenantName { name }))).await?;
        }
        Ok(is_new)
    }
}
