//! Replies that must wait longer than the outbox keeps them.
//!
//! The router gives a reply 60 seconds and then marks it in doubt. When a provider asks for a longer pause, the reply moves here:
//! the agent sees it in doubt, it is sent when the pause ends, and it becomes undelivered if that fails. Later replies of the same
//! conversation queue behind it. A note of the account lists them, without their text, so the next start or leader goes on with them.
//! A reply that must not arrive twice is off that list while it is being sent. It is on the list during a short pause in the outbox
//! too, because the outbox would not try it again after a restart.

use super::Account;
use super::event::id;
use super::outward::Sender;
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, PortError, Promise, PushAnswer, TranscriptItem, Undelivered};
use tidegate_model::unavailable::whole;
use tidegate_model::{ConversationId, CustomerId, EffectId, Millis, Timestamp};
use tokio::time::{Instant, sleep};

/// Replies of one account that may wait.
const REPLIES_MAX: usize = 1_024;
/// Paused replies of one account that are listed. With those that wait, they fit one note.
const PAUSED_MAX: usize = 768;
/// Items after a restored reply that are searched for replies that waited behind it.
const FOLLOWING_MAX: usize = 256;
/// A reply that cannot be sent within this time is reported as undelivered.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(3_600);
/// Least pause between two attempts.
const PAUSE_MIN: Duration = Duration::from_secs(10);
/// Pauses that add up to this leave no safe time for another attempt within the outbox's 60 seconds.
const OUTBOX_PAUSES_MAX: Millis = Millis(45_000);
/// The outbox's own backoff reaches this attempt after 26 seconds and would then wait as long again.
const OUTBOX_ATTEMPTS_MAX: u32 = 9;

/// The note's first byte. Each reply follows as its conversation, effect, number and `until_s`, little-endian.
const NOTE_FORMAT: u8 = 1;
const RECORD_BYTES: usize = 16 + 8 + 4 + 8;

#[derive(Clone)]
struct Held {
    delivery: Delivery,
    /// When it is given up; the same in seconds of the wall clock, for the note.
    until: Instant,
    until_s: u64,
    is_listed: bool,
}

impl Held {
    fn new(sender: &Sender, delivery: Delivery, wait: Duration) -> Self {
        Self { delivery, until: Instant::now() + wait, until_s: (sender.ports.clock)() + wait.as_secs(), is_listed: true }
    }
}

/// The waiting replies of one account, by conversation.
#[derive(Default)]
pub(super) struct Deferred {
    queues: Mutex<HashMap<ConversationId, VecDeque<Held>>>,
    /// Replies that the outbox will try again itself. They are only listed.
    paused: Mutex<HashMap<ConversationId, Held>>,
}

/// Whether the outbox would drop this reply before trying it again.
pub(super) fn outlasts_outbox(delivery: &Delivery, pause: Millis) -> bool {
    pause.0.saturating_mul(u64::from(delivery.attempt)) >= OUTBOX_PAUSES_MAX.0 || delivery.attempt >= OUTBOX_ATTEMPTS_MAX
}

impl Deferred {
    pub fn has(&self, conversation: ConversationId) -> bool {
        self.queues.lock().contains_key(&conversation)
    }

    /// Queues a reply; the first of its conversation is tried after `pause`. False when there is no room.
    pub fn push(&self, sender: &Arc<Sender>, delivery: Delivery, pause: Duration) -> bool {
        self.queue(sender, delivery, pause, WAIT_MAX, false)
    }

    fn queue(&self, sender: &Arc<Sender>, delivery: Delivery, pause: Duration, wait: Duration, is_restored: bool) -> bool {
        let mut queues = self.queues.lock();
        let conversation = delivery.conversation;
        // The outbox repeats a reply in doubt when its provider recognises repeats.
        if queues.get(&conversation).is_some_and(|queue| queue.iter().any(|known| known.delivery.effect == delivery.effect)) {
            return true;
        }
        if !is_restored && queues.values().map(VecDeque::len).sum::<usize>() >= REPLIES_MAX {
            return false;
        }
        let queue = queues.entry(conversation).or_default();
        queue.push_back(Held::new(sender, delivery, wait));
        if queue.len() == 1 {
            drop(tokio::spawn(drain(Arc::downgrade(sender), conversation, pause, is_restored)));
        }
        true
    }

