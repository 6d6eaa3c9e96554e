//! The channels' contract suite: one binary, so that it links once.
//!
//! [`web`] and [`desk`] drive the real rims over real sockets against [`support`], the contract's reference implementation of
//! the ports ([`signals`]: under a bad network); [`every`] holds all channels to the one contract that they share; [`machines`]
//! drives the protocol machines alone, in virtual time, with hostile input; [`kit`] plays a provider under a profile, [`stalled`]
//! one whose files stop halfway; [`wechat`] has what is particular to WeChat; [`email`] and [`voice`] run those crates' channels.
//! End-to-end claims about the real router are made elsewhere. `TIDEGATE_NIGHTLY=1` raises the counts.

mod blobs;
mod cases;
mod deferred;
mod desk;
mod email;
mod every;
mod files;
mod hello;
mod hosted;
mod imap;
mod kit;
mod machines;
mod providers;
mod random;
mod signals;
mod stalled;
mod stand;
mod support;
mod views;
mod voice;
mod web;
#[path = "../wechat/mod.rs"]
mod wechat;
