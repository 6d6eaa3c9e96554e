//! The store under failed writes, changes of leader, moves and its limit.

use super::pieces::{Family, Index};
use super::replicas::no_leader;
use super::store::{PagedStore, Replicas};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use tidegate_handler::internal::{Action, Change, Error, ErrorKind, Result, Store, text};
use tidegate_model::TenantId;
use tidegate_router::replicated::{Name, Object, Shelf};

const TENANT: TenantId = TenantId(7);
const FAMILY: Family = Family::of(&tidegate_feature::internal::kinds::WORKFORCE);
const BYTES_MAX: u64 = 64 << 20;

/// One node in memory, which leads in `term` and fails after so many more writes.
#[derive(Default)]
struct Node {
    objects: parking_lot::Mutex<std::collections::BTreeMap<Name, Object>>,
    term: AtomicU64,
    writes_left: AtomicU64,
    /// The object of the write that failed, as a minority may have it.
    stray: parking_lot::Mutex<Vec<Object>>,
}

impl Shelf for Node {
    fn read(&self, names: &[Name]) -> Vec<Object> {
        names.iter().filter_map(|name| self.objects.lock().get(name).cloned()).collect()
    }

    fn owned(&self, tenant: TenantId, _: u64) -> Vec<Object> {
        self.objects.lock().values().filter(|object| object.name.tenant == tenant).cloned().collect()
    }

    fn keep(&self, objects: &[Object]) -> std::io::Result<()> {
        let mut held = self.objects.lock();
        for object in objects {
            if held.get(&object.name).is_none_or(|old| old.version < object.version) {
                held.insert(object.name, object.clone());
            }
        }
        Ok(())
    }

    fn digests(&self) -> Vec<u64> {
        Vec::new()
    }

    fn buckets(&self, _: &[usize]) -> Vec<Object> {
        Vec::new()
    }
}

impl Replicas for Node {
    fn term(&self, _: TenantId) -> Result<u64> {
        Ok(self.term.load(Relaxed))
    }

    fn catch_up(&self, _: Name) -> Result<()> {
        Ok(())
    }

    fn write(&self, _: u64, objects: Vec<Object>) -> Result<()> {
        for object in objects {
            if self.writes_left.load(Relaxed) == 0 {
                self.stray.lock().push(object);
                return Err(no_leader());
            }
            self.writes_left.fetch_sub(1, Relaxed);
            self.keep(&[object]).expect("kept");
        }
        Ok(())
    }
}

/// A store that has read nothing yet.
fn lead(node: &Arc<Node>, term: u64) -> PagedStore {
    node.term.store(term, Relaxed);
    node.writes_left.store(u64::MAX, Relaxed);
    PagedStore::new(FAMILY, TENANT, node.clone(), node.clone()).limited(BYTES_MAX, Error::limit(text("full", "已满")))
}

fn change(key: &str, expected: u64, action: Action) -> Change {
    Change { kind: "note", key: key.to_owned(), expected, action, count_max: usize::MAX }
}

fn put(key: &str, expected: u64, bytes: &[u8]) -> Change {
    change(key, expected, Action::Put(bytes.to_vec()))
}

fn read(store: &PagedStore, key: &str) -> Option<Vec<u8>> {
    store.get("note", key).expect("readable").map(|record| record.bytes.to_vec())
}

/// Bytes that do not compress.
fn noise(seed: u8, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    blake3::Hasher::new().update(&[seed]).finalize_xof().fill(&mut bytes);
    bytes
}

#[test]
fn large_records_are_read_back_and_their_pieces_used_again() {
    let node = Arc::new(Node::default());
    let (store, mut revision) = (lead(&node, 1), 0);
    for round in 0..6 {
        revision = store.commit(vec![put("a", revision, &noise(round, 150_000))]).expect("stored");
    }
    assert_eq!(read(&lead(&node, 2), "a"), Some(noise(5, 150_000)));
    assert_eq!(node.owned(TENANT, 0).len(), 1 + 2 * (3 + 1), "the root, and twice a record and its page");
    assert_eq!(PagedStore::new(FAMILY, TenantId(8), node.clone(), node.clone()).keys("note"), Ok(Vec::new()));

    let stale = store.commit(vec![put("b", 0, b"new"), change("a", revision - 1, Action::Check)]);
    assert_eq!((stale.map_err(|error| error.kind), store.keys("note")), (Err(ErrorKind::Stale), Ok(vec!["a".to_owned()])));
    store.commit(vec![change("a", revision, Action::Delete)]).expect("deleted");
    assert!(node.owned(TENANT, 0).iter().all(|object| object.body.len() < 1_000), "nothing of it is left");
    assert!(store.commit(vec![put("a", 0, b"again")]).expect("stored") > revision);
}

