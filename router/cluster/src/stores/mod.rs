//! The depot of a cluster: small objects on a majority of disks before an entry speaks of them, and on all in the end.
//!
//! A leader reads the newest of a majority and writes on a majority, both under its term, which each node checks against its own: so what a
//! majority once had in its hands no later leader overlooks, and an old leader writes nothing any more (Lamport's Paxos, 1998, with the
//! log's terms as ballots). Whoever missed something compares digests with the others, every two seconds and at his start, and takes over
//! what is newer: keys he lacks, graves of those he has. Keys and notes go this way alike; what an object holds is its shelf's matter.

pub(crate) mod documents;
pub(crate) mod files;
mod key_sync;
pub(crate) mod keys;
pub(crate) mod notes;
mod tokens;
pub(crate) mod transfer;
pub(crate) mod webhooks;

use crate::Cluster;
use crate::messages::{packed, unpacked};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use keys::Erasing;
use keys::{SETTLING_MAX, Settling};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_cell::gauge::Gauges;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{CellId, ConversationId, CustomerId, Millis, NodeId, TenantId};
use tidegate_store::keys::{KeyRange, Keys, RangeSummary, keys_after};
use tidegate_store::replicated::{AT_ONCE, BODY_BYTES_MAX, BUCKETS, Name, Object, Shelf, newest};
use tokio::sync::Semaphore;

/// How long another node may take for one answer.
const PATIENCE: Millis = Millis(1_000);
/// How often shelves are compared.
const COMPARE: Duration = Duration::from_secs(2);
/// The same until the first comparison with a majority.
const COMPARE_FIRST: Duration = Duration::from_millis(50);
/// Longest part of a webhook, in bytes: its dead letters, or what is pending.
pub(crate) const HOOK_BYTES_MAX: usize = 2 << 20;
/// Bytes of one answer with buckets, about: a transport takes 8 MiB.
const ANSWER_BYTES: usize = 2 << 20;

/// Which shelf.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Kind {
    /// Keys of threads.
    Keys,
    /// What accounts at providers remember.
    Notes,
    /// Webhooks.
    Hooks,
    /// API tokens.
    Tokens,
    /// Users, canned replies and the like.
    Documents,
}

impl Kind {
    const ALL: [Self; 5] = [Self::Keys, Self::Notes, Self::Hooks, Self::Tokens, Self::Documents];

    const fn body_bytes_max(self) -> usize {
        match self {
            Self::Keys | Self::Notes | Self::Tokens | Self::Documents => BODY_BYTES_MAX,
            Self::Hooks => HOOK_BYTES_MAX,
        }
    }
}

/// One node asks another.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Asked {
    /// The leader of a term reads.
    Newest(Kind, u64, Vec<Name>),
    /// The leader of a term reads everything of an owner.
    Owned(Kind, u64, TenantId, u64),
    /// The leader of a term writes.
    Keep(Kind, u64, Vec<Object>),
    /// Somebody looks for what he lacks.
    Look(Kind, Vec<Name>),
    /// Somebody compares.
    Digests(Kind),
    /// Somebody takes over what differs. Keys go by `KeyRanges`.
    Buckets(Kind, Vec<usize>),
    /// Whoever leads erases a customer, or who speaks in a conversation; again, when an answer was lost.
    Erase(TenantId, CustomerId, ConversationId, bool),
    /// Whoever leads settles the key of a thread, for somebody who has a file of it.
    Lend(TenantId, ConversationId),
    /// Something about files.
    File(files::Asked),
    /// Anybody tells of tokens: theirs are joined, whoever leads.
    Tell(Vec<Object>),
    /// As `Lend`, for whoever leads the cell that the tenant has moved to; with the customer, when he is known.
    Settle(TenantId, ConversationId, CustomerId),
    /// The leader destroys the keys of these conversations, except those in use.
    Expire(TenantId, Vec<ConversationId>),
    /// The leader of a term is about to expire these keys: stop sealing under them, and name those in use.
    Retire(u64, Vec<Name>),
    /// Describe the keys in these ranges.
    KeyRanges(Vec<KeyRange>),
    /// Keep this document, if it is newer.
    Share(Object),
    /// The objects of a tenant whose names follow this one.
    List(Kind, TenantId, Option<u128>),
    /// The leader of a cell, which need not be this one, writes in a term for a tenant that changes shard.
    Put(Kind, CellId, u64, Vec<Object>),
    /// As `Erase`, for one conversation and no other of its customer.
    EraseAlone(TenantId, ConversationId, bool),
}

