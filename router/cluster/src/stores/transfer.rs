//! A tenant's keys, files, notes and webhooks on their way between shards.
//!
//! The leader of the tenant's home reads what a majority has, and the leader of its next home writes it on a majority, under its own term.
//! Most is copied while the tenant is served. What changes meanwhile is found in a [`Feed`] of keys, and by digests for the rest.
//!
//! A shard removes its copies by overwriting them. An object that was merely missing would come back from a node that was down.

use super::{ANSWER_BYTES, Asked, Kind, Told};
use crate::routing_table::Atlas;
use crate::{Cluster, FIRST};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_model::TenantId;
use tidegate_store::blobs::Lent;
use tidegate_store::documents::kind_of as document_kind;
use tidegate_store::keys::blank_key;
use tidegate_store::replicated::{AT_ONCE, BUCKETS, Digests, Name, Object, Version, bucket_of, newest};
use tokio::task::spawn_blocking;

/// Changed keys of one tenant that wait to be copied. With more, the copy starts again.
pub(super) const CHANGED_MAX: usize = 1 << 20;
/// Objects in one write that syncs a file for each.
const FILES_AT_ONCE: usize = 16;

/// What is copied by name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Listing {
    /// Keys and their graves.
    Keys,
    /// What accounts at providers remember.
    Notes,
    /// Subscriptions, with their cursors and dead letters.
    Webhooks,
}

impl Listing {
    fn kind(self) -> Kind {
        match self {
            Self::Keys => Kind::Keys,
            Self::Notes => Kind::Notes,
            Self::Webhooks => Kind::Hooks,
        }
    }
}

/// A place in the sequence of a tenant's changed keys. It is good for one leader's term.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Feed {
    session: (u64, u32),
    position: u64,
}

impl Feed {
    /// How many changes lie between an earlier place and this one.
    pub fn since(self, earlier: Self) -> u64 {
        self.position.saturating_sub(earlier.position)
    }
}

/// The items of some buckets whose digests differ from those that the reader knows.
#[derive(Debug, Serialize, Deserialize)]
pub struct Differing<T> {
    /// All items of those buckets.
    pub items: Vec<T>,
    /// What the reader knows once it has them.
    pub digests: Vec<u64>,
    /// Whether no other bucket differs.
    pub is_last: bool,
}

/// The keys that this node has written for moving tenants, after the place that each reader has reached.
#[derive(Default)]
pub(super) struct ChangedKeys(Mutex<HashMap<TenantId, (Feed, VecDeque<u128>)>>);

impl ChangedKeys {
    pub(super) fn length(&self) -> u64 {
        self.0.lock().values().map(|(_, names)| names.len() as u64).max().unwrap_or(0)
    }

    pub(super) fn note(&self, keys: &[Object], atlas: &Atlas) {
        let mut feeds = self.0.lock();
        if feeds.is_empty() {
            return;
        }
        for key in keys {
            feeds.entry(key.name.tenant).and_modify(|(_, names)| names.push_back(key.name.of));
        }
        feeds.retain(|tenant, (_, names)| atlas.is_moving(*tenant) && names.len() <= CHANGED_MAX);
    }

    /// The next names, after dropping those before `feed`.
    fn after(&self, tenant: TenantId, feed: Feed) -> Option<Vec<Name>> {
        let mut feeds = self.0.lock();
        let (first, names) = feeds.get_mut(&tenant).filter(|(first, _)| first.session == feed.session)?;
        let read = usize::try_from(feed.position.checked_sub(first.position)?).ok().filter(|read| *read <= names.len())?;
        names.drain(..read);
        *first = feed;
        Some(names.iter().take(AT_ONCE).map(|of| Name { tenant, of: *of }).collect())
    }
}

fn size(object: &Object) -> usize {
    64 + object.body.len()
}

/// As many of the objects after a name as one answer carries. They are given in order.
pub(super) fn page(mut objects: Vec<Object>, after: Option<u128>) -> Told {
    objects.retain(|object| Some(object.name.of) > after);
    let (all, mut bytes) = (objects.len(), 0);
    objects.retain(|object| {
        let fits = bytes < ANSWER_BYTES;
        bytes += size(object);
        fits
    });
    let is_last = objects.len() == all;
    Told::Listed(objects, is_last)
}

