//! Reads what releases before 0.4 stored.

use serde::{Deserialize, Serialize};

/// A provider's refresh token in plain text, after the hash of the configured one that it replaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlainToken(String, String);

impl PlainToken {
    /// The token, unless another one has been configured since.
    pub(crate) fn in_place_of(self, configured: &str) -> Option<String> {
        let Self(replaces, token) = self;
        (replaces == blake3::hash(configured.as_bytes()).to_string()).then_some(token)
    }
}
