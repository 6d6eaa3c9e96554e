//! Tests of the cache and the index, on real directories and with small limits.

use super::files::PENDING;
use super::shared::Shared;
use super::*;
use crate::replicated::{BUCKETS, Name, Object, Shelf};
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use tempfile::{TempDir, tempdir};
use tidegate_journal::RealDisk;

const TENANT: TenantId = TenantId(1);
const TEXT: &[u8] = b"my order is late";
const SMALL: Limits = Limits { slots: KEYS_MAX, cached: 16, batch: 64 };
/// The index takes changes only when it is told to.
const MANUAL: Limits = Limits { batch: 1 << 20, ..SMALL };

fn open_at(dir: &Path, limits: Limits, clock: Clock, shared: Option<Shared>) -> Keys {
    Keys::open_as(RealDisk::open(dir).expect("a directory"), clock, limits, shared).expect("opened").0
}

fn open(dir: &TempDir, limits: Limits) -> Keys {
    open_at(dir.path(), limits, Arc::new(|| 0), None)
}

fn open_shared(dir: &TempDir) -> Keys {
    let keys = open_at(dir.path(), Limits { batch: 4_096, ..SMALL }, Arc::new(|| 0), Some(Shared::default()));
    keys.follow_term(|| 1);
    keys
}

/// A text of a conversation whose customer has the same number, sealed but not yet durable.
fn sealed(keys: &Keys, number: u32) -> Vec<u8> {
    let (key, secret) = keys.key(TENANT, id(number), CustomerId(number.into()), expiry::INPUT_HOLD_MS).expect("a key");
    let mut text = Vec::new();
    seal(&secret, key, 1, TEXT, &mut text);
    text
}

#[test]
fn a_missing_key_is_reported_unless_its_tenant_is_deleted() {
    let (one, other) = (tempdir().expect("a directory"), tempdir().expect("a directory"));
    let (text, keys) = (sealed(&open(&one, SMALL), 1), open_shared(&other));
    keys.know_deleted(Box::new(|tenant| tenant == TENANT));
    let read = |tenant| {
        let body = Sealer::open(&keys, tenant, &Item::FromCustomer, text.clone().into());
        (body.to_vec(), keys.inner.has_told.load(Ordering::Relaxed))
    };
    assert_eq!(read(TENANT), (ERASED.to_vec(), false));
    keys.know_away(Box::new(|tenant| tenant == TenantId(3)));
    assert_eq!(read(TenantId(3)), (Vec::new(), false), "another shard has its keys");
    assert_eq!(read(TenantId(2)), (Vec::new(), true));
}

fn id(number: u32) -> ConversationId {
    ConversationId(number.into())
}

fn customer(number: u32) -> Whom {
    Whom::Customer(CustomerId(number.into()))
}

fn fill(keys: &Keys, numbers: std::ops::RangeInclusive<u32>) -> Vec<Vec<u8>> {
    let texts = numbers.map(|number| sealed(keys, number)).collect();
    keys.settle().expect("durable");
    texts
}

fn evict(keys: &Keys) {
    keys.table.update_index(1).expect("indexed");
    keys.table.cache.write().evict_all();
}

/// The conversations from 1 on are found in every way, under the keys that sealed `texts`.
#[track_caller]
fn assert_whole(keys: &Keys, texts: &[Vec<u8>]) {
    assert_eq!(keys.len(), texts.len() as u64);
    for (number, text) in (1..).zip(texts) {
        assert_eq!(keys.threads_of(TENANT, customer(number)), [id(number)]);
        assert_eq!(&sealed(keys, number), text, "conversation {number} has another key");
        assert_eq!(keys.text(text).as_deref(), Some(TEXT));
    }
}

/// Copies files with their modification times.
fn copy(from: &TempDir, to: &TempDir, is_wanted: impl Fn(&str) -> bool) {
    for entry in fs::read_dir(from).expect("listed").flatten().filter(|entry| is_wanted(&entry.file_name().to_string_lossy())) {
        let target = to.path().join(entry.file_name());
        fs::copy(entry.path(), &target).expect("copied");
        set_modified(&target, modified(&entry.path()));
    }
}

/// What a crash at this instant would leave.
fn image(dir: &TempDir) -> TempDir {
    let image = tempdir().expect("a directory");
    copy(dir, &image, |_| true);
    image
}

