//! Files of conversations on several nodes: on a majority of disks before an upload is answered, and on all in the end.
//!
//! ```text
//! upload ─ sealed and durable here ─ "take this one" ─> the others fetch it, part by part ─ a majority has it ─> answered
//! read   ─ not here, or damaged ───> fetched from whoever has it
//! always ─ digests compared ───────> what is missing is fetched
//! ```
//!
//! A file is named by the hash of its bytes and never changes, so this needs no leader and no term, unlike the depot beside it. Whoever
//! was erased takes his files with him: a node that buries a key removes what was brought under it. It refuses to know what a file holds,
//! who may read it, and how it lies on a disk: that is its [`Rack`]'s matter.

use super::{Asked as DepotAsked, Kind, Told as DepotTold};
use crate::Cluster;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::file::{BlobError, FileFacts, FileHash};
use tidegate_model::{ConversationId, Millis, NodeId, TenantId};
use tidegate_store::blobs::{Lent, Listed};
use tidegate_store::keys::is_blank_key;
use tidegate_store::replicated::{BUCKETS, Object, Shelf};
use tokio::time::{Instant, sleep};

/// How long another node may take for one answer, at least.
const PATIENCE: Millis = Millis(2_000);
/// How long one may take to go through a whole file: this, and a second for each so many bytes.
const PASS: Millis = Millis(5_000);
const PASS_BYTES_A_SECOND: u64 = 4 << 20;
/// Files that a node fetches at once.
pub(crate) const FETCHING_MAX: usize = 32;
/// Between two comparisons.
const COMPARE: Duration = Duration::from_secs(5);
/// For so long whoever wants a file waits for a node that was away.
const KNOWS_PATIENCE: Duration = Duration::from_secs(3);
/// Records that one answer lists at most.
const LISTED_MAX: usize = 8_192;

/// One node's files, as the others see them. Everything here blocks for the disk.
pub trait Rack: Send + Sync + 'static {
    /// Bytes of the largest file that may be brought.
    fn largest(&self) -> u64;

    /// Digests of all records.
    fn digests(&self) -> Vec<u64>;

    /// The records of some parts, which are given in order.
    fn listed(&self, buckets: &[usize]) -> Vec<Listed>;

    /// Whether a record that another node has should be here, and is not.
    fn is_wanted(&self, listed: &Listed) -> bool;

    /// The record that is meant by a name which may leave the conversation open.
    fn which(&self, record: &str) -> Option<String>;

    /// Some record of an address.
    fn any(&self, hash: FileHash) -> Option<String>;

    /// What a conversation's transcript says of a file.
    fn named(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> Option<FileFacts>;

    /// The next part of a file.
    fn lend(&self, record: &str, at: u64) -> Option<Lent>;

    /// Takes a file, of which `next` gives what lies behind so many bytes.
    ///
    /// # Errors
    /// [`BlobError`]; nothing of it is here then.
    fn take(&self, record: &str, next: &mut dyn FnMut(u64) -> Option<Lent>) -> Result<(), BlobError>;

    /// Removes what nobody can open any more.
    ///
    /// # Errors
    /// Of the disk.
    fn forget_erased(&self) -> io::Result<()>;

    /// Removes what was brought for a conversation.
    ///
    /// # Errors
    /// Of the disk.
    fn forget(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<()>;
}

/// One node asks another.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Asked {
    /// This node has a file of so many bytes: fetch it.
    Take(NodeId, String, u64),
    /// Which record is meant?
    Which(String),
    /// A record of this address?
    Any([u8; 32]),
    /// What does a transcript say of it?
    Named(TenantId, ConversationId, [u8; 32]),
    /// A part of a file, behind so many bytes.
    Part(String, u64),
    Digests,
    /// What lies in some parts?
    Listed(Vec<usize>),
    Drafts(TenantId, ConversationId),
    DiscardDrafts(TenantId, ConversationId, Vec<[u8; 32]>),
}

/// What it is answered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Told {
    Taken,
    Record(Option<String>),
    /// Length, media type, name.
    Named(Option<(u64, String, String)>),
    Part(Lent),
    Digests(Vec<u64>),
    /// Of so many of the parts that were asked for.
    Listed(usize, Vec<Listed>),
    Drafts(Vec<[u8; 32]>),
    Discarded,
}

