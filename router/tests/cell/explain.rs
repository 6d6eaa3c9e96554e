//! A contact explained by a running cell from its log, from whichever state is nearest, while it goes on deciding.
//!
//! The story of each contact must end with the seats that the cell itself gave it, whether its beginning lies behind a snapshot, is
//! still ahead of one, or is gone with the log; questions about nobody are refused by name.

use crate::cell::support::{Driver, Hand, Kept, TENANT, bootstrap, config, push, seed};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_harness::audit::RigConfig;
use tidegate_journal::FaultyDisk;
use tidegate_model::output::Output;
use tidegate_model::{ContactId, SeatId, TenantId};
use tidegate_router::cell::{Ask, Cell, CellConfig, CellHandle, ExplainError, Explained, Retain, explain_log};

fn explain(cell: &CellHandle, contact: u64) -> Result<Explained, ExplainError> {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    runtime.block_on(cell.explain(Ask { tenant: TENANT, contact: ContactId(contact), rows: 5 }))
}

fn chosen(explained: &Explained) -> Vec<SeatId> {
    explained.story.looks.iter().filter_map(|look| look.chosen).collect()
}

/// A cell with a population behind it, and whom it gave each contact to.
fn run(config: CellConfig, disk: &FaultyDisk, hand: &Arc<Hand>, entries: usize) -> (CellHandle, BTreeMap<ContactId, Vec<SeatId>>) {
    let kept = Kept::new(2);
    let (cell, _) = Cell::start(config, disk.clone(), Box::new(kept.clone())).expect("it starts");
    bootstrap(&cell, TENANT);
    let mut driver = Driver::new(RigConfig { tenant: TENANT, ..RigConfig::small(seed(91)) }, 0, 0, &kept);
    for _ in 0..entries {
        let entry = driver.next(hand);
        push(&cell, &entry, true).expect("it takes entries");
    }
    let mut given = BTreeMap::<ContactId, Vec<SeatId>>::new();
    for (_, output) in kept.take(1) {
        if let Output::Decision(record) = output {
            given.entry(record.contact).or_default().push(record.seat);
        }
    }
    (cell, given)
}

#[test]
fn a_running_cell_explains_any_contact_of_its_log() {
    let hand = Arc::new(Hand::default());
    let disk = FaultyDisk::new(seed(91));
    let config =
        CellConfig { snapshot_entries: 700, hash_every: 64, retain: Retain::All, segment_bytes: 128 << 10, ..config(&hand) };
    let (cell, given) = run(config, &disk, &hand, 3_000);
    assert!(given.len() > 100, "{} contacts were decided about", given.len());
    let every = given.len() / 12;
    for (contact, seats) in given.iter().step_by(every) {
        let explained = explain(&cell, contact.0).expect("it was there");
        assert!(explained.is_whole);
        assert_eq!(chosen(&explained), *seats, "contact {}", contact.0);
        for look in explained.story.looks.iter().filter(|look| look.chosen.is_some()) {
            assert!(look.record.is_some_and(|record| look.agrees(&record)), "contact {}: {look:#?}", contact.0);
        }
    }
    let newest = *given.keys().next_back().expect("some");
    assert!(matches!(explain(&cell, newest.0 + 10_000), Err(ExplainError::UnknownContact { .. })));
    let unknown = Ask { tenant: TenantId(9), contact: newest, rows: 5 };
    cell.drain().expect("it drains");
    assert!(matches!(explain(&cell, 1), Err(ExplainError::Stopped)), "nobody is left to ask");
    // The stopped node's disk says the same.
    let stopped = explain_log(disk.clone(), &Ask { tenant: TENANT, contact: newest, rows: 5 }).expect("it was there");
    assert_eq!(chosen(&stopped), given[&newest]);
    assert!(matches!(explain_log(disk, &unknown), Err(ExplainError::UnknownTenant { tenant: TenantId(9) })));
}

#[test]
fn a_contact_from_before_the_log_that_is_kept_is_forgotten_by_name() {
    let hand = Arc::new(Hand::default());
    let disk = FaultyDisk::new(seed(92));
    let short =
        CellConfig { snapshot_entries: 400, hash_every: 64, retain: Retain::Bytes(1), segment_bytes: 64 << 10, ..config(&hand) };
    let (cell, given) = run(short, &disk, &hand, 6_000);
    cell.drain().expect("it drains");
    let of = |contact: ContactId| explain_log(disk.clone(), &Ask { tenant: TENANT, contact, rows: 5 });
    let first = *given.keys().next().expect("some");
    assert!(matches!(of(first), Err(ExplainError::Forgotten { contact }) if contact == first), "{:?}", of(first));
}
