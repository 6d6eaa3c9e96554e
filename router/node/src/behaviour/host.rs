//! [`Host`]: supervises one behaviour's actors during one term as a cell's leader.
//!
//! It owns every mailbox, and wakes an actor for an item that it wants or a timer. A sleeping actor has no task, and after a minute
//! without a timer it has no mailbox either. At its start, the host finds the unfinished work in the tenants' state.

use super::Behaviour;
use super::actor::{Actor, Interruption, Place, id_of, is_too_old};
use crate::actors::dispatch::Outputs;
use crate::node::NodeHandle;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use tidegate_core::tenant::{Unfinished, Walk, unfinished_behaviours};
use tidegate_model::output::{Item, Output};
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, Millis, TenantId, Term, Timestamp};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

/// Actors that run at once. The others wait in turn.
const RUNNING_MAX: usize = 256;
/// Conversations that one query of the tenant looks at.
const WALK_COUNT: u32 = 2_048;
/// New items gather for so long after the last ones, so that those which come together cost one wake-up.
const GATHER: Duration = Duration::from_millis(20);
/// An actor that has slept so long loses what it has cached.
const SLEEP_AFTER: Millis = Millis(60_000);
/// Log time may jump, so it is read at least this often.
const NAP_MAX: Duration = Duration::from_secs(1);
/// The first and the longest pause after an interrupted run.
const RETRY_MIN: Millis = Millis(20);
const RETRY_MAX: Millis = Millis(30_000);

type Key = (TenantId, ConversationId);

struct Mailbox<B> {
    /// `None` while it runs.
    actor: Option<Actor>,
    /// The conversation's clone of the behaviour, while that is kept.
    behaviour: Option<B>,
    /// The first and the last wanted item since the last run began.
    news: Option<(u32, u32)>,
    is_queued: bool,
    /// Its next timer, or the end of its pause.
    wakes_at: Option<Timestamp>,
    failures: u32,
    active_at: Timestamp,
}

type Finished<B> = (Key, Actor, B, Result<(), Interruption>);

pub(super) struct Host<B> {
    node: NodeHandle,
    behaviour: B,
    term: Term,
    /// The cell's tenants, with the time since which the behaviour runs for each.
    tenants: BTreeMap<TenantId, Timestamp>,
    mailboxes: HashMap<Key, Mailbox<B>>,
    queued: VecDeque<Key>,
    wake_ups: BTreeSet<(Timestamp, Key)>,
    running: JoinSet<Finished<B>>,
}

impl<B: Behaviour> Host<B> {
    pub(super) fn new(node: NodeHandle, behaviour: B) -> Self {
        Self {
            term: node.cell().term(),
            node,
            behaviour,
            tenants: BTreeMap::new(),
            mailboxes: HashMap::new(),
            queued: VecDeque::new(),
            wake_ups: BTreeSet::new(),
            running: JoinSet::new(),
        }
    }

    /// Returns when it has lost track of the items, and a new host must look for the work again.
    pub(super) async fn run(mut self) {
        let node = self.node.clone();
        let mut feed = node.live().subscribe();
        let mut read_at = Instant::now();
        let mut swept_at = node.cell().log_time();
        loop {
            let mut moved = std::pin::pin!(node.cell().next_move());
            self.follow_tenants().await;
            loop {
                let now = node.cell().log_time();
                if now.since(swept_at) >= SLEEP_AFTER {
                    self.sweep(now);
                    swept_at = now;
                }
                if Instant::now() >= read_at && !self.read_all(&mut feed, now) {
                    return tracing::warn!(behaviour = B::NAME, "a behaviour fell behind; it is looking for its work again");
                }
                self.start_due(now);
                let due_in = self.wake_ups.first().map(|(at, _)| Duration::from_millis(at.since(now).0).min(NAP_MAX));
                let nap = due_in.unwrap_or(Duration::from_millis(SLEEP_AFTER.0));
                let is_gathering = Instant::now() < read_at;
                tokio::select! {
                    is_open = &mut moved => if is_open { break } else { return },
                    Some(finished) = self.running.join_next() => match finished {
                        Ok(finished) => self.finish(finished),
                        Err(error) => {
                            tracing::error!(behaviour = B::NAME, %error, "a behaviour's actor was lost; restarting all of them");
                            return sleep(NAP_MAX).await;
                        }
                    },
                    () = sleep_until(read_at), if is_gathering => {}
                    outputs = feed.recv(), if !is_gathering => {
                        let now = node.cell().log_time();
                        if outputs.map(|outputs| self.read(&outputs, now)).is_err() || !self.read_all(&mut feed, now) {
                            return sleep(GATHER).await;
                        }
                        read_at = Instant::now() + GATHER;
                    }
                    () = sleep(nap) => {}
                }
            }
        }
    }

