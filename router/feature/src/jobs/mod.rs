//! Background work. A [`Job`] says what to do and where, a [`JobRunner`] keeps it running, and the node's [`JobMonitor`] reports on it.

mod monitor;
mod runner;
#[cfg(test)]
mod tests;

pub use monitor::{JobMonitor, JobStatus};
pub use runner::JobRunner;

use std::fmt::Display;
use tidegate_cluster::Cluster;
use tidegate_model::port::BoxFuture;

/// Work that starts again after a panic or an error, until it returns or its runner stops.
///
/// It may be dropped at any `await`, and each attempt begins at the top. So it must find its pending work in stored or shared state.
#[must_use]
pub struct Job {
    id: JobId,
    place: Place,
    attempt: Box<dyn Fn() -> BoxFuture<Result<(), String>> + Send + Sync>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct JobId {
    name: &'static str,
    instance: Option<String>,
}

enum Place {
    EachNode,
    Leader(Box<dyn Leadership>),
}

/// Resolves when a leader's term ends.
struct TermEnd(BoxFuture<()>);

trait Leadership: Send + Sync {
    /// Waits until this node leads.
    fn term(&self) -> BoxFuture<TermEnd>;
}

impl Leadership for Cluster {
    fn term(&self) -> BoxFuture<TermEnd> {
        let cluster = self.clone();
        Box::pin(async move {
            let term = cluster.reign_after(None).await;
            TermEnd(Box::pin(async move { _ = cluster.reign_after(term).await }))
        })
    }
}

impl Job {
    /// A job for each node. Every attempt calls `run` with a clone of `state`.
    pub fn new<S, F>(name: &'static str, state: S, run: fn(S) -> F) -> Self
    where
        S: Clone + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        Self::with_outcome(name, state, run, Ok)
    }

    /// As [`Self::new`], for work that can return an error. The error is logged, so it must not hold personal data.
    pub fn fallible<S, F, E>(name: &'static str, state: S, run: fn(S) -> F) -> Self
    where
        S: Clone + Send + Sync + 'static,
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Display + 'static,
    {
        Self::with_outcome(name, state, run, |result| result.map_err(|error| format!("{error:#}")))
    }

    fn with_outcome<S, F>(name: &'static str, state: S, run: fn(S) -> F, outcome: fn(F::Output) -> Result<(), String>) -> Self
    where
        S: Clone + Send + Sync + 'static,
        F: Future + Send + 'static,
    {
        let attempt = move || -> BoxFuture<_> {
            let state = state.clone();
            Box::pin(async move { outcome(run(state).await) })
        };
        Self { id: JobId { name, instance: None }, place: Place::EachNode, attempt: Box::new(attempt) }
    }

    /// Makes it one of several with its name, such as one for each tenant. Each fails and restarts alone.
    pub fn instance(mut self, instance: impl Display) -> Self {
        self.id.instance = Some(instance.to_string());
        self
    }

    /// Runs it only while this node leads the cell, from the top in each term. A node without a cluster always leads.
    pub fn on_leader(mut self, cell: Option<&Cluster>) -> Self {
        self.place = cell.map_or(Place::EachNode, |cell| Place::Leader(Box::new(cell.clone())));
        self
    }
}

/// Does a job's blocking work on another thread.
///
/// # Panics
/// If the work does, so that the job restarts.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
        Ok(result) => result,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The runtime is shutting down, and drops the caller next.
        Err(Err(_)) => std::future::pending().await,
    }
}
