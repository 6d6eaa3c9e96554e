//! What the note for the next agent says of earlier answers, pictures and writes.

use super::{Content, Deed, Message, Talk};
use tidegate_answers::dialogue::{Found, Mode, Turn};
use tidegate_answers::signals::{Mood, Signals};

const PICTURE: [&str; 2] = ["[sent a picture]", "[发送了图片]"];

impl Talk {
    /// A description is a model's text, so it is not quoted and sets no language, unless it is the reason for a hand-over.
    pub(super) fn quoted(&self, message: &Message) -> String {
        if message.content != Content::Description {
            return message.answer().to_owned();
        }
        let (label, signals) = (self.pick(PICTURE), Signals::of(&message.text));
        let is_reason = signals.mood == Mood::Angry || signals.topics.iter().next().is_some();
        if is_reason { format!("{label} {}", message.text) } else { label.to_owned() }
    }

    /// Closes the oldest open message, to which an earlier run has replied. The transcript does not name the entry.
    pub(super) fn recall_answered(&mut self, is_miss: bool) {
        let is_answered = !is_miss && self.handing.is_none() && !self.heard.is_empty();
        self.recall();
        let Some(mut dialogue) = self.dialogue.clone().filter(|_| is_answered) else { return };
        let found = Found { text: String::new(), source: None, intent: None, mode: Mode::Alone };
        // Remembering must not end a dialogue that has become long.
        if matches!(dialogue.reply("", Some(found)), Turn::Say { .. }) {
            self.dialogue = Some(dialogue);
        }
    }

    /// Leaves the dialogue's summary, and the state of the contact's last write.
    pub(super) fn summarise(&mut self, summary: &str) {
        let summary = summary.replace("(answered )", "(answered)").replace("(已答 )", "(已答)");
        let write = self.write.as_ref().and_then(|write| write.step["summary"][self.pick(["en", "zh"])].as_str());
        let text = std::iter::once(summary.as_str()).chain(write).collect::<Vec<_>>().join("\n");
        self.deeds.push_back(Deed::Summary(text));
    }
}