fn modified(path: &Path) -> std::time::SystemTime {
    fs::metadata(path).and_then(|facts| facts.modified()).expect("a time")
}

fn set_modified(path: &Path, time: std::time::SystemTime) {
    fs::File::open(path).and_then(|file| file.set_modified(time)).expect("set");
}

fn overwrite(path: &Path, at: u64, bytes: &[u8]) {
    fs::File::options().write(true).open(path).and_then(|file| file.write_all_at(bytes, at)).expect("written");
}

#[test]
fn a_conversation_without_a_key_is_remembered_until_it_gets_one() {
    let dir = tempdir().expect("a directory");
    let keys = open(&dir, MANUAL);
    let threads = || keys.threads_of(TENANT, Whom::Conversation(id(1)));
    let is_known = || keys.table.cache.read().knows(By::Conversation(TENANT, id(1)));
    assert!(!is_known() && threads().is_empty() && is_known());
    let texts = fill(&keys, 1..=1);
    // Other keys push it out of memory.
    for from in [100, 200, 300] {
        fill(&keys, from..=from + 49);
        keys.table.update_index(1).expect("indexed");
    }
    assert!(!is_known());
    assert_eq!((threads(), sealed(&keys, 1)), (vec![id(1)], texts[0].clone()));
}

#[test]
fn keys_leave_memory_and_come_back() {
    let dir = tempdir().expect("a directory");
    let keys = open(&dir, SMALL);
    let mut texts = Vec::new();
    for from in (1..2_000).step_by(50) {
        texts.extend(fill(&keys, from..=from + 49));
        assert!(keys.table.cache.read().len() <= SMALL.cached + 4 * SMALL.batch + 50);
    }
    assert_whole(&keys, &texts);
    drop(keys);
    let keys = open(&dir, SMALL);
    assert_eq!(keys.table.cache.read().len(), 0);
    assert_whole(&keys, &texts);
    assert_eq!(keys.table.cache.read().len(), SMALL.cached);
    assert_eq!(keys.tenants(), [TENANT]);
}

#[test]
fn threads_that_race_with_eviction_and_erasure_see_one_key_and_no_erased_one() {
    let dir = tempdir().expect("a directory");
    let keys = open(&dir, Limits { cached: 2, batch: 8, ..SMALL });
    let doomed = fill(&keys, 1_001..=1_030);
    let (erased, keys) = (AtomicU64::new(0), &keys);
    let seal_all = || {
        let one = |number| {
            let gone = erased.load(Ordering::SeqCst) as usize;
            let readable: Vec<_> = doomed.iter().map(|text| keys.text(text).is_some()).collect();
            assert!(!readable[..gone].contains(&true), "an erased key came back");
            fill(keys, number..=number).remove(0)
        };
        (1..=300).map(one).collect::<Vec<_>>()
    };
    let texts = std::thread::scope(|scope| {
        let threads = [(); 3].map(|()| scope.spawn(seal_all));
        for number in 1_001..=1_030 {
            keys.erase(TENANT, customer(number)).expect("erased");
            erased.fetch_add(1, Ordering::SeqCst);
        }
        threads.map(|thread| thread.join().expect("no panic"))
    });
    texts.iter().for_each(|texts| assert_whole(keys, texts));
}

#[test]
fn an_evicted_key_is_erased_and_its_slot_is_used_again() {
    let dir = tempdir().expect("a directory");
    let keys = open(&dir, SMALL);
    let texts = fill(&keys, 1..=100);
    let owner = CustomerId(0x1122_3344_5566_7788);
    for number in [7, 8] {
        keys.key(TENANT, id(number), owner, 0).expect("the customer is known now");
    }
    evict(&keys);
    assert!(keys.threads_of(TENANT, customer(7)).is_empty());
    assert_eq!(keys.erase(TENANT, Whom::Conversation(id(7))).expect("erased"), [id(7), id(8)]);
    for entry in fs::read_dir(&dir).expect("listed").flatten() {
        let bytes = fs::read(entry.path()).unwrap_or_default();
        assert!(!bytes.windows(8).any(|id| id == owner.0.to_be_bytes() || id == owner.0.to_le_bytes()), "{entry:?}");
    }
    drop(keys);
    let keys = open(&dir, SMALL);
    fill(&keys, 101..=102);
    assert_eq!((keys.len(), keys.table.cache.read().end), (100, 100));
    evict(&keys);
    assert!(matches!(keys.unseal(&texts[6]), Unsealed::Erased) && keys.text(&texts[8]).is_some());
}

