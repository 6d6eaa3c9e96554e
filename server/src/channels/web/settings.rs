//! The keys of `[web]` and `[[tenant.inbox]]`.

use crate::channels::one;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use tidegate_channels::{IceSettings, WebLimits};

/// Limits of customers on the web, for each node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct WebSettings {
    /// Frames per second of one connection, or HTTP requests per second of one conversation.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub frames_per_second: u32,
    /// Frames or requests that may come at once.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub frames_burst: u32,
    /// New sessions per second, for each tenant.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub sessions_per_second: u32,
    /// Lifetime of a session token, in seconds: 60 to 604800.
    #[schemars(range(min = 60, max = 604_800))]
    pub session_life_s: u32,
    /// Most WebSockets, event streams and long polls at once.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub connections: u32,
}

impl Default for WebSettings {
    fn default() -> Self {
        let WebLimits { frames_per_second, frames_burst, sessions_per_second, token, connections, .. } = WebLimits::default();
        let (session_life_s, connections) = (token.as_secs() as u32, connections as u32);
        Self { frames_per_second, frames_burst, sessions_per_second, session_life_s, connections }
    }
}

/// A web inbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Inbox {
    /// Public name; must be unique among the node's inboxes.
    pub name: String,
    /// Its account number, from 1.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// Allowed page origins, as `https://HOST:PORT`.
    #[serde(default)]
    pub origins: Vec<String>,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for requests that specify none.
    pub queue: Option<String>,
    /// The welcome screen.
    #[serde(default)]
    pub face: Face,
    /// Media types that customers may upload; defaults to images, videos, PDF, plain text, CSV, ZIP and office files.
    pub media_types: Option<Vec<String>>,
    /// What visitors may ask for. Without this table they get only the inbox's own queue if it was made over the API. In the
    /// configuration file they may then ask for anything, and the node warns.
    pub allow: Option<Allow>,
    /// Files with the secrets by which your site signs identities, by key id (`kid`); relative to this file. The first line is the
    /// secret, 32 bytes or more. One key, or two during a rotation.
    #[serde(default)]
    pub identity_key_files: BTreeMap<String, PathBuf>,
    /// Whether only customers with a signed identity may open a session.
    #[serde(default)]
    pub verified_only: bool,
    /// Send the replies that a visitor has not seen to their e-mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) email: Option<InboxEmail>,
    /// Video and screen sharing between a customer and their agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) video: Option<InboxVideo>,
}

/// Video and screen sharing in an inbox's chats.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct InboxVideo {
    /// Whether customers and agents may ask each other for video; off by default.
    pub(crate) enabled: bool,
    /// STUN and TURN servers. Without them, video connects only where the two browsers reach each other directly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ice: Option<IceSettings>,
}

/// How an inbox reaches visitors who have left.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct InboxEmail {
    /// The name of the tenant's `[[tenant.email]]` that sends the replies and receives the answers.
    pub mailbox: String,
    /// Seconds for which a reply stays unseen before it is sent.
    #[serde(default = "number::<120>")]
    #[schemars(range(min = 1, max = 3_600))]
    pub delay_s: u32,
    /// Most e-mails of this inbox in a day (UTC).
    #[serde(default = "number::<1_000>")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub per_day: u32,
    /// Whether visitors may have their transcript sent to them; on by default. A day has at most a fifth of `per_day` transcripts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transcripts: Option<bool>,
}

const fn number<const N: u32>() -> u32 {
    N
}

/// What the visitors of an inbox may ask for. Anything not listed is refused; `"*"` allows every name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Allow {
    /// Queues, in addition to the inbox's own `queue`.
    pub queues: Vec<String>,
    /// Priority classes, in addition to `face.elder_class`.
    pub classes: Vec<String>,
    /// Skills, at any level.
    pub skills: Vec<String>,
    /// Whether a visitor may name a preferred agent.
    pub preferred_agent: bool,
}

/// The welcome screen that an inbox shows before a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Face {
    /// Your name, shown beside the heading and in the browser's tab.
    pub display: Option<Words>,
    /// Page heading.
    pub title: Option<Words>,
    /// Greeting shown to the customer.
    pub greeting: Option<Words>,
    /// Languages offered: en, zh or both. The first is used unless the customer or their browser asks for the other.
    pub languages: Option<Vec<String>>,
    /// Whether to offer elder mode; on by default.
    pub elder_mode: Option<bool>,
    /// Whether to show the button for a human agent first.
    pub human_first: Option<bool>,
    /// Policy class for customers who turn on elder mode. A `people_only` class never gets an AI agent.
    pub elder_class: Option<String>,
    /// Brand colour, as `#rrggbb`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) color: Option<String>,
    /// Your logo: a PNG, JPEG, GIF or WebP file of at most 256 KiB; relative to this file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) logo_file: Option<PathBuf>,
    /// `light`, `dark`, or `auto` to follow the visitor's system; `auto` by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) theme: Option<String>,
    /// The widget's corner: `left` or `right`; `right` by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) position: Option<String>,
    /// Whether customers see the names of agents; on by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) agent_names: Option<bool>,
}

/// A text in both languages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Words {
    /// English.
    pub en: String,
    /// Chinese; defaults to the English text.
    pub zh: Option<String>,
}
