//! What lets the API treat a shard's nodes as one: stored responses for repeated requests, and a lock for conditional ones.

use crate::administration::Administration;
use crate::error::Error;
use crate::lifecycle::{Lifecycle, lifecycle_of};
use std::time::Duration;
use tidegate_feature::{RecordError, RecordLock, kinds};
use tidegate_model::TenantId;
use tidegate_store::records::{ResponseKey, Step};

/// The stored responses of one tenant's tokens, and of node-wide ones. Further ones are kept in memory only.
const RESPONSES_MAX: u64 = 100_000;

impl Administration {
    /// The response that is stored for a request. `tenant` is that of the caller's token.
    pub fn stored_response(&self, tenant: Option<TenantId>, request: &[u8; 32]) -> Result<Option<String>, Error> {
        let Some((store, records)) = self.store().ok().and_then(|store| Some((store, store.records.records()?))) else {
            return Ok(None);
        };
        let key = ResponseKey::new(kinds::RESPONSE.number, &store.key, request);
        Ok(key.read(records, tenant.unwrap_or(TenantId(0)), store.documents.now_ms()).map_err(RecordError::from)?)
    }

    /// Stores a response for so long. False if that cannot be done now.
    pub async fn store_response(&self, tenant: Option<TenantId>, request: &[u8; 32], response: &str, kept_for: Duration) -> bool {
        let Ok(store) = self.store() else { return false };
        let is_gone = |tenant| matches!(lifecycle_of(&store.documents, tenant), Lifecycle::Deleting | Lifecycle::Deleted);
        if tenant.is_some_and(|tenant| is_gone(tenant) || self.check_keeps_documents_of(tenant).is_err()) {
            return false;
        }
        let kind = kinds::RESPONSE.number;
        let expires_ms = store.documents.now_ms() + kept_for.as_millis() as u64;
        let Ok(row) = ResponseKey::new(kind, &store.key, request).row(response, expires_ms) else { return false };
        let steps = vec![Step::Write(row), Step::Limit { kind, count: RESPONSES_MAX }];
        store.records.commit(tenant.unwrap_or(TenantId(0)), steps).await.is_ok()
    }

    /// Leaves no earlier version of a changed record in any node's files. If that fails, a later write does it.
    pub async fn scrub_records(&self) {
        if let Ok(store) = self.store()
            && let Err(error) = store.records.commit(TenantId(0), vec![Step::Scrub]).await
        {
            tracing::warn!(%error, "earlier versions of erased records stay on the disk until a later write");
        }
    }

    /// Keeps the shard's other nodes from a conditional write of the same resource.
    pub async fn lock_resource(&self, path: &str) -> Result<Option<RecordLock>, Error> {
        let Ok(store) = self.store() else { return Ok(None) };
        Ok(Some(store.records.lock(&blake3::keyed_hash(&store.key, path.as_bytes()).to_hex()).await?))
    }
}
