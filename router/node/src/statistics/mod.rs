//! What a wall shows beyond the moment, counted beside the deciding thread: exits and service level a queue, codes of wrap-ups, findings of the review.
//!
//! ```text
//! egress ── Feed (one bounded channel) ──> keeper (a task) ──> Tally of each tenant <── the wall, /metrics
//! ```
//!
//! The keeper takes contact records and released claims in the order of the log. Targets and codes come from the `[desk]` table of
//! the active policy; the keeper reads it before it counts what came after the activation, so that no record is measured
//! against a target that was not in force. It never holds anybody up: what does not fit is counted as missed, and said. Counts
//! begin with the process, and `earlier` has those before it; it refuses to know sockets and names.

mod count;
mod earlier;
mod fair;
pub mod recent;

pub(crate) use count::MailTargets;
pub use count::{AGENTS_MAX, CLASSES_MAX, CODES_MAX, QUEUES_MAX, WINDOW};
pub use count::{Evenness, REFUSALS, Tally};
pub use {earlier::Earlier, fair::ClassWaits};

use dashmap::DashMap;
use fair::Turn;
use parking_lot::Mutex;
use recent::Change;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use tidegate_cell::gauge::Gauges;
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::name::ReasonName;
use tidegate_model::output::{Gravity, Item, Moved, Output};
use tidegate_model::policy::Desk;
use tidegate_model::port::BoxFuture;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::time::Timestamp;
use tokio::sync::mpsc;

/// Batches that wait for the keeper at most; what comes beyond is missed, and counted so.
pub const BATCHES_MAX: usize = 1_024;

/// Reads the `[desk]` table of a tenant's active policy, and its open tickets.
pub(crate) type DeskOf = Box<dyn Fn(TenantId) -> BoxFuture<Option<(Arc<Desk>, MailTargets, Vec<ConversationId>)>> + Send + Sync>;
/// Log time now: what agents do is timed when the keeper hears of it.
pub(crate) type LogTime = Box<dyn Fn() -> Timestamp + Send + Sync>;

/// The tallies of one node. Cheap to clone.
#[derive(Clone)]
pub struct Tallies {
    inner: Arc<Inner>,
}

struct Inner {
    tallies: DashMap<TenantId, Arc<Mutex<Tally>>>,
    sender: mpsc::Sender<Batch>,
    /// The keeper's end, until it starts.
    receiver: Mutex<Option<mpsc::Receiver<Batch>>>,
    missed: AtomicU64,
}

struct Batch {
    tenant: TenantId,
    events: Vec<Event>,
}

enum Event {
    Left(ContactRecord),
    Ticket(ConversationId),
    WrappedUp(ReasonName),
    Seat(SeatId, Turn),
    Flagged(ReasonName, Gravity, Timestamp),
    Policy,
    Restore(Box<Earlier>),
    /// Without a time if no output after it has one.
    Recent(Change, Option<Timestamp>),
}

/// The egress' end.
pub(crate) struct Feed {
    inner: Arc<Inner>,
    pending: Vec<Event>,
}

impl Feed {
    /// An agent ended a wrap-up with a code; it goes with the outputs that follow.
    pub(crate) fn wrapped_up(&mut self, code: ReasonName) {
        self.pending.push(Event::WrappedUp(code));
    }

    /// Hands over what the outputs of one tenant say. Never waits.
    pub(crate) fn outputs(&mut self, tenant: TenantId, outputs: &[Output]) {
        // Notices to seats carry no time. They get that of the next transcript item, so the outputs are read backwards.
        let (first, mut time) = (self.pending.len(), None);
        for (place, output) in outputs.iter().enumerate().rev() {
            if let Output::Transcript { at, .. } = output {
                time = Some(*at);
            }
            self.pending.extend(Change::of(output).map(|change| Event::Recent(change, time)));
            self.pending.extend(match output {
                Output::Contact(record) => Some(Event::Left(counted(record, &outputs[..place]))),
                Output::PolicyActive { .. } | Output::Moved(Moved::Came) => Some(Event::Policy),
                Output::Transcript { item: Item::Flagged { rule, gravity, .. }, at, .. } => {
                    Some(Event::Flagged(*rule, *gravity, *at))
                }
                Output::Transcript { item: Item::Order { .. }, conversation, .. } => Some(Event::Ticket(*conversation)),
                Output::Seat { seat, notice } => Turn::of(notice).map(|turn| Event::Seat(*seat, turn)),
                _ => None,
            });
        }
        self.pending[first..].reverse();
        if self.pending.is_empty() {
            return;
        }
        let batch = Batch { tenant, events: std::mem::take(&mut self.pending) };
        let events = batch.events.len() as u64;
        if self.inner.sender.try_send(batch).is_err() {
            self.inner.missed.fetch_add(events, Ordering::Relaxed);
        }
    }
}

/// A customer who falls silent with an agent counts like one who leaves. The contact's last item names that agent.
fn counted(record: &ContactRecord, before: &[Output]) -> ContactRecord {
    let agent = |output: &Output| match *output {
        Output::Transcript { conversation, seat, item: Item::Ended { .. }, .. } if conversation == record.conversation => {
            Some(seat)
        }
        _ => None,
    };
    let fell_silent = record.exit == Exit::TimedOut && before.iter().rev().find_map(agent).is_some_and(|seat| !seat.is_none());
    ContactRecord { exit: if fell_silent { Exit::CustomerLeft } else { record.exit }, ..*record }
}

impl Tallies {
    /// Empty ones; their queue is registered in `gauges`.
    pub(crate) fn new(gauges: &Gauges) -> Self {
        let (sender, receiver) = gauges.channel("tally_batches", BATCHES_MAX);
        let receiver = Mutex::new(Some(receiver));
        Self { inner: Arc::new(Inner { tallies: DashMap::new(), sender, receiver, missed: AtomicU64::new(0) }) }
    }

