//! What workforce management reads: the demand for people by queue and interval, and the periods of agents' states.

use crate::report::too_large;
use crate::rows::{HOUR_MS, automation_of, exit_of};
use crate::sql::{Db, Row, params};
use crate::traffic::is_demand;
use crate::{Error, History, STATES};
use std::collections::BTreeMap;
use std::ops::Range;
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, Millis, QueueName, ReasonName, SeatId, TenantId, Timestamp};
use tidegate_outcomes::Automation;

/// Intervals that one statement reads, so that a long range does not hold a connection.
const INTERVALS_AT_ONCE: usize = 96;
/// Periods of one reading.
const PERIODS_MAX: usize = 2_000_000;
/// Stays that show which accounts feed a queue.
const RECENT_MAX: usize = 2_000;
/// The columns of a stay, with its talk and wrap-up time.
const STAYS: &str = "SELECT t.is_ai, t.cause, t.result, t.queue, t.entered_ms, t.accepted_ms,
                            (SELECT s.talk_ms + s.released_ms - s.ended_ms FROM segment s
                             WHERE s.tenant = ?1 AND s.contact = t.contact AND s.id = t.segment),
                            t.account, t.agent, t.ended_ms";
const IN_RANGE: &str = "WHERE t.tenant = ?1 AND t.entered_ms >= ?2 AND t.entered_ms < ?3";

/// A stay that was handled or abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FinishedStay {
    /// Its queue.
    pub queue: QueueName,
    /// The account that the contact came through.
    pub account: AccountId,
    /// Its start.
    pub entered: Timestamp,
    /// The wait for an agent.
    pub waited: Millis,
    /// Its agent's seat, with the talk and wrap-up time; none if the customer left while waiting.
    pub handled: Option<(SeatId, Millis)>,
    /// How many agents were removed from that seat before this one; none if they still have it.
    pub removals: Option<u32>,
    /// The same number for all stays of one customer, or else of one conversation.
    pub customer: u64,
    /// For an AI agent's stay, whether it contained the contact.
    pub contained: Option<bool>,
}

/// The stays that asked for a person in one queue and interval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Demand {
    /// All of them, including open ones.
    pub offered: u64,
    /// Those that an agent accepted.
    pub answered: u64,
    /// Those accepted within the acceptable wait.
    pub answered_within: u64,
    /// Those that still wait, and are within the acceptable wait at the last boundary.
    pub undecided: u64,
    /// Those whose customer left while waiting.
    pub abandoned: u64,
    /// Those whose agent has finished.
    pub handled: u64,
    /// Their talk and wrap-up time.
    pub handle_time: Millis,
}

/// A time that a human agent spent in one state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentPeriod {
    /// Their seat.
    pub seat: SeatId,
    /// How many agents were removed from it before them; none if they still have it.
    pub removals: Option<u32>,
    /// One of [`STATES`].
    pub state: &'static str,
    /// The reason of a pause.
    pub reason: ReasonName,
    /// Its start.
    pub since: Timestamp,
    /// Its end; none while it lasts.
    pub until: Option<Timestamp>,
}

/// From when on no record of the tenant has expired or been lost.
pub fn complete_since(history: &History, tenant: TenantId) -> Timestamp {
    let gaps = history.cursors().into_iter().flatten().map(|cursor| cursor.since);
    gaps.fold(history.cutoff(tenant, |retention| retention.records), Timestamp::max)
}

/// The time of the tenant's first contact or sign-in on record. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn in_use_since(history: &History, tenant: TenantId) -> Result<Option<Timestamp>, Error> {
    history.read(|db| {
        let firsts = [
            db.int("SELECT MIN(entered_ms) FROM stay WHERE tenant = ?1", params![tenant.0])?,
            db.int("SELECT MIN(since_ms) FROM agent_state WHERE tenant = ?1", params![tenant.0])?,
            db.int("SELECT MIN(since_ms) FROM agent WHERE tenant = ?1 AND since_ms > 0", params![tenant.0])?,
        ];
        Ok(firsts.into_iter().flatten().min().map(Timestamp))
    })
}

