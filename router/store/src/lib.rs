//! What a node keeps beside its log: keys, files, events, webhook subscriptions, API tokens, account notes and the audit log.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod audit;
pub mod auth;
pub mod blobs;
pub mod events;
pub mod files;
pub mod keys;
pub mod notes;
pub mod replicated;
pub mod webhook;