/// What it is answered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Told {
    Objects(Vec<Object>),
    /// Of so many of the buckets that were asked for.
    Buckets(usize, Vec<Object>),
    Kept,
    Digests(Vec<u64>),
    /// Not in this term, or not now.
    No,
    Erased(Vec<ConversationId>),
    Unknown,
    File(files::Told),
    /// The keys that must not expire now.
    InUse(Vec<Name>),
    /// One summary for each range that was asked for.
    KeyRanges(Vec<RangeSummary>),
    /// Objects in the order of their names, and whether they are the last.
    Listed(Vec<Object>, bool),
}

/// A node's part of it.
pub(crate) struct Depot {
    keys: OnceLock<Keys>,
    notes: OnceLock<Arc<dyn Shelf>>,
    hooks: OnceLock<Arc<dyn Shelf>>,
    pub(crate) tokens: OnceLock<Arc<dyn Shelf>>,
    documents: OnceLock<Arc<dyn Shelf>>,
    pub(crate) records: OnceLock<Arc<crate::records::RecordLog>>,
    relay: OnceLock<documents::Relay>,
    pub(crate) files: OnceLock<Arc<dyn files::Rack>>,
    pub(crate) drafts: OnceLock<Arc<dyn files::DraftStore>>,
    pub(crate) fetching: Semaphore,
    /// Whether its shelves were compared with a majority's, and how often with all.
    current: AtomicBool,
    compared: AtomicU64,
    /// How many of the shelves of tokens and documents have not been compared with a majority's since the start.
    stale_grants: AtomicU32,
    /// How often another node was heard again after so long that this one may have missed a write of its.
    pub(crate) gaps: AtomicU64,
    /// Requests queue here, so that a crowd of them copies once.
    copied: tokio::sync::Mutex<tokens::Copied>,
    /// Held while a term is looked at and what it allows is done.
    gate: Mutex<()>,
    /// Counts notes and parts of webhooks, so that the last one stays.
    pub(crate) noted: AtomicU32,
    pub(crate) settling: Settling,
    changed_keys: transfer::ChangedKeys,
}

impl Default for Depot {
    fn default() -> Self {
        Self {
            keys: OnceLock::new(),
            notes: OnceLock::new(),
            hooks: OnceLock::new(),
            tokens: OnceLock::new(),
            documents: OnceLock::new(),
            records: OnceLock::new(),
            relay: OnceLock::new(),
            files: OnceLock::new(),
            drafts: OnceLock::new(),
            fetching: Semaphore::new(files::FETCHING_MAX),
            current: AtomicBool::new(false),
            compared: AtomicU64::new(0),
            stale_grants: AtomicU32::new(0),
            gaps: AtomicU64::new(0),
            copied: tokio::sync::Mutex::default(),
            gate: Mutex::default(),
            noted: AtomicU32::new(0),
            settling: Settling::default(),
            changed_keys: transfer::ChangedKeys::default(),
        }
    }
}

impl Depot {
    pub(crate) fn keys(&self) -> Option<&Keys> {
        self.keys.get()
    }

    pub(crate) fn is_current(&self) -> bool {
        self.current.load(Ordering::Acquire)
    }

    pub(crate) fn compared(&self) -> u64 {
        self.compared.load(Ordering::Acquire)
    }

    fn shelf(&self, kind: Kind) -> Option<Arc<dyn Shelf>> {
        match kind {
            Kind::Keys => self.keys.get().map(|keys| Arc::new(keys.clone()) as Arc<dyn Shelf>),
            Kind::Notes => self.notes.get().cloned(),
            Kind::Hooks => self.hooks.get().cloned(),
            Kind::Tokens => self.tokens.get().cloned(),
            Kind::Documents => self.documents.get().cloned(),
        }
    }
}

