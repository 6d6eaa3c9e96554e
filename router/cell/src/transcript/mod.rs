//! The transcript index: numbered items of a conversation found again, bodies read from the log.
//!
//! The machine numbers the items of a conversation from 1 without a gap; the index keeps of each item what it is, when it
//! was, and, for messages, where in the log its body stands: about eight bytes an item (`thread`). Bodies come from a
//! bounded tail of recent entries in memory (`tail`), else from the log. The index is a view: it is written by the egress
//! alone, in log order, and rebuilt at a restart from the last snapshot and the entries behind it. Of a tenant that has moved
//! it has a part, and reads the rest where that stands (`former`).
//!
//! Drive it: `Transcripts::add` from the egress, [`Transcripts::read`] from any thread (it may read the disk). It refuses to
//! know who may read a transcript: that is the ports' matter.

mod eviction;
pub(crate) mod former;
pub(crate) mod tail;
pub(crate) mod thread;

pub(crate) use eviction::CONVERSATIONS_KEPT;

use crate::ports::{LogError, LogFiles, Sealer};
use crate::primitive::{Arc, PoisonError, RwLock};
use former::{Former, joined};
use std::cell::Cell;
use std::collections::{BTreeSet, HashMap};
use tail::Tail;
use thread::{ELSEWHERE, Thread};
use tidegate_model::behaviour::Step;
use tidegate_model::file::{FileFacts, FileHash, FileRef};
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Item, Output};
use tidegate_model::port::{ERASED, TranscriptItem};
use tidegate_model::task::Task;
use tidegate_model::{ConversationId, TenantId, Timestamp, behaviour, codec};

/// Shards: a table that grows moves one of them at a time.
const SHARDS: usize = 64;
/// Items that one read returns at most.
pub const READ_MAX: usize = 1_000;
/// Bytes of bodies that [`Transcripts::recent`] opens at most.
const RECENT_BYTES_MAX: usize = 64 << 10;
/// A body that the log no longer keeps (or cannot give any more) reads as empty; a body is never empty otherwise by the ports.
const GONE: &[u8] = b"";

/// One transcript item as the machine gave it, with the place of its body.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Added {
    pub conversation: ConversationId,
    pub n: u32,
    pub at: Timestamp,
    pub item: Item,
    /// Position of the entry that gave the item.
    pub entry: u64,
    /// Position of the entry that holds the body, for messages.
    pub body: Option<u64>,
}

/// All transcripts of one cell.
pub struct Transcripts {
    shards: Vec<RwLock<HashMap<(u32, u128), Thread>>>,
    tail: Tail,
    /// The log's files; none once the cell has ended, so that nobody who still holds a handle keeps the directory.
    files: RwLock<Option<Arc<dyn LogFiles>>>,
    /// Who opens bodies that were sealed before they were logged.
    sealer: Option<Arc<dyn Sealer>>,
    former: Former,
}

/// What a snapshot of the index could not be read for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the snapshot's transcript index is truncated or inconsistent at byte {at}")]
pub struct IndexError {
    /// Where.
    pub at: usize,
}

/// How much the index holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct TranscriptSize {
    /// Conversations.
    pub conversations: u64,
    /// Bytes of items, without the tables' own.
    pub bytes: u64,
}

impl Transcripts {
    pub(crate) fn new(tail_bytes: usize, files: Arc<dyn LogFiles>, sealer: Option<Arc<dyn Sealer>>) -> Self {
        Self {
            shards: (0..SHARDS).map(|_| RwLock::default()).collect(),
            tail: Tail::new(tail_bytes),
            files: RwLock::new(Some(files)),
            sealer,
            former: Former::default(),
        }
    }

    /// An index to be built beside the cell's own: it knows where bodies stand and cannot read them.
    pub(crate) fn detached() -> Self {
        Self {
            shards: (0..SHARDS).map(|_| RwLock::default()).collect(),
            tail: Tail::new(0),
            files: RwLock::new(None),
            sealer: None,
            former: Former::default(),
        }
    }

    pub(crate) fn tail(&self) -> &Tail {
        &self.tail
    }

