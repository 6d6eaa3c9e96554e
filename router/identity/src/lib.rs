//! What a customer is known by. Channels, campaigns and the API all read numbers and addresses here, and derive the same ids from them.
//!
//! This crate is internal: embedders use `tidegate-channels` or `tidegate-server`.

#![forbid(unsafe_code)]

mod identity;
mod ids;
mod spellings;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::identity::{Country, EMAIL_BYTES_MAX, Identity, is_e164};
    pub use crate::ids::{channel_thread, customer_id, digest, id_in, proof_id, provider_thread};
}
