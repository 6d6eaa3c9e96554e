//! A customer's contacts on all channels, and what the agent who serves the customer may read and merge.

use super::{BODY_BYTES_MAX, CustomerView, PAGE_MAX, find, view};
use crate::http::checks::{self, Query};
use crate::http::errors::to_problem;
use crate::http::history::search::{HistoryPage, search_page};
use crate::http::json::Fields;
use crate::http::request::Asked;
use crate::http::{Api, audit};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::HeaderMap;
use tidegate_history::Search;
use tidegate_http::Problem;
use tidegate_identity::{EMAIL_BYTES_MAX, Identity};
use tidegate_model::port::AgentGrant;
use tidegate_model::{SeatId, TenantId};
use tidegate_node::node::IfActive;
use tidegate_people::{Customer, Error, actor};

/// Contacts on a desk's page.
pub(super) const DESK_PAGE: u64 = 20;

async fn page(
    api: &Api,
    tenant: TenantId,
    customer: &Customer,
    after: u64,
    mut wanted: Search,
) -> Result<Json<HistoryPage>, Problem> {
    wanted.ids = (after > 0).then_some(0..after);
    let sources = api.directory(tenant)?.sources(customer).await.map_err(to_problem)?;
    wanted.among = Some(sources.ids());
    search_page(api, tenant, wanted, sources).await.map(Json)
}

pub(super) async fn of_customer(
    Path((tenant, customer)): Path<(String, String)>,
    asked: Asked,
) -> Result<Json<HistoryPage>, Problem> {
    let ((tenant, query), mut wanted) = (asked.read_at(&tenant, &["items", "cursor", "limit"])?, Search::default());
    (wanted.with_items, wanted.max) = (query.switch("items")?, query.integer("limit", 1..=PAGE_MAX, 50)? as usize);
    let after = query.cursor()?;
    let customer = find(&asked.api, tenant, &customer).await?;
    page(&asked.api, tenant, &customer, after, wanted).await
}

/// Records an agent's action in the audit log.
async fn note(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    action: &'static str,
    detail: (&'static str, String),
) -> Result<(), Problem> {
    let (log, actor, details) = (api.secured()?.audit.clone(), actor(&format!("seat:{}", seat.0), "agent", ""), [detail]);
    let noted = tokio::task::spawn_blocking(move || log.note(action, actor, Some(tenant.0), "done", &details)).await;
    if matches!(noted, Ok(Ok(()))) { Ok(()) } else { Err(audit::unrecorded(action)) }
}

/// The customer of a conversation that a desk's agent serves or keeps. The read is audited as `action`.
async fn served(api: &Api, headers: &HeaderMap, conversation: &str, action: &'static str) -> Result<(TenantId, Customer), Problem> {
    let AgentGrant { tenant, seat } = api.desk_agent(headers).await?;
    let conversation = checks::conversation(conversation)?;
    let is_served = api.node(tenant).query(tenant, move |machine| machine.linked_for(seat, conversation).is_some());
    if !is_served.await.map_err(|error| Problem::of_port(&error))? {
        return Err(Problem::of("foreign-conversation", "the agent does not serve this conversation"));
    }
    note(api, tenant, seat, action, ("conversation", format!("{:032x}", conversation.0))).await?;
    // A ticket's customer is that of the conversation that it came from.
    let first = api.node(tenant).any_transcript(tenant, conversation, 0, 1).await;
    let conversation = first.as_deref().ok().and_then(crate::http::summaries::ticket_origin).unwrap_or(conversation);
    let found = api.directory(tenant)?.find(&Identity::Conversation(conversation.0)).await.map_err(to_problem)?;
    match (found, first) {
        (Some(customer), _) => Ok((tenant, customer)),
        (None, Ok(_) | Err(tidegate_model::port::PortError::Unknown)) => Err(to_problem(Error::UnknownCustomer)),
        (None, Err(error)) => Err(Problem::of_port(&error)),
    }
}

pub(super) async fn served_customer(
    State(api): State<Api>,
    Path(conversation): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Json<CustomerView>, Problem> {
    let (tenant, customer) = served(&api, &headers, &conversation, "customer.read").await?;
    Query::read(query.as_deref(), &[])?;
    Ok(Json(view(&api.directory(tenant)?, &customer)))
}

pub(super) async fn served_contacts(
    State(api): State<Api>,
    Path(conversation): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Json<HistoryPage>, Problem> {
    let (tenant, customer) = served(&api, &headers, &conversation, "customer.contacts").await?;
    let query = Query::read(query.as_deref(), &["cursor", "limit"])?;
    let mut wanted = Search::default();
    wanted.with_items = true;
    wanted.max = query.integer("limit", 1..=DESK_PAGE, DESK_PAGE)? as usize;
    page(&api, tenant, &customer, query.cursor()?, wanted).await
}

/// An agent cannot list customers, so the other one is named by a whole address or number.
pub(super) async fn merge_served(
    State(api): State<Api>,
    Path(conversation): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<CustomerView>, Problem> {
    let AgentGrant { seat, .. } = api.desk_agent(&headers).await?;
    Query::read(query.as_deref(), &[])?;
    checks::content_type(&headers, &["application/json"])?;
    let body = checks::body(&headers, body, BODY_BYTES_MAX).await?;
    let into = Fields::read(&body)
        .and_then(|fields| fields.text("into", 1..=EMAIL_BYTES_MAX).and_then(|into| fields.end().map(|()| into)))?;
    let identity = if into.contains('@') { Identity::email(&into) } else { Identity::phone(&into, None) };
    let identity =
        identity.map_err(|_| Problem::field("/into", "expected an e-mail address, or a phone number that begins with +"))?;
    let (tenant, customer) = served(&api, &headers, &conversation, "customer.read").await?;
    let directory = api.directory(tenant)?;
    let into =
        directory.find(&identity).await.map_err(to_problem)?.ok_or_else(|| to_problem(Error::UnknownCustomer).at("/into"))?;
    if into.is_blocked() != customer.is_blocked() {
        return Err(Problem::of("contradictory", "one of the customers is blocked; only a team lead can merge them"));
    }
    let merged = directory.merge(&customer, &into, IfActive::Any.into()).await.map_err(to_problem)?;
    if merged.is_saved() {
        let ids = merged.records().iter().map(|record| directory.id_of(record)).collect::<Vec<_>>().join(" ");
        note(&api, tenant, seat, "customer.merge", ("records", ids)).await?;
    }
    Ok(Json(view(&directory, &merged)))
}
