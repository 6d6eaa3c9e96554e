//! The calling end of one link: its unanswered calls, its watches, and whether its host should be given work.

use crate::channel::Sender;
use crate::protocol::{BUSY, CALLS_MAX, Call, Reply, Up};
use crate::watchers::Watcher;
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ShardId, TenantId};
use tokio::sync::oneshot;
use tokio::time::Instant;

pub(crate) struct Peer {
    pub(crate) shard: ShardId,
    pub(crate) sender: Sender,
    /// Raised to have the host catch up before the next read. It begins at 1, because another node may have shown more.
    pub(crate) barrier: AtomicU64,
    is_ready: AtomicBool,
    ended: OnceLock<Instant>,
    last_id: AtomicU64,
    calls: Mutex<HashMap<u64, oneshot::Sender<Reply>>>,
    watchers: Mutex<HashMap<u64, Weak<Watcher>>>,
}

impl Peer {
    pub(crate) fn new(shard: ShardId, sender: Sender) -> Self {
        let (ended, last_id, calls, watchers) = Default::default();
        Self { shard, sender, barrier: AtomicU64::new(1), is_ready: AtomicBool::new(true), ended, last_id, calls, watchers }
    }

    pub(crate) fn ended_at(&self) -> Option<Instant> {
        self.ended.get().copied()
    }

    pub(crate) fn is_open(&self) -> bool {
        self.ended.get().is_none()
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.is_open() && self.is_ready.load(Ordering::Acquire)
    }

    pub(crate) fn set_ready(&self, is_ready: bool) {
        self.is_ready.store(is_ready, Ordering::Release);
    }

    /// Closes the link, and fails its calls with `Closed`.
    pub(crate) fn end(&self) {
        self.ended.get_or_init(Instant::now);
        self.sender.close();
        drop(std::mem::take(&mut *self.calls.lock()));
    }

    /// The call leaves whether or not the future is awaited.
    pub(crate) fn call(&self, tenant: TenantId, call: &Call) -> BoxFuture<Reply> {
        let (id, (sender, receiver)) = (self.next_id(), oneshot::channel());
        let mut calls = self.calls.lock();
        if calls.len() >= CALLS_MAX {
            return Box::pin(std::future::ready(Reply::Failed(BUSY)));
        }
        if self.is_open() {
            calls.insert(id, sender);
            drop(calls);
            let barrier = if matches!(call, Call::Transcript(..)) { self.barrier.load(Ordering::Acquire) } else { 0 };
            self.sender.send(&Up::Call { id, tenant, barrier, call: Cow::Borrowed(call) });
        }
        Box::pin(async move { receiver.await.unwrap_or(Reply::Failed(PortError::Closed)) })
    }

    pub(crate) fn answer(&self, id: u64, reply: Reply) {
        let caller = self.calls.lock().remove(&id);
        if let Some(caller) = caller {
            let _gone = caller.send(reply);
        }
    }

    pub(crate) fn unanswered(&self) -> usize {
        self.calls.lock().len()
    }

    /// Gives the watcher an id, under which its events arrive.
    pub(crate) fn add_watcher(&self, watcher: &Arc<Watcher>) -> u64 {
        let id = self.next_id();
        self.watchers.lock().insert(id, Arc::downgrade(watcher));
        id
    }

    pub(crate) fn watcher(&self, id: u64) -> Option<Arc<Watcher>> {
        self.watchers.lock().get(&id)?.upgrade()
    }

    pub(crate) fn remove_watcher(&self, id: u64) {
        self.watchers.lock().remove(&id);
        if self.is_open() {
            self.sender.send(&Up::Unwatch(id));
        }
    }

    pub(crate) fn watched(&self) -> usize {
        self.watchers.lock().len()
    }

    fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, Ordering::Relaxed)
    }
}
