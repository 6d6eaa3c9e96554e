//! The keys of `[[tenant.tool]]`, which are also the settings of the resource `tool`.

use super::argument::ToolArgument;
use super::text::ToolText;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// A call to your own system that looks something up for a customer, or changes something (docs/guides/tools.md).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolSettings {
    /// The name that FAQ entries, forms and models use: up to 64 letters, digits, _ and -.
    pub name: String,
    /// What people call it, such as "Refund".
    pub title: ToolText,
    /// Tells a language model when to propose it. Without a description, no model is offered the tool.
    pub(crate) description: Option<String>,
    /// The URL that takes the POST, or that of an MCP server.
    pub(crate) url: String,
    /// Its name on the MCP server. Leave it out for plain HTTP.
    pub(crate) mcp_tool: Option<String>,
    /// The key that signs requests by Standard Webhooks: at least 32 characters of Base64.
    pub(crate) signing_key_file: PathBuf,
    /// A bearer token, if the back end needs one.
    pub(crate) token_file: Option<PathBuf>,
    /// Seconds to wait for an answer: 1 to 15.
    #[serde(default = "number::<5>")]
    #[schemars(range(min = 1, max = 15))]
    pub(crate) timeout_s: u32,
    /// Also serves customers who are not verified. Only for reading what anyone may know, such as stock.
    #[serde(default)]
    pub public: bool,
    /// What the customer is asked for, in order.
    #[serde(default)]
    pub argument: Vec<ToolArgument>,
    /// The members of a result or a quote that are used, such as `status` or `parcel.carrier`. All others are dropped.
    #[serde(default)]
    pub(crate) fields: Vec<String>,
    /// What the customer reads after a success. `{name}` stands for an argument or a field.
    pub(crate) reply: ToolText,
    /// Marks a tool that changes something. The customer must confirm each use.
    pub(crate) write: Option<ToolWrite>,
}

/// The rules of a tool that changes something.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ToolWrite {
    /// The question that the customer confirms. It must show every argument, and `{amount}` if there is one.
    pub(crate) confirm: ToolText,
    /// Seconds that the customer has to confirm: 1 to 86400.
    #[serde(default = "number::<600>")]
    #[schemars(range(min = 1, max = 86_400))]
    pub(crate) confirm_s: u32,
    /// A URL, or another tool of the MCP server, that checks the request first and changes nothing.
    pub(crate) quote: Option<String>,
    /// The argument or quoted field that names what is changed, such as `order`. A customer can use the tool once for each value.
    pub(crate) once_per: Option<String>,
    /// Allows another use after one is done, as for a change of address.
    #[serde(default)]
    pub(crate) repeatable: bool,
    /// Declares that the back end acts once for each idempotency key. Only then is a request without an answer repeated.
    #[serde(default)]
    pub(crate) deduplicates: bool,
    /// Has a supervisor approve every use.
    #[serde(default)]
    pub(crate) needs_approval: bool,
    /// Seconds that supervisors have to decide: 1 to 2592000. The default is three days.
    #[serde(default = "number::<259_200>")]
    #[schemars(range(min = 1, max = 2_592_000))]
    pub(crate) approval_s: u32,
    /// The money that it moves. It needs `quote`.
    pub(crate) amount: Option<ToolMoney>,
}

/// Where an amount comes from, and above what a supervisor approves it. Amounts are in minor units, such as cents.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ToolMoney {
    /// The member of the quote that has the amount, as a whole number.
    pub(crate) field: String,
    /// Its currency, such as `USD`.
    pub(crate) currency: String,
    /// The currency's decimal places: 0 to 4.
    #[serde(default = "two")]
    #[schemars(range(max = 4))]
    pub(crate) decimals: u8,
    /// The most for one call without approval.
    pub(crate) call_limit: u64,
    /// The most for one customer in 24 hours without approval, over all tools in this currency.
    pub(crate) customer_day_limit: Option<u64>,
    /// The same for all of the tenant's customers together.
    pub(crate) tenant_day_limit: Option<u64>,
}

const fn number<const N: u32>() -> u32 {
    N
}

const fn two() -> u8 {
    2
}
