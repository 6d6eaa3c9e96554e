//! What one shard asks another about its tenants and their users.
//!
//! Every shard has a copy of all users, but a tenant's shard alone changes that tenant's users and opens their sessions. So an old
//! copy can neither undo a removal nor let somebody in. Requests and answers are JSON.

use crate::account_mail::{Language, NotMailed};
use crate::administration::{Administration, AgentKey};
use crate::error::Error;
use crate::oidc::Person;
use crate::tenants::NewTenant;
use crate::users::User;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_core::tenant::SeatAccess;
use tidegate_model::port::PortError;
use tidegate_model::{SeatId, ShardId, TenantId};
use tidegate_store::audit::Actor;

/// How long another shard may take to read, and to write or send mail. Both are less than a request may take.
const READ_WITHIN: Duration = Duration::from_secs(3);
const WRITE_WITHIN: Duration = Duration::from_secs(18);
/// The status must not wait for a shard that has just gone down.
const STATUS_WITHIN: Duration = Duration::from_millis(500);
/// After this, as during an election, a shard lists its tenants from what it has.
const CATCH_UP_WITHIN: Duration = Duration::from_secs(1);

/// A request of another shard's node.
#[derive(Serialize, Deserialize)]
pub struct ShardRequest(Request);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Tenants,
    MissingTenants,
    Load,
    PutTenant(Box<NewTenant>),
    Mail { user: Box<User>, invitation: Option<String>, language: Language },
    Tenant(u32, TenantRequest),
}

/// A request that only the tenant's shard answers.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum TenantRequest {
    Policy,
    Seats(Vec<u64>),
    ConfiguredAgent(u64),
    RevokeSeat { seat: u64, removals: u32 },
    ReplaceUser { login: String, before: Option<Box<User>>, after: Option<Box<User>> },
    EndSessions(Box<User>),
    OpenSession { name: String, role: String, seat: Option<u64>, generation: u32, actor: Actor, user: Option<Box<User>> },
    Note { action: String, actor: Actor },
}

/// Asking.
impl Administration {
    /// Sends a request to a node of another shard. Its answer is a `Result` whose error is a problem's body.
    pub async fn ask_shard<T: DeserializeOwned>(&self, shard: ShardId, request: Value, within: Duration) -> Result<T, Error> {
        let shards = self.shards.get().ok_or(Error::SilentShard(shard))?;
        let answer = shards.ask(shard, request.to_string().into_bytes(), within).await.ok_or(Error::SilentShard(shard))?;
        match serde_json::from_slice::<Result<T, Value>>(&answer) {
            Ok(answer) => answer.map_err(Error::OfShard),
            Err(_) => Err(Error::Internal("another shard's answer cannot be read; check that both run the same release")),
        }
    }

    async fn ask_about<T: DeserializeOwned>(&self, shard: ShardId, tenant: TenantId, request: TenantRequest) -> Result<T, Error> {
        let is_read = matches!(request, TenantRequest::Policy | TenantRequest::Seats(_) | TenantRequest::ConfiguredAgent(_));
        self.ask_shard(shard, json!(Request::Tenant(tenant.0, request)), if is_read { READ_WITHIN } else { WRITE_WITHIN }).await
    }

    pub(crate) async fn tenants_at<T: DeserializeOwned>(&self, shard: ShardId) -> Result<Vec<T>, Error> {
        self.ask_shard(shard, json!(Request::Tenants), READ_WITHIN).await
    }

    pub(crate) async fn missing_tenants_at(&self, shard: ShardId) -> Result<Vec<TenantId>, Error> {
        self.ask_shard(shard, json!(Request::MissingTenants), STATUS_WITHIN).await
    }

    pub(crate) async fn load_at(&self, shard: ShardId) -> Result<u64, Error> {
        self.ask_shard(shard, json!(Request::Load), READ_WITHIN).await
    }

    pub(crate) async fn put_tenant_at<T: DeserializeOwned>(&self, shard: ShardId, new: NewTenant) -> Result<T, Error> {
        self.ask_shard(shard, json!(Request::PutTenant(Box::new(new))), WRITE_WITHIN).await
    }

    pub(crate) async fn policy_at(&self, shard: ShardId, tenant: TenantId) -> Result<String, Error> {
        self.ask_about(shard, tenant, TenantRequest::Policy).await
    }

    pub(crate) async fn seats_at(
        &self,
        shard: ShardId,
        tenant: TenantId,
        seats: &[SeatId],
    ) -> Result<Vec<(SeatAccess, bool)>, Error> {
        self.ask_about(shard, tenant, TenantRequest::Seats(seats.iter().map(|seat| seat.0).collect())).await
    }

    pub(crate) async fn configured_agent_at(
        &self,
        shard: ShardId,
        tenant: TenantId,
        seat: SeatId,
    ) -> Result<Option<(String, u32)>, Error> {
        self.ask_about(shard, tenant, TenantRequest::ConfiguredAgent(seat.0)).await
    }

    pub(crate) async fn revoke_seat_at(&self, shard: ShardId, agent: AgentKey) -> Result<(), Error> {
        self.ask_about(shard, agent.tenant, TenantRequest::RevokeSeat { seat: agent.seat.0, removals: agent.removals }).await
    }

    /// Fails unless the tenant's shard has the user as `before`.
    pub(crate) async fn replace_user_at(
        &self,
        (shard, tenant): (ShardId, TenantId),
        login: &str,
        before: Option<User>,
        after: Option<User>,
    ) -> Result<(), Error> {
        let (login, before, after) = (login.to_owned(), before.map(Box::new), after.map(Box::new));
        self.ask_about(shard, tenant, TenantRequest::ReplaceUser { login, before, after }).await
    }