/// The demand in the intervals between ascending boundaries, by their start, queue and account. `within` gives the acceptable wait.
/// In the `mailboxes`, a wait lasts until the first reply. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn demand(
    history: &History,
    tenant: TenantId,
    boundaries: &[Timestamp],
    mailboxes: &[AccountId],
    within: impl Fn(QueueName, AccountId) -> Millis,
) -> Result<BTreeMap<(Timestamp, QueueName, AccountId), Demand>, Error> {
    let accounts = mailboxes.iter().fold("-1".to_owned(), |list, account| format!("{list}, {}", account.0));
    let reply = crate::report::first_reply("t.contact", "t.accepted_ms");
    let answered = format!("CASE WHEN t.account IN ({accounts}) THEN COALESCE({reply}, t.ended_ms) ELSE t.accepted_ms END");
    let mut all = BTreeMap::new();
    for first in (0..boundaries.len().saturating_sub(1)).step_by(INTERVALS_AT_ONCE) {
        let part = &boundaries[first..boundaries.len().min(first + INTERVALS_AT_ONCE + 1)];
        all.extend(history.read(|db| {
            let mut found = BTreeMap::<_, Demand>::new();
            db.scan(
                &format!("{STAYS}, {answered} FROM stay t {IN_RANGE}"),
                params![tenant.0, part[0], part[part.len() - 1]],
                |row| {
                    if is_demand(row) {
                        let (queue, entered) = (QueueName(row.int(3)), Timestamp(row.int(4)));
                        let start = part[part.partition_point(|start| *start <= entered) - 1];
                        let account = AccountId(row.int(7) as u32);
                        found.entry((start, queue, account)).or_default().add(
                            row,
                            within(queue, account),
                            boundaries[boundaries.len() - 1],
                        );
                    }
                },
            )?;
            Ok(found)
        })?);
    }
    Ok(all)
}

fn is_abandoned(row: &dyn Row) -> bool {
    matches!(exit_of(row.text(2), 0), Some(Exit::AbandonedWaiting | Exit::CustomerLeft))
}

/// The finished stays that began in a range, the earliest first. Blocking.
///
/// # Errors
/// The database cannot be read, or there are too many.
pub fn finished_stays(history: &History, tenant: TenantId, range: Range<Timestamp>) -> Result<Vec<FinishedStay>, Error> {
    let former = history.read(|db| crate::people::FormerAgents::read(db, tenant))?;
    let finished = |row: &dyn Row| {
        let contained = (row.int(0) > 0 && row.time(5).is_some()).then(|| automation_of(row.text(12)) == Automation::Contained);
        let entered = Timestamp(row.int(4));
        let (until, handled) = match row.time(5) {
            Some(accepted) => (accepted, Some((SeatId(row.int(8)), Millis(row.optional(6)?)))),
            None => (row.time(9).filter(|_| is_abandoned(row))?, None),
        };
        let account = AccountId(row.int(7) as u32);
        (is_demand(row) || contained.is_some()).then(|| FinishedStay {
            removals: row.time(5).and_then(|accepted| former.removals_at(SeatId(row.int(8)), accepted)),
            customer: tidegate_model::name::symbol(if row.text(10).is_empty() { row.text(11) } else { row.text(10) }),
            contained,
            queue: QueueName(row.int(3)),
            account,
            entered,
            waited: until.since(entered),
            handled,
        })
    };
    let sql = format!(
        "{STAYS}, COALESCE(c.customer, ''), COALESCE(c.conversation, CAST(t.contact AS TEXT)), COALESCE(c.automation, '')
         FROM stay t LEFT JOIN contact c ON c.tenant = t.tenant AND c.id = t.contact {IN_RANGE} ORDER BY t.entered_ms LIMIT {PERIODS_MAX}"
    );
    let rows = history.read(|db| db.all(&sql, params![tenant.0, range.start, range.end], finished))?;
    if rows.len() >= PERIODS_MAX { Err(too_large(PERIODS_MAX, "stays")) } else { Ok(rows.into_iter().flatten().collect()) }
}