    /// The end that the egress feeds.
    pub(crate) fn feed(&self) -> Feed {
        Feed { inner: Arc::clone(&self.inner), pending: Vec::new() }
    }

    /// Counts from now on, on the current runtime.
    pub(crate) fn start(&self, tenants: Vec<TenantId>, desk_of: DeskOf, log_time: LogTime) {
        if let Some(receiver) = self.inner.receiver.lock().take() {
            tokio::spawn(keep(Arc::downgrade(&self.inner), receiver, tenants, desk_of, log_time));
        }
    }

    /// Learns what the rules of a tenant's review are called.
    pub(crate) fn name_rules(&self, tenant: TenantId, names: impl IntoIterator<Item = String>) {
        self.inner.tally(tenant).lock().name_rules(names);
    }

    /// Forgets tenants that have left the shard. The history has their counts if they return.
    pub(crate) fn forget(&self, is_gone: impl Fn(TenantId) -> bool) {
        self.inner.tallies.retain(|tenant, _| !is_gone(*tenant));
    }

    /// Takes over what the history counted before this process started.
    pub async fn restore(&self, tenant: TenantId, earlier: Earlier) {
        let _stopped = self.inner.sender.send(Batch { tenant, events: vec![Event::Restore(Box::new(earlier))] }).await;
    }

    /// Replaces a tenant's recent history by that of outputs which were decided before this process started.
    pub fn recall(&self, tenant: TenantId, outputs: &[(Timestamp, Output)]) {
        let mut recent = recent::Recent::default();
        for (at, output) in outputs {
            if let Output::Contact(record) = output {
                recent.left(record);
            } else if let Some(change) = Change::of(output) {
                recent.change(change, *at);
            }
        }
        self.inner.tally(tenant).lock().recent = recent;
    }

    /// Looks at a tenant's counts.
    pub fn read<R>(&self, tenant: TenantId, look: impl FnOnce(&mut Tally) -> R) -> Option<R> {
        let tally = Arc::clone(self.inner.tallies.get(&tenant)?.value());
        let seen = look(&mut tally.lock());
        Some(seen)
    }

    /// Events that did not fit and are in no count.
    pub fn missed(&self) -> u64 {
        self.inner.missed.load(Ordering::Relaxed)
    }
}

/// The keeper: ends when the last [`Tallies`] and [`Feed`] have gone.
async fn keep(inner: Weak<Inner>, mut receiver: mpsc::Receiver<Batch>, tenants: Vec<TenantId>, desk_of: DeskOf, log_time: LogTime) {
    for tenant in tenants {
        aim(&inner, tenant, &desk_of).await;
    }
    while let Some(Batch { tenant, events }) = receiver.recv().await {
        for event in events {
            if matches!(event, Event::Policy) {
                aim(&inner, tenant, &desk_of).await;
                continue;
            }
            let Some(tally) = inner.upgrade().map(|inner| inner.tally(tenant)) else { return };
            match event {
                Event::Left(record) => {
                    // It may be a mailbox that is newer than the policy.
                    let is_new = tally.lock().note_account(record.account);
                    if is_new {
                        aim(&inner, tenant, &desk_of).await;
                    }
                    tally.lock().left(&record);
                }
                Event::Ticket(conversation) => _ = tally.lock().tickets.insert(conversation),
                Event::WrappedUp(code) => tally.lock().wrapped_up(code),
                Event::Flagged(rule, gravity, at) => tally.lock().flagged(rule, gravity, at),
                Event::Seat(seat, turn) => tally.lock().turned(seat, turn, log_time()),
                Event::Recent(change, at) => tally.lock().recent.change(change, at.unwrap_or_else(&log_time)),
                Event::Restore(earlier) => tally.lock().restore(*earlier),
                Event::Policy => {}
            }
        }
    }
}

/// Reads the targets of a tenant; what cannot be read leaves them as they are.
async fn aim(inner: &Weak<Inner>, tenant: TenantId, desk_of: &DeskOf) {
    if let Some((desk, mail, tickets)) = desk_of(tenant).await
        && let Some(inner) = inner.upgrade()
    {
        let tally = inner.tally(tenant);
        let mut tally = tally.lock();
        tally.aim(desk);
        tally.mail = mail;
        tally.tickets.extend(tickets);
    }
}

impl Inner {
    fn tally(&self, tenant: TenantId) -> Arc<Mutex<Tally>> {
        Arc::clone(self.tallies.entry(tenant).or_default().value())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;

    #[tokio::test]
    async fn the_feed_never_waits_and_what_did_not_fit_is_said() {
        let gauges = Gauges::new();
        let tallies = Tallies::new(&gauges);
        let mut feed = tallies.feed();
        for _ in 0..BATCHES_MAX + 10 {
            feed.wrapped_up(ReasonName::of("sold"));
            feed.outputs(TenantId(1), &[]);
        }
        assert_eq!(tallies.missed(), 10);
        let receiver = tallies.inner.receiver.lock().take().expect("not started yet");
        let keeper = tokio::spawn(keep(
            Arc::downgrade(&tallies.inner),
            receiver,
            Vec::new(),
            Box::new(|_| Box::pin(ready(None))),
            Box::new(|| Timestamp(0)),
        ));
        let counted = || tallies.read(TenantId(1), |tally| tally.codes().map(|(_, count)| count).sum::<u64>()).unwrap_or(0);
        while counted() < BATCHES_MAX as u64 {
            tokio::task::yield_now().await;
        }
        drop((feed, tallies));
        keeper.await.expect("the keeper ends with the last of them");
    }
}
