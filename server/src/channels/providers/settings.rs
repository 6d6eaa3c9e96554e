//! The keys of accounts at providers: `[[tenant.channel]]`, `[[tenant.wechat]]` and `[[tenant.wecom]]`.

use crate::channels::one;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// A provider account described by a profile (docs/guides/channels/webhooks.md). The provider calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProfileAccount {
    /// Public name: the last part of the callback URL. Must be unique on the node.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// A built-in profile: `dingtalk`, `douyin`, `feishu`, `messenger`, `signed`, `telegram`, `twilio`, `weibo` or `whatsapp`. Or
    /// your own `.toml` file; relative to this file.
    pub profile: String,
    /// The full callback URL, for providers whose signatures cover it (Twilio).
    pub url: Option<String>,
    /// Settings that the profile requires, by name.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Files with the secrets that the profile requires, by name; relative to this file. The first line is the secret. During a
    /// rotation, use two lines, newest first.
    #[serde(default)]
    pub secret_files: BTreeMap<String, PathBuf>,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
}

/// A WeChat official account or mini-program. The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeChat {
    /// Public name: the last part of the callback URL. Must be unique on the node.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// AppID.
    pub app_id: String,
    /// Whether the AppID is a mini-program's. It then sends only text and pictures, and no menus or campaigns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub mini_program: bool,
    /// A file whose first line is the AppSecret; relative to this file.
    pub app_secret_file: PathBuf,
    /// A file with the callback token and `EncodingAESKey` on one line, separated by a space; relative to this file. During a
    /// rotation, use two lines, newest first.
    pub callback_keys_file: PathBuf,
    /// Whether to accept only encrypted pushes (the platform's safe mode). Unencrypted pushes can be read in transit.
    #[serde(default = "yes")]
    pub safe_only: bool,
    /// Keys of menu entries that ask for a human agent; pressing one counts as a message.
    #[serde(default)]
    pub menu_keys: Vec<String>,
    /// Whether to fetch customers' UnionIDs, which identify them across accounts of the same owner. This needs an official account
    /// bound to the Weixin Open Platform. For a mini-program, your server reports them through the API.
    #[serde(default)]
    pub union_ids: bool,
    /// Replies that the platform allows after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// Reply window after a customer's message, in hours.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Outgoing messages per second, across all customers.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// Base URL of the platform's API; use the simulator's address for testing.
    pub api: Option<String>,
}

/// A WeCom customer service (微信客服) account. The platform calls `/v1/callbacks/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeCom {
    /// Public name: the last part of the callback URL. Must be unique on the node. Accounts of the same application can share the
    /// URL of any one of them.
    pub name: String,
    /// Account number, from 1; must be unique among the tenant's inboxes and accounts.
    #[schemars(range(min = 1))]
    pub account: u32,
    /// The account's id at the platform.
    pub open_kfid: String,
    /// `CorpID`.
    pub corp_id: String,
    /// A file whose first line is the secret of the application that may use the account; relative to this file.
    pub secret_file: PathBuf,
    /// A file with the callback token and `EncodingAESKey` on one line, separated by a space; relative to this file. During a
    /// rotation, use two lines, newest first.
    pub callback_keys_file: PathBuf,
    /// Greeting for a customer who opens the chat and has not been greeted for two days.
    pub welcome: Option<String>,
    /// Closing message sent when an agent ends the session in WeCom itself.
    pub farewell: Option<String>,
    /// Polling interval, in seconds: the longest delay that a lost notification can cause.
    #[serde(default = "poll_s")]
    #[schemars(range(min = 10, max = 3600))]
    pub poll_s: u64,
    /// Whether to fetch customers' nicknames and UnionIDs. A UnionID identifies them across accounts of the same owner.
    #[serde(default)]
    pub union_ids: bool,
    /// Replies that the platform allows after a customer's message.
    #[serde(default = "answers")]
    #[schemars(range(min = 1, max = 1000))]
    pub answers: u16,
    /// Reply window after a customer's message, in hours.
    #[serde(default = "answer_hours")]
    #[schemars(range(min = 1, max = 720))]
    pub answer_hours: u16,
    /// Outgoing messages per second, across all customers.
    #[serde(default = "per_second")]
    #[schemars(range(min = 1, max = 10000))]
    pub per_second: u32,
    /// Capacity units that one contact uses.
    #[serde(default = "one")]
    #[schemars(range(min = 1))]
    pub weight: u16,
    /// Queue for its contacts; defaults to the policy's default queue.
    pub queue: Option<String>,
    /// Base URL of the platform's API; use the simulator's address for testing.
    pub api: Option<String>,
}

const fn poll_s() -> u64 {
    30
}

const fn yes() -> bool {
    true
}

const fn answers() -> u16 {
    5
}

const fn answer_hours() -> u16 {
    48
}

const fn per_second() -> u32 {
    50
}
