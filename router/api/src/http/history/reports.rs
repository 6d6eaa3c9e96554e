//! Reports by queue, channel and agent. Each column is defined once here, for JSON, CSV, XLSX and the OpenAPI document.

use super::table::{self, XLSX};
use super::{Context, FILTERS, agent, midnight, time, with_filters, zone, zoned};
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::shape;
use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};
use tidegate_history::{Interval, Metrics, ReportQuery, STATES, Subject, boundaries};
use tidegate_http::Problem;
use tidegate_model::{AccountId, Millis, QueueName, ReasonName, SeatId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};

/// Longest acceptable wait, in seconds.
const WITHIN_S_MAX: u64 = 30 * 86_400;

#[derive(Clone, Copy)]
enum Cell {
    Count(fn(&Metrics) -> u64),
    /// Null if there is nothing to divide by.
    Number(fn(&Metrics) -> Option<f64>),
    /// Numbers by name.
    Named(fn(&Metrics) -> Vec<(ReasonName, Value)>),
}

use Cell::{Count, Named, Number};

/// Its name, its definition and its value.
type Column = (&'static str, &'static str, Cell);

fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

fn mean_s(sum_ms: u64, count: u64) -> Option<f64> {
    ratio(sum_ms, count * 1_000)
}

/// Seconds in one of [`STATES`].
fn state_s<const STATE: usize>(metrics: &Metrics) -> Option<f64> {
    mean_s(metrics.states[STATE].0, 1)
}

const OF_CONTACTS: [Column; 10] = [
    ("contacts", "Ended contacts that began in the interval, without tickets.", Count(|m| m.counts.contacts)),
    ("open", "Contacts that began in the interval and have not ended. No other column counts them.", Count(|m| m.open)),
    ("tickets", "Tickets that began in the interval. No other column counts them.", Count(|m| m.tickets)),
    ("offered", "Contacts that asked for an agent.", Count(|m| m.counts.offered)),
    ("answered", "Offered contacts that an agent had until they ended.", Count(|m| m.counts.served)),
    ("abandoned", "Offered contacts whose customer left while waiting.", Count(|m| m.counts.abandoned)),
    ("answered_within", "Answered within the acceptable wait.", Count(|m| m.counts.served_within)),
    ("service_level", "`answered_within` / `offered`.", Number(|m| ratio(m.counts.served_within, m.counts.offered))),
    ("abandonment", "`abandoned` / `offered`.", Number(|m| ratio(m.counts.abandoned, m.counts.offered))),
    ("asa_s", "Mean wait of the answered, in seconds.", Number(|m| mean_s(m.counts.wait_of_served_ms, m.counts.served))),
];

const OF_OFFERS: [Column; 4] = [
    ("offered", "Offers made to the agent in the interval.", Count(|m| m.offers[0])),
    ("answered", "Offers accepted.", Count(|m| m.offers[1])),
    ("declined", "Offers declined.", Count(|m| m.offers[2])),
    ("missed", "Offers that expired.", Count(|m| m.offers[3])),
];

const OF_HANDLING: [Column; 7] = [
    ("handled", "Contacts that human agents have finished; for an agent, accepted offers that are finished.", Count(|m| m.handled)),
    ("aht_s", "Mean talk and wrap-up time of the handled, in seconds.", Number(|m| mean_s(m.talk.0 + m.wrap_up.0, m.handled))),
    ("talk_s", "Their mean talk time, without the time parked.", Number(|m| mean_s(m.talk.0, m.handled))),
    ("wrap_up_s", "Their mean wrap-up time.", Number(|m| mean_s(m.wrap_up.0, m.handled))),
    ("transfers", "Transfers to a queue or another agent.", Count(|m| m.transfers)),
    ("csat_answers", "Satisfaction ratings; each counts for the contact's last agent.", Count(|m| m.judged.surveys.csat().of)),
    ("csat", "The share of those that are 4 or 5.", Number(|m| m.judged.surveys.csat().rate())),
];

const OF_OUTCOMES: [Column; 6] = [
    ("ai_handled", "Contacts that a bot or an AI agent had.", Count(|m| m.judged.containment.had)),
    ("ai_contained", "Of those, ended without a human agent and not waiting for one.", Count(|m| m.judged.containment.contained)),
    (
        "ai_containment",
        "`ai_contained` / `ai_handled`.",
        Number(|m| ratio(m.judged.containment.contained, m.judged.containment.had)),
    ),
    (
        "repeat_24h",
        "Of served contacts that ended over 24 hours ago, the share whose customer came again within that time.",
        Number(|m| m.judged.repeats.within_24h.rate()),
    ),
    ("repeat_7d", "The same for seven days.", Number(|m| m.judged.repeats.within_7d.rate())),
    ("cancelled", "Contacts that were cancelled over the API. They do not count as offered.", Count(|m| m.cancelled)),
];

