//! No statement does more work because more contacts are stored. Work is counted in steps of SQLite's virtual machine.

use crate::blocks::{BLOCK, sum_contacts};
use crate::change::{Change, Queue, What};
use crate::fold::Changed;
use crate::responses::{OpeningHours, open_stories, response_report};
use crate::rows::{Contact, HOUR_MS};
use crate::spill::Spill;
use crate::stays::stay_report;
use crate::{History, Host, PeerCopy, ReportQuery, Retention, Search, Settings, Subject, store};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_model::output::{Item, Presence, SeatNotice};
use tidegate_model::port::ERASED;
use tidegate_model::record::Exit;
use tidegate_model::{
    AccountId, CellId, ContactId, ConversationId, CustomerId, Millis, QueueName, SeatId, Seq, TenantId, Timestamp,
};

pub(crate) const TENANT: TenantId = TenantId(1);
/// One contact begins in each such span.
pub(crate) const GAP_MS: u64 = HOUR_MS / 10;

thread_local!(static STEPS: RefCell<BTreeMap<String, i32>> = const { RefCell::new(BTreeMap::new()) });

pub fn count(sql: &str, steps: i32) {
    STEPS.with_borrow_mut(|all| *all.entry(sql.to_owned()).or_default() += steps);
}

#[derive(Default)]
pub(crate) struct Node {
    pub has_erased: AtomicBool,
    pub is_overloaded: AtomicBool,
}

impl Host for Node {
    fn now(&self, _: TenantId) -> Timestamp {
        at(21)
    }

    fn has_keys(&self) -> bool {
        true
    }

    fn is_overloaded(&self) -> bool {
        self.is_overloaded.load(Ordering::Relaxed)
    }

    fn decrypt(&self, _: TenantId, _: ConversationId, _: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        if self.has_erased.load(Ordering::Relaxed) { ERASED.into() } else { body }
    }

    fn fetch_copy(&self, _: CellId, _: Seq, _: Timestamp, _: &Path) -> PeerCopy {
        PeerCopy::Nowhere
    }
}

fn at(number: u64) -> Timestamp {
    Timestamp(number * GAP_MS)
}

/// A contact with a message, another message after its end, and a change of an agent's state.
fn changes(number: u64) -> impl Iterator<Item = Change> {
    let (id, conversation, customer, account) =
        (ContactId(number), ConversationId(number.into()), CustomerId(number), AccountId(1));
    let (began_at, ended_at, exit) = (at(number), Some(at(number)), Some(Exit::Served));
    let record = Contact { id, conversation, customer, account, began_at, ended_at, exit, ..Contact::default() }.record();
    let message = |n| What::Item { conversation, n, item: Item::FromCustomer, body: format!("order {number}").into_bytes().into() };
    let all = [
        What::Began { conversation, contact: id, account, customer },
        What::Item { conversation, n: 1, item: Item::Began { contact: id }, body: Box::default() },
        What::Item { conversation, n: 2, item: Item::Queued { queue: QueueName::of("sales") }, body: Box::default() },
        message(3),
        What::Item { conversation, n: 4, item: Item::Ended { exit: Exit::Served }, body: Box::default() },
        What::Ended(Box::new(record.expect("it has ended"))),
        message(5),
        What::Seat(SeatId(1), SeatNotice::Presence { presence: [Presence::Ready, Presence::NotResponding][number as usize % 2] }),
    ];
    all.into_iter().map(move |what| Change { tenant: TENANT, seq: Seq(number), logged_at: began_at, at: began_at, what })
}

pub(crate) fn project(history: &History, numbers: Range<u64>, defers_indexing: bool) {
    let changes: Vec<_> = numbers.clone().flat_map(changes).collect();
    let written = history.shared.write(TENANT, |db| {
        let (mut open, mut changed) = (store::load(db, TENANT, CellId(1))?, Changed { defers_indexing, ..Changed::default() });
        changes.iter().for_each(|change| open.apply(change, &mut changed));
        store::write(&history.shared, db, TENANT, &open, &changed)?;
        let segments: Vec<_> = numbers.map(|number| crate::sql::params![number, at(number)]).collect();
        db.run_all("INSERT INTO segment VALUES (1, ?1, ?1, 1, 0, 1, '', ?2, ?2, NULL, ?2, ?2, 0, 'completed', 0)", &segments)
    });
    written.expect("written");
}

