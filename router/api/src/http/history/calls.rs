//! Lists call records, as JSON pages or as one CSV file. Numbers and Call-IDs need the permission to read transcripts.

use super::{Context, FILTERS, agent, table, time, with_filters, zone, zoned};
use crate::http::checks::Query;
use crate::http::conversations::id_text;
use crate::http::op::{Declare, Op, get};
use crate::http::paging::{AFTER, invalid_cursor};
use crate::http::request::Asked;
use crate::http::{Api, checks, shape};
use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use jiff::tz::TimeZone;
use serde::Serialize;
use serde_json::Value;
use tidegate_history::{CallKey, CallSearch, PastCall, list_calls};
use tidegate_http::Problem;
use tidegate_model::{AccountId, CallDirection, ConversationId, Millis, TenantId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Calls on a page, and in a file.
const PAGE_MAX: u64 = 1_000;
const FILE_MAX: usize = 50_000;
/// Records that one request decrypts in search of a number or a Call-ID.
const COMPARED_MAX: usize = 100_000;
const FORMATS: [&str; 2] = ["json", "csv"];
const COLUMNS: &str = "began_at direction from to channel trunk queue agent agent_name cause sip_status duration_ms ring_ms talk_ms \
    hold_ms codec packets_received packets_lost loss_percent jitter_ms call_id numbers_missing contact conversation began_ms ended_ms";

/// A page of calls, the last to end first.
#[derive(Serialize, ToSchema)]
struct CallPage {
    calls: Vec<CallRow>,
    /// Pass as `cursor` to get the next page; null at the end. A page may be short or empty and still have a next one.
    next_cursor: Option<String>,
    /// The same as `next_cursor`.
    next: Option<String>,
    /// False while the history is behind the node.
    current: bool,
}

/// A finished call. Null means withheld, not applicable or not measured.
#[derive(Serialize, ToSchema)]
struct CallRow {
    /// Unique in the tenant.
    id: String,
    /// 32 hexadecimal digits.
    conversation: String,
    /// Decimal string.
    contact: Option<String>,
    /// The line's name.
    channel: Option<String>,
    trunk: Option<String>,
    /// The contact's last queue.
    queue: Option<String>,
    /// The contact's last agent, or the one who dialled an outside leg: decimal string.
    agent: Option<String>,
    agent_name: Option<String>,
    /// `inbound`, `outbound`, `web`, or `transfer` for a call to an outside party.
    direction: Option<&'static str>,
    /// The calling number.
    from: Option<String>,
    /// The called number.
    to: Option<String>,
    /// The SIP Call-ID.
    call_id: Option<String>,
    /// Why those three are null: `forbidden` for this token, `erased`, `expired`, or `unavailable` just now.
    numbers_missing: Option<&'static str>,
    /// An RFC 3339 time in `zone`.
    began_at: String,
    /// Milliseconds since the Unix epoch.
    began_ms: u64,
    ended_ms: u64,
    /// Why it ended, such as `customer`, `agent` or `busy`.
    cause: Option<String>,
    /// The final response to its INVITE.
    sip_status: Option<u16>,
    duration_ms: Option<u64>,
    /// Until it was answered or given up.
    ring_ms: Option<u64>,
    /// Connected to an agent or an outside party, without holds.
    talk_ms: Option<u64>,
    hold_ms: Option<u64>,
    codec: Option<String>,
    /// Of the audio that the node received, as are loss and jitter.
    packets_received: Option<u64>,
    packets_lost: Option<u64>,
    loss_percent: Option<f64>,
    jitter_ms: Option<f64>,
}

pub(super) fn operation() -> Op {
    let list = get("/v1/tenants/{tenant}/calls", list)
        .audited("history.calls")
        .named("history", "listCalls", "List call records")
        .says("`from` and `to` apply to a call's end. Numbers and Call-IDs, and searching by them, need the permission to read transcripts.")
        .needs(Permission::ReadFloor)
        .query("direction", shape::words(&CallDirection::ALL.map(CallDirection::slug)), "Only calls of this direction.")
        .query("trunk", shape::any_text(), "Only calls over the trunks of this name.")
        .query("cause", shape::any_text(), "Only calls that ended for this cause.")
        .query("number", shape::any_text(), "A part of the calling or the called number. Spaces and `+-.()` are ignored.")
        .query("call_id", shape::any_text(), "Only the call with this SIP Call-ID.")
        .query("conversation", shape::path_parameter("conversation").0, "Only this conversation.")
        .query("after", shape::pattern("^[0-9]{1,18}-[0-9a-f]{32}-[0-9]{1,9}$"), "The same as `cursor`.")
        .pages(PAGE_MAX, 50)
        .query("format", shape::words(&FORMATS), "The default is `json`. A `csv` file has all matching calls, up to 50,000.")
        .answers::<CallPage>(200, "A page of calls, the last to end first.")
        .or_as("text/csv", shape::any_text());
    with_filters(list)
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let own = ["direction", "trunk", "cause", "number", "call_id", "conversation", "after", "cursor", "limit", "format"];
    let (tenant, query) = asked.read_at(&tenant, &[&FILTERS[..], &own].concat())?;
    let shows_numbers = match asked.api.grant(&asked.headers, Permission::ReadTranscripts) {
        Err(problem) if query.value("number").or(query.value("call_id")).is_some() => return Err(problem),
        grant => grant.is_ok(),
    };
    let is_file = query.choice("format", &FORMATS.map(|name| (name, name)))? == Some("csv");
    let (zone, context) = (zone(&query)?, Context::read(&asked.api, tenant).await?);
    let mut search = search(&query, &zone, &context)?;
    if is_file {
        search.max = FILE_MAX;
    }
    let response = asked.api.read_history(tenant, move |history| {
        let (calls, next) = list_calls(history, tenant, &search)?;
        let calls = calls.into_iter().map(|call| row(call, &context, &zone, shows_numbers));
        Ok(match (is_file, next) {
            (true, Some(_)) => Err(Problem::parameter("from", "too many calls for one file; choose a shorter period")),
            (true, None) => file(calls),
            _ => {
                let next = next.map(key_text);
                Ok(Json(CallPage { calls: calls.collect(), next_cursor: next.clone(), next, current: context.is_current })
                    .into_response())
            }
        })
    });
    response.await?
}

/// A page of a tenant's export, and where the next one starts.
pub(in crate::http) async fn exported(
    api: &Api,
    tenant: TenantId,
    after: Option<CallKey>,
) -> Result<(Vec<Value>, Option<CallKey>), Problem> {
    let search = CallSearch { after, max: PAGE_MAX as usize, compared_max: COMPARED_MAX, ..CallSearch::default() };
    let context = Context::read(api, tenant).await?;
    let (calls, next) = api.read_history(tenant, move |history| list_calls(history, tenant, &search)).await?;
    Ok((calls.into_iter().map(|call| serde_json::json!(row(call, &context, &TimeZone::UTC, true))).collect(), next))
}

fn search(query: &Query<'_>, zone: &TimeZone, context: &Context) -> Result<CallSearch, Problem> {
    let start = query.cursor_or(AFTER)?;
    let after = |text| key_of(text).ok_or_else(|| invalid_cursor(start));
    Ok(CallSearch {
        from: time(query, "from", zone)?,
        to: time(query, "to", zone)?,
        after: query.value(start).map(after).transpose()?,
        accounts: context.accounts(query)?,
        queue: context.queue(query)?,
        agent: agent(query)?.zip(context.tenure(query, zone)?),
        conversation: query.value("conversation").map(checks::conversation).transpose()?,
        direction: query.choice("direction", &CallDirection::ALL.map(|direction| (direction.slug(), direction)))?,
        trunk: query.text("trunk")?,
        cause: query.text("cause")?,
        number: query.text("number")?.map(|number| number.replace([' ', '+', '-', '.', '(', ')'], "")),
        call_id: query.text("call_id")?,
        max: query.integer("limit", 1..=PAGE_MAX, 50)? as usize,
        compared_max: COMPARED_MAX,
    })
}

fn key_text((at, conversation, n): CallKey) -> String {
    format!("{}-{}-{n}", at.0, id_text(conversation))
}

fn key_of(text: &str) -> Option<CallKey> {
    let (at, rest) = text.split_once('-')?;
    let (conversation, n) = rest.split_once('-')?;
    Some((Timestamp(at.parse().ok()?), ConversationId(u128::from_str_radix(conversation, 16).ok()?), n.parse().ok()?))
}

fn file(calls: impl Iterator<Item = CallRow>) -> Result<Response, Problem> {
    let cells = |call: CallRow| {
        let mut call = serde_json::to_value(call).unwrap_or_default();
        COLUMNS.split(' ').map(|name| call[name].take()).collect::<Vec<Value>>()
    };
    table::csv_of_cells("calls", COLUMNS.split(' ').map(str::to_owned).collect(), calls.map(cells))
}

fn row(call: PastCall, context: &Context, zone: &TimeZone, shows_numbers: bool) -> CallRow {
    let PastCall { key, contact, queue, agent, record, numbers_missing } = call;
    let (is_known, record) = (record.is_some(), record.unwrap_or_default());
    let began = key.0.before(Millis(record.duration_ms));
    let packets = record.packets_lost.zip(record.packets_received).map(|(lost, received)| (lost, lost.saturating_add(received)));
    CallRow {
        id: key_text(key),
        conversation: id_text(key.1),
        contact: (!contact.is_none()).then(|| contact.0.to_string()),
        channel: context.account(AccountId(record.account)),
        trunk: record.trunk,
        queue: context.names.text(queue.0),
        agent: (!agent.is_none()).then(|| agent.0.to_string()),
        agent_name: context.agent(agent, began),
        direction: is_known.then_some(record.direction.slug()),
        from: record.from.filter(|_| shows_numbers),
        to: record.to.filter(|_| shows_numbers),
        call_id: record.call_id.filter(|_| shows_numbers),
        numbers_missing: if shows_numbers { numbers_missing } else { Some("forbidden") },
        began_at: zoned(began, zone).strftime("%FT%T%:z").to_string(),
        began_ms: began.0,
        ended_ms: key.0.0,
        cause: is_known.then_some(record.cause),
        sip_status: record.sip_status,
        duration_ms: is_known.then_some(record.duration_ms),
        ring_ms: record.ring_ms,
        talk_ms: record.talk_ms,
        hold_ms: record.hold_ms,
        codec: record.codec,
        packets_received: record.packets_received,
        packets_lost: record.packets_lost,
        loss_percent: packets.filter(|(_, all)| *all > 0).map(|(lost, all)| (1e4 * lost as f64 / all as f64).round() / 100.0),
        jitter_ms: record.jitter_us.map(|jitter| jitter as f64 / 1e3),
    }
}