impl Cluster {
    /// The keys that this node has in common with the others, before its cell starts.
    pub fn keep_keys(&self, keys: Keys, gauges: &Gauges) {
        let group = self.inner.group.clone();
        let cluster = Arc::downgrade(&self.inner);
        let waiting = cluster.clone();
        gauges.register("keys_settling", SETTLING_MAX as u64, move || Some(waiting.upgrade()?.depot.settling.length()));
        let moving = cluster.clone();
        gauges.register("keys_changed_during_move", transfer::CHANGED_MAX as u64, move || {
            Some(moving.upgrade()?.depot.changed_keys.length())
        });
        keys.follow_term(move || {
            let cell = cluster.upgrade().and_then(|inner| inner.cell.get().map(|cell| cell.term().0));
            cell.unwrap_or_else(|| group.status().term.0)
        });
        let _first = self.inner.depot.keys.set(keys).is_ok();
        // A round takes several turns of its runtime. On the clients' runtime, each would wait behind a whole crowd.
        self.inner.site.consensus.spawn(self.clone().keep_settling());
    }

    /// Removes this node's copies of deleted tenants' account notes and webhooks. Blocking.
    pub fn remove_notes_and_hooks(&self, tenants: &BTreeSet<TenantId>) -> std::io::Result<()> {
        let mut shelves = [Kind::Notes, Kind::Hooks].into_iter().filter_map(|kind| self.inner.depot.shelf(kind));
        shelves.try_for_each(|shelf| shelf.remove_tenants(tenants))
    }

    /// What accounts remember, kept in common.
    pub(crate) fn keep_notes(&self, notes: Arc<dyn Shelf>) {
        let _first = self.inner.depot.notes.set(notes).is_ok();
    }

    /// Webhooks, kept in common.
    pub(crate) fn keep_hooks(&self, hooks: Arc<dyn Shelf>) {
        let _first = self.inner.depot.hooks.set(hooks).is_ok();
    }

    /// Whose answers count, and how many are enough: those who vote in the log's group, and all that are listed to vote before that is known.
    pub(crate) fn voters(&self) -> (BTreeSet<NodeId>, usize) {
        let voters = self.inner.group.status().voters;
        let voters: BTreeSet<NodeId> = if voters.is_empty() { self.voting() } else { voters }.into_iter().collect();
        let majority = voters.len() / 2 + 1;
        (voters, majority)
    }

    /// Asks another node; nothing when it does not answer or has nothing to say to this.
    pub(crate) async fn ask_depot(&self, peer: NodeId, asked: &Asked, patience: Millis) -> Option<Told> {
        let request = Request { service: ServiceId::Blob, cell: self.cell(), body: packed(asked) };
        let answer = self.inner.transport.request(peer, request, patience).await.ok()?;
        unpacked(&answer).ok().filter(|told| *told != Told::No)
    }

    /// This node's own part in what a leader asks of all.
    pub(crate) async fn own(&self, asked: Asked) -> Option<Told> {
        let cluster = self.clone();
        let told = tokio::task::spawn_blocking(move || cluster.tell(asked)).await.ok()?;
        told.ok().filter(|told| *told != Told::No)
    }

    /// Asks this node and all others; their answers once a majority has given one, or all have (`of_all`). Nothing without a majority, or
    /// without this node's own. What was asked goes on at the others.
    pub(crate) async fn ask_all(&self, asked: Asked, of_all: bool) -> Option<Vec<Told>> {
        let (voters, majority) = self.voters();
        // This node's own answer is needed, but is no part of a majority unless it votes.
        let needed = majority + usize::from(!voters.contains(&self.inner.me));
        let is_read = matches!(asked, Asked::Newest(..) | Asked::Owned(..) | Asked::Look(..) | Asked::List(..));
        let patience = if let Asked::File(asked) = &asked { self.patience_with(asked) } else { PATIENCE };
        let ask = |peer| {
            let (cluster, asked, counts) = (self.clone(), asked.clone(), voters.contains(&peer));
            self.inner.site.consensus.spawn(async move { cluster.ask_depot(peer, &asked, patience).await.filter(|_| counts) })
        };
        let mut others: FuturesUnordered<_> =
            self.others().into_iter().filter(|peer| !is_read || voters.contains(peer)).map(ask).collect();
        let mut told = vec![self.own(asked.clone()).await?];
        while of_all || told.len() < needed {
            match others.next().await {
                Some(answer) => told.extend(answer.ok().flatten()),
                None => break,
            }
        }
        (told.len() >= needed).then_some(told)
    }

