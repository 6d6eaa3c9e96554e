//! A telephone line carries no text or files, so what an agent sends in one of its conversations is marked as undelivered.

use crate::exchange::Exchange;
use crate::log::Log;
use tidegate_model::input::InboundAct;
use tidegate_model::port::{PortError, Undelivered};
use tidegate_model::{ClaimId, SeatId, TenantId};

/// Marks message `n` of a claim, if its conversation is a line's. An AI agent's messages in a call are spoken instead.
pub(crate) async fn mark_undelivered(
    exchange: &Exchange,
    tenant: TenantId,
    seat: SeatId,
    claim: ClaimId,
    n: u32,
) -> Result<(), PortError> {
    if exchange.lines_of(tenant).is_empty() && exchange.retired_of(tenant).is_empty() {
        return Ok(());
    }
    let claims = exchange.host.seats.snapshot(tenant, seat).await?.claims;
    let Some(open) = claims.iter().find(|open| open.claim == claim) else { return Ok(()) };
    let Some(view) = exchange.node.call(tenant, open.conversation).await? else { return Ok(()) };
    let is_spoken = view.node.is_some() && view.agent(seat).is_some_and(|agent| agent.is_ai);
    if is_spoken || exchange.last_version((tenant, view.account)).is_none() {
        return Ok(());
    }
    let log = Log::new(exchange, tenant, view.account, view.conversation);
    log.inbound(InboundAct::Undelivered { n, why: Undelivered::Content }).await.map(drop)
}
