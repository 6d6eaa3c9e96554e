//! A store on a real directory, with a bucket in memory.

use super::*;
use crate::blobs::store::record_name;
use crate::blobs::{BlobLimits, Tree};
use crate::keys::{Keys, Whom};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tidegate_journal::RealDisk;
use tidegate_model::file::{FileHash, FileOwner, Uploader};
use tidegate_model::ids::ConversationId;

const OWNER: FileOwner = FileOwner { tenant: TenantId(1), conversation: ConversationId(7), by: Uploader::Customer };
const TEXT: &[u8] = b"the invoice for order 77120345";
const WAIT: Millis = Millis(3_600_000);

#[derive(Default)]
struct Memory {
    objects: Mutex<BTreeMap<String, Vec<u8>>>,
    is_down: AtomicBool,
    /// Runs once, during the next upload.
    meanwhile: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl Memory {
    fn check(&self) -> io::Result<()> {
        if self.is_down.load(Ordering::Relaxed) { Err(io::ErrorKind::ConnectionRefused.into()) } else { Ok(()) }
    }
}

impl Bucket for Memory {
    fn put(&self, name: &str, bytes: u64, read: &dyn Fn(&mut [u8], u64) -> io::Result<()>) -> io::Result<()> {
        self.check()?;
        if let Some(meanwhile) = self.meanwhile.lock().take() {
            meanwhile();
        }
        let mut object = vec![0; bytes as usize];
        read(&mut object, 0)?;
        self.objects.lock().insert(name.to_owned(), object);
        Ok(())
    }

    fn get(&self, name: &str, write: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<bool> {
        self.check()?;
        self.objects.lock().get(name).map_or(Ok(false), |object| object.chunks(7).try_for_each(write).map(|()| true))
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        self.check().map(|()| drop(self.objects.lock().remove(name)))
    }
}

struct Cluster {
    dir: tempfile::TempDir,
    keys: Keys,
    bucket: Arc<Memory>,
    now: Arc<AtomicU64>,
}

type Node = Arc<Store<Tree>>;

impl Cluster {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::create_dir(dir.path().join("keys")).expect("created");
        let keys = Keys::open(RealDisk::open(dir.path().join("keys")).expect("a directory"), Arc::new(|| 0)).expect("opened").0;
        Self { dir, keys, bucket: Arc::default(), now: Arc::new(AtomicU64::new(1_000_000_000)) }
    }

    fn without_bucket(&self, name: &str) -> Node {
        let (tree, now) = (Tree::open(self.dir.path().join(name)).expect("a tree"), Arc::clone(&self.now));
        let clock = Arc::new(move || now.load(Ordering::Relaxed));
        Store::sealed(tree, BlobLimits::default(), clock, Some(self.keys.clone())).expect("opened").0
    }

    fn node(&self, name: &str) -> Node {
        let node = self.without_bucket(name);
        attach_bucket(&node, self.bucket.clone());
        node
    }

    fn objects(&self) -> usize {
        self.bucket.objects.lock().len()
    }

    fn pass(&self, time: Millis) {
        self.now.fetch_add(time.0, Ordering::Relaxed);
    }