    fn shard(&self, conversation: ConversationId) -> &RwLock<HashMap<(u32, u128), Thread>> {
        // Conversation ids are hashes already; the top bits are as good as any.
        &self.shards[(conversation.0 >> 122) as usize % SHARDS]
    }

    /// Adds an item. Items of one conversation come in order; number 1 begins its transcript anew (the machine had forgotten
    /// the conversation and numbers it from 1 again).
    pub(crate) fn add(&self, tenant: TenantId, added: &Added) {
        let mut shard = self.shard(added.conversation).write().unwrap_or_else(PoisonError::into_inner);
        shard.entry((tenant.0, added.conversation.0)).or_default().push(added);
    }

    /// Hears what was decided, for whoever seals texts: a seat names a claim, and this says whose it is.
    pub(crate) fn hear(&self, tenant: TenantId, output: &Output) {
        if let Some(sealer) = &self.sealer {
            sealer.hear(tenant, output);
        }
    }

    /// Newest item number of a conversation; 0 when there is none.
    #[must_use]
    pub fn head(&self, tenant: TenantId, conversation: ConversationId) -> u32 {
        let others = self.others(tenant);
        let heads = self.look(&others, (tenant, conversation), |thread| (thread.last_at(), thread.head()));
        heads.map(|(_, head)| head).max().map_or(0, |(_, n)| n)
    }