#[test]
fn a_crash_before_the_index_is_written_loses_nothing() {
    let dir = tempdir().expect("a directory");
    let keys = open(&dir, MANUAL);
    let mut texts = fill(&keys, 1..=FILE_SLOTS + 5);
    evict(&keys);
    let time = modified(&dir.path().join("keys-0000"));
    keys.key(TENANT, id(2), CustomerId(1 << 40), 0).expect("another customer");
    keys.destroy(TENANT, &[id(1)], false).expect("destroyed");
    texts.extend(fill(&keys, 100_001..=100_003));

    let crashed = image(&dir);
    // A power cut may keep the data of a file and lose its new time.
    set_modified(&crashed.path().join("keys-0000"), time);
    let keys = open(&crashed, MANUAL);
    assert_eq!(keys.len(), u64::from(FILE_SLOTS) + 7);
    assert_eq!(keys.threads_of(TENANT, Whom::Customer(CustomerId(1 << 40))), [id(2)]);
    assert!(matches!(keys.unseal(&texts[0]), Unsealed::Erased));
    assert_eq!(fill(&keys, 100_001..=100_003), texts[texts.len() - 3..]);
}

#[test]
fn a_missing_damaged_outdated_or_foreign_index_is_rebuilt() {
    let (dir, other) = (tempdir().expect("a directory"), tempdir().expect("another"));
    fill(&open(&other, SMALL), 500..=600);
    let mut texts = fill(&open(&dir, SMALL), 1..=100);
    let outdated = image(&dir);
    texts.extend(fill(&open(&dir, MANUAL), 101..=FILE_SLOTS + 1));
    let is_index = |name: &str| name.starts_with("key-index.");
    let harms: [&dyn Fn(&TempDir); 7] = [
        &|dir| fs::remove_file(dir.path().join(index::FILE)).expect("removed"),
        &|dir| fs::remove_file(dir.path().join(PENDING)).expect("removed"),
        &|dir| overwrite(&dir.path().join(index::FILE), 0, &[7; 100]),
        &|dir| overwrite(&dir.path().join(index::FILE), 100_000, &[7; 600_000]),
        &|dir| copy(&outdated, dir, is_index),
        &|dir| copy(&other, dir, is_index),
        // Not even a new index can be stored.
        &|dir| {
            fs::remove_file(dir.path().join(index::FILE)).and_then(|()| fs::create_dir(dir.path().join(index::FILE))).expect("made")
        },
    ];
    for harm in harms {
        let harmed = image(&dir);
        harm(&harmed);
        assert_whole(&open(&harmed, SMALL), &texts);
    }
}

#[test]
fn restored_key_files_replace_what_the_index_knows() {
    let dir = tempdir().expect("a directory");
    let texts = fill(&open(&dir, SMALL), 1..=100);
    let backup = image(&dir);
    let keys = open(&dir, MANUAL);
    fill(&keys, 101..=FILE_SLOTS + 1);
    keys.erase(TENANT, customer(5)).expect("erased");
    drop(keys);
    fs::remove_file(dir.path().join("keys-0001")).expect("removed");
    copy(&backup, &dir, |name| name == "keys-0000");
    let keys = open(&dir, SMALL);
    assert_whole(&keys, &texts);
    assert!(keys.threads_of(TENANT, customer(FILE_SLOTS + 1)).is_empty());
}

