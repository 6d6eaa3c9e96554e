//! [`Drain`] tells a service's connections that the node goes down or sheds its clients, and waits for them to end.

use crate::problem;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::port::{BoxFuture, PortError};
use tokio::sync::watch;

/// How long clients are asked to stay away when a server stops.
pub(crate) const RETRY_AFTER: Millis = Millis(1_000);

#[derive(Default)]
pub(crate) struct Drain {
    /// Set while clients are sent away.
    retry_after: watch::Sender<Option<Millis>>,
    /// Whether that is for good.
    is_final: AtomicBool,
}

impl Drain {
    /// How long clients should stay away; none while they are let in.
    pub(crate) fn retry_after(&self) -> Option<Millis> {
        *self.retry_after.borrow()
    }

    /// Refuses a request while clients are sent away.
    pub(crate) fn check(&self) -> Result<(), Problem> {
        self.retry_after().map_or(Ok(()), |after| Err(problem::of_port(&PortError::Closed).after(after)))
    }

    /// A drain waits until the receiver is dropped.
    pub(crate) fn subscribe(&self) -> watch::Receiver<Option<Millis>> {
        self.retry_after.subscribe()
    }

    /// Sends clients away for good, at once. The future resolves when the last one has gone.
    pub(crate) fn begin(&self, retry_after: Millis) -> BoxFuture<()> {
        self.is_final.store(true, Ordering::SeqCst);
        self.retry_after.send_replace(Some(retry_after));
        let sender = self.retry_after.clone();
        Box::pin(async move { sender.closed().await })
    }

    /// Sends clients away for a while, or with none lets them in again. It does nothing after [`Self::begin`].
    pub(crate) fn shed(&self, retry_after: Option<Millis>) {
        self.retry_after
            .send_if_modified(|now| !self.is_final.load(Ordering::SeqCst) && std::mem::replace(now, retry_after) != retry_after);
    }
}
