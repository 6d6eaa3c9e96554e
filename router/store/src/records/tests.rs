//! Batches against a model, and what survives a reopening, a copy and an import.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

const TENANT: TenantId = TenantId(7);
const KIND: u8 = 2;
const NOW_MS: u64 = 1_800_000_000_000;

fn open(dir: &Path) -> RecordDb {
    let db = RecordDb::open(&dir.join(RECORD_FILE), Arc::new(|_, _| {})).unwrap();
    if !db.is_imported() {
        db.import(std::iter::empty()).unwrap();
    }
    db
}

fn put(key: &str, text: &str) -> Step {
    Step::Write(Row::new(KIND, key, Some(text.into())))
}

fn remove(key: &str) -> Step {
    Step::Write(Row::new(KIND, key, None))
}

fn at(key: &str, revision: u64) -> Step {
    Step::Require { kind: KIND, key: key.into(), revision }
}

fn batch(steps: Vec<Step>) -> Batch {
    Batch::new(TENANT, NOW_MS, steps).unwrap()
}

fn apply(db: &RecordDb, steps: Vec<Step>) -> Outcome {
    db.apply(&batch(steps)).unwrap()
}

fn all(db: &RecordDb) -> BTreeMap<Vec<u8>, Vec<u8>> {
    db.by_key(TENANT, KIND, &[], usize::MAX).unwrap().into_iter().map(|row| (row.key, row.body.unwrap())).collect()
}

fn files_have(dir: &Path, text: &str) -> bool {
    let has = |bytes: Vec<u8>| bytes.windows(text.len()).any(|part| part == text.as_bytes());
    std::fs::read_dir(dir).unwrap().any(|file| has(std::fs::read(file.unwrap().path()).unwrap()))
}

#[test]
fn a_batch_that_fails_at_its_last_step_changes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let db = open(dir.path());
    let Outcome::Done(first) = apply(&db, vec![at("a", 0), put("a", "one")]) else { panic!("refused") };
    assert_eq!(apply(&db, vec![put("b", "two"), remove("a"), at("c", first)]), Outcome::Conflict);
    assert_eq!(apply(&db, vec![put("b", "two"), Step::Limit { kind: KIND, count: 1 }]), Outcome::Full(1));
    assert_eq!((all(&db), db.count(TENANT, KIND)), ([("a".into(), "one".into())].into(), 1));
    let swap = vec![at("a", first), remove("a"), put("b", "two"), Step::Limit { kind: KIND, count: 1 }];
    assert!(matches!(apply(&db, swap), Outcome::Done(second) if second > first));
    drop(db);
    let db = open(dir.path());
    assert_eq!((all(&db), db.count(TENANT, KIND)), ([("b".into(), "two".into())].into(), 1));
}

#[test]
fn a_repeated_batch_has_its_first_outcome_after_a_restart_until_a_day_has_passed() {
    let dir = tempfile::tempdir().unwrap();
    let keyed = Batch { answer: b"created".into(), ..batch(vec![at("a", 0), put("a", "one")]) };
    let first = open(dir.path()).apply(&keyed).unwrap();
    let db = open(dir.path());
    assert_eq!((db.apply(&keyed).unwrap(), db.answer_of(keyed.id).unwrap()), (first, Some(b"created".into())));
    db.apply(&Batch { at_ms: NOW_MS + 86_400_001, ..batch(Vec::new()) }).unwrap();
    assert_eq!(db.answer_of(keyed.id).unwrap(), None);
}

#[test]
fn a_fence_keeps_an_older_term_out_and_a_lock_another_holder() {
    let dir = tempfile::tempdir().unwrap();
    let db = open(dir.path());
    let passes = |step| apply(&db, vec![step]) != Outcome::Conflict;
    let fence = |term| Step::Fence { name: "leader".into(), term };
    assert_eq!([255, 256, 255, 256].map(fence).map(passes), [true, true, false, true]);
    db.begin_lineage().unwrap();
    assert!(passes(fence(1)));
    let lock = |(holder, until_ms)| Step::Lock { name: "path".into(), holder, until_ms };
    let turns = [(1, NOW_MS + 1), (2, NOW_MS + 1), (2, 0), (1, 0), (2, NOW_MS + 1)];
    assert_eq!(turns.map(lock).map(passes), [true, false, false, true, true]);
}

