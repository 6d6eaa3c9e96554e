//! Reports with one row for each contact: the export of a range, and the open contacts whose reply is overdue.

use super::columns::{Columns, seconds};
use super::request::{Request, Row, envelope, parameters, with_acceptable_wait, with_formats};
use crate::http::conversations::id_text;
use crate::http::history::with_filters;
use crate::http::op::{Declare, Op, get};
use crate::http::reply_limits::ReplyLimits;
use crate::http::request::Asked;
use crate::http::summaries::{self, Summary};
use crate::http::{checks, shape};
use axum::extract::Path;
use axum::response::Response;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use tidegate_core::tenant::ContactState;
use tidegate_history::{History, OpeningHours, Story, Subject, Tags, contact_stories, open_stories};
use tidegate_http::Problem;
use tidegate_model::{ConversationId, SeatId, TenantId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::openapi::{RefOr, Schema};

/// Rows of one export.
const EXPORT_MAX: usize = 100_000;
/// Rows of the overdue list.
const OVERDUE_MAX: usize = 10_000;
/// Conversations that one query of the router looks up.
const LOOKED_UP_MAX: usize = 1_000;

/// Who must answer each conversation now.
type Assignees = HashMap<ConversationId, SeatId>;

/// The columns that say which contact a row is about.
fn identity() -> Columns<Story> {
    Columns::<Story>::new()
        .text("contact", "A decimal string.", |s, _| Some(s.contact.id.0.to_string()))
        .text("conversation", "32 hexadecimal digits.", |s, _| Some(id_text(s.contact.conversation)))
        .text("customer", "16 hexadecimal digits, if the customer is known.", |s, _| {
            (!s.contact.customer.is_none()).then(|| format!("{:016x}", s.contact.customer.0))
        })
        .text("channel", "The account's name.", |s, r| r.context.account(s.contact.account))
        .text("queue", "Its last queue.", |s, r| r.context.names.text(s.contact.queue.0))
        .text("direction", "`inbound`, `outbound` or `internal`.", |s, _| Some(s.contact.direction.slug().into()))
        .text("began", "When it began, in `zone`.", |s, r| Some(r.text(s.contact.began_at)))
        .text("agent", "Its last agent, as a decimal string.", |s, _| {
            (!s.contact.agent.is_none()).then(|| s.contact.agent.0.to_string())
        })
        .text("agent_name", "Their name.", |s, r| r.context.agent(s.contact.agent, s.agent_since))
}

/// Adds the length of some periods, by the clock and in opening hours. It is null where `periods` gives none.
fn with_duration(
    mut columns: Columns<Story>,
    hours: &Arc<OpeningHours>,
    (name, what): (&str, &str),
    periods: impl Fn(&Story) -> Option<Vec<Range<Timestamp>>> + Copy + 'static,
) -> Columns<Story> {
    for (place, infix, clock) in [(0, "", "by the clock"), (1, "_open", "of opening hours")] {
        let hours = Arc::clone(hours);
        let read = move |s: &Story| Some(seconds(hours.measure(s.contact.queue, &periods(s)?)[place]));
        columns = columns.number(&format!("{name}{infix}_s"), &format!("{what}, in seconds {clock}."), read);
    }
    columns
}

fn export_columns(hours: &Arc<OpeningHours>, with_tags: bool) -> Columns<Story> {
    let columns = identity()
        .text("ended", "When it ended; null while it is open.", |s, r| s.contact.ended_at.map(|at| r.text(at)))
        .text("outcome", "How it ended.", |s, _| s.contact.exit.map(|exit| exit.slug().into()))
        .text("reason", "Why it was refused, cancelled or not connected.", |s, r| r.context.names.text(s.contact.exit?.reason().0))
        .text("reopens", "The contact whose matter it continues.", |s, _| {
            (!s.contact.reopens.is_none()).then(|| s.contact.reopens.0.to_string())
        })
        .text("class", "Its priority class, once it has ended.", |s, r| r.context.names.text(s.contact.class.0))
        .text("disposition", "The last wrap-up code.", |s, r| r.context.names.text(s.contact.disposition.0))
        .text("automation", "`contained`, `handed_over` or `unserved`.", |s, _| s.contact.automation().map(str::to_owned))
        .text(
            "tags",
            "Separated by commas; `(removed)` if erased or expired. Null unless the token may read transcripts.",
            move |s, _| {
                with_tags.then(|| match &s.tags {
                    Tags::Known(tags) => tags.iter().map(String::as_str).collect::<Vec<_>>().join(", "),
                    Tags::Removed => "(removed)".into(),
                })
            },
        )
        .count("transfers", "Transfers to a queue or another agent.", |s| s.contact.transfers.into())
        .number("csat", "The customer's rating, from 1 to 5.", |s| s.contact.answers[1].map(|word| word.value().into()))
        .number("wait_s", "From the request to the first acceptance, or to the end.", |s| {
            Some(seconds(s.contact.assigned_at.or(s.contact.ended_at)?.since(s.contact.requested_at?)))
        })
        .number("talk_s", "How long human agents had it.", |s| Some(seconds(s.contact.talk)))
        .number("wrap_up_s", "Their wrap-up.", |s| Some(seconds(s.contact.wrap_up)));
    let first = ("first_response", "From the request to a person's first reply");
    let columns = with_duration(columns, hours, first, |s| Some(vec![s.timeline.first_response.clone()?]));
    let resolution = ("resolution", "For the first contact of a resolved matter: from its request to the last end");
    let columns = with_duration(columns, hours, resolution, |s| Some(vec![s.resolution.as_ref()?.period.clone()]));
    let pending = ("pending", "The pending time within that resolution time, over all of the matter's contacts");
    let columns = with_duration(columns, hours, pending, |s| Some(s.resolution.as_ref()?.pending.clone()));
    with_duration(columns, hours, ("own_pending", "This contact's finished pending time"), |s| Some(s.timeline.pending.clone()))
}

fn overdue_columns(
    hours: &Arc<OpeningHours>,
    now: Timestamp,
    named: HashMap<ConversationId, Summary>,
    assignees: Assignees,
) -> Columns<Story> {
    let assignees = Arc::new(assignees);
    let assignee = move |s: &Story| assignees.get(&s.contact.conversation).copied();
    let named_assignee = assignee.clone();
    let columns = identity()
        .text("state", "`waiting`, `active` or `snoozed`.", |s, _| {
            let unsnoozed = if s.contact.is_waiting() { "waiting" } else { "active" };
            Some(if s.timeline.is_pending { "snoozed" } else { unsnoozed }.into())
        })
        .text("awaits", "`first_response` or `next_response`.", |s, _| {
            Some(if s.timeline.awaits_first_response() { "first_response" } else { "next_response" }.into())
        })
        .text("unanswered_since", "Its request, its oldest unanswered message, or its return to a queue.", |s, r| {
            Some(r.text(s.timeline.waits_since()?))
        });
    with_duration(columns, hours, ("unanswered", "The time since then"), move |s| Some(Vec::from_iter(owed(s, now))))
        .text("customer_name", "With `names`: the customer's name, or else their address or number.", move |s, _| {
            named.get(&s.contact.conversation)?.customer_name.clone()
        })
        .text("assignee", "Who serves or keeps it now, as a decimal string; null if nobody does.", move |s, _| {
            Some(assignee(s)?.0.to_string())
        })
        .text("assignee_name", "Their name.", move |s, r| r.context.agent(named_assignee(s)?, now))
        .text("ticket_due", "For a ticket whose customer has written: its deadline.", |s, r| Some(r.text(s.contact.ticket?.1)))
}

/// The history knows who accepted a contact last. Only the router knows to whom it was given since.
async fn assignees(asked: &Asked, tenant: TenantId, stories: &[Story]) -> Result<Assignees, Problem> {
    let mut all = Assignees::new();
    for stories in stories.chunks(LOOKED_UP_MAX) {
        let wanted: Vec<_> = stories.iter().map(|story| (story.contact.conversation, story.contact.agent)).collect();
        let found = asked.api.node(tenant).query(tenant, move |machine| {
            let responsible = |(conversation, last): (ConversationId, SeatId)| {
                let status = machine.contact_status(conversation)?;
                let serving = Some(last).filter(|last| status.state() == ContactState::Active && !last.is_none());
                Some((conversation, status.assignee().or(serving)?))
            };
            wanted.into_iter().filter_map(responsible).collect::<Vec<_>>()
        });
        all.extend(found.await.map_err(|error| Problem::of_port(&error))?);
    }
    Ok(all)
}

fn owed(story: &Story, now: Timestamp) -> Option<Range<Timestamp>> {
    story.timeline.waits_since().map(|since| since..now)
}

fn schema(columns: &Columns<Story>) -> RefOr<Schema> {
    envelope(columns.schema(&[]), shape::open_object(&[("contacts", shape::whole())]))
}

fn respond(request: &Request, name: &str, columns: &Columns<Story>, rows: &[Row], contacts: usize) -> Result<Response, Problem> {
    request.respond(name, &columns.names().collect::<Vec<_>>(), rows, Row::from_iter([("contacts".to_owned(), contacts.into())]))
}

pub(super) fn operations() -> [Op; 2] {
    let export = get("/v1/tenants/{tenant}/reports/contacts", export)
        .audited("history.export")
        .named("history", "exportContacts", "Export one row for each contact")
        .says("It has up to 100,000 contacts that began in the range, which is today by default. Tickets are left out.")
        .needs(Permission::ReadFloor);
    let overdue = get("/v1/tenants/{tenant}/reports/overdue", overdue)
        .named("history", "listOverdue", "List open contacts whose reply is overdue")
        .says("It has the 10,000 that have waited longest, whenever they began; `total` counts all. Only opening hours count.")
        .needs(Permission::ReadFloor)
        .query("zone", shape::any_text(), "An IANA time zone for the times. The default is `UTC`.")
        .query("queue", shape::any_text(), "Only this queue.")
        .query("channel", shape::any_text(), "Only the account of this name or number, or those of this kind, such as `email`.")
        .query("agent", shape::pattern(shape::decimal(u64::MAX)), "Only contacts that this seat's agent had last.")
        .query("assignee", shape::pattern(shape::decimal(u64::MAX)), "Only contacts that this seat's agent serves or keeps now.")
        .query("names", shape::switch(), "Name the customers of the first 200 rows, if the token may read transcripts.")
        .problems(&["unknown-parameter", "bad-parameter", "history-unavailable", "busy", "closed"]);
    let overdue = with_acceptable_wait(
        overdue,
        "The default is the queue's `mail_answer_within` or `overdue_after`, or else the desk's `breach_after`.",
    );
    let hours = Arc::new(OpeningHours::default());
    [
        with_formats(with_filters(export), schema(&export_columns(&hours, true))),
        with_formats(overdue, schema(&overdue_columns(&hours, Timestamp(0), HashMap::new(), Assignees::new()))),
    ]
}

async fn export(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let request = Request::read(&asked, &tenant, &parameters(&[]), Subject::Queues).await?;
    let (tenant, hours) = (request.tenant, Arc::new(request.hours(&asked).await?));
    let with_tags = asked.api.grant(&asked.headers, Permission::ReadTranscripts).is_ok();
    let answer = move |history: &History| {
        let (columns, mut rows) = (export_columns(&hours, with_tags), Vec::new());
        contact_stories(history, tenant, &request.wanted, EXPORT_MAX, |story| rows.push(columns.row(&story, &request)))?;
        Ok(respond(&request, "contacts", &columns, &rows, rows.len()))
    };
    asked.api.read_history(tenant, answer).await?
}

async fn overdue(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let known = ["zone", "queue", "channel", "agent", "assignee", "within_s", "format", "names"];
    let request = Request::read(&asked, &tenant, &known, Subject::Queues).await?;
    let (tenant, now, hours) = (request.tenant, request.now, Arc::new(request.hours(&asked).await?));
    let limits = ReplyLimits::read(&asked.api, tenant).await?;
    let with_names = asked.query(&known)?.switch("names")? && asked.api.shows_attributes(&asked.headers);
    let assignee = asked.query(&known)?.value("assignee").map(|text| checks::id("assignee", text).map(SeatId)).transpose()?;
    let find = move |history: &History| {
        let mut late = Vec::new();
        open_stories(history, tenant, &request.wanted, |story| {
            let queue = story.contact.queue;
            let limit = request.within.unwrap_or_else(|| limits.of(queue, story.contact.account));
            if owed(&story, now).is_some_and(|period| hours.measure(queue, [&period])[1] >= limit) {
                late.push(story);
            }
        })?;
        late.sort_by_key(|story| (story.timeline.waits_since(), story.contact.id));
        Ok((late, request, hours))
    };
    let (mut late, request, hours) = asked.api.read_history(tenant, find).await?;
    let assignees = assignees(&asked, tenant, &late).await?;
    late.retain(|story| assignee.is_none() || assignees.get(&story.contact.conversation).copied() == assignee);
    let wanted: Vec<_> = late.iter().filter(|_| with_names).map(|story| story.contact.conversation).collect();
    let named = summaries::read(&asked.api, tenant, wanted).await;
    let answer = move |_: &History| {
        let columns = overdue_columns(&hours, now, named, assignees);
        let rows: Vec<_> = late.iter().take(OVERDUE_MAX).map(|story| columns.row(story, &request)).collect();
        Ok(respond(&request, "overdue", &columns, &rows, late.len()))
    };
    asked.api.read_history(tenant, answer).await?
}
