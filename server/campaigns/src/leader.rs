//! [`Calls`]: how any data node has the leader, which has the campaigns, run one of their internal routes.

use super::error::{Error, ErrorKind, Result, text};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Leader, Request, Resend};
use tidegate_model::TenantId;
use tokio::time::{Instant, sleep};

/// How long a call is repeated while the leader is busy.
const PATIENCE: Duration = Duration::from_secs(8);
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub(crate) struct Calls(pub(crate) Arc<Leader>);

impl Calls {
    /// The route may run more than once.
    pub(crate) async fn call<R: DeserializeOwned>(&self, tenant: TenantId, name: &str, body: &impl Serialize) -> Result<R> {
        self.call_with(tenant, name, &[], body).await
    }

    /// The same, with query parameters.
    pub(crate) async fn call_with<R: DeserializeOwned>(
        &self,
        tenant: TenantId,
        name: &str,
        query: &[(&str, &str)],
        body: &impl Serialize,
    ) -> Result<R> {
        let mut request = Request::new(name, tenant, serde_json::to_vec(body).map_err(Error::internal)?);
        request.query = query.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let began = Instant::now();
        loop {
            let problem = match self.0.call(request.clone(), Resend::OnFailure).await {
                Ok(reply) => return serde_json::from_slice(&reply.body).map_err(Error::internal),
                Err(problem) => problem,
            };
            let kind = match problem.status.as_u16() {
                404 => ErrorKind::NotFound,
                503 => ErrorKind::Busy,
                500 => ErrorKind::Internal,
                _ => ErrorKind::Refused,
            };
            if kind != ErrorKind::Busy || began.elapsed() > PATIENCE {
                return Err(Error::new(kind, text(&*problem.detail, &*problem.detail)));
            }
            sleep(PAUSE).await;
        }
    }
}
