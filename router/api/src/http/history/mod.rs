//! The history over HTTP: reports (`reports`, `table`), search and single contacts (`search`), call records (`calls`), and
//! the parameters that they share.

pub(super) mod calls;
mod reports;
pub(super) mod search;
mod table;
mod tenures;

use super::checks::{self, Query};
use super::names::Names;
use super::op::Op;
use super::shape::TIME_MS_MAX;
use super::{Api, shape};
use jiff::tz::TimeZone;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tidegate_history::{Error, History, Labels};
use tidegate_http::Problem;
use tidegate_model::name::written_symbol;
use tidegate_model::{AccountId, Millis, QueueName, SeatId, TenantId, Timestamp};
use tidegate_node::shares::Shares;
use tokio::sync::Semaphore;

/// Requests that read at once; the others wait. The remaining connections are left to transcripts.
const READS_MAX: usize = 6;
/// Those of one tenant, so that its long reports do not hold up the others.
const TENANT_READS_MAX: usize = 4;
/// When to ask again while the database is down.
const AGAIN: Millis = Millis(5_000);
/// How long a response waits for names that it can do without.
const NAMES_WAIT: Duration = Duration::from_secs(3);

pub(super) struct Attached {
    history: History,
    reads: Arc<Semaphore>,
    shares: Arc<Shares>,
}

pub(super) fn operations() -> Vec<Op> {
    reports::operations().into_iter().chain(search::operations()).chain(tenures::operations()).chain([calls::operation()]).collect()
}

impl Api {
    /// Serves reports and search from this history. Only the first call counts.
    pub fn attach_history(&self, history: History) {
        self.inner.history.get_or_init(|| Attached {
            history,
            reads: Arc::new(Semaphore::new(READS_MAX)),
            shares: Shares::new(self.cells().first().gauges(), "history_reads", TENANT_READS_MAX),
        });
    }

    pub(super) fn history(&self) -> Option<&History> {
        self.inner.history.get().map(|attached| &attached.history)
    }

    /// The names that accounts were written with. The tenant's state has none, so they are missing while the history is.
    pub(super) async fn account_names(&self, tenant: TenantId) -> BTreeMap<AccountId, String> {
        let read = self.read_history(tenant, move |history| {
            history.catch_up();
            Ok(history.labels(tenant)?.accounts)
        });
        tokio::time::timeout(NAMES_WAIT, read).await.ok().and_then(Result::ok).unwrap_or_default()
    }

    /// Runs `read` where it may block.
    pub(super) async fn read_history<T: Send + 'static>(
        &self,
        tenant: TenantId,
        read: impl FnOnce(&History) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Problem> {
        let Some(Attached { history, reads, shares }) = self.inner.history.get() else {
            return Err(Problem::of("history-unavailable", "this node keeps no history"));
        };
        let share = shares.of(Some(tenant)).acquire_owned().await;
        let (history, permit) = (history.clone(), Arc::clone(reads).acquire_owned().await);
        let done = tokio::task::spawn_blocking(move || {
            let _permits = (share, permit);
            read(&history)
        });
        done.await.map_err(|_| Problem::internal("the history could not be read"))?.map_err(problem)
    }
}

fn problem(error: Error) -> Problem {
    match error {
        Error::Invalid { field, what } => Problem::parameter(field, what),
        error => {
            tracing::warn!("the history cannot be read: {error}");
            Problem::of("history-unavailable", "the history database cannot be read; see the node's log").after(AGAIN)
        }
    }
}

/// What a response is built with.
struct Context {
    /// Whether the history holds everything that this node had decided when the request came.
    is_current: bool,
    labels: Labels,
    /// The history's names of queues and codes, and the live ones.
    names: Names,
    desk: Arc<tidegate_model::policy::Desk>,
}

impl Context {
    async fn read(api: &Api, tenant: TenantId) -> Result<Self, Problem> {
        let (is_current, mut labels) = api
            .read_history(tenant, move |history| Ok((tidegate_history::catch_up_if_near(history), history.labels(tenant)?)))
            .await?;
        let (mut names, desk) = (Names::read(api, tenant).await?, api.node(tenant).desk(tenant).await.unwrap_or_default());
        names.extend(std::mem::take(&mut labels.symbols));
        names.extend(Labels::of_desk(&desk).symbols);
        Ok(Self { is_current, labels, names, desk })
    }

    fn account(&self, account: AccountId) -> Option<String> {
        self.labels.accounts.get(&account).cloned()
    }

    /// The name of the agent who had a seat at some time.
    fn agent(&self, seat: SeatId, at: Timestamp) -> Option<String> {
        self.labels.agent_at(seat, at).map(|(name, _)| name.to_owned())
    }

    /// When the agent had their seat whom `agent` and `agent_at` mean.
    fn tenure(&self, query: &Query<'_>, zone: &TimeZone) -> Result<Option<Range<Timestamp>>, Problem> {
        let at = time(query, "agent_at", zone)?;
        Ok(agent(query)?.map(|seat| self.labels.tenure(seat, at)))
    }

