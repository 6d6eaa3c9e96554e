//! Searches past contacts, and reads one. Words and transcripts need the permission to read transcripts.

use super::{Context, FILTERS, agent, time, with_filters, zone};
use crate::http::conversations::id_text;
use crate::http::errors::to_problem;
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::summaries::{self, Preview, Summary};
use crate::http::transcripts::{TranscriptRow, transcript_rows};
use crate::http::{Api, checks, customers, shape, tasks};
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_history::{ALL_OUTCOMES, Counted, Found, Search, Segment, index_for_search, narrow_search};
use tidegate_http::Problem;
use tidegate_identity::Identity;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{CustomerId, TenantId, Timestamp};
use tidegate_node::node::TaskData;
use tidegate_people::Sources;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Contacts on a page.
const PAGE_MAX: u64 = 1_000;
/// The counts of the reports that a search can list.
const COUNTED: [(&str, Counted); 10] = [
    ("ended", Counted::Ended),
    ("open", Counted::Open),
    ("tickets", Counted::Tickets),
    ("offered", Counted::Offered),
    ("answered", Counted::Answered),
    ("abandoned", Counted::Abandoned),
    ("missed", Counted::Missed),
    ("cancelled", Counted::Cancelled),
    ("begun", Counted::Begun),
    ("handled", Counted::Handled),
];
const DIRECTIONS: [Direction; 3] = [Direction::Inbound, Direction::Outbound, Direction::Internal];

/// What a page's rows have beyond the history's own columns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extras {
    Nothing,
    Summaries,
    /// Summaries, and the senders of e-mails.
    ForDesk,
}

/// A page of past contacts, newest first.
#[derive(Serialize, ToSchema)]
pub(in crate::http) struct HistoryPage {
    contacts: Vec<PastContact>,
    /// Pass as `cursor` to get the next page; null at the end. A page may be short or empty and still have a next one.
    next_cursor: Option<String>,
    /// False while the history or its search index is behind the node.
    current: bool,
    /// Present and true if some recent contacts are not in the search index yet, as during and after a peak. A search by `q` or
    /// `reference` may miss them; every other search finds them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    indexing: bool,
    /// With `indexing`: how many contacts wait for the search index.
    #[serde(skip_serializing_if = "Option::is_none")]
    unindexed: Option<u64>,
}

/// A contact in the history. Times are log time, in milliseconds since the Unix epoch.
#[derive(Serialize, ToSchema)]
struct PastContact {
    /// Decimal string.
    contact: String,
    /// 32 hexadecimal digits.
    conversation: String,
    /// 16 hexadecimal digits, if the customer is known.
    customer: Option<String>,
    /// The account's number.
    account_id: u32,
    /// The account's name.
    channel: Option<String>,
    /// Its last queue.
    queue: Option<String>,
    class: Option<String>,
    began_ms: u64,
    /// When it asked for an agent.
    requested_ms: Option<u64>,
    /// When an agent first accepted it.
    assigned_ms: Option<u64>,
    /// Null while it is open.
    ended_ms: Option<u64>,
    /// How it ended.
    exit: Option<&'static str>,
    /// With `refused`, `cancelled` or `not_connected`: why.
    reason: Option<String>,
    /// `inbound`, `outbound` or `internal`.
    direction: &'static str,
    /// The ended contact whose matter it continues: decimal string.
    reopens: Option<String>,
    /// Whether it began as a call.
    call: bool,
    /// Whether it ended because its customer was answered and wrote no more.
    closed_by_timer: bool,
    /// The last agent who had it: decimal string.
    agent: Option<String>,
    agent_name: Option<String>,
    /// How long human agents had it.
    talk_ms: u64,
    /// Their wrap-up.
    wrap_up_ms: u64,
    transfers: u32,
    /// The last wrap-up code.
    disposition: Option<String>,
    /// If a bot or an AI agent had it: `contained`, `handed_over` or `unserved`.
    automation: Option<&'static str>,
    /// The customer's answers, by question.
    survey: BTreeMap<&'static str, u8>,
    /// When the customer next came, if within seven days.
    returned_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ticket: Option<PastTicket>,
    segments: Vec<PastSegment>,
    /// Your own id of the customer, if the contact was started with it and with data. Shown with `attributes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    external_id: Option<String>,
    /// Your own reference for the contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// Your own data. Shown to the contact's agent, and to tokens that may read transcripts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    attributes: Option<serde_json::Map<String, serde_json::Value>>,
    /// Why both are absent: `removed` by erasure or retention, or `unavailable` just now.
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes_missing: Option<&'static str>,
    /// With `q`: the message that matches best.
    #[serde(skip_serializing_if = "Option::is_none")]
    snippet: Option<Snippet>,
    /// Only for a desk: the name or address that the customer's first e-mail came from, or that an agent's went to.
    #[serde(skip_serializing_if = "Option::is_none")]
    sender: Option<String>,
    /// With `summaries`, and for a desk: the customer's name, or else their address or number.
    #[serde(skip_serializing_if = "Option::is_none")]
    customer_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    preview: Option<Preview>,
    /// Its transcript.
    #[serde(skip_serializing_if = "Option::is_none")]
    items: Option<Vec<TranscriptRow>>,
}

