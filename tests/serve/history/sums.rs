//! Reports from stored sums equal those from the rows, whoever changes the rows; and contacts are found by their keys.

use super::{ALWAYS, Centre, get};
use crate::support::sip::until;
use std::path::Path;
use std::sync::Arc;
use tidegate_history::{Database, History, Host, PeerCopy, ReportQuery, Retention, Search, Settings, Subject};
use tidegate_history::{conversations_after, rewind_for_import, set_retention, sum_contacts};
use tidegate_model::output::Item;
use tidegate_model::{AccountId, CellId, ConversationId, CustomerId, Millis, QueueName, Seq, TenantId, Timestamp};
use tokio::task::block_in_place;

const TENANT: TenantId = TenantId(1);
const START_MS: u64 = 1_700_000_100_000;
const DAY_MS: u64 = 86_400_000;
const NOW: Timestamp = Timestamp(START_MS + 30 * DAY_MS);

on_both!(sums_give_the_same_reports_as_rows, contacts_are_found_by_their_keys, a_node_sums_its_contacts);

struct NoNode;

impl Host for NoNode {
    fn now(&self, _: TenantId) -> Timestamp {
        NOW
    }

    fn has_keys(&self) -> bool {
        true
    }

    fn decrypt(&self, _: TenantId, _: ConversationId, _: &Item, body: Arc<[u8]>) -> Arc<[u8]> {
        body
    }

    fn fetch_copy(&self, _: CellId, _: Seq, _: Timestamp, _: &Path) -> PeerCopy {
        PeerCopy::Nowhere
    }
}

fn open(centre: &Centre) -> History {
    let mut settings = Settings::default();
    settings.database = centre.postgres.as_ref().map(|server| Database::postgres(server.url(), None, None).expect("a URL"));
    let history = History::new(settings, centre.site.path("data/history"), 0, b"secret", Arc::new(NoNode));
    history.labels(TENANT).expect("the tables are made");
    history
}

/// 3,000 contacts: a peak, and then one a minute. Most are alike, and every third differs in all that reports count.
fn fill(centre: &Centre) {
    centre.query(&format!(
        "WITH RECURSIVE n (i) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
         INSERT INTO contact (tenant, id, conversation, customer, account, queue, class, began_ms, requested_ms, assigned_ms, ended_ms,
             outcome, reason, agent, offers, segments, transfers, talk_ms, wrap_up_ms, disposition, by_ai, by_human, is_waiting,
             last_segment, automation, ticket_kind, ticket_due_ms, ticket_from, solved, satisfied, recommends, returned_ms, direction,
             is_call, closed_by_timer)
         SELECT 1, i, '0' || (i % 4) || '000000000000000000000' || (100000000 + i % 1000), '0' || (i % 4) || '00000' || (100000000 + i % 500),
             1 + v % 2, 1 + v % 3, 0, t, CASE WHEN v % 7 <> 1 THEN t END, CASE WHEN v % 5 <> 1 THEN t + i * 37 % 40000 END,
             CASE WHEN v % 19 <> 1 THEN t + 50000 END,
             CASE v % 13 WHEN 1 THEN 'abandoned_waiting' WHEN 2 THEN 'timed_out' WHEN 3 THEN 'cancelled' WHEN 4 THEN 'missed'
                 WHEN 5 THEN 'not_connected' WHEN 6 THEN 'customer_left' WHEN 7 THEN '' WHEN 8 THEN 'abandoned_in_menu' ELSE 'served' END,
             v % 4, 0, 1, 1, i % 5 / 4, i % 9 * 1000, i % 3 * 100, v % 4, (v + 1) % 2, v % 5 / 3, v % 7 / 5, 0,
             CASE v % 5 WHEN 0 THEN 'contained' WHEN 1 THEN 'handed_over' WHEN 2 THEN 'unserved' ELSE '' END,
             0, CASE WHEN v % 23 = 1 THEN t END, '', CASE WHEN v % 7 > 3 THEN v % 2 END, CASE WHEN v % 11 > 7 THEN 1 + v % 5 END,
             CASE WHEN v % 17 > 12 THEN v % 11 END, CASE WHEN i % 4 = 1 THEN t + 50000 + i % 9 * {DAY_MS} END,
             CASE v % 11 WHEN 1 THEN 'outbound' WHEN 2 THEN 'outbound' WHEN 3 THEN 'internal' ELSE 'inbound' END, v % 4 / 2, v % 3 / 2
         FROM (SELECT i, CASE WHEN i % 3 = 0 THEN i / 3 ELSE 0 END AS v,
                      {START_MS} + CASE WHEN i < 2000 THEN i * 400 ELSE (i - 1980) * 60000 END AS t FROM n) x"
    ));
}

