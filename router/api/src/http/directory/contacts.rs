//! A customer's contacts on all channels, and what the agent who serves the customer may read.

use super::{CustomerView, PAGE_MAX, find, view};
use crate::http::checks::{self, Query};
use crate::http::errors::to_problem;
use crate::http::history::search::{HistoryPage, search_page};
use crate::http::request::Asked;
use crate::http::{Api, audit};
use axum::Json;
use axum::extract::{Path, RawQuery, State};
use axum::http::HeaderMap;
use tidegate_history::Search;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::port::AgentGrant;
use tidegate_people::internal::{Customer, Error, Identity, actor};

/// Contacts on a desk's page.
const DESK_PAGE: usize = 20;

async fn page(
    api: &Api,
    tenant: TenantId,
    customer: &Customer,
    after: u64,
    mut wanted: Search,
) -> Result<Json<HistoryPage>, Problem> {
    wanted.ids = (after > 0).then_some(0..after);
    wanted.among = Some(api.directory(tenant)?.sources(customer).await.map_err(to_problem)?);
    search_page(api, tenant, wanted).await.map(Json)
}

pub(super) async fn of_customer(
    Path((tenant, customer)): Path<(String, String)>,
    asked: Asked,
) -> Result<Json<HistoryPage>, Problem> {
    let ((tenant, query), mut wanted) = (asked.read_at(&tenant, &["items", "after", "max"])?, Search::default());
    (wanted.with_items, wanted.max) = (query.switch("items")?, query.integer("max", 1..=PAGE_MAX, 50)? as usize);
    let after = query.after()?;
    let customer = find(&asked.api.directory(tenant)?, tenant, &customer).await?;
    page(&asked.api, tenant, &customer, after, wanted).await
}

/// The customer of a conversation that a desk's agent serves or keeps. The read is audited as `action`.
async fn served(api: &Api, headers: &HeaderMap, conversation: &str, action: &'static str) -> Result<(TenantId, Customer), Problem> {
    let AgentGrant { tenant, seat } = api.desk_agent(headers).await?;
    let conversation = checks::conversation(conversation)?;
    let is_served = api.node(tenant).query(tenant, move |machine| machine.linked_for(seat, conversation).is_some());
    if !is_served.await.map_err(|error| Problem::of_port(&error))? {
        return Err(Problem::of("foreign-conversation", "the agent does not serve this conversation"));
    }
    let (log, actor) = (api.secured()?.audit.clone(), actor(&format!("seat:{}", seat.0), "agent", ""));
    let details = [("conversation", format!("{:032x}", conversation.0))];
    let noted = tokio::task::spawn_blocking(move || log.note(action, actor, Some(tenant.0), "done", &details)).await;
    if !matches!(noted, Ok(Ok(()))) {
        return Err(audit::unrecorded(action));
    }
    let found = api.directory(tenant)?.find(&Identity::Conversation(conversation.0)).await;
    Ok((tenant, found.and_then(|found| found.ok_or(Error::UnknownCustomer)).map_err(to_problem)?))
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
    let (after, mut wanted) = (Query::read(query.as_deref(), &["after"])?.after()?, Search::default());
    (wanted.with_items, wanted.max) = (true, DESK_PAGE);
    page(&api, tenant, &customer, after, wanted).await
}