/// What makes a contact a ticket.
#[derive(Serialize, ToSchema)]
struct PastTicket {
    kind: Option<String>,
    due_ms: u64,
    /// The customer's own conversation.
    conversation: String,
}

/// One agent's part in a contact, from the offer to the end of the wrap-up.
#[derive(Serialize, ToSchema)]
struct PastSegment {
    /// Decimal string.
    agent: String,
    agent_name: Option<String>,
    /// Whether it is an AI agent.
    ai: bool,
    queue: Option<String>,
    /// `consult`, `conference`, `monitor`, `whisper` or `barge`; null for the agent who has the contact.
    role: Option<String>,
    offered_ms: u64,
    accepted_ms: Option<u64>,
    talk_ms: u64,
    wrap_up_ms: u64,
    /// `declined`, `missed`, `withdrawn`, `transferred` or `completed`; null until then.
    outcome: Option<String>,
    disposition: Option<String>,
}

/// The text around a match.
#[derive(Serialize, ToSchema)]
struct Snippet {
    /// The message's number.
    n: u32,
    text: String,
}

pub(super) fn operations() -> Vec<Op> {
    let search = get("/v1/tenants/{tenant}/history", search)
        .audited("history.search")
        .named("history", "searchHistory", "Search past contacts")
        .says("`from` and `to` apply to a contact's beginning. `q`, `items` and `summaries` also need the permission to read transcripts.")
        .needs(Permission::ReadFloor)
        .query("q", shape::any_text(), "Words and numbers that all occur in a contact's messages, senders or file names.")
        .query("conversation", shape::path_parameter("conversation").0, "Only this conversation.")
        .query("reference", shape::any_text(), "Only ended contacts with this reference.")
        .query("exit", shape::words(&ALL_OUTCOMES.map(Exit::slug)), "Only contacts that ended in this way.")
        .query("direction", shape::words(&DIRECTIONS.map(Direction::slug)), "Only contacts of this direction.")
        .query("tag", shape::any_text(), "Only contacts with this tag. It needs the permission to read transcripts.")
        .query("no_queue", shape::switch(), "Only contacts that have no queue.")
        .query(
            "counted",
            shape::words(&COUNTED.map(|(name, _)| name)),
            "Only the contacts that a report with the same filters counts in this column. `ended` is `contacts` by queue or channel, \
             `begun` is `contacts` of response times and tags, and `handled` is that of an agent's row.",
        )
        .query("summaries", shape::switch(), "Include each customer's name and the last message. A page then has at most 200 contacts.")
        .query("items", shape::switch(), "Include each contact's transcript.")
        .pages(PAGE_MAX, 50)
        .answers::<HistoryPage>(200, "A page of contacts, newest first.");
    let one = get("/v1/tenants/{tenant}/history/{contact}", one)
        .audited("history.read")
        .named("history", "getPastContact", "Read a contact from the history")
        .says("It has its transcript if the token may read transcripts.")
        .needs(Permission::ReadFloor)
        .answers::<PastContact>(200, "The contact.")
        .problems(&["unknown-parameter", "not-in-history", "history-unavailable", "busy", "closed"]);
    vec![customers::with_filter(with_filters(search)), one]
}