#[test]
fn a_start_reads_no_unchanged_file_and_the_regular_check_finds_silent_damage() {
    let dir = tempdir().expect("a directory");
    let texts = fill(&open(&dir, MANUAL), 1..=FILE_SLOTS + 1);
    let file = dir.path().join("keys-0000");
    let time = modified(&file);
    overwrite(&file, 60, &[7; 8]);
    set_modified(&file, time);
    let sql = "DELETE FROM slots WHERE slot = 1; UPDATE slots SET kind = 1 WHERE slot = 2";
    rusqlite::Connection::open(dir.path().join(index::FILE)).and_then(|index| index.execute_batch(sql)).expect("changed");

    let keys = open(&dir, MANUAL);
    fill(&keys, 100_000..=100_000);
    assert_eq!(keys.text(&texts[2]).as_deref(), Some(TEXT), "a slot that the index calls free keeps its key");
    drop(keys);
    overwrite(&file, 3 * 128 + 60, &[7; 8]);
    set_modified(&file, time);
    let keys = open(&dir, MANUAL);
    let damaged = |keys: &Keys| keys.damaged_files().iter().map(|(_, slots)| slots).sum::<u64>();
    assert!(damaged(&keys) < 2, "the start read the file");
    keys.table.check(0).and_then(|()| keys.table.repair()).expect("checked");
    assert_eq!(keys.damaged_files(), [("keys-0000".to_owned(), 2)]);
    assert_eq!(keys.threads_of(TENANT, customer(2)), [id(2)]);
    assert!(matches!(keys.unseal(&texts[0]), Unsealed::Broken));
}

#[test]
fn slots_go_on_beyond_four_million() {
    let dir = tempdir().expect("a directory");
    let mut texts = fill(&open(&dir, SMALL), 1..=1);
    // Sparse files, whose slots count as damaged and are never used.
    overwrite(&dir.path().join("keys-0000"), 128, &vec![0; slots::FILE_BYTES as usize - 128]);
    for file in 1..(1 << 22) / FILE_SLOTS {
        let file = fs::File::create(dir.path().join(slots::name(file))).expect("made");
        file.write_all_at(slots::TRAILER, slots::FILE_BYTES).expect("written");
    }
    texts.extend(fill(&open(&dir, SMALL), 2..=3));
    let keys = open(&dir, SMALL);
    assert_eq!(keys.table.cache.read().end, (1 << 22) + 2);
    assert_whole(&keys, &texts);
    keys.erase(TENANT, customer(3)).expect("erased");
    assert!(matches!(keys.unseal(&texts[2]), Unsealed::Erased));
}

#[test]
fn old_keys_are_listed_from_index_and_cache_and_a_used_one_outlasts_eviction() {
    let (dir, now) = (tempdir().expect("a directory"), Arc::new(AtomicU64::new(0)));
    let clock = Arc::clone(&now);
    let keys = open_at(dir.path(), MANUAL, Arc::new(move || clock.load(Ordering::SeqCst)), None);
    fill(&keys, 3..=6);
    evict(&keys);
    fill(&keys, 1..=2);
    now.store(60_000, Ordering::SeqCst);
    fill(&keys, 7..=7);
    assert_eq!(keys.expire(TENANT, &[id(4)]).expect("expired"), [id(4)]);
    assert_eq!(keys.made_before(TENANT, 1, id(0), 4), [1, 2, 3, 5].map(id));
    assert_eq!(keys.made_before(TENANT, 1, id(5), 4), [id(6)]);
    assert_eq!(keys.made_before(TenantId(2), u64::MAX, id(0), 4), []);
    sealed(&keys, 5);
    evict(&keys);
    assert_eq!(keys.expire(TENANT, &[id(5), id(6)]).expect("expired"), [id(6)]);
}

fn new_object(keys: &Keys, number: u32) -> Object {
    let need = Need { name: Name { tenant: TENANT, of: number.into() }, customer: CustomerId(number.into()) };
    keys.wanted(&need, None, 1).expect("a key")
}

#[test]
fn a_cluster_key_stays_settled_and_readable_after_eviction() {
    let dir = tempdir().expect("a directory");
    let keys = open_shared(&dir);
    let objects: Vec<_> = (1..=100).map(|number| new_object(&keys, number)).collect();
    keys.keep(&objects).expect("kept");
    keys.settled(&objects, 1);
    evict(&keys);
    let texts = fill(&keys, 1..=100);
    evict(&keys);
    assert_eq!(keys.text(&texts[0]).as_deref(), Some(TEXT));
    assert_eq!(keys.owned(TENANT, 2), objects[1..2]);
    keys.keep(&[Keys::grave(&objects[1], 1)]).expect("buried");
    let (digests, crashed) = (keys.digests(), image(&dir));
    drop(keys);
    for keys in [open_shared(&dir), open_shared(&crashed)] {
        assert_eq!((keys.len(), keys.digests()), (100, digests.clone()));
        assert!(matches!(keys.unseal(&texts[1]), Unsealed::Erased));
        assert!(keys.need_of(TENANT, id(1), CustomerId::NONE).is_some(), "nothing is settled after a start");
    }
}

