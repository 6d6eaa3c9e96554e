//! Removes what only the server holds of deleted tenants: history rows, a standalone node's account notes, policy texts and
//! the files of features. The router removes the rest, and decides when. Also tells the node's other parts who is deleted.

use crate::data_dir;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use tidegate_feature::JobRunner;
use tidegate_history::History;
use tidegate_model::TenantId;
use tidegate_people::{Lifecycle, lifecycle_of};
use tidegate_router::documents::Documents;
use tidegate_router::files;
use tidegate_router::http::Api;
use tidegate_router::replicated::tenant_of_file;
use tidegate_services::Features;
use tokio::sync::watch;

/// Whether this node knows of a tenant's deletion.
pub(crate) fn is_deleted(documents: &Arc<Documents>) -> impl Fn(TenantId) -> bool + Send + Sync + use<> {
    let documents = Arc::clone(documents);
    move |tenant| matches!(lifecycle_of(&documents, tenant), Lifecycle::Deleting | Lifecycle::Deleted)
}

/// Also true for every tenant until the node has caught up, because it may have missed a deletion while it was down.
pub(crate) fn may_be_deleted(
    documents: &Arc<Documents>,
    caught_up: &watch::Receiver<bool>,
) -> impl Fn(TenantId) -> bool + Send + Sync + use<> {
    let (is_deleted, caught_up) = (is_deleted(documents), caught_up.clone());
    move |tenant| !*caught_up.borrow() || is_deleted(tenant)
}

/// Carries out suspensions and deletions on this node.
pub(crate) fn start(api: &Api, history: History, features: Arc<Features>, dir: &Path, jobs: &JobRunner) {
    let dir = dir.to_owned();
    tidegate_router::http::carry_out_deletions(
        api,
        Arc::new(move |tenants: &BTreeSet<TenantId>, policies: &BTreeSet<String>| {
            remove_files(&dir, tenants, policies)?;
            features.remove_tenants(tenants)?;
            Ok(tidegate_history::remove_tenants(&history, tenants.iter().copied())?)
        }),
        jobs,
    );
}

fn remove_files(dir: &Path, tenants: &BTreeSet<TenantId>, policies: &BTreeSet<String>) -> io::Result<()> {
    let remove = |path: &Path, is_unwanted: &dyn Fn(&str) -> bool| {
        if path.is_dir() { files::open(path)?.remove_where(is_unwanted) } else { Ok(()) }
    };
    remove(&dir.join("accounts"), &|name| tenant_of_file(name).is_some_and(|tenant| tenants.contains(&tenant)))?;
    for cell in data_dir::all(dir) {
        let is_unused = |name: &str| name.strip_suffix(".toml").is_some_and(|hash| policies.contains(hash));
        remove(&data_dir::of(dir, cell).join("policies"), &is_unused)?;
    }
    Ok(())
}
