//! The last hour minute by minute, so that the live pages have trends as soon as they open.

use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use tidegate_history::{Levels, levels_at};
use tidegate_http::Problem;
use tidegate_model::Timestamp;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const MINUTE_MS: u64 = 60_000;
const MINUTES: u64 = 60;

/// The last hour.
#[derive(Serialize, ToSchema)]
struct RecentLevels {
    /// One for each whole minute, oldest first.
    samples: Vec<RecentSample>,
    /// False while the history is behind the node.
    current: bool,
}

/// All queues at one time. Tickets are not counted.
#[derive(Serialize, ToSchema)]
struct RecentSample {
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
    /// Contacts that waited for an agent.
    waiting: u64,
    /// How long the first of them had waited; null if nobody did.
    longest_wait_ms: Option<u64>,
    /// Contacts that an agent had, without pending ones.
    in_service: u64,
    /// Agents who were ready and had no contact.
    agents_ready: u64,
}

pub(super) fn operation() -> Op {
    get("/v1/tenants/{tenant}/reports/recent", recent)
        .named("history", "reportRecent", "Report waiting contacts and ready agents for each minute of the last hour")
        .needs(Permission::ReadFigures)
        .answers::<RecentLevels>(200, "The samples.")
        .problems(&["unknown-parameter", "history-unavailable", "busy", "closed"])
}

async fn recent(Path(tenant): Path<String>, asked: Asked) -> Result<Json<RecentLevels>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let last = asked.api.node(tenant).cell().log_time().0 / MINUTE_MS;
    let times: Vec<_> = (last.saturating_sub(MINUTES)..=last).map(|minute| Timestamp(minute * MINUTE_MS)).collect();
    let read = asked.api.read_history(tenant, move |history| {
        let current = history.catch_up();
        let sample = |(levels, at): (Levels, &Timestamp)| RecentSample {
            at_ms: at.0,
            waiting: levels.waiting,
            longest_wait_ms: levels.longest_wait.map(|wait| wait.0),
            in_service: levels.in_service,
            agents_ready: levels.agents_ready,
        };
        Ok(RecentLevels { samples: levels_at(history, tenant, &times)?.into_iter().zip(&times).map(sample).collect(), current })
    });
    read.await.map(Json)
}
