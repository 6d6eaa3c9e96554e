//! Adherence: how the router's agent states compare with the published schedule, now and over past days.
//!
//! Nothing is stored but the shrinkage that a planner adopts, so a corrected schedule or late leave corrects the report too.

mod compare;
mod live;
mod report;
#[cfg(test)]
mod tests;
mod workbook;

use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::{Access, File, NoContent, Operation, Request, delete, get, put};
use crate::shrinkage::{self, Shrinkage};
use crate::time::{Day, HOUR_MS, MINUTE_MS};
use report::Report;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const TOLERANCE_MIN: u8 = 5;
const TOLERANCE_MIN_MAX: u8 = 60;
/// More than this says that the schedule was not in use, and no plan could be staffed with it.
const SHRINKAGE_MAX: f64 = 0.9;
/// Less than one shift is no measurement.
const MEASURED_HOURS_MIN: i64 = 8;

pub(crate) fn operations() -> Vec<Operation> {
    let follow = |op: Operation| {
        let op = op.query("tolerance_min", "Deviations up to this many minutes do not count: 0 to 60, by default 5.");
        op.access(Access::Approve).on_node().heavy()
    };
    let ranged = |op: Operation| {
        let op = follow(op).query("from", "The first day, as YYYY-MM-DD; by default today.");
        op.query("to", "The last day; by default the first. A report has at most 31 days.")
    };
    vec![
        follow(get("adherence/live", |cx, request| live::read(cx, tolerance_ms(request)?)))
            .named("getWorkforceLiveAdherence", "Compare agents' present states with the schedule"),
        ranged(get("adherence", read)).named("getWorkforceAdherence", "Report adherence, conformance and shrinkage"),
        ranged(get("adherence/workbook", export)).named("exportWorkforceAdherence", "Download the adherence report as a workbook"),
        // Not heavy, so that agents cannot use up the planners' places. That is why it takes only one day.
        get("me/adherence", own)
            .named("getWorkforceMyAdherence", "Read your own adherence on one day")
            .query("day", "As YYYY-MM-DD; by default today.")
            .access(Access::Own)
            .on_node(),
        get("shrinkage", |cx, _| Ok(Adopted { adopted: shrinkage::adopted(&cx.store)? }))
            .named("getWorkforceShrinkage", "Read the measured shrinkage that new plans use")
            .access(Access::Approve)
            .on_node(),
        put("shrinkage", adopt)
            .named("adoptWorkforceShrinkage", "Measure shrinkage, and make it the default of new plans")
            .audited("workforce.shrinkage.adopt")
            .on_node()
            .heavy(),
        delete("shrinkage", discard)
            .named("deleteWorkforceShrinkage", "Stop using the measured shrinkage")
            .audited("workforce.shrinkage.delete")
            .on_node(),
    ]
}

/// The default of new plans.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdoptedShrinkage)]
struct Adopted {
    /// Null if none was adopted.
    adopted: Option<Shrinkage>,
}

/// The days to measure, at most 31.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceShrinkageDays)]
struct Days {
    from: Day,
    to: Day,
}

fn tolerance_ms(request: &Request) -> Result<i64> {
    let minutes = request.optional::<u8>("tolerance_min")?.unwrap_or(TOLERANCE_MIN);
    if minutes > TOLERANCE_MIN_MAX {
        let text = text!("The tolerance is 0 to {TOLERANCE_MIN_MAX} minutes.", "容差须为 0 到 {TOLERANCE_MIN_MAX} 分钟。");
        return Err(Error::parameter("tolerance_min", text));
    }
    Ok(i64::from(minutes) * MINUTE_MS)
}

fn measure(cx: &Context, request: &Request) -> Result<Report> {
    report::measure(cx, request.optional("from")?, request.optional("to")?, tolerance_ms(request)?)
}

fn read(cx: &Context, request: &Request) -> Result<Report> {
    let mut report = measure(cx, request)?;
    if report.from != report.to {
        report.people.iter_mut().for_each(|person| person.exceptions.clear());
    }
    Ok(report)
}

fn own(cx: &Context, request: &Request) -> Result<Report> {
    report::measure_of(cx, Some(cx.person()?), request.optional("day")?, None, i64::from(TOLERANCE_MIN) * MINUTE_MS)
}

fn export(cx: &Context, request: &Request) -> Result<File> {
    workbook::write(&measure(cx, request)?, tolerance_ms(request)?, cx.language)
}

fn adopt(cx: &Context, _: &Request, days: Days) -> Result<Adopted> {
    let report = report::measure(cx, Some(days.from), Some(days.to), 0)?;
    let Some(measured) = report.shrinkage.filter(|_| report.total.scheduled_ms >= MEASURED_HOURS_MIN * HOUR_MS) else {
        return Err(Error::refused(text!(
            "Less than {MEASURED_HOURS_MIN} hours of published shifts were measured on these days. Choose more days.",
            "这些日期可统计的已发布班次不足 {MEASURED_HOURS_MIN} 小时，请选择更多日期。"
        )));
    };
    if measured.total > SHRINKAGE_MAX {
        return Err(Error::refused(text!(
            "Agents were hardly on the queues in these shifts. Choose days on which the schedule was in use.",
            "坐席在这些班次中几乎没有接待，请选择实际按排班工作的日期。"
        )));
    }
    Ok(Adopted { adopted: Some(cx.store.update(shrinkage::KEY, |_| Ok(measured.clone()))?.value) })
}

fn discard(cx: &Context, _: &Request) -> Result<NoContent> {
    if let Some(record) = cx.store.get::<Shrinkage>(shrinkage::KEY)? {
        cx.store.delete::<Shrinkage>(&record.key, record.revision)?;
    }
    Ok(NoContent)
}