    fn erase(&self, node: &Node) {
        node.forget(OWNER.tenant, &[OWNER.conversation]).expect("removed");
        self.keys.erase(OWNER.tenant, Whom::Conversation(OWNER.conversation)).expect("erased");
    }
}

fn upload(node: &Node) -> FileHash {
    let mut upload = node.begin(OWNER, None).expect("room");
    upload.write(TEXT).expect("written");
    upload.finish("text/plain".into(), "a.txt".into()).expect("durable").hash
}

fn offload(node: &Node) -> io::Result<()> {
    blobs_to_offload(node, Millis(0), 10).into_iter().try_for_each(|copy| offload_blob(node, copy))
}

fn delete(node: &Node, tenancy: Option<Tenancy>) -> io::Result<()> {
    objects_to_delete(node, &|_| tenancy, WAIT, 10)
        .into_iter()
        .try_for_each(|(object, tenancy)| delete_object(node, object, tenancy))
}

fn copy(from: &Node, to: &Node, hash: FileHash) {
    let record = record_name(hash, OWNER);
    to.take(&record, &mut |at| from.lend(&record, at)).expect("taken");
}

fn read(node: &Node, hash: FileHash) -> Result<Vec<u8>, BlobError> {
    node.read(hash)?.part()
}

#[test]
fn an_earlier_file_moves_encrypted_and_an_outage_loses_nothing() {
    let cluster = Cluster::new();
    let hash = upload(&cluster.without_bucket("a"));
    let node = cluster.node("a");
    cluster.bucket.is_down.store(true, Ordering::Relaxed);
    assert!(offload(&node).is_err());
    assert_eq!((read(&node, hash), bucket_backlog(&node)), (Ok(TEXT.to_vec()), (1, 0)));

    cluster.bucket.is_down.store(false, Ordering::Relaxed);
    offload(&node).expect("moved");
    let node = cluster.node("a");
    assert_eq!((read(&node, hash), bucket_backlog(&node), cluster.objects()), (Ok(TEXT.to_vec()), (0, 0), 1));
    assert!(cluster.bucket.objects.lock().values().all(|object| !object.windows(8).any(|part| part == b"77120345")));
    assert_eq!(read(&cluster.without_bucket("a"), hash), Err(BlobError::Failed));
    cluster.bucket.is_down.store(true, Ordering::Relaxed);
    assert_eq!(read(&node, hash), Err(BlobError::Busy { retry_after: AGAIN }), "the bytes have left the disk");
}

#[test]
fn a_damaged_object_is_noticed_and_replaced_by_a_node_that_still_has_the_file() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.node("a"), cluster.node("b"));
    let hash = upload(&a);
    copy(&a, &b, hash);
    offload(&a).expect("moved");
    cluster.bucket.objects.lock().values_mut().for_each(|object| object[FILE_HEAD] ^= 1);
    assert_eq!(read(&a, hash), Err(BlobError::Damaged));
    offload(&b).expect("moved");
    assert_eq!((read(&a, hash), cluster.objects()), (Ok(TEXT.to_vec()), 1));
}

#[test]
fn a_late_deletion_spares_what_an_erased_customer_sends_again() {
    let cluster = Cluster::new();
    let node = cluster.node("a");
    upload(&node);
    offload(&node).expect("moved");
    // As `tidegate erase` does on a stopped node.
    cluster.erase(&cluster.without_bucket("a"));
    let node = cluster.node("a");
    let hash = upload(&node);
    offload(&node).expect("moved");
    assert_eq!(cluster.objects(), 2);
    delete(&node, Some(Tenancy::Here)).expect("deleted");
    assert_eq!((read(&node, hash), cluster.objects(), bucket_backlog(&cluster.node("a"))), (Ok(TEXT.to_vec()), 1, (0, 0)));
}

#[test]
fn a_file_that_is_removed_during_its_upload_does_not_stay_in_the_bucket() {
    let cluster = Cluster::new();
    let node = cluster.node("a");
    let (hash, same) = (upload(&node), Arc::clone(&node));
    let remove = move || {
        same.remove_tenants(&[OWNER.tenant].into()).expect("removed");
    };
    *cluster.bucket.meanwhile.lock() = Some(Box::new(remove));
    offload(&node).expect("uploaded");
    delete(&node, Some(Tenancy::Deleted)).expect("deleted");
    assert_eq!((node.holds(hash), cluster.objects(), node.disk.list().expect("names")), (false, 0, Vec::new()));
}

#[test]
fn one_nodes_sweep_deletes_an_object_only_if_the_file_does_not_come_back() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.node("a"), cluster.node("b"));
    let hash = upload(&a);
    offload(&a).expect("moved");
    copy(&a, &b, hash);
    for (comes_back, objects) in [(true, 1), (false, 0)] {
        cluster.pass(BlobLimits::default().grace);
        assert_eq!(b.sweep(&BTreeSet::new()).expect("swept").blobs, 1);
        delete(&b, Some(Tenancy::Here)).expect("not due");
        assert_eq!((cluster.objects(), bucket_backlog(&b).1), (1, 1));
        if comes_back {
            copy(&a, &b, hash);
        }
        cluster.pass(WAIT);
        delete(&b, Some(Tenancy::Here)).expect("due");
        assert_eq!((cluster.objects(), bucket_backlog(&b).1), (objects, 0));
    }
}

#[test]
fn the_shard_that_a_tenant_has_left_deletes_no_object() {
    let cluster = Cluster::new();
    let (source, target) = (cluster.node("a"), cluster.node("b"));
    let hash = upload(&source);
    offload(&source).expect("moved");
    copy(&source, &target, hash);
    source.remove_tenants(&[OWNER.tenant].into()).expect("removed");
    cluster.pass(WAIT);
    for (tenancy, tombstones) in [(None, 1), (Some(Tenancy::Elsewhere), 0)] {
        delete(&source, tenancy).expect("nothing to delete");
        assert_eq!((read(&target, hash), bucket_backlog(&source).1), (Ok(TEXT.to_vec()), tombstones));
    }
}
