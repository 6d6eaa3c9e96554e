//! Tells a channel of each message that an agent sends, so that one which cannot carry it can mark it as undelivered.

use super::{Cells, NodeHandle};
use std::sync::Arc;
use tidegate_model::input::{SeatAct, SeatInput};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ClaimId, SeatId, TenantId};

/// Is given the agent's claim and the number of the message. The agent is answered when it resolves.
pub(super) type OnSent = Arc<dyn Fn(TenantId, SeatId, ClaimId, u32) -> BoxFuture<()> + Send + Sync>;

/// Has all cells tell `sent` of the messages that agents send through this node. The first one given stays.
pub fn report_sent_to(cells: &Cells, sent: impl Fn(TenantId, SeatId, ClaimId, u32) -> BoxFuture<()> + Send + Sync + 'static) {
    let sent: OnSent = Arc::new(sent);
    cells.all().iter().for_each(|part| drop(part.inner.on_sent.set(Arc::clone(&sent))));
}

impl NodeHandle {
    pub(super) fn report_sent(
        &self,
        tenant: TenantId,
        input: &SeatInput<'_>,
        taken: BoxFuture<Result<Outcome, PortError>>,
    ) -> BoxFuture<Result<Outcome, PortError>> {
        let (SeatAct::Send { claim, .. } | SeatAct::SendFile { claim, .. }, Some(sent)) = (input.act, self.inner.on_sent.get())
        else {
            return taken;
        };
        let (seat, sent) = (input.seat, Arc::clone(sent));
        Box::pin(async move {
            let outcome = taken.await?;
            if let Outcome::Done { n, .. } = outcome {
                sent(tenant, seat, claim, n).await;
            }
            Ok(outcome)
        })
    }
}
