//! WeChat: official accounts, mini-programs, and WeCom's customer service (微信客服).
//!
//! [`crypto`] is the envelope of every callback and usable alone; [`door`] lets callbacks in; [`fields`] and [`push`] read them;
//! [`api`] calls the platform and [`errors`] says what its codes mean. On them stand the two kinds of accounts, [`official`] and
//! [`kefu`]: both are a [`Provider`], so that the rim, the outbox and the desk know nothing of WeChat. [`standin`] (feature
//! `client`) plays the platform, for tests and for whoever has no account.
//!
//! [`Provider`]: crate::provider::Provider

pub mod api;
pub mod crypto;
pub mod door;
pub mod errors;
mod facts;
pub mod fields;
pub mod kefu;
mod menu;
pub mod official;
pub(crate) mod probe;
pub mod push;
pub mod query;
#[cfg(feature = "client")]
pub mod standin;

pub use kefu::{Bells, Kefu, KefuConfig};
pub use official::{Official, OfficialConfig};
