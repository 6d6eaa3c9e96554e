//! Tells the other nodes what is shown to people but never logged: typing, a customer's name, a provider's remaining replies.
//!
//! Hints are sent once, in batches. A node that does not answer misses them.

use super::Cluster;
use super::messages::{Hint, Hints, Question};
use std::time::Duration;
use tidegate_model::{ConversationId, TenantId};
use tokio::time::Instant;

/// The least time between two batches. It is short, because a name must reach a desk's node before the offer does.
const SPACING: Duration = Duration::from_millis(2);
/// The same while only typing hints wait.
const TYPING_SPACING: Duration = Duration::from_millis(25);
/// Hints in one batch; more are dropped.
const BATCH_MAX: usize = 4_096;

/// Hints that wait to be sent.
#[derive(Default)]
pub(super) struct Queue {
    waiting: Hints,
    due: Option<Instant>,
    sent: Option<Instant>,
}

impl Queue {
    /// Adds a hint. If that brings the next batch forward, returns when it is due.
    fn push(&mut self, tenant: TenantId, conversation: ConversationId, hint: Hint, now: Instant) -> Option<Instant> {
        let spacing = if matches!(hint, Hint::CustomerTypes | Hint::AgentTypes(_)) { TYPING_SPACING } else { SPACING };
        if self.waiting.len() < BATCH_MAX {
            self.waiting.push((tenant, conversation, hint));
        }
        let due = self.sent.map_or(now, |sent| now.max(sent + spacing));
        self.due.is_none_or(|earlier| due < earlier).then(|| *self.due.insert(due))
    }

    /// The batch that was due then, unless it has left earlier.
    fn take(&mut self, due: Instant, now: Instant) -> Option<Hints> {
        self.due.take_if(|planned| *planned == due)?;
        self.sent = Some(now);
        Some(std::mem::take(&mut self.waiting))
    }
}

impl Cluster {
    /// Sends a hint to every other node.
    pub fn share_hint(&self, tenant: TenantId, conversation: ConversationId, hint: Hint) {
        let due = self.inner.hints.lock().push(tenant, conversation, hint, Instant::now());
        if let Some(due) = due {
            self.inner.runtime.spawn(self.clone().send_hints(due));
        }
    }

    async fn send_hints(self, due: Instant) {
        if due > Instant::now() {
            tokio::time::sleep_until(due).await;
        }
        let Some(hints) = self.inner.hints.lock().take(due, Instant::now()) else { return };
        let question = Question::Hints(hints);
        futures_util::future::join_all(self.others().into_iter().map(|peer| self.ask(peer, &question))).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lone_hint_leaves_at_once_and_typing_waits_longer_than_a_name() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        let push = |queue: &mut Queue, hint| queue.push(TenantId(1), ConversationId(1), hint, now);
        assert_eq!(push(&mut queue, Hint::CustomerTypes), Some(now));
        assert_eq!(queue.take(now, now).map(|hints| hints.len()), Some(1));
        let (soon, later) = (now + SPACING, now + TYPING_SPACING);
        assert_eq!(push(&mut queue, Hint::CustomerTypes), Some(later));
        assert_eq!(push(&mut queue, Hint::CustomerTypes), None);
        assert_eq!(push(&mut queue, Hint::Name("Mei".into())), Some(soon));
        assert_eq!(queue.take(soon, soon).map(|hints| hints.len()), Some(3));
        assert_eq!(queue.take(later, later), None);
    }
}
