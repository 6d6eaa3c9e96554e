//! Tells the other nodes what is shown to people but never logged: typing, a customer's name, a provider's remaining replies.
//!
//! Hints are sent once, in batches. A node that does not answer misses them.

use super::Cluster;
use super::messages::{Hint, Question};
use std::time::Duration;
use tidegate_model::{ConversationId, TenantId};

/// How long the first hint of a batch waits for others.
const GATHER: Duration = Duration::from_millis(2);
/// Hints in one batch; more are dropped.
const BATCH_MAX: usize = 4_096;

impl Cluster {
    /// Sends a hint to every other node.
    #[doc(hidden)]
    pub fn share_hint(&self, tenant: TenantId, conversation: ConversationId, hint: Hint) {
        let mut waiting = self.inner.hints.lock();
        if waiting.len() < BATCH_MAX {
            waiting.push((tenant, conversation, hint));
        }
        if waiting.len() == 1 {
            self.inner.runtime.spawn(self.clone().send_hints());
        }
    }

    async fn send_hints(self) {
        tokio::time::sleep(GATHER).await;
        let question = Question::Hints(std::mem::take(&mut *self.inner.hints.lock()));
        futures_util::future::join_all(self.others().into_iter().map(|peer| self.ask(peer, &question))).await;
    }
}
