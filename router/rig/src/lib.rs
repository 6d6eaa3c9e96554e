//! The stack rig: replicated logs whole, on a simulated runtime, net and disk, driven by a seed and judged from outside.
//!
//! What runs is what ships: `tidegate-replica` with its engine, its codec and the node's journal. What is simulated is what it stands
//! on: time and tasks ([`runtime`]), the disk (`tidegate_journal::FaultyDisk`), the net ([`net`]), and its owner ([`owner`]). [`run`] makes
//! one run of a few virtual seconds in which much goes wrong, and a checker that shares no code with the node judges what clients were
//! told ([`judge`]). The same plan gives the same history, byte for byte, so that a failure is replayed by its seed. The rig itself is
//! tested by bugs that are planted and must be noticed ([`bugs`]). It refuses to know HTTP, actors and QUIC: other rigs have those.
//!
//! ```no_run
//! let outcome = tidegate_rig::run(&tidegate_rig::Plan::new(618));
//! assert!(outcome.violations.is_empty(), "{}", outcome.trace);
//! ```
#![forbid(unsafe_code)]

pub mod bugs;
pub mod client;
mod executor;
pub mod host;
pub mod judge;
pub mod net;
pub mod owner;
pub mod runtime;
pub mod trace;
pub mod world;

pub use bugs::Bug;
pub use judge::Violation;
pub use world::{FAULTS, Fault, Outcome, Plan, Sums, run, run_degraded};
