//! [`Conversation`]: the address of one conversation's actor, which works on any node of a cluster.
//!
//! What is sent to it is forwarded to the leader. A [`Subscription`] reads this node's own replica, and is woken like any connection.

use super::{Cells, NodeHandle};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::{Egress, Ingress, PortError, TranscriptItem, Watch};
use tidegate_model::{ConversationId, CustomerId, EventId, TenantId};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// Items of one read.
const PAGE_ITEMS: usize = 256;
/// A subscription reads this often without being woken, in case the node has no room to register it.
const POLL: Duration = Duration::from_secs(2);
/// The pause while the transcript is unavailable.
const RETRY: Duration = Duration::from_millis(100);

/// A conversation, wherever it is decided. It stays valid over a failover and a move between cells. Cheap to clone.
#[derive(Clone)]
pub struct Conversation {
    cells: Cells,
    tenant: TenantId,
    id: ConversationId,
}

/// A conversation's items in order, without a gap or a repetition.
pub struct Subscription {
    conversation: Conversation,
    /// The newest item that was read.
    after: u32,
    unread: VecDeque<TranscriptItem>,
    woken: Arc<Woken>,
    _watch: Box<dyn Watch>,
}

#[derive(Default)]
struct Woken(Notify);

impl Egress for Woken {
    fn wake(&self, _: ConversationId, _: u32) {
        self.0.notify_one();
    }
}

impl Cells {
    /// The conversation with this id. It need not have begun.
    pub fn conversation(&self, tenant: TenantId, id: ConversationId) -> Conversation {
        Conversation { cells: self.clone(), tenant, id }
    }
}

impl NodeHandle {
    /// As [`Cells::conversation`], on a node with one cell.
    pub fn conversation(&self, tenant: TenantId, id: ConversationId) -> Conversation {
        Cells::from(self.clone()).conversation(tenant, id)
    }
}

impl Conversation {
    /// Sends an act through the conversation's own channel account, and returns once it is durable and decided. An act that is
    /// repeated with the same `event` is applied once.
    ///
    /// # Errors
    /// [`PortError::Unknown`] if the conversation has not begun or has been closed; otherwise as [`Ingress::accept`].
    pub async fn send(&self, event: EventId, act: InboundAct<'_>) -> Result<Outcome, PortError> {
        let Self { cells, tenant, id } = self;
        let conversation = *id;
        let account = || cells.of(*tenant).query(*tenant, move |machine| Some(machine.conversation(conversation)?.account));
        let account = match account().await {
            Ok(Some(account)) => account,
            // It may have begun through another node.
            _ => {
                cells.catch_up(*tenant).await?;
                account().await?.ok_or(PortError::Unknown)?
            }
        };
        cells.accept(*tenant, Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act }).await
    }

    /// The items after number `after`, and all that follow. With 0 it begins at the first that is still kept.
    pub fn subscribe(&self, after: u32) -> Subscription {
        let woken = Arc::<Woken>::default();
        let watch = self.cells.watch(self.tenant, self.id, woken.clone());
        Subscription { conversation: self.clone(), after, unread: VecDeque::new(), woken, _watch: watch }
    }
}

impl Subscription {
    /// Waits for the next item, also while the transcript is unavailable. Dropping the future loses nothing.
    ///
    /// # Errors
    /// The node has stopped, or its log cannot be read.
    pub async fn next(&mut self) -> Result<TranscriptItem, PortError> {
        let Conversation { cells, tenant, id } = &self.conversation;
        loop {
            if let Some(item) = self.unread.pop_front() {
                return Ok(item);
            }
            match cells.transcript(*tenant, *id, self.after, PAGE_ITEMS).await {
                Ok(items) if !items.is_empty() => {
                    self.after = items.last().map_or(self.after, |last| last.n);
                    self.unread = items.into();
                }
                _ if cells.of(*tenant).is_draining() => return Err(PortError::Closed),
                Ok(_) | Err(PortError::Unknown) => drop(timeout(POLL, self.woken.0.notified()).await),
                Err(PortError::Busy { .. } | PortError::AskAgain { .. }) => sleep(RETRY).await,
                Err(error) => return Err(error),
            }
        }
    }
}
