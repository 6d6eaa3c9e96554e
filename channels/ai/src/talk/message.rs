//! [`Message`]: what a customer has sent, and whether it is their own words.

use crate::choices::Chosen;
use tidegate_answers::form::after_marker;
use tidegate_answers::signals::{Mood, Signals, Topic};
use tidegate_model::file::FileHash;
use tidegate_model::{Fact, FactKind};

/// Begins what a channel writes for a click on the account's own menu.
const MENU_CLICK: &str = "[菜单 menu]";
/// Begins the new text of a message that the customer has edited.
const EDITED: &str = "[已编辑 edited]";

/// A customer's message that has no reply yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub n: u32,
    /// The customer's own words, or a picture's description.
    pub text: String,
    pub content: Content,
    pub chosen: Option<Chosen>,
    /// It is a letter whose words cannot be told from its greeting and signature.
    pub is_unclear: bool,
    pub fact: Option<Fact>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    Text,
    /// A text that the server may take as the answer to a write's question.
    MayConfirm,
    /// Not described yet.
    Picture(FileHash),
    Description,
    /// Its transcription may follow, and then replaces it.
    Voice,
    /// One that the AI agent cannot read.
    File,
}

impl Message {
    /// Whether it has no anger, and no topic that needs a person.
    pub(super) fn is_calm(&self) -> bool {
        let signals = Signals::of(&self.text);
        self.is_label() || signals.mood != Mood::Angry && signals.topics.iter().all(|topic| topic == Topic::Health)
    }

    /// Whether its words are a button's, and so say nothing of the customer's mood or wishes.
    pub(super) const fn is_label(&self) -> bool {
        matches!(self.chosen, Some(Chosen::Exactly(..) | Chosen::Stale))
    }

    /// Whether it is a channel's words for a card, a sticker, a location or a recall. Some channels and older logs have only a marker.
    pub(super) fn is_card(&self) -> bool {
        match &self.fact {
            Some(fact) => !matches!(fact.kind(), FactKind::Menu | FactKind::Transcript),
            None => after_marker(&self.text).is_some() && !self.is_menu_click() && !self.text.starts_with(EDITED),
        }
    }

    pub(super) fn is_menu_click(&self) -> bool {
        self.fact.as_ref().map_or_else(|| self.text.starts_with(MENU_CLICK), |fact| fact.kind() == FactKind::Menu)
    }

    /// What it gives for an argument of a tool. Of a card, that is only an order's number or an address, and never a price or a model.
    pub(super) fn argument(&self, is_code: bool) -> Option<&str> {
        match &self.fact {
            Some(fact) if self.is_card() => {
                fact.field("order_id").filter(|_| is_code).or_else(|| fact.field("address").filter(|_| !is_code))
            }
            _ => Some(self.answer()),
        }
    }

    /// The label that it picks, or else its text.
    pub(super) fn answer(&self) -> &str {
        if let Some(Chosen::Exactly(choices, at)) = &self.chosen { &choices.options[*at] } else { &self.text }
    }
}
