//! A reload of the configuration while the node serves: read, checked and compared as a whole, then done; or refused as a whole.
//!
//! A file with a fault, or one that wants what only a restart can do, changes nothing, and the log says
//! every reason. An item that conflicts with a change made over the API is left out and named. It refuses to know where settings
//! stand.

use super::Server;
use super::apply::{Applied, FromFile};
use super::provision::local_ai;
use crate::channels::Registry;
use crate::config::{self, Change, Checked, Environment};
use crate::resources::Declared;
use anyhow::{Context, anyhow};
use futures_util::future::BoxFuture;
use std::path::PathBuf;
use tidegate_router::audit::Actor;
use tidegate_router::auth::Role;
use tidegate_router::http::workplace::declared::replace_sign_in;

/// Why a reload did not go through.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReloadError {
    /// A fault, or something that needs a restart. Nothing has changed.
    #[error("{0:#}")]
    Refused(anyhow::Error),
    /// The node could not take an entry (its log failed, it drains). What came before it is in force.
    #[error("{0:#}")]
    Halfway(anyhow::Error),
}

/// What a running node was configured with, and how to read it again.
pub(super) struct Reloader {
    /// The file.
    pub path: PathBuf,
    /// The environment of the start: it cannot change.
    pub environment: Environment,
    /// The configuration in force.
    pub current: Checked,
    /// Tokens that no configuration names: drawn at the start.
    pub drawn: Vec<(String, Role, String)>,
    pub registry: Registry,
    pub set_log_level: Option<SetLogLevel>,
}

pub(super) type SetLogLevel = Box<dyn Fn(&str) + Send + Sync>;

impl Server {
    /// Reads the configuration file again and applies it; says what was done.
    ///
    /// # Errors
    /// [`ReloadError`].
    pub async fn reload(&self) -> Result<String, ReloadError> {
        self.reload_boxed().await
    }

    #[inline(never)]
    fn reload_boxed(&self) -> BoxFuture<'_, Result<String, ReloadError>> {
        Box::pin(self.reload_inner())
    }

    async fn reload_inner(&self) -> Result<String, ReloadError> {
        let no_file = || ReloadError::Refused(anyhow!("no configuration file was given"));
        self.reloader.as_ref().ok_or_else(no_file)?.lock().await.reload(self).await
    }
}

impl Reloader {
    async fn reload(&mut self, server: &Server) -> Result<String, ReloadError> {
        // Recorded like any administrative act: asked for before it is done, and how it ended.
        let audit = server.audit.clone();
        let asked = tokio::task::spawn_blocking(move || audit.asked("config.reload", Actor::node(), None, &[])).await;
        let unrecorded = || anyhow!("the audit log cannot be written, so nothing was reloaded");
        let asked =
            asked.map_err(|_| unrecorded()).and_then(|asked| asked.with_context(unrecorded)).map_err(ReloadError::Refused)?;
        let done = self.planned(server).await;
        let (outcome, what) = match &done {
            Ok(what) => ("done", what.clone()),
            Err(ReloadError::Refused(_)) => ("refused", String::new()),
            Err(ReloadError::Halfway(_)) => ("failed", String::new()),
        };
        let recorded = tokio::task::spawn_blocking(move || asked.outcome(outcome, &[("changed", what)])).await;
        if !matches!(recorded, Ok(Ok(()))) {
            tracing::error!("audit write failed; only the reload request is logged, not its outcome");
        }
        done
    }

