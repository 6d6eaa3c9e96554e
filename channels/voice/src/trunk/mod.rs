//! Trunks at work: the rules for their numbers, their [`Pace`], and the [`Monitor`] that knows whether one is in service.

mod monitor;
mod pace;
mod rewrite;

pub(crate) use monitor::{Monitor, Pings};
pub(crate) use pace::Pace;
