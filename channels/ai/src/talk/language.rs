//! [`ReplyLanguage`]: whether the AI agent writes Chinese or English.

use tidegate_answers::signals::{Language, Signals};

/// The customer's own words decide. Until there are some, the telephone line or the account does.
#[derive(Debug, Default)]
pub(crate) struct ReplyLanguage {
    pub is_account_chinese: bool,
    pub is_line_chinese: bool,
    written: Language,
}

impl ReplyLanguage {
    /// Takes words that the customer wrote or spoke.
    pub(super) fn hear(&mut self, words: &str) {
        self.written = match (Signals::of(words).language, self.written) {
            // Many who write Chinese also answer "yes" or "no".
            (Language::English, Language::Chinese) if words.split_whitespace().count() < 2 => Language::Chinese,
            (new @ (Language::English | Language::Chinese), _) | (new, Language::Unknown) => new,
            (_, known) => known,
        };
    }

    /// A new contact begins.
    pub(super) const fn forget(&mut self) {
        self.written = Language::Unknown;
    }

    pub(super) const fn is_chinese(&self, is_on_call: bool) -> bool {
        match self.written {
            Language::Chinese => true,
            Language::Unknown => self.is_account_chinese || is_on_call && self.is_line_chinese,
            _ => false,
        }
    }
}
