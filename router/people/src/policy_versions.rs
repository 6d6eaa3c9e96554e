//! The policies that were active before. Their texts are with the node's policies.

use crate::administration::Administration;
use crate::error::Error;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::TenantId;
use tidegate_node::node::ActivePolicy;
use tidegate_store::documents::Document;

const VERSIONS_MAX: usize = 50;

/// A policy that is or was active. Of one that did not come over the API, only the hash is known.
#[derive(Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PolicyVersion {
    /// The hash of its text, in hexadecimal.
    pub hash: String,
    /// The name that it gives itself.
    pub name: Option<String>,
    /// When it was activated, in milliseconds since the Unix epoch.
    pub at_ms: Option<u64>,
    /// The holder of the token that activated it.
    pub by: Option<String>,
    /// Whether it is active now. Always stored as false.
    pub active: bool,
}

/// A tenant's versions as stored, newest first.
#[derive(Default, Serialize, Deserialize)]
struct PolicyVersions {
    versions: Vec<PolicyVersion>,
}

impl Document for PolicyVersions {
    const KIND: u8 = kinds::POLICY_VERSIONS.number;
    const COUNT_MAX: usize = 1;
}

impl PolicyVersions {
    /// With the active policy first.
    fn with_active(mut self, active: Option<[u8; 32]>) -> Self {
        if let Some(hash) =
            active.map(|hash| hex(&hash)).filter(|hash| self.versions.first().is_none_or(|first| first.hash != *hash))
        {
            self.versions.insert(0, PolicyVersion { hash, ..PolicyVersion::default() });
        }
        self.versions.truncate(VERSIONS_MAX);
        self
    }
}

impl Administration {
    /// Lists a policy that has replaced `before`. It is active whether or not this succeeds.
    pub async fn record_activation(&self, tenant: TenantId, before: Option<[u8; 32]>, policy: &ActivePolicy, by: &str) {
        let Ok(documents) = self.documents() else { return };
        let (name, at_ms, by) = (Some(policy.name.clone()), Some(documents.now_ms()), Some(by.to_owned()));
        let version = PolicyVersion { hash: hex(&policy.hash), name, at_ms, by, active: false };
        let change = move |known: Option<PolicyVersions>| {
            let mut known = known.unwrap_or_default().with_active(before);
            known.versions.insert(0, version);
            Ok(Some(known.with_active(None)))
        };
        if let Err(error) = self.write_document(tenant, "", change).await {
            tracing::warn!(tenant = tenant.0, "the policy is active, but may be missing from the list of versions: {error}");
        }
    }

    /// The active policy and those before it, newest first.
    pub async fn policy_versions(&self, tenant: TenantId) -> Result<Vec<PolicyVersion>, Error> {
        let active = self.node(tenant).policy_hash(tenant).await?;
        let mut known = self.documents()?.get::<PolicyVersions>(tenant, "").unwrap_or_default().with_active(active);
        known.versions.iter_mut().take(1).for_each(|first| first.active = active.is_some());
        Ok(known.versions)
    }

    /// Texts are kept by hash for all tenants, so only one that the tenant lists is given.
    pub async fn policy_version_text(&self, tenant: TenantId, hash: &str) -> Result<Option<Arc<str>>, Error> {
        let is_listed = self.policy_versions(tenant).await?.iter().any(|version| version.hash == hash);
        let Some(hash) = blake3::Hash::from_hex(hash).ok().filter(|_| is_listed) else { return Ok(None) };
        Ok(self.node(tenant).policy_text(*hash.as_bytes()).await)
    }
}

fn hex(hash: &[u8; 32]) -> String {
    blake3::Hash::from(*hash).to_hex().to_string()
}
