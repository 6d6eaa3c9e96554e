//! How customers and agents reach the router: web chat, the agent desk, WeChat and other messaging providers.
//!
//! Use this crate to write a channel of your own, or to issue tokens for the chat and the desk from your own sign-in. It decides
//! no routing, and reaches the router only through the traits of `tidegate_model::port`. The feature `client` adds clients for the
//! chat and desk protocols, whose frames `docs/reference/protocol.md` describes.
//!
//! - [`channel::Channel`] is the trait that a channel implements; `tidegate-server` starts it.
//!   `examples/embed/src/bin/server.rs` is a complete one.
//! - [`channel::Host`] is what a running channel passes customers' messages to.
//! - [`TokenAuthority`] issues and checks the tokens of customers and agents.
//!
//! ```
//! use tidegate_channels::{Key, KeyRing, TokenAuthority, auth::system_clock};
//! use tidegate_model::port::{AgentGrant, Authenticator};
//! use tidegate_model::{SeatId, TenantId};
//!
//! let key = Key::random("first").expect("the system has a source of randomness");
//! let authority = TokenAuthority::new(KeyRing::new(vec![key])?, system_clock());
//!
//! // A token with which agent 7 can open a desk for one hour.
//! let agent = AgentGrant { tenant: TenantId(1), seat: SeatId(7) };
//! let token = authority.mint_agent(&agent, 3_600).expect("a signed token");
//! assert_eq!(authority.agent(&token), Ok(agent));
//! assert!(authority.customer(&token).is_err());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]

mod account;
pub mod allow;
mod assistant;
mod attachment;
pub mod auth;
mod call_script;
mod campaign_message;
pub mod channel;
mod chat_mail;
#[cfg(feature = "client")]
pub mod client;
pub mod config;
mod connection;
pub mod desk;
mod drain;
pub mod files;
pub mod gauges;
#[cfg(test)]
#[path = "../tests/golden/frames.rs"]
mod golden;
pub mod host;
mod ice;
pub mod ids;
pub mod item;
pub mod json;
pub mod kit;
mod linked_file;
mod markdown;
pub mod names;
mod node;
pub mod openapi;
mod outbound;
mod phone_zones;
pub mod problem;
pub mod provider;
mod provider_accounts;
mod recheck;
mod request;
pub mod service;
mod shared;
mod socket;
mod verified;
mod video;
mod video_session;
mod wakeup;
pub mod web;
pub mod wechat;

pub use auth::{Key, KeyRing, TokenAuthority};
pub use call_script::{Audio, CallScript, OnMachine};
pub use campaign_message::content::{MessageContent, MessageKind, fill_placeholders};
pub use campaign_message::keyword::Keyword;
pub use campaign_message::recipients::{Recipients, SentNote, campaign_share};
pub use chat_mail::{ChatNote, Withheld};
pub use config::{Config, DeskLimits, Inbox, WebLimits};
pub use files::{FileRules, MediaType};
pub use ice::{Ice, IceConfig, IceSettings};
pub use linked_file::{answer_file_link, is_file_link};
pub use markdown::{Markup, render_markdown};
pub use names::NameTable;
pub use node::{Node, OtherShards, ShardAnswer};
pub use openapi::openapi;
pub use outbound::{CampaignRecords, Dispatched, NotStarted, OptOutBy, OutboundAttempt, Outreach};
pub use percent_encoding::percent_decode_str;
pub use phone_zones::{night_left, number_prefixes, zones_of_number};
pub use provider_accounts::{ProviderAccounts, ProviderConfig};
pub use service::{Handle, router};
pub use shared::Shared;
pub use shared::inboxes::brand::{Brand, Logo};
pub use shared::inboxes::{Inboxes, LiveInbox};
pub use shared::placement::{InboxCopy, NamesCopy, Placement, is_served_anywhere, with_tenant_epochs};
pub(crate) use tidegate_model::bucket;
pub use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
pub use verified::{VerifiedCustomer, verified_customer};