    /// Forgets the tenants that have left the cell, and looks for the work of new ones.
    async fn follow_tenants(&mut self) {
        let here = self.node.cell().tenants();
        let count = self.tenants.len();
        self.tenants.retain(|tenant, _| here.binary_search(tenant).is_ok());
        if self.tenants.len() < count {
            self.mailboxes.retain(|(tenant, _), mailbox| self.tenants.contains_key(tenant) || mailbox.actor.is_none());
        }
        let since = self.node.cell().log_time();
        for tenant in here {
            if self.tenants.contains_key(&tenant) {
                continue;
            }
            self.tenants.insert(tenant, since);
            let mut next = Some(Walk::InMemory(0));
            while let Some(from) = next {
                let walk =
                    self.node.cell().query(tenant, move |machine| unfinished_behaviours(machine, id_of::<B>(), from, WALK_COUNT));
                match walk.await {
                    Ok((found, rest)) => {
                        found.into_iter().for_each(|work| self.resume(tenant, work));
                        next = rest;
                    }
                    Err(PortError::Busy { retry_after }) => sleep(Duration::from_millis(retry_after.0)).await,
                    // It is not created yet, or has gone again.
                    Err(_) => break,
                }
            }
        }
    }

    fn wants(&self, tenant: TenantId, item: &Item) -> bool {
        // The actor asks again, and reports the panic.
        catch_unwind(AssertUnwindSafe(|| self.behaviour.wants(tenant, item))).unwrap_or(true)
    }

    fn resume(&mut self, tenant: TenantId, Unfinished { conversation, newest, progress }: Unfinished) {
        let key = (tenant, conversation);
        let now = self.node.cell().log_time();
        let outline = self.node.cell().transcripts().outline(tenant, conversation);
        let unseen = &outline[outline.partition_point(|(n, ..)| *n <= progress.cursor)..];
        // After a move between shards, the older items are only in the history.
        let is_indexed = unseen.first().map_or(newest.0 <= progress.cursor, |(n, ..)| *n == progress.cursor + 1);
        let first = if is_indexed || is_too_old::<B>(newest.1, now) {
            unseen.iter().find(|(_, at, item)| !is_too_old::<B>(*at, now) && self.wants(tenant, item)).map(|(n, ..)| *n)
        } else {
            Some(progress.cursor + 1)
        };
        if self.mailboxes.contains_key(&key) || (first.is_none() && progress.timers.is_empty()) {
            return;
        }
        let wakes_at = if first.is_some() { Some(now) } else { progress.timers.values().min().copied() };
        let seen = first.map_or(progress.cursor, |first| first - 1);
        let mut mailbox = Mailbox::new(Actor { seen, timers: progress.timers, is_in_doubt: false }, now);
        mailbox.news = first.map(|first| (first, first));
        self.mailboxes.insert(key, mailbox);
        self.set_wake_up(key, wakes_at);
    }

    /// Returns whether no output was missed.
    fn read_all(&mut self, feed: &mut Receiver<Outputs>, now: Timestamp) -> bool {
        loop {
            match feed.try_recv() {
                Ok(outputs) => self.read(&outputs, now),
                Err(error) => return matches!(error, TryRecvError::Empty),
            }
        }
    }

    fn read(&mut self, (tenant, outputs): &Outputs, now: Timestamp) {
        let is_known = self.tenants.contains_key(tenant);
        // The items of a tenant that has just come are found with its other work.
        for output in outputs.iter().filter(|_| is_known) {
            let Output::Transcript { conversation, n, item, .. } = output else { continue };
            let key = (*tenant, *conversation);
            // A conversation whose transcript is gone begins again at 1, while its timers go on.
            if *n == 1
                && let Some(Mailbox { actor: Some(actor), .. }) = self.mailboxes.get_mut(&key)
            {
                actor.seen = 0;
            }
            if !self.wants(*tenant, item) {
                continue;
            }
            let mailbox = self.mailboxes.entry(key).or_insert_with(|| Mailbox::new(Actor { seen: n - 1, ..Actor::default() }, now));
            mailbox.news = Some((mailbox.news.map_or(*n, |(first, _)| first.min(*n)), *n));
            if mailbox.failures == 0 {
                self.queue(key);
            }
        }
    }

