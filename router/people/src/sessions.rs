//! Opens, renews and ends sessions. An agent's session is a desk token, and anybody else's is an API token.

use crate::administration::Administration;
use crate::error::Error;
use crate::oidc::Person;
use crate::users::User;
use tidegate_model::port::AgentGrant;
use tidegate_store::audit::Actor;
use tidegate_store::auth::{AdminGrant, NewToken, Role, TokensError, is_session};

impl Administration {
    /// Makes the token of somebody who has proved who they are, and records that before and after. An API token is named as
    /// `person` is. `user` is their stored membership, if they have one.
    pub(crate) async fn open_session(
        &self,
        (person, user): (Person, Option<User>),
        generation: u32,
        actor: Actor,
    ) -> Result<String, Error> {
        if let Some(home) = self.other_home_of(person.tenant.map(|tenant| tenant.0)) {
            return self.open_session_at(home, (person, user), generation, actor).await;
        }
        let (issuer, life_s) = (self.issuer()?.clone(), self.sign_in_rules().session_s);
        let done = tokio::task::spawn_blocking(move || {
            let seat = person.seat.map(|seat| ("seat", seat.0.to_string()));
            let details: Vec<_> = seat.into_iter().collect();
            let asked = issuer.audit.asked("person.sign_in", actor, person.tenant.map(|tenant| tenant.0), &details);
            let asked = asked.map_err(|_| Error::Unaudited("person.sign_in"))?;
            let made = match (person.role, person.tenant, person.seat) {
                (Role::Agent, Some(tenant), Some(seat)) => {
                    let token =
                        issuer.desk.desk_session(&AgentGrant { tenant, seat }, generation, life_s, renewable_s(&person.name));
                    token.map(|token| (String::new(), token)).ok()
                }
                (Role::Agent, ..) => None,
                (role, tenant, _) => {
                    let mut name = person.name;
                    name.truncate((0..=64.min(name.len())).rev().find(|end| name.is_char_boundary(*end)).unwrap_or(0));
                    let new = NewToken { name, role, tenant, seat: None, life_s };
                    issuer.tokens.create(&new).map(|minted| (minted.view.id, minted.text)).ok()
                }
            };
            let outcome = if made.is_some() { "done" } else { "failed" };
            let id = made.as_ref().map(|(id, _)| ("token", id.clone()));
            if asked.outcome(outcome, &id.into_iter().collect::<Vec<_>>()).is_err() {
                tracing::error!("the outcome of a sign-in could not be recorded");
            }
            made.ok_or(Error::Internal("the token could not be created; check the node's disk"))
        });
        let (id, token) = done.await.map_err(|_| Error::Internal("the sign-in handler panicked"))??;
        if !id.is_empty() {
            // The page that it is for may ask another node next.
            self.tell_of_token(&id).await;
        }
        Ok(token)
    }

    /// The token to use from now on, and the seconds that it has left; none if `token` is no person's session. `grant` is none for
    /// a desk token.
    pub async fn renew_session(&self, grant: Option<AdminGrant>, token: &str) -> Result<Option<(String, u64)>, Error> {
        let (issuer, life_s) = (self.issuer()?, self.sign_in_rules().session_s);
        let Some(grant) = grant else { return Ok(issuer.desk.renew_desk_session(token, life_s)) };
        if !is_persons_session(&grant) {
            return Ok(None);
        }
        let (tokens, id) = (issuer.tokens.clone(), grant.token.clone());
        let left_s = match tokio::task::spawn_blocking(move || tokens.renew(&grant.token, life_s, renewable_s(&grant.name))).await {
            Ok(Ok(left_s)) => left_s,
            Ok(Err(TokensError::Unknown)) => return Err(Error::SessionEnded),
            _ => return Err(Error::Internal("the session could not be renewed; check the node's disk")),
        };
        self.tell_of_token(&id).await;
        Ok(Some((token.to_owned(), left_s)))
    }

    /// Has the other nodes know a token as it stands here; true for a node alone.
    pub async fn tell_of_token(&self, id: &str) -> bool {
        match self.cells.first().cluster() {
            Some(cluster) => cluster.tell_of_token(id).await,
            None => true,
        }
    }

    /// Ends the sessions of one membership: its API tokens, and the desk tokens of its seats and of those that it has opened.
    pub(crate) async fn end_sessions(&self, user: &User) -> Result<(), Error> {
        if !user.has_joined {
            return Ok(());
        }
        if let Some(home) = self.other_home_of(user.tenant) {
            return self.end_sessions_at(home, user).await;
        }
        let tokens = self.issuer().map(|issuer| issuer.tokens.list()).unwrap_or_default();
        let now = self.documents()?.now_ms();
        let names = user.session_names();
        let own = tokens.iter().filter(|token| names.contains(&token.name) && token.tenant == user.tenant);
        for token in own.filter(|token| token.revoked_ms.is_none() && now < token.expires_ms) {
            self.end_token(&token.id).await?;
        }
        for agent in user.agents().into_iter().filter(|agent| self.knows_tenant(agent.tenant)) {
            self.revoke_seat(agent).await?;
        }
        self.end_drawn_tokens(user).await
    }

    /// Records what somebody has done for themselves. A tenant's records go to its shard, where its administrators read them.
    pub(crate) async fn note(&self, action: &str, actor: Actor, tenant: Option<u32>) {
        if let Some(home) = self.other_home_of(tenant)
            && self.note_at(home, action, actor.clone()).await.is_ok()
        {
            return;
        }
        let (audit, own) = (self.issuer().map(|issuer| issuer.audit.clone()), action.to_owned());
        let note = move || audit.is_ok_and(|audit| audit.note(&own, actor, tenant, "done", &[]).is_ok());
        if !matches!(tokio::task::spawn_blocking(note).await, Ok(true)) {
            tracing::error!(action, "audit write failed");
        }
    }

    pub(crate) async fn end_token(&self, id: &str) -> Result<(), Error> {
        let Ok(tokens) = self.issuer().map(|issuer| issuer.tokens.clone()) else { return Ok(()) };
        let own = id.to_owned();
        if !matches!(tokio::task::spawn_blocking(move || tokens.revoke(&own)).await, Ok(Ok(_))) {
            return Err(Error::Internal("the session could not be ended; see the node's log"));
        }
        if self.tell_of_token(id).await {
            return Ok(());
        }
        Err(Error::NotReplicated("the session has ended on this node, and will on the others once they respond"))
    }
}

/// Somebody in the audit log who has no token yet.
pub fn actor(name: &str, role: &str, from: &str) -> Actor {
    Actor { name: name.to_owned(), role: role.to_owned(), token: String::new(), from: from.to_owned() }
}

pub(crate) fn is_persons_session(grant: &AdminGrant) -> bool {
    !grant.token.is_empty() && is_session(&grant.name)
}

/// For how long after the sign-in a session of this name can be renewed, in seconds. An identity provider does not tell us when it
/// removes somebody, so it is asked again every day.
fn renewable_s(name: &str) -> u64 {
    if name.starts_with("oidc:") { 86_400 } else { 7 * 86_400 }
}
