//! The [`Node`] that holds calls, as the voice channel sees it.

use tidegate_model::call::CallView;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{AccountId, ClaimId, ConversationId, NodeId, QueueName, SeatId, TenantId};

/// This node, and its way to the others. A call stays on the node that answered it.
pub trait Node: Send + Sync + 'static {
    /// Its number.
    fn id(&self) -> NodeId;

    /// Whether it takes inputs, and has caught up with the log.
    fn is_ready(&self, tenant: TenantId) -> bool;

    /// Resolves once the changes of tenants and accounts that it missed while it was down are in force.
    fn caught_up(&self) -> BoxFuture<()> {
        Box::pin(std::future::ready(()))
    }

    /// Whether [`Self::caught_up`] has resolved. Until then, an account that it does not know may exist.
    fn has_caught_up(&self) -> bool {
        true
    }

    /// Whether it decides for a tenant.
    fn leads(&self, tenant: TenantId) -> bool;

    /// Whether another node has been heard lately.
    fn hears(&self, node: NodeId) -> bool;

    /// A conversation in memory.
    fn call(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>>;

    /// Every call in progress, and every callback that an agent has accepted.
    fn calls(&self, tenant: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>>;

    /// Has `engaged` told the conversation of every offer and assignment; once. It must not block.
    fn on_engaged(&self, engaged: std::sync::Arc<dyn Fn(TenantId, ConversationId) + Send + Sync>);

    /// Has `sent` told the claim and the number of every message that an agent sends through this node; once. The agent is answered
    /// when it resolves.
    fn on_sent(&self, sent: Box<dyn Fn(TenantId, SeatId, ClaimId, u32) -> BoxFuture<()> + Send + Sync>) {
        drop(sent);
    }

    /// The queue for a conversation that an agent begins through an account; none for the account's usual one.
    fn outbound_queue(&self, tenant: TenantId, account: AccountId, seat: SeatId) -> BoxFuture<QueueName> {
        let _ = (tenant, account, seat);
        Box::pin(std::future::ready(QueueName::NONE))
    }

    /// Keeps a seat signed in without a desk.
    fn hold_seat(&self, tenant: TenantId, seat: SeatId);

    /// Sends a request to another node; nothing if it does not answer.
    fn ask(&self, node: NodeId, request: Vec<u8>) -> BoxFuture<Option<Vec<u8>>>;

    /// Sets who answers those requests here.
    fn answer_with(&self, answer: Box<dyn Fn(Vec<u8>) -> BoxFuture<Vec<u8>> + Send + Sync>);
}
