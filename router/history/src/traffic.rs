//! What the look-ahead learns from: arrivals, waits and handle times by slot of time, and who was ready by hour.
//!
//! Every statement reads a limited number of rows of an index range, however large the tenant is.

use crate::rows::{Cause, HOUR_MS, Stay};
use crate::sql::{Row, params};
use crate::{Error, History};
use std::collections::{BTreeMap, HashSet};
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, ClassName, ContactId, Millis, QueueName, SeatId, TenantId, Timestamp};

/// Stays of a slot that are counted by queue. If it has more, they are a sample.
const COUNTED_MAX: u64 = 256;
/// Stays of a slot that are counted at all.
const TOTAL_MAX: u64 = 25_000;
/// Stays of a slot whose durations are read.
const SAMPLES_MAX: u64 = 32;
/// Agent states of an hour. One with more is missing.
const STATES_MAX: u64 = 50_000;
/// Waiting contacts that are searched for callbacks.
const WAITING_MAX: u64 = 2_000;
const SLOT: &str = "FROM stay WHERE tenant = ?1 AND entered_ms >= ?2 AND entered_ms < ?3";
/// When the customer of the stay `t` asked to be called back.
const CALLBACK: &str = r#"(SELECT min(i.at_ms) FROM item i WHERE i.tenant = ?1 AND i.contact = t.contact AND i.conversation = ''
                           AND i.item LIKE '{"CallbackAsked"%')"#;

/// The contacts that asked for a person in one slot of time.
#[derive(Debug, Default)]
pub struct SlotTraffic {
    /// Those that were counted, by queue.
    pub contacts: BTreeMap<QueueName, u32>,
    /// The share of the slot's stays that was looked at.
    pub share: f64,
    /// The first few whose wait is over.
    pub samples: Vec<StaySample>,
}

/// The durations of one stay.
#[derive(Clone, Copy, Debug)]
pub struct StaySample {
    /// Its queue.
    pub queue: QueueName,
    /// Its channel account.
    pub account: AccountId,
    /// Its priority class.
    pub class: ClassName,
    /// When it began.
    pub entered_at: Timestamp,
    /// How long the customer waited on the line; none if this was not their first wait for an agent.
    pub wait: Option<Millis>,
    /// Whether they then abandoned.
    pub has_abandoned: bool,
    /// Talk and wrap-up.
    pub handle_time: Option<Millis>,
}

/// What a look-ahead needs to know anew each time.
#[derive(Clone, Debug, Default)]
pub struct TrafficScope {
    /// From when the tenant's stays are kept; none if it has none.
    pub since: Option<Timestamp>,
    /// The kind of channel of each account that has one.
    pub channels: BTreeMap<AccountId, String>,
    /// Contacts that wait for a callback.
    pub callbacks: HashSet<ContactId>,
}

/// Each agent's minutes of an hour in which they took contacts, one bit each.
pub type ReadyMinutes = BTreeMap<SeatId, u64>;

/// Whether a row that begins with `is_ai`, `cause` and `result` asked for a person. One that was moved counts in its next queue.
pub(crate) fn is_demand(row: &dyn Row) -> bool {
    let is_agents_own = [Cause::Outbound, Cause::Internal, Cause::Resumed].iter().any(|cause| cause.slug() == row.text(1));
    row.int(0) == 0 && !is_agents_own && row.text(2) != Stay::MOVED
}

/// Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn traffic_scope(history: &History, tenant: TenantId) -> Result<TrafficScope, Error> {
    let cutoff = history.cutoff(tenant, |retention| retention.records);
    history.read(|db| {
        let first = db.int("SELECT entered_ms FROM stay WHERE tenant = ?1 ORDER BY entered_ms LIMIT 1", params![tenant.0])?;
        let channel = |row: &dyn Row| (AccountId(row.int(0) as u32), row.text(1).to_owned());
        let channels = db.all("SELECT id, name FROM label WHERE tenant = ?1 AND kind = 'channel'", params![tenant.0], channel)?;
        let sql = format!(
            "SELECT t.contact FROM (SELECT contact, accepted_ms FROM stay WHERE tenant = ?1 AND ended_ms IS NULL LIMIT {WAITING_MAX}) t
             WHERE t.accepted_ms IS NULL AND {CALLBACK} IS NOT NULL"
        );
        Ok(TrafficScope {
            since: first.map(|first| Timestamp(first).max(cutoff)),
            channels: channels.into_iter().collect(),
            callbacks: db.all(&sql, params![tenant.0], |row| ContactId(row.int(0)))?.into_iter().collect(),
        })
    })
}