async fn search(Path(tenant): Path<String>, asked: Asked) -> Result<Json<HistoryPage>, Problem> {
    let known = [
        &FILTERS[..],
        &["tag", "no_queue", "counted"],
        &[
            "q",
            "customer",
            customers::FORM,
            "conversation",
            "reference",
            "exit",
            "direction",
            "items",
            "summaries",
            "cursor",
            "limit",
        ],
    ]
    .concat();
    let (tenant, query) = asked.read_at(&tenant, &known)?;
    let (mut wanted, zone) = (Search::default(), zone(&query)?);
    (wanted.text, wanted.with_items) = (query.text("q")?.filter(|text| !text.trim().is_empty()), query.switch("items")?);
    narrow_search(&mut wanted, query.choice("counted", &COUNTED)?, query.text("tag")?);
    let extras = if query.switch("summaries")? { Extras::Summaries } else { Extras::Nothing };
    if wanted.text.is_some() || wanted.with_items || extras == Extras::Summaries || query.value("tag").is_some() {
        asked.api.grant(&asked.headers, Permission::ReadTranscripts)?;
    }
    (wanted.from, wanted.to, wanted.agent) = (time(&query, "from", &zone)?, time(&query, "to", &zone)?, agent(&query)?);
    let readings = customers::in_query(tenant, &query)?;
    wanted.conversation = query.value("conversation").map(checks::conversation).transpose()?;
    wanted.reference = query.text("reference")?;
    wanted.outcome = query.choice("exit", &ALL_OUTCOMES.map(|exit| (exit.slug(), exit)))?;
    wanted.direction = query.choice("direction", &DIRECTIONS.map(|direction| (direction.slug(), direction)))?;
    wanted.ids = Some(query.cursor()?).filter(|after| *after > 0).map(|after| 0..after);
    wanted.max = query.integer("limit", 1..=PAGE_MAX, 50)? as usize;
    let context = Context::read(&asked.api, tenant).await?;
    (wanted.queue, wanted.accounts) = (context.queue(&query)?, context.accounts(&query)?);
    if query.switch("no_queue")? && wanted.queue.replace(tidegate_model::QueueName::NONE).is_some() {
        return Err(Problem::parameter("no_queue", "give either queue or no_queue"));
    }
    wanted.tenure = context.tenure(&query, &zone)?;
    let mut sources = Sources::default();
    if let Some(readings) = readings {
        // A node without keys has no directory.
        if let Ok(directory) = asked.api.directory(tenant)
            && let Some(customer) = customers::saved_in_query(&asked.api, tenant, &query).await?
        {
            sources = directory.sources(&customer).await.map_err(to_problem)?;
            wanted.among = Some(sources.ids());
        } else {
            wanted.customer = Some(customer_among(&asked.api, tenant, readings).await?);
        }
    }
    let with_attributes = asked.api.shows_attributes(&asked.headers);
    let by_sender = by_sender(&asked.api, tenant, &wanted).await?;
    let max = wanted.max;
    let found = page(&asked.api, tenant, (wanted, sources), context, with_attributes, extras).await?;
    let Some(by_sender) = by_sender else { return Ok(Json(found)) };
    let more = page(
        &asked.api,
        tenant,
        (by_sender, Sources::default()),
        Context::read(&asked.api, tenant).await?,
        with_attributes,
        extras,
    )
    .await?;
    Ok(Json(found.joined(more, max)))
}

/// A search for a whole number also finds the messages from it, which do not contain it.
async fn by_sender(api: &Api, tenant: TenantId, wanted: &Search) -> Result<Option<Search>, Problem> {
    let number = wanted.text.as_deref().filter(|_| wanted.customer.is_none() && wanted.among.is_none()).and_then(|text| {
        Identity::phone(&format!("+{}", text.trim_matches(['"', ' ']).trim_start_matches("tel:").trim_start_matches('+')), None)
            .ok()
    });
    let (Some(number), Ok(directory)) = (number, api.directory(tenant)) else { return Ok(None) };
    let mut search = wanted.clone();
    search.text = None;
    search.among = Some(directory.sources_of(&number).await.map_err(to_problem)?);
    Ok(Some(search))
}

