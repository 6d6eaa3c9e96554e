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

pub use family::Family;
pub use feature::{Context, ErasedRecords, Feature, Features, KeepsTenant};
pub use forms::LiveForms;
pub use handlers::{describe_handler, problem, reply};
pub use outreach::{OUTREACH_TOPIC, OutreachRoute, SEND_WITHIN, Senders, answer_outreach, not_running};
pub use replicas::{Deciding, Reading, Replicas, no_leader};
pub use suggest::{did_you_mean, unknown};
pub use system::{random, random_token, wall_ms};
pub use tenant_store::{Stores, TenantStore};
