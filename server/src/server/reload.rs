//! A reload of the configuration while the node serves: read, checked and compared as a whole, then done; or refused as a whole.
//!
//! Asked for by SIGHUP. A file with a fault, or one that wants what only a restart can do, changes nothing, and the log says
//! every reason. An item that conflicts with a change made over the API is left out and named. It refuses to know where settings
//! stand.

use crate::config::{self, Change, Checked, Environment};
use crate::floor::{Applied, Floor, FromFile};
use crate::logs::Logs;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::path::PathBuf;
use tidegate_router::audit::Actor;
use tidegate_router::auth::Role;

/// Why a reload did not go through.
#[derive(Debug, thiserror::Error)]
pub enum ReloadError {
    /// A fault, or something that needs a restart. Nothing has changed.
    #[error("{0:#}")]
    Refused(anyhow::Error),
    /// The node could not take an entry (its log failed, it drains). What came before it is in force.
    #[error("{0:#}")]
    Halfway(anyhow::Error),
}

/// What a running node was configured with, and how to read it again.
pub struct Reloader {
    /// The file.
    pub path: PathBuf,
    /// The environment of the start: it cannot change.
    pub environment: Environment,
    /// The configuration in force.
    pub current: Checked,
    /// Tokens that no configuration names: drawn at the start.
    pub drawn: Vec<(String, Role, String)>,
}

impl Reloader {
    /// Reads the configuration again and brings it into force; says what was done.
    ///
    /// # Errors
    /// [`ReloadError`].
    pub async fn reload(&mut self, floor: &Floor, logs: &Logs) -> Result<String, ReloadError> {
        // Recorded like any administrative act: asked for before it is done, and how it ended.
        let audit = floor.audit.clone();
        let asked = tokio::task::spawn_blocking(move || audit.asked("config.reload", Actor::node(), None, &[])).await;
        let unrecorded = || anyhow!("the audit log cannot be written, so nothing was reloaded");
        let asked =
            asked.map_err(|_| unrecorded()).and_then(|asked| asked.with_context(unrecorded)).map_err(ReloadError::Refused)?;
        let done = self.planned(floor, logs).await;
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

    async fn planned(&mut self, floor: &Floor, logs: &Logs) -> Result<String, ReloadError> {
        let (next, change) = self.plan().await.map_err(ReloadError::Refused)?;
        self.apply(&change, &next, floor, logs).await.map_err(ReloadError::Halfway)?;
        let applied = floor.apply(FromFile::of(&next)).await;
        next.warnings(Lang::En).iter().for_each(|warning| tracing::warn!("{warning}"));
        self.current = next;
        let done = said(&change, &applied);
        if applied.failures.is_empty() {
            return Ok(done);
        }
        let failures = applied.failures.join("\n");
        Err(ReloadError::Halfway(anyhow!("{failures}\nreload again to retry; of the rest: {done}")))
    }

    async fn plan(&self) -> anyhow::Result<(Checked, Change)> {
        let (path, environment) = (self.path.clone(), self.environment.clone());
        let read = tokio::task::spawn_blocking(move || config::read_with(&path, &environment));
        let next = read.await.context("the configuration could not be read")??;
        let change = config::change(&self.current, &next).map_err(|reasons| anyhow!(reasons.join("\n")))?;
        Ok((next, change))
    }

    async fn apply(&self, change: &Change, next: &Checked, floor: &Floor, logs: &Logs) -> anyhow::Result<()> {
        if change.tokens {
            let tokens: Vec<_> = next.tokens.iter().chain(&self.drawn).cloned().collect();
            floor.replace_admins(&tokens)?;
        }
        if let Some(level) = &change.level {
            logs.set(level)?;
        }
        if let Some(membership) = &change.nodes {
            floor.list(membership).await?;
        }
        if let Some(reviews) = &change.reviews {
            floor.review(reviews);
        }
        change.trusted.iter().for_each(|(tenant, seat, modes)| floor.trust(*tenant, *seat, modes.clone()));
        Ok(())
    }
}

fn said(change: &Change, applied: &Applied) -> String {
    let count = |n: usize, what: &str| (n > 0).then(|| format!("{n} {what}"));
    let parts = [
        change.allow.then(|| "the allow-lists of inboxes".to_owned()),
        count(change.trusted.len(), "AI agents' trust"),
        change.reviews.is_some().then(|| "the rules of reviews".to_owned()),
        change.tokens.then(|| "administration tokens".to_owned()),
        change.nodes.as_ref().map(|cluster| format!("the list of {} nodes", cluster.nodes.len())),
        change.level.as_ref().map(|level| format!("log level {level:?}")),
    ];
    let done = applied.changes().into_iter().chain(parts.into_iter().flatten()).collect::<Vec<_>>().join(", ");
    match (done.is_empty(), applied.conflicts.join("\n")) {
        (true, conflicts) if conflicts.is_empty() => "nothing has changed".to_owned(),
        (false, conflicts) if conflicts.is_empty() => done,
        (true, conflicts) => format!("nothing was applied\n{conflicts}"),
        (false, conflicts) => format!("{done}\n{conflicts}"),
    }
}