#[test]
fn a_change_is_whole_or_absent_wherever_it_or_the_next_leaders_breaks_off() {
    for (first, second) in (0..8).flat_map(|first| (0..8).map(move |second| (first, second))) {
        let node = Arc::new(Node::default());
        let old = lead(&node, 1);
        let revision = old.commit(vec![put("a", 0, b"old"), put("b", 0, b"old")]).expect("stored");
        node.writes_left.store(first, Relaxed);
        let is_acknowledged = old.commit(vec![put("a", revision, b"new"), put("b", revision, b"new")]).is_ok();
        let next = lead(&node, 2);
        node.writes_left.store(second, Relaxed);
        let has_third = next.commit(vec![put("c", 0, b"third")]).is_ok();
        // The first leader's last write arrives late.
        let stray: Vec<_> = node.stray.lock().drain(..).filter(|object| object.version.term == 1).collect();
        node.keep(&stray).expect("kept");

        let last = lead(&node, 3);
        assert_eq!(read(&last, "a"), read(&last, "b"), "{first} {second}");
        assert!(!is_acknowledged || read(&last, "a") == Some(b"new".into()), "{first} {second}");
        assert!(!has_third || read(&last, "c") == Some(b"third".into()), "{first} {second}");
        last.commit(vec![put("d", 0, b"fourth")]).expect("stored");
        let filled = node.owned(TENANT, 0).into_iter().filter(|object| !object.body.is_empty());
        let used = Index::read(&*node, FAMILY, TENANT).expect("an index").pieces();
        assert_eq!(filled.filter_map(|object| FAMILY.piece_number(object.name)).collect::<Vec<_>>(), Vec::from_iter(used));
    }
}

#[test]
fn a_shard_in_an_earlier_term_goes_on_with_a_tenant() {
    let node = Arc::new(Node::default());
    let mut revision = 0;
    for term in [900, 900, 3, 3, 2] {
        revision = lead(&node, term).commit(vec![put("a", revision, &noise(revision as u8, 100))]).expect("stored");
        assert_eq!(read(&lead(&node, term), "a"), Some(noise(revision as u8 - 1, 100)));
    }
}

#[test]
fn a_lost_piece_is_an_error_and_not_an_absent_record() {
    let node = Arc::new(Node::default());
    lead(&node, 1).commit(vec![put("a", 0, b"text")]).expect("stored");
    node.objects.lock().retain(|name, _| *name == FAMILY.root_name(TENANT) || FAMILY.piece_number(*name) != Some(0));
    assert_eq!(lead(&node, 1).get("note", "a").map_err(|error| error.kind), Err(ErrorKind::Internal));
}

#[test]
fn a_full_store_takes_deletions_and_then_records_again() {
    let node = Arc::new(Node::default());
    let store = lead(&node, 1);
    let revision = store.commit(vec![put("small", 0, b"text")]).expect("stored");
    // The rest of the limit, as one record that is never read.
    let mut index = Index::read(&*node, FAMILY, TENANT).expect("an index");
    let (number, page) = index.pages.pop_first().expect("a page");
    let mut page = serde_json::json!(*page);
    page["note/large"] = serde_json::json!({ "revision": 1, "blob": { "pieces": [], "bytes": BYTES_MAX - 4_096, "hash": "" } });
    let mut bodies = Vec::new();
    let blob = super::pieces::Blob::new(page.to_string().as_bytes(), &mut (9..), &mut bodies).expect("a blob");
    index.root.pages.insert(number, blob);
    let named = bodies.into_iter().map(|(piece, body)| (FAMILY.piece_name(TENANT, piece), body));
    for (name, body) in named.chain([(FAMILY.root_name(TENANT), serde_json::to_vec(&index.root).expect("JSON"))]) {
        node.keep(&[Object { name, owner: 0, version: index.version.expect("a root").next(1), body }]).expect("kept");
    }

    assert_eq!(store.commit(vec![put("more", 0, b"text")]).map_err(|error| error.kind), Err(ErrorKind::Limit));
    assert_eq!(store.bytes(), BYTES_MAX);
    store.commit(vec![change("small", revision, Action::Delete)]).expect("deleted");
    store.commit(vec![put("more", 0, b"text")]).expect("there is room again");
}