const OF_STATES: [Column; 2 + STATES.len()] = [
    ("occupancy", "Handling and wrap-up time, as a share of these and available time.", Number(Metrics::occupancy)),
    ("time_available_s", "Seconds ready without a contact.", Number(state_s::<0>)),
    ("time_handling_s", "Seconds with at least one contact.", Number(state_s::<1>)),
    ("time_wrap_up_s", "Seconds in wrap-up without another contact.", Number(state_s::<2>)),
    ("time_paused_s", "Seconds paused without a contact.", Number(state_s::<3>)),
    ("time_not_responding_s", "Seconds after a missed offer.", Number(state_s::<4>)),
    (
        "pauses",
        "Seconds paused, by reason.",
        Named(|m| m.pauses.iter().map(|(why, time)| (*why, json!(mean_s(time.0, 1)))).collect()),
    ),
];

const DISPOSITIONS: [Column; 1] = [(
    "dispositions",
    "Contacts by their last wrap-up code; for an agent, their own wrap-ups.",
    Named(|m| m.dispositions.iter().map(|(code, count)| (*code, json!(count))).collect()),
)];

fn columns(subject: Subject) -> Vec<Column> {
    match subject {
        Subject::Agents => [&OF_OFFERS[..], &OF_HANDLING, &OF_STATES, &DISPOSITIONS].concat(),
        Subject::Queues | Subject::Channels => [&OF_CONTACTS[..], &OF_HANDLING, &OF_OUTCOMES, &DISPOSITIONS].concat(),
    }
}

