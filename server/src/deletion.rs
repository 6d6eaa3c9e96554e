//! Removes what only the server holds of deleted tenants: history rows, a standalone node's account notes, policy texts and
//! verdicts on drafts. The router removes the rest, and decides when.

use crate::ai::judged;
use crate::data_dir;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use tidegate_history::History;
use tidegate_model::TenantId;
use tidegate_router::files;
use tidegate_router::http::Api;
use tidegate_router::replicated::tenant_of_file;

/// Carries out suspensions and deletions on this node, until it is dropped.
pub(crate) fn run(api: Api, history: History, dir: &Path) -> impl Future<Output = ()> + Send + use<> {
    let dir = dir.to_owned();
    tidegate_router::internal::carry_out_deletions(
        api,
        Arc::new(move |tenants: &BTreeSet<TenantId>, policies: &BTreeSet<String>| {
            remove_files(&dir, tenants, policies)?;
            Ok(tidegate_history::internal::remove_tenants(&history, tenants.iter().copied())?)
        }),
    )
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
    judged::remove_tenants(dir, tenants)
}