    /// Items after number `after`, at most `max` (and at most [`READ_MAX`]), oldest first, with bodies; `None` when the index
    /// does not know the conversation. A body that retention has let go reads as empty, one whose key is destroyed as [`ERASED`]. Reads the disk when the tail in
    /// memory does not reach: call it where blocking is allowed. O(items of the conversation) in memory, one read a body.
    ///
    /// # Errors
    /// [`LogError::Damaged`] or [`LogError::Failed`] when a body cannot be read: never a wrong body. [`LogError::Elsewhere`] when one
    /// of them was written before this replica's log begins: another node's has it.
    pub fn read(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Option<Vec<TranscriptItem>>, LogError> {
        self.read_with(tenant, conversation, after, max, Self::body)
    }

    /// As [`Self::read`], when all of it is in memory and short: the caller's thread waits for no disk, and opens
    /// [`RECENT_BYTES_MAX`] at most. Nothing when it must be read in the other way.
    #[must_use]
    pub(crate) fn recent(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Option<Option<Vec<TranscriptItem>>> {
        let left = Cell::new(RECENT_BYTES_MAX);
        let found = self.read_with(tenant, conversation, after, max, |index, position, item| {
            let body = index.tail.body(position, item).ok_or(LogError::NotKept { position })?;
            left.set(left.get().checked_sub(body.len()).ok_or(LogError::NotKept { position })?);
            Ok(body)
        });
        found.ok()
    }

    fn read_with(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
        body_at: impl Fn(&Self, u64, &Item) -> Result<Arc<[u8]>, LogError>,
    ) -> Result<Option<Vec<TranscriptItem>>, LogError> {
        let (others, max) = (self.others(tenant), max.min(READ_MAX));
        let (from, most) = if others.is_empty() { (after, max) } else { (0, usize::MAX) };
        let mut parts = self.look(&others, (tenant, conversation), |thread| thread.after(from, most)).peekable();
        if parts.peek().is_none() {
            return Ok(None);
        }
        let found: Vec<_> = parts.flat_map(|(index, found)| found.into_iter().map(move |found| (index, found))).collect();
        let found = if others.is_empty() { found } else { joined(found) };
        let items = found.into_iter().filter(|(_, found)| found.n > after).take(max).map(|(index, found)| {
            let body = match found.position {
                None => Arc::from(GONE),
                Some(position) => {
                    let body = body_at(index, position, &found.item)?;
                    if self.sealer.as_ref().is_some_and(|sealer| sealer.lacks(tenant, conversation, &found.item, &body)) {
                        return Err(LogError::Elsewhere);
                    }
                    self.opened(tenant, &found.item, body)
                }
            };
            Ok(TranscriptItem { n: found.n, at: found.at, item: found.item, body })
        });
        items.collect::<Result<Vec<_>, LogError>>().map(Some)
    }

    /// The number and time of each item that the index has of a conversation. It reads no body. O(items).
    pub fn outline(&self, tenant: TenantId, conversation: ConversationId) -> Vec<(u32, tidegate_model::Timestamp, Item)> {
        let others = self.others(tenant);
        let parts = self.look(&others, (tenant, conversation), |thread| thread.after(0, usize::MAX));
        let found: Vec<_> = parts.flat_map(|(index, found)| found.into_iter().map(move |found| (index, found))).collect();
        let found = if others.is_empty() { found } else { joined(found) };
        found.into_iter().map(|(_, found)| (found.n, found.at, found.item)).collect()
    }

    /// The newest file of this address in a conversation's transcript. One read a file of the conversation, at most.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn file(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> Result<Option<FileFacts>, LogError> {
        let others = self.others(tenant);
        let mut parts: Vec<_> = self.look(&others, (tenant, conversation), |thread| (thread.last_at(), thread.files())).collect();
        parts.sort_by_key(|(_, (at, _))| *at);
        for (index, (_, positions)) in parts.into_iter().rev() {
            for position in positions.into_iter().rev() {
                let body = self.opened(tenant, &Item::FileFromCustomer, index.body(position, &Item::FileFromCustomer)?);
                if let Ok(file) = FileRef::decode(&body, 0)
                    && file.hash == hash
                {
                    return Ok(Some(file.facts()));
                }
            }
        }
        Ok(None)
    }

    /// Every file that this cell's items name of the tenants that are wanted, but those of people who were erased. One read a file.
    ///
    /// # Errors
    /// As [`Self::read`]: a set with a hole is not given.
    pub fn files(&self, is_wanted: impl Fn(TenantId) -> bool) -> Result<BTreeSet<(TenantId, ConversationId, FileHash)>, LogError> {
        let mut found = BTreeSet::new();
        for shard in &self.shards {
            let places: Vec<_> = {
                let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
                let wanted = shard.iter().filter(|((tenant, _), _)| is_wanted(TenantId(*tenant)));
                let files = wanted.map(|(place, thread)| (*place, thread.files()));
                files.filter(|(_, files)| !files.is_empty()).collect()
            };
            for ((tenant, conversation), positions) in places {
                for position in positions {
                    let body = self.body(position, &Item::FileFromCustomer)?;
                    if *self.opened(TenantId(tenant), &Item::FileFromCustomer, Arc::clone(&body)) == *ERASED {
                        continue;
                    }
                    let hash = FileRef::decode(&body, 0).map(|file| file.hash);
                    found.extend(hash.map(|hash| (TenantId(tenant), ConversationId(conversation), hash)));
                }
            }
        }
        Ok(found)
    }

    /// The conversations that this cell has items of. O(conversations).
    pub fn conversations(&self) -> Vec<(TenantId, ConversationId)> {
        let mut found = Vec::new();
        for shard in &self.shards {
            let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
            found.extend(shard.keys().map(|(tenant, conversation)| (TenantId(*tenant), ConversationId(*conversation))));
        }
        found
    }

    /// This cell's items of a conversation. In place of its body each has the whole log entry, or nothing if that is not kept here.
    ///
    /// # Errors
    /// An entry is damaged, or the cell has stopped.
    pub fn entries(&self, tenant: TenantId, conversation: ConversationId) -> Result<Vec<TranscriptItem>, LogError> {
        let found: Vec<_> =
            self.look(&[], (tenant, conversation), |thread| thread.after(0, usize::MAX)).flat_map(|(_, all)| all).collect();
        let files = self.files.read().unwrap_or_else(PoisonError::into_inner);
        let files = files.as_ref().ok_or_else(|| LogError::Failed { what: "the cell has stopped".to_owned() })?;
        let item = |found: thread::Found| {
            let body = match found.position.filter(|position| *position != ELSEWHERE).map(|position| files.read(position)) {
                None | Some(Err(LogError::NotKept { .. })) => Arc::from(GONE),
                Some(entry) => entry?.into(),
            };
            Ok(TranscriptItem { n: found.n, at: found.at, item: found.item, body })
        };
        found.into_iter().map(item).collect()
    }

    fn opened(&self, tenant: TenantId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        match &self.sealer {
            Some(sealer) => sealer.open(tenant, item, body),
            None => body,
        }
    }

    fn body(&self, position: u64, item: &Item) -> Result<Arc<[u8]>, LogError> {
        if position == ELSEWHERE {
            return Err(LogError::Elsewhere);
        }
        if let Some(body) = self.tail.body(position, item) {
            return Ok(body);
        }
        let files = self.files.read().unwrap_or_else(PoisonError::into_inner);
        let Some(files) = &*files else {
            return Err(LogError::Failed { what: "the cell has stopped".to_owned() });
        };
        match files.read(position) {
            Ok(entry) => Ok(Arc::from(body_of(&entry, item))),
            Err(LogError::NotKept { .. }) => Ok(Arc::from(GONE)),
            Err(error) => Err(error),
        }
    }

    /// Lets go of the log's files, after the reads that are under way.
    pub(crate) fn close(&self) {
        self.files.write().unwrap_or_else(PoisonError::into_inner).take();
    }

    /// Forgets items whose bodies the log no longer keeps, and conversations of which nothing is left.
    pub(crate) fn forget_before(&self, position: u64) {
        for shard in &self.shards {
            let mut shard = shard.write().unwrap_or_else(PoisonError::into_inner);
            shard.retain(|_, thread| thread.touched() >= position);
        }
    }

    /// How much is held. O(conversations).
    #[must_use]
    pub fn size(&self) -> TranscriptSize {
        let mut size = TranscriptSize::default();
        for shard in &self.shards {
            let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
            size.conversations += shard.len() as u64;
            size.bytes += shard.values().map(|thread| thread.bytes() as u64).sum::<u64>();
        }
        size
    }

    /// Writes the whole index, each shard in order of its keys: the same items give the same bytes.
    pub(crate) fn snapshot(&self, out: &mut Vec<u8>) {
        for shard in &self.shards {
            let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
            out.extend_from_slice(&(shard.len() as u64).to_le_bytes());
            let mut threads: Vec<_> = shard.iter().collect();
            threads.sort_unstable_by_key(|(key, _)| **key);
            for ((tenant, conversation), thread) in threads {
                out.extend_from_slice(&tenant.to_le_bytes());
                out.extend_from_slice(&conversation.to_le_bytes());
                thread.encode(out);
            }
        }
    }

    /// Replaces every position in the log by the one that `place` gives.
    pub(crate) fn relocate(&self, place: &mut dyn FnMut(u64) -> u64) {
        for shard in &self.shards {
            for thread in shard.write().unwrap_or_else(PoisonError::into_inner).values_mut() {
                *thread = thread.relocated(place(thread.touched()), place);
            }
        }
    }

    pub(crate) fn clear(&self) {
        for shard in &self.shards {
            shard.write().unwrap_or_else(PoisonError::into_inner).clear();
        }
    }

    /// Reads an index that [`Self::snapshot`] wrote, on top of an empty one. One that another node wrote names places in its log:
    /// then `elsewhere` is the newest place here, and bodies are asked for there.
    pub(crate) fn restore(&self, bytes: &[u8], elsewhere: Option<u64>) -> Result<(), IndexError> {
        let mut at = 0;
        for _ in 0..SHARDS {
            let count = u64::from_le_bytes(thread::take(bytes, &mut at)?);
            for _ in 0..count {
                let tenant = u32::from_le_bytes(thread::take(bytes, &mut at)?);
                let conversation = u128::from_le_bytes(thread::take(bytes, &mut at)?);
                let mut thread = Thread::decode(bytes, &mut at)?;
                if let Some(here) = elsewhere {
                    thread = thread.elsewhere(here);
                }
                let shard = self.shard(ConversationId(conversation));
                shard.write().unwrap_or_else(PoisonError::into_inner).insert((tenant, conversation), thread);
            }
        }
        if at == bytes.len() { Ok(()) } else { Err(IndexError { at }) }
    }
}

/// An item's body in its entry: a message's text, or what is said of a file. An e-mail has both, and a behaviour's step has several.
pub fn body_of<'a>(entry: &'a [u8], item: &Item) -> &'a [u8] {
    match codec::decode(entry).map(|entry| entry.input) {
        Ok(input @ Input::Inbound(Inbound { act: InboundAct::Step(_), .. })) => {
            let mut inputs = Step::of(&input).into_iter().flat_map(|step| step.inputs());
            inputs.find_map(|input| behaviour::text_of(&input.act).filter(|(made, _)| made == item)).map_or(GONE, |(_, text)| text)
        }
        Ok(
            Input::Inbound(Inbound { act: InboundAct::Mail { mail, .. }, .. })
            | Input::Seat(SeatInput { act: SeatAct::SendMail { mail, .. } | SeatAct::ForwardMail { mail, .. }, .. }),
        ) => {
            if item.is_file() {
                mail.file
            } else {
                mail.text
            }
        }
        Ok(Input::Inbound(Inbound { act: InboundAct::Call(call), .. })) => call.text,
        // A file's facts are the end of its entry, behind the account and the number of a customer's.
        Ok(Input::Inbound(Inbound { act: InboundAct::File { .. } | InboundAct::Recording { .. }, .. })) => {
            entry.get(codec::HEAD_BYTES + 8..).unwrap_or(GONE)
        }
        Ok(Input::Seat(SeatInput { act: SeatAct::SendFile { .. }, .. })) => entry.get(codec::HEAD_BYTES..).unwrap_or(GONE),
        Ok(
            Input::Inbound(Inbound {
                act:
                    InboundAct::Message { body }
                    | InboundAct::LateMessage { body, .. }
                    | InboundAct::Reply { body, .. }
                    | InboundAct::Explain { body, .. }
                    | InboundAct::Annotate { body, .. }
                    | InboundAct::Task(Task { body, .. })
                    | InboundAct::Address { address: body },
                ..
            })
            | Input::Seat(SeatInput {
                act:
                    SeatAct::Send { body, .. }
                    | SeatAct::Whisper { body, .. }
                    | SeatAct::HandOverWithMessage { body, .. }
                    | SeatAct::Order { note: body, .. },
                ..
            }),
        ) => body,
        _ => GONE,
    }
}

