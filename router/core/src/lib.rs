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

pub use distributor::Distributor;
pub use guard::Guard;
pub use ledger::Ledger;
pub use pacer::{Calls as PacedCalls, Pacer};
pub use tenant::{
    Abode, AccountView, AgentView, ClassTable, ContactView, ConversationView, Digests, LinkedView, Move, OpenContact, OpenStage,
    OwnerRole, Proof, RestoreError, SupplyView, Tenant,
};

/// Newest version of the deciding code. A tenant begins with version 1 and decides by the version in its state, which `Admin::Version` raises
/// once every replica can: a log means for ever what it meant when it was written.
///
/// [`tidegate_model::since`] lists what each version added.
pub const SEM_VERSION: u32 = 11;
