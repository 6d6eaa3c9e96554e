//! The report of stays: each entry into a queue counts for that queue, with its own wait and handle time.
//!
//! The stays also say how many contacts waited at some past time, which gives the live pages their trends.

use crate::report::{ROWS_MAX, ReportQuery, first_reply, too_large};
use crate::rows::{Cause, HOUR_MS, Stay, exit_of};
use crate::sql::{Row, params};
use crate::{Error, History};
use std::collections::BTreeMap;
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, Millis, QueueName, TenantId, Timestamp};
use tidegate_outcomes::counted_exit;

/// The counts of one row. All but `open` are of ended stays.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StayMetrics {
    /// Stays by cause.
    pub causes: BTreeMap<&'static str, u64>,
    /// Stays that have not ended.
    pub open: u64,
    /// Stays that count towards the service level.
    pub offered: u64,
    /// Of those, the ones that an agent accepted and did not miss.
    pub answered: u64,
    /// Of those, the ones within the acceptable wait.
    pub answered_within: u64,
    /// The sum of their waits.
    pub wait_of_answered: Millis,
    /// Offered stays that an AI agent accepted.
    pub ai_accepted: u64,
    /// Answered stays that a person accepted.
    pub human_answered: u64,
    /// Of those, the ones within the acceptable wait.
    pub human_answered_within: u64,
    /// The sum of their waits.
    pub human_wait: Millis,
    /// Offered stays whose customer left while waiting.
    pub abandoned: u64,
    /// Offered stays that ended their contact as missed.
    pub missed: u64,
    /// Stays that ended with a transfer.
    pub transferred: u64,
    /// Stays that left for another queue before anybody accepted them.
    pub moved: u64,
    /// Stays whose human agent is done.
    pub handled: u64,
    /// Their talk and wrap-up time.
    pub handle_time: Millis,
}

impl StayMetrics {
    /// `handle_time` is known once the stay's agent is free again.
    fn add(&mut self, stay: &Stay, handle_time: Option<Millis>, wait: Option<Millis>, within: Millis) {
        if stay.ended_at.is_none() {
            self.open += 1;
            return;
        }
        *self.causes.entry(stay.cause.slug()).or_default() += 1;
        self.transferred += u64::from(stay.result == Stay::TRANSFERRED);
        self.moved += u64::from(stay.result == Stay::MOVED);
        if let Some(time) = handle_time.filter(|_| !stay.is_ai && stay.cause != Cause::Outbound) {
            self.handled += 1;
            self.handle_time.0 += time.0;
        }
        let exit = exit_of(&stay.result, 0).map(|exit| counted_exit(exit, stay.accepted_at.is_some()));
        // An empty result was in a part of the log that is lost.
        let is_left_out = [Stay::MOVED, ""].contains(&stay.result.as_str()) || matches!(exit, Some(Exit::Cancelled(_)));
        if is_left_out || !matches!(stay.cause, Cause::New | Cause::Transfer | Cause::Reply) {
            return;
        }
        self.offered += 1;
        self.ai_accepted += u64::from(stay.is_ai && stay.accepted_at.is_some());
        self.missed += u64::from(exit == Some(Exit::Missed));
        match wait {
            Some(wait) if exit.is_none_or(Exit::was_served) => {
                self.answered += 1;
                self.answered_within += u64::from(wait <= within);
                self.wait_of_answered.0 += wait.0;
                if !stay.is_ai {
                    self.human_answered += 1;
                    self.human_answered_within += u64::from(wait <= within);
                    self.human_wait.0 += wait.0;
                }
            }
            Some(_) => {}
            None => self.abandoned += u64::from(matches!(exit, Some(Exit::AbandonedWaiting | Exit::CustomerLeft))),
        }
    }
}

/// The rows by the place of the interval and the queue, and their total.
type StayReport = (BTreeMap<(usize, QueueName), StayMetrics>, StayMetrics);