    fn queue(&mut self, key: Key) {
        if let Some(mailbox) = self.mailboxes.get_mut(&key).filter(|mailbox| mailbox.actor.is_some() && !mailbox.is_queued) {
            mailbox.is_queued = true;
            self.queued.push_back(key);
        }
    }

    fn set_wake_up(&mut self, key: Key, at: Option<Timestamp>) {
        let Some(mailbox) = self.mailboxes.get_mut(&key) else { return };
        if let Some(before) = std::mem::replace(&mut mailbox.wakes_at, at) {
            self.wake_ups.remove(&(before, key));
        }
        self.wake_ups.extend(at.map(|at| (at, key)));
    }

    fn start_due(&mut self, now: Timestamp) {
        while let Some((_, key)) = self.wake_ups.first().copied().filter(|(at, _)| *at <= now) {
            self.wake_ups.pop_first();
            self.queue(key);
        }
        while self.running.len() < RUNNING_MAX
            && let Some(key) = self.queued.pop_front()
        {
            let Some(mailbox) = self.mailboxes.get_mut(&key) else { continue };
            mailbox.is_queued = false;
            let Some(mut actor) = mailbox.actor.take() else { continue };
            // The items before the news are unwanted, unless a run was interrupted among them.
            if let Some((first, _)) = mailbox.news.take().filter(|_| !actor.is_in_doubt) {
                actor.seen = actor.seen.max(first - 1);
            }
            let mut behaviour = mailbox.behaviour.take().unwrap_or_else(|| self.behaviour.clone());
            let (tenant, conversation) = key;
            let since = self.tenants.get(&tenant).copied().unwrap_or(now);
            let place = Place { node: self.node.clone(), term: self.term, tenant, conversation, since };
            self.running.spawn(async move {
                let result = actor.run(&mut behaviour, &place).await;
                (key, actor, behaviour, result)
            });
        }
    }

    fn finish(&mut self, (key, mut actor, behaviour, result): Finished<B>) {
        if !self.tenants.contains_key(&key.0) {
            self.mailboxes.remove(&key);
        }
        let Some(mailbox) = self.mailboxes.get_mut(&key) else { return };
        let now = self.node.cell().log_time();
        let wakes_at = match result {
            Ok(()) => {
                mailbox.failures = 0;
                mailbox.behaviour = Some(behaviour);
                mailbox.news = mailbox.news.filter(|(_, last)| *last > actor.seen);
                if mailbox.news.is_some() { Some(now) } else { actor.timers.values().min().copied() }
            }
            Err(error) => {
                // A conflict or a change of leader is routine, unless it lasts.
                if matches!(error, Interruption::Failed(_)) || mailbox.failures >= 8 {
                    let conversation = format!("{:032x}", key.1.0);
                    tracing::warn!(behaviour = B::NAME, tenant = key.0.0, conversation, %error, "a step will be repeated");
                }
                let pause = Millis(RETRY_MIN.0 << mailbox.failures.min(16)).min(RETRY_MAX);
                mailbox.failures = mailbox.failures.saturating_add(1);
                actor.is_in_doubt = true;
                Some(now + pause)
            }
        };
        mailbox.actor = Some(actor);
        mailbox.active_at = now;
        self.set_wake_up(key, wakes_at);
    }

    fn sweep(&mut self, now: Timestamp) {
        self.mailboxes.retain(|_, mailbox| {
            if mailbox.actor.is_none() || mailbox.is_queued || now.since(mailbox.active_at) < SLEEP_AFTER {
                return true;
            }
            mailbox.behaviour = None;
            mailbox.wakes_at.is_some()
        });
    }
}

impl<B> Mailbox<B> {
    fn new(actor: Actor, now: Timestamp) -> Self {
        Self { actor: Some(actor), behaviour: None, news: None, is_queued: false, wakes_at: None, failures: 0, active_at: now }
    }
}
