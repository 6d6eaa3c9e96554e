//! What a feature's handlers work with, on a node and in `tidegate planner` alike: a tenant's records, request and response bodies, and
//! errors in English and Chinese. It has no async runtime.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod body;
mod error;
mod local_store;
mod store;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::body::{Body, File, NoBody, NoContent, Reply, Response, Shape, Upload, read_json};
    pub use crate::error::{Error, ErrorKind, Language, Result, Text, language_of, text};
    pub use crate::local_store::LocalStore;
    pub use crate::store::{Action, Change, RECORD_BYTES_MAX, Record, Records, Store, Stored, Versioned};
}