impl HistoryPage {
    /// The newest `max` contacts of two pages that begin at the same place.
    fn joined(mut self, other: Self, max: usize) -> Self {
        let number = |id: &String| id.parse::<u64>().unwrap_or(0);
        let mut next = [&self.next_cursor, &other.next_cursor].into_iter().flatten().map(number).max();
        self.contacts.extend(other.contacts);
        self.contacts.retain(|contact| Some(number(&contact.contact)) >= next);
        self.contacts.sort_by_key(|contact| std::cmp::Reverse(number(&contact.contact)));
        self.contacts.dedup_by(|one, other| one.contact == other.contact);
        if self.contacts.len() > max {
            self.contacts.truncate(max);
            next = self.contacts.last().map(|last| number(&last.contact));
        }
        Self { next_cursor: next.map(|next| next.to_string()), ..self }
    }
}

/// The reading of a customer's id that the history knows; any of them if it knows none.
async fn customer_among(api: &Api, tenant: TenantId, readings: Vec<CustomerId>) -> Result<CustomerId, Problem> {
    let any = readings[0];
    let known = api.read_history(tenant, move |history| {
        let (mut wanted, mut known) = (Search::default(), Vec::new());
        for customer in readings {
            (wanted.customer, wanted.max) = (Some(customer), 1);
            known.extend(history.search(tenant, &wanted)?.0.iter().map(|_| customer));
        }
        Ok(known)
    });
    Ok(customers::only(known.await?)?.unwrap_or(any))
}

async fn one(Path((tenant, contact)): Path<(String, String)>, asked: Asked) -> Result<Json<PastContact>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (mut wanted, contact) = (Search::default(), checks::id::<u64>("contact", &contact)?);
    (wanted.ids, wanted.max) = (Some(contact..contact.saturating_add(1)), 1);
    wanted.with_items = asked.api.grant(&asked.headers, Permission::ReadTranscripts).is_ok();
    let found = search_page(&asked.api, tenant, wanted, Sources::default()).await?.contacts.pop();
    found.map(Json).ok_or_else(|| Problem::not_found("not-in-history", "the history has no contact with this id"))
}

/// A page of a search that names no queue and no channel.
pub(in crate::http) async fn search_page(
    api: &Api,
    tenant: TenantId,
    wanted: Search,
    sources: Sources,
) -> Result<HistoryPage, Problem> {
    let with_attributes = wanted.with_items;
    page(api, tenant, (wanted, sources), Context::read(api, tenant).await?, with_attributes, Extras::Nothing).await
}

/// As [`search_page`], with summaries and the senders of e-mails.
pub(in crate::http) async fn desk_page(api: &Api, tenant: TenantId, wanted: Search) -> Result<HistoryPage, Problem> {
    page(api, tenant, (wanted, Sources::default()), Context::read(api, tenant).await?, true, Extras::ForDesk).await
}

async fn page(
    api: &Api,
    tenant: TenantId,
    (mut wanted, sources): (Search, Sources),
    context: Context,
    with_attributes: bool,
    extras: Extras,
) -> Result<HistoryPage, Problem> {
    let (with_items, with_summaries) = (wanted.with_items, extras != Extras::Nothing);
    if with_summaries {
        (wanted.with_items, wanted.max) = (true, wanted.max.min(summaries::ROWS_MAX));
    }
    let read = api.read_history(tenant, move |history| {
        let needs_index = wanted.text.is_some() || wanted.reference.is_some();
        let unindexed = if needs_index { index_for_search(history, tenant)? } else { None };
        let (mut found, next) = history.search(tenant, &wanted)?;
        found.retain(|Found { contact, .. }| {
            sources.includes(contact.conversation, contact.began_at.0, contact.ended_at.map(|at| at.0))
        });
        for Found { contact, items, .. } in &mut found {
            items.retain(|item| sources.includes(contact.conversation, item.at.0, Some(item.at.0)));
        }
        let is_readable = |found: &Found| !found.items.iter().any(TranscriptItem::is_erased);
        let whose: Vec<_> =
            found.iter().map(|found| ((found.contact.conversation, found.contact.customer), is_readable(found))).collect();
        let row = |found: Found| {
            let items = with_items.then(|| transcript_rows(Some(history), tenant, found.items.iter(), &context.names));
            let sender = with_summaries.then(|| tidegate_history::first_sender(history, tenant, &found.items)).flatten();
            let Summary { customer_name, preview, .. } =
                if with_summaries { Summary::of(&found.items, sender.as_deref()) } else { Summary::default() };
            let sender = sender.filter(|_| extras == Extras::ForDesk);
            PastContact { sender, customer_name, preview, items, ..row(found, &context, with_attributes) }
        };
        let (contacts, next_cursor) = (found.into_iter().map(row).collect(), next.map(|next| next.0.to_string()));
        let indexing = unindexed.is_some();
        Ok((HistoryPage { contacts, next_cursor, current: context.is_current && !indexing, indexing, unindexed }, whose))
    });
    let (mut page, whose) = read.await?;
    if with_summaries {
        // A follow-up has the name that was given earlier in its conversation.
        let unnamed =
            page.contacts.iter().zip(&whose).filter(|(contact, (_, is_readable))| *is_readable && contact.customer_name.is_none());
        let unnamed: Vec<_> = unnamed.map(|(_, ((conversation, _), _))| *conversation).collect();
        let earlier = summaries::read(api, tenant, unnamed).await;
        for (contact, (whose, is_readable)) in page.contacts.iter_mut().zip(whose) {
            let given =
                contact.customer_name.take().or_else(|| earlier.get(&whose.0).filter(|_| is_readable)?.customer_name.clone());
            contact.customer_name = summaries::saved_name(api, tenant, whose, given).await;
        }
    }
    Ok(page)
}