    /// The newest objects of these names that a majority knows, for whoever leads in `term`.
    pub(crate) async fn gather(&self, kind: Kind, term: u64, names: Vec<Name>) -> Option<BTreeMap<Name, Object>> {
        let told = self.ask_all(Asked::Newest(kind, term, names), false).await?;
        found(told, term)
    }

    /// The same for anybody, of what no leader writes any more.
    pub(crate) async fn look_up(&self, kind: Kind, name: Name) -> Option<Option<Object>> {
        found(self.ask_all(Asked::Look(kind, vec![name]), false).await?, u64::MAX).map(|mut found| found.remove(&name))
    }

    /// Everything of an owner that a majority knows, graves included.
    pub(crate) async fn gather_owned(&self, kind: Kind, term: u64, tenant: TenantId, owner: u64) -> Option<BTreeMap<Name, Object>> {
        let told = self.ask_all(Asked::Owned(kind, term, tenant, owner), false).await?;
        found(told, term)
    }

    /// Writes objects on a majority, and on every node that answers when `on_all` is wanted; the others get them in a moment.
    pub(crate) async fn write_all(&self, kind: Kind, term: u64, objects: Vec<Object>, on_all: bool) -> Option<()> {
        if kind == Kind::Keys {
            self.inner.depot.changed_keys.note(&objects, self.atlas());
        }
        for part in objects.chunks(AT_ONCE) {
            self.ask_all(Asked::Keep(kind, term, part.to_vec()), on_all).await?;
        }
        Some(())
    }

    /// Looks everywhere for the key of a thread that this node lacks. True when it has something new now.
    pub async fn fetch_key(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        let Some(keys) = self.inner.depot.keys().cloned() else { return false };
        let asked = Asked::Look(Kind::Keys, vec![Name { tenant, of: conversation.0 }]);
        let (mut found, mut silent) = (Vec::new(), 0);
        for peer in self.others() {
            match self.ask_depot(peer, &asked, PATIENCE).await {
                Some(Told::Objects(objects)) => found.extend(objects),
                _ => silent += 1,
            }
        }
        let name = Name { tenant, of: conversation.0 };
        let is_whole = silent == 0;
        let kept = tokio::task::spawn_blocking(move || {
            let before = keys.read(&[name]);
            let mut found: Vec<Object> = newest(found).into_values().collect();
            found.retain(|new| before.iter().all(|old| old.version < new.version));
            if found.is_empty() && is_whole && keys.is_current() {
                keys.is_lost(tenant, conversation);
                return true;
            }
            !found.is_empty() && keys.keep(&found).is_ok()
        });
        kept.await.unwrap_or(false)
    }

    /// Compares this node's shelves with the others', again and again.
    pub(crate) async fn keep_comparing_shelves(self) {
        let depot = &self.inner.depot;
        while !self.has_ended() {
            let (voters, majority) = self.voters();
            let (mut alike, mut all) = (usize::from(voters.contains(&self.inner.me)), true);
            for peer in self.other_voting() {
                let mut both = true;
                for kind in Kind::ALL {
                    if let Some(shelf) = self.inner.depot.shelf(kind) {
                        // No conversation waits for tokens or documents: a node whose door is not open yet has none to compare.
                        both &= self.take_over(peer, kind, shelf).await.is_some() || matches!(kind, Kind::Tokens | Kind::Documents);
                    }
                }
                alike += usize::from(both && voters.contains(&peer));
                all &= both;
            }
            depot.compared.fetch_add(u64::from(all && self.records_have_settled()), Ordering::AcqRel);
            if alike >= majority
                && !depot.current.swap(true, Ordering::AcqRel)
                && let Some(keys) = depot.keys()
            {
                keys.caught_up();
            }
            self.inner.site.beat(if depot.is_current() { COMPARE } else { COMPARE_FIRST }).await;
        }
    }

    /// Takes over what another node has newer; nothing when it did not answer to the end.
    async fn take_over(&self, peer: NodeId, kind: Kind, shelf: Arc<dyn Shelf>) -> Option<()> {
        let Told::Digests(theirs) = self.ask_depot(peer, &Asked::Digests(kind), PATIENCE).await? else { return None };
        let own = Arc::clone(&shelf);
        let ours = tokio::task::spawn_blocking(move || own.digests()).await.ok()?;
        let differ: Vec<usize> = (0..BUCKETS).filter(|bucket| ours.get(*bucket) != theirs.get(*bucket)).collect();
        if kind == Kind::Keys {
            return self.copy_differing_keys(peer, &differ).await;
        }
        let mut rest = &differ[..];
        while !rest.is_empty() {
            let asked = Asked::Buckets(kind, rest.to_vec());
            let Told::Buckets(count, objects) = self.ask_depot(peer, &asked, PATIENCE).await? else { return None };
            self.keep_copies(peer, kind, objects).await?;
            rest = rest.get(count.max(1)..).unwrap_or_default();
        }
        Some(())
    }

