//! A customer who writes in a conversation that has left memory goes on with its item numbers, which the history knows.
//!
//! Only a conversation that has a key and is not in the transcript index can be such a one, so a new customer waits for no database.
//! While the history is unavailable, one whom the routing state remembers goes on. Any other is told to try again: numbers that
//! began anew would hide the earlier items for good, with any sign-in or opt-out among them.

use super::NodeHandle;
use std::sync::Arc;
use tidegate_cell::cell::Lookup;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::port::PortError;
use tidegate_model::time::Millis;
use tidegate_store::keys::Whom;

impl NodeHandle {
    /// Whether the history may know a conversation that the transcript index does not.
    pub(super) fn is_archived(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        self.archive().is_some() && self.at(tenant).cell().transcript_head(tenant, conversation) == 0 && {
            let home = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant)));
            // Keys that cannot be read may have it.
            let threads = home.keys().map(|keys| keys.try_threads_of(tenant, Whom::Conversation(conversation)));
            threads.is_some_and(|threads| !threads.is_ok_and(|threads| threads.is_empty()))
        }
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
            // The history first: a query waits for all earlier inputs to be applied, and an acknowledgement must not.
            match self.archived_head(tenant, conversation).await {
                Ok(n) => Ok(n),
                Err(error) => self.query(tenant, move |machine| machine.transcript_head(conversation)).await?.ok_or(error.into()),
            }
        });
        Some(Box::pin(async move { lookup.await.map_err(|_| PortError::Closed)? }))
    }
}
