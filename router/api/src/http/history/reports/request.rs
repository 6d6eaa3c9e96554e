//! The parameters of a report, and its response in each format.

use super::standard_fields;
use crate::http::history::table::{self, XLSX};
use crate::http::history::{Context, FILTERS, agent, midnight, problem, time, with_filters, zone, zoned};
use crate::http::op::Op;
use crate::http::request::Asked;
use crate::http::shape;
use axum::Json;
use axum::response::{IntoResponse, Response};
use jiff::tz::TimeZone;
use serde_json::{Map, Value};
use tidegate_history::{Interval, OpeningHours, ReportQuery, Subject, boundaries, set_mail_targets, set_opening_hours};
use tidegate_http::Problem;
use tidegate_model::{Millis, QueueName, TenantId, Timestamp};
use utoipa::openapi::{RefOr, Schema};

/// Longest acceptable wait, in seconds.
const WITHIN_S_MAX: u64 = 30 * 86_400;
const FORMATS: [&str; 3] = ["json", "csv", "xlsx"];

pub(super) type Row = Map<String, Value>;

/// A report that was asked for.
pub(super) struct Request {
    pub tenant: TenantId,
    pub wanted: ReportQuery,
    pub context: Context,
    pub now: Timestamp,
    /// The acceptable wait, if the request names one.
    pub within: Option<Millis>,
    zone: TimeZone,
    format: &'static str,
}

/// The names of the filters, and of `format` and some more parameters.
pub(super) fn parameters(more: &[&'static str]) -> Vec<&'static str> {
    [&FILTERS[..], more, &["format"]].concat()
}

/// Declares the filters and `interval`.
pub(super) fn with_intervals(op: Op) -> Op {
    with_filters(op)
        .says(
            "The range is today unless `from` or `to` is given. A row in which nothing happened is left out. `current` is false while the \
             history is behind the node.",
        )
        .query("interval", shape::words(&Interval::ALL.map(|(name, _)| name)), "Rows for each interval of the clock in `zone`.")
}

/// Declares `within_s`.
pub(super) fn with_acceptable_wait(op: Op, description: &'static str) -> Op {
    op.query("within_s", shape::integer(0, WITHIN_S_MAX), description)
}

/// Declares `opening_hours`.
pub(super) fn with_opening_hours(op: Op) -> Op {
    op.query("opening_hours", shape::switch(), "Count a wait only while its queue is open, by the active policy.")
}

/// Declares `format`, and the response in each. Only JSON is paged.
pub(super) fn with_formats(op: Op, json: RefOr<Schema>) -> Op {
    op.lists("rows")
        .query("format", shape::words(&FORMATS), "The default is `json`.")
        .answer(200, "The report.", Some(("application/json", json)))
        .or_as("text/csv", shape::any_text())
        .or_as(XLSX, shape::any_text())
}

/// The JSON form of a report with such rows, and such a total.
pub(super) fn envelope(row: RefOr<Schema>, total: RefOr<Schema>) -> RefOr<Schema> {
    let texts = ["from", "to", "zone"].map(|name| (name, shape::any_text()));
    let rows = shape::list(standard_fields::with_schemas(row), 100_000);
    let report = shape::open_object(&[texts, [("current", shape::switch()), ("rows", rows), ("total", total)]].concat());
    standard_fields::with_schemas(report)
}

impl Request {
    /// `known` are the parameters that the route takes; the others have their defaults.
    pub(crate) async fn read(asked: &Asked, tenant: &str, known: &[&str], subject: Subject) -> Result<Self, Problem> {
        let (tenant, query) = asked.read_at(tenant, known)?;
        let (api, zone) = (&asked.api, zone(&query)?);
        let format = query.choice("format", &FORMATS.map(|name| (name, name)))?.unwrap_or("json");
        let now = api.node(tenant).cell().real_time();
        let tomorrow = zoned(now, &zone).date().tomorrow().ok().and_then(|day| midnight(day, &zone));
        let to = time(&query, "to", &zone)?.or(tomorrow).unwrap_or(now);
        let from =
            time(&query, "from", &zone)?.or_else(|| midnight(zoned(to.before(Millis(1)), &zone).date(), &zone)).unwrap_or_default();
        let starts = boundaries(from, to, query.choice("interval", &Interval::ALL)?, &zone).map_err(problem)?;
        let within =
            query.value("within_s").map(|_| query.integer("within_s", 0..=WITHIN_S_MAX, 0)).transpose()?.map(Millis::from_secs);
        let mut wanted = ReportQuery::new(subject, starts);
        wanted.agent = agent(&query)?;
        let context = Context::read(api, tenant).await?;
        (wanted.queue, wanted.accounts) = (context.queue(&query)?, context.accounts(&query)?);
        wanted.tenure = context.tenure(&query, &zone)?;
        match within {
            Some(within) => wanted.within = within,
            None => {
                wanted.targets =
                    context.desk.queues.iter().map(|queue| (QueueName::of(&queue.name), queue.target.within)).collect();
                let extras = api.node(tenant).policy_extras(tenant).await;
                let targets = extras.map(|extras| extras.mail.targets.clone()).unwrap_or_default();
                let mailboxes = context.labels.channels.iter().filter(|(_, kind)| *kind == "email").map(|(id, _)| *id);
                set_mail_targets(&mut wanted, targets, mailboxes.collect());
            }
        }
        let mut request = Self { tenant, wanted, context, now, within, zone, format };
        if query.switch("opening_hours")? {
            let hours = request.hours(asked).await?;
            set_opening_hours(&mut request.wanted, hours);
        }
        Ok(request)
    }

    /// The opening hours of the active policy.
    pub(crate) async fn hours(&self, asked: &Asked) -> Result<OpeningHours, Problem> {
        let hours = asked.api.node(self.tenant).query(self.tenant, |machine| machine.policy().map(OpeningHours::of));
        Ok(hours.await.map_err(|error| Problem::of_port(&error))?.unwrap_or_default())
    }

    /// A time in the report's zone.
    pub(crate) fn text(&self, at: Timestamp) -> String {
        zoned(at, &self.zone).strftime("%Y-%m-%dT%H:%M:%S%.f%:z").to_string()
    }

    /// The start of an interval.
    pub(crate) fn start(&self, interval: usize) -> String {
        self.text(self.wanted.boundaries[interval])
    }

    /// `names` are the columns of a spreadsheet, in order. Only JSON has the total.
    pub(crate) fn respond(&self, report: &str, names: &[&str], rows: &[Row], total: Row) -> Result<Response, Problem> {
        let [from, to] = [self.wanted.boundaries.first(), self.wanted.boundaries.last()].map(|at| at.copied().unwrap_or_default());
        let file = format!("{report}-{}", zoned(from, &self.zone).date());
        match self.format {
            "csv" => table::csv(&file, names, rows),
            "xlsx" => table::xlsx(&file, names, rows),
            _ => {
                let fields = [
                    ("from", self.text(from).into()),
                    ("to", self.text(to).into()),
                    ("zone", self.zone.iana_name().unwrap_or("UTC").into()),
                    ("current", self.context.is_current.into()),
                    ("rows", rows.iter().cloned().map(standard_fields::with_values).collect()),
                    ("total", Value::from(total)),
                ];
                let report = fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
                Ok(Json(standard_fields::with_values(report)).into_response())
            }
        }
    }
}
