//! Errors of campaigns, in English and Chinese.

pub(crate) use tidegate_handler::{Error, ErrorKind, Language, Result, Text, text};

/// The beginning of something that a user sent, for a message.
pub(crate) fn shown(sent: &str) -> String {
    sent.chars().filter(|c| !c.is_control()).take(60).collect()
}
