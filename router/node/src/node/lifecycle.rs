//! Refuses the customers and agents of suspended and deleted tenants before anything is logged.
//!
//! A suspended tenant still takes what only ends or reports on work in progress, so that no call or claim is left hanging.

use super::{Cells, NodeHandle};
use std::sync::Arc;
use tidegate_model::TenantId;
use tidegate_model::input::{InboundAct, SeatAct};
use tidegate_model::port::PortError;

/// Whether a tenant is served. It runs for every input, so it must not wait for a disk.
pub(super) type CheckActive = Arc<dyn Fn(TenantId) -> Result<(), PortError> + Send + Sync>;

/// Tells all cells how to find out whether a tenant is served. The first one given stays.
pub fn refuse_inactive_with(cells: &Cells, check: impl Fn(TenantId) -> Result<(), PortError> + Send + Sync + 'static) {
    let check: CheckActive = Arc::new(check);
    cells.all().iter().for_each(|part| drop(part.inner.check_active.set(Arc::clone(&check))));
}

/// Has a tenant's open connections at this node check whether it is still served.
pub fn recheck_connections(cells: &Cells, tenant: TenantId) {
    cells.all().iter().for_each(|part| part.live().recheck_connections(tenant));
}

impl NodeHandle {
    pub(super) fn check_lifecycle(&self, tenant: TenantId) -> Result<(), PortError> {
        self.inner.check_active.get().map_or(Ok(()), |check| check(tenant))
    }

    pub(super) fn check_inbound_allowed(&self, tenant: TenantId, act: &InboundAct<'_>) -> Result<(), PortError> {
        let winds_down = match act {
            InboundAct::Call(call) => !call.event.starts(),
            InboundAct::Leave | InboundAct::Recording { .. } | InboundAct::Undelivered { .. } | InboundAct::Flag { .. } => true,
            _ => false,
        };
        self.check_unless_winding_down(tenant, winds_down)
    }

    pub(super) fn check_command_allowed(&self, tenant: TenantId, act: &SeatAct<'_>) -> Result<(), PortError> {
        // An AI agent signs in once, and would stop getting offers if it missed some. People are refused where they authenticate.
        let winds_down = matches!(
            act,
            SeatAct::SignIn
                | SeatAct::Ready
                | SeatAct::LinkUp
                | SeatAct::SignOut
                | SeatAct::Pause { .. }
                | SeatAct::LinkDown
                | SeatAct::LeaseEnd
                | SeatAct::Accept { .. }
                | SeatAct::Decline { .. }
                | SeatAct::End { .. }
                | SeatAct::Close { .. }
                | SeatAct::WrapUp { .. }
                | SeatAct::HandOver { .. }
        );
        self.check_unless_winding_down(tenant, winds_down)
    }

    fn check_unless_winding_down(&self, tenant: TenantId, winds_down: bool) -> Result<(), PortError> {
        match self.check_lifecycle(tenant) {
            Err(PortError::Suspended) if winds_down => Ok(()),
            checked => checked,
        }
    }
}
