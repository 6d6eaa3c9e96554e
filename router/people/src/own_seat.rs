//! The seats at which administrators and supervisors take conversations themselves.
//!
//! A user of one tenant has at most one seat. A user of all tenants has at most one in each.

use crate::administration::{Administration, AgentKey};
use crate::error::Error;
use crate::users::{NODE, User};
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::AdminGrant;

impl User {
    /// The agents that they are or were.
    pub(crate) fn agents(&self) -> Vec<AgentKey> {
        let own = self.tenant.zip(self.seat).map(|(tenant, seat)| (tenant, seat, self.removals));
        let all = own.into_iter().chain(self.seats.iter().copied());
        all.map(|(tenant, seat, removals)| AgentKey { tenant: TenantId(tenant), seat: SeatId(seat), removals }).collect()
    }
}

impl Administration {
    /// The seats of a user of all tenants, without those whose agent has been removed or whose tenant cannot be asked.
    pub async fn seats_of(&self, user: &User) -> Vec<(TenantId, SeatId)> {
        let mut seats = Vec::new();
        for agent in user.agents().into_iter().filter(|_| user.tenant.is_none()) {
            if matches!(self.is_on_roster(agent).await, Ok(true)) {
                seats.push((agent.tenant, agent.seat));
            }
        }
        seats
    }

    /// The login of the user of all tenants who is this agent. O(users).
    pub(crate) fn node_wide_owner(&self, agent: AgentKey) -> Option<String> {
        self.stored_users(Some(NODE)).into_iter().find(|user| user.agents().contains(&agent)).map(|user| user.login)
    }

    /// Makes a seat that is nobody's the own one of the user whose session `grant` is. Their sessions stay open.
    pub async fn take_seat(&self, grant: &AdminGrant, tenant: TenantId, seat: SeatId) -> Result<(), Error> {
        let user = self.user_of(grant).ok_or(Error::UnknownUser)?;
        let _editing = self.editing(tenant).await;
        let (access, true) = self.seat_access(tenant, seat).await? else { return Err(Error::UnknownSeat) };
        let agent = AgentKey { tenant, seat, removals: access.removals };
        if let Some(own) = user.agents().into_iter().find(|own| own.tenant == tenant)
            && self.is_on_roster(own).await?
        {
            return if own == agent { Ok(()) } else { Err(Error::Forbidden("you have a seat in this tenant already")) };
        }
        if self.logins().contains_key(&agent) || self.node_wide_owner(agent).is_some() {
            return Err(Error::Forbidden("this seat belongs to somebody else"));
        }
        let change = move |now: Option<User>| {
            let mut user = now.ok_or(Error::UnknownUser)?;
            if user.tenant.is_some() {
                (user.seat, user.removals) = (Some(seat.0), agent.removals);
            } else {
                user.seats.retain(|(other, ..)| *other != tenant.0);
                user.seats.push((tenant.0, seat.0, agent.removals));
            }
            Ok(Some(user))
        };
        self.write_user(&user.login, user.tenant, change).await
    }
}
