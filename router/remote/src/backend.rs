//! A data node as the ports need it, and how a [`Call`] is carried out on one. Local and remote callers take the same path.

use crate::protocol::{Answer, Call};
use parking_lot::Mutex;
use std::future::ready;
use std::sync::Arc;
use tidegate_model::input::{Input, SeatAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, Ingress, PortError, SeatPort, SeatSink, Watch};
use tidegate_model::{ContactId, ConversationId, SeatId, TenantId, Told, codec};

/// What a desk has been told. Whoever serves the desk next tells it only what differs.
pub type DeskMemory = Arc<Mutex<Told>>;

/// The cells of this node. No method may block.
pub trait Backend: Send + Sync + 'static {
    /// The customers' port.
    fn ingress(&self) -> &dyn Ingress;

    /// The agents' port.
    fn seats(&self) -> &dyn SeatPort;

    /// Whether the node should be given work.
    fn is_ready(&self) -> bool;

    /// False for a tenant of another shard, and for one whose arrival this node has not applied yet.
    fn serves(&self, tenant: TenantId) -> bool;

    /// Whether a conversation has an open contact.
    fn has_contact(&self, tenant: TenantId, conversation: ConversationId) -> bool;

    /// Whether a desk of the seat is registered on this node.
    fn has_desk(&self, tenant: TenantId, seat: SeatId) -> bool;

    /// As [`SeatPort::watch`], for a desk that has been told `memory`.
    fn watch_desk(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>, memory: DeskMemory) -> Box<dyn Watch>;

    /// The link of these desks has ended. Those that do not appear at another node need a lease.
    fn desks_lost(&self, desks: Vec<(TenantId, SeatId)>);
}

pub(crate) type Answering = BoxFuture<Result<Answer, PortError>>;

/// Starts a call. An input is submitted before this returns, so inputs keep their order.
pub(crate) fn execute(backend: &dyn Backend, tenant: TenantId, call: &Call) -> Answering {
    let (ingress, seats) = (backend.ingress(), backend.seats());
    match *call {
        Call::Accept { ref entry, is_new } => {
            let Some(Input::Inbound(inbound)) = decode(entry) else { return unreadable() };
            if is_new && let Err(retry_after) = ingress.admit(tenant, inbound.account, inbound.conversation) {
                return Box::pin(ready(Err(PortError::Busy { retry_after })));
            }
            wrap(ingress.accept(tenant, inbound), Answer::Outcome)
        }
        Call::Commit(ref entry) => {
            let Some(Input::Inbound(inbound)) = decode(entry) else { return unreadable() };
            wrap(ingress.commit(tenant, inbound), Answer::Nothing)
        }
        Call::Command(ref entry) => {
            let Some(Input::Seat(input)) = decode(entry) else { return unreadable() };
            // The sender's desk is gone by now. So the agent has another, which came by another link or is this node's own.
            if matches!(input.act, SeatAct::LinkDown | SeatAct::LeaseEnd) && backend.has_desk(tenant, input.seat) {
                return now(Answer::Outcome(Outcome::Done { contact: ContactId::NONE, n: 0 }));
            }
            wrap(seats.command(tenant, input), Answer::Outcome)
        }
        Call::Transcript(conversation, after, max) => wrap(ingress.transcript(tenant, conversation, after, max), Answer::Items),
        Call::LogicVersion => wrap(ingress.logic_version(tenant), Answer::Version),
        Call::ConversationsOf(customer) => wrap(ingress.conversations_of(tenant, customer), Answer::Conversations),
        Call::Closure(account, queue) => wrap(ingress.closure(tenant, account, queue), Answer::Closure),
        Call::IsStaffed(account, queue) => wrap(ingress.is_staffed(tenant, account, queue), Answer::Flag),
        Call::HasContact(conversation) => now(Answer::Flag(backend.has_contact(tenant, conversation))),
        Call::Snapshot(seat) => wrap(seats.snapshot(tenant, seat), Answer::Snapshot),
        Call::Status(seat) => wrap(seats.status(tenant, seat), Answer::Status),
        Call::IsAssignee(seat, conversation) => wrap(seats.is_assignee(tenant, seat, conversation), Answer::Flag),
        Call::HasTeamAccess(seat, conversation) => wrap(seats.has_team_access(tenant, seat, conversation), Answer::Flag),
        Call::MayReadPast(seat, conversation, at) => wrap(seats.may_read_past(tenant, seat, conversation, at), Answer::Flag),
        Call::ListVersions(seat) => wrap(seats.list_versions(tenant, seat), Answer::ListVersions),
        Call::Clock => wrap(seats.clock(tenant), Answer::Clock),
        Call::Context(conversation) => {
            let context = seats.context(tenant, conversation);
            Box::pin(async move { Ok(Answer::Context(context.await)) })
        }
        Call::History(seat, conversation) => wrap(seats.history(tenant, seat, conversation), Answer::History),
        Call::HistoryPage(seat, conversation, page) => wrap(seats.history_page(tenant, seat, conversation, page), Answer::Items),
        Call::Catalogue(seat) => {
            let catalogue = seats.catalogue(tenant, seat);
            Box::pin(async move { Ok(Answer::Catalogue(catalogue.await)) })
        }
        Call::CustomerTypes(conversation) => {
            ingress.typing(tenant, conversation);
            now(Answer::Nothing(()))
        }
        Call::AgentTypes(seat, conversation) => {
            seats.typing(tenant, seat, conversation);
            now(Answer::Nothing(()))
        }
        Call::Introduce(conversation, ref name) => {
            ingress.introduce(tenant, conversation, name);
            now(Answer::Nothing(()))
        }
        Call::Replies(conversation, replies) => {
            ingress.replies(tenant, conversation, replies);
            now(Answer::Nothing(()))
        }
    }
}

pub(crate) fn encode(tenant: TenantId, input: &Input<'_>) -> Vec<u8> {
    let mut entry = Vec::new();
    codec::encode(&mut entry, tenant, input);
    entry
}

fn decode(entry: &[u8]) -> Option<Input<'_>> {
    codec::decode(entry).ok().map(|entry| entry.input)
}

fn wrap<T: 'static>(result: BoxFuture<Result<T, PortError>>, answer: fn(T) -> Answer) -> Answering {
    Box::pin(async move { result.await.map(answer) })
}

fn now(answer: Answer) -> Answering {
    Box::pin(ready(Ok(answer)))
}

fn unreadable() -> Answering {
    Box::pin(ready(Err(PortError::Invalid { what: "input: a field is out of its range".to_owned() })))
}
