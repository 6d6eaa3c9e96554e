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
//! Hidden items, including the `internal` modules of the crates behind this one, may change in any release.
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

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    /// From a standalone node's data to a cluster's.
    pub mod growth {
        pub use tidegate_cluster::internal::{GrowthError, replicate_hooks, replicate_log, replicate_notes};
        pub use tidegate_store::internal::share_keys;
    }

    /// The first start after a restore.
    pub mod restore {
        pub use tidegate_cell::internal::{Restore, logged_conversations, set_author, snapshot_time};
        pub use tidegate_cluster::internal::is_member;
        pub use tidegate_node::actors::EventJump;
    }

    /// Backups.
    pub mod backups {
        pub use tidegate_api::internal::backups::*;
        pub use tidegate_cluster::internal::catch_up_on_stores;
        pub use tidegate_store::internal::{KeyFiles, keys_after};
        pub use tidegate_store::object_files::ObjectFiles;
    }

    /// Moves between shards.
    pub mod moves {
        pub use tidegate_api::internal::moves::*;
        pub use tidegate_cluster::internal::{Differing, Export, Feed, Listing, Residence, Transfer, follow_directory};
        pub use tidegate_node::internal::{ReadOtherShard, former_events, keep_policy_text, read_other_shards_with};
        pub use tidegate_node::internal::{remove_departed, reserve_home, save_webhooks};
    }

    pub use tidegate_api::internal::ai_replay;
    pub use tidegate_api::internal::knowledge;
    pub use tidegate_api::internal::mount;
    pub use tidegate_api::internal::shards;
    pub use tidegate_api::internal::tool_and_form;
    pub use tidegate_api::internal::training;
    pub use tidegate_api::internal::{
        Erasure, FeatureRecords, Identity, Removal, Subject, announce, attach_feature_records, erase_customer, note_removal,
        repeat_removals,
    };
    pub use tidegate_api::internal::{Lifecycle, carry_out_deletions, enforce_lifecycle, is_file_of_deleted_tenant, lifecycle_of};
    pub use tidegate_api::internal::{MAIL_CALLBACK, MailAuthorization, MailSignIn, attach_mail_sign_in};
    pub use tidegate_api::internal::{Mail, Mailbox, Mailer, attach_mailer, base_url, notify_absent_agents};
    pub use tidegate_api::internal::{allow_drills, declared, resources, server_api};
    pub use tidegate_api::internal::{enforce_blocks, first_administrator_code};
    pub use tidegate_cell::internal::policy_hashes;
    pub use tidegate_cluster::internal::{Written, read_document_as_leader, relay_writes, too_old, write_document_as_leader};
    pub use tidegate_node::internal::{ReadRights, Reader, can_reserve_conversations, grow_tenant, watch_desk};
    pub use tidegate_node::internal::{commit, is_any_blocked, set_commit};
    pub use tidegate_node::internal::{count_called, waiting_turn};
    pub use tidegate_node::internal::{create_tenant_in, has_contact, recall_statistics, report_sent_to, set_admission_share};
    pub use tidegate_store::internal::{Bucket, Tenancy, attach_bucket, blobs_to_offload, bucket_backlog};
    pub use tidegate_store::internal::{Opened, open_record, record_key, seal_in_conversation, seal_record};
    pub use tidegate_store::internal::{damaged_key_files, is_record_key, know_absent_tenants, know_deleted_tenants};
    pub use tidegate_store::internal::{delete_object, objects_to_delete, offload_blob};
    pub use tidegate_store::internal::{document_kind, document_name, documents_of_kinds, inspect_documents};
    pub use tidegate_store::internal::{set_file_quota, set_tokens_max};

    /// The record store.
    pub mod records {
        pub use tidegate_cluster::internal::{RecordError, RecordStore, keep_records};
        pub use tidegate_store::internal::records::*;
    }
}