impl Demand {
    fn add(&mut self, row: &dyn Row, within: Millis, end: Timestamp) {
        self.offered += 1;
        let Some(answered) = row.time(5).and(row.time(10)) else {
            self.undecided += u64::from(row.text(2).is_empty() && end.since(Timestamp(row.int(4))) <= within);
            self.abandoned += u64::from(is_abandoned(row));
            return;
        };
        self.answered += 1;
        self.answered_within += u64::from(answered.since(Timestamp(row.int(4))) <= within);
        if let Some(time) = row.optional(6) {
            self.handled += 1;
            self.handle_time.0 += time;
        }
    }
}

/// The queue and the account of the latest stays, without outbound ones. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn recent_stays(history: &History, tenant: TenantId) -> Result<Vec<(QueueName, AccountId)>, Error> {
    let sql = format!(
        "SELECT queue, account FROM stay WHERE tenant = ?1 AND cause <> 'outbound' ORDER BY entered_ms DESC LIMIT {RECENT_MAX}"
    );
    history.read(|db| db.all(&sql, params![tenant.0], |row| (QueueName(row.int(0)), AccountId(row.int(1) as u32))))
}

/// The periods that have not ended, and with a range the finished ones that may overlap it. Blocking.
///
/// # Errors
/// The database cannot be read, or there are too many.
pub fn agent_periods(history: &History, tenant: TenantId, range: Option<Range<Timestamp>>) -> Result<Vec<AgentPeriod>, Error> {
    let (periods, rows) = history.read(|db| {
        let (tenures, mut periods, mut rows) = (tenures(db, tenant)?, Vec::new(), 0);
        let mut take = |row: &dyn Row| {
            rows += 1;
            let (seat, since) = (SeatId(row.int(0)), Timestamp(row.int(3)));
            let tenure = tenures.get(&seat).and_then(|all| all.iter().find(|tenure| since < tenure.until));
            let state = STATES.into_iter().find(|state| *state == row.text(1));
            if let Some(state) = state.filter(|_| tenure.is_none_or(|tenure| !tenure.is_ai)) {
                let (removals, reason) = (tenure.and_then(|tenure| tenure.removals), ReasonName(row.int(2)));
                periods.push(AgentPeriod { seat, removals, state, reason, since, until: row.time(4) });
            }
        };
        if let Some(range) = &range {
            let sql = format!(
                "SELECT agent, state, reason, since_ms, until_ms FROM agent_state
                 WHERE tenant = ?1 AND since_ms >= ?2 AND since_ms < ?3 LIMIT {PERIODS_MAX}"
            );
            // A finished state is stored in parts that end with the hour.
            db.scan(&sql, params![tenant.0, range.start.0 / HOUR_MS * HOUR_MS, range.end], &mut take)?;
        }
        db.scan(
            "SELECT id, state, reason, since_ms, CAST(NULL AS BIGINT) FROM agent WHERE tenant = ?1",
            params![tenant.0],
            &mut take,
        )?;
        Ok((periods, rows))
    })?;
    if rows >= PERIODS_MAX { Err(too_large(PERIODS_MAX, "agent states")) } else { Ok(periods) }
}

/// One agent's time on a seat.
struct Tenure {
    until: Timestamp,
    removals: Option<u32>,
    is_ai: bool,
}

/// Each seat's agents, the earliest first.
fn tenures(db: &mut Db, tenant: TenantId) -> Result<BTreeMap<SeatId, Vec<Tenure>>, Error> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    let sql = "SELECT seat, is_ai, removed_ms, removals FROM former_agent WHERE tenant = ?1 ORDER BY seat, removals";
    db.scan(sql, params![tenant.0], |row| {
        let tenure = Tenure { until: Timestamp(row.int(2)), removals: Some(row.int(3) as u32), is_ai: row.int(1) > 0 };
        all.entry(SeatId(row.int(0))).or_default().push(tenure);
    })?;
    db.scan("SELECT id, is_ai FROM agent WHERE tenant = ?1", params![tenant.0], |row| {
        all.entry(SeatId(row.int(0))).or_default().push(Tenure { until: Timestamp::NEVER, removals: None, is_ai: row.int(1) > 0 });
    })?;
    Ok(all)
}
