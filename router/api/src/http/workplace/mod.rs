//! What the desk and the console need beyond routing: users and passwords, the live view, canned replies, the FAQ and policy forms.
//! Queues, tenants and agents' details are here too, because they use the same documents and policy edits.
//!
//! A server gives the API a [`Workplace`]; without one the routes that need it answer 404. This file has what they share.

mod agent_details;
mod desk;
mod files;
mod library;
mod live;
mod passwords;
mod policy_edit;
mod queues;
mod sessions;
mod tenants;
mod unanswered;
mod users;
mod versions;

pub(super) use agent_details::AgentKey;
pub use library::FaqEntry;
pub(super) use queues::unknown_queue;
pub(super) use sessions::renewable_s;
pub use sessions::{SignInRules, TotpRule};
pub(super) use users::LOGIN_PATTERN;
pub(super) use versions::record_activation;

use super::op::Op;
use super::{Api, checks};
use axum::http::HeaderMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::port::{AgentGrant, Authenticator, Blobs, PortError};
use tidegate_model::{AccountId, Millis, TenantId};
use tidegate_store::documents::{Document, DocumentError, Documents};
use tidegate_store::replicated::Object;

/// Largest body of most of these routes, in bytes.
const BODY_BYTES_MAX: usize = 32 * 1_024;

/// What the routes of the desk and the console stand on.
#[doc(hidden)]
pub struct Workplace {
    /// Users, canned replies and the like.
    pub documents: Arc<Documents>,
    /// Checks desk tokens.
    pub authenticator: Arc<dyn Authenticator>,
    /// Attachments and recordings.
    pub blobs: Arc<dyn Blobs>,
    /// The configured channel accounts.
    pub accounts: Vec<ConfiguredAccount>,
    /// What an AI agent says when it has no answer, in each language.
    pub no_answer: &'static [&'static str],
    /// How people sign in.
    pub sign_in: SignInRules,
    /// The secrets of users' authenticator apps depend on it.
    pub totp_key: [u8; 32],
}

/// A channel account of the configuration.
#[doc(hidden)]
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

pub(super) struct Attached {
    parts: Workplace,
    passwords: passwords::Passwords,
}

pub(super) fn operations() -> Vec<Op> {
    let all = [
        passwords::operations(),
        users::operations(),
        desk::operations(),
        live::operations(),
        library::operations(),
        versions::operations(),
        queues::operations(),
        tenants::operations(),
        vec![sessions::operation(), files::operation(), policy_edit::operation(), unanswered::operation()],
    ];
    all.into_iter().flatten().map(|op| op.problems(&["no-such-route", "unknown-parameter", "busy", "closed", "internal"])).collect()
}

type WriteDocument = Box<dyn FnOnce(&Documents) -> Result<Object, Refused> + Send>;

/// A [`Problem`] that a [`DocumentError`] converts to.
struct Refused(Problem);

impl From<DocumentError> for Refused {
    fn from(error: DocumentError) -> Self {
        Self(match error {
            DocumentError::TooMany(_) => Problem::of("limit-reached", error.to_string()),
            DocumentError::TooLarge => Problem::of("too-large", error.to_string()),
            error => {
                tracing::error!(%error, "a document cannot be written");
                Problem::internal("the change cannot be written, and nothing has changed; see the node's log")
            }
        })
    }
}

fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

impl Api {
    /// Serves the routes of the desk and the console. Only the first call counts.
    #[doc(hidden)]
    pub fn attach_workplace(&self, parts: Workplace) {
        if let Some(cluster) = self.cells().first().cluster() {
            cluster.keep_documents(parts.documents.shelf());
        }
        self.inner.workplace.get_or_init(|| Attached { parts, passwords: passwords::Passwords::default() });
    }

    fn attached(&self) -> Result<&Attached, Problem> {
        self.inner.workplace.get().ok_or_else(|| Problem::not_found("no-such-route", "this node serves no desk and no console"))
    }

    fn workplace(&self) -> Result<&Workplace, Problem> {
        self.attached().map(|attached| &attached.parts)
    }

    pub(super) fn is_configured_account(&self, tenant: TenantId, account: AccountId) -> bool {
        self.workplace().is_ok_and(|workplace| workplace.accounts.iter().any(|one| (one.tenant, one.account) == (tenant, account)))
    }

    /// Changes a document here, and on a majority of a cluster's nodes.
    async fn write_document<D: Document>(
        &self,
        tenant: TenantId,
        key: &str,
        change: impl FnOnce(Option<D>) -> Result<Option<D>, Problem> + Send + 'static,
    ) -> Result<(), Problem> {
        let key = key.to_owned();
        self.write_with(Box::new(move |documents| documents.update(tenant, &key, |before| change(before).map_err(Refused)))).await
    }

    /// The part of [`Self::write_document`] that is compiled once for all changes.
    async fn write_with(&self, write: WriteDocument) -> Result<(), Problem> {
        let (documents, cluster) = (Arc::clone(&self.workplace()?.documents), self.cells().first().cluster());
        if let Some(cluster) = cluster
            && !cluster.can_share_documents().await
        {
            return Err(port(PortError::AskAgain { leader: None }));
        }
        let written = tokio::task::spawn_blocking(move || write(&documents));
        let object = written.await.map_err(|_| Problem::internal("the change panicked"))?.map_err(|Refused(problem)| problem)?;
        match cluster {
            Some(cluster) if !cluster.share_document(object).await => {
                Err(Problem::of("busy", "the change is on this node, and will be on the others once they respond")
                    .after(Millis(1_000)))
            }
            _ => Ok(()),
        }
    }

    /// The agent whose desk token a request has.
    pub(super) async fn desk_agent(&self, headers: &HeaderMap) -> Result<AgentGrant, Problem> {
        let refused =
            || Problem::of("unauthorised", "the token is missing, unknown or has ended; sign in again").at("Authorization");
        let token = checks::bearer(headers).ok_or_else(refused)?;
        self.check_knows_grants()?;
        let (grant, generation) = self.workplace()?.authenticator.agent_with_generation(token).map_err(|_| refused())?;
        if !self.node(grant.tenant).has_tenant(grant.tenant) {
            return Err(refused());
        }
        self.node(grant.tenant).check_past_start(grant.tenant).map_err(|_| checks::catching_up())?;
        let (access, _) = self.seat_access(grant.tenant, grant.seat).await?;
        // A later generation is one that this node has not seen yet.
        if generation.is_some_and(|generation| generation < access.generation) { Err(refused()) } else { Ok(grant) }
    }
}

/// A name of 1 to `bytes_max` lower-case letters, digits and `signs`, which begins with a letter or a digit.
fn is_name(text: &str, bytes_max: usize, signs: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    text.len() <= bytes_max && text.starts_with(is_plain) && text.chars().all(|letter| is_plain(letter) || signs.contains(letter))
}