fn row(Found { contact, segments, snippet, data, .. }: Found, context: &Context, with_attributes: bool) -> PastContact {
    let (reference, attributes, attributes_missing) =
        tasks::shown(data.as_ref().map(TaskData::of).unwrap_or_default(), with_attributes);
    let (ms, name) = (|at: Option<Timestamp>| at.map(|at| at.0), |symbol| context.names.text(symbol));
    let accepted_at =
        segments.iter().filter(|segment| segment.agent == contact.agent).filter_map(|segment| segment.accepted_at).max();
    let segment = |segment: Segment| PastSegment {
        agent: segment.agent.0.to_string(),
        agent_name: context.agent(segment.agent, segment.offered_at),
        ai: context.labels.agent_at(segment.agent, segment.offered_at).is_some_and(|(_, is_ai)| is_ai),
        queue: name(segment.queue.0),
        offered_ms: segment.offered_at.0,
        accepted_ms: ms(segment.accepted_at),
        talk_ms: segment.talk.0,
        wrap_up_ms: segment.wrap_up().0,
        disposition: name(segment.disposition.0),
        role: Some(segment.role).filter(|role| !role.is_empty()),
        outcome: Some(segment.outcome).filter(|outcome| !outcome.is_empty()),
    };
    PastContact {
        contact: contact.id.0.to_string(),
        conversation: id_text(contact.conversation),
        customer: (!contact.customer.is_none()).then(|| format!("{:016x}", contact.customer.0)),
        account_id: contact.account.0,
        channel: context.account(contact.account),
        queue: name(contact.queue.0),
        class: name(contact.class.0),
        began_ms: contact.began_at.0,
        requested_ms: ms(contact.requested_at),
        assigned_ms: ms(contact.assigned_at),
        ended_ms: ms(contact.ended_at),
        exit: contact.exit.map(Exit::slug),
        reason: contact.exit.and_then(|exit| name(exit.reason().0)),
        agent: (!contact.agent.is_none()).then(|| contact.agent.0.to_string()),
        agent_name: context.agent(contact.agent, accepted_at.unwrap_or(contact.began_at)),
        talk_ms: contact.talk.0,
        wrap_up_ms: contact.wrap_up.0,
        transfers: contact.transfers,
        disposition: name(contact.disposition.0),
        direction: contact.direction.slug(),
        reopens: (!contact.reopens.is_none()).then(|| contact.reopens.0.to_string()),
        call: contact.is_call,
        closed_by_timer: contact.is_closed_by_timer,
        automation: contact.automation(),
        survey: contact.answers.iter().flatten().map(|word| (word.question().slug(), word.value())).collect(),
        returned_ms: ms(contact.returned_at),
        ticket: contact.ticket.map(|(kind, due, from)| PastTicket {
            kind: name(kind.0),
            due_ms: due.0,
            conversation: id_text(from),
        }),
        segments: segments.into_iter().map(segment).collect(),
        snippet: snippet.map(|(n, text)| Snippet { n, text }),
        sender: None,
        customer_name: None,
        preview: None,
        items: None,
        external_id: data.as_ref().filter(|_| with_attributes).and_then(tidegate_node::node::own_id_in),
        reference,
        attributes,
        attributes_missing,
    }
}
