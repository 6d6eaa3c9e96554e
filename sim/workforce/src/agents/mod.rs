//! What agents do with a published schedule: see their shifts, subscribe to them, and ask for leave or a swap.
//!
//! The operations under `me/` read and change only the caller's own data. Those under `requests` are the approver's.

mod calendar;
mod effect;
mod leave;
mod mine;
mod record;
mod requests;
mod swaps;
#[cfg(test)]
mod tests;
mod workbook;

pub(crate) use record::erasure;

use crate::operation::{Access, Operation, delete, get, post};

pub(crate) fn operations() -> Vec<Operation> {
    let own = [
        get("me/schedule", mine::week)
            .named("getWorkforceMySchedule", "Read seven days of your published shifts")
            .query("from", "The first day. By default, that of the week with your next shift.")
            .query("zone", "The time zone to use if neither a schedule nor the policy has one."),
        get("me/next", mine::next).named("getWorkforceMyNext", "Read your next shift or break, and count your notices"),
        post("me/seen", mine::acknowledge)
            .named("acknowledgeWorkforceNotices", "Confirm that you have seen your notices")
            .audited("workforce.notices.acknowledge"),
        post("me/calendar", calendar::subscribe)
            .named("createWorkforceCalendar", "Create your calendar address")
            .says("The address is shown only once, and replaces the previous one. Its texts are in the language of this request.")
            .audited("workforce.calendar.create"),
        delete("me/calendar", calendar::unsubscribe)
            .named("deleteWorkforceCalendar", "Revoke your calendar address")
            .audited("workforce.calendar.delete"),
        get("me/requests", requests::own)
            .named("listWorkforceMyRequests", "List your requests, and swaps proposed to you")
            .lists("requests"),
        post("me/leave", leave::ask).named("requestWorkforceLeave", "Ask for leave").audited("workforce.request.leave"),
        get("me/swap-options", swaps::options)
            .named("listWorkforceSwapOptions", "List the colleagues who could take or exchange one of your shifts")
            .lists("options")
            .query("week", "The first day of the shift's week.")
            .query("shift", "The shift's id."),
        post("me/swaps", swaps::ask)
            .named("requestWorkforceSwap", "Ask a colleague to take or exchange a shift")
            .says("The colleague agrees first, and then an approver decides.")
            .audited("workforce.request.swap"),
        post("me/requests/{id}/answer", requests::answer)
            .named("answerWorkforceRequest", "Withdraw your request, or accept or decline a swap")
            .audited("workforce.request.answer"),
    ];
    let approvers = [
        get("requests", requests::list)
            .named("listWorkforceRequests", "List agents' requests")
            .paged()
            .query("state", "`open` (the default), soonest first; or `closed`, newest first, 50 at a time.")
            .query("before", "Only closed requests with a lower id. With `max`, only the open ones after this one.")
            .query("max", "1 to 50 requests. By default, all open ones."),
        get("requests/{id}/effect", effect::read)
            .named("getWorkforceRequestEffect", "Simulate the published schedule with and without a request")
            .heavy(),
        post("requests/{id}/decision", requests::decide)
            .named("decideWorkforceRequest", "Approve or reject a request, or revoke approved leave")
            .audited("workforce.request.decide"),
    ];
    let feed = get("calendar/{secret}", calendar::feed)
        .named("getWorkforceCalendar", "Read an agent's shifts as iCalendar")
        .access(Access::Public);
    let own = own.into_iter().map(|operation| operation.access(Access::Own));
    let approvers = approvers.into_iter().map(|operation| operation.access(Access::Approve));
    let workbook = get("schedules/{week}/workbook", workbook::download)
        .named("getWorkforceScheduleWorkbook", "Download a week's schedule as a workbook")
        .query("version", "`published` for the published version. By default a planner gets the draft, if there is one.")
        .access(Access::Approve)
        .heavy();
    own.chain(approvers).chain([feed]).map(Operation::on_node).chain([workbook]).collect()
}