    /// The accounts that the `channel` parameter means.
    fn accounts(&self, query: &Query<'_>) -> Result<Option<Vec<AccountId>>, Problem> {
        let Some(wanted) = query.text("channel")? else { return Ok(None) };
        let named = self.labels.accounts.iter().chain(&self.labels.channels);
        let found: Vec<_> = named.filter(|(id, name)| **name == wanted || id.0.to_string() == wanted).map(|(id, _)| *id).collect();
        if found.is_empty() {
            return Err(Problem::parameter("channel", "no account has this name, number or kind"));
        }
        Ok(Some(found))
    }

    fn queue(&self, query: &Query<'_>) -> Result<Option<QueueName>, Problem> {
        let Some(name) = query.text("queue")? else { return Ok(None) };
        let queue = written_symbol(&name).map_or_else(|| QueueName::of(&name), QueueName);
        if self.names.text(queue.0) != Some(name) {
            return Err(Problem::parameter("queue", "the tenant has never had a queue of this name"));
        }
        Ok(Some(queue))
    }
}

/// The parameters that reports and search share.
const FILTERS: [&str; 9] = ["from", "to", "from_ms", "to_ms", "zone", "queue", "channel", "agent", "agent_at"];

/// Declares the parameters that [`time`] reads.
pub(super) fn with_range(op: Op) -> Op {
    op.query("from", shape::any_text(), "The start: an RFC 3339 time, or a date in `zone`.")
        .query("to", shape::any_text(), "The end: an RFC 3339 time, which is excluded, or a date in `zone`, which is included.")
        .query("from_ms", shape::integer(0, TIME_MS_MAX), "The start, in place of `from`.")
        .query("to_ms", shape::integer(0, TIME_MS_MAX), "The end, which is excluded, in place of `to`.")
}

fn with_filters(op: Op) -> Op {
    with_range(op)
        .query("zone", shape::any_text(), "An IANA time zone, such as `Asia/Shanghai`. The default is `UTC`.")
        .query("queue", shape::any_text(), "Only this queue.")
        .query("channel", shape::any_text(), "Only the account of this name or number, or those of this kind, such as `email`.")
        .query("agent", shape::pattern(shape::decimal(u64::MAX)), "Only the latest agent of this seat.")
        .query("agent_at", shape::any_text(), "With `agent`: the one who had the seat at this time or date instead.")
        .problems(&["unknown-parameter", "bad-parameter", "history-unavailable", "busy", "closed"])
}

fn agent(query: &Query<'_>) -> Result<Option<SeatId>, Problem> {
    query.value("agent").map(|text| checks::id("agent", text).map(SeatId)).transpose()
}

pub(super) fn zone(query: &Query<'_>) -> Result<TimeZone, Problem> {
    let Some(name) = query.text("zone")? else { return Ok(TimeZone::UTC) };
    // A plus that was not escaped has become a space.
    let zone = TimeZone::get(&name.replace(' ', "+")).ok().filter(|zone| !zone.is_unknown());
    zone.ok_or_else(|| Problem::parameter("zone", "expected an IANA time zone, such as Asia/Shanghai"))
}

/// The time at which a day begins.
fn midnight(day: jiff::civil::Date, zone: &TimeZone) -> Option<Timestamp> {
    u64::try_from(day.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_millisecond()).ok().map(Timestamp)
}

fn zoned(at: Timestamp, zone: &TimeZone) -> jiff::ZonedDateTime {
    jiff::Timestamp::from_millisecond(at.0.cast_signed()).unwrap_or_default().to_zoned_datetime(zone.clone())
}

/// `from` or `to`, as text or else under the same name with `_ms`.
pub(super) fn time(query: &Query<'_>, name: &'static str, zone: &TimeZone) -> Result<Option<Timestamp>, Problem> {
    let name_ms = format!("{name}_ms");
    let text = match (query.text(name)?, query.value(&name_ms)) {
        (None, None) => return Ok(None),
        (None, Some(_)) => return query.integer(&name_ms, 0..=TIME_MS_MAX, 0).map(|ms| Some(Timestamp(ms))),
        (Some(_), Some(_)) => return Err(Problem::parameter(name, format!("give either {name} or {name_ms}, not both"))),
        (Some(text), None) => text,
    };
    let read = || match text.parse::<jiff::civil::Date>() {
        Ok(day) if text.len() == 10 => midnight(if name == "to" { day.tomorrow().ok()? } else { day }, zone),
        _ => u64::try_from(text.replace(' ', "+").parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok().map(Timestamp),
    };
    let expected = "expected a date such as 2026-11-11, or an RFC 3339 time such as 2026-11-11T09:00:00+08:00, from 1970 on";
    read().map(Some).ok_or_else(|| Problem::parameter(name, expected))
}