/// Leaves the tables as the last release has them.
fn undo_schema_6(centre: &Centre) {
    if centre.postgres.is_some() {
        centre.query("DROP FUNCTION empty_contact_sum CASCADE");
    } else {
        for trigger in centre.query("SELECT name FROM sqlite_schema WHERE type = 'trigger'").lines() {
            centre.query(&format!("DROP TRIGGER {trigger}"));
        }
        centre.query("DROP TABLE contact_key");
        centre.query("CREATE INDEX contact_conversation ON contact (tenant, conversation, id)");
        centre.query("CREATE INDEX contact_customer ON contact (tenant, customer, id) WHERE customer <> ''");
    }
    centre.query("DROP TABLE contact_sum");
    centre.query("DELETE FROM schema_version WHERE version = 6");
}

fn everything() -> ReportQuery {
    ReportQuery::new(Subject::Queues, vec![Timestamp(0), NOW])
}

/// Whether a report equals the same one from the rows. A tenure makes it read them.
fn equals_rows(history: &History, query: &ReportQuery, now: Timestamp) -> bool {
    let mut from_rows = query.clone();
    from_rows.tenure = Some(Timestamp(0)..NOW);
    let [one, other] = [query, &from_rows].map(|query| history.report(TENANT, query, now).expect("a report"));
    assert!(other.total.counts.contacts > 0);
    one.rows == other.rows && one.total == other.total
}

/// Compares reports with the sums that are left after a change, and with new ones.
fn assert_equal_after(change: &str, history: &History, queries: &[(ReportQuery, Timestamp)]) {
    for state in ["before summing", "after summing"] {
        for (query, now) in queries {
            assert!(equals_rows(history, query, *now), "{change}, {state}: {query:?} at {now:?}");
        }
        sum_contacts(history, &[TENANT]).expect("summed");
    }
}

fn queries() -> Vec<(ReportQuery, Timestamp)> {
    let every = |from_ms: u64, step_ms: u64| (0..200).map(|place| Timestamp(START_MS + from_ms + place * step_ms)).collect();
    let mut filtered = ReportQuery::new(Subject::Channels, every(0, 300_000));
    filtered.queue = Some(QueueName(1));
    filtered.accounts = Some(vec![AccountId(1)]);
    let mut impatient = ReportQuery::new(Subject::Queues, every(123_456, 333_333));
    impatient.within = Millis(5_000);
    impatient.targets.insert(QueueName(2), Millis(30_000));
    let ages = [3_600_000, DAY_MS + 700_000, 7 * DAY_MS + 700_000].map(|age_ms| (everything(), Timestamp(START_MS + age_ms)));
    [(filtered, NOW), (impatient, NOW)].into_iter().chain(ages).collect()
}

