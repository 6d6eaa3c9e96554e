//! The cell, judged from outside: parity, kills, failing disks, limits, queues, time, transcripts.
//!
//! One binary, so that the support is compiled once; `cargo xtask test tidegate-router cell::parity::` runs one part.
//! `TIDEGATE_NIGHTLY=1` raises the counts to the issue's own, `TIDEGATE_SEED` replays a run.

mod events;
mod explain;
mod faults;
mod follower;
mod gauges;
mod kill;
mod limits;
mod moves;
mod parity;
mod replicas;
mod snapshots;
mod support;
mod time;
mod transcript;
