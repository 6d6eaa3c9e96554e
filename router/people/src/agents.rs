//! An agent's login and attributes, which are kept beside the log because no routing decision reads them.
//!
//! A login is a [`User`] with the agent's seat, or comes from the configuration. Both, and the attributes, carry the seat's count of
//! removals, so the next agent on a seat inherits nothing.

use crate::administration::{Administration, AgentKey};
use crate::error::Error;
use crate::users::{LOGIN_RULE, NODE, User, login_of};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::port::Ingress as _;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::Role;
use tidegate_store::documents::Document;

#[derive(Clone, Serialize, Deserialize)]
struct AgentAttributes {
    removals: u32,
    attributes: Map<String, Value>,
}

impl Document for AgentAttributes {
    const KIND: u8 = kinds::AGENT_ATTRIBUTES.number;
    const COUNT_MAX: usize = 20_000;
}

/// A change of login that was checked and is not written yet.
#[derive(Default)]
pub struct LoginChange {
    /// The new user, and the one of a removed agent that it replaces.
    add: Option<(User, Option<User>)>,
    remove: Vec<User>,
}

fn agent_of(user: &User) -> Option<AgentKey> {
    Some(AgentKey { tenant: TenantId(user.tenant?), seat: SeatId(user.seat?), removals: user.removals })
}

const TAKEN: Error = Error::BadLogin("another user or agent has this login");

impl Administration {
    /// The configuration's logins from now on, each with its tenant, its seat and that seat's count of removals.
    pub fn replace_configured_logins(&self, logins: &[(String, TenantId, SeatId, u32)]) {
        let keyed = logins.iter().cloned().map(|(login, tenant, seat, removals)| (AgentKey { tenant, seat, removals }, login));
        self.configured_logins.store(Arc::new(keyed.collect()));
    }

    /// The login that the configuration gives a seat, and the count of removals that it was written for.
    pub(crate) fn configured_agent(&self, tenant: TenantId, seat: SeatId) -> Option<(String, u32)> {
        let logins = self.configured_logins.load();
        let (agent, login) = logins.iter().find(|(agent, _)| (agent.tenant, agent.seat) == (tenant, seat))?;
        Some((login.clone(), agent.removals))
    }

    /// Every agent's logins, a configured one first. O(users).
    pub fn logins(&self) -> HashMap<AgentKey, Vec<String>> {
        let users = self.stored_users(None).into_iter().filter_map(|user| Some((agent_of(&user)?, user.login)));
        let mut logins = HashMap::<_, Vec<_>>::new();
        for (agent, login) in self.configured_logins.load().iter().cloned().chain(users) {
            logins.entry(agent).or_default().push(login);
        }
        logins
    }

    pub(crate) async fn is_on_roster(&self, agent: AgentKey) -> Result<bool, Error> {
        if !self.knows_tenant(agent.tenant) {
            return Ok(false);
        }
        let (access, exists) = self.seat_access(agent.tenant, agent.seat).await?;
        Ok(exists && access.removals == agent.removals)
    }