/// One page of the newest objects. It ends with the shortest page that has a sequel, since that node may have more before the others end.
fn merge(pages: Vec<Told>) -> Option<(Vec<Object>, bool)> {
    let (mut all, mut ends) = (Vec::new(), Vec::new());
    for page in pages {
        let Told::Listed(objects, is_last) = page else { return None };
        if !is_last {
            ends.push(objects.last()?.name);
        }
        all.extend(objects);
    }
    let end = ends.into_iter().min();
    Some((newest(all).into_values().filter(|object| end.is_none_or(|end| object.name <= end)).collect(), end.is_none()))
}

/// `describe` gives an item's name, version and size.
fn differing<T>(mut items: Vec<T>, mut known: Vec<u64>, describe: impl Fn(&T) -> (Name, Version, usize)) -> Differing<T> {
    let (mut digests, mut sizes) = (Digests::default(), vec![0; BUCKETS]);
    for (name, version, size) in items.iter().map(&describe) {
        digests.turn(&name, &version);
        sizes[bucket_of(&name)] += size;
    }
    known.resize(BUCKETS, 0);
    let (digests, mut is_taken, mut bytes) = (digests.all(), vec![false; BUCKETS], 0);
    for (bucket, known) in known.iter_mut().enumerate() {
        if *known != digests[bucket] && bytes < ANSWER_BYTES {
            (*known, is_taken[bucket]) = (digests[bucket], true);
            bytes += sizes[bucket];
        }
    }
    items.retain(|item| is_taken[bucket_of(&describe(item).0)]);
    Differing { items, is_last: known == digests, digests: known }
}

/// What a shard must hold for another shard's key, given what it holds. An erasure is never undone.
fn imported_key(key: Object, held: Option<&Object>, term: u64) -> Object {
    let Version { generation, is_grave, .. } = key.version;
    let Some(held) = held.filter(|held| held.version.generation >= generation) else {
        return Object { version: Version { generation, is_grave, term, revision: 0 }, ..key };
    };
    let is_same = (held.version.is_grave, held.owner, &held.body) == (is_grave, key.owner, &key.body);
    if is_same || held.version.generation > generation || held.version.is_grave && !is_grave {
        return held.clone();
    }
    Object { version: Version { is_grave, ..held.version.next(term) }, ..key }
}

/// Resolves once this node has every key, file, note, webhook, token and record that its shard had acknowledged before the call. Nothing
/// without a majority.
pub async fn catch_up_on_stores(cluster: &Cluster) -> Option<()> {
    cluster.beside(Some(FIRST)).catch_up_on_documents(true).await.then_some(())?;
    for cell in cluster.inner.site.cells().collect::<Option<Vec<_>>>()? {
        for kind in [Kind::Keys, Kind::Notes, Kind::Hooks] {
            (cell.inner.depot.shelf(kind).is_none() || cell.copy_from(kind, None).await).then_some(())?;
        }
        // After the keys: a file is stored only under a key that is here.
        cell.catch_up_on_files().await?;
    }
    Some(())
}

/// What the leader of a tenant's home does in a move, in either shard. Every step gives nothing if it has no majority, and can be repeated.
pub struct Transfer {
    home: Cluster,
    tenant: TenantId,
    term: u64,
}

impl Transfer {
    /// None unless this node leads that cell.
    pub fn new(home: &Cluster, tenant: TenantId) -> Option<Self> {
        Some(Self { home: home.clone(), tenant, term: home.reign()?.0 })
    }

    /// The term in which it leads.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// Whether this node still leads in the same term.
    pub fn is_current(&self) -> bool {
        self.home.reign().is_some_and(|reign| reign.0 == self.term)
    }

