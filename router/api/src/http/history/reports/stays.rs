//! The report of stays: each entry into a queue counts for that queue.

use super::columns::{Columns, mean_s, ratio};
use super::request::{Request, parameters, with_acceptable_wait, with_formats, with_intervals, with_opening_hours};
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use axum::extract::Path;
use axum::response::Response;
use tidegate_history::{History, StayMetrics, Subject, stay_report};
use tidegate_http::Problem;
use tidegate_store::auth::Permission;

fn columns() -> Columns<StayMetrics> {
    let caused_by = |cause: &'static str| move |m: &StayMetrics| m.causes.get(cause).copied().unwrap_or(0);
    Columns::<StayMetrics>::new()
        .count("stays", "Ended stays that began in the interval, whatever their cause.", |m| m.causes.values().sum())
        .count("open", "Stays that began in the interval and have not ended. No other column counts them.", |m| m.open)
        .count("new", "Stays that began with a customer's request.", caused_by("new"))
        .count("transferred_in", "Stays that began with a transfer.", caused_by("transfer"))
        .count("replies", "Stays that began when a customer wrote to a pending contact.", caused_by("reply"))
        .count("offered", "Stays of those three causes, unless they were cancelled or moved.", |m| m.offered)
        .count("answered", "Offered stays that an agent accepted, unless they ended the contact unserved.", |m| m.answered)
        .count("abandoned", "Offered stays whose customer left while waiting.", |m| m.abandoned)
        .count("missed", "Offered stays that ended the contact as missed.", |m| m.missed)
        .count("answered_within", "Answered within the acceptable wait, counted from the stay's start.", |m| m.answered_within)
        .number("service_level", "`answered_within` / `offered`.", |m| ratio(m.answered_within, m.offered))
        .number("abandonment", "`abandoned` / `offered`.", |m| ratio(m.abandoned, m.offered))
        .number("asa_s", "Mean wait of the answered, in seconds.", |m| mean_s(m.wait_of_answered.0, m.answered))
        .count("transferred_out", "Stays that ended with a transfer.", |m| m.transferred)
        .count("moved", "Stays that were routed to another queue before anybody accepted them.", |m| m.moved)
        .count("handled", "Stays that a human agent has finished, without dialled calls.", |m| m.handled)
        .number("aht_s", "Their mean talk and wrap-up time, in seconds.", |m| mean_s(m.handle_time.0, m.handled))
        .count("ai_accepted", "Offered stays that an AI agent accepted.", |m| m.ai_accepted)
        .count("human_offered", "Offered stays that no AI agent accepted.", |m| m.offered - m.ai_accepted)
        .count("human_answered", "Answered stays that a person accepted.", |m| m.human_answered)
        .count("human_answered_within", "Of those, the ones within the acceptable wait.", |m| m.human_answered_within)
        .number("human_service_level", "`human_answered_within` / `human_offered`.", |m| {
            ratio(m.human_answered_within, m.offered - m.ai_accepted)
        })
        .number("human_asa_s", "Mean wait for a person, in seconds.", |m| mean_s(m.human_wait.0, m.human_answered))
}

pub(super) fn operation() -> Op {
    let op = get("/v1/tenants/{tenant}/reports/stays", report).named("history", "reportStays", "Report each stay in a queue");
    let op = with_acceptable_wait(with_intervals(op), "The acceptable wait. The default is each queue's current target.");
    with_formats(with_opening_hours(op).needs(Permission::ReadFigures), columns().report_schema("queue"))
}

async fn report(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let request = Request::read(&asked, &tenant, &parameters(&["interval", "within_s", "opening_hours"]), Subject::Queues).await?;
    let tenant = request.tenant;
    let answer = move |history: &History| {
        let (rows, total) = stay_report(history, tenant, &request.wanted)?;
        let rows = rows.into_iter().map(|((interval, queue), metrics)| (interval, request.context.names.text(queue.0), metrics));
        Ok(columns().respond(&request, ("stays", "queue"), rows.collect(), &total))
    };
    asked.api.read_history(tenant, answer).await?
}
