//! A short text that a node shows to every peer that asks, even before it runs any service.

use crate::node::NodeWire;
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, WireError};
use tidegate_model::{CellId, NodeId};

/// Stands in a request in place of a service's number. No service has it.
pub(crate) const NOTICE: u8 = 0;

struct Notice(Vec<u8>);

impl Service for Notice {
    fn serve(&self, _: NodeId, _: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        Box::pin(std::future::ready(Ok(self.0.clone())))
    }
}

/// Replaces this node's notice.
pub fn publish_notice(wire: &NodeWire, notice: Vec<u8>) {
    *wire.core().notice.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(Notice(notice)));
}

/// A peer's notice.
///
/// # Errors
/// As any request. [`Refused::Unknown`] means that the peer has none, as is the case with earlier releases.
pub async fn read_notice(wire: &NodeWire, peer: NodeId, deadline: Duration) -> Result<Vec<u8>, WireError> {
    crate::streams::current(wire.core(), peer)?.ask_service(NOTICE, CellId::NONE, Vec::new(), deadline).await
}