    /// Keeps those of another node's objects that are newer.
    async fn keep_copies(&self, peer: NodeId, kind: Kind, objects: Vec<Object>) -> Option<()> {
        let (cluster, shelf) = (self.clone(), self.inner.depot.shelf(kind)?);
        let keep = move || objects.chunks(AT_ONCE).try_for_each(|part| cluster.keep_objects(kind, &*shelf, part));
        let kept = tokio::task::spawn_blocking(keep).await.ok()?;
        kept.inspect_err(|error| tracing::warn!(%peer, ?kind, %error, "data from another node could not be copied; will retry"))
            .ok()
    }

    /// What this node answers. Blocks for the disk.
    fn tell(&self, asked: Asked) -> Result<Told, Refused> {
        let depot = &self.inner.depot;
        let shelf = |kind| depot.shelf(kind).ok_or(Refused::Busy);
        check(&asked)?;
        // Nobody's term may change between the look and the act: then a later leader might read before an earlier one's word arrives.
        let gate = || depot.gate.lock();
        let is_now = |term: u64| self.inner.group.status().term.0 == term;
        Ok(match asked {
            Asked::Newest(kind, term, names) => {
                let (shelf, _gate) = (shelf(kind)?, gate());
                if is_now(term) { shelf.try_read(&names).map_or(Told::No, Told::Objects) } else { Told::No }
            }
            Asked::Owned(kind, term, tenant, owner) => {
                let (shelf, _gate) = (shelf(kind)?, gate());
                if is_now(term) { shelf.try_owned(tenant, owner).map_or(Told::No, Told::Objects) } else { Told::No }
            }
            Asked::Keep(kind, term, objects) => {
                let (shelf, _gate) = (shelf(kind)?, gate());
                if !is_now(term) {
                    return Ok(Told::No);
                }
                match self.keep_objects(kind, &*shelf, &objects) {
                    Ok(()) => Told::Kept,
                    Err(error) => {
                        tracing::error!(?kind, %error, "replicated objects cannot be stored on this node");
                        Told::No
                    }
                }
            }
            Asked::Tell(objects) => match shelf(Kind::Tokens)?.keep(&objects) {
                Ok(()) => Told::Kept,
                Err(error) => {
                    tracing::error!(%error, "replicated API tokens cannot be stored on this node");
                    Told::No
                }
            },
            Asked::Share(object) => {
                let kept = shelf(Kind::Documents)?.keep(&[object]);
                kept.inspect_err(|error| tracing::error!(%error, "a document cannot be stored on this node"))
                    .map_or(Told::No, |()| Told::Kept)
            }
            Asked::Look(kind, names) => shelf(kind)?.try_read(&names).map_or(Told::No, Told::Objects),
            Asked::List(Kind::Keys, tenant, after) => {
                let listed = keys_after(depot.keys().ok_or(Refused::Busy)?, tenant, after);
                listed.map_or(Told::No, |(objects, is_last)| Told::Listed(objects, is_last))
            }
            Asked::List(kind, tenant, after) => transfer::page(shelf(kind)?.owned(tenant, 0), after),
            Asked::Put(kind, cell, term, objects) => {
                if self.inner.site.cell(cell).is_none_or(|cell| cell.inner.group.status().term.0 != term) {
                    return Ok(Told::No);
                }
                let kept = shelf(kind)?.keep(&objects);
                kept.inspect_err(|error| tracing::error!(?kind, %error, "a moving tenant's data cannot be stored on this node"))
                    .map_or(Told::No, |()| Told::Kept)
            }
            Asked::Digests(kind) => Told::Digests(shelf(kind)?.digests()),
            Asked::KeyRanges(ranges) => depot.keys().ok_or(Refused::Busy)?.summarize(&ranges).map_or(Told::No, Told::KeyRanges),
            Asked::Buckets(Kind::Keys, _) => return Err(Refused::Unknown),
            Asked::Buckets(kind, mut wanted) => {
                wanted.sort_unstable();
                let (count, objects) = fitting(&wanted, shelf(kind)?.buckets(&wanted));
                Told::Buckets(count, objects)
            }
            Asked::File(asked) => self.tell_of_file(asked).map_or(Told::No, Told::File),
            Asked::Retire(term, names) => {
                let (keys, _gate) = (depot.keys().ok_or(Refused::Busy)?, gate());
                if is_now(term) { Told::InUse(keys.retire(&names)) } else { Told::No }
            }
            Asked::Erase(..) | Asked::EraseAlone(..) | Asked::Expire(..) | Asked::Lend(..) | Asked::Settle(..) => {
                return Err(Refused::Unknown);
            }
        })
    }
}