    pub(crate) async fn end_sessions_at(&self, (shard, tenant): (ShardId, TenantId), user: &User) -> Result<(), Error> {
        self.ask_about(shard, tenant, TenantRequest::EndSessions(Box::new(user.clone()))).await
    }

    /// `user` is the membership that the sign-in was checked against.
    pub(crate) async fn open_session_at(
        &self,
        (shard, tenant): (ShardId, TenantId),
        (person, user): (Person, Option<User>),
        generation: u32,
        actor: Actor,
    ) -> Result<String, Error> {
        let (role, seat, user) = (person.role.word().to_owned(), person.seat.map(|seat| seat.0), user.map(Box::new));
        self.ask_about(shard, tenant, TenantRequest::OpenSession { name: person.name, role, seat, generation, actor, user }).await
    }

    pub(crate) async fn note_at(&self, (shard, tenant): (ShardId, TenantId), action: &str, actor: Actor) -> Result<(), Error> {
        self.ask_about(shard, tenant, TenantRequest::Note { action: action.to_owned(), actor }).await
    }

    /// Mails an invitation, or else a reset, through one of that shard's mailboxes.
    pub(crate) async fn mail_at(
        &self,
        shard: ShardId,
        user: &User,
        invitation: Option<&str>,
        language: Language,
    ) -> Result<String, NotMailed> {
        let request = Request::Mail { user: Box::new(user.clone()), invitation: invitation.map(str::to_owned), language };
        self.ask_shard(shard, json!(request), WRITE_WITHIN).await.unwrap_or_else(|error| Err(NotMailed::Failed(error.to_string())))
    }
}

/// Answering. Nothing here asks a third shard, so requests cannot go round in circles.
impl Administration {
    /// Does what another shard asks.
    pub async fn answer_shard(&self, ShardRequest(request): ShardRequest) -> Result<Value, Error> {
        Ok(match request {
            Request::Tenants => {
                let _or_from_what_it_has = tokio::time::timeout(CATCH_UP_WITHIN, self.catch_up_on_logs()).await;
                json!(self.own_tenants(None))
            }
            Request::MissingTenants => json!(self.own_missing_tenants()),
            Request::Load => json!(self.load().await?),
            Request::PutTenant(new) => json!(self.put_own_tenant(*new).await?),
            Request::Mail { user, invitation, language } => {
                json!(self.mail_from_here(&user, invitation.as_deref(), language).await)
            }
            Request::Tenant(tenant, request) => self.answer_about(TenantId(tenant), request).await?,
        })
    }

    async fn answer_about(&self, tenant: TenantId, request: TenantRequest) -> Result<Value, Error> {
        self.catch_up_on_logs().await?;
        if !self.has_tenant(tenant) || self.other_home(tenant).is_some() {
            return Err(Error::TenantElsewhere);
        }
        Ok(match request {
            TenantRequest::Policy => json!(self.policy_to_copy(tenant).await?),
            TenantRequest::Seats(seats) => json!(self.seats_access(tenant, seats.into_iter().map(SeatId).collect()).await?),
            TenantRequest::ConfiguredAgent(seat) => json!(self.configured_agent(tenant, SeatId(seat))),
            TenantRequest::RevokeSeat { seat, removals } => {
                self.revoke_seat(AgentKey { tenant, seat: SeatId(seat), removals }).await.map(|()| Value::Null)?
            }
            TenantRequest::ReplaceUser { login, before, after } => {
                self.catch_up_on_users().await?;
                let replace = move |now: Option<User>| {
                    if now.as_ref() == before.as_deref() { Ok(after.map(|user| *user)) } else { Err(Error::CAME_SECOND) }
                };
                self.write_user(&login, Some(tenant.0), replace).await.map(|()| Value::Null)?
            }
            TenantRequest::EndSessions(user) => {
                self.catch_up_on_users().await?;
                self.end_sessions(&user).await.map(|()| Value::Null)?
            }
            TenantRequest::OpenSession { name, role, seat, generation, actor, user } => {
                self.catch_up_on_users().await?;
                self.check_active(tenant)?;
                let proven = |user: &User| (user.revision(), user.password.clone(), user.app());
                if user.is_some_and(|user| self.membership(&user.login, user.tenant).as_ref().map(proven) != Some(proven(&user))) {
                    return Err(Error::SignInRefused("the user has just changed; sign in again"));
                }
                let role = role.parse().map_err(|_| Error::Internal("another shard knows a role that this release does not"))?;
                let person = Person { name, role, tenant: Some(tenant), seat: seat.map(SeatId) };
                json!(self.open_session((person, None), generation, actor).await?)
            }
            TenantRequest::Note { action, actor } => {
                self.note(&action, actor, Some(tenant.0)).await;
                Value::Null
            }
        })
    }

    /// Resolves once this node has applied what its shard has acknowledged.
    pub(crate) async fn catch_up_on_logs(&self) -> Result<(), Error> {
        match self.cells.first().cluster() {
            Some(cluster) => Ok(cluster.catch_up_all().await?),
            None => Ok(()),
        }
    }

    /// The same for users and tokens, which must not be changed on an old copy.
    pub(crate) async fn catch_up_on_users(&self) -> Result<(), Error> {
        match self.cells.first().cluster() {
            Some(cluster) if !cluster.catch_up_on_documents(true).await => Err(PortError::AskAgain { leader: None }.into()),
            _ => Ok(()),
        }
    }
}
