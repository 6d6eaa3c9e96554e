//! Refuses the customers and agents of suspended and deleted tenants before anything is logged.
//!
//! A suspended tenant still takes what finishes work in progress, and whatever a call in progress needs. This module cannot tell who
//! gives an input, so the channels and the API also refuse people where they come in.

use super::{Cells, NodeHandle};
use std::sync::Arc;
use tidegate_core::Tenant;
use tidegate_model::campaign::AttemptAct;
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{ClaimId, ConversationId, Millis, SeatId, TenantId, codec};

/// How long an AI agent waits before it tries a chat's command again.
const CHATS_WAIT: Millis = Millis(1_000);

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

    /// Refuses what a suspended tenant takes only for a call in progress, or not at all.
    pub(super) fn check_inbound_allowed(&self, tenant: TenantId, act: &InboundAct<'_>) -> Result<(), PortError> {
        let winds_down = match act {
            InboundAct::Call(call) => !call.event.starts(),
            InboundAct::Task(Task { action: TaskAction::Attempt(step), .. }) => {
                !matches!(AttemptAct::of(*step), AttemptAct::Begin { .. } | AttemptAct::Dial { .. })
            }
            InboundAct::Leave
            | InboundAct::EndChat
            | InboundAct::Fail
            | InboundAct::Recording { .. }
            | InboundAct::Undelivered { .. } => true,
            // These follow a message that was acknowledged, or a reply that was sent. Nobody would give them again.
            InboundAct::File { .. }
            | InboundAct::Prove { .. }
            | InboundAct::Annotate { .. }
            | InboundAct::Explain { .. }
            | InboundAct::Flag { .. }
            | InboundAct::CallBack { .. } => true,
            _ => false,
        };
        self.check_unless_winding_down(tenant, winds_down)
    }

    /// The same for an agent's command.
    pub(super) fn check_command_allowed(&self, tenant: TenantId, act: &SeatAct<'_>) -> Result<(), PortError> {
        // An AI agent signs in once, and would stop getting offers if it missed some.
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
                | SeatAct::HandOverAs { .. }
                | SeatAct::HandOverWithMessage { .. }
                | SeatAct::CallbackMissed { .. }
                | SeatAct::CallbackDeclined { .. }
        );
        self.check_unless_winding_down(tenant, winds_down)
    }

    fn check_unless_winding_down(&self, tenant: TenantId, winds_down: bool) -> Result<(), PortError> {
        match self.check_lifecycle(tenant) {
            Err(PortError::Suspended) if winds_down => Ok(()),
            checked => checked,
        }
    }

    /// Takes a suspended tenant's input if a call in progress needs it.
    pub(super) fn submit_for_call(&self, tenant: TenantId, input: &Input<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let Some(subject) = Subject::of(input) else { return Box::pin(std::future::ready(Err(PortError::Suspended))) };
        let (node, mut entry) = (self.clone(), Vec::new());
        codec::encode(&mut entry, tenant, input);
        Box::pin(async move {
            node.query(tenant, move |machine| subject.check(machine)).await??;
            let taken = match codec::decode(&entry).map(|entry| entry.input) {
                Ok(Input::Inbound(inbound)) => node.accept_allowed(tenant, inbound),
                Ok(Input::Seat(input)) => node.command_allowed(tenant, input),
                _ => return Err(PortError::Suspended),
            };
            taken.await
        })
    }
}

/// What an input that a call may need is about.
#[derive(Clone, Copy)]
enum Subject {
    Conversation(ConversationId),
    Claim(SeatId, ClaimId),
}

impl Subject {
    fn of(input: &Input<'_>) -> Option<Self> {
        match *input {
            Input::Inbound(Inbound { conversation, act: InboundAct::Begin { .. } | InboundAct::RequestAgent { .. }, .. })
            | Input::Seat(SeatInput { act: SeatAct::Assign { conversation }, .. }) => Some(Self::Conversation(conversation)),
            Input::Seat(SeatInput {
                seat,
                act:
                    SeatAct::Send { claim, .. }
                    | SeatAct::SendFile { claim, .. }
                    | SeatAct::Whisper { claim, .. }
                    | SeatAct::Transfer { claim, .. }
                    | SeatAct::Invite { claim, .. }
                    | SeatAct::Order { claim, .. }
                    | SeatAct::TimeOut { claim },
                ..
            }) => Some(Self::Claim(seat, claim)),
            _ => None,
        }
    }

    fn check(self, machine: &Tenant) -> Result<(), PortError> {
        let conversation = match self {
            Self::Conversation(conversation) => Some(conversation),
            Self::Claim(seat, claim) => {
                let claims = machine.seat_snapshot(seat).map(|desk| desk.claims).unwrap_or_default();
                claims.iter().find(|open| open.claim == claim).map(|open| open.conversation)
            }
        };
        match self {
            _ if conversation.is_some_and(|conversation| has_call(machine, conversation)) => Ok(()),
            // An AI agent stops at its first refusal. While callers may need it, its chats wait instead.
            Self::Claim(seat, _) if machine.is_ai(seat) && machine.calls().iter().any(|view| view.node.is_some()) => {
                Err(PortError::Busy { retry_after: CHATS_WAIT })
            }
            _ => Err(PortError::Suspended),
        }
    }
}

fn has_call(machine: &Tenant, conversation: ConversationId) -> bool {
    machine.call(conversation).is_some_and(|view| view.node.is_some())
}

/// Whether an agent is in a call in progress, or is offered one.
pub(super) fn is_in_call(machine: &Tenant, seat: SeatId) -> bool {
    machine.seat_snapshot(seat).is_some_and(|desk| {
        let claims = desk.claims.iter().filter(|claim| claim.wrap_up_until.is_none()).map(|claim| claim.conversation);
        claims.chain(desk.offers.iter().map(|offer| offer.conversation)).any(|conversation| has_call(machine, conversation))
    })
}