/// Refuses what is longer than anybody asks.
fn check(asked: &Asked) -> Result<(), Refused> {
    let longest = |objects: &[Object]| objects.iter().map(|object| object.body.len()).max().unwrap_or(0);
    let lengths = match asked {
        Asked::Newest(_, _, names) | Asked::Look(_, names) | Asked::Retire(_, names) => {
            [("names", names.len(), AT_ONCE), ("", 0, 0)]
        }
        Asked::Expire(_, conversations) => [("conversations", conversations.len(), AT_ONCE), ("", 0, 0)],
        Asked::Keep(kind, _, objects) | Asked::Put(kind, _, _, objects) => {
            [("objects", objects.len(), AT_ONCE), ("body", longest(objects), kind.body_bytes_max())]
        }
        Asked::Tell(objects) => [("objects", objects.len(), AT_ONCE), ("body", longest(objects), Kind::Tokens.body_bytes_max())],
        Asked::Share(object) => [("body", object.body.len(), BODY_BYTES_MAX), ("", 0, 0)],
        Asked::KeyRanges(ranges) => [("ranges", ranges.len(), key_sync::RANGES_MAX), ("", 0, 0)],
        Asked::Buckets(_, wanted) => [("buckets", wanted.len(), BUCKETS), ("", 0, 0)],
        _ => return Ok(()),
    };
    match lengths.into_iter().find(|(_, length, most)| length > most) {
        Some((what, length, most)) => Err(Refused::Invalid(format!("{what}: {length}; expected at most {most}"))),
        None => Ok(()),
    }
}

/// The newest of each name; nothing when somebody has led since `term`.
fn found(told: Vec<Told>, term: u64) -> Option<BTreeMap<Name, Object>> {
    let objects = told.into_iter().flat_map(|told| if let Told::Objects(objects) = told { objects } else { Vec::new() });
    let found = newest(objects);
    found.values().all(|object| object.version.term <= term).then_some(found)
}

/// As many whole buckets as one answer carries, at least one.
fn fitting(wanted: &[usize], mut objects: Vec<Object>) -> (usize, Vec<Object>) {
    let size = |object: &Object| 64 + object.body.len();
    let mut sizes = BTreeMap::<usize, usize>::new();
    for object in &objects {
        *sizes.entry(tidegate_store::replicated::bucket_of(&object.name)).or_default() += size(object);
    }
    let (mut bytes, mut count) = (0, 0);
    for bucket in wanted {
        bytes += sizes.get(bucket).copied().unwrap_or(0);
        if count > 0 && bytes > ANSWER_BYTES {
            break;
        }
        count += 1;
    }
    let taken = &wanted[..count];
    objects.retain(|object| taken.binary_search(&tidegate_store::replicated::bucket_of(&object.name)).is_ok());
    (count, objects)
}

/// What the others ask of this node's shelves.
pub(crate) struct Keeper(pub Cluster);

