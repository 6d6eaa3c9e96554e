//! Refuses blocked customers before anything is logged. The customer directory decides who is blocked.

use super::{Cells, NodeHandle};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_model::call::CallEvent;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::mail::Origin;
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::PortError;
use tidegate_model::task::TaskAction;
use tidegate_model::{ConversationId, CustomerId, ReasonName, TenantId};

/// What a blocked customer's input is answered with.
pub(super) const BLOCKED: Outcome = Outcome::Refused(Refusal::Rule(ReasonName::of("blocked")));

/// Whether a conversation or its customer is blocked. It runs for every inbound message, so it must not wait for a disk.
/// It fails if the blocks cannot be read.
pub(super) type Blocklist = Arc<dyn Fn(TenantId, ConversationId, CustomerId) -> Result<bool, PortError> + Send + Sync>;

/// Gives all cells their blocklist, and counts its refusals. The first one given stays.
pub fn block_with(
    cells: &Cells,
    is_blocked: impl Fn(TenantId, ConversationId, CustomerId) -> Result<bool, PortError> + Send + Sync + 'static,
) {
    let refused = Arc::new(AtomicU64::new(0));
    let (counter, help) = (Arc::clone(&refused), "Messages, calls and contacts that were refused because the customer is blocked");
    cells.first().gauges().export("tidegate_blocked_total", help, move || counter.load(Ordering::Relaxed));
    let list: Blocklist = Arc::new(move |tenant, conversation, customer| {
        let is_blocked = is_blocked(tenant, conversation, customer)?;
        if is_blocked {
            refused.fetch_add(1, Ordering::Relaxed);
        }
        Ok(is_blocked)
    });
    cells.all().iter().for_each(|part| drop(part.inner.blocklist.set(Arc::clone(&list))));
}

/// Whether any of these customers is blocked.
///
/// # Errors
/// The blocks cannot be read.
pub fn is_any_blocked(
    node: &NodeHandle,
    tenant: TenantId,
    mut customers: impl Iterator<Item = CustomerId>,
) -> Result<bool, PortError> {
    customers.try_fold(false, |found, customer| Ok(found || node.blocks(tenant, ConversationId::NONE, customer)?))
}

/// Whether an input is a customer's attempt to reach somebody. Leaving, receipts and an agent's own calls and mail are not.
fn reaches_out(act: &InboundAct<'_>) -> bool {
    match act {
        InboundAct::Begin { .. }
        | InboundAct::RequestAgent { .. }
        | InboundAct::Message { .. }
        | InboundAct::LateMessage { .. }
        | InboundAct::Reply { .. }
        | InboundAct::File { .. } => true,
        InboundAct::Mail { origin, .. } => matches!(origin, Origin::Person | Origin::Program),
        InboundAct::Task(task) => matches!(task.action, TaskAction::Create { .. }),
        InboundAct::Call(call) => call.event == CallEvent::Started && call.seat.is_none(),
        _ => false,
    }
}

impl NodeHandle {
    pub(super) fn blocks(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> Result<bool, PortError> {
        self.inner.blocklist.get().map_or(Ok(false), |is_blocked| is_blocked(tenant, conversation, customer))
    }

    pub(super) fn blocks_input(&self, tenant: TenantId, inbound: &Inbound<'_>) -> Result<bool, PortError> {
        Ok(reaches_out(&inbound.act) && self.blocks(tenant, inbound.conversation, inbound.customer)?)
    }
}
