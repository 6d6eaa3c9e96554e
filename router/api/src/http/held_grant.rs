//! The grant of a response that stays open, which ends when its token does.

use super::Api;
use super::request::Asked;
use axum::http::HeaderMap;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_store::auth::AdminGrant;
use tokio::time::Instant;

/// How long a check holds.
const RECHECK: Duration = Duration::from_secs(1);

/// See the module head.
pub(super) struct HeldGrant {
    pub api: Api,
    headers: HeaderMap,
    grant: AdminGrant,
    /// The tenant that the response is about.
    subject: Option<TenantId>,
    /// When it must be checked again.
    pub due: Instant,
}

impl HeldGrant {
    pub(super) fn of(asked: Asked) -> Result<Self, Problem> {
        let grant = asked.api.grant(&asked.headers, asked.need)?;
        Ok(Self { api: asked.api, headers: asked.headers, grant, subject: None, due: Instant::now() + RECHECK })
    }

    /// It also ends when this tenant is deleted.
    pub(super) fn at(self, tenant: TenantId) -> Self {
        Self { subject: Some(tenant), ..self }
    }

    pub(super) fn tenant(&self) -> Option<TenantId> {
        self.grant.tenant
    }

    /// Fails once the token has ended, or has another role, or its tenant is no longer active or in this shard.
    pub(super) fn check(&mut self) -> Result<(), Problem> {
        if Instant::now() >= self.due {
            self.subject.map_or(Ok(()), |tenant| self.api.check_not_deleted(tenant))?;
            self.grant.tenant.map_or(Ok(()), |tenant| self.api.check_active(tenant))?;
            self.subject.or(self.grant.tenant).map_or(Ok(()), |tenant| self.api.check_not_elsewhere(tenant))?;
            if self.api.who(&self.headers).ok().as_ref() != Some(&self.grant) {
                return Err(Problem::of("unauthorised", "the token has expired, or was revoked or changed").at("Authorization"));
            }
            self.due = Instant::now() + RECHECK;
        }
        Ok(())
    }
}