impl Asked {
    /// How long this may take where no file is longer than `largest` bytes.
    fn patience(&self, largest: u64) -> Millis {
        let pass = |bytes: u64| PASS.0 + bytes / PASS_BYTES_A_SECOND * 1_000;
        match self {
            // The lender checks all of a file before he gives any of it, and only that answer says how long it is.
            Self::Part(_, 0) => Millis(pass(largest)),
            // That check, then the copy.
            Self::Take(_, _, bytes) => Millis(2 * pass(*bytes)),
            _ => PATIENCE,
        }
    }
}

/// One node's drafts: the durable pieces of files that are still being made. Blocking.
pub trait DraftStore: Send + Sync + 'static {
    /// A conversation's drafts.
    fn drafts(&self, tenant: TenantId, conversation: ConversationId) -> Vec<FileHash>;

    /// Removes drafts.
    fn discard_drafts(&self, tenant: TenantId, conversation: ConversationId, drafts: &[FileHash]) -> io::Result<()>;
}

/// Lets the other nodes list and remove this node's drafts.
pub fn share_drafts(cluster: &Cluster, store: Arc<dyn DraftStore>) {
    cluster.inner.depot.drafts.get_or_init(|| store);
}

/// A conversation's drafts; nothing without a majority.
pub async fn drafts(cluster: &Cluster, tenant: TenantId, conversation: ConversationId) -> Option<Vec<FileHash>> {
    let mut all = std::collections::BTreeSet::new();
    for answer in cluster.ask_all(DepotAsked::File(Asked::Drafts(tenant, conversation)), false).await? {
        let DepotTold::File(Told::Drafts(drafts)) = answer else { return None };
        all.extend(drafts);
    }
    Some(all.into_iter().map(FileHash).collect())
}

/// Has every node remove drafts. Resolves once a majority has.
pub async fn discard_drafts(cluster: &Cluster, tenant: TenantId, conversation: ConversationId, drafts: &[FileHash]) -> Option<()> {
    let request = Asked::DiscardDrafts(tenant, conversation, drafts.iter().map(|hash| hash.0).collect());
    cluster.ask_all(DepotAsked::File(request), false).await.map(drop)
}

impl Cluster {
    /// The files that this node has in common with the others; once.
    pub fn keep_files(&self, rack: Arc<dyn Rack>) {
        let _first = self.inner.depot.files.set(rack).is_ok();
        self.inner.runtime.spawn(self.clone().keep_comparing_files());
    }

    /// How long another node may take for this.
    pub(crate) fn patience_with(&self, asked: &Asked) -> Millis {
        asked.patience(self.inner.depot.files.get().map_or(0, |rack| rack.largest()))
    }

    async fn ask_for_file(&self, peer: NodeId, asked: Asked) -> Option<Told> {
        let patience = self.patience_with(&asked);
        match self.ask_depot(peer, &DepotAsked::File(asked), patience).await? {
            DepotTold::File(told) => Some(told),
            _ => None,
        }
    }

    /// Has the others fetch a file that is durable here. True once a majority has it; the rest go on.
    pub async fn spread_file(&self, record: String, bytes: u64) -> bool {
        self.ask_all(DepotAsked::File(Asked::Take(self.inner.me, record, bytes)), false).await.is_some()
    }

    /// Fetches an owner's record, and what it names, from whoever has it. The name may leave the conversation open. True when it is here now.
    pub async fn fetch_record(&self, record: String) -> bool {
        self.fetch_from_any(|| Asked::Which(record.clone())).await
    }

    /// Fetches what lies at an address from whoever has it whole, also when it is here and damaged. True when it was done.
    pub async fn fetch_address(&self, hash: FileHash) -> bool {
        self.fetch_from_any(|| Asked::Any(hash.0)).await
    }

    async fn fetch_from_any(&self, which: impl Fn() -> Asked) -> bool {
        for peer in self.others() {
            if let Some(Told::Record(Some(record))) = self.ask_for_file(peer, which()).await
                && self.fetch(peer, record).await
            {
                return true;
            }
        }
        false
    }

    /// Resolves once this node has heard who was erased while it was away; false when no majority tells it.
    pub async fn knows_erased(&self) -> bool {
        let until = Instant::now() + KNOWS_PATIENCE;
        while !self.inner.depot.is_current() {
            if Instant::now() > until {
                return false;
            }
            sleep(Duration::from_millis(20)).await;
        }
        true
    }

