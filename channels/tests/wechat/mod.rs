//! WeChat and WeCom: what is theirs alone. What they share with every channel is the contract's ([`crate::contract::every`]).
//!
//! [`foreign`] holds the envelope against two implementations of others, [`bodies`] the reader of pushes against collected ones,
//! [`bad_input`] lets in nothing that must stay out; [`official`] and [`kefu`] play both kinds of accounts against the platform's
//! stand-in.

mod bad_input;
mod bodies;
mod cases;
mod foreign;
mod identity;
mod kefu;
mod kinds;
mod menus;
mod official;
mod support;

pub use support::soon;
