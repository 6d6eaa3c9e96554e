//! Webhooks out: a tenant's subscriptions, each with a loop of its own that reads events and delivers them.
//!
//! ```text
//! event journal ─ Hook loop (run.rs) ─ Plan (plan.rs: order, retries, breaker) ─ Sender (client.rs: URL, signature, answer)
//!                     └─ Store (store.rs): settings, cursor, dead letters, each replaced whole (records.rs)
//!                          ├─ files of a node alone
//!                          └─ what the nodes of a cluster have in common (its stores/webhooks.rs); whoever leads delivers
//! ```
//!
//! Promised: each event that a subscription wants is delivered at least once, or becomes a dead letter, or is counted as a
//! gap; those of one conversation one after the other, in log order; a repetition has the same `webhook-id`. A receiver costs
//! nobody else anything: what is held for it is bounded, and it reads the journal at its own pace.
//! It refuses to know the HTTP API that manages it (`http/webhooks.rs`) and what a fact means.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod client;
mod run;

pub use client::check_url;
pub use run::Webhooks;
pub use tidegate_store::webhook::*;

pub use run::Signal;
pub use run::{EventSource, replace_tenant, save_tenant};
