//! What a feature's handlers work with, on a node and in `tidegate planner` alike: a tenant's records, request and response bodies, and
//! errors in English and Chinese. It has no async runtime.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod body;
mod error;
mod local_store;
mod store;

pub use body::{Body, File, NoBody, NoContent, Reply, Response, Shape, Upload, read_json};
pub use error::{Error, ErrorKind, Language, Result, Text, language_of, text};
pub use local_store::LocalStore;
pub use store::{Action, Change, RECORD_BYTES_MAX, Record, Records, Store, Stored, Versioned};
