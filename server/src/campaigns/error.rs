//! Errors of campaigns, in English and Chinese. They are those of workforce management, whose store campaigns share.

pub(crate) use crate::workforce::text;
pub(crate) use tidegate_workforce::internal::{Error, ErrorKind, Language, Result, Text};

/// The beginning of something that a user sent, for a message.
pub(crate) fn shown(sent: &str) -> String {
    sent.chars().filter(|c| !c.is_control()).take(60).collect()
}
