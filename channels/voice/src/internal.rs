//! What `tidegate-server` needs beyond the channel. It may change in any release.

pub use crate::config::check_listener;
