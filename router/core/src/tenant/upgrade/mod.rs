//! Old data: the readers of every format that is no longer current, with private copies of their layouts.
//!
//! Logs and snapshots of every release are still read, and decided as they were. Nothing is ever added to these layouts.

mod beside;
pub(crate) mod payload;
mod payload_v1;
mod payload_v2;
mod snapshot;
