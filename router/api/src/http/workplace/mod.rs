//! What the desk and the console need beyond routing: users and passwords, the live view, canned replies, the FAQ and policy forms.
//! The routes of queues and tenants are here too. The rules behind users, sign-in, tenants and queues are in `tidegate-people`.
//!
//! A server gives the API a [`Workplace`]; without one the routes that need it answer 404. This file has what they share.

pub(super) mod absent_agents;
pub mod ai_replay;
pub(super) mod capacity;
pub mod declared;
mod desk;
mod files;
pub mod forms;
pub mod knowledge;
mod library;
mod live;
mod mentions;
mod passwords;
mod policy_edit;
mod policy_parts;
mod queues;
pub mod resources;
mod sessions;
mod tenants;
pub mod training;
mod unanswered;
mod users;
mod versions;

pub use library::{FaqEntry, tool_and_form};

use super::errors::to_problem;
use super::op::Op;
use super::{Api, checks};
use axum::http::HeaderMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::port::{AgentGrant, Authenticator, Blobs, PortError};
use tidegate_model::{AccountId, SeatId, TenantId};
use tidegate_people::{Error, SignInRules};
use tidegate_store::documents::Documents;

/// Largest body of most of these routes, in bytes.
const BODY_BYTES_MAX: usize = 32 * 1_024;

/// What the routes of the desk and the console stand on.
pub struct Workplace {
    /// Users, canned replies and the like.
    pub documents: Arc<Documents>,
    /// Checks desk tokens.
    pub authenticator: Arc<dyn Authenticator>,
    /// Attachments and recordings.
    pub blobs: Arc<dyn Blobs>,
    /// What an AI agent says when it has no answer, in each language.
    pub no_answer: &'static [&'static str],
    /// How people sign in.
    pub sign_in: SignInRules,
    /// The secrets of users' authenticator apps depend on it.
    pub totp_key: [u8; 32],
}

/// A channel account of the configuration file or of the API.
pub struct ConfiguredAccount {
    /// Its tenant.
    pub tenant: TenantId,
    /// Its number.
    pub account: AccountId,
    /// Its name.
    pub name: String,
    /// Its channel, such as `web` or `email`.
    pub kind: &'static str,
    /// The origins that a web inbox allows.
    pub origins: Vec<String>,
}

pub(super) fn operations() -> Vec<Op> {
    let all = [
        passwords::operations(),
        users::operations(),
        desk::operations(),
        mentions::operations(),
        live::operations(),
        knowledge::operations(),
        library::operations(),
        versions::operations(),
        queues::operations(),
        policy_parts::operations(),
        vec![ai_replay::operation()],
        resources::operations(),
        forms::operations(),
        tenants::operations(),
        training::operations(),
        vec![sessions::operation(), files::operation(), policy_edit::operation(), unanswered::operation()],
    ];
    all.into_iter().flatten().map(|op| op.problems(&["no-such-route", "unknown-parameter", "busy", "closed", "internal"])).collect()
}

fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

impl Api {
    /// Serves the routes of the desk and the console. Only the first call counts.
    pub fn attach_workplace(&self, parts: Workplace) {
        self.people().attach_documents(Arc::clone(&parts.documents), parts.sign_in, parts.totp_key);
        let documents = Arc::clone(&parts.documents);
        tidegate_node::node::watch_with_lists(self.cells(), move |tenant, seat| mentions::version(&documents, tenant, seat));
        let api = Arc::downgrade(&self.inner);
        tidegate_node::node::separate_holders_with(self.cells(), move |tenant, customer| {
            let api = api.upgrade();
            Box::pin(async move {
                let api = api.ok_or(PortError::Closed)?;
                match async { api.people.directory(tenant)?.holder_changes(customer).await }.await {
                    Ok(changes) => Ok(changes.into_iter().map(tidegate_model::Timestamp).collect()),
                    Err(tidegate_people::Error::NoKeys) => Ok(Vec::new()),
                    Err(error) => {
                        tracing::warn!(%tenant, %error, "a caller's record cannot be read, so their other calls are not shown");
                        Err(PortError::Busy { retry_after: tidegate_model::Millis(1_000) })
                    }
                }
            })
        });
        self.inner.workplace.get_or_init(|| parts);
    }

    /// A code with which somebody becomes the first administrator; none if there is one.
    pub fn invite_first_administrator(&self) -> Option<String> {
        self.people().invite_first_administrator()
    }

    /// The configuration's logins from now on, each with its tenant, its seat and that seat's count of removals.
    pub fn replace_configured_logins(&self, logins: Vec<(String, TenantId, SeatId, u32)>) {
        self.people().replace_configured_logins(&logins);
        if let Some(sign_in) = self.security().and_then(|security| security.oidc.as_ref()) {
            sign_in.replace_logins(logins);
        }
    }

    fn workplace(&self) -> Result<&Workplace, Problem> {
        self.inner.workplace.get().ok_or_else(|| to_problem(Error::NoDocuments))
    }

    pub(super) fn is_configured_account(&self, tenant: TenantId, account: AccountId) -> bool {
        self.configured_accounts(tenant).iter().any(|one| one.account == account)
    }

    /// The agent whose desk token a request has.
    pub(super) async fn desk_agent(&self, headers: &HeaderMap) -> Result<AgentGrant, Problem> {
        let refused =
            || Problem::of("unauthorised", "the token is missing, unknown or has ended; sign in again").at("Authorization");
        let token = checks::bearer(headers).ok_or_else(refused)?;
        self.check_knows_grants()?;
        let (grant, generation) = self.workplace()?.authenticator.agent_with_generation(token).map_err(|_| refused())?;
        self.check_active(grant.tenant)?;
        self.check_not_elsewhere(grant.tenant)?;
        if !self.node(grant.tenant).has_tenant(grant.tenant) {
            self.check_not_missing(grant.tenant)?;
            return Err(refused());
        }
        self.node(grant.tenant).check_past_start(grant.tenant).map_err(|_| checks::catching_up())?;
        let (access, _) = self.seat_access(grant.tenant, grant.seat).await?;
        // A later generation is one that this node has not seen yet.
        if generation.is_some_and(|generation| generation < access.generation) { Err(refused()) } else { Ok(grant) }
    }
}
