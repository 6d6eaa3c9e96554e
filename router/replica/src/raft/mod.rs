//! The engine of consensus: everything that knows openraft.
//!
//! `types.rs` says what the engine's types are made of and translates; `storage.rs` and `machine.rs` are its two ports to the log,
//! `peer.rs` and `answer.rs` the two ends of what replicas ask each other, `replica.rs` a replica's life, `steward.rs` what a leader
//! does about members that began anew, `beats.rs` their heartbeats, `keeper.rs` the journal's house-keeping. No type of openraft's is seen above this module, but
//! for the trait of its runtime.
//!
//! What the engine leaves to its surroundings, and is done here: deadlines of our own on appended entries (the engine's are as short as
//! a heartbeat), pre-votes that are really asked for (the default grants them), members that are never the same after they forgot
//! something (the engine would panic, or believe them), proposals in order and of one term.

mod answer;
mod beats;
mod commit_delay;
mod keeper;
mod machine;
mod peer;
mod progress;
mod promises;
mod pump;
mod replica;
mod steward;
mod storage;
mod types;

#[cfg(test)]
mod suite;

pub use answer::answer;
pub use beats::{Beats, Replicas, answer_all, beat};
pub use keeper::keep;
pub use replica::{Desktop, Hands, Replica, detach, durable, start};
