//! An agent's routes for a reply to a campaign's message: read whom it went to, and record an opt-out.

use super::follow_ups::transcript;
use super::reports;
use super::supervisor::Runner;
use super::tenant::{Tenant, busy};
use crate::error::{Error, Result, text};
use crate::operation::{NoBody, NoContent, Request, route};
use serde::Serialize;
use std::sync::Arc;
use tidegate_channels::internal::{OptOutBy, SentNote};
use tidegate_feature::internal::{Access, Route};
use tidegate_model::{ConversationId, Timestamp};
use utoipa::ToSchema;

/// Whom a campaign last wrote to in a conversation.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignRecipient)]
struct Recipient {
    /// The row's, while it is kept.
    name: Option<String>,
    address: String,
    /// Whether the address is on the do-not-call list.
    opted_out: bool,
}

pub(super) fn operations() -> [Route<Runner>; 2] {
    [
        route(
            "GET",
            "/v1/tenants/{tenant}/campaign-replies/{conversation}",
            "getCampaignRecipient",
            "Read whom a campaign wrote to in your conversation",
            read,
        ),
        route(
            "POST",
            "/v1/tenants/{tenant}/campaign-replies/{conversation}/opt-out",
            "optOutCampaignRecipient",
            "Put a campaign's recipient on the do-not-call list",
            opt_out,
        )
        .audited("campaign.opt_out"),
    ]
    .map(|operation| operation.access(Access::Seat))
}

/// The last campaign message, if the agent serves the conversation or is wrapping it up.
async fn own(runner: &Runner, request: &Request) -> Result<(Tenant, SentNote)> {
    let unknown = || Error::not_found(text("You have no such reply to a campaign.", "您没有这条外呼任务的回复。"));
    let (tenant, seat) = (runner.tenant(request.tenant), request.seat.ok_or_else(Error::forbidden)?);
    let id = u128::from_str_radix(&request.required::<String>("conversation")?, 16).map(ConversationId).map_err(|_| unknown())?;
    tenant.catch_up().await?;
    let desk = tenant.node().query(tenant.id, move |machine| machine.seat_snapshot(seat)).await.map_err(busy)?;
    if !desk.is_some_and(|desk| desk.claims.iter().any(|claim| claim.conversation == id)) {
        return Err(unknown());
    }
    let note = transcript(&tenant, id, Timestamp(u64::MAX)).await?.iter().rev().find_map(SentNote::read).ok_or_else(unknown)?;
    Ok((tenant, note))
}

async fn read(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<Recipient> {
    let (tenant, note) = own(&runner, &request).await?;
    let row = match note.attempt() {
        Some(attempt) => reports::locate(&tenant, attempt).await?,
        None => None,
    };
    let data = tenant.data().await?;
    let name = row.and_then(|(campaign, row)| data.campaign(campaign).ok()?.row(row)?.attributes.get("name").cloned());
    Ok(Recipient { name, opted_out: data.is_listed(&note.to), address: note.to })
}

async fn opt_out(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<NoContent> {
    let (tenant, note) = own(&runner, &request).await?;
    reports::opt_out(&tenant, note.to.clone(), OptOutBy::Agent, note.attempt()).await.map(|()| NoContent)
}
