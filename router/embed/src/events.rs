//! [`Events`]: what a durable router decides, read from this node's replica.

use crate::{Error, Event, PortError, Router, TENANT};
use std::collections::VecDeque;
use std::time::Duration;
use tidegate_core::embed::Translator;
use tidegate_node::actors::Outputs;
use tokio::sync::broadcast::Receiver;
use tokio::time::timeout;

/// How often a reader without events looks whether the router was closed.
const LOOK_FOR_END: Duration = Duration::from_millis(250);

/// A router's events in order. Get them from [`Router::events`].
///
/// They are not stored. After a restart the open offers are reported again, and [`Router::read`] shows the rest. An offer's `expires`
/// is the time since the Unix epoch. Every node of a cluster gets every event, so let only one act on each, or expect refusals.
pub struct Events {
    router: Router,
    outputs: Receiver<Outputs>,
    translator: Translator,
    unread: VecDeque<Event>,
    has_lagged: bool,
}

impl Events {
    pub(crate) async fn start(router: Router) -> Result<Self, Error> {
        // First, so that nothing falls between the open offers and the outputs.
        let outputs = router.node().subscribe();
        let (translator, offers) = router.node().query(TENANT, Translator::starting_at).await?;
        Ok(Self { router, outputs, translator, unread: offers.into(), has_lagged: false })
    }

    /// Waits for the next event. Dropping the future loses nothing.
    ///
    /// # Errors
    /// [`Error::Lagged`], after which you can go on; or the router was closed.
    pub async fn next(&mut self) -> Result<Event, Error> {
        if self.has_lagged {
            *self = Self::start(self.router.clone()).await?;
        }
        loop {
            if let Some(event) = self.unread.pop_front() {
                return Ok(event);
            }
            match timeout(LOOK_FOR_END, self.outputs.recv()).await {
                Ok(Ok((_, outputs))) => self.unread.extend(outputs.iter().filter_map(|output| self.translator.translate(output))),
                Ok(Err(_)) => {
                    self.has_lagged = true;
                    return Err(Error::Lagged);
                }
                Err(_) if self.router.node().is_draining() => return Err(PortError::Closed.into()),
                Err(_) => {}
            }
        }
    }
}
