//! Reports by queue, channel and agent. Each column is defined once here, for JSON, CSV, XLSX and the OpenAPI document.
//!
//! `stays`, `recent`, `responses` and `lists` have the other reports, and `request` what all of them share.

mod columns;
mod lists;
mod recent;
mod request;
mod responses;
mod standard_fields;
mod stays;

use super::Context;
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::shape;
use axum::extract::Path;
use axum::response::Response;
use columns::{mean_s, ratio, rounded};
use request::{Request, envelope, parameters, with_acceptable_wait, with_formats, with_intervals, with_opening_hours};
use serde_json::{Map, Value, json};
use tidegate_history::{Metrics, STATES, Subject, connect_rate};
use tidegate_http::Problem;
use tidegate_model::{AccountId, ReasonName, SeatId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};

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

/// Seconds in one of [`STATES`].
fn state_s<const STATE: usize>(metrics: &Metrics) -> Option<f64> {
    mean_s(metrics.states[STATE].0, 1)
}

const OF_CONTACTS: [Column; 10] = [
    ("contacts", "Ended contacts that began in the interval, without tickets.", Count(|m| m.counts.contacts)),
    (
        "open",
        "Contacts that began in the interval and have not ended. Only `ai_handled` counts some of them too.",
        Count(|m| m.open),
    ),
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
    (
        "offered",
        "Offers made to the agent in the interval. Dialling, undoing End and getting a contact back are no offers.",
        Count(|m| m.offers[0]),
    ),
    ("answered", "Offers accepted.", Count(|m| m.offers[1])),
    ("declined", "Offers declined.", Count(|m| m.offers[2])),
    ("missed", "Offers that expired.", Count(|m| m.offers[3])),
];

const OF_HANDLING: [Column; 7] = [
    (
        "handled",
        "Contacts that human agents have finished; for an agent, those in which they finished a turn. Outbound ones are left out.",
        Count(|m| m.handled),
    ),
    ("aht_s", "Mean talk and wrap-up time of the handled, in seconds.", Number(|m| mean_s(m.talk.0 + m.wrap_up.0, m.handled))),
    ("talk_s", "Their mean talk time, without the time parked.", Number(|m| mean_s(m.talk.0, m.handled))),
    ("wrap_up_s", "Their mean wrap-up time.", Number(|m| mean_s(m.wrap_up.0, m.handled))),
    ("transfers", "Transfers to a queue or another agent.", Count(|m| m.transfers)),
    ("csat_answers", "Satisfaction ratings; each counts for the contact's last agent.", Count(|m| m.judged.surveys.csat().of)),
    ("csat", "The share of those that are 4 or 5.", Number(|m| m.judged.surveys.csat().rate())),
];

const OF_OUTCOMES: [Column; 6] = [
    (
        "ai_handled",
        "Contacts that a bot or an AI agent had. Those that an AI agent has handed over count while still open.",
        Count(|m| m.judged.containment.had),
    ),
    ("ai_contained", "Of those, answered and ended without a human agent.", Count(|m| m.judged.containment.contained)),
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
    (
        "cancelled",
        "Contacts that were cancelled over the API or by an agent, as spam is. They do not count as offered.",
        Count(|m| m.cancelled),
    ),
];

const OF_DIRECTIONS: [Column; 4] = [
    ("missed", "Offered contacts whose customer wrote and got no reply from their agent.", Count(|m| m.missed)),
    ("abandoned_in_menu", "Calls abandoned in a keypad menu. They count towards no rate.", Count(|m| m.abandoned_in_menu)),
    ("internal", "Contacts that a bounce, a third party or a reopening began. They are not offered.", Count(|m| m.internal)),
    ("outbound", "Contacts that agents began. They are not offered.", Count(|m| m.outbound)),
];

