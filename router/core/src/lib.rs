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

mod compat;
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
mod sections;
mod slab;
pub mod tenant;
mod timers;

/// Shared with other Tidegate crates only; not covered by the compatibility promise.
#[doc(hidden)]
pub mod internal {
    pub use crate::compat::exit_totals;
    pub use crate::policy::text::parse_with_desk;

    /// The latest entry that a tenant has begun to handle.
    pub const fn latest_seq(tenant: &crate::Tenant) -> tidegate_model::Seq {
        tenant.seq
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
pub const SEM_VERSION: u32 = 9;