impl std::fmt::Debug for Transcripts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Transcripts").field("size", &self.size()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::{AccountId, ContactId, CustomerId, EventId};

    const TENANT: TenantId = TenantId(1);
    const CONVERSATION: ConversationId = ConversationId(2);

    fn entry(bytes: usize) -> Vec<u8> {
        let act = InboundAct::Message { body: &vec![b'x'; bytes] };
        let (account, event, customer) = (AccountId(1), EventId(3), CustomerId::NONE);
        let inbound = Inbound { account, conversation: CONVERSATION, event, customer, known_n: 0, act };
        let mut out = Vec::new();
        codec::encode(&mut out, TENANT, &Input::Inbound(inbound));
        out
    }

    #[test]
    fn what_was_written_a_moment_ago_is_read_without_a_disk_and_nothing_else_is() {
        let transcripts = Transcripts { tail: Tail::new(1 << 20), ..Transcripts::detached() };
        let bodies = [None, Some(10), Some(20), Some(30), Some(40)];
        for (n, body) in (1..).zip(bodies) {
            let item = if body.is_some() { Item::FromCustomer } else { Item::Began { contact: ContactId(1) } };
            transcripts.add(TENANT, &Added { conversation: CONVERSATION, n, at: Timestamp(5), item, entry: 10, body });
        }
        // The body at 40 has left the tail.
        transcripts.tail.add([(10, entry(5)), (20, entry(40 << 10)), (30, entry(40 << 10))].into_iter());
        let recent = |after, max| transcripts.recent(TENANT, CONVERSATION, after, max);
        let lengths = |found: Option<Option<Vec<TranscriptItem>>>| {
            found.map(|items| items.unwrap_or_default().iter().map(|item| item.body.len()).collect::<Vec<_>>())
        };
        assert_eq!(recent(0, 3), transcripts.read(TENANT, CONVERSATION, 0, 3).ok());
        assert_eq!(lengths(recent(0, 3)), Some(vec![0, 5, 40 << 10]));
        assert_eq!(lengths(recent(3, 1)), Some(vec![40 << 10]));
        assert_eq!(recent(0, 4), None, "too long for the caller's thread");
        assert_eq!(recent(4, 1), None, "on the disk");
        let nowhere = transcripts.recent(TENANT, ConversationId(9), 0, 1);
        assert_eq!(nowhere, Some(None), "no disk knows better");
    }
}