/// The report's name, and the columns that say what a row is about.
fn heading(subject: Subject) -> (&'static str, &'static [&'static str]) {
    match subject {
        Subject::Queues => ("queues", &["start", "queue"]),
        Subject::Channels => ("channels", &["start", "account", "channel", "kind"]),
        Subject::Agents => ("agents", &["start", "agent", "name", "kind"]),
    }
}

fn schema(subject: Subject) -> RefOr<Schema> {
    let number = || ObjectBuilder::new().schema_type(Type::Number);
    let field = |(name, says, cell): Column| {
        let shape = |builder: ObjectBuilder| RefOr::<Schema>::from(builder.description(Some(says)).build());
        match cell {
            Count(_) => (name, shape(ObjectBuilder::new().schema_type(Type::Integer))),
            Number(_) => (name, shape::or_null(shape(number()))),
            Named(_) => (name, shape(ObjectBuilder::new().additional_properties(Some(RefOr::<Schema>::from(number().build()))))),
        }
    };
    let metrics: Vec<_> = columns(subject).into_iter().map(field).collect();
    let keys = heading(subject)
        .1
        .iter()
        .chain((subject == Subject::Agents).then_some(&"removed"))
        .map(|name| (*name, shape::or_null(shape::any_text())));
    let row = shape::open_object(&keys.chain(metrics.clone()).collect::<Vec<_>>());
    let texts = ["from", "to", "zone"].map(|name| (name, shape::any_text()));
    let rest = [("current", shape::switch()), ("rows", shape::list(row, 100_000)), ("total", shape::open_object(&metrics))];
    shape::open_object(&[texts, rest].concat())
}

pub(super) fn operations() -> Vec<Op> {
    let declare = |op: Op, subject, need| {
        with_filters(op)
            .says(
                "The range is today unless `from` or `to` is given. A row in which nothing happened is left out. `current` is false while the \
                 history is behind the node.",
            )
            .needs(need)
            .query("interval", shape::words(&Interval::ALL.map(|(name, _)| name)), "Rows for each interval of the clock in `zone`.")
            .query("within_s", shape::integer(0, WITHIN_S_MAX), "The acceptable wait. The default is each queue's current target.")
            .query("format", shape::words(&["json", "csv", "xlsx"]), "The default is `json`.")
            .answer(200, "The report.", Some(("application/json", schema(subject))))
            .or_as("text/csv", shape::any_text())
            .or_as(XLSX, shape::any_text())
    };
    let queues = get("/v1/tenants/{tenant}/reports/queues", |path, asked| report(path, asked, Subject::Queues));
    let channels = get("/v1/tenants/{tenant}/reports/channels", |path, asked| report(path, asked, Subject::Channels));
    let agents = get("/v1/tenants/{tenant}/reports/agents", |path, asked| report(path, asked, Subject::Agents));
    vec![
        declare(queues.named("history", "reportQueues", "Report by queue"), Subject::Queues, Permission::ReadFigures),
        declare(
            channels.named("history", "reportChannels", "Report by channel account"),
            Subject::Channels,
            Permission::ReadFigures,
        ),
        declare(agents.named("history", "reportAgents", "Report by agent"), Subject::Agents, Permission::ReadFloor),
    ]
}

async fn report(Path(tenant): Path<String>, asked: Asked, subject: Subject) -> Result<Response, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &[&FILTERS[..], &["interval", "within_s", "format"]].concat())?;
    let (api, zone) = (&asked.api, zone(&query)?);
    let format = query.choice("format", &["json", "csv", "xlsx"].map(|name| (name, name)))?.unwrap_or("json");
    let now = api.node(tenant).cell().real_time();
    let tomorrow = zoned(now, &zone).date().tomorrow().ok().and_then(|day| midnight(day, &zone));
    let to = time(&query, "to", &zone)?.or(tomorrow).unwrap_or(now);
    let from =
        time(&query, "from", &zone)?.or_else(|| midnight(zoned(to.before(Millis(1)), &zone).date(), &zone)).unwrap_or_default();
    let starts = boundaries(from, to, query.choice("interval", &Interval::ALL)?, &zone).map_err(super::problem)?;
    let within = query.value("within_s").map(|_| query.integer("within_s", 0..=WITHIN_S_MAX, 0)).transpose()?;
    let mut wanted = ReportQuery::new(subject, starts.clone());
    wanted.agent = agent(&query)?;
    let context = Context::read(api, tenant).await?;
    (wanted.queue, wanted.accounts) = (context.queue(&query)?, context.accounts(&query)?);
    wanted.tenure = context.tenure(&query, &zone)?;
    match within {
        Some(seconds) => wanted.within = Millis::from_secs(seconds),
        None => {
            wanted.targets = context.desk.queues.iter().map(|queue| (QueueName::of(&queue.name), queue.target.within)).collect()
        }
    }
    let answer = move |history: &tidegate_history::History| {
        let report = history.report(tenant, &wanted, now)?;
        let text = |at: Timestamp| zoned(at, &zone).strftime("%Y-%m-%dT%H:%M:%S%.f%:z").to_string();
        let ((name, keys), columns) = (heading(subject), columns(subject));
        let row = |(interval, id, removed_at, metrics): (&usize, &u64, Option<Timestamp>, _)| {
            let mut row = cells(&columns, metrics, &context);
            let values = [Some(text(starts[*interval]))].into_iter().chain(subject_of(subject, *id, removed_at, &context));
            row.extend(keys.iter().map(|key| (*key).to_owned()).zip(values.map(Value::from)));
            if subject == Subject::Agents {
                row.insert("removed".into(), removed_at.map(text).into());
            }
            (*interval, row)
        };
        let former = report.former.iter().map(|((interval, id, removed_at), metrics)| (interval, id, Some(*removed_at), metrics));
        let present = report.rows.iter().map(|((interval, id), metrics)| (interval, id, None, metrics));
        let mut rows: Vec<_> = former.chain(present).map(row).collect();
        let by = if subject == Subject::Queues { keys[1] } else { keys[2] };
        rows.sort_by(|(one, a), (other, b)| (one, a[by].as_str()).cmp(&(other, b[by].as_str())));
        let rows: Vec<_> = rows.into_iter().map(|(_, row)| row).collect();
        let names: Vec<&str> = keys.iter().copied().chain(columns.iter().map(|(name, ..)| *name)).collect();
        let file = format!("{name}-{}", zoned(from, &zone).date());
        Ok(match format {
            "csv" => table::csv(&file, &names, &rows),
            "xlsx" => table::xlsx(&file, &names, &rows),
            _ => {
                let (zone, total) = (zone.iana_name().unwrap_or("UTC"), cells(&columns, &report.total, &context));
                let body = json!({ "from": text(from), "to": text(to), "zone": zone, "current": context.is_current, "rows": rows, "total": total });
                Ok(Json(body).into_response())
            }
        })
    };
    api.read_history(tenant, answer).await?
}

/// The values of [`heading`] after `start`.
fn subject_of(subject: Subject, id: u64, removed_at: Option<Timestamp>, context: &Context) -> Vec<Option<String>> {
    let (account, labels) = (AccountId(id as u32), &context.labels);
    match subject {
        Subject::Queues => vec![context.names.text(id)],
        Subject::Channels => vec![Some(id.to_string()), context.account(account), labels.channels.get(&account).cloned()],
        Subject::Agents => {
            let (name, is_ai) = labels.agent_at(SeatId(id), removed_at.unwrap_or(Timestamp::NEVER)).unzip();
            vec![Some(id.to_string()), name.map(str::to_owned), is_ai.map(|is_ai| if is_ai { "ai" } else { "human" }.to_owned())]
        }
    }
}

fn cells(columns: &[Column], metrics: &Metrics, context: &Context) -> Map<String, Value> {
    let value = |cell: Cell| match cell {
        Count(read) => json!(read(metrics)),
        Number(read) => json!(read(metrics).map(|number| (number * 1e4).round() / 1e4)),
        Named(read) => read(metrics).into_iter().filter_map(|(name, value)| Some((context.names.text(name.0)?, value))).collect(),
    };
    columns.iter().map(|(name, _, cell)| ((*name).to_owned(), value(*cell))).collect()
}
