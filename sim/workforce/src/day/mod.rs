//! The day itself: a new forecast from what has arrived, the gaps that follow, and proposals to close them.
//!
//! `today` joins the published schedule with the `reforecast`, and `view` shows it. `propose` simulates the `adjustment`s that
//! `search` finds, and `applied` makes, lists and undoes them.

mod adjustment;
mod applied;
mod propose;
mod reforecast;
mod search;
#[cfg(test)]
mod tests;
mod today;
mod view;

pub(crate) use applied::erasure;

use crate::centre::PersonId;
use crate::context::Context;
use crate::error::Result;
use crate::operation::{Access, Operation, get, post};
use crate::schedule;
use std::collections::BTreeMap;

pub(crate) fn operations() -> Vec<Operation> {
    const SIMULATES: &str = "it only simulates, and changes nothing";
    let operations = [
        get("day", view::read)
            .named("getWorkforceDay", "Follow today")
            .says("Today's volumes against the forecast, the re-forecast, and the gaps in the published schedule.")
            .query(
                "percent",
                "The volume to expect from now on, in percent of the forecast: 10 to 1,000. Default: the re-forecast.",
            )
            .query("without_missing", "`true` leaves out the present shifts of agents who have not signed in.")
            .heavy(),
        post("day/proposals", propose::start)
            .named("proposeWorkforceAdjustments", "Look for ways to close today's gaps")
            .optional_body()
            .says("Starts a job. Its result has `proposals`, a list of `WorkforceProposal` with the best first.")
            .unaudited(SIMULATES),
        post("day/effect", propose::effect)
            .named("simulateWorkforceAdjustments", "Simulate the rest of today with some adjustments")
            .unaudited(SIMULATES)
            .heavy(),
        post("day/applied", applied::apply)
            .named("applyWorkforceAdjustments", "Apply adjustments to today")
            .says("Changes of skills and peak plans also need the permission `write_roster`.")
            .audited("workforce.day.apply"),
        post("day/applied/{id}/undo", applied::undo)
            .named("undoWorkforceAdjustments", "Undo adjustments")
            .audited("workforce.day.undo"),
    ];
    operations.into_iter().map(|operation| operation.access(Access::Approve).on_node()).collect()
}

/// The periods on the queues of each person's shifts, in order.
pub type WorkingPeriods = BTreeMap<PersonId, Vec<(i64, i64)>>;

/// What the published schedule says from now until then; `None` unless it covers all of that time.
///
/// Shifts that have ended in the last quarter of an hour are included.
pub fn working_periods(cx: &Context, until_ms: i64) -> Result<Option<WorkingPeriods>> {
    let mut weeks = schedule::published_shifts(cx, cx.now_ms - today::NOTICE_MS, until_ms)?;
    weeks.sort_by_key(|week| week.start_ms);
    let covered_ms =
        weeks.iter().fold(cx.now_ms, |until, week| if week.start_ms <= until { until.max(week.end_ms) } else { until });
    let mut periods = WorkingPeriods::new();
    for shift in weeks.iter().flat_map(|week| &week.shifts) {
        periods.entry(shift.person.clone()).or_default().extend(shift.on_queue());
    }
    periods.values_mut().for_each(|periods| periods.sort_unstable());
    Ok((covered_ms >= until_ms).then_some(periods))
}
