//! Replies that must wait longer than the outbox keeps them.
//!
//! The router gives a reply 60 seconds and then marks it in doubt. When a provider asks for a longer pause, the reply moves here:
//! the agent sees it in doubt, it is sent when the pause ends, and it becomes undelivered if that fails. Later replies of the same
//! conversation queue behind it. The queue is in memory, so after a restart a waiting reply simply stays in doubt.

use super::event::id;
use super::outward::Sender;
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::{Delivery, PortError, PushAnswer, Undelivered};
use tidegate_model::{ConversationId, CustomerId, Millis};
use tokio::time::{Instant, sleep};

/// Replies of one account that may wait.
const REPLIES_MAX: usize = 1_024;
/// A reply that cannot be sent within this time is reported as undelivered.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(3_600);
/// Least pause between two attempts.
const PAUSE_MIN: Duration = Duration::from_secs(10);
/// Pauses that add up to this leave no safe time for another attempt within the outbox's 60 seconds.
const OUTBOX_PAUSES_MAX: Millis = Millis(45_000);
/// The outbox's own backoff reaches this attempt after 26 seconds and would then wait as long again.
const OUTBOX_ATTEMPTS_MAX: u32 = 9;

/// The waiting replies of one account, by conversation, each with the time at which it is given up.
#[derive(Default)]
pub(super) struct Deferred(Mutex<HashMap<ConversationId, VecDeque<(Delivery, Instant)>>>);

/// Whether the outbox would drop this reply before trying it again.
pub(super) fn outlasts_outbox(delivery: &Delivery, pause: Millis) -> bool {
    pause.0.saturating_mul(u64::from(delivery.attempt)) >= OUTBOX_PAUSES_MAX.0 || delivery.attempt >= OUTBOX_ATTEMPTS_MAX
}

impl Deferred {
    pub fn has(&self, conversation: ConversationId) -> bool {
        self.0.lock().contains_key(&conversation)
    }

    /// Queues a reply; the first of its conversation is tried after `pause`. False when there is no room.
    pub fn push(&self, sender: &Arc<Sender>, delivery: Delivery, pause: Duration) -> bool {
        let mut queues = self.0.lock();
        let conversation = delivery.conversation;
        // The outbox repeats a reply in doubt when its provider recognises repeats.
        if queues.get(&conversation).is_some_and(|queue| queue.iter().any(|(known, _)| known.effect == delivery.effect)) {
            return true;
        }
        if queues.values().map(VecDeque::len).sum::<usize>() >= REPLIES_MAX {
            return false;
        }
        let queue = queues.entry(conversation).or_default();
        queue.push_back((delivery, Instant::now() + WAIT_MAX));
        if queue.len() == 1 {
            drop(tokio::spawn(drain(Arc::downgrade(sender), conversation, pause)));
        }
        true
    }

    fn first(&self, conversation: ConversationId) -> Option<(Delivery, Instant)> {
        self.0.lock().get(&conversation)?.front().cloned()
    }

    /// Removes a conversation's first reply; whether more are waiting.
    fn pop(&self, conversation: ConversationId) -> bool {
        let mut queues = self.0.lock();
        let has_more = queues.get_mut(&conversation).is_some_and(|queue| queue.pop_front().is_some() && !queue.is_empty());
        if !has_more {
            queues.remove(&conversation);
        }
        has_more
    }
}

/// Sends one conversation's replies in order. Ends with the account, so that a former leader sends nothing.
async fn drain(sender: Weak<Sender>, conversation: ConversationId, mut pause: Duration) {
    loop {
        sleep(pause).await;
        let Some(sender) = sender.upgrade() else { return };
        let Some((delivery, until)) = sender.deferred.first(conversation) else { return };
        let answer = match sender.admit() {
            Ok(()) => sender.attempt(delivery.clone()).await,
            Err(after) => PushAnswer::Later { after },
        };
        match answer {
            PushAnswer::Later { after } => {
                pause = Duration::from_millis(after.0).max(PAUSE_MIN);
                if Instant::now() + pause < until {
                    continue;
                }
                sender.count(PushAnswer::Refused(Undelivered::Refused));
                report(&sender, &delivery, Undelivered::Refused).await;
            }
            PushAnswer::Refused(why) => report(&sender, &delivery, why).await,
            PushAnswer::Sent | PushAnswer::Unknown => {}
        }
        if !sender.deferred.pop(conversation) {
            return;
        }
        pause = Duration::ZERO;
    }
}

/// Tells the agent that a reply in doubt did not arrive. If the log does not take that, the reply stays in doubt.
async fn report(sender: &Sender, delivery: &Delivery, why: Undelivered) {
    let Delivery { tenant, account, conversation, n, effect, .. } = *delivery;
    let event = id(account, &format!("deferred/{:x}", effect.0));
    for _ in 0..10 {
        let act = InboundAct::Undelivered { n, why };
        let inbound = Inbound { account, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
        let Err(PortError::Busy { retry_after }) = sender.ports.ingress.commit(tenant, inbound).await else { return };
        sleep(Duration::from_millis(retry_after.0)).await;
    }
}