    /// Notes which keys change from now on. An earlier feed ends.
    pub async fn follow_keys(&self) -> Feed {
        let depot = &self.home.inner.depot;
        let _turn = depot.settling.turn.lock().await;
        let feed = Feed { session: (self.term, depot.noted.fetch_add(1, Ordering::Relaxed)), position: 0 };
        depot.changed_keys.0.lock().insert(self.tenant, (feed, VecDeque::new()));
        feed
    }

    /// Whether a feed can go on. If not, all keys must be listed again.
    pub fn has_feed(&self, feed: Feed) -> bool {
        feed.session.0 == self.term && self.home.inner.depot.changed_keys.after(self.tenant, feed).is_some()
    }

    /// The next changed keys, and the place after them.
    pub async fn changed_keys(&self, feed: Feed) -> Option<(Vec<Object>, Feed)> {
        let depot = &self.home.inner.depot;
        let names = {
            // A write that has begun is over by then.
            let _turn = depot.settling.turn.lock().await;
            depot.changed_keys.after(self.tenant, feed)?
        };
        let next = Feed { position: feed.position + names.len() as u64, ..feed };
        if depot.keys().is_none() {
            return Some((Vec::new(), next));
        }
        // Also without a name: it proves that nobody has led since the feed began.
        Some((self.home.gather(Kind::Keys, feed.session.0, names).await?.into_values().collect(), next))
    }

    /// The cells that have such objects: notes are written wherever the tenant is decided.
    fn cells_with(&self, listing: Listing) -> Option<Vec<Cluster>> {
        let mut cells = match listing {
            Listing::Notes => self.home.inner.site.cells().collect::<Option<Vec<_>>>()?,
            Listing::Keys | Listing::Webhooks => vec![self.home.clone()],
        };
        cells.retain(|cell| cell.inner.depot.shelf(listing.kind()).is_some());
        Some(cells)
    }

    async fn list_in(&self, cells: &[Cluster], listing: Listing, after: Option<u128>) -> Option<(Vec<Object>, bool)> {
        let mut pages = Vec::new();
        for cell in cells {
            pages.extend(cell.ask_all(Asked::List(listing.kind(), self.tenant, after), false).await?);
        }
        merge(pages)
    }

    /// The next objects by name, and whether they are the last.
    pub async fn list(&self, listing: Listing, after: Option<u128>) -> Option<(Vec<Object>, bool)> {
        self.list_in(&self.cells_with(listing)?, listing, after).await
    }

    /// The tenant's documents of the kinds that move with it.
    async fn own_documents(&self, moves: fn(u8) -> bool) -> Option<Vec<Object>> {
        let (first, tenant) = (self.home.beside(Some(FIRST)), self.tenant);
        let shelf = first.inner.depot.shelf(Kind::Documents)?;
        first.catch_up_on_documents(true).await.then_some(())?;
        let mut documents = spawn_blocking(move || shelf.owned(tenant, 0)).await.ok()?;
        documents.retain(|document| moves(document_kind(&document.name)));
        Some(documents)
    }

    /// The records of the files that a reader lacks.
    pub async fn files(&self, known: Vec<u64>) -> Option<Differing<String>> {
        let (rack, tenant) = (Arc::clone(self.home.inner.depot.files.get()?), self.tenant);
        self.home.catch_up_on_files().await?;
        let describe = move |record: &String| {
            let mut hasher = DefaultHasher::new();
            record.hash(&mut hasher);
            (Name { tenant, of: hasher.finish().into() }, Version::default(), record.len())
        };
        let list = move || {
            let (all, own) = (rack.listed(&Vec::from_iter(0..BUCKETS)), format!("{:08x}", tenant.0));
            let records = all.into_iter().map(|(record, _)| record).filter(|record| record.split('.').nth(1) == Some(own.as_str()));
            differing(records.collect(), known, describe)
        };
        spawn_blocking(list).await.ok()
    }

