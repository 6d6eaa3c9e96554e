//! What a customer is known by. Channels, campaigns and the API all read numbers and addresses here, and derive the same ids from them.
//!
//! This crate is internal: embedders use `tidegate-channels` or `tidegate-server`.

#![forbid(unsafe_code)]

mod identity;
mod ids;
mod spellings;

pub use identity::{Country, EMAIL_BYTES_MAX, Identity, is_e164};
pub use ids::{channel_thread, customer_id, digest, id_in, proof_id, provider_thread};