/// The slots with these starts, and about how many rows that read. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn slot_traffic(
    history: &History,
    tenant: TenantId,
    starts: &[Timestamp],
    length: Millis,
) -> Result<(Vec<SlotTraffic>, u64), Error> {
    let sets: Vec<_> = starts.iter().map(|start| params![tenant.0, *start, *start + length]).collect();
    history.read(|db| {
        let mut slots: Vec<SlotTraffic> = starts.iter().map(|_| SlotTraffic { share: 1.0, ..SlotTraffic::default() }).collect();
        let mut seen = vec![0; starts.len()];
        db.each(
            &format!("SELECT is_ai, cause, result, queue {SLOT} ORDER BY entered_ms LIMIT {COUNTED_MAX}"),
            &sets,
            &mut |at, row| {
                seen[at] += 1;
                if is_demand(row) {
                    *slots[at].contacts.entry(QueueName(row.int(3))).or_default() += 1;
                }
            },
        )?;
        let mut rows: u64 = seen.iter().sum();
        let full: Vec<usize> = (0..starts.len()).filter(|at| seen[*at] == COUNTED_MAX).collect();
        let sql = format!("SELECT count(*) FROM (SELECT 1 {SLOT} LIMIT {TOTAL_MAX}) t");
        db.each(&sql, &full.iter().map(|at| sets[*at].clone()).collect::<Vec<_>>(), &mut |at, row| {
            slots[full[at]].share = COUNTED_MAX as f64 / row.int(0) as f64;
            // Counting reads only the index.
            rows += row.int(0) / 8;
        })?;
        let sql = format!(
            "SELECT t.is_ai, t.cause, t.result, t.queue, t.account, t.entered_ms, COALESCE(t.accepted_ms, t.ended_ms),
                    (SELECT c.class FROM contact c WHERE c.tenant = ?1 AND c.id = t.contact),
                    (SELECT s.talk_ms + s.released_ms - s.ended_ms FROM segment s
                     WHERE s.tenant = ?1 AND s.contact = t.contact AND s.id = t.segment),
                    CASE WHEN COALESCE(t.accepted_ms, t.ended_ms) > t.entered_ms + 5000 THEN {CALLBACK} END
             FROM (SELECT * {SLOT} ORDER BY entered_ms LIMIT {SAMPLES_MAX}) t"
        );
        db.each(&sql, &sets, &mut |at, row| {
            rows += 4;
            let Some(left_at) = row.time(6).filter(|_| is_demand(row)) else { return };
            let (entered_at, callback_at) = (Timestamp(row.int(5)), row.time(9));
            let is_first = [Cause::New, Cause::Transfer].iter().any(|cause| cause.slug() == row.text(1));
            slots[at].samples.push(StaySample {
                queue: QueueName(row.int(3)),
                account: AccountId(row.int(4) as u32),
                class: ClassName(row.int(7)),
                entered_at,
                wait: is_first.then(|| left_at.min(callback_at.unwrap_or(left_at)).since(entered_at)),
                has_abandoned: row.text(2) == Exit::AbandonedWaiting.slug(),
                handle_time: row.optional(8).map(Millis),
            });
        })?;
        Ok((slots, rows))
    })
}

/// Who was ready in the hour from this full hour, and how many rows that read. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn ready_minutes(history: &History, tenant: TenantId, hour: Timestamp) -> Result<(Option<ReadyMinutes>, u64), Error> {
    let sql = format!(
        "SELECT agent, since_ms, until_ms, state FROM agent_state WHERE tenant = ?1 AND since_ms >= ?2 AND since_ms < ?3 LIMIT {STATES_MAX}"
    );
    history.read(|db| {
        let (mut ready, mut rows) = (ReadyMinutes::new(), 0);
        db.scan(&sql, params![tenant.0, hour, hour + Millis(HOUR_MS)], |row| {
            rows += 1;
            if crate::STATES[..3].contains(&row.text(3)) {
                let [from, until] = [1, 2].map(|column| ((row.int(column).saturating_sub(hour.0) + 30_000) / 60_000).min(60));
                *ready.entry(SeatId(row.int(0))).or_default() |= ((1_u64 << until) - 1) >> from << from;
            }
        })?;
        Ok(((rows < STATES_MAX).then_some(ready), rows))
    })
}
