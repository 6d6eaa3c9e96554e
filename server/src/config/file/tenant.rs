//! The keys of `[[tenant.account]]`, `[[tenant.canned_reply]]` and `[[tenant.faq_entry]]`, and a tenant's size.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::limits::Limits;
use tidegate_model::size;

/// How much a tenant has room for.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Size {
    /// 1,024 agents and 8,192 waiting contacts.
    Small,
    /// 128 times as many.
    #[default]
    Large,
    /// 262,144 agents, 4 million waiting contacts and 8 million conversations.
    Huge,
}

impl Size {
    pub(crate) const fn limits(self) -> Limits {
        match self {
            Self::Small => Limits::SMALL,
            Self::Large => Limits::LARGE,
            Self::Huge => size::HUGE,
        }
    }
}

/// How the contacts of an account are routed. If a channel's table has the same number, keys that are left out keep its values.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AccountRouting {
    /// Its number, from 1.
    #[schemars(range(min = 1))]
    pub(crate) account: u32,
    /// How outgoing messages are delivered. The default is `view`.
    pub(crate) delivery: Option<AccountDelivery>,
    /// Capacity units that one contact uses: 1 to 64. The default is 1.
    #[schemars(range(min = 1, max = 64))]
    pub(crate) weight: Option<u16>,
    /// Queue for requests that specify none. Empty, the default, means the policy's default queue.
    pub(crate) queue: Option<String>,
    /// Reply window after the customer's last message, in seconds, up to 30 days. 0, the default, means no limit.
    #[schemars(range(max = 2_592_000))]
    pub(crate) answerable_s: Option<u32>,
    /// Replies allowed after each customer message. 0, the default, means no limit.
    pub(crate) answers: Option<u16>,
}

/// How an account's outgoing messages are delivered.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum AccountDelivery {
    /// The customer reads the numbered transcript.
    View,
    /// Messages are pushed through a provider.
    Push,
}

/// A text that agents insert.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CannedReply {
    /// Its shortcut on the desk: lower-case letters, digits, _ and -.
    pub(crate) id: String,
    /// Its title.
    pub(crate) title: String,
    /// The desk fills in `{{customer}}`, `{{agent}}` and the customer's attributes.
    pub(crate) text: String,
}

/// An answer that the tenant's AI agents give before one of a FAQ file.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FaqEntry {
    /// Its name: lower-case letters, digits, _ and -.
    pub(crate) id: String,
    /// Ways to ask it.
    pub(crate) questions: Vec<String>,
    /// The answer.
    pub(crate) answer: String,
    /// The tool that it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tool: Option<String>,
    /// The guided form that it starts, instead of a tool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) form: Option<String>,
}
