//! The reports of response and resolution times, by queue and by tag.

use super::columns::{Columns, seconds};
use super::request::{Request, parameters, with_formats, with_intervals};
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use axum::extract::Path;
use axum::response::Response;
use tidegate_history::{Durations, Grouping, History, ResponseMetrics, Subject, response_report};
use tidegate_http::Problem;
use tidegate_store::auth::Permission;

/// The start of its columns' names, what is measured, and the measurements.
type Measure = (&'static str, &'static str, fn(&ResponseMetrics) -> &Durations);

const MEASURES: [Measure; 6] = [
    ("first_response", "times from the request to a person's first reply", |m| &m.first_response),
    ("next_response", "times from the oldest unanswered message to a person's later reply", |m| &m.next_response),
    ("resolution", "times from the first request to the last end, over all reopenings", |m| &m.resolution),
    ("pending", "pending times within those resolution times", |m| &m.pending),
    ("ai_first_response", "first response times of contacts that only AI agents had", |m| &m.ai_first_response),
    ("ai_resolution", "resolution times of matters that only AI agents had", |m| &m.ai_resolution),
];

fn columns(by_tag: bool) -> Columns<ResponseMetrics> {
    let mut columns = Columns::<ResponseMetrics>::new()
        .count("contacts", "Contacts that began in the interval, open ones included, without tickets.", |m| m.contacts)
        .count("unanswered", "Contacts that ended without a first response, follow-ups included.", |m| m.unanswered)
        .count("awaiting", "Open contacts that wait for their first response.", |m| m.awaiting)
        .count("next_unanswered", "Contacts in which a later message has had no reply.", |m| m.next_unanswered)
        .count("reopened", "Resolved matters that took more than one contact.", |m| m.reopened);
    if by_tag {
        columns = columns.count("tags_removed", "Contacts whose tags were erased or have expired.", |m| m.tags_removed);
    }
    for (name, what, of) in MEASURES {
        columns = columns.count(&format!("{name}_count"), &format!("The number of {what}."), move |m| of(m).count());
        for (is_open, infix, clock) in [(false, "", "by the clock"), (true, "_open", "of opening hours")] {
            for (percent, rank) in [(50, "median"), (90, "90th percentile")] {
                let (name, description) = (format!("{name}{infix}_p{percent}_s"), format!("Their {rank}, in seconds {clock}."));
                columns = columns.number(&name, &description, move |m| of(m).percentile(percent, is_open).map(seconds));
            }
        }
    }
    columns
}

pub(super) fn operations() -> [Op; 2] {
    let queues = get("/v1/tenants/{tenant}/reports/responses", |path, asked| report(path, asked, false))
        .named("history", "reportResponses", "Report response and resolution times by queue")
        .needs(Permission::ReadFigures);
    let tags = get("/v1/tenants/{tenant}/reports/tags", |path, asked| report(path, asked, true))
        .audited("history.tags")
        .named("history", "reportTags", "Report contacts, response and resolution times by tag")
        .needs(Permission::ReadTranscripts);
    [
        with_formats(with_intervals(queues), columns(false).report_schema("queue")),
        with_formats(with_intervals(tags), columns(true).report_schema("tag")),
    ]
}

async fn report(Path(tenant): Path<String>, asked: Asked, by_tag: bool) -> Result<Response, Problem> {
    let request = Request::read(&asked, &tenant, &parameters(&["interval"]), Subject::Queues).await?;
    let (tenant, hours) = (request.tenant, request.hours(&asked).await?);
    let answer = move |history: &History| {
        let (rows, total) = response_report(history, tenant, &request.wanted, by_tag, &hours)?;
        let rows = rows.into_iter().map(|((interval, group), metrics)| match group {
            Grouping::Queue(queue) => (interval, request.context.names.text(queue.0), metrics),
            Grouping::Tag(tag) => (interval, tag, metrics),
        });
        let names = if by_tag { ("tags", "tag") } else { ("responses", "queue") };
        Ok(columns(by_tag).respond(&request, names, rows.collect(), &total))
    };
    asked.api.read_history(tenant, answer).await?
}