    /// Lists a reply that the provider has put off for a moment, if there is room.
    pub async fn pause(&self, sender: &Sender, delivery: Delivery) {
        {
            let mut paused = self.paused.lock();
            paused.retain(|_, held| held.until > Instant::now());
            if paused.len() >= PAUSED_MAX {
                return;
            }
            paused.insert(delivery.conversation, Held::new(sender, delivery, WAIT_MAX));
        }
        self.save(sender).await;
    }

    /// Takes a conversation's paused reply off the list, before its next attempt.
    pub async fn resume(&self, sender: &Sender, conversation: ConversationId) {
        if self.paused.lock().remove(&conversation).is_some() {
            self.save(sender).await;
        }
    }

    /// A conversation's first reply, which is put on the list or taken off it.
    fn first(&self, conversation: ConversationId, is_listed: bool) -> Option<Held> {
        let mut queues = self.queues.lock();
        let first = queues.get_mut(&conversation)?.front_mut()?;
        first.is_listed = is_listed;
        Some(first.clone())
    }

    /// Writes the list. If that fails, the replies wait in memory all the same.
    pub async fn save(&self, sender: &Sender) {
        let (Some(notes), account) = (sender.ports.notes.held_replies(), sender.provider.account()) else { return };
        let kept = {
            let (queues, paused, mut note) = (self.queues.lock(), self.paused.lock(), vec![NOTE_FORMAT]);
            for Held { delivery, until_s, .. } in paused.values().chain(queues.values().flatten()).filter(|held| held.is_listed) {
                let Delivery { conversation, effect, n, .. } = delivery;
                note.extend(
                    [&conversation.0.to_le_bytes()[..], &effect.0.to_le_bytes(), &n.to_le_bytes(), &until_s.to_le_bytes()].concat(),
                );
            }
            // Under the lock, because the note that is asked for last stays.
            notes.keep(account.tenant, account.account, note)
        };
        if let Err(error) = kept.await {
            tracing::warn!(account = account.name, ?error, "the list of waiting replies could not be stored");
        }
    }

    /// Removes a conversation's first reply; whether more are waiting.
    fn pop(&self, conversation: ConversationId) -> bool {
        let mut queues = self.queues.lock();
        let has_more = queues.get_mut(&conversation).is_some_and(|queue| queue.pop_front().is_some() && !queue.is_empty());
        if !has_more {
            queues.remove(&conversation);
        }
        has_more
    }
}

/// Queues the replies that an earlier start or leader has listed. Their text comes from the transcript, unless it was erased.
pub(super) async fn restore(sender: &Arc<Sender>) {
    let (Some(notes), Account { tenant, account, name }) = (sender.ports.notes.held_replies(), sender.provider.account()) else {
        return;
    };
    let read = notes.read(*tenant, *account).await;
    let note = read.inspect_err(|error| tracing::warn!(account = name, ?error, "the list of waiting replies could not be read"));
    let note = note.ok().flatten().unwrap_or_default();
    let mut found = Vec::new();
    for record in note.strip_prefix(&[NOTE_FORMAT]).unwrap_or_default().as_chunks::<RECORD_BYTES>().0 {
        let number = |bytes: &[u8]| bytes.iter().rev().fold(0, |number, byte| number << 8 | u128::from(*byte));
        let (conversation, effect) = (ConversationId(number(&record[..16])), EffectId(number(&record[16..24]) as u64));
        let (n, until_s) = (number(&record[24..28]) as u32, number(&record[28..]) as u64);
        let Some(TranscriptItem { item, body, .. }) = reply(sender, conversation, n).await else { continue };
        let (tenant, account) = (*tenant, *account);
        found.push((
            Delivery { tenant, account, conversation, effect, n, item, body, attempt: 2, valid_until: Timestamp(0) },
            until_s,
        ));
    }
    for (delivery, until_s) in found {
        let wait = Duration::from_secs(until_s.saturating_sub((sender.ports.clock)())).min(WAIT_MAX);
        sender.deferred.queue(sender, delivery, PAUSE_MIN, wait, true);
    }
}

