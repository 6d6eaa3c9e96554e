//! Contact routing as a library: queues, skills, offers, transfers and wrap-up.
//!
//! Use this crate to route contacts inside your own program, with your own storage and network. It has no clock, thread or I/O,
//! and needs only `alloc`. For a durable router, use `tidegate-router`; for a complete server, `tidegate-server`.
//!
//! - [`embed::Router`] is the place to start. It takes a policy, agents and contacts under your own ids.
//! - [`embed::Event`] is what it returns: offers, assignments and endings.
//! - [`Tenant`] is the state machine underneath, which a live node and the simulator also run. Drive it yourself for messages,
//!   callbacks or a log of your own. The same inputs at the same times always give the same outputs.
//!
//! ```
//! use tidegate_core::embed::{Agent, Contact, Event, Router};
//!
//! let policy = "
//!     name = 'shop'
//!     default_queue = 'help'
//!     default_class = 'all'
//!     queue = [{ name = 'help' }]
//!     class = [{ name = 'all' }]";
//! let mut router = Router::new(policy)?;
//! router.sign_in(Agent::new(7))?;
//! router.submit(Contact::new(4711))?;
//!
//! let mut assigned = Vec::new();
//! while let Some(event) = router.next_event() {
//!     match event {
//!         Event::Offered { agent, contact, .. } => router.accept(agent, contact)?,
//!         Event::Assigned { agent, contact, .. } => assigned.push((agent, contact)),
//!         _ => {}
//!     }
//! }
//! assert_eq!(assigned, [(7, 4711)]);
//! # Ok::<(), tidegate_core::embed::Error>(())
//! ```
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod dedup;
mod dirty;
pub mod distributor;
pub mod embed;
pub mod explain;
mod fields;
pub mod guard;
mod index;
pub mod ledger;
mod liveness;
mod pacer;
pub mod payload;
pub mod policy;
mod routing;
mod sections;
mod slab;
pub mod tenant;
mod timers;

/// Shared with other Tidegate crates only; not covered by the compatibility promise.
#[doc(hidden)]
pub mod internal {
    pub use crate::distributor::direct::Direct;
    pub use crate::distributor::outbound::Dialling;
    pub use crate::embed::call::{EMBEDDED_ACCOUNT, Found, embedded_account, give_inputs, look_up};
    pub use crate::embed::events::Translator;
    #[cfg(target_has_atomic = "64")]
    pub use crate::embed::shared::share_with_log;
    pub use crate::pacer::{Calls as PacedCalls, Pacer};
    pub use crate::policy::desk::DeskMail;
    pub use crate::policy::levels::{AgentLevels, LEVEL_MAX, LevelledAgent};
    #[cfg(feature = "schema")]
    pub use crate::policy::text::policy_schema;
    pub use crate::policy::text::{desk_mail, parse_with_desk};
    pub use crate::tenant::ai_changes::ai_timelines;
    pub use crate::tenant::behaviours::{EndedContact, Progress, Unfinished, Walk};
    pub use crate::tenant::behaviours::{behaviour_progress, ended_contact, unfinished_behaviours};
    pub use crate::tenant::campaign::{attempt, campaign_pacer, campaigns, is_campaign_contact, ledger_with_campaigns, ringing};
    pub use crate::tenant::capacity::free_units;
    pub use crate::tenant::identity::holders_of;
    pub use crate::tenant::mail::mail_accounts;

    /// The agents' levels in the decisions that an explainer has seen.
    pub fn levels_seen(explainer: &crate::explain::Explainer) -> LevelsSeen {
        explainer.levels.clone()
    }

    /// Each agent's level by the time and the queue of a decision. Queues without levels have no entry.
    pub type LevelsSeen =
        alloc::collections::BTreeMap<(tidegate_model::Timestamp, alloc::string::String, tidegate_model::SeatId), i8>;

    /// The callback that a conversation's customer waits for in another conversation.
    pub fn other_callback(
        tenant: &crate::Tenant,
        conversation: tidegate_model::ConversationId,
    ) -> Option<tidegate_model::call::CallView> {
        tenant.other_callback(conversation)
    }

    /// Every callback that waits for an agent or for its time.
    pub fn waiting_callbacks(tenant: &crate::Tenant) -> alloc::vec::Vec<tidegate_model::call::CallView> {
        tenant.waiting_callbacks()
    }

    /// The latest entry that a tenant has begun to handle.
    pub const fn latest_seq(tenant: &crate::Tenant) -> tidegate_model::Seq {
        tenant.seq
    }

    /// Whether the tables have room for another offer. Without it contacts wait, and nothing is refused.
    pub fn has_room_for_offer(tenant: &crate::Tenant) -> bool {
        tenant.offer_fits()
    }

    /// A tenant's current limits.
    pub const fn limits(tenant: &crate::Tenant) -> tidegate_model::limits::Limits {
        tenant.limits
    }
}

pub use distributor::Distributor;
pub use guard::Guard;
pub use ledger::Ledger;
pub use tenant::{
    Abode, AccountView, AgentView, ClassTable, ContactView, ConversationView, Digests, LinkedView, Move, OpenContact, OpenStage,
    OwnerRole, Proof, RestoreError, SupplyView, Tenant,
};

/// Newest version of the deciding code. A tenant begins with version 1 and decides by the version in its state, which `Admin::Version` raises
/// once every replica can: a log means for ever what it meant when it was written.
///
/// `internal/since.rs` in `tidegate-model` lists what each version added.
pub const SEM_VERSION: u32 = 11;
