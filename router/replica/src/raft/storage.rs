//! The engine's port to the log: entries and votes on their way in and out.
//!
//! Appending returns at once and answers when the journal's sync has returned; a vote is awaited. What is not in memory any more is
//! read where waiting is allowed. It refuses to decide anything.

use super::replica::{Hands, durable};
use super::types::{self, Bid, Types};
use crate::Runtime;
use crate::log::Shard;
use crate::log::entry::{Entry, Reign};
use crate::log::shard::Look;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{LogId, OptionalSend, RaftLogReader, RaftTypeConfig};
use std::fmt::Debug;
use std::io;
use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds, RangeInclusive};
use std::sync::Arc;

/// A cell's log as the engine sees it; clones are the same.
pub struct Storage<R> {
    shard: Arc<Shard>,
    hands: Hands,
    message_bytes: usize,
    runtime: PhantomData<fn() -> R>,
}

impl<R> Clone for Storage<R> {
    fn clone(&self) -> Self {
        Self { shard: Arc::clone(&self.shard), hands: self.hands, message_bytes: self.message_bytes, runtime: PhantomData }
    }
}

impl<R: Runtime> Storage<R> {
    /// `message_bytes`: how much is sent to a peer at once.
    pub fn new(shard: Arc<Shard>, hands: Hands, message_bytes: usize) -> Self {
        Self { shard, hands, message_bytes, runtime: PhantomData }
    }

    /// Entries `from..=to`, at most about so many bytes of them.
    async fn read(&self, from: u64, to: u64, bytes: usize) -> io::Result<Vec<Arc<Entry>>> {
        match self.shard.look(from, to, bytes) {
            Look::Here(entries) => Ok(entries),
            Look::Gone => Ok(Vec::new()),
            Look::Fetch(plan) => {
                let shard = Arc::clone(&self.shard);
                let entries = self.hands.run::<R, _>(move || shard.fetch(&plan)).await?;
                if let Err(error) = &entries
                    && error.kind() == io::ErrorKind::InvalidData
                {
                    self.shard.set_hurt(error.to_string());
                }
                entries
            }
        }
    }
}

impl<R: Runtime> RaftLogReader<Types<R>> for Storage<R> {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> io::Result<Vec<<Types<R> as RaftTypeConfig>::Entry>>
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        // The engine counts from 0, and its ranges end before their end.
        let mut from = match range.start_bound() {
            Bound::Included(from) => from + 1,
            Bound::Excluded(from) => from + 2,
            Bound::Unbounded => 1,
        };
        let last = self.shard.last().map_or(0, |last| last.index);
        let to = match range.end_bound() {
            Bound::Included(to) => to + 1,
            Bound::Excluded(to) => *to,
            Bound::Unbounded => last,
        };
        let to = to.min(last);
        from = from.max(self.shard.start() + 1);
        let mut all = Vec::new();
        while from <= to {
            let entries = self.read(from, to, usize::MAX).await?;
            let Some(newest) = entries.last() else { break };
            from = newest.stamp.index + 1;
            all.extend(entries.iter().map(|entry| types::raft_entry::<R>(entry)));
        }
        Ok(all)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<<Types<R> as RaftTypeConfig>::Entry>> {
        let entries = self.read(start + 1, end, self.message_bytes).await?;
        // The engine keeps what a leader may still send, and would ask for missing entries for ever. Only a deposed leader's read can be
        // overtaken, by its successor's snapshot; the engine drops that read's result, and would stop on an error.
        let state = self.shard.state();
        let leads = state.vote.is_some_and(|vote| vote.granted && vote.reign.leader.life == state.life);
        if entries.is_empty() && start < end && leads {
            return Err(io::Error::new(io::ErrorKind::NotFound, format!("log entries {}..={end} are missing", start + 1)));
        }
        Ok(entries.iter().map(|entry| types::raft_entry::<R>(entry)).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<openraft::Vote<Bid>>> {
        Ok(self.shard.state().vote.map(types::raft_vote))
    }

    async fn get_key_log_ids(&mut self, range: RangeInclusive<LogId<Reign>>) -> io::Result<Vec<LogId<Reign>>> {
        let stones = self.shard.milestones(range.start().index + 1, range.end().index + 1);
        Ok(stones.into_iter().map(types::log_id).collect())
    }
}

impl<R: Runtime> RaftLogStorage<Types<R>> for Storage<R> {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types<R>>> {
        let last_purged_log_id = self.shard.state().base.map(types::log_id);
        Ok(LogState { last_purged_log_id, last_log_id: self.shard.last().map(types::log_id) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &openraft::Vote<Bid>) -> io::Result<()> {
        let vote = types::vote(vote);
        durable::<R>(|done| self.shard.vote(vote, done)).await
    }

    async fn save_committed(&mut self, committed: Option<LogId<Reign>>) -> io::Result<()> {
        if let Some(committed) = committed {
            self.shard.commit(types::stamp(&committed));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId<Reign>>> {
        Ok(self.shard.state().committed.map(types::log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types<R>>) -> io::Result<()>
    where
        I: IntoIterator<Item = <Types<R> as RaftTypeConfig>::Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries = entries.into_iter().map(types::entry::<R>).collect();
        let done = |result: Result<(), crate::log::queue::Failure>| {
            callback.io_completed(result.map_err(|failure| io::Error::other(failure.0.to_string())));
        };
        self.shard.append(entries, Box::new(done))
    }

    async fn truncate_after(&mut self, last: Option<LogId<Reign>>) -> io::Result<()> {
        self.shard.cut(last.map_or(0, |last| last.index + 1));
        Ok(())
    }

    async fn purge(&mut self, upto: LogId<Reign>) -> io::Result<()> {
        durable::<R>(|done| self.shard.purge(types::stamp(&upto), None, done)).await
    }
}
