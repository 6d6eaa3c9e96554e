//! A customer who writes in a conversation that has left memory goes on with its item numbers, which the history knows.
//!
//! Only a conversation that has a key and is not in the transcript index can be such a one, so a new customer waits for no database.

use super::NodeHandle;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::internal::Lookup;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::port::PortError;
use tidegate_model::time::Millis;
use tidegate_store::keys::Whom;

/// After this, the conversation's numbers begin anew rather than its customer waiting for the database.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(1);

impl NodeHandle {
    /// Whether the history may know a conversation that the transcript index does not.
    pub(super) fn is_archived(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        self.archive().is_some() && self.at(tenant).cell().transcript_head(tenant, conversation) == 0 && {
            let home = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant)));
            home.keys().is_some_and(|keys| !keys.threads_of(tenant, Whom::Conversation(conversation)).is_empty())
        }
    }

    /// The number of a conversation's newest item in the history; 0 if it has none, or does not answer in time.
    pub(super) async fn archived_head(&self, tenant: TenantId, conversation: ConversationId) -> u32 {
        let Some(archive) = self.archive().cloned() else { return 0 };
        let lookup = self.inner.runtime.spawn_blocking(move || archive.head(tenant, conversation).unwrap_or(0));
        tokio::time::timeout(LOOKUP_TIME_MAX, lookup).await.ok().and_then(Result::ok).unwrap_or(0)
    }

    /// Starts to look up the number of a returning customer's conversation. The proposer calls it, and polls the result.
    pub(super) fn find_number(self, tenant: TenantId, conversation: ConversationId) -> Option<Lookup<u32>> {
        if !self.is_archived(tenant, conversation) {
            return None;
        }
        let Ok(permit) = Arc::clone(&self.inner.reads).try_acquire_owned() else {
            return Some(Box::pin(std::future::ready(Err(PortError::Busy { retry_after: Millis(1_000) }))));
        };
        let lookup = self.inner.runtime.clone().spawn(async move {
            let _permit = permit;
            self.archived_head(tenant, conversation).await
        });
        Some(Box::pin(async move { lookup.await.map_err(|_| PortError::Closed) }))
    }
}
