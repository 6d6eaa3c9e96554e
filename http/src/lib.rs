//! HTTP parts that the router and the channels share: the outbound [`client`], [`tls`] settings, the strict [`json`] reader, [`Problem`], and the
//! description of an API [`operation`] with its [`schema`].
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod client;
mod egress;
pub mod fields;
pub mod json;
pub mod operation;
pub mod pages;
mod problem;
pub mod schema;
pub mod tls;

pub use egress::Egress;
pub use problem::Problem;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::egress::connect;

    /// An extension of a response: this node does not have the tenant and has changed nothing, so the request may be repeated at
    /// the tenant's shard.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct Elsewhere(pub tidegate_model::TenantId);

    /// The cryptography of every TLS connection.
    #[expect(deprecated, reason = "ring has no post-quantum key exchange, but the other provider needs a second C build")]
    pub fn tls_provider() -> std::sync::Arc<rustls::crypto::CryptoProvider> {
        rustls::crypto::ring::default_provider().into()
    }
}