    async fn is_configured(&self, tenant: TenantId, login: &str) -> Result<bool, Error> {
        for (agent, own) in self.configured_logins.load_full().iter() {
            if agent.tenant == tenant && own.eq_ignore_ascii_case(login) && self.is_on_roster(*agent).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the user belongs to an agent who has been removed.
    pub(crate) async fn has_left(&self, user: &User) -> Result<bool, Error> {
        match agent_of(user).filter(|_| user.is_only_agent()) {
            Some(agent) => Ok(!self.is_on_roster(agent).await?),
            None => Ok(false),
        }
    }

    /// Call it before a new agent gets a seat. A restored shard receives users whose agents it has lost, and they must not become
    /// the new one, unless that has their `login`. O(users).
    pub async fn vacate_seat(&self, tenant: TenantId, seat: SeatId, login: Option<&str>) -> Result<(), Error> {
        if self.other_shards().is_empty() {
            return Ok(());
        }
        for user in [tenant, NODE].map(|home| self.stored_users(Some(home))).concat() {
            let agent = user.agents().into_iter().find(|own| (own.tenant, own.seat) == (tenant, seat));
            let Some(agent) = agent else { continue };
            // A user is written after their agent, so the roster is read after the user.
            self.cells.catch_up(tenant).await?;
            let (access, exists) = self.seat_access(tenant, seat).await?;
            let is_back = agent.removals == access.removals && login.is_some_and(|login| login.eq_ignore_ascii_case(&user.login));
            if exists || is_back || agent.removals < access.removals {
                continue;
            }
            let unseat = move |mut user: User| {
                if agent_of(&user) == Some(agent) {
                    // A user who is only an agent goes with the seat.
                    let others: Vec<_> =
                        user.roles().filter(|role| *role != Role::Agent).map(|role| role.word().to_owned()).collect();
                    let (first, rest) = others.split_first()?;
                    user = User { role: first.clone(), other_roles: rest.to_vec(), seat: None, ..user };
                }
                user.seats.retain(|own| *own != (tenant.0, seat.0, agent.removals));
                Some(user)
            };
            self.write_user(&user.login, user.tenant, move |now| Ok(now.and_then(unseat))).await?;
        }
        Ok(())
    }

    /// Checks that an agent can have this login, or none. Whoever writes the roster may touch only users with the role `agent`.
    pub async fn plan_login(&self, agent: AgentKey, wanted: Option<&str>) -> Result<LoginChange, Error> {
        let current = self.logins().remove(&agent).unwrap_or_default();
        if wanted.map_or(current.is_empty(), |wanted| current.iter().any(|login| login.eq_ignore_ascii_case(wanted))) {
            return Ok(LoginChange::default());
        }
        if self.configured_logins.load().iter().any(|(own, _)| *own == agent) {
            return Err(Error::BadLogin("this agent's login is set in the configuration file; change it there"));
        }
        self.documents()?;
        let tenant = Some(agent.tenant.0);
        let remove: Vec<User> = current.iter().filter_map(|login| self.membership(login, tenant)).collect();
        if !remove.iter().all(User::is_only_agent) || self.node_wide_owner(agent).is_some() {
            return Err(Error::SeatOfOtherRole);
        }
        let Some(wanted) = wanted else { return Ok(LoginChange { add: None, remove }) };
        let login = login_of(wanted).ok_or(Error::BadLogin(LOGIN_RULE))?;
        let before = self.membership(&login, tenant);
        let is_free = match &before {
            None => true,
            Some(user) => self.has_left(user).await?,
        };
        if !is_free || self.is_configured(agent.tenant, &login).await? {
            return Err(TAKEN);
        }
        let (role, seat) = (Role::Agent.word().to_owned(), Some(agent.seat.0));
        let user = User { login, role, tenant, seat, removals: agent.removals, ..User::default() };
        if before.is_none() && remove.is_empty() {
            self.check_room_for(&user)?;
        }
        Ok(LoginChange { add: Some((user, before)), remove })
    }

    /// Removes first, so that a change that fails half-way can be repeated.
    pub async fn change_login(&self, change: LoginChange) -> Result<(), Error> {
        for user in change.remove {
            // They may have used single sign-on, and never chosen a password.
            self.delete_user(&User { has_joined: true, ..user }).await?;
        }
        let Some((user, before)) = change.add else { return Ok(()) };
        self.write_user(&user.login.clone(), user.tenant, move |now| if now == before { Ok(Some(user)) } else { Err(TAKEN) }).await
    }

    /// Removes the users who were only this agent, who has left. Returns how many.
    pub async fn remove_logins(&self, agent: AgentKey) -> Result<usize, Error> {
        let mut users = self.stored_users(Some(agent.tenant));
        users.retain(|user| agent_of(user) == Some(agent) && user.is_only_agent());
        for user in &users {
            self.delete_user(user).await?;
        }
        Ok(users.len())
    }

    /// Empty if the agent has none.
    pub fn agent_attributes(&self, agent: AgentKey) -> Map<String, Value> {
        let key = agent.seat.0.to_string();
        let stored = self.documents().ok().and_then(|documents| documents.get::<AgentAttributes>(agent.tenant, &key));
        stored.filter(|stored| stored.removals == agent.removals).map(|stored| stored.attributes).unwrap_or_default()
    }

    /// Empty attributes remove the document.
    pub async fn write_agent_attributes(&self, agent: AgentKey, attributes: Map<String, Value>) -> Result<(), Error> {
        let stored = (!attributes.is_empty()).then_some(AgentAttributes { removals: agent.removals, attributes });
        self.write_document(agent.tenant, &agent.seat.0.to_string(), |_| Ok(stored)).await
    }
}