    /// The part of a file after so many bytes; none if it is erased, or no node has it whole.
    pub async fn lend(&self, record: String, at: u64) -> Option<Lent> {
        let lend = || {
            let (rack, record) = (self.home.inner.depot.files.get().cloned(), record.clone());
            async move { spawn_blocking(move || rack?.lend(&record, at)).await.ok()? }
        };
        if let Some(part) = lend().await {
            return Some(part);
        }
        self.home.fetch_record(record.clone()).await.then_some(())?;
        lend().await
    }

    /// Writes another shard's keys and graves.
    pub async fn put_keys(&self, keys: Vec<Object>) -> Option<()> {
        for part in keys.chunks(AT_ONCE) {
            let _turn = self.home.inner.depot.settling.turn.lock().await;
            let held = self.home.gather(Kind::Keys, self.term, part.iter().map(|key| key.name).collect()).await?;
            let new = part.iter().map(|key| imported_key(key.clone(), held.get(&key.name), self.term)).collect();
            self.home.write_all(Kind::Keys, self.term, new, false).await?;
        }
        Some(())
    }

    async fn write(&self, cell: &Cluster, kind: Kind, objects: Vec<Object>) -> Option<()> {
        for part in objects.chunks(if kind == Kind::Hooks { 1 } else { FILES_AT_ONCE }) {
            cell.ask_all(Asked::Put(kind, self.home.cell(), self.term, part.to_vec()), false).await?;
        }
        Some(())
    }

    /// Writes another shard's notes or webhooks, in the generation that begins with the move of this number.
    pub async fn put(&self, listing: Listing, number: u32, mut objects: Vec<Object>) -> Option<()> {
        objects.retain(|object| !object.version.is_grave);
        for object in &mut objects {
            let revision = self.home.inner.depot.noted.fetch_add(1, Ordering::Relaxed);
            object.version = Version { generation: number + 1, is_grave: false, term: self.term, revision };
        }
        self.write(&self.home, listing.kind(), objects).await
    }

    /// Whether this node has a file.
    pub fn has_file(&self, record: &str) -> bool {
        self.home.inner.depot.files.get().is_some_and(|rack| rack.which(record).is_some_and(|found| found == record))
    }

    /// Stores a file on this node. `next` gives the part after so many bytes, and may block.
    pub async fn take_file(&self, record: String, mut next: impl FnMut(u64) -> Option<Lent> + Send + 'static) -> Option<()> {
        let rack = Arc::clone(self.home.inner.depot.files.get()?);
        let taken = spawn_blocking(move || rack.take(&record, &mut next)).await.ok()?;
        taken.inspect_err(|error| tracing::info!(tenant = %self.tenant, ?error, "a file was not copied; will retry")).ok()
    }

    /// Returns once a majority has a file of this node.
    pub async fn spread_file(&self, record: String, bytes: u64) -> Option<()> {
        let largest = self.home.inner.depot.files.get()?.largest();
        self.home.spread_file(record, bytes.max(largest)).await.then_some(())
    }

    /// Overwrites this shard's keys, notes, webhooks and documents of a tenant that is in another shard. Nobody is erased by it.
    pub async fn remove_copies(&self, moves: fn(u8) -> bool) -> Option<()> {
        for listing in [Listing::Keys, Listing::Notes, Listing::Webhooks] {
            for cell in self.cells_with(listing)? {
                let mut after = None;
                loop {
                    let (objects, is_last) = self.list_in(std::slice::from_ref(&cell), listing, after).await?;
                    after = objects.last().map(|object| object.name.of);
                    self.overwrite(&cell, listing, objects).await?;
                    if is_last {
                        break;
                    }
                }
            }
        }
        // An empty one is written again as it is: an earlier attempt may have reached no majority.
        let emptied = |document: Object| {
            let term = document.version.term + u64::from(!document.body.is_empty());
            Object { version: Version { term, ..document.version }, body: Vec::new(), ..document }
        };
        let documents = self.own_documents(moves).await?.into_iter().map(emptied).collect();
        self.write(&self.home.beside(Some(FIRST)), Kind::Documents, documents).await
    }

