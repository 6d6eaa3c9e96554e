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
pub mod payload;
pub mod policy;
#[cfg(feature = "rig")]
pub mod rig;
mod routing;
mod slab;
pub mod tenant;
mod timers;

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
/// - 1: the first.
/// - 2: a conversation stays in memory for the whole idle span after its contact has left, and not only after its last message.
///   What did not reach a customer, or may not have, is an item of his conversation.
/// - 3: a contact that a supervisor hands out, and a colleague who is invited, take the units of claims that are parked for them, too. A contact walks ranks among more than
///   256 supply classes, and not only among more than 2,048, so what it looked at is counted otherwise.
/// - 4: a contact to whose customer the provider takes no more answers is offered to nobody until he writes again.
///   The digest of outputs is a chain of their own digests.
/// - 5: a file that was overtaken on its way says by how much, as a text does.
/// - 6: a tenant can be exported, and imported into another log.
/// - 7: no contact waits for ever beside a ready agent. Exclusions lapse, a transfer reaches the colleague that it names whatever
///   their skills, capacity is held for overdue contacts that need several units or the whole agent, and inactivity does not end a
///   contact that waits. Policies may have [`policy::Options`]. Unused lanes are freed. E-mail is an input.
///   Policies may have peak plans. An idle conversation is evicted before a new one is refused.
/// - 8: contacts can be tasks, and can be changed or cancelled while they wait. Steps, dispositions and decline reasons are outputs.
///   A message just after the end of a contact returns to its queue, class and agent.
///   Queues may have [`policy::QueueRouting`] settings, and tasks may have preferred agents.
/// - 9: accounts can be removed. A full tenant evicts a conversation that has been idle for seconds before it refuses a new one.
///   An agent who declines a contact gets other waiting contacts first. Expected waits take into account whether an agent is ready.
///   Transfers obey opening hours and queue limits. A call or a callback takes the whole agent. A missed offer ends no pause.
///   Opening hours follow a corrected clock. An offer to a disconnected agent goes to a free colleague.
pub const SEM_VERSION: u32 = 9;
