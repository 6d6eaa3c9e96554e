//! Who may use a seat: an agent's own token, and disabling and removing agents, for the API and for whoever applies a configuration.

use super::errors::to_problem;
use super::request::Asked;
use super::{Api, checks};
use axum::Json;
use axum::extract::Path;
use axum::http::HeaderMap;
use serde_json::{Value, json};
use tidegate_core::tenant::{AccessChange, SeatAccess};
use tidegate_http::Problem;
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_people::{Removal, SeatError};
use tidegate_store::auth::{AdminGrant, Permission, Role};

/// Why an agent was not enabled, disabled or removed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AccessError {
    /// The agent is not on the roster, or another one has the seat by now.
    #[error("the roster has no agent with this id")]
    UnknownAgent,
    /// The log did not take the change.
    #[error("the change could not be logged: {0:?}")]
    Port(PortError),
    /// The tenant refused the change.
    #[error("the change was refused: {0:?}")]
    Refused(Outcome),
}

impl AccessError {
    pub(super) fn of(error: SeatError) -> Self {
        match error {
            SeatError::UnknownAgent => Self::UnknownAgent,
            SeatError::Port(error) => Self::Port(error),
            SeatError::Refused(outcome) => Self::Refused(outcome),
        }
    }
}

impl From<AccessError> for Problem {
    fn from(error: AccessError) -> Self {
        match &error {
            AccessError::UnknownAgent => Self::not_found("unknown-agent", error.to_string()),
            AccessError::Port(error) => Self::of_port(error),
            AccessError::Refused(outcome) => Self::of_outcome(*outcome).unwrap_or_else(|| Self::internal("unexpected outcome")),
        }
    }
}

impl Api {
    /// Enables, disables or removes the agent who has the seat after `removals` earlier ones ([`SeatAccess::removals`]).
    ///
    /// # Errors
    /// [`AccessError`]. A removal that fails may leave the agent disabled.
    pub async fn change_access(
        &self,
        tenant: TenantId,
        seat: SeatId,
        removals: u32,
        change: AccessChange,
    ) -> Result<(), AccessError> {
        self.people().change_access(tenant, seat, removals, change).await.map_err(AccessError::of)
    }

    /// Admits a token that has `need` at the tenant, or the API or desk token of the seat's own agent.
    pub(super) async fn allow_at_seat(
        &self,
        headers: &HeaderMap,
        need: Permission,
        (tenant, seat): (&str, &str),
    ) -> Result<(AdminGrant, TenantId), Problem> {
        let Some(grant) = self.agent_grant(headers).await? else { return self.allow_at(headers, need, tenant) };
        match grant.tenant.zip(grant.seat) {
            Some((own, at)) if checks::decimal(tenant) == Some(own.0.into()) && checks::decimal(seat) == Some(at.0) => {
                Ok((grant, own))
            }
            _ => Err(checks::forbidden("an agent's token works only on its own seat")),
        }
    }

    /// The grant of an agent's API or desk token; none for any other request.
    pub(super) async fn agent_grant(&self, headers: &HeaderMap) -> Result<Option<AdminGrant>, Problem> {
        match self.who(headers) {
            Ok(grant) if grant.role.may(Permission::ActAsOwnSeat) => Ok(Some(grant)),
            Err(_) if self.inner.workplace.get().is_some() && checks::bearer(headers).is_some() => {
                let agent = self.desk_agent(headers).await?;
                let holder = AdminGrant::of_node(format!("seat:{}", agent.seat.0), Role::Agent);
                Ok(Some(AdminGrant { tenant: Some(agent.tenant), seat: Some(agent.seat), ..holder }))
            }
            _ => Ok(None),
        }
    }

    /// Refuses to take its seat from an AI agent that was made over the API.
    pub(super) async fn check_not_of_resource(&self, tenant: TenantId, seat: SeatId) -> Result<(), Problem> {
        let is_ai = self.node(tenant).query(tenant, move |machine| machine.is_ai(seat)).await;
        let (Ok(true), Ok(resources)) = (is_ai, self.resources()) else { return Ok(()) };
        let mut all = resources.list(tenant).await.into_iter();
        let Some(owner) = all.find(|one| {
            let number = |key: &str| one.settings.get(key).and_then(Value::as_u64);
            let count = number("seats").and_then(|count| count.try_into().ok()).unwrap_or(1);
            one.source == "api" && number("seat").is_some_and(|first| tidegate_model::pool::has(SeatId(first), count, seat))
        }) else {
            return Ok(());
        };
        let detail = format!("the seat belongs to the resource {}/{}; change or delete that instead", owner.kind, owner.name);
        Err(Problem::of("resource-in-use", detail))
    }

    /// Who may use a seat, and whether the roster has it.
    pub(super) async fn seat_access(&self, tenant: TenantId, seat: SeatId) -> Result<(SeatAccess, bool), Problem> {
        self.people().seat_access(tenant, seat).await.map_err(to_problem)
    }
}

/// DELETE an agent.
pub(super) async fn remove(Path((tenant, agent)): Path<(String, String)>, asked: Asked) -> Result<Json<Value>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let seat = SeatId(checks::id("agent", &agent)?);
    let _editing = asked.api.people().editing(tenant).await;
    let _lock = super::roster::check_condition(&asked.api, tenant, seat, &asked.headers).await?;
    asked.api.check_not_of_resource(tenant, seat).await?;
    let (access, _) = asked.api.seat_access(tenant, seat).await?;
    asked.api.change_access(tenant, seat, access.removals, AccessChange::Remove).await?;
    asked.api.people().note_removal(tenant, &Removal::Agent { seat: seat.0, removals: access.removals }).await;
    Ok(Json(json!({ "seat": seat.0.to_string() })))
}
