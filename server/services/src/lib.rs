//! The trait of a server's features, and the services of a node that they share: large records, guided forms and channels' accounts.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod family;
mod feature;
mod forms;
mod handlers;
mod outreach;
mod replicas;
mod suggest;
mod system;
mod tenant_store;
mod upgrade;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::family::Family;
    pub use crate::feature::{Context, ErasedRecords, Feature, Features, KeepsTenant};
    pub use crate::forms::LiveForms;
    pub use crate::handlers::{describe_handler, problem, reply};
    pub use crate::outreach::{OUTREACH_TOPIC, OutreachRoute, SEND_WITHIN, Senders, answer_outreach, not_running};
    pub use crate::replicas::{Deciding, Reading, Replicas, no_leader};
    pub use crate::suggest::{did_you_mean, unknown};
    pub use crate::system::{random, random_token, wall_ms};
    pub use crate::tenant_store::{Stores, TenantStore};
}
