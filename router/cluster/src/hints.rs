//! Tells the other nodes what is shown to people but never logged: typing, a customer's name, a provider's remaining replies.
//!
//! Hints are sent once, in batches. A node that does not answer misses them.

use super::Cluster;
use super::messages::Question;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tidegate_model::provider::Replies;
use tidegate_model::{ConversationId, SeatId, TenantId};

/// How long the first hint of a batch waits for others.
const GATHER: Duration = Duration::from_millis(2);
/// Hints in one batch; more are dropped.
const BATCH_MAX: usize = 4_096;

/// Something about a conversation that any node may have to show.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hint {
    CustomerTypes,
    AgentTypes(SeatId),
    Name(String),
    Replies(Replies),
}

pub(super) type Hints = Vec<(TenantId, ConversationId, Hint)>;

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
