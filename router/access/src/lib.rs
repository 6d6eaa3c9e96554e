//! How callers prove who they are, and how often they may ask. The routes that use this are in `tidegate-api`.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod oidc;
#[doc(hidden)]
pub mod passwords;
pub mod rates;
#[doc(hidden)]
pub mod totp;
