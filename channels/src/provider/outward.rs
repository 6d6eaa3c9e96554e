//! The way out of one account, as the router's outbox takes it: so many messages a second, the rest is the provider's matter.

use super::deferred::{Deferred, WAIT_MAX, outlasts_outbox};
use super::survey::Survey;
use super::{Ports, Provider};
use crate::bucket::Bucket;
use crate::gauges::bump;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Delivery, FileRef, Promise, PushAnswer, PushChannel, Undelivered};
use tidegate_model::survey::Questions;
use tidegate_model::{ContactId, ConversationId, EffectId, Millis, SeatId, Timestamp};
use tokio::time::Instant;

/// A call is given up before the outbox gives the attempt up (10 s), so that its answer is ours.
pub const PATIENCE: Duration = Duration::from_secs(8);
/// Pause after which a message is tried again when the provider names none.
pub const BUSY_PAUSE: Millis = Millis(500);

/// How fast messages may go out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    /// Messages a second.
    pub per_second: u32,
    /// Messages at once.
    pub burst: u32,
}

/// What a delivery says to the customer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outbound<'a> {
    /// A text.
    Text(&'a str),
    /// A file of our store.
    File(FileRef<'a>),
}

impl<'a> Outbound<'a> {
    /// Reads a delivery; nothing when it is none for a customer, or its body cannot be read.
    pub fn of(delivery: &'a Delivery) -> Option<Self> {
        match delivery.item {
            Item::FromSeat { .. } | Item::Explained { .. } => std::str::from_utf8(&delivery.body).ok().map(Self::Text),
            Item::FileFromSeat { .. } => FileRef::decode(&delivery.body, 0).ok().map(Self::File),
            _ => None,
        }
    }
}

/// Counts of a way out.
#[derive(Debug, Default)]
pub(super) struct OutwardCounts {
    /// Messages that the provider took.
    pub sent: AtomicU64,
    /// Messages that will never arrive.
    pub refused: AtomicU64,
    /// Messages of which nobody knows.
    pub unknown: AtomicU64,
    /// Messages told to wait: for the rate, or because the provider said so.
    pub later: AtomicU64,
}

/// See the module head.
pub struct Outward {
    sender: Arc<Sender>,
}

/// What the outbox's attempts and the deferred ones share.
pub(super) struct Sender {
    pub provider: Arc<dyn Provider>,
    pub ports: Ports,
    pub deferred: Deferred,
    restored: tokio::sync::OnceCell<()>,
    /// With the rate that it was made for.
    bucket: Mutex<(Rate, Bucket)>,
    counts: OutwardCounts,
    started: Instant,
}

impl Outward {
    /// The way out of an account.
    pub fn new(provider: Arc<dyn Provider>, ports: Ports) -> Self {
        let rate = provider.rate();
        let bucket = Mutex::new((rate, Bucket::new(rate.per_second, rate.burst, Timestamp(0))));
        let (deferred, counts) = (Deferred::default(), OutwardCounts::default());
        let restored = tokio::sync::OnceCell::new();
        let sender = Arc::new(Sender { provider, ports, deferred, restored, bucket, counts, started: Instant::now() });
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let sender = Arc::clone(&sender);
            drop(runtime.spawn(async move { sender.restore().await }));
        }
        Self { sender }
    }

    /// Counts since the start, by name.
    pub fn counts(&self) -> [(&'static str, u64); 4] {
        let read = |count: &AtomicU64| count.load(std::sync::atomic::Ordering::Relaxed);
        let OutwardCounts { sent, refused, unknown, later } = &self.sender.counts;
        [("sent", read(sent)), ("refused", read(refused)), ("unknown", read(unknown)), ("later", read(later))]
    }

    /// Asks a customer to rate a contact that has ended; whether the provider took the message. It is tried once, and only within
    /// the account's rate and the customer's allowance of replies.
    pub async fn survey(&self, conversation: ConversationId, contact: ContactId, questions: Questions) -> bool {
        let Sender { provider, ports, deferred, .. } = &*self.sender;
        if deferred.has(conversation) || self.sender.admit().is_err() {
            return false;
        }
        let Some(text) = provider.peers().survey(conversation, |survey| survey.ask(contact, questions, (ports.clock)())) else {
            return false;
        };
        // The message is not in the transcript: it has no number, and an id from the end of the range that no outbox row has.
        let delivery = Delivery {
            tenant: provider.account().tenant,
            account: provider.account().account,
            conversation,
            effect: EffectId(!contact.0),
            n: 0,
            item: Item::FromSeat { seat: SeatId::NONE },
            body: text.as_bytes().into(),
            attempt: 1,
            valid_until: Timestamp(0),
        };
        let answer = self.sender.attempt(delivery).await;
        if matches!(answer, PushAnswer::Refused(_) | PushAnswer::Later { .. }) {
            provider.peers().survey(conversation, Survey::close);
        }
        answer == PushAnswer::Sent
    }

    /// Counts a campaign's message against the account's rate, or says how long to wait.
    pub(crate) fn admit(&self) -> Result<(), Millis> {
        self.sender.admit()
    }

    /// The account that it sends for.
    pub fn provider(&self) -> &dyn Provider {
        &*self.sender.provider
    }
}

impl Sender {
    /// Takes one message out of the account's rate, or says how long to wait.
    pub fn admit(&self) -> Result<(), Millis> {
        let now = Timestamp(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX));
        let (rate, mut bucket) = (self.provider.rate(), self.bucket.lock());
        if bucket.0 != rate {
            *bucket = (rate, Bucket::new(rate.per_second, rate.burst, now));
        }
        bucket.1.take(now).inspect_err(|_| bump(&self.counts.later))
    }

    /// Calls the provider once.
    pub async fn attempt(&self, delivery: Delivery) -> PushAnswer {
        let (tenant, conversation) = (delivery.tenant, delivery.conversation);
        let answer = self.provider.send(delivery).await;
        if let Some(replies) = self.provider.peers().replies(conversation, (self.ports.clock)()) {
            self.ports.ingress.replies(tenant, conversation, replies);
        }
        self.count(answer)
    }

    pub fn count(&self, answer: PushAnswer) -> PushAnswer {
        bump(match answer {
            PushAnswer::Sent => &self.counts.sent,
            PushAnswer::Refused(_) => &self.counts.refused,
            PushAnswer::Later { .. } => &self.counts.later,
            PushAnswer::Unknown => &self.counts.unknown,
        });
        answer
    }

    /// Resolves once the replies that waited before the start are queued again, so that no later one overtakes them.
    async fn restore(self: &Arc<Self>) {
        self.restored.get_or_init(|| super::deferred::restore(self)).await;
    }

    /// Takes over a reply that the outbox would drop. One that cannot wait was never sent, and the agent is told so.
    async fn defer(self: &Arc<Self>, delivery: Delivery, pause: Duration) -> PushAnswer {
        if pause < WAIT_MAX && self.deferred.push(self, delivery, pause) {
            self.deferred.save(self).await;
            return PushAnswer::Unknown;
        }
        self.count(PushAnswer::Refused(Undelivered::Refused))
    }
}

impl PushChannel for Outward {
    fn promise(&self) -> Promise {
        self.sender.provider.promise()
    }

    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        let sender = Arc::clone(&self.sender);
        Box::pin(async move {
            sender.restore().await;
            if sender.deferred.has(delivery.conversation) {
                return sender.defer(delivery, Duration::ZERO).await;
            }
            let admitted = sender.admit();
            let answer = match admitted {
                Ok(()) => {
                    sender.deferred.resume(&sender, delivery.conversation).await;
                    sender.attempt(delivery.clone()).await
                }
                Err(after) => PushAnswer::Later { after },
            };
            match answer {
                PushAnswer::Later { after } if outlasts_outbox(&delivery, after) => {
                    sender.deferred.resume(&sender, delivery.conversation).await;
                    sender.defer(delivery, Duration::from_millis(after.0)).await
                }
                PushAnswer::Later { .. } if admitted.is_ok() && sender.provider.promise() == Promise::AtMostOnce => {
                    sender.deferred.pause(&sender, delivery).await;
                    answer
                }
                answer => answer,
            }
        })
    }
}
