//! What a node keeps beside its log: keys, files, events, webhook subscriptions, API tokens, account notes and the audit log.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod audit;
pub mod auth;
pub mod blobs;
pub mod documents;
pub mod events;
pub mod files;
pub mod keys;
pub mod notes;
pub mod object_files;
pub mod records;
pub mod replicated;
pub mod webhook;

/// Wall clock, in milliseconds since the Unix epoch.
#[must_use]
pub fn wall_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
