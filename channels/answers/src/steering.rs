//! [`Steering`]: what an AI agent's seat needs of a [`Dialogue`] to run forms and tools beside it, and to rebuild it.

use crate::dialogue::{Dialogue, NOT_SURE, Turn};

/// What stands before the entries to choose from, in English and Chinese.
pub const DID_YOU_MEAN: [&str; 2] =
    ["I am not sure about that. Did you mean one of these?", "这个问题我没有把握。您想问的是哪一个？"];

/// The replies to a greeting, to thanks and to a farewell, in English and Chinese.
pub const HOW_CAN_I_HELP: [&str; 2] = ["What can I do for you?", "请问有什么可以帮您？"];
/// See [`HOW_CAN_I_HELP`].
pub const ANYTHING_ELSE: [&str; 2] = ["Is there anything else I can do for you?", "请问还有什么可以帮您？"];
/// See [`HOW_CAN_I_HELP`].
pub const GOODBYE: [&str; 2] = ["Thank you for getting in touch. Goodbye!", "感谢您的咨询，再见！"];

/// The words by which unanswered questions are found in the history.
pub const NO_ANSWER: [&str; 4] = [NOT_SURE[0], NOT_SURE[1], DID_YOU_MEAN[0], DID_YOU_MEAN[1]];

/// The unpublished methods of a [`Dialogue`].
pub trait Steering {
    /// Sets the language of its words. From then on no text changes it.
    fn set_chinese(&mut self, is_chinese: bool);

    /// Goes on after a hand-over, without counting as a return.
    fn reopen(&mut self);

    /// Counts the message as unanswered, whatever it says.
    fn miss(&mut self, text: &str) -> Turn;

    /// Counts a reply from before a restart.
    fn recall_reply(&mut self, is_miss: bool);

    /// Restores [`Dialogue::about`].
    fn recall_topic(&mut self, about: Option<String>);
}

impl Steering for Dialogue {
    fn set_chinese(&mut self, is_chinese: bool) {
        (self.chinese, self.keeps_language) = (is_chinese, true);
    }

    fn reopen(&mut self) {
        (self.over, self.misses, self.turns) = (false, 0, 0);
    }

    fn miss(&mut self, text: &str) -> Turn {
        if self.over { Turn::Silent } else { self.count_miss(text) }
    }

    fn recall_reply(&mut self, is_miss: bool) {
        self.misses = if is_miss { self.misses.saturating_add(1) } else { 0 };
    }

    fn recall_topic(&mut self, about: Option<String>) {
        self.about = about;
    }
}
