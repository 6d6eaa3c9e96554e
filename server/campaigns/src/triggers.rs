//! A campaign's [`Trigger`]: which endings of contacts and tickets add a row. `runner::follow_ups` carries them out.

use super::error::{Error, Result, text};
use super::rules::{DELAY_S_MAX, at_most, one_of, within};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const EXITS: [&str; 13] = [
    "served",
    "abandoned_waiting",
    "abandoned_with_bot",
    "abandoned_in_menu",
    "customer_left",
    "timed_out",
    "callback_declined",
    "callback_not_reached",
    "refused",
    "failed",
    "cancelled",
    "missed",
    "not_connected",
];

/// Adds a row when a contact or a ticket ends. An empty list matches everything.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignTrigger)]
pub(crate) struct Trigger {
    pub(crate) on: Ending,
    #[serde(default)]
    pub(crate) queues: Vec<String>,
    /// Names of inboxes, lines, mailboxes and provider accounts.
    #[serde(default)]
    pub(crate) accounts: Vec<String>,
    /// How the contact ended. The default is `served`.
    #[serde(default = "served")]
    pub(crate) exits: Vec<String>,
    /// With these, the row is added when the agent gives the disposition.
    #[serde(default)]
    pub(crate) dispositions: Vec<String>,
    /// Seconds from the ending to the first attempt.
    #[serde(default)]
    pub(crate) delay_s: u32,
    /// The contact's attribute that holds the address. Without it, the address that the customer used.
    pub(crate) address_attribute: Option<String>,
    /// Recorded as the source of the row's consent.
    pub(crate) consent: Option<String>,
    /// No row is added for an address that got one within so many days. The default is 1.
    #[serde(default = "one")]
    pub(crate) once_per_days: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignTriggerEnding)]
pub(crate) enum Ending {
    ContactEnded,
    TicketClosed,
}

impl Trigger {
    pub(crate) fn check(&self) -> Result<()> {
        let lists = [
            ("/queues", self.queues.as_slice()),
            ("/accounts", &self.accounts),
            ("/exits", &self.exits),
            ("/dispositions", &self.dispositions),
            ("/address_attribute", self.address_attribute.as_slice()),
            ("/consent", self.consent.as_slice()),
        ];
        for (field, names) in lists {
            at_most(field, names.len(), 50)?;
            if names.iter().any(|name| name.trim().is_empty() || name.chars().count() > 100) {
                return Err(Error::invalid(field, text("Enter 1 to 100 characters.", "请输入 1 到 100 个字符。")));
            }
        }
        self.exits.iter().try_for_each(|exit| one_of("/exits", exit, &EXITS))?;
        within("/delay_s", self.delay_s, 0..=DELAY_S_MAX)?;
        within("/once_per_days", self.once_per_days, 0..=365)
    }
}

fn served() -> Vec<String> {
    vec!["served".to_owned()]
}

const fn one() -> u32 {
    1
}
