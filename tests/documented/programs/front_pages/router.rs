//! The front page of `tidegate-router`.

use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_model::{limits::Limits, output::Outcome, port::Ingress};
use tidegate_router::cell::MemoryLog;
use tidegate_router::node::{Node, NodeConfig, PolicyText, TenantConfig};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
let policy = "
    name = 'shop'
    default_queue = 'help'
    default_class = 'all'
    queue = [{ name = 'help' }]
    class = [{ name = 'all' }]";
let tenant = TenantConfig {
    id: TenantId(1),
    limits: Limits::SMALL,
    accounts: vec![(AccountId(1), AccountProfile::new("web", Delivery::View))],
    policy: Some(PolicyText { file: "policy.toml".into(), text: policy.into() }),
    agents: Vec::new(),
};
let config = NodeConfig {
    name: "example".into(),
    tenants: vec![tenant],
    cell: Default::default(),
    live: Default::default(),
    push: Vec::new(),
    policy_texts: None,
    events: None,
    webhooks: None,
    traces: None,
    keys: None,
};
let node = Node::start_in_memory(config, MemoryLog::keeping(1 << 24), &tokio::runtime::Handle::current()).await?;

// A customer joins the default queue.
let begin = Inbound {
    account: AccountId(1),
    conversation: ConversationId(5),
    event: EventId(1),
    customer: CustomerId::NONE,
    known_n: 0,
    act: InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() },
};
assert!(matches!(node.accept(TenantId(1), begin).await, Ok(Outcome::Done { .. })));
node.drain().await?;
Ok(())
}

#[test]
fn runs() {
    main().expect("it succeeds");
}
