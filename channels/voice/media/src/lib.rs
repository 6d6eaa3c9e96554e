//! The audio of calls. It is mixed as 8 kHz mono, and is G.711, G.722 or Opus on the wire.
//!
//! An [`Engine`] has the ports and threads. Each call is a [`Room`] of legs: [`rtp`] towards SIP peers, [`webrtc`] towards browsers,
//! and virtual ones for bots. A leg that hears one other leg gets its packets relayed; anything else is mixed every 20 ms.
//! This crate knows no SIP and no contacts. It is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod codec;
mod crypto;
mod engine;
pub mod g711;
mod jitter;
mod keys;
mod latch;
mod leg;
mod playlist;
mod room;
pub mod rtp;
pub mod sdp;
pub mod sound;
mod srtp;
mod statistics;
mod stream;
mod vad;
pub mod wav;
pub mod webrtc;

pub use engine::{Engine, Port};
pub use playlist::Play;
pub use room::{Event, LegId, Link, Room};
pub use statistics::Statistics;

/// Samples a second.
pub const RATE: usize = 8_000;
/// Samples in a packet that we send: 20 ms.
pub const FRAME: usize = 160;

/// Linear samples at [`RATE`].
pub type Clip = std::sync::Arc<[i16]>;

/// Low, so that an SRTP peer sees packets before the first rollover.
fn first_sequence() -> u64 {
    u64::from(random() >> 18)
}

fn random() -> u32 {
    // Stream ids and first sequence numbers need only differ. No key is made from this.
    getrandom::u32().unwrap_or(1)
}
