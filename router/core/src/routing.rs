//! Rules for preferred agents, skipped steps and simultaneous offers, shared by [`crate::Tenant`] and [`crate::Distributor`].
//!
//! The matcher knows who may take a ticket (its `Audience`). These modules decide when that changes. Their tables are keyed by the
//! market's slots, and stay empty under a policy that does not use them.

mod rounds;
pub(crate) mod steps;

pub(crate) use rounds::Rounds;
pub(crate) use steps::{Verdict, Watches};
