//! `GET /v1/web/agent?n=N`: the display name of the agent behind an item. Visitors learn only of those who have spoken to them.

use super::rim::resume_page;
use super::service::WebService;
use super::updates::seat_of;
use crate::problem;
use crate::request::{Reply, json};
use crate::shared::{Shared, admit};
use axum::extract::{RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use serde::Serialize;
use std::num::NonZeroU32;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::SeatId;
use tidegate_model::port::CustomerGrant;

#[derive(Serialize)]
struct Agent {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

/// An agent's name as a customer may see it. One that looks like an e-mail address may be their login.
pub fn display_name(name: &str) -> Option<&str> {
    Some(name.trim()).filter(|name| !name.is_empty() && !name.contains('@'))
}

/// The name by which an inbox's visitors know an agent, if any.
pub(super) async fn name_of(shared: &Shared, grant: &CustomerGrant, seat: SeatId) -> Option<String> {
    if shared.inboxes.of(grant.tenant, grant.account)?.brand.hides_agents || shared.config.names.is_ai(grant.tenant, seat) {
        return None;
    }
    let cache = shared.config.names.agent_names(grant.tenant);
    if let Some(name) = cache.as_ref().and_then(|cache| cache.lock().get(&seat).cloned()) {
        return display_name(&name).map(str::to_owned);
    }
    let name = shared.desk_port.catalogue(grant.tenant, seat).await?.agent;
    let shown = display_name(&name).map(str::to_owned);
    if let Some(cache) = cache {
        cache.lock().insert(seat, name);
    }
    shown
}

pub(crate) async fn agent(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(query): RawQuery) -> Reply {
    let shared = &*web.shared;
    let grant = admit(shared, &headers, None)?.grant;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now())?;
    let n = query.as_deref().and_then(|query| query.strip_prefix("n=")?.parse::<NonZeroU32>().ok());
    let n = n.ok_or_else(|| Problem::parameter("n", "send ?n=N with the number of an item"))?.get();
    web.sign_ins.check(shared, &grant).await?;
    let mut name = None;
    if !shared.inbox_of(&grant)?.brand.hides_agents {
        let page = resume_page(shared, &grant, n - 1, 1).await.map_err(|error| problem::of_port(&error))?;
        if let Some(seat) = page.first().and_then(|item| seat_of(item.item)) {
            name = name_of(shared, &grant, seat).await;
        }
    }
    Ok(json(StatusCode::OK, &Agent { name }))
}
