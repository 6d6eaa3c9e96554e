//! The live router: it logs each input, routes contacts in real time, and can replicate its log across a cluster.
//!
//! Use this crate if you need durable routing inside a Tokio program, and bring your own channels and configuration. For routing
//! without threads or storage, use `tidegate-core`; for a complete server, `tidegate-server`.
//!
//! - [`embed`] is the short way: a durable router with your own ids. It is also the smaller crate `tidegate-embed`.
//! - [`node::NodeConfig`] lists the tenants with their policies and agents.
//! - [`node::Node`] starts a node on a disk, in memory or as a member of a cluster.
//! - [`node::NodeHandle`] takes customers' and agents' inputs, and answers queries. [`http::router`] serves the HTTP API.
//! - [`node::Conversation`] addresses one conversation, and a [`behaviour::Behaviour`] takes part in each.
//!
//! Items that this page and the manual do not show may change in any release.
//!
//! ```
//! use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
//! use tidegate_model::policy::{AccountProfile, Delivery};
//! use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, TenantId};
//! use tidegate_model::{limits::Limits, output::Outcome, port::Ingress};
//! use tidegate_router::cell::MemoryLog;
//! use tidegate_router::node::{Node, NodeConfig, PolicyText, TenantConfig};
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let policy = "
//!     name = 'shop'
//!     default_queue = 'help'
//!     default_class = 'all'
//!     queue = [{ name = 'help' }]
//!     class = [{ name = 'all' }]";
//! let tenant = TenantConfig {
//!     id: TenantId(1),
//!     limits: Limits::SMALL,
//!     accounts: vec![(AccountId(1), AccountProfile::new("web", Delivery::View))],
//!     policy: Some(PolicyText { file: "policy.toml".into(), text: policy.into() }),
//!     agents: Vec::new(),
//! };
//! let config = NodeConfig {
//!     name: "example".into(),
//!     tenants: vec![tenant],
//!     cell: Default::default(),
//!     live: Default::default(),
//!     push: Vec::new(),
//!     policy_texts: None,
//!     events: None,
//!     webhooks: None,
//!     traces: None,
//!     keys: None,
//! };
//! let node = Node::start_in_memory(config, MemoryLog::keeping(1 << 24), &tokio::runtime::Handle::current()).await?;
//!
//! // A customer joins the default queue.
//! let begin = Inbound {
//!     account: AccountId(1),
//!     conversation: ConversationId(5),
//!     event: EventId(1),
//!     customer: CustomerId::NONE,
//!     known_n: 0,
//!     act: InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() },
//! };
//! assert!(matches!(node.accept(TenantId(1), begin).await, Ok(Outcome::Done { .. })));
//! node.drain().await?;
//! # Ok(())
//! # }
//! ```

#![forbid(unsafe_code)]

pub use tidegate_api::{explain, http, metrics};
pub use tidegate_cell::{cell, gauge, log_time, primitive, transcript};
pub use tidegate_cluster as cluster;
pub use tidegate_embed as embed;
pub use tidegate_node::{actors, admission, behaviour, blobs, node, queue_position};
pub use tidegate_node::{statistics, traces, webhook};
pub use tidegate_store::{audit, documents, events, files, keys, notes, replicated};

/// Roles, tokens and single sign-on.
pub mod auth {
    pub use tidegate_api::oidc::*;
    pub use tidegate_store::auth::*;
}
