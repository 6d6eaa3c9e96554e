//! Trunks at work: the rules for their numbers, and the [`Monitor`] that knows whether one is in service.

mod monitor;
mod rewrite;

pub(crate) use monitor::{Monitor, Pings};