#[test]
fn a_removed_record_is_in_no_file_and_its_log_entry_opens_no_more() {
    let dir = tempfile::tempdir().unwrap();
    let db = open(dir.path());
    apply(&db, Vec::new());
    let written = db.command(&batch(vec![put("a", &"hospital ".repeat(2_000)), put("b", "kept")])).unwrap();
    assert!(!postcard::to_vec(&written).unwrap().windows(8).any(|part| part == b"hospital"));
    assert!(db.apply_entry(1, Some(&written)).unwrap().is_some() && files_have(dir.path(), "hospital"));
    db.apply_entry(2, Some(&db.command(&batch(vec![remove("a")])).unwrap())).unwrap();
    assert!(!files_have(dir.path(), "hospital") && files_have(dir.path(), "kept"));
    assert_eq!(db.apply_entry(3, Some(&written)).unwrap(), None);
    while db.has_tenant(TENANT) {
        apply(&db, vec![Step::Clear]);
    }
    assert!(!files_have(dir.path(), "kept") && db.count(TENANT, KIND) == 0);
}

#[test]
fn an_inspection_reads_everything_and_changes_no_file_after_a_crash_or_a_stop() {
    let files = |dir: &Path| -> BTreeMap<_, _> {
        std::fs::read_dir(dir).unwrap().flatten().map(|file| (file.file_name(), std::fs::read(file.path()).unwrap())).collect()
    };
    let [stopped, crashed] = [(); 2].map(|()| tempfile::Builder::new().prefix("a b?%#").tempdir().unwrap());
    let db = open(stopped.path());
    apply(&db, vec![put("a", "one")]);
    for (name, bytes) in files(stopped.path()) {
        std::fs::write(crashed.path().join(name), bytes).unwrap();
    }
    drop(db);
    for dir in [stopped.path(), crashed.path()] {
        let before = files(dir);
        let db = RecordDb::inspect(&dir.join(RECORD_FILE)).unwrap().unwrap();
        assert_eq!(db.get(TENANT, KIND, b"a").unwrap().unwrap().body.unwrap(), b"one");
        drop(db);
        assert_eq!(files(dir), before);
    }
}

#[test]
fn an_import_that_would_lose_a_record_keeps_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let db = RecordDb::open(&dir.path().join(RECORD_FILE), Arc::new(|_, _| {})).unwrap();
    let row = |text: &str| (TENANT, Row::new(KIND, "a", Some(text.into())));
    assert!(db.import([row("one"), row("two")].into_iter()).is_err() && !db.is_imported() && all(&db).is_empty());
    assert_eq!(db.import([row("one")].into_iter()).unwrap().records, 1);
    assert!(db.is_imported() && db.count(TENANT, KIND) == 1);
}

#[test]
fn a_node_takes_only_a_copy_of_its_own_log_that_is_new_enough() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [from, to] = dirs.each_ref().map(|dir| open(dir.path()));
    apply(&to, vec![put("old", "gone")]);
    from.apply_entry(9, Some(&from.command(&batch(vec![put("a", "one")])).unwrap())).unwrap();
    let copy = dirs[1].path().join("copy");
    from.copy_to(&copy).unwrap();
    let wanted = from.position().unwrap();
    assert!(to.install(&copy, Position { applied: 10, ..wanted }).is_err());
    assert!(to.install(&copy, to.position().unwrap()).is_err());
    to.install(&copy, wanted).unwrap();
    assert_eq!((all(&to), to.position().unwrap()), (all(&from), wanted));
    assert!(to.apply_entry(10, Some(&from.command(&batch(vec![remove("a")])).unwrap())).unwrap().is_some());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// Between any two pages of a move, the source changes.
    #[test]
    fn following_the_changes_ends_with_the_same_records(turns in prop::collection::vec((0_u8..6, 0_u8..4, any::<bool>()), 1..30)) {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [from, to] = dirs.each_ref().map(|dir| open(dir.path()));
        let mut expected = BTreeMap::new();
        let mut cursor = Cursor::new();
        let mut copy = || {
            let (rows, is_last) = from.changes(TENANT, &cursor, 1).unwrap();
            cursor.extend(rows.iter().map(|row| (row.kind, (row.revision, row.key.clone()))));
            apply(&to, rows.into_iter().map(Step::Write).collect());
            is_last
        };
        for (key, value, copies) in turns {
            let rows = [key, key + 1].map(|key| Row::new(KIND, [key], (value > 0).then(|| vec![value])));
            for row in rows.clone() {
                match row.body {
                    Some(body) => expected.insert(row.key, body),
                    None => expected.remove(&row.key),
                };
            }
            apply(&from, rows.map(Step::Write).into());
            if copies {
                copy();
            }
        }
        while !copy() {}
        prop_assert_eq!((&all(&to), to.count(TENANT, KIND)), (&expected, expected.len() as u64));
    }
}
