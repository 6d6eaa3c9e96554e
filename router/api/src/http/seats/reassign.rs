//! A supervisor's transfer of an AI agent's contact.
//!
//! In a queue that no person serves, a transfer that its target does not accept would only return to an AI agent. So the target
//! gets it at once, or the transfer is refused.

use crate::http::Api;
use tidegate_core::{OwnerRole, Tenant};
use tidegate_http::Problem;
use tidegate_model::ids::{CommandId, ConversationId, SeatId, TenantId};
use tidegate_model::input::{SeatAct, SeatInput, TransferTo};
use tidegate_model::name::{QueueName, SkillName};
use tidegate_model::output::Outcome;
use tidegate_model::port::SeatPort as _;

/// The assignment that must follow a transfer.
#[derive(Clone, Copy)]
pub(super) struct Assignment {
    conversation: ConversationId,
    to: SeatId,
}

/// The enabled agents who may serve a queue at its last step.
fn agents_of(machine: &Tenant, queue: QueueName) -> Vec<SeatId> {
    let queue = machine.policy().and_then(|policy| policy.queues.iter().find(|one| QueueName::of(&one.name) == queue));
    let Some(step) = queue.and_then(|queue| queue.steps.last()) else { return Vec::new() };
    let admitted = machine.agents().into_iter().filter(|agent| {
        step.admits(|skill, least| agent.skills.iter().any(|(own, level)| *own == SkillName::of(skill) && *level >= least))
    });
    admitted.map(|agent| agent.seat).filter(|seat| !machine.seat_access(*seat).disabled).collect()
}

/// Refuses a transfer that would strand its contact, or says what must follow it.
pub(super) async fn plan(api: &Api, tenant: TenantId, input: SeatInput<'_>) -> Result<Option<Assignment>, Problem> {
    let (from, SeatAct::Transfer { claim, to }) = (input.seat, input.act) else { return Ok(None) };
    let question = api.node(tenant).query(tenant, move |machine| {
        let claims = machine.seat_snapshot(from).filter(|_| machine.is_ai(from))?.claims;
        let conversation = claims.iter().find(|open| open.claim == claim)?.conversation;
        let queue = machine.conversation(conversation)?.contact?.queue;
        match to {
            TransferTo::Queue(queue) => {
                (agents_of(machine, queue) == [from]).then_some(Err("only this AI agent serves that queue; choose another"))
            }
            TransferTo::Seat(to) if to == from => Some(Err("this AI agent already has the contact")),
            TransferTo::Seat(to) if agents_of(machine, queue).iter().all(|seat| machine.is_ai(*seat)) => {
                Some(Ok(Assignment { conversation, to }))
            }
            TransferTo::Seat(_) => None,
        }
    });
    question.await.map_err(|error| Problem::of_port(&error))?.transpose().map_err(|why| Problem::of("unfit", why))
}

impl Assignment {
    /// Gives the transferred contact to its target. If they cannot take it after all, it returns to the AI agent.
    pub(super) async fn complete(self, api: &Api, tenant: TenantId, transfer: SeatInput<'_>) -> Result<(), Problem> {
        let (Self { conversation, to }, node, port) = (self, api.node(tenant), |error| Problem::of_port(&error));
        let first = transfer.command.0;
        let command = |step, seat, act| node.command(tenant, SeatInput { seat, command: CommandId(first ^ step), act });
        if matches!(command(1, to, SeatAct::Assign { conversation }).await.map_err(port)?, Outcome::Done { .. }) {
            return Ok(());
        }
        // A ready agent has been offered it in the meantime.
        let contact = node.query(tenant, move |machine| machine.conversation(conversation)?.contact).await.map_err(port)?;
        if let Some(contact) = contact.filter(|contact| contact.seat == to && contact.role == OwnerRole::Offered) {
            command(2, to, SeatAct::Accept { offer: contact.offer }).await.map_err(port)?;
        }
        // This is refused unless the contact still waits.
        match command(3, transfer.seat, SeatAct::Assign { conversation }).await.map_err(port)? {
            Outcome::Done { .. } => Err(Problem::of("unfit", "the agent cannot take this contact now, so the AI agent keeps it")),
            _ => Ok(()),
        }
    }
}