impl Service for Keeper {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = self.0.clone();
        Box::pin(async move {
            let told = match unpacked(&request.body)? {
                Asked::Erase(tenant, customer, conversation, again) => {
                    cluster.erase_for(tenant, Erasing::Customer(customer, conversation), again).await
                }
                Asked::EraseAlone(tenant, conversation, again) => {
                    cluster.erase_for(tenant, Erasing::Alone(conversation), again).await
                }
                Asked::Expire(tenant, conversations) => {
                    check(&Asked::Expire(tenant, conversations.clone()))?;
                    cluster.expire_as_leader(tenant, &conversations).await.map_or(Told::No, Told::Erased)
                }
                Asked::Lend(tenant, conversation) => cluster.lend_key(tenant, conversation, CustomerId::NONE).await,
                Asked::Settle(tenant, conversation, customer) => cluster.lend_key(tenant, conversation, customer).await,
                Asked::File(files::Asked::Take(peer, record, _)) => {
                    cluster.take_file(peer, record).await.map_or(Told::No, Told::File)
                }
                asked => tokio::task::spawn_blocking(move || cluster.tell(asked)).await.map_err(|_| Refused::Closing)??,
            };
            Ok(packed(&told))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use tidegate_store::replicated::Version;

    fn object(of: u128, bytes: usize) -> Object {
        Object { name: Name { tenant: TenantId(1), of }, owner: 0, version: Version::default(), body: vec![7; bytes] }
    }

    #[test]
    fn what_nobody_asks_is_refused_by_its_length() {
        let names = |count: usize| Asked::Newest(Kind::Keys, 1, vec![object(1, 0).name; count]);
        let objects = |count: usize| Asked::Keep(Kind::Keys, 1, vec![object(1, 0); count]);
        let body = |bytes: usize| Asked::Keep(Kind::Notes, 1, vec![object(1, bytes)]);
        let hook = |bytes: usize| Asked::Keep(Kind::Hooks, 1, vec![object(1, bytes)]);
        let tokens = |count: usize| Asked::Tell(vec![object(1, 0); count]);
        let buckets = |count: usize| Asked::Buckets(Kind::Keys, vec![0; count]);
        let ranges = |count: usize| Asked::KeyRanges(vec![KeyRange::bucket(0); count]);
        let expired = |count: usize| Asked::Expire(TenantId(1), vec![ConversationId(1); count]);
        let retired = |count: usize| Asked::Retire(1, vec![object(1, 0).name; count]);
        for (asked, most, what) in [
            (&names as &dyn Fn(usize) -> Asked, AT_ONCE, "names: "),
            (&objects, AT_ONCE, "objects: "),
            (&body, BODY_BYTES_MAX, "body: "),
            (&hook, HOOK_BYTES_MAX, "body: "),
            (&tokens, AT_ONCE, "objects: "),
            (&buckets, BUCKETS, "buckets: "),
            (&ranges, key_sync::RANGES_MAX, "ranges: "),
            (&expired, AT_ONCE, "conversations: "),
            (&retired, AT_ONCE, "names: "),
        ] {
            assert_eq!(check(&asked(most)), Ok(()));
            for more in [most + 1, most * 10] {
                let refused = check(&asked(more));
                assert!(matches!(&refused, Err(Refused::Invalid(why)) if why.starts_with(what)), "{refused:?}");
            }
        }
    }

    #[test]
    fn an_answer_carries_whole_buckets_and_at_least_one() {
        let objects: Vec<_> = (0..200).map(|of| object(of, BODY_BYTES_MAX)).collect();
        let mut wanted: Vec<usize> = objects.iter().map(|object| tidegate_store::replicated::bucket_of(&object.name)).collect();
        wanted.sort_unstable();
        wanted.dedup();
        let (mut rest, mut told, mut answers) = (&wanted[..], 0, 0);
        while !rest.is_empty() {
            let there = objects
                .iter()
                .filter(|object| rest.contains(&tidegate_store::replicated::bucket_of(&object.name)))
                .cloned()
                .collect();
            let (count, taken) = fitting(rest, there);
            assert!(count > 0 && packed(&Told::Buckets(count, taken.clone())).len() < 8 << 20);
            (rest, told, answers) = (&rest[count..], told + taken.len(), answers + 1);
        }
        assert!(told == objects.len() && answers > 1, "{told} in {answers} answers");
    }

    proptest! {
        #[test]
        fn whatever_comes_is_read_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..300), cut in 0_usize..300) {
            let _ = (unpacked::<Asked>(&bytes), unpacked::<Told>(&bytes));
            let whole = packed(&Asked::Keep(Kind::Keys, 3, vec![object(u128::MAX, 48)]));
            prop_assert_eq!(unpacked::<Asked>(&whole[..cut.min(whole.len())]).is_ok(), cut >= whole.len());
        }
    }
}
