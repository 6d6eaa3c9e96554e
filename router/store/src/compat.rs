//! The released list of event types, which cannot grow. Product code uses [`EVENT_TYPES`] and [`Fact::name`].

use crate::events::{EVENT_TYPES, Fact};

/// The first 21 of [`EVENT_TYPES`]. Its length is part of the public API, so it cannot grow.
pub const KINDS: [&str; 21] = *EVENT_TYPES.first_chunk().expect("types are only added");

impl Fact {
    /// Its place in [`KINDS`]. A newer type has that of `webhook.ping`, which readers ignore; use [`Self::name`] instead.
    #[must_use]
    pub const fn kind(&self) -> usize {
        if self.place() < KINDS.len() { self.place() } else { Self::Ping.place() }
    }
}