/// Counts each stay in the interval in which it began. Blocking.
///
/// # Errors
/// The database cannot be read, or the report is too large.
pub fn stay_report(history: &History, tenant: TenantId, query: &ReportQuery) -> Result<StayReport, Error> {
    let report = history.read(|db| {
        let ((mut rows, mut total), mut wanted) = (StayReport::default(), query.filtered(tenant, "accepted_ms"));
        wanted.and("entered_ms >= {}", query.boundaries.first().copied()).and("entered_ms < {}", query.boundaries.last().copied());
        let sql = format!(
            "SELECT {}, (SELECT s.talk_ms + s.released_ms - s.ended_ms FROM segment s
                         WHERE s.tenant = ?1 AND s.contact = stay.contact AND s.id = stay.segment), account,
                    CASE WHEN {} THEN {} END FROM stay WHERE {}",
            Stay::COLUMNS,
            query.awaits_reply_sql(),
            first_reply("stay.contact", "stay.accepted_ms"),
            wanted.sql
        );
        db.scan(&sql, wanted.params, |row: &dyn Row| {
            let (stay, handle_time) = (Stay::read(row), row.optional(12).map(Millis));
            let account = AccountId(row.int(13) as u32);
            let within = query.acceptable_wait(stay.queue, account);
            let replied_at =
                row.time(14).into_iter().chain(stay.ended_at).min().filter(|_| query.awaits_reply(stay.queue, account));
            let wait = stay.accepted_at.map(|at| query.wait(stay.queue, &(stay.entered_at..replied_at.unwrap_or(at))));
            if rows.len() <= ROWS_MAX {
                rows.entry((query.interval(stay.entered_at), stay.queue)).or_default().add(&stay, handle_time, wait, within);
                total.add(&stay, handle_time, wait, within);
            }
        })?;
        Ok((rows, total))
    })?;
    if report.0.len() > ROWS_MAX { Err(too_large(ROWS_MAX, "rows")) } else { Ok(report) }
}

/// A tenant at one past time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Levels {
    /// Contacts that waited for an agent, without outbound ones.
    pub waiting: u64,
    /// How long the first of them had waited.
    pub longest_wait: Option<Millis>,
    /// Contacts that an agent had, without pending ones.
    pub in_service: u64,
    /// Agents who were ready and had no contact.
    pub agents_ready: u64,
}

/// The levels at each of these ascending times. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn levels_at(history: &History, tenant: TenantId, times: &[Timestamp]) -> Result<Vec<Levels>, Error> {
    let (mut levels, first) = (vec![Levels::default(); times.len()], times.first().copied().unwrap_or_default());
    let places = |from: Timestamp, until: Option<Timestamp>| {
        times.partition_point(|at| *at < from)..until.map_or(times.len(), |until| times.partition_point(|at| *at < until))
    };
    history.read(|db| {
        let stays = "SELECT entered_ms, accepted_ms, ended_ms, cause FROM stay WHERE tenant = ?1";
        let sql = format!("{stays} AND ended_ms > ?2 UNION ALL {stays} AND ended_ms IS NULL");
        db.scan(&sql, params![tenant.0, first], |row: &dyn Row| {
            let (entered, accepted, ended) = (Timestamp(row.int(0)), row.time(1), row.time(2));
            for at in places(entered, accepted.or(ended)).filter(|_| row.text(3) != Cause::Outbound.slug()) {
                levels[at].waiting += 1;
                levels[at].longest_wait = levels[at].longest_wait.max(Some(times[at].since(entered)));
            }
            accepted.into_iter().flat_map(|accepted| places(accepted, ended)).for_each(|at| levels[at].in_service += 1);
        })?;
        // A finished state is stored in parts that end with the hour.
        let sql = "SELECT since_ms, until_ms FROM agent_state WHERE tenant = ?1 AND state = 'available' AND since_ms >= ?2
                   UNION ALL SELECT since_ms, NULL FROM agent WHERE tenant = ?1 AND state = 'available'";
        db.scan(sql, params![tenant.0, first.0 / HOUR_MS * HOUR_MS], |row: &dyn Row| {
            places(Timestamp(row.int(0)), row.time(1)).for_each(|at| levels[at].agents_ready += 1);
        })
    })?;
    Ok(levels)
}