    /// What the others' transcripts say of a file that this node was not told of.
    pub async fn named_file(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> Option<FileFacts> {
        for peer in self.others() {
            let told = self.ask_for_file(peer, Asked::Named(tenant, conversation, hash.0)).await;
            if let Some(Told::Named(Some((bytes, media_type, name)))) = told {
                return Some(FileFacts { hash, bytes, media_type, name });
            }
        }
        None
    }

    /// What another node has brought, unless a comparison was quicker.
    pub(crate) async fn take_file(&self, peer: NodeId, record: String) -> Option<Told> {
        let is_here = self.own(DepotAsked::File(Asked::Take(peer, record.clone(), 0))).await.is_some();
        (is_here || self.fetch(peer, record).await).then_some(Told::Taken)
    }

    async fn fetch(&self, peer: NodeId, record: String) -> bool {
        // Waited for here: threads that block are few, and the other node needs some to lend.
        let Ok(_place) = self.inner.depot.fetching.acquire().await else { return false };
        let cluster = self.clone();
        tokio::task::spawn_blocking(move || cluster.fetch_here(peer, &record)).await.unwrap_or(false)
    }

    /// Fetches a file. Blocks for the disk and for the other node.
    fn fetch_here(&self, peer: NodeId, record: &str) -> bool {
        let Some(rack) = self.inner.depot.files.get() else { return false };
        let mut next = |at| match self.inner.runtime.block_on(self.ask_for_file(peer, Asked::Part(record.to_owned(), at))) {
            Some(Told::Part(part)) => Some(part),
            _ => None,
        };
        match rack.take(record, &mut next) {
            Ok(()) => true,
            // The other one has it no more, or has it damaged.
            Err(BlobError::Unknown) => false,
            Err(error) => {
                tracing::warn!(%peer, ?error, "a replicated file cannot be stored on this node");
                false
            }
        }
    }

    /// What this node answers. Blocks for the disk.
    pub(crate) fn tell_of_file(&self, asked: Asked) -> Option<Told> {
        let rack = self.inner.depot.files.get()?;
        Some(match asked {
            // Whether it is here; whoever asks this node to fetch it is answered by `take_file`.
            Asked::Take(_, record, _) => {
                rack.which(&record).filter(|found| *found == record)?;
                Told::Taken
            }
            Asked::Which(record) => Told::Record(rack.which(&record)),
            Asked::Any(hash) => Told::Record(rack.any(FileHash(hash))),
            Asked::Named(tenant, conversation, hash) => {
                let facts = rack.named(tenant, conversation, FileHash(hash));
                Told::Named(facts.map(|facts| (facts.bytes, facts.media_type, facts.name)))
            }
            Asked::Part(record, at) => Told::Part(rack.lend(&record, at)?),
            Asked::Drafts(tenant, conversation) => {
                Told::Drafts(self.inner.depot.drafts.get()?.drafts(tenant, conversation).iter().map(|hash| hash.0).collect())
            }
            Asked::DiscardDrafts(tenant, conversation, drafts) => {
                self.inner
                    .depot
                    .drafts
                    .get()?
                    .discard_drafts(tenant, conversation, &Vec::from_iter(drafts.into_iter().map(FileHash)))
                    .ok()?;
                Told::Discarded
            }
            Asked::Digests => Told::Digests(rack.digests()),
            Asked::Listed(mut wanted) => {
                wanted.sort_unstable();
                wanted.truncate(BUCKETS);
                listed(&**rack, &wanted)
            }
        })
    }

    /// Fetches what others have and this node lacks, again and again.
    async fn keep_comparing_files(self) {
        // Keys that were buried elsewhere may have come before this node had opened its files.
        while !self.knows_erased().await {
            if self.has_ended() {
                return;
            }
        }
        if let Some(rack) = self.inner.depot.files.get().cloned() {
            let forgotten = tokio::task::spawn_blocking(move || rack.forget_erased()).await;
            if let Ok(Err(error)) = forgotten {
                tracing::error!(%error, "files of erased customers cannot be removed; they remain unreadable");
            }
        }
        while !self.has_ended() {
            for peer in self.others() {
                // Whoever does not answer is asked again.
                let _whole = self.compare_files(peer).await;
            }
            sleep(COMPARE).await;
        }
    }

    /// Fetches the files that a majority has and this node lacks; nothing without a majority.
    pub(super) async fn catch_up_on_files(&self) -> Option<()> {
        let (voters, majority) = self.voters();
        let others = voters.iter().copied().filter(|node| *node != self.inner.me);
        let mut compared: FuturesUnordered<_> = others.map(|peer| self.compare_files(peer)).collect();
        let mut count = usize::from(voters.contains(&self.inner.me));
        while count < majority {
            count += usize::from(compared.next().await?.is_some());
        }
        Some(())
    }

    async fn compare_files(&self, peer: NodeId) -> Option<()> {
        let Told::Digests(theirs) = self.ask_for_file(peer, Asked::Digests).await? else { return None };
        let rack = Arc::clone(self.inner.depot.files.get()?);
        let ours = rack.digests();
        let differ: Vec<usize> = (0..BUCKETS).filter(|bucket| ours.get(*bucket) != theirs.get(*bucket)).collect();
        let mut rest = &differ[..];
        while !rest.is_empty() {
            let Told::Listed(count, records) = self.ask_for_file(peer, Asked::Listed(rest.to_vec())).await? else { return None };
            let rack = Arc::clone(&rack);
            let wanted = tokio::task::spawn_blocking(move || {
                let wanted = records.into_iter().filter(|listed| rack.is_wanted(listed));
                wanted.map(|(record, _)| record).collect::<Vec<_>>()
            });
            for record in wanted.await.ok()? {
                self.fetch(peer, record).await;
            }
            rest = rest.get(count.max(1)..).unwrap_or_default();
        }
        Some(())
    }

    /// Keeps objects that another node wrote. Whose key is buried by one of them loses his files first: afterwards nobody would know that
    /// they are his.
    pub(crate) fn keep_objects(&self, kind: Kind, shelf: &dyn Shelf, objects: &[Object]) -> io::Result<()> {
        // Most keys are somebody's first, who has no files yet: nothing is looked up for them.
        let may_bury = |object: &&Object| kind == Kind::Keys && (object.version.is_grave || object.version.generation > 1);
        let late: Vec<&Object> = objects.iter().filter(may_bury).collect();
        if let Some(rack) = self.inner.depot.files.get().filter(|_| !late.is_empty()) {
            let names: Vec<_> = late.iter().map(|object| object.name).collect();
            let held = tidegate_store::replicated::newest(shelf.try_read(&names)?);
            for new in late {
                let old = held.get(&new.name).map(|old| old.version).unwrap_or_default();
                // A later generation begins behind a grave that this node has not seen.
                let is_buried = new.version.is_grave || old.generation > 0 && new.version.generation > old.generation;
                // A tenant that comes from another shard brings all its graves, and has no files under them.
                let is_imported = self.atlas().is_moving(new.name.tenant) && held.get(&new.name).is_none_or(is_blank_key);
                if is_buried && !old.is_grave && new.version > old && !is_imported {
                    rack.forget(new.name.tenant, ConversationId(new.name.of))?;
                }
            }
        }
        shelf.keep(objects)
    }
}

/// The records of as many parts as one answer carries, at least one.
fn listed(rack: &dyn Rack, wanted: &[usize]) -> Told {
    let (mut count, mut found) = (0, Vec::new());
    // A few at a time: whoever was away for long differs in all of them.
    for part in wanted.chunks(64) {
        if count > 0 && found.len() > LISTED_MAX {
            break;
        }
        found.extend(rack.listed(part));
        count += part.len();
    }
    Told::Listed(count, found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::{packed, unpacked};

    #[test]
    fn whatever_goes_through_a_whole_file_has_time_for_it() {
        let (largest, pass_ms) = (1 << 30, 256_000);
        let patience = |asked: Asked| asked.patience(largest).0;
        assert!(patience(Asked::Part(String::new(), 0)) > pass_ms);
        assert!(patience(Asked::Take(NodeId(1), String::new(), largest)) > 2 * pass_ms);
        assert_eq!(patience(Asked::Part(String::new(), 1)), PATIENCE.0);
    }

    #[test]
    fn a_part_travels_as_the_list_of_its_bytes() {
        let part = Lent { record: vec![1, 2], is_sealed: true, of: 300, bytes: vec![0xff; 300] };
        let listed = packed(&(&part.record, part.is_sealed, part.of, &part.bytes));
        assert_eq!(packed(&part), listed);
        assert_eq!(unpacked(&listed), Ok(part));
    }
}