const OF_OUTBOUND: [Column; 6] = [
    (
        "outbound_handled",
        "Finished outbound contacts, or an agent's parts in them, without calls that reached nobody.",
        Count(|m| m.outbound_handled),
    ),
    (
        "outbound_aht_s",
        "Their mean talk and wrap-up time, in seconds.",
        Number(|m| mean_s(m.outbound_handle_time.0, m.outbound_handled)),
    ),
    ("dialled", "Ended outbound calls, without cancelled ones.", Count(|m| m.dialled)),
    ("connected", "Of those, the ones that the customer answered.", Count(|m| m.connected)),
    (
        "connect_rate",
        "`connected` / `dialled`. Null if `dialled` has a campaign's calls other than previews.",
        Number(connect_rate),
    ),
    (
        "not_connected",
        "Outbound calls that reached nobody, by reason.",
        Named(|m| m.not_connected.iter().map(|(reason, count)| (*reason, json!(count))).collect()),
    ),
];

const OF_CONTAINMENT: [Column; 3] = [
    ("ai_confirmed", "Of `ai_contained`, those whose customer said that it is solved.", Count(|m| m.ai_confirmed)),
    (
        "ai_assumed",
        "The rest of `ai_contained`: the last question had an answer, and nobody knows whether it helped.",
        Count(|m| m.judged.containment.contained - m.ai_confirmed),
    ),
    ("ai_unanswered", "Of `ai_handled`, those that ended with neither an answer nor a human agent.", Count(|m| m.ai_unanswered)),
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
        Subject::Agents => [&OF_OFFERS[..], &OF_HANDLING, &OF_STATES, &DISPOSITIONS, &OF_OUTBOUND].concat(),
        Subject::Queues | Subject::Channels => {
            [&OF_CONTACTS[..], &OF_HANDLING, &OF_OUTCOMES, &OF_DIRECTIONS, &OF_OUTBOUND, &DISPOSITIONS, &OF_CONTAINMENT].concat()
        }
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
    envelope(row, shape::open_object(&metrics))
}

pub(super) fn operations() -> Vec<Op> {
    let declare = |op: Op, subject, need| {
        let op = with_acceptable_wait(with_intervals(op), "The acceptable wait. The default is each queue's current target.");
        with_formats(with_opening_hours(op).needs(need), schema(subject))
    };
    let queues = get("/v1/tenants/{tenant}/reports/queues", |path, asked| report(path, asked, Subject::Queues));
    let channels = get("/v1/tenants/{tenant}/reports/channels", |path, asked| report(path, asked, Subject::Channels));
    let agents = get("/v1/tenants/{tenant}/reports/agents", |path, asked| report(path, asked, Subject::Agents));
    let own = [
        declare(queues.named("history", "reportQueues", "Report by queue"), Subject::Queues, Permission::ReadFigures),
        declare(
            channels.named("history", "reportChannels", "Report by channel account"),
            Subject::Channels,
            Permission::ReadFigures,
        ),
        declare(agents.named("history", "reportAgents", "Report by agent"), Subject::Agents, Permission::ReadFloor),
        stays::operation(),
        recent::operation(),
    ];
    own.into_iter().chain(responses::operations()).chain(lists::operations()).collect()
}

async fn report(Path(tenant): Path<String>, asked: Asked, subject: Subject) -> Result<Response, Problem> {
    let request = Request::read(&asked, &tenant, &parameters(&["interval", "within_s", "opening_hours"]), subject).await?;
    let tenant = request.tenant;
    let answer = move |history: &tidegate_history::History| {
        let (report, context) = (history.report(tenant, &request.wanted, request.now)?, &request.context);
        let ((name, keys), columns) = (heading(subject), columns(subject));
        let row = |(interval, id, removed_at, metrics): (&usize, &u64, Option<Timestamp>, _)| {
            let mut row = cells(&columns, metrics, context);
            let values = [Some(request.start(*interval))].into_iter().chain(subject_of(subject, *id, removed_at, context));
            row.extend(keys.iter().map(|key| (*key).to_owned()).zip(values.map(Value::from)));
            if subject == Subject::Agents {
                row.insert("removed".into(), removed_at.map(|at| request.text(at)).into());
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
        Ok(request.respond(name, &names, &rows, cells(&columns, &report.total, context)))
    };
    asked.api.read_history(tenant, answer).await?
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
        Number(read) => rounded(read(metrics)),
        Named(read) => read(metrics).into_iter().filter_map(|(name, value)| Some((context.names.text(name.0)?, value))).collect(),
    };
    columns.iter().map(|(name, _, cell)| ((*name).to_owned(), value(*cell))).collect()
}
