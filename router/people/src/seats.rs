//! Enables, disables and removes agents.
//!
//! The tenant's log decides who may use a seat. Desk tokens carry the seat's generation, and every node closes its own desks when it
//! sees the change. API tokens for the seat are revoked here.

use crate::administration::{Administration, AgentKey};
use crate::error::{Error, SeatError};
use tidegate_core::tenant::{AccessChange, SeatAccess};
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::{SeatId, TenantId};

impl Administration {
    /// Changes the access of the agent who has the seat after `removals` earlier ones. A removal that fails may leave them disabled.
    pub async fn change_access(
        &self,
        tenant: TenantId,
        seat: SeatId,
        removals: u32,
        change: AccessChange,
    ) -> Result<(), SeatError> {
        let log = async |change: AccessChange| {
            let payload = change.payload(removals);
            let submitted = self.node(tenant).submit(tenant, &Input::Admin(Admin::Agent { seat, profile: &payload }));
            match submitted.await.map_err(SeatError::Port)? {
                Outcome::Done { .. } => Ok(()),
                Outcome::Refused(Refusal::UnknownSeat) => Err(SeatError::UnknownAgent),
                outcome => Err(SeatError::Refused(outcome)),
            }
        };
        if matches!(change, AccessChange::Enable | AccessChange::Revoke) {
            return log(change).await;
        }
        log(AccessChange::Disable).await?;
        self.revoke_seat_tokens(tenant, seat).await;
        if change == AccessChange::Disable {
            return Ok(());
        }
        match log(change).await {
            // A cluster repeats an input whose answer was lost.
            Err(SeatError::UnknownAgent) => {}
            removed => removed?,
        }
        let agent = AgentKey { tenant, seat, removals };
        if !self.agent_attributes(agent).is_empty()
            && let Err(error) = self.write_agent_attributes(agent, serde_json::Map::new()).await
        {
            tracing::warn!(%tenant, %seat, "a removed agent's attributes are hidden, but still stored: {error}");
        }
        Ok(())
    }

    async fn revoke_seat_tokens(&self, tenant: TenantId, seat: SeatId) {
        let Ok(issuer) = self.issuer() else { return };
        let owner = (Some(tenant.0), Some(seat.to_string()));
        for token in issuer.tokens.list() {
            if token.revoked_ms.is_some() || (token.tenant, token.seat) != owner {
                continue;
            }
            let (tokens, id) = (issuer.tokens.clone(), token.id.clone());
            if matches!(tokio::task::spawn_blocking(move || tokens.revoke(&id)).await, Ok(Ok(_))) {
                self.tell_of_token(&token.id).await;
            } else {
                tracing::error!(token = token.id, "the API token of a disabled agent could not be revoked");
            }
        }
    }

    /// Who may use a seat, and whether the roster has it.
    pub async fn seat_access(&self, tenant: TenantId, seat: SeatId) -> Result<(SeatAccess, bool), Error> {
        Ok(self.seats_access(tenant, vec![seat]).await?.pop().unwrap_or_default())
    }

    /// The same for several seats, in their order. The tenant may be in any shard.
    pub(crate) async fn seats_access(&self, tenant: TenantId, seats: Vec<SeatId>) -> Result<Vec<(SeatAccess, bool)>, Error> {
        if let Some(shard) = self.other_home(tenant) {
            return self.seats_at(shard, tenant, &seats).await;
        }
        let found = self.node(tenant).query(tenant, move |machine| {
            seats.into_iter().map(|seat| (machine.seat_access(seat), machine.agent_name(seat).is_some())).collect::<Vec<_>>()
        });
        Ok(found.await?)
    }

    /// Signs an agent out and ends their desk tokens, unless they have left. The tenant may be in any shard.
    pub(crate) async fn revoke_seat(&self, agent: AgentKey) -> Result<(), Error> {
        if let Some(shard) = self.other_home(agent.tenant) {
            return self.revoke_seat_at(shard, agent).await;
        }
        match self.change_access(agent.tenant, agent.seat, agent.removals, AccessChange::Revoke).await {
            Ok(()) | Err(SeatError::UnknownAgent) => Ok(()),
            Err(error) => Err(Error::Seat(error)),
        }
    }
}