/// Copies what differs, and returns how many keys were sent.
fn synchronize(from: &Keys, to: &Keys) -> usize {
    let (theirs, ours, mut sent) = (from.digests(), to.digests(), 0);
    let mut open: Vec<_> = (0..BUCKETS).filter(|bucket| theirs[*bucket] != ours[*bucket]).map(KeyRange::bucket).collect();
    while !open.is_empty() {
        let (listed, next) = to.compare(&open, from.summarize(&open).expect("described")).expect("compared");
        to.keep(&listed).expect("kept");
        (open, sent) = (next, sent + listed.len());
    }
    sent
}

#[test]
fn two_nodes_exchange_little_more_than_their_difference() {
    let dirs = [(); 2].map(|()| tempdir().expect("a directory"));
    let [one, other] = dirs.each_ref().map(open_shared);
    // As many keys in one bucket as two million would put there.
    let is_first_bucket = |number: &u32| crate::replicated::bucket_of(&Name { tenant: TENANT, of: (*number).into() }) == 0;
    let objects: Vec<_> = (1..).filter(is_first_bucket).take(2_001).map(|number| new_object(&one, number)).collect();
    one.keep(&objects[1..]).expect("kept");
    assert_eq!(synchronize(&one, &other), 2_000);
    evict(&one);
    one.keep(&[objects[0].clone(), Keys::grave(&objects[1], 1)]).expect("kept");
    assert!((2..=64).contains(&synchronize(&one, &other)));
    assert_eq!(one.digests(), other.digests());
    assert_eq!(other.buckets(&[0]).len(), 2_001);
}

mod nightly {
    use super::*;
    use std::time::Instant;
    use tidegate_model::name::mix;

    fn resident_kib() -> f64 {
        let status = fs::read_to_string("/proc/self/status").expect("a process");
        let field = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
        field.and_then(|kib| kib.parse().ok()).expect("its resident memory")
    }

    /// A directory with so many keys, and the resident memory when the last was added.
    fn fill(total: u64) -> (TempDir, f64) {
        let dir = tempdir().expect("a directory");
        let keys = open(&dir, Limits::default());
        for number in 0..total {
            let conversation = ConversationId(u128::from(mix(number + 1)) << 64);
            keys.key(TENANT, conversation, CustomerId(mix(!number)), 0).expect("nobody is refused");
            if number % 256 == 0 {
                keys.settle().expect("durable");
                // The index may fall four batches behind. How far it does depends on the disk, and would decide the comparison.
                keys.table.update_index(keys.table.limits.batch).expect("indexed");
            }
        }
        (dir, resident_kib())
    }

    fn seconds_to_open(dir: &TempDir, total: u64) -> f64 {
        let began = Instant::now();
        let keys = open(dir, Limits::default());
        assert_eq!(keys.len(), total);
        began.elapsed().as_secs_f64()
    }

    /// `TIDEGATE_CUSTOMERS` replaces the five million.
    #[test]
    #[ignore = "long tier"]
    fn five_million_keys_cost_little_more_than_half_a_million() {
        let total: u64 = std::env::var("TIDEGATE_CUSTOMERS").map_or(5_000_000, |count| count.parse().expect("a number"));
        // A start reads the last file, so both counts end with a full one.
        let counts = [total / 10, total].map(|count| count.next_multiple_of(FILE_SLOTS.into()));
        let filled = counts.map(fill);
        let (kib, mut seconds) = ([filled[0].1, filled[1].1], [f64::INFINITY; 2]);
        // In turns, so that a busy minute falls on both.
        for at in [0, 1].repeat(50) {
            seconds[at] = seconds[at].min(seconds_to_open(&filled[at].0, counts[at]));
        }
        println!("{counts:?} keys: {kib:?} KiB resident, opened in {seconds:?} s");
        assert!([kib, seconds].iter().all(|[few, many]| *many <= 1.5 * few));
    }
}