    async fn planned(&mut self, server: &Server) -> Result<String, ReloadError> {
        let (next, change) = self.plan().await.map_err(ReloadError::Refused)?;
        let mut conflicts = server.resources.conflicts(&Declared::of(&next));
        conflicts.extend(server.resources.reused_numbers(&self.current.tenants, &next.tenants).await);
        if !conflicts.is_empty() {
            return Err(ReloadError::Refused(anyhow!(conflicts.join("\n"))));
        }
        if let Some((shards, cluster)) = server.shards.as_ref().zip(next.cluster.as_ref()) {
            shards.check_reload(&cluster.layout).map_err(ReloadError::Refused)?;
        }
        let mut others = crate::listener::reload(&server.admission, &next.http).await.map_err(ReloadError::Refused)?;
        if let Some((link, cluster)) = server.wire.as_ref().zip(next.cluster.as_ref()) {
            others.extend(link.reload(cluster, &change).await.map_err(ReloadError::Halfway)?);
        }
        self.apply(&change, &next, server).await.map_err(ReloadError::Halfway)?;
        let created = server.provisioner.declare(&next).await.map_err(ReloadError::Halfway)?;
        let ai = local_ai(self.current.ai.clone(), server.shards.as_deref().map(|shards| &**shards));
        tidegate_ai_agents::hand_over_removed(&server.cells, &ai, &next.ai).await;
        let mut applied = server.apply(FromFile::of(&next)).await;
        let (resources, failures) = server.resources.declare(Declared::of(&next)).await;
        server.closer.follow(&next.tenants).await;
        applied.failures.extend(failures);
        let counts = [(created, "new tenants"), (resources, "resources")].into_iter().filter(|(count, _)| *count > 0);
        others.extend(counts.map(|(count, what)| format!("{count} {what}")));
        next.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
        self.current = next;
        let done = said(others, &change, &applied);
        if applied.failures.is_empty() {
            return Ok(done);
        }
        let failures = applied.failures.join("\n");
        Err(ReloadError::Halfway(anyhow!("{failures}\nreload again to retry; of the rest: {done}")))
    }

    async fn plan(&self) -> anyhow::Result<(Checked, Change)> {
        let (path, environment, registry) = (self.path.clone(), self.environment.clone(), self.registry.clone());
        let read = tokio::task::spawn_blocking(move || config::read_for(&path, &environment, &registry));
        let next = read.await.context("the configuration could not be read")??;
        let change = config::change(&self.current, &next).map_err(|reasons| anyhow!(reasons.join("\n")))?;
        Ok((next, change))
    }

    async fn apply(&self, change: &Change, next: &Checked, server: &Server) -> anyhow::Result<()> {
        if change.tokens {
            let tokens: Vec<_> = next.tokens.iter().chain(&self.drawn).cloned().collect();
            server.api.replace_admins(super::table(&tokens)?);
        }
        // Whether or not they changed: a reload that broke off may have left others in force.
        replace_sign_in(&server.api, next.sign_in, next.oidc.as_ref().map(|oidc| oidc.config.map.clone()));
        server.sockets.set_desk_origins(&next.desk.origins);
        if let Some((level, set)) = change.level.as_ref().zip(self.set_log_level.as_ref()) {
            set(level);
        }
        if let Some((membership, shards)) = change.nodes.as_ref().zip(server.shards.as_ref()) {
            shards.list_again(membership);
            if change.has_other_nodes {
                crate::cluster::list(membership, &server.cells);
            }
        }
        Ok(())
    }
}

fn said(others: Vec<String>, change: &Change, applied: &Applied) -> String {
    let parts = [
        change.egress.then(|| "the addresses that resources may reach".to_owned()),
        change.tokens.then(|| "administration tokens".to_owned()),
        change.sign_in.then(|| "sign-in".to_owned()),
        change.desk_origins.then(|| "the origins of desks".to_owned()),
        change.nodes.as_ref().filter(|_| change.has_other_nodes).map(|all| format!("the list of {} nodes", all.layout.nodes.len())),
        change.level.as_ref().map(|level| format!("log level {level:?}")),
    ];
    let done = applied.changes().into_iter().chain(parts.into_iter().flatten()).chain(others).collect::<Vec<_>>().join(", ");
    match (done.is_empty(), applied.conflicts.join("\n")) {
        (true, conflicts) if conflicts.is_empty() => "nothing has changed".to_owned(),
        (false, conflicts) if conflicts.is_empty() => done,
        (true, conflicts) => format!("nothing was applied\n{conflicts}"),
        (false, conflicts) => format!("{done}\n{conflicts}"),
    }
}
