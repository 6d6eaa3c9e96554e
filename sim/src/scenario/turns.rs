//! Conversations of several turns: the keys `turns`, `reply_after` and `email` of a `[[demand]]` table.
//!
//! ```toml
//! [[demand]]
//! name = "mail"
//! handle = { kind = "exponential", mean = "6min" }     # of each turn
//! turns = 2.5
//! reply_after = { kind = "exponential", mean = "3h" }
//! email = true
//! ```

use super::check::{Faults, spread};
use super::file::{Demand, is_default};
use super::spread::Spread;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;

/// Most turns of a conversation.
const TURNS_MAX: f64 = 100.0;

/// How a demand's conversations go on after the first answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Turns {
    /// Mean number of times that an agent answers in one conversation, 1 to 100. Each turn takes one handle time. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    turns: Option<f64>,
    /// Time from an answer to the customer's next message. Required with more than one turn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reply_after: Option<Spread>,
    /// Whether the contacts are e-mail, whose default `assignee_wait` is 8 opening hours instead of 2 minutes.
    #[serde(default, skip_serializing_if = "is_default")]
    email: bool,
}

/// A `[[demand]]` table as it is written.
#[derive(Serialize)]
pub(super) struct DemandTable<'a> {
    #[serde(flatten)]
    pub(super) demand: Demand,
    #[serde(flatten)]
    pub(super) turns: Option<&'a Turns>,
}

impl Turns {
    /// Chats with this mean number of turns, whose customers write again `reply_after` each answer.
    pub const fn new(mean: f64, reply_after: Spread) -> Self {
        Self { turns: Some(mean), reply_after: Some(reply_after), email: false }
    }

    /// The same for e-mail, or for chat.
    #[must_use]
    pub const fn with_email(mut self, is_email: bool) -> Self {
        self.email = is_email;
        self
    }

    /// The mean number of turns. A conversation has the whole number below or above it.
    pub fn mean(&self) -> f64 {
        self.turns.unwrap_or(1.0)
    }

    /// The time from an answer to the customer's next message.
    pub const fn reply_after(&self) -> Option<&Spread> {
        self.reply_after.as_ref()
    }

    /// Whether a turn waits for its assignee as long as e-mail does, unless the queue sets `assignee_wait`.
    pub const fn is_email(&self) -> bool {
        self.email
    }

    /// Reads the keys that `remove` takes out of a `[[demand]]` table, which leaves those of a [`Demand`].
    pub(super) fn take<'de, D: Deserializer<'de>>(mut remove: impl FnMut(&str) -> Option<D>) -> Result<Self, D::Error> {
        Ok(Self {
            turns: remove("turns").map(<f64 as Deserialize>::deserialize).transpose()?,
            reply_after: remove("reply_after").map(<Spread as Deserialize>::deserialize).transpose()?,
            email: remove("email").map(<bool as Deserialize>::deserialize).transpose()?.unwrap_or(false),
        })
    }

    /// Checks the keys of the table at the path `at`.
    pub(super) fn check(&self, at: &str, faults: &mut Faults<'_>) {
        let (field, mean) = (format!("{at}.turns"), self.mean());
        if !(1.0..=TURNS_MAX).contains(&mean) {
            faults.add(&field, format!("{mean}; expected 1 to {TURNS_MAX}"), "count the first answer as one turn");
        } else if mean > 1.0 && self.reply_after.is_none() {
            faults.add(&field, "turns needs reply_after", "add reply_after = { kind = \"exponential\", mean = \"5min\" }");
        }
        for (key, is_set) in [("reply_after", self.reply_after.is_some()), ("email", self.email)] {
            if is_set && self.turns.is_none() {
                faults.add(&format!("{at}.{key}"), format!("{key} has no effect without turns"), "add turns, or remove it");
            }
        }
        if let Some(reply_after) = &self.reply_after {
            spread(&format!("{at}.reply_after"), reply_after, false, faults);
        }
    }
}

/// The settings of the demands that have any, by name. `turns` is in the order of `demands`.
pub(super) fn by_name(demands: &[Demand], turns: Vec<Turns>) -> BTreeMap<String, Turns> {
    demands.iter().zip(turns).filter(|(_, turns)| !is_default(turns)).map(|(demand, turns)| (demand.name.clone(), turns)).collect()
}

/// Adds the keys to the JSON Schema of a scenario.
pub(super) fn add_to_schema(schema: &mut serde_json::Value) {
    let own = schemars::schema_for!(Turns).to_value();
    for (key, property) in own["properties"].as_object().into_iter().flatten() {
        schema["$defs"]["Demand"]["properties"][key] = property.clone();
    }
}
