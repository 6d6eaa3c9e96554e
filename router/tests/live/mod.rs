//! The node from outside: the live halves under kills and restarts, the ports, the operators' API.
//!
//! One binary, so that the support is compiled once; `cargo xtask test tidegate-router live::chaos::` runs one part.
//! `TIDEGATE_NIGHTLY=1` raises the counts to the issue's own, `TIDEGATE_SEED` replays a run.

mod behaviours;
mod cells;
mod chaos;
mod cluster;
mod embedded;
mod events;
mod flow;
mod http;
mod names;
mod policies;
mod restart;
mod sealed;
pub(crate) mod support;
mod suspension;
mod traces;
mod views;
mod webhooks;