async fn sums_give_the_same_reports_as_rows(centre: Centre) {
    block_in_place(|| {
        open(&centre).join();
        undo_schema_6(&centre);
        fill(&centre);
        centre.query("INSERT INTO progress VALUES (1, 'writer', 0, 1)");
        let history = &open(&centre);
        let summed = || centre.query("SELECT count(*) FROM contact_sum WHERE length(sums) > 0");
        assert_equal_after("the migration", history, &queries());
        assert_eq!(summed(), "11");
        assert_eq!(found(history, Some(conversation(1)), None), [2001, 1001, 1]);
        assert_eq!(found(history, None, Some(customer(1))).len(), 6);

        // A node of an earlier release writes the rows in the same way, and knows nothing of sums.
        let columns = centre.query(match centre.postgres {
            Some(_) => "SELECT column_name FROM information_schema.columns WHERE table_name = 'contact' AND ordinal_position > 4",
            None => "SELECT name FROM pragma_table_info('contact') WHERE cid > 3",
        });
        for column in columns.lines() {
            let other = format!("SELECT o.{column} FROM contact o WHERE o.tenant = 1 AND o.id = contact.id + 3");
            centre.query(&format!("UPDATE contact SET {column} = ({other}) WHERE id BETWEEN 256 AND 1023"));
            assert!(equals_rows(history, &everything(), NOW), "{column}");
            sum_contacts(history, &[TENANT]).expect("summed");
        }
        centre.query(
            r#"INSERT INTO item SELECT 1, id, '', began_ms, 3, '"TaskData"', '', '', '' FROM contact WHERE direction = 'outbound'"#,
        );
        assert_equal_after("new items", history, &queries());

        history.note_erasure(TENANT, &[conversation(300)]);
        history.purge_erased().expect("purged");
        assert_eq!(centre.query("SELECT count(*) FROM contact WHERE customer = ''"), "3");
        assert_equal_after("an erasure", history, &queries());

        let mut retention = Retention::default();
        retention.records = Some(NOW.since(Timestamp(START_MS + 300_000)));
        set_retention(history, TENANT, retention);
        while history.expire(TENANT).expect("expired") {}
        assert_ne!(centre.query("SELECT count(*) FROM contact"), "3000");
        assert_equal_after("retention", history, &queries());

        if centre.postgres.is_some() {
            rewind_for_import(history, TENANT, Timestamp(START_MS + 600 * 60_000)).expect("rewound");
            assert_eq!(centre.query("SELECT count(*) FROM contact WHERE id = 2999"), "0");
            assert_equal_after("a move that was undone", history, &queries());
        }

        centre.query("CREATE TABLE kept AS SELECT * FROM contact_sum");
        centre.query("UPDATE contact SET transfers = 7 WHERE id BETWEEN 1280 AND 1535");
        centre.query("UPDATE contact_sum SET sums = (SELECT sums FROM kept WHERE kept.block = contact_sum.block)");
        assert!(!equals_rows(history, &everything(), NOW), "reports do not read the rows of a block that has sums");
        history.join();
    });
}

fn conversation(number: u64) -> ConversationId {
    ConversationId(u128::from_str_radix(&format!("0{}{:030}", number % 4, 100_000_000 + number), 16).expect("an id"))
}

fn customer(number: u64) -> CustomerId {
    CustomerId(u64::from_str_radix(&format!("0{}{:014}", number % 4, 100_000_000 + number), 16).expect("an id"))
}

fn found(history: &History, conversation: Option<ConversationId>, customer: Option<CustomerId>) -> Vec<u64> {
    let mut search = Search::default();
    search.conversation = conversation;
    search.customer = customer;
    search.max = 10;
    history.search(TENANT, &search).expect("read").0.iter().map(|found| found.contact.id.0).collect()
}

async fn contacts_are_found_by_their_keys(centre: Centre) {
    block_in_place(|| {
        let history = &open(&centre);
        fill(&centre);
        let assert_keys = |condition: &str, count: &str| {
            if centre.postgres.is_none() {
                assert_eq!(centre.query(&format!("SELECT count(*) FROM contact_key WHERE {condition}")), count, "{condition}");
            }
        };
        // Contact 1,024 has merged a quarter of the keys before it, and contact 2,048 another quarter.
        assert_keys("is_new = 0", "1536");
        for number in 1..5 {
            assert_eq!(found(history, Some(conversation(number)), None), [number + 2_000, number + 1_000, number]);
            assert_eq!(found(history, None, Some(customer(number))), [2_500, 2_000, 1_500, 1_000, 500, 0].map(|id| id + number));
        }
        let mut listed = Vec::new();
        while listed.len() < 1_000 {
            let page =
                conversations_after(history, TENANT, listed.last().copied().unwrap_or(ConversationId(0)), 300).expect("read");
            assert!(!page.is_empty() && page.iter().all(|(_, contacts)| contacts.len() == 3));
            listed.extend(page.into_iter().map(|(id, _)| id));
        }
        assert!(listed.len() == 1_000 && listed.is_sorted());

        history.note_erasure(TENANT, &[conversation(2), conversation(502)]);
        history.purge_erased().expect("purged");
        assert!(found(history, None, Some(customer(2))).is_empty());
        assert_keys(&format!("key = x'{:016x}'", customer(2).0), "0");
        centre.query("DELETE FROM contact");
        assert_keys("true", "0");
        history.join();
    });
}

async fn a_node_sums_its_contacts(centre: Centre) {
    let node = centre.site.start();
    let report = || get(&node.base(), &format!("reports/channels?{ALWAYS}"))["total"].clone();
    report();
    fill(&centre);
    let before = report();
    until("the sums", || (centre.query("SELECT count(*) FROM contact_sum WHERE length(sums) > 0") == "11").then_some(()));
    assert_eq!(report(), before);
}