/// The steps of each statement in the same work, with so many contacts stored.
fn steps(stored: u64) -> BTreeMap<String, i32> {
    let (home, node) = (tempfile::tempdir().expect("a temporary directory"), Arc::new(Node::default()));
    let retention = Retention { messages: Some(Millis(11 * GAP_MS)), records: Some(Millis(16 * GAP_MS)), ..Retention::default() };
    let settings = Settings { retention: [(TENANT, retention)].into(), ..Settings::default() };
    let history = History::new(settings, home.path().into(), 0, b"secret", node.clone());
    project(&history, 1..stored, false);
    STEPS.take();

    project(&history, stored..stored + 5, false);
    project(&history, stored + 5..stored + 10, true);
    assert!(history.index_all(TENANT));
    let (middle, conversation) = (stored / 2, ConversationId((stored / 2).into()));
    assert_eq!(history.transcript(TENANT, conversation, 0, 10).expect("read").len(), 5);
    assert_eq!(history.head(TENANT, conversation), Ok(5));
    assert_eq!(history.idle_since(TENANT, &[conversation], at(stored)), Ok(vec![conversation]));
    assert_eq!(history.totals(TENANT, at(30)).expect("read").recent.len(), 11);
    history.files(|_, _| panic!("there is no file")).expect("read");
    let some = Search { max: 5, ..Search::default() };
    for (search, found) in [
        (Search { text: Some("order".into()), ..some.clone() }, 5),
        (Search { text: Some(format!("order {middle}")), ..some.clone() }, 1),
        (Search { customer: Some(CustomerId(middle)), ..some.clone() }, 1),
        (Search { conversation: Some(conversation), with_items: true, ..some.clone() }, 1),
        (Search { agent: Some(SeatId(1)), outcome: Some(Exit::Served), ..some.clone() }, 5),
        (Search { from: Some(at(middle)), to: Some(at(middle + 3)), ..some.clone() }, 3),
    ] {
        assert_eq!(history.search(TENANT, &search).expect("read").0.len(), found, "{search:?}");
    }
    for subject in [Subject::Queues, Subject::Channels, Subject::Agents] {
        let query = ReportQuery::new(subject, vec![at(middle), at(middle + 10)]);
        let total = history.report(TENANT, &query, at(stored)).expect("read").total;
        assert_eq!(total.offers[0] + total.counts.contacts, 10, "{subject:?}");
    }
    let query = ReportQuery::new(Subject::Queues, vec![at(middle), at(middle + 10)]);
    assert_eq!(stay_report(&history, TENANT, &query).expect("read").1.offered, 10);
    assert_eq!(response_report(&history, TENANT, &query, true, &OpeningHours::default()).expect("read").1.contacts, 10);
    open_stories(&history, TENANT, &query, |_| panic!("none is open")).expect("read");
    assert_eq!(history.expire(TENANT), Ok(false));
    let expired = ReportQuery::new(Subject::Queues, vec![at(0), at(7)]);
    assert_eq!(stay_report(&history, TENANT, &expired).expect("read").1.offered, 2, "stays go with their contacts");
    node.has_erased.store(true, Ordering::Relaxed);
    history.note_erasure(TENANT, &[conversation]);
    history.purge_erased().expect("purged");
    STEPS.take()
}

#[test]
fn ten_times_the_contacts_make_no_statement_do_more() {
    let (few, many) = (steps(200), steps(2_000));
    assert!(few.len() > 30 && few.keys().eq(many.keys()), "{few:#?}");
    let grown: Vec<_> =
        many.iter().filter(|(sql, steps)| **steps > 2 * few[*sql]).map(|(sql, steps)| (sql, few[sql], steps)).collect();
    assert!(grown.is_empty(), "{grown:#?}");
}

#[test]
fn sums_spare_a_report_most_of_its_work_and_keep_their_encoding() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let history = History::new(Settings::default(), home.path().into(), 0, b"secret", Arc::new(Node::default()));
    project(&history, BLOCK..9 * BLOCK + 1, true);
    let report = || {
        STEPS.take();
        let query = ReportQuery::new(Subject::Queues, vec![at(0), at(10 * BLOCK)]);
        let total = history.report(TENANT, &query, at(100 * BLOCK)).expect("read").total;
        (total, STEPS.take().values().sum::<i32>())
    };
    let (from_rows, steps_for_rows) = report();
    sum_contacts(&history, &[TENANT]).expect("written");
    let (from_sums, steps_for_sums) = report();
    assert_eq!(from_sums, from_rows);
    assert!(100 * steps_for_sums < steps_for_rows, "{steps_for_sums} and {steps_for_rows}");

    let sql = "SELECT sums FROM contact_sum WHERE block = 1";
    let stored = history.read(|db| db.all(sql, Vec::new(), |row| blake3::hash(row.blob(0)).to_string())).expect("read").concat();
    assert_eq!(&stored[..16], "89c76d28454ea7e2", "a new encoding needs a migration that empties the stored sums");
}

#[test]
fn a_contact_comes_back_whole_from_a_spill_file() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let mut spill = Spill::new(home.path().into());
    let mut queue = Queue { last: Seq(1), changes: changes(1).collect(), ..Queue::default() };
    let before = format!("{queue:?}");
    spill.push(&mut queue);
    assert!(queue.changes.is_empty());
    assert_eq!(format!("{:?}", spill.pop().expect("a file").read()), before);
}