/// Item `n` of a conversation. A node that has just started may need a moment to have it.
async fn reply(sender: &Sender, conversation: ConversationId, n: u32) -> Option<TranscriptItem> {
    for _ in 0..10 {
        match sender
            .ports
            .ingress
            .transcript(sender.provider.account().tenant, conversation, n.saturating_sub(1), 1)
            .await
            .and_then(whole)
        {
            Ok(items) => return items.into_iter().find(|item| item.n == n && !item.is_erased()),
            Err(PortError::Unknown) => break,
            Err(_) => sleep(Duration::from_secs(1)).await,
        }
    }
    None
}

/// Queues the replies that stood behind a restored one in the outbox. None was tried, yet the restart has marked them in doubt.
async fn restore_following(sender: &Sender, conversation: ConversationId) {
    let Some(first) = sender.deferred.first(conversation, true) else { return };
    let Delivery { tenant, n: after, effect, .. } = first.delivery;
    let items = sender.ports.ingress.transcript(tenant, conversation, after, FOLLOWING_MAX).await.unwrap_or_default();
    let is_in_doubt = |n: u32| items.iter().any(|mark| mark.item == Item::InDoubt { n });
    let mut queues = sender.deferred.queues.lock();
    let Some(queue) = queues.get_mut(&conversation) else { return };
    for reply in items.iter().filter(|reply| is_in_doubt(reply.n) && !reply.is_erased()) {
        if let Err(at) = queue.binary_search_by_key(&reply.n, |held| held.delivery.n) {
            // Its outbox row is gone, so it gets an id from the end of the range that no row has.
            let effect = EffectId(!(effect.0 ^ u64::from(reply.n) << 32));
            let delivery =
                Delivery { effect, n: reply.n, item: reply.item, body: Arc::clone(&reply.body), ..first.delivery.clone() };
            queue.insert(at, Held { delivery, ..first.clone() });
        }
    }
}

/// Sends one conversation's replies in order. Ends with the account, so that a former leader sends nothing.
async fn drain(sender: Weak<Sender>, conversation: ConversationId, mut pause: Duration, mut is_restored: bool) {
    loop {
        sleep(pause).await;
        let Some(sender) = sender.upgrade() else { return };
        let may_repeat = sender.provider.promise() == Promise::AtLeastOnce;
        if std::mem::take(&mut is_restored) && !may_repeat {
            restore_following(&sender, conversation).await;
        }
        let Some(Held { delivery, until, .. }) = sender.deferred.first(conversation, may_repeat) else { return };
        let answer = match sender.admit() {
            _ if Instant::now() >= until => PushAnswer::Later { after: Millis(0) },
            Ok(()) => {
                sender.deferred.save(&sender).await;
                sender.attempt(delivery.clone()).await
            }
            Err(after) => PushAnswer::Later { after },
        };
        match answer {
            PushAnswer::Later { after } => {
                pause = Duration::from_millis(after.0).max(PAUSE_MIN);
                if Instant::now() + pause < until {
                    sender.deferred.first(conversation, true);
                    sender.deferred.save(&sender).await;
                    continue;
                }
                sender.count(PushAnswer::Refused(Undelivered::Refused));
                report(&sender, &delivery, Undelivered::Refused).await;
            }
            PushAnswer::Refused(why) => report(&sender, &delivery, why).await,
            PushAnswer::Sent | PushAnswer::Unknown => {}
        }
        let has_more = sender.deferred.pop(conversation);
        sender.deferred.save(&sender).await;
        if !has_more {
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
