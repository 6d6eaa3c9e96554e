//! Contacts that are stored under pressure and indexed later.

use crate::growth_tests::{GAP_MS, Node, TENANT, project};
use crate::index::{BATCH, SEARCH_QUEUE_MAX, index_backlog, index_for_search};
use crate::sql::params;
use crate::tenant::remove_tenants;
use crate::{History, Retention, Search, Settings};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_model::{ConversationId, Millis};

fn open(home: &Path, retention: Retention) -> (History, Arc<Node>) {
    let (settings, node) = (Settings { retention: [(TENANT, retention)].into(), ..Settings::default() }, Arc::new(Node::default()));
    (History::new(settings, home.into(), 0, b"secret", node.clone()), node)
}

fn count(history: &History, rows: &str) -> u64 {
    history.read(|db| db.int(&format!("SELECT count(*) FROM {rows}"), params![])).expect("read").expect("a count")
}

fn backlog(history: &History) -> u64 {
    index_backlog(history, &[TENANT]).expect("read")
}

fn found(history: &History) -> Vec<u64> {
    let search = Search { text: Some("order".into()), max: 1_000, ..Search::default() };
    history.search(TENANT, &search).expect("read").0.iter().map(|found| found.contact.id.0).collect()
}

#[test]
fn indexing_trickles_under_pressure_and_catches_up_after_a_restart() {
    let (home, all) = (tempfile::tempdir().expect("a temporary directory"), 2 * BATCH + 10);
    let (history, node) = open(home.path(), Retention::default());
    node.is_overloaded.store(true, Ordering::Relaxed);
    project(&history, 1..all + 1, true);
    assert_eq!((count(&history, "item"), count(&history, "search"), backlog(&history)), (5 * all, 0, all));

    assert!(!history.index_all(TENANT), "a search does one batch, and says that more is left");
    assert_eq!(found(&history), Vec::from_iter((all - BATCH + 1..=all).rev()));
    while backlog(&history) == all - BATCH {
        history.index_due(TENANT).expect("written");
    }
    assert!((10..all - BATCH).contains(&backlog(&history)), "the background does one batch at most");
    history.join();

    let (history, _) = open(home.path(), Retention::default());
    while !history.index_all(TENANT) {}
    assert_eq!((found(&history).len() as u64, backlog(&history)), (all, 0));
}

#[test]
fn a_search_leaves_a_long_queue_to_the_background_and_says_how_long_it_is() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (history, node) = open(home.path(), Retention::default());
    project(&history, 1..SEARCH_QUEUE_MAX + 2, true);
    assert_eq!((index_for_search(&history, TENANT), count(&history, "search")), (Ok(Some(SEARCH_QUEUE_MAX + 1)), 0));

    node.is_overloaded.store(true, Ordering::Relaxed);
    while backlog(&history) > SEARCH_QUEUE_MAX {
        history.index_due(TENANT).expect("written");
    }
    let before = backlog(&history);
    assert_eq!(index_for_search(&history, TENANT), Ok(Some(before - BATCH)));
    while index_for_search(&history, TENANT).expect("read").is_some() {}
    assert_eq!(count(&history, "search"), SEARCH_QUEUE_MAX + 1);
}

#[test]
fn what_is_erased_before_its_turn_is_never_indexed() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (history, node) = open(home.path(), Retention::default());
    project(&history, 1..3, true);
    node.has_erased.store(true, Ordering::Relaxed);
    history.note_erasure(TENANT, &[ConversationId(1)]);
    history.purge_erased().expect("purged");
    // This one ends after its key is destroyed.
    project(&history, 3..4, true);
    assert_eq!((count(&history, "contact WHERE customer <> ''"), backlog(&history)), (1, 1));

    node.has_erased.store(false, Ordering::Relaxed);
    assert!(history.index_all(TENANT));
    assert_eq!((found(&history), count(&history, "search")), (vec![2], 1));
}

#[test]
fn retention_and_a_tenants_deletion_empty_the_queue() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (history, _) = open(home.path(), Retention { records: Some(Millis(16 * GAP_MS)), ..Retention::default() });
    project(&history, 1..21, true);
    assert_eq!((history.expire(TENANT), backlog(&history)), (Ok(false), 16));
    history.join();

    let (history, _) = open(home.path(), Retention { messages: Some(Millis(11 * GAP_MS)), ..Retention::default() });
    assert!(history.index_all(TENANT));
    assert_eq!(count(&history, "search"), 11, "messages that have expired are not indexed, even before they are removed");

    project(&history, 21..31, true);
    remove_tenants(&history, [TENANT].into_iter()).expect("removed");
    assert!(history.index_all(TENANT));
    assert_eq!((count(&history, "progress WHERE tenant = 1"), count(&history, "search")), (0, 0));
}