    async fn overwrite(&self, cell: &Cluster, listing: Listing, objects: Vec<Object>) -> Option<()> {
        if listing != Listing::Keys {
            let grave =
                |object: Object| Object { version: Version { is_grave: true, ..object.version }, body: Vec::new(), ..object };
            return self.write(cell, listing.kind(), objects.into_iter().map(grave).collect()).await;
        }
        let blanks = objects.into_iter().map(|key| blank_key(&key, self.term).unwrap_or(key)).collect();
        let _turn = cell.inner.depot.settling.turn.lock().await;
        cell.write_all(Kind::Keys, self.term, blanks, true).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;
    use tidegate_store::keys::{Keys, is_blank_key};

    fn object(of: u128, term: u64, bytes: usize) -> Object {
        Object { name: Name { tenant: TenantId(1), of }, owner: 5, version: Version::default().next(term), body: vec![7; bytes] }
    }

    #[test]
    fn a_key_returns_over_its_blank_under_the_shards_own_term_and_an_erasure_stays() {
        let key = object(1, 3, 48);
        let blank = blank_key(&key, 3).expect("it has a secret");
        assert!(is_blank_key(&blank) && blank.owner == 0 && blank.version > key.version && blank_key(&blank, 3).is_none());
        let abroad = imported_key(key.clone(), None, 900);
        assert_eq!((abroad.version.term, &abroad.body), (900, &key.body));

        let back = imported_key(abroad.clone(), Some(&blank), 3);
        assert!(back.version > blank.version && back.version.term == 3 && (back.owner, &back.body) == (key.owner, &key.body));
        assert_eq!(imported_key(abroad.clone(), Some(&back), 4), back, "a repetition changes nothing");

        let grave = imported_key(Keys::grave(&abroad, 901), Some(&back), 3);
        assert!(grave.version.is_grave && grave.version > back.version && grave.version.term == 3);
        assert_eq!(imported_key(abroad, Some(&grave), 4), grave);
        assert!(blank_key(&grave, 4).is_some_and(|blank| blank.version.is_grave && blank.owner == 0));
    }

    #[test]
    fn after_a_first_copy_only_the_buckets_that_changed_travel() {
        let copy = |all: &[Object], known: &mut Vec<u64>| {
            let (mut copied, mut pages) = (Vec::new(), 0);
            loop {
                let page = differing(all.to_vec(), known.clone(), |one| (one.name, one.version, size(one)));
                (*known, pages) = (page.digests, pages + 1);
                copied.extend(page.items.into_iter().map(|one| one.name.of));
                if page.is_last {
                    return (copied, pages);
                }
            }
        };
        let (mut all, mut known) = (Vec::from_iter((0..100).map(|of| object(of, 1, 60_000))), Vec::new());
        let (copied, pages) = copy(&all, &mut known);
        assert!(copied.len() == 100 && pages > 1, "{} in {pages} pages", copied.len());
        assert_eq!(copy(&all, &mut known), (Vec::new(), 1));
        all[7].version.term = 2;
        let (copied, _) = copy(&all, &mut known);
        assert!(copied.contains(&7) && copied.len() < 5, "{copied:?}");
    }

    proptest! {
        #[test]
        fn pages_of_several_nodes_give_the_newest_of_every_object_once(
            nodes in prop::collection::vec(prop::collection::btree_map(0_u128..12, 1_u64..4, 0..12), 1..4),
        ) {
            let held = |node: &BTreeMap<u128, u64>| Vec::from_iter(node.iter().map(|(of, term)| object(*of, *term, 1)));
            let (mut listed, mut after) = (Vec::new(), None);
            loop {
                let page = |node| {
                    let rest = Vec::from_iter(held(node).into_iter().filter(|object| Some(object.name.of) > after));
                    Told::Listed(rest.iter().take(3).cloned().collect(), rest.len() <= 3)
                };
                let (objects, is_last) = merge(nodes.iter().map(page).collect()).expect("all are pages");
                after = objects.last().map(|object| object.name.of);
                listed.extend(objects);
                if is_last {
                    break;
                }
            }
            prop_assert_eq!(listed, Vec::from_iter(newest(nodes.iter().flat_map(held)).into_values()));
        }
    }
}
