//! The grant of a response that stays open, which ends when its token does.

use super::Api;
use super::request::Asked;
use axum::http::HeaderMap;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_store::auth::AdminGrant;
use tokio::time::Instant;

/// How long a check holds.
const RECHECK: Duration = Duration::from_secs(1);

/// See the module head.
pub(super) struct HeldGrant {
    pub api: Api,
    headers: HeaderMap,
    grant: AdminGrant,
    /// When it must be checked again.
    pub due: Instant,
}

impl HeldGrant {
    pub(super) fn of(asked: Asked) -> Result<Self, Problem> {
        let grant = asked.api.grant(&asked.headers, asked.need)?;
        Ok(Self { api: asked.api, headers: asked.headers, grant, due: Instant::now() + RECHECK })
    }

    pub(super) fn tenant(&self) -> Option<tidegate_model::TenantId> {
        self.grant.tenant
    }

    /// Fails once the token has ended, or has another role.
    pub(super) fn check(&mut self) -> Result<(), Problem> {
        if Instant::now() >= self.due {
            if self.api.who(&self.headers).ok().as_ref() != Some(&self.grant) {
                return Err(Problem::of("unauthorised", "the token has expired, or was revoked or changed").at("Authorization"));
            }
            self.due = Instant::now() + RECHECK;
        }
        Ok(())
    }
}
