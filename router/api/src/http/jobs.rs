//! Connects the API to a server's background jobs.

use super::{Api, RateLimits};
use std::sync::Arc;
use tidegate_feature::{Job, JobMonitor, JobRunner};
use tidegate_node::node::Cells;
use tidegate_people::RemoveFromServer;
use tidegate_store::auth::Admins;
use tokio::sync::Notify;
use utoipa::openapi::OpenApi;

/// As [`Api::beside`], with a server's background jobs in the status.
pub fn server_api(
    cells: Cells,
    admins: Admins,
    drain: Arc<Notify>,
    rates: RateLimits,
    others: fn() -> OpenApi,
    jobs: JobMonitor,
) -> Api {
    Api::with_jobs(cells, admins, drain, rates, Box::new(move || Some(others())), Some(jobs))
}

/// Starts the jobs that end the connections of suspended and deleted tenants, and remove the data of deleted ones.
pub fn carry_out_deletions(api: &Api, remove_from_server: RemoveFromServer, jobs: &JobRunner) {
    let Ok(changes) = api.people().watch_lifecycles() else { return };
    jobs.start(Job::new("tenant-suspension", (api.clone(), Arc::clone(&changes)), |(api, changes)| async move {
        changes.end_connections(api.people()).await;
    }));
    jobs.start(Job::new("tenant-deletion", (api.clone(), changes, remove_from_server), |(api, changes, remove)| async move {
        changes.remove_data(api.people(), remove).await;
    }));
}

/// Starts the job that tells signed-out agents of new work by e-mail.
pub fn notify_absent_agents(api: &Api, jobs: &JobRunner) {
    jobs.start(Job::new("absent-agents", api.clone(), super::workplace::absent_agents::run));
}
