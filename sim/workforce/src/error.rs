//! Errors and other texts for people, in English and Chinese.

pub(crate) use tidegate_handler::{Error, ErrorKind, Language, Result, Text};

/// Formats a [`Text`]. Further arguments go to both languages.
macro_rules! text {
    ($en:literal, $zh:literal $(, $($argument:tt)*)?) => {
        $crate::error::Text {
            en: ::std::fmt::format(format_args!($en $(, $($argument)*)?)),
            zh: ::std::fmt::format(format_args!($zh $(, $($argument)*)?)),
        }
    };
}
pub(crate) use text;

/// Checks a name that a person typed: one line, not blank, and at most `chars_max` characters.
pub(crate) fn check_name(field: &str, name: &str, chars_max: usize) -> Result<()> {
    if name.trim().is_empty() || name.chars().count() > chars_max || name.chars().any(char::is_control) {
        let text = text!("Enter one line of 1 to {chars_max} characters.", "请输入一行文字，长度为 1 到 {chars_max} 个字符。");
        return Err(Error::invalid(field, text));
    }
    Ok(())
}
