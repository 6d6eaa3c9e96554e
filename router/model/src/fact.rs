//! [`Fact`]: what a customer's next message is, when the channel wrote its text.

use alloc::collections::BTreeMap;
use alloc::string::String;
use serde::{Deserialize, Serialize};

const START_CHARS: usize = 32;
const FIELD_CHARS_MAX: usize = 200;

/// The body of an `Annotation::Fact`, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fact {
    kind: FactKind,
    fields: BTreeMap<String, String>,
    /// How its message begins. After a crash between the two, another message may come first.
    start: String,
}

/// The names are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FactKind {
    /// A click on the account's own menu.
    Menu,
    /// A product's card.
    Product,
    /// An order's card.
    Order,
    /// A shared link.
    Link,
    /// A shared place.
    Location,
    /// A page of a mini-program.
    MiniProgram,
    /// The customer withdrew a message.
    Recall,
    /// The provider's transcript of the voice message before it.
    Transcript,
}

impl Fact {
    /// Empty fields are left out, and long ones are cut.
    pub fn new(kind: FactKind, fields: &[(&str, &str)]) -> Self {
        let filled = fields.iter().filter(|(_, value)| !value.is_empty());
        let fields = filled.map(|(name, value)| ((*name).into(), value.chars().take(FIELD_CHARS_MAX).collect())).collect();
        Self { kind, fields, start: String::new() }
    }

    /// Ties it to its message.
    #[must_use]
    pub fn about(self, text: &str) -> Self {
        Self { start: text.chars().take(START_CHARS).collect(), ..self }
    }

    /// Whether this is its message.
    pub fn is_about(&self, text: &str) -> bool {
        text.starts_with(&self.start)
    }

    /// What the message is.
    pub const fn kind(&self) -> FactKind {
        self.kind
    }

    /// One of the provider's values.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name).map(String::as_str)
    }
}
