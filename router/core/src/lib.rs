//! The deciding core: [`Tenant`], one deterministic machine a tenant, composed of small machines that reach each other by
//! typed messages in log order. To route in your own program, start with [`embed::Router`], which drives one for you.
//!
//! It has no clock, no I/O and no randomness of its own (`no_std` + alloc: the compiler proves it). The live cell, the twin
//! and an embedder all drive it by the same three calls:
//!
//! 1. [`Tenant::handle`] one input with its log time;
//! 2. [`Tenant::poll_output`] until it gives `None`;
//! 3. at [`Tenant::next_deadline`], handle [`tidegate_model::input::Input::Tick`].
//!
//! The state is a pure function of the sequence of (time, input). Fuel bounds how much of it one call works off; what is left
//! waits in the state and changes no decision (`tests/fuel.rs`). Hostile input never panics; a panic inside a decision is
//! caught by the [`Guard`] on an untouched state and becomes the same recorded outcome on every replica.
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
