//! The [`Node`] that holds calls, as the voice channel sees it.

use std::sync::Arc;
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

    /// The other nodes of its shard that have been heard lately.
    fn others(&self) -> Vec<NodeId> {
        Vec::new()
    }

    /// Its data directory, for state that is not replicated.
    fn directory(&self) -> Option<std::path::PathBuf> {
        None
    }

    /// A conversation in memory.
    fn call(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>>;

    /// Every call in progress, and every callback that an agent has accepted.
    fn calls(&self, tenant: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>>;

    /// The campaigns that dial for agents now, or may do so soon.
    fn ringing(&self, tenant: TenantId) -> BoxFuture<Result<Vec<tidegate_model::campaign::Ringing>, PortError>> {
        let _ = tenant;
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Every callback that waits for an agent or for its time.
    fn waiting_callbacks(&self, tenant: TenantId) -> BoxFuture<Result<Vec<CallView>, PortError>> {
        let _ = tenant;
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// The callback that a conversation's customer waits for in another conversation.
    fn other_callback(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Option<CallView>, PortError>> {
        let _ = (tenant, conversation);
        Box::pin(std::future::ready(Ok(None)))
    }

    /// The name of the queue that a conversation's contact is in.
    fn queue_name(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<String>> {
        let _ = (tenant, conversation);
        Box::pin(std::future::ready(None))
    }

    /// Has `engaged` told the conversation of every offer and assignment; once. It must not block.
    fn on_engaged(&self, engaged: Arc<dyn Fn(TenantId, ConversationId) + Send + Sync>);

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

    /// Whether the tenant's policy has the queue, the class and the skills that a request names.
    fn knows(&self, tenant: TenantId, request: tidegate_model::input::ContactRequest) -> BoxFuture<bool> {
        let _ = (tenant, request);
        Box::pin(std::future::ready(true))
    }

    /// Keeps a seat signed in without a desk.
    fn hold_seat(&self, tenant: TenantId, seat: SeatId);

    /// Sends a request to another node; nothing if it does not answer.
    fn ask(&self, node: NodeId, request: Vec<u8>) -> BoxFuture<Option<Vec<u8>>>;

    /// Sets who answers those requests here.
    fn answer_with(&self, answer: Box<dyn Fn(Vec<u8>) -> BoxFuture<Vec<u8>> + Send + Sync>);

    /// Where opt-outs and survey answers go; none while the server starts or stops.
    fn campaigns(&self) -> Option<Arc<dyn crate::outbound::CampaignRecords>> {
        None
    }

    /// None outside a cluster.
    fn other_shards(&self) -> Option<Arc<dyn OtherShards>> {
        None
    }
}

/// Answers a channel's request from another shard; with nothing if it cannot now.
pub type ShardAnswer = Arc<dyn Fn(Vec<u8>) -> BoxFuture<Option<Vec<u8>>> + Send + Sync>;

/// The way to the other shards, for mail and calls that arrive at this one.
pub trait OtherShards: Send + Sync {
    /// The tenant of another shard that has this mail address, given without a `+detail`.
    fn owner_of_address(&self, address: &str) -> Option<TenantId>;

    /// The tenant of another shard that has this telephone number.
    fn owner_of_number(&self, number: &str) -> Option<TenantId>;

    /// Whether this node must not carry the tenant's content.
    fn is_in_other_region(&self, tenant: TenantId) -> bool;

    /// Sends a request to a node of the tenant's shard, perhaps more than once; nothing if none answers.
    fn ask(self: Arc<Self>, tenant: TenantId, topic: &'static str, request: Vec<u8>) -> BoxFuture<Option<Vec<u8>>>;

    /// Sets who answers the requests on a topic here.
    fn answer_with(&self, topic: &'static str, answer: ShardAnswer);
}
